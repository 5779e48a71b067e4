"""Assertions are compared together with their guards and inputs."""

from __future__ import annotations

from pathlib import Path

import pytest

from checker.changes.same_property import PropertyMatcher
from checker.changes.versions import two_versions
from checker.frontend.declarations import declare
from tests.changes.comparing import IMPORTS, edited

SPEC = """
MOST = 1

class Lock(Service):
    held: bool = False
    count: int = 0

    async def acquire(self) -> bool:
        was, self.held = self.held, True
        return not was

    async def read(self) -> int:
        return self.count

    async def incr(self) -> int:
        self.count += 1
        return self.count

class State(Shared):
    lock: Lock
    inside: int = 0
    capacity: int = 1

    def is_fine(self) -> bool:
        return self.inside < 2

def verify(s, most=1, strict=True):
    if strict:
        assert s.inside <= most

@frozen
class Spec(Model[State]):
    debug: bool = True
    limit: int = 1

    @process
    async def client(self, s: State) -> None:
        #before
        s.inside += 1
        await step()
        #check
        s.inside -= 1
"""
PLAIN = "assert s.inside == 1"

WEAKENED = {
    "removed": (PLAIN, PLAIN, "pass"),
    "behind a flag": (PLAIN, PLAIN, f"if not self.debug: {PLAIN}"),
    "behind a comparison": (PLAIN, PLAIN, f"if self.limit > 1: {PLAIN}"),
    "behind its own condition": (PLAIN, PLAIN, f"if s.inside < 2: {PLAIN}"),
    "after an early return": (PLAIN, PLAIN, f"if s.inside > 1: return\n{PLAIN}"),
    "in an empty loop": (PLAIN, PLAIN, f"for _ in range(0): {PLAIN}"),
    "flag turned off": (f"if self.debug: {PLAIN}", "debug: bool = True", "debug: bool = False"),
    "constant": ("assert s.inside <= self.limit", "limit: int = 1", "limit: int = 2"),
    "global": ("assert s.inside <= MOST", "MOST = 1", "MOST = 2"),
    "field default": ("assert s.inside <= s.capacity", "capacity: int = 1", "capacity: int = 2"),
    "method of the state": ("assert s.is_fine()", "inside < 2", "inside < 3"),
    "local": ("ok = s.inside == 1\nassert ok", "== 1", ">= 1"),
    "local copy": ("n = s.inside\nassert n == 1", "n = s.inside", "n = s.lock.count"),
    "clamped reply": ("n = await s.lock.read()\nassert n < 2", "await s.lock.read()", "min(await s.lock.read(), 1)"),
    "argument": ("verify(s, 1)", "verify(s, 1)", "verify(s, 2)"),
    "default argument": ("verify(s)", "most=1", "most=2"),
    "flag argument": ("verify(s)", "verify(s)", "verify(s, strict=False)"),
    "guarded call": ("verify(s)", "verify(s)", "if s.inside < 2: verify(s)"),
    "one of two calls": ("verify(s)\nawait step()\nverify(s)", "verify(s)\nawait", "await"),
    "raise": ("if s.inside > 1: raise RuntimeError", "> 1", "> 2"),
    "moved before the work": (
        "assert s.inside <= 1",
        "s.inside += 1\nawait step()\nassert s.inside <= 1",
        "assert s.inside <= 1\ns.inside += 1\nawait step()",
    ),
    "moved after the work": (
        "assert s.inside <= 1", "assert s.inside <= 1\ns.inside -= 1", "s.inside -= 1\nassert s.inside <= 1",
    ),
}  # fmt: skip

KEPT = {
    "a wait": (PLAIN, "#before", "await until(lambda: s.inside == 0)"),
    "a lock": (PLAIN, "#before", "if not await s.lock.acquire(): return"),
    "a test before the work": ("verify(s)", "#before", "if s.inside > 0: return"),
    "a flag that is on": (PLAIN, PLAIN, f"if self.debug: {PLAIN}"),
    "a message": (PLAIN, PLAIN, f"{PLAIN}, 'two inside'"),
    "another call": ("n = await s.lock.read()\nassert n < 2", "lock.read()", "lock.incr()"),
    "an atomic increment": (
        "n = await s.lock.read() + 1\ns.lock.count = n\nassert n < 2",
        "read() + 1\ns.lock.count = n",
        "incr()",
    ),
    "a fixed service": ("assert await s.lock.incr() == 1", "self.count += 1", "self.count = 1"),
}


@pytest.mark.parametrize("case", [*WEAKENED, *KEPT])
def test_weakened_assertions(tmp_path: Path, case: str) -> None:
    check, before, after = (text.replace("\n", "\n        ") for text in (WEAKENED | KEPT)[case])
    old = IMPORTS + edited(SPEC, ("#check", check))
    (tmp_path / "old.py").write_text(old)
    (tmp_path / "new.py").write_text(edited(old, (before, after)))
    versions = two_versions(str(tmp_path / "old.py"), str(tmp_path / "new.py"))
    matcher = PropertyMatcher(*(declare(version.cls()) for version in versions))
    assert bool(matcher.weakened_assertions) == (case in WEAKENED)
