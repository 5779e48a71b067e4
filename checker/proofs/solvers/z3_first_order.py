"""Z3 on first-order formulas with quantifiers, as an SMT-LIB text: whether they can hold together.

The effort of an answer is bounded by a count of Z3's own steps, and not by a clock: so a slow machine gives the same
answers.  A clock may end a check as well, and then says so.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from attrs import frozen

from checker.lang.errors import InternalError
from checker.proofs.solvers.deadlines import Stopwatch, Watched
from checker.proofs.solvers.solver import Status
from checker.proofs.solvers.z3_library import Address, Z3Failed, library

Options = Mapping[str, bool | int]
"""Parameters of Z3's solver, by name."""


@frozen
class Refutation:
    """What Z3 said of a text; for "unsat", `core` names the assumptions that it needed."""

    status: Status
    seconds: float
    reason: str = ""
    core: frozenset[str] = frozenset()


class Refuting:
    """One question, on which Z3 works in a thread and a context of its own, from now until `answer` or `close`.

    It is whether the assertions of a text can hold together with some of its truth values, given by their names.  The
    answer is "unknown" after so many steps of Z3, or when the time is over.
    """

    def __init__(
        self,
        text: str,
        assumed: Sequence[str] = (),
        *,
        steps: int,
        seed: int = 0,
        memory_mb: int = 4000,
        timeout_s: float | None = None,
        stopped: Callable[[], bool] | None = None,
    ) -> None:
        z3 = self._z3 = library()
        self._watch = Stopwatch(timeout_s, stopped)
        config = z3.mk_config()
        context = self._context = z3.mk_context(config)
        z3.del_config(config)
        z3.set_error_handler(context, None)
        self._solver: Address = z3.mk_simple_solver(context)
        z3.solver_inc_ref(context, self._solver)
        self._watched = Watched(self._check, lambda: z3.interrupt(context))
        self._refused: Refutation | None = None
        try:
            _set(z3, context, self._solver, {"random_seed": seed, "rlimit": steps, "max_memory": memory_mb})
            z3.solver_from_string(context, self._solver, text.encode())
            z3.raise_error(context)
            self._terms = {_truth(z3, context, name): name for name in assumed}
            self._watched.start()
        except Z3Failed as error:
            self._refused = self._given_up(error)
        except BaseException:
            self.close()
            raise

    def answer(self) -> Refutation:
        """Wait for the answer, and close.  To be called once at most."""
        z3, context, solver = self._z3, self._context, self._solver
        if not context:
            raise InternalError("a question is used after it was closed")
        try:
            if self._refused is not None:
                return self._refused
            (found, seconds), reason = self._watched.result(self._watch)
            if found:
                core = _core(z3, context, solver, self._terms) if found < 0 else frozenset()
                return Refutation("sat" if found > 0 else "unsat", seconds, core=core)
            said = z3.solver_get_reason_unknown(context, solver).decode(errors="replace")
            return Refutation("unknown", seconds, reason or f"Z3 gave up: {said}")
        except Z3Failed as error:
            return self._given_up(error)
        finally:
            if not self._watched.running:  # as it may be after a second Ctrl-C
                self.close()

    def close(self) -> None:
        """End the work, if it goes on, and give back the memory."""
        self._watched.stop()
        context, self._context = self._context, 0
        if context:
            self._z3.solver_dec_ref(context, self._solver)
            self._z3.del_context(context)

    def _check(self) -> tuple[int, float]:
        """Z3's answer, and the seconds until it came."""
        array = (ctypes.c_void_p * len(self._terms))(*self._terms)
        found: int = self._z3.solver_check_assumptions(self._context, self._solver, len(array), array)
        self._z3.raise_error(self._context)
        return found, self._watch.seconds

    def _given_up(self, error: Z3Failed) -> Refutation:
        return Refutation("unknown", self._watch.seconds, f"Z3 gave up: {error}")


def _set(z3: Any, context: Address, solver: Address, options: Options) -> None:
    params = z3.mk_params(context)
    z3.params_inc_ref(context, params)
    for name, value in options.items():
        symbol = z3.mk_string_symbol(context, name.encode())
        if isinstance(value, bool):
            z3.params_set_bool(context, params, symbol, value)
        else:
            z3.params_set_uint(context, params, symbol, value)
    z3.params_set_bool(context, params, z3.mk_string_symbol(context, b"ctrl_c"), False)
    z3.solver_set_params(context, solver, params)
    z3.raise_error(context)
    z3.params_dec_ref(context, params)


def _truth(z3: Any, context: Address, name: str) -> Address:
    """The truth value that a text has declared under a name."""
    symbol = z3.mk_string_symbol(context, name.encode())
    found: Address = z3.mk_const(context, symbol, z3.mk_bool_sort(context))
    return found


def _core(z3: Any, context: Address, solver: Address, terms: Mapping[Address, str]) -> frozenset[str]:
    vector = z3.solver_get_unsat_core(context, solver)
    z3.raise_error(context)
    z3.ast_vector_inc_ref(context, vector)
    places = range(z3.ast_vector_size(context, vector))
    names = frozenset(terms[z3.ast_vector_get(context, vector, place)] for place in places)
    z3.ast_vector_dec_ref(context, vector)
    return names
