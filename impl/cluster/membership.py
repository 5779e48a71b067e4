"""Adds, removes and replaces the nodes of a running store.

Each change is a sequence of steps, and the cluster is consistent after every one. An interrupted command can
be run again, and skips the steps that are done.

    add       join as a learner → create the folder → start → catch up → become a voter
    remove    leave → delete the entry in `cluster.toml`
    replace   like `add`, under the old node's name; the old node leaves before the promotion

A new node receives the leader's snapshot at full speed, which slows writes down. The transfer starts over
under a new leader. A learner that is much slower than the others becomes a voter only when clients pause. In
journals and logs, a node that joined later has a suffix, as in `n2.5`.
"""

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from attrs import evolve, frozen

from checker.lang.errors import CallError, counted
from impl.cluster import certificates, files, lineage, local, settings, settings_editor
from impl.cluster.client import Client, error_code, error_message
from impl.cluster.creation import CLIENTS, PEERS
from impl.cluster.lineage import NUMBER, REMOVED
from impl.cluster.log_file import FILE as LOG
from impl.cluster.ports import LOCAL, reserved
from impl.cluster.settings import NodeSettings, Settings
from impl.http.error_codes import ErrorCode
from impl.labels import name_in, number_in
from impl.network.addresses import Address

Report = Callable[[str], None]
"""Prints progress text without appending a newline."""
MEMBERS = "/v1/members"
MAX_PROMOTION_LAG = 100
"""Maximum lag, in log entries, at which a learner's promotion is requested."""
POLL_S = 0.2
"""Seconds between polls of a node that is catching up."""
PROGRESS_S = 5.0
"""Seconds between progress reports."""
EXIT_WAIT_S = 5.0
"""Seconds to wait for a removed local node to exit by itself."""

KEPT = "The old node's data is still in {}. Delete that folder when you no longer need it.\n"
"""Printed after a node has left, with the path of its folder."""


class ChangeRejected(Exception):
    """The membership change was rejected. The message gives the reason."""


class StillCatchingUp(ChangeRejected):
    """A learner is too far behind to be promoted yet."""


@frozen
class MembershipView:
    """The current membership of a cluster, keyed by label."""

    members: Mapping[str, Mapping[str, Any]]
    began_with: list[str]
    bytes: int  # of the whole store

    def labels_of(self, name: str) -> list[str]:
        """Return the labels of the members with this name, oldest first. There are two during a replacement."""
        return [label for label in self.members if name_in(label) == name]

    def votes(self, label: str) -> bool:
        """True if the member is a voter."""
        return bool(self.members[label]["votes"])

    def progress(self, label: str) -> str:
        """Describe a new member's catch-up progress."""
        match self.members[label]:
            case {"snapshot": {"sent": sent, "bytes": total}} if sent < total:
                return f"{sent / 1e6:,.0f} of {total / 1e6:,.0f} MB copied"
            case {"snapshot": {"bytes": total}}:
                return f"stores {total / 1e6:,.0f} MB"
            case {"has": has, "lacks": lacks} if has:
                return f"{lacks:,} entries to go"
        return f"{self.bytes / 1e6:,.0f} MB to copy"

    def summary(self) -> str:
        """Describe the number of voters and the size of a majority."""
        voters = sum(map(self.votes, self.members))
        majority = voters // 2 + 1
        return f"{counted(voters, 'node')}, {majority} {'is' if majority == 1 else 'are'} a majority\n"


