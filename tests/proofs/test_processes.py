"""Proofs for any size of processes and plain types: what holds is proved, and what fails only when large is not."""

import asyncio
from pathlib import Path
from textwrap import indent
from typing import Any

import pytest

from checker.api import prove
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.lang.errors import SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.source import line_text
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.efforts import QUICK
from checker.proofs.first_order.free_constants import FreeConstants, free_constants, with_unread
from checker.proofs.first_order.induction import InductionProver
from checker.proofs.first_order.transition_formulas import FormulaModel
from checker.proofs.first_order.uniformity import require_uniform
from checker.proofs.guessed_types import declare_with_caps
from checker.proofs.lemmas.await_names import require_known_awaits
from checker.proofs.session import Session
from checker.result.proof import WELL_DEFINED
from checker.result.result import Evidence
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from typing import Annotated, Any
from attrs import field
from quorate import *

class Client(Sort): ...

class Store(Service):
    value: int = 0

    async def read(self) -> int:
        return self.value

    async def swap(self, old: int, new: int) -> bool:
        if self.value != old:
            return False
        self.value = new
        return True

class State(Shared):
    store: Store
    bad: bool = False
{fields}

@frozen
class Spec(Model[State]):
    clients: Size[Client] = 2
{more}

    @process
    async def client(self, s: State, me: Client) -> None:
{body}

    @always
    def safe(self, s: State) -> bool:
        return not s.bad and {safe}
