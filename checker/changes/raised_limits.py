"""Builds an instance of a model with more faults or a later horizon."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from typing import Any

from checker.changes.rewriting import Draft, derived, with_environment
from checker.changes.step_code import ITEM, Path
from checker.frontend.marks import marked_methods
from checker.lang import source
from checker.lang.extensions import method_hints
from checker.lang.hints import type_arguments
from checker.lang.introspection import signature
from checker.lang.model import Model, constants_of, initial


def with_limits(model: Model[Any], limits: Mapping[str | Path, int]) -> Model[Any]:
    """Return the model with other values for constants, and for fields of its initial states."""
    cls, own = type(model), constants_of(model)
    constants = {name: value for name, value in limits.items() if isinstance(name, str)}
    fields = {path: value for path, value in limits.items() if not isinstance(path, str)}
    added = {name: (int, value) for name, value in constants.items() if name not in own}
    if fields or added:
        cls = derived(cls, cls.__name__, _draft_initial_methods(cls, fields) if fields else [], added)
    return cls(**own | constants)


def _draft_initial_methods(cls: type[Any], fields: Mapping[Path, int]) -> list[Draft]:
    """Draft overrides of the @initial methods that also assign the fields."""
    methods = {
        name: function for name, (function, role) in marked_methods(cls).items() if role.kind == "initial"
    }
    if not methods:
        hints = {"s": next(iter(type_arguments(cls, Model).values()))}
        like = initial(with_environment(next(iter(marked_methods(cls).values()))[0], hints, {}))
        like.__defaults__ = like.__kwdefaults__ = like.__doc__ = None
        return [_draft("default_state", ["self", "s"], _write_assignments("s", fields), like)]
    drafts = []
    for name, function in methods.items():
        parameters = list(signature(function).parameters)
        call = f"_Original.{name}({', '.join(parameters)})"
        if source.returns_value(function):
            body = [f"_state = {call}", "if _state is None: return None"]
            body += [*_write_assignments("_state", fields), "return _state"]
        else:
            body = [call, *_write_assignments(parameters[1], fields)]
        like = with_environment(function, method_hints(cls, function), {"_Original": cls})
        drafts.append(_draft(name, parameters, body, like))
    return drafts


def _write_assignments(state: str, fields: Mapping[Path, int]) -> list[str]:
    lines = []
    for path, value in fields.items():
        target, indent = state, ""
        for index, part in enumerate(path):
            if part == ITEM:
                lines.append(f"{indent}for _key{index} in {target}:")
                indent += "    "
            target += f"[_key{index}]" if part == ITEM else f".{part}"
        lines.append(f"{indent}{target} = {value}")
    return lines


def _draft(name: str, parameters: list[str], body: list[str], like: Any) -> Draft:
    node = ast.parse("\n    ".join([f"def {name}({', '.join(parameters)}):", *body])).body[0]
    assert isinstance(node, ast.FunctionDef)
    return Draft(node, like)
