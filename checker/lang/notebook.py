"""A mixin that displays a result in a notebook; it imports the report lazily, so results do not depend on reports.

A notebook asks the value itself, by the method `_repr_html_`.  Rooms that hold results import no reports, so the
report is found by its name, and only when a notebook is there to ask.
"""

from __future__ import annotations

from importlib import import_module


class InNotebook:
    """Derive a result from this, and add what it looks like to `checker.report.notebook`."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        html: str = import_module("checker.report.notebook").html(self)
        return html
