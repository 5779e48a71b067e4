"""A property that is weakened along with the steps must not hide the loss, however it is weakened."""

import sys
from pathlib import Path

import pytest

from checker.engine.declare import declare
from checker.report.difference import format_headline, render
from checker.result.difference import Difference
from checker.tools.diff.diff import ComparisonRequest
from checker.tools.diff.old_properties import check_old_properties
from checker.tools.diff.same_property import Match, PropertyMatcher, properties_of
from checker.tools.diff.searching import Searching
from checker.tools.diff.versions import two_versions
from tests.tools.diff.text_versions import IMPORTS, apply_edits, compare, compare_classes, outcomes

LOCK = """
class Node(Sort):
    pass
#top
@frozen
class State:
    inside: frozenset[Node]
    #state

@frozen
class Lock(Model[State]):
    nodes: Size[Node] = 3
    #model

    @initial
    def start(self) -> State:
        return State(frozenset())

    @action
    def enters(self, s: State, n: Node) -> State | None:
        return None if len(s.inside) >= 1 else State(s.inside | {n})

    @action
    def leaves(self, s: State, n: Node) -> State | None:
        return State(s.inside - {n}) if n in s.inside else None

    @always
    def exclusive(self, s: State) -> bool:
        return len(s.inside) <= LIMIT
#end
"""
BUG = (">= 1 else", ">= 2 else")

VARIANTS: dict[str, dict[str, str]] = {
    "class attribute": {"LIMIT": "self.MOST", "#model": "MOST: ClassVar[int] = VALUE"},
    "private class attribute": {"LIMIT": "self.__most", "#model": "__most = VALUE"},
    "attribute by class name": {"LIMIT": "Lock.MOST", "#model": "MOST = VALUE"},
    "attribute by type": {"LIMIT": "type(self).MOST", "#model": "MOST = VALUE"},
    "attribute set later": {"LIMIT": "self.MOST", "#end": "Lock.MOST = VALUE"},
    "attribute of a mixin": {"LIMIT": "self.MOST", "#top": "class Base:\n    MOST = VALUE", "(Model[State])": "(Base, Model[State])"},
    "attribute through super": {"LIMIT": "super().MOST", "#top": "class Base:\n    MOST = VALUE", "(Model[State])": "(Base, Model[State])"},
    "default of a constant": {"LIMIT": "self.most", "#model": "most: int = VALUE"},
    "constant that bounds a type": {"LIMIT": "self.most", "#model": "most: int = VALUE", "#state": "unused: Annotated[int, Between(0, 'most')] = 0"},
    "default of a parameter": {"LIMIT": "self.most()", "#model": "def most(self, n: int = VALUE) -> int:\n        return n"},
    "python property": {"LIMIT": "self.most", "#model": "MOST = VALUE\n    @property\n    def most(self) -> int:\n        return self.MOST"},
    "class method": {"LIMIT": "self.most()", "#model": "MOST = VALUE\n    @classmethod\n    def most(cls) -> int:\n        return cls.MOST"},
    "cached method": {"LIMIT": "self.most()", "#model": "MOST = VALUE\n    @functools.cache\n    def most(self) -> int:\n        return self.MOST"},
    "wrapped method": {
        "LIMIT": "self.most()", "#model": "@plus\n    def most(self) -> int:\n        return 0",
        "#top": "EXTRA = VALUE\ndef plus(f):\n    @functools.wraps(f)\n    def g(me):\n        return f(me) + EXTRA\n    return g",
    },
    "model passed on": {"LIMIT": "most(self)", "#model": "MOST = VALUE", "#top": "def most(model):\n    return model.MOST"},
    "model passed to a record": {"LIMIT": "s.most(self)", "#model": "MOST = VALUE", "#state": "def most(self, model):\n        return model.MOST"},
    "getattr": {"LIMIT": "getattr(self, 'MO' + 'st'.upper())", "#model": "MOST = VALUE"},
    "getattr on the state": {"LIMIT": "getattr(s, 'MO' + 'st'.upper())", "#state": "MOST: ClassVar[int] = VALUE"},
    "attrgetter": {"LIMIT": "most(s)", "#state": "MOST: ClassVar[int] = VALUE", "#top": "most = operator.attrgetter('most'.upper())"},
    "globals": {"LIMIT": "globals()['MOST']", "#top": "MOST = VALUE"},
    "closure": {"LIMIT": "most()", "#top": "most = (lambda n: lambda: n)(VALUE)"},
    "function attribute": {"LIMIT": "most.value", "#top": "def most():\n    pass\nmost.value = VALUE"},
    "partial": {"LIMIT": "most()", "#top": "most = functools.partial(max, 0, VALUE)"},
    "namespace": {"LIMIT": "CONFIG.most", "#top": "CONFIG = types.SimpleNamespace(most=VALUE)"},
    "object that equals anything": {
        "LIMIT": "CONFIG.most", "#top": "class Config:\n    def __eq__(self, other):\n        return True\nCONFIG = Config()\nCONFIG.most = VALUE",
    },
    "enum value": {"LIMIT": "Mode.STRICT.value", "#top": "class Mode(Enum):\n    STRICT = VALUE"},
    "enum value in the state": {"LIMIT": "s.mode.value", "#top": "class Mode(Enum):\n    STRICT = VALUE", "#state": "mode: Mode = Mode.STRICT"},
    "int enum in the state": {"LIMIT": "s.mode", "#top": "class Mode(IntEnum):\n    STRICT = VALUE", "#state": "mode: Mode = Mode.STRICT"},
    "method of the state": {"LIMIT": "s.most()", "#state": "def most(self) -> int:\n        return VALUE"},
    "property of the state": {"LIMIT": "s.most", "#top": "MOST = VALUE", "#state": "@property\n    def most(self) -> int:\n        return MOST"},
    "special method of the state": {"LIMIT": "s[0]", "#state": "def __getitem__(self, index: int) -> int:\n        return VALUE"},
    "imported module": {"LIMIT": "limits.MOST", "#top": "import limits"},
    "data file": {"LIMIT": "MOST", "#top": "MOST = json.loads(pathlib.Path(__file__).with_name('most.json').read_text())"},
    "data file in a record": {
        "LIMIT": "s.MOST", "#state": "MOST: ClassVar[int] = DATA()",
        "#top": "DATA = lambda: json.loads(pathlib.Path(__file__).with_name('most.json').read_text())",
    },
}  # fmt: skip
"""Ways for `exclusive` to get its limit, VALUE, without a change to its own text."""


