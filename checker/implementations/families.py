"""Maps the views of real nodes to states of the library's specs, so that the library's properties apply to them."""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterable, Mapping, Sequence
from itertools import combinations
from typing import Any, ClassVar

from attrs import frozen

from checker.implementations.interface import Family
from checker.implementations.labels import format_data, format_fields
from checker.lang.errors import CallError
from specs.consensus.raft import Entry, Node, Raft, Role
from specs.consensus.raft_world import Committed
from specs.transactions.atomic_commitment import AtomicCommitment
from specs.transactions.transaction_commit import Outcome


@frozen
class Projection:
    """The parts of a `World` that the library's properties read."""

    nodes: Mapping[Any, Any]
    history: Any = None


class Views:
    """How to read the views of an adapter. This base class is for adapters without a family."""

    spec: Any = None  # the library model that has the properties
    properties: ClassVar[tuple[str, ...]] = ()
    docs: ClassVar[Mapping[str, str]] = {}  # for the properties whose own descriptions do not fit the views

    def parse(self, view: Any) -> Hashable:
        """Return the part of a view that the properties read. Raises CallError if it is malformed."""
        return None

    def begin_history(self) -> Hashable:
        """Return the initial value of the history variable."""
        return None

    def remember(self, history: Any, node: int, before: Any, after: Any) -> Hashable:
        """Return the history variable after a node's parsed view has changed."""
        return None

    def project(self, parsed: Mapping[int, Any], history: Any) -> Projection:
        """Return the library's state for some nodes' parsed views."""
        return Projection({})

    def explain_vacuity(self, name: str, views: Iterable[Any], histories: Sequence[Any]) -> str | None:
        """Return why a property was never put to the test, given all parsed views and histories; else None."""
        return None

    def explain_violation(self, name: str, parsed: Mapping[int, Any], history: Any) -> list[str]:
        """Return which nodes violate an invariant, and how, given the parsed view of each."""
        return []

    def starts_something(self, before: Any, after: Any, *, sends: bool) -> bool:
        """True if a timer that has changed the node's state is more than routine, given its parsed views."""
        return True

    def draw(self, view: Any) -> tuple[object, ...]:
        """Return the summary of a view for a lane of a trace."""
        return () if view is None else (format_fields(view),)


