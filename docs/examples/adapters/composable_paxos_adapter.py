"""composable-paxos 1.0.0, single-decree Paxos. The library does no I/O, so the adapter is its application."""

import pickle
from importlib.metadata import version

import composable_paxos as paxos
from quorate import Adapter


class ProposalID(paxos.ProposalID):
    """Compares with None as in Python 2, for which the library was written."""

    __slots__ = ()

    def __le__(self, other):
        return other is not None and super().__le__(other)


paxos.ProposalID = ProposalID
NO_PROPOSAL = ProposalID(0, -1)  # replaces None in the other comparisons


def capture(value):
    """Return a hashable copy of all the state that is reachable from a value."""
    if isinstance(value, int | tuple | None):
        return value
    if isinstance(value, set):
        return frozenset(value)
    if not isinstance(value, dict):
        value = {name: getattr(value, name) for name in getattr(value, "__slots__", None) or vars(value)}
    return frozenset((key, capture(item)) for key, item in value.items())


class ComposablePaxos(Adapter):
    """A proposer, acceptor and learner in one. It handles the messages that it sends to itself at once."""

    name = f"composable-paxos {version('composable-paxos')}"
    network = "unordered"
    max_nodes = 5
    fakes = ("transport", "disk", "Python 2's ordering of None")

    def boot(self):
        self._start(NO_PROPOSAL, NO_PROPOSAL, None)

    def restart(self):  # with the three fields that the library tells its users to persist
        self._start(self.node.promised_id, self.node.accepted_id, self.node.accepted_value)

    def _start(self, *persisted):
        self.node = paxos.PaxosInstance(self.me, self.nodes // 2 + 1, *persisted)
        self.node.highest_accepted_id = NO_PROPOSAL

    def _route(self, message):
        if isinstance(message, paxos.Resolution):
            self.applied(1, message.value)
        elif message is not None:
            is_reply = isinstance(message, paxos.Promise | paxos.Nack)
            receivers = [message.proposer_uid] if is_reply else range(self.nodes)
            for peer in self.peers:
                if peer in receivers:
                    self.send(peer, {"type": type(message).__name__} | vars(message))
            if self.me in receivers:
                self._route(self.node.receive(message))

    def receive(self, sender, message):
        kind = getattr(paxos, message.pop("type"))
        fields = {name: ProposalID(*item) if name.endswith("_id") else item for name, item in message.items()}
        self._route(self.node.receive(kind(**fields)))

    def timers(self):
        return ["prepare"] if self.node.proposed_value and not self.node.final_value else []

    def timeout(self, timer):
        self._route(self.node.prepare())

    def operations(self):
        return [] if self.node.proposed_value or self.node.final_value else ["write"]

    def request(self, id, operation, value):
        self._route(self.node.propose_value(value) or self.node.prepare())

    def view(self):
        node = self.node
        return {"promised": node.promised_id, "accepted": node.accepted_value, "chosen": node.final_value}

    def fingerprint(self):
        return capture(self.node)

    def save(self):
        return pickle.dumps(self.node)

    def load(self, snapshot):
        self.node = pickle.loads(snapshot)  # noqa: S301
