"""Downloads the full state of a running store as a file for `quorate cluster init --from`."""

from typing import IO, Any

import httpx

from impl.cluster.client import Client, error_message
from impl.services.store.export_file import Progress, ProgressStream, copy
from impl.services.store.export_route import PATH

MAX_ATTEMPTS = 5
"""Maximum number of export attempts, since the serving node may stop partway."""


def fetch(client: Client, out: IO[bytes], progress: Progress = lambda part: None) -> dict[str, Any]:
    """Write an export of the store to `out` and return its header.

    Raises:
        Unanswered: if no node sent a complete export.
    """
    for _ in range(MAX_ATTEMPTS if out.seekable() else 1):
        response = client.persist("GET", PATH, stream=True)
        try:
            if not response.is_success:
                raise client.unanswered(error_message(response), done=False)
            stream = ProgressStream(response.iter_bytes(), progress)
            if copy(stream, out):
                return stream.head
        except httpx.TransportError:
            pass  # the node has stopped
        finally:
            response.close()
        if out.seekable():
            out.seek(0)
            out.truncate()
    raise client.unanswered("the node stopped before it finished sending the export", done=False)
