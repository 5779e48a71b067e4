"""Derives the lemmas without an existential quantifier.

- Local facts, about a subject alone: "a leader has voted for itself".
- Facts about a node that the subject names, or about every node: "the sender of a vote has reached its term, and while
  it is in that term, it has voted for the receiver".
- Facts about two subjects that agree on a key: "two votes with the same sender and term have the same receiver".
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import combinations, combinations_with_replacement, product
from typing import Any

from attrs import frozen

from checker.lang import types as ty
from checker.lang.plain import is_guessed
from checker.proofs.derivation.subjects import (
    LENGTH,
    NODE,
    SECOND,
    Subject,
    Term,
    Vocabulary,
    rename,
    snake_case,
)
from checker.proofs.derivation.tables import Atom, Clause, Guard, Table, drop_implied

Known = list[tuple[Sequence[str], str]]
"""Derived clauses, as the texts of a guard and of a conclusion."""


@frozen
class Candidates:
    """The implications that hold in one table."""

    subject: str
    loop: str
    clauses: Sequence[tuple[Guard, Atom, int]]

    def choose(self, rejected: Container[Clause]) -> Iterator[Clause]:
        """Yield those worth stating. One that the prover has rejected makes room for weaker ones."""
        return (clause for clause, _ in drop_implied(self.subject, self.loop, self.clauses, rejected))


@frozen
class Analysis:
    """A subject with its table, the terms of itself and its owner, and the guards that those can form."""

    subject: Subject
    table: Table
    terms: Sequence[Term]
    guards: Sequence[Guard]


class FactFinder:
    """Collects the `candidates` of one model. It must get the nodes first, and each owner before its members."""

    def __init__(self, vocabulary: Vocabulary, states: Sequence[Any]) -> None:
        self._vocabulary, self._states = vocabulary, states
        self._known: dict[tuple[Subject | None, str], Known] = {}
        """The clauses of each subject about itself, and about each node."""
        self.nodes = dict(zip(vocabulary.roles, vocabulary.list_nodes(), strict=True))
        self.candidates: list[Candidates] = []

    def analyse(self, subject: Subject) -> Analysis:
        """Derive the local facts of a subject."""
        vocabulary = self._vocabulary
        table = Table(vocabulary, subject.loop, subject.variables, self._states)
        terms = [*subject.terms, *(subject.owner.terms if subject.owner else ())]
        terms += [*vocabulary.look_up(terms, subject.terms), *vocabulary.list_role_tests(subject.terms)]
        modes = self._list_modes(table, terms)
        guards: list[Guard] = [(), *combinations(modes, 1), *combinations(modes, 2)]
        known = self._known.get((subject.owner, ""), [])
        self._derive((subject, ""), subject.name, table, guards, self._list_atoms(table, terms), known)
        return Analysis(subject, table, terms, guards)

    def relate_to_nodes(self, own: Analysis) -> None:
        """Derive what a subject implies about all nodes of each role, and about each node that it names."""
        vocabulary, subject = self._vocabulary, own.subject
        for role, node in self.nodes.items():
            loop = " if ".join(
                [f"{subject.loop} for m, x in w.nodes.items()", *vocabulary.has_role("x", role)]
            )
            table = Table(vocabulary, loop, f"{subject.variables}, m, x", self._states)
            title = snake_case(role.cls.__name__) if vocabulary.is_single(role) else "any_node"
            name = Term("m", title, NODE)
            terms = [name, *vocabulary.list_node_terms("m", "x", role, f"{title}_")]
            terms += vocabulary.look_up(own.terms, [name])
            local = _rename(self._known[node, ""], {"n": "m", "s": "x"})
            self._relate(own, table, terms, f"all {role.cls}", local)
            for name in () if vocabulary.is_single(role) else filter(_is_other_node, subject.terms):
                view = f"w.nodes[{name.text}]"
                needs = *name.needs, *vocabulary.has_role(view, role)
                terms = vocabulary.list_node_terms(name.text, view, role, f"{name.name}_", *needs)
                known = _rename(
                    [*local, *self._known[subject, f"all {role.cls}"]], {"m": name.text, "x": view}
                )
                table = Table(vocabulary, subject.loop, subject.variables, self._states)
                self._relate(own, table, terms, f"{view} {role.cls}", known)

    def _relate(self, own: Analysis, table: Table, fields: Sequence[Term], view: str, known: Known) -> None:
        subject = own.subject
        is_named = not view.startswith("all ")
        keys = [*subject.terms, *(x for x in own.terms if x.text == "n" and subject.owner)]
        keys += [x for x in fields if x.text == "m"] if is_named else []
        terms = [*fields, *self._vocabulary.look_up(fields, keys)]
        self._list_atoms(table, own.terms)
        self._list_atoms(table, terms)
        across = self._compare(table, product(terms, own.terms))
        node_modes = [*table.list_modes(terms)]
        own_modes: list[Guard] = [(), *combinations(self._list_modes(table, own.terms), 1)]
        links = [x for x in across if _is_link(x)]
        guards: list[Guard] = [(), *combinations([*links, *node_modes], 1)]
        guards += product(filter(_is_equal_number, links), [*node_modes, *links])
        inherited = (
            each
            for key in ((subject, ""), (subject.owner, ""), (subject.owner, view))
            for each in self._known.get(key, [])
        )
        guards = [(*a, *b) for a, b in product(own_modes, guards)]
        conclusions = [*across, *node_modes]
        self._derive((subject, view), subject.name, table, guards, conclusions, [*known, *inherited])

    def relate_pairs(self, subjects: Sequence[Subject]) -> None:
        """Derive what two packets or two records with the same key have in common."""
        is_consumed = self._vocabulary.network == "pending"
        for first, second in combinations_with_replacement(subjects, 2):
            if first is second or (first.is_packet and second.is_packet):
                self._relate_pair(first, second, needs_same_sender=first is not second and not is_consumed)

    def _relate_pair(self, first: Subject, second: Subject, *, needs_same_sender: bool) -> None:
        other = second.rename()
        loop = f"{first.loop} {other.loop}" + (" if p.sender == q.sender" if needs_same_sender else "")
        table = Table(self._vocabulary, loop, f"{first.variables}, {other.variables}", self._states)
        for subject in (first, other):
            self._list_atoms(table, subject.terms)
        pairs = (
            zip(first.terms, other.terms, strict=True)
            if first is second
            else product(first.terms, other.terms)
        )
        across = self._compare(table, pairs)
        equalities = [x for x in across if x.operator == "=="]
        keys = [key for size in range(4) for key in combinations(equalities, size)]
        tests = [x for x in across if x.operator in ("<", ">")] + [
            *table.list_modes([*first.terms, *other.terms])
        ]
        guards: list[Guard] = [*keys, *((*key, test) for key in keys if len(key) < 3 for test in tests)]
        unequal = [table.compare(x.terms[0], "!=", x.terms[1]) for x in equalities if first is not second]
        known = [*self._known[first, ""], *_rename(self._known[second, ""], SECOND)]
        name = f"two_{first.name}" if first is second else f"{first.name}_and_{second.name}"
        self._derive((first, other.loop), name, table, guards, [*across, *unequal], known)

    def _derive(
        self,
        key: tuple[Subject, str],
        name: str,
        table: Table,
        guards: Iterable[Guard],
        conclusions: Iterable[Atom],
        known: Known,
    ) -> None:
        for guard, conclusion in known:
            table.assume(guard, conclusion)
        clauses = table.find_clauses(guards, conclusions)
        if not table.rows and (key[0].is_packet and not key[1].startswith(("all ", "w."))):
            clauses = [((), Atom("False", "never", (), (), "", 0, 1), 1)]
        self.candidates.append(Candidates(name, table.loop, clauses))
        chosen = drop_implied(name, table.loop, clauses, ())
        self._known[key] = [([atom.text for atom in guard], clause.conclusion) for clause, guard in chosen]

    # -- atoms --

    def _list_modes(self, table: Table, terms: Sequence[Term]) -> list[Atom]:
        """Return the tests that divide the rows of a subject into cases."""
        atoms = self._compare(table, combinations(terms, 2))
        relations = [x for x in atoms if x.terms[0].is_node or _is_position_below(x)]
        return [
            x for x in (*table.list_modes(terms), *relations) if x.true & table.real and x.false & table.real
        ]

    def _list_atoms(self, table: Table, terms: Sequence[Term]) -> list[Atom]:
        atoms = [*table.list_modes(terms), *self._compare(table, combinations(terms, 2))]
        for term in (each for each in terms if isinstance(each.type, ty.IntType)):
            atoms += [table.test(term, ">=", 0)] if is_guessed(term.type) else []
            for constant in self._list_constants(table, term, is_added=False):
                atoms += [table.compare(term, relation, constant) for relation in ("<", "<=", ">=")]
        return atoms

    def _compare(self, table: Table, pairs: Iterable[tuple[Term, Term]]) -> list[Atom]:
        atoms = []
        for a, b in pairs:
            if not (a.is_scalar and a.text != b.text and self._vocabulary.are_comparable(a, b)):
                continue
            atoms.append(table.compare(a, "==", b))
            if isinstance(a.type, ty.SortType):
                atoms.append(table.compare(a, "!=", b))
            elif isinstance(a.type, ty.IntType):
                atoms += [table.compare(a, relation, b) for relation in ("<", ">", "<=", ">=")]
                offsets: list[Term | int] = [1, *self._list_constants(table, a, is_added=True)]
                atoms += [
                    table.compare(x, "<=", y, offset) for offset in offsets for x, y in ((a, b), (b, a))
                ]
        return atoms

    def _list_constants(self, table: Table, term: Term, *, is_added: bool) -> list[Term]:
        """Return the constants of the model that the program adds to an integer, or compares it with."""
        names = (
            self._vocabulary.quantities.list_constants(term.origin, is_added=is_added) if table.rows else []
        )
        return [
            Term(f"self.{name}", name, LENGTH)
            for name in names
            if not (is_added and name in self._vocabulary.free)
        ]


def _rename(known: Known, names: dict[str, str]) -> Known:
    return [
        ([rename(text, names) for text in guard], rename(conclusion, names)) for guard, conclusion in known
    ]


def _is_other_node(term: Term) -> bool:
    return term.is_node and term.text != "n"


def _is_position_below(atom: Atom) -> bool:
    position = {"<": atom.terms[0], ">": atom.terms[-1]}.get(atom.operator)
    return position is not None and position.name == "position"


def _is_equal_number(atom: Atom) -> bool:
    return atom.operator == "==" and isinstance(atom.terms[0].type, ty.IntType)


def _is_link(atom: Atom) -> bool:
    """True for a comparison under which a node may still be as a subject has left it, such as "in the same term"."""
    is_other_node = atom.operator == "!=" and atom.terms[0].text == "m"
    return is_other_node or _is_equal_number(atom) or _is_position_below(atom)
