"""Fetches the whole state of a running store, as a file for `quorate cluster init --from`."""

from __future__ import annotations

from typing import IO, Any

import httpx

from checker.lang.errors import CallError
from impl.cluster.client import Client, Unanswered, is_of_earlier_version, reason
from impl.services.store.export_file import Progress, Told, copy
from impl.services.store.export_route import PATH

TRIES = 5
"""How often an export is begun, since its node may stop meanwhile."""


def fetch(client: Client, out: IO[bytes], progress: Progress = lambda part: None) -> dict[str, Any]:
    """Write an export of the store to a file.  Returns its first line.

    Raises:
        Unanswered: if no node has sent all of it.
        CallError: if the nodes cannot export.
    """
    for _ in range(TRIES if out.seekable() else 1):
        answer = client.persist("GET", PATH, newer=True, stream=True)
        try:
            if is_of_earlier_version(answer):
                raise CallError(
                    "export/earlier-version",
                    "the nodes of this cluster cannot export yet",
                    why="They run an earlier version of Quorate.",
                    instead="Stop them, and read their folders with --from-folder; or upgrade them first.",
                )
            if not answer.is_success:
                raise Unanswered(reason(answer), done=False)
            told = Told(answer.iter_bytes(), progress)
            if copy(told, out):
                return told.head
        except httpx.TransportError:
            pass  # the node has stopped
        finally:
            answer.close()
        if out.seekable():
            out.seek(0)
            out.truncate()
    raise Unanswered("the node that sent the state has stopped meanwhile", done=False, runs=client.who_runs())
