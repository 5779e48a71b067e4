"""Reads saved traces in every supported format, independently of any spec.

`quorate check` writes a trace on its own, inside a result, or in ITF, the format of Apalache and Quint. An
editor may have rewritten the file, so an integer may appear as 1.0. A run file has actions and arguments but
no states. ITF has no actions: Quorate stores them as text in each state's `#meta`, and without them any
action may lead to a state.

Invariant: a trace is either read completely or rejected, with a guess at the file's format.
"""

import json
import re
from collections.abc import Mapping
from typing import Any

from attrs import evolve, frozen

from checker.files.decimals import parse_decimal
from checker.files.kinds import describe_json
from checker.files.strict_json import LimitedDecoder
from checker.lang.errors import MANUAL, CallError, suggestion
from checker.lang.former_names import CURRENT_NAMES, rename
from checker.result.codec import parse_number

RESULT_SCHEMA = "quorate.result/1"
TRACE_SCHEMA = "quorate.trace/1"
RUN_SCHEMA = "quorate.run/1"
"""The schema identifiers that `checker.report.as_json` writes."""


@frozen
class RecordedTrace:
    """A trace read from a file, not yet checked against a spec.

    `loop` is the index at which a lasso's loop starts. After the first step, an `action` of None matches any
    action. A step without a `state` leads to whatever state the spec computes.
    """

    spec: str
    constants: Mapping[str, Any]
    property: str | None
    steps: tuple[Mapping[str, Any], ...]
    loop: int | None = None


def parse(text: str) -> Any:
    """Decode the JSON of a trace file.

    Raises:
        ValueError: for text that is not JSON or exceeds a limit.
    """
    return LimitedDecoder(parse_float=_parse_number).decode(text)


def _parse_number(text: str) -> int | float:
    number = parse_decimal(text)
    return parse_number(text) if number.is_integer() else number


def read_trace(data: Any, property_name: str | None = None) -> RecordedTrace:
    """Extract the trace from a trace file, or a property's trace from a result. The default is the first
    violated property.

    Raises CallError if there is no such trace, or if the file's schema is unknown.
    """
    if not isinstance(data, dict):
        raise _no_trace_error(f"it is {describe_json(data)}, not a JSON object")
    if "states" in data and "steps" not in data and "schema" not in data:
        return _read_trace_file(_convert_itf(data), property_name)
    schema = data.get("schema")
    if schema not in (None, RESULT_SCHEMA, TRACE_SCHEMA, RUN_SCHEMA):
        schemas = f"{TRACE_SCHEMA}, {RUN_SCHEMA} and {RESULT_SCHEMA}"
        raise _no_trace_error(f"its schema is {json.dumps(schema)}, and this version reads {schemas}")
    if "steps" in data:
        return _read_trace_file(data, property_name)
    properties = data.get("properties")
    if not isinstance(properties, list) or not all(isinstance(prop, dict) for prop in properties):
        raise _no_trace_error(f"it has neither steps nor properties. It looks like {describe_json(data)}")
    traced = {str(prop.get("name")): prop for prop in properties if prop.get("trace")}
    if property_name is not None:
        traced |= {str(prop["title"]): prop for prop in traced.values() if "title" in prop}
        if property_name not in traced:
            raise CallError(
                "replay/no-such-property",
                f"the result has no trace for `{property_name}`",
                instead=suggestion(property_name, traced),
            )
        chosen = traced[property_name]
    else:
        violated = [prop for prop in traced.values() if prop.get("verdict") == "violated"]
        candidates = [*violated, *traced.values()]
        if not candidates:
            raise _no_trace_error("none of its properties has a trace")
        chosen = candidates[0]
    return _build_trace(data, chosen["trace"], str(chosen.get("name")))


def _read_trace_file(data: dict[str, Any], property_name: str | None) -> RecordedTrace:
    """Extract the trace from a trace file, which belongs to at most one property."""
    recorded_name = data.get("property")
    if property_name not in (None, recorded_name, *CURRENT_NAMES.get(str(recorded_name), ())):
        raise CallError(
            "replay/no-such-property",
            f"the trace is of `{recorded_name}`, not of `{property_name}`"
            if isinstance(recorded_name, str)
            else f"the file does not say that its trace is of `{property_name}`",
            why="A trace file holds one trace; `--property` chooses among those of a whole result.",
            instead="Leave out `--property`, or give the result that `quorate check --format json` wrote.",
        )
    return _build_trace(data, data, recorded_name)


