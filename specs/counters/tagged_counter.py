"""A counter behind a pointer, where compare-and-swap alone is not enough: the ABA problem.

Sources: IBM System/370 Principles of Operation, GA22-7000, appendix A ("Free-Pool-List Manipulation": a
counter beside the pointer); Maged Michael, "Hazard Pointers: Safe Memory Reclamation for Lock-Free Objects",
IEEE TPDS 15(6), 2004, section 2.3 (the ABA problem).

What is counted does not fit into a word of memory.  So it lies in a cell, and a word points to that cell.  To
increment, a client reads the pointer and what it points to, writes one more into a free cell, and swaps the
pointer if it is still the one that it has read.  The cell that was replaced is free again.

Between reading and swapping the pointer may go from A to B and back to A, while A holds something else by
then.  Comparing pointers does not notice.  A tag beside the pointer does, which every swap raises.

Guaranteed, each with what it rests on:

- No increment is lost.  This rests on the tag: it must not come round to the same number while a client is
  between reading and swapping.
- As long as anybody takes steps, all increments are made in the end, however steps are shared out.

Modelling decisions.

- To read the pointer with its tag, to read the cell, to write a free cell, and to swap are steps of their
  own.
- A client that writes a cell takes it in the same step, so that no two clients write the same cell.
- Each client increments `rounds` times.  A tag has `tags` values, and then begins again; by default it does
  not get that far.
- A cell that was read after it was freed may hold any number.  One more than that is cut off at the highest
  count, for it never comes to count.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Relaxed,
    Size,
    Sort,
    action,
    always,
    eventually,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)


class Client(Sort, label="c"):
    """Increments the counter some times."""


class Cell(Sort, label="m"):
    """A place in memory that can hold the count."""


Count = Annotated[int, Between(0, "clients * rounds")]
Tag = Annotated[int, Between(0, "tags - 1")]


@frozen
class Pointer:
    """Where the count lies, and how often the pointer was swapped."""

    shown_as: ClassVar[str] = "{cell} with tag {tag}"
    cell: Cell
    tag: Tag


@frozen
class Local:
    """A client: the pointer that it has read, the count that it has found, the cell that it has taken."""

    seen: Pointer | None
    count: Count | None
    taken: Cell | None
    done: Annotated[int, Between(0, "rounds")]  # how often it has incremented


@frozen
class State:
    """The memory and the clients."""

    pointer: Pointer
    cells: Map[Cell, Count]
    local: Map[Client, Local]


@frozen
class TaggedCounter(Model[State]):
    """Clients that swap a pointer with a tag."""

    clients: Size[Client] = 2
    cells: Size[Cell] = 3
    rounds: Annotated[int, Between(1, 4)] = 3
    tags: Annotated[int, Between(1, 16), Relaxed(1, "a pointer has no tag")] = 8

    @initial
    def begins(self, first: Cell) -> State:
        """Some cell holds zero, and the pointer names it."""
        return State(
            pointer=Pointer(first, 0),
            cells=Map.fill(self.every(Cell), 0),
            local=Map.fill(self.every(Client), self.begun(done=0)),
        )

    def begun(self, done: int) -> Local:
        """A client that has read nothing yet."""
        return Local(seen=None, count=None, taken=None, done=done)

    # -- the clients --

    @action
    def client_reads_pointer(self, s: State, c: Client) -> State | None:
        """Read the pointer and its tag, in one step."""
        local = s.local[c]
        if local.seen is not None or local.done == self.rounds:
            return None
        return evolve(s, local=s.local.set(c, evolve(local, seen=s.pointer)))

    @action
    def client_reads_cell(self, s: State, c: Client) -> State | None:
        """Read what the pointer points to, or what has become of it."""
        local = s.local[c]
        if local.seen is None or local.count is not None:
            return None
        return evolve(s, local=s.local.set(c, evolve(local, count=s.cells[local.seen.cell])))

    @action
    def client_takes(self, s: State, c: Client, cell: Cell) -> State | None:
        """Take a free cell, and write one more than was read."""
        local = s.local[c]
        if local.count is None or local.taken is not None or cell not in self.free(s):
            return None
        return evolve(
            s,
            cells=s.cells.set(cell, self.one_more(local.count)),
            local=s.local.set(c, evolve(local, taken=cell)),
        )

    def one_more(self, count: Count) -> Count:
        """One more, as far as a cell can hold it."""
        return min(count + 1, self.rounds * self.clients)

    def free(self, s: State) -> frozenset[Cell]:
        """The cells that nobody has taken, and that do not hold the count."""
        taken = frozenset(s.local[c].taken for c in s.local)
        return frozenset(cell for cell in s.cells if cell not in taken and cell != s.pointer.cell)

    @action
    def client_swaps(self, s: State, c: Client) -> State | None:
        """Point to the new cell, if the pointer is what was read; this frees the old one, or else the new."""
        local = s.local[c]
        if local.taken is None:
            return None
        if local.seen != s.pointer:
            return evolve(s, local=s.local.set(c, self.begun(local.done)))
        return evolve(
            s,
            pointer=Pointer(local.taken, (s.pointer.tag + 1) % self.tags),
            local=s.local.set(c, self.begun(local.done + 1)),
        )

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Client, ...]:
        return tuple(s.local)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent:
        """What a client has read or written, and what the counter holds after a swap."""
        c = arguments["c"]
        local = after.local[c]
        match action:
            case "client_reads_pointer":
                return c, ("reads the pointer: ", local.seen)
            case "client_reads_cell":
                return c, ("reads the cell: ", local.count)
            case "client_takes":
                return c, ("writes ", after.cells[arguments["cell"]], " into ", arguments["cell"])
            case _:
                return c, ("swaps; pointer: ", after.pointer, ", count: ", after.cells[after.pointer.cell])

    # -- what is guaranteed --

    @always
    def no_increment_is_lost(self, s: State) -> bool:
        """The counter holds the number of swaps that have succeeded."""
        return s.cells[s.pointer.cell] == sum(s.local[c].done for c in s.local)

    @always
    def nobody_takes_what_is_counted(self, s: State) -> bool:
        """The cell that holds the count is nobody's."""
        return all(s.local[c].taken != s.pointer.cell for c in s.local)

    # Why this holds, as long as no tag comes round.  A swap succeeds if pointer and tag are what was read.  Then
    # nobody has swapped since (the first lemma), so that what was read is still the count (the second).  The
    # client has written one more (the third) into a cell that nobody else could write (the last).

    @lemma
    def the_tag_counts_the_swaps(self, s: State) -> bool:
        """A tag is the number of swaps that have succeeded."""
        # Otherwise it might be the same again, after swaps that a client has not noticed.
        return s.pointer.tag == sum(local.done for local in s.local.values())

    @lemma
    def what_was_read_under_this_tag_holds(self, s: State) -> bool:
        """A client that has read a pointer with the present tag has the present pointer, and the count if any."""
        # A swap that succeeds is one of such a client.
        return all(
            local.seen is None
            or local.seen.tag < s.pointer.tag
            or (local.seen == s.pointer and local.count in {None, s.cells[s.pointer.cell]})
            for local in s.local.values()
        )

    @lemma
    def a_cell_that_was_taken_holds_one_more(self, s: State) -> bool:
        """A client that has taken a cell has written one more than it has read."""
        # This is what the counter holds after the swap.
        return all(
            local.taken is None
            or (local.count is not None and s.cells[local.taken] == self.one_more(local.count))
            for local in s.local.values()
        )

    @lemma
    def clients_go_step_by_step(self, s: State) -> bool:
        """A client that has read a count has read a pointer.  A client that has read a pointer has an increment left."""
        # Otherwise it might read another pointer, and take the old count for what that one names.
        return all(
            (local.count is None or local.seen is not None)
            and (local.seen is None or local.done < self.rounds)
            for local in s.local.values()
        )

    @lemma
    def nobody_shares_a_cell(self, s: State) -> bool:
        """No two clients have taken the same cell."""
        # Otherwise one might write what the pointer of the other names.
        return all(
            a == b or s.local[a].taken is None or s.local[a].taken != s.local[b].taken
            for a in s.local
            for b in s.local
        )

    # -- what happens in the end --

    @fairness
    def somebody_takes_steps(self) -> Formula[State]:
        """As long as any client can take a step, some client does."""
        return weakly_fair(
            taken(self.client_reads_pointer)
            | taken(self.client_reads_cell)
            | taken(self.client_takes)
            | taken(self.client_swaps)
        )

    @temporal
    def all_is_counted_in_the_end(self) -> Formula[State]:
        """All clients make all their increments."""
        return eventually(self.all_have_incremented)

    @final
    def all_have_incremented(self, s: State) -> bool:
        return all(s.local[c].done == self.rounds for c in s.local)

    # -- what can happen --

    @sometimes
    def the_pointer_comes_back(self, s: State) -> bool:
        """A client is about to swap, and the cell that it has read holds the count again, but another."""
        return any(
            local.taken is not None
            and local.seen is not None
            and local.seen.cell == s.pointer.cell
            and local.count != s.cells[s.pointer.cell]
            for local in s.local.values()
        )

    @sometimes
    def a_cell_is_freed_under_a_reader(self, s: State) -> bool:
        """What a client is about to read is no longer the count."""
        return any(
            local.seen is not None and local.count is None and local.seen.cell != s.pointer.cell
            for local in s.local.values()
        )


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class TaggedCounterWithoutTag(TaggedCounter):
    """Broken: the pointer has no tag, and one that has come back is taken for one that never left.

    This is the ABA problem.  IBM's manual warns of it where it shows how to use compare-and-swap.
    """

    tags: Annotated[int, Between(1, 16)] = 1


@frozen
class TaggedCounterComesRound(TaggedCounter):
    """Broken: the tag is too short: it has one bit, and is the same again after two swaps.

    A tag only makes it unlikely: IBM's manual counts on nobody being held up for as long as 32 bits last.
    """

    tags: Annotated[int, Between(1, 16)] = 2
