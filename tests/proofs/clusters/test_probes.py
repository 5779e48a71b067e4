"""The abstraction of a cluster with guessed types takes over the guesses of the cluster."""

from unittest.mock import Mock

import pytest
from quorate import frozen, prove

from checker.frontend import probe, reader
from checker.proofs.clusters import prover
from checker.proofs.small_violations import find_shallow_violation
from tests.proofs.clusters.protocols import PrimaryBackup


class Reached(Exception):
    """Ends the proof before the solver starts."""


def test_the_abstraction_is_not_probed_again(monkeypatch):
    @frozen
    class Fresh(PrimaryBackup):
        """A class for which nothing has been guessed yet."""

        duplicating: bool = True

    def stop(request, session):
        assert find_shallow_violation(request.declaration, Mock(), (), 1, session) is None
        raise Reached

    probes = Mock(wraps=probe.probe)
    monkeypatch.setattr(probe, "CALLS", 50)
    monkeypatch.setattr(reader, "probe", probes)
    monkeypatch.setattr(prover, "WALKS_S", 0.01)
    monkeypatch.setattr(
        prover, "find_larger_violation", Mock(return_value=None)
    )  # other instances, other probes
    monkeypatch.setattr(prover, "proof_for_any_size", stop)
    with pytest.raises(Reached):
        prove(Fresh(), any_size=True)
    assert probes.call_count == 1
