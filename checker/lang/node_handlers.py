"""Generates the `Cluster` of some node classes.

For `class Bidder(BaseNode)`, the generated handler for messages is:

    def receive(self, me, node, sender, message):
        running = Running0(me=me, nodes=..., peers=..., _effects=[], best=node.best)
        if isinstance(message, Bid):
            running.hear(message)
        return evolve(node, best=running.best), tuple(running._effects)

`Running0` is a subclass of `Bidder` with the attributes that exist only during a step. It works on copies of the fields,
so the handler is a pure function. The user's source is not rewritten and the state gains nothing: every tool sees a
`NodeProtocol` that could have been written by hand.

Roles and an `Ordering` distinguish nodes, whose names have no order. So they are parameters of the initial state:
a search tries every choice, symmetry merges the choices again, and a proof holds for all of them.
"""

import itertools
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from textwrap import indent
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from attrs import field, frozen

from checker.lang import records, source
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS, SAMPLED, SMALLEST_INT, Between, MaxLen, Size
from checker.lang.cluster import Cluster
from checker.lang.hints import durability, field_hints, members, strip_annotated, type_arguments
from checker.lang.introspection import own_annotations, set_annotations
from checker.lang.mentions import list_mentions
from checker.lang.model import initial, lemma, one_of, subset_of
from checker.lang.node_class import (
    IS_ORDERING,
    ROLES,
    STATE,
    BaseNode,
    EventKind,
    NodeId,
    Role,
    handled_hints,
    handled_types,
    handlers_of,
    list_upgrades,
    node_error,
    replies_of,
    reply_hints,
    timers_of,
)
from checker.lang.node_steps import STEPS, copy_value
from checker.lang.plain import is_mutable_hint, is_mutable_value, unbounded_fields
from checker.lang.protocol import H
from checker.lang.shared import NO_DEFAULT, Each, default_of
from checker.lang.system_cluster import SystemCluster, TimedCluster
from checker.lang.values import Map, order
from checker.lang.world import Given, World

PARTS = "__quorate_parts__"
"""The attribute of a generated cluster that holds its parts."""


@frozen(eq=False)
class Part:
    """The nodes of one role. They store an instance of `state`, and run the methods of `code`.

    The two differ if a tool changes the code, or adds to the state. `lost` maps a durable field to a condition on the
    model under which a crash resets it anyway. If the nodes `may_be_mixed` with another version, a message
    without a handler can arrive, and is dropped. The state keeps some fields of that `code` under `aliases`. With an
    `upgrade`, a later class and its method, each step also sets that class's fields to what the method would build.
    """

    state: type[BaseNode]
    code: type[BaseNode]
    lost: Mapping[str, str] = field(factory=dict)
    may_be_mixed: bool = False
    aliases: Mapping[str, str] = field(factory=dict)
    upgrade: tuple[type[BaseNode], str] | None = None

    def locate(self, name: str) -> str:
        """Return the field of the state that holds a field of the code."""
        return self.aliases.get(name, name)


def parts_of(cls: type[Any]) -> Sequence[Part]:
    """Return the parts of a model of node classes. Any other model has none."""
    return getattr(cls, PARTS, ())


def is_generated_cluster(cls: type[Any]) -> bool:
    """True for a class that `generate_cluster` has returned. Reports name the nodes' methods instead of its own."""
    return PARTS in vars(cls)


def list_running_classes(cls: type[Any]) -> Sequence[type[Any]]:
    """Return the class in which each part of a model runs. Empty unless the model's steps are just those methods."""
    generated: Any = next(filter(is_generated_cluster, cls.__mro__), None)
    if generated is None or any(part.may_be_mixed for part in parts_of(cls)):
        return ()
    scope = getattr(generated.start, "__globals__", {})
    original = scope.get("System")
    if original is None or any(getattr(cls, name) is not getattr(original, name) for name in STEPS):
        return ()
    return [scope[f"Running{index}"] for index in range(len(parts_of(cls)))]