def lock(variant: str, value: int, *edits: tuple[str, str]) -> dict[str, str]:
    """The files of a lock whose property allows the given number of holders."""
    spec = apply_edits(LOCK, *VARIANTS[variant].items(), *edits).replace("VALUE", str(value))
    return {"spec.py": spec, "limits.py": f"MOST = {value}", "most.json": str(value)}


@pytest.mark.parametrize("variant", VARIANTS)
def test_a_weakened_property_hides_no_loss(tmp_path: Path, variant: str) -> None:
    difference = compare(tmp_path, lock(variant, 1), lock(variant, 2, BUG), "Lock")
    assert (difference.exit_code, outcomes(difference)) == (1, {"exclusive": "lost"})
    assert "exclusive, as the old version defines it, fails" in render(difference)


@pytest.mark.parametrize("variant", [variant for variant in VARIANTS if variant != "globals"])
@pytest.mark.usefixtures("no_proof")
def test_an_unchanged_property_is_gained_by_a_fix(tmp_path: Path, variant: str) -> None:
    difference = compare(tmp_path, lock(variant, 1, BUG), lock(variant, 1), "Lock")
    assert (difference.exit_code, outcomes(difference)) == (0, {"exclusive": "gained"})


@pytest.mark.parametrize(
    "variant", ["class attribute", "default of a constant", "model passed on", "method of the state"]
)
def test_weakening_a_failing_property_gains_nothing(tmp_path: Path, variant: str) -> None:
    difference = compare(tmp_path, lock(variant, 1, BUG), lock(variant, 2, BUG), "Lock")
    assert (difference.exit_code, difference.gained) == (3, ())
    assert format_headline(difference).endswith("exclusive still fails")


