"""Consistency models, declared in the body of a model of node classes: `atomic = Linearizable(Register)`.

Each becomes an invariant of the recorded operations (`checker.lang.operations`), with the name that it is assigned to.
"""

import dataclasses
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import deepcopy
from inspect import isfunction
from textwrap import indent
from typing import Any, ClassVar, Never

import attrs

from checker.lang import operations, records, source
from checker.lang.bounds import NEEDS_IDS, Between, NamesRequest, RequestId
from checker.lang.cluster import Cluster
from checker.lang.errors import Location, SpecError, snake_case
from checker.lang.goals import find_id_field
from checker.lang.hints import field_hints, members, readable_hints, type_arguments
from checker.lang.introspection import is_record_class, own_annotations, set_annotations, signature
from checker.lang.model import always, final, sometimes
from checker.lang.node_class import as_default
from checker.lang.plain import is_mutable_value
from checker.lang.protocol import C, R

DECLARED = "__quorate_consistency__"
"""The attribute of a generated invariant that holds its declaration."""

GENERATED_FROM = "__quorate_generated_from__"
"""The attribute of a generated sequential class that holds all that determines it: the base, method, and replies with `observe`."""

DEFAULT_REQUESTS = 3
"""The number of requests unless the model sets it. A write and two reads are the least that show a stale read."""


class Consistency:
    """A consistency model, with the class that says what each request returns if they run one at a time."""

    title: ClassVar[str]
    test: ClassVar[str]
    max_simulated: ClassVar[int] = 9
    """Maximum number of requests in a simulated run, unless it `checks_long_histories`."""
    checks_long_histories: ClassVar[bool] = True

    def __init__(self, sequential: type[Any], *, observe: Callable[[Any], object] | None = None) -> None:
        if not is_record_class(sequential):
            what = f"`{type(self).__name__}` is given {sequential!r}, which is not a class of the spec"
            raise SpecError(
                "model/consistency", what, instead=f"Write {type(self).__name__}(Register), with a class."
            )
        self.method = _find_method(sequential)
        returned = _list_classes(readable_hints(getattr(sequential, self.method)).get("return"))
        self.replies = returned if observe is None else _list_observed(sequential, observe)
        """The classes of the replies that it predicts; empty if it does not say."""
        self.sequential = _as_record(sequential, self.method, returned, observe)

    def counts(self, reply: type[Any]) -> bool:
        """False for a class of reply that the sequential class never gives, such as a refusal."""
        return not self.replies or issubclass(reply, self.replies)

    def orders(self, earlier: Any, later: Any) -> bool:
        """True if an operation that returned before another began must also take effect before it."""
        return bool(earlier.node == later.node)

    def holds(self, history: operations.History) -> bool:
        """True if the model allows a history."""
        raise NotImplementedError


class Linearizable(Consistency):
    """Every request seems to take effect at one moment between its arrival and its reply.

    Write `atomic = Linearizable(Register)` in the model. The following also holds for `Sequential` and `Causal`.

    - The class has one method, or one named `apply`, which takes a request and returns the reply. If requests have
      a `RequestId`, it copies that to the reply.
    - If the class cannot predict a whole reply, pass `observe=`, a function from a reply to the part that it returns.
      The annotation of its parameter names the classes of reply that count.
    - The declaration becomes an invariant with the name that it is assigned to. `atomic = None` removes it in a
      variant.
    - Each class of request must get a reply in some behaviour, or the check would be empty. That is a generated
      property such as `read_is_answered`. Set it to None if the request never gets one.
    - The simulator makes nine requests, or 24 in its long histories, and five for `Causal`. Each gets an id of its own,
      unless you bound the `RequestId` to several values.
    - `quorate cluster torture` checks the replies of real nodes too; for `Causal`, only the first seven.
    """

    title, test = "linearizable", "has_total_order({}, True)"

    def orders(self, earlier: Any, later: Any) -> bool:
        """See `Consistency`."""
        return True

    def holds(self, history: operations.History) -> bool:
        """See `Consistency`."""
        return operations.has_total_order(history, self.sequential(), True)


class Sequential(Consistency):
    """All requests seem to take effect in one order, which keeps that of the requests at each node.

    The node that was asked is the client's session. See `Linearizable` for the use.
    """

    title, test = "sequentially consistent", "has_total_order({}, False)"

    def holds(self, history: operations.History) -> bool:
        """See `Consistency`."""
        return operations.has_total_order(history, self.sequential(), False)


class Causal(Consistency):
    """Every request sees the earlier ones at its node, and all that the requests which it sees have seen.

    Each reply must follow from some order of the requests that it sees. See `Linearizable` for the use.
    """

    title, test, max_simulated = "causally consistent", "has_causal_order({})", 5
    checks_long_histories = False

    def holds(self, history: operations.History) -> bool:
        """See `Consistency`."""
        return operations.has_causal_order(history, self.sequential())


