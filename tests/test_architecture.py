"""The dependencies between packages, read from the source."""

import ast
import re
import subprocess
import sys
from functools import cache
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent

LAYERS = {
    "lang": {"annotationlib"},
    "files": set(),
    "installation": set(),
    "frontend": {"psutil"},
    "compiler": set(),
    "result": set(),
    "engine": {"networkx", "psutil", "ray", "redis", "sqlglot"},
    "library": {"specs"},
    "checking": set(),
    "proofs": {"cvc5", "networkx", "psutil", "z3"},
    "api": set(),
    "tools": {"networkx", "psutil", "ray", "specs"},
    "report": {"networkx", "rich"},
    "explorer": {"ipywidgets", "starlette", "uvicorn"},
    "teaching": {"yaml"},
    "pytest_support": {"hypothesis", "pytest"},
}
"""The packages of `checker`. Each may import those before it, attrs, and the packages listed with it."""

ALLOWED = {
    **{
        f"checker.{name}": {"attrs", *others, *(f"checker.{lower}" for lower in [*LAYERS][:index])}
        for index, (name, others) in enumerate(LAYERS.items())
    },
    "checker.compiler.ir": {"checker.lang", "attrs"},
    "checker.proofs.symbolic": {"checker.compiler.ir", "checker.lang", "attrs"},
    "checker.proofs.solvers": {"checker.files", "checker.installation", "checker.proofs.symbolic.circuit", "checker.result.diagnostics",
                               "checker.lang", "attrs", "z3", "cvc5"},
    "specs": {"quorate", "checker.lang", "immutables"},
    "impl": {"specs", "checker.files", "checker.installation", "checker.lang", "checker.library.discovery", "checker.library.node_specs",
             "checker.frontend.search_bounds", "checker.library.stray_replies",
             "attrs", "cattrs", "cryptography", "httptools", "httpx", "msgpack",
             "prometheus_client", "psutil", "starlette", "structlog", "tomli_w", "uvicorn", "uvloop"},
    "impl.node": {"checker.lang", "attrs"},
}  # fmt: skip
"""Each package or module, and what it may import apart from itself and the standard library."""

SOURCE_READERS = {
    "checker.checking": "missed_lines service_limits tabulated_limits",
    "checker.engine.asyncio": "live_variables observer ranking rows step story",
    "checker.engine.network": "conditions conjuncts fields",
    "checker.engine.reference": "endless vacuity",
    "checker.engine.symmetry": "known_values order_choices",
    "checker.engine.temporal": "titles",
    "checker.engine.coroutine_replay": "comparison",
    "checker.engine.why": "explain walker",
    "checker.explorer": "divergence listing",
    "checker.lang": "arithmetic closures constant_flow loops mentions plain source",
    "checker.library": "neighbours node_specs spec_imports",
    "checker.proofs": "assumptions termination",
    "checker.proofs.clusters": "abstraction",
    "checker.proofs.first_order": "free_constants quorum_sizes shapes",
    "checker.proofs.lemmas": "await_names formatting",
    "checker.teaching": "answers loop_budget spec_files unread_attributes verification",
    "checker.tools.diff": "assertions conditions coverage discovery fairness fault_model footprint in_place "
    "old_properties raised_limits reached_code renames revision_inputs rewriting "
    "shared_patches step_code shared_classes upgrades",
    "checker.tools.mutate": "mutant_schema mutants operators vacuity",
    "impl.services.generic": "evolution notation",
}
"""The modules outside `frontend` and `compiler` that import `ast` or `dis`. This list should only shrink."""

LAUNCHER = "checker.installation.launcher"
"""A script, which starts any module."""

CLI = "checker.cli"
"""The one package that may import everything, and that nothing imports."""

ENTRY_POINTS = {"checker.__main__", "checker.quorate"}
"""Modules that only start the command line."""

WORLD = {
    "asyncio", "datetime", "io", "os", "pathlib", "random", "secrets", "shutil", "signal", "socket", "sqlite3",
    "subprocess", "sys", "tempfile", "threading", "time", "uuid",
}  # fmt: skip
"""The clock, chance, sockets and files: a spec knows none of them."""

