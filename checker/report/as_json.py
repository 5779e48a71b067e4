"""Renders a result as JSON with the schema `quorate.result/1`; docs/schemas/result.json documents every key.

Within a schema, keys may be added but never change their meaning.
"""

import json
from collections.abc import Iterable
from typing import Any

from attrs import asdict

from checker.frontend.display.changes import ABSENT, Change, changes
from checker.frontend.display.show import show
from checker.report.larger import cluster_data, larger_data
from checker.report.limits import stop_code
from checker.result.codec import encode, encode_plain
from checker.result.diagnostics import Diagnostic
from checker.result.proof import InductionFailure, Obligation, Proof
from checker.result.result import PropertyResult, Result, SymmetryUsed
from checker.result.trace import Step, Trace
from checker.result.unfinished import Unfinished
from checker.tools.replay.replay import RESULT_SCHEMA, RUN_SCHEMA, TRACE_SCHEMA


def render(result: Result, exit_code: int | None = None) -> str:
    """Render a result as JSON. `exit_code` overrides that of the result, for --strict and --strict-bounds."""
    return dump(result_data(result, exit_code))


def render_trace(result: Result, prop: PropertyResult) -> str:
    """Render the trace of one property as a trace file for `quorate replay`."""
    assert prop.trace is not None
    return trace_file(result.spec, result.constants, prop.name, prop.trace)


def trace_file(spec: str, constants: Iterable[tuple[str, Any]], of: str | None, trace: Trace) -> str:
    """Render a trace file. `of` is the property that the trace belongs to, if any."""
    head = {
        "schema": TRACE_SCHEMA,
        "spec": spec,
        "constants": constants_data(constants),
        "property": of,
    }
    return dump({**head, **trace_data(trace)})


def render_run(result: Result, prop: PropertyResult) -> str:
    """Render a property's trace as a run file: the initial state, then one action per line.

    Later states are omitted, so that they cannot go stale when the spec changes.
    """
    assert prop.trace is not None
    head = {
        "schema": RUN_SCHEMA,
        "spec": result.spec,
        "constants": constants_data(result.constants),
        "property": prop.name,
        "loop": prop.trace.loop,
    }
    first, *others = prop.trace.steps
    steps = [{"action": None, "state": encode(first.state, prop.trace.state_type)}]
    steps += [{"action": step.action, "arguments": arguments_data(step)} for step in others]
    lines = ",\n".join(f"    {json.dumps(step)}" for step in steps)
    return f'{json.dumps(head, indent=2)[:-2]},\n  "steps": [\n{lines}\n  ]\n}}\n'


def dump(data: Any) -> str:
    """Serialise data as JSON with the indentation that all of Quorate's files use."""
    return json.dumps(data, indent=2) + "\n"


def result_data(result: Result, exit_code: int | None = None) -> dict[str, Any]:
    """Convert a result to JSON data."""
    return {
        "schema": RESULT_SCHEMA,
        "spec": result.spec,
        "constants": constants_data(result.constants),
        "engine": result.engine,
        "workers": result.workers,
        "mode": result.mode,
        "verdict": str(result.verdict),
        "exit_code": result.exit_code if exit_code is None else exit_code,
        "stopped": result.stopped,
        "stop_reason": stop_code(result.stopped),
        "states": None if result.states is None else asdict(result.states),
        "symmetry": _encode_symmetry(result.symmetry),
        "compaction": _encode_compaction(result),
        "seconds": round(result.seconds, 3),
        "properties": [_encode_property(prop) for prop in result.properties],
        "goals": [_encode_property(goal) for goal in result.goals],
        "actions": {a.name: {"taken": a.taken, "added": a.added} for a in result.actions},
        "bounds_reached": [
            {
                "kind": bound.kind,
                "bound": bound.bound,
                "times": bound.times,
                "first": bound.first,
                "first_depth": bound.first_depth,
            }
            for bound in result.bounds_reached
        ],
        "notes": list(result.notes),
        "warnings": list(result.warnings),
        "diagnostics": [_encode_diagnostic(each) for each in (result.stopped, *result.notes) if each],
        "gaps": [_encode_diagnostic(each) for each in result.gaps],
        "accepted": [_encode_diagnostic(each) for each in result.accepted],
        "not_native": result.not_native,
        "unfinished": None if result.unfinished is None else _encode_unfinished(result.unfinished),
        "larger_bounds": larger_data(result.larger_bounds),
        "cluster": cluster_data(None if result.of_real_nodes else result.cluster),
        "proof": None if result.proof is None else _encode_proof(result.proof),
        "packages": [asdict(package) for package in result.packages],
        "from_cache": result.from_cache or None,
    }


