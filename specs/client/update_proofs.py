"""The lemmas that prove the models of the coroutines in `updates.py`.

They name the awaits of one coroutine, so they are in subclasses, which the broken variants do not inherit from.
"""

from abc import abstractmethod
from typing import Any

from quorate import frozen, lemma

from specs.client.update_models import (
    KEY,
    CasClient,
    Client,
    OptimisticClient,
    Request,
    RetryClient,
    RetryState,
    Site,
    Sites,
    State,
    VectorClient,
    _Increments,
    add_one,
)
from specs.client.updates import Vector


@frozen
class _IncrementsProof(_Increments):
    """What the two proofs share: each success has a number of its own, and a client succeeds at most once."""

    @abstractmethod
    def unreported(self, s: State, c: Client) -> int | None:
        """Return the result of a client whose write has succeeded, while the reply is on its way."""

    @abstractmethod
    def late_writes(self, s: State, c: Client) -> int:
        """Count the writes that a client has given up on, and that can still take effect."""

    @abstractmethod
    def late_reads(self, s: State, c: Client) -> int:
        """Count the reads that a client has given up on."""

    @lemma
    def unreported_results_are_new(self, s: State) -> bool:
        return all(
            1 <= result <= s.store.values.get(KEY, 0)
            and result not in s.results.values()
            and all(other == c or self.unreported(s, other) != result for other in self.every(Client))
            for c in self.every(Client)
            if (result := self.unreported(s, c)) is not None
        )

    @lemma
    def only_the_last_call_is_late(self, s: State) -> bool:
        return all(
            self.late_writes(s, c) <= 1
            and (s.waits_at(c, "client.done") or (self.late_writes(s, c) == 0 and self.late_reads(s, c) == 0))
            for c in self.every(Client)
        )

    @lemma
    def one_increment_per_client(self, s: State) -> bool:
        used_up = {
            c
            for c in self.every(Client)
            if self.unreported(s, c) is not None
            or (s.waits_at(c, "client.done") and self.late_writes(s, c) == 0)
        }
        return bool(0 <= s.store.values.get(KEY, 0) <= len(used_up))


WRITE, WRITTEN = "client.update_write", "client.update_write_returns"


@frozen
class OptimisticClientProof(_IncrementsProof, OptimisticClient):
    """`update` loses no update and applies none twice, with any number of clients."""

    def unreported(self, s: State, c: Client) -> int | None:
        has_succeeded = s.waits_at(c, WRITTEN) and s.local_at(c, WRITTEN, "reply")
        return s.local_at(c, WRITTEN, "new") if has_succeeded else None

    def late_writes(self, s: State, c: Client) -> int:
        return len(s.calls_at(c, WRITE))

    def late_reads(self, s: State, c: Client) -> int:
        return len(s.calls_at(c, "client.update_read"))

    @lemma
    def the_revision_is_the_value(self, s: State) -> bool:
        return bool(s.store.values.get(KEY, 0) == s.store.revisions.get(KEY, 0))

    @lemma
    def writes_add_one(self, s: State) -> bool:
        return all(
            (not s.waits_at(c, WRITE) or self.adds_one(s, c))
            and all(self.adds_one(s, call) for call in s.calls_at(c, WRITE))
            for c in self.every(Client)
        )

    def adds_one(self, s: State, caller: Any) -> bool:
        value = s.local_at(caller, WRITE, "value")
        return bool(s.local_at(caller, WRITE, "new") == value == s.local_at(caller, WRITE, "revision") + 1)


SWAP, SWAPPED = "client.increment_swap", "client.increment_swap_returns"


@frozen
class CasClientProof(_IncrementsProof, CasClient):
    """`increment` loses no increment and applies none twice, with any number of clients."""

    def unreported(self, s: State, c: Client) -> int | None:
        has_succeeded = s.waits_at(c, SWAPPED) and s.local_at(c, SWAPPED, "reply")
        return s.local_at(c, SWAPPED, "new") if has_succeeded else None

    def late_writes(self, s: State, c: Client) -> int:
        return len(s.calls_at(c, SWAP))

    def late_reads(self, s: State, c: Client) -> int:
        return len(s.calls_at(c, "client.increment_read"))

    @lemma
    def swaps_add_one(self, s: State) -> bool:
        return all(
            (not s.waits_at(c, SWAP) or self.adds_one(s, c))
            and all(self.adds_one(s, call) for call in s.calls_at(c, SWAP))
            for c in self.every(Client)
        )

    def adds_one(self, s: State, caller: Any) -> bool:
        local, argument = s.local_at(caller, SWAP, "new"), s.local_at(caller, SWAP, "new_2")
        return bool(local == argument == add_one(s.local_at(caller, SWAP, "old")))


# -- retries --------------------------------------------------------------------------------------


