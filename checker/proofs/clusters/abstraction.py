"""Derives an ordinary model that simulates a `Cluster`, and decides which of its properties carry over.

The model has the cluster's nodes, timers and history, and a set of packets that includes those in flight. Each real
step is matched by one that keeps this relation (`environment`): a delivery may leave its packet in the set, and a lost
packet is one that is never delivered. So an invariant of the nodes that holds here holds in the cluster. A violation
here may be spurious. Reachability and liveness do not carry over, and are removed.

The spec's own code could break the simulation by reading what differs, so its compiled form is analysed (`dependence`):

- A property may read the packets only if removing one cannot make it false. `all(ok(p) for p in w.in_flight)` carries
  over, and `any(...)` does not. The same goes for the replies, if they can be lost.
- A restriction, such as a `may_fire` that waits for an empty network, is dropped, which only adds steps.
- Any other step that depends on the difference is refused. A counter that the spec reads is kept.

The compiler drops a branch that the guessed types rule out, so the analysis holds only for types that are no wider.

This assumes the standard environment (`_require_conditions`), and that no bound prunes a step whose message is really
lost (`lost_outputs`). `tests/proofs/clusters/test_simulation.py` checks the relation and the rule for properties.
"""

import ast
import types
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from functools import cache
from typing import Annotated, Any, cast

import attrs
from attrs import evolve, frozen

from checker.compiler.compile_model import ModelCompiler
from checker.compiler.ir.program import Predicate, Program
from checker.compiler.ir.typing import options
from checker.engine.declare import declare
from checker.engine.network.conditions import Unsupported, parse_exactly, require_standard_environment
from checker.engine.temporal.refinement.program import with_refinements
from checker.frontend.declared import STEPS, Action, Declaration
from checker.frontend.marks import UNMARKED, marked_methods, owner_of
from checker.frontend.relaxed import marks_of_constants
from checker.lang import records
from checker.lang.bounds import Between, Provided
from checker.lang.cluster import Cluster, RecordingCluster
from checker.lang.errors import CallError, SpecError
from checker.lang.extensions import REPLACED
from checker.lang.guesses import Outgrown
from checker.lang.hints import type_arguments
from checker.lang.introspection import signature
from checker.lang.model import ROLE, Role
from checker.lang.protocol import C
from checker.lang.system_cluster import LOSE_DISK, SystemCluster, TimedCluster, list_own_classes
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType
from checker.lang.world import PROOF_FIELDS, World
from checker.lang.wrappers import as_written
from checker.proofs.clusters.dependence import OPAQUE, Uses, is_antitone, names_world, reads_only_members
from checker.proofs.clusters.environment import (
    DELAYS,
    UNRECORDED,
    DeadlineNetwork,
    PendingNetwork,
    SentNetwork,
    always_may_fire,
)
from checker.proofs.clusters.worlds import DeadlineWorld, PendingWorld, SentWorld
from checker.proofs.first_order.free_constants import identifiers_in
from checker.proofs.guessed_types import declare_like, share_guesses

AnyCluster = Cluster[Any, Any, Any, Any, Any, Any, Any]

COUNTERS = frozenset({"crashes", "requests"})

MANY_IN_FLIGHT = 16
"""The bound on messages in a search of the real cluster."""

STUTTERING = "_when_stuttering"
"""The suffix of the invariant which says that a step property allows a step that changes nothing.

A prover skips such steps, but in the real cluster they may change the network or a counter.
"""

_ACTIONS = ("network_delivers", "timer_fires", "client_requests", "node_crashes", "node_restarts")
_SUBSUMED = ("network_delivers_a_copy", "network_loses", "node_crashes_while_sending")
_STEPS = ("initial", "action")
_NAMES_WORLD = "it uses the class `World`, which the states of a proof do not have"
_ORIGIN = "__quorate_cluster__"


@frozen
class Precision:
    """What an abstract model keeps track of. With `consumes`, a delivery removes a packet that was sent only once.

    With `has_deadlines`, which excludes that, packets obey the `max_delay`.
    """

    consumes: bool = False
    counters: frozenset[str] = frozenset()
    has_deadlines: bool = False


