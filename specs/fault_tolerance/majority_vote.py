"""Repeated execution with a majority vote: the right result, though some runs go wrong.

Sources: John von Neumann, "Probabilistic Logics and the Synthesis of Reliable Organisms from Unreliable
Components", 1956 (majority organs); R. E. Lyons and W. Vanderkulk, "The Use of Triple-Modular Redundancy to
Improve Computer Reliability", IBM Journal of Research and Development 6(2), 1962.  BOINC does it with the machines
of volunteers (github.com/BOINC/boinc, wiki page JobReplication).

A computation may go wrong without anybody noticing: a bit flips, a machine overheats, somebody cheats.  So it is
run several times, by one machine after another or by several at once.  A result is accepted once more than half of
all runs have come to it.

Guaranteed, each with what it rests on:

- What is accepted is right.  This rests on a majority of runs that do not go wrong: 2f + 1 runs for f that may.
  So it rests on independence as well: what makes one run go wrong must not reach the others.
- A result is accepted in the end.  This rests on the same, and on waiting for nobody else.

Modelling decisions.

- The computation has one right result, and the vote can tell whether two results are the same.
- A run that goes wrong comes to any result, to one after the other, or to none.  So those that do may agree.
- The vote itself does not go wrong.  Where it could, it is repeated as well (Lyons and Vanderkulk 1962).
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Provided,
    Relaxed,
    Size,
    Sort,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)


class Run(Sort, label="r"):
    """The computation, carried out once."""


class Result(Sort, label="v"):
    """What a run can come to."""


class Party(Enum):
    """The party that has a lane in traces, besides the runs."""

    VOTER = "voter"


@frozen
class State:
    """The runs, and the vote."""

    right: Result  # what a run comes to that does not go wrong
    wrong: frozenset[Run]  # those that go wrong
    results: Map[Run, Result | None]
    accepted: Result | None


@frozen
class MajorityVote(Model[State]):
    """Several runs of one computation, and a vote on their results."""

    runs: Annotated[Size[Run], Provided("2 * faults < runs")] = 3
    results: Size[Result] = 3
    faults: Annotated[int, Between(0, 9), Relaxed(2, "two of three runs go wrong")] = 1
    common_cause: Annotated[bool, Relaxed(True, "what makes one run go wrong reaches all")] = False

    @initial
    def begins(self, right: Result) -> State:
        """No run is over."""
        return State(
            right=right,
            wrong=frozenset(),
            results=Map.fill(self.every(Run), None),
            accepted=None,
        )

    # -- the runs --

    @action(when="faults > 0", fault=True)
    def run_goes_wrong(self, s: State, run: Run) -> State | None:
        """From now on, a run may come to anything, or to nothing."""
        if len(s.wrong) >= self.faults:
            return None
        return evolve(s, wrong=s.wrong | self.reached(run))

    def reached(self, run: Run) -> frozenset[Run]:
        """The runs that go wrong for the same reason as one: none but itself, if they are independent."""
        return self.every(Run) if self.common_cause else frozenset({run})

    @action
    def run_ends(self, s: State, run: Run, result: Result) -> State | None:
        """A run comes to a result."""
        if run not in s.wrong and result != s.right:
            return None
        return evolve(s, results=s.results.set(run, result))

    # -- the vote --

    @action
    def voter_accepts(self, s: State, result: Result) -> State | None:
        """Enough runs have come to a result."""
        if not self.is_enough(s, result):
            return None
        return evolve(s, accepted=result)

    def is_enough(self, s: State, result: Result) -> bool:
        """Whether more than half of all runs have come to a result; those that are not over count too."""
        return 2 * self.votes(s, result) > self.runs

    def votes(self, s: State, result: Result) -> int:
        """How many runs have come to a result."""
        return len([run for run in s.results if s.results[run] == result])

    @final
    def a_result_is_accepted(self, s: State) -> bool:
        """The vote is over."""
        return s.accepted is not None

    # -- what is guaranteed --

    @always
    def what_is_accepted_is_right(self, s: State) -> bool:
        """No wrong result is accepted."""
        return s.accepted in {None, s.right}

    # Why this holds.  The runs that go wrong are no majority (the first lemma), so a majority has one among it that
    # does not, and that one is right (the second).

    @lemma
    def few_go_wrong(self, s: State) -> bool:
        """No more runs go wrong than may."""
        return len(s.wrong) <= self.faults

    @lemma
    def the_others_are_right(self, s: State) -> bool:
        """A run that does not go wrong comes to the right result, if to any."""
        return all(s.results[run] in {None, s.right} for run in s.results if run not in s.wrong)

    # -- what happens in the end --

    @fairness
    def the_rest_goes_on(self) -> Formula[State]:
        return all_of(self.right_runs_end(), self.votes_are_counted())

    def right_runs_end(self) -> Formula[State]:
        """Runs that do not go wrong come to a result."""
        return weakly_fair(taken(self.run_ends, where=lambda s, run: run not in s.wrong))

    def votes_are_counted(self) -> Formula[State]:
        """A result that enough runs have come to is accepted."""
        return weakly_fair(self.voter_accepts)

    @temporal
    def the_vote_ends(self) -> Formula[State]:
        """Some result is accepted."""
        return eventually(self.a_result_is_accepted)

    # -- what can happen --

    @sometimes
    def a_wrong_result_is_outvoted(self, s: State) -> bool:
        """A result was accepted although a run has come to another one."""
        return s.accepted is not None and any(s.results[run] not in {None, s.accepted} for run in s.results)

    @sometimes
    def one_run_is_not_waited_for(self, s: State) -> bool:
        """A result was accepted before all runs were over."""
        return s.accepted is not None and None in s.results.values()

    @sometimes
    def all_are_unanimous(self, s: State) -> bool:
        """All runs have come to the same result."""
        return all(s.results[run] == s.right for run in s.results)

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Any, ...]:
        return (*s.results, *Party)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """What each run comes to, what is accepted, and whether that is right."""
        if action == "run_goes_wrong":
            others = ", and all others with it" if self.common_cause else ""
            return arguments["run"], "goes wrong" + others
        result = arguments["result"]
        judged = (result, ", which is ", "right" if result == after.right else "wrong")
        if action == "run_ends":
            return arguments["run"], ("comes to ", *judged)
        return Party.VOTER, ("accepts ", *judged)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class MajorityVoteSketch(MajorityVote):
    """Broken: the sketch of introductory texts: run it twice, and if the results differ, take one of them.

    The texts say: the new one.  It does not matter which that is, for two results that differ tell that something went
    wrong, and not which of them is right.
    """

    runs: Size[Run] = 2

    def is_enough(self, s: State, result: Result) -> bool:
        return None not in s.results.values() and result in s.results.values()


@frozen
class MajorityVoteTwoRuns(MajorityVote):
    """Broken: there are 2f runs only; when half of them go wrong, there is no majority, and no result.

    Two runs can tell that there is an error, and not correct it (Martin Shooman, "Reliability of Computer Systems and
    Networks", 2002, chapter 4).
    """

    runs: Size[Run] = 2


@frozen
class MajorityVoteOfThoseSoFar(MajorityVote):
    """Broken: the result of most runs that are over is accepted, and the first one alone is a majority.

    SLINC, a framework for computing with volunteers, takes the first result unless told otherwise
    (slinc.sourceforge.net, "Result Validator").
    """

    def is_enough(self, s: State, result: Result) -> bool:
        return 2 * self.votes(s, result) > len([run for run in s.results if s.results[run] is not None])


@frozen
class MajorityVoteCommonCause(MajorityVote):
    """Broken: the runs are not independent, and go wrong together: they have the same input, or the same bug.

    Not even programs that different people have written are: John Knight and Nancy Leveson, "An Experimental
    Evaluation of the Assumption of Independence in Multiversion Programming", IEEE Transactions on Software
    Engineering 12(1), 1986.
    """

    common_cause: bool = True
