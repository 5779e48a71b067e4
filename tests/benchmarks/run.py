"""The benchmarks, in one command; prints tables in Markdown.

    python tests/benchmarks/run.py [--runs 3] [--quick] [--section NAME] [--without NAME] [--engine python]
                                   [--against COMMIT] [--output FILE] [--page docs/performance.md]

README.md in this folder describes the sections. By default all are measured, or all that the `--page` has.

Each program that can be built on this machine runs once a round.  The others are listed with the reason.
If a program counts other states than the model has, the command ends with exit code 1.  Programs are
built in a cache folder outside the checkout.
"""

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
    running_references,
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
    "running-references",
    "catch-up",
    "reference",
)

Results = list[tuple[Peer, list[Run]]]
Reasons = list[tuple[Peer, str]]


def arguments() -> argparse.Namespace:
    """Parse the command line."""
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
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    if args.page and (args.quick or args.without or args.engine != "native"):
        parser.error("--page needs the full tables: leave out --quick, --without and --engine")
    names = sorted({peer.name for peer in cases.comparison(quick=args.quick)})
    if unknown := sorted(set(args.without) - set(names)):
        parser.error(f"there is no peer {unknown[0]!r}; there are {', '.join(names)}")
    return args


def progress(words: str) -> None:
    """Print a progress message, separately from the tables."""
    print(words, file=sys.stderr, flush=True)


def available(peers: Sequence[Peer], cache: Path) -> tuple[list[Peer], Reasons]:
    """Split the peers into those that can be built and those that cannot, with the reason."""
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


def rounds(peers: Sequence[Peer], runs: int, *, quick: bool) -> Results:
    """Run the peers in rounds, each of them once per round."""
    results: Results = [(peer, []) for peer in peers]
    for number in range(1, runs + 1):
        for peer, past in results:
            progress(f"round {number}: {peer.name}, {peer.workers} worker(s), {peer.model}")
            if not quick:
                warm_memory()
            past.append(checked_run(peer))
            progress(f"    {past[-1].per_second:,.0f} generated per second, {past[-1].seconds:.2f} s")
    return results


def measure_comparison(runs: int, cache: Path, *, quick: bool, without: Sequence[str]) -> list[str]:
    """Build the table that compares all tools on two-phase commit."""
    peers = [peer for peer in cases.comparison(quick=quick) if peer.name not in without]
    ready, reasons = available(peers, cache)
    results = rounds(ready, runs, quick=quick)
    ceiling = next((past for peer, past in results if isinstance(peer, Ceiling)), None)
    ours = (past for peer, past in results if isinstance(peer, Quorate) and peer.engine == "native")
    return [*table.comparison(results, ceiling, next(ours, None)), "", *table.format_unavailable(reasons)]


