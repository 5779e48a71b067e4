"""Saved traces: what a file holds, as steps that a spec may take, whichever form it has.

`quorate check` writes traces alone, in whole results, and in ITF, the format of Apalache and Quint.  An editor may have saved
them again, so an integer may have become 1.0.  A run has the actions with their arguments and no states.  ITF has no actions: ours has them in the `#meta` of states, as text; where there is
none, any action may have led to a state.

The rule it keeps: a trace is read whole or refused, with what the file looks like.  It does not know specs.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

from attrs import frozen

from checker.files.decimals import parse_decimal
from checker.files.kinds import kind_of_data
from checker.files.strict_json import LimitedDecoder
from checker.lang.errors import CallError, suggestion
from checker.result.codec import whole

RESULT_SCHEMA = "quorate.result/1"
TRACE_SCHEMA = "quorate.trace/1"
RUN_SCHEMA = "quorate.run/1"
"""What our files say that they are; `checker.report.as_json` writes them."""


@frozen
class Recorded:
    """A trace as it was read: not yet known to fit any spec.

    `loop` is the place where that of a lasso begins.  A step whose `action` is None, after the first, may be any.  A step
    without a `state` leads wherever the spec says.
    """

    spec: str
    constants: Mapping[str, Any]
    property: str | None
    steps: tuple[Mapping[str, Any], ...]
    loop: int | None = None


def parse(text: str) -> Any:
    """The data of a JSON text.

    Raises:
        ValueError: for text that is not JSON or exceeds a limit.
    """
    return LimitedDecoder(parse_float=_parse_number).decode(text)


def _parse_number(text: str) -> int | float:
    number = parse_decimal(text)
    return whole(text) if number.is_integer() else number


def read_trace(data: Any, property_name: str | None = None) -> Recorded:
    """The trace in a trace file, or the one of a property in a result; by default the first violated one.

    Raises CallError where there is none, or where the file's schema is not one that is known here.
    """
    if not isinstance(data, dict):
        raise _no_trace(f"it is {kind_of_data(data)}, and no JSON object")
    if "states" in data and "steps" not in data and "schema" not in data:
        return _alone(_of_itf(data), property_name)
    schema = data.get("schema")
    if schema not in (None, RESULT_SCHEMA, TRACE_SCHEMA, RUN_SCHEMA):
        known = f"{TRACE_SCHEMA}, {RUN_SCHEMA} and {RESULT_SCHEMA}"
        raise _no_trace(f"its schema is {json.dumps(schema)}, and this version reads {known}")
    if "steps" in data:
        return _alone(data, property_name)
    properties = data.get("properties")
    if not isinstance(properties, list) or not all(isinstance(prop, dict) for prop in properties):
        raise _no_trace(f"it has neither steps nor properties. It looks like {kind_of_data(data)}")
    traced = {str(prop.get("name")): prop for prop in properties if prop.get("trace")}
    if property_name is not None:
        if property_name not in traced:
            raise CallError(
                "replay/no-such-property",
                f"the result has no trace for `{property_name}`",
                instead=suggestion(property_name, traced),
            )
        chosen = traced[property_name]
    else:
        violated = [prop for prop in traced.values() if prop.get("verdict") == "violated"]
        found = [*violated, *traced.values()]
        if not found:
            raise _no_trace("none of its properties has a trace")
        chosen = found[0]
    return _recorded(data, chosen["trace"], str(chosen.get("name")))


def _alone(data: dict[str, Any], property_name: str | None) -> Recorded:
    """The trace of a trace file, which has one property at most."""
    of = data.get("property")
    if property_name is not None and property_name != of:
        raise CallError(
            "replay/no-such-property",
            f"the trace is of `{of}`, not of `{property_name}`"
            if isinstance(of, str)
            else f"the file does not say that its trace is of `{property_name}`",
            why="A trace file holds one trace; `--property` chooses among those of a whole result.",
            instead="Leave out `--property`, or give the result that `quorate check --format json` wrote.",
        )
    return _recorded(data, data, of)


def _recorded(head: dict[str, Any], trace: Any, property_name: Any) -> Recorded:
    steps = trace.get("steps") if isinstance(trace, dict) else None
    if not isinstance(steps, list) or not steps:
        raise _no_trace("its trace has no steps")
    actions_alone = head.get("schema") == RUN_SCHEMA
    for place, step in enumerate(steps):
        if not isinstance(step, dict) or "action" not in step or not (actions_alone or "state" in step):
            raise _no_trace(
                f"`steps[{place}]` is no object with an action{'' if actions_alone else ' and a state'}"
            )
        if "state" not in step and place and step["action"] is None:
            raise _no_trace(f"`steps[{place}]` has neither an action nor a state")
        if not isinstance(step.get("arguments", {}), dict):
            raise _no_trace(f"`steps[{place}].arguments` is no object")
    constants = head.get("constants", {})
    if not isinstance(constants, dict):
        raise _no_trace("its constants are no object")
    name = property_name if isinstance(property_name, str) else None
    return Recorded(str(head.get("spec", "")), constants, name, tuple(steps), _loop(trace, len(steps)))


def _loop(trace: dict[str, Any], steps: int) -> int | None:
    """Where the loop of a lasso begins; None for a trace that is none."""
    loop = trace.get("loop")
    if loop is None:
        return None
    if isinstance(loop, bool) or not isinstance(loop, int) or not 0 <= loop < steps:
        raise _no_trace(f"its loop begins at {json.dumps(loop)}, which is none of its {steps} states")
    return loop


# -- ITF --

_ABOUT = re.compile(r"(?:counterexample|witness|behaviour) of ([\w.]+)")
"""How our traces in ITF have always said which property they are of."""


def _of_itf(data: dict[str, Any]) -> dict[str, Any]:
    """A trace in ITF as a trace file of ours has it."""
    about, states = data.get("#meta", {}), data["states"]
    if not isinstance(about, dict) or not isinstance(states, list):
        raise _no_trace("it looks like ITF, and its `states` are no list, or its `#meta` is no object")
    for place, state in enumerate(states):
        if not isinstance(state, dict) or not isinstance(state.get("#meta", {}), dict):
            raise _no_trace(f"`states[{place}]` is no object, or its `#meta` is none")
    steps = [_itf_step(place, state) for place, state in enumerate(states)]
    loop = _loop(data, len(steps))
    if loop is not None and all(step["action"] is None for step in steps):
        # Others leave it open whether the state at which the loop begins stands at its end once more.
        steps += [steps[loop]] * (steps[-1]["state"] != steps[loop]["state"])
    named = _ABOUT.fullmatch(str(about.get("description", "")))
    return {
        "spec": about.get("source", ""),
        "constants": _object_in(about.get("constants", {}), "#meta.constants"),
        "property": about.get("property", named and named[1]),
        "steps": steps,
        "loop": loop,
    }


def _itf_step(place: int, state: dict[str, Any]) -> dict[str, Any]:
    """A state of a trace in ITF with the action that led there; `mbt::` are variables that Quint adds for tests."""
    about = state.get("#meta", {})
    return {
        "action": about.get("action"),
        "arguments": _object_in(about.get("arguments", {}), f"states[{place}].#meta.arguments"),
        "state": {
            name: value for name, value in state.items() if name != "#meta" and not name.startswith("mbt::")
        },
    }


def _object_in(given: Any, where: str) -> dict[str, Any]:
    """An object that stands in the `#meta` of ITF, as text, or as it is in files of before."""
    try:
        found = parse(given) if isinstance(given, str) else given
    except ValueError:
        found = None
    if not isinstance(found, dict):
        raise _no_trace(f"`{where}` is no object, nor text that holds one")
    return found


def _no_trace(why: str) -> CallError:
    return CallError(
        "replay/no-trace",
        f"the file holds no trace to replay: {why}",
        why="A trace is what `quorate check --trace FILE.json` or `--format json` writes, or one in ITF.",
        instead="Give such a file; docs/results.md documents both.",
    )
