"""The numbers of transfers, which clients choose, and their age.

A UUID of version 7 (RFC 9562) begins with the milliseconds since 1970.  So banks can tell old numbers from new ones, and
need not keep the old ones.  Any other hexadecimal number has no age.
"""

from __future__ import annotations

import re
import secrets
import time

from impl.services.bank.ledger import Transfer, number_of

DATED = re.compile(r"0(?:19|1[a-f]|2[0-9a-f])[0-9a-f]{9}7[0-9a-f]{3}[89ab][0-9a-f]{15}")
"""A UUID of version 7 from the years 2024 to 2074, without hyphens.  Hardly any random number looks like this."""
LONGEST = 200
"""Letters in the name of a transaction: `impl.network.links` accepts no more."""


def new_number(transfer: Transfer) -> str:
    """A number for a transfer: dated, if the name of the transaction has room for that."""
    chance = secrets.randbits(74)
    low, middle = chance & ((1 << 60) - 1), chance >> 60 & 0b11
    dated = f"{time.time_ns() // 10**6:012x}7{chance >> 62:03x}{0b1000 | middle:x}{low:015x}"
    return dated if len(transfer.named(dated)) <= LONGEST else secrets.token_hex(8)


def date_of(transaction: str) -> str | None:
    """The number of a transaction if it is dated.  Of two dated numbers, the older one is the lesser text."""
    number = number_of(transaction)
    return number if DATED.fullmatch(number) else None


def seconds_of(date: str) -> float:
    """The time in a dated number, in seconds since 1970."""
    return int(date[:12], 16) / 1000
