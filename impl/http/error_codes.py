"""Error codes for failures that a client must distinguish from others with the same HTTP status."""

from enum import StrEnum

HEADER = "Quorate-Error"


class ErrorCode(StrEnum):
    """The values of the `Quorate-Error` header."""

    UNKNOWN_PATH = "unknown-path"
    """404: the node has no such route, as opposed to no such key."""
    CATCHING_UP = "catching-up"
    """409: a learner is too far behind to be promoted; retry later."""
    LIMIT_REACHED = "limit-reached"
    """413: the request is valid, but the stored data makes it exceed a limit."""
    OTHER = "other"

    @property
    def headers(self) -> dict[str, str]:
        """The response headers that carry this code."""
        return {HEADER: self.value}
