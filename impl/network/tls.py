"""TLS between nodes, and why two nodes cannot connect: what is wrong, and what the operator can do.

The errors of TLS say little.  The node that connects learns that a certificate is wrong, but not on which day it
expired.  The node whose certificate is refused learns only that the connection has ended.  So this module reads the
certificates themselves.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from datetime import UTC, datetime
from typing import Any

from attrs import define, frozen
from cryptography import x509
from cryptography.x509.oid import NameOID

LOOKS_S = 3
"""Seconds within which a peer has to show its certificate."""
EXPIRED, NOT_YET, OTHER_NAME = 10, 9, 62
"""OpenSSL's codes for a certificate that has expired, is not valid yet, or has another name."""
RENEW = "Make a new one with `quorate cluster certify {}`, where `authority.key` is, or set the clock right if that is wrong"


ENDS = "it ends the connection at once.  Its log says why"
SAYS = "something else answers there, its port for clients perhaps.  See `peers` in cluster.toml"


class Refused(Exception):
    """The other side has ended a connection at once, or has sent data where none is expected."""


@frozen
class ShownCertificate:
    """The facts of a certificate: its name, the authority that has signed it, and when it is valid."""

    name: str
    issuer: str
    begins: datetime
    ends: datetime

    @classmethod
    def read(cls, certificate: x509.Certificate) -> ShownCertificate:
        """The facts of a certificate that was parsed."""
        return cls(
            _common_name(certificate.subject),
            _common_name(certificate.issuer),
            certificate.not_valid_before_utc,
            certificate.not_valid_after_utc,
        )

    def doubt(self, whose: str, node: str) -> str:
        """Why the certificate is not valid today, apart from its signature; an empty text if it is."""
        now = datetime.now(UTC)
        if now > self.ends:
            return f"{whose} certificate expired on {_day(self.ends)}, and it is {_day(now)} here.  {RENEW.format(node)}"
        if now < self.begins:
            return (
                f"{whose} certificate is valid from {_day(self.begins)} on, and it is {_day(now)} here.  "
                "The clock of this machine is wrong, or was that of the one where the certificate was made"
            )
        return ""


def _common_name(name: x509.Name) -> str:
    return ", ".join(str(one.value) for one in name.get_attributes_for_oid(NameOID.COMMON_NAME))


def _day(time: datetime) -> str:
    return f"{time:%Y-%m-%d %H:%M} UTC"


async def shown_at(host: str, port: int, context: ssl.SSLContext) -> ShownCertificate | None:
    """The certificate that a server shows, valid or not; None if it shows none."""
    try:
        async with asyncio.timeout(LOOKS_S):
            _, writer = await asyncio.open_connection(host, port, ssl=context)
    except OSError:
        return None
    try:
        found = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        return ShownCertificate.read(x509.load_der_x509_certificate(found)) if found else None
    finally:
        writer.transport.abort()


def why_not(
    error: Exception, node: str, shown: ShownCertificate | None, mine: ShownCertificate | None
) -> str:
    """Why a node cannot be connected to; `shown` is the certificate that it shows, `mine` that of this node."""
    match error:
        case socket.gaierror():
            return (
                "the name of its machine is not known here.  See `peers` in cluster.toml, and the name server"
            )
        case ConnectionRefusedError():
            return (
                "nothing listens there: it does not run, or `peers` in cluster.toml is not where it listens"
            )
        case ConnectionError():
            return ENDS
        case TimeoutError():
            return "its machine does not answer: it is down, or cannot be reached from here"
        case ssl.SSLCertVerificationError():
            return _not_believed(error, node, shown)
        case ssl.SSLError():
            return f"something else answers there, without TLS ({error.reason}).  See `peers` in cluster.toml"
        case Refused():
            doubt = mine.doubt("it ends the connection: this node's", mine.name) if mine else ""
            return doubt or str(error)
    return str(error) or type(error).__name__


def _not_believed(error: ssl.SSLCertVerificationError, node: str, shown: ShownCertificate | None) -> str:
    if error.verify_code in {EXPIRED, NOT_YET}:
        return (shown and shown.doubt("its", node)) or f"{error.verify_message}.  {RENEW.format(node)}"
    if error.verify_code == OTHER_NAME:
        return f"another node is there: {shown.name if shown else 'its certificate has another name'}.  See `peers` in cluster.toml"
    signed = f" by `{shown.issuer}`" if shown else ""
    return (
        f"its certificate was signed{signed}, which is not the authority of this cluster ({error.verify_message}).  It belongs to "
        "another cluster, or one of the two has the wrong `authority.pem`"
    )


def not_let_in(error: ssl.SSLError) -> str:
    """Why a peer that has connected is refused."""
    why = "no TLS with a certificate of this cluster"
    if isinstance(error, ssl.SSLCertVerificationError):
        if error.verify_code in {EXPIRED, NOT_YET}:
            return f"{why}: {error.verify_message}.  {RENEW.format('NODE')}"
        return f"{why}: {error.verify_message}.  It comes from another cluster, or has the files of one"
    return f"{why}: {error.reason or error}"


@define(eq=False)
class Security:
    """The contexts for both sides of TLS; None if the cluster does not use TLS.

    Each new connection looks here, so a node can get a new certificate while it runs.
    """

    server: ssl.SSLContext | None
    client: ssl.SSLContext | None
    curious: ssl.SSLContext | None = (
        None  # accepts any certificate, to find out why another context refuses it
    )
    mine: ShownCertificate | None = None

    def become(self, other: Security) -> None:
        """Take over the contexts of another one, for all connections from now on."""
        self.server, self.client, self.curious, self.mine = (
            other.server,
            other.client,
            other.curious,
            other.mine,
        )

    def accepts(self, error: Exception) -> bool:
        """Whether a connection has failed for another reason than a certificate.  The operator has to replace a wrong certificate."""
        mine = isinstance(error, Refused) and self.mine is not None and self.mine.doubt("", "")
        return not mine and not isinstance(error, ssl.SSLCertVerificationError)


def owner(certificate: Any) -> str | None:
    """The node that a certificate belongs to: the common name, in the form of Python's `ssl`.

    The host names in the certificate are for clients.  Nodes on one machine share them, and a node may have the name of a host.
    """
    subject = [pair for part in (certificate or {}).get("subject", ()) for pair in part]
    names = [value for kind, value in subject if kind == "commonName"]
    return names[0] if len(names) == 1 else None
