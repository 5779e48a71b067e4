"""Python's side of the static site: what the server answers elsewhere, and checks of specs that a reader has changed.

`worker.js` runs this inside the browser and hands on questions as JSON.  A question names its spec by the id in the library.
Sources come from the editor on the page alone: `change` is the one question that carries any, and no address can ask it.
"""

from __future__ import annotations

import importlib
import json
import linecache
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import define, field

from checker.api import check
from checker.browser.explorer import QUESTIONS, Explorer
from checker.browser.links import Run, read, written
from checker.browser.recorded_runs import steps_of_trace
from checker.explore.budget import Progress
from checker.lang.errors import CallError, Problem, QuorateError, counted
from checker.lang.model import Model
from checker.library.constants import instantiate
from checker.library.finding import SPECS, find, is_path, load_file
from checker.result.result import Evidence, PropertyResult, Result

SECONDS = 120.0
"""The time limit of a check.  The reader can stop the check earlier."""

Telling = Callable[[int, int], None]
"""Is told how many states a search has seen, and how deep it is."""


def as_json(answer: Callable[[], dict[str, Any]]) -> str:
    """An answer as JSON, or what is wrong with the question as its `error`."""
    try:
        return json.dumps(answer())
    except QuorateError as error:
        return json.dumps({"error": _told(error.problem)})
    except MemoryError:
        return json.dumps({"error": {"what": "the browser has no more memory for this page"}})


