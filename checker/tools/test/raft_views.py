"""Reads views as Raft servers, with voters, learners and snapshots, so that the library's properties apply to them."""

import re
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from itertools import combinations
from operator import is_
from typing import Any, ClassVar

from attrs import evolve, frozen

from checker.lang.values import number_of
from checker.tools.test.families import Projection, Vacuity, Views, read_keys, view_error
from checker.tools.test.labels import format_data, format_fields
from specs.consensus.raft import Committed, Election, Entry, Node, Raft, Role

WRITES_COMMIT = "writes_commit"

_FORM = '{"role": "leader", "term": 2, "log": [[1, command], [2, command]], "commit": 1}'
_KEYS = ("role", "term", "log", "commit")
_NON_VOTERS = ("learner", "nonvoter", "observer")
_FOLLOWERS = ("follower", "precandidate", "prevotecandidate", *_NON_VOTERS, "witness")
_ROLES = {"leader": Role.LEADER, "candidate": Role.CANDIDATE, **dict.fromkeys(_FOLLOWERS, Role.FOLLOWER)}


class _Compacted:
    """A term or a command that a snapshot has replaced. It is equal to anything, so it violates no property."""

    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        return 0x5EED_C0DE_1234_567  # unlike that of any real value, so that no table confuses the two

    def __repr__(self) -> str:
        return "compacted"


COMPACTED: Any = _Compacted()


@frozen(cache_hash=True)
class Server:
    """The fields of the library's Raft server that its properties read, and the server's configuration.

    `electorates` has the voters, and in a joint configuration also the old ones. It is empty if the view names none.
    """

    role: Role
    current_term: int
    log: tuple[Entry, ...]
    commit_index: int
    title: str  # the role as the view has it
    electorates: tuple[frozenset[int], ...] = ()
    learners: frozenset[int] = frozenset()


@frozen(cache_hash=True)
class History:
    """The library's history variables, and whether any server has changed its voters."""

    elections: frozenset[Election] = frozenset()
    committed: frozenset[Committed] = frozenset()
    is_reconfigured: bool = False


