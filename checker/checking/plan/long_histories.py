"""Simulates clients that make dozens of requests for a consistency model, as those of Jepsen do.

Request number k has the id k, and the k-th string or number as its value, so a read shows which write it has seen.
A field that every class of request has is taken for a key, and keeps its few values so that requests collide.
This only chooses samples: each request is one that the instance allows.
"""

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any

from attrs import evolve

from checker.checking.plan.budgets import HISTORY_REQUESTS
from checker.checking.plan.larger_instances import raise_bounds
from checker.checking.plan.simulated_instances import Setting
from checker.checking.plan.simulated_traces import Reporter
from checker.checking.plan.simulation import Simulation, Subject
from checker.engine.simulation.runs import Runs
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS, SAMPLED, choose_sample_strings
from checker.lang.cluster import Cluster
from checker.lang.consistency import has_unlimited_ids, list_consistency_models
from checker.lang.goals import Goal, find_id_field
from checker.lang.hints import members, type_arguments
from checker.lang.plain import build, field_names
from checker.lang.protocol import C


class LongHistories(Simulation):
    """Has one setting of about three nodes, if the model has values to write and a consistency model that is fast enough."""

    def _choose_settings(self, settings: list[Setting]) -> list[Setting]:
        model = self._model
        monitors = list_consistency_models(type(model))
        if not (monitors.keys() & self._names and all(x.checks_long_histories for x in monitors.values())):
            return []
        names = sorted({SAMPLE_CONSTANTS[kind] for kind in _list_value_fields(type(model)).values()})
        values = tuple(
            (name, max(HISTORY_REQUESTS, getattr(model, name))) for name in names if name in self._free
        )
        if not (values and "requests" in self._free and has_unlimited_ids(type(model))):
            return []
        base = min((each for each in settings if each.is_meant), key=lambda each: abs(each.nodes - 3))
        self._commands = self._instantiate(raise_bounds(model, base.constants) or model).list_commands()
        return [evolve(base, numbers=values)]

    def _count_requests(self, limit: int) -> int:
        return HISTORY_REQUESTS

    def _create_runs(self, model: Any, goals: Mapping[str, Goal], commands: Sequence[Any] = ()) -> Runs:
        numbered = (self._number(model, x, k) for k in range(model.requests) for x in self._commands)
        return super()._create_runs(model, goals, list(dict.fromkeys(numbered)))

    def _number(self, model: Any, command: Any, number: int) -> Any:
        """Return a command with the id and the values of a position in the history."""
        cls, record = type(model), type(command)
        fields = _list_value_fields(cls)
        given = {name: getattr(command, name) for name in field_names(record)}
        for name, value in given.items():
            if name == find_id_field(cls, record):
                given[name] = number + min(getattr(x, name) for x in self._commands if type(x) is record)
            elif fields.get((record, name)) is int is type(value):
                given[name] = number + 1
            elif fields.get((record, name)) is str is type(value):
                strings = choose_sample_strings(
                    getattr(cls, MENTIONED), getattr(model, SAMPLE_CONSTANTS[str])
                )
                given[name] = strings[number % len(strings)]
        return build(record, given)

    def _start_report(self, subject: Subject) -> Reporter:
        """A replay lists all requests at each step, so their constants are lowered first."""
        reporter, declared = super()._start_report(subject), self._get_declared(subject.setting)
        least = {name: declared[name] for name in ("requests", *dict(subject.setting.numbers))}
        renumber = partial(self._number, subject.runs.instance.declaration.model)
        return evolve(reporter, least=least | dict(reporter.least), renumber=renumber)


def _list_value_fields(cls: type[Any]) -> dict[tuple[type[Any], str], type[Any]]:
    """Return the type, `int` or `str`, of each field of a request that can hold a new value."""
    requests: Collection[type[Any]] = members(type_arguments(cls, Cluster)[C])
    return {
        (record, name): kind
        for record, name, kind in getattr(cls, SAMPLED, ())
        if record in requests
        and name != find_id_field(cls, record)
        and not all(name in field_names(other) for other in requests)
    }
