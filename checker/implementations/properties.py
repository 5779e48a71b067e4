"""The properties that `quorate test` checks, and the history that they read.

Invariants read the views of all nodes. Step properties read one node's view before and after a step. The others
read only outputs. A violation of the last two sorts is stored in the history, so every check is a check of a state.
"""

from __future__ import annotations

import inspect
import traceback
from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import Enum, auto
from typing import Any

from attrs import evolve, frozen

from checker.frontend.marks import role_of
from checker.implementations import clients
from checker.implementations.families import select_views
from checker.implementations.interface import Applied, Event, Manifest, Raised, Reply, Request, thaw
from checker.implementations.table import Row, Start
from checker.lang.errors import CallError, suggestion
from checker.lang.introspection import signature
from checker.tables.system import Numbering

NO_EXCEPTION, APPLIED_AGREE, LINEARIZABLE = "no_exception", "applied_commands_agree", "linearizable"


class Source(Enum):
    """Where a property is defined."""

    LIBRARY = auto()
    USER = auto()
    OUTPUTS = auto()


@frozen
class Property:
    """A property. `method` is bound to the library's model or the user's object, and None for `Source.OUTPUTS`."""

    name: str
    doc: str
    source: Source
    method: Any = None
    is_step: bool = False


@frozen(cache_hash=True)
class Summary:
    """The part of a history that a check of a state reads."""

    family: Hashable
    violated: frozenset[str] = frozenset()


@frozen(cache_hash=True)
class History:
    """What properties remember of a trace."""

    summary: Summary
    applied: frozenset[Applied] = frozenset()
    calls: clients.Calls = ()


@frozen(cache_hash=True)
class Observation:
    """What properties see of one step. `views` holds the numbers of the views before and after, if they differ."""

    node: int
    views: tuple[int, int] | None
    request: Request | None
    outputs: tuple[Applied | Reply | Raised, ...]


