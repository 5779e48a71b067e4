"""`diff` compares blocking code that only a framework calls, and never takes two such versions for the same."""

import gc
import subprocess
import sys
from pathlib import Path

import pytest

from checker.library.dependencies import Dependencies
from checker.library.discovery import load_file
from checker.tools.diff.version_modules import VersionModules, list_functions, running
from tests.tools.diff.test_git_revisions import commit, diff, repository  # noqa: F401 - a fixture

ROUTER = """
ROUTES = {}

def route(function):
    ROUTES[function.__name__] = function

def dispatch(name, db):
    return ROUTES[name](db)
"""
VIEWS = """
from router import route

@route
def count(db):
    db.add()
"""
SPEC = """
import router
import views
from quorate import Model, Service, Shared, Size, Sort, at_end, frozen, process

class Client(Sort): ...

class Cell(Service):
    value: int = 0

    async def get(self):
        return self.value

    async def put(self, value):
        self.value = value

    async def add(self):
        self.value += 1

class State(Shared):
    db: Cell

@frozen
class Counter(Model[State]):
    clients: Size[Client] = 2
    url: str = "count"

    @process
    def client(self, s, me: Client):
        router.dispatch(self.url, s.db)

    @at_end
    def counts_all(self, s):
        return s.db.value == self.clients
"""
LATE = SPEC.replace("import views", "import importlib").replace(
    "        router.", "        importlib.import_module('views')\n        router."
)


@pytest.mark.parametrize(
    ("spec", "line", "code", "text"),
    [
        (SPEC, "db.put(db.get() + 1)", 1, "counts_all"),
        (SPEC, "for _ in [0]:\n        db.add()", 0, "count"),
        (SPEC, "db.add()\n    if db.get() > 100:\n        db.put(0)", 3, "db.put(0)"),
        (LATE, "db.add()\n    if db.get() > 100:\n        db.put(0)", 3, "views.py"),
    ],
    ids=["regression", "safe", "never runs", "late import"],
)
def test_a_change_to_a_view(spec, line, code, text):
    for name, source in {"router": ROUTER, "views": VIEWS, "spec": spec}.items():
        Path(f"{name}.py").write_text(source)
    commit()
    Path("views.py").write_text(VIEWS.replace("db.add()", line))
    exit_code, report = diff()
    assert (exit_code, text in report) == (code, True), report


def test_each_version_configures_its_own_django():
    pytest.importorskip("django")
    views = "from django.conf import settings\nsettings.configure(IS_ATOMIC=True)\n" + VIEWS.replace(
        "db.add()", "db.add() if settings.IS_ATOMIC else db.put(db.get() + 1)"
    )
    for name, source in {"router": ROUTER, "views": views, "spec": SPEC}.items():
        Path(f"{name}.py").write_text(source)
    commit()
    Path("views.py").write_text(views.replace("=True", "=False"))
    result = subprocess.run(
        [sys.executable, "-m", "quorate", "diff", "HEAD"], capture_output=True, text=True, check=False
    )
    assert (result.returncode, "counts_all" in result.stdout) == (1, True), result.stdout + result.stderr


def test_only_tests_are_left_out_of_the_functions_that_a_framework_may_call(monkeypatch):
    functions = "def testimonials(db): ...\ndef test_connection(db): ...\n"
    spec = f"import test_views\n{SPEC}{functions}"
    for name, source in {"router": ROUTER, "views": functions, "test_views": functions, "spec": spec}.items():
        Path(f"{name}.py").write_text(source)
    modules = VersionModules(None, {})
    with modules.loading():
        cls = load_file(Path("spec.py")).Counter
    with running([modules], Dependencies()):
        listed = list_functions(cls)
        monkeypatch.setattr(gc, "get_objects", None)  # the heap is scanned only once
        assert list_functions(cls) == listed
    tests = [item for item in listed if item.__name__.startswith("test")]
    assert {(Path(test.__code__.co_filename).stem, test.__name__) for test in tests} == {
        ("views", "test_connection"),
        *((module, "testimonials") for module in ("views", "test_views", "spec")),
    }
