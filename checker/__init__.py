"""Quorate's language, engines, prover and reports. Users import the public API from `quorate`."""

from checker.frontend.display.notebook import set_renderer
from checker.library.imports import finder


def _render_html(result: object) -> str:
    from checker.report.notebook import html

    return html(result)


finder()  # so that a user's own `specs` folder does not hide the library's
set_renderer(_render_html)
