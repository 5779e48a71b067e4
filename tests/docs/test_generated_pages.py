"""The lists of codes in the manual are those of the source.

`pytest tests/docs/test_generated_pages.py --rewrite` writes the text between the markers of docs/errors.md.
"""

import re

import click
import pytest

from checker.cli.app import group as quorate
from checker.library import public_names
from checker.result.codes import CodeSection, Explanation, list_explanations, load_sections
from tests.conftest import ROOT
from tests.docs.test_reference_pages import require_current

DOCS = ROOT / "docs"


def format_code(explanation: Explanation) -> str:
    code = f"`{explanation.code}`"
    return f"[{code}]({explanation.see})" if explanation.see else code


def format_codes(section: CodeSection) -> str:
    """Leave out the meanings and the remedies, which `quorate explain` prints."""
    codes = ", ".join(map(format_code, section.explanations))
    return f"## {section.title}\n\n{section.introduction}\n\n{codes}\n"


def test_the_page_of_errors_has_every_stop_reason_and_warning(request: pytest.FixtureRequest) -> None:
    """These can change a verdict, and a script tests them. `quorate explain` also has the errors and the notes."""
    sections = [section for section in load_sections() if section.severity in ("stop", "warning")]
    require_current(DOCS / "errors.md", "\n".join(map(format_codes, sections)), request)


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
