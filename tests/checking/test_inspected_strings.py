"""A check warns, at the user's line, unless the few strings that clients send stand for all others."""

import linecache
from string import ascii_lowercase

import pytest

from checker.api import check_model
from checker.checking.opaque_strings import Use, list_inspections
from checker.engine.declare import declare
from checker.library.discovery import find
from checker.result.diagnostics import WarningCode

SPEC = """
import builtins
import logging
import os
from html import escape
from dataclasses import dataclass, replace
from typing import Any, Literal, NamedTuple

from quorate import BaseNode, Constant, Goal, Model, System, SystemState
from quorate import action, always, frozen, initial, on_request, one_of, refines, temporal

DRAIN = "drain"
PRIVILEGES = {{"root": True}}

size, top, copy = len, max, replace

is_long = lambda text: len(text) > 5

def read_separator(module):
    return module.sep

@dataclass(frozen=True)
class Command:
    op: {kind}

ROOT = Command("root")

@dataclass(frozen=True)
class Owner:
    name: str = "root"

class Pair(NamedTuple):
    number: int
    text: str

class Server(BaseNode):
    is_careless: Constant[bool] = False
    reserved: Constant[str] = "root"
    role: Literal["follower", "leader"] = "follower"
    roles: dict[str, Literal["follower", "leader"]] = {{}}
    seen: set[str] = set()
    last: Command | None = None
    log: list[tuple[Literal["put", "delete"], str]] = []
    is_damaged: bool = False
    scratch: Any = None
    single: Any = (1,)
    status: str = "idle"
    phase: str | None = None
    table: dict[Any, int] = {{}}

    @on_request
    def serve(self, request: Command) -> None:
        self.is_damaged = {test}
        self.last = request

    def drain(self) -> None: ...

@frozen
class Flag:
    is_set: bool

@frozen
class Unset(Model[Flag]):
    @initial
    def start(self) -> Flag:
        return Flag(False)

    @action
    def keep(self, s: Flag) -> Flag:
        return s

@frozen
class Store(System[Server]):
    nodes: int = 1
    strings: int = 2

    @always
    def is_intact(self, w: SystemState[Server]) -> bool:
        return not any(node.is_damaged or {property} for node in w.nodes.values())

    {member}

    def is_root(self, command: Command | None) -> bool:
        match command:
            case Command(op="root"):
                return True
        return False
"""

