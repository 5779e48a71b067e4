"""Changes the nodes in `cluster.toml`, and leaves the rest as the operator has written it, with comments."""

from __future__ import annotations

from pathlib import Path

import tomlkit

from impl.cluster.settings import FILE, Settings, in_text
from impl.storage.atomic_files import write_whole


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
    document = tomlkit.parse(text)
    nodes = document["nodes"]
    for name in before.keys() - cluster.nodes.keys():
        del nodes[name]
    for name, node in cluster.nodes.items():
        if node != before.get(name):
            nodes[name] = {"peers": str(node.peers), "clients": str(node.clients)}
    if cluster.began_with:
        document["began_with"] = cluster.began_with
    return tomlkit.dumps(document)
