"""Decides which specs of a repository have changed since a revision, and which exist on one side only.

Each spec of the working tree is loaded while its dependencies are recorded, and also run if it could read more. If every input is the same in the revision,
the old version would have done the same, and the spec is unchanged.

The old version runs in a temporary checkout, with the same packages and environment. Each version uses the
constants and lemmas in its own `[tool.quorate]`, and `-c` overrides them. Loading a file executes it, so only
files that look like a model are loaded. These changes cannot be compared, and are inconclusive:

- A model is new, deleted, renamed or newly marked "Broken:", or its settings in `[tool.quorate]` have
  changed.
- A spec depends on something that git does not have, such as an ignored file or a subprocess, or on a package
  whose pin has changed.
- A step reads a changed file, instead of the module reading it on import.
- One version changes a module that both share.
"""

import os
import sys
from collections.abc import Iterator, Sequence, Set
from contextlib import contextmanager, suppress
from pathlib import Path
from types import ModuleType
from typing import Any

from attrs import define, field, frozen

from checker.api import check_model
from checker.checking.plan.larger_instances import declared_models, larger_models
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.engine.temporal.check import liveness_of
from checker.engine.temporal.refinement.program import with_refinements
from checker.frontend.constants import names_of_constants
from checker.lang import source
from checker.lang.errors import Location, QuorateError, SpecError
from checker.lang.model import Model
from checker.lang.owners import Owner, is_within, location_of, owner_of
from checker.library.constants import instantiate, name_in, unassigned_constants
from checker.library.dependencies import Dependencies
from checker.library.discovery import file_and_name, is_broken, is_concrete, is_path, load_file, model_in
from checker.library.inputs import Aspect, Input
from checker.library.separation import remove_modules, restore_modules, separate_modules
from checker.result.gaps import Gap, GapReason
from checker.tools.diff.discovery import discover
from checker.tools.diff.git_files import Snapshot, working_files
from checker.tools.diff.revision_inputs import has_changed, is_sealed
from checker.tools.diff.searching import ComparisonRequest
from checker.tools.diff.version_modules import VersionModules

MAX_STATES = 20_000
"""State limit for running a non-compilable model to record its inputs. A larger model counts as changed."""

SAMPLE_STATES = 50
"""State limit of the short search that records which inputs a compilable model reads.

Compiled steps read no external input, so only the code that prepares a check needs to run.
"""


Models = dict[str, type[Model[Any]]]
Constants = dict[str, list[tuple[str, ...]]]


@frozen
class Listed:
    """An entry of `[tool.quorate]`. A path in `spec` is relative to the root of the repository."""

    spec: str
    constants: tuple[str, ...]
    settings: tuple[str, ...]
    """The other options that decide what is checked, each as NAME=VALUE."""
    at: Location = field(eq=False)
    properties: tuple[str, ...] = ()


@frozen
class Pair:
    """Two versions of a spec to compare, each with its constants. The names are in the form of `two_versions`."""

    old: str
    new: str
    constants: tuple[str, ...]
    old_constants: tuple[str, ...]
    properties: frozenset[str]
    """The properties listed for this file in either version's `[tool.quorate]`. They may include lemmas."""


def changed_specs(
    snapshot: Snapshot,
    request: ComparisonRequest | None = None,
    listed: Sequence[Listed] = (),
    listed_before: Sequence[Listed] = (),
) -> tuple[list[Pair], list[Gap]]:
    """Return the specs to compare, and those that cannot be compared. Models that are broken in both versions are left out."""
    survey = _Survey(snapshot, request or ComparisonRequest(), listed, listed_before)
    files = {file_and_name(entry.spec)[0] for entry in (*listed, *listed_before) if is_path(entry.spec)}
    uncertain: set[str] = set()
    for root, names in (
        (snapshot.repository, working_files(snapshot.repository)),
        (snapshot.folder, snapshot.files),
    ):
        discovery = discover(root, filter(snapshot.varies, names))
        files |= discovery.specs
        uncertain |= {
            file
            for file, read in discovery.uncertain.items()
            if any(_differs(name, snapshot) for name in read)
        }
        for file, exported in discovery.reexports.items():
            survey.reexports.setdefault(file, set()).update(exported)
    for file in sorted(uncertain - files):
        path = snapshot.repository / file
        survey.gaps.append(Gap(os.path.relpath(path), GapReason.NOT_LOADED, at=Location(str(path), 1)))
    with _hide_modules(snapshot.repository):
        for file in sorted(files):
            with separate_modules() as dependencies:
                survey.add_file(file, dependencies)
    survey.add_listings()
    return survey.pairs, survey.gaps


def _differs(file: str, snapshot: Snapshot) -> bool:
    old, new = (Input(Aspect.CONTENT, str(root / file)) for root in (snapshot.folder, snapshot.repository))
    return old.fingerprint() != new.fingerprint()


