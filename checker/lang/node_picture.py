"""Derives the picture of a system of node classes from the types of their fields.

| type | is drawn as |
|---|---|
| one `Literal` or Enum | the node's role |
| a list | a log, aligned with those of the other nodes |
| the only integer that has the list's bound | a tick on as many entries |
| a set of nodes | a tally |
| a dict of records | a table of its keys |
| any other | a cell in the node's row |

`format_named` writes every value, here and in captions, messages and Controls, so that it looks the same everywhere.
"""

from collections.abc import Iterator, Mapping, Sequence
from enum import EnumType
from itertools import accumulate, cycle
from types import NoneType
from typing import Any, Literal, NamedTuple, get_args, get_origin

from checker.lang.bounds import Between, MaxLen, NamesRequest
from checker.lang.hints import field_hints, members, memoize, strip_annotated
from checker.lang.introspection import is_record_class
from checker.lang.node_class import ROLES, BaseNode, NodeId
from checker.lang.plain import ABSENT, python_class
from checker.lang.values import Bag, Map, frozendict, order
from checker.lang.views import Cell, Grid, Picture, Role, Tone, format_value

MAX_COLUMNS = 5
"""Maximum number of a log's entries in the picture. Earlier ones scroll out."""

MAX_GRID_TEXT = 380
"""Maximum number of characters in the cells of a log. With long entries, it has fewer columns."""

MAX_TEXT, MAX_QUOTED, MAX_CHANGES = 110, 36, 3
"""Maximum length of a value in a cell and in a caption, and number of the changes that a caption names."""

_ROLE_NAMES = ("role", "state", "status")
_MAPS = (dict, frozendict, Map)


class _Layout(NamedTuple):
    """How the fields of a node class are drawn. `logs` maps each list to the field that counts its final entries."""

    role: str | None
    logs: Mapping[str, str | None]
    tallies: frozenset[str]
    tables: tuple[str, ...]
    others: tuple[str, ...]
    hints: Mapping[str, Any]


def draw_nodes(world: Any) -> Picture:
    """Return the roles, the logs and the other fields of all nodes."""
    nodes: dict[NodeId, BaseNode] = dict(world.nodes.items())
    is_mixed = len({type(node) for node in nodes.values()}) > 1
    roles = [_draw_role(me, node, is_mixed=is_mixed) for me, node in nodes.items()]
    headings = {
        role.node: Cell(role.node, "down", "muted")
        if role.node in world.down
        else Cell(role.node, tone=role.tone)
        for role in roles
    }
    logs = list(_draw_logs(nodes, headings))
    # The logs that come and go are last, so that the other grids keep their positions.
    fields = _draw_fields(nodes, headings, is_mixed=is_mixed)
    return [*roles, *logs[:1], fields, *_draw_tables(nodes, headings), *logs[1:]]


def list_changed_fields(before: BaseNode, after: BaseNode) -> list[str]:
    """Return the fields that a step has changed, apart from the countdowns of timers."""
    layout = _lay_out(type(after))
    names = filter(None, (layout.role, *layout.logs, *layout.tables, *layout.others))
    return [name for name in names if getattr(before, name) != getattr(after, name)]


def describe_changes(before: BaseNode, after: BaseNode) -> str:
    """Return a sentence that names the fields which a step has changed; empty if there is none."""
    layout, changed = _lay_out(type(after)), list_changed_fields(before, after)
    # That a field was cleared says the least.
    changed.sort(key=lambda name: _is_empty(getattr(after, name)))
    parts = [_describe_change(name, getattr(before, name), getattr(after, name), layout) for name in changed]
    if len(parts) > MAX_CHANGES:
        parts[MAX_CHANGES - 1 :] = [f"changes {len(parts) - MAX_CHANGES + 1} more fields"]
    listed = ", ".join(parts[:-1]) + " and " + parts[-1] if len(parts) > 1 else "".join(parts)
    return f"It {listed}." if parts else ""


