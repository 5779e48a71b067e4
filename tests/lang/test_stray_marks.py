"""A mark on anything that is not a method of a model is an error: the check would pass without running it."""

from pathlib import Path

import pytest

from checker.lang.errors import SpecError
from tests.lang.mistake_templates import COUNTER, cluster, counter, declare_source, mistake
from tests.one_search import check

STRAY = "model/stray-mark"
MADE = "\n@frozen\nclass Made(Up):\n    pass\n"
FIELD = "    x: Annotated[int, Between(0, 9)]\n"
MARKS = ["always", "sometimes", "action", "initial", "lemma", "final", "boundary", "temporal", "fairness"]


def method(*decorators: str) -> str:
    return (
        "".join(f"    @{decorator}\n" for decorator in decorators)
        + "    def low(self) -> bool:\n        return False\n"
    )


@pytest.mark.parametrize("mark", [*MARKS, 'action(fair="weak")', "refines(Model)"])
def test_a_mark_in_the_state(tmp_path: Path, mark: str) -> None:
    assert mistake(tmp_path, COUNTER.replace(FIELD, FIELD + method(mark)) + MADE) == (STRAY, "low")


def test_step_is_not_a_decorator(tmp_path: Path) -> None:
    text = COUNTER + "\nfrom checker.lang import step\n@frozen\nclass Made(Up):\n" + method("step")
    assert mistake(tmp_path, text + "Made.low.close()\n")[0] == STRAY


@pytest.mark.parametrize("wrapper", ["property", "staticmethod", "classmethod", "functools.cache"])
def test_a_wrapped_mark_in_the_state(tmp_path: Path, wrapper: str) -> None:
    text = COUNTER.replace(FIELD, FIELD + method(wrapper, "always")) + MADE
    assert mistake(tmp_path, text) == (STRAY, "low")


@pytest.mark.parametrize(
    "line",
    [
        '    """A server."""\n',
        '    """Are you there?"""\n',
        '    """A client wants to know."""\n',
        "    TICK = 1\n",
        "    on: Durable[bool]\n",
    ],
    ids=["sort", "message", "command", "timer", "node"],
)
def test_a_mark_in_a_type_of_a_node_protocol(tmp_path: Path, line: str) -> None:
    assert mistake(tmp_path, cluster(line, line + method("always"))) == (STRAY, "low")


@pytest.mark.parametrize(
    ("text", "at"),
    [
        (counter("class Invariants:\n" + method("always")), "low"),
        (COUNTER + "@always\ndef low(s: State) -> bool:\n    return False\n" + MADE, "low"),
        (COUNTER + "@always\ndef x(s: State) -> bool:\n    return False\n" + MADE, "x"),
        (COUNTER + "@action\ndef jumps(self, s: State) -> State:\n    return s\n" + MADE, "jumps"),
        (
            COUNTER
            + "@functools.cache\n@sometimes\ndef low(s: State) -> bool:\n    return True\nlow(State(0))\n"
            + MADE,
            "low",
        ),
        (COUNTER + "def low(self, s: State) -> bool:\n    return True\nlow = lemma(low)\n" + MADE, "low"),
        (COUNTER.replace(FIELD, FIELD + "    low = always(lambda s: False)\n") + MADE, "State"),
    ],
    ids=[
        "nested class",
        "function",
        "named like a field",
        "action",
        "called",
        "assigned",
        "formula",
    ],
)
def test_a_mark_outside_the_model_is_refused(tmp_path: Path, text: str, at: str) -> None:
    assert mistake(tmp_path, text) == (STRAY, at)


def test_an_unused_mixin_gets_a_note(tmp_path: Path) -> None:
    """It is no error, because a model in another file may use it."""
    model = declare_source(tmp_path, COUNTER + "class Invariants:\n" + method("always") + MADE).model
    assert any("ignores its marked methods (low)" in note for note in check(model, engine="python").notes)


