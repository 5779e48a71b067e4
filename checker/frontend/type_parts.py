"""The old location of `checker.lang.type_parts`."""

# TEMPORARY
from checker.lang.type_parts import all_parts, direct_parts

__all__ = ["all_parts", "direct_parts"]
