"""A node that may answer only while a lease runs. The lease is two timers in a row."""

from dataclasses import dataclass

from quorate import BaseNode, Linearizable, System, frozen, on_request, on_timer


@dataclass(frozen=True)
class Renew: ...


@dataclass(frozen=True)
class Read: ...


@dataclass(frozen=True)
class Holds:
    value: bool


class Holder(BaseNode, replies=Holds):
    holds: bool = False

    def start(self) -> None:
        self.set_timer("heartbeat_timeout")

    @on_request
    def serve(self, request: Renew | Read) -> None:
        if isinstance(request, Renew):
            self.holds = True
            self.cancel_timer("expire")
            self.set_timer("halfway", 2)
        self.reply(Holds(self.holds))

    @on_timer
    def halfway(self) -> None:
        self.set_timer("expire", 2)

    @on_timer
    def expire(self) -> None:
        self.holds = False

    @on_timer(seconds=(3, 4))
    def heartbeat_timeout(self) -> None:
        pass


@frozen
class Watch(System[Holder]): ...


class Refusal:
    """A service that never grants the lease, so the reply to any `Renew` contradicts it."""

    def apply(self, request: Renew | Read) -> Holds:
        return Holds(False)


@frozen
class Misdescribed(Watch):
    atomic = Linearizable(Refusal)
