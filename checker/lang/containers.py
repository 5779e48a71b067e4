"""The old location of the container types."""

# TEMPORARY: delete this file when `MOVED` has it and `checker.result.codec` imports `checker.lang.types`.
from checker.lang.types import BagType, MapType, SeqType, SetType, TupleType, sorted_members

__all__ = ["BagType", "MapType", "SeqType", "SetType", "TupleType", "sorted_members"]
