"""Links between nodes: what friends send arrives, and what strangers send is dropped without anybody else noticing."""

from __future__ import annotations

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
from impl.network.frames import MAX_FRAME
from impl.network.greetings import MAX_GREETING, VERSION
from impl.network.links import Links
from impl.network.peers import TRUSTING
from impl.network.tls import Security
from impl.node import Changes
from specs.consensus.raft.server import AppendEntries, Entry, VoteReply
from specs.consensus.raft.snapshots import Message
from tests.impl.parts import CODEC

VOTE = VoteReply(1, granted=True)


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Security]:
    """TLS for two nodes, and for a stranger who has an authority of its own.

    The nodes are on machines that are called as they are, so that each certificate has the names of both.
    """
    folder = tmp_path_factory.mktemp("certificates")
    found = {}
    for authority, names in (("ours", ["n1", "n2"]), ("theirs", ["stranger"])):
        made = certificates.new_authority(authority)
        certificates.save(made.certificate, made.key, folder / authority)
        for name in names:
            certificates.save(*certificates.certify(made, name, ["127.0.0.1", *names]), folder / name)
            found[name] = certificates.load_security(folder / f"{authority}.pem", folder / name)
    stranger = found["stranger"].client
    assert stranger is not None
    stranger.check_hostname, stranger.verify_mode = False, ssl.CERT_NONE  # it does not mind whom it talks to
    return found


class Listener:
    """Links of one node, with what they heard and logged."""

    def __init__(
        self, name: str, peers: dict[str, Address], secure: Security, disk: dict[str, Any] | None = None
    ) -> None:
        """With a disk, it knows whom it has met."""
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
        """Whether another message may come."""
        return self.free.is_set()

    async def wait_for_room(self) -> None:
        """Wait until another message may come."""
        await self.free.wait()

    def deliver(self, sender: str, instance: str, message: Any, length: int) -> None:
        """Keep a message."""
        self.heard.append((sender, instance, message))

    def note_peer_alive(self) -> None:
        """Count the signs of life."""
        self.signs += 1

    def _log(self, event: str, /, *, level: str = "info", **details: Any) -> None:
        self.lines.append({"event": event, "level": level, **details})

    def warnings(self) -> list[str]:
        """Why connections were dropped."""
        return [line["why"] for line in self.lines if line["level"] == "warning"]


async def until(condition: Any) -> None:
    """Wait until something is so, but not for ever."""
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.005)


@asynccontextmanager
async def pair(secured: dict[str, Security]) -> AsyncIterator[tuple[Listener, Listener, Address]]:
    """Two nodes that are connected."""
    peers = {name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)}
    one, two = (Listener(name, peers, secured[name]) for name in peers)
    for listener in (one, two):
        await listener.links.open(peers[listener.links.me])
    try:
        await until(lambda: one.links.connected() and two.links.connected())
        yield one, two, peers["n2"]
    finally:
        await one.links.close()
        await two.links.close()


def test_messages_arrive_with_the_name_of_their_sender(secured: dict[str, Security]) -> None:
    """In order, in both directions."""

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            one.links.send("n2", "", VOTE)
            one.links.send("n2", "t7", evolve(VOTE, term=2))
            two.links.send("n1", "", VOTE)
            await until(lambda: len(two.heard) == 2 and len(one.heard) == 1)
            assert two.heard == [("n1", "", VOTE), ("n1", "t7", evolve(VOTE, term=2))]
            assert one.heard == [("n2", "", VOTE)]

    asyncio.run(talk())


def test_a_node_connects_again_after_it_has_closed_all_connections(secured: dict[str, Security]) -> None:
    """It does so when an authority is withdrawn."""

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            await one.links.close()
            assert not one.links.connected()
            await one.links.open(one.links._peers["n1"])
            await until(lambda: one.links.connected() and two.links.connected())
            one.links.send("n2", "", VOTE)
            await until(lambda: two.heard)

    asyncio.run(talk())


