"""`quorate list` shows all specs, or those that match some words, including variants of variants."""

import re
from typing import Any

import pytest

from checker.lang import Model, action, frozen, initial, variant_of
from checker.library.discovery import Entry, library
from checker.library.discovery import variant_of as original_of
from checker.library.search import description, matches


def words(output: str) -> str:
    """Return a report without line breaks."""
    return " ".join(output.split())


def test_every_spec_of_the_library_is_listed(quorate: Any) -> None:
    """Variants of variants are listed too. A single family looks the same as in the full list."""
    everything, locks = quorate("list", "--verbose").stdout, quorate("list", "locks").stdout
    text = words(everything)
    missing = [entry.id for entry in library()[0] if entry.variant_of and f" {entry.id}: " not in text]
    assert missing == []
    assert " perfect-failure-detector-hurries: Broken: " in text
    family = locks[locks.index("family locks\n") :].split("\nfamily ")[0]  # the word matches others too
    assert family in everything
    assert "family transactions" not in locks


def test_the_references_fit_one_screen(quorate: Any) -> None:
    lines = quorate("list").stdout.splitlines()
    references = {
        entry.id for entry in library()[0] if entry.family == "reference" and entry.variant_of is None
    }
    assert len(references) == 18
    assert references <= {word for line in lines for word in line.split()}
    assert len(lines) <= 23
    assert max(map(len, lines)) <= 100


def test_the_overview_describes_each_protocol_in_full(quorate: Any) -> None:
    lines = quorate("list", "--all").stdout.splitlines()
    listed = [line.split()[0] for line in lines if line.startswith("  ") and line[2] != " "]
    protocols = [entry for entry in library()[0] if entry.variant_of is None]
    assert {entry.id for entry in protocols} | {"raft-deployed"} <= set(listed)
    assert len(set(listed)) == len(listed)
    assert not {entry.id for entry in library()[0] if entry.broken} & set(listed)
    text = "".join("".join(lines).split())
    assert all("".join(description(entry).split()) in text for entry in protocols)
    assert max(map(len, lines)) <= 100


def test_a_word_finds_variants_and_names_their_originals(quorate: Any) -> None:
    """Exactly the sketches are listed. Their originals are named, but without their properties."""
    result = quorate("list", "sketch")
    text = words(result.stdout)
    sketches = {entry.id for entry in library()[0] if "sketch" in entry.id}
    assert {entry.id for entry in library()[0] if f" {entry.id}: " in text} == sketches
    assert "raft A cluster of Raft servers" in text
    assert "properties" not in text
    assert result.exit_code == 0


@pytest.mark.parametrize("arguments", [("FAULT_tolerance",), ("fault", "tolerance"), ("fault-tolerance",)])
def test_a_family_may_be_written_in_several_ways(quorate: Any, arguments: tuple[str, ...]) -> None:
    """It may be one word or two, in upper or lower case."""
    assert re.findall("^family .*", quorate("list", *arguments).stdout, re.MULTILINE) == [
        "family fault tolerance"
    ]


def test_several_words_narrow_the_list(quorate: Any) -> None:
    """Their order does not matter, and a plural matches the singular."""
    text = words(quorate("list", "sketches", "locks").stdout)
    assert " two-phase-locking-sketch: " in text
    assert "raft-sketch" not in text
    assert text == words(quorate("list", "locks", "sketch").stdout)


def test_a_description_is_searched_by_word_prefixes(quorate: Any) -> None:
    """`fencing` matches a description, but `lock` does not match `blocks`."""
    assert "pessimistic-lock\n" in quorate("list", "fencing").stdout
    assert "paxos-commit" not in quorate("list", "lock").stdout


def test_an_empty_word_filters_nothing(quorate: Any) -> None:
    """An empty shell variable produces such a word."""
    assert quorate("list", "").stdout == quorate("list").stdout


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["paxso"], "Did you mean `quorate list paxos`?"),
        (["raft", "sketh"], "Did you mean `quorate list raft sketch`?"),
        (["raft", "qqqq"], "Leave out `qqqq`."),
        (["qqqq"], "Try a family (availability, backend,"),
        (["locks", "raft"], "together they match none."),
    ],
)
def test_no_match_is_an_error_with_a_suggestion(quorate: Any, arguments: list[str], message: str) -> None:
    """Standard output stays empty, and the exit code is 2."""
    result = quorate("list", *arguments)
    assert result.stderr.startswith(
        f"error[call/nothing-fits]: no spec in the library matches `{' '.join(arguments)}`\n"
    )
    assert message in words(result.stderr)
    assert (result.stdout, result.exit_code) == ("", 2)


def test_every_suggestion_finds_something(quorate: Any) -> None:
    message = words(quorate("list", "raft", "sketh").stderr)
    (suggested,) = re.findall("`quorate list ([^`]+)`", message)
    assert quorate("list", *suggested.split()).exit_code == 0


@frozen
class Lamp(Model[bool]):
    """A lamp."""

    @initial
    def off(self) -> bool:
        """It begins off."""
        return False

    @action
    def switches(self, s: bool) -> bool:
        """On, and off again."""
        return not s


@variant_of(Lamp)
@frozen
class Candle(Model[bool]):
    """A candle."""

    @initial
    def off(self) -> bool:
        """It begins off."""
        return False

    @action
    def is_lit(self, s: bool) -> bool:
        """On, for ever."""
        return True


@frozen
class Torch(Candle):
    """A torch."""


@frozen
class Beacon(Torch):
    """A beacon."""


def test_variants_are_found_at_any_distance() -> None:
    """A variant may declare its original or inherit from it, and a chain may mix both."""
    entries = [
        Entry(cls.__name__.lower(), cls, "lights", original_of(cls)) for cls in (Lamp, Candle, Torch, Beacon)
    ]
    (match,) = matches(entries)
    assert [variant.id for variant in match.variants] == ["candle", "torch", "beacon"]
    (match,) = matches(entries, ["beacon"])
    assert (match.entry.id, match.fits, [variant.id for variant in match.variants]) == (
        "lamp",
        False,
        ["beacon"],
    )
