"""Minimal ctypes bindings for Z3's C API.

Python wrapper objects cost ten times as much as the terms that they wrap, so terms are plain addresses here.
The context does not count references, and its terms live as long as it does. The functions come from the
shared library that the `z3` package loads. This is the only module that imports `z3`, and it does so lazily.
"""

import ctypes
from collections.abc import Callable
from functools import cache
from typing import Any

from checker.lang.errors import InternalError

Address = int
"""A pointer to a Z3 context, term, solver or model."""

_C_TYPES: dict[str, Any] = {
    "p": ctypes.c_void_p, "i": ctypes.c_int, "u": ctypes.c_uint, "b": ctypes.c_bool, "s": ctypes.c_char_p,
    "q": ctypes.c_uint64, "-": None,
}  # fmt: skip

_SIGNATURES = {
    # name: result type, then argument types (p: pointer, i: int, u: unsigned, b: bool, q: uint64, s: string,
    # -: void)
    "mk_config": "p", "del_config": "-p", "mk_context": "pp", "del_context": "-p",
    "set_error_handler": "-pp", "get_error_code": "ip", "get_error_msg": "spi", "interrupt": "-p",
    "get_full_version": "s", "get_estimated_alloc_size": "q",
    "mk_string_symbol": "pps", "mk_int_symbol": "ppi", "mk_bool_sort": "pp", "mk_true": "pp", "mk_false": "pp",
    "mk_const": "pppp", "mk_not": "ppp", "mk_eq": "pppp", "mk_ite": "ppppp", "mk_and": "ppup",
    "mk_implies": "pppp", "get_app_decl": "ppp",
    "mk_simple_solver": "pp", "mk_params": "pp", "params_inc_ref": "-pp", "params_dec_ref": "-pp", "params_set_uint": "-pppu",
    "params_set_bool": "-pppb", "mk_solver_for_logic": "ppp", "solver_inc_ref": "-pp", "solver_dec_ref": "-pp",
    "solver_set_params": "-ppp", "solver_assert": "-ppp", "solver_from_string": "-pps",
    "solver_check_assumptions": "ippup", "solver_get_reason_unknown": "spp", "solver_get_model": "ppp",
    "solver_get_unsat_core": "ppp", "model_inc_ref": "-pp", "model_dec_ref": "-pp",
    "model_get_const_interp": "pppp", "get_bool_value": "ipp",
    "ast_vector_inc_ref": "-pp", "ast_vector_dec_ref": "-pp", "ast_vector_size": "upp",
    "ast_vector_get": "pppu",
}  # fmt: skip

_SLOW = ("mk_context", "del_context", "solver_from_string", "solver_check_assumptions", "solver_dec_ref")
"""The functions that release the interpreter's lock. Getting it back from a busy thread takes milliseconds."""


class Z3Error(Exception):
    """Raised when Z3 reports an error, with Z3's message."""


class Library:
    """Exposes Z3's C functions as attributes without the `Z3_` prefix: `library.mk_not(context, term)`."""

    def __init__(self) -> None:
        from z3 import z3core

        for name, signature in _SIGNATURES.items():
            result, *arguments = (_C_TYPES[letter] for letter in signature)
            prototype = (ctypes.CFUNCTYPE if name in _SLOW else ctypes.PYFUNCTYPE)(result, *arguments)
            setattr(self, name, prototype(_address(getattr(z3core, f"Z3_{name}"))))

    def __getattr__(self, name: str) -> Callable[..., Any]:
        raise InternalError(f"there is no binding for the Z3 function {name}")

    def raise_error(self, context: Address) -> None:
        """Raise `Z3Error` if the last call on the context failed."""
        code = self.get_error_code(context)
        if code:
            raise Z3Error(self.get_error_msg(context, code).decode(errors="replace"))

    def new_context(self) -> Address:
        """Create a context that does not count references to terms, and that reports errors as codes."""
        config = self.mk_config()
        context: Address = self.mk_context(config)
        self.del_config(config)
        self.set_error_handler(context, None)
        return context

    def set_options(self, context: Address, solver: Address, **options: bool | int) -> None:
        """Set parameters of a solver."""
        params = self.mk_params(context)
        self.params_inc_ref(context, params)
        for name, value in options.items():
            set_value = self.params_set_bool if isinstance(value, bool) else self.params_set_uint
            set_value(context, params, self.mk_string_symbol(context, name.encode()), value)
        self.solver_set_params(context, solver, params)
        self.raise_error(context)
        self.params_dec_ref(context, params)

    def new_finite_solver(self, context: Address, **options: bool | int) -> Address:
        """Create a solver for finite domains, which the caller must release."""
        solver: Address = self.mk_solver_for_logic(context, self.mk_string_symbol(context, b"QF_FD"))
        self.solver_inc_ref(context, solver)
        self.set_options(context, solver, **options)
        return solver

    def unsat_core(self, context: Address, solver: Address) -> list[Address]:
        """Return the assumptions that the last check needed."""
        vector = self.solver_get_unsat_core(context, solver)
        self.raise_error(context)
        self.ast_vector_inc_ref(context, vector)
        size = self.ast_vector_size(context, vector)
        core = [self.ast_vector_get(context, vector, index) for index in range(size)]
        self.ast_vector_dec_ref(context, vector)
        return core


def _address(function: Any) -> int:
    """Return the address of the C function that a `z3core` wrapper holds in a default argument."""
    for default in function.__defaults__ or ():
        if hasattr(default, "f"):
            return ctypes.cast(default.f, ctypes.c_void_p).value or 0
    raise InternalError(f"cannot find the C function behind {function.__name__} in this version of z3-solver")


KEPT_BYTES = 31 << 20
"""Size of the block that `_keep_freed_memory` frees. glibc does not raise its thresholds for much larger blocks."""


def _keep_freed_memory() -> None:
    """Make the allocator reuse the memory of one Z3 context for the next.

    Each context fills 16 MB of tables. glibc returns them to the system, and getting them back takes longer
    than most queries. After a larger block has been freed, glibc keeps up to twice that size (see
    M_MMAP_THRESHOLD in mallopt(3)). The block is never touched, so it has no effect on other allocators.
    """
    bytes(KEPT_BYTES)


@cache
def library() -> Library:
    """Return the Z3 bindings, loading them on the first call."""
    _keep_freed_memory()
    return Library()


def version() -> str:
    """Return the version of Z3, such as "5.4.1.0"."""
    text: str = library().get_full_version().decode()
    return text.removeprefix("Z3 ").split()[0]


def answer(text: str, seed: int) -> str:
    """Run Z3 on an SMT-LIB script. Return "sat", "unsat", or "unknown" followed by the reason."""
    z3 = library()
    context = z3.new_context()
    solver = z3.new_finite_solver(context, random_seed=seed)
    z3.solver_from_string(context, solver, text.encode())
    z3.raise_error(context)
    code: int = z3.solver_check_assumptions(context, solver, 0, None)
    z3.raise_error(context)
    if code == 0:
        return f"unknown {z3.solver_get_reason_unknown(context, solver).decode(errors='replace')}"
    return "sat" if code > 0 else "unsat"
