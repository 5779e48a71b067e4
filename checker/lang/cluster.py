"""The environment: composes a node protocol with a network, timers, clients and crashes.

    @frozen
    class Raft(RaftServer, Cluster[Node, Server, Message, Timer, Command]):
        '''The RaftServer protocol in a hostile environment.'''

This defines a model whose state is a `World`. Constants select the failure model:

    fifo           messages between two nodes arrive in the order sent; otherwise in any order
    lossy          messages, and replies to clients, may be lost
    duplicating    a message may be delivered any number of times
    crashes        maximum total number of crashes; each resets exactly the volatile fields
    restarts       a crashed node can restart
    requests       maximum total number of client requests
    max_in_flight  maximum number of messages in flight (with fifo, per link and direction)

Modelling decisions:

- The network holds the messages that were sent and not yet received, so a delay is just a late delivery. A
  lost message is dropped when it is sent: the receiver cannot tell this from a loss in transit, and the
  network holds fewer messages.
- There is no clock. A timer that is set may fire early, late or never. To model timing assumptions, give the timers of
  a node class durations (`checker.lang.system_cluster`), or override `may_fire`.
- A node may crash in the middle of a step. If it crashes before writing its durable fields, the received
  message is consumed without effect. If it crashes afterwards, only some of its messages and replies are
  sent; on a FIFO link, those are a prefix. With a lossy network this is equivalent to losing the messages and
  crashing between steps, so the separate action exists only without `lossy`. No crash interrupts a node's
  very first start.
- A node that is down receives nothing, and messages to it wait, unless it can never restart. So without
  `lossy`, an undelivered message survives the crash of its receiver. A TCP connection loses everything in
  flight: check a protocol that runs over TCP with `lossy`, or override `crashed` to empty the links.
- A crash that exceeds `crashes` counts as a bound reached, but not as a way out of a deadlock. A request that
  exceeds `requests` does count as a way out: a system that is waiting for clients is not deadlocked, as long
  as some node would accept a request.
- A partition loses every message between two groups of nodes, so `lossy` covers it.
- Volatile fields are reset at the crash and not at the restart, so crashes that leave the same durable state
  lead to the same state.

The environment is written in the specification language, like any spec.
"""

from enum import Enum
from typing import TYPE_CHECKING, Annotated, Any, Generic, assert_never, cast

from checker.lang.bounds import Between, Relaxed
from checker.lang.model import LaneEvent, Model, action, initial, one_of, subset_of
from checker.lang.protocol import (
    C,
    CancelTimer,
    H,
    M,
    N,
    NodeProtocol,
    R,
    Reply,
    S,
    Send,
    SetTimer,
    Step,
    T,
)
from checker.lang.values import Bag, Map, order
from checker.lang.world import (
    Answer,
    Asking,
    Copy,
    Firing,
    Given,
    Occurrence,
    Outgoing,
    Packet,
    Starting,
    Unwritten,
    World,
)

if TYPE_CHECKING:
    from attrs import evolve, frozen
else:
    from checker.lang.records import evolve, frozen


