"""Derives lemmas when a proof of node classes first needs them, and replaces those that the prover drops."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from itertools import combinations_with_replacement, count
from random import Random
from typing import Any

from attrs import evolve

from checker.compiler.compile_model import ModelCompiler
from checker.engine.search.behaviour import gc_paused
from checker.frontend.declared import Declaration, Property
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.type_parts import all_parts
from checker.lang.types import SeqType
from checker.proofs.derivation.counterexamples import CounterexampleFinder
from checker.proofs.derivation.facts import analyse, relate_pair, relate_to_nodes
from checker.proofs.derivation.samples import Sample, list_rows, take_samples
from checker.proofs.derivation.subjects import Vocabulary
from checker.proofs.derivation.tables import Candidates, Clause
from checker.proofs.derivation.witnesses import Alternatives, find_witnesses
from checker.proofs.first_order.claims import Claims
from checker.proofs.lemmas.formatting import format_method
from checker.proofs.session import Session
from checker.result.proof import FoundLemma, InductionFailure

_serial = count(1)


class GoalViolated(Exception):
    """A sampled state of an instance violates a goal, so no lemma can help."""

    def __init__(self, name: str, instance: Declaration) -> None:
        self.name, self.instance = name, instance


class NodeAdviser:
    """Implements `Adviser` for the abstraction of a model of node classes. It adds its lemmas to the claims."""

    def __init__(
        self, declaration: Declaration, claims: Claims, goals: Sequence[str], session: Session
    ) -> None:
        self._declaration, self._claims, self._goals, self._session = declaration, claims, goals, session
        self._free = claims.model.machine.free
        self.lemmas: dict[str, Clause] = {}
        """Every lemma that was handed to the prover."""
        self.failures: dict[str, InductionFailure] = {}
        self._functions: dict[str, Callable[..., Any]] = {}
        self._groups: dict[str, Candidates | Alternatives] = {}
        self._rejected: set[Clause] = set()
        self._has_lists = any(
            isinstance(part, SeqType) and part.text != "nodes" for part in all_parts(declaration.state)
        )
        self._stages = 2 if self._has_lists else 1
        """Lemmas about each position of a list are many, so they come only if the others are not enough."""

    @cached_property
    def _samples(self) -> Sequence[Sample]:
        return take_samples(self._declaration, self._free, self._session)

    @cached_property
    def _vocabulary(self) -> Vocabulary:
        return Vocabulary(self._declaration, self._claims.model.program, self._free)

    @cached_property
    def _compiler(self) -> ModelCompiler:
        return ModelCompiler(self._declaration)

    @cached_property
    def _finder(self) -> CounterexampleFinder:
        return CounterexampleFinder(self._samples, self._functions, self._session)

    def derive(self) -> Sequence[str]:
        """See `Adviser`. Raises GoalViolated."""
        if self._stages == 0 or not self._samples:
            return ()
        self._stages -= 1
        for goal in self._goals:
            if (instance := self._finder.find_violation(goal)) is not None:
                raise GoalViolated(goal, instance)
        self._vocabulary.has_positions = self._has_lists and self._stages == 0
        with gc_paused():
            return [name for group in self._list_groups() for name in self._add(group)]

    def replace(self, name: str) -> Sequence[str]:
        """See `Adviser`."""
        self._rejected.add(self.lemmas[name])
        return self._add(self._groups[name])

    def refute(self, name: str, hypotheses: Collection[str]) -> bool:
        """See `Adviser`."""
        if name not in self.failures and (failure := self._finder.find(name, hypotheses)) is not None:
            self.failures[name] = failure
            self._session.announce(failure)
        return name in self.failures

    def format_lemma(self, name: str) -> FoundLemma:
        """Return a lemma as a method that a spec can have."""
        vocabulary, text = self._vocabulary, self.lemmas[name].text
        classes = vocabulary.classes.keys() & re.findall(r"(?<![\w.\"])\w+", text)
        if not classes <= vocabulary.imports.keys():
            return FoundLemma(name, "", text)
        return format_method(
            name, text, {vocabulary.imports[each] for each in classes}, vocabulary.scope, "w"
        )

    def _list_groups(self) -> Iterator[Candidates | Alternatives]:
        vocabulary, session = self._vocabulary, self._session
        states = list_rows(self._samples, Random(session.seed))
        records = [*vocabulary.list_packets(vocabulary.network), *vocabulary.list_records()]
        owners = [*vocabulary.list_nodes(), *records]
        members = [x for owner in owners if owner.collection is None for x in vocabulary.list_members(owner)]
        witnesses = [
            x for x in records if x.variables == "k" or (x.is_packet and vocabulary.network == "sent")
        ]
        for subject in (*owners, *members):
            session.begin(f"deriving lemmas about {subject.name}")
            session.poll()
            own = analyse(vocabulary, subject, states)
            yield own.facts
            yield from relate_to_nodes(own, states) if own.table.rows else ()
            yield from find_witnesses(own, witnesses, len(self._samples[0].states[0].nodes))
        session.begin("deriving lemmas about pairs")
        for first, second in combinations_with_replacement([*records, *members], 2):
            if first is second or (first.is_packet and second.is_packet):
                session.poll()
                yield relate_pair(vocabulary, first, second, states)
        for repeated in vocabulary.list_packets("repeated") if vocabulary.network == "pending" else ():
            yield analyse(vocabulary, evolve(repeated, name=f"repeated_{repeated.name}"), states).facts

    def _add(self, group: Candidates | Alternatives) -> list[str]:
        """Compile the lemmas of a group that the prover does not have yet, and return their names."""
        known, names = {clause.text for clause in self.lemmas.values()}, []
        for clause in (each for each in group.choose(self._rejected) if each.text not in known):
            name = self._choose_name(clause)
            text, file = f"def {name}(self, w):\n    return {clause.text}\n", f"<lemma {next(_serial)}>"
            source.register_generated(file, text, [source.at_class(self._vocabulary.scope.cls)] * 2)
            scope = {**self._vocabulary.classes, "__name__": self._vocabulary.scope.cls.__module__}
            exec(compile(text, file, "exec", dont_inherit=True), scope)  # noqa: S102 - names of fields and classes
            try:
                predicate = self._compiler.compile_predicate(
                    Property(name, "lemma", scope[name], ""), "lemma"
                )
            except SpecError:  # such as a comparison of two enumerations that are never equal
                continue
            if self._compiler.unit.functions:  # the claims would take it for one of the program's own
                del self._compiler
                continue
            self._claims.add(predicate)
            if name in self._claims.pre_state:
                self.lemmas[name], self._functions[name], self._groups[name] = clause, scope[name], group
                names.append(name)
        return names

    def _choose_name(self, clause: Clause) -> str:
        stem = re.sub(r"[\W_]+", "_", clause.name).strip("_")
        names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
        return next(
            x
            for x in names
            if x not in self._claims.predicates and not hasattr(self._vocabulary.scope.cls, x)
        )
