"""EDN, as Jepsen writes it: a strict reader that knows where each form stands, and takes one after the other.

What the forms are as values is the business of `checker.history.edn_values`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from checker.files.limits import MAX_DEPTH, TOO_DEEP
from checker.history.edn_values import NAMED, BadEdn, Verbatim, character, collection, string, tagged, word

TOKEN = re.compile(
    r"""[\s,]*+(?:;[^\n]*+[\s,]*+)*+  # blanks and comments; nothing of them is given back
    (?:([^\s,()\[\]{}";\\\#^][^\s,()\[\]{}";\\]*)  # a keyword, symbol or number
    |([\[({]|\#\{)
    |([\])}])
    |("[^"\\]*+(?:\\.[^"\\]*+)*+")
    |(\#_|\#?\^)
    |(\\(?:[^\W_]+|[^\s]))
    |(\#\#[A-Za-z-]+|\#'[^\s,()\[\]{}";\\]+|\#"[^"\\]*+(?:\\.[^"\\]*+)*+")
    |(\#:{0,2}[^\W\d][^\s,()\[\]{}";\\\#]*)
    |(\Z)
    |(.))""",
    re.VERBOSE | re.DOTALL,
)
WORD, OPEN, CLOSE, STRING, MARK, CHARACTER, SPECIAL, TAG, END, WRONG = range(1, 11)
"""The groups of `TOKEN`."""

CLOSING = {"[": "]", "(": ")", "{": "}", "#{": "}"}


def forms(text: str, within: str | None = None) -> Iterator[tuple[Any, int]]:
    """The forms of a text, each with the place where it begins; those of one outer vector or list one by one.

    With `within`, those of the vector that an outer map has under this keyword.  No more is read than is asked for.
    """
    first = TOKEN.match(text)
    if within is not None:
        yield from _Reader(text).within(within)
    elif first and first[OPEN] in ("[", "("):
        reader = _Reader(text, first.end())
        yield from reader.until(CLOSING[first[OPEN]])
        if (more := next(reader.tokens)).lastindex != END:
            raise BadEdn("there is more after the end of the history", more.start(more.lastindex or 0))
    else:
        yield from _Reader(text).until("")


class _Reader:
    """Goes through the tokens of a text; its methods have the token that they begin with, or take the next one."""

    def __init__(self, text: str, start: int = 0) -> None:
        self.tokens = TOKEN.finditer(text, start)
        self._depth = 0
        self._known = dict(NAMED)

    def until(self, closing: str) -> Iterator[tuple[Any, int]]:
        """All forms before a bracket, or before the end of the text, each with its place."""
        for token in self.tokens:
            kind = token.lastindex or END
            if kind in (CLOSE, END):
                _closed(token, closing)
                return
            for value in self._form(token):
                yield value, token.start(kind)

    def within(self, keyword: str) -> Iterator[tuple[Any, int]]:
        """The forms of the vector under a keyword of the first map; the text has been read once, so it is EDN."""
        next(token for token in self.tokens if token[OPEN] == "{")
        for token in self.tokens:
            for key in self._form(token):
                value = next(self.tokens)
                if key == keyword and value[OPEN] in ("[", "("):
                    yield from self.until(CLOSING[value[OPEN]])
                    return
                while not self._form(value):
                    value = next(self.tokens)

    def _form(self, token: re.Match[str]) -> tuple[Any, ...]:
        """The form that begins with a token; none where it is to be left out."""
        kind = token.lastindex or END
        text, at = token[kind], token.start(kind)
        if kind == WORD:
            return (word(text, at),)
        if kind == OPEN:
            items = self._items(text, at)
            return (items if text in "[(" else collection(text, items, at),)
        if kind == MARK:
            self._one(at)
            return () if text == "#_" else (self._one(at),)
        if kind == TAG:
            return (tagged(text, self._one(at), at),)
        return (_atom(kind, text, at),)

    def _one(self, at: int) -> Any:
        """Exactly one form, which a mark at some place asks for."""
        self._deeper(at)
        while not (found := self._form(next(self.tokens))):
            pass
        self._depth -= 1
        return found[0]

    def _items(self, bracket: str, at: int) -> list[Any]:
        """What stands between brackets."""
        self._deeper(at)
        known = self._known
        items: list[Any] = []
        for token in self.tokens:
            kind = token.lastindex
            if kind == WORD:  # most tokens are: this is `_form` without a call
                text = token[WORD]
                if text in known:
                    items.append(known[text])
                else:
                    items.append(word(text, token.start(WORD)))
                    if text[0] == ":" or len(text) < 4:
                        known[text] = items[-1]
            elif kind in (CLOSE, END):
                _closed(token, CLOSING[bracket])
                break
            else:
                items += self._form(token)
        self._depth -= 1
        return items

    def _deeper(self, at: int) -> None:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise BadEdn(TOO_DEEP, at)


def _closed(token: re.Match[str], closing: str) -> None:
    """See that a text goes on, and ends, with the right bracket; none is right for all of it."""
    found = token[CLOSE] or ""
    if found == closing:
        return
    at = token.start(token.lastindex or END)
    if not found:
        raise BadEdn("the text ends in the middle of a form", at)
    raise BadEdn(f"`{found}` where `{closing}` was to come" if closing else f"`{found}` closes nothing", at)


def _atom(kind: int, text: str, at: int) -> Any:
    """A string, a character, or one of the forms that only programs print; anything else is a mistake."""
    if kind == STRING:
        return string(text, at) if "\\" in text else text[1:-1]
    if kind == CHARACTER:
        return character(text, at)
    if kind == SPECIAL:
        return Verbatim(text)
    if kind == CLOSE:
        raise BadEdn(f"`{text}` closes nothing", at)
    if kind == END:
        raise BadEdn("the text ends in the middle of a form", at)
    raise BadEdn("a text begins here, and has no end" if text == '"' else f"`{text}` has no meaning here", at)