def fixed_fields(cls: type[BaseNode]) -> dict[str, str]:
    """Map each field that is chosen with the initial state to the parameter that it comes from."""
    hints = field_hints(cls).items()
    fixed = {name: "order" for name, hint in hints if IS_ORDERING in getattr(hint, "__metadata__", ())}
    return fixed | ({ROLES: "roles"} if issubclass(cls, Role) else {})


def has_same_storage(old: type[BaseNode], new: type[BaseNode], name: str) -> bool:
    """True if a field is durable in two versions, and has the same first value and the same type, apart from bounds."""
    return (
        all(durability(cls).get(name) for cls in (old, new))
        and strip_bounds(field_hints(old)[name]) == strip_bounds(field_hints(new)[name])
        and repr(default_of(old, name)) == repr(default_of(new, name))
    )


def strip_bounds(hint: Any) -> Any:
    """Return something that is equal for two types which differ at most in their annotations."""
    bare = strip_annotated(hint)
    return get_origin(bare) or bare, *map(strip_bounds, get_args(bare))


def _read_field(value: str, hint: Any) -> str:
    return f"copy_value({value})" if is_mutable_hint(hint) else value


_serial = itertools.count(1)


def generate_cluster(parts: Sequence[Part], history: Any, bases: Sequence[type[Any]]) -> type[Any]:
    """Return a `Cluster` whose nodes are `parts`. It derives from `bases`, whose handlers it replaces."""
    return _Generator(parts, history, bases).generate()


