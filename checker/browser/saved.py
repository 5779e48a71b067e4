"""Saves a trace as a self-contained HTML file: the explorer page with the view of every state embedded.

The page's modules are concatenated into one script, without their imports. Controls that need a server are
hidden.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

from checker.browser.explorer import Explorer
from checker.browser.indicators import explain_status, format_status
from checker.browser.view import build_view
from checker.lang.guesses import restart_if_outgrown

PAGE = Path(__file__).with_name("page")

SCRIPTS = ("dom.js", "source.js", "values.js", "state.js", "chart.js", "lights.js", "tools.js", "app.js")
"""The page's JavaScript modules, in dependency order."""

STYLES = ("page.css", "parts.css")

IMPORT = re.compile(r"^import .*;\n", re.MULTILINE)
EXPORT = re.compile(r"^export ", re.MULTILINE)

POLICY = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:"


def render_saved_page(explorer: Explorer, link: str) -> str:
    """Return the self-contained HTML page for the trace in a link."""
    data = json.dumps(_views(explorer, link), ensure_ascii=False, separators=(",", ":")).replace(
        "<", "\\u003c"
    )
    scripts = "".join(EXPORT.sub("", IMPORT.sub("", _read_page_file(name))) for name in SCRIPTS)
    styles = "".join(map(_read_page_file, STYLES))
    page = re.sub(r"<link .*\n", "", _read_page_file("index.html"))
    head = (
        f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">\n<style>\n{styles}</style>\n</head>'
    )
    body = f'<script type="application/json" id="saved">{data}</script>\n<script type="module">\n{scripts}</script>'
    page = page.replace("</head>", head)
    return page.replace('<script type="module" src="app.js"></script>', body)


def _read_page_file(name: str) -> str:
    return (PAGE / name).read_text(encoding="utf-8")


@restart_if_outgrown
def _views(explorer: Explorer, link: str) -> dict[str, Any]:
    """Precompute the responses that the page needs for each state of a trace."""
    first_view = explorer.look({"run": link, "at": 0})
    game, moments = explorer.states(link)
    properties = {prop.name: prop for prop in game.system.declaration.properties}
    cache: dict[tuple[str, int], dict[str, Any]] = {}
    views = []
    for at in range(len(moments)):
        current = build_view(game, moments, at)
        reasons = {}
        for indicator in current["lights"]:
            name, since = indicator["name"], indicator["since"]
            if since is None:
                reasons[name] = {"said": format_status(properties[name], None, None), "lines": []}
                continue
            if (name, since) not in cache:
                cache[name, since] = explain_status(game, moments[: at + 1], name)
            reasons[name] = cache[name, since]
        views.append({key: current[key] for key in ("at", "state", "steps", "lights")} | {"reasons": reasons})
    common = {
        "run": "",
        "about": first_view["about"],
        "chart": first_view["chart"],
        "starts": [],
        "stories": [],
        "parted": first_view["parted"],
    }
    return {"common": common, "views": views}
