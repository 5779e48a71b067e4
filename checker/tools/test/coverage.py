"""Says what a search of real nodes has exercised, and what it has left out."""

from collections.abc import Iterable, Sequence

from checker.engine.simulation.library import find_schedulers
from checker.lang.errors import counted
from checker.tools.test.disks import MAX_RESTARTS
from checker.tools.test.interface import Network, Receive, Request, Restart, Timeout
from checker.tools.test.labels import name_message, name_type
from checker.tools.test.properties import ANSWERED, LINEARIZABLE, Property
from checker.tools.test.raft_views import WRITES_COMMIT
from checker.tools.test.runner import Runner
from checker.tools.test.system import System

MAX_LISTED = 30


def describe_omissions(runner: Runner, checked: Sequence[Property]) -> list[str]:
    """Return a line each for the properties, the faults, the inputs and the progress that a search has covered or not."""
    system = runner.system
    manifest, monitor, states = system.manifest, system.monitor, system.table.states
    events = [system.events.values[number] for number in {number for _, number in system.steps}]
    properties = [prop.name for prop in monitor.available if prop not in checked]
    if manifest.object is None:
        properties.append(f"{LINEARIZABLE} (the adapter declares no `object`)")
    if not any(prop.is_goal for prop in monitor.available):
        properties.append("progress (the adapter has no `@eventually` goal)")
    operations = {event.operation for event in events if isinstance(event, Request)}
    restarts = any(isinstance(event, Restart) for event in events)
    has_files = any(state.disk.versions for state in states)
    faults = {
        "restarts": not restarts,
        "retried requests": bool(operations) and not manifest.retries,
        "reordering on a link": manifest.network is not Network.UNORDERED,
        "duplicated messages (see `duplicating`)": not manifest.duplicating,
        "a crash within a step, and loss of unsynced writes (see `write` and `sync`)": not (
            restarts and has_files
        ),
        "loss of unsynced writes that have survived an earlier crash": restarts and has_files,
        f"more than {MAX_RESTARTS} combinations of unsynced writes in one crash": any(
            disk.is_too_varied for disk in {state.disk for state in states}
        ),
        "thread switches within a step": True,
    }
    messages = {event.message for event in events if isinstance(event, Receive)}
    sent = (event.message for event in system.events.values if isinstance(event, Receive))
    timers = {event.timer for event in events if isinstance(event, Timeout)}
    offered_timers = (name for state in states for name in state.transition.timers)
    offered_operations = (name for state in states for name in state.transition.operations)
    inputs = (
        ("messages received", map(name_message, messages), map(name_message, sent)),
        ("timers fired", map(name_type, timers), map(name_type, offered_timers)),
        ("requests made", map(name_type, operations), map(name_type, offered_operations)),
    )
    lines = [
        f"properties not checked: {', '.join(properties)}" if properties else "",
        f"faults not injected: {', '.join(fault for fault, is_omitted in faults.items() if is_omitted)}",
        "; ".join(_describe_inputs(*each) for each in inputs)
        + ". Code that needs any other input did not run",
        *_describe_progress(runner, checked),
    ]
    if monitor.checker and (
        ignored := {name_type(name) for name in operations if not monitor.checker.has_operation(name)}
    ):
        lines.append(f"`{LINEARIZABLE}` ignores what a {monitor.checker.name} lacks: {_list_names(ignored)}")
    if manifest.max_nodes is None and system.nodes < 5:
        lines.append(f"no cluster of more than {counted(system.nodes, 'node')} was tested (see `max_nodes`)")
    if find_schedulers() is None:
        lines.append("without a C compiler, the simulator took plain random steps, which miss most deep bugs")
    if monitor.may_fire is not None:
        lines.append("timers fired only where `may_fire` allows it")
    return [line for line in lines if line]


def _describe_inputs(title: str, used: Iterable[str], offered: Iterable[str]) -> str:
    used = set(used)
    unused = set(offered) - used
    return f"{title}: {_list_names(used) or 'none'}" + (f" (never: {_list_names(unused)})" if unused else "")


def _list_names(names: set[str]) -> str:
    return ", ".join(sorted(names)[:MAX_LISTED]) + (", ..." if len(names) > MAX_LISTED else "")


def _describe_progress(runner: Runner, checked: Sequence[Property]) -> list[str]:
    progress, manifest = runner.progress, runner.system.manifest
    if not progress.recoveries:
        return []
    line = f"progress: {counted(progress.recoveries, 'fault-free ending')} reached the goals"
    if progress.partial_recoveries:
        line += f", {progress.partial_recoveries:,} of them with some nodes cut off"
    else:
        line += ", all with every node connected (see `progress_with`)"
    line += ". One schedule of timers that reaches them is enough, so a livelock that random timeouts end is not found"
    if any(prop.name == ANSWERED for prop in checked) and not manifest.must_answer:
        line += ". A reply from any one node is enough (see `must_answer`)"
    if progress.unwritable and any(prop.name == WRITES_COMMIT for prop in checked):
        line += (
            f". In {progress.unwritable:,} the leader offered no write, so `{WRITES_COMMIT}` was not checked"
        )
    return [line]


def describe_exceptions(system: System) -> list[str]:
    """Return a line about the steps that were left out because they raised, unless exceptions are violations."""
    if system.monitor.checks_exceptions:
        return []
    raising = sum(row.raised is not None for state in system.table.states for row in state.rows.values())
    return [f"{counted(raising, 'real step')} raised an exception; no trace continues after such a step"]
