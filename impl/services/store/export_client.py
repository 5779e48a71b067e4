"""Downloads the full state of a running store as a file for `quorate cluster init --from`."""

from __future__ import annotations

from typing import IO, Any

import httpx

from checker.lang.errors import CallError
from impl.cluster.client import Client, Unanswered, is_of_earlier_version, reason
from impl.services.store.export_file import Progress, Told, copy
from impl.services.store.export_route import PATH

TRIES = 5
"""Maximum number of export attempts, since the serving node may stop partway."""


def fetch(client: Client, out: IO[bytes], progress: Progress = lambda part: None) -> dict[str, Any]:
    """Write an export of the store to `out` and return its header.

    Raises:
        Unanswered: if no node sent a complete export.
        CallError: if the nodes do not support exports.
    """
    for _ in range(TRIES if out.seekable() else 1):
        response = client.persist("GET", PATH, newer=True, stream=True)
        try:
            if is_of_earlier_version(response):
                raise CallError(
                    "export/earlier-version",
                    "the nodes of this cluster cannot export yet",
                    why="They run an earlier version of Quorate.",
                    instead="Stop them, and read their folders with --from-folder; or upgrade them first.",
                )
            if not response.is_success:
                raise Unanswered(reason(response), done=False)
            stream = Told(response.iter_bytes(), progress)
            if copy(stream, out):
                return stream.head
        except httpx.TransportError:
            pass  # the node has stopped
        finally:
            response.close()
        if out.seekable():
            out.seek(0)
            out.truncate()
    raise Unanswered(
        "the node stopped before it finished sending the export", done=False, runs=client.who_runs()
    )
