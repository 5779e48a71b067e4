"""Derives lemmas when a proof of node classes first needs them, and replaces those that the prover drops."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, suppress
from functools import cached_property
from itertools import combinations_with_replacement, count, product
from random import Random
from typing import Any
from unicodedata import normalize

from attrs import evolve

from checker.compiler.compile_model import ModelCompiler
from checker.engine.search.behaviour import gc_paused
from checker.engine.search.search import DEADLOCK
from checker.frontend.declared import Declaration, Property
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.type_parts import all_parts
from checker.lang.types import SeqType
from checker.lang.wrappers import as_written
from checker.proofs.derivation.counterexamples import CounterexampleFinder
from checker.proofs.derivation.facts import analyse, relate_pair, relate_to_nodes
from checker.proofs.derivation.samples import Sample, list_rows, take_samples
from checker.proofs.derivation.subjects import Vocabulary, rename
from checker.proofs.derivation.tables import Candidates, Clause
from checker.proofs.derivation.witnesses import Alternatives, find_witnesses
from checker.proofs.first_order.claims import BOUNDS, Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import WHOLE
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.induction import alternation_depth
from checker.proofs.first_order.query_scheduler import prove_each
from checker.proofs.lemmas.formatting import format_method
from checker.proofs.session import Session
from checker.result.proof import WELL_DEFINED, FoundLemma, InductionFailure

_serial = count(1)


def has_own_lemmas(declaration: Declaration) -> bool:
    """True if the author has written a lemma. Node classes come with generated ones, which prove little alone."""
    files = (as_written(lemma.function).__code__.co_filename for lemma in declaration.lemmas)
    return not all(map(source.is_generated, files))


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
        self.is_draft = not has_own_lemmas(declaration)
        self.ranks: dict[str, int] = {}
        self._replacements: set[str] = set()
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
        for goal in () if self.lemmas else self._goals:
            if (instance := self._finder.find_violation(goal)) is not None:
                raise GoalViolated(goal, instance)
        if not self.lemmas:
            self._vocabulary.decreasing.update(self._list_decreasing())
        self._vocabulary.has_positions = self._has_lists and self._stages == 0
        with gc_paused():
            return [name for group in self._list_groups() for name in self._add(group)]

    def replace(self, name: str) -> Sequence[str]:
        """See `Adviser`. If a replacement fails too, the fact is probably true, but needs the protocol's own argument."""
        self._rejected.add(self.lemmas[name])
        names = [] if name in self._replacements else self._add(self._groups[name])
        self._replacements.update(names)
        return names

    def refute(self, name: str, hypotheses: Collection[str]) -> bool:
        """See `Adviser`."""
        trusted = [each for each in hypotheses if self.ranks.get(each, 0) < 2]
        if name not in self.failures and (failure := self._finder.find(name, trusted)) is not None:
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
        for member, packet in product(members, witnesses):
            if packet.is_packet and member.variables[0] == "n" and not all(x.is_node for x in member.terms):
                yield relate_pair(vocabulary, member, packet, states)
        for repeated in vocabulary.list_packets("repeated") if vocabulary.network == "pending" else ():
            yield analyse(vocabulary, evolve(repeated, name=f"repeated_{repeated.name}"), states).facts

    def _add(self, group: Candidates | Alternatives) -> list[str]:
        """Compile the lemmas of a group that the prover does not have yet, and return their names."""
        known, names = {clause.text for clause in self.lemmas.values()}, []
        for clause in (each for each in group.choose(self._rejected) if each.text not in known):
            name = self._choose_name(clause)
            if (function := self._compile(name, "lemma", "w", clause.text)) is not None:
                self.lemmas[name], self._functions[name], self._groups[name] = clause, function, group
                # A fact such as "a candidate's set of votes is not empty" gives each node a new one, without end.
                is_endless = (
                    isinstance(group, Candidates) and alternation_depth(self._claims.hypothesis(name)) > 0
                )
                self.ranks[name] = 2 if is_endless else clause.rank
                names.append(name)
        return names

    def _compile(self, name: str, kind: Any, states: str, expression: str) -> Callable[..., Any] | None:
        """Add a predicate to the claims, and return it as a function. Return None if it has no encoding."""
        cls = self._vocabulary.scope.cls
        text, file = f"def {name}(self, {states}):\n    return {expression}\n", f"<lemma {next(_serial)}>"
        source.register_generated(file, text, [source.at_class(cls)] * 2)
        scope = {**self._vocabulary.classes, "__name__": cls.__module__}
        exec(compile(text, file, "exec", dont_inherit=True), scope)  # noqa: S102 - names of fields and classes
        try:
            predicate = self._compiler.compile_predicate(Property(name, kind, scope[name], ""), kind)
        except SpecError:
            return None
        if self._compiler.unit.functions:  # the claims would take such a helper for one of the program's own
            del self._compiler
            return None
        self._claims.add(predicate)
        return None if name in self._claims.unsupported else scope[name]

    def _list_decreasing(self) -> Iterator[tuple[Any, str]]:
        """Yield the integers of a node that a step may lower, as far as the handlers' code shows without any lemma."""
        vocabulary, claims = self._vocabulary, self._claims
        for role, node in zip(vocabulary.roles, vocabulary.list_nodes(), strict=True):
            for term in (each for each in node.terms if vocabulary.is_ordered(each) and not each.needs):
                later = rename(term.text, {"s": "after.nodes[n]"})
                name = self._choose_name(Clause(f"{node.name}_{term.name}_grows", ""))
                is_compiled = self._compile(
                    name, "step", "w, after", f"all({term.text} <= {later} {node.loop})"
                )
                queries = (
                    [Condition(x, {})] for action in claims.actions for x in claims.preserved(name, action)
                )
                with (
                    suppress(Unsupported),
                    closing(prove_each(self._session, claims.model.signature, queries, WHOLE)) as answers,
                ):
                    if is_compiled and not any(isinstance(answer, str) for answer in answers):
                        continue
                yield role.cls, term.text

    def _choose_name(self, clause: Clause) -> str:
        stem = normalize("NFKC", re.sub(r"[\W_]+", "_", clause.name).strip("_"))  # as Python does
        names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
        taken = {*self._claims.predicates, *self._claims.refinements, *dir(self._vocabulary.scope.cls)}
        return next(name for name in names if name not in {*taken, WELL_DEFINED, DEADLOCK, BOUNDS})