class Monitor:
    """Evaluates the selected properties. Views, observations and histories are numbered, and results memoised."""

    def __init__(
        self,
        manifest: Manifest,
        nodes: int,
        owners: Iterable[object] = (),
        names: Sequence[str] = (),
        skipped: Sequence[str] = (),
    ) -> None:
        """`owners` are objects with `@always` methods. If `names` is empty, all properties but `skipped` are selected."""
        self.family = select_views(manifest.family, nodes)
        self.available = self._list_properties(manifest, owners)
        self.properties = _select(self.available, names, skipped)
        self._requested = frozenset(names)
        self._selected = {prop.name for prop in self.properties}
        self.checks_exceptions = NO_EXCEPTION in self._selected
        self._object = manifest.object if LINEARIZABLE in self._selected else None
        self._keeps_views = any(prop.source is Source.USER for prop in self.properties)
        self._invariants = [prop for prop in self.properties if prop.method and not prop.is_step]
        self._step_properties = [prop for prop in self.properties if prop.is_step]
        self.views: Numbering[tuple[Hashable, Any]] = (
            Numbering()
        )  # parsed, and whole if the user's code reads it
        self.observations: Numbering[Observation | None] = Numbering(None)
        self.histories = Numbering(History(Summary(self.family.begin_history())))
        self.summaries: Numbering[Summary] = Numbering()
        self._view_numbers: dict[Any, int] = {}
        self._records: dict[tuple[int, int], int] = {}
        self._violations: dict[tuple[int, ...], tuple[str, ...]] = {}
        self._has_view_changed = False

    def number_view(self, view: Any) -> int:
        """Return a number that is equal for views that no property can tell apart."""
        number = self._view_numbers.get(view)
        if number is None:
            number = self.views.number((self.family.parse(view), view if self._keeps_views else None))
            self._view_numbers[view] = number
        return number

    def parse(self, view: Any) -> Any:
        """Return a view as the family reads it."""
        return self.views.values[self.number_view(view)][0]

    def observe(self, node: int, event: Event | Start, views: tuple[Any, Any], row: Row) -> int:
        """Return the number of a step's observation, which is 0 if it cannot change any history."""
        before, after = map(self.number_view, views)
        request = event if self._object and isinstance(event, Request) else None
        if before == after and request is None and not row.outputs:
            return 0
        self._has_view_changed |= before != after
        return self.observations.number(
            Observation(node, None if before == after else (before, after), request, row.outputs)
        )

    def record(self, history: int, observation: int) -> int:
        """Return the history after an observation."""
        step = self.observations.values[observation]
        if step is None:
            return history
        if (history, observation) not in self._records:
            self._records[history, observation] = self.histories.number(
                self._extend(self.histories.values[history], step)
            )
        return self._records[history, observation]

    def summarise(self, history: int) -> int:
        """Return the number of a history's summary."""
        return self.summaries.number(self.histories.values[history].summary)

    def find_violations(self, key: tuple[int, ...]) -> tuple[str, ...]:
        """Return the violated properties. `key` holds the number of each node's view, and then that of a summary."""
        names = self._violations.get(key)
        if names is None:
            summary = self.summaries.values[key[-1]]
            arguments = self.build_arguments(key[:-1], summary)
            failed = {prop.name for prop in self._invariants if not _evaluate(prop, arguments[prop.source])}
            failed |= summary.violated
            names = self._violations[key] = tuple(
                prop.name for prop in self.properties if prop.name in failed
            )
        return names

    def build_arguments(self, views: Sequence[int], summary: Summary) -> dict[Source, tuple[Any, ...]]:
        """Return the arguments of the library's invariants and of the user's."""
        pairs = [self.views.values[number] for number in views]
        return {
            Source.LIBRARY: (
                self.family.project(dict(enumerate(parsed for parsed, _ in pairs)), summary.family),
            ),
            Source.USER: ([thaw(view) for _, view in pairs],),
        }

    def build_step_arguments(
        self, node: int, views: Sequence[int], summary: Summary
    ) -> dict[Source, tuple[Any, ...]]:
        """Return the arguments of step properties, given one node's views before and after."""
        pairs = [self.views.values[number] for number in views]
        return {
            Source.LIBRARY: tuple(self.family.project({node: parsed}, summary.family) for parsed, _ in pairs),
            Source.USER: tuple(thaw(view) for _, view in pairs),
        }

    def explain_vacuity(self, prop: Property) -> str | None:
        """Return why nothing so far could have violated a property, or None if something could."""
        histories = self.histories.values
        if prop.source is Source.LIBRARY:
            views = (parsed for parsed, _ in self.views.values)
            return self.family.explain_vacuity(
                prop.name, views, [history.summary.family for history in histories]
            )
        if prop.source is Source.USER and not self._has_view_changed:
            return "no view ever changed"
        if prop.name == APPLIED_AGREE and not any(history.applied for history in histories):
            return "no command was applied"
        if prop.name == LINEARIZABLE and not any(
            clients.has_informative_reply(each.calls) for each in histories
        ):
            return "no read returned a written value"
        return None

    def list_applicable(self) -> list[Property]:
        """Return the properties to report. An adapter need not report applied commands, if it offers something else."""
        is_optional = APPLIED_AGREE not in self._requested and self._selected - {APPLIED_AGREE, NO_EXCEPTION}
        if not is_optional or any(history.applied for history in self.histories.values):
            return self.properties
        return [prop for prop in self.properties if prop.name != APPLIED_AGREE]

    def _extend(self, history: History, step: Observation) -> History:
        family, applied, calls = history.summary.family, history.applied, history.calls
        violated = set(history.summary.violated)
        if step.views is not None:
            before, after = (self.views.values[number][0] for number in step.views)
            family = self.family.remember(family, step.node, before, after)
            arguments = self.build_step_arguments(step.node, step.views, history.summary)
            violated.update(
                prop.name for prop in self._step_properties if not _evaluate(prop, arguments[prop.source])
            )
        if step.request is not None:
            calls = clients.record_request(calls, step.request)
        for output in step.outputs:
            if isinstance(output, Raised):
                violated.add(NO_EXCEPTION)
            elif isinstance(output, Reply) and self._object:
                calls = clients.record_reply(calls, output)
            elif isinstance(output, Applied) and APPLIED_AGREE in self._selected:
                applied |= {output}
        if len({each.index for each in applied}) < len(applied):
            violated.add(APPLIED_AGREE)
        if self._object and calls != history.calls and not clients.is_linearizable(calls, self._object):
            violated.add(LINEARIZABLE)
        return evolve(history, summary=Summary(family, frozenset(violated)), applied=applied, calls=calls)

    def _list_properties(self, manifest: Manifest, owners: Iterable[object]) -> list[Property]:
        properties = [_read_method(self.family.spec, name, Source.LIBRARY) for name in self.family.properties]
        properties = [evolve(prop, doc=self.family.docs.get(prop.name, prop.doc)) for prop in properties]
        for owner in owners:
            _reject_other_properties(type(owner))
            properties += [_read_method(owner, name, Source.USER) for name in list_invariants(type(owner))]
        properties.append(
            Property(APPLIED_AGREE, "No two nodes apply different commands at one index.", Source.OUTPUTS)
        )
        if manifest.object is not None:
            doc = f"The replies to clients are those of a single {manifest.object}."
            properties.append(Property(LINEARIZABLE, doc, Source.OUTPUTS))
        return [*properties, Property(NO_EXCEPTION, "No node raises an exception or panics.", Source.OUTPUTS)]


