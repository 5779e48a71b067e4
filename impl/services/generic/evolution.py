"""Lets a spec change while its cluster keeps running, and keeps its data.

Versions must agree on the node classes, on the constants that handlers read, and on each node's role and position. A node
also needs the same type for each message class that both it and a peer have; it drops the others, as a network may. And
it needs the same type and first value for each durable field that both it and its database have, unless an `@on_upgrade`
method takes that field.

The records of a removed field stay, with their facts, until such a method runs. So a field that was renamed by mistake
can still be converted, and one that is added again has its old value.
"""

import ast
from collections.abc import Mapping
from contextlib import suppress
from functools import cache, cached_property
from inspect import Parameter, signature
from typing import Any, Never

from checker.lang import Start, source
from checker.lang.errors import CallError
from checker.lang.hints import durability, members
from checker.lang.node_class import list_upgrades
from checker.lang.node_handlers import fixed_fields, parts_of
from checker.lang.node_runner import Runners
from checker.lang.node_steps import find_original
from checker.lang.plain import build
from checker.library.node_specs import list_rule_constants
from impl.codec import Codec, Malformed, is_any_record, plain_type
from impl.monitoring.logs import Log, null_log
from impl.node import Batch, Changes, Records, Step
from impl.schema import Schema, find_difference, name_constant, name_first_value
from impl.services.generic.types import Types
from impl.storage import archive
from impl.storage.archive import Archive
from impl.storage.disk import SQLiteDisk

SCHEMA, UPGRADES, REMOVED = "schema", "schema upgrades", "schema of removed fields"
"""The keys of the facts, of the names of the methods that must not run again, and of the facts of removed fields."""
CODEC, MESSAGES = Codec({}), "the message type"
Facts = dict[str, str]


