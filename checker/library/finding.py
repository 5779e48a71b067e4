"""Finds the model that a name on the command line means.

A name is an id of the library (`two-phase-commit`: the class name in lower case, with hyphens), or
`path/to/file.py`, with `:ClassName` where the file has several models.  The rule it keeps: whatever
goes wrong is a located error, and a module of the library that does not import hides no other.
Constants are in `checker.library.constants`; engines are unknown here.
"""

from __future__ import annotations

import importlib
import inspect
import itertools
import linecache
import os
import pkgutil
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Any, cast

from attrs import frozen

from checker.lang import source
from checker.lang.errors import CallError, Location, SpecError, suggestion
from checker.lang.marks import role_of
from checker.lang.model import VARIES, Model, identify
from checker.lang.spec_files import adopt
from checker.library import spec_imports
from checker.library.import_advice import import_advice
from checker.library.imports import ROOT, loaded_by_path

SPECS = Path(ROOT, "specs")
"""The library's own folder; a user may have another one of that name."""

COMMAND_LINE = "command line"
"""The file of a location on the command line."""


@frozen
class Entry:
    """A model of the library: its id, its family, and the model that it is a variant of, if any."""

    id: str
    cls: type[Model[Any]]
    family: str
    variant_of: type[Model[Any]] | None

    @property
    def broken(self) -> bool:
        """Whether it is there to fail."""
        return is_broken(self.cls)


@frozen
class Broken:
    """A module of the library that does not import."""

    module: str
    error: SpecError


def find(spec: str) -> type[Model[Any]]:
    """The model class that a name means.

    Raises CallError for an unknown name, SpecError for a file that does not import.
    """
    return _in_file(spec) if is_path(spec) else _in_library(spec)


def with_variants(spec: str) -> list[tuple[str, type[Model[Any]]]]:
    """The model that a name means, and its variants, which are in the same module or in the library.

    Raises what `find` raises.
    """
    cls = find(spec)
    if is_path(spec):
        file = spec.rpartition(":")[0] if ".py:" in spec else spec
        near = concrete_models(sys.modules[cls.__module__])
        others = [(f"{file}:{other.__name__}", other) for other in near if variant_of(other) is cls]
    else:
        others = [(entry.id, entry.cls) for entry in library()[0] if entry.variant_of is cls]
    return [(spec, cls), *others]


def is_path(spec: str) -> bool:
    """Whether a name means a file and not an id of the library."""
    file = spec.rpartition(":")[0] if ".py:" in spec else spec
    return file.endswith(".py") or "/" in spec or os.sep in spec


def on_command_line(text: str, start: int = 0, end: int | None = None) -> Location:
    """A stretch of an argument, for a message that points at it."""
    return Location(COMMAND_LINE, 1, start + 1, (len(text) if end is None else end) + 1, text)


# -- the library --


def library() -> tuple[list[Entry], list[Broken]]:
    """Every model of the installed specs, and the modules that do not import."""
    entries: list[Entry] = []
    broken: list[Broken] = []
    for name in _module_names():
        try:
            module = importlib.import_module(name)
        except Exception as error:
            broken.append(Broken(name, _import_error(error, Path(_file_of(name)))))
            continue
        family = name.split(".")[1] if name.count(".") > 1 else ""
        models = concrete_models(module)
        entries += [Entry(identify(cls), cls, family, variant_of(cls)) for cls in models]
    return entries, broken


def _module_names() -> Iterator[str]:
    for info in pkgutil.walk_packages([str(SPECS)], "specs."):
        if not info.ispkg:
            yield info.name


def _file_of(module: str) -> str:
    return str(SPECS.joinpath(*module.split(".")[1:]).with_suffix(".py"))


def _in_library(spec: str) -> type[Model[Any]]:
    spec_imports.install()
    return _where_it_must_be(spec) or _anywhere(spec)


def _where_it_must_be(spec: str) -> type[Model[Any]] | None:
    """The model with an id, if a module has a class of that name.  To import all modules takes longer than a small check."""
    defines = re.compile(rf"^class {spec.replace('-', '_?')}\b", re.MULTILINE | re.IGNORECASE)
    for name in _module_names() if re.fullmatch(r"[\w-]+", spec) else ():
        if defines.search(Path(_file_of(name)).read_text(encoding="utf-8")):
            try:
                models = concrete_models(importlib.import_module(name))
            except Exception:
                return None  # `library` reports the error
            return next((cls for cls in models if identify(cls) == spec), None)
    return None