"""


def spec(folder: Path, fields: str, body: str, safe: str = "True", more: str = "") -> Any:
    parts = {"fields": indent(fields, "    "), "more": indent(more, "    "), "body": indent(body, " " * 8)}
    return load(SPEC.format(**parts, safe=safe), folder).Spec()


@restart_if_outgrown
def is_inductive(model: Any) -> bool:
    """Ask the first-order prover alone, so that no search of an instance can cover for it."""
    declaration = declare_with_caps(model)
    program = compile_model(declaration)
    free = with_unread(free_constants(declaration), declaration, program)
    require_uniform(declaration, program, free)
    claims = Claims(FormulaModel(program, free), program.properties)
    names = [*claims.pre_state, WELL_DEFINED]
    assert not claims.unsupported
    result = InductionProver(claims, Session(), [QUICK[:2]]).find_inductive_subset(names, names)
    return set(result.invariant) == set(names)


# -- guessed types --

COUNT = "s.n += 1\n"
PRICES = "prices: dict[int, int] = field(factory=lambda: {0: 5, 1: 5, 2: 5, 3: 5})"

LARGE = {
    "integer": ("n: int = 0", COUNT + "s.bad = s.n // 50 // 50 > 50"),
    "negative": ("n: int = 0", "s.n -= 1\ns.bad = s.n // 50 // 50 < -50"),
    "local": ("n: int = 0", COUNT + "mine = s.n\nawait step()\ns.bad = mine // 50 // 50 > 50"),
    "list": ("log: list[Client] = []", "s.log.append(me)\ns.bad = len(s.log) > 40"),
    "set": ("n: int = 0\nseen: set[int] = set()", COUNT + "s.seen.add(s.n)\ns.bad = len(s.seen) > 40"),
    "keys": ("n: int = 0\nd: dict[int, Client] = {}", COUNT + "s.d[s.n] = me\ns.bad = 40 in s.d"),
    "largest key": (
        "d: dict[int, bool] = {0: True}",
        "s.d[max(s.d) + 1] = True",
        "0 in s.d and max(s.d) < 40",
    ),
    "default": ("n: int = 0\nd: dict[int, int] = {0: 1, 1: 1, 2: 1, 3: 1}", COUNT, "s.n >= 0 and s.n in s.d"),
    "constant": ("n: int = 0", COUNT + "s.bad = s.n not in self.prices", "s.n >= 0", PRICES),
    "string": ("n: int = 0\nmode: str = 'up'", COUNT + "if s.n > 40:\n s.mode = 'down'", "s.mode != 'down'"),
    "class": ("n: int = 0\nx: Any = 0", COUNT + "if s.n > 40:\n s.x = None", "s.x is not None"),
    "empty list": ("n: int = 0\nxs: list[Any] = []", COUNT + "if s.n > 40:\n s.xs.append(me)", "not s.xs"),
    "empty dict": ("n: int = 0\nd: dict[Any, Any] = {}", COUNT + "if s.n > 40:\n s.d[me] = 1", "not s.d"),
    "empty set": ("n: int = 0\nxs: set[Any] = set()", COUNT + "if s.n > 40:\n s.xs.add(me)", "not s.xs"),
    "unseen await": ("n: int = 0", COUNT + "if s.n > 40:\n x = s.n\n await step()\n s.bad = x > 0"),
    "choice": ("n: int = 0", COUNT + "s.bad = choose(range(s.n)) // 50 // 50 > 50"),
    "unseen choice": ("n: int = 0", COUNT + "if s.n > 40:\n s.bad = choose([False, True])"),
    "format": ("n: int = 0", COUNT + "s.bad = f'{s.n}'.endswith('777')"),
    "while": ("n: int = 0", COUNT + "i = 0\nwhile i < s.n:\n i += 1\ns.bad = i > 40"),
    "loop": ("seen: set[Client] = set()", "s.seen.add(me)\nk = 0\nfor c in s.seen:\n k += 1\ns.bad = k > 40"),
    "distinct": (
        "d: dict[Client, int] = {}",
        "s.d[me] = min(len(s.d), 40)",
        "len(set(s.d.values())) == len(s.d)",
    ),
    "tasks": (
        "",
        "rs = await asyncio.gather(*(s.store.read() for c in self.every(Client)))\ns.bad = len(rs) > 4",
    ),
}
"""Each of these holds for up to three clients, and fails for some larger number."""


@pytest.mark.parametrize("name", LARGE)
def test_a_violation_beyond_the_guesses_prevents_a_proof(name: str, tmp_path: Path) -> None:
    assert not is_inductive(spec(tmp_path, *LARGE[name]))


UNBOUNDED = {
    "list": ("n: int = 0\nlog: list[int] = []", COUNT + "s.log.append(s.n)", "all(x <= s.n for x in s.log)"),
    "keys": (LARGE["keys"][0], COUNT + "s.bad = s.n in s.d\ns.d[s.n] = me", "all(k <= s.n for k in s.d)"),
    "constant": ("n: int = 0", COUNT + "s.bad = s.n > 3 and s.n in self.prices", "True", PRICES),
    "third client": (
        "n: int = 0\nmode: str = 'up'",
        COUNT + "if s.n > 2:\n s.mode = 'busy'",
        "s.mode != 'down'",
    ),
    "unseen await": ("n: int = 0", COUNT + "x = s.n\nawait step()\nif x > 40:\n await step()\n s.n = x"),
    "distinct": (
        "d: dict[Client, int] = {}",
        "s.d[me] = max(s.d.values(), default=0) + 1",
        LARGE["distinct"][2],
    ),
}


@pytest.mark.parametrize("name", UNBOUNDED)
def test_guessed_bounds_do_not_limit_a_proof(name: str, tmp_path: Path) -> None:
    assert is_inductive(spec(tmp_path, *UNBOUNDED[name]))


def test_a_total_map_over_guessed_keys_is_refused(tmp_path: Path) -> None:
    model = spec(tmp_path, "d: dict[int, int] = {0: 1, 1: 1}", "s.bad = max(Map({k: 0 for k in s.d})) > 40")
    with pytest.raises(SpecError, match="no written bounds"):
        is_inductive(model)


# -- written bounds --

LOG = 'log: Annotated[list[Client], MaxLen("limit")] = []'
READS_LIMIT = "\n@{}\ndef short(self, s: State) -> bool:\n return len(s.log) <= self.limit + 1"


def constants_of(folder: Path, field: str, more: str = "") -> FreeConstants:
    declaration = declare(spec(folder, field, "s.log.append(me)", more=f"limit: int = 2{more}"))
    return with_unread(free_constants(declaration), declaration, compile_model(declaration))


def test_a_maximum_length_is_unread_unless_more_than_a_lemma_reads_it(tmp_path: Path) -> None:
    by_lemma, by_property = (constants_of(tmp_path, LOG, READS_LIMIT.format(x)) for x in ("lemma", "always"))
    assert (by_lemma.unread, by_lemma.bounded_lemmas) == ({"limit"}, {"short"})
    assert "limit" in by_property
    assert not by_property.unread


@pytest.mark.parametrize("bound", ['"4 - limit")', '"limit"), MaxLen(3)'])
def test_a_length_that_does_not_grow_with_its_constant_keeps_it_fixed(bound: str, tmp_path: Path) -> None:
    assert "limit" not in constants_of(tmp_path, LOG.replace('"limit")', bound))


def test_a_free_maximum_length_is_not_negative(tmp_path: Path) -> None:
    assert is_inductive(spec(tmp_path, LOG, "s.log.append(me)", more="limit: int = 2"))


def test_a_violation_beyond_the_maximum_length_prevents_a_proof(tmp_path: Path) -> None:
    assert not is_inductive(spec(tmp_path, LOG, LARGE["list"][1], more="limit: int = 2"))


# -- lemmas --

INCREMENT = (
    "try:\n seen = await s.store.read()\n await s.store.swap(seen, seen + 1)\nexcept TimeoutError:\n pass"
)
LATE = "timeouts: int = 1\nlate: bool = True\n"
OWN = (
    'all(s.local_at(c, "client.swap", "new") > 0 for c in self.every(Client) if s.waits_at(c, "client.swap"))'
)
CALLS = 'all(s.local_at(k, "client.swap", "new") > 0 for c in self.every(Client) for k in s.calls_at(c, "client.swap"))'


def counter(folder: Path, test: str, faults: str = "", mark: str = "lemma") -> Any:
    extra = f"{faults}@{mark}\ndef helps(self, s: State) -> bool:\n return {test}"
    return spec(folder, "", INCREMENT, "s.store.value >= 0", extra)


def test_lemmas_name_awaits_locals_and_late_calls(tmp_path: Path) -> None:
    assert is_inductive(counter(tmp_path, OWN))
    assert not is_inductive(counter(tmp_path, OWN, LATE))
    assert is_inductive(counter(tmp_path, f"{OWN} and {CALLS}", LATE))


@pytest.mark.parametrize("test", [OWN, CALLS])
def test_a_search_checks_such_lemmas(test: str, tmp_path: Path) -> None:
    for text, evidence in ((test, Evidence.EXHAUSTIVE), (test.replace("> 0", "< 2"), Evidence.VIOLATED)):
        result = check(counter(tmp_path, text, LATE), lemmas=True, engine="python")
        assert result["helps"].verdict.evidence is evidence


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("swap", "swop", '"client.swap"'),
        ('"new"', '"neu"', 'are: "old", "new"'),
        ("if s.", "if not s.", "test that first"),
    ],
)
def test_a_wrong_name_is_an_error_that_lists_the_right_ones(
    old: str, new: str, message: str, tmp_path: Path
) -> None:
    with pytest.raises(SpecError, match=message) as error:
        prove(counter(tmp_path, OWN.replace(old, new)), any_size=True)
    assert "<awaits" not in str(error.value)


@pytest.mark.parametrize("any_size", [False, True])
@pytest.mark.parametrize(("old", "new"), [("client.swap", "client.swop"), ("new", "neu")])
def test_a_wrong_name_is_reported_at_its_line_before_any_query(
    old: str, new: str, any_size: bool, tmp_path: Path
) -> None:
    """No state reaches the call, so only the source shows the mistake."""
    with pytest.raises(SpecError, match=f'"{new}"') as error:
        prove(counter(tmp_path, f"s.store.value >= 0 or {OWN.replace(old, new)}"), any_size=any_size)
    at = error.value.problem.at
    assert error.value.problem.code == "prove/unknown-name"
    assert at is not None
    assert line_text(at.file, at.line)[at.column - 1 :].startswith(f'"{new}"')


def test_a_constant_may_guard_an_await_that_needs_a_fault(tmp_path: Path) -> None:
    require_known_awaits(declare(counter(tmp_path, f"self.clients < 9 or {CALLS}")))
    with pytest.raises(SpecError, match="`calls_at` knows no await"):
        require_known_awaits(declare(counter(tmp_path, CALLS)))


def test_a_property_cannot_name_an_await_without_a_label(tmp_path: Path) -> None:
    with pytest.raises(SpecError, match="only a lemma"):
        prove(counter(tmp_path, OWN, mark="always"))
    with pytest.raises(SpecError, match="waits_at"):
        check(counter(tmp_path, OWN, mark="always"))


def test_found_lemmas_can_be_pasted(tmp_path: Path) -> None:
    body = "if await s.store.swap(0, 1):\n s.holders.add(me)"
    lock = ("holders: set[Client] = set()", body, "len(s.holders) <= 1")
    result = prove(spec(tmp_path, *lock), any_size=True)
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert result.proof is not None
    assert is_inductive(spec(tmp_path, *lock, more="\n".join(lemma.source for lemma in result.proof.found)))


def test_an_unused_value_is_replayed_while_a_loop_is_running(tmp_path: Path) -> None:
    model = spec(tmp_path, "", 'print(f"{s.store.value:d}")')

    async def in_notebook() -> Evidence:
        return prove(model, properties=["safe"], any_size=True)["safe"].verdict.evidence

    assert asyncio.run(in_notebook()) is Evidence.PROVED_ANY
