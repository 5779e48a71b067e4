"""The dispatch table of the symbolic evaluator: one handler for each class of IR expression."""

from __future__ import annotations

from typing import Any

from checker.compiler.ir.program import Program
from checker.proofs.symbolic.circuit import Circuit
from checker.proofs.symbolic.collections import COLLECTIONS
from checker.proofs.symbolic.machine import Machine, Row
from checker.proofs.symbolic.ranging import RANGING
from checker.proofs.symbolic.scalars import SCALARS

ROWS: dict[type[Any], Row] = {**SCALARS, **COLLECTIONS, **RANGING}


def machine(program: Program, circuit: Circuit) -> Machine:
    """Create the symbolic evaluator for a program."""
    return Machine(program, circuit, ROWS)
