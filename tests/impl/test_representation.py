"""What runs is what was checked: `impl` overrides only representation hooks, and each agrees with its spec."""

import ast
import importlib
import inspect
import pkgutil
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import attrs
import pytest

import impl
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.lang import Map, NodeProtocol, Receive, Request, Send, Timeout, evolve, frozen
from checker.lang.guesses import restart_if_outgrown
from checker.lang.introspection import own_attributes
from checker.library.discovery import library
from impl.cluster.settings import Timing
from impl.node import Input
from impl.node import Node as Runner
from impl.services.assembly import NodeConfig
from impl.services.registry import SERVICES, assemble
from impl.services.store.members import CONFIGURATION_BYTES, initial_members, members
from impl.services.store.protocol import NO_OP
from impl.services.store.simulated_changes import MAX_NODE, next_configurations
from impl.storage.journal import VERSION, VERSIONS
from specs.consensus.raft.deployed import BatchingServer, DeployedServer
from specs.consensus.raft.reads import Read
from specs.consensus.raft.server import Entry, Node, Role, Timer
from specs.consensus.raft.snapshots import Compaction, InstallSnapshot
from specs.consistency.causal_replica import CausalReplica, Update
from specs.consistency.causal_replicas import CausalReplicas, Ranking
from specs.consistency.requests import Replica
from specs.consistency.timestamp_snapshot_replica import TimestampSnapshotReplica
from specs.store import keys, locks, machine, sessions, world
from specs.store.small_tables import SmallTable
from specs.store.tables import Table
from tests.impl.store_nodes import PROTOCOL

ROOT = Path(__file__).resolve().parents[2]
NAMES = ("n1", "n2", "n3")

HOOKS: dict[type[Any], set[str]] = {
    BatchingServer: {"empty_log", "fold_prefix", "size_of"},
    DeployedServer: {
        *("configuration", "changed_at", "members_of"),
        *("progress_keys", "newcomers", "has_fresh_ids"),
    },
    CausalReplica: {"rank_of", "empty_copies", "empty_log"},
    TimestampSnapshotReplica: {"empty_copies"},
}
"""The methods that `impl` may override, by spec. A new one needs a comparison with its spec below."""


def protocol_of(service: str, journal: int = VERSION) -> Any:
    config = NodeConfig("n1", NAMES, dict.fromkeys(NAMES, ""), Timing(), "", journal)
    return assemble(service, config).node.protocol


# -- no rule is overridden --------------------------------------------------------------------------


def is_checked(module: str | None) -> bool:
    """True for a module of the library, of the checker, or of what they are built on."""
    return (module or "").removeprefix("quorate.").partition(".")[0] in {
        "specs",
        "checker",
        "attr",
        "builtins",
        "typing",
    }


def is_foreign(value: Any) -> bool:
    """True if an attribute of a class is code from outside the specs. Code that attrs generates is not."""
    function = getattr(value, "fget", None) or getattr(value, "__func__", value)
    if inspect.isfunction(function):
        generated = function.__code__.co_filename.startswith("<attrs generated")
        return not generated and not is_checked(function.__globals__.get("__name__"))
    return (callable(value) or hasattr(value, "__get__")) and not is_checked(type(value).__module__)


def overridden_rules(protocol: Any) -> set[str]:
    """Return the methods, other than hooks, that code outside the specs defines or patches for a protocol."""
    cls = type(protocol)
    constants = {field.name for field in attrs.fields(cls)}
    result = {name for name, value in vars(protocol).items() if callable(value)}
    for owner in cls.__mro__:
        for name, value in own_attributes(owner).items():
            # This also finds a rule that is replaced by another function of a spec.
            is_added = not is_checked(owner.__module__) and not name.startswith("_") and name not in constants
            if is_added or is_foreign(value):
                result.add(name)
    return result - {name for spec, names in HOOKS.items() if isinstance(protocol, spec) for name in names}


