"""Schedules long runs in which most kinds of fault are off, and the others are aimed.

`scheduler` draws each rate on its own, so nearly all of its runs have some fault that keeps a protocol from getting
far. A calm run turns on only a few. It aims them at the moments that matter: a node crashes or is cut off right after
it has sent something, and gets old messages right after it has begun something new. A node may also take a burst of
timeouts and requests before anything arrives. The two schedulers find different bugs.

Old messages find a reply that is counted many terms too late. If a node acts on one, it is cut off with a
minority, so that the other nodes take over.
"""

from collections.abc import Sequence
from itertools import islice
from random import Random

from checker.engine.simulation.scheduler import Courier, Nodes, Style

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
"""The probabilities from which every run draws its own."""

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

TURNS, SPLIT_TURNS = (30, 60, 100, 150), (4, 6)

REIGNS, TIMEOUTS = (4, 5), 4
"""The numbers of leaders in a succession, and the timeouts that each gets to be elected and to replicate."""

CUT_SHORT, RETURNS = (0.9, 0.8, 0.15), 0.7
"""The probabilities that the first, second and any later leader is cut off, and that the leader before the last returns."""

MIN_AGE = 12
"""How many later messages make one old."""

COPIES, QUICK_RESTARTS, RESTARTS = 0.3, 0.8, 0.3
"""The probabilities that a duplicate is held back, and that a node restarts at once, or else before a turn."""


