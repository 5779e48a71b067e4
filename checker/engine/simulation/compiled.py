"""Compiles the steps and properties of node classes for `network.c`, which then takes millions of steps a second.

Only what a run calls is translated, with one order for each loop over a set. A guessed type gets room for far more
than CPython has seen so far. None of this needs a guard, because CPython replays whatever a run finds.
"""

import ctypes
from collections.abc import Callable, Iterable, Iterator, Sequence
from random import Random
from typing import Any

from attrs import evolve

from checker.compiler.compile_model import ModelCompiler
from checker.compiler.functions import Callee, call_values
from checker.compiler.ir.nodes import BOOL, Call, Local
from checker.compiler.ir.passes.conditions import split_conditions
from checker.compiler.ir.passes.constant_folding import fold_constants
from checker.compiler.ir.passes.dead_functions import reachable_functions
from checker.compiler.ir.passes.rewriting import rewrite_program
from checker.compiler.ir.program import Function, Program, Variable
from checker.compiler.ir.traversal import iter_subexpressions, rewrite_bottom_up
from checker.compiler.loops import without_order_check
from checker.compiler.scope import SELF
from checker.engine.native.bits import words_for
from checker.engine.native.emit.control import emit_function
from checker.engine.native.emit.handlers import HANDLERS
from checker.engine.native.emit.unit import Unit
from checker.engine.native.layout.bounds import list_bound_sites
from checker.engine.native.layout.codec import Codec
from checker.engine.native.layout.layouts import Layouts
from checker.engine.native.layout.shapes import WORD
from checker.engine.simulation import compiled_steps, library
from checker.engine.simulation.cluster import CRASH, REQUEST, RESTART, SimulatedModel, Taken, list_in_flight
from checker.engine.simulation.in_place import FEW_REQUESTS, Watch
from checker.frontend.declared import Declaration
from checker.frontend.reader import declare_written
from checker.lang.cluster import Cluster
from checker.lang.consistency import DECLARED
from checker.lang.freezing import freeze, thaw
from checker.lang.guesses import Guesses
from checker.lang.source import at_function
from checker.lang.system_cluster import LOSE_DISK, TICK
from checker.lang.thawed import seal
from checker.lang.types import FiniteType, Guess, SeqType, TupleType
from checker.lang.values import Bag
from checker.lang.wrappers import as_written

MAX_COMMANDS = 1000
"""Maximum number of commands that are compiled in. Of more, a sample is."""

MAX_ORDERS = 32
"""A consistency model gets room for twice this number of partial orders of a history."""


def declare_widely(instance: SimulatedModel, guesses: Guesses, values: Iterable[object]) -> Declaration:
    """Add some values of an instance to the guesses, and return a declaration with room around them and no network."""
    for value in (*values, *instance.list_commands(), *(start.world for start in instance.starts)):
        guesses.observe(value, guesses.unnamed, given=True)
    guesses.saturate()
    model: Any = instance.declaration.model
    return declare_written(evolve(model, fifo=False, max_in_flight=1), guesses)


class CompiledSteps:
    """The steps of an instance in C, with the types of a `declaration` from `declare_widely`.

    Raises SpecError if the spec is outside the compiled subset, CallError without a C compiler, and Misfit or
    Unrepresentable if a first state or a command does not fit. That compiler runs until `load` is called.
    """

    def __init__(self, instance: SimulatedModel, watch: Watch, declaration: Declaration) -> None:
        self.starts, commands, self.state = instance.starts, instance.list_commands(), declaration.state
        self.commands = Random(0).sample(commands, MAX_COMMANDS) if commands[MAX_COMMANDS:] else commands
        source = _Source(instance, watch, declaration)
        self._packet, self._codec = source.packet, source.codec
        self._wait = library.start_build(source.format(self.starts, self.commands), declaration.name)

    def load(self) -> None:
        """Wait for the C compiler, and prepare the steps for a run. Raises CallError if it has failed."""
        pointer, size = ctypes.c_void_p, ctypes.c_size_t
        functions: dict[str, Sequence[Any]] = {
            "measure_steps": (size,),
            "measure_state": (size,),
            "prepare_steps": (None, pointer),
            "locate_escape": (ctypes.c_int, pointer),
            "pack_events": (ctypes.c_int, pointer, pointer, ctypes.c_int, pointer),
        }
        self._library = library.bind(self._wait(), functions)
        self.state_bytes: int = self._library.measure_state()
        self.memory = library.allocate(self._library.measure_steps())
        self._library.prepare_steps(self.memory)

    def locate_escape(self) -> int:
        """Return the line of C at which the last run has escaped."""
        return int(self._library.locate_escape(self.memory))

    def save_packets(self, events: Any, count: int) -> tuple[int, Callable[[int], Any]]:
        """Return how many events of the last run are within their types, and the function for the packet of each."""
        codec = self._codec
        if codec is None:
            return count, lambda _: None
        size, words = codec.words, (ctypes.c_uint64 * (count * codec.words))()
        count = self._library.pack_events(self.memory, events, count, words)
        return count, lambda at: seal(thaw(self._packet, codec.decode(words[at * size : (at + 1) * size])))