class _KeepsSize:
    """Lets a model write `nodes: int = 5`, although that constant is the size of a sort."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        if (written := own_annotations(cls)).get("nodes") in (int, "int"):
            set_annotations(cls, written | {"nodes": Size[NodeId]})


class _Generator:
    def __init__(self, parts: Sequence[Part], history: Any, bases: Sequence[type[Any]]) -> None:
        self._parts, self._history, self._bases = parts, history, bases
        self._module = parts[0].state.__module__
        self._scope: dict[str, Any] = {
            **{
                value.__name__: value
                for value in (Map, NodeId, copy_value, initial, lemma, one_of, subset_of)
            },
            "evolve": records.evolve,
            "in_order": _in_order,
            "assign_roles": _assign_roles,
            "__name__": self._module,
            **{f"State{index}": part.state for index, part in enumerate(parts)},
        }
        self._chosen = sorted({name for part in parts for name in fixed_fields(part.state).values()})
        self._constants: dict[str, tuple[Any, Any]] = {}
        for code in (part.code for part in parts):
            for name, declared in code.__quorate_constants__.items():
                if self._constants.setdefault(name, declared) != declared:
                    what = f"two roles declare the constant `{name}` differently"
                    raise node_error(
                        what, "Rename one, or declare it in a common base.", source.at_class(code)
                    )

    def _name(self, value: Any) -> str:
        """Return a global of the generated code that holds a value."""
        name = f"{getattr(value, '__name__', 'value')}_{len(self._scope)}"
        self._scope[name] = value
        return name

    def _is_instance(self, value: str, classes: Iterable[type[Any]]) -> str:
        names = " | ".join(map(self._name, dict.fromkeys(classes)))
        return f"isinstance({value}, {names})" if names else "False"

    def _by_class(self, node: str) -> Iterator[tuple[int, Part, str]]:
        """Yield each part with a test for its state, to be made in this order. The last test is empty."""
        ordered = sorted(enumerate(self._parts), key=lambda pair: -len(pair[1].state.__mro__))
        for position, (index, part) in enumerate(ordered, 1):
            yield index, part, f"isinstance({node}, State{index})" if position < len(ordered) else ""

    def _dispatch(self, header: str, body: Callable[[int, Part], Iterable[str]]) -> Iterator[str]:
        """Yield a method that runs the body for the part of `node`."""
        yield header
        for index, part, test in self._by_class("node"):
            yield from _indented(_guarded(test, body(index, part)))

    # -- the class --

    def generate(self) -> type[Any]:
        codes = [part.code for part in self._parts]
        state = _union(part.state for part in self._parts)
        # A subclass can only extend the types of its bases.
        inherited = [part.code for base in self._bases for part in _all_parts(base)]
        message, request = (
            _union(each for code in (*codes, *inherited) for each in handled_hints(code, kind))
            for kind in _TYPED
        )
        reply = _union(each for code in (*codes, *inherited) for each in reply_hints(code))
        for events in (message, request, reply):
            _require_distinct_classes(members(events) if events else (), codes[0])
        timers = tuple(dict.fromkeys(name for code in (*codes, *inherited) for name in timers_of(code)))
        timer = Literal[timers] if timers else None
        is_timed = any(code.__quorate_countdowns__ for code in (*codes, *inherited))
        cluster: Any = TimedCluster if is_timed else SystemCluster
        world: Any = World
        self._scope["bases"] = (
            *(self._bases or [_KeepsSize]),
            cluster[NodeId, state, message, timer, request, reply, self._history],
        )
        self._scope["Whole"] = world[NodeId, state, message, timer, reply, self._history]
        for index, part in enumerate(self._parts):
            self._scope[f"Running{index}"] = self._running_class(part)
        body = [
            f"{PARTS} = {self._name(tuple(self._parts))}",
            *self._declare_constants(members(request) if request else ()),
            *self._boot(),
            *self._dispatch("def recover(self, me, node):", self._recover),
            *self._dispatch("def _without_disk(self, node):", self._without_disk),
            *(self._count_down() if is_timed else ()),
            *self._handler("start", "", None),
            *(self._handler("receive", ", sender, message", "message") if message else ()),
            *(self._handler("timeout", ", timer", "timer") if timer else ()),
            *(self._handler("request", ", request", "request") if request else ()),
            *(self._boots() if self._chosen else ()),
        ]
        if self._history not in (None, *(type_arguments(base, Cluster)[H] for base in self._bases)):
            body += ["def begin_history(self):", f"    return {self._name(self._history)}()"]
        text = "\n".join(["class System(*bases):", *_indented(body), ""])
        source.run_generated("nodes", text, source.at_class(self._parts[0].state), self._scope)
        generated: type[Any] = records.frozen(self._scope["System"])
        return generated

    def _declare_constants(self, requests: Sequence[type[Any]]) -> Iterator[str]:
        sampled = list(unbounded_fields(requests))
        yield f"{SAMPLED} = {self._name(tuple(sampled))}"
        mentions = list_mentions([part.code for part in self._parts]) if sampled else frozenset()
        yield f"{MENTIONED} = {self._name(mentions)}"
        constants = {"nodes": (Size[NodeId], 3), **self._constants}
        constants |= {name: declared for _, _, kind in sampled for name, declared in _SAMPLES[kind].items()}
        for name, (hint, default) in constants.items():
            if not any(name in field_hints(base) for base in self._bases) or name in self._constants:
                yield f"{name}: {self._name(hint)} = {self._name(default)}"

    # -- a running node --

    def _running_class(self, part: Part) -> type[Any]:
        """Return the class in which the methods of a part run. Its checks raise at the user's call."""
        code = part.code
        attributes = {
            "me": NodeId,
            "nodes": frozenset[NodeId],
            "peers": frozenset[NodeId],
            "_effects": list[Any],
        }
        attributes |= {name: hint for name, (hint, _) in code.__quorate_constants__.items()}
        body = [
            f"__qualname__ = {code.__qualname__!r}",
            f"{STATE} = {self._name(part.state)}",
            *(f"{name}: {self._name(hint)} = None" for name, hint in attributes.items()),
            "def _require_handler(self, group, message):",
        ]
        for index, other in enumerate(self._parts):
            is_handled = self._is_instance("message", handled_types(other.code, "message"))
            has_role = (
                f" and any(self.{ROLES}[to] == {index} for to in group)" if issubclass(code, Role) else ""
            )
            text = f"`{other.code.__name__}` has no @on_message handler for {{message!r}}"
            body += _indented(_guarded(f"not {is_handled}{has_role}", [f"raise TypeError(f{text!r})"]))
        text = f"{{value!r}} is not among the `replies=` of `{code.__name__}`"
        body.append("def _require_reply(self, value):")
        is_reply = self._is_instance("value", replies_of(code))
        body += _indented(_guarded(f"not {is_reply}", [f"raise TypeError(f{text!r})"]))
        text = f"`{code.__name__}` has no @on_timer method named {{name!r}}"
        body.append("def _require_timer(self, name):")
        body += _indented(_guarded(f"name not in {tuple(timers_of(code))}", [f"raise ValueError(f{text!r})"]))
        if countdowns := code.__quorate_countdowns__:
            text = "a timer lasts at least 1 tick, not {ticks}"
            body.append("def _set_countdown(self, name, ticks):")
            body += _indented(_guarded("ticks is not None and ticks < 1", [f"raise ValueError(f{text!r})"]))
            for timer, name in countdowns.items():
                body += _indented(_guarded(f"name == {timer!r}", [f"self.{name} = ticks", "return"]))
            body.append("    super()._set_countdown(name, ticks)")
        if issubclass(code, Role):
            names = [tuple(base.__name__ for base in other.code.__mro__[:-3]) for other in self._parts]
            tests = (
                f"(name in {each} and self.{ROLES}[node] == {index})" for index, each in enumerate(names)
            )
            text = "`{name}` is not a role of this system"
            body.append("def _has_role(self, node, name):")
            body += _indented(_guarded(f"name not in {sum(names, ())}", [f"raise TypeError(f{text!r})"]))
            body.append(f"    return {' or '.join(tests)}")
        text = "\n".join([f"class {code.__name__}({self._name(code)}):", *_indented(body), ""])
        source.register_text(file := f"<running {next(_serial)}>", text)
        before = self._scope.get(code.__name__)
        exec(compile(text, file, "exec", dont_inherit=True), self._scope)  # noqa: S102 - names of fields and methods
        running: type[Any] = self._scope.pop(code.__name__)
        if before:
            self._scope[code.__name__] = before
        return running

    def _handler(self, name: str, parameters: str, kind: EventKind | None) -> Iterator[str]:
        def body(index: int, part: Part) -> Iterator[str]:
            calls = ["running.start()"] if kind is None else list(self._calls(part.code, kind))
            fields = field_hints(part.code)
            values = {name: _read_field(f"node.{part.locate(name)}", hint) for name, hint in fields.items()}
            values |= {name: f"self.{name}" for name in part.code.__quorate_constants__}
            stored = {part.locate(x): f"running.{x}" for x in fields if x not in fixed_fields(part.code)}
            yield "nodes = self.every(NodeId)"
            yield f"running = Running{index}(me=me, nodes=nodes, peers=nodes - {{me}}, _effects=[], {_keywords(values)})"
            if kind == "message":  # a sender checks that its own version has a handler
                is_handled = self._is_instance("message", handled_types(part.code, "message"))
                if part.may_be_mixed:
                    yield from _guarded(f"not {is_handled}", ["return node, ()"])
            if kind == "timer" and part.code.__quorate_countdowns__:
                yield "running._set_countdown(timer, None)"
            yield from calls
            yield f"after = evolve(node, {_keywords(stored)})"
            yield from self._preview_upgrade(index, part) if part.upgrade else ()
            if kind == "request":
                yield from _guarded("after == node and not running._effects", ["return None"])
            yield "return after, tuple(running._effects)"

        return self._dispatch(f"def {name}(self, me, node{parameters}):", body)

    def _preview_upgrade(self, index: int, part: Part) -> Iterator[str]:
        """Yield the lines that convert `after`, so that the properties of the new version can read an old node."""
        assert part.upgrade is not None
        new, method = Part(part.state, part.upgrade[0]), part.upgrade[1]
        self._scope[f"Upgrading{index}"] = self._running_class(new)
        fixed, hints = fixed_fields(new.code), field_hints(new.code)
        taken = list_upgrades(new.code)[method]
        values = {name: _read_field(f"first.{name}", hint) for name, hint in hints.items()}
        kept = (x for x in hints if x in part.aliases and has_same_storage(part.code, new.code, x))
        values |= {name: _read_field(f"after.{part.locate(name)}", hints[name]) for name in kept}
        values |= {name: f"self.{name}" for name in new.code.__quorate_constants__}
        old = {name: _read_field(f"after.{part.locate(name)}", hint) for name, hint in taken.items()}
        built = [x for x, is_kept in durability(new.code).items() if is_kept and x not in fixed]
        yield f"first = {self._first_state(index, new, {name: f'node.{name}' for name in fixed})}"
        yield f"upgrading = Upgrading{index}(me=me, nodes=nodes, peers=nodes - {{me}}, _effects=[], {_keywords(values)})"
        yield f"upgrading.{method}({_keywords(old)})"
        yield f"after = evolve(after, {_keywords({name: f'upgrading.{name}' for name in built})})"

    def _calls(self, code: type[BaseNode], kind: EventKind) -> Iterator[str]:
        """Yield a branch for each event, which calls the handlers that take it."""
        handlers = [handler for handler in handlers_of(code) if handler.kind == kind]
        branches = {
            f"timer == {each.name!r}": [f"running.{each.name}()"] for each in handlers if not each.types
        }
        for cls in sorted(dict.fromkeys(handled_types(code, kind)), key=lambda cls: -len(cls.__mro__)):
            branches[self._is_instance(kind, [cls])] = [
                f"running.{each.name}({kind}{', sender' if each.takes_sender else ''})"
                for each in handlers
                if issubclass(cls, each.types)
            ]
        for position, (test, calls) in enumerate(branches.items()):
            yield from (f"{'elif' if position else 'if'} {test}:", *_indented(calls))

    # -- time --

    def _count_down(self) -> Iterator[str]:
        """Yield the methods of `TimedCluster` that read and change the countdowns of a node."""

        def test(header: str, condition: str) -> Iterator[str]:
            def body(_: int, part: Part) -> Iterator[str]:
                countdowns = part.code.__quorate_countdowns__.items()
                tests = (condition.format(timer=timer, ticks=f"node.{name}") for timer, name in countdowns)
                yield f"return {' or '.join(f'({each})' for each in tests) or False}"

            return self._dispatch(header, body)

        def tick(_: int, part: Part) -> Iterator[str]:
            names = part.code.__quorate_countdowns__.values()
            values = {name: f"None if node.{name} is None else node.{name} - 1" for name in names}
            yield f"return evolve(node, {_keywords(values)})" if values else "return node"

        yield from test("def _is_counting(self, node):", "{ticks} is not None")
        yield from test("def _is_overdue(self, node):", "{ticks} is not None and {ticks} <= -self.drift")
        yield from test("def _is_too_late(self, node):", "{ticks} is not None and {ticks} < -self.drift")
        yield from test(
            "def _is_early(self, node, timer):", "timer == {timer!r} and {ticks} is not None and {ticks} > 0"
        )
        yield from self._dispatch("def _tick(self, node):", tick)
        yield from _TIME.splitlines()

    # -- first states --

    def _first_state(self, index: int, part: Part, fixed: Mapping[str, str]) -> str:
        values = dict(fixed)
        for name, hint in field_hints(part.code).items():
            default = default_of(part.code, name)
            if isinstance(default, Each):
                keys = self._name(get_args(hint.__origin__)[0])
                values[part.locate(name)] = (
                    f"{{key: copy_value({self._name(default.value)}) for key in self.every({keys})}}"
                )
            elif default is not NO_DEFAULT and (
                default != default_of(part.state, part.locate(name))
                or (default and is_mutable_value(default))
            ):
                values[part.locate(name)] = f"copy_value({self._name(default)})"
        return f"State{index}({_keywords(values)})"

    def _recover(self, index: int, part: Part) -> Iterator[str]:
        yield f"first = {self._first_state(index, part, {name: f'node.{name}' for name in fixed_fields(part.state)})}"
        volatile = (part.locate(name) for name, is_kept in durability(part.code).items() if not is_kept)
        values = {name: f"first.{name}" for name in volatile}
        values |= {name: f"first.{name} if {test} else node.{name}" for name, test in part.lost.items()}
        yield f"return evolve(node, {_keywords(values)})"

    def _without_disk(self, index: int, part: Part) -> Iterator[str]:
        yield f"return {self._first_state(index, part, {name: f'node.{name}' for name in fixed_fields(part.state)})}"

    def _boot(self) -> Iterator[str]:
        """Yield `boot`. With roles or an ordering, only running nodes call it, and make the canonical choice."""
        yield "def boot(self, me):"
        if not self._chosen:
            yield f"    return {self._first_state(0, self._parts[0], {})}"
            return
        yield "    order = in_order(self.every(NodeId))"
        if "roles" in self._chosen:
            counts = self._counts()
            rest = f"self.nodes - ({' + '.join(['0', *counts.values()])})"
            indices = " + ".join(
                f"[{index}] * ({counts.get(index, rest)})" for index in range(len(self._parts))
            )
            yield f"    roles = assign_roles(order, {indices})"
        arguments = ", ".join(self._chosen)
        yield f"    return self._boot_as(me, {arguments})"
        yield f"def _boot_as(self, me, {arguments}):"
        for index, part in enumerate(self._parts):
            test = f"roles[me] == {index}" if index < len(self._parts) - 1 else ""
            first = self._first_state(index, part, fixed_fields(part.state))
            yield from _indented(_guarded(test, [f"return {first}"]))

    def _counts(self) -> dict[int, str]:
        counts = (getattr(part.state, "__quorate_count__", None) for part in self._parts)
        return {
            index: f"self.{count}" if isinstance(count, str) else str(count)
            for index, count in enumerate(counts)
            if count is not None
        }

    def _boots(self) -> Iterator[str]:
        """Yield the initial states, and the lemmas that what they choose never changes."""
        hints = {
            "order": Annotated[tuple[NodeId, ...], MaxLen("nodes")],
            "roles": Map[NodeId, Annotated[int, Between(0, len(self._parts) - 1)]],
        }
        conditions = {
            "order": "len(order) == self.nodes and "
            + _IS_ORDERING.format(order="order", nodes="self.every(NodeId)"),
            "roles": self._has_counts("self.every(NodeId)", "roles[{}]"),
        }
        arguments = ", ".join(self._chosen)
        yield from _BOOTS.format(
            arguments=arguments,
            parameters=", ".join(f"{name}: {self._name(hints[name])}" for name in self._chosen),
            condition=" and ".join(conditions[name] for name in self._chosen),
            lost=self._name(frozenset[Given[NodeId]]),
        ).splitlines()
        if "roles" in self._chosen:
            tests = (
                f"{index} if {test} else " if test else str(index)
                for index, _, test in self._by_class("node")
            )
            counts = self._has_counts("w.nodes", "self._role_of(w.nodes[{}])")
            yield from _ROLES_LEMMA.format(role="".join(tests), counts=counts).splitlines()
        orderings = [
            (self._is_instance("{0}", [part.state]), name)
            for part in self._parts
            for name, chosen in fixed_fields(part.state).items()
            if chosen == "order"
        ]
        if orderings:
            yield "@lemma"
            yield "def order_is_fixed(self, w):"
            yield '    """All nodes have the same list, which has each node once."""'
            facts = [
                f"all(len(a.{name}) == self.nodes and {_IS_ORDERING.format(order=f'a.{name}', nodes='w.nodes')} "
                f"for a in w.nodes.values() if {test.format('a')})"
                for test, name in orderings
            ] + [
                f"all(a.{left} == b.{right} for a in w.nodes.values() if {first.format('a')} "
                f"for b in w.nodes.values() if {second.format('b')})"
                for (first, left), (second, right) in itertools.combinations_with_replacement(orderings, 2)
            ]
            yield f"    return {' and '.join(facts)}"

    def _has_counts(self, nodes: str, role: str) -> str:
        tests = [
            f"len({{n for n in {nodes} if {role.format('n')} == {index}}}) == {count}"
            for index, count in self._counts().items()
        ]
        return " and ".join(tests or ["True"])