@frozen(slots=False)
class Cluster(NodeProtocol[N, S, M, T, C, R], Model[World[N, S, M, T, R, H]], Generic[N, S, M, T, C, R, H]):
    """A model of nodes that all run the same protocol. Derive from both the protocol and this class.

    The type parameters are those of `NodeProtocol`, followed by the type of the history variable, if any.
    """

    fifo: Annotated[bool, Relaxed(False, "messages overtake each other")] = False
    lossy: Annotated[bool, Relaxed(True, "messages are lost, or a partition holds them back")] = False
    duplicating: Annotated[bool, Relaxed(True, "messages arrive repeatedly")] = False
    crashes: Annotated[int, Between(0, 9), Relaxed(1, "a node crashes")] = 0
    restarts: Annotated[bool, Relaxed(False, "a node that has crashed stays down", along="crashes")] = True
    requests: Annotated[int, Between(0, 999)] = 1
    max_in_flight: Annotated[int, Between(1, 64)] = 4

    # -- the history variable --

    def begin_history(self) -> H:
        """Return the initial value of the history variable."""
        return cast(H, None)

    def remember(self, history: H, me: N, before: S, after: S) -> H:
        """Return the history variable after node `me` takes a step. A crash is no step. Only properties read it."""
        return history

    # -- initial states --

    def first_sends(self) -> frozenset[Given[N]]:
        """Return the messages and replies from the nodes' first steps that a lossy network may drop."""
        return self._first_sends(self._boot_nodes())

    @initial
    def boots(self, lost: frozenset[Given[N]] = subset_of(first_sends)) -> World[N, S, M, T, R, H]:
        """Every node boots and starts."""
        return self._start_all(self._boot_nodes(), lost)

    def _boot_nodes(self) -> Map[N, S]:
        nodes = self.every(N)  # type: ignore[misc]  # N resolves to the protocol's node sort
        return Map({node: self.boot(node) for node in nodes})

    def _first_sends(self, booted: Map[N, S]) -> frozenset[Given[N]]:
        if not self.lossy:
            return frozenset()
        return frozenset(out for n in booted for out in self.outgoing(n, self.start(n, booted[n])))

    def _blank_world(self, booted: Map[N, S]) -> World[N, S, M, T, R, H]:
        nodes = self.every(N)  # type: ignore[misc]
        return World(
            nodes=booted,
            in_flight=Bag(),
            links=Map({(a, b): () for a in nodes for b in nodes}),
            timers=Map({node: frozenset() for node in nodes}),
            down=frozenset(),
            crashes=0,
            requests=0,
            replies=frozenset(),
            history=self.begin_history(),
        )

    def _start_all(self, booted: Map[N, S], lost: frozenset[Given[N]]) -> World[N, S, M, T, R, H]:
        world = self._blank_world(booted)
        for node in world.nodes:
            step = self.start(node, world.nodes[node])
            world = self.after(world, node, self.losing(node, step, lost))
        return world

    # -- actions --

    def deliverable(self, w: World[N, S, M, T, R, H]) -> frozenset[Packet[N, M]]:
        """Return the messages that can be delivered next."""
        if self.fifo:
            return frozenset(
                Packet(sender, to, w.links[sender, to][0])
                for sender, to in w.links
                if len(w.links[sender, to]) > 0 and to not in w.down
            )
        return frozenset(packet for packet in w.in_flight if packet.to not in w.down)

    @action
    def network_delivers(
        self, w: World[N, S, M, T, R, H], packet: Packet[N, M] = one_of(deliverable)
    ) -> World[N, S, M, T, R, H] | None:
        """A message is delivered and leaves the network."""
        return self.after(self.without(w, packet), packet.to, self.on_packet(w, packet))

    @action(when="duplicating", fault=True)
    def network_delivers_a_copy(
        self, w: World[N, S, M, T, R, H], packet: Packet[N, M] = one_of(deliverable)
    ) -> World[N, S, M, T, R, H] | None:
        """A message is delivered, and a copy stays in the network."""
        return self.after(w, packet.to, self.on_packet(w, packet))

    def may_fire(self, w: World[N, S, M, T, R, H], node: N, timer: T) -> bool:
        """True if a timer that is set may fire now. Override this to model timing assumptions."""
        return True

    @action
    def timer_fires(self, w: World[N, S, M, T, R, H], node: N, timer: T) -> World[N, S, M, T, R, H] | None:
        """A timer that is set fires."""
        if node in w.down or timer not in w.timers[node] or not self.may_fire(w, node, timer):
            return None
        if not self._is_due(w.nodes[node], timer):
            return None
        step = self.timeout(node, w.nodes[node], timer)
        return self.after(self.fired(w, node, timer), node, step)

    @action(when="requests > 0")
    def client_requests(
        self, w: World[N, S, M, T, R, H], node: N, command: C
    ) -> World[N, S, M, T, R, H] | None:
        """A client request reaches a node that accepts it."""
        if node in w.down:
            return None
        step = self.request(node, w.nodes[node], command)
        if step is None:
            return None
        if not self._has_new_id(w, command):
            return None
        return self.after(self._with_request(w, node, command), node, step)

    @action(when="crashes > 0", fault=True)
    def node_crashes(self, w: World[N, S, M, T, R, H], node: N) -> World[N, S, M, T, R, H] | None:
        """A node crashes between two steps."""
        if node in w.down:
            return None
        return self.crashed(w, node, w.nodes[node])

    @action(when="crashes > 0 and restarts")
    def node_restarts(self, w: World[N, S, M, T, R, H], node: N) -> World[N, S, M, T, R, H] | None:
        """A crashed node restarts from its durable state."""
        if node not in w.down:
            return None
        return self.after(self.up(w, node), node, self.start(node, w.nodes[node]))

    # -- steps whose output is partly lost --

    def possible(self, w: World[N, S, M, T, R, H]) -> frozenset[Occurrence[N, M, T, C]]:
        """Return every event that can make a node take a step."""
        packets = self.deliverable(w)
        return (
            packets
            | frozenset(Copy(packet) for packet in packets if self.duplicating)
            | frozenset(
                Firing(n, timer)
                for n in w.timers
                if n not in w.down
                for timer in w.timers[n]
                if self.may_fire(w, n, timer) and self._is_due(w.nodes[n], timer)
            )
            | frozenset(Starting(n) for n in w.down if self.restarts)
            | frozenset(
                Asking(n, command)
                for n in w.nodes
                if n not in w.down and w.requests < self.requests
                for command in self.every(C)  # type: ignore[misc]  # C resolves to the command type
                if self.request(n, w.nodes[n], command) is not None and self._has_new_id(w, command)
            )
        )

    def outgoing(self, me: N, step: Step[S, N, M, T, R]) -> frozenset[Given[N]]:
        """Return the messages and replies that a step sends."""
        sends = frozenset(
            Outgoing(me, place, effect.to) for place, effect in enumerate(step[1]) if isinstance(effect, Send)
        )
        answers = frozenset(
            Answer(me, place) for place, effect in enumerate(step[1]) if isinstance(effect, Reply)
        )
        return sends | answers

    def would_send(self, w: World[N, S, M, T, R, H], begun: Occurrence[N, M, T, C]) -> frozenset[Given[N]]:
        """Return the messages and replies that handling the event `begun` would send."""
        _, me, step = self.begun_step(w, begun)
        return self.outgoing(me, step)

    @action(when="lossy", fault=True)
    def network_loses(
        self,
        w: World[N, S, M, T, R, H],
        begun: Occurrence[N, M, T, C] = one_of(possible),
        lost: frozenset[Given[N]] = subset_of(would_send),
    ) -> World[N, S, M, T, R, H] | None:
        """A node takes a step, and some of what it sends is lost."""
        if len(lost) == 0:
            return None
        taken, me, step = self.begun_step(w, begun)
        return self.after(taken, me, self.losing(me, step, lost))

    def interruptible(self, w: World[N, S, M, T, R, H]) -> frozenset[Occurrence[N, M, T, C]]:
        """Return the events during whose handling a node may crash."""
        if w.crashes == self.crashes:
            return frozenset()
        return self.possible(w) | frozenset(Unwritten(packet) for packet in self.taken_off(w))

    def taken_off(self, w: World[N, S, M, T, R, H]) -> frozenset[Packet[N, M]]:
        """Return the messages that a crash can consume before the receiver has written anything.

        Override this to return none for a network that keeps a message until its effect is durable.
        """
        return self.deliverable(w)

    @action(when="crashes > 0 and not lossy", fault=True)
    def node_crashes_while_sending(
        self,
        w: World[N, S, M, T, R, H],
        begun: Occurrence[N, M, T, C] = one_of(interruptible),
        lost: frozenset[Given[N]] = subset_of(would_send),
    ) -> World[N, S, M, T, R, H] | None:
        """A node crashes mid-step: before it writes its state, or before it has sent all its messages."""
        taken, me, step = self.begun_step(w, begun)
        if isinstance(begun, Unwritten):
            stopped = self.crashed(taken, me, step[0])
            # If a crash drops all messages to the node anyway, this equals a crash between steps.
            return None if stopped == self.crashed(w, me, step[0]) else stopped
        if len(lost) == 0 or (self.fifo and self.overtakes(self.outgoing(me, step) - lost, lost)):
            return None
        return self.crashed(self.after(taken, me, self.losing(me, step, lost)), me, step[0])

    def overtakes(self, sent: frozenset[Given[N]], lost: frozenset[Given[N]]) -> bool:
        """True if a message was sent although an earlier one to the same node was lost."""
        return any(
            later.to == earlier.to and later.place > earlier.place
            for later in sent
            for earlier in lost
            if isinstance(later, Outgoing) and isinstance(earlier, Outgoing)
        )

    def losing(self, me: N, step: Step[S, N, M, T, R], lost: frozenset[Given[N]]) -> Step[S, N, M, T, R]:
        """Return `step` without the messages and replies in `lost`."""
        if len(lost) == 0:
            return step
        node, effects = step
        places = frozenset(out.place for out in lost if out.sender == me)
        return node, tuple(effect for place, effect in enumerate(effects) if place not in places)

    def begun_step(
        self, w: World[N, S, M, T, R, H], begun: Occurrence[N, M, T, C]
    ) -> tuple[World[N, S, M, T, R, H], N, Step[S, N, M, T, R]]:
        """Return the world after consuming the event `begun`, the node that handles it, and that node's step."""
        match begun:
            case Packet(to=me):
                return self.without(w, begun), me, self.on_packet(w, begun)
            case Copy(packet):
                return w, packet.to, self.on_packet(w, packet)
            case Unwritten(packet):
                return self.without(w, packet), packet.to, (w.nodes[packet.to], ())
            case Firing(me, timer):
                return self.fired(w, me, timer), me, self.timeout(me, w.nodes[me], timer)
            case Asking(me, command):
                step = self.request(me, w.nodes[me], command)
                return self._with_request(w, me, command), me, step or (w.nodes[me], ())
            case Starting(me):
                return self.up(w, me), me, self.start(me, w.nodes[me])

    # -- state updates --

    def on_packet(self, w: World[N, S, M, T, R, H], packet: Packet[N, M]) -> Step[S, N, M, T, R]:
        """Return the step that the receiver of a packet takes."""
        return self.receive(packet.to, w.nodes[packet.to], packet.sender, packet.message)

    def up(self, w: World[N, S, M, T, R, H], node: N) -> World[N, S, M, T, R, H]:
        """Return the world with `node` no longer down."""
        return evolve(w, down=w.down - {node})

    def fired(self, w: World[N, S, M, T, R, H], node: N, timer: T) -> World[N, S, M, T, R, H]:
        """Return the world with the node's timer no longer set."""
        return evolve(w, timers=w.timers.set(node, w.timers[node] - {timer}))

    def without(self, w: World[N, S, M, T, R, H], packet: Packet[N, M]) -> World[N, S, M, T, R, H]:
        """Return the world with a packet removed from the network."""
        w = self._without_age(w, packet)
        if self.fifo:
            link = (packet.sender, packet.to)
            return evolve(w, links=w.links.set(link, w.links[link][1:]))
        return evolve(w, in_flight=w.in_flight.remove(packet))

    def with_message(self, w: World[N, S, M, T, R, H], packet: Packet[N, M]) -> World[N, S, M, T, R, H]:
        """Return the world with a packet added to the network."""
        if packet.to in w.down and not self.restarts:
            return w  # it can never be delivered
        if self.fifo:
            link = (packet.sender, packet.to)
            return evolve(w, links=w.links.set(link, (*w.links[link], packet.message)))
        if self._merges_copies() and packet in w.in_flight:
            return w  # the packet in flight can already be delivered any number of times
        return evolve(w, in_flight=w.in_flight.add(packet))

    def crashed(self, w: World[N, S, M, T, R, H], me: N, node: S) -> World[N, S, M, T, R, H]:
        """Return the world after node `me` crashes in the state `node`."""
        return evolve(
            w if self.restarts else self.without_messages_to(w, me),
            nodes=w.nodes.set(me, self.recover(me, node)),
            timers=w.timers.set(me, frozenset()),
            down=w.down | {me},
            crashes=w.crashes + 1,
        )

    def without_messages_to(self, w: World[N, S, M, T, R, H], node: N) -> World[N, S, M, T, R, H]:
        """Return the world with all messages in flight to `node` dropped."""
        return evolve(
            w,
            in_flight=Bag(packet for packet in w.in_flight.elements() if packet.to != node),
            links=w.links.update({(a, b): () for a, b in w.links if b == node}),
        )

    def after(self, w: World[N, S, M, T, R, H], me: N, step: Step[S, N, M, T, R]) -> World[N, S, M, T, R, H]:
        """Return the world after applying a step of node `me`: its new state and its effects."""
        node, effects = step
        history = self.remember(w.history, me, w.nodes[me], node)
        timers, replies = w.timers[me], w.replies
        for effect in effects:
            match effect:
                case Send(to, message):
                    w = self.with_message(w, Packet(me, to, message))
                case SetTimer(timer):
                    timers = timers | {timer}
                case CancelTimer(timer):
                    timers = timers - {timer}
                case Reply(value):
                    w, replies = self._with_reply(w, me, value), replies | {value}
                case _:
                    assert_never(effect)
        return evolve(
            w,
            nodes=w.nodes.set(me, node),
            timers=w.timers.set(me, timers),
            replies=replies,
            history=history,
        )

    # -- what `checker.lang.system_cluster` overrides --

    def _is_due(self, node: S, timer: T) -> bool:
        return True

    def _merges_copies(self) -> bool:
        return self.duplicating

    def _without_age(self, w: World[N, S, M, T, R, H], packet: Packet[N, M]) -> World[N, S, M, T, R, H]:
        return w

    def _has_new_id(self, w: World[N, S, M, T, R, H], command: C) -> bool:
        return True

    def _with_request(self, w: World[N, S, M, T, R, H], node: N, command: C) -> World[N, S, M, T, R, H]:
        return evolve(w, requests=w.requests + 1)

    def _with_reply(self, w: World[N, S, M, T, R, H], node: N, value: R) -> World[N, S, M, T, R, H]:
        return w

    # -- traces --

    def lanes(self, s: World[N, S, M, T, R, H]) -> tuple[Any, ...]:
        """Return one trace lane for each node."""
        return tuple(s.nodes)

    def lane_event(
        self, action: str, arguments: dict[str, Any], after: World[N, S, M, T, R, H]
    ) -> LaneEvent | None:
        """Draw a delivery as an arrow from the sender, and any other step in the lane of its node."""
        given = sorted(arguments.get("lost", ()), key=order)
        to = ", ".join(str(out.to) for out in given if isinstance(out, Outgoing))
        lost = " and ".join(
            ([f"to {to}"] if to else [])
            + (["the reply"] if any(isinstance(out, Answer) for out in given) else [])
        )
        about = {
            "network_loses": f" (lost: {lost})",
            "node_crashes_while_sending": f" (it crashes; never sent: {lost})",
        }.get(action, "")
        for value in arguments.values():
            if isinstance(value, Unwritten):
                return (
                    value.packet.to,
                    (value.packet.message, " (it crashes before it has written anything)"),
                    value.packet.sender,
                )
            packet = value.packet if isinstance(value, Copy) else value
            if isinstance(packet, Packet):
                copied = " (a copy)" if isinstance(value, Copy) or action == "network_delivers_a_copy" else ""
                return packet.to, (packet.message, copied, about), packet.sender
            if isinstance(value, Firing | Asking | Starting):
                return value.node, (*_event_label(value), about)
        match action, arguments:
            case "timer_fires", {"node": node, "timer": timer}:
                return node, _event_label(Firing(node, timer))
            case "client_requests", {"node": node, "command": command}:
                return node, _event_label(Asking(node, command))
            case "node_crashes", {"node": node}:
                return node, "crashes"
            case "node_loses_disk", {"node": node}:
                return node, "loses its disk"
            case "node_restarts", {"node": node}:
                return node, _event_label(Starting(node))
        return super().lane_event(action, arguments, after)