BUILTINS_OF_THE_WORLD = {"open", "input", "print", "exec", "eval", "id", "hash", "__import__"}

HEAVY = ["z3", "rich", "click", "typer", "psutil", "hypothesis", "pytest", "mypy"]


def modules() -> dict[str, Path]:
    """Every module of the project by its name."""
    graph = {}
    for folder in ("checker", "specs", "impl"):
        for path in sorted((ROOT / folder).rglob("*.py")):
            if path.parent == ROOT / "specs/exercises":
                continue  # no package: the grader loads a lab by its path, as it does a lecturer's file
            parts = path.relative_to(ROOT).with_suffix("").parts
            graph[".".join(parts[:-1] if parts[-1] == "__init__" else parts)] = path
    return graph


MODULES = modules()


@cache
def imports(path: Path, *, for_types: bool = False) -> frozenset[str]:
    """The modules that a file imports anywhere in it. Imports for type checkers are included only on request."""
    result: set[str] = set()
    skipped: set[ast.AST] = set()
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.If) and "TYPE_CHECKING" in ast.unparse(node.test) and not for_types:
            skipped.update(inner for statement in node.body for inner in ast.walk(statement))
        if node in skipped:
            continue
        if isinstance(node, ast.Import):
            result.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, f"{path}: imports are absolute"
            names = {f"{node.module}.{alias.name}" for alias in node.names}
            result.update(name if name in MODULES else str(node.module) for name in names)
    return frozenset(result)


def within(name: str, package: str) -> bool:
    """True if a module is the package or lies inside it."""
    return name == package or name.startswith(package + ".")


def is_library(name: str) -> bool:
    """True if a module belongs to the standard library."""
    return name.partition(".")[0] in sys.stdlib_module_names


@pytest.mark.parametrize("package", ALLOWED)
def test_a_package_imports_what_the_design_allows(package: str) -> None:
    permitted = {package, *ALLOWED[package]}
    wrong = [
        f"{name} imports {imported}"
        for name, path in MODULES.items()
        if within(name, package) and name != LAUNCHER
        for imported in sorted(imports(path))
        if not is_library(imported) and not any(within(imported, allowed) for allowed in permitted)
    ]
    assert wrong == []


def test_nothing_imports_the_command_line() -> None:
    """The command line imports the rest, never the other way round."""
    wrong = [
        f"{name} imports {imported}"
        for name, path in MODULES.items()
        if not within(name, CLI) and name not in ENTRY_POINTS
        for imported in imports(path, for_types=True)
        if within(imported, CLI)
    ]
    assert wrong == []


def test_there_are_no_import_cycles() -> None:
    """Imports inside functions and imports for type checkers count too."""
    graph = {name: imports(path, for_types=True) - {name} for name, path in MODULES.items()}
    TopologicalSorter(graph).prepare()  # raises CycleError


def test_the_engines_import_each_other_in_one_direction() -> None:
    graph: dict[str, set[str]] = {}
    for name, path in MODULES.items():
        if name.startswith("checker.engine."):
            used = {module.split(".")[2] for module in imports(path) if module.startswith("checker.engine.")}
            graph.setdefault(engine := name.split(".")[2], set()).update(used - {engine})
    TopologicalSorter(graph).prepare()  # raises CycleError


def test_new_source_analyses_go_into_the_front_end_or_the_compiler() -> None:
    """Each analysis is one more model of Python that can be wrong, so look there for one to reuse."""
    listed = {f"{package}.{name}" for package, names in SOURCE_READERS.items() for name in names.split()}
    readers = {
        name
        for name, path in MODULES.items()
        if imports(path) & {"ast", "dis"} and not name.startswith(("checker.frontend.", "checker.compiler."))
    }
    assert readers == listed


def test_one_module_owns_the_trace_and_profile_hooks() -> None:
    use = re.compile(r'(?<!"sys\.)\b[gs]et(trace|profile)')  # the string "sys.settrace" is an audit event
    users = [name for name, path in MODULES.items() if use.search(path.read_text())]
    assert users == ["checker.lang.tracing"]


