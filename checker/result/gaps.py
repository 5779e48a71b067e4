"""Specs that `quorate diff` could not compare. A gap never counts as a pass."""

from enum import Enum

from attrs import frozen

from checker.lang.errors import Location


class GapReason(Enum):
    """Why a spec was not compared, or not completely."""

    ADDED = "added"
    DELETED = "deleted"
    MARKED_BROKEN = "marked broken"
    DOES_NOT_LOAD = "does not load"
    DID_NOT_LOAD = "did not load"
    NOT_LOADED = "not loaded"
    ERROR = "error"
    REFUSED = "refused"
    STOPPED = "stopped"
    LISTED = "listed"
    UNLISTED = "unlisted"
    SETTINGS = "settings changed"
    UNTRACKED = "untracked input"
    ESCAPED = "unknown input"
    PATCHED = "shared module"
    READ_LATE = "changed input"
    REQUIREMENTS = "requirements changed"
    NOT_REDIRECTED = "input from the working tree"


@frozen
class Gap:
    """A spec that was not compared.  `detail` is the path, setting or error that the reason refers to."""

    spec: str
    reason: GapReason
    detail: str = ""
    at: Location | None = None
