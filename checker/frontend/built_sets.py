"""Lets an `Order` choose the items of Python's own sets too: those that the code builds, and globals and constants.

Python has no hook for iterating over a set. So while a call runs, the spec's functions have code in which `for x in xs`,
`max(xs)` and the like first pass `xs` through `_watch`. That returns a copy which only this place sees, so nothing else
changes. Sets of a sort's members, and frozensets of integers, have the same order in every process, and keep it.
"""

import ast
import copy
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple, cast

from checker.frontend.confinement.barrier import active, lock
from checker.frontend.confinement.objects import is_salted
from checker.frontend.orders import Order
from checker.lang import source
from checker.lang.owners import is_spec_file, is_user_function
from checker.lang.source import nested_code
from checker.lang.thawed import ThawedFrozenSet, list_unwatched, while_unchanged
from checker.lang.values import Sort

_READERS = frozenset(
    """accumulate all any batched chain combinations combinations_with_replacement compress Counter cycle deque dict
    dropwhile enumerate extend extendleft filter filterfalse format from_iterable fromkeys fsum groupby islice iter join
    list map max min mode nlargest nsmallest OrderedDict pairwise permutations prod product reduce repr sorted starmap
    str sum takewhile tee tuple zip zip_longest""".split()  # noqa: SIM905 - a list would take a page
)
"""The functions and methods of the standard library that iterate over their arguments."""

_MODULES = ("collections", "functools", "heapq", "itertools", "math", "statistics")
_METHODS = ("add_all", "executemany", "extend", "extendleft", "format", "fromkeys", "join")
_NATIVE = (set.__iter__, frozenset.__iter__)

_current: ContextVar[Order | None] = ContextVar("order", default=None)


class _HostSet(frozenset[Any]):
    """A set of a process that is run as it is. The host gives it its order."""

    original: Any

    def __iter__(self) -> Iterator[Any]:
        members, host = list(frozenset.__iter__(self)), cast(Any, active.host)
        if {*map(type, members)} in ({str}, {bytes}):
            members.sort()
        ordered = iter(members if host is None else host.order_set(members))
        return while_unchanged(ordered, self.original, len(members), "Set")

    def __repr__(self) -> str:
        return "{" + ", ".join(map(repr, self)) + "}"


def _watch(value: Any) -> Any:
    order, cls = _current.get(), type(value)
    if not issubclass(cls, set | frozenset) or cls.__iter__ not in _NATIVE or len(value) < 2:
        return value
    if order is None:
        if hasattr(active.host, "order_set") and is_salted(frozenset(value)):
            original, value = value, _HostSet(value)
            value.original = original
        return value
    if all(_has_fixed_hash(each, has_integers=cls is frozenset) for each in value):
        return value
    watched = ThawedFrozenSet(value)
    watched.iteration, watched.identity, watched.original = order, id(value), value
    order.built[id(value)] = value  # so that no other set gets its id
    return watched


def _has_fixed_hash(value: Any, *, has_integers: bool) -> bool:
    if type(value) in (tuple, frozenset):
        return all(_has_fixed_hash(each, has_integers=has_integers) for each in value)
    return isinstance(value, Sort) or (has_integers and type(value) in (int, bool))


def _watch_all(value: Any) -> Any:
    """A function such as `chain.from_iterable` also iterates over the items of its argument."""
    return map(_watch, _watch(value)) if isinstance(value, Iterable) else value


def _sort(value: Any) -> Any:
    """For `sorted`, `min`, `max` and `sum`, no order matters if the items are integers, strings, or tuples of those."""
    items = list_unwatched(value)
    return (
        items
        if items is not None and len(shapes := {*map(_shape, items)}) == 1 and None not in shapes
        else _watch(value)
    )


def _shape(value: Any) -> Any:
    if type(value) is tuple:
        return None if None in (parts := tuple(map(_shape, value))) else parts
    return type(value) if type(value) in (int, str) else None


def _collect(value: Any) -> Any:
    """For `set` and `frozenset`, it never does."""
    return value if (items := list_unwatched(value)) is None else items


class _Popping:
    def __init__(self, members: set[Any]) -> None:
        self._members = members

    def pop(self) -> Any:
        self._members.remove(member := next(iter(_watch(self._members))))
        return member


def _pop(value: Any) -> Any:
    return _Popping(value) if type(value) is set and value else value


_HOOKS = (_watch, _watch_all, _sort, _collect, _pop)


class Extension(NamedTuple):
    """Further hooks, and the function that inserts their calls."""

    insert: Callable[[ast.Module], None]
    hooks: tuple[Callable[..., Any], ...]


def call_hook(name: str, operand: ast.expr) -> ast.expr:
    """Return an expression that passes an operand through the hook of this name."""
    call = ast.Call(ast.Attribute(ast.Constant(f"\0{name}"), "__call__", ast.Load()), [operand], [])
    return ast.fix_missing_locations(ast.copy_location(call, operand))