def list_consistency_models(cls: type[Any]) -> dict[str, Consistency]:
    """Return the consistency models that a model declares, by name."""
    values = {name: value for owner in reversed(cls.__mro__) for name, value in vars(owner).items()}
    declared = {name: getattr(value, DECLARED, None) for name, value in values.items() if isfunction(value)}
    return {name: value for name, value in declared.items() if value is not None}


def checks_every_reply(cls: type[Any]) -> bool:
    """True if a model declares a consistency model, and has no class of reply that this ignores, such as a refusal."""
    models = list_consistency_models(cls).values()
    return any(all(map(model.counts, members(type_arguments(cls, Cluster)[R]))) for model in models)


def list_recorded_replies(cls: type[Any]) -> list[type[Any]]:
    """Return the classes of reply that a model records in `w.operations`. All its consistency models agree on them."""
    model = next(iter(list_consistency_models(cls).values()), None)
    if model is None:
        return []
    return [reply for reply in members(type_arguments(cls, Cluster)[R]) if model.counts(reply)]


def _refuse(cls: type[Any], what: str, instead: str) -> SpecError:
    return SpecError("model/consistency", what, instead=instead, at=source.at_class(cls))


def _list_classes(hint: Any) -> tuple[type[Any], ...]:
    classes = () if hint is None else members(hint)
    return classes if all(isinstance(each, type) for each in classes) else ()


def _list_observed(sequential: type[Any], observe: Any) -> tuple[type[Any], ...]:
    """Return the classes of reply that the parameter of `observe` names."""
    parameters = list(signature(observe).parameters) if isfunction(observe) else []
    classes = _list_classes(readable_hints(observe).get(parameters[0])) if len(parameters) == 1 else ()
    if not classes:
        what = "`observe` is not a function whose one parameter is annotated with classes of reply"
        instead = (
            f"Write def observe(reply: Written | Value), and return what `{sequential.__name__}` predicts."
        )
        raise _refuse(sequential, what, instead)
    return classes


def _find_method(cls: type[Any]) -> str:
    public = [name for name in dir(cls) if not name.startswith("_") and isfunction(getattr(cls, name))]
    names = ["apply"] if "apply" in public else public
    if len(names) != 1 or len(signature(getattr(cls, names[0])).parameters) != 2:
        instead = "Write def apply(self, request), which changes the fields and returns the reply."
        raise _refuse(cls, f"`{cls.__name__}` has no single method that takes a request", instead)
    return names[0]


_SEQUENTIAL = """\
class Object(Base):
    def _take(self, request):
        after = deepcopy(self)
        reply = after.{method}(request)
        if {is_wrong}:
            raise TypeError("`{method}` returns a class that its annotation lacks")
        return after, reply
    def _observe(self, reply):
        return {observed}
"""


def _as_record(cls: type[Any], method: str, replies: Sequence[type[Any]], observe: Any) -> type[Any]:
    """Return a subclass with `_take` and `_observe`, whose instances have their own fields and are equal if those are."""
    classes = {f"Reply{index}": each for index, each in enumerate(replies)}
    is_wrong = " and ".join(f"not isinstance(reply, {name})" for name in classes) or "False"
    text = _SEQUENTIAL.format(
        method=method, is_wrong=is_wrong, observed="observe(reply)" if observe else "reply"
    )
    at = source.at_function(getattr(cls, method))
    record: type[Any] = _execute(text, cls, at, Base=cls, observe=observe, **classes)["Object"]
    record.__name__ = cls.__name__
    setattr(record, GENERATED_FROM, (cls, method, (replies, observe)))
    fields = () if attrs.has(cls) else _declare_fields(record, cls)
    is_equal = " and ".join(f"self.{name} == other.{name}" for name in fields) or "self == other"
    text = f"def _equals(self, other):\n    return {is_equal}\n"
    record._equals = _execute(text, cls, source.at_class(cls))["_equals"]
    try:
        record()
    except TypeError as error:
        raise _refuse(cls, f"`{cls.__name__}()` fails: {error}", "Give each field its first value.") from None
    return record


