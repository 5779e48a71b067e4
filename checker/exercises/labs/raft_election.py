"""The lab `raft-election`. The grader reads the messages: a node leads a term if it sends a heartbeat in it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from checker.exercises.labs.system import Effect, Environment, Move, Run, Scenario, Violation, build_event
from checker.implementations.interface import Event, Receive
from checker.implementations.labels import format_fields
from checker.implementations.table import Row, Start

FIELDS: Mapping[str, Mapping[str, type]] = {
    "request_vote": {"term": int, "last_term": int, "last_index": int},
    "vote": {"term": int, "granted": bool},
    "heartbeat": {"term": int},
    "heartbeat_reply": {"term": int},
}
"""The required fields of each type of message."""

STABLE_ROUNDS = 2
"""For how many rounds in a row every live node must follow one leader."""


class History(NamedTuple):
    """The highest term that each node has sent or received, and the votes as (term, voter, candidate)."""

    terms: tuple[int, ...]
    votes: frozenset[tuple[int, int, int]] = frozenset()
    timeouts: int = 0
    crashes: int = 0


class RaftElection(Environment[History]):
    """Every node is a server of the solution, with a log that never changes."""

    keys = ("servers", "timeouts", "server_crashes", "logs")

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        self._nodes, self._majority = range(scenario.servers), scenario.servers // 2 + 1
        self._logs = scenario.logs or ((0, 0),) * scenario.servers
        self.names = [f"s{node}" for node in self._nodes]
        self.options = [
            {"role": "server", "last_term": term, "last_index": index} for term, index in self._logs
        ]
        self.recoveries = 2 * scenario.servers

    def begin(self) -> Effect:
        """Begin with no votes."""
        return Effect(History((0,) * len(self._nodes)))

    def list_moves(self, history: History) -> Iterator[Move]:
        """Yield timeouts and crashes."""
        for node in self._nodes:
            yield Move("timeout", node, "heartbeat")
            if history.timeouts < self.scenario.timeouts:
                yield Move("timeout", node, "election")
            if history.crashes < self.scenario.server_crashes:
                yield Move("crash", node)

    def apply(self, history: History, move: Move) -> Effect:
        """Count the move against its bound."""
        if move.name == "crash":
            history = history._replace(crashes=history.crashes + 1)
        elif move.argument == "election":
            history = history._replace(timeouts=history.timeouts + 1)
        return Effect(history, build_event(move))

    def observe(self, history: History, node: int, event: Event | Start, row: Row) -> History:
        """Check each message against the rules of the election."""
        name, votes = self.names[node], history.votes
        known = max(history.terms[node], event.message["term"] if isinstance(event, Receive) else 0)
        highest = known
        for to, message in row.sends:
            self._require_format(node, message)
            kind, term = message["type"], message["term"]
            if term < known:
                reason = f"{name} sends {kind} in term {term}, although it has already seen term {known}."
                raise Violation("terms_never_decrease", reason)
            highest = max(highest, term)
            if kind == "vote" and message["granted"]:
                votes = self._add_vote(votes, term, node, to)
            elif kind in ("request_vote", "heartbeat"):
                votes = self._add_vote(votes, term, node, node)
            if kind == "heartbeat":
                self._require_majority(votes, term, node)
        return history._replace(
            terms=(*history.terms[:node], highest, *history.terms[node + 1 :]), votes=votes
        )

    def recover(self, run: Run, variant: int) -> None:
        """Elect a leader among all nodes or a bare majority. Then stop that leader, and elect another."""
        size = len(self._nodes)
        order = [(variant + offset) % size for offset in self._nodes]
        leader = self._elect(run, order if variant < size else order[: self._majority])
        if size > self._majority:
            self._elect(run, [node for node in order if node != leader])

    def _elect(self, run: Run, live: Sequence[int]) -> int:
        """Let the live node with the best log time out until a leader is stable, and return the leader."""
        run.down = set(self._nodes) - set(live)
        candidate = max(live, key=lambda node: self._logs[node])
        leaders: list[tuple[int, int] | None] = []

        def find_missing() -> str | None:
            leaders.clear()
            while len(leaders) < STABLE_ROUNDS and None not in leaders:
                leaders.append(self._find_leader(run, live))
            if None not in leaders and len(set(leaders)) == 1:
                return None
            names = ", ".join(self.names[node] for node in sorted(live))
            return f"no leader keeps sending heartbeats that the others of {names} answer in its term"

        def time_out() -> None:
            run.move("timeout", candidate, "election")

        run.settle(time_out, find_missing)
        assert leaders[0] is not None
        return leaders[0][0]

    def _find_leader(self, run: Run, live: Sequence[int]) -> tuple[int, int] | None:
        """Fire the heartbeat timers. Return the node and term of the only leader, if all live nodes answer it."""
        for node in live:
            run.move("timeout", node, "heartbeat")
        packets = [
            (each.message["type"], each.sender, each.to, each.message["term"]) for each in run.deliver()
        ]
        leaders = {(sender, term) for kind, sender, _, term in packets if kind == "heartbeat"}
        if len(leaders) != 1:
            return None
        leader, term = leaders.pop()
        is_followed = all(
            ("heartbeat_reply", node, leader, term) in packets for node in live if node != leader
        )
        return (leader, term) if is_followed else None

    def _require_format(self, node: int, message: Any) -> None:
        fields = FIELDS.get(message.get("type")) if isinstance(message, Mapping) else None  # type: ignore[arg-type]
        if fields is None:
            rule = f'the "type" of a message must be one of {", ".join(FIELDS)}'
        elif wrong := [key for key, kind in fields.items() if type(message.get(key)) is not kind]:
            rule = f'its "{wrong[0]}" must be of type {fields[wrong[0]].__name__}'
        else:
            return
        raise Violation(
            "message_format", f"{self.names[node]} sends `{format_fields(message):.100}`, but {rule}."
        )

    def _add_vote(
        self, votes: frozenset[tuple[int, int, int]], term: int, voter: int, candidate: int
    ) -> frozenset[tuple[int, int, int]]:
        """Record a vote. A node that asks for votes or leads has voted for itself."""
        if (term, voter, candidate) in votes:
            return votes
        name, chosen = self.names[voter], self.names[candidate]
        for other in self._nodes:
            if (term, voter, other) in votes:
                own = " (a candidate or leader has voted for itself)" * (voter in (other, candidate))
                reason = f"{name} votes for both {self.names[other]} and {chosen} in term {term}{own}."
                raise Violation("one_vote_per_term", reason)
        if voter != candidate and (term, candidate, candidate) not in votes:
            reason = f"{name} grants {chosen} a vote in term {term}, in which {chosen} has not asked for one."
            raise Violation("votes_answer_requests", reason)
        if self._logs[candidate] < self._logs[voter]:
            theirs, ours = ("term {}, index {}".format(*self._logs[node]) for node in (candidate, voter))
            reason = f"{name} votes for {chosen}, whose log ends at {theirs}, behind its own at {ours}."
            raise Violation("election_restriction", reason)
        return votes | {(term, voter, candidate)}

    def _require_majority(self, votes: frozenset[tuple[int, int, int]], term: int, leader: int) -> None:
        """With one vote for each node and term, this implies that a term has at most one leader."""
        voters = [self.names[node] for node in self._nodes if (term, node, leader) in votes]
        if len(voters) < self._majority:
            raise Violation(
                "leader_has_majority",
                f"{self.names[leader]} sends a heartbeat in term {term} with the votes of only {', '.join(voters)}; "
                f"a leader needs {self._majority} of {len(self._nodes)}.",
            )
