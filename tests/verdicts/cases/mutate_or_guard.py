"""A lease is granted if it is free or expired. No property says that a live lease is kept.

Right answer for `mutate`: a survivor, exit 3. With `if True:` for the guard of `acquire`, anyone can
steal a live lease, and every property still holds.
"""

from quorate import Model, Shared, Size, Sort, action, frozen, sometimes


class Client(Sort): ...


class State(Shared):
    owner: Client | None = None
    expired: bool = False
    had_it: set[Client] = set()


@frozen
class Lease(Model[State]):
    clients: Size[Client] = 2

    @action
    def acquire(self, s: State, c: Client) -> None:
        if s.owner is None or s.expired:
            s.owner = c
            s.expired = False
            s.had_it.add(c)

    @action
    def expire(self, s: State) -> None:
        s.expired = s.owner is not None

    @sometimes
    def changes_hands(self, s: State) -> bool:
        return len(s.had_it) == 2 and s.owner is not None and not s.expired
