"""The book: what it lists, and what a reader without a network finds in it. Only the slower tests need Sphinx."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlencode, urlsplit

import pytest

from checker.explorer import site, site_index
from checker.library.discovery import find
from checker.library.public_names import SOURCES
from tests.explorer.conftest import chromium  # noqa: F401  # a fixture

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"

SEARCHES = {
    "CRDT": "docs/course/counters.html#.*crdt",
    "crdts": "docs/course/counters.html#.*crdt",
    "2PC": "docs/course/commitment.html#.*2pc",
    "fencing token": "docs/course/locks.html#.*fencing-token",
    "vector clock": "docs/course/consistency.html#.*vector-clock",
    "exactly once": "docs/course/recovery.html#.*exactly-once",
    "多数派": "docs/course/consensus.zh.html#",
    "linearizabilty": "docs/course/consistency.html#.*linearizab",
    "check_history": "docs/api.html#quorate.check_history",
    "stuttering": "docs/glossary.html#term-stuttering",
}
"""For each query, a section that must be among the first three results."""


def test_every_page_is_in_the_navigation_once() -> None:
    items = re.findall(r"^ *- \[.+?\]\((.+?)\)", (DOCS / "index.md").read_text("utf-8"), re.MULTILINE)
    listed = [(DOCS / item).resolve() for item in ["index.md", *items]]
    pages = [*ROOT.glob("*.md"), *DOCS.rglob("*.md"), *DOCS.glob("*.ipynb")]
    assert set(listed) == set(pages), "give each page an item in docs/index.md"
    assert len(listed) == len(pages)


def test_every_public_name_is_in_the_api_reference_once() -> None:
    lists = re.findall(r"^<!-- api -->\n((?:.+\n)+)", (DOCS / "api.md").read_text("utf-8"), re.MULTILINE)
    assert sorted(re.findall(r"`(\w+)`", "".join(lists))) == sorted(SOURCES), "list it in docs/api.md"


def run_python(*arguments: str | Path, **env: str) -> subprocess.CompletedProcess[str]:
    pytest.importorskip("myst_parser", reason="the `book` extra is not installed")
    environment = {**os.environ, "NO_COLOR": "1", **env}
    return subprocess.run(
        [sys.executable, *arguments], cwd=ROOT, env=environment, capture_output=True, text=True
    )


def write_site_of_one_spec(folder: Path, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Recording the whole library would take a minute."""
    monkeypatch.setattr(site, "library", lambda: ([], []))
    monkeypatch.setattr(site, "load_featured", dict)
    monkeypatch.setattr(site_index, "list_references", list)
    builder = site.Site(folder, None)
    builder.add_spec(name, find(name))
    builder.write()


@contextmanager
def open_offline(browser: Any) -> Iterator[Any]:
    """A page that can load only files. It must not ask for anything else, and no script may fail."""
    context = browser.new_context(offline=True, viewport={"width": 1280, "height": 720})
    faults = []
    context.on(
        "request", lambda request: re.match("file:|data:|blob:", request.url) or faults.append(request.url)
    )
    context.on("weberror", lambda error: faults.append(error.error.message))
    try:
        yield context.new_page()
    finally:
        context.close()
    assert faults == []


def find_broken_addresses(book: Path) -> set[str]:
    """The links, scripts and images of the built pages that lead nowhere, or load from another host."""
    pages = {file: file.read_text("utf-8") for file in book.rglob("*.html") if "explorer" not in file.parts}
    anchors = {file: set(re.findall(r' id="([^"]+)"', html)) for file, html in pages.items()}
    addresses = {
        (file if address.startswith("#") else file.parent, tag, address)
        for file, html in pages.items()
        for tag, address in re.findall(r'<(a|link|script|img)\b[^>]*? (?:href|src)="([^"]*)"', html)
    }
    broken = set()
    for base, tag, address in addresses:
        url = urlsplit(address)
        target = Path(os.path.normpath(base / unquote(url.path)))
        anchor = re.sub(r"^L\d+-(L\d+)$", r"\1", unquote(url.fragment))
        if url.scheme or url.netloc:
            works = tag == "a" or url.scheme == "data"
        elif target.is_relative_to(book / "explorer"):
            works = True  # the test of the explorer follows these
        else:
            works = target.is_file() and (not anchor or anchor in anchors[target])
        if not works:
            broken.add(f"{base.relative_to(book)}: {address}")
    return broken


