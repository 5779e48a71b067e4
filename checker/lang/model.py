"""`Model` and its decorators. A model is a frozen class: its fields are constants, and its methods define the
protocol.

    @initial     (self, parameters…) -> State            one initial state per choice of arguments
    @action      (self, s, parameters…) -> State | None  one transition per choice; None if disabled
    @always      (self, s) -> bool                       an invariant: holds in every reachable state
    @always      (self, before, after) -> bool           holds for every step that changes the state
    @sometimes   (self, s) -> bool                       some reachable state satisfies it
    @lemma       (self, s) -> bool                       an auxiliary invariant, for proofs
    @final       (self, s) -> bool                       stopping in this state is not a deadlock
    @boundary    (self, s) -> bool                       states that violate it are not expanded
    @temporal    (self, parameters…) -> Formula[State]   holds for every fair behaviour
    @fairness    (self) -> Formula[State]                defines which behaviours are fair
    @refines(M)  (self, s) -> state of M                 a refinement mapping to the abstract model M
    @process     async (self, s[, me]) -> None           sequential code whose steps end at awaits
    @at_end      (self, s) -> bool                       holds when all processes have ended

A parameter ranges over its type or, with a default of `one_of(...)` or `subset_of(...)`, over a collection in
the state. An action that returns no value changes `s` in place, and so does an @initial method that takes `s`.
The decorators only mark a method: it remains a plain function that tests, helpers and debuggers can call.
`checker.frontend.reader` collects the marked methods.
"""

import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from importlib import import_module
from importlib.util import find_spec
from types import MemberDescriptorType
from typing import Any, Generic, Literal, TypeVar, cast, overload

import attrs
from attrs import frozen

from checker.lang.closures import capture
from checker.lang.errors import SpecError
from checker.lang.extensions import RecordSubstitutions, calling_class, extended_types, substitutions_for
from checker.lang.freezing import thaw
from checker.lang.guesses import Guesses, guesses_for
from checker.lang.hints import Place, all_type_arguments, evaluate_hint, sort_sizes, substitute
from checker.lang.introspection import own_annotations
from checker.lang.records import require_frozen_model
from checker.lang.resolve import Resolver
from checker.lang.shared import FieldOfClass
from checker.lang.temporal import Always, Formula, Strength, claim, in_class_body
from checker.lang.types import SetType
from checker.lang.values import Sort
from checker.lang.wrappers import method_of, strip_wrappers

S = TypeVar("S")


Label = str | tuple[Any, ...]
"""The label of a step in a lane diagram: a string, or a tuple of strings and values to concatenate."""

LaneEvent = tuple[Any, Label] | tuple[Any, Label, Any]
"""A step's position in a lane diagram: its lane, its label and, for a message, the sender's lane.

The lane is None for a step that belongs to no lane, such as the passing of time.
"""


def labelled(event: LaneEvent, *more: Any) -> LaneEvent:
    """Return `event` with `more` appended to its label."""
    lane, label = event[0], event[1]
    longer = (*(label if isinstance(label, tuple) else (label,)), *more)
    return (lane, longer) if len(event) == 2 else (lane, longer, event[2])


Kind = Literal[
    "initial",
    "action",
    "always",
    "sometimes",
    "lemma",
    "final",
    "boundary",
    "temporal",
    "fairness",
    "refines",
    "process",
    "at_end",
]


@frozen
class Role:
    """The role that a decorator gives a method, with the decorator's options.

    For `@refines`, `abstract` is the abstract model and `given` holds expressions for its constants. `when`,
    `fair`, `per` and `fault` are the options of `@action`; `fair`, `restart` and `daemon` those of `@process`.
    """

    kind: Kind
    abstract: Any = None
    given: tuple[tuple[str, str], ...] = ()
    when: str | None = None
    fair: Strength | None = None
    per: tuple[str, ...] = ()
    fault: bool = False
    restart: bool = False
    daemon: bool = False


ROLE = "__quorate_role__"


def _mark[T](function: T, role: Role) -> T:
    if not callable(function) and strip_wrappers(function) is function:
        raise SpecError(
            "model/mark-argument",
            f"@{role.kind} is given {function!r}, which is not a method",
            why="The decorator applies to a method, and its options are keyword arguments.",
            instead='Write the decorator without arguments, or with keywords, as in @action(fair="weak").',
        )
    # Python 3.14 evaluates annotations on first access; by then a loop variable in a bound may have moved on.
    own_annotations(method_of(function))
    setattr(function, ROLE, role)
    return function


LIBRARY = "quorate.specs."
"""The prefix of the library's modules."""

VARIANT_OF = "__quorate_varies__"
"""The class attribute in which `variant_of` stores the original model."""


