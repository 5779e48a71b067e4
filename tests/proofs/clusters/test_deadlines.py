"""A proof may rely on `max_delay`, but on no more than the real network guarantees."""

from random import Random

import pytest
from quorate import SpecError, prove

from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.proofs.clusters.abstraction import Precision, abstract_cluster
from specs.reference.failure_detector_proof import ReferenceFailureDetectorProof
from tests.proofs.clusters.test_simulation import simulates


def has_real_deadlines(abstract, real, model):
    """True if a copy of each packet with a deadline has waited at least as long as that deadline says."""
    queued = [(*link, message) for link in real.links for message in real.links[link]]

    def is_real(packet, age):
        if age > 0:
            return len(real.waited) >= age and packet in real.waited[age - 1]
        return packet in real.in_flight or (packet.sender, packet.to, packet.message) in queued

    gone = () if model.restarts else real.down
    return all(
        deadline.packet.to in gone or is_real(deadline.packet, model.max_delay - deadline.ticks)
        for deadline in abstract.deadlines
    )


@pytest.mark.parametrize(
    "constants", [{}, {"fifo": True}, {"duplicating": True}, {"restarts": False}, {"max_delay": 0}], ids=str
)
def test_every_real_step_is_simulated(constants):
    model, random = ReferenceFailureDetectorProof(period=1, crashes=3, **constants), Random(0)
    abstraction = abstract_cluster(declare(model), Precision(has_deadlines=True))
    real, abstract = ReferenceSystem(declare(model)), ReferenceSystem(declare(abstraction.model))
    ticks = set()
    for _ in range(12):
        states, candidates = list(real.initial()), list(abstract.initial())
        for _ in range(20):
            pairs = []
            for state in states:
                images = [
                    candidate
                    for candidate in candidates
                    if simulates(candidate, state, model, abstraction.precision)
                    and has_real_deadlines(candidate, state, model)
                ]
                assert images, state
                if real.fault(state, None) is None and abstract.fault(images[0], None) is None:
                    pairs.append((state, images[0]))
            if not pairs:
                break
            calm = [pair for pair in pairs if not pair[0].down]
            state, image = random.choice(calm if calm and random.random() < 0.8 else pairs)
            ticks |= {deadline.ticks for deadline in image.deadlines}
            states = [successor for *_, successor in real.successors(state)]
            candidates = [image, *(successor for *_, successor in abstract.successors(image))]
    assert ticks == set(range(model.max_delay + 1))


@pytest.mark.parametrize("constants", [{"max_delay": 3}, {"patience": 2}], ids=str)
def test_one_tick_too_few_is_a_violation(constants):
    result = prove(ReferenceFailureDetectorProof(**constants), any_size=True, deadlock=False)
    assert [prop.name for prop in result.violated] == ["strong_accuracy"]


@pytest.mark.parametrize(
    ("constants", "reason"), [({"lossy": True}, "may lose messages"), ({"max_delay": None}, "no `max_delay`")]
)
def test_deadlines_need_a_network_that_keeps_them(constants, reason):
    with pytest.raises(SpecError, match=reason):
        prove(ReferenceFailureDetectorProof(**constants), any_size=True, deadlock=False)