EXTENSION_POINTS = frozenset(
    {
        "_blank_world",
        "_is_due",
        "_merges_copies",
        "_without_age",
        "_has_new_id",
        "_with_request",
        "_with_reply",
    }
)
"""The methods through which a model of node classes adds time and a record of requests. Every engine knows them."""


@frozen(slots=False)
class RecordingCluster(Cluster[N, S, M, T, C, R, H], Generic[N, S, M, T, C, R, H]):
    """A cluster whose history also records the requests of clients, and decides which they may still make."""

    def is_new(self, w: World[N, S, M, T, R, H], command: C) -> bool:
        """True if a client may request this command."""
        return True

    def record(self, w: World[N, S, M, T, R, H], node: N, command: C) -> World[N, S, M, T, R, H]:
        """Return the world with a request added to its history."""
        return w

    @action(when="requests > 0")
    def client_requests(
        self, w: World[N, S, M, T, R, H], node: N, command: C
    ) -> World[N, S, M, T, R, H] | None:
        """A new request reaches a node that accepts it."""
        if not self.is_new(w, command):
            return None
        return super().client_requests(self.record(w, node, command), node, command)

    def possible(self, w: World[N, S, M, T, R, H]) -> frozenset[Occurrence[N, M, T, C]]:
        """Return every event that can make a node take a step, among the requests only the new ones."""
        return frozenset(
            event
            for event in super().possible(w)
            if not isinstance(event, Asking) or self.is_new(w, event.command)
        )

    def begun_step(
        self, w: World[N, S, M, T, R, H], begun: Occurrence[N, M, T, C]
    ) -> tuple[World[N, S, M, T, R, H], N, Step[S, N, M, T, R]]:
        """Record a request before its node handles it."""
        recorded = self.record(w, begun.node, begun.command) if isinstance(begun, Asking) else w
        return super().begun_step(recorded, begun)


def _event_label(event: Firing[Any, Any] | Asking[Any, Any] | Starting[Any]) -> tuple[Any, ...]:
    """Return the label for the event that triggers a step, whether or not the step's output is lost.

    This is not a method, because a new method name could collide with one in a spec.
    """
    match event:
        case Firing(_, timer):
            return timer.name.lower() if isinstance(timer, Enum) else timer, " timeout"
        case Asking(_, command):
            return "request ", command
        case Starting():
            return ("restarts",)
