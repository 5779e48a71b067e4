"""Builds the static site with the course's exercises, and with a lecturer's own exercises and specs.

The site gets the handout of each exercise, so no file of it has a listed answer or a lecturer's hidden check.

Every module that an included spec imports becomes public, unless only its `main` function or `__main__` block
imports it. In the browser, a spec has only these modules, Quorate, attrs and the standard library.
"""

import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import chdir, contextmanager
from html import escape
from importlib.util import decode_source
from pathlib import Path
from shlex import join
from tempfile import TemporaryDirectory
from urllib.parse import quote

from attrs import NOTHING

from checker.explorer.explorer import Explorer
from checker.explorer.in_browser import OWN_EXERCISES, OWN_SPECS
from checker.explorer.links import LinkedTrace, encode_link
from checker.explorer.recording import Recording, record_trace
from checker.explorer.site import IMPORTABLE, Site
from checker.explorer.site_index import html_page, render_prose
from checker.files.archives import pack_files
from checker.frontend.constants import defaults_of
from checker.lang.errors import CallError, QuorateError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.owners import Owner, owner_of_module
from checker.library.constants import format_changed_constants
from checker.library.discovery import (
    Entry,
    concrete_models,
    file_and_name,
    find,
    is_path,
    load_file,
    variant_of,
)
from checker.teaching.exercise import COURSE, LECTURE_TITLES, Exercise, course, read_exercise
from checker.teaching.grading import validate_exercise
from checker.teaching.handout import build_handout, find_leaks, find_solution, write_files
from checker.teaching.spec_files import find_imported_packages, read_spec_files
from checker.teaching.traces import build_given_trace, build_simulator, has_shown_trace


def build_site(folder: Path, pyodide: Path | None = None, includes: Sequence[Path] = ()) -> list[str]:
    """Write the site, and return warnings. `includes` are spec files, exercise files, and folders of exercises.

    Raises CallError or SpecError before anything is written.
    """
    specs, own = _read_includes(includes)
    site = Site(folder, pyodide)
    for file in specs:
        _add_spec(site, file)
    replaced = {exercise.id for exercise in own}
    exercises = [*own, *(exercise for exercise in course() if exercise.id not in replaced)]
    published = dict(site.archive)
    for exercise in exercises:
        files = _add_exercise(site, exercise)
        published |= {f"{OWN_EXERCISES}/{exercise.id}/{name}": content for name, content in files.items()}
    for exercise in own:
        site.warnings += [
            f"{exercise.id}: `{name}`, which is also on the site, contains the solution"
            for name in find_solution(exercise, published)
            if not name.startswith(f"{OWN_EXERCISES}/{exercise.id}/")  # `find_leaks` has reported these
        ]
    site.files["exercises.html"] = _render_list(exercises).encode()
    site.write()
    return site.warnings


def _read_includes(includes: Sequence[Path]) -> tuple[list[Path], list[Exercise]]:
    files: dict[str, Path] = {}
    for path in includes:
        candidates, suffixes = (path.iterdir(), [".toml"]) if path.is_dir() else ([path], [".toml", ".py"])
        matches = sorted(
            file.resolve()
            for file in candidates
            if file.suffix.lower() in suffixes and not file.name.startswith((".", "pyproject."))
        )
        if not matches:
            instead = "Give a spec (.py), an exercise (.toml), or a folder of exercises."
            raise CallError("explore/include", f"`{path}` has nothing to put on the site", instead=instead)
        for file in matches:
            if (other := files.setdefault(file.name.lower(), file)) != file:
                what = f"`{other}` and `{file}` would have the same address on the site"
                raise CallError("explore/include", what, instead="Rename one.")
    exercises = [read_exercise(file) for name, file in files.items() if name.endswith(".toml")]
    specs = [file for name, file in files.items() if name.endswith(".py")]
    return specs, sorted(exercises, key=lambda exercise: exercise.place)


@contextmanager
def _unloading() -> Iterator[None]:
    """Forget the user's modules afterwards, since two specs may have different helpers of the same name."""
    before = set(sys.modules)
    try:
        yield
    finally:
        for name in set(sys.modules) - before:
            if owner_of_module(sys.modules[name]) is Owner.USER:
                del sys.modules[name]


@contextmanager
def _shipping(site: Site, folder: str, files: Mapping[str, bytes]) -> Iterator[None]:
    """Add files to the archive, and work on a copy at the same relative path, so that no local path is recorded."""
    site.archive |= {f"{folder}/{name}": content for name, content in files.items()}
    for package in sorted(find_imported_packages(files) - IMPORTABLE):
        site.warnings.append(
            f"{Path(folder).name}: the site lacks the package `{package}`, so importing it fails in the browser"
        )
    with TemporaryDirectory() as scratch, chdir(scratch), _unloading():
        write_files(files, Path(folder))
        try:
            yield
        except QuorateError as error:
            error.add(
                f"This happened in the site's copy, which has only {', '.join(files)}. "
                "If data is missing, move it into a module, or list its file under `files` in an exercise."
            )
            raise


