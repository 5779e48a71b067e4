"""The Python side of the static site: handles the explorer's requests, and checks specs that the user has edited.

`worker.js` runs this module in the browser and forwards requests as JSON. A request names its spec by library
id, or by its path in the site's archive, which is the current folder. Source code comes only from the page's editor: `change` is the only request that carries any, and no URL
can trigger it.
"""

import importlib
import json
import linecache
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib.util import decode_source
from pathlib import Path
from typing import Any

from attrs import define, field

from checker.api import check_model
from checker.engine.search.budget import Progress
from checker.explorer.explorer import REQUESTS, Explorer
from checker.explorer.links import LinkedTrace, decode_link, encode_link
from checker.explorer.trace_conversion import steps_of_trace
from checker.lang.errors import CallError, Problem, QuorateError, counted
from checker.lang.model import Model
from checker.lang.owners import location_of
from checker.library.constants import instantiate
from checker.library.discovery import file_and_name, find, is_path, load_file
from checker.library.imports import ROOT
from checker.result.result import Evidence, PropertyResult, Result

TIMEOUT_S = 120.0
"""The time limit of a check. The user can stop the check earlier."""

OWN_SPECS, OWN_EXERCISES = "own/specs", "own/exercises"
"""The folders of the archive for a lecturer's specs, and for the handouts of exercises."""

ProgressCallback = Callable[[int, int], None]
"""A callback that receives the number of states explored and the current depth."""


def as_json(answer: Callable[[], dict[str, Any]]) -> str:
    """Call a request handler, and return its response or its `error` as JSON text."""
    try:
        return json.dumps(answer())
    except QuorateError as error:
        return json.dumps({"error": _encode_problem(error.problem)})
    except MemoryError:
        return json.dumps({"error": {"what": "the page has run out of memory"}})


