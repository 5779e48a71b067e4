"""Derives lemmas when a proof of node classes first needs them, and replaces those that the prover drops."""

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing
from functools import cached_property
from itertools import combinations_with_replacement, count, product
from random import Random
from typing import Any
from unicodedata import normalize

from attrs import evolve, frozen

from checker.compiler.compile_model import ModelCompiler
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
from checker.proofs.derivation.subjects import Subject, Term, Vocabulary, rename
from checker.proofs.derivation.tables import Candidates, Clause
from checker.proofs.derivation.witnesses import Alternatives, WitnessFinder
from checker.proofs.first_order.claims import BOUNDS, Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import WHOLE
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.query_scheduler import prove_each
from checker.proofs.first_order.relevance import Rank, alternation_depth
from checker.proofs.first_order.triggers import has_blind_trigger
from checker.proofs.lemmas.formatting import format_method
from checker.proofs.lemmas.naming import list_numbered
from checker.proofs.session import Session
from checker.result.proof import WELL_DEFINED, FoundLemma, InductionFailure

_serial = count(1)


def list_own_lemmas(declaration: Declaration) -> list[Property]:
    """Return the lemmas that the author has written. Node classes come with generated ones, which prove little alone."""
    return [
        x for x in declaration.lemmas if not source.is_generated(as_written(x.function).__code__.co_filename)
    ]


class GoalViolated(Exception):
    """A sampled state of an instance violates a goal, so no lemma can help."""

    def __init__(self, name: str, instance: Declaration) -> None:
        self.name, self.instance = name, instance


@frozen
class _Lemma:
    """A lemma that the prover has. Its `group` can supply a replacement."""

    clause: Clause
    function: Callable[..., Any]
    group: Candidates | Alternatives | None


class NodeAdviser:
    """Implements `Adviser` for the abstraction of a model of node classes. It adds its lemmas to the claims."""

    def __init__(
        self, declaration: Declaration, claims: Claims, goals: Sequence[str], session: Session
    ) -> None:
        self._declaration, self._claims, self._goals, self._session = declaration, claims, goals, session
        self._free = claims.model.machine.free
        self.is_draft = not list_own_lemmas(declaration)
        self.ranks: dict[str, Rank] = {}
        self.failures: dict[str, InductionFailure] = {}
        self._lemmas: dict[str, _Lemma] = {}
        self._texts: set[str] = set()
        """The text of each clause that was tried, including those that have no encoding."""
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

    def _create_finder(self) -> CounterexampleFinder:
        functions = {name: lemma.function for name, lemma in self._lemmas.items()}
        return CounterexampleFinder(self._samples, functions, self._session)

    def derive(self) -> Sequence[str]:
        """See `Adviser`. Raises GoalViolated."""
        if self._stages == 0 or not self._samples:
            return ()
        self._stages -= 1
        if not self._lemmas:
            for goal in self._goals:
                if (instance := self._create_finder().find_violation(goal)) is not None:
                    raise GoalViolated(goal, instance)
            self._vocabulary.decreasing.update(self._list_decreasing())
        self._vocabulary.has_positions = self._has_lists and self._stages == 0
        return [name for group in self._list_groups() for name in self._add(group)]

    def replace(self, name: str) -> Sequence[str]:
        """See `Adviser`. If a replacement fails too, the fact is probably true, but needs the protocol's own argument."""
        lemma = self._lemmas[name]
        self._rejected.add(lemma.clause)
        return [] if lemma.group is None else [*self._add(lemma.group, is_replacement=True)]

    def refute(self, name: str, hypotheses: Collection[str]) -> bool:
        """See `Adviser`."""
        trusted = [each for each in hypotheses if self.ranks.get(each) is not Rank.DOUBTFUL]
        if name not in self.failures and (failure := self._create_finder().find(name, trusted)) is not None:
            self.failures[name] = failure
            self._session.announce(failure)
        return name in self.failures

    def format_lemma(self, name: str) -> FoundLemma:
        """Return a lemma as a method that a spec can have."""
        vocabulary, text = self._vocabulary, self._lemmas[name].clause.text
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
        witnesses = [x for x in records if x.is_history_set or (x.is_packet and vocabulary.network == "sent")]
        smallest = len(self._samples[0].states[0].nodes)
        for subject in (*owners, *members):
            session.begin(f"deriving lemmas about {subject.name}")
            session.poll()
            own = analyse(vocabulary, subject, states)
            yield own.facts
            if own.table.rows:
                yield from relate_to_nodes(own, states)
            yield from WitnessFinder(own, witnesses, smallest).find()
        session.begin("deriving lemmas about pairs")
        for first, second in combinations_with_replacement([*records, *members], 2):
            if first is second or (first.is_packet and second.is_packet):
                session.poll()
                yield relate_pair(vocabulary, first, second, states)
        for member, packet in product(members, witnesses):
            if packet.is_packet and member.root == "node" and not all(x.is_node for x in member.terms):
                yield relate_pair(vocabulary, member, packet, states)
        if vocabulary.network == "pending":
            for repeated in vocabulary.list_packets("repeated"):
                yield analyse(vocabulary, evolve(repeated, name=f"repeated_{repeated.name}"), states).facts

    def _add(self, group: Candidates | Alternatives, *, is_replacement: bool = False) -> Iterator[str]:
        """Compile the lemmas of a group that the prover does not have yet, and yield their names."""
        for clause in group.choose(self._rejected):
            if clause.text in self._texts:
                continue
            self._texts.add(clause.text)
            name = self._choose_name(clause.name)
            if (function := self._compile(name, "lemma", "w", clause.text)) is not None:
                self._lemmas[name] = _Lemma(clause, function, None if is_replacement else group)
                formula = self._claims.hypothesis(name)
                # A fact such as "a candidate's set of votes is not empty" gives each node a new one, without end.
                is_endless = isinstance(group, Candidates) and alternation_depth(formula) > 0
                self.ranks[name] = Rank.DOUBTFUL if is_endless or has_blind_trigger(formula) else clause.rank
                yield name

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
        vocabulary = self._vocabulary
        for role, node in zip(vocabulary.roles, vocabulary.list_nodes(), strict=True):
            for term in node.terms:
                if vocabulary.is_ordered(term) and not term.needs and not self._never_decreases(node, term):
                    yield role.cls, term.text

    def _never_decreases(self, node: Subject, term: Term) -> bool:
        claims, later = self._claims, rename(term.text, {"s": "after.nodes[n]"})
        name = self._choose_name(f"{node.name}_{term.name}_grows")
        if self._compile(name, "step", "w, after", f"all({term.text} <= {later} {node.loop})") is None:
            return False
        queries = ([Condition(x, {})] for action in claims.actions for x in claims.preserved(name, action))
        try:
            with closing(prove_each(self._session, claims.model.signature, queries, WHOLE)) as answers:
                return not any(isinstance(answer, str) for answer in answers)
        except Unsupported:
            return False

    def _choose_name(self, words: str) -> str:
        stem = normalize("NFKC", re.sub(r"[\W_]+", "_", words).strip("_"))  # as Python does
        claims, cls = self._claims, self._vocabulary.scope.cls
        taken = claims.predicates, claims.refinements, (WELL_DEFINED, DEADLOCK, BOUNDS)
        return next(
            name
            for name in list_numbered(stem)
            if not hasattr(cls, name) and all(name not in names for names in taken)
        )