@frozen
class Abstraction:
    """A model that simulates a cluster.

    `excluded` says for a property or lemma why it need not hold in the cluster if it holds here. The model lacks
    such properties. `ignored` names the spec's restrictions of the environment that the model does not obey.
    `analysed` declares the same model with all counters, and has the guessed types for it.
    """

    model: AnyCluster
    precision: Precision
    excluded: Mapping[str, str]
    ignored: frozenset[str]
    analysed: Declaration

    def covers(self, declaration: Declaration) -> bool:
        """True if the analysis holds for a declaration of the model. Otherwise the next analysis gets its types."""
        with suppress(Outgrown):
            share_guesses(self.analysed, declaration)
        return self.is_current()

    def is_current(self) -> bool:
        """False once a guessed type has become wider than the one that was analysed."""
        return self.analysed.adapter is None or self.analysed.adapter.is_current()


def abstract_cluster(declaration: Declaration, precision: Precision) -> Abstraction:
    """Return an abstraction that also has the counters which the spec reads. Raises Unsupported or SpecError."""
    model = cast(AnyCluster, declaration.model)
    assert not (precision.consumes and model.duplicating)
    _require_conditions(declaration)
    if precision.has_deadlines:
        _require_deadlines(model, precision)
    marked = marked_methods(type(model))
    unused = {
        name
        for name, (_, role) in marked.items()
        if role.kind in ("sometimes", "final", "temporal", "fairness")
    }
    excluded = {
        name: _NAMES_WORLD
        for name, (_, role) in marked.items()
        if name not in unused and role.kind not in _STEPS and names_world(type(model), [name])
    }
    removed = frozenset({*unused, *excluded, *_bypassed_overrides(model)})
    while True:
        derived = declare_like(_derive(model, evolve(precision, counters=COUNTERS), removed), declaration)
        program, obstacles = _compile(derived)
        excluded |= {name: why for name, why in obstacles.items() if name in marked}
        inexact = set(obstacles) if program is None else _inexact_restrictions(model, derived, program)
        if program is not None and not inexact:
            break
        assert not inexact <= removed
        removed |= inexact
    uses = Uses(program)
    excluded |= {p.name: why for p in program.properties if (why := _why_excluded(model, program, uses, p))}
    lemmas = {lemma.name for lemma in derived.lemmas}
    removed |= excluded.keys() - lemmas
    reads = {p.name: uses.of_expression(p.body) for p in (*program.properties, *program.boundary)}
    needed = {use for _, use in _uses_in_steps(derived, program)} | _constants_in_types(derived, removed)
    if "max_in_flight" in needed:
        raise Unsupported("one of its own types, or a model that it refines, depends on `max_in_flight`")
    _require_all_events(declaration, derived, needed)
    needed.update(*(reads[name] for name in reads.keys() - removed - lemmas))
    counters = (
        precision.counters | _counters_in(needed) | {name for name in COUNTERS if getattr(model, name) == 0}
    )
    precision = evolve(precision, counters=counters)
    uncounted = {name for name in lemmas if not _counters_in(reads[name]) <= counters}
    excluded |= dict.fromkeys(uncounted, "it reads the number of crashes or requests")
    removed |= uncounted
    ignored = removed & {*_ACTIONS, "may_fire", *(boundary.name for boundary in declaration.boundary)}
    if isinstance(model, TimedCluster) and model.max_delay is not None and not precision.has_deadlines:
        ignored |= {"max_delay"}
    return Abstraction(_derive(model, precision, removed), precision, excluded, ignored, derived)


def is_abstraction(model: object) -> bool:
    """True for a model that is derived from a cluster."""
    return hasattr(model, _ORIGIN)


def real_cluster(derived: object, proved: Sequence[str]) -> tuple[AnyCluster, list[str]] | None:
    """Return the cluster of a derived model, with room for messages, and its own properties among the proved ones."""
    if not is_abstraction(derived):
        return None
    cls = getattr(derived, _ORIGIN)
    own = {name for name, (_, role) in marked_methods(cls).items() if role.kind != "lemma"}
    names = [name for name in proved if name.removesuffix(STEPS) in own]
    return with_many_messages(_with_constants(cls, derived)), names