def check_reading(book: Path, browser: Any) -> None:
    assert find_broken_addresses(book) == set()
    with open_offline(browser) as page:
        page.goto((book / "index.html").as_uri())
        page.get_by_role("textbox", name="Search").fill("CRDT")
        page.keyboard.press("Enter")
        page.wait_for_selector("#results a")
        misses = {}
        for query, expected in SEARCHES.items():
            page.fill("#query", query)
            page.wait_for_url(f"**/search.html?{urlencode({'q': query})}")
            best = [unquote(link.get_attribute("href")) for link in page.locator("#results a").all()[:3]]
            if not any(re.match(expected, url) for url in best):
                misses[query] = best
        assert misses == {}
        page.fill("#query", "<img src=x> qqqqqq")
        page.get_by_text("No section has all of these words.").wait_for()

        page.goto((book / "docs/course/commitment.html").as_uri())
        assert page.locator("td a[href$='explorer/explore.html?exercise=nobody-may-decide']").count() == 1
        page.locator("article a[href*='.py.html#L']").first.click()
        page.wait_for_selector(".source .marked")
        marked = "".join(page.locator(".source .marked").all_text_contents())
        assert marked in (DOCS / "course/commitment.md").read_text("utf-8")

    api = (book / "docs/api.html").read_text("utf-8")
    assert [name for name in SOURCES if not re.search(rf' id="quorate\.{name}[".]', api)] == []
    assert "Explore every reachable state" in api


@pytest.mark.external
@pytest.mark.parametrize("text_only", [False, True], ids=["whole", "text only"])
def test_the_book_is_read_and_searched_without_a_network(text_only, tmp_path, chromium, monkeypatch):  # noqa: F811
    """One test, since each shard that had a part of it would build the book again."""
    command = ["tests.docs.light_book", "--text-only"] if text_only else ["docs.book"]
    build = run_python("-m", *command, tmp_path)
    assert (build.returncode, build.stderr) == (0, "")
    if text_only:
        write_site_of_one_spec(
            tmp_path / "explorer", "reference-pessimistic-lock-without-fencing", monkeypatch
        )
    check_reading(tmp_path, chromium)
    with open_offline(chromium) as page:
        page.goto((tmp_path / "docs/course/locks.html").as_uri())
        page.locator("iframe[title*=paused]").scroll_into_view_if_needed()
        explorer = page.frame_locator("iframe[title*=paused]")
        explorer.get_by_role("button", name="one step forward").press("End")
        explorer.locator("#verdict.violated").wait_for()


PAGE = """\
# Title

## 2PC: `commit`, or not?

## 多数派

## 多数派

[good](#2pc-commit-or-not) [good](index.md#多数派-1) [good](../lock.py#L1-L2) [good](https://example.org/)
[bad](absent.md) [bad](#absent) [bad](../lock.py#L2-L3) [bad](../..)

<!-- explorer: raft raft-commits -->

<!-- explorer: rafts -->

<!-- explorer: raft absent -->

<!-- explorer raft -->
"""


@pytest.mark.external
def test_mistakes_in_a_page_fail_every_build(tmp_path: Path) -> None:
    source = tmp_path / "source"
    (source / "docs").mkdir(parents=True)
    (source / "docs/index.md").write_text(PAGE, "utf-8")
    (source / "lock.py").write_text("a = 1\nb = 2\n")
    command = ["-m", "sphinx", "--fail-on-warning", "-c", DOCS / "book", source, tmp_path / "book"]
    first, second = run_python(*command), run_python(*command)
    assert (first.returncode, second.returncode) == (1, 1)
    assert re.findall("WARNING: (.*)", first.stderr) == [
        "cannot embed the explorer: the library has no spec rafts",
        "cannot embed the explorer: specs/runs has no trace absent",
        "cannot embed the explorer: write `<!-- explorer: SPEC [TRACE] -->` on a line of its own",
        "broken link: the repository has no docs/absent.md",
        "broken link: docs/index.md has no heading #absent",
        "broken link: lock.py has no lines #L2-L3",
        "broken link: the repository has no ..",
    ]
    html = (tmp_path / "book/docs/index.html").read_text("utf-8")
    assert (
        'src="../explorer/explore.html?spec=raft&amp;trace=raft-commits&amp;embed=1" loading="lazy"' in html
    )


@pytest.mark.external
def test_the_command_says_what_is_missing_and_overwrites_nothing(tmp_path: Path) -> None:
    build = run_python(
        "-m", "docs.book", tmp_path / "book", PATH="", QUORATE_NPM_CACHE=str(tmp_path / "cache")
    )
    assert (build.returncode, "npm is not installed" in build.stderr) == (2, True)
    (tmp_path / "index.html").write_text("mine")
    build = run_python("-m", "docs.book", tmp_path)
    assert (build.returncode, "holds other files" in build.stderr) == (2, True)
    assert [file.name for file in tmp_path.iterdir()] == ["index.html"]