def _insert_hooks(tree: ast.Module) -> None:
    def hook(name: str, operand: ast.expr) -> ast.expr:
        if isinstance(operand, ast.Starred):
            return ast.copy_location(ast.Starred(hook("_watch_all", operand.value), ast.Load()), operand)
        if name == "_watch" and isinstance(operand, ast.List | ast.Tuple | ast.Lambda):
            return operand
        return call_hook(name, operand)

    nodes = list(ast.walk(tree))
    own = {node.name for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)}
    aliases = {node.asname: node.name for node in nodes if isinstance(node, ast.alias)}

    top_level = {getattr(node, "name", "") for node in tree.body}

    def name_reader(callee: ast.expr) -> str:
        """A function of the user's own must get the set itself, which it may change."""
        match callee:
            case ast.Name(name) if name not in top_level:
                return aliases.get(name, name)
            case ast.Attribute(ast.Name(module), name) if aliases.get(module, module) in _MODULES:
                return name
            case ast.Attribute(owner, name) if name in _METHODS:
                return name if name not in own or isinstance(owner, ast.Constant) else ""
        return ""

    for node in nodes:
        match node:
            case ast.For() | ast.comprehension():
                node.iter = hook("_watch", node.iter)
            case (
                ast.Starred(ctx=ast.Load())
                | ast.YieldFrom()
                | ast.FormattedValue()
                | ast.AugAssign(op=ast.Add())
                | ast.Assign([ast.Tuple() | ast.List()])
            ):
                node.value = hook("_watch", node.value)
            case ast.Call(ast.Attribute(owner, "pop") as method, []):
                method.value = hook("_pop", owner)
            case ast.Call(ast.Attribute(ast.Name("set"), "pop") as method, [owner]):
                method.value, node.args = hook("_pop", owner), []
            case ast.BinOp(ast.Constant(str()), ast.Mod()):
                node.right = hook("_watch", node.right)
            case ast.Call(ast.Name("min" | "max"), [_, _, *_]):
                pass
            case ast.Call(ast.Name("set" | "frozenset"), [items]):
                node.args = [hook("_collect", items)]
            case ast.Call(ast.Name("sorted" | "min" | "max" | "sum"), [items], keywords) if all(
                each.arg in ("reverse", "default") for each in keywords
            ):
                node.args = [hook("_sort", items)]
            case ast.Call(ast.Attribute(_, "from_iterable"), [items]):
                node.args = [hook("_watch_all", items)]
            case ast.Call(ast.Name("map"), [ast.Name(name) as function, items]) if name in _READERS:
                node.args = [function, hook("_watch_all", items)]
            case ast.Call(callee, arguments) if (name := name_reader(callee)) in (*_READERS, *_METHODS):
                count = {"reduce": 2, "sum": 1}.get(
                    name, len(arguments)
                )  # a start value is part of the result
                node.args = [*(hook("_watch", each) for each in arguments[:count]), *arguments[count:]]


def _bind(code: CodeType, hooks: dict[str, Any]) -> CodeType:
    def bind(constant: Any) -> Any:
        if isinstance(constant, CodeType):
            return _bind(constant, hooks)
        return hooks.get(constant, constant) if type(constant) is str else constant

    return code.replace(co_consts=tuple(map(bind, code.co_consts)))


@lru_cache(maxsize=64)
def _compile_with_hooks(tree: ast.Module, file: str, extension: Extension | None) -> dict[CodeType, CodeType]:
    """Map each code object of a file to its counterpart. A function that differs from its file has none."""
    changed = copy.deepcopy(tree)
    _insert_hooks(changed)
    if extension is not None:
        extension.insert(changed)
    hooks = {f"\0{hook.__name__}": hook for hook in (*_HOOKS, *(extension.hooks if extension else ()))}
    old, new = (list(nested_code(compile(each, file, "exec", dont_inherit=True))) for each in (tree, changed))
    return {a: a if a == b else _bind(b, hooks) for a, b in zip(old, new, strict=True)}


class BuiltSets:
    """The functions among some objects that may iterate over a set.

    It `is_complete` unless one of the spec's functions can get no hooks, because it differs from its source.
    """

    def __init__(self, objects: Iterable[Any], extension: Extension | None = None) -> None:
        self._codes: list[tuple[FunctionType, CodeType, CodeType]] = []
        self.is_complete = True
        for function in (each for each in objects if type(each) is FunctionType):
            code, file = function.__code__, function.__code__.co_filename
            tree = source.module_tree(file) if is_spec_file(file) or source.is_generated(file) else None
            hooked = None if tree is None else _compile_with_hooks(tree, file, extension).get(code)
            if hooked is None:
                self.is_complete &= not is_user_function(function)
            elif hooked != code:
                self._codes.append((function, code, hooked))

    def install(self) -> None:
        """Let the host choose their items from now on."""
        for function, _, hooked in self._codes:
            function.__code__ = hooked

    @contextmanager
    def watched_by(self, order: Order | None) -> Iterator[None]:
        """Let an order, or else the host, choose their items in this block."""
        with lock, _current.set(order):
            current = [each for each in self._codes if each[0].__code__ is each[1]]
            try:
                for function, _, hooked in current:
                    function.__code__ = hooked
                yield
            finally:
                for function, code, _ in current:
                    function.__code__ = code
