"""Keeps Z3's answers between the proofs of one spec, so that trying one more lemma asks only the queries that are new.

An answer depends only on a query's text and options, and on the solver. Variables are numbered as they are created, so
the key renames every declared symbol after its first occurrence. That is a bijection, and preserves satisfiability.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from hashlib import sha256
from itertools import count
from pathlib import Path

from attrs import field, frozen

from checker.files.checksummed import read_entry, write_entry
from checker.proofs.solvers.z3_first_order import FirstOrderAnswer
from checker.proofs.solvers.z3_library import version

MAX_ANSWERS = 50_000
"""Maximum number of answers in a file. Those that were used last are kept."""


@frozen
class StoredAnswers:
    """The answers of `earlier` proofs and of the `current` one."""

    earlier: dict[str, FirstOrderAnswer]
    current: dict[str, FirstOrderAnswer] = field(factory=dict)


stored_answers: ContextVar[StoredAnswers | None] = ContextVar("stored_answers", default=None)


def compute_key(text: str, assumed: Sequence[str], *options: int) -> str:
    """Return the key of a query whose declared symbols are quoted. The assumptions keep their names, which an unsat core lists."""
    parts = text.split("|")
    renaming = dict(zip(dict.fromkeys(parts[1::2]), map(str, count()), strict=False))
    parts[1::2] = map(renaming.__getitem__, parts[1::2])
    names = [(name, renaming[name]) for name in assumed]
    return sha256(repr((version(), options, names)).encode() + "|".join(parts).encode()).hexdigest()


@contextmanager
def storing_answers(file: Path) -> Iterator[None]:
    """Reuse the answers in a file inside the block, and add the new ones. A damaged file counts as empty."""
    rows = json.loads(read_entry(file) or "[]")
    earlier = {key: FirstOrderAnswer(x, 0.0, why, frozenset(core)) for key, x, why, core in rows}
    token = stored_answers.set(answers := StoredAnswers(earlier))
    try:
        yield
    finally:
        stored_answers.reset(token)
        unused = {key: answer for key, answer in earlier.items() if key not in answers.current}
        rows = [(key, x.status, x.reason, sorted(x.core)) for key, x in (unused | answers.current).items()]
        write_entry(file, json.dumps(rows[-MAX_ANSWERS:]).encode())
