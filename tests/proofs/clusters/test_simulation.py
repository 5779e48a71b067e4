"""Every step of a generated cluster is a step of its abstractions, and what carries over is true of the cluster."""

from collections import Counter
from random import Random

import pytest
from attrs import evolve
from quorate import Bag, Packet

from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.proofs.clusters.abstraction import COUNTERS, Precision, abstract_cluster
from tests.engine.network.generated import generate_cluster
from tests.engine.network.oracle import load

OVERRIDES = (
    "",
    "def may_fire(self, w, node, timer): return len(w.in_flight) == 0",
    "def may_fire(self, w, node, timer): return w.in_flight.total() == 0",
    "def may_fire(self, w, node, timer): return not self.deliverable(w)",
    "def may_fire(self, w, node, timer): return w.requests > 0 and not w.replies",
    "def may_fire(self, w, node, timer): return all(w.nodes[n].phase <= w.nodes[node].phase for n in w.nodes)",
    "def with_message(self, w, p): return w if p in w.in_flight else super().with_message(w, p)",
    "def node_crashes(self, w, n: Node): return None if w.nodes[n].phase == 0 else super().node_crashes(w, n)",
    "def client_requests(self, w, n: Node, c: bool): return None if c else super().client_requests(w, n, c)",
    "def client_requests(self, w, n: Node, c: bool): return None if w.in_flight else super().client_requests(w, n, c)",
    "def network_delivers(self, w, p: Packet[Node, Message] = one_of(Cluster.deliverable)):"
    " return None if p.message.urgent else super().network_delivers(w, p)",
)


def simulates(abstract, real, model, precision):
    copies = Counter(real.in_flight.elements())
    copies.update(Packet(*link, message) for link in real.links for message in real.links[link])
    exact = ["nodes", "timers", "down", "history", *precision.counters]
    exact += [] if model.lossy or model.crashes else ["replies"]
    return (
        all(getattr(abstract, name) == getattr(real, name) for name in exact)
        and all(getattr(abstract, name) == 0 for name in COUNTERS - precision.counters)
        and real.replies <= abstract.replies
        and copies.keys() <= abstract.in_flight
        and (not precision.consumes or all(p in abstract.repeated for p in copies if copies[p] > 1))
    )


def compare_steps(folder, seed):
    random = Random(seed)
    text = generate_cluster(seed, plain=seed % 5 == 4).replace(" or w.replies)", ")")
    text = text.replace("if n != me]", "for _ in (1, 2) if n != me]", seed % 4 == 0)
    faults = {name: random.random() < 0.35 for name in ("fifo", "lossy", "duplicating")}
    model = load(folder, f"{text}\n    {OVERRIDES[seed % len(OVERRIDES)]}\n").Generated(**faults)
    abstraction = abstract_cluster(declare(model), Precision(not model.duplicating and random.random() < 0.7))
    real, abstract = ReferenceSystem(declare(model)), ReferenceSystem(declare(abstraction.model))
    for _ in range(6):
        states, candidates = list(real.initial()), list(abstract.initial())
        for _ in range(12):
            pairs = []
            for state in states:
                image = next(
                    (c for c in candidates if simulates(c, state, model, abstraction.precision)), None
                )
                assert image is not None, state
                if real.fault(state, None) is None and abstract.fault(image, None) is None:
                    pairs.append((state, image))
            if not pairs:
                break
            state, image = random.choice(pairs)
            states = [successor for *_, successor in real.successors(state)]
            candidates = [successor for *_, successor in abstract.successors(image)]


@pytest.mark.parametrize("seed", range(66))
def test_every_real_step_is_simulated(tmp_path, seed):
    compare_steps(tmp_path, seed)


def write_formula(random, depth):
    """Return a random predicate over the messages in flight."""
    pick = random.choice

    def write_set():
        part = f"frozenset(p.to for p in w.in_flight if {pick(['p.message.urgent', 'p.to != p.sender'])})"
        return pick([part, part, "w.down", f"(self.every(Node) {pick('-&^')} {part})"])

    def write_number():
        sizes = ["len(w.in_flight)", f"len({write_set()})", "sum(1 for p in w.in_flight if p.message.urgent)"]
        others = [
            "sum(p.message.phase - 1 for p in w.in_flight)",
            "min((p.message.phase for p in w.in_flight), default=1)",
        ]
        return pick(["0", "1", "2", *sizes, *others, f"({pick(sizes)} {pick('+-*')} {pick(sizes)})"])

    if depth:
        forms = [
            "{} and {}",
            "{} or {}",
            "not {}",
            "{} == {}",
            "{} if {} else {}",
            "False if {} else {}",
            "{} if {} else False",
        ]
        forms += [f"{quantifier}({{}} for q in w.in_flight if {{}})" for quantifier in ("all", "any")]
        return f"({pick(forms).format(*(write_formula(random, depth - 1) for _ in range(3)))})"
    operator = pick(["<", "<=", "==", "!=", ">"])
    atoms = [f"{write()} {operator} {write()}" for write in (write_set, write_number, write_number)]
    return f"({pick([*atoms, 'not w.in_flight', f'any(n in {write_set()} for n in w.nodes)'])})"


def test_properties_that_carry_over_survive_the_removal_of_a_message(tmp_path):
    random = Random(0)
    methods = [
        f"\n    @always\n    def p{n}(self, w): return {write_formula(random, n % 3 // 2 + n % 2)}\n"
        for n in range(150)
    ]
    module = load(tmp_path, generate_cluster(0) + "".join(methods))
    model = module.Generated()
    declaration = declare(model)
    excluded = abstract_cluster(declaration, Precision()).excluded
    carried = [prop for prop in declaration.properties if prop.name not in excluded]
    assert len(carried) > 15
    first = next(ReferenceSystem(declaration).initial())
    packets = sorted(model.every(Packet[module.Node, module.Message]), key=repr)
    for _ in range(200):
        sample = random.sample(packets, random.randint(1, 4))
        larger, fewer = (evolve(first, in_flight=Bag(part)) for part in (sample, sample[1:]))
        for prop in carried:
            assert prop.function(model, fewer) or not prop.function(model, larger), prop.name
