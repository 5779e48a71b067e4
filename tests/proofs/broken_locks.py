"""Two small locks with broken variants: one has an invariant, and the other a step property."""

from typing import Annotated

from quorate import Between, Map, Model, Size, Sort, action, always, evolve, frozen, initial, lemma


class Client(Sort, label="c"):
    """A client that needs exclusive access for a while."""


@frozen
class Holders:
    holders: frozenset[Client]


@frozen
class Mutex(Model[Holders]):
    clients: Size[Client] = 2

    @initial
    def begins(self) -> Holders:
        return Holders(frozenset())

    @action
    def client_takes(self, s: Holders, c: Client) -> Holders | None:
        return Holders(s.holders | {c}) if self.may_take(s) else None

    def may_take(self, s: Holders) -> bool:
        return len(s.holders) == 0

    @action
    def client_gives_back(self, s: Holders, c: Client) -> Holders:
        return Holders(s.holders - {c})

    @always
    def mutual_exclusion(self, s: Holders) -> bool:
        return len(s.holders) <= 1


@frozen
class MutexWithoutLooking(Mutex):
    def may_take(self, s: Holders) -> bool:
        return True


@frozen
class MutexOneTooMany(Mutex):
    def may_take(self, s: Holders) -> bool:
        return len(s.holders) < 2


Token = Annotated[int, Between(0, "max_token")]


@frozen
class Tokens:
    """The last token granted, that of each client, the highest that storage remembers, and that of the last write."""

    granted: Token
    held: Map[Client, Token]
    fence: Token
    written: Token


@frozen
class Fencing(Model[Tokens]):
    clients: Size[Client] = 2
    max_token: int = 3

    @initial
    def begins(self) -> Tokens:
        return Tokens(0, Map.fill(self.every(Client), 0), 0, 0)

    @action
    def service_grants(self, s: Tokens, c: Client) -> Tokens | None:
        if s.granted == self.max_token:
            return None
        return evolve(s, granted=s.granted + 1, held=s.held.set(c, s.granted + 1))

    @action
    def client_writes(self, s: Tokens, c: Client) -> Tokens | None:
        return evolve(s, fence=s.held[c], written=s.held[c]) if self.accepts(s, c) else None

    def accepts(self, s: Tokens, c: Client) -> bool:
        return s.held[c] >= s.fence

    @always
    def stale_writes_are_fenced(self, before: Tokens, after: Tokens) -> bool:
        return after.written >= before.written

    @lemma
    def fence_is_the_last_write(self, s: Tokens) -> bool:
        return s.fence == s.written


@frozen
class WithoutFencing(Fencing):
    def accepts(self, s: Tokens, c: Client) -> bool:
        return True


@frozen
class ForgetsFence(Fencing):
    """No single step violates the property from a state in which the lemma holds."""

    @action
    def storage_restarts(self, s: Tokens) -> Tokens:
        return evolve(s, fence=0)