@pytest.mark.parametrize("service", SERVICES)
def test_no_service_overrides_a_rule(service: str) -> None:
    for journal in VERSIONS:
        assert overridden_rules(protocol_of(service, journal)) == set(), f"journal version {journal}"


@pytest.mark.parametrize("service", SERVICES)
def test_a_library_model_checks_what_a_service_runs(service: str) -> None:
    specs = [cls for cls in type(protocol_of(service)).__mro__ if cls.__module__.startswith("quorate.specs.")]
    models = [entry.cls for entry in library()[0] if not entry.broken]
    assert any(all(issubclass(model, spec) for spec in specs) for model in models)


def test_a_rule_in_a_subclass_is_found() -> None:
    @frozen
    class Seeded(type(PROTOCOL)):  # type: ignore[misc]
        may_commit = DeployedServer.is_replicated

        def is_quorum(self, server: Any, nodes: Any) -> bool:
            return True

        def __getattribute__(self, name: str) -> Any:
            return super().__getattribute__(name)

    assert overridden_rules(Seeded()) == {"is_quorum", "may_commit", "__getattribute__"}


def test_a_patched_rule_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = protocol_of("store")
    monkeypatch.setattr(DeployedServer, "lags", lambda *_: False)
    object.__setattr__(protocol, "is_quorum", lambda *_: True)
    assert overridden_rules(protocol) == {"lags", "is_quorum"}


def test_a_hook_of_one_spec_is_no_hook_of_another() -> None:
    @frozen
    class Seeded(CausalReplica):
        def size_of(self) -> int:
            return 0

    assert overridden_rules(Seeded()) == {"size_of"}


def methods_added_to_specs(source: str) -> Iterator[str]:
    """Yield `Class.method` for the methods, other than hooks, of each class with a base from the specs.

    This also finds classes that no service assembles by default.
    """
    tree = ast.parse(source)
    imported: dict[str, Any] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("specs"):
            for alias in node.names:
                module = importlib.import_module(node.module or "")
                imported[alias.asname or alias.name] = getattr(module, alias.name, None)
        elif isinstance(node, ast.Import):
            names = [alias.asname or "specs" for alias in node.names if alias.name.startswith("specs")]
            imported |= dict.fromkeys(names)
    for cls in (node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)):
        # Of `Base[Argument]`, only the base counts.
        heads = [base.value if isinstance(base, ast.Subscript) else base for base in cls.bases]
        names = [node.id for head in heads for node in ast.walk(head) if isinstance(node, ast.Name)]
        if bases := [imported[name] for name in names if name in imported]:
            classes = [base for base in bases if isinstance(base, type)]
            hooks = {
                hook for spec in HOOKS for base in classes if issubclass(base, spec) for hook in HOOKS[spec]
            }
            for method in cls.body:
                if isinstance(method, ast.FunctionDef | ast.AsyncFunctionDef) and method.name not in hooks:
                    yield f"{cls.name}.{method.name}"


def test_no_class_in_impl_adds_methods_to_a_spec() -> None:
    files = sorted((ROOT / "impl").rglob("*.py"))
    assert len(files) > 50
    added = [name for file in files for name in methods_added_to_specs(file.read_text("utf-8"))]
    assert added == ["Writes.__init__", "Writes.set"]  # a table that counts its bytes; compared below


def subclasses_of(cls: type[Any]) -> Iterator[type[Any]]:
    for subclass in type.__subclasses__(cls):
        yield subclass
        yield from subclasses_of(subclass)


