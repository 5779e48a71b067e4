"""A causally consistent store: a replica holds back each write until it has applied the causes of that write.

Source: Mustaque Ahamad and others, "Causal Memory: Definitions, Implementation, and Programming", 1995.

A message stays in the state once it is sent, so it can arrive late, twice or never. A read returns the local copy, and
a write stands for its own value. Left out: client histories and partitions, which
`causal-store-against-all` has.
"""

from dataclasses import dataclass

from quorate import Map, Model, Shared, Size, Sort, action, always, each, final, frozen, one_of, sometimes


class Replica(Sort, label="r"): ...


class Key(Sort, label="k"): ...


@dataclass(frozen=True)
class Write:
    origin: Replica
    number: int


@dataclass(frozen=True)
class Update:
    write: Write
    key: Key
    clock: Map[Replica, int]  # the vector clock of the origin before the write


class State(Shared):
    data: dict[Replica, dict[Key, Write | None]] = each(each(None))
    clock: dict[Replica, dict[Replica, int]] = each(each(0))  # the number of writes applied, by origin
    sent: set[Update] = set()
    # Only the properties read these, so they test the clocks rather than trust them.
    applied: dict[Replica, set[Write]] = each(set())
    causes: dict[Write, set[Write]] = {}


@frozen
class SimpleCausalStore(Model[State]):
    """A causal store on one page: no replica shows an effect without its cause."""

    replicas: Size[Replica] = 3
    keys: Size[Key] = 1
    max_writes: int = 2

    @action
    def write(self, s: State, r: Replica, key: Key) -> None:
        """A replica applies a client's write at once, and sends it to the others."""
        if len(s.sent) < self.max_writes:
            m = Update(Write(r, s.clock[r][r] + 1), key, Map(s.clock[r]))
            s.causes[m.write] = set(s.applied[r])
            s.sent.add(m)
            self.apply(s, r, m)

    @action
    def deliver(self, s: State, r: Replica, m: Update = one_of(State.sent)) -> None:
        if self.is_new(s, r, m) and self.has_causes(s, r, m):
            self.apply(s, r, m)

    def is_new(self, s: State, r: Replica, m: Update) -> bool:
        return m.write.number > s.clock[r][m.write.origin]

    def has_causes(self, s: State, r: Replica, m: Update) -> bool:
        return all(m.clock[q] <= s.clock[r][q] for q in self.every(Replica))

    def apply(self, s: State, r: Replica, m: Update) -> None:
        s.data[r][m.key] = m.write
        s.clock[r][m.write.origin] = m.write.number
        s.applied[r].add(m.write)

    @always
    def causal_order(self, s: State) -> bool:
        """A replica that has applied a write has applied its causes."""
        return all(s.causes[w] <= applied for w in s.causes for applied in s.applied.values() if w in applied)

    @always
    def read_your_writes(self, s: State) -> bool:
        """A replica has applied the writes of its own client."""
        return all(m.write in s.applied[m.write.origin] for m in s.sent)

    @always
    def no_stale_reads(self, s: State) -> bool:
        """Once a replica has applied a write, a read of its key returns that write, or a concurrent or later one."""
        return all(
            s.data[r][m.key] is not None and s.data[r][m.key] not in s.causes[m.write]
            for r in s.data
            for m in s.sent
            if m.write in s.applied[r]
        )

    @sometimes
    def replicas_diverge(self, s: State) -> bool:
        """Concurrent writes may be applied in different orders: causal consistency is not convergence."""
        return any(s.applied[a] == s.applied[b] and s.data[a] != s.data[b] for a in s.data for b in s.data)

    @final
    def all_delivered(self, s: State) -> bool:
        return all(len(applied) == self.max_writes for applied in s.applied.values())


@frozen
class SimpleCausalStoreFifo(SimpleCausalStore):
    """Broken: it relies on TCP, which orders only the writes of each origin."""

    def has_causes(self, s: State, r: Replica, m: Update) -> bool:
        return m.clock[m.write.origin] <= s.clock[r][m.write.origin]


@frozen
class SimpleCausalStoreAppliesDuplicates(SimpleCausalStore):
    """Broken: an update that arrives again is applied again."""

    def is_new(self, s: State, r: Replica, m: Update) -> bool:
        return m.write.origin != r
