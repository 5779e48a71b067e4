"""Finds the model class for a spec name on the command line.

A name is either a library id (`two-phase-commit`: the class name in lower case, with hyphens) or
`path/to/file.py`, followed by `:ClassName` if the file has several models. `checker.library.constants` then
instantiates the class.

Invariant: every failure is an error with a location, and a library module that fails to import does not hide
the others.
"""

import importlib
import inspect
import itertools
import linecache
import os
import pkgutil
import re
import sys
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Any, cast

from attrs import evolve, frozen

from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.marks import role_of
from checker.lang import source
from checker.lang.errors import MANUAL, CallError, Location, SpecError, suggestion
from checker.lang.hints import type_arguments
from checker.lang.introspection import is_plain_class, signature
from checker.lang.lazy_imports import resolve_lazy_imports
from checker.lang.model import VARIANT_OF, Model, identify
from checker.lang.node_handlers import is_generated_cluster
from checker.lang.owners import adopt
from checker.library import spec_imports
from checker.library.import_advice import import_advice
from checker.library.imports import ROOT, loaded_by_path
from checker.library.manifest import read_table
from checker.library.neighbours import preferring_neighbours

SPECS = Path(ROOT, "specs")
"""The folder of the spec library. A user may have another folder with the same name."""

COMMAND_LINE = "command line"
"""The file name used for locations on the command line."""

TYPO_SIMILARITY = 0.85
"""Minimum similarity, from 0 to 1, at which a name counts as a misspelling of an id."""

MIN_WORD_LENGTH = 3
"""Minimum length of a word that says something about a spec's subject."""


@frozen
class Entry:
    """A model in the library, with its id, its family, and the model that it is a variant of, if any."""

    id: str
    cls: type[Model[Any]]
    family: str
    variant_of: type[Model[Any]] | None

    @property
    def broken(self) -> bool:
        """True for a deliberately broken variant."""
        return is_broken(self.cls)

    @property
    def is_simple(self) -> bool:
        """True for a one-page spec, with which its family opens, and for its variants."""
        return self.id.startswith("simple-")


@frozen
class Broken:
    """A library module that fails to import."""

    module: str
    error: SpecError


def find(spec: str) -> type[Model[Any]]:
    """Return the model class for a library id or a path.

    Raises CallError for an unknown name, and SpecError for a file that fails to import.
    """
    if is_path(spec):
        return model_in(load_file(Path(file_and_name(spec)[0]), spec), spec)
    return find_by_source(spec) or _find_by_importing(spec)


def with_variants(spec: str) -> list[tuple[str, type[Model[Any]]]]:
    """Return the name and class of a model and of each direct variant in the same file or in the library.

    Raises the same errors as `find`.
    """
    cls = find(spec)
    return [(spec, cls), *list_variants(spec, cls)]


def list_variants(spec: str, cls: type[Model[Any]]) -> list[tuple[str, type[Model[Any]]]]:
    """Return the name and class of each direct variant of `cls`, which was loaded from `spec`."""
    if not is_path(spec):
        return [(entry.id, entry.cls) for entry in library()[0] if entry.variant_of is cls]
    file, _ = file_and_name(spec)
    models = concrete_models(sys.modules[cls.__module__])
    return [(f"{file}:{other.__name__}", other) for other in models if variant_of(other) is cls]


def is_path(spec: str) -> bool:
    """True if a spec name is a file path and not a library id."""
    return file_and_name(spec)[0].endswith(".py") or "/" in spec or os.sep in spec


def on_command_line(text: str, start: int = 0, end: int | None = None) -> Location:
    """Return the location of part of a command-line argument, for an error message."""
    return Location(COMMAND_LINE, 1, start + 1, (len(text) if end is None else end) + 1, text)


# -- the library --


def library() -> tuple[list[Entry], list[Broken]]:
    """Return all models in the library, and the modules that fail to import."""
    entries: list[Entry] = []
    broken: list[Broken] = []
    for name in _module_names():
        try:
            module = importlib.import_module(name)
        except Exception as error:
            broken.append(Broken(name, _import_error(error, Path(_file_of(name)))))
            continue
        family = name.split(".")[2] if name.count(".") > 2 else ""
        models = concrete_models(module)
        entries += [Entry(identify(cls), cls, family, variant_of(cls)) for cls in models]
    return entries, broken


def _module_names(*package: str) -> Iterator[str]:
    """List the modules without importing a package. One that is named after its package, such as Raft's, comes first."""
    folder = SPECS.joinpath(*package)
    for info in sorted(pkgutil.iter_modules([str(folder)]), key=lambda info: info.name != folder.name):
        if info.ispkg:
            yield from _module_names(*package, info.name)
        else:
            yield ".".join(("quorate.specs", *package, info.name))


def _file_of(module: str) -> str:
    return str(SPECS.joinpath(*module.split(".")[2:]).with_suffix(".py"))


