"""The dispatch table of the first-order evaluator: one handler for each class of IR expression."""

from __future__ import annotations

from checker.compiler.ir.nodes import Expr
from checker.compiler.ir.program import Program
from checker.proofs.first_order.collections import COLLECTIONS
from checker.proofs.first_order.free_constants import FreeConstants
from checker.proofs.first_order.machine import Machine, Row
from checker.proofs.first_order.ranging import RANGING
from checker.proofs.first_order.scalars import SCALARS
from checker.proofs.first_order.signature import Signature

ROWS: dict[type[Expr], Row] = {**SCALARS, **COLLECTIONS, **RANGING}


def machine(program: Program, free: FreeConstants, signature: Signature) -> Machine:
    """Create the first-order evaluator for a program."""
    return Machine(program, free, signature, ROWS)
