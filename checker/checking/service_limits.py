"""Reports what a real database or queue can do, but the ready-made service that a spec uses cannot."""

from __future__ import annotations

from checker.explore.reference.clocks import QUEUE, TABLE, find_services, service_types
from checker.explore.reference.system import ReferenceSystem
from checker.frontend.declarations import Declaration
from checker.lang.errors import counted
from checker.lang.types import MapType


def describe_service_limits(declaration: Declaration) -> list[str]:
    """Return a note for each limit of a service that a searched model uses."""
    texts = []
    tables = [dict(table.fields) for table in service_types(declaration, TABLE)]
    sessions = [fields["open_sessions"] for fields in tables if "waits" not in fields]  # not a LockingTable
    has_sessions = any(isinstance(kind, MapType) and kind.key.count() for kind in sessions)  # inferred keys
    called = declaration.tabulation.list_called() if declaration.tabulation else set()
    if has_sessions or "Table.tx_begin" in called:
        texts.append(
            "a `Table` has no row locks. In a real database, a transaction hangs if it writes a row and then "
            "waits for other code that writes the same row; that was not checked. Use `LockingTable` for that."
        )
    if (service_types(declaration, QUEUE) or any(name.startswith("MessageQueue.") for name in called)) and (
        state := next(iter(ReferenceSystem(declaration).initial()), None)
    ):
        texts += [
            f"`{path}` loses at most {counted(queue.lost_acks, 'acknowledgement')}. A real queue can repeat "
            f"acknowledged messages more often: try MessageQueue(lost_acks={queue.lost_acks + 1})."
            for path, queue in find_services(declaration.thaw(state), QUEUE)
        ]
    return texts
