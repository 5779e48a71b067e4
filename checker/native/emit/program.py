"""Assembles the translation unit of a model: defines, types, functions, and the runtime's includes."""

from __future__ import annotations

from collections.abc import Sequence

from checker.compiler.ir.program import RUNNING, Program
from checker.lang.types import SortType
from checker.native.emit.actions import interface
from checker.native.emit.unit import Unit
from checker.native.layout.layouts import Layouts
from checker.native.layout.state import PackedState, packed_state
from checker.native.symmetry.unit import Part, symmetry_part

QUIET = """\
/* Items of an array beyond its length are never read, which compilers cannot know. */
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
"""


def emit(program: Program, layouts: Layouts, sorts: Sequence[SortType] = ()) -> str:
    """Generate the C source of a model, with symmetry reduction over `sorts` if any are given."""
    unit = Unit(program, layouts)
    layouts.name(program.state)
    entry_points = interface(unit)
    packed = packed_state(layouts, program.state)
    symmetry = symmetry_part(layouts, program.state, sorts)
    parts = [
        _head(program),
        _defines(unit, packed, symmetry),
        QUIET,
        '#include "model.h"\n',
        unit.text(),
        packed.text,
        symmetry.text if symmetry else "",
        entry_points,
        '#include "search.c"\n',
        '#include "graph.c"\n' if program.marks is not None else "",
    ]
    return "\n".join(part for part in parts if part)


def _head(program: Program) -> str:
    """Format the comment at the top of the generated file."""
    constants = ", ".join(f"{name}={value!r}" for name, _, value in program.constants if name != RUNNING)
    return (
        f"/* {program.name}({constants}): generated from the spec.\n"
        " *\n"
        " * Types and the operations on them come first, then the functions of the spec under their own\n"
        " * names, then its actions and properties, and last what the search calls. */\n"
    )


def _letters(program: Program) -> dict[str, int]:
    if program.marks is None:
        return {}
    return {"LETTERS": 1, "ATOMS": len(program.atoms), "MARKS": program.marks}


def _refinements(program: Program) -> dict[str, str]:
    mask = sum(1 << number for number, step in enumerate(program.asked("step")) if step.is_refinement)
    return {"REFINEMENTS": f"UINT64_C({mask})"} if mask else {}


def _defines(unit: Unit, packed: PackedState, symmetry: Part | None) -> str:
    """Format the `#define`s that configure the runtime for this model. They must precede its includes."""
    program = unit.program
    values = {
        "STATE_WORDS": packed.words,
        "STATE_BITS": packed.bits,
        "ACTIONS": len(program.actions),
        "BOUNDS": len(packed.bounds),
        "ALWAYS": len(program.asked("always")),
        "STEPS": len(program.asked("step")),
        "SOMETIMES": len(program.asked("sometimes")),
        "HAS_BOUNDARY": int(bool(program.boundary)),
        "HAS_FINAL": int(bool(program.final)),
        "CAN_ESCAPE": int(unit.escapes),
        "SYMMETRY": int(symmetry is not None),
        **(symmetry.defines if symmetry else {}),
        **_letters(program),
        **_refinements(program),
    }
    return "".join(f"#define {name} {value}\n" for name, value in values.items())
