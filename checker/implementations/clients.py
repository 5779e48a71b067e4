"""The requests and replies of a trace, and whether they are linearizable."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from attrs import evolve, frozen

from checker.history import Operation, Outcome, Verdict
from checker.history.judge import check_history
from checker.implementations.bounds import READ
from checker.implementations.interface import Reply, Request, thaw
from checker.implementations.labels import format_data
from checker.lang.errors import CallError


@frozen(cache_hash=True)
class Call:
    """A request and its first reply. `after` holds the ids of the requests that were answered before it began.

    Linearizability depends on no other order, so traces that differ only in that way share a history.
    `other_results` holds those of further replies to a read, which the client would see if the first were lost.
    """

    request: Request
    after: frozenset[int]
    answered: bool = False
    result: Any = None
    other_results: tuple[Any, ...] = ()


Calls = tuple[Call, ...]
"""The calls of a trace, in the order of their ids."""


def record_request(calls: Calls, request: Request) -> Calls:
    """Add a request, unless it is a retry."""
    if request.id <= len(calls):
        return calls
    return (*calls, Call(request, frozenset(call.request.id for call in calls if call.answered)))


def record_reply(calls: Calls, reply: Reply) -> Calls:
    """Add a reply. After the first, only a new result of a read counts."""
    if not 1 <= reply.id <= len(calls):
        raise CallError(
            "test/unknown-request",
            f"a node answers request {reply.id}, which no client has sent",
            instead="Reply with the id that came with the request.",
        )
    call = calls[reply.id - 1]
    if not call.answered:
        call = evolve(call, answered=True, result=reply.value)
    elif call.request.operation == READ and reply.value not in (call.result, *call.other_results):
        call = evolve(call, other_results=(*call.other_results, reply.value))
    return (*calls[: reply.id - 1], call, *calls[reply.id :])


@lru_cache(maxsize=1 << 14)
def is_linearizable(calls: Calls, object: str) -> bool:
    """True unless the history checker refutes the calls."""
    if not any(call.answered for call in calls):
        return True
    operations = [_build_operation(call, calls) for call in calls]
    for call in calls:
        for result in call.other_results:
            # As a read of its own, with an id that no call waits for, it may take effect at any time until now.
            request = evolve(call.request, id=len(operations) + 1)
            operations.append(_build_operation(evolve(call, request=request, result=result), calls))
    judgement = check_history(operations, object=object)
    return judgement.verdict is not Verdict.VIOLATED


def has_informative_reply(calls: Calls) -> bool:
    """True if some reply shows the effect of a write, which neither its mere success nor the initial value does."""
    return any(call.request.operation != "write" and call.result is not None for call in calls)


def describe_calls(calls: Calls) -> list[str]:
    """Return one line for each call."""
    lines = []
    for call in calls:
        request = call.request
        argument = "" if request.value is None else f" {request.value}"
        earlier = ", ".join(map(str, sorted(call.after)))
        began = f", sent after the reply to {earlier}," if earlier else ""
        has_result = request.operation == READ or call.result is not None
        results = ", and then ".join(map(format_data, (call.result, *call.other_results)))
        result = f"returned {results}" if has_result else "succeeded"
        lines.append(
            f"request {request.id} ({request.operation}{argument}){began} {result if call.answered else 'is pending'}"
        )
    return lines


def _build_operation(call: Call, calls: Calls) -> Operation:
    """Give a call times that reproduce its order. The sets `after` are nested, so their sizes serve as a clock."""
    request = call.request
    returned = min((len(later.after) for later in calls if request.id in later.after), default=len(calls) + 1)
    return Operation(
        process=request.id,
        f=request.operation,
        value=request.value,
        result=thaw(call.result),
        called=2 * len(call.after) + 1,
        returned=2 * returned if call.answered else None,
        outcome=Outcome.OK if call.answered else Outcome.UNKNOWN,
    )
