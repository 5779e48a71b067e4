"""The result of checking several models side by side: one verdict per model and property."""

from typing import Any

from attrs import frozen

from checker.result.cells import Cell, VerdictOfCells


@frozen
class ComparedModel(VerdictOfCells):
    """One model in a comparison. `words` is a short description, and `limits` are the bounds that it reached."""

    spec: str
    words: str
    constants: tuple[tuple[str, Any], ...]
    limits: tuple[str, ...] = ()

    def cell(self, name: str) -> Cell | None:
        """Return the outcome of a property, or None if the model has no property with that name."""
        return next((cell for cell in self.cells if cell.property == name), None)


@frozen
class Comparison:
    """The complete table of a comparison."""

    models: tuple[ComparedModel, ...]

    @property
    def properties(self) -> list[str]:
        """The names of the properties of all models, without duplicates."""
        return list(dict.fromkeys(cell.property for model in self.models for cell in model.cells))

    @property
    def exit_code(self) -> int:
        """1 if any property is violated, 0 if all hold, and 3 otherwise."""
        if any(model.violated for model in self.models):
            return 1
        return 0 if all(model.holds for model in self.models) else 3

    @property
    def warnings(self) -> tuple[str, ...]:
        """The warnings of all models, without duplicates."""
        return tuple(dict.fromkeys(text for model in self.models for text in model.warnings))

    @property
    def limits(self) -> tuple[str, ...]:
        """The bounds that were reached in any of the models."""
        return tuple(dict.fromkeys(bound for model in self.models for bound in model.limits))

    def __bool__(self) -> bool:
        """True if every property holds in every model."""
        return self.exit_code == 0