def _describe_change(name: str, old: Any, new: Any, layout: _Layout) -> str:
    """A value that is too long to quote is left to the picture, which marks it."""
    words, hint = _format_name(name), layout.hints[name]
    if _is_empty(new) and old is not None:
        return f"clears {words}"
    if name in layout.logs:
        if new[: len(old)] != old:
            return f"changes {words}"
        added = _format_item(new[-1], _get_arguments(hint)[0])
        is_quoted = len(new) == len(old) + 1 and len(added) <= MAX_QUOTED
        return f"appends “{added}” to {words}" if is_quoted else f"appends to {words}"
    if name in layout.tallies and len(new - old) == 1 and old <= new:
        return f"adds {format_named(*(new - old))} to {words}"
    if isinstance(new, _MAPS) and isinstance(old, _MAPS):
        keys = [key for key in new if key not in old or old[key] != new[key]]
        if len(keys) != 1 or not all(key in new for key in old):
            return f"changes {words}"
        words, new, hint = f"{words} of {format_named(keys[0])}", new[keys[0]], _get_arguments(hint)[-1]
    text = _format_part(new, hint)
    return f"sets {words} to {text}" if len(text) <= MAX_QUOTED else f"changes {words}"


# -- types --


@memoize
def _lay_out(cls: type[BaseNode]) -> _Layout:
    hidden = {ROLES, *cls.__quorate_countdowns__.values()}  # the stage shows the timers
    hints = {name: hint for name, hint in field_hints(cls).items() if name not in hidden}
    roles = [name for name, hint in hints.items() if _list_choices(hint)]
    role = next((name for name in (*_ROLE_NAMES, *roles) if name in roles), None)
    logs = {name: _find_cursor(hint, hints) for name, hint in hints.items() if _get_class(hint) is list}
    tallies = frozenset(
        name
        for name, hint in hints.items()
        if _get_class(hint) in (set, frozenset) and _get_arguments(hint) == (NodeId,)
    )
    tables = tuple(
        name
        for name, hint in hints.items()
        if _get_class(hint) in _MAPS and len(_list_hints(_get_class(_get_arguments(hint)[-1]))) > 1
    )
    others = tuple(name for name in hints if name not in (role, *logs, *tables))
    return _Layout(role, logs, tallies, tables, others, hints)


def _get_class(hint: Any) -> Any:
    return get_origin(strip_annotated(hint)) or strip_annotated(hint)


def _get_arguments(hint: Any) -> tuple[Any, ...]:
    return get_args(strip_annotated(hint)) or (None,)


def _without_none(hint: Any) -> Any:
    options = (
        [] if hint is None else [each for each in members(strip_annotated(hint)) if each is not NoneType]
    )
    return options[0] if len(options) == 1 else hint


def _get_marks(hint: Any) -> tuple[Any, ...]:
    return getattr(hint, "__metadata__", ())


def _list_choices(hint: Any) -> Sequence[Any]:
    options = members(strip_annotated(hint))
    if len(options) == 2 and NoneType in options:
        choices = _list_choices(options[1] if options[0] is NoneType else options[0])
        return [None, *choices] if choices else ()
    cls = _get_class(hint)
    return [*cls] if isinstance(cls, EnumType) else _get_arguments(hint) if cls is Literal else ()


def _find_cursor(log: Any, hints: Mapping[str, Any]) -> str | None:
    """Return the field that counts entries of a log, if just one has the same named bound."""
    lengths = [
        Between(0, mark.limit)
        for mark in _get_marks(log)
        if isinstance(mark, MaxLen) and type(mark.limit) is str
    ]
    cursors = [name for name, hint in hints.items() if any(each in _get_marks(hint) for each in lengths)]
    return cursors[0] if len(cursors) == 1 else None


# -- views --


def _draw_role(me: NodeId, node: BaseNode, *, is_mixed: bool) -> Role:
    """A role is emphasised by its distance from the first value, in the order of the type."""
    layout, kind = _lay_out(type(node)), format_class(type(node))
    if layout.role is None:
        return Role(me, kind)
    choices, value = _list_choices(layout.hints[layout.role]), getattr(node, layout.role)
    first = choices.index(getattr(type(node), layout.role))
    distances = [abs(index - first) for index in range(len(choices))]
    distance = distances[choices.index(value)]
    tone: Tone = "plain" if not distance else "active" if distance == max(distances) else "warn"
    text = format_named(value).replace("_", " ")
    text = text if layout.role in _ROLE_NAMES else f"{_format_name(layout.role)}: {text}"
    return Role(me, text, kind if is_mixed else "", tone)


