"""Sinks that end a path through a function: returning a result, and passing a successor to the search.

An expression in tail position is emitted into a sink, so that its branches become C branches and its
aggregates are built directly in their destination.
"""

from collections.abc import Callable

from attrs import define

from checker.compiler.ir.nodes import Coerce, Expr
from checker.compiler.ir.passes.rewriting import is_none_literal
from checker.engine.native.emit.body import AssignSink, Body, Sink
from checker.engine.native.emit.value import Value, dereference
from checker.engine.native.layout.bounds import format_limit_check, list_bound_sites
from checker.lang.types import FiniteType, NoneType, RecordType


class ReturnSink(Sink):
    """A sink for a function's result. A scalar is returned, and an aggregate is built in `*result`."""

    exits = True

    def __init__(self, type_: FiniteType, *, scalar: bool) -> None:
        self.dest = None if scalar else dereference("result", type_)

    def accept(self, body: Body, value: Value) -> None:
        """Emit code that returns the value."""
        if self.dest is None:
            body.record_result(value)
            body.write(f"return {value.text};")
        else:
            AssignSink(self.dest).accept(body, value)
            body.write("return;")

    def finish(self, body: Body) -> None:
        """Emit the `return` that follows once the aggregate is in `*result`."""
        body.write("return;")


@define(eq=False)
class SuccessorSink(Sink):
    """A sink for an action's result: a state is passed to the search, and None means the action is disabled.

    `exit_statement` jumps to the next choice of parameters. `before` emits code that runs on each successor
    before it is passed to the runtime function `call`.
    """

    exits = True

    state: RecordType
    exit_statement: str
    call: str
    before: Callable[[Body, Value], None] | None = None

    def try_emit(self, body: Body, node: Expr) -> bool:
        """Emit a node that is statically known to be a state or None, without building the optional value."""
        if is_none_literal(node):
            body.write(self.exit_statement)
            return True
        if isinstance(node, Coerce) and isinstance(node.value.type, RecordType):
            self._emit_successor(body, body.emit_value(node.value, hint="next"))
            return True
        if isinstance(node.type, RecordType):
            self._emit_successor(body, body.emit_value(node, hint="next"))
            return True
        return False

    def accept(self, body: Body, value: Value) -> None:
        """Emit code that passes an optional state to the search unless it is None."""
        if isinstance(value.type, NoneType):
            body.write(self.exit_statement)
            return
        with body.writer.block(f"if ({body.is_option(value, self.state).text})"):
            self._call(body, body.as_option(value, self.state))
        body.write(self.exit_statement)

    def _emit_successor(self, body: Body, state: Value) -> None:
        self._call(body, state)
        body.write(self.exit_statement)

    def _call(self, body: Body, state: Value) -> None:
        sites = list_bound_sites(body.types.layouts, self.state)
        if cases := " ".join(f"case {n}:" for n, site in enumerate(sites, start=1) if site.is_open):
            # CPython widens a guessed bound; the search must not treat it as reached.
            program = body.unit.program
            if program.variables:
                site = format_limit_check(body.types.layouts, program, None, self.state, state.address)
            else:
                site = body.test_out_of_bounds(state.with_type(self.state))
            body.write(f"switch ({site}) {{ {cases} {body.escape()} }}")
        if self.before is not None:
            self.before(body, state)
        body.write(f"{self.call}(worker, {state.address});")
