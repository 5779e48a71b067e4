"""Where a node comes from: the service and the cluster to which its data belong for ever.

A cluster begins with some nodes, numbered in their order.  `quorate cluster add` puts the number of a later node into its folder.
The node belongs to that number for ever: a later node with the same name has another number.
"""

from __future__ import annotations

from pathlib import Path

from checker.lang.errors import CallError
from impl.cluster.settings import Settings
from impl.labels import label_of
from impl.storage.atomic_files import write_whole
from impl.storage.disk import DiskError
from impl.storage.integrity import INSTEAD, Files

BORN = "born"
"""The file in a node's folder with the service of its first run, the names of the first nodes, and its own number, one a line."""
NUMBER = "number"
"""The file in the folder of a node that has joined a running cluster."""
REMOVED = "removed"
"""The file in the folder of a node that was removed."""


def number_of(folder: Path) -> int | None:
    """The number in the folder of a node; None if the cluster has begun with it."""
    file = folder / NUMBER
    return int(file.read_text(encoding="utf-8")) if file.exists() else None


def first_nodes(cluster: Settings) -> list[str]:
    """The nodes with which a cluster has begun, in their order."""
    return cluster.began_with or [*cluster.nodes]


def own_label(folder: Path, name: str) -> str:
    """The label of a node, by the number in its folder."""
    number = number_of(folder / name)
    return name if number is None else label_of(name, number)


def begin(folder: Path, cluster: Settings) -> None:
    """Write down where a node comes from, at its first start."""
    if not (folder / BORN).exists():
        write_whole(folder / BORN, "\n".join([cluster.service, *_lineage(folder, cluster)]))


def _lineage(folder: Path, cluster: Settings) -> list[str]:
    """What has to stay the same as long as the node in a folder lives."""
    number = number_of(folder)
    return [*first_nodes(cluster), *([] if number is None else [f"{NUMBER} {number}"])]


def check_data(folder: Path, cluster: Settings) -> None:
    """Check that a node which has run before still has its data, and that these belong to the same service and the same nodes.

    Raises:
        DiskError: if not.  A node that has lost its promises to other nodes breaks its protocol.
    """
    if not (folder / BORN).exists():
        return
    service, *nodes = (folder / BORN).read_text(encoding="utf-8").split("\n")
    database, now = Files(folder).database, _lineage(folder, cluster)
    if service != cluster.service:
        raise DiskError(f"{folder} has the data of a `{service}`, and cluster.toml says `{cluster.service}`")
    if nodes != now:
        raise DiskError(
            f"{folder} has the data of a cluster of {', '.join(nodes)}, and cluster.toml has {', '.join(now)}.  "
            "With other nodes, or in another order, they could decide against what was decided before.  Write those that "
            "there were, start them, and take the data to a new cluster with the nodes that you want: `quorate cluster export FILE`, "
            "then `quorate cluster init --from FILE`."
        )
    if not database.exists() or not database.stat().st_size:
        raise DiskError(
            f"{database} is gone, and this node has run before: what it has promised to others is lost.  {INSTEAD}"
        )


def check_place(folder: Path, cluster: Settings, name: str) -> None:
    """Check that a node belongs to its cluster.

    Raises:
        CallError: if it was removed, or has never joined.
    """
    if (folder / name / REMOVED).exists():
        raise removed(name)
    if name not in first_nodes(cluster) and number_of(folder / name) is None:
        raise CallError(
            "cluster/not-joined",
            f"`{name}` has not joined this cluster",
            why=f"The cluster has begun with {', '.join(first_nodes(cluster))}, and there is no file `{NUMBER}` in {folder / name}.",
            instead=f"`quorate cluster add {name}` makes its folder.  On several machines, copy that folder to the machine of the node.",
        )


def removed(name: str) -> CallError:
    """The error for a node that was removed from its cluster."""
    return CallError(
        "cluster/removed",
        f"`{name}` was removed from this cluster",
        why="The others go on without it, and hear it no more.",
        instead=f"Delete its folder.  `quorate cluster add {name}` makes a new node with this name.",
    )
