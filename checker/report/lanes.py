"""Lays out the steps of a trace as a table: who takes each step, what it changes, and the line that does so.

       client1         client2         changes                         n1  n2                 changes
    1  get() -> False                                lock.py:25     1  ●   │  request Vote()  voted = n1
    2                  put(True)       locked = True lock.py:26     2  ○──▶●  Ask()           voted = n1

Processes get a column each, and nodes a lane, with messages as arrows. If that makes too many rows wrap, each label
begins with the name of its process or node instead. Labels and values wrap, and are never truncated.
In a long trace of nodes, labels and changes share the whole width, so that most steps take one or two lines.
"""

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import accumulate, chain, groupby, zip_longest
from math import ceil, inf

from attrs import evolve, frozen

from checker.frontend.display.changes import changes
from checker.frontend.display.show import show
from checker.lang.node_class import list_countdowns
from checker.lang.system_cluster import TICK
from checker.lang.values import Map
from checker.lang.world import World, list_repeated_replies
from checker.report.lane_states import format_state, tabulate_states
from checker.report.long_trace import abbreviate, ending_lines, name_records
from checker.report.story import draw_stories
from checker.report.trace import Line, format_action, format_changes, line, list_parts, wrapped
from checker.result.trace import Step, Trace

GAP, MIN_LANE, MIN_COLUMN = 2, 4, 16

MAX_LOCALS = 30
"""Maximum length of the local variables that are shown for a step without changes."""

MAX_WRAPPING = 1.7
"""Columns or lanes are drawn if they need at most this multiple of the rows that a plain list does."""

MAX_LINES, LABEL_WIDTH = 20, 32
"""A trace of nodes that needs more than `MAX_LINES` is condensed, and pads its labels to `LABEL_WIDTH`."""

_COUNTERPARTS = {"stutter": "stutters", "initial": "an initial state", "state": "a state"}


@frozen
class _Row:
    """A step. Each of its `changes` has a text and a source location. `place` is shown if no change has one.

    `numbers` is a range, such as `1-2`, if the row includes silent steps: those with no label and no changes.
    """

    number: int
    actor: str
    label: str
    changes: tuple[tuple[str, str], ...]
    place: str
    numbers: str
    is_silent: bool

    @property
    def places(self) -> list[str]:
        return sorted({self.place, *(place for _, place in self.changes)} - {""})


@frozen
class _Frame:
    """What precedes the labels: in the header, in each row, and in the continuation of a row, if that is not blank."""

    header: str
    starts: Sequence[str]
    below: str = ""


def draw(
    trace: Trace,
    width: int = 100,
    *,
    verbose: bool = False,
    mark: tuple[int, str] | None = None,
    condense: bool = False,
) -> list[Line]:
    """Return the table. `mark` is a note for one step, `verbose` adds details, and `condense` shortens a long trace."""
    rows = [_describe(trace, number, verbose=verbose) for number in range(1, len(trace.steps))]
    title = "changes" if any(row.changes for row in rows) else ""
    if not title and any(step.lanes for step in trace.steps):  # as for real nodes, and in exercises
        title, texts = tabulate_states(trace)
        if max(map(len, texts)) > width // 2:
            title, texts = "", [format_state(trace, number) for number in range(len(texts))]
        rows = [evolve(row, changes=((texts[row.number], ""),)) for row in rows]
    if not verbose and trace.beside is None:
        marked = {trace.loop, trace.decisive.step if trace.decisive else None, len(rows)}
        marked |= {trace.faults_stop, trace.repeats_from}
        if mark:
            marked.add(mark[0])
        rows = _fold(rows, marked | {number for number, step in enumerate(trace.steps) if step.story})
        rows = _fold_ticks(trace, rows, marked)
    table = _lay_out(trace, rows, width, title) if rows else {}
    ending: list[Line] = []
    if condense and sum(map(len, table.values())) > MAX_LINES and isinstance(trace.steps[-1].visible, World):
        names = name_records(trace)
        table = _lay_out_densely(trace, rows, names, width)
        ending = ending_lines(trace.steps[-1].visible, names, chain(*table.values()), width)
    lines, indent = table.pop(-1, []), max((len(row.numbers) for row in rows), default=1) + GAP
    stories = draw_stories(trace, width, indent + GAP, verbose=verbose)
    for number in range(len(trace.steps)):
        lines += table.get(number, [])
        markers = [loop_marker(trace, number), decisive_marker(trace, number)]
        if number == trace.faults_stop:
            markers.append("no faults from here on")
        if number == trace.repeats_from:
            markers.append("the loop begins: the steps below repeat")
        if mark and mark[0] == number:
            if number in table and len(lines[-1].text) + GAP + len(mark[1]) <= width:
                lines[-1] = Line((*lines[-1].pieces, (" " * GAP + mark[1], "bold yellow")))
            else:
                markers.insert(0, f"step {number}: {mark[1]}")
        lines += stories.get(number, [])
        for text in _list_details(trace, number) if verbose and number else ():
            lines += wrapped(text, width, indent + GAP, "dim")
        lines += _counterpart_lines(trace, number, width, indent + GAP, verbose=verbose)
        for marker in filter(None, markers):
            lines += wrapped(f"── {marker}", width, indent, "bold yellow", hang=3)
    return lines + ending


