"""How fast the reference engine is, against a search written by hand for one model.

    python tests/benchmarks/reference_engine.py [--runs 5]

Prints a table in Markdown, which is also the section `reference` of the benchmarks.  For each model the table has the
number of states and the median of generated states per second.  For two-phase commit it also has the ratio, run by run, to a
plain Python search over the same attrs records, which checks no properties, types or actions.
"""

import argparse
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from attrs import evolve

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))  # run as a script, by path

from quorate import check

from checker.engine.declare import declare
from checker.lang import Map
from checker.lang.model import Model
from specs.consensus.paxos import Paxos
from specs.consensus.raft import Raft
from specs.transactions.two_phase_commit import (
    RM,
    Decided,
    Outcome,
    Phase,
    Prepared,
    State,
    TwoPhaseCommit,
)
from tests.benchmarks.table import NOTHING, head, row

COMMIT, ABORT = Decided(Outcome.COMMIT), Decided(Outcome.ABORT)


def successors(s: State, rms: list[RM]) -> Iterator[State]:
    """The transitions of two-phase commit, by hand."""
    if s.decision is None:
        yield evolve(s, decision=Outcome.ABORT, sent=s.sent | {ABORT})
        if len(s.heard) == len(rms):
            yield evolve(s, decision=Outcome.COMMIT, sent=s.sent | {COMMIT})
    for rm in rms:
        if s.decision is None and Prepared(rm) in s.sent:
            yield evolve(s, heard=s.heard | {rm})
        if s.phase[rm] is Phase.WORKING:
            yield evolve(s, phase=s.phase.set(rm, Phase.PREPARED), sent=s.sent | {Prepared(rm)})
            yield evolve(s, phase=s.phase.set(rm, Phase.ABORTED))
        if COMMIT in s.sent:
            yield evolve(s, phase=s.phase.set(rm, Phase.COMMITTED))
        if ABORT in s.sent:
            yield evolve(s, phase=s.phase.set(rm, Phase.ABORTED))


def measure_handwritten(size: int) -> tuple[int, float]:
    """Distinct states, and generated states a second, of the hand-written search."""
    rms = [RM(number) for number in range(1, size + 1)]
    start = State(Map.fill(rms, Phase.WORKING), None, frozenset(), frozenset())
    seen, queue, generated = {start}, [start], 1
    started = time.perf_counter()
    for state in queue:
        for successor in successors(state, rms):
            generated += 1
            if successor not in seen:
                seen.add(successor)
                queue.append(successor)
    return len(seen), generated / (time.perf_counter() - started)


def measure_checker(model: Model[Any]) -> tuple[int, float]:
    """Distinct states, and generated states a second, of the reference engine without symmetry.

    Refinements and temporal properties are left out: they cost several searches.
    """
    properties = [*(prop.name for prop in declare(model).properties), "deadlock_freedom"]
    start = time.perf_counter()
    result = check(model, properties=properties, engine="python", symmetry=False)
    return result.states.distinct, result.states.generated / (time.perf_counter() - start)


def section(runs: int, *, quick: bool) -> list[str]:
    """The table: medians over rounds."""
    lines = head(["model", "distinct states", "generated states/s", "relative to the plain search"])
    rms = 3 if quick else 6
    rates, ratios, states = [], [], 0
    for _ in range(runs):
        states, rate = measure_checker(TwoPhaseCommit(rms=rms))
        rates.append(rate)
        states_by_hand, rate_by_hand = measure_handwritten(rms)
        assert states == states_by_hand, "the two searched different models"
        ratios.append(rate / rate_by_hand)
    lines.append(
        row([f"two-phase-commit, rms={rms}", f"{states:,}", f"{median(rates):,.0f}", f"{median(ratios):.2f}"])
    )
    small = (
        Raft(nodes=2, max_term=1, max_log=1, crashes=0) if quick else Raft(max_term=1, max_log=1, crashes=0)
    )
    models: list[tuple[str, Model[Any]]] = [
        ("paxos, max_ballot=1", Paxos()),
        (f"raft, nodes={small.nodes} max_term=1 max_log=1 crashes=0", small),
    ]
    for name, model in models:
        results = [measure_checker(model) for _ in range(runs)]
        lines.append(
            row([name, f"{results[0][0]:,}", f"{median(rate for _, rate in results):,.0f}", NOTHING])
        )
    return lines


def main() -> None:
    """Measure, and print the table."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--runs", type=int, default=5)
    print("\n".join(section(parser.parse_args().runs, quick=False)))


if __name__ == "__main__":
    main()