def measure_models(engine: Engine, runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The tables of our engine on the library's models, and of its starts."""
    ready, reasons = available(cases.models(engine, quick=quick), cache)
    if not ready:
        return table.format_unavailable(reasons[:1])
    searches = table.models(rounds(ready, runs, quick=quick))
    starters, _ = available(cases.starts(engine), cache)
    times = [
        (peer.model, [peer.cold_and_warm() for _ in range(runs)])
        for peer in starters
        if isinstance(peer, Quorate)
    ]
    return [*searches, "", *table.format_unavailable(reasons), "", *table.starts(times)]


def measure_proofs(runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The table of proofs: everything once with one seed, then everything with the next."""
    results: list[tuple[Proving, list[ProofRun]]] = [(case, []) for case in cases.proofs(quick=quick)]
    for seed in range(runs):
        for case, past in results:
            progress(f"round {seed + 1}: {case.model}, {case.method}")
            past.append(case.run(seed, cache))
            progress(
                f"    {past[-1].outcome}, {past[-1].wall_s:.1f} s, of which the processor had {past[-1].cpu_s:.1f} s"
            )
    return table.proofs(results)


def run_live(
    peers: Sequence[LivenessPeer], runs: int, cache: Path, *, quick: bool
) -> list[list[LivenessRun]]:
    """Run the liveness peers in rounds, each of them once per round."""
    results: list[list[LivenessRun]] = [[] for _ in peers]
    for peer in peers:
        progress(f"build {peer.name}: {peer.model}")
        peer.build(cache)
    for number in range(1, runs + 1):
        for peer, past in zip(peers, results, strict=True):
            progress(f"round {number}: {peer.name}, {peer.workers} worker(s), {peer.model}")
            if not quick:
                warm_memory()
            past.append(peer.run())
            progress(f"    {past[-1].answer_s:.2f} s")
    return results


def measure_pairs(pairs: liveness.Pairs, runs: int, cache: Path, *, quick: bool) -> list[Any]:
    """The runs of pairs, each with its second case."""
    results = run_live([case for pair in pairs for case in pair], runs, cache, quick=quick)
    return [(pair[1], results[2 * at], results[2 * at + 1]) for at, pair in enumerate(pairs)]


def measure_liveness(runs: int, cache: Path, *, quick: bool, without: Sequence[str]) -> Iterator[str]:
    """The tables of temporal properties, against SPIN, and of refinements."""
    yield from liveness.phases(measure_pairs(liveness.against_safety(quick=quick), runs, cache, quick=quick))
    selected = [peer for peer in liveness.against_spin(quick=quick) if peer.name not in without]
    ready, reasons = [], []
    for peer in selected:
        try:
            peer.build(cache)
            ready.append(peer)
        except Unavailable as reason:
            reasons.append(f"Not measured: {peer.name}, {peer.asked}: {reason}")
    results = run_live(ready, runs, cache, quick=quick)
    yield from ["", *liveness.comparison(list(zip(ready, results, strict=True))), "", *reasons]
    yield from [
        "",
        *liveness.format_property_costs(
            measure_pairs(liveness.refinements(quick=quick), runs, cache, quick=quick)
        ),
    ]


def measure_histories(runs: int, cache: Path, *, quick: bool) -> list[str]:
    """The table of histories: each round has another seed."""
    results: list[tuple[histories.Judging, list[histories.HistoryRun]]] = [
        (case, []) for case in histories.cases(quick=quick)
    ]
    for seed in range(runs):
        for case, past in results:
            progress(f"round {seed + 1}: {case.load}, {case.model}")
            past.append(case.run(seed, cache))
            progress(f"    {past[-1].judged_s:.1f} s")
    return histories.format_results(results)


def tables(section: str, args: argparse.Namespace) -> Iterator[str]:
    """The lines of a section."""
    runs, cache, quick = args.runs, args.cache, args.quick
    yield from [page.conditions(section, runs, quick=quick), ""]
    match section:
        case "searches":
            yield from ["Two-phase commit, without symmetry:", ""]
            yield from measure_comparison(runs, cache, quick=quick, without=args.without)
            yield from ["", f"Models of the library on the {args.engine} engine:", ""]
            yield from measure_models(args.engine, runs, cache, quick=quick)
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
            yield from slowdowns.section(args.against, runs=runs, quick=quick)
        case "proofs":
            yield from measure_proofs(runs, cache, quick=quick)
        case "any-size":
            yield from any_size.section(cache, runs=runs, quick=quick)
        case "inference":
            yield from inference.section(cache, runs=runs, quick=quick)
        case "liveness":
            yield from measure_liveness(runs, cache, quick=quick, without=args.without)
        case "processes":
            ready, reasons = available(processes.cases(quick=quick), cache)
            yield from table.format_unavailable(reasons) or processes.comparison(
                rounds(ready, runs, quick=quick)
            )
        case "postgres":
            yield from postgres.section(runs=runs, quick=quick)
        case "coroutines":
            yield from coroutines.section(runs=runs, quick=quick)
        case "histories":
            yield from measure_histories(runs, cache, quick=quick)
        case "stores":
            yield from stores.section(cache, runs=runs, quick=quick)
        case "running-raft":
            yield from running_raft.section(cache, runs=runs, quick=quick)
        case "running-references":
            yield from running_references.section(cache, runs=runs, quick=quick)
        case "catch-up":
            yield from catch_up.section(cache, runs=runs, quick=quick)
        case "reference":
            yield from reference_engine.section(runs, quick=quick)


def main() -> int:
    """Measure, and print; the exit code."""
    args = arguments()
    args.cache.mkdir(parents=True, exist_ok=True)
    sections: dict[str, str] = {}
    try:
        if args.page is not None:  # reject a page without the markers before hours of measuring
            page.with_tables(args.page.read_text(encoding="utf-8"), dict.fromkeys(select_sections(args), ""))
        for section in select_sections(args):
            lines = "\n".join(tables(section, args))
            sections[section] = re.sub(r"\n{3,}", "\n\n", lines).strip()
            keep(sections, args)
            print(sections[section], end="\n\n", flush=True)
    except (WrongResult, page.NoPlace) as wrong:
        progress(f"error: {wrong}")
        return 1
    return 0


def keep(sections: Mapping[str, str], args: argparse.Namespace) -> None:
    """Write the sections that are measured: a later one may fail, or be interrupted."""
    if args.output is not None:
        args.output.write_text("\n\n".join(sections.values()) + "\n", encoding="utf-8")
    if args.page is not None:
        args.page.write_text(
            page.with_tables(args.page.read_text(encoding="utf-8"), sections), encoding="utf-8"
        )


def select_sections(args: argparse.Namespace) -> list[str]:
    """The sections to measure, in the order of the page."""
    default = page.list_sections(args.page.read_text(encoding="utf-8")) if args.page else []
    return [section for section in SECTIONS if section in (args.section or default or SECTIONS)]


if __name__ == "__main__":
    sys.exit(main())