def replaced_in_specs(package: str) -> set[str]:
    """Return the names in loaded specs that a package replaces, by a patch or in a subclass.

    Unlike the scan of the source, this sees mixins and assignments. It also covers the specs that are not node
    protocols: the state machine, the client's coroutines and the write-ahead log.
    """

    def is_ours(value: Any) -> bool:
        function = getattr(value, "fget", None) or getattr(value, "__func__", value)
        module = getattr(function, "__module__", None) or ""
        return callable(function) and module.removeprefix("quorate.").partition(".")[0] == package

    names = set()
    for module in [module for name, module in sys.modules.items() if name.startswith("quorate.specs.")]:
        names |= {f"{module.__name__}.{name}" for name, value in vars(module).items() if is_ours(value)}
        for spec in vars(module).values():
            if not isinstance(spec, type) or spec.__module__ != module.__name__:
                continue
            rules = {
                name for name in vars(spec) if not name.startswith("__") and callable(getattr(spec, name))
            }
            for cls in (spec, *filter(is_ours, subclasses_of(spec))):
                hooks = {hook for base in HOOKS if issubclass(cls, base) for hook in HOOKS[base]}
                names |= {
                    f"{cls.__name__}.{name}"
                    for name in rules - hooks
                    if is_ours(inspect.getattr_static(cls, name))
                }
    return names


def test_impl_replaces_nothing_in_a_spec() -> None:
    for module in pkgutil.walk_packages(impl.__path__, "impl."):
        if not module.name.endswith("__main__"):
            importlib.import_module(module.name)
    assert replaced_in_specs("impl") == {"Writes.set"}


def test_a_replaced_rule_of_the_state_machine_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def rule(*_: Any) -> Any: ...

    rule.__module__ = "seeded"
    mixin = type("Mixin", (), {"holder_of": rule})
    subclass = type("Mixed", (mixin, machine.Machine), {"__module__": "seeded", "new_token": rule})
    assert replaced_in_specs("seeded") == {f"{subclass.__name__}.holder_of", "Mixed.new_token"}
    monkeypatch.setattr(machine.Machine, "release", rule)
    monkeypatch.setattr(machine, "holds", rule)
    assert replaced_in_specs("seeded") >= {"Machine.release", "quorate.specs.store.machine.holds"}


@pytest.mark.parametrize(
    ("imports", "base"),
    [
        ("from specs.consensus.raft.server import RaftServer as Rules", "Rules[State]"),
        ("from specs.consensus.raft import server", "server.RaftServer"),
        ("import specs.consensus.raft.server", "specs.consensus.raft.server.RaftServer"),
    ],
)
def test_the_scan_finds_a_seeded_override(imports: str, base: str) -> None:
    source = f"{imports}\nclass Seeded({base}):\n    def is_quorum(self): ..."
    assert [*methods_added_to_specs(source)] == ["Seeded.is_quorum"]


# -- the hooks of the store -------------------------------------------------------------------------

SMALL: dict[str, Any] = {"probe_lag": 0, "batch_entries": 1, "grows_after": 3, "max_message_size": 1 << 30}
RUNNING = evolve(PROTOCOL, **SMALL)
MODEL: Any = DeployedServer(nodes=MAX_NODE, no_op=NO_OP, fast_paths=False, **SMALL)  # type: ignore[arg-type]
FIRST = Entry(0, initial_members(3))  # type: ignore[arg-type]  # an entry holds either


def assert_same_state(running: Any, model: Any) -> None:
    """Compare a server's state in both representations, and what the hooks say about it."""
    assert len(running.log) == len(model.log)
    assert running.log.snapshot.length == model.covered
    assert running.log[model.covered :] == model.log[model.covered :]
    assert RUNNING.last_term(running.log) == MODEL.last_term(model.log)
    for node in MODEL.every(Node):
        assert running.next_index.get(node, 1) == model.next_index[node]
        assert running.match_index.get(node, 0) == model.match_index[node]
    assert evolve(running, log=model.log, next_index=model.next_index, match_index=model.match_index) == model
    now = MODEL.configuration(model)
    assert RUNNING.configuration(running) == now
    assert RUNNING.changed_at(running) == MODEL.changed_at(model)
    assert RUNNING.members(running) == MODEL.members(model) <= RUNNING.progress_keys(now.all)
    assert RUNNING.newcomers(now) <= MODEL.newcomers(now) or now.given == MAX_NODE
    for number in range(1, min(now.given + 1, MAX_NODE) + 1):
        new = members(now.voters - {Node(number)}, {Node(number)}, max(now.given, number), ())
        assert RUNNING.has_fresh_ids(running, new) == MODEL.has_fresh_ids(model, new)


