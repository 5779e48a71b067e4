"""Links between nodes deliver the messages of peers, and drop anything else without affecting other connections."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
from attrs import evolve

from impl.cluster import certificates
from impl.cluster.creation import free_ports
from impl.cluster.identity import Identities
from impl.cluster.introductions import Introductions
from impl.network import messages as inbox
from impl.network.addresses import Address
from impl.network.frames import MAX_FRAME, FrameType, header
from impl.network.greetings import MAX_GREETING, MIN_LEVEL, greeting, with_level
from impl.network.links import Links
from impl.network.peers import TRUSTING
from impl.network.tls import Security
from impl.node import Changes
from specs.consensus.raft.server import AppendEntries, Entry, VoteReply
from specs.consensus.raft.snapshots import Message
from tests.impl.store_nodes import CODEC

VOTE = VoteReply(1, granted=True)
TOO_OLD = "runs a version of Quorate that is too old to connect to this one: upgrade it too"


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Security]:
    """TLS settings for two nodes, and for an outsider with its own certificate authority.

    Each host is named after its node, so each certificate carries the names of both nodes.
    """
    folder = tmp_path_factory.mktemp("certificates")
    contexts = {}
    for authority, names in (("ours", ["n1", "n2"]), ("theirs", ["stranger"])):
        issuer = certificates.new_authority(authority)
        certificates.save(issuer.certificate, issuer.key, folder / authority)
        for name in names:
            certificates.save(*certificates.certify(issuer, name, ["127.0.0.1", *names]), folder / name)
            contexts[name] = certificates.load_security(folder / f"{authority}.pem", folder / name)
    stranger = contexts["stranger"].client
    assert stranger is not None
    stranger.check_hostname, stranger.verify_mode = (
        False,
        ssl.CERT_NONE,
    )  # the outsider does not verify its peer
    return contexts


class Listener:
    """The links of one node, with the messages that they received and the lines that they logged."""

    def __init__(
        self, name: str, peers: dict[str, Address], secure: Security, disk: dict[str, Any] | None = None
    ) -> None:
        """With a disk, the node remembers the incarnations of its peers."""
        self.heard: list[tuple[str, str, Any]] = []
        self.lines: list[dict[str, Any]] = []
        self.signs = 0
        self.free = asyncio.Event()
        self.free.set()
        self.halted = False
        guard = TRUSTING if disk is None else self._guard(name, disk)
        self.links = Links(name, peers, secure, CODEC, Message, self, self._log, guard=guard)

    def _guard(self, name: str, disk: dict[str, Any]) -> Introductions:
        async def write(changes: Changes) -> None:
            disk.update(changes)

        identities = Identities(name, "", disk)
        if identities.is_new():
            disk.update(identities.begin(f"{id(disk)}"))
        return Introductions(identities, write, self.halt, self._log)

    def halt(self) -> None:
        """Take no further part."""
        self.halted = True

    def has_room(self) -> bool:
        """True if the inbox can take another message."""
        return self.free.is_set()

    async def wait_for_room(self) -> None:
        """Wait until the inbox can take another message."""
        await self.free.wait()

    def deliver(self, sender: str, instance: str, message: Any, length: int) -> None:
        """Record a message."""
        self.heard.append((sender, instance, message))

    def note_peer_alive(self) -> None:
        """Count the signs of life."""
        self.signs += 1

    def _log(self, event: str, /, *, level: str = "info", **details: Any) -> None:
        self.lines.append({"event": event, "level": level, **details})

    def warnings(self) -> list[str]:
        """Why connections were dropped."""
        return [line["why"] for line in self.lines if line["level"] == "warning"]


async def wait_until(condition: Any) -> None:
    """Wait until the condition holds, with a timeout."""
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.005)


@asynccontextmanager
async def pair(secured: dict[str, Security]) -> AsyncIterator[tuple[Listener, Listener, Address]]:
    """Two nodes that are connected."""
    peers = {name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)}
    first, second = (Listener(name, peers, secured[name]) for name in peers)
    for listener in (first, second):
        await listener.links.open(peers[listener.links.me])
    try:
        await wait_until(lambda: first.links.connected() and second.links.connected())
        yield first, second, peers["n2"]
    finally:
        await first.links.close()
        await second.links.close()


def test_messages_arrive_with_the_name_of_their_sender(secured: dict[str, Security]) -> None:
    """They arrive in order, in both directions."""

    async def talk() -> None:
        async with pair(secured) as (first, second, _):
            first.links.send("n2", "", VOTE)
            first.links.send("n2", "t7", evolve(VOTE, term=2))
            second.links.send("n1", "", VOTE)
            await wait_until(lambda: len(second.heard) == 2 and len(first.heard) == 1)
            assert second.heard == [("n1", "", VOTE), ("n1", "t7", evolve(VOTE, term=2))]
            assert first.heard == [("n2", "", VOTE)]

    asyncio.run(talk())


def test_a_node_connects_again_after_it_has_closed_all_connections(secured: dict[str, Security]) -> None:
    """A node closes its connections when a certificate authority is dropped."""

    async def talk() -> None:
        async with pair(secured) as (first, second, _):
            await first.links.close()
            assert not first.links.connected()
            await first.links.open(first.links._peers["n1"])
            await wait_until(lambda: first.links.connected() and second.links.connected())
            first.links.send("n2", "", VOTE)
            await wait_until(lambda: second.heard)

    asyncio.run(talk())


def test_the_handshake_is_that_of_the_last_release() -> None:
    assert greeting("n1", None) == b"\x92\xcb\x3f\xf0\0\0\0\0\0\0\xa2n1"
    assert with_level(b"\x80") == b"\x81\xa5level\x03"


@pytest.mark.parametrize("introduction", [{}, {"level": MIN_LEVEL - 1}])
def test_a_node_that_is_too_old_is_refused_in_both_directions(introduction: dict[str, int]) -> None:
    """It could not decode every message, or would apply some entries differently."""

    async def talk() -> None:
        peers = {
            name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)
        }
        new, old = (Listener(name, peers, Security(None, None)) for name in peers)
        old.links._introduce = lambda frame_writer: frame_writer.introduce(CODEC.pack_plain(introduction))  # type: ignore[method-assign]
        for listener in (new, old):
            await listener.links.open(peers[listener.links.me])
        try:
            await wait_until(lambda: new.warnings().count(f"n2 {TOO_OLD}") == 2)
            assert not new.links.connected()
        finally:
            await new.links.close()
            await old.links.close()

    asyncio.run(talk())


def test_a_long_message_shows_liveness_and_is_not_resent_at_once(secured: dict[str, Security]) -> None:
    """Each chunk shows that the sender is alive. The receiver gets time to reply, and keepalives in the meantime.

    A short message passes between the chunks.
    """
    command: Any = b"x" * (3 << 20)
    snapshot = AppendEntries(1, 0, 0, (Entry(1, command),), 0)

    async def talk() -> None:
        async with pair(secured) as (first, second, _):
            first.links.send("n2", "", snapshot)
            first.links.send("n2", "", VOTE)
            first.links.send("n2", "", snapshot)  # the first copy is still being sent
            await wait_until(lambda: len(second.heard) == 2)
            parts = second.signs
            assert parts >= 48
            first.links.send("n2", "", snapshot)
            await wait_until(lambda: second.signs > parts)
            first.links.send("n2", "", VOTE)
            await wait_until(lambda: len(second.heard) == 3)
            whole, vote = ("n1", "", snapshot), ("n1", "", VOTE)
            assert second.heard == [vote, whole, vote]
            assert first.links.traffic.lost == 2

    asyncio.run(talk())


def test_a_node_that_has_lost_its_disk_is_refused(secured: dict[str, Security]) -> None:
    """Both sides report the same reason."""
    reason = "n2 has lost its data: quorate cluster replace n2"
    disk: dict[str, Any] = {}

    async def talk(theirs: dict[str, Any]) -> tuple[Listener, Listener]:
        peers = {
            name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)
        }
        left = Listener("n1", peers, secured["n1"], disk)
        two = Listener("n2", peers, secured["n2"], theirs)
        for listener in (left, two):
            await listener.links.open(peers[listener.links.me])
        try:
            await wait_until(lambda: two.halted or (left.links.connected() and two.links.connected()))
            two.links.send("n1", "", VOTE)
            await wait_until(lambda: left.heard or reason in left.warnings())
            await wait_until(
                lambda: two.halted or left.links.identity_status() == two.links.identity_status() == {}
            )
        finally:
            await left.links.close()
            await two.links.close()
        return left, two

    known: dict[str, Any] = {}
    first, second = asyncio.run(talk(known))
    assert (first.heard, second.halted) == ([("n2", "", VOTE)], False)
    first, second = asyncio.run(talk({}))
    assert (first.heard, second.halted) == ([], True)
    assert first.links.identity_status()["refused"] == {"n2": reason.removeprefix("n2 ")}
    assert second.links.identity_status()["role"] == "refused"
    first, second = asyncio.run(talk(known))
    assert (first.heard, second.halted) == ([("n2", "", VOTE)], False)


def add_lengths(*frames: bytes) -> bytes:
    """Prefix each frame with its length, as on the wire."""
    return b"".join(len(frame).to_bytes(4, "big") + frame for frame in frames)


INTRODUCTION = with_level(b"\x80")
HELLO = add_lengths(greeting("n1", None)) + header(len(INTRODUCTION), FrameType.INTRODUCTION) + INTRODUCTION
HOSTILE = {
    "a greeting that is too long": (
        (MAX_GREETING + 1).to_bytes(4, "big"),
        f"received a frame of {MAX_GREETING + 1} bytes",
    ),
    "a frame that is too long": (
        HELLO + (MAX_FRAME + 1).to_bytes(4, "big"),
        f"received a frame of {MAX_FRAME + 1} bytes",
    ),
    "no greeting": (add_lengths(b"\x01"), "a greeting expected"),
    "HTTP": (b"GET / HTTP/1.1\r\n\r\n", "received a frame of 1195725856 bytes"),
    "another version": (add_lengths(CODEC.pack((99, "n1"), tuple[int, str])), "version 99"),
    "the first release": (add_lengths(CODEC.pack((1, "n1"), tuple[int, str])), f"n1 {TOO_OLD}"),
    "an unknown name": (add_lengths(greeting("n9", None)), "no peer named 'n9'"),
    "my own name": (add_lengths(greeting("n2", None)), "no peer named 'n2'"),
    "an unknown message": (HELLO + add_lengths(b"\x92\xa0\x81\xa1X\x80"), "there is no 'X'"),
    "a malformed message": (HELLO + add_lengths(b"\x92\xa0"), "invalid MessagePack"),
}


@pytest.mark.parametrize("name", HOSTILE)
def test_hostile_input_is_dropped_with_one_log_line(name: str, secured: dict[str, Security]) -> None:
    """The sender has a valid certificate of the cluster. Existing links keep working."""
    sent, reason = HOSTILE[name]

    async def attack() -> None:
        async with pair(secured) as (first, second, address):
            reader, writer = await asyncio.open_connection(
                address.host, address.port, ssl=secured["n1"].client, server_hostname="n2"
            )
            writer.write(sent)
            await wait_until(lambda: second.warnings() or reader.at_eof())
            (warning,) = second.warnings()
            assert reason in warning
            writer.close()
            first.links.send("n2", "", VOTE)
            await wait_until(lambda: second.heard)
            assert second.heard == [("n1", "", VOTE)]

    asyncio.run(attack())


def test_repeated_bad_connections_are_counted_but_logged_once(secured: dict[str, Security]) -> None:
    """Otherwise the attempts would fill the log."""

    async def attack() -> None:
        async with pair(secured) as (_, two, address):
            for attempt in range(1, 4):
                _, writer = await asyncio.open_connection(
                    address.host, address.port, ssl=secured["n1"].client, server_hostname="n2"
                )
                writer.write(HOSTILE["HTTP"][0])
                await wait_until(lambda attempt=attempt: two.links.traffic.dropped == attempt)  # type: ignore[misc]
                writer.close()
            assert len(two.warnings()) == 1

    asyncio.run(attack())


async def is_refused(address: Address, context: ssl.SSLContext | None) -> bool:
    """True if the peer closes the connection. With TLS 1.3, that shows only on the first read."""
    try:
        reader, writer = await asyncio.open_connection(address.host, address.port, ssl=context)
        writer.write(HELLO + add_lengths(CODEC.pack(("", VOTE), tuple[str, Message])))
        return await reader.read(1) == b""
    except OSError:
        return True


def test_a_peer_without_a_valid_certificate_is_refused(secured: dict[str, Security]) -> None:
    """The test tries a certificate of another authority, no certificate, and the certificate of another node."""

    async def attack() -> None:
        async with pair(secured) as (_, two, address):
            nothing = ssl.create_default_context()
            nothing.check_hostname, nothing.verify_mode = False, ssl.CERT_NONE
            for context in (secured["stranger"].client, nothing):
                assert await is_refused(address, context)
            await wait_until(lambda: len(two.warnings()) == 2)
            assert all(
                "TLS handshake failed: no valid certificate of this cluster" in reason
                for reason in two.warnings()
            )
            two.lines.clear()
            _, writer = await asyncio.open_connection(
                address.host, address.port, ssl=secured["n2"].client, server_hostname="n2"
            )
            writer.write(HELLO)
            await wait_until(two.warnings)
            assert two.warnings() == ["the peer's certificate does not belong to n1"]
            assert two.heard == []
            writer.close()

    asyncio.run(attack())


def test_nothing_is_sent_to_a_peer_with_another_nodes_certificate(secured: dict[str, Security]) -> None:
    """The certificate is valid for the peer's host name, which is not enough."""

    async def attack() -> None:
        peers = {
            name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)
        }
        first, false = Listener("n1", peers, secured["n1"]), Listener("n2", peers, secured["n1"])
        await false.links.open(peers["n2"])
        await first.links.open(peers["n1"])
        try:
            await wait_until(
                lambda: any("does not belong to n2" in line.get("why", "") for line in first.lines)
            )
            assert not first.links.connected()
        finally:
            await first.links.close()
            await false.links.close()

    asyncio.run(attack())