def variant_of[ModelClass: type[Model[Any]]](
    original: type[Model[Any]],
) -> Callable[[ModelClass], ModelClass]:
    """Mark a model as a variant of `original`, which it does not derive from.

    A subclass of a model is a variant automatically.
    """

    def mark(cls: ModelClass) -> ModelClass:
        setattr(cls, VARIANT_OF, original)
        return cls

    return mark


def initial[Transition: Callable[..., object]](function: Transition) -> Transition:
    """Mark a method that returns an initial state. The model has one for each combination of parameter values."""
    return _mark(function, Role("initial"))


@overload
def action[Transition: Callable[..., object]](function: Transition) -> Transition: ...
@overload
def action[Transition: Callable[..., object]](
    *, when: str | None = None, fair: Strength | None = None, per: str = "", fault: bool = False
) -> Callable[[Transition], Transition]: ...
def action(
    function: Any = None,
    *,
    when: str | None = None,
    fair: Strength | None = None,
    per: str = "",
    fault: bool = False,
) -> Any:
    """Mark a method as an action: a pure function that returns the next state, or None if the action is disabled.

    `when="lossy"` makes the action conditional on an expression over the constants, written like a bound. If
    the expression is false, the action is omitted, and is not reported as never taken.

    `fair="weak"` assumes that the action is taken infinitely often if it stays enabled forever.
    `fair="strong"` assumes so if it is enabled infinitely often. `per="node"` applies fairness separately to
    each value of that parameter, and `per="node, timer"` to each pair of values. Fairness affects only
    temporal properties.

    `fault=True` marks the action as a failure, such as a crash. A fault that exceeds the model's bounds does
    not count as a way out of a deadlock.
    """
    names = tuple(per.replace(",", " ").split())
    role = Role("action", when=when, fair=fair, per=names, fault=fault)
    if function is None:
        return lambda function: _mark(function, role)
    return _mark(function, role)


@overload
def process[Transition: Callable[..., object]](function: Transition) -> Transition: ...
@overload
def process[Transition: Callable[..., object]](
    *, fair: bool | Strength = False, restart: bool = False, daemon: bool = False
) -> Callable[[Transition], Transition]: ...
def process(
    function: Any = None, *, fair: bool | Strength = False, restart: bool = False, daemon: bool = False
) -> Any:
    """Mark `async def name(self, s)` as a process: sequential code that other steps can interrupt at its awaits.

    A plain `def` is interrupted at its calls of services, which block.

    With a further parameter, as in `me: Client`, there is one process for each value of its type.

    `fair=True` assumes that the process eventually takes a step if it stays able to (weak fairness), and
    `fair="strong"` if it is able to infinitely often. With `restart=True` it starts again after a crash. With
    `daemon=True` it counts as ended whenever it waits for a false condition, like an idle server.

    A daemon that polls counts as ended once no process can make it succeed.

    The state must derive from `Shared`, or be a dataclass that is not frozen. A subclass of the model can override
    a process, and inherits its options if it leaves out the decorator.

    If the coroutines are run, fairness forces each ready callback, sleep, call and job of `to_thread` to finish,
    and each `until` whose condition stays true. It forces no fault, no late effect, and no deadline that needs a
    fault. A timer that is always set anew may never fire.
    """
    strength: Strength | None = "weak" if fair is True else fair or None
    role = Role("process", fair=strength, restart=restart, daemon=daemon)
    if function is None:
        return lambda function: _mark(function, role)
    return _mark(function, role)


def at_end[Predicate: Callable[..., bool]](function: Predicate) -> Predicate:
    """Mark a predicate that must hold whenever all processes have ended and no call is in flight.

    A process has ended when it has returned, or has crashed and does not restart. Actions may still be enabled
    then, so the predicate must hold before and after them.

    The model also gets the `sometimes` property `processes_end`: the processes can end without a crash and, unless
    the code sets a deadline, without a timeout. To say that they always end takes a temporal property.
    """
    return _mark(function, Role("at_end"))


@overload
def always[T](what: Formula[T]) -> Formula[T]: ...
@overload
def always[T](what: Callable[[T], bool]) -> Formula[T]: ...
@overload
def always[Predicate: Callable[..., bool]](what: Predicate) -> Predicate: ...
def always(what: Any) -> Any:
    """Mark an invariant: a predicate that must hold in every reachable state.

    A predicate over two states must hold for every step. Stuttering steps, which change nothing, are always
    allowed, as in TLA+.

    Inside a temporal property, `always(p)` is the operator []p: `p` holds now and in every later state.
    """
    if in_class_body(strip_wrappers(what)):
        return _mark(what, Role("always"))
    return Always(claim(what))


