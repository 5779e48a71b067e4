"""A bank over HTTP.

Any bank accepts a request for a transfer, and coordinates it.  The client chooses the number of a transfer.  A second
request with the same number returns the outcome of the first, and moves no money again.  Of two different transfers
with the same number, at most one is done.

Banks keep the outcomes of the last 10,000 transfers whose numbers are UUIDs of version 7, which begin with their time, and
answer 410 to older ones.  They keep the outcome for any other number for ever.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from impl.http.application import Exactly, Resource
from impl.http.requests import fields, given, integer, named
from impl.network.messages import INSTANCE
from impl.services.bank.ledger import Transfer, transfer_of
from impl.services.bank.numbers import date_of, seconds_of
from impl.services.bank.service import BankService
from specs.transactions.transaction_commit import Outcome

FAST_S = 24 * 3600
"""Seconds by which the clock of a client may be fast.  Numbers of the future would be kept in place of those of today."""
FORGOTTEN = (
    "this number is older than those that the banks remember, so nobody knows whether the transfer was done: look at the "
    "balances.  If the number is new, the clock of the client is slow: set it, and take another number"
)

Commit = Callable[[str], Awaitable[Outcome]]
"""Runs a transaction, and returns the outcome."""


class Bank:
    """The routes of a bank."""

    def __init__(self, commit: Commit, service: BankService, banks: Collection[str]) -> None:
        self._commit = commit
        self._service = service
        self._banks = banks
        self.routes = [
            Exactly("/v1/transfers/{name:path}", Resource(put=self.transfer, get=self.outcome)),
            Exactly("/v1/balances", Resource(get=self.balances)),
        ]

    async def transfer(self, request: Request) -> Response:
        """
        summary: Move money from one account to another, at both ends or at none
        body: {payer: {type: string, description: 'an account, like ann@n1'}, payee: string, amount: number or text}
        responses:
          200: {description: committed, fields: {outcome: {const: commit}, transaction: string}}
          409: {description: aborted, fields: {outcome: {const: abort}, transaction: string}}
          410: the number is older than those that the banks remember
          422: there is no such bank or account, or another transfer has the number
          503:
          504:
        """
        payer, payee, amount = await fields(request, payer=str, payee=str, amount=object)
        name = Transfer(payer, payee, integer(amount, "amount")).named(named(request))
        there = {account.partition("@")[2] for account in (payer, payee)} <= {*self._banks}
        if transfer_of(name) is None or not INSTANCE.fullmatch(name) or not there:
            raise HTTPException(
                422,
                "a transfer has a hexadecimal number, accounts of banks that there are, like ann@n1, and an amount above 0",
            )
        if rival := self._service.rival(name):
            raise HTTPException(422, f"another transfer has this number: {rival}")
        found = self._service.outcomes.get(name)
        if found is None:
            self._check_date(name)
            found = await self._commit(name)
        return JSONResponse(
            {"outcome": found.value, "transaction": name}, 200 if found is Outcome.COMMIT else 409
        )

    async def outcome(self, request: Request) -> Response:
        """
        summary: How the transfer with a number ended, as far as this bank knows
        responses:
          200:
            description: null if it does not
            fields: {outcome: {enum: [commit, abort, null]}, transaction: string}
          410: the number is older than those that the banks remember
        """
        name = self._service.found(named(request))
        found = self._service.outcomes.get(name)
        if found is None and self._service.is_forgotten(name):
            raise HTTPException(410, FORGOTTEN)
        return JSONResponse({"outcome": found and found.value, "transaction": name})

    def _check_date(self, name: str) -> None:
        """Check that a transfer which this bank does not know may begin.

        Raises:
            HTTPException: if its number is too old, or of a time to come.
        """
        if self._service.is_forgotten(name):
            raise HTTPException(410, FORGOTTEN)
        date = date_of(name)
        if date and seconds_of(date) > time.time() + FAST_S:
            raise HTTPException(
                422, "the number is a UUID of version 7, and its time is to come: set the clock of the client"
            )

    async def balances(self, request: Request) -> Response:
        """
        summary: What is in this bank's accounts
        parameters:
          - {name: as, in: query, schema: {enum: [number, text]}, description: 'text for languages that round numbers beyond 2^53'}
        responses:
          200:
            description: by account; cash is what came in by hand, and is below 0
            content: {application/json: {schema: {type: object, additionalProperties: {type: [integer, string]}}}}
          422:
        """
        form, balances = given(request, "as").get("as", "number"), self._service.balances
        if form not in {"number", "text"}:
            raise HTTPException(422, "`as` is `number` or `text`")
        return JSONResponse(
            balances if form == "number" else {name: str(sum_) for name, sum_ in balances.items()}
        )
