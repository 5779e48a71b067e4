"""Adds nodes to a running store, removes them, and replaces them by new ones.

Each of these is a number of steps, and after each step the cluster is whole.  An interrupted command is run again: steps that
were done are not repeated.

    add       joins without a vote → gets its folder → starts → catches up → votes
    remove    leaves → its lines in `cluster.toml` go
    replace   as `add`, under the name of the old node, which leaves before the new one votes
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from attrs import evolve, frozen

from checker.lang.errors import CallError, counted
from impl.cluster import certificates, files, lineage, local, settings, settings_editor
from impl.cluster.client import Client, is_of_earlier_version, reason
from impl.cluster.creation import CLIENTS, PEERS
from impl.cluster.lineage import NUMBER, REMOVED
from impl.cluster.log_file import FILE as LOG
from impl.cluster.ports import LOCAL, reserved
from impl.cluster.settings import NodeSettings, Settings
from impl.labels import name_in, number_in
from impl.network.addresses import Address

Say = Callable[[str], None]
"""Prints a part of a line."""
MEMBERS = "/v1/members"
NEARLY = 100
"""Entries that a node lacks, at most, when it is asked to vote."""
LOOKS_S = 0.2
"""Seconds between two looks at a node that catches up."""
TELLS_S = 5.0
"""Seconds after which it is told how far the node is."""
ENDS_S = 5.0
"""Seconds for which a removed node of this machine may take to end by itself."""

KEPT = "The data of the old node are still in {}.  Delete that folder if nobody needs them.\n"
"""What follows once a node has left, with the place of its folder."""


class Unchanged(Exception):
    """The cluster stays as it is, for this reason."""


@frozen
class Standing:
    """The members of a cluster, by their labels."""

    members: Mapping[str, Mapping[str, Any]]
    began_with: list[str]
    bytes: int  # of the whole store

    def named(self, name: str) -> list[str]:
        """The members with a name, the oldest first: two while one replaces the other."""
        return [label for label in self.members if name_in(label) == name]

    def votes(self, label: str) -> bool:
        """Whether a member votes."""
        return bool(self.members[label]["votes"])

    def progress(self, label: str) -> str:
        """How far a new member is."""
        match self.members[label]:
            case {"snapshot": {"sent": sent, "bytes": whole}} if sent < whole:
                return f"{sent / 1e6:,.0f} of {whole / 1e6:,.0f} MB copied"
            case {"snapshot": {"bytes": whole}}:
                return f"stores {whole / 1e6:,.0f} MB"
            case {"has": has, "lacks": lacks} if has:
                return f"{lacks:,} entries to go"
        return f"{self.bytes / 1e6:,.0f} MB to copy"

    def told(self) -> str:
        """How many there are, and how many have to agree."""
        votes = sum(map(self.votes, self.members))
        most = votes // 2 + 1
        return f"{counted(votes, 'node')}, {most} {'is' if most == 1 else 'are'} a majority\n"


class Operator(Client):
    """A client that changes the members of the store in a folder."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.folder = folder

    @property
    def cluster(self) -> Settings:
        """The settings now."""
        return settings.read(self.folder)

    def standing(self) -> Standing:
        """The members now."""
        return Standing(**self.changed("GET", MEMBERS))

    def changed(self, method: str, path: str, **request: Any) -> dict[str, Any]:
        """Ask the leader for a step, which may be asked for again.

        Raises:
            Unchanged: if it refuses.
            Unanswered: if there is no leader.
        """
        answer = self.persist(method, path, **request)
        if is_of_earlier_version(answer):
            leader = next((name for name, url in self.urls.items() if url == self._order[0]), "the leader")
            raise Unchanged(f"{leader} runs an earlier version, which has fixed members.  Upgrade it first")
        if not answer.is_success:
            raise Unchanged(reason(answer).removeprefix("not done: "))
        told: dict[str, Any] = answer.json()
        return told

    def dismiss(self, label: str) -> None:
        """Remove a member, if it is one."""
        try:
            self.changed("DELETE", f"{MEMBERS}/{label}")
        except Unchanged:
            if label in self.standing().members:
                raise


def add(folder: Path, name: str, host: str | None, say: Say, *, tied: bool = False) -> None:
    """Add a node.  It runs on this machine, unless a host is given; with `tied` as long as the calling thread.

    Raises:
        Unchanged, Unanswered: if that cannot be done now.
        CallError: if the key of the authority is missing, or the node does not start.
    """
    with Operator(folder) as operator:
        there = operator.standing()
        labels = there.named(name)
        if len(labels) > 1:
            raise Unchanged(f"{name} is being replaced.  `quorate cluster replace {name}` goes on with that")
        if labels and there.votes(labels[0]):
            say(f"{name}: votes already.  {there.told()}")
        else:
            _bring_in(operator, name, host, None, say, tied=tied)


def replace(folder: Path, name: str, say: Say, *, tied: bool = False) -> None:
    """Put a new node in the place of an old one, whose data are lost or are not needed any more.  `tied` is as in `add`.

    Raises:
        Unchanged, Unanswered: if that cannot be done now.
        CallError: if there is no such node, the key of the authority is missing, or the new node does not start.
    """
    with Operator(folder) as operator:
        there = operator.standing()
        local.chosen(operator.cluster, [name])
        labels = there.named(name)
        has_old = len(labels) > 1 or (bool(labels) and there.votes(labels[0]))
        _bring_in(operator, name, None, labels[0] if has_old else None, say, tied=tied)