def find_by_source(spec: str) -> type[Model[Any]] | None:
    """Find a model by searching the source files for its class name. Importing them all takes longer than a
    small check.
    """
    spec_imports.install()
    defines = re.compile(rf"^class {spec.replace('-', '_?')}\b", re.MULTILINE | re.IGNORECASE)
    for name in _module_names() if re.fullmatch(r"[\w-]+", spec) else ():
        if defines.search(Path(_file_of(name)).read_text(encoding="utf-8")):
            try:
                models = concrete_models(importlib.import_module(name))
            except Exception:
                return None  # `library` reports the error
            return next((cls for cls in models if identify(cls) == spec), None)
    return None


def _find_by_importing(spec: str) -> type[Model[Any]]:
    entries, broken = library()
    models = {entry.id: entry.cls for entry in entries}
    if spec in models:
        return models[spec]
    if broken:
        stem = spec.replace("-", "_")
        raise next((b.error for b in broken if b.module.endswith("." + stem)), broken[0].error)
    raise CallError(
        "call/unknown-spec",
        f"there is no spec `{spec}` in the library",
        why="A spec is an id that `quorate list` shows, or path/to/file.py[:ClassName].",
        instead=suggest_spec(spec, entries),
        at=on_command_line(spec),
    )


def suggest_spec(name: str, entries: list[Entry]) -> str:
    """Suggest the id that `name` may misspell, and the reference implementation on its subject."""
    ids = {entry.id for entry in entries}
    if f"reference-{name}" in ids:
        return f"Did you mean `reference-{name}`?"
    reference = _find_reference(name, entries)
    if reference is None:
        return suggestion(name, ids)
    closest = next(iter(get_close_matches(name, ids, n=1, cutoff=TYPO_SIMILARITY)), reference)
    also = "" if closest.startswith(reference) else f" The reference implementation is `{reference}`."
    return f"Did you mean `{closest}`?{also}"


def _find_reference(name: str, entries: list[Entry]) -> str | None:
    """Return the id of the only reference implementation that the words of `name` select, or None.

    Each word narrows the candidates, unless it matches none. Ids decide before descriptions do.
    """
    references = {reference["spec"] for reference in read_table("reference")}
    candidates = [entry for entry in entries if entry.id in references]
    words = [word for word in re.findall(r"[a-z]+", name.lower()) if len(word) >= MIN_WORD_LENGTH]
    for texts in (
        {entry.id: entry.id for entry in candidates},
        {entry.id: (entry.cls.__doc__ or "").partition("\n")[0] for entry in candidates},
    ):
        for word in words:
            matching = [entry for entry in candidates if re.search(rf"\b{word}", texts[entry.id].lower())]
            candidates = matching or candidates
    return candidates[0].id if len(candidates) == 1 else None


# -- models of a module --


def concrete_models(module: ModuleType) -> list[type[Model[Any]]]:
    """Return the models that a module defines, in order, except for private, abstract and generic ones."""
    return [
        value
        for name, value in vars(module).items()
        if isinstance(value, type)
        and name == value.__name__
        and value.__module__ == module.__name__
        and is_concrete(value)
    ]


def is_concrete(cls: type[Any]) -> bool:
    """True for a model that can be checked: public, instantiable, not generated, and able to start and move."""
    return (
        issubclass(cls, Model)
        and not cls.__name__.startswith("_")
        and not inspect.isabstract(cls)
        and not getattr(cls, "__parameters__", ())
        and lowering_of(cls) is None
        and not is_generated_cluster(cls)
        and not _roles(cast(Any, cls)).isdisjoint({"action", "process"})
        and ("initial" in _roles(cast(Any, cls)) or _has_default_state(cls))
    )


def _has_default_state(cls: type[Any]) -> bool:
    """True if the state is a plain class that needs no arguments. With a @frozen one, the model may be a mere base."""
    try:
        state = next(iter(type_arguments(cls, Model).values()), None)
        return is_plain_class(state) and signature(cast(Any, state)).bind() is not None
    except TypeError, ValueError, SpecError:
        return False


def is_broken(cls: type[Any]) -> bool:
    """True for a deliberately broken model, whose docstring starts with "Broken:"."""
    return (cls.__doc__ or "").lstrip().startswith("Broken:")


def variant_of(cls: type[Any]) -> type[Model[Any]] | None:
    """Return the model that `cls` is a variant of, or None.

    This is the model named by `@variant_of`, or else the nearest concrete base class.
    """
    declared: type[Model[Any]] | None = vars(cls).get(VARIANT_OF)
    return declared or next((base for base in cls.__mro__[1:] if is_concrete(base)), None)


@lru_cache(maxsize=4096)
def _roles(cls: type[Any]) -> frozenset[str]:
    """Return the roles of a class's marked methods. Cached, because the library is scanned repeatedly."""
    roles = (role_of(value) for owner in cls.__mro__ for value in vars(owner).values())
    return frozenset(role.kind for role in roles if role is not None)


# -- files --