@pytest.mark.parametrize("earlier", [True, False])
def test_a_node_of_an_earlier_version_gets_only_what_it_knows(
    earlier: bool, secured: dict[str, Security], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It greets with an integer, and is forgotten when it goes."""
    if earlier:
        monkeypatch.setattr("impl.network.greetings.GREETS_AS", VERSION)

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            one.links._downgrade = lambda message, level: None if message == VOTE else message
            await until(lambda: two.links.connected() and bool(one.links.released) is earlier)
            one.links.send("n2", "", VOTE)
            one.links.send("n2", "", AppendEntries(1, 0, 0, (), 0))
            await until(lambda: len(two.heard) == 2 - earlier)
            assert isinstance(two.heard[-1][2], AppendEntries)
            await two.links.close()
            await until(lambda: not one.links.released)

    asyncio.run(talk())


def test_a_node_of_an_earlier_version_gets_nothing_once_it_is_forgotten(
    secured: dict[str, Security], monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the connection that it has opened ends, the one to it ends as well: it would get what it does not know."""
    monkeypatch.setattr("impl.network.greetings.GREETS_AS", VERSION)

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            await until(lambda: one.links.released)
            two.links.set_peers({})
            await until(lambda: not one.links.released)
            assert not one.links.connected()

    asyncio.run(talk())


@pytest.mark.parametrize("earlier", [True, False])
def test_a_long_message_is_no_silence_and_not_repeated_at_once(
    earlier: bool, secured: dict[str, Security], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each part of it is a sign of life.  Who gets it needs time to answer, and meanwhile hears that more comes.

    A short message passes between its pieces, and is lost where the other node knows no pieces.
    """
    command: Any = b"x" * (3 << 20)
    snapshot = AppendEntries(1, 0, 0, (Entry(1, command),), 0)
    if earlier:
        monkeypatch.setattr("impl.network.greetings.GREETS_AS", VERSION)

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            one.links.send("n2", "", snapshot)
            one.links.send("n2", "", VOTE)
            one.links.send("n2", "", snapshot)  # it is being sent
            await until(lambda: len(two.heard) == 2 - earlier)
            parts = two.signs
            assert parts >= 48
            one.links.send("n2", "", snapshot)
            await until(lambda: two.signs > parts)
            one.links.send("n2", "", VOTE)
            await until(lambda: len(two.heard) == 3 - earlier)
            whole, vote = ("n1", "", snapshot), ("n1", "", VOTE)
            assert two.heard == ([whole, vote] if earlier else [vote, whole, vote])
            assert one.links.traffic.lost == 2 + earlier

    asyncio.run(talk())


def test_a_node_that_has_lost_its_disk_is_not_heard(secured: dict[str, Security]) -> None:
    """It hears why, and the other one says the same."""
    why = "n2 has lost its data: quorate cluster replace n2"
    disk: dict[str, Any] = {}

    async def talk(theirs: dict[str, Any]) -> tuple[Listener, Listener]:
        peers = {
            name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)
        }
        one = Listener("n1", peers, secured["n1"], disk)
        two = Listener("n2", peers, secured["n2"], theirs)
        for listener in (one, two):
            await listener.links.open(peers[listener.links.me])
        try:
            await until(lambda: two.halted or (one.links.connected() and two.links.connected()))
            two.links.send("n1", "", VOTE)
            await until(lambda: one.heard or why in one.warnings())
            await until(
                lambda: two.halted or one.links.identity_status() == two.links.identity_status() == {}
            )
        finally:
            await one.links.close()
            await two.links.close()
        return one, two

    known: dict[str, Any] = {}
    one, two = asyncio.run(talk(known))
    assert (one.heard, two.halted) == ([("n2", "", VOTE)], False)
    one, two = asyncio.run(talk({}))
    assert (one.heard, two.halted) == ([], True)
    assert one.links.identity_status()["refused"] == {"n2": why.removeprefix("n2 ")}
    assert two.links.identity_status()["role"] == "refused"
    one, two = asyncio.run(talk(known))
    assert (one.heard, two.halted) == ([("n2", "", VOTE)], False)


def framed(*frames: bytes) -> bytes:
    """Frames as they go over a link."""
    return b"".join(len(frame).to_bytes(4, "big") + frame for frame in frames)


HELLO = CODEC.pack((VERSION, "n1"), tuple[int, str])
HOSTILE = {
    "a greeting that is too long": (
        (MAX_GREETING + 1).to_bytes(4, "big"),
        f"received a frame of {MAX_GREETING + 1} bytes",
    ),
    "a frame that is too long": (
        framed(HELLO) + (MAX_FRAME + 1).to_bytes(4, "big"),
        f"received a frame of {MAX_FRAME + 1} bytes",
    ),
    "no greeting": (framed(b"\x01"), "a greeting expected"),
    "HTTP": (b"GET / HTTP/1.1\r\n\r\n", "received a frame of 1195725856 bytes"),
    "another version": (framed(CODEC.pack((99, "n1"), tuple[int, str])), "version 99"),
    "an unknown name": (framed(CODEC.pack((VERSION, "n9"), tuple[int, str])), "no peer named 'n9'"),
    "my own name": (framed(CODEC.pack((VERSION, "n2"), tuple[int, str])), "no peer named 'n2'"),
    "an unknown message": (framed(HELLO, b"\x92\xa0\x81\xa1X\x80"), "there is no 'X'"),
    "a malformed message": (framed(HELLO, b"\x92\xa0"), "invalid MessagePack"),
}


@pytest.mark.parametrize("name", HOSTILE)
def test_what_is_hostile_is_dropped_with_one_line(name: str, secured: dict[str, Security]) -> None:
    """Though it comes with a certificate of the cluster; and the links that there are go on."""
    sent, why = HOSTILE[name]

    async def attack() -> None:
        async with pair(secured) as (one, two, address):
            reader, writer = await asyncio.open_connection(
                address.host, address.port, ssl=secured["n1"].client, server_hostname="n2"
            )
            writer.write(sent)
            await until(lambda: two.warnings() or reader.at_eof())
            (told,) = two.warnings()
            assert why in told
            writer.close()
            one.links.send("n2", "", VOTE)
            await until(lambda: two.heard)
            assert two.heard == [("n1", "", VOTE)]

    asyncio.run(attack())


def test_a_stranger_who_comes_again_is_counted_and_not_logged_again(secured: dict[str, Security]) -> None:
    """Else attempts fill the log."""

    async def attack() -> None:
        async with pair(secured) as (_, two, address):
            for attempt in range(1, 4):
                _, writer = await asyncio.open_connection(
                    address.host, address.port, ssl=secured["n1"].client, server_hostname="n2"
                )
                writer.write(HOSTILE["HTTP"][0])
                await until(lambda attempt=attempt: two.links.traffic.dropped == attempt)  # type: ignore[misc]
                writer.close()
            assert len(two.warnings()) == 1

    asyncio.run(attack())


async def refused(address: Address, context: ssl.SSLContext | None) -> bool:
    """Whether the other side ends a connection: TLS 1.3 tells it with the first read."""
    try:
        reader, writer = await asyncio.open_connection(address.host, address.port, ssl=context)
        writer.write(framed(HELLO, CODEC.pack(("", VOTE), tuple[str, Message])))
        return await reader.read(1) == b""
    except OSError:
        return True


def test_without_a_certificate_of_the_cluster_nobody_is_heard(secured: dict[str, Security]) -> None:
    """Neither with another authority's, nor with none, nor with that of another node."""

    async def attack() -> None:
        async with pair(secured) as (_, two, address):
            nothing = ssl.create_default_context()
            nothing.check_hostname, nothing.verify_mode = False, ssl.CERT_NONE
            for context in (secured["stranger"].client, nothing):
                assert await refused(address, context)
            await until(lambda: len(two.warnings()) == 2)
            assert all(
                "TLS handshake failed: no valid certificate of this cluster" in why for why in two.warnings()
            )
            two.lines.clear()
            _, writer = await asyncio.open_connection(
                address.host, address.port, ssl=secured["n2"].client, server_hostname="n2"
            )
            writer.write(framed(HELLO))
            await until(two.warnings)
            assert two.warnings() == ["the peer's certificate does not belong to n1"]
            assert two.heard == []
            writer.close()

    asyncio.run(attack())


def test_nothing_is_said_to_a_node_with_the_certificate_of_another(secured: dict[str, Security]) -> None:
    """Though it is valid for the host that the other is called like."""

    async def attack() -> None:
        peers = {
            name: Address("127.0.0.1", port) for name, port in zip(("n1", "n2"), free_ports(2), strict=True)
        }
        one, false = Listener("n1", peers, secured["n1"]), Listener("n2", peers, secured["n1"])
        await false.links.open(peers["n2"])
        await one.links.open(peers["n1"])
        try:
            await until(lambda: any("does not belong to n2" in line.get("why", "") for line in one.lines))
            assert not one.links.connected()
        finally:
            await one.links.close()
            await false.links.close()

    asyncio.run(attack())


def test_a_connection_that_ends_is_made_again(secured: dict[str, Security]) -> None:
    """And what was sent meanwhile is lost, and counted."""

    async def talk() -> None:
        async with pair(secured) as (one, two, address):
            await two.links.close()
            await until(lambda: not one.links.connected())
            one.links.send("n2", "", VOTE)
            assert one.links.traffic.lost == 1
            await two.links.open(address)
            await until(lambda: one.links.connected() and two.links.connected())
            one.links.send("n2", "", VOTE)
            two.links.send("n1", "", VOTE)
            await until(lambda: two.heard and one.heard)

    asyncio.run(talk())


def test_no_message_overtakes_a_large_one_on_an_ordered_link(secured: dict[str, Security]) -> None:
    command: Any = b"x" * (2 << 20)
    large = AppendEntries(1, 0, 0, (Entry(1, command),), 0)

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            one.links.is_ordered = True
            one.links.send("n2", "", large)
            one.links.send("n2", "", VOTE)
            await until(lambda: two.heard)
            assert two.heard == [("n1", "", large)]

    asyncio.run(talk())


def test_a_node_without_room_keeps_no_connection_for_long(
    secured: dict[str, Security], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nor what waits in it.  Others make a new one, and are heard once there is room."""
    monkeypatch.setattr(inbox, "BUSY_S", 0.01)

    async def talk() -> None:
        async with pair(secured) as (one, two, _):
            two.free.clear()
            one.links.send("n2", "", VOTE)  # it was waited for already
            await until(lambda: any("buffer space" in line.get("why", "") for line in two.lines))
            two.heard.clear()
            two.free.set()

            def heard() -> bool:
                one.links.send("n2", "", VOTE)
                return bool(two.heard)

            await until(heard)

    asyncio.run(talk())
