"""A client of the banks."""

from __future__ import annotations

import httpx

from impl.cluster.client import Client
from impl.http.names import in_url
from impl.services.bank.ledger import Transfer
from impl.services.bank.numbers import new_number


class BankClient(Client):
    """A client that transfers money, for one thread at a time."""

    def transfer(self, payer: str, payee: str, amount: int, number: str | None = None) -> httpx.Response:
        """Move money between two accounts (`owner@bank`); 409 if it was not done.

        A transfer happens once, also if the request is sent again, or if several calls have the same hexadecimal number.
        The answer is 410 if the number is a UUID of version 7, and older than those that the banks remember.
        """
        if number is None:  # an empty number is a mistake, and not a new transfer
            number = new_number(Transfer(payer, payee, amount))
        return self.persist(
            "PUT", f"/v1/transfers/{in_url(number)}", json={"payer": payer, "payee": payee, "amount": amount}
        )

    def balances(self) -> dict[str, dict[str, int] | None]:
        """The accounts of each bank; None for a bank that does not answer.  During a transfer the banks may show different moments."""
        found: dict[str, dict[str, int] | None] = {}
        for name, url in self.urls.items():
            try:
                found[name] = self._http.get(f"{url}/v1/balances").json()
            except httpx.TransportError:
                found[name] = None
        return found
