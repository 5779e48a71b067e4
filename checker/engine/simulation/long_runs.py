"""Takes runs in place that are long enough to pass a threshold, such as the size of a cache."""

from random import Random
from traceback import walk_tb

from checker.engine.simulation.cluster import SimulatedModel, Violated
from checker.engine.simulation.in_place import InPlaceSteps, Watch
from checker.engine.simulation.library import Outcome
from checker.engine.simulation.network import Network, Suspect
from checker.engine.simulation.scheduler import TURNS, draw_long, draw_partitions
from checker.engine.simulation.shortening import repeat
from checker.frontend.code_tracer import TooManyIterations, limit_iterations
from checker.lang.owners import is_spec_file
from checker.lang.wrappers import as_written

LONG_BRANCHES, LONG_SPARE_REQUESTS = 25, 10
"""How many short runs go on from the end of a long one, and how many requests it leaves to them."""

LONG_ITERATIONS = 600_000
"""Maximum number of iterations of the spec's loops in a long run. A property may take exponential time in its length."""

_EXPONENTIAL = frozenset({"subsets", "maps", "permutations", "combinations", "product"})
"""No budget can stop these functions, so a spec that names one gets no long runs."""


class LongRuns:
    """The long runs of an `instance`, which loses each property that is too slow for their states."""

    def __init__(self, instance: SimulatedModel) -> None:
        self.instance, self._watch = instance, Watch(instance)
        self._network = Network(self._watch)

    def take(self, seed: str) -> Violated | None:
        """Take a run that makes most requests of the instance, and short runs with more faults from its end."""
        random, instance = Random(seed), self.instance
        codes = [x for x in instance.declaration.guard.statics.codes.values() if is_spec_file(x.co_filename)]
        if not instance.start(random) or any(_EXPONENTIAL.intersection(code.co_names) for code in codes):
            return None
        try:
            with limit_iterations(codes, LONG_ITERATIONS):
                parts = self._play(random)
            if parts:
                repeat(instance, [parts[0].start], [step for part in parts for step in part.list_steps()])
        except Violated as violation:
            return violation
        except TooManyIterations as error:
            running = {frame.f_code for frame, _ in walk_tb(error.__traceback__)}
            kept = [x for x in instance.properties if as_written(x.function).__code__ not in running]
            self.instance = SimulatedModel(instance.declaration, kept)
            self.instance.poll, self._watch = instance.poll, Watch(self.instance)
        return None

    def _play(self, random: Random) -> list[Suspect]:
        """Return the parts of a run that seems to violate a property, if there is one."""
        instance, network = self.instance, self._network
        steps = InPlaceSteps(instance, self._watch, instance.starts, random)
        run = draw_long(random, instance.model.requests)
        prefix = network.play(instance, steps, run, random, is_haunted=False, leaves=LONG_SPARE_REQUESTS)
        assert prefix is not None
        if prefix.outcome is Outcome.SUSPECTED:
            return [prefix]
        starts = [prefix.start._replace(world=steps.build_world(is_whole=True))]
        for _ in range(LONG_BRANCHES):
            steps = InPlaceSteps(instance, self._watch, starts, random)
            run = draw_partitions(random, turns=TURNS[:2])
            if branch := network.play(instance, steps, run, random, is_haunted=False):
                return [prefix, branch]
        return []