class RaftViews(Views):
    """Views of Raft servers."""

    properties = (
        "election_safety",
        "leader_append_only",
        "log_matching",
        "leader_completeness",
        "committed_entries_are_safe",
        "state_machine_safety",
    )
    goals: ClassVar[Mapping[str, str]] = {
        "leader_is_elected": "A connected majority elects a leader.",
        "followers_catch_up": "Connected followers get the leader's log, and learn what it has committed.",
        WRITES_COMMIT: "A new write is committed on all connected servers.",
    }

    def __init__(self, names: Sequence[str], booted: Sequence[Any]) -> None:
        super().__init__(names, booted)
        # Older adapters may use the key for something else, such as the votes that a candidate has.
        listed = [view.get("voters") for view in booted if isinstance(view, Mapping)]
        ids = [id for each in listed if isinstance(each, tuple) for id in each]
        self._has_voters = bool(ids) and all(map(_is_natural, ids))
        self._ignores_voters = not self._has_voters and any(each is not None for each in listed)
        learners = (view.get("learners") for view in booted if isinstance(view, Mapping))
        self._first_id = (
            0 if 0 in ids or any(isinstance(each, tuple) and 0 in each for each in learners) else 1
        )
        servers = list(map(self.parse, booted))
        voting = frozenset(node for node, server in enumerate(servers) if server.title not in _NON_VOTERS)
        self._voters = next((server.electorates[0] for server in servers if server.electorates), voting)
        self._boots_alike = all(server.electorates in ((), (self._voters,)) for server in servers)
        self._entries: dict[Any, Entry] = {}  # logs are compared much faster if equal entries are identical
        self._winners: tuple[Projection | None, Collection[Node]] = None, ()  # of the latest state
        could_win = self._could_win

        class Observed(Raft):
            def could_win(self, w: Any, n: Node) -> bool:
                return could_win(w, n)

            def log_matching(self, w: Any) -> bool:
                return super().log_matching(_drop_prefixes(w))

        self.spec = Observed(nodes=len(names))

    def parse(self, view: Any) -> Server:
        """Return the server that a view describes. The case and the word separators of a role do not matter."""
        role, term, log, commit = read_keys(view, _KEYS, _FORM)
        if not isinstance(role, str):
            raise view_error(view, '"role" is not a string', _FORM)
        title = re.sub(r"[-_ ]", "", role.lower())
        if title not in _ROLES:
            raise view_error(
                view, f'"role" is {format_data(role):.40}, and not one of {", ".join(_ROLES)}', _FORM
            )
        for key in ("term", "commit"):
            if not _is_natural(view[key]):
                raise view_error(view, f'"{key}" is not an integer of at least 0', _FORM)
        if not isinstance(log, tuple) or not all(
            isinstance(entry, tuple) and len(entry) == 2 and _is_natural(entry[0]) for entry in log
        ):
            raise view_error(view, '"log" is not a list of [term, command] pairs', _FORM)
        compacted = _read_compacted(view)
        entries = (*compacted, *(self._entries.get(x) or self._entries.setdefault(x, Entry(*x)) for x in log))
        voters, old_voters, learners = (
            self._read_nodes(view, key) for key in ("voters", "old_voters", "learners")
        )
        electorates = tuple(filter(None, (voters, old_voters)))
        return Server(_ROLES[title], term, entries, max(commit, len(compacted)), title, electorates, learners)

    def _read_nodes(self, view: Mapping[str, Any], key: str) -> frozenset[int]:
        ids = (view.get(key) or ()) if self._has_voters else ()
        known = range(self._first_id, self._first_id + len(self.names))
        if not isinstance(ids, tuple) or not all(_is_natural(id) and id in known for id in ids):
            reason = f'"{key}" is not a list of nodes from {known[0]} to {known[-1]}'
            raise view_error(view, reason, f'{_FORM[:-1]}, "voters": {list(known)}}}')
        return frozenset(id - self._first_id for id in ids)

    def begin_history(self) -> Hashable:
        """Return a history without elections or committed entries."""
        return History(is_reconfigured=not self._boots_alike)

    def remember(self, history: History, node: int, before: Server, after: Server) -> Hashable:
        """Record elections, committed entries, and a change of the voters."""
        if after.electorates not in ((), (self._voters,)):
            history = evolve(history, is_reconfigured=True)
        if after.role is not Role.LEADER:
            return history
        log = after.log
        if (before.role, before.current_term) == (after.role, after.current_term):
            # The leader may have compacted an entry in the step that commits it.
            pairs = zip(before.log, log, strict=False)
            log = (*(old if new.command is COMPACTED else new for old, new in pairs), *log[len(before.log) :])
        # There is no entry to record beyond the end of the log.
        after = evolve(after, log=log, commit_index=min(after.commit_index, len(log)))
        remembered: History = self.spec.remember(history, Node(node + 1), before, after)
        committed = frozenset(each for each in remembered.committed if each.entry.term is not COMPACTED)
        return evolve(remembered, committed=committed)

    def project(self, parsed: Mapping[int, Server], history: Any) -> Projection:
        """Return the servers by name."""
        return Projection({Node(node + 1): server for node, server in parsed.items()}, history)

    def _could_win(self, w: Projection, n: Node) -> bool:
        """Once the voters have changed, logs no longer tell: that depends on when a library adopts a configuration."""
        if self._winners[0] is not w:
            nodes = [] if w.history.is_reconfigured else [Node(v + 1) for v in self._voters]
            ends = {node: self.spec.freshness(w, node) for node in nodes}
            votes = {node: sum(other <= end for other in ends.values()) for node, end in ends.items()}
            self._winners = w, [node for node, count in votes.items() if 2 * count > len(ends)]
        return n in self._winners[1]

    def explain_vacuity(self, name: str, views: Iterable[Any], histories: Sequence[Any]) -> Vacuity | None:
        """Election safety needs a leader, and the properties of logs need a committed entry."""
        if not any(history.elections for history in histories):
            return Vacuity(
                "no leader was elected", 'offer the timer "election", and check the view\'s `role`'
            )
        if name != "election_safety" and not any(history.committed for history in histories):
            advice = 'offer the operation "write" and the timer "heartbeat" at a leader, and check the view\'s `commit`'
            return Vacuity("no entry was committed", advice)
        return None

    def list_notes(self, histories: Sequence[History]) -> list[str]:
        """Say how `voters` was read, and what a change of them has switched off."""
        notes = {
            "`voters` in the views is ignored, because it lists no node numbers at boot": self._ignores_voters,
            "`voters` in the views counts from 1, because none lists node 0 at boot": self._has_voters
            and self._first_id,
            "after a change of voters, `committed_entries_are_safe` is not checked: `leader_completeness` shows "
            "a lost entry once a server that lacks it is elected": any(
                each.is_reconfigured for each in histories
            ),
        }
        return [note for note, applies in notes.items() if applies]

    def explain_violation(self, name: str, parsed: Mapping[int, Server], history: Any) -> list[str]:
        """Name the rival leaders, the logs that differ, or the committed entries that a server lacks."""
        names = self.names
        if name == "election_safety":
            elections = sorted((each.term, names[number_of(each.leader) - 1]) for each in history.elections)
            return [
                f"{leader} and {other_leader} were both leaders in term {term}"
                for (term, leader), (other_term, other_leader) in combinations(elections, 2)
                if term == other_term
            ]
        if name == "log_matching":
            return [
                f"{names[a]} and {names[b]} have an entry of term {x.term} at index {index}, but their logs differ up to there"
                for (a, view_a), (b, view_b) in combinations(parsed.items(), 2)
                for index, (x, y) in enumerate(zip(view_a.log, view_b.log, strict=False), 1)
                if x.term == y.term and view_a.log[:index] != view_b.log[:index]
            ]
        lines, world = [], self.project(parsed, history)
        for committed in sorted(history.committed, key=lambda each: (each.index, each.term, repr(each))):
            entry = f"[{committed.entry.term}, {format_data(committed.entry.command)}]"
            fact = f"{entry} was committed at index {committed.index} in term {committed.term}"
            lines += [
                f"{fact}, but {names[node]} lacks it and {duty}"
                for node, server in parsed.items()
                if not self.spec.holds(server.log, committed)
                and (duty := self._explain_duty(name, world, Node(node + 1), committed))
            ]
        return lines or ["leaders have committed different entries at one index"]

    def _explain_duty(self, name: str, world: Projection, node: Node, committed: Committed) -> str | None:
        """Return why a property requires a server to have a committed entry, or None if it does not."""
        server = world.nodes[node]
        if name == "leader_completeness":
            leads = server.role is Role.LEADER and server.current_term >= committed.term
            return f"leads in term {server.current_term}" if leads else None
        if name == "committed_entries_are_safe":
            return "could win an election" if self._could_win(world, node) else None
        return "has committed that index" if server.commit_index >= committed.index else None

    def starts_something(self, before: Server, after: Server, *, sends: bool) -> bool:
        """True for the start of an election or a pre-vote."""
        return after.current_term > before.current_term or (before.role is not Role.LEADER and sends)

    def draw(self, view: Any) -> tuple[object, ...]:
        """Return the role, the term, the log with ticks on committed entries, and any further keys."""
        first = len(_read_compacted(view))
        log = tuple(
            f"{format_data(command)} t{term}{'✓' if index < view['commit'] else ''}"
            for index, (term, command) in enumerate(view["log"], first)
        )
        others = format_fields({key: x for key, x in view.items() if key not in (*_KEYS, "compacted")})
        return (
            f"{view['role']} t{view['term']}",
            ((f"…{first}",) if first else ()) + log,
            *filter(None, [others]),
        )

    # -- progress --

    def find_leader(self, parsed: Mapping[int, Server]) -> int | None:
        """Return the leader with the highest term. One that has removed itself does not count: it would be shut down."""
        leaders = [
            node
            for node, server in parsed.items()
            if server.role is Role.LEADER and any(node in each for each in server.electorates or [{node}])
        ]
        return max(leaders, key=lambda node: parsed[node].current_term, default=None)

    def explain_unmet(self, goal: str, parsed: Mapping[int, Server]) -> str | None:
        """Name a server that is behind. For `writes_commit`, the caller also requires that the log has grown."""
        leader = self.find_leader(parsed)
        if leader is None:
            return "none of them is the leader"
        log, commit = parsed[leader].log, parsed[leader].commit_index
        if goal == WRITES_COMMIT and commit < len(log):
            return f"the leader {self.names[leader]} has committed {commit} of its {len(log)} entries"
        if goal == "leader_is_elected":
            return None
        for node in self.list_members(parsed):
            if parsed[node].log[: len(log)] != log:
                return f"{self.names[node]} lacks entries of the leader {self.names[leader]}"
            if parsed[node].commit_index < commit:
                own = parsed[node].commit_index
                return f"{self.names[node]} has committed {own} entries, and the leader {self.names[leader]} {commit}"
        return None

    def list_electorates(self, parsed: Mapping[int, Server]) -> set[frozenset[int]]:
        """Return the voters of every configuration that a server has."""
        return {each for server in parsed.values() for each in server.electorates} or {self._voters}

    def list_removed(self, parsed: Mapping[int, Server]) -> frozenset[int]:
        """Return the servers that their own configuration leaves out."""
        return frozenset(
            node
            for node, server in parsed.items()
            if server.electorates and node not in server.learners.union(*server.electorates)
        )

    def list_members(self, parsed: Mapping[int, Server]) -> Collection[int]:
        """Return the leader's voters and learners."""
        leader = self.find_leader(parsed)
        if leader is None or not parsed[leader].electorates:
            return parsed.keys()
        return sorted(parsed[leader].learners.union(*parsed[leader].electorates) & parsed.keys())

    def list_served(
        self, parsed: Mapping[int, Server], heard: Collection[tuple[int, int]]
    ) -> Collection[int]:
        """Return the followers that have heard their leader, and the leader if that is all of them."""
        leader = self.find_leader(parsed)
        if leader is None:
            return ()
        served = {
            node
            for node, server in parsed.items()
            if (leader, node) in heard and server.role is Role.FOLLOWER
            if server.current_term == parsed[leader].current_term
        }
        return served | {leader} if served >= {*self.list_members(parsed)} - {leader} else served

    def is_election(self, before: Server, after: Server) -> bool:
        """True if the term or the role has changed."""
        return (before.current_term, before.title) != (after.current_term, after.title)


def _drop_prefixes(w: Projection) -> Any:
    """Leave out each server whose log begins another's. If it violates log matching, then so does the longer one.

    Entries are compared by identity, because a compacted one equals any other and would hide what the shorter log has.
    """
    kept: dict[Node, Server] = {}
    for node, server in sorted(w.nodes.items(), key=lambda item: -len(item[1].log)):
        if not any(all(map(is_, server.log, other.log)) for other in kept.values()):
            kept[node] = server
    return Projection(kept, w.history)


def _read_compacted(view: Mapping[str, Any]) -> tuple[Entry, ...]:
    """Return placeholders for the entries that a snapshot has replaced. Only the term of the last one is known."""
    match view.get("compacted"):
        case None | (0, _):
            return ()
        case (index, term) if _is_natural(index) and _is_natural(term) and index <= 1 << 16:
            return (*[Entry(COMPACTED, COMPACTED)] * (index - 1), Entry(term, COMPACTED))
    reason = '"compacted" is not the index and the term of the last entry in a snapshot'
    raise view_error(view, reason, f'{_FORM[:-1]}, "compacted": [3, 1]}}')


def _is_natural(value: Any) -> bool:
    return type(value) is int and value >= 0
