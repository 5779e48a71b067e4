"""Renders results as HTML for notebooks: the verdict, a table of properties, and traces as diagrams.

All text from a spec is escaped. Diagrams are embedded as images, so that their styles do not affect the page.
"""

from base64 import b64encode
from collections.abc import Iterable, Sequence
from html import escape
from typing import Any

from checker.frontend.display.show import show
from checker.report import difference, picture, sequence
from checker.report.behaviour import outline, size_of
from checker.report.caveats import list_caveats_with_coverage
from checker.result.difference import Difference
from checker.result.result import Evidence, PropertyResult, Result
from checker.result.trace import Trace
from checker.tools.history.judgement import Judgement

COLOURS = {True: "#24803c", False: "#c62828", None: "#a26200"}
"""The colours for holds, violated and undecided, readable on light and dark pages."""

MAX_TRACES = 3
"""Maximum number of traces drawn. The table lists every violation."""


def html(shown: Any) -> str:
    """Render an instance of an `InNotebook` subclass as HTML."""
    match shown:
        case Result():
            return _render_result(shown)
        case PropertyResult():
            return _render_properties([shown]) + _render_violation(shown, "")
        case Trace():
            return _render_trace(shown.model or shown.kind, shown)
        case Difference():
            return _render_difference(shown)
        case Judgement():
            return _image(picture.render(shown, str(shown.object)), shown.words)
        case _:
            raise TypeError(f"a notebook shows no {type(shown).__name__}")


def _render_result(result: Result) -> str:
    constants = ", ".join(f"{name}={show(value)}" for name, value in result.constants)
    parts = [_headline(result.spec, str(result.verdict), _classify(result)), _small(constants)]
    parts.append(_render_properties(result.properties))
    parts += [_small(f"{label}: {text}") for label, text in list_caveats_with_coverage(result)]
    drawn = [prop for prop in result.violated if prop.trace is not None]
    parts += [_render_violation(prop, result.spec) for prop in drawn[:MAX_TRACES]]
    return "".join(parts)


def _classify(result: Result | PropertyResult) -> bool | None:
    """Return True if a result holds, False if it is violated, and None if it is undecided."""
    if result.verdict.evidence is Evidence.VIOLATED:
        return False
    return True if result.holds else None


def _render_properties(properties: Iterable[PropertyResult]) -> str:
    rows = [(escape(p.name), _coloured(str(p.verdict), _classify(p)), escape(p.evidence)) for p in properties]
    return _table(("property", "verdict", "evidence"), rows)


def _render_violation(prop: PropertyResult, spec: str) -> str:
    """Render the reason for a violation and its trace; empty if there is no counterexample."""
    if prop.trace is None or prop.verdict.evidence is not Evidence.VIOLATED:
        return ""
    why = "\n".join(outline(prop.why))
    name = f"{spec}: {prop.name}" if spec else prop.name
    return f"<p><b>{escape(prop.name)}</b>: {escape(prop.doc)}</p>{_preformatted(why)}{_render_trace(name, prop.trace)}"


def _render_trace(name: str, trace: Trace) -> str:
    title = f"{name}, {trace.kind} {size_of(trace)}"
    return _image(sequence.picture(sequence.Run(title, trace)), title)


def _render_difference(diff: Difference) -> str:
    summary = difference.format_headline(diff)
    state = {0: True, 1: False}.get(diff.exit_code)
    rows = [
        (
            escape(prop.name),
            *(
                "" if version is None else _coloured(str(version.verdict), _classify(version))
                for version in (prop.old, prop.new)
            ),
            escape(prop.outcome),
        )
        for prop in diff.properties
    ]
    lost = [prop.new for prop in diff.lost if prop.new is not None]
    if diff.mixture is not None and diff.mixture.refuted is not None:
        lost.append(diff.mixture.refuted)
    return "".join(
        [
            _headline(f"{diff.old} → {diff.new}", summary, state),
            _table(("property", diff.old, diff.new, ""), rows),
            *(_render_violation(prop, diff.new) for prop in lost[:MAX_TRACES]),
        ]
    )


# -- pieces of HTML --


def _headline(name: str, verdict: str, state: bool | None) -> str:
    return f"<p><b>{escape(name)}</b>: {_coloured(verdict, state)}</p>"


def _coloured(text: str, state: bool | None) -> str:
    return f'<b style="color:{COLOURS[state]}">{escape(text)}</b>'


def _small(text: str) -> str:
    return f"<p><small>{escape(text)}</small></p>" if text else ""


def _preformatted(text: str) -> str:
    return f"<pre>{escape(text)}</pre>" if text else ""


def _table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Render a table whose cells are already HTML."""
    titles = _cells("th", map(escape, head))
    body = "".join(f"<tr>{_cells('td', row)}</tr>" for row in rows)
    return f"<table><tr>{titles}</tr>{body}</table>" if body else ""


def _cells(tag: str, texts: Iterable[str]) -> str:
    return "".join(f'<{tag} style="text-align:left">{text}</{tag}>' for text in texts)


def _image(svg: str, title: str) -> str:
    data = b64encode(svg.encode()).decode()
    return f'<img alt="{escape(title)}" src="data:image/svg+xml;base64,{data}">'
