"""The files that nodes and clients need beside `cluster.toml`, and what to do if one is missing."""

from __future__ import annotations

import ssl
import stat
from pathlib import Path

from checker.lang.errors import CallError
from impl.cluster.settings import Settings
from impl.storage.integrity import NEW_NODE

AUTHORITY = "authority.pem"
TOKEN = "token"  # noqa: S105 - the name of the file that holds it

SHARED = "Copy it from another machine of this cluster, or put it back."
OWN = f"Put it back. There is no other copy. If it is lost, {NEW_NODE}."
NEW_KEY = "Put it back, or run `quorate cluster certify` where `authority.key` is, which makes a new one."
ABOUT = {
    AUTHORITY: ("By it nodes and clients know each other.", SHARED),
    TOKEN: ("Clients show it to nodes.", SHARED),
    "node.pem": ("It is the certificate that the node shows to others.", OWN),
    "node.key": ("It belongs to the certificate that the node shows to others.", NEW_KEY),
}
"""The purpose of each file, and what to do if it is missing."""

PID = "pid"
"""File with the node's process id, written once the process has locked its data."""
LISTENS = "listens"
"""File with the node's process id, written once the node serves clients."""
REFUSED = "refused"
"""File with the reason why the other nodes refused this node at startup."""


def content(file: Path) -> str:
    """The contents of one of these files.

    Raises:
        CallError: if it is missing, or cannot be read.
    """
    try:
        return file.read_text(encoding="utf-8")
    except (OSError, ValueError) as error:
        why, instead = ABOUT[file.name]
        missing = isinstance(error, FileNotFoundError)
        raise CallError(
            "cluster/no-file",
            f"`{file}` is missing" if missing else f"`{file}` cannot be read: {error}",
            why=why,
            instead=instead.replace("NODE", file.parent.name),
        ) from error


def stamp(file: Path) -> tuple[int, ...]:
    """Other numbers for each version of a file; none if it is missing."""
    try:
        found = file.stat()
    except OSError:
        return ()
    return found.st_mtime_ns, found.st_ino, found.st_size


def trusting(folder: Path) -> ssl.SSLContext:
    """TLS for clients, which accept the certificates of the cluster's authority.

    Raises:
        CallError: if the authority's certificate is missing or not valid.
    """
    file = folder / AUTHORITY
    content(file)
    try:
        return ssl.create_default_context(cafile=str(file))
    except ssl.SSLError as error:
        raise CallError(
            "cluster/no-file", f"`{file}` holds no certificate", why=ABOUT[AUTHORITY][0], instead=SHARED
        ) from error


def keep_private(folder: Path, name: str) -> list[str]:
    """Allow only the owner to read the data, keys, journals and logs of a node, and the secrets of its cluster.

    Returns the files that others can still read, because they belong to another user or cannot be changed.
    """
    secrets = [folder / TOKEN, (folder / AUTHORITY).with_suffix(".key")]
    still = []
    for file in [folder / name, *(folder / name).iterdir(), *secrets]:
        if (file.is_symlink() and file != folder / name) or not file.exists():
            continue  # a file in another place may be meant for others as well
        mode = stat.S_IMODE(file.stat().st_mode)
        if mode & 0o077:
            try:
                file.chmod(mode & 0o700)
            except OSError:
                still.append(str(file))
    return still


def check(folder: Path, cluster: Settings, name: str) -> None:
    """Check that a node has all files that it needs.

    Raises:
        CallError: if not.
    """
    if (folder / name).exists() and not (folder / name).is_dir():
        raise CallError(
            "cluster/no-folder",
            f"`{folder / name}` is a file, and the folder of the node `{name}` is needed there",
            instead="Move it away, and put the node's folder back.",
        )
    if not (folder / name).is_dir():
        raise CallError(
            "cluster/no-folder",
            f"there is no folder for the node `{name}` in {folder}",
            why="It has the node's certificate, which names the node.",
            instead=f"If it is lost, {NEW_NODE.replace('NODE', name)}. On several machines each has the folder of its own node: name that node.",
        )
    content(folder / TOKEN)
    if not cluster.tls:
        return
    shown, key = folder / name / "node.pem", folder / name / "node.key"
    content(shown)
    content(key)
    try:
        trusting(folder).load_cert_chain(shown, key)
    except ssl.SSLError as error:
        raise CallError(
            "cluster/no-file",
            f"`{shown}` and `{key.name}` are no certificate and its key",
            why=ABOUT[shown.name][0],
            instead=OWN.replace("NODE", name),
        ) from error
