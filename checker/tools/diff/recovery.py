"""Finds a cluster that no longer recovers from faults, although the spec declares no goal for that.

The old version serves as the specification. The candidate goals are what the spec already cares about: its
`sometimes` properties, its final states, its replies, and agreement on each field that a property reads. Most are
false for both versions. One counts only if the new version gets stuck in a replayed trace, and the old one reaches
it in every ending of a much longer simulation.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from operator import attrgetter
from typing import Any, Never

from attrs import evolve

from checker.checking.plan.larger_instances import list_sizes, raise_bounds
from checker.checking.plan.simulation import can_simulate
from checker.engine.search.system import OutOfBudget
from checker.frontend.declared import Declaration
from checker.lang.cluster import Cluster
from checker.lang.goals import Connected, Goal
from checker.lang.hints import members, type_arguments
from checker.lang.plain import record_fields
from checker.lang.protocol import C, NodeProtocol, R, S
from checker.lang.wrappers import as_written
from checker.result.difference import ComparedProperty
from checker.result.result import Evidence, PropertyResult, Result, Verdict
from checker.tools.diff.footprint import Footprint
from checker.tools.diff.searching import Searching

STEPS, OLD_STEPS, MIN_ENDINGS = 10_000, 50_000, 20
"""The budget of each version's simulation, and how often the old version must have reached a goal."""

DOC = "The old version always gets there once faults stop. The spec declares no such goal."


def find_lost_recovery(
    old: Declaration, new: Declaration, searching: Searching
) -> tuple[tuple[ComparedProperty, Result] | None, tuple[str, ...]]:
    """Return a goal that only the old version reaches after faults, with the result that shows it.

    Also return the goals that the new version misses even without faults. It may have dropped those on purpose.
    """
    if not (can_simulate(old.model) and can_simulate(new.model)):
        return None, ()
    before, after = dict(_list_candidates(old)), dict(_list_candidates(new))
    faultless = (
        raise_bounds(new.model, (("lossy", False), ("crashes", 0), ("duplicating", False))) or new.model
    )
    optional: list[str] = []
    for is_answer in (False, True):
        # The simulator would add requests, and a later one often repairs what an earlier one has lost.
        simulate = partial(
            searching.simulation, fixed=[*list_sizes(new.model), *(["requests"] if not is_answer else [])]
        )
        goals = {
            x: goal for x, goal in after.items() if x in before and (goal.kind == "answers") is is_answer
        }
        with suppress(OutOfBudget):
            reached = simulate(new.model, (), goals).screen_goals(STEPS)
            endings = simulate(old.model, (), {x: before[x] for x in goals if x not in reached}).screen_goals(
                OLD_STEPS
            )
            goals = {name: after[name] for name, count in endings.items() if count >= MIN_ENDINGS}
            reached = simulate(faultless, (), goals).screen_goals(STEPS)
            missed = {name: goal for name, goal in goals.items() if name not in reached}
            if missed and (added := _name_requests(new) - _name_requests(old)):
                simulation = simulate(new.model, (), missed)  # a read does not do the work of a write
                simulation.ignored_requests = added
                kept = simulation.screen_goals(STEPS)
                missed = {name: goal for name, goal in missed.items() if not kept.get(name)}
            optional += missed
            for name in reached:
                if (result := simulate(new.model, (), {name: after[name]}).run()) is not None:
                    evidence, verdict = f"reached in {endings[name]} endings", Verdict(Evidence.SAMPLED)
                    held = PropertyResult(name, "temporal", "", verdict, evidence, accepts_samples=True)
                    lost = evolve(result.violated[0], doc=DOC, hints=())
                    return (ComparedProperty(name, "lost", held, lost), result), ()
    return None, tuple(optional)


def _name_requests(declaration: Declaration) -> set[str]:
    requests = members(type_arguments(type(declaration.model), NodeProtocol)[C])
    return {getattr(each, "__name__", "") for each in requests}


def _list_candidates(declaration: Declaration) -> Iterator[tuple[str, Goal]]:
    """Yield the candidate goals by name."""
    model: Any = declaration.model
    types = type_arguments(type(model), NodeProtocol)
    has_requests = bool(model.requests) and types[C] is not Never
    has_replies = has_requests and types[R] not in (Never, None, type(None))
    conditions: dict[str, Callable[..., Any]] = {
        prop.name: function
        for prop in (*declaration.properties, *declaration.final)
        if prop.kind == "sometimes" or prop in declaration.final
        if (function := as_written(prop.function)) is not getattr(Cluster, prop.name, None)
    }
    conditions |= {"a_reply": lambda _, w: w.replies} if has_replies else {}
    groups: dict[str, Connected] = {"": "all", "_with_a_majority": "majority"}

    def reach(condition: Callable[..., Any], group: Connected, *, excuses_crashes: bool) -> Goal:
        def is_met(self: Any, w: Any, _nodes: Any) -> bool:
            is_excused = (has_requests and not w.requests) or (excuses_crashes and w.crashes)
            return bool(is_excused or condition(self, w))

        return Goal.reaches(is_met, connected=group)

    for suffix, group in groups.items():
        for name, condition in conditions.items():
            yield f"recovers_to_{name}{suffix}", reach(condition, group, excuses_crashes=False)
            if model.crashes:  # a crash may destroy a request, and then even the old version does nothing
                yield f"recovers_from_loss_to_{name}{suffix}", reach(condition, group, excuses_crashes=True)
    read = {name for prop in declaration.properties for name in Footprint(declaration, prop.name).attributes}
    if types[S] in members(types[S]):  # and not a union, whose members have different fields
        for name in sorted(read.intersection(record_fields(types[S]) or ())):
            yield f"recovers_agreement_on_{name}", _converge(name)
    if not has_requests:
        return
    for suffix, group in groups.items():
        for name, condition in conditions.items():  # last, because a new request may repair what was lost
            goal = reach(condition, group, excuses_crashes=False)
            yield f"recovers_to_{name}_on_request{suffix}", evolve(goal, requests=(object,))
        if has_replies:
            yield f"recovers_to_answer{suffix}", Goal.answers(connected=group)


def _converge(name: str) -> Goal:
    read = attrgetter(name)
    return Goal.converges(lambda node: read(node))
