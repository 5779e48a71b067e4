"""Changes the nodes in `cluster.toml`, and leaves the rest as the operator has written it, with comments."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

import cattrs

from impl.cluster.settings import FILE, Settings, in_text, text_of
from impl.storage.atomic_files import write_whole

TABLE = re.compile(r"(?m)^(?=[ \t]*\[)")
NODE = re.compile(r"""[ \t]*\[\s*nodes\s*\.\s*["']?([\w-]+)["']?\s*\]""")
BEGAN = re.compile(r"(?m)^began_with\b.*\n?")


def update(folder: Path, cluster: Settings) -> None:
    """Write the settings of a cluster whose nodes have changed."""
    file = folder / FILE
    old = file.read_text(encoding="utf-8")
    text = changed(old, cluster)
    if text != old:
        rights = file.stat().st_mode & 0o777
        write_whole(file, text, rights)
        file.chmod(rights)  # which the mask of this process may have cut down


def changed(text: str, cluster: Settings) -> str:
    """The text with the nodes of a cluster, and with those that it began with."""
    before = in_text(text).nodes
    head, *tables = TABLE.split(text)
    head = BEGAN.sub("", head).rstrip("\n")
    if cluster.began_with:
        names = ", ".join(f'"{name}"' for name in cluster.began_with)
        head = f"{head}\nbegan_with = [{names}]".lstrip("\n")
    kept = [table for table in tables if _stays(table, before, cluster)]
    new = [
        f'[nodes.{name}]\npeers = "{node.peers}"\nclients = "{node.clients}"\n'
        for name, node in cluster.nodes.items()
        if node != before.get(name)
    ]
    parts = [head, "".join(kept).strip("\n"), *(table.strip("\n") for table in new)]
    result = "\n\n".join(part for part in parts if part) + "\n"
    return result if _says(result, cluster) else text_of(cluster)


def _stays(table: str, before: Mapping[str, object], cluster: Settings) -> bool:
    """Whether a table is that of no node, or of one that has not changed."""
    node = NODE.match(table)
    return node is None or cluster.nodes.get(node[1]) == before.get(node[1])


def _says(text: str, cluster: Settings) -> bool:
    """Whether a text has these settings.  There are ways to write TOML that this module does not know."""
    try:
        return in_text(text) == cluster
    except (ValueError, cattrs.BaseValidationError):
        return False
