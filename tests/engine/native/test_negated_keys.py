"""`table[not flag]` must not reuse the index computed for `table[flag]`."""

import quorate

from checker.lang import Map, Model, action, always, frozen, initial


@frozen
class Pair:
    """One value for True and one for False."""

    of: Map[bool, bool]


@frozen
class Opposites(Model[Pair]):
    """Each side can be set only while the other is clear, and cleared while the other is set."""

    @initial
    def begin(self) -> Pair:
        return Pair(Map.fill((False, True), False))

    @action
    def sets(self, s: Pair, side: bool) -> Pair | None:
        return None if s.of[not side] or s.of[side] else Pair(s.of.set(side, True))

    @action
    def clears_the_opposite(self, s: Pair, side: bool) -> Pair | None:
        return Pair(s.of.set(not side, False)) if s.of[not side] else None

    @always
    def not_both(self, s: Pair) -> bool:
        return not any(s.of[side] and s.of[not side] for side in s.of)


def test_a_map_can_be_indexed_by_a_negated_parameter() -> None:
    python, native = (
        quorate.check(Opposites(), engine=engine, deadlock=False) for engine in ("python", "native")
    )
    assert python.states == native.states
    assert [(a.name, a.taken) for a in python.actions] == [(a.name, a.taken) for a in native.actions]
    assert native.verdict.evidence.holds
