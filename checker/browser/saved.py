"""Saves a trace as a self-contained HTML file: the explorer page with the view of every state embedded.

The page's modules are bundled into one script. Controls that need a server are hidden.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from checker.browser.explorer import Explorer
from checker.browser.indicators import explain_status, format_status
from checker.browser.site_scripts import bundle
from checker.lang.errors import QuorateError
from checker.lang.guesses import restart_if_outgrown

PAGE = Path(__file__).with_name("page")

STYLESHEET = re.compile(r'<link rel="stylesheet" href="([^"]+)">')

FRAME_KEYS = ("at", "state", "steps", "lights", "scene", "picture", "verdict")
"""The parts of a view that differ from step to step."""

POLICY = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:"


def render_saved_page(explorer: Explorer, link: str) -> str:
    """Return the self-contained HTML page for the trace in a link."""
    data = json.dumps(_views(explorer, link), ensure_ascii=False, separators=(",", ":")).replace(
        "<", "\\u003c"
    )
    scripts = bundle(["app.js"], {})
    styles = "".join(map(_read_page_file, STYLESHEET.findall(_read_page_file("index.html"))))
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
        current = explorer.look({"run": link, "at": at})
        reasons = {}
        for indicator in current["lights"]:
            name, since = indicator["name"], indicator["since"]
            if since is None:
                reasons[name] = {"said": format_status(properties[name], None, None), "lines": []}
                continue
            if (name, since) not in cache:
                cache[name, since] = explain_status(game, moments[: at + 1], name)
            reasons[name] = cache[name, since]
        views.append({key: current[key] for key in FRAME_KEYS} | {"reasons": reasons})
    common = {
        "run": "",
        "about": first_view["about"],
        "chart": first_view["chart"],
        "starts": [],
        "stories": [],
        "parted": first_view["parted"],
    }
    comparison = None
    if correct := first_view["about"]["correct"]:
        with suppress(QuorateError):  # the correct protocol may refuse the variant's constants
            comparison = explorer.beside({"run": link, "other": correct})
    if comparison is None:
        common["about"] = {**first_view["about"], "correct": None}
    return {"common": common, "views": views, "comparison": comparison}
