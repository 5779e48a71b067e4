"""The graph of all states of a small model as a picture: a row for each number of steps from the start, violations in red.

A state shows its fields where there are few states, and its number otherwise; a tooltip on each state and step shows
the full text.  Within a row states are ordered so that few steps cross.
"""

from __future__ import annotations

from statistics import fmean
from xml.etree import ElementTree as ET

import networkx as nx

from checker.lang.changes import changes
from checker.lang.show import show
from checker.report import svg
from checker.result.state_graph import StateGraph

TOLD = 24
"""States that show their fields; of more there are only numbers."""

LINE, GAP, ROUNDS, LONGEST = 15, 28, 8, 40
"""Pixels of a line of text and between two states; passes that order the rows; letters of a line."""


def render(graph: StateGraph) -> str:
    """The picture of a graph."""
    texts = [_text_of(graph, number) for number in range(len(graph.nodes))]
    boxes = [(max(map(len, text)) * svg.LETTER + 16, len(text) * LINE + 10.0) for text in texts]
    rows = _rows(graph)
    places, width, height = _places(rows, boxes)
    title = f"{graph.spec}: {len(graph.nodes)} state{'s' * (len(graph.nodes) != 1)}"
    remark = "blue: initial states; red: what is written there is violated"
    if graph.beyond:
        remark += f"; {graph.beyond} steps leave the bounds, and are left out"
    drawing = svg.picture(max(width, 32 + len(remark) * svg.LETTER), height + 40, title)
    svg.text(drawing, 16, 24, title, "title")
    for start, end, words in graph.steps:
        _draw_step(drawing, places[start], places[end], boxes[start], boxes[end], words)
    for number, node in enumerate(graph.nodes):
        kind = "node violates" if node.violated else "node first" if node.depth == 0 else "node"
        _draw_state(drawing, places[number], boxes[number], texts[number], kind, show(node.state))
    svg.text(drawing, 16, height + 28, remark, "quiet")
    return svg.written(drawing)


def _text_of(graph: StateGraph, number: int) -> list[str]:
    """The lines of a state: its fields, those that every state has in common left out, and what is violated."""
    node = graph.nodes[number]
    lines = [str(number)]
    if len(graph.nodes) <= TOLD:
        first = graph.nodes[0].state
        differing = {
            change.path.partition(".")[0].partition("[")[0]
            for each in graph.nodes
            for change in changes(first, each.state)
        }
        fields = [(name, getattr(node.state, name)) for name in sorted(differing) if name]
        lines = [_short(f"{name} {show(value)}") for name, value in fields] or lines
    return lines + [_short(f"✗ {name}") for name in node.violated]


def _short(text: str) -> str:
    return text if len(text) <= LONGEST else f"{text[: LONGEST - 1]}…"


def _rows(graph: StateGraph) -> list[list[int]]:
    """The states of each depth, each near those that it is connected with."""
    net: nx.Graph[int] = nx.Graph((start, end) for start, end, _ in graph.steps)
    net.add_nodes_from(range(len(graph.nodes)))
    rows: list[list[int]] = [[] for _ in range(1 + max(node.depth for node in graph.nodes))]
    for number, node in enumerate(graph.nodes):
        rows[node.depth].append(number)
    for turn in range(ROUNDS):
        place = {number: at / max(len(row), 1) for row in rows for at, number in enumerate(row)}
        for row in rows if turn % 2 else reversed(rows):
            near = {
                number: fmean([place[other] for other in net[number]] or [place[number]]) for number in row
            }
            row.sort(key=lambda number: (near[number], number))
            place.update({number: at / len(row) for at, number in enumerate(row)})
    return rows


def _places(
    rows: list[list[int]], boxes: list[tuple[float, float]]
) -> tuple[dict[int, tuple[float, float]], float, float]:
    """The middle of each state, and the size of the whole."""
    widths = [sum(boxes[number][0] + GAP for number in row) for row in rows]
    width = max(widths) + GAP
    places: dict[int, tuple[float, float]] = {}
    y = 48.0
    for row, taken in zip(rows, widths, strict=True):
        x, tallest = (width - taken) / 2, max(boxes[number][1] for number in row)
        for number in row:
            places[number] = (x + (boxes[number][0] + GAP) / 2, y + tallest / 2)
            x += boxes[number][0] + GAP
        y += tallest + 2 * GAP
    return places, width, y


def _draw_step(
    drawing: ET.Element,
    start: tuple[float, float],
    end: tuple[float, float],
    begun: tuple[float, float],
    met: tuple[float, float],
    words: tuple[str, ...],
) -> None:
    group = ET.SubElement(drawing, "g")
    ET.SubElement(group, "title").text = svg.clean("\n".join(words))
    svg.arrow(group, _border(start, end, begun), _border(end, start, met), "edge", "tip")


def _border(
    middle: tuple[float, float], towards: tuple[float, float], box: tuple[float, float]
) -> tuple[float, float]:
    """Where the line from the middle of a box to another point leaves the box."""
    dx, dy = towards[0] - middle[0], towards[1] - middle[1]
    part = min(box[0] / 2 / abs(dx) if dx else 1.0, box[1] / 2 / abs(dy) if dy else 1.0, 1.0)
    return middle[0] + dx * part, middle[1] + dy * part


def _draw_state(
    drawing: ET.Element,
    middle: tuple[float, float],
    box: tuple[float, float],
    text: list[str],
    kind: str,
    whole: str,
) -> None:
    group = ET.SubElement(drawing, "g")
    ET.SubElement(group, "title").text = svg.clean(whole)
    (x, y), (width, height) = middle, box
    size = {
        "x": f"{x - width / 2:.1f}",
        "y": f"{y - height / 2:.1f}",
        "width": f"{width:.1f}",
        "height": f"{height:.1f}",
    }
    ET.SubElement(group, "rect", {"class": kind, "rx": "5", **size})
    for number, line in enumerate(text):
        svg.text(
            group,
            x,
            y - height / 2 + LINE * (number + 1),
            line,
            "bad" if line.startswith("✗") else "",
            middle=True,
        )
