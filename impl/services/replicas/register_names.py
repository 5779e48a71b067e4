"""The names of registers as names of instances, which may only have letters that frames allow.

A name with only such letters is its own instance.  Any other name is written in base64 after `::`, and so is a name
that looks like one of these.  So two names never share a register.
"""

from __future__ import annotations

from base64 import urlsafe_b64decode, urlsafe_b64encode

from impl.network.messages import INSTANCE

MARK = "::"
LIMIT = "names of registers have at most 200 letters and digits of ASCII, or 148 bytes if there is anything else in them"


def instance_of(name: str) -> str:
    """The instance of a register.

    Raises:
        ValueError: if the name is too long.
    """
    plain = INSTANCE.fullmatch(name) is not None and _written(name) is None
    instance = name if plain else _marked(name)
    if not INSTANCE.fullmatch(instance):
        raise ValueError(LIMIT)
    return instance


def name_of(instance: str) -> str:
    """The name of the register of an instance."""
    name = _written(instance)
    return instance if name is None else name


def _marked(name: str) -> str:
    return MARK + urlsafe_b64encode(name.encode()).decode().rstrip("=")


def _written(instance: str) -> str | None:
    """The name that an instance encodes; None if the instance is the name itself."""
    if not instance.startswith(MARK):
        return None
    letters = instance.removeprefix(MARK)
    try:
        name = urlsafe_b64decode(letters + "=" * (-len(letters) % 4)).decode()
    except ValueError:
        return None
    needed = not INSTANCE.fullmatch(name) or name.startswith(MARK)
    return name if needed and _marked(name) == instance else None
