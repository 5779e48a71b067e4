"""Check the satisfiability of quantified first-order formulas, given as SMT-LIB text, with Z3.

Each query is bounded by Z3's resource limit (`rlimit`) instead of by time, so a slow machine gives the same
answers. A timeout can also end a query, and is then reported as the reason.
"""

import weakref
from collections.abc import Callable, Mapping, Sequence
from ctypes import c_void_p
from functools import partial
from typing import Any

from attrs import evolve, frozen

from checker.lang.errors import InternalError
from checker.proofs.solvers.deadlines import SolverThread, Stopwatch
from checker.proofs.solvers.solver import Status
from checker.proofs.solvers.z3_library import Address, Z3Error, library

_REASONS = {
    "canceled": "it has used up its steps",
    "(incomplete quantifiers)": "it found no further way to apply the lemmas",
}


@frozen
class FirstOrderAnswer:
    """Z3's answer to a first-order query. For "unsat", `core` names the assumptions in the unsat core.

    It `is_reproducible` unless time, memory or the user has ended the query.
    """

    status: Status
    seconds: float
    reason: str = ""
    core: frozenset[str] = frozenset()
    is_reproducible: bool = True


class ContextPool:
    """Z3 contexts that are free for another query. Creating one takes longer than most queries.

    A context's past affects the order of Z3's search. So only a query that has run to its own end returns its context,
    and the same sequence of queries still gets the same answers.
    """

    def __init__(self) -> None:
        self.idle: list[Address] = []
        weakref.finalize(self, _delete_contexts, self.idle)


def _delete_contexts(contexts: Sequence[Address]) -> None:
    for context in contexts:
        library().del_context(context)


class FirstOrderQuery:
    """A query that Z3 starts solving at once, in its own thread, until `answer` or `close` is called.

    The query asks whether the assertions in `text` are satisfiable when the Boolean constants named in
    `assumed` are true. The answer is "unknown" if Z3 exceeds `steps` or the timeout. Without `model_based`,
    Z3 instantiates quantifiers only by their triggers, and gives up once none matches.
    """

    def __init__(
        self,
        text: str,
        assumed: Sequence[str] = (),
        *,
        steps: int,
        seed: int = 0,
        model_based: bool = True,
        memory_mb: int = 4000,
        timeout_s: float | None = None,
        stopped: Callable[[], bool] | None = None,
        pool: ContextPool | None = None,
    ) -> None:
        z3 = self._z3 = library()
        self._watch = Stopwatch(timeout_s, stopped)
        self._pool, self._is_reusable = pool, False
        context = self._context = pool.idle.pop() if pool and pool.idle else z3.new_context()
        options = {"random_seed": seed, "rlimit": steps, "max_memory": memory_mb, "mbqi": model_based}
        self._thread = SolverThread(
            partial(self._check, text, assumed, options), partial(z3.interrupt, context)
        )
        try:
            self._thread.start()
        except BaseException:
            self.close()
            raise

    def answer(self) -> FirstOrderAnswer:
        """Wait for the answer, then close the query. Call this at most once."""
        if not self._context:
            raise InternalError("the query was used after it was closed")
        try:
            answer, reason = self._thread.result(self._watch)
            self._is_reusable = not reason
            is_cut = reason and answer.status == "unknown"
            return evolve(answer, reason=reason, is_reproducible=False) if is_cut else answer
        except Z3Error as error:
            why = self._watch.reason_to_stop() or f"Z3 gave up: {error}"
            return FirstOrderAnswer("unknown", self._watch.seconds, why, is_reproducible=False)
        finally:
            if not self._thread.running:  # it can still be running after a second Ctrl-C
                self.close()

    def close(self) -> None:
        """Interrupt Z3 if it is still running, and release its memory."""
        self._thread.stop()
        context, self._context = self._context, 0
        if context and self._pool is not None and self._is_reusable:
            self._pool.idle.append(context)
        elif context:
            self._z3.del_context(context)

    def _check(self, text: str, assumed: Sequence[str], options: Mapping[str, int]) -> FirstOrderAnswer:
        """Run in the solver's thread. Parsing, and releasing the solver, each take as long as most queries."""
        z3, context = self._z3, self._context
        solver = z3.mk_simple_solver(context)
        z3.solver_inc_ref(context, solver)
        try:
            z3.set_options(context, solver, **options, ctrl_c=False)
            z3.solver_from_string(context, solver, text.encode())
            z3.raise_error(context)
            terms = {_bool_constant(z3, context, name): name for name in assumed}
            code = z3.solver_check_assumptions(context, solver, len(terms), (c_void_p * len(terms))(*terms))
            z3.raise_error(context)
            if code:
                core = frozenset(map(terms.__getitem__, z3.unsat_core(context, solver) if code < 0 else ()))
                return FirstOrderAnswer("sat" if code > 0 else "unsat", self._watch.seconds, core=core)
            message = z3.solver_get_reason_unknown(context, solver).decode(errors="replace")
            why = f"Z3 gave up: {_REASONS.get(message, message)}"
            return FirstOrderAnswer("unknown", self._watch.seconds, why, is_reproducible=message in _REASONS)
        finally:
            z3.solver_dec_ref(context, solver)


def _bool_constant(z3: Any, context: Address, name: str) -> Address:
    """Return the Boolean constant that the script declares under the given name."""
    symbol = z3.mk_string_symbol(context, name.encode())
    constant: Address = z3.mk_const(context, symbol, z3.mk_bool_sort(context))
    return constant