def constants_data(constants: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    """Convert the constants of a model to JSON data."""
    return {name: encode_plain(value) for name, value in constants}


def _encode_diagnostic(diagnostic: Diagnostic) -> dict[str, Any]:
    at = diagnostic.at
    return {
        "code": diagnostic.code.value,
        "severity": diagnostic.severity,
        "message": diagnostic,
        "property": diagnostic.name,
        "location": None if at is None else {"file": at.file, "line": at.line, "column": at.column},
    }


def _encode_unfinished(progress: Unfinished) -> dict[str, Any]:
    return {
        "complete_depth": progress.complete_depth or None,
        "saved_in": progress.saved_in or None,
        "levels": list(progress.levels),
        "seen": None if progress.seen is None else round(progress.seen, 2),
        "cheaper": {constant.name: constant.value for constant in progress.cheaper},
    }


def _encode_proof(proof: Proof) -> dict[str, Any]:
    return {
        "method": proof.method,
        "depth": proof.depth,
        "invariant": list(proof.invariant),
        "obligations": [_encode_obligation(each) for each in proof.obligations],
        "failures": [_encode_failure(each) for each in proof.failures],
        "found": [{"name": each.name, "text": each.text, "source": each.source} for each in proof.found],
        "candidates": proof.candidates,
        "candidates_cut": proof.cut or None,
        "bounds": list(proof.bounds),
        "solvers": list(proof.solvers),
        "seed": proof.seed,
        "queries": proof.queries,
        "memory_mib": round(proof.memory_mib, 1),
        "emitted": proof.emitted,
        "recheck": None if proof.recheck is None else asdict(proof.recheck),
        "any_size": list(proof.any_size),
        "any_bound": list(proof.any_bound),
        "provided": list(proof.provided),
    }


def _encode_obligation(obligation: Obligation) -> dict[str, Any]:
    return {
        "conjunct": obligation.conjunct,
        "action": obligation.action or None,
        "outcome": obligation.outcome,
        "seconds": round(obligation.seconds, 4),
        "solvers": list(obligation.solvers),
        "reason": obligation.reason or None,
    }


def _encode_failure(failure: InductionFailure) -> dict[str, Any]:
    return {
        "conjunct": failure.conjunct,
        "action": failure.action or None,
        "reachable": failure.reachable,
        "explanation": failure.explanation,
        "differing": failure.differing,
        "minimal": failure.minimal,
        "why": "\n".join(failure.why) or None,
        "trace": trace_data(failure.trace),
    }


def _encode_symmetry(used: SymmetryUsed | None) -> dict[str, Any] | None:
    return None if used is None else {"sorts": dict(used.sorts), "samples": used.samples}


def _encode_compaction(result: Result) -> dict[str, Any] | None:
    used = result.compaction
    return None if used is None else {"bits": used.bits, "missed_probability": used.missed}


def _encode_property(prop: PropertyResult) -> dict[str, Any]:
    return {
        "name": prop.name,
        "title": prop.title,
        "kind": prop.kind,
        "verdict": str(prop.verdict),
        "evidence": prop.evidence,
        "why": "\n".join(prop.why) or None,
        "trace": None if prop.trace is None else trace_data(prop.trace),
        "hints": list(prop.hints),
    }


def trace_data(trace: Trace) -> dict[str, Any]:
    """Convert a trace to JSON data."""
    steps = []
    before: Step | None = None
    for step in trace.steps:
        steps.append(
            {
                "action": step.action,
                "arguments": arguments_data(step),
                "state": encode(step.state, trace.state_type),
                "changes": []
                if before is None
                else [change_data(c) for c in changes(before.visible, step.visible)],
            }
        )
        if step.story:
            steps[-1]["story"] = [asdict(event) for event in step.story]
        if step.stacks:
            steps[-1]["stacks"] = [asdict(stack) for stack in step.stacks]
        before = step
    return {
        "kind": trace.kind,
        "steps": steps,
        "loop": trace.loop,
        "fairness": [
            {"assumption": each.assumption, "how": each.how, "steps": list(each.steps)}
            for each in trace.fairness
        ],
        "beside": None if trace.beside is None else _encode_beside(trace.beside),
        "decisive": None if trace.decisive is None else asdict(trace.decisive),
    }


def _encode_beside(trace: Trace) -> dict[str, Any]:
    """Convert the abstract trace of a refinement to JSON data. Each step says how it maps to the abstract model."""
    data = trace_data(trace)
    for step, counterpart in zip(data["steps"], trace.counterparts, strict=True):
        step["counterpart"] = None if counterpart == "none" else counterpart
    return {"model": trace.model, **data}


def arguments_data(step: Step, *, itf: bool = False) -> dict[str, Any]:
    """Convert the arguments of a step to JSON data, keyed by parameter name."""
    return {
        name: encode(value, kind, itf=itf)
        for (name, value), kind in zip(step.arguments, step.types, strict=True)
    }


def change_data(change: Change) -> dict[str, Any]:
    """Convert a change to JSON data. Values are display text; the states hold them in full."""
    if change.member:
        gained = change.before is ABSENT
        key, value = ("added", change.after) if gained else ("removed", change.before)
        return {"path": change.path, key: show(value)}
    return {"path": change.path, "before": show(change.before), "after": show(change.after)}