def temporal[Specified: Callable[..., Formula[Any]]](function: Specified) -> Specified:
    """Mark a method that returns a temporal formula, which must hold for every fair behaviour.

    The formula must hold for all values of the method's parameters, which range over their types.

    Symmetry reduction applies only to sorts whose members the formula treats alike. Behaviours stay inside the
    `@boundary`, so `always(p)` says nothing about states outside it; an `@always` property is checked there too. A
    step beyond a bound still counts as enabled, so a bound never makes it fair to stop.

    A lambda captures the values of enclosing variables, but not module variables or the contents of lists. It is an
    error if one of those changes after the formula is built.
    """
    return _mark(function, Role("temporal"))


def fairness[Specified: Callable[..., Formula[Any]]](function: Specified) -> Specified:
    """Mark a method that returns the model's fairness assumptions.

    Return `weakly_fair(...)` or `strongly_fair(...)`, or combine several with `&` or `all_of`.
    """
    return _mark(function, Role("fairness"))


def sometimes[Predicate: Callable[..., bool]](function: Predicate) -> Predicate:
    """Mark a predicate that at least one reachable state must satisfy."""
    return _mark(function, Role("sometimes"))


def lemma[Predicate: Callable[..., bool]](function: Predicate) -> Predicate:
    """Mark an auxiliary invariant, which helps to prove the properties but is not itself a requirement.

    A proof assumes the lemma before each step and proves it afterwards. A search skips it unless requested,
    and then checks it like `@always`. A `Service` can have lemmas too, which take only `self`. Each field that
    holds the service gets them: `ids_are_past` of the field `orders` is `orders_ids_are_past`.
    """
    return _mark(function, Role("lemma"))


def final[Predicate: Callable[..., bool]](function: Predicate) -> Predicate:
    """Mark a predicate for the states in which the protocol may terminate. Stopping in any other state is a
    deadlock.
    """
    return _mark(function, Role("final"))


def boundary[Predicate: Callable[..., bool]](function: Predicate) -> Predicate:
    """Mark a predicate that bounds the search, like TLC's CONSTRAINT.

    A state that violates it is still generated and checked against the properties, but it is not stored,
    counted as distinct, or expanded.
    """
    return _mark(function, Role("boundary"))


def refines[T, Transition: Callable[..., object]](
    abstract: type[Model[T]], **constants: str
) -> Callable[[Transition], Transition]:
    """Mark a refinement mapping: a function from a state of this model to a state of `abstract`.

    The abstract model inherits the values of constants with the same name. To set or override one, pass an
    expression over this model's constants: `@refines(Voting, max_ballot="rounds - 1")`.
    """
    given = tuple(constants.items())
    return lambda function: _mark(function, Role("refines", abstract, given))


@frozen
class Choice:
    """The domain of a parameter: a field of the state, or a function that computes a collection."""

    domain: Any
    subsets: bool


def one_of[T](domain: Collection[T] | Callable[..., Collection[T]]) -> T:
    """As a parameter's default, make the parameter range over a set, bag, sequence or map in the state.

    `domain` is a field of the state (`one_of(State.sent)`), or a method defined above the action that returns
    the collection. The method takes `self`, the state, and any earlier parameters of the action by name. The
    parameter takes each member of a set, each distinct member of a bag, each item of a sequence (including
    repeats), or each key of a map.
    """
    return cast(T, Choice(_capture_domain(domain), subsets=False))


def subset_of[T](domain: Collection[T] | Callable[..., Collection[T]]) -> frozenset[T]:
    """As a parameter's default, make the parameter range over all subsets of a collection, given as for `one_of`."""
    return cast(frozenset[T], Choice(_capture_domain(domain), subsets=True))


def _capture_domain(domain: Any) -> Any:
    """Capture the free variables of a domain function. A method is left alone, because subclasses may override it."""
    return domain if in_class_body(domain) else capture(domain)


def field_of_choice(choice: Choice) -> str | None:
    """Return the name of the state field that a parameter ranges over; None if the domain is a function."""
    domain = choice.domain
    return domain.__name__ if isinstance(domain, MemberDescriptorType | FieldOfClass) else None


class TooManyValues(BaseException):
    """`every` was asked for more values than `listing_at_most` allows. No handler of a spec may swallow this."""


_max_listed: ContextVar[int | None] = ContextVar("max_listed", default=None)


@contextmanager
def listing_at_most(count: int) -> Iterator[None]:
    """Limit `every` in a block that raises bounds, since a type can grow exponentially with them."""
    with _max_listed.set(count):
        yield


