"""A ready-made service rejects a wrong argument. Ignoring it would let a check pass in which too little happens."""

import asyncio
from functools import partial

import pytest
from quorate import Clock, KeyValueStore, MessageQueue, ObjectStore, prove

from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode
from tests.engine.asyncio.specs import build
from tests.one_search import check

IMPORTS = "from quorate import Clock, LockingTable, MessageQueue, ObjectStore, Table"

# The service, the statements before the wrong call, that call, and a part of the error.
MISTAKES = {
    "delivery as id": ("MessageQueue", "await s.x.send('a')", "ack(await s.x.receive())", "delivery.id"),
    "fraction of a second": ("KeyValueStore", "", "set('a', 1, ex=0.5)", "whole numbers"),
    "nx by position": ("KeyValueStore", "", "set('a', 1, True)", "by name"),
    "fraction in a swap": ("KeyValueStore", "", "compare_and_set('a', None, 1, ex=1.5)", "whole number"),
    "time before key": ("KeyValueStore", "", "expire(1, 'a')", "a key, and then"),
    "list as key": ("KeyValueStore", "await s.x.set('a', 1)", "delete(['a'])", "unhashable"),
    "object as ETag": ("ObjectStore", "await s.x.put('a', 1)", "put('a', 2, await s.x.get('a'))", "stored.etag"),
    "body as ETag": ("ObjectStore", "await s.x.put('a', 1)", "delete('a', if_match=1)", "stored.etag"),
    "object as key": ("ObjectStore", "await s.x.put('a', 1)", "delete(await s.x.get('a'))", "the key of"),
    "string for tuple": ("ObjectStore", "await s.x.put(('a', 1), 1)", "list_keys('a')", "is a tuple"),
    "list as prefix": ("ObjectStore", "await s.x.put('a', 1)", "list_keys(['a'])", "one prefix"),
}  # fmt: skip


def build_spec(folder, service, body, **parts):
    return build(folder, body, top=IMPORTS, fields=f"x: {service}", **parts).Spec()


def read_line(at):
    with open(at.file) as file:
        return file.readlines()[at.line - 1]


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_wrong_argument_is_an_error_at_its_call_despite_a_handler(mistake, engine, tmp_path):
    service, before, call, message = MISTAKES[mistake]
    body = f"{before}\ntry:\n    await s.x.{call}\nexcept Exception:\n    pass"
    with pytest.raises(SpecError, match=message) as raised:
        check(build_spec(tmp_path, service, body), engine=engine)
    assert call in read_line(raised.value.problem.at)


def test_a_wrong_argument_is_an_error_in_a_blocking_process(tmp_path):
    body = "s.x.send('a')\ntry:\n    s.x.ack(s.x.receive())\nexcept Exception:\n    pass"
    with pytest.raises(SpecError, match=r"delivery\.id") as raised:
        check(build_spec(tmp_path, "MessageQueue", body, define="def"))
    assert "s.x.ack(" in read_line(raised.value.problem.at)


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("service", "call", "message"),
    [
        ("Clock", "drift(node, -1)", "False for back"),
        ("Clock", "drift(True, node)", "False for back"),
        ("KeyValueStore", "tick(2)", "once for each"),
    ],
)
def test_a_wrong_argument_is_an_error_in_an_action(service, call, message, engine, tmp_path):
    members = f"@action\ndef wrong(self, s, node: Node):\n    s.x.{call}"
    with pytest.raises(SpecError, match=message):
        check(build_spec(tmp_path, service, "await step()", members=members), engine=engine)


@pytest.mark.parametrize(
    ("service", "name"),
    [(Clock, "max_drift"), (Clock, "horizon"), (MessageQueue, "lost_acks"), (ObjectStore, "conflicts")],
)
def test_a_negative_budget_is_an_error(service, name):
    assert getattr(service(**{name: 0}), name) == 0
    with pytest.raises(TypeError, match=f"`{name}` of `{service.__name__}` is -1"):
        service(**{name: -1})
    with pytest.raises(TypeError, match=f"`{name}` of `Mine` is -1"):
        type("Mine", (service,), {name: -1})()


