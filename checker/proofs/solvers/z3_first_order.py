"""Check the satisfiability of quantified first-order formulas, given as SMT-LIB text, with Z3.

Each query is bounded by Z3's resource limit (`rlimit`) instead of by time, so a slow machine gives the same
answers. A timeout can also end a query, and is then reported as the reason.
"""

import ctypes
import weakref
from collections.abc import Callable, Sequence
from typing import Any

from attrs import frozen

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
        self._solver: Address = z3.mk_simple_solver(context)
        z3.solver_inc_ref(context, self._solver)
        self._thread = SolverThread(self._check, lambda: z3.interrupt(context))
        self._text, self._assumed = text, assumed
        try:
            options = {"random_seed": seed, "rlimit": steps, "max_memory": memory_mb, "mbqi": model_based}
            z3.set_options(context, self._solver, **options, ctrl_c=False)
            self._thread.start()
        except BaseException:
            self.close()
            raise

    def answer(self) -> FirstOrderAnswer:
        """Wait for the answer, then close the query. Call this at most once."""
        z3, context, solver = self._z3, self._context, self._solver
        if not context:
            raise InternalError("the query was used after it was closed")
        try:
            (code, seconds), reason = self._thread.result(self._watch)
            self._is_reusable = not reason
            if code:
                terms = z3.unsat_core(context, solver) if code < 0 else []
                core = frozenset(self._terms[term] for term in terms)
                return FirstOrderAnswer("sat" if code > 0 else "unsat", seconds, core=core)
            message = z3.solver_get_reason_unknown(context, solver).decode(errors="replace")
            why = reason or f"Z3 gave up: {_REASONS.get(message, message)}"
            return FirstOrderAnswer(
                "unknown", seconds, why, is_reproducible=not reason and message in _REASONS
            )
        except Z3Error as error:
            self._is_reusable = False
            why = self._watch.reason_to_stop() or f"Z3 gave up: {error}"
            return FirstOrderAnswer("unknown", self._watch.seconds, why, is_reproducible=False)
        finally:
            if not self._thread.running:  # it can still be running after a second Ctrl-C
                self.close()

    def close(self) -> None:
        """Interrupt Z3 if it is still running, and release its memory."""
        self._thread.stop()
        context, self._context = self._context, 0
        if context:
            self._z3.solver_dec_ref(context, self._solver)
            if self._pool is not None and self._is_reusable:
                self._pool.idle.append(context)
            else:
                self._z3.del_context(context)

    def _check(self) -> tuple[int, float]:
        """Return Z3's result code and the elapsed seconds. Parsing takes as long as most queries, so it is here too."""
        self._z3.solver_from_string(self._context, self._solver, self._text.encode())
        self._z3.raise_error(self._context)
        self._terms = {_bool_constant(self._z3, self._context, name): name for name in self._assumed}
        array = (ctypes.c_void_p * len(self._terms))(*self._terms)
        code: int = self._z3.solver_check_assumptions(self._context, self._solver, len(array), array)
        self._z3.raise_error(self._context)
        return code, self._watch.seconds


def _bool_constant(z3: Any, context: Address, name: str) -> Address:
    """Return the Boolean constant that the script declares under the given name."""
    symbol = z3.mk_string_symbol(context, name.encode())
    constant: Address = z3.mk_const(context, symbol, z3.mk_bool_sort(context))
    return constant