class Universe:
    """The base of models and node protocols: a frozen class whose fields are constants, including the sizes
    of sorts.
    """

    @overload
    def every[T](self, kind: type[T]) -> frozenset[T]: ...
    @overload
    def every(self, kind: object) -> frozenset[Any]: ...
    def every(self, kind: Any) -> frozenset[Any]:
        """Return the set of all values of a finite type, such as a sort, an Enum or a record class.

        A type parameter resolves to the type argument of the model's class.
        """
        cache: dict[Any, frozenset[Any]] = self.__dict__.setdefault("_known", {})
        values = cache.get(kind)
        if values is None:
            caller = calling_class(type(self), sys._getframe(1))
            values = cache.get((kind, caller))
        if values is None:
            place = Place(f"`every({getattr(kind, '__name__', kind)})`", lambda: None)
            substitutions = (
                all_type_arguments(type(self)) if caller is None else substitutions_for(type(self), caller)
            )
            hint = substitute(evaluate_hint(kind, place), substitutions)
            finite = resolver(self).resolve(hint, place)
            if (limit := _max_listed.get()) is not None and finite.count() > limit:
                raise TooManyValues
            values = thaw(SetType(finite), frozenset(finite.members()))
            same_for_all = (isinstance(kind, type) and issubclass(kind, Sort)) or (
                hint is kind and not extended_types(type(self))
            )
            cache[kind if same_for_all else (kind, caller)] = values
        return values


class Model(Universe, Generic[S]):
    """The base class of a specification. Fields are the constants; decorated methods are the actions and properties.

        @frozen
        class TwoPhaseCommit(Model[State]):
            rms: Size[RM] = 3

    A model is an immutable value: `TwoPhaseCommit(rms=5)` is another instance to check.
    """

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        for owner in cls.__mro__:  # a mixin need not be a model
            if owner.__module__.startswith(LIBRARY):
                _attach_pictures(owner)

    def lanes(self, s: S) -> tuple[Any, ...]:
        """Return the identities that get their own lane in a trace diagram. By default there are none."""
        return ()

    def lane_event(self, action: str, arguments: dict[str, Any], after: S) -> LaneEvent | None:
        """Return the lane and label for a step, given the state after it; None to leave it out of the lanes.

        By default, the step goes in the lane of the first argument that has one, labelled with the action and
        its other arguments.
        """
        lanes = self.lanes(after)
        at = next((name for name, value in arguments.items() if value in lanes), None)
        if at is None:
            return None
        others = [part for name, value in arguments.items() if name != at for part in (" ", value)]
        return arguments[at], (action, *others)

    def lane_state(self, lane: Any, s: S) -> tuple[object, ...] | None:
        """Return a summary of a lane in state `s`, most important part first, such as `(role, "t3", log)`.

        A string is shown as it is, a sequence as a row of small boxes, and other values with `label`. With
        None, the default, the trace shows everything that changed.
        """
        return None

    def label(self, value: Any) -> str | None:
        """Return a short label for a value, such as `c1 t1` for a log entry; None to use the normal format."""
        return None


def _attach_pictures(cls: type[Any]) -> None:
    """Give a spec of the library the hooks that its family's `pictures.py` lists, so that its own file need not."""
    family = cls.__module__.removeprefix(LIBRARY).partition(".")[0]
    if find_spec(module := f"{LIBRARY}{family}.pictures"):
        for name, hook in import_module(module).HOOKS.get(cls.__name__, {}).items():
            if name not in vars(cls):
                setattr(cls, name, hook)


def constants_of(model: Universe) -> dict[str, Any]:
    """Return a model's constants and their values, in definition order."""
    cls = type(model)
    require_frozen_model(cls)
    return {a.name: getattr(model, a.name) for a in attrs.fields(cast(Any, cls))}


def list_enumerated(model: Universe) -> list[frozenset[Any]]:
    """Return the sets that `every` has returned for this instance."""
    return list(vars(model).get("_known", {}).values())


def resolver(model: Universe, guesses: Guesses | None = None) -> Resolver:
    """Create the resolver that converts annotations to finite types under this model's constants."""
    constants = constants_of(model)
    cls = type(model)
    sizes: dict[type[Sort], int] = sort_sizes(cls, constants)
    guesses = guesses or guesses_for(cls, constants)
    return Resolver(cls.__name__, constants, sizes, RecordSubstitutions(cls), guesses)


def identify(cls: type[Any]) -> str:
    """Return a model's id: its class name in lower case, with hyphens between words."""
    letters = []
    for index, letter in enumerate(cls.__name__):
        before = cls.__name__[index - 1 : index]
        after = cls.__name__[index + 1 : index + 2]
        if letter.isupper() and before and (before.islower() or before.isdigit() or after.islower()):
            letters.append("-")
        letters.append(letter.lower())
    return "".join(letters).replace("_", "")
