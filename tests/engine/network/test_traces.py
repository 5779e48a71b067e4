"""The engine's candidates become traces of models that restrict their network."""

from quorate import evolve, frozen

from specs.consensus.paxos_register import PaxosRegister
from tests.one_search import check


@frozen
class CountsOldReports(PaxosRegister):
    def on_report(self, me, local, sender, m):
        return super().on_report(me, local, sender, evolve(m, id=local.pending or m.id))


def test_second_copy_is_sent_after_the_first_is_delivered():
    """The model drops a message that is already in flight, and the bug needs two equal reports."""
    result = check(CountsOldReports(ids=3, requests=3), properties=["no_stale_read"], unbounded_network=True)
    assert result.engine == "tables"
    assert result.violated