def with_many_messages(model: AnyCluster) -> AnyCluster:
    """Return a cluster with a large `max_in_flight`, unless the spec does not allow that."""
    try:
        larger = evolve(model, max_in_flight=max(model.max_in_flight, MANY_IN_FLIGHT))
        declare(larger)
    except CallError, ValueError:
        return model
    return larger


def may_drop_outputs(model: AnyCluster) -> bool:
    """True if a step may have a message or a reply among its effects that never reaches the state."""
    has_faults = model.lossy or model.crashes > 0 or not model.restarts  # a node may start out down
    return has_faults or _is_overridden(type(model), "with_message")


# -- the derived class --


def _derive(model: AnyCluster, precision: Precision, removed: frozenset[str]) -> AnyCluster:
    return _with_constants(_derive_class(cast(Any, type(model)), precision, removed), model)


def _with_constants(cls: type[AnyCluster], model: Any) -> AnyCluster:
    return cls(**{field.alias: getattr(model, field.name) for field in attrs.fields(cls) if field.init})


@cache  # guessed types belong to a class, and must survive a restart
def _derive_class(cls: type[Any], precision: Precision, removed: frozenset[str]) -> type[AnyCluster]:
    arguments = type_arguments(cls, Cluster)
    network, world = cast(
        Any, (PendingNetwork, PendingWorld) if precision.consumes else (SentNetwork, SentWorld)
    )
    if precision.has_deadlines:
        network, world = DeadlineNetwork, DeadlineWorld
    counters = [
        Annotated[int, Between(0, name if name in precision.counters else 0)] for name in sorted(COUNTERS)
    ]
    state = world[(*(hint for parameter, hint in arguments.items() if parameter is not C), *counters)]
    members: dict[str, Any] = {
        "__module__": cls.__module__,
        "__qualname__": f"{cls.__qualname__}Abstraction",
        "__doc__": cls.__doc__,
        _ORIGIN: cls,
        REPLACED: {World: state},
        **{f"_counts_{name}": name in precision.counters for name in COUNTERS},
        UNMARKED: removed.union(
            _SUBSUMED, (f"unrestricted_{name}" for name in _ACTIONS if name not in removed)
        ),
    }
    if issubclass(cls, SystemCluster):
        members |= UNRECORDED | (DELAYS if precision.has_deadlines else {})
    if "may_fire" in removed:
        members["may_fire"] = always_may_fire
    for name, (function, role) in marked_methods(cls).items():
        if role.kind == "always" and len(signature(function).parameters) == 3 and name not in removed:
            members[name + STUTTERING] = _when_stuttering(function)
    # `RecordingCluster` comes last, because the unrestricted requests must be recorded too.
    layers = dict.fromkeys(
        [network, SentNetwork, *([RecordingCluster] if issubclass(cls, RecordingCluster) else [])]
    )
    bases = (cls, *(layer[tuple(arguments.values())] for layer in layers))
    derived = types.new_class(cls.__name__, bases, exec_body=lambda namespace: namespace.update(members))
    return cast("type[AnyCluster]", records.frozen(slots=False)(derived))


def _when_stuttering(step_property: Callable[..., bool]) -> Callable[..., bool]:
    def allows_stuttering(self: Any, w: World[Any, Any, Any, Any, Any, Any]) -> bool:
        """The step property allows a step that changes only the network."""
        return step_property(self, w, w)

    setattr(allows_stuttering, ROLE, Role("always"))
    return allows_stuttering


# -- conditions --


def _require_conditions(declaration: Declaration) -> None:
    require_standard_environment(declaration)
    cls = type(declaration.model)
    marked = marked_methods(cls)
    for name, (_, role) in marked_methods(Cluster).items():
        if name in marked and marked[name][1].when != role.when:
            raise Unsupported(f"`{name}` has its own condition")
    if _with_constants(cast(Any, cls), declaration.model) != declaration.model:
        raise Unsupported("its constructor changes the constants that it is given")
    if names_world(cls, (name for name, (_, role) in marked.items() if role.kind in _STEPS)):
        raise Unsupported(_NAMES_WORLD)
    for name in ("first_sends", LOSE_DISK):
        if any(name in vars(owner) for owner in list_own_classes(cls)):
            raise Unsupported(f"`{name}` is overridden")
    own = {*dir(PendingNetwork), *dir(DeadlineNetwork), *(f"_counts_{name}" for name in COUNTERS)} - set(
        dir(Cluster)
    )
    for name in dir(cls):
        if (name in own and not name.startswith("__")) or name.endswith(STUTTERING):
            raise Unsupported(f"the prover needs the name `{name}`")
    for initial in filter(_has_standard_domain, declaration.initial):
        for owner in cls.__mro__[: cls.__mro__.index(Cluster)]:
            for name in {initial.name, "boots"} & vars(owner).keys():
                if not _only_passes_on(vars(owner)[name]):
                    raise Unsupported(f"`{owner.__name__}.{name}` reads which messages are lost")
        if any(initial.parameters[0].name in parameter.arguments for parameter in initial.parameters):
            raise Unsupported(f"a parameter of `{initial.name}` depends on which messages are lost")


