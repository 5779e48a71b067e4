"""Clients send the strings that a handler compares with, wherever in the spec they are defined."""

import linecache
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

import pytest
from quorate import BaseNode, System, frozen, on_request, on_timer

from checker.api import check_model
from checker.checking.caveats import lint_warnings
from checker.engine.declare import declare
from checker.lang.mentions import list_mentions
from checker.lang.node_handlers import parts_of
from checker.library.discovery import find
from checker.result.diagnostics import WarningCode

RULES = """
import enum
import re
from collections import ChainMap, deque
from dataclasses import dataclass
from enum import Enum, StrEnum
from types import SimpleNamespace
from typing import NamedTuple

from quorate import Map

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

class Counter:
    def __init__(self):
        self.keyword = 1

class Rule:
    def __init__(self, word):
        self.word = word

    def rejects(self, op):
        return op == self.word

RULE, TEXTS, CHECKS = Rule("ruled"), {0: "created", 1: "replaced"}, [is_drop]

OPTIONS = SimpleNamespace(words={"spaced": True})
TOTAL, CHAINED, QUEUED = Map({0: ("mapped",)}), ChainMap({"chained": True}), deque(["queued"])
VIEW, PATTERN, MODE = {"viewed": True}.keys(), re.compile("matched"), Mode.FORCE

MODES = {0: Mode}

def build_lookup(kind):
    return lambda op: kind[op]

ENCLOSED = build_lookup(Mode)

class Parser:
    kind = Mode

    def parse(self, op):
        return self.kind[op]

class Weight(Enum):
    NONE = 0

    @enum.property
    def inverse(self):
        return 1 // self.value

class Guard:
    role = ""

    def is_admin(self):
        return self.role == "guarded"

@dataclass(frozen=True)
class Untyped:
    word: "OnlyForTypeCheckers" = "untyped"

def is_any(op, *words):
    return op in words

class Policy:
    ADMIN = "policy"

    @staticmethod
    def is_reset(op):
        return op == "reset"
"""