@contextmanager
def _hide_modules(repository: Path) -> Iterator[None]:
    """Hide the repository's modules that are already loaded, so that a spec has to read them."""
    hidden = remove_modules(
        name
        for name, module in list(sys.modules.items())
        if name != "__main__"
        and (file := location_of(module))
        and owner_of(file) in (Owner.USER, Owner.LIBRARY)
        and is_within(os.path.realpath(file), str(repository))
    )
    try:
        yield
    finally:
        restore_modules(hidden)


@define
class _Survey:
    snapshot: Snapshot
    request: ComparisonRequest
    listed: Sequence[Listed]
    listed_before: Sequence[Listed]
    pairs: list[Pair] = field(factory=list)
    gaps: list[Gap] = field(factory=list)
    reexports: dict[str, set[str]] = field(factory=dict)

    def add_file(self, file: str, dependencies: Dependencies) -> None:
        """Record the version pairs to compare in one file, and the specs that cannot be compared.

        The file's path is relative to the repository root.
        """
        path = self.snapshot.repository / file
        shown, top = os.path.relpath(path), Location(str(path), 1)
        entries, old_entries = (
            [entry for entry in listed if file_and_name(entry.spec)[0] == file]
            for listed in (self.listed, self.listed_before)
        )
        version = VersionModules(None, {})
        version.loaded = dependencies
        dependencies.add(Aspect.CONTENT, path)  # it may be a link
        try:
            with version.loading():
                module = load_file(Path(shown)) if path.exists() or entries else ModuleType("deleted")
            models, constants = self._configured_models(
                module, entries, self._find_exported(file, module, version)
            )
        except QuorateError as error:
            # A missing package stops the load before it reaches files that may have changed.
            incomplete = isinstance(error.__cause__, ModuleNotFoundError)
            if entries or incomplete or has_changed(version.loaded, self.snapshot):
                self.gaps.append(Gap(shown, GapReason.DOES_NOT_LOAD, error.problem.what, top))
            return
        if set(entries) <= set(self.listed_before) and self._is_unchanged(version, models, constants):
            return
        try:
            old_module, old_version = self._load_old(file)
            old_exported = self._find_exported(file, old_module, old_version)
            _, old_constants = self._configured_models(old_module, old_entries, old_exported)
        except QuorateError as error:
            self.gaps.append(Gap(shown, GapReason.DID_NOT_LOAD, error.problem.what, top))
            return
        properties = frozenset(name for entry in (*entries, *old_entries) for name in entry.properties)
        for name in sorted({*models, *_find_models(old_module, old_exported)}):
            # A model that has moved to another file still exists here if this file imports it.
            old, new = _model_named(old_module, name), _model_named(module, name)
            spec = f"{shown}:{name}"
            if new is None:
                self.gaps.append(Gap(spec, GapReason.DELETED, at=top))
            elif is_broken(new):
                if old is not None and not is_broken(old):
                    self.gaps.append(Gap(spec, GapReason.MARKED_BROKEN, at=source.at_class(new)))
            elif old is None:
                self.gaps.append(Gap(spec, GapReason.ADDED, at=source.at_class(new)))
            else:
                old_spec = f"{self.snapshot.revision}:{spec}"
                after = self._list_instances(name, constants)
                before = self._list_instances(name, old_constants) if name in old_constants else after
                self.pairs += [
                    Pair(old_spec, spec, *pair, properties) for pair in _pair_instances(after, before)
                ]

    def _find_exported(self, file: str, module: ModuleType, version: VersionModules) -> Set[str]:
        """Return the names of the imported models that count as specs of this file.

        Normally these are its re-exports. If loading the file modifies another module, all of its globals
        count.
        """
        names = self.reexports.get(file, set())
        return vars(module).keys() if "*" in names or any(version.imports.mutated()) else names

    def _configured_models(
        self, module: ModuleType, entries: Sequence[Listed], exported: Set[str]
    ) -> tuple[Models, Constants]:
        """Return a file's models, and the constants that `[tool.quorate]` gives for each.

        An imported model is included if `[tool.quorate]` names it.
        """
        models = _find_models(module, exported)
        constants: Constants = {}
        for entry in entries:
            cls = model_in(module, os.path.relpath(self.snapshot.repository / entry.spec))
            name = file_and_name(entry.spec)[1] or next(
                key for key, value in vars(module).items() if value is cls
            )
            models[name] = cls
            constants.setdefault(name, []).append(entry.constants)
        return models, constants

    def _list_instances(self, name: str, constants: Constants) -> list[tuple[str, ...]]:
        """Return the constants of each instance of a model. Those on the command line take precedence."""
        overridden = {name_in(text) for text in self.request.constants}
        instances = (
            (*(text for text in listed if name_in(text) not in overridden), *self.request.constants)
            for listed in constants.get(name, [()])
        )
        return list(dict.fromkeys(instances))

    def _is_unchanged(self, version: VersionModules, models: Models, constants: Constants) -> bool:
        if has_changed(version.loaded, self.snapshot):
            return False
        if is_sealed(version.loaded):
            return True
        if self.request.is_over():
            return False
        with version.loading():
            complete = all(
                _run(cls, instance, self.request)
                for name, cls in models.items()
                if not is_broken(cls)
                for instance in self._list_instances(name, constants)
            )
        return complete and not (self.request.is_over() or has_changed(version.loaded, self.snapshot))

    def _load_old(self, file: str) -> tuple[ModuleType, VersionModules]:
        path = self.snapshot.folder / file
        version = VersionModules(self.snapshot, {})
        with version.loading():
            return load_file(path, file) if os.path.lexists(path) else ModuleType("missing"), version

    def add_listings(self) -> None:
        """Record each added, removed or changed entry of `[tool.quorate]` as a gap in the comparison."""
        for spec in dict.fromkeys(entry.spec for entry in (*self.listed_before, *self.listed)):
            old, new = (
                [entry for entry in entries if entry.spec == spec]
                for entries in (self.listed_before, self.listed)
            )
            shown = os.path.relpath(self.snapshot.repository / spec) if is_path(spec) else spec
            if not new:
                self.gaps.append(Gap(shown, GapReason.UNLISTED, at=old[0].at))
            elif not old:
                self.gaps.append(Gap(shown, GapReason.LISTED, at=new[0].at))
            elif set(old) != set(new):
                change = f"from {_format_settings(old)} to {_format_settings(new)}"
                self.gaps.append(Gap(shown, GapReason.SETTINGS, change, new[0].at))


