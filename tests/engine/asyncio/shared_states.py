"""Lists the shared states that a model reaches, in a form that does not depend on how it was declared."""

from checker.engine.reference.projection import shared_fields
from checker.engine.reference.system import ReferenceSystem
from checker.lang.guesses import restart_if_outgrown
from checker.lang.plain import Text
from checker.lang.values import Map


def normalise(value):
    """Make a lowered and a tabulated value equal: only the former stores strings as members of an Enum."""
    if isinstance(value, Text):
        return value.value
    if isinstance(value, tuple | frozenset):
        return (tuple if isinstance(value, tuple) else frozenset)(map(normalise, value))
    if isinstance(value, Map):
        return frozenset(
            (normalise(k), normalise(v)) for k, v in value.pairs() if repr(v) != "<Absent.ABSENT: 0>"
        )
    if hasattr(type(value), "__attrs_attrs__"):
        return type(value).__name__, *(
            normalise(getattr(value, attribute.name)) for attribute in value.__attrs_attrs__
        )
    return value


@restart_if_outgrown
def reach(declare, model, limit=50_000):
    """Return the reachable shared states, and those of them in which a behaviour may end. None if there are too many."""
    declaration = declare(model)
    system, fields = ReferenceSystem(declaration), shared_fields(declaration)
    queue = list(dict.fromkeys(system.initial()))
    seen = set(queue)
    for state in queue:
        if len(seen) > limit:
            return None
        for _, _, after in system.successors(state):
            if after not in seen and system.fault(after, state) is None and system.inside(after):
                seen.add(after)
                queue.append(after)

    def view(state):
        return tuple(normalise(getattr(state, name)) for name in fields)

    return set(map(view, seen)), {view(state) for state in seen if system.final(state)}
