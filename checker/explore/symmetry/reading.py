"""What the code of a function takes from outside itself: globals, closures, attributes, and where.

Read from code objects, so that lambdas and functions without a source file are read too.  The places of
instructions in the source (PEP 657) tell what a name is used for: `self.every(Node)` and `isinstance(x, Node)`
ask for a class and make nothing with it.  Where Python keeps no places, every use counts as any use.

Nothing here knows what a name stands for.
"""

from __future__ import annotations

import dis
import linecache
from collections.abc import Iterator, Sequence
from functools import lru_cache
from types import CodeType
from typing import Literal

from attrs import field, frozen

Root = Literal["global", "free", "module"]

Span = tuple[tuple[int, int], tuple[int, int]]
"""From which line and column up to which."""

ASKS_OF_A_CLASS = {"every", "isinstance", "issubclass", "cast"}
"""Functions that take a class and make no value of it by its number."""

_ROOTS: dict[str, Root] = {
    "LOAD_GLOBAL": "global",
    "LOAD_NAME": "global",
    "LOAD_FROM_DICT_OR_GLOBALS": "global",
    "LOAD_DEREF": "free",
    "LOAD_CLASSDEREF": "free",
    "LOAD_FROM_DICT_OR_DEREF": "free",
    "IMPORT_NAME": "module",
}
_ATTRIBUTES = {"LOAD_ATTR", "LOAD_METHOD", "LOAD_SUPER_ATTR"}
_FORMATS = {"FORMAT_VALUE", "FORMAT_SIMPLE", "FORMAT_WITH_SPEC"}
_SUBSCRIPTS = {"BINARY_SUBSCR", "BINARY_OP"}


@frozen(eq=False)
class Use:
    """A name from outside, and the attributes that are read of it there and then.

    `code` and `place` are the instruction that gives the last of them.
    """

    root: Root
    name: str
    path: tuple[str, ...]
    line: int
    code: CodeType = field(repr=False)
    place: int

    @property
    def asks(self) -> bool:
        """Whether a class is only asked about here: it is an argument of `every`, or inside one."""
        steps, place = instructions(self.code), self.place
        own = span(steps[place])
        while (around := user(steps, place)) is not None:
            if is_call(steps[around]):
                function = callee(steps, around)
                return function is not None and span(function) != own and function.argval in ASKS_OF_A_CLASS
            if steps[around].opname not in {*_SUBSCRIPTS, "BUILD_TUPLE"}:
                return False
            place = around
        return False

    @property
    def made(self) -> bool:
        """Whether what a call of it gives is called again, as in `type(x)(1)`."""
        steps = instructions(self.code)[self.place :]
        own = span(steps[0])
        return own is None or sum(is_call(s) and (span(s) or own)[0] == own[0] for s in steps) > 1

    @property
    def text(self) -> str:
        """The call of it, as it stands in the source; empty where that cannot be said on one line."""
        steps = instructions(self.code)
        own, around = span(steps[self.place]), user(steps, self.place)
        whole = None if around is None else span(steps[around])
        if own is None or whole is None or own[0] != whole[0] or whole[0][0] != whole[1][0]:
            return ""
        line = linecache.getline(self.code.co_filename, whole[0][0]).encode()
        return line[whole[0][1] : whole[1][1]].decode(errors="replace")


@frozen
class Reading:
    """What a code object, and those inside it, take from outside.

    `attributes` are those of values that are not known here, with the line of the first; `texts` are the
    lines where a value becomes text, unless that is for an error; `strings` are its constants.
    """

    uses: tuple[Use, ...]
    attributes: tuple[tuple[str, int], ...]
    texts: tuple[int, ...]
    strings: tuple[str, ...]