def comparable(effect: Any) -> Any:
    """Return an effect with a snapshot reduced to what a rule may read of it."""
    if isinstance(effect, Send) and isinstance(effect.message, InstallSnapshot):
        snapshot = effect.message.snapshot
        return effect.to, effect.message.term, len(snapshot), snapshot[-1]
    return effect


def start(protocol: NodeProtocol[Any, Any, Any, Any, Any, Any], me: Node) -> Runner:
    runner, server = Runner(protocol, me), protocol.boot(me)
    runner.states[""] = evolve(server, log=server.log + (FIRST,))  # noqa: RUF005 - a running log is no tuple
    return runner


def draw_event(rng: Random, server: Any) -> Any:
    """Return a request or a timeout for a server. A timer that is not set is ignored."""
    if server.role is not Role.LEADER:
        return Timeout(Timer.ELECTION if rng.random() < 0.1 else Compaction.COMPACTION)
    change = rng.choice(next_configurations(MODEL.configuration(server)))
    events = [Request(NO_OP), Request(Read()), Request(change), Timeout(Timer.HEARTBEAT)]
    return rng.choices(
        [*events, Timeout(Timer.ELECTION), Timeout(Compaction.COMPACTION)], [4, 1, 1, 6, 1, 1]
    )[0]


def run_in_lockstep(seed: int) -> Iterator[str]:
    """Give the same events to both representations of a cluster, and yield what the run has reached."""
    rng = Random(seed)
    nodes = {Node(n): (start(RUNNING, Node(n)), start(MODEL, Node(n))) for n in range(1, MAX_NODE + 1)}
    network: list[tuple[Node, list[Any]]] = []
    for _ in range(1000):
        if network and rng.random() < 0.6:
            me, events = network.pop(rng.randrange(len(network)))
        else:
            leaders = [n for n in nodes if nodes[n][1].states[""].role is Role.LEADER]
            me = rng.choice(leaders if leaders and rng.random() < 0.7 else [*nodes])
            events = [draw_event(rng, nodes[me][1].states[""])] * 2
        batches = [runner.handle([Input("", event)]) for runner, event in zip(nodes[me], events, strict=True)]
        running, model = (runner.states[""] for runner in nodes[me])
        assert_same_state(running, model)
        effects = [[effect for step in batch.steps for effect in step.effects] for batch in batches]
        for pair in zip(*effects, strict=True):
            assert comparable(pair[0]) == comparable(pair[1])
            if isinstance(pair[0], Send) and rng.random() < 0.9:
                network.append((pair[0].to, [Receive(me, send.message) for send in pair]))
                yield type(pair[0].message).__name__
        now = MODEL.configuration(model)
        reached = {
            "joined": now.given > 3,
            "promoted": not now.voters <= FIRST.command.voters,  # type: ignore[attr-defined]
            "removed": len(now.all) < now.given,
            "lagging": model.role is Role.LEADER and any(MODEL.lags(model, n) for n in now.all - {me}),
            "later leader": model.role is Role.LEADER and now.given > 3 and model.current_term > 1,
        }
        yield from (name for name in reached if reached[name])


def test_the_store_takes_the_steps_of_the_model() -> None:
    """The model's server has whole logs, total maps and no fast paths."""
    reached = {name for seed in range(6) for name in run_in_lockstep(seed)}
    assert reached >= {
        "joined",
        "promoted",
        "removed",
        "lagging",
        "later leader",
        "InstallSnapshot",
        "Confirm",
    }


