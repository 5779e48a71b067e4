"""Converts annotations to finite types, under the constants of one model.

`hints` evaluates an annotation, and `Resolver.resolve` interprets the result. What an annotation of a stored
value leaves open comes from `checker.lang.guesses`. An annotation without a finite meaning raises an error
with its source location and a suggested fix.
"""

import inspect
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Mapping
from enum import Enum, Flag
from functools import partial
from typing import (
    Annotated,
    Any,
    ClassVar,
    Literal,
    Never,
    Protocol,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
    is_typeddict,
)

import attrs
from attrs import evolve, frozen

from checker.lang import source
from checker.lang.arithmetic import evaluate_bound, select_branch
from checker.lang.bounds import (
    EXTRA_IDS,
    SAMPLE_CONSTANTS,
    SMALLEST_INT,
    Between,
    Capacity,
    MaxCount,
    MaxLen,
    NamesRequest,
    choose_sample_strings,
)
from checker.lang.errors import MANUAL, Errors, Location, SpecError, plural
from checker.lang.extensions import RecordSubstitutions
from checker.lang.freezing import describe
from checker.lang.guesses import ITEM, ORDER, VALUE, Guesses, Observed, Outgrown
from checker.lang.hints import Place, field_hint, memoize, substitute, type_arguments_of
from checker.lang.introspection import is_plain_class, own_annotations
from checker.lang.plain import (
    Absent,
    field_names,
    is_guessed,
    is_mutable,
    is_plain,
    is_text,
    options_of,
    record_class,
    text_class,
)
from checker.lang.records import is_frozen
from checker.lang.shared import Each, default_of
from checker.lang.type_parts import all_parts
from checker.lang.types import (
    MAX_STRINGS,
    NOTHING,
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    Guess,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.values import Bag, Map, Sort, frozendict

MAX_UNLIMITED_SET = 1024
"""A `set` whose item type has more values than this gets a guessed capacity."""

MAX_KEYS = 65_536
"""Maximum number of possible keys of a dict. A frozen dict has a slot for each."""


@frozen
class _Use:
    """How an annotation is used.

    `seen` summarises the values that it has held; without it nothing may be guessed. Unless `bounded`,
    integers and collections need no bounds. `default` returns the default value of the field, and `inferred` is
    true if the annotation is the class of an observed value.
    """

    place: Place
    seen: Observed | None
    bounded: bool
    is_key: bool = False
    inferred: bool = False
    sampled: bool = False  # in a field of a request, which takes a few values if it has no bounds
    default: Callable[[], Any] = lambda: None

    @property
    def enumerated(self) -> bool:
        """True if something ranges over all values of the type."""
        return self.bounded and self.seen is None

    def part(self, name: str | int, **changes: Any) -> _Use:
        """Return the use of a part of the annotation."""
        seen = None if self.seen is None else self.seen.part(name)
        return evolve(self, **{"seen": seen, "default": lambda: None, **changes})


class Resolver:
    """Turns annotations into finite types under the constants of one model.

    Without `guesses`, every type needs explicit bounds. `infers` tells whether any type came from `Any`.
    """

    read_default: ClassVar[Callable[[type[Any], str], Any]] = default_of
    """The front end, which this package cannot import, replaces it by one that confines default factories."""

    def __init__(
        self,
        model_name: str,
        constants: Mapping[str, Any],
        sizes: Mapping[type[Sort], int],
        meanings: RecordSubstitutions | None = None,
        guesses: Guesses | None = None,
    ):
        self.guesses = guesses
        self.infers = False
        self._meanings = meanings or RecordSubstitutions(object)
        self._model = model_name
        self._constants = constants
        self._sizes = sizes
        self._records: dict[tuple[Any, ...], RecordType] = {}
        self._open: list[Any] = []
        self._errors: list[SpecError] = []
        self._resolved: list[tuple[Any, _Use, FiniteType]] = []
        self._dicts: list[tuple[MapType, Observed | None]] = []
        self._version = -1 if guesses is None else guesses.version

    def resolve(
        self,
        hint: Any,
        place: Place,
        *,
        bounded: bool = True,
        seen: Observed | None = None,
        errors: Errors | None = None,
    ) -> FiniteType:
        """Return the finite type of an annotation. With `bounded=False`, integers, sequences and bags may be
        unbounded.

        `seen` supplies the guesses for a value that is stored. A bounded type without it can be enumerated, so
        no part of it is guessed. Raises SpecError with every mistake; given `errors`, adds them there instead,
        and returns NOTHING for each faulty part.
        """
        use = _Use(place, seen, bounded)
        self._errors = []
        kind = self._or_nothing(hint, use)
        if seen is not None:
            self._resolved.append((hint, use, kind))
        if errors is None:
            Errors(self._errors).raise_all()
        else:
            for error in self._errors:
                errors.add(error)
        return kind

    def is_current(self) -> bool:
        """True if the stored types that this resolver has returned still follow from the guesses."""
        if self.guesses is None or self._version == self.guesses.version:
            return True
        fresh = Resolver(self._model, self._constants, self._sizes, self._meanings, self.guesses)
        for hint, use, kind in self._resolved:
            if fresh.resolve(hint, use.place, bounded=use.bounded, seen=use.seen) != kind:
                return False
        self._version = self.guesses.version
        return True

    def widen(self, value: Any, seen: Observed, frontier: Any, *, given: bool = False) -> None:
        """Learn from a Python value that does not fit its type. Raises Outgrown if a guess was the reason.

        `frontier` is the Python state from which to look for more such values.
        """
        assert self.guesses is not None
        self.guesses.observe(value, seen, given=given)
        if not self.is_current():
            self.guesses.needs_probe, self.guesses.frontier = True, frontier
            raise Outgrown(self.guesses)

    def keep_order(self, kind: FiniteType) -> None:
        """Store the order of the dicts of a type from now on. Raises Outgrown, unless that is impossible."""
        for other, seen in self._dicts:
            if other is kind and seen is not None and self.guesses is not None:
                seen.part(ORDER)
                self.guesses.version += 1
                raise Outgrown(self.guesses)

    def _or_nothing(self, hint: Any, use: _Use) -> FiniteType:
        try:
            return self._resolve(hint, use)
        except SpecError as error:
            self._errors.append(error)
            return NOTHING

    def _resolve(self, hint: Any, use: _Use) -> FiniteType:
        marks: tuple[Any, ...] = ()
        while get_origin(hint) is Annotated:
            marks = (*hint.__metadata__, *marks)
            hint = hint.__origin__
        origin = get_origin(hint) or hint
        _check_bounds_apply(marks, origin, use.place)
        if origin is bool:
            return BoolType()
        if origin is int:
            return self._int(marks, use)
        if origin is str:
            return self._text(use)
        if hint is None or hint is type(None):
            return NoneType()
        if hint is Never:
            return NOTHING
        if origin is Literal:
            return self._literal(get_args(hint), use)
        if origin is Union:
            return self._union([self._resolve(option, use) for option in get_args(hint)], use)
        if origin is tuple:
            return self._tuple(hint, marks, use)
        if origin is list:
            return self._sequence(self._arguments(hint, 1, "list[Entry]", use)[0], marks, use, mutable=True)
        if origin in (set, frozenset):
            return self._set(hint, marks, use)
        if origin is Bag:
            return self._bag(hint, marks, use)
        if origin is Map:
            key, value = self._arguments(hint, 2, "Map[Node, int]", use)
            key_type = self._member(key, _Use(use.place, seen=None, bounded=True))
            return MapType(key_type, self._resolve(value, use.part(VALUE)))
        if origin in (dict, frozendict):
            return self._dict(hint, use)
        return self._class(hint, origin, use)

    def _class(self, hint: Any, origin: Any, use: _Use) -> FiniteType:
        if not isinstance(origin, type):
            raise self._unsupported_error(hint, use)
        if issubclass(origin, Enum) and not issubclass(origin, Flag):
            return EnumType(origin)
        if issubclass(origin, Sort):
            return self._sort(origin, use.place)
        is_interface = is_plain_class(origin) and (Protocol in origin.__bases__ or inspect.isabstract(origin))
        if origin in (Any, object) or is_interface:
            return self._infer(hint, use)
        if attrs.has(origin) or is_plain_class(origin) or issubclass(origin, BaseException):
            return self._record(hint, use)
        raise self._unsupported_error(hint, use)

    def _infer(self, hint: Any, use: _Use) -> FiniteType:
        """Return the union of the types of the values that were observed."""
        if use.seen is None or hint in use.seen.classes:
            raise self._unsupported_error(hint, use)
        self.infers = True
        classes, use = use.seen.classes, evolve(use, inferred=True)
        options = []
        for cls in sorted(classes, key=lambda cls: (cls.__qualname__, cls.__module__)):
            parameters = getattr(cls, "__parameters__", ())
            is_generic = parameters and cls is not Map
            option = cast(Any, cls)[(Any,) * len(parameters)] if is_generic else cls
            options.append(self._resolve(option, use))
        return self._union(options, use) if options else UnionType((), Guess.OPEN)

    def _sort(self, sort: type[Sort], place: Place) -> SortType:
        if sort not in self._sizes:
            name = sort.__name__
            raise SpecError(
                "sort/no-size",
                f"{place.what} uses the sort `{name}`, and `{self._model}` does not declare its size",
                why="A model has a fixed number of members of each sort.",
                instead=f"Add a constant to `{self._model}`: {plural(name.lower())}: Size[{name}] = 3",
                at=place.where(),
            )
        return SortType(sort, self._sizes[sort])

    def _int(self, marks: tuple[Any, ...], use: _Use) -> IntType:
        place = use.place
        bounds = [mark for mark in marks if isinstance(mark, Between)]
        is_open = NamesRequest() in marks and all(mark.low == mark.high for mark in bounds)
        if use.sampled and use.enumerated and not bounds:  # a node may store or send larger numbers
            smallest = self._constants[SMALLEST_INT]
            bounds = [
                Between(max(smallest, 0) if NamesRequest() in marks else smallest, SAMPLE_CONSTANTS[int])
            ]
        if bounds:
            low = max(evaluate_bound(mark.low, self._constants, place) for mark in bounds)
            high = min(evaluate_bound(mark.high, self._constants, place) for mark in bounds)
            if low > high:
                raise SpecError(
                    "bound/empty",
                    f"{place.what} lies between {low} and {high}, where there is no integer",
                    why="A field without a possible value makes every state impossible.",
                    instead="Swap the bounds, or widen them.",
                    at=place.where(),
                )
            if is_open and all(mark.low == mark.high for mark in bounds):
                high += self._constants.get(EXTRA_IDS, 0)
            if is_open and self._meanings.needs_ids and self._needs_more_ids(low, high):
                # The bound names the constant, so that a proof for any number of requests covers all ids.
                high = low + self._constants["requests"] - 1
                bounds = [Between(low, f"requests + {low - 1}" if low > 0 else f"requests - {1 - low}")]
            return IntType(low, high, _bounds_text(bounds))
        if not use.bounded:
            return IntType(None, None)
        if use.seen is None or self.guesses is None:
            instead = (
                'Write Annotated[int, Between(0, 5)]; a bound may name a constant: Between(0, "max_ballot").'
            )
            raise _unbounded_error("type/unbounded-int", "an `int` without bounds", instead, use)
        return self.guesses.integers(use.seen, is_key=use.is_key)

    def _needs_more_ids(self, low: int, high: int) -> bool:
        requests: int = self._constants["requests"]
        return requests > high - low + 1 or requests == high - low + 1 == 1

    def _text(self, use: _Use) -> EnumType:
        rewrite = self.guesses.rewrite_strings if self.guesses else set
        count = self._constants.get(SAMPLE_CONSTANTS[str], 0) if self._meanings.sampled else 0
        letters = choose_sample_strings(self._meanings.strings, count)
        if use.sampled and use.enumerated:
            return EnumType(text_class(rewrite({*letters, *self._meanings.strings})))
        if use.seen is None:
            raise _unbounded_error(
                "type/unbounded-str", "a `str`", 'List the strings: Literal["a", "b"].', use
            )
        strings = use.seen.strings
        if not strings.isdisjoint(letters):  # it holds what clients send, and each new one costs a restart
            strings = strings | {*letters}
        guess = Guess.OPEN if len(strings) < MAX_STRINGS else Guess.CAPPED
        return EnumType(text_class(rewrite(strings) or [""]), guess)

    def _literal(self, values: tuple[Any, ...], use: _Use) -> FiniteType:
        options: list[FiniteType] = []
        for cls in dict.fromkeys(map(type, values)):
            same: list[Any] = [value for value in values if type(value) is cls]
            if cls is str:
                options.append(EnumType(text_class(same)))
            else:
                options.append(IntType(min(same), max(same)) if cls is int else self._resolve(cls, use))
        kind = self._union(options, use)
        if use.enumerated and kind.count() > len(values):
            listed = ", ".join(map(repr, values))
            raise SpecError(
                "type/literal-gaps",
                f"{use.place.what} ranges over Literal[{listed}], which is only a part of `{kind}`",
                why="It would take the other values too.",
                instead=f"Let it range over a collection: = one_of(lambda self, s: [{listed}]).",
                at=use.place.where(),
            )
        return kind

    def _tuple(self, hint: Any, marks: tuple[Any, ...], use: _Use) -> FiniteType:
        items = get_args(hint)
        if hint is tuple and use.seen is not None:
            sizes = use.seen.sizes
            items = (Any,) * min(sizes) if use.inferred and len(sizes) == 1 else (Any, ...)
        if len(items) == 2 and items[1] is Ellipsis:
            return self._sequence(items[0], marks, use, mutable=False)
        _check_bounds_apply(marks, None, use.place)
        if items == ((),):
            items = ()
        return TupleType(
            tuple(self._resolve(item, use.part(position)) for position, item in enumerate(items))
        )

    def _sequence(self, item: Any, marks: tuple[Any, ...], use: _Use, *, mutable: bool) -> SeqType:
        limit, text = self._limit(MaxLen, marks, use.place)
        guess = Guess.NONE
        if limit is None and use.bounded:
            if use.seen is None or self.guesses is None:
                example = "list[Entry]" if mutable else "tuple[Entry, ...]"
                instead = f'Write Annotated[{example}, MaxLen(4)]; the length may name a constant: MaxLen("max_log").'
                raise _unbounded_error(
                    "type/unbounded-sequence", "a sequence without a maximum length", instead, use
                )
            limit, guess = self.guesses.size(use.seen)
        return SeqType(self._resolve(item, use.part(ITEM)), limit, text, mutable, guess)

    def _set(self, hint: Any, marks: tuple[Any, ...], use: _Use) -> SetType:
        mutable = (get_origin(hint) or hint) is set
        (item_hint,) = self._arguments(hint, 1, "set[Node]" if mutable else "frozenset[Node]", use)
        limit, text = self._limit(Capacity, marks, use.place)
        item, guess = self._member(item_hint, use.part(ITEM)), Guess.NONE
        is_large = use.bounded and (is_guessed(item) or (mutable and item.count() > MAX_UNLIMITED_SET))
        if limit is None and is_large and use.seen is not None and self.guesses is not None:
            limit, guess = self.guesses.size(use.seen)
        return SetType(item, limit, text, mutable, guess)

    def _bag(self, hint: Any, marks: tuple[Any, ...], use: _Use) -> BagType:
        (item,) = self._arguments(hint, 1, "Bag[Message]", use)
        capacity, text = self._limit(Capacity, marks, use.place)
        max_count, count_text = self._limit(MaxCount, marks, use.place)
        guess = Guess.NONE
        if capacity is None and max_count is None and use.bounded:
            if use.seen is None or self.guesses is None:
                instead = (
                    "Write Annotated[Bag[Message], Capacity(4)] to limit the total size, or "
                    "MaxCount(2) to limit the copies of each member."
                )
                raise _unbounded_error("type/unbounded-bag", "a bag without a bound", instead, use)
            capacity, guess = self.guesses.size(use.seen)
        return BagType(self._member(item, use.part(ITEM)), capacity, max_count, text or count_text, guess)

    def _dict(self, hint: Any, use: _Use) -> MapType | SeqType:
        cls = get_origin(hint) or hint
        key_hint, value_hint = self._arguments(hint, 2, f"{cls.__name__}[Node, int]", use)
        if isinstance(default := use.default(), Each):
            place = Place(f"the key of {use.place.what}", use.place.where)
            key = self._member(key_hint, _Use(place, seen=None, bounded=True))
            value = present = self._resolve(value_hint, use.part(VALUE, default=lambda: default.value))
        else:
            key = self._member(key_hint, use.part(ITEM, bounded=True, is_key=True))
            options = options_of(present := self._resolve(value_hint, use.part(VALUE, is_key=False)))
            value = UnionType((*options, EnumType(Absent))) if options else EnumType(Absent)
        if key.count() > MAX_KEYS:
            raise SpecError(
                "type/too-many-keys",
                f"{use.place.what} is a dict with more than {MAX_KEYS:,} possible keys",
                why="Every state has a slot for each value of the key's type.",
                instead="Give the key tighter bounds, or store a set of (key, value) pairs.",
                at=use.place.where(),
            )
        if use.seen is not None and use.seen.is_ordered:
            return SeqType(
                TupleType((key, present)),
                key.count(),
                mutable=True,
                is_dict=True,
                is_frozendict=cls is frozendict,
            )
        self._dicts.append(
            (kind := MapType(key, value, mutable=True, is_frozendict=cls is frozendict), use.seen)
        )
        return kind

    def _member(self, hint: Any, use: _Use) -> FiniteType:
        """Resolve the type of a key, or of the members of a set or bag."""
        kind = self._resolve(hint, use)
        for part in all_parts(kind):
            if isinstance(part, RecordType) and is_mutable(part):
                raise SpecError(
                    "type/mutable-record",
                    f"{use.place.what} has the mutable class `{part}` among its keys or members",
                    why="A key, a member of a set and a message in flight must not change.",
                    instead=f"Write @dataclass(frozen=True) above class {part}, or keep the objects in a list.",
                    at=use.place.where(),
                )
        return kind

    def _union(self, options: list[FiniteType], use: _Use) -> FiniteType:
        flat = [option for kind in options for option in options_of(kind)]
        texts = [kind for kind in flat if isinstance(kind, EnumType) and is_text(kind)]
        if len(texts) > 1:
            strings = (member.value for kind in texts for member in kind.cls)
            guess = next((kind.guess for kind in texts if kind.guess is not Guess.NONE), Guess.NONE)
            flat = [EnumType(text_class(strings), guess), *(kind for kind in flat if not is_text(kind))]
        by_shape: dict[Any, FiniteType] = {}
        for kind in flat:
            other = by_shape.setdefault(shape_of(kind), kind)
            if other != kind or is_mutable(other) != is_mutable(kind) or is_plain(other) != is_plain(kind):
                first, second = (
                    describe(part) if use.inferred or other == kind else part for part in (other, kind)
                )
                instead = (
                    "Convert one to the other." if use.inferred else "Wrap each in a separate frozen record."
                )
                if {type(other), type(kind)} == {BoolType, IntType}:  # True == 1
                    instead = _INSTEAD_OF_BOOL_OR_INT
                raise SpecError(
                    "type/ambiguous-union",
                    f"{use.place.what} {'holds both' if use.inferred else 'is a union of'} `{first}` and "
                    f"`{second}`, whose values cannot be told apart",
                    why="The Python type of a value must determine which member of the union it belongs to.",
                    instead=instead,
                    at=use.place.where(),
                )
        unique = tuple(by_shape.values())
        guess = Guess.OPEN if not unique and is_guessed(*options) else Guess.NONE
        return unique[0] if len(unique) == 1 else UnionType(unique, guess)

    def _record(self, record: Any, use: _Use) -> RecordType:
        cls = get_origin(record) or record
        key = (cls, get_args(record), use.enumerated)
        if key in self._records:
            return self._records[key]
        if key in self._open:
            raise SpecError(
                "type/recursive",
                f"the record `{cls.__name__}` contains itself",
                why="Its values would be unbounded in size.",
                instead="Flatten it: a sequence with a maximum length, or a Map from identities.",
                at=source.at_class(cls),
            )
        if attrs.has(cls):
            require_frozen(cls)
        self._open.append(key)
        known_errors = len(self._errors)
        fields = []
        for name in field_names(cls):
            try:
                fields.append((name, self._field(record, name, use)))
            except SpecError as error:
                if error.problem.code.startswith("type/unbounded") and use.enumerated:
                    error.add(f"All of its values are needed for {use.place.what}.")
                self._errors.append(error)
                fields.append((name, NOTHING))
        self._open.pop()
        record_type = RecordType(record_class(cls), tuple(fields))
        if len(self._errors) == known_errors:
            self._records[key] = record_type
        return record_type

    def _field(self, record: Any, name: str, use: _Use) -> FiniteType:
        cls = get_origin(record) or record
        is_local = source.is_generated(getattr(sys.modules.get(cls.__module__), "__file__", ""))
        is_local = is_local and attrs.has(cls)  # the frame of a waiting process
        what = (
            "a variable that is kept across this await" if is_local else f"field `{name}` of `{cls.__name__}`"
        )
        place = Place(what, partial(_at_field, cls, name))
        owner = _find_owner(cls, name)
        if owner is None and attrs.has(cls):
            raise SpecError(
                "type/no-annotation",
                f"{place.what} has no type",
                why="Every field needs a type, so that the search knows its possible values.",
                instead=f"Write {name}: bool, or whichever type it has.",
                at=source.at_class(cls),
            )
        hint = Any
        if owner is not None:
            substitutions = {**self._meanings.for_record(owner), **type_arguments_of(record, owner)}
            hint = substitute(field_hint(owner, name), substitutions)
        seen = None if use.enumerated or self.guesses is None else self.guesses.at(cls, name)
        default, is_sampled = partial(Resolver.read_default, cls, name), (cls, name) in self._meanings.sampled
        return self._resolve(hint, _Use(place, seen, bounded=True, sampled=is_sampled, default=default))

    def _limit(self, kind: type[Any], marks: tuple[Any, ...], place: Place) -> tuple[int | None, str]:
        limits: dict[int | str, int] = {}
        for mark in marks:
            if isinstance(mark, kind):
                value = evaluate_bound(mark.limit, self._constants, place)
                if value < 0:
                    raise SpecError(
                        "bound/negative",
                        f"{place.what} holds at most {value}: {kind.__name__}({mark.limit!r})",
                        why="A size limit cannot be negative.",
                        instead="Write a limit of 0 or more; you can use max(0, ...) in the expression.",
                        at=place.where(),
                    )
                limits[select_branch(mark.limit, self._constants)] = value
        text = ", ".join(map(str, limits)) if any(isinstance(limit, str) for limit in limits) else ""
        return min(limits.values(), default=None), f"min({text})" if text and len(limits) > 1 else text

    def _arguments(self, hint: Any, number: int, example: str, use: _Use) -> tuple[Any, ...]:
        arguments = get_args(hint)
        if not arguments and use.seen is not None and (use.inferred or hint is not Map):
            return (Any,) * number
        if len(arguments) != number:
            raise SpecError(
                "type/no-arguments",
                f"{use.place.what} is a bare `{getattr(hint, '__name__', hint)}`",
                why="Its element type is missing.",
                instead=f"Add the element type, as in {example}.",
                at=use.place.where(),
            )
        return arguments

    def _unsupported_error(self, hint: Any, use: _Use) -> SpecError:
        name = getattr(hint, "__name__", None) or str(hint)
        advice = _INSTEAD_OF_TYPE.get(get_origin(hint) or hint)
        if isinstance(hint, _BOUNDS):
            advice = f"Write Annotated[int, {hint}]: the type first, then its bounds."
        elif is_typeddict(get_origin(hint) or hint):
            advice = f'`{name}` is a TypedDict. Make it a dataclass, and write row.key for row["key"].'
        elif isinstance(hint, TypeVar):
            advice = f"Pass a type argument for `{name}` where the class is used: Box[bool], not Box alone."
        elif (
            advice is None
            and getattr(hint, "__module__", "") in ("collections.abc", "typing")
            and get_args(hint)
        ):
            advice = f"Name the class itself, such as list, set or dict. {_SEE_TYPES}"
        elif advice is None and isinstance(hint, type) and hint is not Any:
            advice = "Store its data in a dataclass, or write an Enum or a Sort."
        return SpecError(
            "type/unsupported",
            f"{use.place.what} {'holds a value of' if use.inferred else 'has'} the type `{name}`, which specs do "
            "not support",
            why="Values are bool, int, str, None, Enum, Sort, tuples, lists, sets, dicts, Map, Bag, and your own "
            "classes with such fields.",
            instead=advice or _SEE_TYPES,
            at=use.place.where(),
        )


_SEE_TYPES = f'See {MANUAL}/language.md, "Values and types".'

_INSTEAD_OF_TYPE: dict[Any, str] = {
    float: "Write int, and count in an integer unit of your choice, such as ticks.",
    bytes: "Write str, or a Sort where only equality matters.",
    bytearray: "Write list[int].",
    deque: "Write list[Item], with pop(0) for popleft().",
    defaultdict: "Write dict[Key, Value] = each(default), or use get and setdefault on a dict.",
    Counter: "Write dict[Key, int], and count with d[key] = d.get(key, 0) + 1.",
    **dict.fromkeys(
        (Callable, types.FunctionType, types.MethodType, types.BuiltinFunctionType, partial),
        "A function cannot be stored in the state, or kept across an await. Store its key, and keep the table in a "
        'global, HANDLERS[key](...), or build it at the call: {"put": self.put, "get": self.get}[key](...).',
    ),
    OrderedDict: "Write list[tuple[Key, Value]]; the order of a dict is not part of the state.",
}

_INSTEAD_OF_BOOL_OR_INT = (
    'Write 0 and 1 for False and True, as in {"paid": 0, "amount": 3}. Or, for a dict that is a row, declare '
    "class Row(NamedTuple) with the fields paid: bool and amount: int, and write Row(paid=False, amount=3)."
)


@memoize
def _find_owner(cls: type[Any], name: str) -> type[Any] | None:
    """Return the class that annotates a field."""
    return next((base for base in cls.__mro__ if name in own_annotations(base)), None)


def _at_field(cls: type[Any], name: str) -> Location | None:
    return source.at_field(cls, name) or source.at_class(cls)


def _unbounded_error(code: str, what: str, instead: str, use: _Use) -> SpecError:
    return SpecError(
        code,
        f"{use.place.what} is {what}",
        why="The search tries each of its values, and guessing them could leave behaviours out.",
        instead=f"{instead} A parameter can also range over a collection: = one_of(lambda self, s: s.items).",
        at=use.place.where(),
    )


def _bounds_text(marks: list[Between]) -> str:
    """Return an integer's bounds as source text, or "" if they are all literals.

    If one bound mentions a constant, all are included, because proofs for any size need them.
    """
    if all(isinstance(mark.low, int) and isinstance(mark.high, int) for mark in marks):
        return ""
    return ", ".join(f"{mark.low} .. {mark.high}" for mark in marks)


_BOUNDS = (Between, MaxLen, Capacity, MaxCount)
_ALLOWED_BOUNDS: dict[Any, tuple[type[Any], ...]] = {
    int: (Between,),
    tuple: (MaxLen,),
    list: (MaxLen,),
    frozenset: (Capacity,),
    set: (Capacity,),
    Bag: (Capacity, MaxCount),
}


def _check_bounds_apply(marks: tuple[Any, ...], origin: Any, place: Place) -> None:
    """Raise SpecError for a bound that does not apply to the annotated type, since it would be ignored."""
    for mark in marks:
        kind = type(mark)
        misplaced = kind in _BOUNDS and kind not in _ALLOWED_BOUNDS.get(origin, ())
        if misplaced or mark in _BOUNDS or isinstance(mark, int | range):
            raise SpecError(
                "bound/misplaced",
                f"{place.what} has {kind.__name__ if misplaced else getattr(mark, '__name__', mark)}, which does not apply to its type",
                why="The bound would be silently ignored.",
                instead="Between(0, 5) is for int, MaxLen(4) for sequences, Capacity(4) for sets and bags, "
                "MaxCount(2) for bags.",
                at=place.where(),
            )


def shape_of(kind: FiniteType) -> Any:
    """Return a key that distinguishes a type from the other members of a union at run time.

    Types whose values can compare equal share a key: True == 1, and a member of an IntEnum equals an integer.
    """
    match kind:
        case BoolType() | IntType():
            return int
        case EnumType(cls=cls):
            mixed: Any = getattr(cls, "_member_type_", object)
            return cls if mixed is object else mixed
        case SortType(cls=cls) | RecordType(cls=cls):
            return cls
        case TupleType() | SeqType():
            return tuple
        case _:
            return type(kind)


def require_frozen(cls: type[Any]) -> None:
    """Raise SpecError unless a record class is immutable and compares by all of its fields."""
    if not is_frozen(cls):
        raise SpecError(
            "type/mutable-record",
            f"the record `{cls.__name__}` is not frozen",
            why="Changing a state in place would corrupt the states that the search has stored.",
            instead="Write @frozen (from quorate) above the class, and no other decorator.",
            at=source.at_class(cls),
        )
    for attribute in attrs.fields(cls):
        if not attribute.init or not attribute.eq:
            raise SpecError(
                "type/special-field",
                f"field `{attribute.name}` of `{cls.__name__}` is not given to the constructor, "
                "or is excluded from comparisons",
                why="Two states are the same exactly when all their fields are equal.",
                instead="Remove init=False and eq=False; compute derived values in a method.",
                at=source.at_field(cls, attribute.name),
            )
