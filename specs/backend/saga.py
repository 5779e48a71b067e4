"""A saga: a sequence of local transactions, each with a compensation that undoes it.

Source: Hector Garcia-Molina and Kenneth Salem, "Sagas", SIGMOD 1987.

An orchestrator logs an order, reserves stock, takes the payment, and logs the completion. After a refusal, a timeout
or a crash, it logs an abort and compensates both steps. A compensation leaves a tombstone, which refuses a request
that arrives after it.

Modelling decisions. There is one order. Each participant is a table with a row for it, and may decline. A call
that times out may have taken effect, or may take effect at any later time. Compensations are never declined.
"""

from quorate import Model, Shared, always, at_end, choose, frozen, process, sometimes

from specs.services.table import Table

ORDER = "order"


class State(Shared):
    """The orchestrator's log, and the databases of the two participants."""

    log: Table  # "started", and then "completed" or "aborted"
    stock: Table  # "done" or "cancelled"
    payments: Table


@frozen
class Saga(Model[State]):
    """An orchestrated saga completes both of its steps or compensates them."""

    timeouts: int = 1
    crashes: int = 0
    late: bool = True

    @process(restart=True)
    async def orchestrator(self, s: State) -> None:
        while True:
            try:
                return await self.run(s)
            except TimeoutError:
                continue  # recover from the log, as after a crash

    async def run(self, s: State) -> None:
        is_new = await s.log.insert(ORDER, "started")
        succeeded = is_new and await self.perform(s.stock) and await self.perform(s.payments)
        await s.log.compare_and_set(ORDER, "started", "completed" if succeeded else "aborted")
        if await s.log.get(ORDER) == "aborted":
            await self.compensate(s.payments)
            await self.compensate(s.stock)

    async def perform(self, participant: Table) -> bool:
        is_declined = choose((False, True))
        return not is_declined and await participant.insert(ORDER, "done")

    async def compensate(self, participant: Table) -> None:
        await participant.put(ORDER, "cancelled")

    def steps_done(self, s: State) -> int:
        return (s.stock.rows.get(ORDER) == "done") + (s.payments.rows.get(ORDER) == "done")

    @always
    def completed_means_done(self, s: State) -> bool:
        """A completed order has its stock and its payment."""
        return s.log.rows.get(ORDER) != "completed" or self.steps_done(s) == 2

    @at_end
    def all_or_nothing(self, s: State) -> bool:
        """In the end, the order is completed, or none of its steps remains in effect."""
        return s.log.rows.get(ORDER) == "completed" or self.steps_done(s) == 0

    @sometimes
    def completes(self, s: State) -> bool:
        """An order can be completed."""
        return s.log.rows.get(ORDER) == "completed"


# -- broken variants ------------------------------------------------------------------------------


@frozen
class SagaWithoutTombstones(Saga):
    """Broken: a compensation deletes the row, so a delayed request can still take effect after it."""

    async def compensate(self, participant: Table) -> None:
        await participant.delete(ORDER)


@frozen
class SagaSkipsFailedStep(Saga):
    """Broken: a timeout counts as a refusal, and only the steps before the failed one are compensated."""

    async def run(self, s: State) -> None:
        if not await s.log.insert(ORDER, "started"):
            await super().run(s)
        elif await self.perform(s.stock):
            try:
                is_paid = await self.perform(s.payments)
            except TimeoutError:
                is_paid = False
            if is_paid:
                await s.log.compare_and_set(ORDER, "started", "completed")
            else:
                await self.compensate(s.stock)


@frozen
class SagaWithoutRecovery(Saga):
    """Broken: the saga runs inside a request handler, and nothing resumes it after a crash."""

    crashes: int = 1

    @process
    async def orchestrator(self, s: State) -> None:
        await super().orchestrator(s)
