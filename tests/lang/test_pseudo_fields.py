"""Whether an annotation declares a field depends on what it means, and not on how it is spelled."""

import pytest
from quorate import prove

from checker.lang.plain import field_names
from tests.lang.test_modern_python import define
from tests.one_search import check

KIND = """
import enum
class {name}(enum.Enum):
    SAFE = 0
    UNSAFE = 1

@dataclass(frozen=True)
class Go:
    kind: {hint} = {name}.SAFE
"""


@pytest.mark.parametrize("quote", ["", "'"])
@pytest.mark.parametrize("name", ["InitVariant", "ClassVariety", "KW_ONLY_KIND"])
def test_a_type_whose_name_resembles_a_marker_is_a_field(tmp_path, name, quote):
    top = KIND.format(name=name, hint=f"{quote}{name}{quote}")
    module = define(tmp_path, "self.total = 2 * request.kind.value", top=top, request="Go")
    assert check(module.Spec(), deadlock=False).violated


def test_such_a_field_is_not_left_out_of_a_proof(tmp_path):
    top = KIND.format(name="InitVariant", hint="InitVariant")
    module = define(tmp_path, "self.total = 2 * request.kind.value", top=top, request="Go")
    assert prove(module.Spec(), deadlock=False, any_size=True).violated


MARKERS = """
import dataclasses, typing
from typing import ClassVar as PerClass

@dataclass
class Record:
    first: typing.ClassVar[int] = 0
    second: "PerClass[Later]" = None
    third: dataclasses.InitVar[int] = 0
    _: dataclasses.KW_ONLY
    word: Literal["ClassVar"] = "ClassVar"

class State(Shared):
    first: PerClass = 0
    word: Literal["ClassVar"] = "ClassVar"
    later: "list[Later]" = []

class Later: ...
"""


def test_markers_count_under_any_name(tmp_path):
    module = define(tmp_path, "pass", top=MARKERS)
    assert field_names(module.Record) == ("word",)
    assert field_names(module.State) == tuple(module.State.__quorate_defaults__) == ("word", "later")