@frozen
class RetryClientProof(RetryClient):
    """`update_once` takes effect exactly once for each of the two requests."""

    @lemma
    def receipts_number_the_updates(self, s: RetryState) -> bool:
        values = s.store.values
        count = sum(1 for request in self.every(Request) if request in values)
        return (
            values.get(KEY, 0) == s.store.revisions.get(KEY, 0) == count
            and all(1 <= values[request] <= count for request in self.every(Request) if request in values)
            and (count < 2 or values["a"] != values["b"])
        )

    @lemma
    def results_come_from_receipts(self, s: RetryState) -> bool:
        return all(self.reports_its_receipt(s, request) for request in self.every(Request))

    def reports_its_receipt(self, s: RetryState, r: Request) -> bool:
        read, written = "client.update_once_read_returns", "client.update_once_write_with_receipt_returns"
        receipt = s.store.values.get(r)
        if s.waits_at(r, read):
            return s.local_at(r, read, "reply")[0] in (None, receipt)
        if s.waits_at(r, written):
            return not s.local_at(r, written, "reply") or s.local_at(r, written, "new") == receipt
        return not s.waits_at(r, "client.done") or (r in s.results and s.results[r] == receipt)

    @lemma
    def reads_return_the_revision(self, s: RetryState) -> bool:
        return all(
            self.has_read(s, r, "client.update_once_read_2")
            and self.has_read(s, r, "client.update_once_read_returns")
            for r in self.every(Request)
        )

    def has_read(self, s: RetryState, r: Request, where: str) -> bool:
        return (
            not s.waits_at(r, where)
            or add_one(s.local_at(r, where, "old")) == s.local_at(r, where, "revision") + 1
        )

    @lemma
    def writes_add_one(self, s: RetryState) -> bool:
        where = "client.update_once_write_with_receipt"
        return all(
            s.local_at(r, where, "new")
            == s.local_at(r, where, "value")
            == s.local_at(r, where, "revision") + 1
            for r in self.every(Request)
            if s.waits_at(r, where)
        )

    @lemma
    def attempts_outlast_the_timeouts(self, s: RetryState) -> bool:
        return 0 <= s.timeouts_so_far <= self.timeouts and all(
            self.can_retry(s, r, "client.update_once_read", 0)
            and self.can_retry(s, r, "client.update_once_read_2", 0)
            and self.can_retry(s, r, "client.update_once_read_returns", 0)
            and self.can_retry(s, r, "client.update_once_write_with_receipt", 0)
            and self.can_retry(s, r, "client.update_once_write_with_receipt_returns", 0)
            and self.can_retry(s, r, "client.update_once_read_times_out", 1)
            and self.can_retry(s, r, "client.update_once_read_times_out_2", 1)
            and self.can_retry(s, r, "client.update_once_write_with_receipt_times_out", 1)
            for r in self.every(Request)
        )

    def can_retry(self, s: RetryState, r: Request, where: str, unnoticed: int) -> bool:
        left = self.timeouts - s.timeouts_so_far + unnoticed
        return not s.waits_at(r, where) or s.local_at(r, where, "attempts") > left


# -- versioned counters ---------------------------------------------------------------------------


def has_incremented(s: Sites, site: Site) -> bool:
    """True if the counter at a site has received, or will receive, the reply that its write succeeded."""
    where = "counter.update_write_returns"
    return s.waits_at(site, where) and s.local_at(site, where, "reply")


@frozen
class VectorClientProof(VectorClient):
    """`increment_vector` and `merge_vector` count each increment of the two sites once."""

    def is_genuine(self, s: Sites, vector: Vector, writer: Site | None = None) -> bool:
        """True if a vector counts one increment for `writer` or for sites that will make no more."""
        return all(
            vector[site] == 1
            and (site == writer or has_incremented(s, site) or s.waits_at(site, "counter.done"))
            for site in self.every(Site)
            if site in vector
        )

    def loses_nothing(self, s: Sites, site: Site, where: str) -> bool:
        """True if the write at an await includes the stored vector, or will be refused."""
        store, revision = s.stores[site], s.local_at(site, where, "revision")
        includes = all(other in s.local_at(site, where, "value") for other in store.vector)
        return bool(revision < store.revision or (revision == store.revision and includes))

    @lemma
    def stored_vectors_are_genuine(self, s: Sites) -> bool:
        return all(
            self.is_genuine(s, store.vector)
            and store.revision >= (1 if store.vector else 0)
            and (site in store.vector or not has_incremented(s, site))
            for site, store in s.stores.items()
        )

    @lemma
    def increments_add_one_site(self, s: Sites) -> bool:
        where = "counter.update_write"
        return all(
            self.is_genuine(s, s.local_at(site, where, "value"), site)
            and site in s.local_at(site, where, "value")
            and self.loses_nothing(s, site, where)
            for site in self.every(Site)
            if s.waits_at(site, where)
        )

    @lemma
    def merges_include_both_vectors(self, s: Sites) -> bool:
        return all(self.merges(s, site) for site in self.every(Site))

    def merges(self, s: Sites, site: Site) -> bool:
        read, write, written = (
            "replicator.update_read",
            "replicator.update_write",
            "replicator.update_write_returns",
        )
        if s.waits_at(site, read):
            return self.is_genuine(s, s.local_at(site, read, "vector"))
        if s.waits_at(site, write):
            return (
                self.is_genuine(s, s.local_at(site, write, "vector"))
                and self.is_genuine(s, s.local_at(site, write, "value"))
                and all(
                    other in s.local_at(site, write, "value") for other in s.local_at(site, write, "vector")
                )
                and self.loses_nothing(s, site, write)
            )
        return not s.waits_at(site, written) or (
            self.is_genuine(s, s.local_at(site, written, "vector"))
            and (
                not s.local_at(site, written, "reply")
                or all(other in s.stores[site].vector for other in s.local_at(site, written, "vector"))
            )
        )