@frozen(cache_hash=True)
class Server:
    """The fields of the library's Raft server that its properties read."""

    role: Role
    current_term: int
    log: tuple[Entry, ...]
    commit_index: int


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
    _FORM = '{"role": "leader", "term": 2, "log": [[1, command], [2, command]], "commit": 1}'
    _KEYS = ("role", "term", "log", "commit")
    _ROLES: ClassVar = {
        "leader": Role.LEADER,
        "candidate": Role.CANDIDATE,
        **dict.fromkeys(
            ("follower", "precandidate", "prevotecandidate", "learner", "nonvoter", "observer", "witness"),
            Role.FOLLOWER,
        ),
    }

    def __init__(self, nodes: int) -> None:
        self.spec = Raft(nodes=nodes)

    def parse(self, view: Any) -> Server:
        """Return the server that a view describes. The case and the word separators of a role do not matter."""
        role, term, log, commit = _read_keys(view, self._KEYS, self._FORM)
        if not isinstance(role, str):
            raise _view_error(view, '"role" is not a string', self._FORM)
        known = self._ROLES.get(re.sub(r"[-_ ]", "", role.lower()))
        if known is None:
            raise _view_error(
                view,
                f'"role" is {format_data(role):.40}, and not one of {", ".join(self._ROLES)}',
                self._FORM,
            )
        for key in ("term", "commit"):
            if not _is_natural(view[key]):
                raise _view_error(view, f'"{key}" is not an integer of at least 0', self._FORM)
        if not isinstance(log, tuple) or not all(
            isinstance(entry, tuple) and len(entry) == 2 and _is_natural(entry[0]) for entry in log
        ):
            raise _view_error(view, '"log" is not a list of [term, command] pairs', self._FORM)
        return Server(known, term, tuple(Entry(*entry) for entry in log), commit)

    def begin_history(self) -> Hashable:
        """Return a history without elections or committed entries."""
        history: Hashable = self.spec.begin_history()
        return history

    def remember(self, history: Any, node: int, before: Server, after: Server) -> Hashable:
        """Record elections and committed entries."""
        if after.commit_index > len(after.log):  # there is no entry to record beyond the end of the log
            after = Server(after.role, after.current_term, after.log, len(after.log))
        remembered: Hashable = self.spec.remember(history, Node(node + 1), before, after)
        return remembered

    def project(self, parsed: Mapping[int, Server], history: Any) -> Projection:
        """Return the servers by name."""
        return Projection({Node(node + 1): server for node, server in parsed.items()}, history)

    def explain_vacuity(self, name: str, views: Iterable[Any], histories: Sequence[Any]) -> str | None:
        """Election safety needs a leader, and the properties of logs need a committed entry."""
        if not any(history.elections for history in histories):
            return "no leader was elected"
        if name != "election_safety" and not any(history.committed for history in histories):
            return "no entry was committed"
        return None

    def explain_violation(self, name: str, parsed: Mapping[int, Server], history: Any) -> list[str]:
        """Name the rival leaders, the logs that differ, or the committed entries that a server lacks."""
        world = self.project(parsed, history)
        if name == "election_safety":
            elections = sorted((each.term, str(each.leader)) for each in history.elections)
            return [
                f"{one} and {other} were both leaders in term {term}"
                for (term, one), (other_term, other) in combinations(elections, 2)
                if term == other_term
            ]
        if name == "log_matching":
            return [
                f"{a} and {b} have an entry of term {x.term} at index {index}, but their logs differ up to there"
                for (a, one), (b, other) in combinations(world.nodes.items(), 2)
                for index, (x, y) in enumerate(zip(one.log, other.log, strict=False), 1)
                if x.term == y.term and one.log[:index] != other.log[:index]
            ]
        lines = []
        for committed in sorted(history.committed, key=lambda each: (each.index, each.term, repr(each))):
            entry = f"[{committed.entry.term}, {format_data(committed.entry.command)}]"
            fact = f"{entry} was committed at index {committed.index} in term {committed.term}"
            lines += [
                f"{fact}, but {node} lacks it and {duty}"
                for node, server in world.nodes.items()
                if not self.spec.holds(server.log, committed)
                and (duty := self._explain_duty(name, world, node, committed))
            ]
        return lines or ["leaders have committed different entries at one index"]

    def _explain_duty(self, name: str, world: Projection, node: Node, committed: Committed) -> str | None:
        """Return why a property requires a server to have a committed entry, or None if it does not."""
        server = world.nodes[node]
        if name == "leader_completeness":
            leads = server.role is Role.LEADER and server.current_term >= committed.term
            return f"leads in term {server.current_term}" if leads else None
        if name == "committed_entries_are_safe":
            return "could win an election" if self.spec.could_win(world, node) else None
        return "has committed that index" if server.commit_index >= committed.index else None

    def starts_something(self, before: Server, after: Server, *, sends: bool) -> bool:
        """True for the start of an election or a pre-vote."""
        return after.current_term > before.current_term or (before.role is not Role.LEADER and sends)

    def draw(self, view: Any) -> tuple[object, ...]:
        """Return the role, the term, the log with ticks on committed entries, and any further keys."""
        log = tuple(
            f"{format_data(command)} t{term}{'✓' * (index < view['commit'])}"
            for index, (term, command) in enumerate(view["log"])
        )
        others = format_fields({key: value for key, value in view.items() if key not in self._KEYS})
        return (f"{view['role']} t{view['term']}", log, *filter(None, [others]))


@frozen
class Participant:
    """A participant's vote and decision."""

    vote: str | None
    decision: Outcome | None


@frozen
class Site:
    """The field of the library's site that its properties read: the last record of the log."""

    log: object