# -- contents --


def step_label(number: int, step: Step) -> str:
    """Return the label of a step. For a delayed message, it names the step that sent it."""
    event = step.event
    if event is None:
        return format_action(step)
    if event.names_origin or event.sent is None or event.sent >= number - 1:
        return event.label
    return f"{event.label} (from {event.sent or 'the start'})"


def loop_marker(trace: Trace, number: int) -> str | None:
    """Return the marker text if a lasso's loop starts or ends after this step, and otherwise None."""
    last = number == len(trace.steps) - 1
    if trace.loop is None or not (last or number == trace.loop):
        return None
    if not last:
        return f"the loop begins, in state {number}"
    return "stutters here forever" if trace.stops else f"back in state {trace.loop}, and so on"


def decisive_marker(trace: Trace, number: int) -> str | None:
    """Return the "point of no return" text if step `number` is the trace's decisive step, and otherwise None."""
    decisive = trace.decisive
    if decisive is None or decisive.step != number:
        return None
    return f"point of no return at step {number}: {decisive.instead}"


def _describe(trace: Trace, number: int, *, verbose: bool) -> _Row:
    before, step = trace.steps[number - 1 : number + 1]
    actor, label = "", step_label(number, step)
    if step.summary is not None:
        actor, label = step.summary
    elif (event := step.event) is not None and event.at is not None:
        actor = "→".join(dict.fromkeys(show(each) for each in (event.sender, event.at) if each is not None))
    own = f"nodes[{show(step.event and step.event.at)}]."
    texts = dict(format_changes(changes(before.visible, step.visible, bookkeeping=False), full=verbose))
    places = {path: each.place for each in step.statements for path in each.paths}
    cells = [(texts[path].replace(own, ""), places.get(path, "")) for path in places | texts if path in texts]
    cells += [
        (f"replies {show(reply)} again", "") for reply in list_repeated_replies(before.state, step.state)
    ]
    if (
        trace.shows_timers
        and getattr(step.visible, "__quorate_bookkeeping__", ()) == World.__quorate_bookkeeping__
    ):
        timers = format_changes(changes(before.visible.timers, step.visible.timers, "timers"), full=True)
        cells += [(text.replace(f"[{actor.rpartition('→')[2]}]", "", 1), "") for _, text in timers]
    where, _, values = step.outcome.partition(", with ")
    if where.startswith("now at `") and not cells:  # properties can test a label
        cells.append((where.removeprefix("now "), ""))
    elif 0 < len(values) <= MAX_LOCALS and label and not cells and step.event and step.event.sender is None:
        cells.append((values, ""))
    place = step.statements[0].place if step.statements else ""
    word = "starts" if step_label(number, step) == "starts" else "resumes"
    return _Row(number, actor, label or word, tuple(cells), place, str(number), not label and not cells)


def _merge_entries(step: Step, texts: list[str]) -> list[str]:
    """Show a dict of the acting node as a whole, if that is shorter than the changes of its entries."""
    for field, value in list_parts(step.event and step.visible.nodes.get(step.event.at, None)):
        entries = [text for text in texts if text.startswith(f"{field}[")]
        if isinstance(value, Map) and len(whole := f"{field} = {show(value)}") < len(", ".join(entries)):
            texts = [*dict.fromkeys(whole if text in entries else text for text in texts)]
    return texts


