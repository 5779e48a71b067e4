"""A model compiled for the native engine: its library, and what the numbers in it mean."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import optimised
from checker.compiler.ir.program import RUNNING, Program
from checker.explore.system import Orbit, State, Symmetry
from checker.lang.declarations import Declaration
from checker.lang.errors import InternalError
from checker.lang.types import SortType
from checker.native import cache, flags
from checker.native.compiler import Compiler, needed_compiler
from checker.native.generate import generated
from checker.native.host import Codec
from checker.native.library import Library
from checker.native.loading import copied
from checker.temporal.alphabet import Letters
from checker.temporal.refinement.program import with_refinements


@frozen
class NativeModel:
    """A loaded library; `bounds` gives the number of each bound by its text, and the tuples of names
    the number of each property by its place."""

    library: Library
    codec: Codec
    bounds: dict[str, int]
    always: tuple[str, ...]
    steps: tuple[str, ...]
    sometimes: tuple[str, ...]
    source: cache.Source


def compiled(
    declaration: Declaration, sorts: Sequence[SortType] = (), letters: Letters | None = None
) -> NativeModel:
    """The model as a loaded library, compiled now or before.

    It has symmetry over these sorts, and with `letters` the graph of its states can be made.  Raises SpecError
    `subset/...` or `native/...` for a spec that cannot be compiled, CallError `native/...` where the machine has no
    compiler.
    """
    compiler = needed_compiler()
    key = _family(declaration, sorts) if letters is None and declaration.first is None else None
    if key is not None and key in _last:
        return _given(_last[key], declaration)
    program = with_refinements(compile_model(declaration, letters), declaration, letters)
    found = native_model(optimised(program), compiler, sorts, declaration.first)
    if key is not None:
        _last.clear()
        _last[key] = found
    return found


_last: dict[Any, NativeModel] = {}
"""The last model whose constant `running_mutant` its code is given when it runs: the next one may be of its family."""


def _family(declaration: Declaration, sorts: Sequence[SortType]) -> Any:
    """What models have in common that differ only in that constant; None for a model without it."""
    constants = tuple((one.name, one.value) for one in declaration.constants if one.name != RUNNING)
    if len(constants) == len(declaration.constants) or declaration.refinements:
        return None
    actions = tuple(one.name for one in declaration.actions)
    asked = (*declaration.properties, *declaration.lemmas, *declaration.final, *declaration.boundary)
    asked_names = tuple(one.name for one in asked)
    return type(declaration.model), constants, actions, asked_names, tuple(sorts), flags.of_effort()


def _given(model: NativeModel, declaration: Declaration) -> NativeModel:
    """A model of the same family, whose code is given its constant."""
    for one in declaration.constants:
        if one.name == RUNNING:
            model.library.give(RUNNING, one.value)
    return model


def native_model(
    program: Program, compiler: Compiler, sorts: Sequence[SortType] = (), first: State | None = None
) -> NativeModel:
    """Generate, compile and load a program; SpecError `native/...` for one that C cannot hold.

    Searches with symmetry need to be told over which sorts; without, the code is faster for none.  They begin with
    `first`, if it is given.
    """
    made = generated(program, sorts)
    path = cache.library(made.text, program.name, compiler)

    bounds = {text: number for number, text in enumerate(made.packed.bounds, start=1)}
    loaded = Library(path) if first is None else _beginning_with(first, path, made.codec)
    for name, _, value in program.constants:
        if name == RUNNING:
            loaded.give(name, value)
    source = cache.Source(made.text, program.name, cache.content(made.text))
    return NativeModel(loaded, made.codec, bounds, made.always, made.steps, made.sometimes, source)


def _beginning_with(first: State, path: Path, codec: Codec) -> Library:
    """A library of its own for searches that begin with a state: another search may use the same code."""
    words = codec.encode(first)
    if words is None:
        raise InternalError(f"{first!r} has no packed form")
    copy = copied(path)
    try:
        loaded = Library(copy)
    finally:
        copy.unlink()
    loaded.begin_with(words)
    return loaded


@frozen
class _Orbit:
    form: State
    size: int


@frozen
class NativeSymmetry:
    """The symmetry of a model with the orbits of generated code; the law is checked by another."""

    model: NativeModel
    law: Symmetry

    @property
    def samples(self) -> int:
        """How many states were checked against the law."""
        return self.law.samples

    def orbit(self, state: State) -> Orbit:
        """The orbit of a state that lies within its types."""
        words = self.model.codec.encode(state)
        if words is None:
            raise InternalError(f"{state!r} has no packed form")
        form, size = self.model.library.canonical(words)
        return _Orbit(self.model.codec.decode(form), size)

    def begun(self) -> None:
        """Check that exchanging identities in an initial state gives an initial state."""
        self.law.begun()

    def expanded(self, state: State) -> None:
        """Check a state against the law, if its turn has come."""
        self.law.expanded(state)

    def lost(self, form: State, state: State) -> Exception:
        """The error for a step from the form of an orbit that another state of it does not have."""
        return self.law.lost(form, state)
