"""A check warns, at the user's line, unless the few strings that clients send stand for all others."""

import linecache

import pytest

from checker.api import check_model
from checker.library.discovery import find
from checker.result.diagnostics import WarningCode

SPEC = """
import os
from dataclasses import dataclass
from typing import Literal

from quorate import BaseNode, Constant, System, SystemState, always, frozen, on_request

DRAIN = "drain"

is_long = lambda text: len(text) > 5

def read_separator(module):
    return module.sep

@dataclass(frozen=True)
class Command:
    op: {kind}

class Server(BaseNode):
    is_careless: Constant[bool] = False
    role: Literal["follower", "leader"] = "follower"
    roles: dict[str, Literal["follower", "leader"]] = {{}}
    seen: set[str] = set()
    is_damaged: bool = False

    @on_request
    def serve(self, request: Command) -> None:
        self.is_damaged = {test}

    def drain(self) -> None: ...

@frozen
class Store(System[Server]):
    nodes: int = 1
    strings: int = 2

    @always
    def is_intact(self, w: SystemState[Server]) -> bool:
        return not any(node.is_damaged for node in w.nodes.values())
"""

INSPECTIONS = {
    "split": "request.op.partition(' ')[2] == DRAIN",
    "slice": "request.op[1:] == DRAIN",
    "computed": "request.op == DRAIN.upper()",
    "formatted": "request.op == f'{DRAIN}_all'",
    "lambda": "is_long(request.op)",
    "key_from_library": "{os.pardir: True}.pop(request.op, False)",
    "member_from_library": "bool({os.pardir} & {request.op})",
    "stored_from_library": "request.op in self.seen and False; self.seen |= {os.pardir}",
    "field_that_is_still_empty": "any(len(each) > 5 for each in self.seen)",
    "number_of_keys": "len(self.roles) > 2",
    "unreachable_with_these_constants": "self.is_careless and len(request.op) > 5",
}

UNCOMPILED = {
    "reflection": "getattr(self, request.op, None) == self.drain",
    "keyword": "request.op in dict(drain=True)",
    "module_as_argument": "request.op == read_separator(os)",
}

HARMLESS = {
    "comparison": "request.op == DRAIN and self.role == 'leader'",
    "length_of_role": "len(self.role) > 9",
    "member": "request.op in self.seen",
    "key": "self.roles.get(request.op) == 'leader'",
}


def list_warnings(folder, case, test, kind="str"):
    spec = folder / f"inspected_{case}.py"
    spec.write_text(SPEC.format(kind=kind, test=test))
    result = check_model(find(str(spec))(), deadlock=False, engine="python")
    assert not result.violated
    return [each for each in result.warnings if each.code is WarningCode.INSPECTED_STRING]


@pytest.mark.parametrize("case", INSPECTIONS)
def test_code_that_looks_into_a_string_is_reported(case, tmp_path):
    (warning,) = list_warnings(tmp_path, case, INSPECTIONS[case])
    assert "`Command.op`" in warning
    assert "may do more" in warning
    expected = "lambda text" if case == "lambda" else INSPECTIONS[case]
    assert expected in linecache.getline(warning.at.file, warning.at.line)


@pytest.mark.parametrize("case", UNCOMPILED)
def test_code_that_cannot_be_analysed_is_reported(case, tmp_path):
    (warning,) = list_warnings(tmp_path, case, UNCOMPILED[case])
    assert "cannot tell" in warning
    assert UNCOMPILED[case] in linecache.getline(warning.at.file, warning.at.line)


@pytest.mark.parametrize("case", HARMLESS)
def test_code_that_only_compares_strings_is_not_reported(case, tmp_path):
    assert not list_warnings(tmp_path, case, HARMLESS[case])


def test_a_literal_type_ends_the_warning(tmp_path):
    assert not list_warnings(tmp_path, "literal", INSPECTIONS["slice"], "Literal['add', 'drain']")
