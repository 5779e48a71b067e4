"""Fields that a subclass overrides, with or without an annotation."""

from pathlib import Path

import attrs
import pytest

from checker.lang import evolve, frozen
from tests.lang.mistake_templates import COUNTER, cluster, counter, declare_source, mistake
from tests.one_search import check


@frozen
class Base:
    """One field without a default, and one with."""

    first: int
    second: int = 2


@frozen
class Derived(Base):
    second = 3


@frozen
class Further(Derived):
    third: int = 4


@frozen
class First(Base):
    first = 1


def test_an_inherited_field_can_get_a_default_without_an_annotation() -> None:
    """Further subclasses inherit the default. The field keeps its position if possible."""
    assert Derived(1) == Derived(1, 3)
    assert (Further(1).second, Further(1, 7).second) == (3, 7)
    assert evolve(Derived(1), first=5) == Derived(5, 3)
    assert (First(5).second, First(5).first) == (5, 1), "what has a default stands last"
    assert Base(1).second == 2
    assert [field.name for field in attrs.fields(Further)] == ["first", "second", "third"]


@pytest.mark.parametrize(
    "line", ["top = 5", "top: ClassVar[int] = 5", "top: Annotated[int, Between(0, 9)] = 5"]
)
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_variant_can_override_a_constant(tmp_path: Path, line: str, engine: str) -> None:
    """The counter then exceeds what the property allows."""
    low = "\n@always\ndef low(self, s: State) -> bool:\n    return s.x <= 3"
    declaration = declare_source(tmp_path, counter(line + low))
    assert {constant.name: constant.value for constant in declaration.constants}["top"] == 5
    assert check(declaration.model, engine=engine)["low"].holds is False  # type: ignore[arg-type]


def test_a_cluster_can_override_a_constant_of_the_environment(tmp_path: Path) -> None:
    declaration = declare_source(tmp_path, cluster("    @always\n", "    requests = 0\n\n    @always\n"))
    assert {constant.name: constant.value for constant in declaration.constants}["requests"] == 0
    assert check(declaration.model, deadlock=False)["off"].holds


@pytest.mark.parametrize(
    ("text", "code", "at"),
    [
        (counter("@property\ndef top(self) -> int:\n    return 5"), "type/field-and-method", "top"),
        (
            counter("@always\ndef top(self, s: State) -> bool:\n    return s.x < 2"),
            "type/field-and-method",
            "top",
        ),
        (f"{COUNTER}\nclass Made(Up):\n    top = 5\n", "model/not-frozen", "Made"),
        (f"{COUNTER}\nclass Made(Up):\n    top: int = 5\n", "model/not-frozen", "Made"),
        (
            f"{COUNTER}\nimport attrs\n\n@attrs.frozen\nclass Made(Up):\n    top = 5\n",
            "constant/no-annotation",
            "top = 5",
        ),
    ],
)
def test_a_value_that_would_be_ignored_is_refused(tmp_path: Path, text: str, code: str, at: str) -> None:
    """The cases are a method in place of a constant, a class without its decorator, and the decorator of attrs."""
    assert mistake(tmp_path, text) == (code, at)


def test_a_variant_without_constants_needs_no_decorator(tmp_path: Path) -> None:
    """This variant overrides only a method."""
    text = f"{COUNTER}\nclass Made(Up):\n    def may_fall(self, s: State) -> bool:\n        return False\n"
    assert declare_source(tmp_path, text).notes == ()