def _draw_logs(nodes: Mapping[NodeId, BaseNode], headings: Mapping[NodeId, Cell]) -> Iterator[Grid]:
    """Yield a grid for the first list, and for each other one while it has entries."""
    names = dict.fromkeys(name for node in nodes.values() for name in _lay_out(type(node)).logs)
    for position, name in enumerate(names):
        owners = {me: node for me, node in nodes.items() if name in _lay_out(type(node)).logs}
        length = max(len(getattr(node, name)) for node in owners.values())
        if position and not length:
            continue
        indices = range(max(1, length))[-MAX_COLUMNS:]
        rows = _keep_last_columns(
            {
                headings[me]: [_draw_entry(node, name, index) for index in indices]
                for me, node in owners.items()
            }
        )
        indices = indices[-len(next(iter(rows.values()))) :]
        cursor = None if position else _lay_out(type(next(iter(owners.values())))).logs[name]
        first = f"{_format_name(name)}: {indices[0] + 1}"
        title = f"✓ = within {_format_name(cursor)}" if cursor else ""
        yield Grid(rows, [first, *(index + 1 for index in indices[1:])], title)


def _draw_entry(node: BaseNode, name: str, index: int) -> Cell | None:
    """A record that begins with an integer, such as a term, is coloured by it."""
    layout, log = _lay_out(type(node)), getattr(node, name)
    if index >= len(log):
        return None
    entry, cursor = log[index], layout.logs[name] if name == next(iter(layout.logs)) else None
    is_final = cursor is not None and index < getattr(node, cursor)
    fields = _list_fields(entry)
    note, color, text = "", None, _format_item(entry, _get_arguments(layout.hints[name])[0])
    if len(fields) > 1 and type(fields[0][1]) is int:
        (key, color, _), *rest = fields
        note, text = f"{_format_name(key)} {color}", _format_fields(rest)
    text = shorten(text, MAX_TEXT)
    return Cell(f"{text} ✓" if is_final else text, note, "good" if is_final else "plain", color)


def _keep_last_columns(rows: dict[Cell, list[Cell | None]]) -> dict[Cell, list[Cell | None]]:
    widths = [
        max(len(cell.value) if cell else 0 for cell in column) for column in zip(*rows.values(), strict=True)
    ]
    count = max(1, sum(width * max(3, len(rows)) <= MAX_GRID_TEXT for width in accumulate(reversed(widths))))
    return {heading: cells[-count:] for heading, cells in rows.items()}


def _draw_tables(nodes: Mapping[NodeId, BaseNode], headings: Mapping[NodeId, Cell]) -> Iterator[Grid]:
    """Yield a grid for each dict of records while it has entries. Its first column also has the field's name."""
    for name in dict.fromkeys(name for node in nodes.values() for name in _lay_out(type(node)).tables):
        tables = {
            me: getattr(node, name) for me, node in nodes.items() if name in _lay_out(type(node)).tables
        }
        keys = sorted({key for table in tables.values() for key in table}, key=order)[-MAX_COLUMNS:]
        rows: dict[Cell, list[Cell | None]] = {}
        for me, table in tables.items():
            item = _get_arguments(_lay_out(type(nodes[me])).hints[name])[-1]
            rows[headings[me]] = [
                Cell(_format_item(table[key], item)) if key in table else None for key in keys
            ]
        if keys and len(rows) == 1:  # a single row would be too wide
            ((heading, cells),) = rows.items()
            column = f"{_format_name(name)} of {heading.value}"
            yield Grid({format_named(key): [cell] for key, cell in zip(keys, cells, strict=True)}, [column])
        elif keys:
            yield Grid(rows, [f"{_format_name(name)}: {format_named(keys[0])}", *map(format_named, keys[1:])])


def _draw_fields(
    nodes: Mapping[NodeId, BaseNode], headings: Mapping[NodeId, Cell], *, is_mixed: bool
) -> Grid | None:
    """Peers share their columns. Where classes differ, each cell names its field."""
    layouts = {me: _lay_out(type(node)) for me, node in nodes.items()}
    rows = {
        headings[me]: [
            Cell(
                _format_field(getattr(node, name), name, layouts[me], [*nodes]),
                _format_name(name) if is_mixed else "",
            )
            for name in layouts[me].others
        ]
        for me, node in nodes.items()
        if layouts[me].others
    }
    columns = [] if is_mixed else [*map(_format_name, next(iter(layouts.values())).others)]
    return Grid(rows, columns) if rows else None