def test_without_a_change_all_initial_nodes_vote() -> None:
    model = DeployedServer(nodes=3)
    running, expected = (protocol.configuration(protocol.boot(Node(1))) for protocol in (PROTOCOL, model))
    assert (running.voters, running.learners) == (expected.voters, expected.learners)
    assert len(PROTOCOL.empty_log()) == len(model.empty_log()) == 0


def test_messages_are_cut_as_in_the_model_if_the_sizes_are_in_proportion() -> None:
    entries = [FIRST, Entry(1, bytes(2 * CONFIGURATION_BYTES))]  # type: ignore[arg-type]
    running, model = evolve(PROTOCOL, max_message_size=3 * CONFIGURATION_BYTES), DeployedServer()
    for log in ((a, b, c) for a in entries for b in entries for c in entries):
        assert running.in_one_message(log) == model.in_one_message(log)


# -- the tables of the store's state machine --------------------------------------------------------


def test_a_table_reads_like_the_small_table_of_the_models() -> None:
    rng = Random(0)
    table, small = Table[int, int]([(0, 5)]), SmallTable[int, int](frozenset({(0, 5)}))
    versions = [(table, small)]
    for _ in range(100):
        key, value = rng.randrange(3), rng.choice([None, None, 0, 1])
        table, small = table.set(key, value), small.set(key, value)
        assert (len(table), bool(table), {*table.items()}) == (len(small), bool(small), small.items())
        assert sorted(table) == sorted(small)
        for key in range(4):
            assert (table[key], table.get(key), key in table) == (small[key], small.get(key), key in small)
            assert table.get(key, "other") == small.get(key, "other")
        versions.append((table, small))
        older, small_older = rng.choice(versions)
        assert table.set_after(older) == small.set_after(small_older)


@pytest.mark.parametrize(
    "model", [keys.StoreTransactions, keys.StoreLeases, locks.StoreLocks, sessions.StoreSessions]
)
def test_a_model_of_the_store_takes_the_same_steps_on_real_tables(
    model: type[Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    @restart_if_outgrown
    def list_steps() -> dict[Any, list[Any]]:
        system, steps = ReferenceSystem(declare(model())), {}
        pending = [*system.initial()]
        while pending:
            state = pending.pop()
            if state not in steps:
                steps[state] = [*system.successors(state)]
                pending += [after for *_, after in steps[state]]
        return steps

    expected = list_steps()
    monkeypatch.setattr(sys.modules[model.__module__], "load", world.from_image)
    assert len(expected) >= 600
    assert list_steps() == expected


# -- the hooks of the causal store ------------------------------------------------------------------


def test_the_ranks_of_a_cluster_are_a_ranking_of_the_model() -> None:
    running, model = protocol_of("causal-store"), CausalReplicas(replicas=len(NAMES))
    ranks = Map({replica: running.rank_of(replica) for replica in model.every(Replica)})
    assert Ranking(ranks) in model.rankings()


@pytest.mark.parametrize(
    ("service", "spec", "hook"),
    [
        ("causal-store", CausalReplica, "empty_copies"),
        ("causal-store", CausalReplica, "empty_log"),
        ("timestamp-store", TimestampSnapshotReplica, "empty_copies"),
    ],
)
def test_a_table_reads_like_the_map_of_the_model(service, spec, hook) -> None:
    model, rng = spec(keys=3, replicas=3), Random(0)
    table, expected = getattr(protocol_of(service), hook)(), getattr(model, hook)()
    update = Update("key", b"value", Replica(1), 0, Map())  # type: ignore[arg-type]  # as in a running replica
    for _ in range(50):
        assert [table[key] for key in expected] == [*expected.values()]
        assert {*table} == {key for key in expected if expected[key] is not None}
        key, value = rng.choice([*expected]), rng.choice([update, None])
        table, expected = table.set(key, value), expected.set(key, value)