@define(eq=False)
class Worker:
    """Answers the questions of a page, one after the other."""

    telling: Telling
    _explorer: Explorer | None = field(init=False, default=None)
    _originals: dict[str, str] = field(init=False, factory=dict)

    def answer(self, question: str, spec: str, data: str) -> str:
        """The answer as JSON: what the question asks for, or an `error`."""
        return as_json(lambda: self._answer(question, spec, json.loads(data)))

    def _answer(self, question: str, spec: str, asked: Mapping[str, Any]) -> dict[str, Any]:
        if question == "change":
            return self.change(asked)
        if question in ("sources", "check"):
            return self.sources(spec) if question == "sources" else self.check(spec, asked)
        if question not in QUESTIONS:
            raise CallError("explore/no-question", f"there is no question `{question}`")
        answered: dict[str, Any] = getattr(self._explorer_of(spec), question)(asked)
        return answered

    def _explorer_of(self, spec: str) -> Explorer:
        if self._explorer is None or self._explorer.name != spec:
            self._explorer = Explorer(spec, _in_library(spec), told=self._progress)
        return self._explorer

    def _progress(self, progress: Progress) -> None:
        self.telling(progress.states, progress.depth)

    # -- sources --

    def sources(self, spec: str) -> dict[str, Any]:
        """The files that define a spec, its own first, and the name of its class there."""
        cls = _in_library(spec)
        modules = dict.fromkeys(
            base.__module__ for base in cls.__mro__ if base.__module__.startswith("specs.")
        )
        files = [module.removeprefix("specs.").replace(".", "/") + ".py" for module in modules]
        return {
            "class": cls.__name__,
            "files": [{"name": name, "text": self._original(name)} for name in files],
        }

    def change(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """Put other texts in place of files of the library, and the original ones in place of all others.

        Raises SpecError where a text is no Python, or does not import.
        """
        texts = {str(name): str(text) for name, text in dict(asked["texts"]).items()}
        for name in texts:
            self._original(name)
        for name, original in self._originals.items():
            (SPECS / name).write_text(texts.get(name, original), encoding="utf-8")
        self._explorer = None
        for module in [name for name in sys.modules if name == "specs" or name.startswith("specs.")]:
            del sys.modules[module]
        linecache.clearcache()
        importlib.invalidate_caches()
        for name in texts:
            load_file(SPECS / name)  # which says where it is wrong
        return {}

    def _original(self, name: str) -> str:
        """The text of a file of the library as it came."""
        if name not in self._originals:
            known = {str(file.relative_to(SPECS)): file for file in SPECS.rglob("*.py")}
            if name not in known:
                raise CallError("explore/no-source", f"the library has no file `{name}`")
            self._originals[name] = known[name].read_text(encoding="utf-8")
        return self._originals[name]

    # -- checks --

    def check(self, spec: str, asked: Mapping[str, Any]) -> dict[str, Any]:
        """What `quorate check` says of a spec with the constants of a run, and the runs that it shows."""
        constants = read(str(asked.get("run") or "")).constants
        cls = _in_library(spec)
        given = [f"{name}={value}" for name, value in constants.items()]
        model = instantiate(cls, given)
        result = check(model, timeout_s=SECONDS, progress=self._progress)
        return result_as_data(result, self._explorer_of(spec), Run(constants=constants))


def result_as_data(result: Result, explorer: Explorer, run: Run) -> dict[str, Any]:
    """A result for the page: the verdict in a sentence, and each property with its run."""
    return {
        "good": result.exit_code == 0,
        "bad": result.exit_code == 1,
        "said": _sentence(result),
        "states": result.states.distinct if result.states else 0,
        "notes": _notes(result),
        "properties": [_property(one, explorer, run) for one in result.properties],
    }


def _sentence(result: Result) -> str:
    """The verdict, with the states and orbits that `quorate check` counts."""
    looked = ""
    if result.states is not None:
        distinct, whole = result.states.distinct, result.states.represented
        if result.symmetry is None:
            looked = f": {counted(distinct, 'state')}"
        else:
            looked = f": {counted(distinct, 'orbit')}"
            if whole is not None:
                looked = f": {counted(whole, 'state')} in {counted(distinct, 'orbit')}"
    if result.exit_code == 1:
        names = ", ".join(f"`{one.name}`" for one in result.violated)
        return f"Violated: {names}."
    if result.exit_code == 0:
        return f"Every property holds{looked}."
    return f"Not decided: {result.stopped or result.verdict}. Nothing was violated{looked}."


def _notes(result: Result) -> list[str]:
    """What a reader should know before trusting a pass, warnings first."""
    bounds = [f"bound reached: {bound.bound}" for bound in result.bounds_reached]
    names = " and ".join(name for name, _ in result.symmetry.sorts) if result.symmetry else ""
    orbits = [f"An orbit is all states that differ only in the names of {names}."] if names else []
    return [*dict.fromkeys((*result.warnings, *result.notes)), *bounds, *orbits]


def _property(one: PropertyResult, explorer: Explorer, run: Run) -> dict[str, Any]:
    """A property; its run is left out where the explorer could not show it."""
    link = None
    if one.trace is not None and not one.trace.model:
        link = written(Run(steps_of_trace(explorer.game(run), one.trace), run.constants))
    violated = one.verdict.evidence is Evidence.VIOLATED
    state = "violated" if violated else "holds" if one.holds else "open"
    return {
        "name": one.name,
        "doc": one.doc,
        "state": state,
        "evidence": one.evidence,
        "why": list(one.why),
        "run": link,
        "steps": None if one.trace is None else len(one.trace.steps) - 1,
    }


def _in_library(spec: str) -> type[Model[Any]]:
    """The model with an id; a path is none, since an address may hold whatever its author wants."""
    if is_path(spec):
        raise CallError(
            "call/unknown-spec", f"`{spec}` is no spec of this site", instead="Choose one on the start page."
        )
    return find(spec)


def _told(problem: Problem) -> dict[str, Any]:
    """An error for the page, with its place in a file of the library."""
    at = None
    if problem.at is not None and Path(problem.at.file).is_relative_to(SPECS):
        at = {"file": str(Path(problem.at.file).relative_to(SPECS)), "line": problem.at.line}
    said: Sequence[str] = (problem.why, *problem.notes)
    return {
        "what": problem.what,
        "why": " ".join(filter(None, said)),
        "instead": problem.instead,
        "code": problem.code,
        "at": at,
    }