_TYPED: tuple[EventKind, ...] = ("message", "request")

_SAMPLES: dict[type[Any], dict[str, tuple[Any, int]]] = {
    int: {SMALLEST_INT: (int, 0), SAMPLE_CONSTANTS[int]: (int, 2)},
    str: {SAMPLE_CONSTANTS[str]: (Annotated[int, Between(1, 26)], 2)},
}

_IS_ORDERING = (
    "all(n in {order} for n in {nodes}) and "
    "all(x != y for i, x in enumerate({order}) for j, y in enumerate({order}) if i < j)"
)

_BOOTS = '''\
def _is_choice(self, {arguments}):
    return {condition}
def _boot_all(self, {arguments}):
    return Map({{n: self._boot_as(n, {arguments}) for n in self.every(NodeId)}})
def _first_sends_given(self, {parameters}):
    return self._first_sends(self._boot_all({arguments})) if self._is_choice({arguments}) else frozenset()
@initial
def boots(self, {parameters}, lost: {lost} = subset_of(_first_sends_given)) -> Whole | None:
    """Every node boots and starts."""
    return self._start_all(self._boot_all({arguments}), lost) if self._is_choice({arguments}) else None
'''

TIME_LEMMA = "timers_fire_in_time"

_TIME = f'''\
def _is_due(self, node, timer):
    return not self._is_early(node, timer)
@lemma
def {TIME_LEMMA}(self, w):
    """No timer is later than `drift` allows."""
    return not any(self._is_too_late(node) for node in w.nodes.values())
'''