@define(eq=False)
class Worker:
    """Handles a page's requests, one at a time."""

    on_progress: ProgressCallback
    _explorer: Explorer | None = field(init=False, default=None)
    _originals: dict[str, str] = field(init=False, factory=dict)
    _is_edited: bool = field(init=False, default=False)

    def answer(self, name: str, spec: str, data: str) -> str:
        """Handle a request, and return the response or an `error` as JSON text."""
        return as_json(lambda: self._answer(name, spec, json.loads(data)))

    def _answer(self, name: str, spec: str, request: Mapping[str, Any]) -> dict[str, Any]:
        if name == "change":
            return self.change(request)
        if name in ("sources", "check"):
            return self.sources(spec) if name == "sources" else self.check(spec, request)
        if name not in REQUESTS:
            raise CallError("explore/no-question", f"unknown request `{name}`")
        response: dict[str, Any] = getattr(self._get_explorer(spec), name)(request)
        return response

    def _get_explorer(self, spec: str) -> Explorer:
        if self._explorer is None or self._explorer.name != spec:
            self._explorer = Explorer(
                spec, _find_site_spec(spec), on_progress=self._progress, is_edited=self._is_edited
            )
        return self._explorer

    def _progress(self, progress: Progress) -> None:
        self.on_progress(progress.states, progress.depth)

    # -- sources --

    def sources(self, spec: str) -> dict[str, Any]:
        """Return the name of a spec's class and the files that define it, its own file first."""
        cls = _find_site_spec(spec)
        locations = (location_of(sys.modules.get(base.__module__)) for base in cls.__mro__)
        files = dict.fromkeys(filter(None, map(_name_editable, locations)))
        return {
            "class": cls.__name__,
            "files": [{"name": name, "text": self._original(name)} for name in files],
        }

    def change(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Replace the given spec files with edited text, and restore all others.

        Raises SpecError if an edited file is not valid Python or fails to import.
        """
        texts = {str(name): str(text) for name, text in dict(request["texts"]).items()}
        for name in texts:
            self._original(name)
        for name, original in self._originals.items():
            Path(ROOT, name).write_text(texts.get(name, original), encoding="utf-8")
        self._explorer, self._is_edited = None, bool(texts)
        for module in [name for name, each in sys.modules.items() if _name_editable(location_of(each))]:
            del sys.modules[module]
        linecache.clearcache()
        importlib.invalidate_caches()
        for name in texts:
            load_file(Path(ROOT, name))  # raises an error with the location of any mistake
        return {}

    def _original(self, name: str) -> str:
        """Return the unedited text of a spec file."""
        if name not in self._originals:
            if _name_editable(name) != name or not Path(ROOT, name).is_file():
                raise CallError("explore/no-source", f"the site has no spec file `{name}`")
            self._originals[name] = decode_source(Path(ROOT, name).read_bytes())
        return self._originals[name]

    # -- checks --

    def check(self, spec: str, request: Mapping[str, Any]) -> dict[str, Any]:
        """Check a spec, using the constants from the page's link. The result has a link to each trace."""
        constants = decode_link(str(request.get("run") or "")).constants
        cls = self._get_explorer(spec).cls
        assignments = [f"{name}={value}" for name, value in constants.items()]
        model = instantiate(cls, assignments)
        result = check_model(model, timeout_s=TIMEOUT_S, progress=self._progress)
        return result_as_data(result, self._get_explorer(spec), LinkedTrace(constants=constants))


def result_as_data(result: Result, explorer: Explorer, trace: LinkedTrace) -> dict[str, Any]:
    """Convert a result to JSON for the page: a one-sentence verdict, and each property with a link to its trace."""
    return {
        "good": result.exit_code == 0,
        "bad": result.exit_code == 1,
        "said": _format_verdict(result),
        "states": result.states.distinct if result.states else 0,
        "notes": _list_notes(result),
        "properties": [_encode_property(prop, explorer, trace) for prop in result.properties],
    }


def _format_verdict(result: Result) -> str:
    """Format the verdict, with the same state and orbit counts as `quorate check`."""
    counts = ""
    if result.states is not None:
        distinct, represented = result.states.distinct, result.states.represented
        if result.symmetry is None:
            counts = f": {counted(distinct, 'state')}"
        else:
            counts = f": {counted(distinct, 'orbit')}"
            if represented is not None:
                counts = f": {counted(represented, 'state')} in {counted(distinct, 'orbit')}"
    if result.exit_code == 1:
        names = ", ".join(f"`{prop.name}`" for prop in result.violated)
        return f"Violated: {names}."
    if result.exit_code == 0:
        return f"Every property holds{counts}."
    return f"Not decided: {result.stopped or ('see the gaps' if result.gaps else result.verdict)}. Nothing was violated{counts}."


def _list_notes(result: Result) -> list[str]:
    """Return the caveats of a result, warnings first."""
    bounds = [f"bound reached: {bound.bound}" for bound in result.bounds_reached]
    names = " and ".join(name for name, _ in result.symmetry.sorts) if result.symmetry else ""
    orbits = [f"An orbit is a set of states that differ only in the names of {names}."] if names else []
    return [*dict.fromkeys((*result.warnings, *result.notes)), *bounds, *orbits]


def _encode_property(prop: PropertyResult, explorer: Explorer, trace: LinkedTrace) -> dict[str, Any]:
    """Convert a property's result to JSON. The link is omitted if the trace belongs to another model."""
    link = None
    if prop.trace is not None and not prop.trace.model:
        link = encode_link(
            LinkedTrace(steps_of_trace(explorer.get_simulator(trace), prop.trace), trace.constants)
        )
    violated = prop.verdict.evidence is Evidence.VIOLATED
    state = "violated" if violated else "holds" if prop.holds else "open"
    return {
        "name": prop.name,
        "doc": prop.doc,
        "state": state,
        "evidence": prop.evidence,
        "why": list(prop.why),
        "run": link,
        "steps": None if prop.trace is None else len(prop.trace.steps) - 1,
    }


def _name_editable(file: str | None) -> str | None:
    """Return a file's path in the archive if the editor may change it, and otherwise None."""
    name = os.path.relpath(os.path.join(ROOT, file or ""), ROOT)
    return name if name.startswith(("specs/", f"{OWN_SPECS}/")) else None


def _find_site_spec(spec: str) -> type[Model[Any]]:
    """Return a model of the library or of the lecturer. Other paths are rejected: a URL is untrusted input."""
    file = os.path.normpath(file_and_name(spec)[0])
    if is_path(spec) and not file.startswith((f"{OWN_SPECS}/", f"{OWN_EXERCISES}/")):
        raise CallError(
            "call/unknown-spec",
            f"`{spec}` is not a spec of this site",
            instead="Choose one on the start page.",
        )
    return find(spec)


def _encode_problem(problem: Problem) -> dict[str, Any]:
    """Convert an error to JSON for the page, with its location if that is in an editable file."""
    at = None
    if problem.at is not None and (name := _name_editable(problem.at.file)):
        at = {"file": name, "line": problem.at.line}
    details: Sequence[str] = (problem.why, *problem.notes)
    return {
        "what": problem.what,
        "why": " ".join(filter(None, details)),
        "instead": problem.instead,
        "code": problem.code,
        "at": at,
    }