def remove(folder: Path, name: str, say: Say) -> None:
    """Remove a node.

    Raises:
        Unchanged, Unanswered: if that cannot be done now.
        CallError: if there was never such a node.
    """
    with Operator(folder) as operator:
        there, cluster = operator.standing(), operator.cluster
        labels = there.named(name)
        if not labels and not (folder / name / REMOVED).exists():
            local.chosen(cluster, [name])
        for label in reversed(labels):
            operator.dismiss(label)
        left = operator.standing()
    rest = {other: node for other, node in cluster.nodes.items() if other != name}
    settings_editor.update(folder, evolve(cluster, nodes=rest, began_with=there.began_with))
    if (folder / name).is_dir():
        end = time.monotonic() + ENDS_S
        while local.running(folder, name) is not None and time.monotonic() < end:
            time.sleep(0.05)
        local.stop(folder, [name])
        (folder / name / REMOVED).touch(mode=0o600)
    say(f"{name}: removed.  {left.told()}")
    if (folder / name).is_dir():
        say(KEPT.format(folder / name))


# -- a new node -----------------------------------------------------------------------------------


def _bring_in(
    operator: Operator, name: str, host: str | None, old: str | None, say: Say, *, tied: bool
) -> None:
    """Let a new node join, catch up and vote, in place of an old one if there is one."""
    folder, cluster, there = operator.folder, operator.cluster, operator.standing()
    with _addresses(folder, cluster, there, name, host) as place:
        certificate = certificates.certify_new(folder, name, [LOCAL, "localhost", place.peers.host])
        asked = {"name": name, "peers": str(place.peers), "clients": str(place.clients), "replaces": old}
        label = str(operator.changed("POST", MEMBERS, json=asked)["member"])
        say(f"{name}: ")
        kept = None
        if lineage.own_label(folder, name) != label:
            local.stop(folder, [name])
            kept = _put_aside(folder, name)
            (folder / name).mkdir(mode=0o700)
            certificates.save(*certificate, folder / name / "node")
            (folder / name / NUMBER).write_text(str(number_in(label)), encoding="utf-8")
            say("certificate and folder made; ")
        nodes = {**cluster.nodes, name: place}
        settings_editor.update(folder, evolve(cluster, nodes=nodes, began_with=there.began_with))
    say("joins without a vote ... ")
    if place.peers.host == LOCAL:
        local.start(folder, operator.cluster, [name], tied=tied)
    else:
        shared = f"{settings.FILE}, {files.AUTHORITY}, {files.TOKEN}"
        say(f"\ncopy {shared} and the folder {name} to {place.peers.host}, and start {name} there ... ")
    _catch_up(operator, name, label, say)
    if old is not None:
        operator.dismiss(old)
        say("takes the place of the old node ... ")
    _vote(operator, label, say)
    say(f"votes.  {operator.standing().told()}")
    if kept is not None:
        say(KEPT.format(kept))


@contextmanager
def _addresses(
    folder: Path, cluster: Settings, there: Standing, name: str, host: str | None
) -> Iterator[NodeSettings]:
    """The addresses of a new node: those with which it has joined, those of the node that it replaces, or new ones."""
    known = [member for label in there.named(name) if "peers" in (member := there.members[label])]
    if known:
        yield NodeSettings(*(settings.address_of(known[-1][kind]) for kind in ("peers", "clients")))
    elif name in cluster.nodes:
        yield cluster.nodes[name]
    elif host is not None:
        used = {node.peers.port for node in cluster.nodes.values() if node.peers.host == host}
        more = next(more for more in range(1000) if PEERS + more not in used)
        yield NodeSettings(Address(host, PEERS + more), Address(host, CLIENTS + more))
    else:
        with reserved(2, folder) as ports:
            yield NodeSettings(*(Address(LOCAL, port) for port in ports))


def _put_aside(folder: Path, name: str) -> Path | None:
    """Rename the folder of an old node, to a name that no node can have.  Returns the new place, if there was one."""
    if not (folder / name).exists():
        return None
    number = 1
    while (folder / f"{name}.old-{number}").exists():
        number += 1
    return (folder / name).rename(folder / f"{name}.old-{number}")


def _catch_up(operator: Operator, name: str, label: str, say: Say) -> None:
    """Wait until a node has nearly all entries, and tell from time to time how far it is.

    Raises:
        CallError: if it runs on this machine, and ends.
    """
    here, told = local.running(operator.folder, name) is not None, time.monotonic()
    while True:
        there = operator.standing()
        has, lacks = there.members[label]["has"], there.members[label]["lacks"]
        if has and lacks <= NEARLY:
            return
        if here and local.running(operator.folder, name) is None:
            raise CallError(
                "cluster/new-node-ended",
                f"the node `{name}` has ended before it had all data",
                why=f"It was stopped or killed, or it has failed: {operator.folder / name / LOG} says which.",
                instead="It is a member without a vote, and the cluster goes on without it.  The same command starts it again.",
            )
        if time.monotonic() - told > TELLS_S:
            told = time.monotonic()
            say(f"{there.progress(label)} ... ")
        time.sleep(LOOKS_S)


def _vote(operator: Operator, label: str, say: Say) -> None:
    """Give a node its vote, as soon as it has all that is committed."""
    told = time.monotonic()
    while True:
        try:
            operator.changed("PUT", f"{MEMBERS}/{label}")
            return
        except Unchanged as error:
            if not str(error).startswith("not done yet"):
                raise
        if time.monotonic() - told > TELLS_S:
            told = time.monotonic()
            say("lacks the last entries ... ")
        time.sleep(LOOKS_S)
