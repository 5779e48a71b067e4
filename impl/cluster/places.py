"""The place of a node in the cluster of a folder, as its files say."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from impl.cluster import certificates, files, lineage
from impl.cluster.settings import Settings
from impl.services.assembly import Place


def place_of(folder: Path, cluster: Settings, label: str) -> Place:
    """The place of a node."""
    scheme = "https" if cluster.tls else "http"
    return Place(
        name=label,
        nodes=tuple(lineage.first_nodes(cluster)),
        urls={other: f"{scheme}://{node.clients}" for other, node in cluster.nodes.items()},
        timing=cluster.timing,
        token=files.content(folder / files.TOKEN).strip(),
        cluster=identity_of(folder),
    )


def identity_of(folder: Path) -> str:
    """The identity of a cluster; an empty text if the certificate cannot be read, which `files.trusting` reports."""
    with suppress(OSError, ValueError):
        return certificates.identity(folder / files.AUTHORITY)
    return ""