_ROLES_LEMMA = f'''\
def _role_of(self, node):
    return {{role}}
@lemma
def roles_are_fixed(self, w):
    """Every node knows the role of every node, and each role has its number of nodes."""
    known = all(a.{ROLES}[n] == self._role_of(b) for a in w.nodes.values() for n, b in w.nodes.items())
    return known and {{counts}}
'''


def _all_parts(cluster: type[Any]) -> Iterator[Part]:
    return (part for base in cluster.__mro__ if is_generated_cluster(base) for part in parts_of(base))


def _assign_roles(order: Iterable[NodeId], roles: Iterable[int]) -> Map[NodeId, int]:
    return Map(zip(order, roles, strict=True))


def _in_order(nodes: Iterable[NodeId]) -> tuple[NodeId, ...]:
    """Order nodes by name. That breaks symmetry, which `named_members` reports if checked code may reach this."""
    return tuple(sorted(nodes, key=order))


def _require_distinct_classes(hints: Sequence[Any], node_class: type[BaseNode]) -> None:
    for cls, count in Counter(get_origin(hint) or hint for hint in hints).items():
        if count > 1:
            raise node_error(
                f"`{node_class.__name__}` sends or receives `{cls.__name__}` with {count} different type arguments",
                f"Write a class for each, or one `{cls.__name__}` whose argument is a union.",
                source.at_class(node_class),
                "A value does not know its type arguments, so no handler could tell them apart.",
            )


def _union(classes: Iterable[type[Any]]) -> Any:
    distinct = tuple(dict.fromkeys(classes))
    return Union[distinct] if distinct else None  # noqa: UP007 - a computed type


def _keywords(values: Mapping[str, str]) -> str:
    return ", ".join(f"{name}={value}" for name, value in values.items())


def _indented(lines: Iterable[str]) -> list[str]:
    return [indent(line, "    ") for line in lines]


def _guarded(test: str, lines: Iterable[str]) -> list[str]:
    return [f"if {test}:", *_indented(lines)] if test else list(lines)
