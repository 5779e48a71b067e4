"""The parts of a node that is a bank, with two- or three-phase commit."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

from checker.lang import NodeProtocol
from impl.calls import ask
from impl.codec import TEXT, Codec
from impl.host import Host
from impl.http.application import application
from impl.node import Node
from impl.services.assembly import Assembly, Place, fitting
from impl.services.bank import http
from impl.services.bank.forgetting import Forgetting
from impl.services.bank.ledger import Ledger
from impl.services.bank.service import BankService
from specs.transactions import three_phase_commit_site as three_phase
from specs.transactions import two_phase_commit_site as two_phase
from specs.transactions.transaction_commit import RM, Outcome


def assemble_two_phase(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A bank with two-phase commit: it waits for a coordinator that has failed."""
    protocol = fitting(spec, two_phase.TwoPhaseCommitSite)(sites=len(place.nodes))
    delays = {two_phase.Timer.PATIENCE: place.timing.patience}
    return assembled(place, protocol, two_phase.Timer.PATIENCE, delays, lambda name: name)


def assemble_three_phase(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A bank with three-phase commit: the others go on without a coordinator that has failed."""
    protocol = fitting(spec, three_phase.ThreePhaseCommitSite)(sites=len(place.nodes))
    low, high = place.timing.patience
    delays = {three_phase.Timer.ANSWERS: (low, low), three_phase.Timer.PATIENCE: (low + high, low + high)}
    members = place.members(RM)

    def successors(name: str) -> tuple[Any, ...]:
        """The banks that take over from a coordinator, in the order of the settings."""
        return tuple(member for member, node in members.items() if node != place.name)

    return assembled(place, protocol, three_phase.Timer.PATIENCE, delays, successors)


def assembled(
    place: Place,
    protocol: NodeProtocol[Any, Any, Any, Any, Any, Any],
    patience: Any,
    delays: dict[Any, tuple[float, float]],
    command: Callable[[str], Any],
) -> Assembly:
    """A bank on any protocol for atomic commitment.  `command` makes the protocol's command from the name of a transaction."""
    names = place.members(RM)
    forgetting = Forgetting(begins_ends=place.name == place.nodes[0])
    service = BankService(Ledger(place.name), patience, command, forgetting)

    def app(host: Host) -> Any:
        async def commit(name: str) -> Outcome:
            outcome: Outcome = await ask(host, name, service.command(name))
            return outcome

        def status() -> dict[str, Any]:
            counts = Counter(service.outcomes.values())
            return {
                "role": "bank",
                **{o.value: counts[o] for o in Outcome},
                "undecided": service.undecided,
            }

        routes = http.Bank(commit, service, place.nodes).routes
        return application("Quorate bank", http.__doc__ or "", routes, host, status, place.token)

    codec = Codec(names, {two_phase.Transaction: TEXT})  # the name of a transaction describes the transfer
    return Assembly(Node(protocol, place.member(RM)), service, codec, names, delays, app)
