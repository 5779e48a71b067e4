"""Links during membership changes: a new node is accepted, and a removed node is notified."""

import asyncio

import pytest

from impl.cluster.creation import LOCAL, free_ports
from impl.network.addresses import Address
from impl.network.tls import Security
from impl.services.store.members import Joined, members
from impl.services.store.roster import Roster
from specs.consensus.raft.server import Node, VoteReply
from tests.impl.store_nodes import NAMES
from tests.impl.test_links import Listener, wait_until

VOTE = VoteReply(1, granted=True)
ONE, FIVE = Node(1), Node(5)


def test_a_joining_node_is_accepted_and_a_removed_one_is_notified() -> None:
    """The first node does not know the new one until it connects."""

    async def run() -> None:
        addresses = [Address(LOCAL, port) for port in free_ports(2)]
        first = Listener("n1", {}, Security(None, None))
        later = Listener("n5.5", {"n1": addresses[0]}, Security(None, None))
        roster = Roster(NAMES, {})
        first.links.roster = roster
        await first.links.open(addresses[0])
        await later.links.open(addresses[1])
        try:
            roster.subscribe(
                lambda there: first.links.set_peers(
                    {name: addresses[1] for name, address in there.items() if address}
                )
            )
            await wait_until(lambda: "n5.5" in first.links.connected() and "n1" in later.links.connected())
            first.links.send("n5.5", "", VOTE)
            later.links.send("n1", "", VOTE)
            await wait_until(lambda: first.heard and later.heard)
            assert (first.heard, later.heard) == ([("n5.5", "", VOTE)], [("n1", "", VOTE)])
            joined = Joined(FIVE, "n5", str(addresses[1]), str(addresses[1]))
            roster.follow(members([ONE, FIVE], [], 5, [joined]), is_settled=True)
            assert not later.links.removed.is_set()
            roster.follow(members([ONE], [], 5, []), is_settled=False)
            await asyncio.sleep(0)
            assert not later.links.removed.is_set()
            roster.follow(members([ONE], [], 5, []), is_settled=True)
            await wait_until(later.links.removed.is_set)
        finally:
            await later.links.close()
            await first.links.close()

    asyncio.run(run())


@pytest.mark.parametrize(
    ("me", "expected", "peers", "level", "reason"),
    [
        ("n1", "n2", "n2.4", "info", "n2.4 has replaced it"),
        ("n1", "n2.4", "n2", "info", "the old node n2 is still running at that address"),
        ("n2.4", "n2", "n2.4", "info", "n2.4 has replaced it"),
        ("n1", "n2", "n3", "warning", "n2 identifies itself as 'n3'"),
    ],
)
def test_a_replacement_at_the_address_of_an_old_node_causes_no_warning(
    me, expected, peers, level, reason, monkeypatch
) -> None:
    """A new node dials the initial nodes until it has the log. A replacement must not accept that connection."""

    async def run() -> None:
        addresses = [Address(LOCAL, port) for port in free_ports(2)]
        seeker = Listener(me, {expected: addresses[me != peers]}, Security(None, None), {})
        other = Listener(peers, {me: Address(LOCAL, free_ports(1)[0])}, Security(None, None), {})
        greeted = []
        monkeypatch.setattr(other.links, "_meet", lambda name, _: asyncio.sleep(0, greeted.append(name)))
        await other.links.open(addresses[1])
        await seeker.links.open(addresses[0])
        try:
            await wait_until(lambda: seeker.lines)
            assert [(line["event"], line["level"], line["why"]) for line in seeker.lines] == [
                ("not connected", level, reason)
            ]
            assert not seeker.links.connected()
            assert greeted == ([me] if level == "warning" else [])
        finally:
            await seeker.links.close()
            await other.links.close()

    asyncio.run(run())
