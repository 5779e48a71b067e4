"""A key-value store whose transactions compare, write and read several keys at one moment.

The operations of one key are those of `kv`, with versions.  A transaction is `txn`, and says what it does under four names, each of
which may be left out:

    {"if": [{"key": "a", "value": 1}, {"key": "b", "version": 3}, {"key": "c", "exists": false}],
     "put": {"a": 2}, "delete": ["b"], "get": ["c"]}

Its answer has in `get` the value and the version of each key that it read, before its writes.  If conditions do not hold, nothing is written,
and `failed` has their places, from 1 on.  All that it writes has one version, which is that of the answer.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from operator import is_
from typing import Any, ClassVar

from attrs import evolve, frozen

from checker.history.objects import NO, Apply, Pending, SequentialObject, State, Step
from checker.history.objects.registers import READS, VersionedKeyValue, denied
from checker.history.operations import Operation, Outcome, at_first, refused, same
from checker.history.versions import Since, Version, lowest, may_be
from checker.history.wording import text

FORM = '"value": {"if": [{"key": "a", "value": 1}], "put": {"a": 2}, "delete": ["b"], "get": ["c"]}'
NAMES = ("if", "put", "delete", "get")
Found = tuple[Any, int | None]
"""A value that was read, and its version."""


@frozen
class Answer:
    """What a transaction answered: the conditions that did not hold, and what it read."""

    failed: frozenset[int]
    found: Mapping[Hashable, Found]


@frozen
class Keys:
    """The keys of an operation: those that it writes, and those on which it depends."""

    written: frozenset[Hashable]
    seen: frozenset[Hashable]


class Store(SequentialObject):
    """All keys of a store together; a state has the value and the version of each."""

    name: ClassVar[str] = "store"
    operations: ClassVar[tuple[str, ...]] = ("get", "put", "cas", "delete", "txn")
    pending = Pending.LASTS

    def __init__(self, operations: Iterable[Operation], initial: Mapping[str, Any] | None = None) -> None:
        keys = {
            same(key): key
            for each in operations
            for key in (_keys_of(each, each.value) if each.f == "txn" else [each.key])
        }
        self.initial = initial
        self._places = {key: place for place, key in enumerate(keys)}
        objects = [VersionedKeyValue(at_first(initial or {}, key)) for key in keys.values()]
        self.start: State = tuple(each.start for each in objects)
        self._one = VersionedKeyValue()

    def step(self, operation: Operation) -> Step | None:
        """The steps for all of its keys, at one moment."""
        if operation.f != "txn":
            step = self._one.step(operation)
            if step is None:
                return None
            place, asked = self._places[same(operation.key)], []
            if operation.expects and not step.pure:
                asked = [Part(place, _has_version(operation.expects), asks=True)]
            return Step(_together([*asked, Part(place, step.apply, step.pure)], None), step.pure)
        answer = _answered(operation)
        steps = [*self._conditions(operation, answer), *self._reads(operation, answer)]
        writes = [] if answer and answer.failed else [*self._writes(operation)]
        if answer is None and not writes:
            return None
        name = operation.process, operation.called
        return Step(_together([*steps, *writes], name), pure=not writes)

    def _at(self, key: Any, operation: Operation, f: str, **fields: Any) -> Part:
        """One operation of a key, as a part of a transaction."""
        bare = evolve(operation, f=f, key=key, value=None, result=None, version=None)
        known = evolve(bare, **fields)
        step = self._one.step(known)
        assert step is not None, "it is known"
        return Part(self._places[same(key)], step.apply, step.pure)

    def _conditions(self, operation: Operation, answer: Answer | None) -> Iterator[Part]:
        certain = evolve(operation, outcome=Outcome.OK, returned=operation.called)
        for place, condition in enumerate(operation.value.get("if", ()), 1):
            key, holds = condition["key"], answer is None or place not in answer.failed
            if "value" in condition:
                wanted = condition["value"]
                yield (
                    self._at(key, certain, "get", result=wanted)
                    if holds
                    else self._at(key, certain, "cas", value=[wanted, None], result=False)
                )
                continue
            version = condition.get("version")
            if version and holds:
                yield Part(self._places[same(key)], _has_version(version), asks=True)
            elif version:
                yield self._at(key, certain, "put", value=True, expects=version, result=False)
            elif (version == 0 or condition.get("exists") is False) is holds:
                yield self._at(key, certain, "get")
            else:
                yield self._at(key, certain, "put", value=True, expects=0, result=False)

    def _reads(self, operation: Operation, answer: Answer | None) -> Iterator[Part]:
        for key in operation.value.get("get", ()) if answer else ():
            value, version = answer.found[same(key)]  # type: ignore[union-attr]
            yield self._at(key, operation, "get", result=value, version=version)

    def _writes(self, operation: Operation) -> Iterator[Part]:
        version = operation.version if operation.known else None
        for key, value in operation.value.get("put", {}).items():
            yield self._at(key, operation, "put", value=value, version=version)
        for key in operation.value.get("delete", ()):
            yield self._at(key, operation, "delete", version=version)

    def alike(self, operation: Operation) -> Any:
        """Two that do the same to the same keys."""
        return operation.f, same(operation.key), same(operation.value), operation.expects

    def overwrites(self, one: Operation, other: Operation) -> bool:
        """Whether the other one writes all keys that one wrote."""
        return keys_of(one).written <= keys_of(other).written

    def swaps(self, one: Operation, other: Operation) -> bool:
        """Whether the other one leaves alone what one writes and depends on."""
        first = keys_of(one)
        return not (first.written | first.seen) & keys_of(other).written

    def needs(self, operation: Operation) -> Hashable:
        """A compare-and-swap needs its key with the old value."""
        if operation.f != "cas" or denied(operation):
            return None
        return self._places[same(operation.key)], same(operation.value[0])

    def facts(self, state: State) -> Iterable[Hashable]:
        """Each key with its value."""
        return ((place, value) for place, (value, _) in enumerate(state))

    def related(self, one: Operation, other: Operation) -> bool:
        """Whether they have a key in common."""
        first, second = keys_of(one), keys_of(other)
        return bool((first.written | first.seen) & (second.written | second.seen))


def keys_of(operation: Operation) -> Keys:
    """The keys that an operation writes, if it takes effect, and those on which it depends."""
    if operation.f != "txn":
        own, nothing = frozenset({same(operation.key)}), frozenset[Hashable]()
        if operation.f in READS or denied(operation):
            return Keys(nothing, own)
        return Keys(own, own if operation.f == "cas" or operation.expects is not None else nothing)
    value = operation.value
    answer = _answered(operation)
    written = [] if answer and answer.failed else [*value.get("put", {}), *value.get("delete", ())]
    seen = [*(each["key"] for each in value.get("if", ())), *(value.get("get", ()) if answer else ())]
    return Keys(frozenset(map(same, written)), frozenset(map(same, seen)))


@frozen
class Part:
    """What an operation does to one key; `asks` if it leaves the value as it is."""

    place: int
    apply: Apply
    asks: bool


def _together(parts: Sequence[Part], name: Hashable) -> Apply:
    """Parts one after the other, of which each has to be possible.  What they write has one version, also if that is not known."""
    written = [part.place for part in parts if not part.asks]

    def apply(state: State) -> State:
        cells = list(state)
        for part in parts:
            old = cells[part.place]
            new = part.apply(old)
            if new is NO:
                return NO
            cells[part.place] = new
            if new is not old and not _learn(cells, old[1], new[1], asks=part.asks):
                return NO
        versions = [cells[place][1] for place in written]
        if len(versions) > 1 and all(isinstance(version, Since) for version in versions):
            shared = Since(max(map(lowest, versions)), shared=name)
            for place in written:
                cells[place] = cells[place][0], shared
        after = tuple(cells)
        return state if all(map(is_, after, state)) else after

    return apply


def _learn(cells: list[Any], old: Version, new: Version, *, asks: bool) -> bool:
    """Tell other keys what is now known of a version that they share; False if that cannot be."""
    if not isinstance(old, Since) or old.shared is None or old == new:
        return True
    if not asks:  # a later version
        if not isinstance(new, int):
            return True
        new = evolve(old, below=min(old.below, new))
        if lowest(new) >= new.below:
            return False
    for place, (value, version) in enumerate(cells):
        if version == old:
            cells[place] = value, new
    return True


def _has_version(version: int) -> Apply:
    """A key that exists, with this version."""

    def apply(state: State) -> State:
        value, there = state
        if value is None or not may_be(there, version):
            return NO
        return state if there == version else (value, version)

    return apply


def _keys_of(operation: Operation, value: Any) -> list[Any]:
    """All keys of a transaction; CallError if it is none."""

    def wrong(what: str) -> Exception:
        return refused(operation, what, "A transaction says what it does to which keys.", FORM)

    if not isinstance(value, dict) or not value or not set(value) <= set(NAMES):
        raise wrong(f"has the value {text(value)}")
    puts, conditions = value.get("put", {}), value.get("if", [])
    lists = [conditions, value.get("delete", []), value.get("get", [])]
    if not isinstance(puts, dict) or not all(isinstance(each, list | tuple) for each in lists):
        raise wrong("has a list where an object belongs, or an object where a list does")
    if None in puts.values():
        raise wrong("puts null, which stands for a key that is not there")
    for each in conditions:
        named = {*each} - {"key"} if isinstance(each, dict) and "key" in each else set()
        version, exists = (each.get("version", 0), each.get("exists", True)) if named else (0, True)
        if len(named) != 1 or not named <= {"value", "version", "exists"}:
            raise wrong(f"has the condition {text(each)}, which names no key, or no single fact")
        if type(version) is not int or version < 0 or type(exists) is not bool:
            raise wrong(f"has the condition {text(each)}")
    written = [*puts, *lists[1]]
    if len({*map(same, written)}) < len(written):
        raise wrong("writes a key twice")
    return [*(each["key"] for each in conditions), *written, *lists[2]]


def _answered(operation: Operation) -> Answer | None:
    """What a transaction answered; None if that is not known.  CallError if it is an answer to something else."""
    if not operation.known:
        return None
    given = operation.result if operation.result not in (None, True) else {}
    reads, conditions = operation.value.get("get", ()), operation.value.get("if", ())
    failed: Any
    found: Any
    failed, found = (
        (given.get("failed", []), given.get("get", {})) if isinstance(given, dict) else (None, None)
    )
    fits = (
        isinstance(failed, list | tuple)
        and isinstance(found, dict)
        and all(type(place) is int and 0 < place <= len(conditions) for place in failed)
        and {*found} == {*reads}
        and all(isinstance(each, list | tuple) and len(each) == 2 for each in found.values())
    )
    if not fits:
        raise refused(
            operation,
            f"answers {text(operation.result)}",
            "It has the places of the conditions that did not hold, and the value and version of each key that was read.",
            '"value": {"failed": [1], "get": {"c": ["x", 7]}}',
        )
    return Answer(frozenset(failed), {same(key): (value, version) for key, (value, version) in found.items()})
