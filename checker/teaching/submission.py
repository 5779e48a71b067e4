"""The grader's side of a student's program: calls its methods, and remembers the answers.

Invariant: a query is answered once and then read from the table, so the search sees a pure function whatever the program does.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from io import StringIO
from pathlib import Path
from typing import Any

from checker.files.strict_json import DECODER
from checker.lang.errors import CallError
from checker.lang.model import Model
from checker.library.discovery import is_path
from checker.teaching.environment import timeout_error
from checker.teaching.exercise import Exercise, malformed_error
from checker.teaching.host import MAX_MESSAGE, Host
from checker.teaching.limits import Limits, start_limited
from checker.teaching.programs import Program

MAX_REPLY_BYTES = 1 << 20

Transport = Callable[[str], str]
"""Sends a request, and returns the reply. Both are JSON text."""


class SubmissionFailure(BaseException):
    """The program gave no usable answer. `text` is a predicate about it. A `breach` of the rules voids every check.

    Not an Exception: it passes through the spec's code and the engine, which must not take it for their own.
    """

    def __init__(self, text: str, *, breach: bool = False) -> None:
        super().__init__(text)
        self.text, self.breach = text, breach


class _OutOfTime(BaseException):
    """The program has not replied in time. Like `SubmissionFailure`, it passes through the engine."""


class Submission:
    """A loaded program. `answers` has the replies since the last `reload`, in the order of the queries."""

    def __init__(self, exercise: Exercise, program: Program, transport: Transport, limits: Limits) -> None:
        self._exercise, self._program, self._transport, self._limits = exercise, program, transport, limits
        self.answers: dict[str, str] = {}

    def reload(self) -> None:
        """Run the program's modules afresh. Raises CallError if they do not have the form of an answer."""
        program = self._program
        self.answers = {}
        request = {"sources": dict(program.sources), "main": program.main, "name": program.name}
        reply = _parse_reply(self._transport(json.dumps(request)))
        text = str(reply.get("text"))[: 2 * MAX_MESSAGE]
        exercise_name = Path(self._exercise.name).name  # the lecturer's folder means nothing to a student
        start = f"Start from the file that `quorate exercise {exercise_name} --start FILE` writes."
        methods = " and ".join(f"`{name}`" for name in self._exercise.methods)
        match reply.get("error"):
            case "other-class":
                raise CallError("exercise/other-class", text, instead=start)
            case "no-method":
                raise CallError("exercise/no-method", text, instead=start)
            case "other-method":
                raise CallError(
                    "exercise/other-method",
                    text,
                    why="The grader takes every other method and constant from the exercise's spec.",
                    instead=f"Override only {methods}. Helpers with new names are allowed.",
                )
            case "raised":
                raise CallError("exercise/does-not-load", f"the answer does not load: {text}", instead=start)
        self._require_value(reply, "the answer")

    def ask(self, query: str) -> str:
        """Return the reply to a query, from the table if possible."""
        if query not in self.answers:
            self.answers[query] = self._transport(query)
        return self.answers[query]

    def call(self, method: str, query: str) -> dict[str, Any]:
        """Return the parsed reply to a query; raise SubmissionFailure unless it has a value."""
        return self._require_value(_parse_reply(self.ask(query)), f"`{method}`")

    def audit(self) -> None:
        """Ask every query again, in reverse order, and then again after a reload. Raises SubmissionFailure if a reply differs."""
        answers = self.answers
        for _ in range(2):
            for query in reversed(answers):
                if self._transport(query) != answers[query]:
                    raise SubmissionFailure(
                        f"`{json.loads(query)['method']}` gives different results for the same arguments; it must "
                        "not keep state between calls, or depend on chance or time",
                        breach=True,
                    )
            self.reload()

    def _require_value(self, reply: dict[str, Any], subject: str) -> dict[str, Any]:
        text = str(reply.get("text"))[: 2 * MAX_MESSAGE]
        match reply.get("error"):
            case None if "value" in reply:
                return reply
            case "forbidden":
                raise SubmissionFailure(f"{subject} {text}", breach=True)
            case "memory":
                raise SubmissionFailure(f"{subject} needs more than {self._limits.memory_mib} MiB of memory")
            case "value":
                raise SubmissionFailure(f"{subject} returns a wrong type: {text}")
            case "raised":
                raise SubmissionFailure(f"{subject} raises {text}")
        raise _interference()


def _interference() -> SubmissionFailure:
    return SubmissionFailure("the answer writes to the grader's own channel", breach=True)


def _parse_reply(text: str) -> dict[str, Any]:
    try:
        reply = DECODER.decode(text)
    except ValueError:
        raise _interference() from None
    if not isinstance(reply, dict):
        raise _interference()
    return reply


@contextmanager
def connect_in_process(exercise: Exercise, spec: type[Model[Any]], role: str) -> Iterator[Transport]:
    """Run programs in this process, without limits. This is for self-study where there are no processes."""
    host = Host(spec, exercise.methods, exercise.start, role)

    def send(request: str) -> str:
        with redirect_stdout(StringIO()):
            return json.dumps(host.answer(json.loads(request)))

    yield send


@contextmanager
def connect_to_child(exercise: Exercise, limits: Limits, role: str) -> Iterator[Transport]:
    """Run programs in a new process with limits. Once it has failed, every request fails for the same reason."""
    from checker.installation.processes import module_command
    from checker.tools.test.child_process import ChildFailure, Exited, Silent

    failures: list[SubmissionFailure] = []

    def send(request: str) -> str:
        if not failures:
            try:
                reply = child.exchange(request.encode() + b"\n", limits.reply_s)
                if len(reply) <= MAX_REPLY_BYTES:
                    return reply.decode(errors="replace")
                failures.append(
                    SubmissionFailure(f"the answer returns more than {MAX_REPLY_BYTES >> 20} MiB")
                )
            except Silent:
                raise _OutOfTime from None
            except Exited:
                failures.append(
                    SubmissionFailure("the answer ends its process instead of returning a result")
                )
            except ChildFailure:
                failures.append(_interference())
        raise failures[0]

    setup = {
        "spec": str(Path(exercise.spec).absolute()) if is_path(exercise.spec) else exercise.spec,
        "methods": exercise.methods,
        "start": exercise.start,
        "role": role,
        "call_cpu_s": limits.call_cpu_s,
        "memory_bytes": limits.memory_mib << 20,
    }
    with start_limited(module_command("checker.teaching.host"), limits) as child:
        try:
            child.exchange(json.dumps(setup).encode() + b"\n", max(limits.reply_s, 120))
        except ChildFailure as error:  # no code of the student's has run yet, so this must not become a grade
            cause = child.stderr_tail.rpartition("\n")[2]
            problem = f"the process that loads its spec {error}: {cause}"
            raise malformed_error(exercise.file, problem, "Check the spec, or raise the limits.") from error
        try:
            yield send
        except _OutOfTime:
            raise timeout_error(f"its {limits.reply_s:g} s for one call") from None
