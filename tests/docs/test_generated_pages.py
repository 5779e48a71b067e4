"""The lists of codes, commands and budgets in the manual are those of the source.

`pytest tests/docs/test_generated_pages.py --rewrite` writes the text between the markers of each page.
"""

import ast
import re
from collections.abc import Iterator
from itertools import pairwise

import click
import pytest

from checker.cli.app import group as quorate
from checker.library import public_names
from checker.result.codes import CodeSection, Explanation, list_explanations, load_sections
from tests.conftest import ROOT
from tests.docs.test_reference_pages import require_current
from tests.specs.evidence import format_table

DOCS = ROOT / "docs"
PLAN = "checking/plan/budgets.py"

BUDGETS = {
    "A default check": [
        (PLAN, "FIRST_STATES", "The first bounded search of a cluster: {} states"),
        (PLAN, "REACHABLE_STATES", "That search, if it is likely to finish: {} states"),
        (PLAN, "OPTIONAL_STATES", "That search, if no pass depends on it: {} states"),
        (PLAN, "MAX_EFFORT", "The unbounded network: an effort of {} states and computed transitions"),
        (PLAN, "CLAIMED_EFFORT", "The unbounded network, for the main instances: an effort of {}"),
        (PLAN, "MULTIPLE", "Larger instances: {} times the first search, at least {} states"),
        (PLAN, "ROUNDS", "Raised bounds: up to {} higher"),
        (PLAN, "WALK_STEPS", "Random walks: {0[native]:,} native steps, or {0[python]:,} in Python"),
        ("checking/widening.py", "PYTHON_STATES", "Wider guessed bounds: {} states in Python, or {} native"),
        ("checking/consequence.py", "MAX_STATES", "The search past a violation: {} states"),
    ],
    "Simulation": [
        (PLAN, "BRIEF_STEPS", "The first simulated runs of a check: {} steps"),
        (
            PLAN,
            "STEPS",
            "The main simulation of a check: {} steps, and a hundred times that for compiled node classes",
        ),
        (PLAN, "LONG_RUNS", "Long runs: {}, with bounds of {} and {} requests"),
        (PLAN, "STEPS_PER_STATE", "Simulating a small model: {} steps for each state, at least {} steps"),
        ("engine/simulation/shortening.py", "MAX_STEPS", "Shortening a simulated trace: {} steps"),
    ],
    "Proofs": [
        ("proofs/session.py", "DEFAULT_QUERY_S", "A query to the solver: {} seconds"),
        ("proofs/attempt.py", "SEARCH_S", "The search that accompanies a proof: {} seconds"),
        ("proofs/attempt.py", "LEMMAS_S", "Finding lemmas for one size: {} seconds"),
        ("proofs/attempt.py", "K_S", "k-induction: {} seconds"),
        ("proofs/attempt.py", "BOUNDED_S", "Bounded model checking: {} seconds"),
        ("proofs/any_size.py", "FORMULAS_S", "Encoding a spec for any size: {} seconds"),
        ("proofs/any_size.py", "LEMMAS_S", "Finding lemmas for any size: {} seconds"),
    ],
    "Comparing versions": [
        ("tools/diff/old_verdicts.py", "MAX_STATES", "The old version: {} states"),
        (
            "tools/diff/searching.py",
            "PHASE_STATES",
            "Later searches: {} states, or {} times the first search",
        ),
        (PLAN, "FURTHER_STATES", "Larger instances: {} native states, or {} in Python"),
        (PLAN, "COMPARED_STEPS", "Simulation: {} steps in `diff`, and {} in `mutate`"),
        ("tools/diff/shared_steps.py", "MAX_STATES", "Comparing the steps of both versions: {} states"),
    ],
}
"""For each heading: a module of `checker`, the first name of an assignment in it, and a label with a slot for each value."""


def format_meaning(explanation: Explanation) -> str:
    return explanation.meaning + (f" [More]({explanation.see})" if explanation.see else "")


