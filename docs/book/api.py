"""Expands each list of names below `<!-- api -->` into their signatures and docstrings.

The source is parsed, not imported. So signatures appear as they are written, a type alias keeps the docstring
below it, and no extra needs to be installed. Docstrings are Markdown, which Sphinx's autodoc would misread.
"""

import ast
import inspect
import json
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx

from checker.library.imports import ROOT
from checker.library.public_names import SOURCES

NAMES = re.compile(r"^<!-- api -->\n+((?:.+\n)+)", re.MULTILINE)

Function = ast.FunctionDef | ast.AsyncFunctionDef
Definition = tuple[ast.stmt, str]
"""A statement that binds a name, and its docstring."""


def find_file(module: str) -> Path | None:
    """Return the source file of one of Quorate's modules."""
    base = Path(ROOT, *module.split("."))
    return next((file for file in (base.with_suffix(".py"), base / "__init__.py") if file.is_file()), None)


@cache
def parse_file(file: Path) -> ast.Module:
    """Parse a module once."""
    return ast.parse(file.read_bytes())


def list_definitions(body: list[ast.stmt]) -> dict[str, Definition]:
    """Return what a module or a class binds, by name. Of overloads, the one with a docstring is kept."""
    definitions: dict[str, Definition] = {}
    for node, following in zip(body, [*body[1:], None], strict=False):
        match node:
            case ast.If():  # after `if TYPE_CHECKING`, the other branch has what runs
                definitions |= list_definitions(node.body) | list_definitions(node.orelse)
            case ast.ImportFrom():
                definitions |= {alias.asname or alias.name: (node, "") for alias in node.names}
            case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef():
                if ast.get_docstring(node) or node.name not in definitions:
                    definitions[node.name] = (node, ast.get_docstring(node) or "")
            case ast.Assign(targets=[ast.Name(name)]) | ast.AnnAssign(target=ast.Name(name)):
                match following:
                    case ast.Expr(ast.Constant(str(doc))):
                        definitions[name] = (node, inspect.cleandoc(doc))
                    case _:
                        definitions[name] = (node, "")
    return definitions


def describe_import(app: Sphinx, module: str, name: str, public_name: str) -> str:
    """Describe what `from module import name` gives, following re-exports."""
    if submodule := find_file(f"{module}.{name}"):
        app.env.note_dependency(submodule)
        tree = parse_file(submodule)
        exports = list_definitions(tree.body).get("__all__")
        if exports and isinstance(exports[0], ast.Assign):
            names = ast.literal_eval(exports[0].value)
            members = (
                describe_import(app, f"{module}.{name}", item, f"{public_name}.{item}") for item in names
            )
            return "\n\n".join([ast.get_docstring(tree) or "", *members])
    file = find_file(module)
    if file is None:
        return format_directive("data", public_name, [], f"The same as `{module}.{name}`.", depth=0)
    app.env.note_dependency(file)
    node, doc = list_definitions(parse_file(file).body)[name]
    if isinstance(node, ast.ImportFrom):
        (alias,) = (alias for alias in node.names if (alias.asname or alias.name) == name)
        return describe_import(app, node.module or "", alias.name, public_name)
    return describe(public_name, node, doc, depth=0)


def describe(name: str, node: ast.stmt, doc: str, depth: int) -> str:
    """Format a definition as a directive of Sphinx's Python domain. `depth` counts the enclosing classes."""
    if isinstance(node, ast.ClassDef):
        members = list_definitions(node.body)
        constructor, constructor_doc = members.get("__init__", (None, ""))
        parameters = f"({format_parameters(constructor)})" if isinstance(constructor, Function) else ""
        bases = ", ".join(f"`{ast.unparse(base)}`" for base in node.bases)
        paragraphs = [
            bases and f"Bases: {bases}",
            doc,
            constructor_doc,
            *describe_members(members, depth + 1),
        ]
        return format_directive("class", name + parameters, [], "\n\n".join(paragraphs), depth)
    if isinstance(node, Function):
        decorators = {ast.unparse(decorator).rpartition(".")[2] for decorator in node.decorator_list}
        result = ast.unparse(node.returns) if node.returns else "None"
        if decorators & {"property", "cached_property"}:
            return format_directive("property", name, [f":type: {json.dumps(result)}"], doc, depth)
        options = [f":{option}:" for option in sorted(decorators & {"classmethod", "staticmethod"})]
        if isinstance(node, ast.AsyncFunctionDef):
            options.append(":async:")
        signature = f"{name}({format_parameters(node)}) -> {result}"
        return format_directive("method" if depth else "function", signature, options, doc, depth)
    assert isinstance(node, ast.Assign | ast.AnnAssign)
    options = [f":type: {quote_option(node.annotation)}"] if isinstance(node, ast.AnnAssign) else []
    if node.value and not isinstance(node.value, ast.Call):  # such as `field(...)`, which is not the value
        options.append(f":value: {quote_option(node.value)}")
    return format_directive("attribute" if depth else "data", name, options, doc, depth)


def describe_members(members: dict[str, Definition], depth: int) -> Iterator[str]:
    """Describe the public fields and methods of a class."""
    for name, (node, doc) in members.items():
        if not name.startswith("_"):
            yield describe(name, node, doc, depth)


def format_parameters(function: Function) -> str:
    """Format a function's parameters, without `self` or `cls`."""
    return re.sub(r"^(self|cls)\b(, /)?(, )?", "", ast.unparse(function.args))


def quote_option(expression: ast.expr) -> str:
    """Format an expression as the value of an option, which MyST reads as YAML."""
    return json.dumps(ast.unparse(expression), ensure_ascii=False)


def format_directive(role: str, signature: str, options: list[str], body: str, depth: int) -> str:
    """Format a MyST directive. An inner fence must be shorter than the fence around it."""
    fence = "~" * (8 - depth)
    options = [*options, ":no-contents-entry:"] if depth else options
    return "\n".join([f"{fence}{{py:{role}}} {signature}", ":module: quorate", *options, "", body, fence])


def expand_names(app: Sphinx, docname: str, source: list[str]) -> None:
    """Replace each list of public names by their descriptions."""

    def expand(match: re.Match[str]) -> str:
        names = re.findall(r"`(\w+)`", match[1])
        imports = (SOURCES[name].partition(":") for name in names)
        descriptions = (
            describe_import(app, module, attribute, name)
            for name, (module, _, attribute) in zip(names, imports, strict=True)
        )
        return "\n\n".join(descriptions) + "\n"

    source[0] = NAMES.sub(expand, source[0])


def drop_doubtful_links(app: Sphinx, doctree: nodes.document) -> None:
    """Link a name in a signature only if it can mean one public name.

    Sphinx would link `set` to `Map.set`, and the `Step` that is public as `NodeStep` to the other `Step`.
    """
    counts = Counter(source.partition(":")[2] for source in SOURCES.values())
    for link in list(doctree.findall(addnodes.pending_xref)):
        name = link["reftarget"]
        if name not in SOURCES or counts[name] != 1:
            link.replace_self(nodes.Text(link.astext()))


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", expand_names)
    app.connect("doctree-read", drop_doubtful_links)