# -- values --


def _format_field(value: Any, name: str, layout: _Layout, nodes: Sequence[NodeId]) -> str:
    if name in layout.tallies:
        return "".join("●" if node in value else "○" for node in nodes)
    format_cell = _format_part if type(value) is tuple else _format_item
    return "-" if _is_empty(value) else shorten(format_cell(value, layout.hints[name]), MAX_TEXT)


def _is_empty(value: Any) -> bool:
    return value is None or (isinstance(value, (list, set, frozenset, *_MAPS)) and not len(value))


def format_named(value: Any) -> str:
    """Format a value with the names of its class and its fields, as in "Outcome sequence 2, not swapped"."""
    if is_record_class(python_class(type(value))) and not hasattr(value, "shown_as"):
        return f"{type(value).__name__} {_format_fields(_list_fields(value))}".strip()
    return _format_item(value, None)


def _format_item(value: Any, hint: Any) -> str:
    """A record omits its class only where its type has no other, and if it has a field besides an id."""
    hint = _without_none(hint)
    if hasattr(value, "shown_as"):
        return format_value(value)
    if is_record_class(python_class(type(value))):
        fields = _list_fields(value)
        is_bare = all(NamesRequest() in _get_marks(field[2]) for field in fields)
        return (
            format_named(value)
            if is_bare or _get_class(hint) is not python_class(type(value))
            else _format_fields(fields)
        )
    if isinstance(value, _MAPS):
        key_hint, *_, item = _get_arguments(hint) * 2
        keys = sorted((key for key in value if value[key] is not ABSENT), key=order)
        return (
            " ".join(f"{_format_part(key, key_hint)}:{_format_part(value[key], item)}" for key in keys)
            or "empty"
        )
    if isinstance(value, Bag | set | frozenset):
        value = sorted(value.elements() if isinstance(value, Bag) else value, key=order)
    if isinstance(value, tuple | list):
        hints = cycle(each for each in _get_arguments(hint) if each is not ...)
        return ", ".join(map(_format_part, value, hints)) or "empty"
    return format_value(value)


def _format_part(value: Any, hint: Any) -> str:
    """Format a value inside another, in parentheses if it has several parts."""
    text = _format_item(value, hint)
    return f"({text})" if ", " in text or (isinstance(value, _MAPS) and " " in text) else text


def _format_fields(fields: Sequence[tuple[str, Any, Any]]) -> str:
    """A request's id comes first, as in "#3". A field needs no name if it is the only other one, and no number."""
    ids = [f"#{value}" for _, value, hint in fields if NamesRequest() in _get_marks(hint)]
    others = [field for field in fields if NamesRequest() not in _get_marks(field[2])]
    if len(others) == 1 and not isinstance(others[0][1], int):
        return " ".join([*ids, _format_item(*others[0][1:])])
    texts = [
        f"{'' if value else 'not '}{_format_name(name)}"
        if isinstance(value, bool)
        else f"{_format_name(name)} {_format_part(value, hint)}"
        for name, value, hint in others
    ]
    return " ".join([*ids, ", ".join(texts)]).strip()


def _list_hints(cls: Any) -> Mapping[str, Any]:
    return field_hints(cls) if is_record_class(cls) else {}


def _list_fields(value: Any) -> list[tuple[str, Any, Any]]:
    """Return the name, the value and the type of each field of a record."""
    hints = _list_hints(python_class(type(value)))  # a message in flight is frozen
    return [(name, getattr(value, name), hint) for name, hint in hints.items()]


def shorten(text: str, length: int) -> str:
    """Cut a text to a length, with an ellipsis."""
    return text if len(text) <= length else f"{text[: length - 1]}…"


def _format_name(name: str) -> str:
    return name.replace("_", " ").strip()


def format_class(cls: type[Any]) -> str:
    """Return the name of a class in words, such as "lock server"."""
    return "".join(f" {letter.lower()}" if letter.isupper() else letter for letter in cls.__name__).strip()