def _fold(rows: Sequence[_Row], marked: Container[int | None]) -> list[_Row]:
    """Merge each silent step with an adjacent step of its process, unless either is `marked`."""
    folded: list[_Row] = []
    for row in rows:
        last = folded[-1] if folded else None
        if last is None or last.actor != row.actor or last.number in marked:
            folded.append(row)
        elif last.is_silent or (row.is_silent and row.number not in marked):
            numbers = f"{last.numbers.partition('-')[0]}-{row.number}"
            folded[-1] = evolve(row if last.is_silent else last, numbers=numbers)
        else:
            folded.append(row)
    return folded


def _fold_ticks(trace: Trace, rows: Sequence[_Row], marked: Container[int | None]) -> list[_Row]:
    """Show a run of ticks as one row, with what is then left of each countdown."""
    folded, ticks = list[_Row](), 0
    for row in rows:
        step = trace.steps[row.number]
        is_tick = step.action == TICK and hasattr(step.state, "waited")
        ticks = (1 if row.number - 1 in marked else ticks + 1) if is_tick else 0
        if ticks:
            left = [
                (f"{show(me)} {timer} {count}", "")
                for me, node in step.state.nodes.pairs()
                for timer, count in list_countdowns(node).items()
            ]
            label = f"{ticks} ticks pass" if ticks > 1 else "1 tick passes"
            numbers = f"{row.number - ticks + 1}-{row.number}" if ticks > 1 else row.numbers
            row = evolve(row, label=label, changes=tuple(left), place="", numbers=numbers)
        if ticks > 1:
            folded.pop()
        folded.append(row)
    return folded


def _list_details(trace: Trace, number: int) -> Iterator[str]:
    before, step = trace.steps[number - 1 : number + 1]
    if step.summary is not None and step.summary[1] != step_label(number, step):
        yield step_label(number, step)
    elif step.event is not None and not step.of_process and step.event.label.split(" ")[0] != step.action:
        yield f"by {format_action(step)}"
    yield from dict.fromkeys([step.source, *(f"{each.place}  {each.text}" for each in step.statements)])
    shown = changes(before.visible, step.visible, bookkeeping=False)
    all_changes = [] if trace.has_processes else changes(before.visible, step.visible)
    yield ", ".join(text for _, text in format_changes([c for c in all_changes if c not in shown], full=True))
    yield step.outcome or format_state(trace, number)


def _counterpart_lines(trace: Trace, number: int, width: int, indent: int, *, verbose: bool) -> list[Line]:
    """Format what a step does in the abstract model of a refinement."""
    if trace.beside is None:
        return []
    model, steps = trace.beside.model or "the abstract model", trace.beside.steps
    counterpart = trace.beside.counterparts[number]
    if counterpart == "none":
        text = f"no step of {model} does this" if number else f"no initial state of {model}"
    elif counterpart == "step":
        text = f"{model}: {format_action(steps[number])}"
    elif verbose:
        text = f"{model}: {_COUNTERPARTS[counterpart]}"
    else:
        return []
    if not number:
        text += f": {show(steps[0].state)}"
    elif counterpart == "none" or (verbose and counterpart == "step"):
        texts = format_changes(changes(steps[number - 1].state, steps[number].state), full=True)
        text += f": {', '.join(change for _, change in texts)}"
    return wrapped(f"│ {text}", width, indent, "bold red" if counterpart == "none" else "dim")


# -- layout --