def list_invariants(cls: type) -> list[str]:
    """Return the names of a class's `@always` methods."""
    names = dict.fromkeys(
        name for base in reversed(cls.__mro__) for name, value in vars(base).items() if _is_invariant(value)
    )
    return [name for name in names if getattr(cls, name) is not None]


def _is_invariant(value: Any) -> bool:
    role = role_of(value) if callable(value) else None
    return role is not None and role.kind == "always"


def _reject_other_properties(cls: type) -> None:
    """Raise CallError for a property that the search would ignore."""
    for name, value in inspect.getmembers_static(cls, callable):
        role = role_of(value)
        if role is not None and role.kind in ("sometimes", "temporal", "at_end"):
            raise CallError(
                "test/property",
                f"`quorate test` cannot check `{name}`, which is marked `@{role.kind}`",
                instead="Write it as an `@always` property, or remove it.",
            )


def _read_method(owner: object, name: str, source: Source) -> Property:
    method: Callable[..., Any] = getattr(owner, name)
    count = len(signature(method).parameters)
    if count not in (1, 2):
        raise CallError(
            "test/property",
            f"the property `{name}` has {count} parameters after `self`",
            instead="Take `views`, the list of all nodes' views, or `before, after`, one node's views around a step.",
        )
    doc = " ".join((inspect.getdoc(method) or "").partition("\n\n")[0].split())
    return Property(name, doc, source, method, is_step=count == 2)


def _select(properties: list[Property], names: Sequence[str], skipped: Sequence[str]) -> list[Property]:
    known = [prop.name for prop in properties]
    for name in known:
        if known.count(name) > 1:
            raise CallError("test/property", f"two properties are called `{name}`", instead="Rename yours.")
    for name in (*names, *skipped):
        if name not in known:
            raise CallError(
                "test/property", f"the adapter has no property `{name}`", instead=suggestion(name, known)
            )
        if name in names and name in skipped:
            raise CallError(
                "test/property", f"`{name}` is both selected and skipped", instead="Name it only once."
            )
    selected = {*(names or known), NO_EXCEPTION} - {*skipped}
    if not selected:
        raise CallError("test/property", "every property is skipped", instead="Leave one to check.")
    return [prop for prop in properties if prop.name in selected]


def _evaluate(prop: Property, arguments: tuple[Any, ...]) -> bool:
    try:
        holds = prop.method(*arguments)
    except Exception as error:
        if prop.source is Source.LIBRARY:
            raise
        frame = traceback.extract_tb(error.__traceback__)[-1]
        raise CallError(
            "test/property",
            f"the property `{prop.name}` raised {error!r} at {frame.filename}:{frame.lineno}",
            why=f"It was given {', '.join(map(repr, arguments)):.400}.",
            instead="Return True or False for every view.",
        ) from error
    if not isinstance(holds, bool):
        raise CallError(
            "test/property",
            f"the property `{prop.name}` returned {holds!r:.60}",
            instead="Return True or False.",
        )
    return holds
