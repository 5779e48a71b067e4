"""Maps the tokens, strings and collections of EDN to Python values; a value that JSON lacks keeps its text.

Keywords, symbols and characters become texts (`:read` keeps its colon), vectors and lists become lists, sets frozensets.
What JSON has no value for (`1/3`, `##NaN`, `#inst "2024-01-01"`) is kept as `Verbatim`, so that it can still be compared.
Of Clojure's records, `#jepsen.history.Op{...}`, the map is what counts.

The rule it keeps: values that differ in EDN differ here, so none is rounded to another one.  It does not know how a text is cut
into words.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from typing import Any

from checker.files.decimals import ExactFloat, parse_decimal
from checker.files.limits import MAX_DIGITS, TOO_MANY_DIGITS, OverLimit, is_too_large

MAX_NAMESPACE = 200
"""Characters in the namespace of a map, which is copied into each key."""

INTEGER = re.compile(r"[+-]?(0|[1-9]\d*)N?", re.ASCII)
REAL = re.compile(r"[+-]?(0|[1-9]\d*)(\.\d*)?([eE][+-]?\d+)?M?", re.ASCII)
OTHER_BASE = re.compile(r"([+-]?)(?:0[xX]([0-9a-fA-F]+)|([2-9]|[12]\d|3[0-6])[rR]([0-9a-zA-Z]+))N?", re.ASCII)
KEYWORD = re.compile(r""":[^\s,()\[\]{}";\\:/][^\s,()\[\]{}";\\]*""")
RATIO = re.compile(r"[+-]?\d+/\d+", re.ASCII)
ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|[0-3]?[0-7]{1,2}|.)", re.DOTALL)
ESCAPES = {"t": "\t", "r": "\r", "n": "\n", "\\": "\\", '"': '"', "b": "\b", "f": "\f"}
NAMED = {"nil": None, "true": True, "false": False}
LETTERS = {"newline": "\n", "return": "\r", "space": " ", "tab": "\t", "backspace": "\b", "formfeed": "\f"}
RECORD = re.compile(r"#[^\W\d][\w-]*+(?:\.[\w-]++)++")
QUOTES = ("'", "`", "~", "@")


class BadEdn(ValueError):
    """A text that is no EDN; `at` is the place of the first letter that is wrong."""

    def __init__(self, what: str, at: int) -> None:
        super().__init__(what)
        self.at = at


class Verbatim(str):
    """The text of a value that JSON has not; it equals no text that was a text in the file."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Verbatim) and str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__