class Operator(Client):
    """A client that changes the membership of the store in a folder."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.folder = folder

    @property
    def cluster(self) -> Settings:
        """The settings, freshly read from the folder."""
        return settings.read(self.folder)

    def fetch_membership(self) -> MembershipView:
        """Fetch the current membership."""
        return MembershipView(**self.request("GET", MEMBERS))

    def request(self, method: str, path: str, **request: Any) -> dict[str, Any]:
        """Send an idempotent membership request to the leader, and return the response body.

        Raises:
            ChangeRejected: if the leader rejects the request.
            Unanswered: if there is no leader.
        """
        response = self.persist(method, path, **request)
        if not response.is_success:
            rejection = StillCatchingUp if error_code(response) == ErrorCode.CATCHING_UP else ChangeRejected
            raise rejection(error_message(response).removeprefix("not done: "))  # the CLI adds its own prefix
        body: dict[str, Any] = response.json()
        return body

    def dismiss(self, label: str) -> None:
        """Remove a member. Does nothing if it has already left."""
        try:
            self.request("DELETE", f"{MEMBERS}/{label}")
        except ChangeRejected:
            if label in self.fetch_membership().members:
                raise


def add(folder: Path, name: str, host: str | None, report: Report, *, tied: bool = False) -> None:
    """Add a node, on this machine unless `host` is given. With `tied`, a local node dies with the calling thread.

    Raises:
        ChangeRejected, Unanswered: if the change cannot be made now.
        CallError: if the key of the authority is missing, or the node does not start.
    """
    with Operator(folder) as operator:
        membership = operator.fetch_membership()
        labels = membership.labels_of(name)
        if len(labels) > 1:
            raise ChangeRejected(
                f"{name} is being replaced. `quorate cluster replace {name}` resumes the replacement"
            )
        if labels and membership.votes(labels[0]):
            report(f"{name}: votes already. {membership.summary()}")
        else:
            _join(operator, name, host, None, report, tied=tied)


def replace(folder: Path, name: str, report: Report, *, tied: bool = False) -> None:
    """Replace a node with a new, empty one under the same name. `tied` is as in `add`.

    Raises:
        ChangeRejected, Unanswered: if the change cannot be made now.
        CallError: if there is no such node, the key of the authority is missing, or the new node does not start.
    """
    with Operator(folder) as operator:
        membership = operator.fetch_membership()
        local.select_nodes(operator.cluster, [name])
        labels = membership.labels_of(name)
        has_old = len(labels) > 1 or (bool(labels) and membership.votes(labels[0]))
        _join(operator, name, None, labels[0] if has_old else None, report, tied=tied)


def remove(folder: Path, name: str, report: Report) -> None:
    """Remove a node.

    Raises:
        ChangeRejected, Unanswered: if the change cannot be made now.
        CallError: if there was never such a node.
    """
    with Operator(folder) as operator:
        membership, cluster = operator.fetch_membership(), operator.cluster
        labels = membership.labels_of(name)
        if not labels and not (folder / name / REMOVED).exists():
            local.select_nodes(cluster, [name])
        for label in reversed(labels):
            operator.dismiss(label)
        remaining = operator.fetch_membership()
    other_nodes = {other: node for other, node in cluster.nodes.items() if other != name}
    settings_editor.update(folder, evolve(cluster, nodes=other_nodes, began_with=membership.began_with))
    if (folder / name).is_dir():
        deadline = time.monotonic() + EXIT_WAIT_S
        while local.running(folder, name) is not None and time.monotonic() < deadline:
            time.sleep(0.05)
        local.stop(folder, [name])
        (folder / name / REMOVED).touch(mode=0o600)
    report(f"{name}: removed. {remaining.summary()}")
    if (folder / name).is_dir():
        report(KEPT.format(folder / name))


# -- a new node -----------------------------------------------------------------------------------


def _join(
    operator: Operator, name: str, host: str | None, old: str | None, report: Report, *, tied: bool
) -> None:
    """Join a new node as a learner, wait for it to catch up, remove `old` if given, and promote the new node."""
    folder, cluster, membership = operator.folder, operator.cluster, operator.fetch_membership()
    with _choose_addresses(folder, cluster, membership, name, host) as addresses:
        certificate = certificates.certify_new(folder, name, [LOCAL, "localhost", addresses.peers.host])
        request = {
            "name": name,
            "peers": str(addresses.peers),
            "clients": str(addresses.clients),
            "replaces": old,
        }
        label = str(operator.request("POST", MEMBERS, json=request)["member"])
        report(f"{name}: ")
        old_folder = None
        if lineage.own_label(folder, name) != label:
            local.stop(folder, [name])
            old_folder = _rename_old_folder(folder, name)
            (folder / name).mkdir(mode=0o700)
            certificates.save(*certificate, folder / name / "node")
            (folder / name / NUMBER).write_text(str(number_in(label)), encoding="utf-8")
            report("certificate and folder created; ")
        nodes = {**cluster.nodes, name: addresses}
        settings_editor.update(folder, evolve(cluster, nodes=nodes, began_with=membership.began_with))
    report("joining as a non-voter ... ")
    if addresses.peers.host == LOCAL:
        local.start(folder, operator.cluster, [name], tied=tied)
    else:
        shared = f"{settings.FILE}, {files.AUTHORITY}, {files.TOKEN}"
        report(
            f"\ncopy {shared} and the folder {name} to {addresses.peers.host}, and start {name} there ... "
        )
    _catch_up(operator, name, label, report)
    if old is not None:
        operator.dismiss(old)
        report("replacing the old node ... ")
    _promote(operator, label, report)
    report(f"votes. {operator.fetch_membership().summary()}")
    if old_folder is not None:
        report(KEPT.format(old_folder))


@contextmanager
def _choose_addresses(
    folder: Path, cluster: Settings, membership: MembershipView, name: str, host: str | None
) -> Iterator[NodeSettings]:
    """Choose the peer and client addresses of a new node.

    A node that has already joined keeps its addresses, and a replacement takes those of the old node. Any
    other node gets unused ports.
    """
    known = [
        member for label in membership.labels_of(name) if "peers" in (member := membership.members[label])
    ]
    if known:
        yield NodeSettings(*(settings.parse_address(known[-1][kind]) for kind in ("peers", "clients")))
    elif name in cluster.nodes:
        yield cluster.nodes[name]
    elif host is not None:
        used = {node.peers.port for node in cluster.nodes.values() if node.peers.host == host}
        offset = next(offset for offset in range(1000) if PEERS + offset not in used)
        yield NodeSettings(Address(host, PEERS + offset), Address(host, CLIENTS + offset))
    else:
        with reserved(2, folder) as ports:
            yield NodeSettings(*(Address(LOCAL, port) for port in ports))


def _rename_old_folder(folder: Path, name: str) -> Path | None:
    """Rename an old node's folder to a name that no node can have. Returns the new path, or None if there was
    no folder.
    """
    if not (folder / name).exists():
        return None
    number = 1
    while (folder / f"{name}.old-{number}").exists():
        number += 1
    return (folder / name).rename(folder / f"{name}.old-{number}")


def _catch_up(operator: Operator, name: str, label: str, report: Report) -> None:
    """Wait until a learner has nearly caught up, reporting its progress.

    Raises:
        CallError: if the learner is a local process and exits.
    """
    is_local, reported_at = local.running(operator.folder, name) is not None, time.monotonic()
    while True:
        membership = operator.fetch_membership()
        has, lacks = membership.members[label]["has"], membership.members[label]["lacks"]
        if has and lacks <= MAX_PROMOTION_LAG:
            return
        if is_local and local.running(operator.folder, name) is None:
            raise CallError(
                "cluster/new-node-ended",
                f"the node `{name}` exited before it had caught up",
                why=f"The node was stopped, was killed or crashed: {operator.folder / name / LOG} says which.",
                instead="It is a non-voting member, so the cluster does not depend on it. Run the same command to restart it.",
            )
        if time.monotonic() - reported_at > PROGRESS_S:
            reported_at = time.monotonic()
            report(f"{membership.progress(label)} ... ")
        time.sleep(POLL_S)


def _promote(operator: Operator, label: str, report: Report) -> None:
    """Promote a learner to a voter as soon as it has all committed entries."""
    reported_at = time.monotonic()
    while True:
        with suppress(StillCatchingUp):
            operator.request("PUT", f"{MEMBERS}/{label}")
            return
        if time.monotonic() - reported_at > PROGRESS_S:
            reported_at = time.monotonic()
            report("waiting for the last log entries ... ")
        time.sleep(POLL_S)