def _anywhere(spec: str) -> type[Model[Any]]:
    entries, broken = library()
    known = {entry.id: entry.cls for entry in entries}
    if spec in known:
        return known[spec]
    if broken:
        stem = spec.replace("-", "_")
        raise next((b.error for b in broken if b.module.endswith("." + stem)), broken[0].error)
    raise CallError(
        "call/unknown-spec",
        f"there is no spec `{spec}` in the library",
        why="A spec is an id that `quorate list` shows, or path/to/file.py[:ClassName].",
        instead=suggestion(spec, known),
        at=on_command_line(spec),
    )


# -- models of a module --


def concrete_models(module: ModuleType) -> list[type[Model[Any]]]:
    """The models that a module defines, in its order; private, abstract and generic ones left out."""
    return [
        value
        for name, value in vars(module).items()
        if isinstance(value, type)
        and name == value.__name__
        and value.__module__ == module.__name__
        and is_concrete(value)
    ]


def is_concrete(cls: type[Any]) -> bool:
    """Whether a class is a model that can be checked: it can be made and something can happen in it."""
    return (
        issubclass(cls, Model)
        and not cls.__name__.startswith("_")
        and not inspect.isabstract(cls)
        and not getattr(cls, "__parameters__", ())
        and {"initial", "action"} <= _marks(cast(Any, cls))
    )


def is_broken(cls: type[Any]) -> bool:
    """Whether a model is there to fail: its docstring says so first."""
    return (cls.__doc__ or "").lstrip().startswith("Broken:")


def variant_of(cls: type[Any]) -> type[Model[Any]] | None:
    """The model that a class says it is a variant of, or else the nearest concrete one it derives from."""
    said: type[Model[Any]] | None = vars(cls).get(VARIES)
    return said or next((base for base in cls.__mro__[1:] if is_concrete(base)), None)


@lru_cache(maxsize=4096)
def _marks(cls: type[Any]) -> frozenset[str]:
    """What the methods of a class are marked as; the library is looked through again and again."""
    found = (role_of(value) for owner in cls.__mro__ for value in vars(owner).values())
    return frozenset(role.kind for role in found if role is not None)


# -- files --


def _in_file(spec: str) -> type[Model[Any]]:
    return model_in(load_file(Path(file_and_name(spec)[0]), spec), spec)


def file_and_name(spec: str) -> tuple[str, str]:
    """The file of a spec, and the class that is named after it, if there is one."""
    file, _, name = spec.rpartition(":") if ".py:" in spec else (spec, "", "")
    return file, name


def model_in(module: ModuleType, spec: str) -> type[Model[Any]]:
    """The model that `path/to/file.py[:ClassName]` means, given what the file defines."""
    file, name = file_and_name(spec)
    models = [m for m in vars(module).values() if isinstance(m, type) and m.__module__ == module.__name__]
    concrete = {cls.__name__: cls for cls in models if is_concrete(cls)}
    if name:
        return _named(module, spec, name, concrete)
    main = [cls for cls in concrete.values() if variant_of(cls) is None]
    if len(main) == 1:
        return main[0]
    if len(concrete) == 1:
        return next(iter(concrete.values()))
    if concrete:
        raise CallError(
            "call/which-model",
            f"`{file}` holds {len(main) or len(concrete)} models",
            instead="Say which: " + ", ".join(f"{file}:{name}" for name in concrete),
            at=on_command_line(spec),
        )
    unfinished = [cls for cls in models if issubclass(cls, Model) and not cls.__name__.startswith("_")]
    if len(unfinished) == 1 and not getattr(unfinished[0], "__parameters__", ()):
        return unfinished[0]  # `declare` says what it lacks
    raise SpecError(
        "spec/no-model",
        f"`{file}` holds no model",
        why="A model is a class derived from Model, with @initial and @action methods. Classes whose "
        "names begin with _, and generic ones, are left out.",
        notes=[f"It has these classes: {', '.join(cls.__name__ for cls in models) or 'none'}."],
        instead="See docs/writing-a-spec.md for the shape of a model.",
        at=next((source.at_class(cls) for cls in models if issubclass(cls, Model)), on_command_line(spec)),
    )