def _require_deadlines(model: AnyCluster, precision: Precision) -> None:
    """Raise Unsupported unless each message that a step sends must arrive in time, if no node crashes."""
    if not isinstance(model, TimedCluster) or model.max_delay is None:
        raise Unsupported("a lemma reads `deadlines`, but messages have no `max_delay`")
    if model.lossy or _is_overridden(type(model), "with_message"):
        raise Unsupported("a lemma reads `deadlines`, but the network may lose messages")
    if precision.consumes:
        raise Unsupported("a lemma reads `deadlines`, which only goes with `sent`")


def _require_all_events(declaration: Declaration, derived: Declaration, uses: Set[str]) -> None:
    """Raise Unsupported if a node of the cluster can handle an event that the derived model does not offer."""
    model = cast(AnyCluster, declaration.model)
    # `network_loses` restarts a node even without the action `node_restarts`.
    if model.lossy and model.restarts and model.crashes == 0 and uses & {"down=", "crashes="}:
        raise Unsupported("a node starts out down and may restart, although `crashes` is 0")
    own = _list_command_types(declaration, "client_requests")
    offered = _list_command_types(derived, "unrestricted_client_requests")
    if offered and any(option not in offered for option in own):
        raise Unsupported("`client_requests` has its own type for the command")


def _list_command_types(declaration: Declaration, name: str) -> list[FiniteType]:
    commands = (action.parameters[-1].type for action in declaration.actions if action.name == name)
    return [option for type_ in commands for option in options(type_)]


def _only_passes_on(method: Any) -> bool:
    """True if a method uses its first parameter only as the first argument of `super().boots` or `self.boots`."""
    node = parse_exactly(method)
    if node is None or node.args.posonlyargs or len(node.args.args) < 2:
        return False
    passed = [
        call.args[0]
        for call in ast.walk(node)
        if isinstance(call, ast.Call)
        and call.args
        and ast.unparse(call.func) in ("super().boots", "self.boots")
    ]
    lost = node.args.args[1].arg
    return all(part in passed for part in ast.walk(node) if isinstance(part, ast.Name) and part.id == lost)


def _has_standard_domain(action: Action) -> bool:
    """True if the first parameter ranges over the deliverable packets, or over the first messages to lose."""
    return action.name == "network_delivers" or any(
        action.name not in _ACTIONS
        and parameter.subsets
        and as_written(parameter.function) is Cluster.first_sends
        for parameter in action.parameters[:1]
    )


def _is_overridden(cls: type[Any], name: str) -> bool:
    return owner_of(cls, name) not in (Cluster, RecordingCluster)


def _bypassed_overrides(model: AnyCluster) -> Iterator[str]:
    """Yield the overridden actions whose steps the cluster can also take as a fault, which ignores the override."""
    for name in _ACTIONS:
        is_bypassed = not model.lossy if name == "node_crashes" else model.lossy
        if _is_overridden(type(model), name) and (
            is_bypassed or (name == "network_delivers" and model.duplicating)
        ):
            yield name


# -- what the spec reads --


