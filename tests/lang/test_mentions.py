"""Clients send the strings that a handler compares with, also if the comparison is in another module of the spec."""

import pytest

from checker.api import check_model
from checker.library.discovery import find

RULES = """
ADMIN = "admin"

def is_drop(op):
    return op == "drop"

class Policy:
    @staticmethod
    def is_reset(op):
        return op == "reset"
"""

SPEC = """
from dataclasses import dataclass

from quorate import BaseNode, System, SystemState, always, frozen, on_request

import {module} as rules
from {module} import Policy, is_drop

@dataclass(frozen=True)
class Command:
    op: str

class Server(BaseNode):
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
}


@pytest.mark.parametrize("case", TESTS)
def test_a_string_in_another_module_is_sent(case, tmp_path):
    (tmp_path / f"rules_{case}.py").write_text(RULES)
    spec = tmp_path / f"store_{case}.py"
    spec.write_text(SPEC.format(module=f"rules_{case}", test=TESTS[case]))
    result = check_model(find(str(spec))(), deadlock=False, engine="python")
    assert [prop.name for prop in result.violated] == ["is_intact"]