def _named(
    module: ModuleType, spec: str, name: str, concrete: dict[str, type[Model[Any]]]
) -> type[Model[Any]]:
    found = getattr(module, name, None)
    if isinstance(found, type) and issubclass(found, Model):
        return found
    start = len(spec) - len(name)
    if isinstance(found, type) and "action" in _marks(found):
        raise SpecError(
            "spec/no-model",
            f"`{name}` has actions, and does not derive from Model",
            why="A model is a class derived from Model, with @initial and @action methods.",
            instead=f"Write class {name}(Model[State]), with the name of your state.",
            at=source.at_class(found),
        )
    raise CallError(
        "call/unknown-model",
        f"`{spec[: start - 1]}` holds no model `{name}`",
        instead=suggestion(name, concrete),
        at=on_command_line(spec, start),
    )


_serial = itertools.count(1)


def load_file(
    path: Path, spec: str | None = None, loader: Callable[[str, str], SourceFileLoader] = SourceFileLoader
) -> ModuleType:
    """Import a file by its path, whatever folder it lies in, under a name that nothing else has."""
    if not path.is_file():
        what = "is a folder" if path.is_dir() else "does not exist"
        raise CallError(
            "spec/no-file",
            f"the file `{path}` {what}",
            why="A spec is an id that `quorate list` shows, or path/to/file.py[:ClassName].",
            instead="Give the path of a Python file, seen from the current folder.",
            at=on_command_line(spec or str(path), 0, len(str(path))),
        )
    full = path.resolve()
    linecache.checkcache(str(full))
    adopt(str(full))
    spec_imports.install()
    spec_imports.spec_folders.add(str(full.parent))
    name = f"quorate_spec_{next(_serial)}_{full.stem}"
    made = spec_from_file_location(name, full, loader=loader(name, str(full)))
    assert made is not None
    assert made.loader is not None
    module = module_from_spec(made)
    sys.modules[name] = module
    try:
        with _folder_importable(full.parent), loaded_by_path(str(full), module):
            made.loader.exec_module(module)
    except CallError:
        del sys.modules[name]
        raise
    except (Exception, SystemExit) as error:
        del sys.modules[name]
        raise _import_error(error, full) from error
    return module


@contextmanager
def _folder_importable(folder: Path) -> Iterator[None]:
    """Let a file import its neighbours; last on the path, so that they hide nothing of ours."""
    entry = str(folder)
    sys.path.append(entry)
    try:
        yield
    finally:
        for place in reversed(range(len(sys.path))):
            if sys.path[place] == entry:
                del sys.path[place]
                break


def _import_error(error: BaseException, file: Path) -> SpecError:
    """A file that does not import, as a located error."""
    at = source.at_raise(error, lambda name: Path(name).parent == file.parent)
    if isinstance(error, SpecError):
        return error if error.problem.at else _located(error, at)
    if isinstance(error, SyntaxError) and error.filename and error.lineno:
        return _syntax_error(error)
    said = re.sub(r" \([^()]*\)$", "", str(error)) if isinstance(error, ImportError) else str(error)
    return SpecError(
        "spec/does-not-import",
        f"`{file.name}` does not import: {type(error).__name__}" + (f": {said}" if said else ""),
        why="A spec is an ordinary Python module, and importing it runs it.",
        instead=import_advice(error)
        or "Mend the line shown here; importing a spec only defines classes and functions.",
        at=at,
    )


def _located(error: SpecError, at: Location | None) -> SpecError:
    """A mistake that a function of the language found as the file was run, with its place in the file."""
    said = error.problem
    return SpecError(said.code, said.what, why=said.why, instead=said.instead, at=at, notes=said.notes)


def _syntax_error(error: SyntaxError) -> SpecError:
    assert error.filename is not None
    text = error.text or linecache.getline(error.filename, error.lineno or 1)
    column = max(error.offset or 1, 1)
    same_line = error.end_lineno in (None, error.lineno)
    end = error.end_offset if same_line and error.end_offset else len(text.rstrip()) + 1
    return SpecError(
        "spec/syntax",
        f"`{Path(error.filename).name}` is not Python: {error.msg}",
        instead="Mend the line shown here.",
        at=Location(error.filename, error.lineno or 1, column, max(end, column + 1)),
    )
