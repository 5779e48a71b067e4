"""`quorate list`: the specs of the library with their families, constants and properties."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from checker.library.search import Match
    from checker.report.text import Section


@click.command("list", cls=Command, short_help="The specs of the library.")
@click.argument("words", nargs=-1, metavar="[WORD]...")
def command(words: tuple[str, ...]) -> None:
    """List the specs with their families, constants and properties, and their broken variants.

    WORDs filter the list: `quorate list sketch`, or `quorate list locks`.  Each WORD has to begin a word in the name, the
    family or the description of a spec.  A spec that matches is shown with all its variants.  If only variants match, only
    those are shown.  If nothing matches, the exit code is 2.
    """
    from checker.cli.output import Destination
    from checker.cli.streams import wants_colour, width_of
    from checker.library.finding import library
    from checker.library.search import matches, nothing_fits
    from checker.report.text import render_sections

    entries, broken = library()
    found = matches(entries, words)
    if words and not found:
        raise broken[0].error if broken else nothing_fits(entries, words)
    stream = reports()
    look: dict[str, Any] = {"width": width_of(stream), "colour": wants_colour(stream)}
    texts = []
    for family in sorted({match.entry.family for match in found}):
        sections = [_section(match) for match in found if match.entry.family == family]
        title = f"family {family.replace('_', ' ')}" if family else "others"
        texts.append(render_sections(title, "", sections, **look))
    Destination().echo("\n".join(texts))
    if broken:
        raise broken[0].error


def _section(match: Match) -> Section:
    """One spec: what it is, its constants and properties if words fit it, and its variants."""
    from checker.lang.declarations import declare
    from checker.lang.errors import QuorateError
    from checker.lang.show import show
    from checker.library.constants import instantiate
    from checker.library.search import description
    from checker.report.text import Section

    entry = match.entry
    variants = [(other.id, description(other)) for other in match.variants]
    labels = ["variants", *[""] * len(variants)]
    shown = [(label, f"{name}: {text}") for label, (name, text) in zip(labels, variants, strict=False)]
    if not match.fits:
        return Section(entry.id, tuple(shown), description(entry))
    try:
        declaration = declare(instantiate(entry.cls))
    except QuorateError as error:
        return Section(entry.id, (("broken", error.problem.what),))
    constants = "  ".join(f"{c.name}={show(c.value)}" for c in declaration.constants)
    names = [("sometimes " if p.kind == "sometimes" else "") + p.name for p in declaration.properties]
    names += [f"temporal {p.name}" for p in declaration.temporal]
    properties = ", ".join([*names, *(f"refinement {r.name}" for r in declaration.refinements)])
    rows = [("constants", constants or "none"), ("properties", properties or "none")]
    if declaration.lemmas:
        rows.append(("lemmas", ", ".join(lemma.name for lemma in declaration.lemmas)))
    return Section(entry.id, (*rows, *shown), declaration.doc.partition("\n")[0])
