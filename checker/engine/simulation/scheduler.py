"""Schedules long runs of a few nodes under faults. The schedulers are in C, and this module draws their parameters.

In each turn, one node, the driver, gets a timeout or a request. Messages within its group arrive at once. Driver and
group change every few turns, so rounds of the protocol complete, or are cut short at any point. Messages that cannot
arrive are held back, and some arrive much later.

Each run draws its own rates, because bugs need different mixes (Groce et al., "Swarm testing", ISSTA 2012). Some runs
are duels, in which drivers alternate quickly and often lose their quorum after the first phase. That leaves the
half-replicated state that most deep bugs need. A scheduler only chooses among the events that `Nodes` offers, so
every run is a behaviour of the system.
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from random import Random
from typing import Any, NamedTuple, Protocol

from checker.engine.simulation.library import (
    MAX_NODES,
    Options,
    Rates,
    Scheduler,
    Traits,
    find_schedulers,
    pack_message,
)

Style = Mapping[str, Sequence[float]]

RATES: Style = {
    "move": (0.15, 0.3, 0.5),  # before a turn, the group and perhaps the driver change
    "swap": (0.6, 1),  # the driver changes with the group
    "pair": (0, 0.5),  # the next driver is the previous one
    "patient": (0, 1),  # a new driver keeps its group until it accepts a request
    "wide": (0, 0.3),  # a new group has all nodes
    "shrink": (0, 0.3, 0.6),  # a new group becomes a minority at its driver's second broadcast
    "cut": (0, 0.02, 0.08),  # the group changes after any step
    "deaf": (0, 0.15, 0.4),  # a new group hears its driver, which hears nothing
    "noise": (0, 0.1, 0.5),  # another node takes the turn, or the same timer fires in the whole group
    "request": (0.2, 0.4, 0.6),  # the turn is a request, and not a timeout
    "hold": (0, 0.05, 0.2),  # a message is held back, or a copy of it
    "drop": (0.5, 0.9),  # on an ordered link, it is lost instead, and delays no later one
    "copy": (0, 0.5),  # a copy of a message to the driver is held back
    "spare": (0, 0.5),  # the same for any other message
    "echo": (0.1, 0.3, 1),  # an old message follows a new one of its type
    "answer": (0, 0.5, 1),  # a message is held back, and its sender gets an old one from its receiver
    "flush": (0, 0.1, 0.3),  # after a turn, the driver gets messages from before it took over
    "crash": (0, 0.01, 0.05),  # after a step, its node crashes
    "reboot": (0, 0.3),  # a node of a new group crashes
    "shuffle": (0, 0.3, 1),  # any message arrives next, and not the oldest
    "hurry": (0, 0, 0.15),  # the next turn begins with messages in flight
    "other": (0.05, 0.3),  # before a turn, the system takes a step of its own choice
}
"""The probabilities from which a run draws its own."""

DUEL: Style = {
    **dict.fromkeys(("cut", "noise", "hold", "spare", "echo", "answer", "hurry"), (0,)),
    **dict.fromkeys(("swap", "pair", "wide", "patient", "copy"), (1,)),
    "move": (0.5, 0.8),
    "shrink": (0.5, 0.7),
    "deaf": (0, 0, 0.15),
    "request": (0.7, 0.9),
    "flush": (0.5, 1),
    "crash": (0, 0, 0.02),
}
"""The probabilities that differ in a duel: two drivers alternate, and get old replies when they return."""

RELAY: Style = {
    **DUEL,
    **dict.fromkeys(("wide", "deaf", "copy", "flush", "patient"), (0,)),
    "move": (0.8, 1),
    "pair": (0.3, 0.7),
    "shrink": (0.6, 0.9),
    "shuffle": (1,),
}
"""The same for a relay: a duel on bare majorities without old messages, which changes drivers in the fewest steps."""

STORM: Style = {
    **dict.fromkeys(("shrink", "patient", "pair"), (0,)),
    **dict.fromkeys(("copy", "spare"), (1,)),
    "wide": (0.6, 1),
    "noise": (0.5, 1),
    "hold": (0.05, 0.15, 0.3),
    "answer": (0.3, 1),
}
"""The same for a storm, in which all nodes act, and single messages are late. It suits clients and servers."""

CROWD: Style = {"hurry": (0.3, 0.6), "noise": (0.5, 1), "request": (0.6,)}
"""The same for a crowd of clients, whose requests at different nodes overlap."""

SCATTER: Style = {
    **dict.fromkeys(("patient", "pair", "noise", "flush", "hurry"), (0,)),
    **dict.fromkeys(("move", "swap", "request"), (1,)),
    "shrink": (0.3, 0.6),
    "cut": (0, 0.08),
    "wide": (0, 0.2),
    "apart": (0.6,),  # a new group overlaps the last as little as it can; no other style has this
}
"""The same for requests that each go to another node and quorum, and some of which stop halfway."""

MIXES: Style = {
    "move": (0.1, 0.2, 0.3),  # before a turn, another node becomes the driver, which takes the turns
    "regroup": (0.05, 0.1, 0.25),  # before a turn, the partition changes; it also does with the driver
    "whole": (0, 0.1, 0.3),  # the driver's side has all nodes, and not a bare majority
    "request": (0.15, 0.3, 0.5),  # the turn is a request, if the node accepts it
    "loss": (0, 0.5, 1),  # a message across the partition is lost, and not held back
    "shuffle": (0, 1),  # any message arrives next, and not the oldest
    "bridge": (0, 1),  # the answer to an old message arrives at once, even across the partition
    "burst": (0, 0.4, 0.65),  # the node takes a further timeout or request before anything arrives
    "other": (0.05, 0.3, 0.6),  # before a turn, the system takes a step of its own choice
}
"""The probabilities from which every calm run draws its own."""

FAULTS: Style = {
    "alone": (0.1, 0.25),  # the driver's side is a minority
    "cut": (0.05, 0.2),  # the partition changes right after a step that has sent something
    "noise": (0.1, 0.4),  # any node takes the turn
    "hold": (0.05, 0.2),  # a message is held back although its link is up
    "release": (0.4, 0.8),  # held messages reach a node that has multicast, changed its timers or restarted
    "late": (0.03, 0.2),  # the same after any other step
    "crash": (0.05, 0.2),  # a node crashes right after it has sent something, and mostly restarts at once
    "hurry": (0.1,),  # the next turn begins with messages in flight
}
"""The same for the faults that a run has turned on."""

SHARES = (0.2, 0.35, 0.5)
"""Each fault is on with one of these probabilities."""

TURNS, CALM_TURNS, REIGNS = (8, 25, 60), (30, 60, 100, 150), (4, 5)
"""The numbers of turns from which a run draws its own. A turn is a timeout or a request, and what follows from it."""

WEIGHTS = {
    "deliver": (8,),
    "redeliver": (0.3, 2),
    "timer": (0.3, 1, 4),
    "request": (1, 3),
    "crash": (0, 0.3, 1),
    "other": (0.3, 1),
}
"""A run without a scheduler draws one of these weights for each kind of step."""


class Message(NamedTuple):
    """A message in flight. Serial numbers grow in the order of sending. Only `Nodes` reads the `content`."""

    serial: int
    sender: int
    to: int
    type: Hashable
    content: Any

    @property
    def link(self) -> tuple[int, int]:
        """The sender and the receiver."""
        return self.sender, self.to


class Nodes(Protocol):
    """A system in its current state. An event that is no longer possible does nothing, and an exception ends the run.

    If the network `is_ordered`, only the oldest message of a link is delivered or lost.
    """

    size: int
    is_ordered: bool
    is_lossy: bool
    is_duplicating: bool

    def take_sent(self) -> Iterable[Message]:
        """Return the messages that were sent since the last call."""

    def is_up(self, node: int) -> bool:
        """True unless a node has crashed and not yet restarted."""

    def list_timers(self, node: int) -> Sequence[Hashable]:
        """Return the timers that may fire at a node, in a fixed order."""

    def fire(self, node: int, timer: Any) -> None:
        """Fire a timer."""

    def request(self, node: int, random: Random) -> bool:
        """Submit some request. Return False if the node accepts none."""

    def deliver(self, message: Message, *, keep: bool) -> None:
        """Deliver a message. With `keep`, a copy stays in flight."""

    def lose(self, message: Message) -> None:
        """Lose a message."""

    def crash(self, node: int, random: Random) -> None:
        """Crash a node."""

    def restart(self, node: int) -> None:
        """Restart a node that is down."""

    def take_other_step(self, random: Random) -> None:
        """Take a step of any other type, if the system has one."""


class Run(NamedTuple):
    """The parameters of a run. It takes one of the numbers of `turns`, and draws its `driver` if that is -1."""

    scheduler: Scheduler
    rates: Mapping[str, float]
    turns: Sequence[int]
    driver: int = -1
    sender: int = -1

    def encode(self, nodes: Any) -> tuple[Any, Any, Any]:
        """Return the first arguments of a C function that plays this run. `nodes` has the attributes of `Nodes`."""
        return (
            Options(self.scheduler, self.driver, self.sender, len(self.turns), tuple(self.turns)),
            Rates(**self.rates),
            Traits(nodes.size, nodes.is_ordered, nodes.is_lossy, nodes.is_duplicating),
        )

    def play(self, nodes: Nodes, random: Random) -> None:
        """Go on from the current state of some nodes. Without a C compiler, they only take random steps."""
        if (library := find_schedulers()) is None or nodes.size > MAX_NODES:
            wander(nodes, random, 3 * nodes.size * random.choice(self.turns))
        else:
            library.play_in_python(
                *self.encode(nodes), _list_calls(nodes, random), random.random, random.randrange
            )


def draw_partitions(
    random: Random, styles: Sequence[Style] = (RATES, RATES, DUEL, RELAY), turns: Sequence[int] = TURNS
) -> Run:
    """Return a run in one of the styles, which draws each rate on its own."""
    choices = {**RATES, **random.choice(styles)}
    return Run(Scheduler.PARTITIONS, {name: random.choice(rates) for name, rates in choices.items()}, turns)


def draw_calm(random: Random, turns: Sequence[int] = CALM_TURNS, driver: int = -1) -> Run:
    """Return a run in which most kinds of fault are off, so that a protocol gets far. It finds other bugs.

    Its faults are aimed: a node crashes or is cut off right after it has sent something, and gets old messages right
    after it has begun something new. A node may also take a burst of timeouts and requests before anything arrives.
    """
    share = random.choice(SHARES)
    rates = {name: random.choice(choices) for name, choices in MIXES.items()}
    for name, choices in FAULTS.items():
        rate = random.choice(choices)
        rates[name] = rate if random.random() < share else 0
    rates["aim"] = any(rates[name] for name in ("cut", "crash", "release", "late"))
    return Run(Scheduler.CALM, rates, turns, driver)


def draw_long(random: Random, requests: int) -> Run:
    """Return a calm run with turns for this many requests. Its driver seldom changes, so that most are accepted."""
    run = draw_calm(random, [2 * requests])
    rare = {name: rate / 4 for name, rate in run.rates.items() if name in ("move", "noise", "cut", "crash")}
    return run._replace(rates={**run.rates, **rare, "request": 0.7, "whole": 0.5})


def draw_split(random: Random, message: Message) -> Run:
    """Return a test for a phantom vote: a node that has just counted an old message may take a minority for a quorum.

    So it drives a minority without that message's sender, and then the other nodes take over. There are no other faults.
    """
    return Run(Scheduler.SPLIT, draw_calm(random).rates, TURNS[:1], message.to, message.sender)


def draw_succession(random: Random) -> Run:
    """Return a run in which leaders succeed each other on bare majorities, and the early ones reach only a minority.

    That leaves rival values for one slot, among which each later leader must choose, as in Raft's figure 8. The other
    schedulers guess from its broadcasts when a node leads. This one waits until it accepts a request.
    """
    return Run(Scheduler.SUCCESSION, {"shuffle": random.choice(MIXES["shuffle"])}, REIGNS)


def draw_isolation(random: Random) -> Run:
    """Return a test for stale reads: a node serves clients, is cut off while a majority serves others, and is asked again.

    It then hears only what was late before the partition, so it has every reason to believe that nothing has changed.
    """
    rates = {"shuffle": random.choice(MIXES["shuffle"]), "hold": random.choice(FAULTS["hold"])}
    return Run(Scheduler.ISOLATION, rates, REIGNS)


def _list_calls(nodes: Nodes, random: Random) -> tuple[Any, ...]:
    """Return the functions of `NodesCall`, which know a message, a type and a timer by its number."""
    messages: list[Any] = [None]
    numbers: dict[Hashable, int] = {}
    timers: dict[int, Hashable] = {}
    items: list[int] = []

    def list_sent(*_: int) -> int:
        items.clear()
        for message in nodes.take_sent():
            kind = numbers.setdefault(message.type, len(numbers))
            items.append(pack_message(len(messages), kind, message.sender, message.to))
            messages.append(message)
        return len(items)

    def list_timers(node: int, _: int) -> int:
        items.clear()
        for timer in nodes.list_timers(node):
            items.append(number := numbers.setdefault(timer, len(numbers)))
            timers[number] = timer
        return len(items)

    return (
        list_sent,
        list_timers,
        lambda index, _: items[index],
        lambda node, _: nodes.is_up(node),
        lambda node, timer: nodes.fire(node, timers[timer]),
        lambda node, _: nodes.request(node, random),
        lambda serial, keep: nodes.deliver(messages[serial], keep=bool(keep)),
        lambda serial, _: nodes.lose(messages[serial]),
        lambda node, _: nodes.crash(node, random),
        lambda node, _: nodes.restart(node),
        lambda *_: nodes.take_other_step(random),
    )


def wander(nodes: Nodes, random: Random, steps: int) -> None:
    """Take independent random steps. They overlap more than a scheduler's, which follow the rounds of a protocol."""
    weights = [random.choice(choices) for choices in WEIGHTS.values()]
    undelivered, delivered = list[Message](), list[Message]()
    for kind in random.choices(list(WEIGHTS), weights, k=steps):
        undelivered += nodes.take_sent()
        node = random.randrange(nodes.size)
        if not nodes.is_up(node):
            nodes.restart(node)
        elif kind == "deliver" and undelivered:
            index = random.randrange(len(undelivered))
            if nodes.is_ordered:
                index = [each.link for each in undelivered].index(undelivered[index].link)
            delivered.append(undelivered.pop(index))
            nodes.deliver(delivered[-1], keep=nodes.is_duplicating and not nodes.is_ordered)
        elif kind == "redeliver" and delivered and nodes.is_duplicating and not nodes.is_ordered:
            nodes.deliver(random.choice(delivered), keep=True)
        elif kind == "timer" and (timers := nodes.list_timers(node)):
            nodes.fire(node, random.choice(timers))
        elif kind == "request":
            any(nodes.request((node + offset) % nodes.size, random) for offset in range(nodes.size))
        elif kind == "crash":
            nodes.crash(node, random)
        elif kind == "other":
            nodes.take_other_step(random)