def test_the_search_imports_no_backend_and_no_report() -> None:
    """A search depends neither on the backend that built its system nor on how its results are reported."""
    unknown = ("checker.engine.reference", "checker.report", "checker.result.result", "checker.checking")
    for name, path in MODULES.items():
        if name.rpartition(".")[0] == "checker.engine.search":
            assert [i for i in imports(path, for_types=True) if any(within(i, u) for u in unknown)] == []


def test_reports_do_not_depend_on_how_a_result_was_found() -> None:
    """A report is a function of the result: no search, no backend, no meter."""
    unknown = ("checker.engine.search.search", "checker.engine.search.simulate", "checker.engine.search.budget",
               "checker.engine.reference", "checker.engine.why", "checker.api", "checker.checking")  # fmt: skip
    for name, path in MODULES.items():
        if within(name, "checker.report"):
            assert [i for i in imports(path, for_types=True) if any(within(i, u) for u in unknown)] == []


@pytest.mark.parametrize("package", ["specs", "checker.lang.cluster", "checker.lang.protocol"])
def test_specs_import_no_clock_randomness_sockets_or_files(package: str) -> None:
    """Neither imports nor built-in functions reach the world outside the model."""
    wrong = []
    for name, path in MODULES.items():
        if within(name, package) and name != "specs":  # which installs the import hook
            wrong += [f"{name} imports {i}" for i in imports(path) if i.partition(".")[0] in WORLD]
            nodes = [*ast.walk(ast.parse(path.read_text()))]
            methods = [
                node for node in nodes if isinstance(node, ast.FunctionDef) and node.name == "__hash__"
            ]
            hashing = {inner for method in methods for inner in ast.walk(method)}
            wrong += [
                f"{name}:{node.lineno} calls {node.func.id}"
                for node in nodes
                if isinstance(node, ast.Call)
                and isinstance(node.func, ast.Name)
                and node.func.id in BUILTINS_OF_THE_WORLD
                and not (node.func.id == "hash" and node in hashing)  # only `__hash__` may call it
            ]
    assert wrong == []


def test_hypothesis_and_pytest_are_imported_for_tests_only() -> None:
    """A user who writes no tests needs neither of them installed."""
    wrong = [
        f"{name} imports {imported}"
        for name, path in MODULES.items()
        if not within(name, "checker.pytest_support")
        for imported in imports(path)
        if imported.partition(".")[0] in {"hypothesis", "pytest"}
    ]
    assert wrong == []


def loaded_by(statement: str) -> set[str]:
    """The modules that a fresh Python has loaded after one statement."""
    code = f"import sys\n{statement}\nprint(*sys.modules)"
    result = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=ROOT
    )
    return set(result.stdout.split())


LIGHT = [
    "import checker",
    "import checker.lang",
    *[f"import {name}" for name in MODULES if within(name, "specs")],
]


def test_importing_the_language_or_a_spec_loads_nothing_heavy() -> None:
    """No solver, no terminal library, no test library; of Quorate, the language alone."""
    loaded = loaded_by("\n".join(LIGHT))
    assert [name for name in HEAVY if name in loaded] == []
    ours = {name for name in loaded if within(name, "checker")}
    imports = {
        "checker",
        "checker.frontend",
        "checker.frontend.display",
        "checker.frontend.display.notebook",
        "checker.library",
        "checker.library.imports",
        "checker.library.public_names",
    }  # these need only the standard library
    assert [name for name in ours - imports if not within(name, "checker.lang")] == []


def test_the_command_line_answers_before_it_loads_the_engines() -> None:
    """`quorate --help` needs neither an engine nor the table printer."""
    loaded = loaded_by("import checker.cli.app")
    lazy = [
        "z3",
        "rich",
        "psutil",
        "hypothesis",
        "checker.api",
        "checker.engine.reference",
        "checker.engine.search",
    ]
    assert [name for name in lazy if name in loaded] == []


def test_the_dependency_table_lists_every_package() -> None:
    """A new package of `checker` needs a row, so that its dependencies are a decision."""
    packages = {".".join(name.split(".")[:2]) for name in MODULES if within(name, "checker")}
    decided = {package for package in ALLOWED if within(package, "checker") and package.count(".") == 1}
    assert packages - {"checker", CLI, *ENTRY_POINTS} == decided
