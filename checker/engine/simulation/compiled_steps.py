"""The functions of a cluster that `steps.c` calls. They are in the compiled subset, and only the compiler reads them.

They leave the messages to the simulator's network, so that a state stays small.
"""

from typing import TYPE_CHECKING, Any

from checker.lang.protocol import Send
from checker.lang.values import Map
from checker.lang.world import Packet

if TYPE_CHECKING:
    from attrs import evolve
else:
    from checker.lang.records import evolve


def run_timeout(self: Any, w: Any, node: Any, timer: Any) -> Any:
    """Handle a timer."""
    return self.timeout(node, w.nodes[node], timer)


def run_request(self: Any, w: Any, node: Any, command: Any) -> Any:
    """Handle a request. If it is refused, the step does nothing."""
    step = self.request(node, w.nodes[node], command) if self._has_new_id(w, command) else None
    return step or (w.nodes[node], ())


def run_start(self: Any, w: Any, node: Any) -> Any:
    """Restart a node."""
    return self.start(node, w.nodes[node])


def list_packets(self: Any, me: Any, step: Any) -> Any:
    """Return the messages of a step."""
    return tuple(Packet(me, effect.to, effect.message) for effect in step[1] if isinstance(effect, Send))


def apply_step(self: Any, w: Any, me: Any, step: Any) -> Any:
    """Return the state after a step, without its messages."""
    effects = tuple(effect for effect in step[1] if not isinstance(effect, Send))
    return self.after(w, me, (step[0], effects))


def apply_crash(self: Any, w: Any, node: Any) -> Any:
    """Return the state after a crash."""
    return self.crashed(w, node, w.nodes[node])


def apply_disk_loss(self: Any, w: Any, node: Any) -> Any:
    """Return the state after a node has lost its disk."""
    return evolve(self._count_disk_loss(w), nodes=w.nodes.set(node, self._without_disk(w.nodes[node])))


def apply_tick(self: Any, w: Any) -> Any:
    """Return the state after a tick."""
    return evolve(w, nodes=Map({node: self._tick(w.nodes[node]) for node in w.nodes}))
