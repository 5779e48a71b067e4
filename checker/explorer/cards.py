"""Lays out a state as cards: one per node, client or other sort member, process and service, plus the shared fields.

Any map whose keys are a sort, such as `phase: Map[RM, Phase]`, is distributed over the cards of its keys. A
set of members, such as `down`, becomes a badge on their cards. In a cluster, each card lists the node's own
fields, and flags those that a crash erases.
"""

from typing import Any, cast

import attrs

from checker.checking.process_lanes import Path, find_service_lanes
from checker.explorer.drawing import draw_value
from checker.frontend.display.drawing import draw_lane_state
from checker.frontend.display.process_view import ProcessView, ShownProcess
from checker.frontend.display.show import entries_of, show
from checker.lang.cluster import Cluster
from checker.lang.hints import durability
from checker.lang.model import Model
from checker.lang.node_class import ROLES
from checker.lang.node_picture import format_class
from checker.lang.plain import python_class
from checker.lang.types import MapType, SetType, SortType
from checker.lang.values import Map
from checker.lang.world import World
from checker.result.trace import Lane

HIDDEN = ("in_flight", "links", "crashes", "requests", "disk_losses", "waited")
"""Cluster fields that have no card entry, because they are shown as messages or are only counters."""


class Cards:
    """Builds the cards of a state, marking the fields that the last step changed."""

    def __init__(self, model: Model[Any], processes: ProcessView) -> None:
        self.model = model
        self.processes = processes
        self.state_type = processes.state_type
        self.is_cluster = isinstance(model, Cluster)

    def build(self, state: Any, before: Any) -> dict[str, Any]:
        """Return the cards and the shared fields of a state as JSON. `before` is the previous state, or None."""
        services = self._find_services(state)
        service_fields = {path[0] for path in services if path}
        members = self._list_members(state, service_fields)
        cards = {member: self._build_card(member, state) for member in members}
        all_cards = self._add_processes(list(cards.values()), state, before)
        state = self.processes.visible(state)
        before = None if before is None else self.processes.visible(before)
        shared = []
        for name, kind in self.state_type.fields:
            value, old = getattr(state, name), None if before is None else getattr(before, name)
            if self.is_cluster and (name in HIDDEN or (name in ("replies", "operations") and not value)):
                continue
            if () in services or (name in service_fields and _has_only_services(value, (name,), services)):
                continue
            if isinstance(kind, MapType) and self._has_cards(kind.key, members):
                for member, item in entries_of(value):
                    previous = None if old is None else old[member]
                    self._add_entry(cards[member], name, item, previous, has_old=old is not None)
            elif isinstance(kind, SetType) and self._has_cards(kind.item, members):
                for member in value:
                    cards[member]["marks"].append(name.replace("_", " "))
            elif value is not None or not self.is_cluster:
                shared.append(self._build_field(name, value, old, has_old=before is not None))
        all_cards += [self._build_service(lane, path, state, before) for path, lane in services.items()]
        return {"cards": all_cards, "shared": shared}

    def _find_services(self, state: Any) -> dict[Path, Lane]:
        if not self.processes.instances:
            return {}
        return dict(find_service_lanes(self.processes.visible(state), (), ""))

    def _build_service(self, lane: Lane, path: Path, state: Any, before: Any) -> dict[str, Any]:
        """Return the card of a service, with the fields that its clients can see. `state` and `before` are visible states."""
        service, old = _follow(state, path), _follow(before, path)
        cls = python_class(type(service))
        hidden = {*getattr(cls, "__quorate_bookkeeping__", ()), *getattr(cls, "__quorate_internals__", ())}
        fields = [
            self._build_field(name, value, getattr(old, name, None), has_old=old is not None)
            for name, value in _list_children(service).items()
            if name not in hidden and not name.startswith("_")
        ]
        card = {"name": str(lane), "kind": type(service).__name__, "down": False, "marks": [], "hint": []}
        return {**card, "fields": fields, "service": True}

    def _add_processes(self, cards: list[dict[str, Any]], state: Any, before: Any) -> list[dict[str, Any]]:
        """Show where each process is, on the card of its identity if that has the same name, or else on a new one."""
        for instance in self.processes.instances:
            card = next((card for card in cards if card["name"] == instance.name), None)
            if card is None:
                cards.append(
                    card := {**self._build_card(Lane(instance.name), state), "kind": instance.process.name}
                )
            now, old = (self._describe_process(instance, world) for world in (state, before or state))
            card["fields"] += [
                self._build_field(name, value, old.get(name), has_old=True)
                | {"position": isinstance(value, Lane)}
                for name, value in now.items()
            ]
            card["progress"] = self._describe_progress(instance, state)
        return cards

    def _describe_progress(self, instance: ShownProcess, state: Any) -> str:
        """Say in a word or two where a process is."""
        if self.processes.lowering is None:
            status = cast(Any, self.processes).status_of(instance, state)
            if status.failure or status.has_crashed:
                return "failed" if status.failure else "crashed"
            return "running" if status.is_running else "ended" if status.has_started else "not started"
        _, frame = next(iter(self.processes.frames(instance, state)))
        point = self.processes.awaits.get(type(frame))
        if point is None:
            return "failed" if self.processes.failure(frame) else "ended"
        return {"start": "not started", "reply": "awaits a reply"}.get(point.kind, "running")

    def _describe_process(self, instance: ShownProcess, state: Any) -> dict[str, Any]:
        if self.processes.lowering is None:  # the coroutines are run
            own, *others = (
                line.partition(f"{instance.name} ")[2]
                for line in self.processes.whereabouts(state, [instance])
            )
            return {"process": Lane(own)} | {
                f"task {n}": Lane(text) for n, text in enumerate(others, start=1)
            }
        (_, main), *tasks = self.processes.frames(instance, state)
        places = {name: Lane(self.processes.status(frame)) for name, frame in (("process", main), *tasks)}
        return places | dict(self.processes.locals_of(main))

    def _list_members(self, state: Any, service_fields: set[str]) -> list[Any]:
        """Return the sort members that get a card: the model's lanes first, then the keys of its maps."""
        members = dict.fromkeys(self.model.lanes(state))
        for name, kind in self.state_type.fields:
            if isinstance(kind, MapType) and isinstance(kind.key, SortType) and name not in service_fields:
                members.update(dict.fromkeys(getattr(state, name)))
        return list(members)

    @staticmethod
    def _has_cards(kind: Any, members: list[Any]) -> bool:
        return isinstance(kind, SortType) and any(type(member) is kind.cls for member in members)

    def _build_card(self, member: Any, state: Any) -> dict[str, Any]:
        down = isinstance(state, World) and member in state.down
        return {
            "name": show(member),
            "kind": type(member).__name__,
            "node": isinstance(state, World) and member in state.nodes,
            "down": down,
            "marks": [],
            "hint": self._build_hint(member, state),
            "fields": [],
        }

    def _build_hint(self, member: Any, state: Any) -> list[Any]:
        """Return the model's summary of a node, if it defines one."""
        try:
            summary = draw_lane_state(self.model, member, state)
        except Exception:  # if the model's drawing hook fails, show all fields instead
            summary = None
        return [part if isinstance(part, str) else {"row": list(part)} for part in summary or ()]

    def _add_entry(self, card: dict[str, Any], name: str, value: Any, old: Any, *, has_old: bool) -> None:
        """Add a member's map entry to its card. The state of a cluster node is added field by field."""
        if not (self.is_cluster and name == "nodes" and attrs.has(type(value))):
            card["fields"].append(self._build_field(name, value, old, has_old=has_old))
            return
        marks = durability(type(value))
        if hasattr(value, ROLES):
            card["role"] = format_class(type(value))
        for key in attrs.fields_dict(type(value)):
            if key == ROLES:
                continue
            field = self._build_field(key, getattr(value, key), getattr(old, key, None), has_old=has_old)
            card["fields"].append({**field, "volatile": not marks.get(key, True)})

    def _build_field(self, name: str, value: Any, old: Any, *, has_old: bool) -> dict[str, Any]:
        changed = has_old and value != old
        field = {"name": name.replace("_", " "), "value": draw_value(value, self.model), "changed": changed}
        return {**field, "was": show(old)} if changed else field


def _list_children(value: Any) -> dict[str, Any]:
    """Return the fields or items of a value, under the names that they have in the path of a service."""
    if isinstance(value, Map):
        return {show(key): item for key, item in entries_of(value)}
    if isinstance(value, tuple):
        return {show(index): item for index, item in enumerate(value)}
    fields = attrs.fields(type(value)) if attrs.has(type(value)) else ()
    return {field.name: getattr(value, field.name) for field in fields}


def _follow(value: Any, path: Path) -> Any:
    """Return the part of a value at a path; None if it has none."""
    for key in path:
        value = _list_children(value).get(key)
    return value


def _has_only_services(value: Any, path: Path, services: dict[Path, Lane]) -> bool:
    """True if the cards of the services show all of a value."""
    children = _list_children(value).items()
    return path in services or (
        bool(children) and all(_has_only_services(item, (*path, key), services) for key, item in children)
    )
