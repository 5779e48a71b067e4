"""Caches the results of `quorate check` until something that could affect them changes.

The spec is always loaded first. The key covers the request, everything read during loading, Quorate's own
code, and the version and flags of Python. An entry also lists what the check read later, and is used only if
all of that is unchanged. A spec with uncertain dependencies is never cached.

Only reproducible results are stored: passes and violations that no time or memory limit affected. The cache
is trusted, like the compiled models next to it.
"""

import hashlib
import inspect
import io
import os
import pickle
import platform
import re
import sys
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import evolve

from checker.files.checksummed import read_entry, write_entry
from checker.frontend.reader import declared_class
from checker.lang.model import Model
from checker.lang.owners import Owner, location_of, owner_of
from checker.library.dependencies import Dependencies
from checker.library.imports import ROOT
from checker.library.inputs import Aspect, Input
from checker.result.diagnostics import StopReason, stop_reason_of

if TYPE_CHECKING:
    from checker.result.result import Result

SOURCE_SUFFIXES = (".py", ".c", ".h", ".toml")

BY_PATH = re.compile(r"quorate_spec_\d+_")
"""Matches the name prefix of a module loaded by path. Its number differs between processes."""

LOWERED = "quorate_lowered_"
"""The name prefix of a module generated from processes. It is numbered too, and exists only after lowering."""


class VerdictCache:
    """The cache entry for one check.

    Create it after the spec is loaded, but while `dependencies` is still recording what the spec reads.
    """

    def __init__(
        self, spec: str, model: Model[Any], options: Mapping[str, Any], dependencies: Dependencies
    ) -> None:
        self.model = model
        self.dependencies = dependencies
        self.key = ""
        if dependencies.certain:
            with suppress(OSError, ValueError):
                self.key = _compute_key(spec, options, dependencies)

    def find(self) -> Result | None:
        """Return the cached result, marked as cached; None if the entry is missing, stale or corrupt."""
        if not self.key:
            return None
        try:
            if (content := read_entry(self._file())) is None:
                return None
            key, inputs, when, lowered, pickled = pickle.loads(content)  # noqa: S301 - the cache is trusted
            if key != self.key or not Dependencies(inputs).is_current():
                return None
            # Last, since it may import modules.
            result = _Unpickler(io.BytesIO(pickled), self.model, lowered).load()
        except Exception:
            return None  # treat any bad entry as a cache miss
        for source, fingerprint in inputs.items():  # the result also depends on what its search read
            self.dependencies.add_fingerprint(source, fingerprint)
        message = f"nothing has changed since {when} UTC. --no-cache checks again."
        cached: Result = evolve(result, from_cache=message)
        return cached

    def keep(self, result: Result) -> None:
        """Store a result if it is reproducible."""
        if not (
            self.key
            and is_reproducible(result)
            and self.dependencies.certain
            and self.dependencies.is_current()
        ):
            return
        when = time.strftime("%Y-%m-%d %H:%M", time.gmtime())
        try:
            lowered = declared_class(self.model).__module__
            content = pickle.dumps((self.key, self.dependencies.inputs, when, lowered, pickle.dumps(result)))
            write_entry(self._file(), content)
        except Exception:
            return  # caching is optional; the next run checks again

    def _file(self) -> Path:
        from checker.engine.native.cache import folder

        return folder() / "verdicts" / self.key


def is_reproducible(result: Result) -> bool:
    """True if a result is reproducible: no budget ran out, and the native engine was available if needed.

    Coroutines that are run may use any package or a real server, and so their results never count as reproducible.
    """
    return (
        result.exit_code in (0, 1)
        and result.engine != "tables"
        and result.stopped is None
        and result.not_native is None
        and not any(attempt.outcome == "sampled" and attempt.said for attempt in result.larger_bounds)
        and not any(attempt.outcome == "skipped" and attempt.unbounded for attempt in result.larger_bounds)
        and all(
            # This is the only limit that is the same in every run.
            stop_reason_of(attempt.said) is StopReason.STATE_LIMIT
            for attempt in result.larger_bounds
            if attempt.outcome == "not finished"
        )
    )


class _Unpickler(pickle.Unpickler):
    """Unpickles a cached result. A spec loaded by path may have had another module name when it was cached.

    `lowered` is the name that the module generated from its processes had then.
    """

    def __init__(self, file: io.BytesIO, model: Model[Any], lowered: str) -> None:
        super().__init__(file)
        self.model, self.lowered = model, lowered
        self.module = type(model).__module__

    def find_class(self, module: str, name: str) -> Any:
        """Look up a class, mapping the spec's pickled module name to its current one."""
        if BY_PATH.match(module):
            if BY_PATH.sub("", module) != BY_PATH.sub("", self.module):
                raise pickle.UnpicklingError(f"{module} is not the module of this spec")
            module = self.module
        elif module.startswith(LOWERED):
            if module != self.lowered:
                raise pickle.UnpicklingError(f"{module} was not generated from this spec")
            module = declared_class(self.model).__module__
        return super().find_class(module, name)


def _compute_key(spec: str, options: Mapping[str, Any], dependencies: Dependencies) -> str:
    content = hashlib.sha256()

    def add(*parts: str | bytes) -> None:
        for part in parts:
            data = part.encode(errors="surrogateescape") if isinstance(part, str) else part
            content.update(f"{len(data)}:".encode() + data)

    add(spec, os.getcwd(), repr(sys.path), *(f"{name}={options[name]!r}" for name in sorted(options)))
    add(sys.version, str(sys.flags), platform.machine())
    add(*(os.environ.get(name, "") for name in ("CC", "CFLAGS")))
    for source, fingerprint in sorted(dependencies.inputs.items(), key=repr):
        if source.aspect is not Aspect.MODULE:  # searches depend on what the process has imported before
            add(repr(source), fingerprint)
    for finder in sys.meta_path:  # an editable install keeps its paths in the source of a finder
        file = location_of(sys.modules.get(getattr(finder, "__module__", "")))
        if file is not None and owner_of(file) is Owner.INSTALLED:
            add(Input(Aspect.CONTENT, file).fingerprint())
    for path in _own_code():
        with open(path, "rb", buffering=0) as source_file:
            add(path, source_file.read())
    return content.hexdigest()


def _own_code() -> Iterable[str]:
    """Yield the source files of Quorate and attrs that can affect a verdict, in a fixed order.

    Reading the source of attrs is faster than looking up its version.
    """
    for package in (Path(ROOT, "checker"), Path(ROOT, "specs"), Path(inspect.getfile(evolve)).parent):
        for folder, subfolders, files in os.walk(package):
            subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
            yield from (
                os.path.join(folder, name) for name in sorted(files) if name.endswith(SOURCE_SUFFIXES)
            )
