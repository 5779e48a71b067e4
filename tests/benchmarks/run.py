"""The benchmarks, in one command; prints tables in Markdown.

    python tests/benchmarks/run.py [--runs 3] [--quick] [--section NAME] [--without NAME] [--engine python]
                                   [--against COMMIT] [--output FILE] [--page docs/performance.md]

README.md in this folder describes the sections. By default all are measured, or all that the `--page` has.

Each program that can be built on this machine runs once a round.  The others are listed with the reason.
If a program counts other states than the model has, the command ends with exit code 1.  Programs are
built in a cache folder outside the checkout.
"""

from __future__ import annotations

import argparse
import os
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))  # run as a script, by path

from tests.benchmarks import (
    against_tlc,
    any_size,
    cases,
    catch_up,
    changes,
    clusters,
    coroutines,
    histories,
    inference,
    large,
    larger_bounds,
    liveness,
    network,
    page,
    postgres,
    processes,
    rechecks,
    reference_engine,
    running_raft,
    slowdowns,
    stores,
    table,
    variants,
)
from tests.benchmarks.measure import Peer, Run, Unavailable, WrongResult, checked_run, warm_memory
from tests.benchmarks.peers.ceiling import Ceiling
from tests.benchmarks.peers.lassos import LivenessPeer, LivenessRun
from tests.benchmarks.peers.prover import ProofRun, Proving
from tests.benchmarks.peers.quorate import Engine, Quorate

SECTIONS = (
    "searches",
    "tlc",
    "large",
    "proofs",
    "any-size",
    "inference",
    "liveness",
    "processes",
    "coroutines",
    "postgres",
    "clusters",
    "network",
    "larger-bounds",
    "rechecks",
    "changes",
    "variants",
    "slowdowns",
    "histories",
    "stores",
    "running-raft",
    "catch-up",
    "reference",
)

Found = list[tuple[Peer, list[Run]]]
Reasons = list[tuple[Peer, str]]


def arguments() -> argparse.Namespace:
    """What the user asked for."""
    parser = argparse.ArgumentParser(description="Measure the engines and comparable programs.")
    parser.add_argument(
        "--runs", type=int, default=3, metavar="N", help="the number of rounds; figures are medians"
    )
    parser.add_argument("--quick", action="store_true", help="small instances, to test the command itself")
    parser.add_argument(
        "--engine", choices=["native", "python"], default="native", help="the engine for the table of models"
    )
    parser.add_argument(
        "--section",
        choices=SECTIONS,
        action="append",
        metavar="NAME",
        help="measure only this section; may be repeated",
    )
    parser.add_argument(
        "--without", action="append", default=[], metavar="NAME", help="leave a program out; may be repeated"
    )
    parser.add_argument(
        "--against", default=slowdowns.RELEASED, metavar="COMMIT", help="what `slowdowns` compares with"
    )
    parser.add_argument("--output", type=Path, metavar="FILE", help="write the tables there as well")
    parser.add_argument(
        "--page", type=Path, metavar="FILE", help="replace the tables of the measured sections in this page"
    )
    home = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    parser.add_argument("--cache", type=Path, default=home / "quorate-benchmarks", metavar="FOLDER")
    given = parser.parse_args()
    if given.runs < 1:
        parser.error("--runs must be at least 1")
    if given.page and (given.quick or given.without or given.engine != "native"):
        parser.error("--page needs the full tables: leave out --quick, --without and --engine")
    names = sorted({peer.name for peer in cases.comparison(quick=given.quick)})
    if unknown := sorted(set(given.without) - set(names)):
        parser.error(f"there is no peer {unknown[0]!r}; there are {', '.join(names)}")
    return given


def progress(words: str) -> None:
    """Say what is going on, apart from the tables."""
    print(words, file=sys.stderr, flush=True)


def available(peers: Sequence[Peer], cache: Path) -> tuple[list[Peer], Reasons]:
    """Those that can be built, and the others with the reason."""
    ready: list[Peer] = []
    reasons: Reasons = []
    for peer in peers:
        progress(f"build {peer.name}: {peer.model}")
        try:
            peer.build(cache)
            ready.append(peer)
        except Unavailable as reason:
            reasons.append((peer, str(reason)))
    return ready, reasons