def _pair_instances(
    new: Sequence[tuple[str, ...]], old: Sequence[tuple[str, ...]]
) -> Iterator[tuple[tuple[str, ...], tuple[str, ...]]]:
    """Yield (new, old) pairs of constants, one for each instance of the new version.

    An unchanged instance is paired with itself, a changed one with the instance that it replaces, and an
    added one with the first old instance.
    """
    replaced = (constants for constants in old if constants not in new)
    for constants in new:
        yield constants, constants if constants in old else next(replaced, old[0])


def _format_settings(entries: Sequence[Listed]) -> str:
    return " and ".join(" ".join((*entry.constants, *entry.settings)) or "the defaults" for entry in entries)


def _model_named(module: ModuleType, name: str) -> type[Model[Any]] | None:
    value = vars(module).get(name)
    with suppress(QuorateError):  # a file's only model is checked even if it looks like a mere base class
        if isinstance(value, type) and (is_concrete(value) or value is model_in(module, "")):
            return value
    return None


def _find_models(module: ModuleType, exported: Set[str]) -> Models:
    """Return a file's own models: those that it defines, builds with a factory or exports.

    If there are none, return the models that it imports.
    """
    models = {name: cls for name in vars(module) if name[0] != "_" and (cls := _model_named(module, name))}
    own = {
        name: cls
        for name, cls in models.items()
        if (cls.__module__ == module.__name__ or not _is_importable(cls) or name in exported)
        and (name == cls.__name__ or models.get(cls.__name__) is not cls)
    }
    return own or models


def _is_importable(cls: type[Any]) -> bool:
    """False for a class that a factory in another module has built."""
    return getattr(sys.modules.get(cls.__module__), cls.__name__, None) is cls


def _run(cls: type[Model[Any]], constants: Sequence[str], request: ComparisonRequest) -> bool:
    """Run a model far enough to see everything that it reads; false if that was not possible."""
    try:
        constants = [text for text in constants if name_in(text) in names_of_constants(cls)]
        model = instantiate(cls, constants)
        free = unassigned_constants(model, constants)
        compiles = _compiles(model)
        for larger in (*larger_models(model, free), *declared_models(model, free)):
            declare(larger)
        result = check_model(
            model,
            engine="python",
            keep_going=True,
            max_states=SAMPLE_STATES if compiles else MAX_STATES,
            larger_bounds=False if compiles else free,
            timeout_s=request.left(),
            stopped=request.stopped,
        )
    except QuorateError:
        return False
    return compiles or result.stopped is None


def _compiles(model: Model[Any]) -> bool:
    declaration = declare(model).without_lemmas()
    if declaration.adapter or declaration.tabulation:
        return False  # with guessed types, the compiler may skip code that only wider ones reach
    try:
        liveness = liveness_of(declaration, declaration.temporal)
        letters = None if liveness is None else liveness.letters
        with_refinements(compile_model(declaration, letters), declaration, letters)
    except SpecError:
        return False
    return True