@lru_cache(maxsize=10_000)
def reading(code: CodeType) -> Reading:
    """Read a code object."""
    uses: list[Use] = []
    attributes: dict[str, int] = {}
    texts: list[int] = []
    strings: list[str] = []
    for each in (code, *nested(code)):
        steps = instructions(each)
        module = ""
        known = set(each.co_cellvars) | _made_outside(code, each)
        after = 0
        for place, step in enumerate(steps):
            line = line_of(step, each)
            if step.opname in _ROOTS and not (_ROOTS[step.opname] == "free" and step.argval in known):
                after = _end_of_path(steps, place)
                path = tuple(str(one.argval) for one in steps[place + 1 : after])
                root, name = _ROOTS[step.opname], str(step.argval)
                module = name if root == "module" else module
                uses.append(Use(root, name, path, line, each, after - 1))
            elif step.opname == "IMPORT_FROM" and place >= after:
                uses.append(Use("module", module, (str(step.argval),), line, each, place))
            elif step.opname in _ATTRIBUTES and place >= after:
                attributes.setdefault(str(step.argval), line)
            elif (step.opname in _FORMATS or _fills_in(steps, place)) and not _raises(steps, place):
                texts.append(line)
            elif step.opcode in dis.hasconst and isinstance(step.argval, str):
                strings.append(step.argval)
    return Reading(tuple(uses), tuple(attributes.items()), tuple(texts), tuple(strings))


def nested(code: CodeType) -> Iterator[CodeType]:
    """The code objects inside another: lambdas, functions and comprehensions."""
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from nested(constant)


@lru_cache(maxsize=64)
def instructions(code: CodeType) -> Sequence[dis.Instruction]:
    """The instructions that compute something."""
    idle = {"CACHE", "EXTENDED_ARG", "NOP", "PRECALL", "PUSH_NULL", "RESUME"}
    return tuple([one for one in dis.get_instructions(code) if one.opname not in idle])


def line_of(step: dis.Instruction, code: CodeType) -> int:
    """The line of an instruction, or of its function."""
    places = step.positions
    return code.co_firstlineno if places is None or places.lineno is None else places.lineno


def span(step: dis.Instruction) -> Span | None:
    """What an instruction was made from."""
    places = step.positions
    if places is None or None in (places.lineno, places.end_lineno, places.col_offset, places.end_col_offset):
        return None
    return (places.lineno or 0, places.col_offset or 0), (places.end_lineno or 0, places.end_col_offset or 0)


def is_call(step: dis.Instruction) -> bool:
    """Whether an instruction calls something."""
    return step.opname.startswith("CALL") and "INTRINSIC" not in step.opname


def callee(steps: Sequence[dis.Instruction], call: int) -> dis.Instruction | None:
    """What gives the function that a call calls; None where no place tells."""
    whole = span(steps[call])
    if whole is None:
        return None
    found: dis.Instruction | None = None
    for step in steps[:call]:
        own = span(step)
        if own is not None and own[0] == whole[0] and own[1] < whole[1]:
            found = step if found is None or own[1] >= (span(found) or own)[1] else found
    return found


def user(steps: Sequence[dis.Instruction], place: int) -> int | None:
    """The next instruction whose expression holds that of another one."""
    own = span(steps[place])
    if own is None:
        return None
    for later in range(place + 1, len(steps)):
        around = span(steps[later])
        if around is not None and around != own and around[0] <= own[0] and own[1] <= around[1]:
            return later
    return None


def _made_outside(outer: CodeType, inner: CodeType) -> set[str]:
    """The free names of an inner code object that the outer one gives a value."""
    if inner is outer:
        return set()
    return set(inner.co_freevars) - set(outer.co_freevars)


def _end_of_path(steps: Sequence[dis.Instruction], place: int) -> int:
    """Where the attributes end that are read of a name."""
    after = place + 1
    while after < len(steps) and steps[after].opname in {"LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"}:
        after += 1
    return after


def _fills_in(steps: Sequence[dis.Instruction], place: int) -> bool:
    """Whether an instruction is `"..." % values`; the texts that pytest makes of assertions do not count."""
    if steps[place].opname != "BINARY_OP" or steps[place].argrepr != "%":
        return False
    texts = [step.argval for step in steps[:place] if isinstance(step.argval, str)]
    return any("%" in text and "%(py" not in text for text in texts if " " in text or len(text) > 1)


def _raises(steps: Sequence[dis.Instruction], place: int) -> bool:
    """Whether what is made here ends in an error that is raised."""
    for step in steps[place:]:
        if step.opname == "RAISE_VARARGS":
            return True
        if step.opname.startswith(("RETURN", "STORE", "POP", "JUMP", "YIELD")):
            return False
    return False