def rounds(peers: Sequence[Peer], runs: int, *, quick: bool) -> Found:
    """Everybody once, then everybody again."""
    found: Found = [(peer, []) for peer in peers]
    for number in range(1, runs + 1):
        for peer, past in found:
            progress(f"round {number}: {peer.name}, {peer.workers} worker(s), {peer.model}")
            if not quick:
                warm_memory()
            past.append(checked_run(peer))
            progress(f"    {past[-1].per_second:,.0f} generated per second, {past[-1].seconds:.2f} s")
    return found


def compared(runs: int, cache: Path, *, quick: bool, without: Sequence[str]) -> list[str]:
    """The table of everybody on two-phase commit."""
    peers = [peer for peer in cases.comparison(quick=quick) if peer.name not in without]
    ready, reasons = available(peers, cache)
    found = rounds(ready, runs, quick=quick)
    ceiling = next((past for peer, past in found if isinstance(peer, Ceiling)), None)
    ours = (past for peer, past in found if isinstance(peer, Quorate) and peer.engine == "native")
    return [*table.comparison(found, ceiling, next(ours, None)), "", *table.missing(reasons)]


def modelled(engine: Engine, runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The tables of our engine on the library's models, and of its starts."""
    ready, reasons = available(cases.models(engine, quick=quick), cache)
    if not ready:
        return table.missing(reasons[:1])
    searches = table.models(rounds(ready, runs, quick=quick))
    starters, _ = available(cases.starts(engine), cache)
    times = [
        (peer.model, [peer.cold_and_warm() for _ in range(runs)])
        for peer in starters
        if isinstance(peer, Quorate)
    ]
    return [*searches, "", *table.missing(reasons), "", *table.starts(times)]


def proved(runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The table of proofs: everything once with one seed, then everything with the next."""
    found: list[tuple[Proving, list[ProofRun]]] = [(case, []) for case in cases.proofs(quick=quick)]
    for seed in range(runs):
        for case, past in found:
            progress(f"round {seed + 1}: {case.model}, {case.method}")
            past.append(case.run(seed, cache))
            progress(
                f"    {past[-1].outcome}, {past[-1].wall_s:.1f} s, of which the processor had {past[-1].cpu_s:.1f} s"
            )
    return table.proofs(found)


def run_live(
    peers: Sequence[LivenessPeer], runs: int, cache: Path, *, quick: bool
) -> list[list[LivenessRun]]:
    """Everybody's runs: all once, then all again."""
    found: list[list[LivenessRun]] = [[] for _ in peers]
    for peer in peers:
        progress(f"build {peer.name}: {peer.model}")
        peer.build(cache)
    for number in range(1, runs + 1):
        for peer, past in zip(peers, found, strict=True):
            progress(f"round {number}: {peer.name}, {peer.workers} worker(s), {peer.model}")
            if not quick:
                warm_memory()
            past.append(peer.run())
            progress(f"    {past[-1].answer_s:.2f} s")
    return found


def paired(pairs: liveness.Pairs, runs: int, cache: Path, *, quick: bool) -> list[Any]:
    """The runs of pairs, each with its second case."""
    found = run_live([case for pair in pairs for case in pair], runs, cache, quick=quick)
    return [(pair[1], found[2 * at], found[2 * at + 1]) for at, pair in enumerate(pairs)]


def lived(runs: int, cache: Path, *, quick: bool, without: Sequence[str]) -> Iterator[str]:
    """The tables of temporal properties, against SPIN, and of refinements."""
    yield from liveness.phases(paired(liveness.against_safety(quick=quick), runs, cache, quick=quick))
    asked = [peer for peer in liveness.against_spin(quick=quick) if peer.name not in without]
    ready, reasons = [], []
    for peer in asked:
        try:
            peer.build(cache)
            ready.append(peer)
        except Unavailable as reason:
            reasons.append(f"Not measured: {peer.name}, {peer.asked}: {reason}")
    found = run_live(ready, runs, cache, quick=quick)
    yield from ["", *liveness.comparison(list(zip(ready, found, strict=True))), "", *reasons]
    yield from ["", *liveness.mapped(paired(liveness.refinements(quick=quick), runs, cache, quick=quick))]


def recorded(runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The table of histories: each round has another seed."""
    found: list[tuple[histories.Judging, list[histories.HistoryRun]]] = [
        (case, []) for case in histories.cases(quick=quick)
    ]
    for seed in range(runs):
        for case, past in found:
            progress(f"round {seed + 1}: {case.load}, {case.model}")
            past.append(case.run(seed, cache))
            progress(f"    {past[-1].judged_s:.1f} s")
    return histories.judged(found)


def tables(section: str, given: argparse.Namespace) -> Iterator[str]:
    """The lines of a section."""
    runs, cache, quick = given.runs, given.cache, given.quick
    yield from [page.conditions(section, runs, quick=quick), ""]
    match section:
        case "searches":
            yield from ["Two-phase commit, without symmetry:", ""]
            yield from compared(runs, cache, quick=quick, without=given.without)
            yield from ["", f"Models of the library on the {given.engine} engine:", ""]
            yield from modelled(given.engine, runs, cache, quick=quick)
        case "tlc":
            yield from against_tlc.section(runs=runs, quick=quick)
        case "large":
            yield from large.section(cache, runs=runs, quick=quick)
        case "network":
            yield from network.section(runs=runs, quick=quick)
        case "larger-bounds":
            yield from larger_bounds.section(runs=runs, quick=quick)
        case "changes":
            yield from changes.section(runs=runs, quick=quick)
        case "rechecks":
            yield from rechecks.section(runs=runs, quick=quick)
        case "clusters":
            yield from clusters.section(runs=runs, quick=quick)
        case "variants":
            yield from variants.section(runs=runs, quick=quick)
        case "slowdowns":
            yield from slowdowns.section(given.against, runs=runs, quick=quick)
        case "proofs":
            yield from proved(runs, cache, quick=quick)
        case "any-size":
            yield from any_size.section(cache, runs=runs, quick=quick)
        case "inference":
            yield from inference.section(cache, runs=runs, quick=quick)
        case "liveness":
            yield from lived(runs, cache, quick=quick, without=given.without)
        case "processes":
            ready, reasons = available(processes.cases(quick=quick), cache)
            yield from table.missing(reasons) or processes.comparison(rounds(ready, runs, quick=quick))
        case "postgres":
            yield from postgres.section(runs=runs, quick=quick)
        case "coroutines":
            yield from coroutines.section(runs=runs, quick=quick)
        case "histories":
            yield from recorded(runs, cache, quick=quick)
        case "stores":
            yield from stores.section(cache, runs=runs, quick=quick)
        case "running-raft":
            yield from running_raft.section(cache, runs=runs, quick=quick)
        case "catch-up":
            yield from catch_up.section(cache, runs=runs, quick=quick)
        case "reference":
            yield from reference_engine.section(runs, quick=quick)


def main() -> int:
    """Measure, and print; the exit code."""
    given = arguments()
    given.cache.mkdir(parents=True, exist_ok=True)
    found: dict[str, str] = {}
    try:
        if given.page is not None:  # a page without the places is refused before hours of measuring
            page.with_tables(given.page.read_text(encoding="utf-8"), dict.fromkeys(wanted(given), ""))
        for section in wanted(given):
            lines = "\n".join(tables(section, given))
            found[section] = re.sub(r"\n{3,}", "\n\n", lines).strip()
            keep(found, given)
            print(found[section], end="\n\n", flush=True)
    except (WrongResult, page.NoPlace) as wrong:
        progress(f"error: {wrong}")
        return 1
    return 0


def keep(found: Mapping[str, str], given: argparse.Namespace) -> None:
    """Write the sections that are measured: a later one may fail, or be interrupted."""
    if given.output is not None:
        given.output.write_text("\n\n".join(found.values()) + "\n", encoding="utf-8")
    if given.page is not None:
        given.page.write_text(
            page.with_tables(given.page.read_text(encoding="utf-8"), found), encoding="utf-8"
        )


def wanted(given: argparse.Namespace) -> list[str]:
    """The sections to measure, in the order of the page."""
    default = page.list_sections(given.page.read_text(encoding="utf-8")) if given.page else []
    return [section for section in SECTIONS if section in (given.section or default or SECTIONS)]


if __name__ == "__main__":
    sys.exit(main())
