"""Clients send the strings that a handler compares with, wherever in the spec they are defined."""

from dataclasses import dataclass

import pytest
from quorate import BaseNode, on_request

from checker.api import check_model
from checker.lang.mentions import list_mentions
from checker.library.discovery import find

RULES = """
from dataclasses import dataclass
from enum import Enum, StrEnum
from typing import NamedTuple

ADMIN = "admin"

class Verb(StrEnum):
    DROP = "drop"

class Mode(Enum):
    FORCE = "force"

@dataclass(frozen=True, slots=True)
class Settings:
    owner: str

class Account(NamedTuple):
    name: str

SETTINGS = Settings("owner")
ROOT = Account("root")

def make_test(word):
    return lambda op: op == word

is_purge = make_test("purge")

ALIASES = {"remove": "unlink"}

def equals(op, word="default"):
    return op == word

def is_in_local(op):
    words = ("first", "second")
    return any(op == word for word in words)

def get_password():
    return "secret"

class Filter:
    WORD = "filtered"

    def rejects(self, op):
        return op == self.WORD

FILTER = Filter()

def is_drop(op):
    return op == "drop"

def is_reset(op):
    return op == "hidden"

class Policy:
    ADMIN = "policy"

    @staticmethod
    def is_reset(op):
        return op == "reset"
"""

SPEC = """
from dataclasses import dataclass
from typing import ClassVar

from quorate import BaseNode, System, SystemState, always, frozen, on_request

import {module} as rules
from {module} import Policy, is_drop

ADMIN = "own"

def is_reset(op):
    return False

@dataclass(frozen=True)
class Command:
    op: str

class Server(BaseNode):
    ADMIN: ClassVar[str] = "node"
    keyword: ClassVar[str] = "keyword"
    unchanged: str = "unchanged"
    is_damaged: bool = False

    @on_request
    def serve(self, request: Command) -> None:
        self.is_damaged = {test}

@frozen
class Store(System[Server]):
    nodes: int = 1

    @always
    def is_intact(self, w: SystemState[Server]) -> bool:
        return not any(node.is_damaged for node in w.nodes.values())
"""

TESTS = {
    "function": "is_drop(request.op)",
    "function_of_module": "rules.is_drop(request.op)",
    "constant_of_module": "request.op == rules.ADMIN",
    "method": "Policy.is_reset(request.op)",
    "hidden_function": "is_reset(request.op) or rules.is_reset(request.op)",
    "global": "request.op == ADMIN",
    "constant_of_class": "request.op == Policy.ADMIN",
    "constant_of_node": "request.op == self.ADMIN",
    "lower_case_constant_of_node": "request.op == self.keyword",
    "str_enum": "request.op == rules.Verb.DROP",
    "enum_value": "request.op == rules.Mode.FORCE.value",
    "slot": "request.op == rules.SETTINGS.owner",
    "named_tuple": "request.op == rules.ROOT.name",
    "field_that_never_changes": "request.op == self.unchanged",
    "class_of_node": "request.op == self.__class__.ADMIN",
    "method_of_instance": "rules.FILTER.rejects(request.op)",
    "constructor": "request.op in frozenset({'drop'})",
    "members_of_enum": "request.op in list(rules.Verb)",
    "keys": "request.op in rules.ALIASES.keys()",
    "item": "request.op == rules.ALIASES['remove']",
    "argument": "rules.equals(request.op, 'passed')",
    "keyword_argument": "rules.equals(request.op, word='passed')",
    "default": "rules.equals(request.op)",
    "local_variable": "rules.is_in_local(request.op)",
    "result": "request.op == rules.get_password()",
    "closure": "rules.is_purge(request.op)",
}


@pytest.mark.parametrize("case", TESTS)
def test_a_compared_string_is_sent(case, tmp_path):
    (tmp_path / f"rules_{case}.py").write_text(RULES)
    spec = tmp_path / f"store_{case}.py"
    spec.write_text(SPEC.format(module=f"rules_{case}", test=TESTS[case]))
    result = check_model(find(str(spec))(), deadlock=False, engine="python")
    assert [prop.name for prop in result.violated] == ["is_intact"]


@dataclass(frozen=True)
class Command:
    op: str


class Replica(BaseNode):
    role: str = "follower"

    @on_request
    def serve(self, request: Command) -> None:
        if self.role == "follower" and request.op == "promote":
            self.role = "leader"


def test_the_strings_of_a_role_are_not_sent():
    assert list_mentions([Replica]) == {"promote"}