def _compile(derived: Declaration) -> tuple[Program | None, dict[str, str]]:
    """Compile a derived model, or return the methods that it has to do without, each with the reason."""
    compiler = ModelCompiler(derived)
    try:
        program = compiler.program(None)
    except SpecError:
        cls = getattr(derived.model, _ORIGIN)
        names = [method.name for method in compiler.refused if not isinstance(method, Action)]
        steps = {method.name for method in compiler.refused} - set(names)
        if not names and "timer_fires" in {name.removeprefix("unrestricted_") for name in steps}:
            names = (
                ["may_fire"]
                if cast(Any, type(derived.model)).may_fire not in (always_may_fire, Cluster.may_fire)
                else []
            )
        names = names or [name for name in _ACTIONS if name in steps and _is_overridden(cls, name)]
        if not names:
            raise
        return None, {name.removesuffix(STUTTERING): _NOT_COMPILED for name in names}
    for refinement in derived.refinements:
        try:
            with_refinements(program, evolve(derived, refinements=(refinement,)))
        except SpecError:
            return None, {refinement.name: _NOT_COMPILED}
    return with_refinements(program, derived), {}


_NOT_COMPILED = (
    "it cannot be compiled for a network that is a set, which does not count the copies of a message"
)


def _growing_fields(model: AnyCluster) -> frozenset[str]:
    return PROOF_FIELDS | {"replies"} if model.lossy or model.crashes > 0 else PROOF_FIELDS


def _unknown_uses(model: AnyCluster) -> frozenset[str]:
    """Return the uses whose abstract value says nothing about the real one."""
    return frozenset({OPAQUE, "self.max_in_flight", *(["links"] if model.fifo else [])})


def _uses_in_steps(derived: Declaration, program: Program) -> Iterator[tuple[str, str]]:
    uses = Uses(program)
    for action, step in zip(
        (*derived.initial, *derived.actions), (*program.initial, *program.actions), strict=True
    ):
        yield from uses.of_spec(step, standard_domain=_has_standard_domain(action))


def _inexact_restrictions(model: AnyCluster, derived: Declaration, program: Program) -> set[str]:
    """Return the restrictions that might disable a real step here. Raises Unsupported if other code is inexact."""
    inexact = _growing_fields(model) | _unknown_uses(model)
    names = {p.name for p in program.boundary if Uses(program).of_expression(p.body) & inexact}
    initial = {step.name for step in derived.initial}
    for method, use in sorted(set(_uses_in_steps(derived, program))):
        if use in inexact or (use.endswith("=") and use != "history=" and method not in initial):
            if method != "may_fire" and not (method in _ACTIONS and _is_overridden(type(model), method)):
                raise Unsupported(f"`{method}` {_describe(use)}")
            names.add(method)
    return names


def _why_excluded(model: AnyCluster, program: Program, uses: Uses, predicate: Predicate) -> str:
    used, growing = uses.of_expression(predicate.body), _growing_fields(model)
    for use in sorted(used):
        if use in _unknown_uses(model) or (use.endswith("=") and use[:-1] in growing):
            return f"it {_describe(use)}"
    for use in sorted(used & growing):
        if predicate.is_refinement or not is_antitone(program, predicate, growing):
            return f"it {_describe(use)}, and may become false when one of them is delivered or lost"
    if not reads_only_members(program, predicate.body):
        return "it uses `in_flight` other than in `for`, `in`, `len` or a test for emptiness"
    return ""


def _counters_in(uses: Set[str]) -> set[str]:
    return {name for name in COUNTERS if name in uses or f"self.{name}" in uses}


def _describe(use: str) -> str:
    if use == OPAQUE:
        return "uses a whole state or a method of the environment"
    if use.endswith("="):
        return f"changes `{use[:-1]}`"
    return "reads the messages in flight" if use in PROOF_FIELDS else f"reads `{use}`"


def _constants_in_types(derived: Declaration, removed: Set[str]) -> set[str]:
    """Return the constants that the spec's own bounds and conditions mention, or that it gives to an abstract model."""
    roots = [type_ for name, type_ in derived.state.fields if name not in COUNTERS]
    roots += [
        parameter.type for step in (*derived.initial, *derived.actions) for parameter in step.parameters
    ]
    texts = [getattr(part, "text", "") for part in all_parts(*roots)]
    texts += [mark.condition for *_, mark in marks_of_constants(type(derived.model), Provided)]
    for refinement in derived.refinements:
        if refinement.name not in removed:
            texts += [*attrs.fields_dict(cast(Any, refinement.abstract)), *dict(refinement.given).values()]
    return set().union(*map(identifiers_in, texts))