def _declare_fields(record: type[Any], cls: type[Any]) -> Sequence[str]:
    """Make fields of the class attributes, and return their names if they are the whole state.

    Two states may merge only if every attribute is equal.
    """
    values = {name: value for base in reversed(cls.__mro__[:-1]) for name, value in vars(base).items()}
    known = (
        {each.name: each.compare for each in dataclasses.fields(cls)} if dataclasses.is_dataclass(cls) else {}
    )
    fields = {
        name: x
        for name, x in values.items()
        if not (name[:2] == "__" or hasattr(x, "__get__") or name in known)
    }
    if "__init__" in values and not known:
        for name, value in fields.items():
            if is_mutable_value(value):
                what = f"all instances of `{cls.__name__}` would share `{name}`"
                raise _refuse(cls, what, "Assign it in `__init__`.")
    else:
        hints = {name: hint for base in reversed(cls.__mro__) for name, hint in own_annotations(base).items()}
        for name, value in fields.items():
            setattr(record, name, as_default(value))
        set_annotations(record, {name: hints.get(name, type(value)) for name, value in fields.items()})
        dataclasses.dataclass(record)
        assigned = {
            name for method in values.values() if isfunction(method) for name in source.list_assigned(method)
        }
        if assigned <= {*fields, *known} and all(known.values()):
            return [each.name for each in dataclasses.fields(record)]
    type.__setattr__(record, "__eq__", lambda self, other: vars(self) == vars(other))
    return ()


def without_consistency_models(model: Any) -> Any:
    """Return a model that records no operations."""
    cls = type(model)
    members = {"__module__": cls.__module__, "__qualname__": cls.__qualname__, "__doc__": cls.__doc__}
    bare = records.frozen(type(cls.__name__, (cls,), members | dict.fromkeys(list_consistency_models(cls))))
    setattr(bare, NEEDS_IDS, getattr(cls, NEEDS_IDS, False))  # its nodes get the same requests
    return bare(**{field.alias: getattr(model, field.name) for field in attrs.fields(cls) if field.init})


# -- the generated methods --

_GENERATED, _REMOVED = "__quorate_monitor__", "__quorate_unanswered__"


def is_monitor(method: object) -> bool:
    """True for a method that was generated to record the operations."""
    return hasattr(method, _GENERATED)


def add_monitor(cls: type[Any]) -> None:
    """Turn the declarations in the body of a model into invariants, and let it record operations if it has any."""
    setattr(
        cls,
        _REMOVED,
        [name for name, value in vars(cls).items() if value is None and name.endswith("_answered")],
    )
    values = {name: value for owner in reversed(cls.__mro__) for name, value in vars(owner).items()}
    for name, declared in [
        (name, x) for name, x in values.items() if isinstance(x, Consistency)
    ]:  # also of a mixin
        set_annotations(cls, {key: hint for key, hint in own_annotations(cls).items() if key != name})
        text = _format_invariant(name, declared)
        invariant = _define(cls, name, text, Object=declared.sequential)[name]
        setattr(invariant, DECLARED, declared)
        setattr(cls, name, invariant)
    for name, value in values.items():  # the messages of a variant may differ
        if hasattr(value, _GENERATED):
            setattr(cls, name, getattr(Cluster, name, None))
    models = list_consistency_models(cls)
    setattr(cls, NEEDS_IDS, bool(models))
    if not models:
        return
    types = type_arguments(cls, Cluster)
    requests, replies = (() if types[each] is Never else members(types[each]) for each in (C, R))
    (name, first), *others = models.items()
    counted = [reply for reply in replies if first.counts(reply)]
    if not (requests and counted) or any(counted != [*filter(each.counts, replies)] for _, each in others):
        what = f"the nodes of `{cls.__name__}` do not answer requests with the replies of `{first.sequential.__name__}`"
        instead = f"Declare the same classes in `replies=` and as the result of `{first.method}`, or pass `observe=`."
        raise _refuse(cls, what, instead)
    ids = {each: find_id_field(cls, each) for each in (*requests, *counted)}
    if any(ids.values()) and (lacking := [each for each in ids if not ids[each]]):
        what = f"`{lacking[0].__name__}` has no `RequestId`, although other requests or replies have one"
        raise _refuse(cls, what, "Add a field id: RequestId[int].")
    classes = {f"Class{index}": each for index, each in enumerate(ids)}
    text = "\n".join(_format_monitor(classes, ids, requests, counted))
    removed = {key for base in cls.__mro__ for key in vars(base).get(_REMOVED, ())}
    for key, method in _define(cls, name, text, **classes, C=types[C]).items():
        setattr(method, _GENERATED, True)
        is_taken = getattr(cls, key, None) not in (None, getattr(Cluster, key, None))
        setattr(cls, key, None if key in removed else getattr(cls, key) if is_taken else method)
    if not any("requests" in vars(base) for base in cls.__mro__[: cls.__mro__.index(Cluster)]):
        cls.requests = DEFAULT_REQUESTS


def _execute(text: str, owner: type[Any], at: Location | None, **values: Any) -> dict[str, Any]:
    """Run generated definitions as if they were written at a place in the module of a class. Return its globals."""
    helpers = (always, final, sometimes, deepcopy, records.evolve)
    scope = {
        **vars(operations),
        **{each.__name__: each for each in helpers},
        **values,
        "__name__": owner.__module__,
    }
    return source.run_generated("nodes consistency", text, at or source.at_class(owner), scope)