class CalmRun(Courier):
    """One run from the current state of `nodes`. Its first `driver` is drawn, unless one is given."""

    def __init__(self, nodes: Nodes, random: Random, driver: int | None = None) -> None:
        super().__init__(nodes, random)
        share = random.choice(SHARES)
        self._rates = {name: random.choice(rates) for name, rates in MIXES.items()}
        for name, rates in FAULTS.items():
            rate = random.choice(rates)
            self._rates[name] = rate if random.random() < share else 0
        is_aimed = any(self._rates[name] for name in ("cut", "crash", "release", "late"))
        self._is_plain = not (
            is_aimed or nodes.is_ordered or nodes.is_duplicating
        )  # a delivery needs no reaction
        self._driver = random.randrange(nodes.size) if driver is None else driver
        self._side: set[int] = set()

    def play(self, turns: Sequence[int] = TURNS) -> None:
        """Take one of these numbers of turns."""
        nodes, rates, chance = self._nodes, self._rates, self._random.random
        self._due += nodes.take_sent()
        self._partition()
        for _ in range(self._random.choice(turns)):
            if chance() < rates["move"]:
                self._driver = (self._driver + 1 + int(chance() * (nodes.size - 1))) % nodes.size
                self._partition()
            elif chance() < rates["regroup"]:
                self._partition()
            node = int(chance() * nodes.size) if chance() < rates["noise"] else self._driver
            for other in range(nodes.size):
                if not nodes.is_up(other) and (other == node or chance() < RESTARTS):
                    nodes.restart(other)
            if chance() < rates["other"]:
                nodes.take_other_step(self._random)
            self._due += nodes.take_sent()
            while nodes.is_up(node):
                self._prod(node)
                if chance() >= rates["burst"]:
                    break
            self._settle()

    def _partition(self) -> None:
        size, rates, chance = self._nodes.size, self._rates, self._random.random
        count = size if chance() < rates["whole"] else size // 2 + 1
        if chance() < rates["alone"]:
            count = 1 + int(chance() * (size // 2))
        self._side = {self._driver}
        while len(self._side) < count:
            self._side.add(int(chance() * size))
        if not self._nodes.is_lossy and chance() < 0.5:  # nobody will send these messages again
            self._due[:0], self._held = self._held, []

    def _prod(self, node: int) -> None:
        """Give a node a request, or else timeouts until one sends something."""
        nodes, chance = self._nodes, self._random.random
        timers = nodes.list_timers(node)
        is_request = not timers or chance() < self._rates["request"]
        if is_request and nodes.request(node, self._random):
            self._react(node, len(timers))
        else:
            self._fire(node)

    def _fire(self, node: int) -> None:
        """Give a node timeouts until one sends something."""
        nodes, chance = self._nodes, self._random.random
        timers = nodes.list_timers(node)
        first = int(chance() * len(timers))
        for timer in (*timers[first:], *timers[:first]):
            nodes.fire(node, timer)
            if self._react(node, len(timers)):
                break

    def _settle(self) -> None:
        """Deliver messages until none is due. Some protocols never fall silent."""
        nodes, rates, chance, due = self._nodes, self._rates, self._random.random, self._due
        hurry, shuffle, hold = rates["hurry"], rates["shuffle"], rates["hold"]
        for _ in range(12 * nodes.size**2):
            if not due or (hurry and chance() < hurry):
                return
            message = due.pop(int(chance() * len(due)) if shuffle else 0)
            to, side = message.to, self._side
            if (to in side) != (message.sender in side) or not nodes.is_up(to):
                if nodes.is_lossy and chance() < rates["loss"]:
                    self._lose(message)
                else:
                    self._hold(message)
            elif hold and chance() < hold:
                self._hold(message)
            elif self._is_plain:
                nodes.deliver(message, keep=False)
                due += nodes.take_sent()
            else:
                timers = len(nodes.list_timers(to))
                self._deliver(message, keep=nodes.is_duplicating and chance() < COPIES)
                self._react(to, timers)

    def _react(self, node: int, timers: int) -> bool:
        """Aim faults at a node that had this many timers before its last step. Return True if it has sent anything."""
        nodes, rates, chance, count = self._nodes, self._rates, self._random.random, len(self._due)
        self._due += nodes.take_sent()
        sent = len(self._due) - count
        is_news = sent > 1 or timers != len(nodes.list_timers(node))
        if sent and chance() < rates["cut"]:
            self._partition()
        if sent and chance() < rates["crash"]:
            nodes.crash(node, self._random)
            if not nodes.is_up(node) and chance() < QUICK_RESTARTS:
                nodes.restart(node)
                self._due += nodes.take_sent()
                is_news = True
        rate = rates["release" if is_news else "late"]
        while rate and chance() < rate and nodes.is_up(node):
            if not (old := [index for index, each in enumerate(self._held) if each.to == node]):
                break
            message = self._held.pop(old[-1 - int(chance() * chance() * len(old))])  # mostly a recent one
            self._deliver(message, keep=False)
            answers = [*nodes.take_sent()]
            if (
                rates["bridge"]
                and [each.to for each in answers] == [message.sender]
                and nodes.is_up(message.sender)
            ):
                self._deliver(answers[0], keep=False)
                answers = [*nodes.take_sent()]
            self._due += answers
        return sent > 0


class SplitRun(CalmRun):
    """A test for a phantom vote: a `node` that has just counted an old message may take a minority for a quorum.

    So it drives a minority without that message's `sender`, and then the other nodes take over. There are no other faults.
    """

    def __init__(self, nodes: Nodes, random: Random, node: int, sender: int) -> None:
        super().__init__(nodes, random, node)
        others = [each for each in range(nodes.size) if each not in (node, sender)]
        self._side = {node, *random.sample(others, max(0, (nodes.size - 1) // 2 - 1))}
        self._rates |= dict.fromkeys((*FAULTS, "shuffle"), 0) | {"loss": 1}

    def play(self, turns: Sequence[int] = SPLIT_TURNS) -> None:
        """Give the node a request and one of these numbers of timeouts. Then the majority gets timeouts and requests."""
        nodes, random = self._nodes, self._random
        majority = [node for node in range(nodes.size) if node not in self._side]
        random.shuffle(majority)
        schedule = [(self._driver, True), *[(self._driver, False)] * random.choice(turns)]
        schedule += [(node, False) for node in majority]
        schedule += [(node, is_request) for node in majority for is_request in (False, True)]
        for node, is_request in [*schedule, *((node, False) for node in majority[-1:] * 2)]:
            self._rates["request"] = is_request
            nodes.restart(node)
            self._due += nodes.take_sent()
            self._prod(node)
            self._settle()


class SuccessionRun(CalmRun):
    """Leaders succeed each other on bare majorities. The early ones get a request to only a minority of the nodes.

    That leaves rival values for one slot, among which each later leader must choose, as in Raft's figure 8. The other
    schedulers guess from its broadcasts when a node leads. This one waits until it accepts a request.
    """

    def __init__(self, nodes: Nodes, random: Random) -> None:
        super().__init__(nodes, random)
        self._rates |= dict.fromkeys((*FAULTS, "loss"), 0)

    def play(self, turns: Sequence[int] = REIGNS) -> None:
        """Let one of these numbers of leaders take over."""
        nodes, random, previous = self._nodes, self._random, self._driver
        self._due += nodes.take_sent()
        since = 0
        for reign in range(random.choice(turns)):
            others = [node for node in range(nodes.size) if node != self._driver] or [self._driver]
            returns = previous != self._driver and random.random() < RETURNS
            previous, self._driver = self._driver, previous if returns else random.choice(others)
            if reign > 1:
                self._depose(previous, since)
            since = max((each.serial for each in self._held), default=0)
            peers = [node for node in range(nodes.size) if node != self._driver]
            random.shuffle(peers)
            if reign == 1:  # it must not hear of the first value
                peers.sort(key=self._side.__contains__)
            self._reign(
                [self._driver, *peers[: nodes.size // 2]],
                is_cut_short=random.random() < CUT_SHORT[min(reign, 2)],
            )

    def _depose(self, successor: int, since: int) -> None:
        """A former leader may not stand again until it has heard of its `successor`, whose first message has no value yet."""
        news = (x for x in self._held if x.link == (successor, self._driver) and x.serial > since)
        self._release([*islice(news, 1)], 1)

    def _reign(self, majority: Sequence[int], *, is_cut_short: bool) -> None:
        nodes, random = self._nodes, self._random
        for _ in range(TIMEOUTS):
            self._side = {*majority}
            self._fire(self._driver)
            self._settle()
            if is_cut_short and nodes.request(self._driver, random):
                self._side = {*majority[: random.randint(1, max(1, len(majority) - 1))]}
                self._due += nodes.take_sent()
                self._settle()
                return
        if random.random() < 0.5:
            self._side = {*range(nodes.size)} if random.random() < 0.5 else self._side
            nodes.request(self._driver, random)
            self._fire(self._driver)
            self._settle()
