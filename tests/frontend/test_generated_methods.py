"""No analysis takes a method that attrs or `dataclass` adds for the user's code, whichever releases are installed."""

import dataclasses
import reprlib
from types import FunctionType

import attrs
import pytest

from checker.compiler.type_table import is_hand_written
from checker.frontend.classes import declared_attributes
from checker.lang import frozen
from checker.lang.introspection import own_attributes
from checker.lang.owners import is_user_function

DECORATORS = {
    "frozen": frozen,
    "attrs.define": attrs.define,
    "attrs.frozen": attrs.frozen(cache_hash=True),
    "attrs without slots": attrs.frozen(slots=False),
    "dataclass": dataclasses.dataclass(order=True),
    "frozen dataclass": dataclasses.dataclass(frozen=True, slots=True),
}


@pytest.mark.parametrize("style", DECORATORS)
def test_a_record_without_methods_has_no_user_code(style):
    @DECORATORS[style]
    class Record:
        x: int = 0

    methods = {
        name: value for name, value in own_attributes(Record).items() if isinstance(value, FunctionType)
    }
    assert {"__init__", "__repr__", "__eq__"} <= methods.keys()
    assert [name for name, method in methods.items() if is_user_function(method)] == []
    assert [name for name in methods if is_hand_written(Record, name)] == []
    assert methods.keys().isdisjoint(dict(declared_attributes(Record)))


def test_a_wrapper_of_user_code_is_user_code():
    @attrs.define
    class Record:
        x: int = attrs.field(default=0, on_setattr=lambda record, field, value: value + 1)

        @reprlib.recursive_repr()
        def __repr__(self):
            return "record"

    for name in ("__repr__", "__setattr__"):
        assert is_user_function(vars(Record)[name])
        assert is_hand_written(Record, name)
        assert name in dict(declared_attributes(Record))


def test_a_module_may_be_named_like_that_of_a_named_tuple():
    names = {"__name__": "namedtuple_helpers", "__file__": "namedtuple_helpers.py"}
    exec("class Record:\n    def __bool__(self): return False", names)
    assert is_hand_written(names["Record"], "__bool__")
