"""Shows that a function of a spec is pure and independent of order, so that it needs no run-time guards.

    all(s.promised[m.acceptor] >= m.ballot for m in s.promises)    shown
    next(iter(s.promises))                                         not shown: stuck if there are two
    any(s.log[i] == 1 for i in s.indices)                          not shown: one order may raise, another not

The compiler refuses code that changes anything but its draft, and where the order of a set or dict could show, it
refuses the code or makes it stuck. So the claim holds for every call in which compiled code is not stuck. Where it is
stuck, Python may go on through code that was never compiled. Hence a function may be stuck only where Python
certainly raises, and not in a comprehension over an unordered collection: a reader such as `any` or `isdisjoint` may
stop before the item that raises. The claim assumes that no function changes a global; `Guard` watches that.

A weaker claim covers only the calls that return True. It allows an `all` that the result requires to raise for some
item: such an `all` has then evaluated every item, as it would in any other order.
`tests/compiler/test_facts.py` compares the claim with runs in every order.
"""

from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from typing import Any

from checker.compiler.compile_model import ModelCompiler
from checker.compiler.flavours import ITERATOR, flavour, is_unordered
from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, For
from checker.compiler.ir.passes.analysis import Analysis
from checker.compiler.ir.passes.narrowing import is_safe_downcast
from checker.compiler.ir.passes.rewriting import FactSet
from checker.compiler.ir.program import Program
from checker.compiler.ir.typing import options
from checker.compiler.short_circuits import list_required_parts
from checker.frontend.declared import Action, Declaration, Property
from checker.lang.errors import SpecError
from checker.lang.plain import Absent
from checker.lang.types import EnumType, SeqType
from checker.lang.wrappers import as_written


class Facts:
    """Compiles the functions of one declaration as they are asked about."""

    def __init__(self, declaration: Declaration) -> None:
        self._declaration = declaration
        self._answers: dict[Any, bool] = {}

    def shows_pure(self, function: Callable[..., Any], *, if_true: bool = False) -> bool:
        """True if no guard can fail for an action, the domain of a parameter, or a property.

        With `if_true`, that is claimed only for the arguments for which a property returns True in some order.
        """
        declared = self._declaration
        methods: tuple[Action | Property, ...] = (
            *declared.actions, *declared.properties, *declared.lemmas, *declared.final, *declared.boundary
        )  # fmt: skip
        if (key := (function, if_true)) not in self._answers:
            users = [method for method in methods if function in _list_functions(method)]
            with suppress(SpecError):
                # A domain may serve several actions, each with its own types.
                self._answers[key] = bool(users) and all(self._shows(user, *key) for user in users)
        return self._answers.get(key, False)

    @cached_property
    def _compiler(self) -> ModelCompiler:
        return ModelCompiler(self._declaration)

    def _shows(self, method: Action | Property, function: Callable[..., Any], if_true: bool) -> bool:
        bodies: list[Expr | None]
        required: list[Expr] = []
        if isinstance(method, Property):
            predicate = self._compiler.compile_predicate(method, method.kind)
            names, bodies = predicate.states, [predicate.body]
            required += [predicate.body] if if_true else []
            for node in required:
                required += list_required_parts(node)
        else:
            step = self._compiler.compile_transition(method, initial=False)
            names = (step.state or "", *(choice.name for choice in step.choices))
            bodies = [step.body, *(choice.domain for choice in step.choices)]
        program = Program(
            "", (), self._declaration.state, (), (), (), (), (), tuple(self._compiler.unit.functions)
        )
        return all(
            body is not None and _Inspection(program, required).is_exact(body, frozenset(names))
            for body, written in zip(bodies, _list_functions(method), strict=True)
            if written is function
        )


def _list_functions(method: Action | Property) -> list[Any]:
    parameters = method.parameters if isinstance(method, Action) else ()
    return [as_written(method.function), *(as_written(parameter.function) for parameter in parameters)]


class _Inspection:
    def __init__(self, program: Program, required: list[Expr]) -> None:
        self._required = {id(node) for node in required}
        self._analysis = Analysis(program)
        self._functions = {function.name: function for function in program.functions}

    def is_exact(self, root: Expr, facts: FactSet) -> bool:
        """True if, in every order, Python either computes the value of an expression or raises."""
        pending, seen = [(root, facts)], set[tuple[int, FactSet]]()
        for node, known in pending:
            if (id(node), known) not in seen:
                seen.add((id(node), known))
                if not self._is_exact_here(node, known):
                    return False
                pending += self._analysis.operands_with_facts(node, known)
        # A cluster numbers the effects that it may lose, even if their order is unknown.
        parts = [node for node, _ in pending]
        is_numbered = any(isinstance(node, nodes.Enumerate) and is_unordered(node.type) for node in parts)
        return not is_numbered or all(map(self._keeps_fixed_order, parts))

    def _is_exact_here(self, node: Expr, facts: FactSet) -> bool:
        match node:
            case nodes.Stuck():
                return node.raises
            case nodes.Quantifier(kind="all") if id(node) in self._required:
                return True
            case nodes.As():  # a missing key raises, but a value of another class may be passed on
                others = [option for option in options(node.value.type) if option not in options(node.type)]
                return others == [EnumType(Absent)] or is_safe_downcast(node, facts)
        if flavour(node.type) == ITERATOR and is_unordered(node.type):
            return not self._analysis.may_be_stuck(node, facts)
        domains = [each.domain for each in getattr(node, "qualifiers", ()) if isinstance(each, For)]
        if any(is_unordered(domain.type) and not self._has_fixed_order(domain) for domain in domains):
            return not any(
                self._analysis.may_be_stuck(*part) for part in self._analysis.operands_with_facts(node, facts)
            )
        return True

    def _keeps_fixed_order(self, node: Expr) -> bool:
        """False for a loop or list that may take its order from a set or dict of the state."""
        domains = [node.domain] if isinstance(node, nodes.Fold) else []
        if isinstance(node, nodes.Comprehension) and isinstance(node.type, SeqType):
            domains = [each.domain for each in node.qualifiers if isinstance(each, For)]
        tables = [
            domain for domain in domains if is_unordered(domain.type) and not isinstance(domain.type, SeqType)
        ]
        return all(map(self._has_fixed_order, tables))

    def _has_fixed_order(self, members: Expr) -> bool:
        """True for a set that is not derived from one in the state."""
        match members:
            case nodes.SetOperation(left=left, right=right):
                return self._has_fixed_order(left) and self._has_fixed_order(right)
            case nodes.Comprehension(qualifiers=clauses):
                return all(self._has_fixed_order(each.domain) for each in clauses if isinstance(each, For))
            case nodes.Call(function=name):
                return self._has_fixed_order(self._functions[name].body)
        return isinstance(members, nodes.Every | nodes.MakeSet | nodes.Literal)
