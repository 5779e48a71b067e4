"""Lets the scheduler of `checker.engine.simulation` drive a `Player`, so that every run is a trace that can be replayed."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from copy import copy
from random import Random

from checker.engine.simulation.library import MIN_AGE
from checker.engine.simulation.scheduler import (
    DUEL,
    RATES,
    RELAY,
    STORM,
    Message,
    Nodes,
    Style,
    draw_calm,
    draw_partitions,
    draw_split,
)
from checker.tools.test.bounds import Bounds, Offer, Stimulus, Usage
from checker.tools.test.interface import Event, Network, Receive
from checker.tools.test.labels import name_message, name_type
from checker.tools.test.player import Move, Player, Sent
from checker.tools.test.properties import Activity
from checker.tools.test.system import System
from checker.tools.test.table import Start

TURNS = (4, 10, 25, 60)
"""The numbers of turns from which a run draws its own, unless its style needs a certain length. Short runs give endings their shallow states."""

SPLIT_CRASHES, RETRIES = 0.15, 0.3
"""The probabilities that a node crashes within a split step, and that a request is a retry if it can be."""

FRAGILITIES = (0, 0, 0.3, 0.8)
"""In each run, one node crashes with one of these probabilities after each message that changes it. That exposes unsaved state."""


class _End(Exception):
    """The run has violated a property, or has reached its length."""


def simulate(
    system: System,
    bounds: Bounds,
    length: int,
    random: Random,
    activity: Activity,
    on_step: Callable[[], None],
) -> Player:
    """Return a player after one run of at most about `length` steps. It ends early at a violation."""
    nodes = _Nodes(Player(system), bounds, length, random, activity, on_step)
    booted = (system.table.states[local].transition for local in system.table.booted)
    are_peers = len({(each.timers, each.operations) for each in booted}) == 1
    style = choose_style(system.nodes, random, are_peers=are_peers)
    size = max(bounds.timeouts // 2, bounds.requests, bounds.changes, bounds.restarts)
    with suppress(_End):
        nodes.boot()
        play_style(nodes, style, size, random)
    if nodes.player.violations:
        return nodes.player
    for fork, message in nodes.misled.values():
        with suppress(_End):
            draw_split(random, message).play(fork, random)
        if fork.player.violations:
            return fork.player
    return nodes.player


def choose_style(nodes: int, random: Random, *, are_peers: bool) -> Style | None:
    """Drivers can only alternate among peers. Duels need four or more: an isolated driver must keep a follower.

    None stands for a calm run.
    """
    if not are_peers:
        return random.choice((RATES, STORM, STORM))
    return random.choice(
        (None, RATES, RATES, STORM, DUEL, RELAY, *([DUEL] * 6 if nodes > 3 else [RELAY] * 3))
    )


def play_style(nodes: Nodes, style: Style | None, size: int, random: Random) -> None:
    """Take one run that is long enough to use bounds of about `size` events."""
    turns = (60,) if style is RELAY else (25,) if style is DUEL else TURNS
    counts = [count * max(1, size // 16) for count in turns]
    run = draw_calm(random, counts) if style is None else draw_partitions(random, [style], counts)
    run.play(nodes, random)


class _Nodes:
    """Implements `Nodes`. A restart is one step, so no node is ever down."""

    is_lossy = True

    def __init__(
        self,
        player: Player,
        bounds: Bounds,
        length: int,
        random: Random,
        activity: Activity,
        on_step: Callable[[], None],
    ) -> None:
        self.player, self._system, self._states = player, player.system, player.system.table.states
        self.size, self.is_duplicating = player.system.nodes, player.system.manifest.duplicating
        self.is_ordered = player.system.manifest.network is not Network.UNORDERED
        self._bounds, self._length, self._random = bounds, length, random
        self._activity, self._on_step = activity, on_step
        self._usage, self._serial = Usage(), 0
        self._fragile, self._fragility = random.randrange(self.size), random.choice(FRAGILITIES)
        self._sent: list[Message] = []
        self._weights: dict[str, int] = {}  # of each type of operation
        self._epochs = [0] * self.size
        self.misled: dict[tuple[int, int], tuple[_Nodes, Message]] = {}
        """For each node and epoch, a fork of the run after a message from an earlier epoch has changed the node."""

    def _fork(self) -> _Nodes:
        other = copy(self)
        other.player, other._epochs, other._sent, other.misled = self.player.fork(), self._epochs[:], [], {}
        other._fragility = 0
        return other

    def boot(self) -> None:
        if self.player.violations:
            raise _End
        for node in range(self.size):
            self._finish_step(node)

    def take_sent(self) -> Iterable[Message]:
        sent, self._sent = self._sent, []
        return sent

    def is_up(self, node: int) -> bool:
        return True

    def restart(self, node: int) -> None:
        pass

    def list_timers(self, node: int) -> Sequence[str]:
        return self._states[self.player.locals[node]].transition.timers

    def fire(self, node: int, timer: str) -> None:
        self._take_offer(Offer(node, self._system.classify(self.player.locals[node], timer), timer))

    def request(self, node: int, random: Random) -> bool:
        local = self.player.locals[node]
        types: dict[str, list[str]] = {}
        for operation in self._states[local].transition.operations:
            types.setdefault(name_type(operation), []).append(operation)
        while types:
            weights = [self._weights.setdefault(name, 1 << random.randrange(3)) for name in types]
            operation = random.choice(types.pop(random.choices([*types], weights)[0]))
            if self._take_offer(Offer(node, self._system.classify_request(local, operation), operation)):
                return True
        return False

    def crash(self, node: int, random: Random) -> None:
        if restarts := self._system.table.list_restarts(self.player.locals[node]):
            # The second loses all that is unsynced.
            restart = random.choice(restarts[:2] if random.random() < 0.5 else restarts)
            self._take_offer(Offer(node, Stimulus.RESTART, "", restart))

    def take_other_step(self, random: Random) -> None:
        """Submit a request anywhere: clients and services may be nodes of their own, which seldom drive."""
        for node in random.sample(range(self.size), self.size):
            if self.request(node, random):
                break

    def deliver(self, message: Message, *, keep: bool) -> None:
        sent = self._find(message)
        if sent is None:
            return
        before, epoch = self.player.locals[sent.to], self._epochs[sent.to]
        if self.is_ordered and sent is not self.player.list_link(sent.sender, sent.to)[0]:
            self.player.lose(sent)
        elif self.player.deliver(sent, copy=keep):
            self._observe(sent.to)
            if before == self.player.locals[sent.to]:
                return
            if message.serial < epoch - MIN_AGE and not self.is_ordered:
                self.misled[sent.to, epoch] = self._fork(), message
            if sent.to == self._fragile and self._random.random() < self._fragility:
                self.crash(sent.to, self._random)
        else:  # the step raises, and exceptions are not checked
            self.player.lose(sent)

    def lose(self, message: Message) -> None:
        if sent := self._find(message):
            self.player.lose(sent)

    def _find(self, message: Message) -> Sent | None:
        """A reset, a restart or the bound on messages may have dropped it."""
        _, to, _, origin, position, _ = message.content
        for sent in reversed(self.player.in_flight):
            if sent.origin == origin and sent.to == to and sent.position == position:
                return sent
        return None

    def _take_offer(self, offer: Offer) -> bool:
        admitted = [*self._bounds.admit(self._usage, offer, self._system.manifest)]
        if not admitted:
            return False
        # A new request comes first, and then the retries, of which recent ones matter most.
        is_retry = len(admitted) > 1 and self._random.random() < RETRIES
        event, usage = self._random.choice(admitted[1:][-3:]) if is_retry else admitted[0]
        return self._give(offer.node, event, usage)

    def _give(self, node: int, event: Event | Start, usage: Usage) -> bool:
        if not self.player.give(node, event):
            return False
        self._usage = usage
        self._observe(node)
        return True

    def _observe(self, node: int) -> None:
        player = self.player
        self._activity.observations.add(player.observation)
        self._activity.histories.add(player.history)
        if player.violations:
            raise _End
        self._on_step()
        last = player.taken[-1]
        if isinstance(last, Move) and self._states[last.source].transition.timers != self.list_timers(node):
            self._epochs[node] = self._serial
        first = len(player.in_flight)
        while first and player.in_flight[first - 1].origin == len(player.taken) - 1:
            first -= 1
        for sent in player.in_flight[first:]:
            event = self._system.events.values[sent.number]
            assert isinstance(event, Receive)
            self._serial += 1
            self._sent.append(Message(self._serial, node, sent.to, name_message(event.message), sent))
        player.lose_in_flight(keep=self._bounds.in_flight)
        if len(player.taken) >= self._length:
            raise _End
        self._finish_step(node)

    def _finish_step(self, node: int) -> None:
        if not self._states[self.player.locals[node]].started:
            if self._random.random() < SPLIT_CRASHES:
                self.crash(node, self._random)
            self._give(node, Start(), self._usage)