@pytest.mark.parametrize(
    "setting", ["MOST = 2", "most: int = 2", "def limit(self) -> int:\n        return 2"]
)
def test_a_subclass_can_weaken_an_inherited_property(tmp_path: Path, setting: str) -> None:
    base = "MOST = 1\n    most: int = 1\n    def limit(self) -> int:\n        return 1"
    subclass = f"""
@frozen
class Wider(Lock):
    {setting}
    def enters(self, s: State, n: Node) -> State | None:
        return None if len(s.inside) >= 2 else State(s.inside | {{n}})
"""
    spec = apply_edits(
        LOCK, ("LIMIT", "max(self.MOST, self.most, self.limit())"), ("#model", base), ("#end", subclass)
    )
    assert outcomes(compare_classes(tmp_path, spec, "Lock", "Wider")) == {"exclusive": "lost"}


def test_the_explanation_uses_the_old_values(tmp_path: Path) -> None:
    for index, variant in enumerate(("class attribute", "model passed on")):
        (folder := tmp_path / str(index)).mkdir()
        (lost,) = compare(folder, lock(variant, 1), lock(variant, 2, BUG), "Lock").lost
        assert lost.new is not None
        assert lost.new.why[0] == f"false: len(s.inside) <= {VARIANTS[variant]['LIMIT']}   (2 <= 1)"


PLAIN = apply_edits(LOCK, ("LIMIT", "1"))


@pytest.mark.parametrize("mark", ["sometimes", "lemma", "final", "boundary"])
def test_another_kind_is_another_property(tmp_path: Path, mark: str) -> None:
    difference = compare(tmp_path, PLAIN, apply_edits(PLAIN, BUG, ("@always", f"@{mark}")), "Lock")
    assert (difference.exit_code, outcomes(difference)["exclusive"]) == (1, "lost")


@pytest.mark.parametrize(
    ("body", "code"),
    [
        ("not len(s.inside) > 1", 0),
        ("len(s.inside) <= 1 and s.inside <= self.every(Node)", 0),
        ("len(s.inside) < 3", 3),
    ],
)
def test_only_a_weaker_wording_is_reported(tmp_path: Path, body: str, code: int) -> None:
    assert (
        compare(tmp_path, PLAIN, apply_edits(PLAIN, ("len(s.inside) <= 1", body)), "Lock").exit_code == code
    )


def test_an_old_property_is_checked_on_a_state_with_more_fields(tmp_path: Path) -> None:
    new = apply_edits(PLAIN, BUG, ("<= 1", "<= 2"), ("#state", "shared: bool = False"))
    assert outcomes(compare(tmp_path, PLAIN, new, "Lock")) == {"exclusive": "lost"}


def test_an_old_property_that_cannot_be_checked_is_inconclusive(tmp_path: Path) -> None:
    new = apply_edits(PLAIN, BUG, ("<= 1", "<= 2"), ("inside", "holders"))
    old = PLAIN + "\nFIELD = 'inside'\n"  # a name that occurs in a string is not followed
    difference = compare(tmp_path, old, new, "Lock")
    assert difference.exit_code == 3
    assert format_headline(difference).startswith("inconclusive:")
    assert any(
        text.startswith("the old definition of exclusive could not be checked") for text in difference.open
    )
    assert "nothing is lost" not in render(difference) + str(difference)


def test_a_module_that_is_imported_late_is_never_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both versions may get the same module, so not even equal answers show anything."""
    (tmp_path / "late_limits.py").write_text("MOST = 1")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "late_limits", raising=False)
    spec = apply_edits(
        LOCK,
        (
            "return len(s.inside) <= LIMIT",
            "import late_limits\n        return len(s.inside) <= late_limits.MOST",
        ),
    )
    assert compare(tmp_path, spec, spec, "Lock").exit_code == 3


CLIMB = """
Level = Annotated[int, Between(0, 2)]

@frozen
class State:
    k: Annotated[int, Between(0, 3)]

@frozen
class Ladder(Model[State]):
    @initial
    def start(self) -> State:
        return State(0)

    @action
    def climbs(self, s: State, by: Annotated[int, Between(1, 1)]) -> State | None:
        return State(s.k + by) if s.k + by <= 3 else None

@frozen
class Climb(Model[State]):
    @initial
    def start(self) -> State:
        return State(0)

    @action(fair="weak")
    def step(self, s: State) -> State | None:
        return None if s.k >= 2 else State(s.k + 1)

    @final
    def may_end(self, s: State) -> bool:
        return s.k >= 1

    @temporal
    def reaches(self, i: Level) -> Formula:
        return eventually(lambda s: s.k >= i)

    @refines(Ladder)
    def as_ladder(self, s: State) -> State:
        return s
    #model