def _define(cls: type[Any], name: str, text: str, **values: Any) -> dict[str, Callable[..., Any]]:
    """Return the methods of the generated class `Monitor`, which belongs to the declaration `name`."""
    owner = next(base for base in cls.__mro__ if name in vars(base))
    monitor = _execute(text, cls, source.at_field(owner, name), **values)["Monitor"]
    return {key: value for key, value in vars(monitor).items() if isfunction(value)}


def _format_invariant(name: str, declared: Consistency) -> str:
    return f'''\
class Monitor:
    @always
    def {name}(self, w):
        """The replies are {declared.title} with respect to `{declared.sequential.__name__}`."""
        return {declared.test.format("w.operations, Object()")}
'''


_MONITOR = """\
def _with_request(self, w, node, command):
    if w.requests >= self.requests:  # the record ends at the bound
        return evolve(w, requests=w.requests + 1)
    return evolve(w, requests=w.requests + 1, operations=self._record_request(w.operations, node, command))
def _with_reply(self, w, node, value):
    if w.requests > self.requests:
        return w
    return evolve(w, operations=self._record_reply(w.operations, node, value))
def _has_new_id(self, w, command):
    return self._is_new_request(w.operations, command)
def _record_request(self, operations, node, command):
    return record_request(operations, node, command)
def _record_reply(self, operations, node, value):
    if not isinstance(value, {counted}):
        return operations"""

_ANSWERED = '''\
@sometimes
def {name}_is_answered(self, w):
    """The consistency model has a reply to `{title}` to check, and another reply."""
    answered = [operation.request for operation in w.operations if operation.replies]
    return len(answered) >= 2 and any(isinstance(request, {cls}) for request in answered)'''

_WITHOUT_IDS = """\
    return record_reply(operations, find_latest(operations, node), value)
def _is_new_request(self, operations, command):
    return True"""

_WITH_IDS = """\
    for index, operation in enumerate(operations):
        if identify(operation.request) == identify(value):
            return record_reply(operations, index, value)
    raise ValueError("a reply has an id that no request has had")
def _is_new_request(self, operations, command):
    return all(identify(operation.request) != identify(command) for operation in operations)"""

_IDS_ARE_USED_UP = '''\
@final
def request_ids_are_used_up(self, w):
    """Clients cannot make another request."""
    return not any(self._is_new_request(w.operations, command) for command in self.every(C))'''

WAITS_FOR_CLIENTS = "waits_for_clients"
"""The final predicate if the spec has one id. It only restates that a request beyond the bound is a way out of a deadlock."""

_WAITS_FOR_CLIENTS = f'''\
@final
def {WAITS_FOR_CLIENTS}(self, w):
    """Clients have made all their requests, and some node would accept another."""
    return w.requests >= self.requests and any(
        self.request(n, w.nodes[n], command) is not None
        for n in w.nodes if n not in w.down for command in self.every(C)
    )'''


def has_unlimited_ids(cls: type[Any]) -> bool:
    """False if a model's requests have ids of which the checker cannot supply more."""
    requests = members(type_arguments(cls, Cluster)[C])
    hints = [field_hints(each)[name] for each in requests if (name := find_id_field(cls, each))]
    return all(hint == RequestId[int] or _has_one_value(hint) for hint in hints)


def _has_one_value(hint: Any) -> bool:
    marks = getattr(hint, "__metadata__", ())
    return NamesRequest() in marks and any(isinstance(x, Between) and x.low == x.high for x in marks)


def _format_monitor(
    classes: Mapping[str, type[Any]],
    ids: Mapping[type[Any], str | None],
    requests: Sequence[type[Any]],
    counted: Sequence[type[Any]],
) -> Iterator[str]:
    methods = _MONITOR.format(counted=" | ".join(name for name, cls in classes.items() if cls in counted))
    has_ids = any(ids.values())
    yield from ("class Monitor:", indent(f"{methods}\n{_WITH_IDS if has_ids else _WITHOUT_IDS}", "    "))
    for name, cls in classes.items():
        if cls in requests:
            words = snake_case(cls.__name__)
            yield indent(_ANSWERED.format(name=words, title=cls.__name__, cls=name), "    ")
    if not has_ids:
        return
    has_one_id = all(_has_one_value(field_hints(cls)[ids[cls] or ""]) for cls in requests)
    yield indent(_WAITS_FOR_CLIENTS if has_one_id else _IDS_ARE_USED_UP, "    ")
    yield "def identify(value):"
    *others, last = sorted(classes, key=lambda name: -len(classes[name].__mro__))
    for name in others:
        yield f"    if isinstance(value, {name}):\n        return value.{ids[classes[name]]}"
    yield f"    return value.{ids[classes[last]]}"
