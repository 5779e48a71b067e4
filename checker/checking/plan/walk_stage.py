"""The last stage of the plan: chooses the instances for random walks, and records what `wide_walks` finds in them."""

from attrs import define, evolve

from checker.checking.plan.budgets import (
    ROUNDS,
    WALK_MARGIN,
)
from checker.checking.plan.cluster_stages import ClusterStages
from checker.checking.plan.larger_instances import (
    covers,
    valid_instance,
)
from checker.checking.plan.larger_searches import LargerSearches
from checker.checking.plan.recheck import (
    Recheck,
    explain_error,
    format_constants,
    list_reached,
    list_taken,
)
from checker.checking.plan.simulation import SIMULATED
from checker.checking.plan.wide_walks import walk_widely
from checker.lang.errors import CallError, SpecError, counted
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.larger import Larger, WithLarger
from checker.result.result import Result


@define
class WalkStage:
    """Adds the outcomes of the walks to a recheck. It goes beyond what the `searches` and the simulator have covered."""

    recheck: Recheck
    searches: LargerSearches
    cluster: ClusterStages

    def run(self) -> Result | None:
        """Run random walks beyond the exhaustive searches, and beyond the declared instances."""
        declared = self.searches.declared
        starts: list[Larger] = [()] if self.searches.covered < ROUNDS else []
        starts += [*filter(self._needs_walks, declared[:-1]), *declared[-1:]]
        for index, start in enumerate(starts):
            if any(self._includes(later, start) for later in starts[index + 1 :]):
                continue  # each instance costs a compilation
            if (violation := self._walk(start)) is not None:
                return violation
        return None

    def is_sampled(self, larger: Larger) -> bool:
        """True if simulated runs or random walks have covered an instance."""
        samples = (
            attempt.constants for attempt in self.recheck.tried if attempt.sample and attempt.sample.steps
        )
        return self.cluster.has_simulated(larger) or any(
            self._includes(constants, larger) for constants in samples
        )

    def _needs_walks(self, larger: Larger) -> bool:
        """False if a declared instance was searched, or is safe and has no more crashes than the last one."""
        if larger in self.searches.sizes:
            return False
        crashes, last = (dict(each).get("crashes", 0) for each in (larger, self.searches.declared[-1]))
        return crashes > last or self.searches.list_open(larger) == self.recheck.properties

    def _includes(self, wide: Larger, narrow: Larger) -> bool:
        """True if one instance has the behaviours of another, given large enough bounds."""
        bounds = self.searches.bounds
        wide, narrow = (tuple(pair for pair in each if pair[0] not in bounds) for each in (wide, narrow))
        return (
            covers(self.recheck.model, wide, narrow) and valid_instance(self.recheck.model, wide) is not None
        )

    def _walk(self, start: Larger) -> Result | None:
        """Walk with wide bounds and the other constants of `start`. Return the result only if it has a violation."""
        covered = {"temporal"}
        if self.cluster.has_simulated(start):
            covered |= {*SIMULATED, "sometimes", "deadlock"}
        names = [prop.name for prop in self.recheck.properties if prop.kind not in covered]
        larger = self._choose_constants(start) if names and not self.recheck.must_stop() else None
        if larger is None:
            return None
        options, counts = self.recheck.options_for(names, larger), self.recheck.counts
        if not self._includes(start, ()):
            counts = evolve(counts, distinct=0)  # the minimum number of steps
        try:
            result, attempt = walk_widely(self.recheck.model, larger, options, counts, self.searches.bounds)
        except (SpecError, CallError) as error:
            self.recheck.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            if start and isinstance(error, SpecError):
                text = f"random walks with {format_constants(larger)} ended in an error: {error.problem.what}"
                self.recheck.warnings.append(Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text))
            return self._walk_in_python(start, names)
        if attempt.outcome == "violated":
            return self.recheck.report_violation(result, attempt)
        self.recheck.tried.append(evolve(attempt, reached=list_reached(result), taken=list_taken(result)))
        if not (start and attempt.sample and attempt.sample.abandoned):
            return None
        text = (
            f"{counted(attempt.sample.abandoned, 'random walk')} with {format_constants(larger)} ended early because "
            "the generated code could not continue. That may hide a violation or an error in the spec; "
            "`quorate simulate --engine python` with these constants walks to the end."
        )
        self.recheck.warnings.append(Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text))
        return self._walk_in_python(start, names)

    def _walk_in_python(self, declared: Larger, names: list[str]) -> Result | None:
        """Look for what ended the wide walks in the declared instance itself, where an exception is an error."""
        if not declared or declared in self.searches.sizes or self.recheck.must_stop():
            return None
        options = evolve(self.recheck.options_for(names, declared), engine="python", workers=None)
        counts = evolve(self.recheck.counts, distinct=0)
        try:
            result, attempt = walk_widely(self.recheck.model, declared, options, counts)
        except CallError:
            return None  # the wide walks have reported that they failed
        except SpecError as error:
            error.add(explain_error(declared))
            raise
        return self.recheck.report_violation(result, attempt) if attempt.outcome == "violated" else None

    def _choose_constants(self, start: Larger) -> Larger | None:
        """Return the constants for walks: each bound as far above the searches as the margin and the model allow."""
        if valid_instance(self.recheck.model, start) is None:
            return None
        done = {
            each.constants: each.outcome
            for each in self.recheck.tried
            if (each.sample and not each.sample.nodes) or (each.outcome == "refused" and not each.unbounded)
        }
        constants = dict(start)
        margin, bounds = self.searches.covered + WALK_MARGIN, self.searches.bounds
        if not self._includes(start, ()):  # more nodes and wide bounds together are slow to compile
            margin = 1 if self.searches.list_open(start) == self.recheck.properties else 0
            bounds = {name: constants.get(name, value) for name, value in bounds.items()}
        for name, value in bounds.items():
            if done.get(((name, value + 1),)) == "refused":
                continue
            for wider in range(value + margin, max(value, constants.get(name, value)), -1):
                if valid_instance(self.recheck.model, (*constants.items(), (name, wider))) is not None:
                    constants[name] = wider
                    break
        is_new = all(constants != dict(other) for other in ((), *self.searches.sizes, *done))
        return tuple(constants.items()) if is_new else None
