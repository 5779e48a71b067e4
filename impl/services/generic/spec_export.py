"""Exports the durable state of every node of a spec, and restores it into a new cluster.

The file is one JSON object. `nodes` maps each node's name to its records (`impl.storage.archive`) as plain data.

The states must fit together, since only the protocol knows how to merge them. So each node holds back its messages from
before it is read until all have been read. No state can then depend on a step that another one lacks.
"""

import json
from collections.abc import Mapping
from contextlib import ExitStack
from hashlib import sha256
from pathlib import Path
from typing import IO, Any

from checker.lang.errors import CallError
from impl.cluster import settings
from impl.cluster.client import Client, Unanswered, error_message
from impl.codec import unpack_plain
from impl.node import Records
from impl.services.generic.evolution import CODEC
from impl.services.generic.routes import EXPORTED, RECORDS
from impl.services.generic.service import PREFIX
from impl.storage.journal import decode_bytes, encode_bytes

FORMAT = {"format": "quorate-spec-export", "version": 1}
Nodes = Mapping[str, Records | None]
"""The records of each node of a cluster, in its order; None for a node that could not be read."""


def fetch_records(folder: Path) -> Nodes:
    """Read all running nodes. Raises Unanswered unless each one has held still meanwhile."""
    with ExitStack() as stack:
        clients = {x: stack.enter_context(Client(folder, 2, x)) for x in settings.read(folder).nodes}
        responses = {}
        try:
            for name, client in clients.items():
                responses[name] = client.persist("POST", RECORDS, again=False, timeout=(2, 30))
        finally:
            ends = {name: clients[name].persist("DELETE", RECORDS, again=False) for name in responses}
    for name, response in (*responses.items(), *ends.items()):
        if not response.is_success:
            raise Unanswered(f"{name}: {error_message(response)}", done=False)
    return {name: unpack_plain(response.content) for name, response in responses.items()}


def write_records(out: IO[bytes], nodes: Nodes) -> None:
    """Write an export."""
    plain: dict[str, Any] = {
        name: None
        if records is None
        else {
            key: int(x) if key.startswith(PREFIX) else unpack_plain(x)
            for key, x in sorted(records.items())
            if key.startswith(EXPORTED)
        }
        for name, records in nodes.items()
    }
    out.write(
        json.dumps({**FORMAT, "nodes": plain, "sha256": _hash(plain)}, default=encode_bytes).encode() + b"\n"
    )


def read_records(file: str) -> dict[str, Records]:
    """Read an export. Raises CallError unless it is intact, and has every node."""
    try:
        data = json.loads(Path(file).read_bytes(), object_hook=decode_bytes)
        nodes = data["nodes"]
        if not FORMAT.items() <= data.items() or data["sha256"] != _hash(nodes):
            raise ValueError("its format or its checksum is wrong")
        if missing := [name for name, records in nodes.items() if records is None]:
            raise ValueError(f"it lacks {', '.join(missing)}, and a node must not forget what it has stored")
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise CallError(
            "export/unreadable",
            f"`{file}` cannot be restored: {error}",
            instead="Pass a file that `quorate cluster export` wrote for a cluster of this spec.",
        ) from error
    return {
        name: {
            key: b"%d" % x if key.startswith(PREFIX) else CODEC.pack_plain(x) for key, x in records.items()
        }
        for name, records in nodes.items()
    }


def _hash(nodes: Any) -> str:
    return sha256(json.dumps(nodes, default=encode_bytes).encode()).hexdigest()