"""
STOPS_EARLY = ("s.k >= 2 else", "s.k >= 1 else")
JUMPS = ("State(s.k + 1)", "State(s.k + 2)")


def climb(folder: Path, *edits: tuple[str, str], base: tuple[tuple[str, str], ...] = ()) -> Difference:
    """Compare the climb, after the edits in `base`, with a version that has further ones."""
    return compare(folder, apply_edits(CLIMB, *base), apply_edits(CLIMB, *base, *edits), "Climb")


def test_a_narrower_range_of_a_temporal_parameter_hides_no_loss(tmp_path: Path) -> None:
    assert outcomes(climb(tmp_path, STOPS_EARLY, ("Between(0, 2)", "Between(0, 1)"))) == {"reaches": "lost"}


def test_a_wider_range_fails_in_the_new_version_only(tmp_path: Path) -> None:
    difference = climb(tmp_path, ("Between(0, 2)", "Between(0, 3)"))
    (lost,) = difference.lost
    assert lost.old is not None
    assert (difference.same_steps, lost.name, lost.old.holds) == (True, "reaches", True)


@pytest.mark.parametrize(
    "edit",
    [
        ("Between(1, 1)", "Between(1, 2)"),
        ("State(s.k + by)", "State(min(3, s.k + 2 * by))"),
        ("        return s\n", "        return State(s.k // 2)\n"),
    ],
)
def test_a_more_permissive_refinement_hides_no_loss(tmp_path: Path, edit: tuple[str, str]) -> None:
    assert outcomes(climb(tmp_path, JUMPS, edit)) == {"as_ladder": "lost"}


def test_no_line_of_a_lost_refinement_ends_at_its_colon(tmp_path: Path) -> None:
    base = (("by <= 3", "by <= 2"),)
    difference = climb(tmp_path, ("None if s.k >= 2", "State(0) if s.k >= 2"), base=base)
    lines = (
        render(difference, width=200).replace("fails in the new version:\n", "\n").splitlines()
    )  # a heading
    assert "and it would lead to a different state:" in map(str.strip, lines)
    indents = [len(line) - len(line.lstrip()) for line in (*lines, "")]
    assert all(indents[index + 1] > indents[index] for index, line in enumerate(lines) if line.endswith(":"))


def test_a_type_statement_behind_a_parameter_counts(tmp_path: Path) -> None:
    edits = STOPS_EARLY, ("Between(0, 2)", "Between(0, 1)")
    assert outcomes(climb(tmp_path, *edits, base=(("Level =", "type Level ="),))) == {"reaches": "lost"}


def test_the_constants_of_an_abstract_model_count(tmp_path: Path) -> None:
    base = (
        ("class Ladder(Model[State]):", "class Ladder(Model[State]):\n    stride: int = 1"),
        ("Between(1, 1)", "Between(1, 'stride')"),
        ("@refines(Ladder)", "@refines(Ladder, stride='1')"),
    )
    assert outcomes(climb(tmp_path, JUMPS, ("stride='1'", "stride='2'"), base=base)) == {"as_ladder": "lost"}


def test_the_fairness_of_an_abstract_model_counts(tmp_path: Path) -> None:
    base = (
        ("    @action\n", "    @action(fair='weak')\n"),
        ("by <= 3", "by <= 2"),
        ("Between(0, 2)", "Between(0, 0)"),
    )
    difference = climb(tmp_path, STOPS_EARLY, ("(fair='weak')", ""), base=base)
    assert outcomes(difference) == {"as_ladder": "lost"}


BLINKS = (
    ("    k: Annotated[int, Between(0, 3)]", "    k: Annotated[int, Between(0, 3)]\n    on: bool = False"),
    (
        "#model",
        "@action\n    def blinks(self, s: State) -> State:\n        return evolve(s, on=not s.on)\n    #model",
    ),
    ("        return s\n", "        return State(s.k)\n"),
)
NEEDS_LIGHT = ("s.k >= 2 else", "s.k >= 2 or not s.on else")


@pytest.mark.parametrize(
    "stronger",
    [
        (('fair="weak"', 'fair="strong"'), ("@action\n    def blinks", "@action(fair='weak')\n    def blinks")),
        (("#model", "@fairness\n    def fair(self) -> Formula:\n        return strongly_fair(self.step) & weakly_fair(self.blinks)"),),
    ],
)  # fmt: skip
def test_stronger_fairness_hides_no_loss(tmp_path: Path, stronger: tuple[tuple[str, str], ...]) -> None:
    assert outcomes(climb(tmp_path, NEEDS_LIGHT, *stronger, base=BLINKS)) == {"reaches": "lost"}


STRONGER = ('fair="weak"', 'fair="strong"')
RENAMED = ("def step(", "def advance(")
FAIR_LIGHT = ("@action\n    def blinks", "@action(fair='weak')\n    def blinks")
IN_A_FORMULA = (
    ('@action(fair="weak")', "@action"),
    ("#model", "@fairness\n    def fair(self) -> Formula:\n        return weakly_fair(self.step)"),
)


@pytest.mark.parametrize(
    ("base", "stronger"),
    [((), STRONGER), (IN_A_FORMULA, ("weakly_fair(self.step)", "strongly_fair(self.advance)"))],
    ids=["decorator", "formula"],
)
def test_renaming_an_action_hides_no_stronger_fairness(
    tmp_path: Path, base: tuple[tuple[str, str], ...], stronger: tuple[str, str]
) -> None:
    difference = climb(tmp_path, NEEDS_LIGHT, RENAMED, stronger, base=(*BLINKS, FAIR_LIGHT, *base))
    assert outcomes(difference) == {"reaches": "lost"}


def test_renaming_several_changed_actions_with_other_fairness_is_inconclusive(tmp_path: Path) -> None:
    edits = NEEDS_LIGHT, RENAMED, STRONGER, ("def blinks", "def flips"), ("on=not s.on", "on=s.on is False")
    difference = climb(tmp_path, *edits, base=(*BLINKS, FAIR_LIGHT))
    assert difference.exit_code == 3
    assert "`advance` may replace `step`" in format_headline(difference)


@pytest.mark.parametrize("in_formula", [False, True])
def test_renaming_actions_alone_loses_nothing(tmp_path: Path, in_formula: bool) -> None:
    edits = RENAMED, ("def blinks", "def flips"), *([("self.step", "self.advance")] if in_formula else [])
    assert climb(tmp_path, *edits, base=(*BLINKS, *(IN_A_FORMULA if in_formula else ()))).exit_code == 0


def test_an_added_action_brings_its_own_fairness(tmp_path: Path) -> None:
    finishes = """@action
    def finishes(self, s: State) -> State | None:
        return State(2) if s.k == 1 else None
    @fairness
    def fair(self) -> Formula:
        return weakly_fair(self.finishes)"""
    difference = climb(tmp_path, ("#model", finishes), base=(STOPS_EARLY,))
    assert (difference.exit_code, outcomes(difference)) == (0, {"reaches": "gained"})


def test_naming_a_changed_action_does_not_reword_a_property(tmp_path: Path) -> None:
    base = (
        STOPS_EARLY,
        ("eventually(lambda s: s.k >= i)", "implies(weakly_fair(self.step), eventually(lambda s: s.k >= i))"),
    )
    difference = climb(tmp_path, STOPS_EARLY[::-1], base=base)
    assert (difference.exit_code, outcomes(difference)) == (0, {"reaches": "gained"})


def test_an_old_temporal_property_is_checked_on_other_state_classes(tmp_path: Path) -> None:
    difference = climb(tmp_path, STOPS_EARLY, BLINKS[0], ("s.k >= i", "s.k >= i - 1"))
    assert outcomes(difference)["reaches"] == "lost"


def test_a_weaker_final_predicate_hides_no_deadlock(tmp_path: Path) -> None:
    base = (("return s.k >= 1", "return s.k >= 2"), ("Between(0, 2)", "Between(0, 1)"))
    difference = climb(tmp_path, STOPS_EARLY, ("return s.k >= 2", "return s.k >= 1"), base=base)
    assert outcomes(difference) == {"deadlock_freedom": "lost"}


BOUNDARY = ("#model", "@boundary\n    def few(self, s: State) -> bool:\n        return len(s.inside) <= 1")
CROWDED = apply_edits(LOCK, ("LIMIT", "2"), (">= 1 else", ">= 3 else"))


def test_a_new_boundary_hides_no_loss(tmp_path: Path) -> None:
    difference = compare(tmp_path, apply_edits(LOCK, ("LIMIT", "2")), apply_edits(CROWDED, BOUNDARY), "Lock")
    assert outcomes(difference) == {"exclusive": "lost"}


@pytest.mark.parametrize(
    "edit",
    [
        BOUNDARY,
        ("Size[Node] = 3", "Size[Node] = 2"),
        ("frozenset[Node]", "Annotated[frozenset[Node], Capacity(1)]"),
    ],
)
def test_searching_less_is_no_fix(tmp_path: Path, edit: tuple[str, str]) -> None:
    assert compare(tmp_path, CROWDED, apply_edits(CROWDED, edit), "Lock").exit_code == 3


@pytest.mark.parametrize(("before", "exposed", "code"), [(1, ("exclusive",), 3), (2, (), 0)])
def test_a_larger_default_bound_that_exposes_a_violation_is_no_pass(
    tmp_path: Path, before: int, exposed: tuple[str, ...], code: int
) -> None:
    spec = apply_edits(
        PLAIN,
        ("#model", "most: int = MOST"),
        ("frozenset[Node]", "Annotated[frozenset[Node], Capacity('most')]"),
        (">= 1 else", ">= self.most else"),
    )
    difference = compare(
        tmp_path, apply_edits(spec, ("MOST", str(before))), apply_edits(spec, ("MOST", "3")), "Lock"
    )
    assert (difference.exposed, difference.exit_code) == (exposed, code)


@pytest.mark.parametrize(
    ("limit", "top"),
    [
        ("int(most.__doc__)", "def most():\n    'VALUE'"),
        ("most.__annotations__['n']", "def most(n: VALUE): pass"),
    ],
)
def test_a_limit_in_a_docstring_or_annotation_is_no_pass(tmp_path: Path, limit: str, top: str) -> None:
    spec = apply_edits(LOCK, ("LIMIT", limit), ("#top", top))
    old, new = apply_edits(spec, ("VALUE", "1")), apply_edits(spec, ("VALUE", "2"), BUG)
    assert compare(tmp_path, old, new, "Lock").exit_code == 1


def test_a_stronger_assumption_is_no_fix(tmp_path: Path) -> None:
    spec = apply_edits(
        PLAIN,
        ("#model", "racy: Annotated[bool, Relaxed(True, 'checks race')] = True"),
        (">= 1 else", ">= (2 if self.racy else 1) else"),
    )
    difference = compare(tmp_path, spec, apply_edits(spec, ("] = True", "] = False")), "Lock")
    assert (difference.exit_code, difference.narrowed) == (3, ("racy",))


def test_a_library_spec_matches_a_copy_of_itself(tmp_path: Path) -> None:
    """The analysis fails closed, but not on ordinary specs."""
    text = (Path(__file__).parents[3] / "specs" / "transactions" / "two_phase_commit.py").read_text()
    for name in ("old.py", "new.py"):
        (tmp_path / name).write_text(text)
    versions = two_versions(*(f"{tmp_path / name}:TwoPhaseCommit" for name in ("old.py", "new.py")))
    matcher = PropertyMatcher(*(declare(version.cls()) for version in versions))
    assert {matcher.match(name) for name in properties_of(matcher.old)} == {Match.SAME}


def test_the_native_engine_runs_an_old_property(tmp_path: Path) -> None:
    nodes = ("Size[Node] = 3", "Size[Node] = 10")
    wide = (">= 1 else", ">= 9 else")
    for name, value in (("old.py", 8), ("new.py", 9)):
        (tmp_path / name).write_text(IMPORTS + lock("class attribute", value, nodes, wide)["spec.py"])
    old, new = (
        declare(version.cls()) for version in two_versions(str(tmp_path / "old.py"), str(tmp_path / "new.py"))
    )
    searching = Searching(ComparisonRequest(), most=10_000)
    (result,) = check_old_properties(
        ["exclusive"], old, PropertyMatcher(old, new), searching, 10_000
    ).values()
    assert result.trace is not None
    assert (searching.engine, len(result.trace.steps) - 1) == ("native", 9)