SPEC = """
from dataclasses import dataclass
from enum import Enum
from typing import ClassVar, Literal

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
    class Level(Enum):
        URGENT = 1

    ADMIN: ClassVar[str] = "node"
    keyword: ClassVar[str] = "keyword"
    unchanged: str = "unchanged"
    role: Literal["follower", "leader"] = "follower"
    stored: list[str] = ["stored"]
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
    "property_that_raises": "request.op == 'drop' or self.role == 'leader' and request.op == rules.Weight.NONE.inverse",
    "item": "request.op == rules.ALIASES['remove']",
    "argument": "rules.equals(request.op, 'passed')",
    "keyword_argument": "rules.equals(request.op, word='passed')",
    "default": "rules.equals(request.op)",
    "local_variable": "rules.is_in_local(request.op)",
    "result": "request.op == rules.get_password()",
    "closure": "rules.is_purge(request.op)",
    "name_that_another_class_assigns": "bool(rules.Counter()) and request.op == self.keyword",
}

MISSED = {
    "values_of_enum": ("request.op in [verb.value for verb in rules.Verb]", "drop"),
    "call_of_enum": ("bool(rules.Verb(request.op))", "drop"),
    "field_of_helper": ("rules.RULE.rejects(request.op)", "ruled"),
    "starred_parameter": ("rules.is_any(request.op, 'starred')", "starred"),
    "pop": ("{'popped': True}.pop(request.op, False)", "popped"),
    "intersection": ("bool({request.op} & {'common'})", "common"),
    "list_of_functions": ("any(check(request.op) for check in rules.CHECKS)", "drop"),
    "role": ("request.op == self.role", "leader"),
    "default_of_field": ("any(request.op == word for word in self.stored)", "stored"),
    "namespace": ("request.op in rules.OPTIONS.words", "spaced"),
    "map": ("request.op in rules.TOTAL[0]", "mapped"),
    "other_mapping": ("request.op in rules.CHAINED", "chained"),
    "deque": ("request.op in rules.QUEUED", "queued"),
    "view": ("request.op in rules.VIEW", "viewed"),
    "pattern": ("bool(rules.PATTERN.match(request.op))", "matched"),
    "bytes": ("request.op.encode() == b'encoded'", "encoded"),
    "names_of_enum": ("request.op in rules.Mode.__members__", "FORCE"),
    "lookup_in_enum": ("bool(rules.Mode[request.op])", "FORCE"),
    "enclosed_enum": ("bool(rules.ENCLOSED(request.op))", "FORCE"),
    "enum_in_table": ("bool(rules.MODES[0][request.op])", "FORCE"),
    "enum_of_helper": ("bool(rules.Parser().parse(request.op))", "FORCE"),
    "enum_of_node": ("bool(self.Level[request.op])", "URGENT"),
    "name_of_member": ("request.op == rules.MODE.name", "FORCE"),
    "helper_with_a_role": ("rules.Guard().is_admin()", "guarded"),
    "helper_with_invalid_annotation": ("request.op == rules.Untyped().word", "untyped"),
}
"""Less direct uses of a string. Clients send it, or else a warning names it, or else the code that may use it."""

SENT = {"values_of_enum", "name_of_member", "helper_with_a_role"}
NAMED = {
    "field_of_helper", "starred_parameter", "pop", "intersection", "role", "default_of_field",
    "helper_with_invalid_annotation",
}  # fmt: skip


def write_spec(folder, case, test):
    (folder / f"rules_{case}.py").write_text(RULES)
    spec = folder / f"store_{case}.py"
    spec.write_text(SPEC.format(module=f"rules_{case}", test=test))
    return find(str(spec))


@pytest.mark.parametrize("case", TESTS)
def test_a_compared_string_is_sent(case, tmp_path):
    result = check_model(write_spec(tmp_path, case, TESTS[case])(), deadlock=False, engine="python")
    assert [prop.name for prop in result.violated] == ["is_intact"]


@pytest.mark.parametrize("strings", [{}, {"strings": 2}])
@pytest.mark.parametrize(
    ("case", "statement", "constant"),
    [("name", "from {} import ADMIN", "ADMIN"), ("module", "import {} as late", "late.ADMIN")],
)
def test_a_string_that_a_handler_imports_is_sent(case, statement, constant, strings, tmp_path):
    module = f"late_{case}_{len(strings)}"
    (tmp_path / f"{module}.py").write_text("ADMIN = 'late'")
    test = f"False; {statement.format(module)}; self.is_damaged = request.op == {constant}"
    spec = write_spec(tmp_path, module, test)
    result = check_model(spec(**strings), deadlock=False, engine="python")
    assert [prop.name for prop in result.violated] == ["is_intact"]


IMPORTS = {
    "branches": """
        if self.role == "follower":
            from {0}_first import ADMIN as word
        else:
            from {0}_second import ADMIN as word
        self.is_damaged = request.op == word
    """,
    "modules": """
        if self.role == "follower":
            import {0}_first as late
        else:
            import {0}_second as late
        self.is_damaged = late.is_admin(request.op)
    """,
    "hidden_global": """
        def read_other():
            from {0}_second import ADMIN
            return ADMIN
        self.is_damaged = request.op == ADMIN
    """,
}


@pytest.mark.parametrize("case", IMPORTS)
def test_a_later_import_does_not_hide_a_string(case, tmp_path):
    for word in ("first", "second"):
        module = f"ADMIN = {word!r}\ndef is_admin(op):\n    return op == ADMIN\n"
        (tmp_path / f"{case}_{word}.py").write_text(module)
    spec = write_spec(tmp_path, case, "False" + IMPORTS[case].format(case))
    result = check_model(spec(strings=2), deadlock=False, engine="python")
    assert [prop.name for prop in result.violated] == ["is_intact"]


@pytest.mark.parametrize("case", MISSED)
def test_a_string_is_found_whatever_the_handler_does_with_it(case, tmp_path):
    test, word = MISSED[case]
    spec = write_spec(tmp_path, case, test)
    if case in SENT:
        assert word in list_mentions([part.code for part in parts_of(spec)])
        return
    (gap,) = (each for each in lint_warnings(declare(spec())) if each.code is WarningCode.INSPECTED_STRING)
    assert Path(gap.at.file).parent == tmp_path
    assert case not in NAMED or repr(word) in gap


def test_choosing_the_number_of_strings_does_not_silence_the_warning():
    @frozen
    class Store(System[Popping]):
        nodes: int = 1
        strings: int = 2

    result = check_model(Store(), deadlock=False, engine="python", larger_bounds=False)
    (gap,) = (each for each in result.warnings if each.code is WarningCode.INSPECTED_STRING)
    assert "'drop', which clients may never send" in gap
    assert ".pop(" in linecache.getline(gap.at.file, gap.at.line)


def test_the_values_of_a_table_are_not_sent_for_a_lookup(tmp_path):
    (part,) = parts_of(write_spec(tmp_path, "lookup", "bool(rules.TEXTS[len(request.op) % 2])"))
    assert not {"created", "replaced"} & list_mentions([part.code])


@dataclass(frozen=True)
class Command:
    op: str


class Popping(BaseNode):
    role: Literal["follower", "leader"] = "follower"
    is_damaged: bool = False

    @on_request
    def serve(self, request: Command) -> None:
        """Roles, timers and this docstring are not reported."""
        if self.role in ("follower",):
            self.role, self.is_damaged = "leader", {"drop": True}.pop(request.op, False)
        self.set_timer("retire")

    @on_timer
    def retire(self) -> None:
        self.role = "follower"


class Replica(BaseNode):
    role: str = "follower"

    @on_request
    def serve(self, request: Command) -> None:
        if self.role == "follower" and request.op == "promote":
            self.role = "leader"


def test_the_strings_of_a_role_are_not_sent():
    assert list_mentions([Replica]) == {"promote"}