def _lay_out(trace: Trace, rows: Sequence[_Row], width: int, title: str) -> dict[int, list[Line]]:
    """Return the lines for each step number, and the header under -1."""
    files = Counter(_file_of(place) for row in rows for place in row.places)
    digits, options = max(len(row.numbers) for row in rows), []
    # The name of the most common file moves to the header if that saves rows.
    for file in ("", *(name for name, _ in files.most_common(1))):
        groups = ((row, group) for row in rows for _, group in groupby(row.places, _file_of))
        source = max((len(_join_places(group, row, file)) for row, group in groups), default=0)
        room = width - digits - GAP - (source + GAP if source else 0)
        *drawn, listed = _list_frames(trace, rows, room)
        for frame in (*drawn, listed):
            count, split = _find_split(rows, frame, room)
            options.append((count * (MAX_WRAPPING if frame is listed else 1), file, frame, split, room))
    _, file, frame, split, room = min(options, key=lambda option: option[0])
    cells: list[tuple[_Row, str, str]] = []
    for row, start in zip(rows, frame.starts, strict=True):
        limit = max((split if row.changes else room) - len(start), MIN_COLUMN // 2)
        first, *rest = wrapped(row.label, limit, hang=1) or [line()]
        below = frame.below or " " * len(start)
        labels = [start + first.text, *(below + each.text for each in rest)]
        for label, right in zip_longest(labels, _pack(row.changes, row.place, room - split - GAP)):
            text, places = right or ("", [])
            body = f"{label or below:<{split}}{' ' * GAP}{text}".rstrip()
            cells.append((row, body, _join_places(places, row, file)))
    header = f"{frame.header:<{split}}{' ' * GAP}{title}".rstrip()
    end = min(room, max(len(header), *(len(body) for _, body, _ in cells)))
    header = f"{header:<{min(end, width - digits - 2 * GAP - len(file))}}{' ' * GAP}{file}".rstrip()
    table = {-1: [line(" " * (digits + GAP) + header, "dim")] if header else []}
    for row, body, place in cells:
        gutter = f"{'' if row.number in table else row.numbers:>{digits}}{' ' * GAP}"
        pieces = (gutter, "dim"), (f"{body:<{end}}{' ' * GAP}" if place else body, ""), (place, "dim")
        table.setdefault(row.number, []).append(Line(pieces))
    return table


def _lay_out_densely(
    trace: Trace, rows: Sequence[_Row], names: dict[str, str], width: int
) -> dict[int, list[Line]]:
    """Like `_lay_out`, but each label may take the whole width, and a step shows only one source line."""
    files = Counter(_file_of(place) for row in rows for place in row.places)
    file = max(files, key=files.__getitem__, default="")
    frame, digits = next(_list_frames(trace, rows, width)), max(len(row.numbers) for row in rows) + GAP
    table = {-1: [line(f"{' ' * digits}{frame.header}  ".ljust(width - len(file)) + file, "dim")]}
    for row, start in zip(rows, frame.starts, strict=True):
        # A line of the rarer file is usually the one that a subclass has changed.
        places = filter(None, reversed([row.place, *(place for _, place in row.changes)]))
        place = min(places, key=lambda each: files[_file_of(each)], default="")
        place = place.removeprefix(file) if _file_of(place) == file else place
        room = max(width - digits - len(start), 2 * MIN_COLUMN)
        texts = _merge_entries(trace.steps[row.number], [text for text, _ in row.changes])
        label, *texts = (abbreviate(text, names) for text in (row.label, *texts))
        first, *rest = _flow(label, texts, max(room - len(place) - GAP, MIN_COLUMN), room)
        gutter, source = f"{row.numbers}  ".rjust(digits), f"  {place}".rjust(room - len(first)).rstrip()
        table[row.number] = [Line(((gutter, "dim"), (start + first, ""), (source, "dim")))]
        table[row.number] += [line(" " * digits + frame.below.ljust(len(start)) + text) for text in rest]
    return table


def _flow(label: str, texts: list[str], label_width: int, width: int) -> list[str]:
    """Return the fewest lines for a label and its changes, with as few changes beside the label as that allows."""
    *above, last = (each.text for each in wrapped(label, label_width, hang=1))
    options = []
    for count in range(len(texts) + 1):
        beside = f"{last:<{LABEL_WIDTH}}  {', '.join(texts[:count])}".rstrip()
        if not count or len(beside) <= (width if above else label_width):
            below = _pack([(text, "") for text in texts[count:]], "", width - GAP)
            options.append([*above, beside, *(" " * GAP + text for text, _ in below if text)])
    return min(options, key=len)


def _list_frames(trace: Trace, rows: Sequence[_Row], room: int) -> Iterator[_Frame]:
    """Yield the ways to show who takes each step, best first. The last one is a plain list."""
    names = [show(lane) for lane in trace.lanes]
    if trace.has_processes:
        names = [name for name in names if any(row.actor == name for row in rows)]
        widths = [max(len(name), *(len(row.label) for row in rows if row.actor == name)) for name in names]
        # A row has only one label, which may run on into the next columns.
        for cap in (room, 20, 12, 0):
            sizes = (max(len(name), min(each, cap)) + GAP for name, each in zip(names, widths, strict=True))
            offsets = dict(zip(names, accumulate(sizes, initial=0), strict=False))
            if {row.actor for row in rows} <= offsets.keys():
                yield _Frame(_format_header(offsets), [" " * offsets[row.actor] for row in rows])
    elif names:
        columns = [*accumulate((max(MIN_LANE, len(name) + 1) for name in names), initial=0)][:-1]
        lanes = dict(zip(trace.lanes, columns, strict=True))
        below = "".join("│" if index in columns else " " for index in range(columns[-1] + 1 + GAP))
        starts = [_draw_event(trace.steps[row.number], lanes, below) for row in rows]
        yield _Frame(_format_header(dict(zip(names, columns, strict=True))), starts, below)
    longest = max(len(row.actor) for row in rows)
    yield _Frame("", [row.actor.ljust(longest + GAP if longest else 0) for row in rows])


def _format_header(columns: dict[str, int]) -> str:
    row = ""
    for text, column in columns.items():
        row = row[:column].ljust(column) + text
    return row


def _draw_event(step: Step, columns: dict[object, int], lanes: str) -> str:
    """Draw a dot in the lane of a step, and an arrow from a circle at the sender."""
    event, row = step.event, list(lanes)
    if event is None or event.at not in columns:
        return lanes + (f"{show(event.at)}: " if event and event.at is not None else "")
    end = columns[event.at]
    if (start := columns.get(event.sender, end)) != end:
        direction = 1 if end > start else -1
        for index in range(start, end, direction):
            row[index] = "┼" if row[index] == "│" else "─"
        row[start], row[end - direction] = "○", "▶" if direction > 0 else "◀"
    row[end] = "●"
    return "".join(row)


def _find_split(rows: Sequence[_Row], frame: _Frame, room: int) -> tuple[float, int]:
    """Return an estimate of the fewest lines for the rows, and the width that the labels then get."""
    sizes = Counter(
        (len(start), tuple(map(len, row.label.split())), tuple(len(text) for text, _ in row.changes))
        for start, row in zip(frame.starts, rows, strict=True)
    )
    natural = max(len(frame.header), *(start + sum(words) + len(words) - 1 for start, words, _ in sizes))
    least = max(
        len(frame.header), *(start + min(max(words, default=1), 2 * MIN_COLUMN) for start, words, _ in sizes)
    )

    def count(split: int) -> float:
        total = 0
        for (start, words, texts), times in sizes.items():
            left = _count_lines(words, (split if texts else room) - start, 1)
            total += times * max(left, _count_lines(texts, room - split - GAP, 2))
        return total

    splits = range(min(natural, room - GAP - MIN_COLUMN), least - 1, -1)
    return min(((count(split), split) for split in splits), key=lambda pair: pair[0], default=(inf, least))


def _count_lines(lengths: Sequence[int], width: int, gap: int) -> int:
    lines = free = 0
    for length in lengths:
        is_fitting = gap + length <= free
        lines += 0 if is_fitting else ceil(length / width)
        free = free - gap - length if is_fitting else width - length
    return lines


def _pack(cells: Sequence[tuple[str, str]], default: str, width: int) -> list[tuple[str, list[str]]]:
    """Fill lines with the changes of a step. Each comes with the places of its statements, or else the `default`."""
    packed: list[tuple[str, list[str]]] = []
    for text, place in cells:
        files = {_file_of(each) for each in (place, *(packed[-1][1] if packed else ())) if each}
        if packed and len(packed[-1][0]) + len(text) + 2 <= width and len(files) <= 1:
            packed[-1] = f"{packed[-1][0]}, {text}", [*packed[-1][1], place]
        else:
            first, *rest = wrapped(text, max(width, MIN_COLUMN)) or [line()]
            packed += [(first.text, [place]), *((each.text, []) for each in rest)]
    if not any(place for _, place in cells):
        packed[:1] = [(packed[0][0] if packed else "", [default])]
    return packed


def _file_of(place: str) -> str:
    return place.rpartition(":")[0]


def _join_places(places: Iterable[str], row: _Row, main_file: str) -> str:
    """Format places in one file as `lock.py:26,27`, or as `:26,27` if their row runs only in `main_file`."""
    first, *rest = [*dict.fromkeys(filter(None, places))] or [""]
    first = first.removeprefix(main_file) if {*map(_file_of, row.places)} == {main_file} else first
    return ",".join([first, *(each.rpartition(":")[2] for each in rest)])