def test_an_unused_named_formula_gets_a_note(tmp_path: Path) -> None:
    model = declare_source(tmp_path, COUNTER + "stays = always(lambda s: s.x <= 2)\n" + MADE).model
    assert any("`stays` is a formula that" in note for note in check(model, engine="python").notes)


@pytest.mark.parametrize(
    ("module", "imports", "formula"),
    [
        ("stray_a", "import stray_a", "stray_a.stays"),
        ("stray_b", "from stray_b import stays as kept", "kept"),
    ],
)
def test_a_formula_that_only_another_file_uses_is_checked(
    tmp_path: Path, module: str, imports: str, formula: str
) -> None:
    base = "from checker.lang import *\n@always\ndef stays(s) -> bool:\n    return s.x <= 2\nclass Mixin:\n    pass\n"
    (tmp_path / f"{module}.py").write_text(base)
    source = f"@frozen\nclass Made(Mixin, Up):\n    @temporal\n    def low(self) -> Formula[State]:\n        return {formula}"
    text = f"{imports}\nfrom {module} import Mixin\n{COUNTER}{source}"
    assert not check(declare_source(tmp_path, text).model, engine="python")["low"].holds


@pytest.mark.parametrize("mark", ["always", "sometimes"])
def test_a_mark_on_a_local_function(tmp_path: Path, mark: str) -> None:
    body = f"def helper(self) -> bool:\n    @{mark}\n    def low(s: State) -> bool:\n        return False\n    return True"
    assert mistake(tmp_path, counter(body)) == ("model/mark-inside", "low")


def test_a_mark_in_the_base_of_a_nested_record_of_another_file(tmp_path: Path) -> None:
    other = "from checker.lang import *\n@frozen\nclass Base:\n" + method("always")
    (tmp_path / "stray_records.py").write_text(other + "@frozen\nclass Part(Base):\n    on: bool\n")
    text = "import stray_records\n" + COUNTER.replace(
        FIELD, FIELD + "    part: stray_records.Part | None = None\n"
    )
    with pytest.raises(SpecError) as raised:
        declare_source(tmp_path, text + MADE)
    problem = raised.value.problem
    assert (problem.code, problem.at and Path(problem.at.file).name) == (STRAY, "stray_records.py")
    assert "Move `low` into `Made`" in problem.instead


def test_stray_actions_are_reported_instead_of_a_model_without_actions(tmp_path: Path) -> None:
    text = COUNTER.replace("    @action\n", "").replace(FIELD, FIELD + method("action")) + MADE
    assert mistake(tmp_path, text) == (STRAY, "low")


LOW = "def low(self, s: State) -> bool:\n{0}    return s.x <= 2\n"


@pytest.mark.parametrize(
    "rest",
    [
        f"class Mixin:\n    @always\n    {LOW.format('    ')}@frozen\nclass Made(Mixin, Up):\n    pass",
        f"@lemma\n{LOW.format('')}@frozen\nclass Made(Up):\n    low = low",
        "@always\ndef stays(s: State) -> bool:\n    return s.x <= 2\n"
        "@frozen\nclass Made(Up):\n    @temporal\n    def low(self) -> Formula[State]:\n        return stays",
        f"class Mixin:\n    @always\n    {LOW.format('    ')}@frozen\nclass Other(Mixin, Up):\n    pass\n"
        f"@frozen\nclass Made(Up):\n    @always\n    {LOW.format('    ')}",
        f"{LOW.format('')}def variant():\n    return type('Other', (Up,), dict(low=lemma(low)))\nvariant()\n"
        f"@frozen\nclass Made(Up):\n    @always\n    {LOW.format('    ')}",
    ],
    ids=["mixin", "attached function", "formula", "mixin of another model", "generated model"],
)
def test_a_mark_that_a_model_picks_up_is_checked(tmp_path: Path, rest: str) -> None:
    result = check(declare_source(tmp_path, COUNTER + rest).model, engine="python", lemmas=True)
    assert not result["low"].holds
