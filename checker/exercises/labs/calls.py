"""The calls of clients to a string with `append` and `get`, and whether their results are linearizable.

Both operations return the whole string, and each client appends a letter of its own. So a result spells out the order of
all appends before it, and linearizability comes down to a few comparisons, each with its own reason.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from checker.exercises.labs.system import Violation
from checker.implementations.labels import format_data

OPERATIONS = ("append", "get")
LETTERS = "abcdefghijklmnopqrstuvwxyz"


class Call(NamedTuple):
    """A client's latest call. `floor` is the length of the longest result before it began."""

    id: int = 0
    operation: str = ""
    letter: str = ""
    floor: int = 0
    answered: bool = True

    @property
    def value(self) -> str | None:
        """The argument."""
        return self.letter if self.operation == "append" else None

    def __str__(self) -> str:
        return f'append("{self.letter}")' if self.operation == "append" else "get()"


class Calls(NamedTuple):
    """Each client's latest call, the letters of all appends so far in sorted order, and the longest result."""

    latest: tuple[Call, ...]
    appended: str = ""
    longest: str = ""

    def replace_call(self, client: int, call: Call) -> Calls:
        """Return the calls with another latest call of a client."""
        return self._replace(latest=(*self.latest[:client], call, *self.latest[client + 1 :]))

    def invoke(self, client: int, operation: str) -> Calls:
        """Begin a client's next call."""
        last = self.latest[client]
        call = Call(last.id + 1, operation, last.letter, len(self.longest), answered=False)
        appended = "".join(sorted(self.appended + (call.value or "")))
        return self.replace_call(client, call)._replace(appended=appended)

    def complete(self, client: int, name: str, result: Any) -> Calls:
        """Record a result of a client's latest call. Raises `Violation` if no linearization explains it."""
        call = self.latest[client]
        if fault := self._find_fault(call, result):
            shown = f'"{result}"' if isinstance(result, str) and result.isalpha() else format_data(result)
            raise Violation(fault[0], f"{call} of {name} returns {shown:.60}, but {fault[1]}.")
        longest = max(self.longest, result, key=len)
        return self.replace_call(client, call._replace(answered=True))._replace(longest=longest)

    def _find_fault(self, call: Call, result: Any) -> tuple[str, str] | None:
        if not isinstance(result, str) or not set(result) <= set(self.appended):
            return "linearizable", "the result must be a string of the letters that clients have appended"
        for letter in sorted(set(result)):
            if result.count(letter) > (count := self.appended.count(letter)):
                times = "once" if count == 1 else f"{count} times"
                return (
                    "at_most_once",
                    f'append("{letter}") was called only {times}: a call was executed again',
                )
        if not result.startswith(earlier := self.longest[: call.floor]):
            return "linearizable", f'"{earlier}" was returned before this call began: an append is missing'
        if not (result.startswith(self.longest) or self.longest.startswith(result)):
            return "linearizable", f'"{self.longest}" was returned too, and neither is a prefix of the other'
        if call.operation == "append":
            if result.count(call.letter) < self.appended.count(call.letter):
                return (
                    "linearizable",
                    "that lacks the letter of this call: the result belongs to another call",
                )
            if not result.endswith(call.letter):
                return "linearizable", "an append must return the string as it was right after that append"
        return None


def begin_calls(clients: int) -> Calls:
    """Return the history of clients that have made no call."""
    return Calls(tuple(Call(letter=letter) for letter in LETTERS[:clients]))
