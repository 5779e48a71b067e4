"""The analyses of what code can reach see through wrappers, setters, converters and patterns."""

from functools import cache, partial, singledispatch, wraps
from typing import Any

import attrs
import pytest
from quorate import BaseNode, on_request

from checker.frontend.user_code import UserCode
from checker.frontend.walker import Origin, Walker
from checker.lang.mentions import list_mentions
from tests.verdicts.cases.request_string_literal import Cmd


def target(*_: Any) -> int:
    return 1


class WithSetter:
    @property
    def level(self) -> int:
        return 0

    @level.setter
    def level(self, value: int) -> None:
        target()


class WithProperty:
    @property
    def level(self) -> int:
        return target()


class WithNew:
    def __new__(cls) -> Any:
        return target()


@attrs.frozen
class WithConverter:
    level: int = attrs.field(converter=target)


@attrs.frozen
class WithValidator:
    level: int = attrs.field(validator=target)


@singledispatch
def dispatched(value: Any) -> int:
    return 0


dispatched.register(int, target)


def with_attribute() -> Any:
    return with_attribute.callback()


with_attribute.callback = target


def assigns() -> None:
    WithSetter().level = 1


def matches(value: Any) -> bool:
    match value:
        case WithProperty(level=1):
            return True
    return False


class Recorder(Walker):
    def __init__(self) -> None:
        super().__init__()
        self.functions = []

    def visit_function(self, function: Any, origin: Origin) -> None:
        self.functions.append(function)
        super().visit_function(function, origin)


def reaches_target(root: Any) -> bool:
    recorder = Recorder()
    recorder.walk(root, Origin())
    return target in recorder.functions


@pytest.mark.parametrize(
    "root", [assigns, matches, WithNew, WithConverter, WithValidator, dispatched, with_attribute]
)
def test_walker_finds_code_that_is_never_called_by_name(root: Any) -> None:
    assert reaches_target(root)


@pytest.mark.parametrize("root", [WithSetter, WithProperty])
def test_walker_skips_a_property_that_no_code_uses(root: Any) -> None:
    assert not reaches_target(root)


def test_user_code_includes_defaults_and_functions_under_two_wrappers() -> None:
    def inner() -> None: ...

    def default() -> None: ...

    def outer(callback: Any = default) -> None: ...

    assert {inner, default} <= set(UserCode().find_functions([staticmethod(cache(inner)), outer]))


def logged(handler: Any) -> Any:
    @wraps(handler)
    def wrapper(self: Any, request: Cmd) -> None:
        handler(self, request)

    return wrapper


@cache
def is_delete(op: str) -> bool:
    return op == "delete"


def has_name(op: str) -> bool:
    return op == "rename"


is_rename = partial(has_name)


class Server(BaseNode):
    is_changed: bool = False

    @on_request
    @logged
    def serve(self, request: Cmd) -> None:
        self.is_changed = request.op == "drop" or is_delete(request.op) or is_rename(request.op)


def test_clients_send_the_strings_that_wrapped_functions_compare_with() -> None:
    assert list_mentions([Server]) == {"drop", "delete", "rename"}