@pytest.mark.parametrize(
    ("drifting", "read", "is_wrong"),
    [
        ("node", "me", False),
        ("node", "", False),
        ("('host', node)", "('host', me)", False),
        ("'a'", "'a'", False),
        ("node", "'me'", True),
        ("node", "Node", True),
        ("('host', node)", "me", True),
        ("'a'", "'b'", True),
    ],
)
def test_reading_the_time_of_a_node_that_never_drifts_gets_a_warning(drifting, read, is_wrong, tmp_path):
    members = f"@action\ndef drift(self, s, node: Node):\n    s.x.drift({drifting}, True)"
    result = check(build_spec(tmp_path, "Clock", f"s.n = s.x.time({read})", members=members), engine="python")
    assert any("that clock never drifts" in warning for warning in result.warnings) == is_wrong


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("statement", "is_wrong"),
    [
        ("s.n = s.x.time(me)", True),
        ("await s.x.sleep(0, node=me)", True),
        ("s.n = s.x.time()", False),
        ("await s.x.sleep(0)", False),
    ],
)
def test_reading_the_time_of_a_node_gets_a_warning_if_no_clock_drifts(statement, is_wrong, engine, tmp_path):
    result = check(build_spec(tmp_path, "Clock", statement), engine=engine)
    assert any("no clock ever drifts" in warning for warning in result.warnings) == is_wrong


def test_the_asyncio_engine_names_the_clocks_that_drift(tmp_path):
    members = "@action\ndef drift(self, s):\n    s.x.drift('a', True)"
    result = check(build_spec(tmp_path, "Clock", "s.n = s.x.time('b')", members=members), engine="asyncio")
    (note,) = (each for each in result.notes if "`x` drifts only for 'a'." in each)
    assert "s.x.time('b')" in read_line(note.at)
    assert not any("drifts" in warning for warning in result.warnings)


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("key", "wrong"), [("'job'", "'jobs'"), ("('job', 1)", "'job'")], ids=["typo", "tuple"]
)
def test_terminating_a_row_that_is_never_locked_gets_a_warning(key, wrong, engine, tmp_path):
    body = f"try:\n    async with s.x.transaction() as tx:\n        await tx.put({key}, 1)\nexcept Exception:\n    pass"
    members = f"@action\ndef disconnect(self, s):\n    s.x.terminate({key})\n    s.x.terminate({wrong})"
    result = check(build_spec(tmp_path, "LockingTable", body, members=members), engine=engine)
    lines = [read_line(each.at) for each in result.warnings if each.code is WarningCode.SUSPICIOUS_CODE]
    assert [line.strip() for line in lines] == [f"s.x.terminate({wrong})"]


def test_a_float_is_accepted_if_it_is_a_whole_number():
    store = KeyValueStore()
    assert asyncio.run(store.set("a", 1, px=0.5 * 1000))
    store.tick()
    assert store.data == {}


@pytest.mark.parametrize("engine", ["python", "asyncio"])
def test_swapping_a_value_for_none_frees_the_key(engine, tmp_path):
    body = """
        await s.x.set('lock', 1)
        await s.x.compare_and_set('lock', 1, None)
        assert await s.x.set('lock', 2, nx=True)
    """
    assert check(build_spec(tmp_path, "KeyValueStore", body), engine=engine).holds


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("body", "is_stray"),
    [
        ("tx = s.x.transaction()\nawait tx.put('a', 1)", True),
        ("async with s.x.transaction() as tx:\n    pass\nawait tx.put('a', 1)", True),
        ("tx = s.x.transaction()\nasync with tx:\n    await tx.put('a', 1)", False),
    ],
    ids=["no block", "after the block", "inside the block"],
)
def test_a_statement_outside_the_block_of_its_transaction_gets_a_warning(body, is_stray, engine, tmp_path):
    result = check(build_spec(tmp_path, "Table", body), engine=engine)
    lines = [read_line(each.at) for each in result.warnings if each.code is WarningCode.SUSPICIOUS_CODE]
    assert [line.strip() for line in lines] == (["await tx.put('a', 1)"] if is_stray else [])


@pytest.mark.parametrize("run", [partial(check, engine="native"), prove], ids=["native", "proof"])
def test_compiled_code_rejects_a_wrong_argument_too(run, tmp_path):
    body = "await s.x.send('a')\ntry:\n    await s.x.ack(await s.x.receive())\nexcept Exception:\n    pass"
    with pytest.raises(SpecError, match=r"delivery\.id"):
        run(build_spec(tmp_path, "MessageQueue", body))