class Table(dict[Any, Any]):
    """A map as a member of a set; nothing changes it."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def word(text: str, at: int) -> Any:
    """A keyword, a number or a symbol."""
    if text in NAMED:
        return NAMED[text]
    first = text[0]
    if first == ":":
        if KEYWORD.fullmatch(text):
            return text
        raise BadEdn(f"`{text}` is no keyword", at)
    if first.isdecimal() or (first in "+-." and text[1:2].isdecimal()):
        return _number(text, at)
    if first in QUOTES:
        raise BadEdn(f"`{first}` has no meaning in EDN", at)
    return text


def _number(text: str, at: int) -> Any:
    """An integer, a decimal, or the text of a ratio."""
    if INTEGER.fullmatch(text):
        if len(text.strip("+-N")) > MAX_DIGITS:
            raise BadEdn(TOO_MANY_DIGITS, at)
        return int(text.rstrip("N"))
    if REAL.fullmatch(text):
        try:
            return parse_decimal(text.rstrip("M"))
        except OverLimit as error:
            raise BadEdn(str(error), at) from None
    if RATIO.fullmatch(text):
        return Verbatim(text)
    if other := OTHER_BASE.fullmatch(text):
        sign, sixteen, radix, digits = other.groups()
        base, digits = (16, sixteen) if sixteen else (int(radix), digits)
        if all(int(digit, 36) < base for digit in set(digits)):
            if len(digits) > MAX_DIGITS or is_too_large(number := int(sign + digits, base)):
                raise BadEdn(TOO_MANY_DIGITS, at)
            return number
    raise BadEdn(f"`{text}` is no number", at)


def string(text: str, at: int) -> str:
    """What stands between quotes, which are part of the text."""

    def unescape(found: re.Match[str]) -> str:
        letter = found[1]
        if letter[0] == "u" and len(letter) == 5:
            return chr(int(letter[1:], 16))
        if letter[0] in "01234567":
            return chr(int(letter, 8))
        if letter not in ESCAPES:
            raise BadEdn(f"`\\{letter}` has no meaning in a string", at + found.start() + 1)
        return ESCAPES[letter]

    return _join_surrogates(ESCAPE.sub(unescape, text[1:-1]))


def character(text: str, at: int) -> str:
    """A letter by itself, or by its name or number."""
    name = text[1:]
    if len(name) == 1:
        return name
    if name in LETTERS:
        return LETTERS[name]
    if re.fullmatch(r"u[0-9a-fA-F]{4}", name):
        return chr(int(name[1:], 16))
    if re.fullmatch(r"o[0-3]?[0-7]{1,2}", name):
        return chr(int(name[1:], 8))
    raise BadEdn(f"`{text}` is no character", at)


def _join_surrogates(text: str) -> str:
    """Combine each surrogate pair into one character.  A lone surrogate stays, so that different strings remain different."""
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "surrogatepass")


def tagged(tag: str, value: Any, at: int) -> Any:
    """A record as its map; names with the namespace of their map; anything else as a text."""
    if tag.startswith("#:"):
        if not isinstance(value, dict):
            raise BadEdn(f"`{tag}` is for the names in a map", at)
        if len(tag) > MAX_NAMESPACE:
            raise BadEdn(f"a namespace has more than {MAX_NAMESPACE} characters", at)
        return {_qualified(name, tag.lstrip("#:")): item for name, item in value.items()}
    if isinstance(value, dict) and RECORD.fullmatch(tag):
        return value
    return Verbatim(f"{tag} {written(value)}")


def _qualified(name: Any, namespace: str) -> Any:
    """A keyword in the namespace of its map; `_` stands for none."""
    if not isinstance(name, str) or not name.startswith(":"):
        return name
    if name.startswith(":_/"):
        return f":{name[3:]}"
    return name if "/" in name else f":{namespace}/{name[1:]}"


def collection(bracket: str, items: list[Any], at: int) -> Any:
    """A set or a map; where Python takes two of its members for one (`1` and `true`), its text."""
    if bracket == "#{":
        members = frozenset(map(_fixed, items))
        if len(members) == len(items):
            return members
        _told_apart(items, "a set with the same member twice", at)
        return Verbatim(f"#{{{' '.join(sorted(map(written, items)))}}}")
    if len(items) % 2:
        raise BadEdn("a map with a key that has no value", at)
    names = items[::2]
    table = {
        Verbatim(written(name)) if isinstance(name, list | dict | frozenset) else name: value
        for name, value in zip(names, items[1::2], strict=True)
    }
    if len(table) == len(names):
        return table
    _told_apart(names, "a map with the same key twice", at)
    return Verbatim(_map(zip(names, items[1::2], strict=True)))


def _told_apart(items: list[Any], wrong: str, at: int) -> None:
    """See that no two of these are written the same."""
    if len(set(map(written, items))) < len(items):
        raise BadEdn(wrong, at)


def _fixed(value: Any) -> Any:
    """A value that can be a member of a set."""
    if isinstance(value, list):
        return tuple(map(_fixed, value))
    if isinstance(value, dict):
        return Table({name: _fixed(item) for name, item in value.items()})
    return value


def written(value: Any) -> str:
    """A value as EDN writes it; the same text for equal values."""
    if isinstance(value, list | tuple):
        return f"[{' '.join(map(written, value))}]"
    if isinstance(value, dict):
        return _map(value.items())
    if isinstance(value, frozenset):
        return f"#{{{' '.join(sorted(map(written, value)))}}}"
    if value is None:
        return "nil"
    if isinstance(value, Verbatim | ExactFloat) or (isinstance(value, str) and KEYWORD.fullmatch(value)):
        return str(value)
    return json.dumps(value, ensure_ascii=False)


def _map(pairs: Iterable[tuple[Any, Any]]) -> str:
    return f"{{{', '.join(sorted(f'{written(name)} {written(value)}' for name, value in pairs))}}}"