def file_and_name(spec: str) -> tuple[str, str]:
    """Split `path/to/file.py[:ClassName]` into the file and the class name, which may be empty."""
    file, _, name = spec.rpartition(":") if ".py:" in spec else (spec, "", "")
    return file, name


def model_in(module: ModuleType, spec: str) -> type[Model[Any]]:
    """Select the model that `path/to/file.py[:ClassName]` refers to from the loaded module."""
    file, name = file_and_name(spec)
    models = [m for m in vars(module).values() if isinstance(m, type) and m.__module__ == module.__name__]
    concrete = {cls.__name__: cls for cls in models if is_concrete(cls)}
    if name:
        return _select_by_name(module, spec, name, concrete)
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
        return unfinished[0]  # `declare` reports what is missing
    raise SpecError(
        "spec/no-model",
        f"`{file}` holds no model",
        why="A model is a class derived from Model, with @action or @process methods. Classes whose "
        "names begin with _, and generic ones, are ignored.",
        notes=[f"It has these classes: {', '.join(cls.__name__ for cls in models) or 'none'}."],
        instead=f"See {MANUAL}/writing-a-spec.md for the shape of a model.",
        at=next((source.at_class(cls) for cls in models if issubclass(cls, Model)), on_command_line(spec)),
    )


def _select_by_name(
    module: ModuleType, spec: str, name: str, concrete: dict[str, type[Model[Any]]]
) -> type[Model[Any]]:
    value = getattr(module, name, None)
    if isinstance(value, type) and issubclass(value, Model):
        return value
    start = len(spec) - len(name)
    if isinstance(value, type) and _roles(value) & {"action", "process"}:
        raise SpecError(
            "spec/no-model",
            f"`{name}` has actions, but does not derive from Model",
            why="A model is a class derived from Model, with @action or @process methods.",
            instead=f"Write class {name}(Model[State]), with the name of your state.",
            at=source.at_class(value),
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
    """Import a Python file from any folder, under a unique module name."""
    if not path.is_file():
        what = "is a folder" if path.is_dir() else "does not exist"
        raise CallError(
            "spec/no-file",
            f"the file `{path}` {what}",
            why="A spec is an id that `quorate list` shows, or path/to/file.py[:ClassName].",
            instead="Give the path of a Python file, relative to the current folder.",
            at=on_command_line(spec or str(path), 0, len(str(path))),
        )
    full = path.resolve()
    source.reread(str(full))
    adopt(str(full))
    spec_imports.install()
    spec_imports.spec_folders.add(str(full.parent))
    name = f"quorate_spec_{next(_serial)}_{full.stem}"
    module_spec = spec_from_file_location(name, full, loader=loader(name, str(full)))  # type: ignore[arg-type]  # typeshed asks for `load_module`, which 3.15 lacks
    assert module_spec is not None
    assert module_spec.loader is not None
    module = module_from_spec(module_spec)
    sys.modules[name] = module
    try:
        with (
            preferring_neighbours(full),
            loaded_by_path(str(full), module),
            spec_imports.refusing_hidden(),
        ):
            module_spec.loader.exec_module(module)
            resolve_lazy_imports()
    except CallError:
        del sys.modules[name]
        raise
    except (Exception, SystemExit) as error:
        del sys.modules[name]
        raise _import_error(error, full) from error
    return module


def _import_error(error: BaseException, file: Path) -> SpecError:
    """Convert an exception from importing a spec to a SpecError with a location."""
    at = source.at_raise(error, lambda name: Path(name).parent == file.parent)
    if isinstance(error, SpecError):
        return error if error.problem.at else SpecError.from_problem(evolve(error.problem, at=at))
    if isinstance(error, spec_imports.WrongEncoding):
        return SpecError("spec/encoding", error.msg, instead="Save the file as UTF-8.")
    if isinstance(error, SyntaxError) and error.filename and error.lineno:
        return _syntax_error(error)
    message = re.sub(r" \([^()]*\)$", "", str(error)) if isinstance(error, ImportError) else str(error)
    return SpecError(
        "spec/does-not-import",
        f"`{file.name}` does not import: {type(error).__name__}" + (f": {message}" if message else ""),
        why="A spec is an ordinary Python module, and importing it runs it.",
        instead=import_advice(error)
        or "Fix the line shown here; importing a spec only defines classes and functions.",
        at=at,
    )


def _syntax_error(error: SyntaxError) -> SpecError:
    assert error.filename is not None
    text = error.text or linecache.getline(error.filename, error.lineno or 1)
    column = max(error.offset or 1, 1)
    same_line = error.end_lineno in (None, error.lineno)
    end = error.end_offset if same_line and error.end_offset else len(text.rstrip()) + 1
    return SpecError(
        "spec/syntax",
        f"`{Path(error.filename).name}` is not Python: {error.msg}",
        instead="Fix the line shown here.",
        at=Location(error.filename, error.lineno or 1, column, max(end, column + 1)),
    )