def format_codes(section: CodeSection) -> str:
    """Leave out the remedies of errors, since each error message has a more specific one."""
    header = ["code", "meaning"] if section.severity == "error" else ["code", "meaning", "remedy"]
    rows = [
        [f"`{each.code}`", format_meaning(each), each.remedy][: len(header)] for each in section.explanations
    ]
    parts = [f"## {section.title}", section.introduction, format_table(header, rows)]
    return "\n\n".join(part for part in parts if part)


def list_commands(group: click.Group, prefix: str = "") -> Iterator[list[str]]:
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield [f"`{prefix}{name}`", command.get_short_help_str(limit=200)]


def format_budget(module: str, name: str, label: str) -> str:
    """Read the source, since Python does not keep the docstring of a constant."""
    statements = ast.parse((ROOT / "checker" / module).read_text(encoding="utf-8")).body
    ((assignment, docstring),) = [
        (statement, following)
        for statement, following in pairwise(statements)
        if isinstance(statement, ast.Assign)
        and re.findall(r"\w+", ast.unparse(statement.targets[0]))[0] == name
    ]
    assert isinstance(docstring, ast.Expr), f"{name} needs a docstring"
    value = ast.literal_eval(assignment.value)
    values = value if isinstance(value, tuple) else (value,)
    assert isinstance(value, dict) or label.count("{}") == len(values)
    title = label.replace("{}", "{:,.10g}").format(*values)
    summary = " ".join(ast.literal_eval(docstring.value).partition("\n\n")[0].split())
    return f"- **{title}** ([`{name}`](../checker/{module})). {summary}\n"


def test_the_page_of_errors_has_every_code(request: pytest.FixtureRequest) -> None:
    require_current(DOCS / "errors.md", "\n".join(map(format_codes, load_sections())), request)


def test_the_page_of_commands_has_every_summary(request: pytest.FixtureRequest) -> None:
    require_current(
        DOCS / "commands.md", format_table(["command", "purpose"], list_commands(quorate)), request
    )


def test_the_page_of_budgets_has_the_values_of_the_source(request: pytest.FixtureRequest) -> None:
    sections = [
        f"## {heading}\n\n" + "".join(format_budget(*budget) for budget in budgets)
        for heading, budgets in BUDGETS.items()
    ]
    require_current(DOCS / "budgets.md", "\n".join(sections), request)


def test_every_explanation_has_short_sentences_and_an_existing_page() -> None:
    explanations = list_explanations()
    assert len({(each.code, each.severity) for each in explanations}) == len(explanations)
    for each in explanations:
        for text in (each.meaning, each.remedy):
            assert text.endswith("."), each.code
            assert len(text.split()) <= 20, each.code
            assert "|" not in text, each.code
        assert each.see is None or (DOCS / each.see.partition("#")[0]).is_file(), each.code


def list_options(command: click.Command) -> set[str]:
    """Return the options of a command and of all its subcommands."""
    options = {name for parameter in command.params for name in (*parameter.opts, *parameter.secondary_opts)}
    if isinstance(command, click.Group):
        for name in command.list_commands(click.Context(command)):
            options |= list_options(find_command(command, [name]))
    return options


def find_command(command: click.Command, words: list[str]) -> click.Command:
    """Return the subcommand that the words begin with."""
    if not words or not isinstance(command, click.Group):
        return command
    subcommand = command.get_command(click.Context(command), words[0])
    assert subcommand is not None, f"`{command.name}` has no command `{words[0]}`"
    return find_command(subcommand, words[1:])


def test_the_commands_options_and_decorators_in_explanations_exist() -> None:
    all_options = list_options(quorate)
    for each in list_explanations():
        for quoted in re.findall(r"`(.*?)`", f"{each.meaning} {each.remedy}"):
            first, *rest = quoted.split()
            options = set(re.findall(r"(?<!\S)--?[a-z][a-z-]*", quoted))
            if first == "quorate":
                assert options <= list_options(find_command(quorate, rest)), each.code
            elif first not in ("git", "npm", "ray"):
                assert options <= all_options, each.code
            if decorator := re.fullmatch(r"@(\w+)(\(.*)?", first):
                assert decorator[1] in public_names.SOURCES, each.code
