"""Checks the journals of running nodes against their protocol, for `quorate validate`."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.files.journal import JournalEntry, Started, Stepped
from checker.frontend.display.escaping import escape
from checker.lang.errors import CallError

_HEADING = re.compile(rb'\s*\{[^\n]*?"format"\s*:\s*"quorate-journal"')
_HEAD_BYTES = 1 << 12
"""Number of leading bytes that are searched for a journal's heading."""


def is_journal(file: str) -> bool:
    """True if a file is a node's journal, even if it is compressed or re-encoded."""
    from checker.files.text import read_text

    try:
        if not Path(file).is_file():
            return False  # reading from a pipe would consume the log
        with Path(file).open("rb") as opened:
            start = opened.read(_HEAD_BYTES)
        if start.startswith((b"\x1f\x8b", b"BZh", b"\xfd7zXZ", b"PK")):
            start = read_text(file, "journal/unreadable", "", long_lines=True)[:_HEAD_BYTES].encode()
    except OSError, CallError:
        return False  # the reader of the log reports the error
    # UTF-16 puts a zero beside each of these characters.
    return _HEADING.match(start.replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xff\xfe")) is not None


@frozen
class _Journals:
    """The parsed journals of a cluster, with each node's file and name."""

    parts: Any
    digest: Any
    logs: dict[Any, list[JournalEntry]]
    sources: dict[Any, tuple[Path, str]]
    runs_spec: bool


def write_shiviz(journals: Sequence[Path], spec: type[Any] | None, file: str) -> int:
    """Write the steps in journals as a ShiViz log. Returns the number of steps."""
    from checker.cli.report_files import write_file
    from checker.tools.validate.shiviz import shiviz

    cluster = _read(journals, spec)
    write_file(file, shiviz(cluster.logs, {me: name for me, (_, name) in cluster.sources.items()}))
    return sum(isinstance(entry, Stepped) for log in cluster.logs.values() for entry in log)


@frozen
class JournalReport:
    """The result of checking journals. `failure` summarises a violation for the verdict line.

    `is_partial` is true of a pass that assumes steps which no journal shows, or leaves invariants unchecked.
    It `is_unchecked` if the spec has invariants, and none was evaluated.
    """

    text: str
    failure: str | None = None
    is_partial: bool = False
    is_unchecked: bool = False

    @property
    def exit_code(self) -> int:
        """The exit code without --strict."""
        return 1 if self.failure is not None else 3 if self.is_unchecked else 0


def explain(journals: Sequence[Path], spec: type[Any] | None) -> tuple[str, int]:
    """Like `check_journals`, but return the report's text and the exit code."""
    report = check_journals(journals, spec)
    return report.text, report.exit_code


def check_journals(journals: Sequence[Path], spec: type[Any] | None) -> JournalReport:
    """Check that journals are a behaviour of a protocol and, if the nodes run a spec, satisfy its invariants.

    `spec` is the protocol, or None for the one of a built-in service.
    """
    from checker.frontend.search_bounds import list_search_bounds
    from checker.tools.validate.nodes import Unexplained, validate

    for lifts_bounds in (False, True):  # a `SearchBound` limited the nodes of earlier versions
        cluster = _read(journals, spec, lifts_bounds=lifts_bounds)
        logs, sources = cluster.logs, cluster.sources
        any_order = cluster.parts.schema is not None  # these protocols may build their effects from sets
        result = validate(cluster.parts.node.protocol, logs, cluster.digest, any_order=any_order)
        if not (isinstance(result, Unexplained) and cluster.runs_spec and list_search_bounds(spec or object)):
            break
    gaps = "".join(
        f"\n{escape(_format_gap(sources[me][1], entry.missing))}"
        for me, log in logs.items()
        for entry in log
        if isinstance(entry, Started) and entry.missing
    )
    if isinstance(result, Unexplained):
        return JournalReport(
            _format_mismatch(result, *sources[result.node]) + gaps, "the journals do not match the protocol"
        )
    unseen = f"; {result.unseen:,} messages have no send event in any journal" if result.unseen else ""
    assumption = ", with assumed steps that no line shows" if gaps else ""
    summary = f"the journals match the protocol: {result.steps:,} steps{assumption}{unseen}"
    assumes_steps = bool(gaps or unseen)
    if not cluster.runs_spec:
        return JournalReport(summary + gaps, is_partial=assumes_steps)
    text, violated, is_complete = _check_invariants(cluster, result.order)
    if violated:
        return JournalReport(text + gaps, f"the journals match the protocol, and violate {violated}")
    return JournalReport(
        f"{summary}; {text}{gaps}", None, assumes_steps or not is_complete, is_complete is None
    )


def _check_invariants(cluster: _Journals, order: Any) -> tuple[str, str | None, bool | None]:
    """Check a spec's invariants on the global states of a real run, in which messages and nodes may be lost.

    Returns the report, the name of a violated invariant, and whether the check reached a verdict; None if it did not begin.
    """
    from checker.cli.cluster_specs import format_violation
    from checker.library.node_specs import list_assumptions
    from checker.tools.validate.worlds import check_invariants, first_world, invariants_of, with_faults

    model = cluster.parts.node.protocol
    if not (invariants := invariants_of(model)):
        return "the spec has no invariants", None, True
    if len(cluster.logs) < len(cluster.parts.names) or not order:
        return "invariants were not checked, which needs steps from the journals of all nodes", None, None
    check = check_invariants(
        with_faults(model, lossy=True, crashes=True), order, cluster.digest, first_world(model)
    )
    if check.violated:
        notes = [f"note: the model assumes that {each}" for each in list_assumptions(model)]
        return "\n".join([format_violation(check), *notes]), check.violated, True
    names, states = ", ".join(invariants), f"{check.states:,} global states"
    if check.stopped and not check.states:
        return f"invariants were not checked: {escape(check.stopped)}", None, None
    if check.stopped:
        return f"invariants were checked only in the first {states}: {escape(check.stopped)}", None, False
    return f"{names} held in {states}", None, True


def _read(journals: Sequence[Path], spec: type[Any] | None, *, lifts_bounds: bool = False) -> _Journals:
    """Read the journals of one cluster, checking that its protocol matches `spec`."""
    from checker.lang import NodeProtocol
    from impl.cluster.settings import SpecSettings, Timing
    from impl.services.assembly import NodeConfig
    from impl.services.registry import SPEC, assemble
    from impl.storage import journal_reader

    for path in journals:
        _check_file(path)
    headings = [journal_reader.read_heading(path) for path in journals]
    if not journal_reader.same_cluster(headings):
        raise CallError(
            "journal/other-cluster",
            "these journals do not come from distinct nodes of one cluster",
            instead="Pass each node's journal.jsonl exactly once, all from the same cluster.",
        )
    if len({heading.version for heading in headings}) > 1:
        raise CallError(
            "journal/other-cluster",
            "these journals come from nodes of different versions, and each version has its own protocol",
            instead="Pass journals from a single version. A node that is upgraded keeps its earlier one as journal.VERSION.jsonl.",
        )
    logs, sources = {}, {}
    for path, heading in zip(journals, headings, strict=True):
        config = NodeConfig(
            heading.node,
            heading.nodes,
            dict.fromkeys(heading.nodes, ""),
            Timing(),
            "",
            heading.version,
            spec=SpecSettings("", heading.constants),
            lifts_bounds=lifts_bounds,
        )
        if heading.service == SPEC:
            if spec is None or not issubclass(spec, NodeProtocol):
                raise CallError(
                    "journal/other-spec",
                    "these nodes ran a node protocol, and this spec is not one",
                    instead="Validate against the spec that `[spec]` in their cluster.toml names.",
                )
        elif spec is not None:
            base = _find_base_protocol(assemble(heading.service, config))
            if not issubclass(spec, base):
                raise CallError(
                    "journal/other-spec",
                    f"these nodes ran the service `{heading.service}`, which is built on another spec",
                    instead=f"Validate against {' or '.join(_list_derived_specs(base))}.",
                )
        parts = assemble(heading.service, config, spec)
        script = parts.script()
        logs[parts.node.me] = journal_reader.read(path, script)
        sources[parts.node.me] = (path, heading.node)
    return _Journals(parts, script.digest, logs, sources, headings[0].service == SPEC)


def _check_file(path: Path) -> None:
    """A journal is read more than once, so it must be a regular file. Nodes write journals of several gigabytes."""
    if path.exists() and not path.is_file():
        raise CallError(
            "journal/unreadable",
            f"`{path}` cannot be read",
            why="A journal must be a regular file.",
            instead="Name the journal.jsonl of a node.",
        )


def _format_gap(node: str, missing: range) -> str:
    """Describe a range of lines that is missing from a journal."""
    lines = f"line {missing[0]}" if missing[0] == missing[-1] else f"lines {missing[0]} to {missing[-1]}"
    return f"the journal of {node} lacks {lines}: those steps cannot be checked"


def _find_base_protocol(assembly: Any) -> type[Any]:
    """Return the library protocol that a service is built on. Every variant that it can run is a subclass."""
    return assembly.runs or next(
        cls for cls in type(assembly.node.protocol).__mro__ if cls.__module__.startswith("quorate.specs.")
    )


def _list_derived_specs(base: type[Any]) -> list[str]:
    """Return the ids of the correct library specs that derive from a protocol."""
    from checker.library.discovery import library

    return [entry.id for entry in library()[0] if issubclass(entry.cls, base) and not entry.broken]


MAX_SHOWN = 300
"""Maximum number of characters shown of a value. A log may have thousands of entries."""


def _format_mismatch(mismatch: Any, path: Path, node: str) -> str:
    """Format a step that the protocol does not allow, with its line number in the journal."""
    # `place` counts entries from 0, and line 1 is the heading.
    lines = [f"{path}:{mismatch.place + 2}: {_truncate(mismatch.why)}"]
    if isinstance(mismatch.logged, str):  # a digest
        lines.append(
            f"  according to the protocol, the step changes {_truncate(mismatch.expected or 'nothing')}, whose digest differs from the recorded one"
        )
    elif mismatch.logged is not None:
        lines += [
            f"  the protocol: {_truncate(mismatch.expected)}",
            f"  the journal:  {_truncate(mismatch.logged)}",
        ]
    return "\n".join(map(escape, [*lines, f"Everything before this line of {node} is explained."]))


def _truncate(value: Any) -> str:
    text = str(value)
    return text if len(text) <= MAX_SHOWN else f"{text[:MAX_SHOWN]}…"