def _build_trace(head: dict[str, Any], trace: Any, property_name: Any) -> RecordedTrace:
    steps = trace.get("steps") if isinstance(trace, dict) else None
    if not isinstance(steps, list) or not steps:
        raise _no_trace_error("its trace has no steps")
    is_run_file = head.get("schema") == RUN_SCHEMA
    for index, step in enumerate(steps):
        if not isinstance(step, dict) or "action" not in step or not (is_run_file or "state" in step):
            raise _no_trace_error(
                f"`steps[{index}]` is not an object with an action{'' if is_run_file else ' and a state'}"
            )
        if "state" not in step and index and step["action"] is None:
            raise _no_trace_error(f"`steps[{index}]` has neither an action nor a state")
        if not isinstance(step.get("arguments", {}), dict):
            raise _no_trace_error(f"`steps[{index}].arguments` is not an object")
    constants = head.get("constants", {})
    if not isinstance(constants, dict):
        raise _no_trace_error("its constants are not an object")
    name = property_name if isinstance(property_name, str) else None
    return RecordedTrace(
        str(head.get("spec", "")), constants, name, tuple(steps), _parse_loop(trace, len(steps))
    )


def _parse_loop(trace: dict[str, Any], steps: int) -> int | None:
    """Return the index at which a lasso's loop starts, or None for a finite trace."""
    loop = trace.get("loop")
    if loop is None:
        return None
    if isinstance(loop, bool) or not isinstance(loop, int) or not 0 <= loop < steps:
        raise _no_trace_error(
            f"its loop begins at {json.dumps(loop)}, which is not one of its {steps} states"
        )
    return loop


# -- ITF --

_DESCRIPTION = re.compile(r"(?:counterexample|witness|behaviour) of ([\w.]+)")
"""Matches the description in Quorate's ITF traces, which names the property."""


def _convert_itf(data: dict[str, Any]) -> dict[str, Any]:
    """Convert an ITF trace to the layout of a Quorate trace file."""
    meta, states = data.get("#meta", {}), data["states"]
    if not isinstance(meta, dict) or not isinstance(states, list):
        raise _no_trace_error("it looks like ITF, but `states` is not a list or `#meta` is not an object")
    for index, state in enumerate(states):
        if not isinstance(state, dict) or not isinstance(state.get("#meta", {}), dict):
            raise _no_trace_error(f"`states[{index}]` or its `#meta` is not an object")
    steps = [_itf_step(index, state) for index, state in enumerate(states)]
    loop = _parse_loop(data, len(steps))
    is_foreign = all(step["action"] is None for step in steps)
    # Other tools may or may not repeat the loop's first state at the end.
    if loop is not None and is_foreign and steps[-1]["state"] != steps[loop]["state"]:
        steps.append(steps[loop])
    match = _DESCRIPTION.fullmatch(str(meta.get("description", "")))
    return {
        "spec": meta.get("source", ""),
        "constants": _parse_meta_object(meta.get("constants", {}), "#meta.constants"),
        "property": meta.get("property", match[1] if match else None),
        "steps": steps,
        "loop": loop,
    }


def _itf_step(index: int, state: dict[str, Any]) -> dict[str, Any]:
    """Convert an ITF state to a step. The `mbt::` variables, which Quint adds for testing, are dropped."""
    meta = state.get("#meta", {})
    return {
        "action": meta.get("action"),
        "arguments": _parse_meta_object(meta.get("arguments", {}), f"states[{index}].#meta.arguments"),
        "state": {
            name: value for name, value in state.items() if name != "#meta" and not name.startswith("mbt::")
        },
    }


def _parse_meta_object(value: Any, where: str) -> dict[str, Any]:
    """Return an object from ITF's `#meta`, where it is stored as a JSON string or, in older files, directly."""
    try:
        decoded = parse(value) if isinstance(value, str) else value
    except ValueError:
        decoded = None
    if not isinstance(decoded, dict):
        raise _no_trace_error(f"`{where}` is neither an object nor a string that contains one")
    return decoded


def _no_trace_error(why: str) -> CallError:
    return CallError(
        "replay/no-trace",
        f"the file contains no trace to replay: {why}",
        why="A trace is what `quorate check --save-trace FILE.json` or `--format json` writes, or one in ITF.",
        instead=f"Pass a file in one of these formats; see {MANUAL}/results.md.",
    )


def rename_property(recorded: RecordedTrace, cls: type[Any]) -> RecordedTrace:
    """Give the trace's property its current name, if the library has renamed it since the trace was saved."""
    return evolve(recorded, property=recorded.property and rename(recorded.property, cls))
