"""Code that a page quotes is the code of today, and so are the line numbers of its links.

A page asks for definitions by name, on a line of its own: `<!-- excerpt: specs/x/y.py Class.method function -->`.
`pytest tests/docs/test_excerpts.py --rewrite -k PAGE` writes the code block and the line of links below it.
"""

import ast
import difflib
import os
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PAGES = [page for page in sorted((ROOT / "docs").rglob("*.md")) if "<!-- excerpt" in page.read_text("utf-8")]
EXCERPT = re.compile(
    r"^<!-- excerpt: (?P<file>\S+) (?P<names>[\w. ]+?) -->\n"
    r"(?:\n*```python\n(?!# file:)(?:.*\n)*?```\n)?"
    r"(?:\n*(?:Source:|源码：).*\n)?\n*",  # noqa: RUF001  # Chinese punctuation
    re.MULTILINE,
)
SCOPES = (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)


class ExcerptError(Exception):
    pass


def defined_name(node: ast.stmt) -> str | None:
    if isinstance(node, SCOPES):
        return node.name
    if isinstance(node, ast.Assign | ast.AnnAssign):
        return ast.unparse(node.targets[0] if isinstance(node, ast.Assign) else node.target)
    return None


def find_definition(module: ast.Module, name: str, file: str) -> list[ast.stmt]:
    """The definition of a dotted name, preceded by the classes and functions that enclose it."""
    chain: list[ast.stmt] = []
    body = module.body
    for word in name.split("."):
        definitions = {defined: node for node in body if (defined := defined_name(node))}
        if word not in definitions:
            choices = difflib.get_close_matches(word, definitions) or definitions
            raise ExcerptError(
                f"{file} does not define {name}; it has {', '.join(choices) or 'nothing'} there"
            )
        chain.append(definitions[word])
        body = chain[-1].body if isinstance(chain[-1], SCOPES) else []
    return chain


def first_line(node: ast.stmt, lines: list[str]) -> int:
    """The number of a definition's first line, including its decorators and the comment above it."""
    number = min(part.lineno for part in [node, *getattr(node, "decorator_list", [])])
    while number > 1 and lines[number - 2].lstrip().startswith("#"):
        number -= 1
    return number


def format_excerpt(page: Path, root: Path, file: str, names: list[str]) -> str:
    """The code block and its links. Methods stay indented below their class, as the formatter left them."""
    if not (root / file).is_file():
        raise ExcerptError(f"there is no file {file}; give its path from the top of the repository")
    source = (root / file).read_text("utf-8")
    lines, module = source.split("\n"), ast.parse(source)
    url = Path(os.path.relpath(root / file, page.parent)).as_posix()
    code: list[str] = []
    links = []
    previous: list[ast.stmt] = []
    for name in names:
        *scopes, node = chain = find_definition(module, name, file)
        start = first_line(node, lines)
        if previous and previous[-1].end_lineno != start - 1:
            code += [""] if previous[0] is chain[0] else ["", ""]
        for scope in scopes:
            if scope not in previous[:-1]:
                header = lines[scope.lineno - 1 : first_line(scope.body[0], lines) - 1]
                code += filter(str.strip, header)
        code += lines[start - 1 : node.end_lineno]
        links.append(f"[`{name.rpartition('.')[2]}`]({url}#L{start}-L{node.end_lineno})")
        previous = chain
    label = "源码：" if page.name.endswith(".zh.md") else "Source: "  # noqa: RUF001
    return "```python\n" + "\n".join(code) + f"\n```\n\n{label}[{file}]({url}) · {', '.join(links)}\n"


def fill_excerpts(page: Path, root: Path = ROOT) -> str:
    """The text of a page with every excerpt up to date."""
    text = page.read_text("utf-8")
    for comment in re.finditer(r"^\s*?(<!--\s*excerpt.*)", text, re.MULTILINE):
        if not EXCERPT.match(text, comment.start(1)):
            raise ExcerptError(f"write `<!-- excerpt: FILE NAME... -->` on one unindented line: {comment[1]}")

    def fill(match: re.Match[str]) -> str:
        excerpt = format_excerpt(page, root, match["file"], match["names"].split())
        separator = "\n" if match.end() < len(text) else ""
        return f"<!-- excerpt: {match['file']} {match['names']} -->\n\n{excerpt}{separator}"

    return EXCERPT.sub(fill, text)


@pytest.mark.parametrize("page", PAGES or [ROOT / "README.md"], ids=lambda page: str(page.relative_to(ROOT)))
def test_quoted_code_is_current(page: Path, request: pytest.FixtureRequest) -> None:
    current = fill_excerpts(page)
    if request.config.getoption("--rewrite"):
        page.write_text(current, "utf-8")
    assert page.read_text("utf-8") == current, f"pytest tests/docs/test_excerpts.py --rewrite -k {page.name}"


SPEC = '''\
LIMIT = 3


@frozen
class Lock(Model):
    """A lock."""

    clients: int = 2
    leases: int = 1

    # Only one.
    @always
    def safe(self):
        return True
'''


@pytest.fixture
def sample(tmp_path: Path) -> Path:
    (tmp_path / "lock.py").write_text(SPEC)
    (tmp_path / "docs").mkdir()
    return tmp_path / "docs" / "page.md"


def test_filling_is_idempotent_and_follows_the_source(sample: Path, tmp_path: Path) -> None:
    comment = "<!-- excerpt: lock.py Lock.clients Lock.leases Lock.safe LIMIT -->\n"
    sample.write_text(f"{comment}Next.\n")
    filled = fill_excerpts(sample, tmp_path)
    assert filled == (
        f"{comment}\n```python\nclass Lock(Model):\n    clients: int = 2\n    leases: int = 1\n\n"
        "    # Only one.\n    @always\n    def safe(self):\n        return True\n\n\nLIMIT = 3\n```\n\n"
        "Source: [lock.py](../lock.py) · [`clients`](../lock.py#L8-L8), [`leases`](../lock.py#L9-L9), "
        "[`safe`](../lock.py#L11-L14), [`LIMIT`](../lock.py#L1-L1)\n\nNext.\n"
    )
    sample.write_text(filled, "utf-8")
    assert fill_excerpts(sample, tmp_path) == filled
    (tmp_path / "lock.py").write_text(SPEC.replace("return True", "return False"))
    assert fill_excerpts(sample, tmp_path) == filled.replace("return True", "return False")


@pytest.mark.parametrize(
    ("comment", "message"),
    [
        ("<!-- excerpt: lock.py Lock.save -->", "does not define Lock.save; it has safe"),
        ("<!-- excerpt: lok.py Lock -->", "no file lok.py"),
        ("<!-- excerpt: lock.py -->", "FILE NAME"),
        ("  <!-- excerpt: lock.py Lock -->", "unindented"),
    ],
)
def test_a_wrong_comment_is_refused(sample: Path, tmp_path: Path, comment: str, message: str) -> None:
    sample.write_text(f"{comment}\n")
    with pytest.raises(ExcerptError, match=message):
        fill_excerpts(sample, tmp_path)