class CommitViews(Views):
    """Views of the participants of an atomic commitment. The history is the set of those that have voted yes."""

    properties = ("ac1_one_decision", "ac2_decisions_are_kept", "ac3_a_commit_needs_every_yes")
    docs: ClassVar[Mapping[str, str]] = {
        "ac1_one_decision": "AC1: all participants that decide reach the same decision.",
        "ac2_decisions_are_kept": "AC2: no participant reverses or forgets its decision, even in a restart.",
        "ac3_a_commit_needs_every_yes": "AC3: no participant commits unless all have voted yes.",
    }
    _FORM = '{"vote": "yes" | "no" | null, "decision": "commit" | "abort" | null}, or null for no participant'
    _OUTCOMES: ClassVar = {"commit": Outcome.COMMIT, "abort": Outcome.ABORT, None: None}

    def __init__(self) -> None:
        self.spec = AtomicCommitment()

    def parse(self, view: Any) -> Participant | None:
        """Return the participant that a view describes, if any."""
        if view is None:
            return None
        vote, decision = _read_keys(view, ("vote", "decision"), self._FORM)
        if vote not in ("yes", "no", None):
            raise _view_error(view, '"vote" has an unknown value', self._FORM)
        if decision not in self._OUTCOMES:
            raise _view_error(view, '"decision" has an unknown value', self._FORM)
        return Participant(vote, self._OUTCOMES[decision])

    def begin_history(self) -> Hashable:
        """Return the empty set."""
        return frozenset()

    def remember(self, history: frozenset[int], node: int, before: Any, after: Any) -> Hashable:
        """Record a yes, which a participant may later forget."""
        voted = any(view is not None and view.vote == "yes" for view in (before, after))
        return history | {node} if voted else history

    def project(self, parsed: Mapping[int, Participant | None], history: Any) -> Projection:
        """Return two sites for each participant, because the library keeps vote and decision in one field."""
        sites: dict[object, Site] = {}
        for node, view in parsed.items():
            if view is not None:
                sites[Node(node + 1)] = Site(view.decision or "undecided")
                sites[f"vote of {Node(node + 1)}"] = Site(
                    "yes" if view.vote == "yes" or node in history else None
                )
        return Projection(sites)

    def explain_vacuity(self, name: str, views: Iterable[Any], histories: Sequence[Any]) -> str | None:
        """Every property needs a decision."""
        return None if any(view is not None and view.decision for view in views) else "no participant decided"

    def explain_violation(
        self, name: str, parsed: Mapping[int, Participant | None], history: Any
    ) -> list[str]:
        """Name a participant that has committed, and those that have aborted or have not voted yes."""
        views = {node: view for node, view in parsed.items() if view is not None}
        first = next(Node(node + 1) for node, view in views.items() if view.decision is Outcome.COMMIT)
        if name == "ac1_one_decision":
            fault = "has aborted"
            others = [node for node, view in views.items() if view.decision is Outcome.ABORT]
        else:
            fault = "has not voted yes"
            others = [node for node, view in views.items() if view.vote != "yes" and node not in history]
        return [f"{first} has committed, but {Node(node + 1)} {fault}" for node in others]


def select_views(family: Family | None, nodes: int) -> Views:
    """Return the reader for the views of a family."""
    if family is None:
        return Views()
    return RaftViews(nodes) if family is Family.RAFT else CommitViews()


def _is_natural(value: Any) -> bool:
    return type(value) is int and value >= 0


def _read_keys(view: Any, keys: Sequence[str], form: str) -> list[Any]:
    if not isinstance(view, Mapping):
        raise _view_error(view, "it is not an object", form)
    for key in keys:
        if key not in view:
            raise _view_error(view, f'it has no key "{key}"', form)
    return [view[key] for key in keys]


def _view_error(view: Any, reason: str, form: str) -> CallError:
    return CallError(
        "test/view",
        f"a node's view does not fit the adapter's family: {reason}",
        why=f"The view is {format_data(view):.300}.",
        instead=f"Return a view of the form {form}.",
    )
