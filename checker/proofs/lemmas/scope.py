"""The names that a lemma can use: the state, the spec's classes, and variables over sorts and small integer types.

A lemma is pasted into the model class, so it can use the names in that module. It can also use names from the
modules of base classes, which may need an import. A variable ranges over a sort, or over a named integer type
(`Ballot = Annotated[int, ...]`) that occurs in messages or as a map key.
"""

from __future__ import annotations

import keyword
import re
import sys
from collections.abc import Iterator, Mapping
from string import ascii_lowercase
from typing import Annotated, Any, get_origin

from attrs import frozen

from checker.compiler.ir.nodes import Local
from checker.compiler.ir.program import Program
from checker.frontend.declarations import Declaration
from checker.frontend.lowering.lowered import Lowering, lowering_of
from checker.lang.errors import CallError, SpecError
from checker.lang.hints import Place, evaluate_hint, is_alias, sort_sizes
from checker.lang.introspection import own_annotations, signature
from checker.lang.model import Universe, constants_of, resolver
from checker.lang.plain import python_class
from checker.lang.types import (
    BagType,
    FiniteType,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.wrappers import as_written
from checker.proofs.lemmas.atoms import Term, Variable

MAX_INTEGERS = 8
"""Maximum size of an integer type that variables range over."""

AVOIDED_LETTERS = "lios"
"""Letters not used as variable names, because they look like digits or conventionally name the state."""


@frozen
class Domain:
    """The three variables that a lemma can use to quantify over one type.

    `first` and `second` are for its outer quantifier, and `inner` is for a nested `all(...)`.
    """

    first: Variable
    second: Variable
    inner: Variable

    @property
    def type(self) -> FiniteType:
        """The type that the variables range over."""
        return self.first.type


@frozen
class Scope:
    """The names visible to a lemma. `annotation` is the state's type as the spec writes it."""

    program: Program
    cls: type[Any]
    namespace: Mapping[str, Any]
    state: Term
    annotation: str
    domains: tuple[Domain, ...]
    lowering: Lowering | None

    def class_name(self, cls: type[Any]) -> str | None:
        """Return the name of a class in the model's module, or None if it is not visible there."""
        return cls.__name__ if self.namespace.get(cls.__name__) is python_class(cls) else None


def written_class(cls: type[Any]) -> type[Any]:
    """Return the user's own class for a model with processes, and any other model class unchanged."""
    lowering = lowering_of(cls)
    return cls if lowering is None else lowering.original


def visible_names(cls: type[Any]) -> dict[str, Any]:
    """Return the global names of the model's module and of the modules of its base classes."""
    namespace: dict[str, Any] = {}
    for base in written_class(cls).__mro__:
        if issubclass(base, Universe) and not base.__module__.startswith("checker.lang"):
            namespace = {**vars(sys.modules[base.__module__]), **namespace}
    return namespace


def missing_imports(cls: type[Any], source: str) -> list[str]:
    """Return the import lines that the model's module needs for the names in a lemma's source."""
    own, namespace = vars(sys.modules[written_class(cls).__module__]), visible_names(cls)
    missing: dict[str, set[str]] = {}
    for name in set(re.findall(r"[A-Za-z_]\w*", source)) - set(own):
        module = getattr(namespace.get(name), "__module__", None)
        if module is not None and name[0].isupper():
            missing.setdefault(module.removeprefix("quorate."), set()).add(name)
    return [f"from {module} import {', '.join(sorted(names))}" for module, names in sorted(missing.items())]


def scope_of(program: Program, declaration: Declaration) -> Scope:
    """Build the scope for lemmas of a model."""
    cls = written_class(type(declaration.model))
    namespace = visible_names(cls)
    name, annotation = _state_parameter(declaration)
    state = Term(name, Local(name, type=program.state), weight=0)
    taken = {name, "self", *namespace}
    domains = tuple(_domains(program, declaration, taken))
    return Scope(program, cls, namespace, state, annotation, domains, lowering_of(declaration.model))


def _state_parameter(declaration: Declaration) -> tuple[str, str]:
    """Return the name and annotation of the spec's state parameter, taken from a property if there is one."""
    cls = written_class(type(declaration.model))
    properties = [member.function for member in (*declaration.properties, *declaration.final)]
    functions = [*properties, *[member.function for member in declaration.actions]]
    for function in (member for member in functions if member.__module__ == cls.__module__):
        name = list(signature(as_written(function)).parameters)[1]
        hint = own_annotations(as_written(function)).get(name, declaration.state.cls)
        return name, hint if isinstance(hint, str) else getattr(hint, "__name__", str(hint))
    return "s", declaration.state.cls.__name__


def _domains(program: Program, declaration: Declaration, taken: set[str]) -> Iterator[Domain]:
    types = [*_sorts(declaration, taken), *_integers(program, declaration)]
    letters = _VariableNames(taken)
    for type_, text in types:
        initial = "a" if len(types) == 1 else text[0].lower()
        first = Variable(letters.next(initial), type_, text)
        second = Variable(letters.next(first.name), type_, text)
        yield Domain(first, second, Variable(letters.word(text), type_, text))


class _VariableNames:
    """Allocates variable names that do not shadow any name in the module."""

    def __init__(self, taken: set[str]) -> None:
        self._taken = set(taken)

    def next(self, start_letter: str) -> str:
        """Return the first free letter from `start_letter` on, or a longer name if none is free."""
        start = ascii_lowercase.find(start_letter)
        letters = ascii_lowercase[start:] + ascii_lowercase[:start]
        letter = next((x for x in letters if x not in self._taken and x not in AVOIDED_LETTERS), None)
        return self._take(letter or start_letter + "x")

    def word(self, text: str) -> str:
        """Return a free name based on the lower-cased class name."""
        return self._take(text.lower())

    def _take(self, name: str) -> str:
        while name in self._taken or keyword.iskeyword(name):
            name += "_"
        self._taken.add(name)
        return name


def _sorts(declaration: Declaration, known: set[str]) -> Iterator[tuple[FiniteType, str]]:
    """Yield the model's sorts that are visible in its module, with their names."""
    model = declaration.model
    module = visible_names(type(model))
    for cls, size in sort_sizes(type(model), constants_of(model)).items():
        if module.get(cls.__name__) is cls:
            yield SortType(cls, size), cls.__name__


def _integers(program: Program, declaration: Declaration) -> Iterator[tuple[FiniteType, str]]:
    """Yield the small integer types that serve as identifiers, with their names in the module."""
    identifiers = {
        (type_.low, type_.high, type_.text) for type_ in _identifier_types(program.state, inside=False)
    }
    resolve = resolver(declaration.model).resolve
    for name, hint in visible_names(type(declaration.model)).items():
        if get_origin(hint) is not Annotated and not is_alias(hint):
            continue
        place = Place(name, lambda: None)
        try:
            type_ = resolve(evaluate_hint(hint, place), place)
        except (SpecError, CallError):
            continue
        if isinstance(type_, IntType) and (type_.low, type_.high, type_.text) in identifiers:
            identifiers.discard((type_.low, type_.high, type_.text))
            yield type_, name


def _identifier_types(type_: FiniteType, *, inside: bool) -> Iterator[IntType]:
    """Yield the small integer types that occur in map keys or in the items of sets, bags and sequences."""
    match type_:
        case IntType(low=int(), high=int()):
            if inside and 2 <= type_.count() <= MAX_INTEGERS:
                yield type_
        case SetType(item=item) | BagType(item=item) | SeqType(item=item):
            yield from _identifier_types(item, inside=True)
        case MapType(key=key, value=value):
            yield from _identifier_types(key, inside=True)
            yield from _identifier_types(value, inside=inside)
        case RecordType(fields=fields):
            for _, part in fields:
                yield from _identifier_types(part, inside=inside)
        case UnionType(options=parts) | TupleType(items=parts):
            for part in parts:
                yield from _identifier_types(part, inside=inside)
        case _:
            pass
