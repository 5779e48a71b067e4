"""Builds the `Result` of a plan or a replay. A verdict claims no more than the stages have covered."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import evolve

from checker.diagnostics import Diagnostic, NoteCode
from checker.implementations.bounds import Bounds
from checker.implementations.counterexamples import build_trace, explain
from checker.implementations.interface import Network, Request, Restart, Timeout
from checker.implementations.model import System
from checker.implementations.plan import Origin, Stage
from checker.implementations.properties import LINEARIZABLE, NO_EXCEPTION, Property
from checker.implementations.runner import Runner, StageResult, Status
from checker.implementations.traces import Player
from checker.lang.errors import counted
from checker.result.result import Counts, Evidence, PropertyResult, Result, Verdict
from specs.consensus.raft import Node


def build_plan_result(runner: Runner, violation: Player | None, seconds: float) -> Result:
    """Return the result of a plan. `violation` has reached one on fresh nodes, if any was found."""
    system, stages = runner.system, runner.results
    counts = Counts(
        sum(stage.states for stage in stages),
        sum(stage.generated for stage in stages),
        max((stage.depth for stage in stages), default=0),
    )
    if violation is not None:
        notes = [f"found by {describe_stage(stages[-1])}", "the counterexample was replayed on fresh nodes"]
        notes += _describe_exceptions(system)
        return evolve(build_violation_result(violation, seconds, notes), states=counts)
    exhaustive = sum(stage.is_exhaustive and stage.generated > 0 for stage in stages)
    evidence = Evidence.WITHIN_BOUNDS if exhaustive else Evidence.SAMPLED
    grounds = f"no violation in {counted(len(stages), 'stage')}, {exhaustive} of them exhaustive within their bounds"
    applicable = system.monitor.list_applicable()
    properties = []
    for prop in applicable:
        doubt = runner.stop or system.monitor.explain_vacuity(prop)
        if prop.name == NO_EXCEPTION and not counts.generated:
            doubt = doubt or "no node took a step"
        properties.append(_build_property(prop, Evidence.UNKNOWN if doubt else evidence, doubt or grounds))
    audit = (
        f"{counted(system.table.size, 'real step')} reached {counted(len(system.table.states), 'local state')}. "
        f"The result assumes deterministic nodes and complete fingerprints; the audit compared "
        f"the views of {counted(len(system.table.merges), 'merge')}, and repeated a sample of "
        f"{counted(runner.auditor.runs + runner.auditor.resumes, 'step')}"
    )
    notes = [
        *map(describe_stage, stages),
        *_describe_skipped(runner.skipped),
        audit,
        *_describe_omissions(system),
        *_describe_exceptions(system),
    ]
    result = _build_result(system, properties, seconds, notes)
    return evolve(result, states=counts, stopped=runner.stop)


def build_violation_result(player: Player, seconds: float, notes: Sequence[str]) -> Result:
    """Return the result for the violation that a player has reached."""
    trace, properties = build_trace(player), []
    for prop in player.system.monitor.list_applicable():
        if prop.name in player.violations:
            violated = _build_property(
                prop, Evidence.VIOLATED, f"a counterexample of {counted(len(player.taken), 'step')}"
            )
            properties.append(evolve(violated, why=tuple(explain(player, prop)), trace=trace))
        else:
            properties.append(_build_property(prop, Evidence.UNKNOWN, "a violation ended the search"))
    return _build_result(player.system, properties, seconds, notes)


def build_replay_result(player: Player, obstacle: str | None, seconds: float) -> Result:
    """Return the result of a replay without a violation. `obstacle` says why it did not reach its end."""
    evidence = Evidence.UNKNOWN if obstacle else Evidence.WITHIN_BOUNDS
    grounds = obstacle or f"no violation in the {counted(len(player.taken), 'step')} of the saved trace"
    properties = [
        _build_property(prop, evidence, grounds) for prop in player.system.monitor.list_applicable()
    ]
    notes = ["only the saved trace was run, on fresh nodes", *_describe_exceptions(player.system)]
    return _build_result(player.system, properties, seconds, notes)


def _build_property(prop: Property, evidence: Evidence, grounds: str) -> PropertyResult:
    return PropertyResult(
        prop.name, "step" if prop.is_step else "always", prop.doc, Verdict(evidence), str(grounds)
    )


def _build_result(
    system: System, properties: Sequence[PropertyResult], seconds: float, notes: Sequence[str]
) -> Result:
    manifest = system.manifest
    levels = {prop.verdict.evidence for prop in properties}
    order = (Evidence.VIOLATED, Evidence.UNKNOWN, Evidence.SAMPLED, Evidence.WITHIN_BOUNDS)
    setting = f"network: {manifest.network}; faked: {', '.join(manifest.fakes) or 'nothing declared'}; {Node(1)} is node 0"
    return Result(
        spec=manifest.name,
        constants=(("nodes", system.nodes),),
        engine="native",
        mode="check",
        verdict=Verdict(next(level for level in order if level in levels)),
        states=None,
        seconds=seconds,
        properties=tuple(properties),
        actions=(),
        bounds_reached=(),
        stopped=None,
        notes=[Diagnostic(NoteCode.OTHER, text) for text in (setting, *notes)],
        of_real_nodes=True,
    )


def _describe_omissions(system: System) -> list[str]:
    """Return a line each for the properties, the faults and the inputs that a search has not covered."""
    manifest, monitor = system.manifest, system.monitor
    events = {event for state in system.table.states for event in state.rows}
    checked = {prop.name for prop in monitor.list_applicable()}
    properties = ["liveness", *(prop.name for prop in monitor.available if prop.name not in checked)]
    if manifest.object is None:
        properties.append(f"{LINEARIZABLE} (the adapter declares no `object`)")
    operations = sorted({event.operation for event in events if isinstance(event, Request)})
    timers = sorted({event.timer for event in events if isinstance(event, Timeout)})
    faults = {
        "restarts": Restart() not in events,
        "retried requests": bool(operations) and not manifest.retries,
        "reordering on a link": manifest.network is not Network.UNORDERED,
        "duplicated messages": True,
        "a crash or a thread switch within a step": True,
        "loss of unsynced writes": True,
    }
    return [
        f"properties not checked: {', '.join(properties)}",
        f"faults not injected: {', '.join(fault for fault, is_omitted in faults.items() if is_omitted)}",
        f"timers fired: {', '.join(timers) or 'none'}; requests made: {', '.join(operations) or 'none'}. "
        "Code that needs any other input did not run",
    ]


def _describe_exceptions(system: System) -> list[str]:
    """Return a line about the steps that were left out because they raised, unless exceptions are violations."""
    if system.monitor.checks_exceptions:
        return []
    raising = sum(row.raised is not None for state in system.table.states for row in state.rows.values())
    return [f"{counted(raising, 'real step')} raised an exception; no trace continues after such a step"]


def describe_stage(result: StageResult) -> str:
    """Return one line with the bounds of a stage and what it has covered."""
    stage = result.stage
    origin = "" if stage.origin is Origin.BOOT else f"after {stage.origin}; "
    if stage.walk_length:
        covered = f"{counted(result.walks, 'walk')}, {counted(result.generated, 'step')}"
    else:
        extent = "exhaustive" if result.is_exhaustive else f"stopped at depth {result.depth}"
        covered = f"{counted(result.states, 'state')}, {extent}"
    if result.status is Status.VIOLATED:
        covered += ", with a violation"
    return f"{stage.name} ({origin}{_describe_bounds(stage.bounds)}): {covered}"


def _describe_skipped(skipped: Sequence[tuple[Stage, str]]) -> list[str]:
    """Return one line for each reason why stages did not run."""
    names: dict[str, list[str]] = {}
    for stage, reason in skipped:
        origin = "" if stage.origin is Origin.BOOT else f" after {stage.origin}"
        names.setdefault(reason, []).append(stage.name + origin)
    return [f"skipped, because {reason}: {', '.join(stages)}" for reason, stages in names.items()]


def _describe_bounds(bounds: Bounds) -> str:
    schedule = ", ".join(f"{name} {Node(node + 1)}" for name, node in bounds.schedule)
    limits = {
        "timeout": bounds.timeouts,
        "request": bounds.requests,
        "retry": bounds.retries,
        "restart": bounds.restarts,
    }
    parts = [counted(limit, noun) for noun, limit in limits.items() if limit]
    return "; ".join(filter(None, [schedule, ", ".join([*parts, f"{bounds.in_flight} in flight"])]))