class Evolution:
    """Compares one node's version of a spec with those of its database and its peers."""

    def __init__(self, types: Types, me: Any, schema: Schema) -> None:
        self._types, self._me, self._schema = types, me, schema
        self._model, self._booted = find_original(types.protocol), types.protocol.boot(me)
        hints, is_durable = types.fields(types.state_of(me)), durability(type(self._booted))
        self._fields = {name: hint for name, hint in hints.items() if is_durable.get(name)}

    @cached_property
    def _fixed(self) -> Facts:
        """The facts that no version may change."""
        chosen = [name for part in parts_of(type(self._model)) for name in fixed_fields(part.code)]
        keys = {"the state", *map(name_constant, list_rule_constants(self._model))}
        keys |= {name_first_value(name, node) for name in chosen for node in self._types.nodes.values()}
        return {key: value for key, value in self._schema.stored.items() if key in keys}

    def _find_conflict(self, own: Facts, other: Mapping[str, str], here: str, there: str) -> str | None:
        """Describe a fact that both versions have, and in which they must not differ."""
        shared = {key: value for key, value in own.items() if other.get(key, value) != value}
        return find_difference(shared, {key: other[key] for key in shared}, here, there)

    # -- peers --

    def compare_peer(self, facts: Mapping[str, str], here: str, there: str) -> str | None:
        """Return why a peer must be refused, or None."""
        own, theirs = dict(self._fixed), _split_union(facts.get(MESSAGES, "None"))
        options = [] if self._types.message is Never else members(plain_type(self._types.message))
        if not (all(is_any_record(plain_type(each)) for each in options) and MESSAGES in facts):
            return find_difference(facts, self._schema.shared, there, here)
        facts = {**facts, **{f"the message `{tag}`": name for tag, name in theirs.items()}}
        for option in options:
            entries: Facts = {}
            name = ast.unparse(ast.parse(self._types.describe(option, "a message", entries)))
            if (tag := name.partition("[")[0]) in theirs:
                own |= {f"the message `{tag}`": name, **entries}
        return self._find_conflict(own, facts, here, there)

    def translate(self, facts: Mapping[str, str], frame: bytes) -> bytes | None:
        """Return a peer's message as this version encodes it, or None if it lacks that class. Only a union has tags."""
        if facts[MESSAGES] == self._schema.sent[MESSAGES]:
            return frame
        own, theirs = _split_union(self._schema.sent[MESSAGES]), _split_union(facts[MESSAGES])
        instance, data = CODEC.unpack(frame, tuple[str, dict[str, Any]])
        tagged = data if len(theirs) > 1 else dict.fromkeys(theirs, data)
        kept = next((tagged[tag] for tag in own if tag in tagged), None)
        return None if kept is None else CODEC.pack_plain([instance, tagged if len(own) > 1 else kept])

    # -- the database --

    def adopt(self, disk: SQLiteDisk, log: Log = null_log) -> None:
        """Bring a database to this version, in one transaction. Raises CallError, and changes nothing, if it cannot."""
        stored, upgrades = disk.find(SCHEMA), list_upgrades(type(self._booted))
        written, removed = (
            Facts(CODEC.unpack(stored[x], Facts) if x in stored else {}) for x in (SCHEMA, REMOVED)
        )
        done = CODEC.unpack(stored[UPGRADES], list[str]) if UPGRADES in stored else []
        if done and done[-1] not in upgrades and upgrades.keys() <= {*done}:
            raise _refuse(
                f"the spec lacks `{done[-1]}`, so it may be an earlier version",
                "Keep the latest @on_upgrade method in the spec.",
            )
        if written == self._schema.stored and upgrades.keys() <= {*done}:
            return
        pending, changes = (
            [name for name in upgrades if written and name not in done],
            dict[str, bytes | None](),
        )
        records = {key: value for key, value in disk.load().items() if key.startswith(archive.PREFIX)}
        if records or pending:
            if len(pending) > 1:
                raise _refuse(
                    f"it needs both `{pending[0]}` and `{pending[1]}`",
                    "Install the version in between first.",
                )
            if not written or (
                difference := self._find_conflict(self._fixed, written, "in the spec", "in the database")
            ):
                raise _refuse(
                    difference if written else "it has no schema",
                    "Restore the spec, or create a new cluster.",
                )
            kept = self._list_kept(removed | written, upgrades[pending[0]] if pending else {})
            if pending:
                changes = {
                    **dict.fromkeys(records),
                    **self._upgrade(pending[0], records, kept, removed | written),
                }
            removed = (
                {}
                if pending
                else {x: y for x, y in (removed | written).items() if x not in self._schema.stored}
            )
        facts = {
            SCHEMA: self._schema.stored,
            REMOVED: removed,
            UPGRADES: [*dict.fromkeys((*done, *upgrades))],
        }
        disk.write(changes | {key: CODEC.pack_plain(value) for key, value in facts.items()})
        if written:
            log("adopts a new version of the spec", upgrades=pending)

    def _list_kept(self, written: Facts, taken: Mapping[str, Any]) -> set[str]:
        """Return the durable fields whose records mean what they did. Any other must be new, or be `taken`."""
        kept, owner = set(), self._types.describe(self._types.state_of(self._me), "the state", {})
        for name, hint in self._fields.items():
            own, first = dict[str, str](), name_first_value(name, self._types.nodes[self._me])
            own[f"the type of `{owner}.{name}`"] = self._types.describe(hint, name, own)
            own[first] = self._schema.stored[first]
            difference = first in written and self._find_conflict(
                own, written, "in the spec", "in the database"
            )
            if difference and name not in taken:
                raise _refuse(
                    difference, f"Restore the spec, or add an @on_upgrade method with the parameter `{name}`."
                )
            kept |= {name} if first in written and not difference else set()
        return kept

    def _upgrade(self, method: str, records: Records, kept: set[str], written: Facts) -> Changes:
        """Return all records of the state that a method builds."""
        types, me, cls = self._types, self._me, type(self._booted)
        try:
            values = {
                name: archive.read_field(types.codec, records, name, self._fields[name]) for name in kept
            }
            state = build(cls, vars(self._booted) | {x: y for x, y in values.items() if y is not ...})
            old = {
                x: self._read_old(method, x, hint, records, written)
                for x, hint in list_upgrades(cls)[method].items()
            }
            runner = Runners(self._model).find(me, cls)
            used = runner.watch(self._fields)
            state, effects = runner.upgrade(state, method, old)
            changes = Archive(types.protocol, me, types.codec).changes(
                Batch([Step("", Start(), None, state, state, ())])
            )
            read = Archive(types.protocol, me, types.codec).states(
                {x: y for x, y in changes.items() if y is not None}
            )
        except Exception as error:
            raise self._blame(method, f"fails with {type(error).__name__}: {error}") from error
        if effects:
            raise self._blame(method, "sends, replies or sets a timer")
        for name in self._fields:
            if getattr(read.get("", self._booted), name) != getattr(state, name):
                raise self._blame(method, f"gives `{name}` a value of the wrong type")
            if name in old and name not in kept | used:
                raise self._blame(method, f"does not assign `self.{name}`, which would lose its data")
        if old and not used:
            raise self._blame(method, "assigns no durable field")
        return changes

    def _blame(self, method: str, what: str) -> CallError:
        return CallError(
            "cluster/cannot-upgrade",
            f"the @on_upgrade method `{method}` {what}",
            instead="Correct it. Its parameters have the old types, and it only assigns new fields. No data has changed.",
            at=source.at_function(getattr(type(self._booted), method)),
        )

    def _read_old(self, method: str, name: str, hint: Any, records: Records, written: Facts) -> Any:
        """Return the value of an old field. Without a record it has its first value, of which the facts have 40 characters."""
        if (first := written.get(name_first_value(name, self._types.nodes[self._me]))) is None:
            raise LookupError(f"the database has no durable field `{name}`")
        try:
            if (value := archive.read_field(self._types.codec, records, name, hint)) is not ...:
                return value
        except Malformed as error:
            raise TypeError(f"the old `{name}` does not have the type of that parameter ({error})") from error
        with suppress(SyntaxError):
            return self._types.codec.value(ast.literal_eval(first), hint)
        if (default := signature(getattr(self._booted, method)).parameters[name].default) is Parameter.empty:
            raise LookupError(
                f"`{name}` still has its first value; write that as the default of the parameter"
            )
        return default


@cache
def _split_union(text: str) -> dict[str, str]:
    """Map the tag of each member of a union to its name, which may have type arguments."""
    node = ast.parse(text, mode="eval").body
    if isinstance(node, ast.BinOp):
        return _split_union(ast.unparse(node.left)) | _split_union(ast.unparse(node.right))
    return {} if text == "None" else {text.partition("[")[0]: ast.unparse(node)}


def _refuse(why: str | None, instead: str) -> CallError:
    what = f"the database was written with other types or constants: {why}"
    return CallError("cluster/cannot-upgrade", what, instead=f"{instead} No data has changed.")