def _add_spec(site: Site, file: Path) -> None:
    with _unloading():
        models = concrete_models(load_file(file)) or [find(str(file))]  # `find` says what is missing
        files = read_spec_files(f"{file}:{models[0].__name__}")
        for model in list(models):
            if missing := [name for name, value in defaults_of(model).items() if value is NOTHING]:
                models.remove(model)
                reason = f"its constant `{missing[0]}` has no default"
                site.warnings.append(f"{file.name}: `{model.__name__}` gets no page, because {reason}")
    folder = f"{OWN_SPECS}/{file.stem}"
    with _shipping(site, folder, files):
        for model in models:
            name = f"{folder}/{file.name}:{model.__name__}"
            site.add_spec(name, find(name))
            site.own_specs.append(Entry(name, model, "", variant_of(model)))


def _add_exercise(site: Site, exercise: Exercise) -> dict[str, bytes]:
    """Give an exercise a page, or a lab a download. Return the files of its handout."""
    is_public = exercise.file.parent == COURSE
    with _unloading():
        files = build_handout(exercise, hidden=is_public)
        leaks = find_leaks(exercise, files)
        if not is_public:
            validate_exercise(exercise)
            site.warnings += [f"{exercise.id}: {leak}" for leak in leaks]
    if exercise.kind == "lab":
        site.files[f"labs/{exercise.id}.zip"] = pack_files(files)
        return files
    folder = f"{OWN_EXERCISES}/{exercise.id}"
    with _shipping(site, folder, files):
        handout = read_exercise(Path(folder, f"{exercise.id}.toml"))
        recording = _record_exercise(handout)
        shows_source = handout.kind == "fix" and is_path(handout.spec) and not leaks
        source = decode_source(Path(file_and_name(handout.spec)[0]).read_bytes()) if shows_source else None
    site.exercises[exercise.id] = {
        "file": handout.file.as_posix(),
        "spec": Path(handout.spec).as_posix() if is_path(handout.spec) else handout.spec,
        "kind": handout.kind,
        "title": handout.title,
        "question": " ".join(handout.question.split()),
        "next": handout.next,
        "hints": handout.hints,
        "start": handout.start,
        "source": source,
        "hasHiddenChecks": handout.hidden_sizes != exercise.hidden_sizes,
        "run": recording["link"],
        "recordings": site.add_recordings([recording]),
    }
    return files


@restart_if_outgrown
def _record_exercise(exercise: Exercise) -> Recording:
    """Record what the page opens with, leaving out everything that explains the bug."""
    simulator = build_simulator(exercise)
    explorer = Explorer(exercise.spec, type(simulator.model))
    # A saved trace brings its own constants.
    constants = {**exercise.constants, **format_changed_constants(simulator.model, exercise.assignments)}
    states = build_given_trace(exercise, simulator) if has_shown_trace(exercise) else ()
    trace = LinkedTrace(tuple(state.taken for state in states), constants)
    recording = record_trace(explorer, encode_link(trace), compare=False)
    common = recording["common"]
    common["stories"], common["about"]["doc"] = [], ""
    for row in common["chart"]["rows"]:
        row["late"] = ""
    for view in recording["views"]:
        view["scene"]["narration"] = None
    return recording


def _render_list(exercises: Sequence[Exercise]) -> str:
    sections = []
    for lecture in dict.fromkeys(exercise.lecture for exercise in exercises):
        items = "".join(_render_item(exercise) for exercise in exercises if exercise.lecture == lecture)
        title = escape(LECTURE_TITLES.get(lecture, lecture))
        sections.append(f'<section class="family">\n<h2>{title}</h2>\n<ul>\n{items}</ul>\n</section>\n')
    about = "Each exercise opens next to the explorer. The model checker grades your answer, so any correct solution counts."
    body = f'<p><a href="index.html">All protocols</a></p>\n<header>\n<h1>Exercises</h1>\n<p>{about}</p>\n</header>\n'
    return html_page("Quorate: exercises", f"{body}<main>\n{''.join(sections)}</main>\n")


def _render_item(exercise: Exercise) -> str:
    url, text = f"explore.html?exercise={quote(exercise.id)}", exercise.question
    if exercise.kind == "lab":
        url = f"labs/{quote(exercise.id)}.zip"
        command = join(["quorate", "exercise", f"{exercise.id}.toml"])
        text += f" A lab runs on your own machine: unpack the download, and run `{command}`."
    return f'<li class="spec"><h3><a href="{url}">{escape(exercise.title)}</a></h3>\n<p>{render_prose(text)}</p></li>\n'
