"""Values and conditions in JSON: a value is a text under `value`, or any bytes under `base64`."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any

from impl.services.store.operations import Condition


def value_in_json(value: bytes) -> dict[str, str]:
    """A value as fields of an object."""
    try:
        return {"value": value.decode()}
    except UnicodeDecodeError:
        return {"base64": b64encode(value).decode()}


def value_from_json(fields: Mapping[str, Any]) -> bytes | None:
    """The value in the fields of an object; None if there is none.

    Raises:
        ValueError: if it is written in another way; the text says in which.
    """
    if "value" in fields and "base64" in fields:
        raise ValueError("has a `value` and a `base64`, which are two ways to write a value")
    if "value" in fields:
        if not isinstance(fields["value"], str):
            raise ValueError("has a `value` that is no text")
        return fields["value"].encode()
    if "base64" not in fields:
        return None
    try:
        return b64decode(fields["base64"], validate=True)
    except (ValueError, TypeError) as error:
        raise ValueError(f"has a `base64` that is none: {error}") from error


def condition_in_json(condition: Condition) -> dict[str, Any]:
    """A condition of a transaction."""
    if condition.revision is None and condition.value is None:
        return {"key": condition.key, "exists": True}
    revision = {} if condition.revision is None else {"revision": condition.revision}
    value = {} if condition.value is None else value_in_json(condition.value)
    return {"key": condition.key, **revision, **value}