def test_a_closed_connection_is_reestablished(secured: dict[str, Security]) -> None:
    """Messages that were sent in the meantime are dropped and counted."""

    async def talk() -> None:
        async with pair(secured) as (first, second, address):
            await second.links.close()
            await wait_until(lambda: not first.links.connected())
            first.links.send("n2", "", VOTE)
            assert first.links.traffic.lost == 1
            await second.links.open(address)
            await wait_until(lambda: first.links.connected() and second.links.connected())
            first.links.send("n2", "", VOTE)
            second.links.send("n1", "", VOTE)
            await wait_until(lambda: second.heard and first.heard)

    asyncio.run(talk())


def test_no_message_overtakes_a_large_one_on_an_ordered_link(secured: dict[str, Security]) -> None:
    command: Any = b"x" * (2 << 20)
    large = AppendEntries(1, 0, 0, (Entry(1, command),), 0)

    async def talk() -> None:
        async with pair(secured) as (first, second, _):
            first.links.is_ordered = True
            first.links.send("n2", "", large)
            first.links.send("n2", "", VOTE)
            await wait_until(lambda: second.heard)
            assert second.heard == [("n1", "", large)]

    asyncio.run(talk())


def test_a_node_with_a_full_inbox_closes_its_connections(
    secured: dict[str, Security], monkeypatch: pytest.MonkeyPatch
) -> None:
    """This frees their buffers. Peers reconnect, and their messages arrive once there is room."""
    monkeypatch.setattr(inbox, "BUSY_S", 0.01)

    async def talk() -> None:
        async with pair(secured) as (first, second, _):
            second.free.clear()
            first.links.send("n2", "", VOTE)  # the reader was already waiting for this one
            await wait_until(lambda: any("buffer space" in line.get("why", "") for line in second.lines))
            second.heard.clear()
            second.free.set()

            def heard() -> bool:
                first.links.send("n2", "", VOTE)
                return bool(second.heard)

            await wait_until(heard)

    asyncio.run(talk())