CLAIMS = """
from dataclasses import dataclass

from quorate import BaseNode, NodeId, System, frozen, on_message, on_request

@dataclass(frozen=True)
class Claim:
    key: str

class Server(BaseNode):
    leader: NodeId | None = None
    owners: dict[str, NodeId] = {}

    @on_request
    def claim(self, request: Claim) -> None:
        if self.leader is None:
            self.leader = self.me
        self.owners[request.key] = self.leader
        self.broadcast(request)

    @on_message
    def learn(self, m: Claim, sender: NodeId) -> None:
        self.owners[m.key] = sender

@frozen
class Claims(System[Server]):
    strings: int = 2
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
    "joined": "'/'.join(('users', request.op)) == 'users/root'",
    "argument_of_method": "request.op != DRAIN and DRAIN.startswith(request.op)",
    "substring": "request.op != '0123' and request.op in '0123'",
    "alias": "size(request.op) > 5",
    "dotted_name": "builtins.len(request.op) > 5",
    "passed_as_function": "max(map(len, [request.op])) > 5",
    "truth_value": "not any([request.op])",
    "default_for_an_empty_field": "len(next(iter(self.seen), 'x')) > 5",
    "order_around_constant": "request.op != DRAIN and max(request.op, DRAIN) != DRAIN",
    "computed_field": "request == Command(DRAIN.upper())",
    "unreachable_with_these_constants": "self.is_careless and len(request.op) > 5",
}

PROPERTIES = {
    "constant_record": "node.last == ROOT",
    "constructor": "node.last == Command('root')",
    "copy": "node.last is not None and node.last == replace(node.last, op='root')",
    "order": "node.last is not None and max(node.last.op, 'm') != node.last.op and False",
    "field_that_is_still_empty": "'root' in node.seen",
    "display": "node.last is not None and node.last.op in ('root', 'admin')",
    "alias_of_copy": "node.last is not None and node.last == copy(node.last, op='root')",
    "alias_of_order": "node.last is not None and top(node.last.op, 'm') == node.last.op",
    "default_of_a_field": "node.last is not None and Owner(node.last.op) == Owner()",
    "letter": "node.last is not None and node.last.op == 'm'",
    "the_samples_themselves": "node.last is not None and node.last.op not in ('a', 'b')",
    "named_tuple": "node.last is not None and Pair(1, node.last.op) == (1, 'root')",
    "keys": "'root' in node.roles.keys()",
    "generator": "'root' in (each for each in node.seen)",
    "set_of_both": "node.last is not None and sum(1 for _ in {node.last.op, 'root'}) == 1",
    "subset": "frozenset({'root'}).issubset(node.seen)",
    "second_argument": "node.seen.difference(set(), {'root'}) != node.seen",
    "literal_in_another_position": "('put', 'put') in node.log",
    "bound_method": "any(map(PRIVILEGES.get, node.seen))",
}

UNCOMPILED = {
    "reflection": "getattr(self, request.op, None) == self.drain",
    "keyword": "request.op in dict(drain=True)",
    "module_as_argument": "request.op == read_separator(os)",
}

HIDDEN_BY_A_TYPE = {
    "any": "False; self.scratch = request.op; self.is_damaged = len(self.scratch) > 5; self.scratch = None",
    "guard": "False; self.scratch = 1; self.is_damaged = self.scratch == 1 and len(request.op) > 5; self.scratch = None",
    "key": "False; self.table[request.op] = 1; self.is_damaged = any(len(key) > 5 for key in self.table); self.table.clear()",
    "longer_tuple": "False; self.single = (1, request.op); self.is_damaged = any(x != 1 and len(x) > 5 for x in self.single); self.single = (1,)",
    "literal": "False; self.role = request.op; self.is_damaged = len(self.role) > 9; self.role = 'follower'",
    "passing_value": "False; self.phase = DRAIN; self.is_damaged = self.phase == DRAIN and len(request.op) > 5; self.phase = None",
}

TESTS_FOR_NONE = {
    "identity": "self.owners[request.key] is None",
    "truth": "not self.owners[request.key]",
    "class": "not isinstance(self.owners[request.key], NodeId)",
    "member": "self.owners[request.key] in (None,)",
}

GOALS = {
    "reaches": "Goal.reaches(lambda w, nodes: all(w.nodes[n].last != ROOT for n in nodes))",
    "converges": "Goal.converges(lambda node: 'root' in node.seen)",
    "grows": "Goal.grows(lambda self, w: sum(len(each) for n in w.nodes.values() for each in n.seen))",
    "default": "Goal.converges(lambda node, name='root': name in node.seen)",
    "connected": "Goal.converges(lambda node: 0, connected=lambda w, nodes: any(w.nodes[n].last == ROOT for n in nodes))",
}

HARMLESS = {
    "status": "False; self.status = 'busy'; self.is_damaged = len(self.status) > 9",
    "comparison": "request.op == DRAIN and self.role == 'leader'",
    "length_of_role": "len(self.role) > 9",
    "count": "len(self.seen) > 2",
    "order": "any(each < request.op for each in self.seen)",
    "records_with_a_literal": "('put', request.op) in self.log",
    "member": "request.op in self.seen",
    "key": "self.roles.get(request.op) == 'leader'",
    "log_message": "False; logging.info(f'serving {request.op}')",
}


def write_spec(folder, case, test="False", prop="False", kind="str", member=""):
    spec = folder / f"inspected_{case}.py"
    spec.write_text(SPEC.format(kind=kind, test=test, property=prop, member=member))
    return find(f"{spec}:Store")


def list_warnings(*args, **kwargs):
    result = check_model(write_spec(*args, **kwargs)(), deadlock=False, engine="python")
    assert not result.violated
    return [each for each in result.warnings if each.code is WarningCode.INSPECTED_STRING]


@pytest.mark.parametrize("case", INSPECTIONS)
def test_code_that_looks_into_a_string_is_reported(case, tmp_path):
    (warning,) = list_warnings(tmp_path, case, INSPECTIONS[case])
    assert "`Command.op`" in warning
    assert "cannot tell" not in warning
    expected = "lambda text" if case == "lambda" else INSPECTIONS[case]
    assert expected in linecache.getline(warning.at.file, warning.at.line)


@pytest.mark.parametrize("case", PROPERTIES)
def test_a_property_that_compares_with_an_unsent_string_is_reported(case, tmp_path):
    (warning,) = list_warnings(tmp_path, f"property_{case}", prop=PROPERTIES[case])
    assert PROPERTIES[case] in linecache.getline(warning.at.file, warning.at.line)


def test_a_pattern_with_an_unsent_string_is_reported(tmp_path):
    (warning,) = list_warnings(tmp_path, "pattern", prop="self.is_root(node.last)")
    assert 'case Command(op="root")' in linecache.getline(warning.at.file, warning.at.line)


def test_a_predicate_of_a_temporal_property_is_analysed(tmp_path):
    member = "@temporal\n    def holds(self): return always(lambda w: all(%s for n in w.nodes.values()))"
    assert not list_warnings(tmp_path, "harmless_formula", member=member % "n.role == 'follower'")
    (warning,) = list_warnings(tmp_path, "formula", member=member % "n.last != ROOT")
    assert "n.last != ROOT" in linecache.getline(warning.at.file, warning.at.line)


@pytest.mark.parametrize("case", GOALS)
def test_the_functions_of_a_goal_are_analysed(case, tmp_path):
    spec = write_spec(tmp_path, f"goal_{case}", member=f"goal = {GOALS[case]}")
    first, *_ = list_inspections(declare(spec()))
    assert first.use in (Use.READS, Use.MIXES)
    assert GOALS[case] in linecache.getline(first.at.file, first.at.line)


def test_a_goal_that_changes_its_argument_is_reported(tmp_path):
    spec = write_spec(
        tmp_path, "changing_goal", member="goal = Goal.converges(lambda node: node.log.clear())"
    )
    assert [each.use for each in list_inspections(declare(spec()))] == [Use.UNKNOWN]


@pytest.mark.parametrize("case", HIDDEN_BY_A_TYPE)
def test_a_value_that_a_field_holds_only_during_a_step_hides_nothing(case, tmp_path):
    (warning,) = list_warnings(tmp_path, f"hidden_{case}", HIDDEN_BY_A_TYPE[case])
    assert HIDDEN_BY_A_TYPE[case] in linecache.getline(warning.at.file, warning.at.line)


def test_constants_that_equal_the_samples_do_not_hide_a_use(tmp_path):
    member = "watched: tuple[str, ...] = ('a', 'b')"
    (warning,) = list_warnings(tmp_path, "watched", "len(request.op) > 5", member=member)
    assert "characters" in warning


def test_a_letter_that_an_action_chooses_is_not_taken_for_a_sample(tmp_path):
    member = (
        "@action\n    def ban(self, w: SystemState[Server], name: str = one_of(lambda self, w: ['r'])) -> None:\n"
        "        for node in w.nodes.values(): node.is_damaged = name in node.seen"
    )
    (warning,) = list_warnings(tmp_path, "chosen", member=member)
    assert "'r'" in warning


@pytest.mark.parametrize(
    ("case", "parameter", "commands"),
    [("parameter", ", command: Command", "[command]"), ("every", "", "self.every(Command)")],
)
def test_a_formula_that_is_built_from_a_request_is_reported(case, parameter, commands, tmp_path):
    member = (
        f"@temporal\n    def holds(self{parameter}):\n"
        f"        is_short = all(len(each.op) < 5 for each in {commands})\n"
        "        return always(lambda w: is_short)"
    )
    (warning,) = list_warnings(tmp_path, f"formula_{case}", member=member)
    assert "only in CPython" in warning


@pytest.mark.parametrize("case", TESTS_FOR_NONE)
def test_a_none_that_breaks_an_annotation_hides_nothing(case, tmp_path):
    spec = tmp_path / f"hidden_by_none_{case}.py"
    branch = f"        if {TESTS_FOR_NONE[case]} and len(request.key) > 5: self.leader = None\n"
    spec.write_text(CLAIMS.replace("= self.leader\n", f"= self.leader\n{branch}"))
    assert Use.MISFITS in [each.use for each in list_inspections(declare(find(str(spec))()))]


def test_an_optional_field_that_has_just_been_assigned_fits(tmp_path):
    spec = tmp_path / "claims.py"
    spec.write_text(CLAIMS)
    assert not list_inspections(declare(find(str(spec))()))


def test_the_warning_names_the_constant(tmp_path):
    (warning,) = list_warnings(tmp_path, "named", prop="node.last == ROOT or 'admin' in node.seen")
    assert "'admin'" in warning


def test_a_model_is_analysed_again_once_it_has_requests(tmp_path):
    spec = write_spec(tmp_path, "no_requests", "len(request.op) > 5")
    assert not list_inspections(declare(spec(requests=0)))
    assert [each.use for each in list_inspections(declare(spec(requests=1)))] == [Use.READS]


def test_only_a_set_of_strings_counts_them(tmp_path):
    strings = write_spec(tmp_path, "count_strings", "len(self.seen) > 2")
    assert [each.use for each in list_inspections(declare(strings()))] == [Use.COUNTS]
    records = write_spec(tmp_path, "count_records", "len({request}) + len(self.log) > 2")
    assert not list_inspections(declare(records()))


def test_a_handler_that_names_every_letter_is_reported(tmp_path):
    (warning,) = list_warnings(tmp_path, "alphabet", f"request.op not in {tuple(ascii_lowercase)}")
    assert "every letter" in warning


def test_a_refinement_mapping_is_reported_because_it_cannot_be_analysed(tmp_path):
    member = (
        "@refines(Unset)\n    def flag(self, w: SystemState[Server]) -> Flag: return Flag(len(w.nodes) > 1)"
    )
    (warning,) = list_warnings(tmp_path, "refinement", member=member)
    assert "cannot tell" in warning


def test_a_check_without_sample_strings_is_reported(tmp_path):
    spec = write_spec(tmp_path, "no_samples", "request.op != DRAIN")
    result = check_model(spec(strings=0), deadlock=False, engine="python")
    assert not result.violated
    assert any(each.code is WarningCode.INSPECTED_STRING and "strings=0" in each for each in result.warnings)
    assert check_model(spec(strings=1), deadlock=False, engine="python").violated


def test_a_function_of_a_library_is_analysed(tmp_path):
    (warning,) = list_warnings(tmp_path, "library", "escape(request.op) != request.op")
    assert "characters" in warning


def test_a_change_of_a_string_constant_is_analysed_again(tmp_path):
    spec = write_spec(tmp_path, "constant", "request.op != 'root' and request.op == self.reserved")
    assert not list_inspections(declare(spec()))
    assert [each.use for each in list_inspections(declare(spec(reserved="admin")))] == [Use.MIXES]


def test_other_strings_are_sent_if_the_handler_names_the_first_letters(tmp_path):
    spec = write_spec(tmp_path, "letters", "request.op not in ('a', 'b')")
    assert check_model(spec(), deadlock=False, engine="python").violated


@pytest.mark.parametrize("case", UNCOMPILED)
def test_code_that_cannot_be_analysed_is_reported(case, tmp_path):
    (warning,) = list_warnings(tmp_path, case, UNCOMPILED[case])
    assert "cannot tell" in warning
    assert UNCOMPILED[case] in linecache.getline(warning.at.file, warning.at.line)


@pytest.mark.parametrize("case", HARMLESS)
def test_code_that_only_compares_strings_is_not_reported(case, tmp_path):
    assert not list_warnings(tmp_path, case, HARMLESS[case])


def test_a_literal_type_ends_the_warning(tmp_path):
    assert not list_warnings(tmp_path, "literal", INSPECTIONS["slice"], kind="Literal['add', 'drain']")