class _Source:
    """Generates the C of an instance: its functions, and the macros through which `steps.c` reaches them."""

    def __init__(self, instance: SimulatedModel, watch: Watch, declaration: Declaration) -> None:
        self._instance, self._watch, self._declaration = instance, watch, declaration
        self._compiler, self._fields = ModelCompiler(declaration), dict[str, Any](declaration.state.fields)
        self.packet = self._fields["in_flight"].item
        nodes, timers = self._fields["nodes"], self._fields["timers"].value
        self._types = {"w": declaration.state, "node": nodes.key, "state": nodes.value, "timer": timers.item}
        self._types |= {
            x.name: x.type for each in declaration.actions if each.name == REQUEST for x in each.parameters
        }
        self._calls = {"RUN_START": self._compile(compiled_steps.run_start, "w node")}
        self._types |= {"packet": self.packet, "step": self._calls["RUN_START"].type}
        for name, types in self._list_methods():
            method = getattr(compiled_steps, name, None) or getattr(type(declaration.model), name)
            self._calls[name.strip("_").upper()] = self._compile(method, types)
        names = {prop.name for prop in instance.properties}
        checked = [x for x in (*declaration.properties, *declaration.lemmas) if x.name in names]
        groups = {
            "INVARIANTS": [x for x in checked if x.kind != "step" and not _is_consistency_model(x.function)],
            "CONSISTENCY_MODELS": [x for x in checked if _is_consistency_model(x.function)],
            "STEP_PROPERTIES": [x for x in checked if x.kind == "step"],
            "BOUNDARY": list(declaration.boundary),
        }
        self._groups = {name: [*map(self._compile_property, group)] for name, group in groups.items()}
        program = self._build_program()
        self._layouts = Layouts(program, [*self._widen_monitors(program)])
        if watch.records and instance.model.requests > FEW_REQUESTS:
            self._fit_history(program, instance.model.requests)
        self._unit = Unit(program, self._layouts, notes_branches=True)
        self.codec = Codec(self._layouts, self.packet) if "LIST_PACKETS" in self._calls else None

    def _list_methods(self) -> Iterator[tuple[str, str]]:
        """Yield the methods that `steps.c` needs, each with the types of its parameters."""
        known = self._instance.known
        if not self._compiler.unit.types.is_empty(self.packet):
            yield from (("on_packet", "w packet"), ("list_packets", "node step"))
        if self._watch.timers:
            yield from ((name, "w node timer") for name in ("run_timeout", "may_fire", "fired"))
        if self._instance.list_commands():
            yield from ((name, "w node command") for name in ("run_request", "_with_request"))
        if CRASH in known:
            yield "apply_crash", "w node"
        if RESTART in known:
            yield "up", "w node"
        if LOSE_DISK in known:
            yield "apply_disk_loss", "w node"
        if TICK in known:
            yield from (("apply_tick", "w"), ("_is_due", "state timer"), ("_is_overdue", "state"))
        yield "apply_step", "w node step"

    def _compile(self, method: Callable[..., Any], roles: str) -> Call:
        """Compile a method for parameters with the named `_types`."""
        compiler, function, mro = self._compiler, as_written(method), type(self._declaration.model).__mro__
        owner = next((each for each in mro if function in vars(each).values()), Cluster)
        source = compiler.unit.source(function, owner, at_function(function))
        values = [Local(name, type=compiler.unit.types.intern(self._types[name])) for name in roles.split()]
        call = call_values(compiler.begin_method(function, BOOL)[0], Callee(source), [SELF, *values])
        assert isinstance(call, Call)
        return call

    def _compile_property(self, prop: Any) -> Call:
        predicate, state = self._compiler.compile_predicate(prop, "always"), self._compiler.state
        parameters = tuple(Variable(name, state) for name in predicate.states)
        self._compiler.unit.functions.append(Function(prop.name, parameters, predicate.body, prop.name))
        return Call(prop.name, (), type=BOOL)

    def _build_program(self) -> Program:
        declaration, functions = self._declaration, tuple(self._compiler.unit.functions)
        constants = tuple((each.name, each.type, each.value) for each in declaration.constants)
        program = Program(declaration.name, constants, declaration.state, (), (), (), (), (), functions)
        program = rewrite_program(program, lambda body, _: rewrite_bottom_up(body, without_order_check))
        program = split_conditions(fold_constants(program))
        roots = [*self._calls.values(), *(call for group in self._groups.values() for call in group)]
        return evolve(program, functions=reachable_functions(roots, program.functions))

    def _widen_monitors(self, program: Program) -> Iterator[SeqType]:
        """Yield a limit for each list of partial orders. The usual room would end the runs whose requests overlap most."""
        for function in reachable_functions(self._groups["CONSISTENCY_MODELS"], program.functions):
            for kind in (node.type for node in iter_subexpressions(function.body)):
                if isinstance(kind, SeqType) and isinstance(kind.item, TupleType) and kind.limit is None:
                    yield SeqType(kind.item, MAX_ORDERS)

    def _fit_history(self, program: Program, requests: int) -> None:
        """Each operation has room for all replies, so the usual margins would make a long history most of the state."""
        fix = self._layouts.limits.fix
        fix(self._fields["operations"], requests + 1)
        fix(self._fields["replies"], requests + 1)
        fix(SeqType(BOOL, None), requests + 1)
        for orders in self._widen_monitors(program):
            fix(orders, 4 * requests)

    def format(self, starts: Sequence[Taken], commands: Sequence[Any]) -> str:
        """Return the translation unit."""
        macros: dict[str, object] = {
            f"{name}(...)": self._format_call(call) for name, call in self._calls.items()
        }
        for name, group in self._groups.items():
            macros[f"{name}(...)"] = " && ".join(map(self._format_call, group)) or "true"
        macros |= self._define_model() | self._define_packets()
        lines = [
            *(f"#define {name} {text}" for name, text in macros.items()),
            *self._list_data(starts, commands),
        ]
        parts = '#include "steps.h"', self._unit.text(), *lines
        return "\n".join([*parts, '#include "steps.c"\n'])

    def _format_call(self, call: Call) -> str:
        function = emit_function(self._unit, HANDLERS, call.function)
        return f"{function.name}({'worker, ' if function.escapes else ''}__VA_ARGS__)"

    def _define_model(self) -> dict[str, object]:
        layouts, model, operations = self._layouts, self._instance.model, self._fields["operations"]
        return {
            "NODE_STEP": layouts.name(self._types["step"]),
            "ARE_EQUAL_NODES": layouts.operation("equal", self._fields["nodes"].value),
            "HAS_SAME_OPERATIONS(a, b)": layouts.call(
                "equal", operations, "&a->operations", "&b->operations"
            ),
            "FIND_BROKEN_BOUND(p)": self._format_bound_test(self._declaration.state),
            "REMEMBERS": int(self._watch.remembers),
            "NODES": model.nodes,
            "REQUESTS": model.requests,
            "CRASHES": model.crashes,
            "DISK_LOSS_LIMIT": model.disk_losses,
        }

    def _define_packets(self) -> dict[str, object]:
        layouts, packet = self._layouts, self.packet
        if self.codec is None:
            return {
                "PACKET": "char",
                "PACKET_WORDS": 0,
                "IS_PACKET_OUTSIDE_TYPE(p)": "false",
                "PACK(words, p)": "",
            }
        bits, is_union = layouts.widths.of(packet), layouts.representation(packet.fields[2][1]) == "union"
        return {
            "PACKET": layouts.name(packet),
            "PACKETS": layouts.name(self._calls["LIST_PACKETS"].type),
            "PACKET_WORDS": words_for(bits),
            "TYPE_OF(p)": "(p)->message.tag" if is_union else 0,
            "IS_PACKET_OUTSIDE_TYPE(p)": self._format_bound_test(packet),
            "PACK(words, p)": layouts.call("pack", packet, "p", "words", "0")
            if bits > WORD
            else f"*words = {layouts.call('code', packet, 'p')}",
        }

    def _format_bound_test(self, kind: FiniteType) -> str:
        return self._layouts.call("bound", kind, "p") if list_bound_sites(self._layouts, kind) else "false"

    def _list_data(self, starts: Sequence[Taken], commands: Sequence[Any]) -> Iterator[str]:
        sites = list_bound_sites(self._layouts, self._declaration.state)
        flags = ", ".join("true" if site.guess is Guess.NONE else "false" for site in sites)
        yield f"static const bool IS_DECLARED_BOUND[] = {{ false, {flags} }};"
        worlds = [each.world for each in starts]
        empty = [evolve(x, in_flight=Bag(), links=x.links.map(lambda _: ())) for x in worlds]
        yield f"static const State STARTS[] = {self._format_values(self._declaration.state, empty)};"
        packets = [list_in_flight(world) for world in worlds]
        listed = self._format_values(self.packet, (packet for group in packets for packet in group))
        yield f"static const PACKET FIRST_PACKETS[] = {listed};"
        ends = (sum(map(len, packets[:end])) for end in range(len(packets) + 1))
        yield f"static const int FIRST_PACKETS_END[] = {{ {', '.join(map(str, ends))} }};"
        if call := self._calls.get("RUN_REQUEST"):
            kind = call.arguments[-1].type
            yield f"static const {self._layouts.name(kind)} COMMANDS[] = {self._format_values(kind, commands)};"

    def _format_values(self, kind: FiniteType, values: Iterable[Any]) -> str:
        literals = (self._layouts.literal(kind, freeze(kind, value)) for value in values)
        return f"{{\n{''.join(f'    {each},\n' for each in literals)}}}"


def _is_consistency_model(function: Callable[..., Any]) -> bool:
    return hasattr(as_written(function), DECLARED)
