"""The page of each reference implementation has its essay and its evidence, and the library's front pages list them all.

`pytest tests/docs/test_reference_pages.py --rewrite` writes the text between the markers from the specs and the manifest.
"""

import inspect
import re
import sys
from itertools import groupby
from pathlib import Path

import pytest

from checker.engine.declare import declare
from checker.lang.goals import list_goals
from checker.library.discovery import find, library
from checker.library.references import find_reference_proof, list_references
from tests.conftest import ROOT
from tests.manifest import TABLES
from tests.specs.evidence import format_table

FOLDER = ROOT / "docs" / "protocols"
REFERENCES = {reference.spec: reference for reference in list_references()}
ENTRIES = library()[0]
LIMITS = {
    "multi-paxos": "A new leader proposes the whole log again, with one round trip for each slot, so this file suits logs of a few hundred entries.",
    "reference-zab": "A follower that has missed one proposal gets the whole history again, so this file suits short histories.",
    "reference-timestamp-store": "Even an idle replica keeps sending all of its data, so this file suits a few hundred keys at most.",
}
"""What grows with the data of a running reference. Its page opens with that."""

GENERATED = re.compile(r"(<!-- generated -->\n).*?(<!-- end -->\n)", re.DOTALL)


def link_file(spec, root):
    file = Path(inspect.getfile(find(spec)))
    return f"[`{file.name}`]({root}reference/{file.name})"


def list_safety(spec):
    return [each for each in declare(find(spec)()).properties if each.kind != "sometimes"]


def format_variants(spec):
    rows = []
    for entry in ENTRIES:
        if entry.broken and entry.variant_of is find(spec):
            (result,) = [each for each in TABLES["model"] if each["spec"] == entry.id]
            mistake = entry.cls.__doc__.removeprefix("Broken: ")
            rows.append([f"`{entry.id}`", mistake[0].upper() + mistake[1:], f"`{result['property']}`"])
    return format_table(["broken variant", "mistake", "violates"], rows)


def format_proof(reference):
    """The page of evidence has the constants that each proof keeps."""
    proof = find_reference_proof(reference.spec)
    has_lemmas = proof and "@lemma" in inspect.getsource(sys.modules[find(proof).__module__])
    lemmas = (
        f"Its lemmas are in {link_file(proof, '../../specs/')}."
        if has_lemmas
        else "Quorate derives all of its lemmas."
    )
    skipped = f" It skips `{reference.unproved}`, which only the check decides." if reference.unproved else ""
    return f"The proof has [these limits](evidence.md#the-reference-implementations). {lemmas}{skipped}"


def describe_goal(cls, name, goal):
    """Prefer the comment above a goal, since its own description cannot say what a function means."""
    comment = re.search(rf"# (.*)\n    {name} = Goal", inspect.getsource(cls))
    return comment[1] if comment else goal.doc


def format_page(reference):
    spec, cls = reference.spec, find(reference.spec)
    rows = [[f"`{each.name}`", each.doc] for each in list_safety(spec)]
    rows += [[f"`{name}`", describe_goal(cls, name, goal)] for name, goal in list_goals(cls).items()]
    limit = f"**Limit when it runs:** {LIMITS[spec]}\n\n" if spec in LIMITS else ""
    return f"""\
# {reference.system}

{limit}{inspect.getdoc(sys.modules[cls.__module__])}

## Check

The code is in {link_file(spec, "../../specs/")}.

```sh
quorate check {spec}
```

{format_table(["property", "meaning"], rows)}
{format_variants(spec)}
## Prove

```sh
quorate prove {spec} --any-size --no-deadlock
```

{format_proof(reference)}
"""


def format_overview(pages, specs):
    rows = []
    for subject, references in groupby(REFERENCES.values(), lambda reference: reference.subject):
        for index, each in enumerate(references):
            system, proved = (
                f"[{each.system}]({pages}{each.page}.md)",
                "any size\\*" if each.unproved else "any size",
            )
            evidence = [each.guarantee, f"{each.nodes} nodes", proved]
            rows.append(
                ["" if index else subject, system, link_file(each.spec, specs), f"`{each.spec}`", *evidence]
            )
    table = format_table(["subject", "system", "file", "spec", "guarantee", "checked", "proved"], rows)
    return f"{table}\n\\* The invariants are proved, and the consistency model is checked.\n"


def format_subjects():
    rows = [
        [subject, ", ".join(f"[{each.system}](docs/protocols/{each.page}.md)" for each in references)]
        for subject, references in groupby(REFERENCES.values(), lambda reference: reference.subject)
    ]
    return format_table(["subject", "systems"], rows)


def require_current(page, generated, request):
    text = page.read_text(encoding="utf-8")
    expected, count = GENERATED.subn(lambda match: f"{match[1]}\n{generated}\n{match[2]}", text)
    assert count == 1
    if request.config.getoption("--rewrite"):
        page.write_text(expected, encoding="utf-8")
    else:
        assert text == expected


@pytest.mark.parametrize("spec", REFERENCES)
def test_page_has_the_essay_and_the_evidence(spec, request):
    assert all(each.doc for each in list_safety(spec))
    require_current(FOLDER / f"{REFERENCES[spec].page}.md", format_page(REFERENCES[spec]), request)


def test_front_pages_list_every_reference(request):
    require_current(ROOT / "README.md", format_subjects(), request)
    require_current(FOLDER / "README.md", format_overview("", "../../specs/"), request)
    require_current(ROOT / "specs" / "README.md", format_overview("../docs/protocols/", ""), request)


def test_lock_checklist_has_a_question_for_each_variant():
    checklist = (
        (FOLDER / "pessimistic-lock.md").read_text(encoding="utf-8").partition("## Is my lock safe?")[2]
    )
    variants = {
        entry.id for entry in ENTRIES if entry.broken and entry.id.startswith("reference-pessimistic-lock")
    }
    assert set(re.findall(r"`(reference-[\w-]+)` \|", checklist)) == variants
