"""Replaces the authority of a cluster whose key others may know, while the cluster runs.

`authority.pem` can hold the certificates of two authorities, and nodes and clients trust both.  So there are three
steps, and after each all machines get the new files: a new authority beside the old one, new certificates for the
nodes, and an end of the old authority.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from checker.lang.errors import CallError
from impl.cluster import certificates
from impl.cluster.files import AUTHORITY, content
from impl.storage.atomic_files import write_whole


def begin(folder: Path) -> None:
    """Make a new authority, which the cluster trusts beside the old one.  Its key replaces the old key.

    Raises:
        CallError: if two are trusted already.
    """
    file = folder / AUTHORITY
    content(file)
    known = x509.load_pem_x509_certificates(file.read_bytes())
    if len(known) > 1:
        raise CallError(
            "cluster/two-authorities",
            f"`{file}` has {len(known)} authorities already",
            why="The last change of the authority has not come to its end.",
            instead="Run `quorate cluster certify`, and then `quorate cluster certify --drop-old-authority`.",
        )
    day = datetime.now(UTC)
    name = f"Quorate cluster {folder.resolve().name}, {day:%Y-%m-%d %H:%M:%S}"
    made = certificates.new_authority(name, certificates.identity(file))
    certificates.save_key(made.key, file)
    write_whole(file, _joined([made.certificate, *known]), 0o644)


def end(folder: Path, nodes: Iterable[str]) -> None:
    """Trust the new authority alone.

    Raises:
        CallError: if a node still has a certificate of the old one, or there is only one authority.
    """
    file = folder / AUTHORITY
    content(file)
    new, *old = x509.load_pem_x509_certificates(file.read_bytes())
    if not old:
        raise CallError(
            "cluster/one-authority",
            f"`{file}` has no old authority",
            instead="`quorate cluster certify --new-authority` makes a new one first.",
        )
    shown = {name: folder / name / "node.pem" for name in nodes}
    behind = [
        name
        for name, its in shown.items()
        if its.exists()
        and not certificates.is_signed_by(x509.load_pem_x509_certificate(its.read_bytes()), new)
    ]
    if behind:
        raise CallError(
            "cluster/old-certificates",
            f"the old authority has signed the certificate of {', '.join(behind)}",
            why="The other nodes would refuse it.",
            instead=f"Run `quorate cluster certify {' '.join(behind)}` first.",
        )
    write_whole(file, _joined([new]), 0o644)


def _joined(found: Iterable[x509.Certificate]) -> bytes:
    return b"".join(certificate.public_bytes(Encoding.PEM) for certificate in found)
