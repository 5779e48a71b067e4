"""`Goal`: what a cluster must achieve once faults stop. The simulator checks it on samples, and no search does."""

from collections.abc import Callable
from typing import Any, Literal, Never

from attrs import frozen

from checker.lang.bounds import NamesRequest
from checker.lang.cluster import Cluster
from checker.lang.errors import SpecError
from checker.lang.hints import field_hints, memoize, type_arguments
from checker.lang.introspection import signature
from checker.lang.plain import record_fields
from checker.lang.protocol import C

Connected = Literal["majority", "all"] | int | Callable[..., bool]
"""The groups of nodes that must reach a goal: by name, by their least size, or by a function of `(w, nodes)`."""


@frozen
class Goal:
    """A goal of a cluster. Assign it in the body of the model: `commits = Goal.grows(lambda w: len(w.replies))`.

    Goals are pursued in the order of their definition. A subclass inherits them, and `name = None` removes one.
    A function whose first parameter is `self` also gets the model.

    Put `converges` before `answers` if replicas must converge without a new write, and after it otherwise.
    `--property` selects a goal, and `--no-temporal` skips them all.

    `connected` says which groups must reach the goal on their own: "majority", "all", a minimum number of nodes, or
    `lambda w, nodes: ...` for other quorums. The default is "all" for `converges`, and "majority" for the others.

    A needless election can hide a stall if the heartbeat changes the leader's state. `quorate replay` leaves a goal
    undecided.
    """

    kind: Literal["answers", "grows", "converges", "reaches"]
    function: Callable[..., Any] | None
    connected: Connected
    requests: tuple[Any, ...] = ()
    everywhere: bool = False
    matching: str | None = None
    all_accepted: bool = False

    @staticmethod
    def answers(
        *requests: type[Any],
        where: Callable[..., bool] | None = None,
        everywhere: bool = False,
        connected: Connected = "majority",
        matching: str | None = None,
        all_accepted: bool = False,
    ) -> Goal:
        """A new request gets a reply that satisfies `where`: at some node, or else `everywhere`.

        That holds for each class in `requests`. Without any, a client whose request is refused may try another class.
        The reply comes from the node that was asked. It has the request's `RequestId` or, if clients choose their own
        ids, the same value in the field that `matching` names. With `all_accepted`, the connected nodes must also answer
        each earlier request that they have accepted since their last crash. That is not the default, because a
        deposed leader may rightly drop a request.

        Each simulated run ends with one request, sometimes just after another. If `where` rejects the reply, such
        as a redirection, the client asks again: at any node, or with `everywhere` at the same one.
        """
        return Goal(
            "answers",
            where and _require(where, "reply"),
            connected,
            requests,
            everywhere,
            matching,
            all_accepted,
        )

    @staticmethod
    def grows(number: Callable[..., Any], *requests: type[Any], connected: Connected = "majority") -> Goal:
        """A number, which is a function of the state, grows while clients make requests of these types, or of any."""
        return Goal("grows", _require(number, "w"), connected, requests)

    @staticmethod
    def converges(value: Callable[..., Any], *, connected: Connected = "all") -> Goal:
        """A value, which is a function of one node's state, becomes equal on the nodes without further requests."""
        return Goal("converges", _require(value, "node"), connected)

    @staticmethod
    def reaches(condition: Callable[..., bool], *, connected: Connected = "majority") -> Goal:
        """A function of the state and the set of connected nodes becomes true without further requests."""
        return Goal("reaches", _require(condition, "w", "nodes"), connected)

    def __attrs_post_init__(self) -> None:
        if callable(self.connected):
            _require(self.connected, "w", "nodes")
        elif self.connected not in ("majority", "all") and not (
            type(self.connected) is int and self.connected > 0
        ):
            instead = 'Write "majority", "all", a number of nodes, or lambda w, nodes: ...'
            raise SpecError("model/goal", f"a goal has connected={self.connected!r}", instead=instead)
        for cls in self.requests:
            if not isinstance(cls, type):
                instead = "Name classes of requests, as in Goal.answers(Put, Get). A condition on the reply is `where=`."
                raise SpecError("model/goal", f"a goal lists {cls!r}, which is not a class", instead=instead)

    @property
    def makes_requests(self) -> bool:
        """True if clients are active while the goal is pursued."""
        return self.kind in ("answers", "grows") or bool(self.requests)

    @property
    def doc(self) -> str:
        """A description for reports."""
        requests = "every accepted request, and a new one," if self.all_accepted else "a new request"
        subject = {
            "answers": f"{requests} is answered{' at each node' if self.everywhere else ''}",
            "grows": "the number grows",
            "converges": "the nodes converge",
            "reaches": "the condition becomes true",
        }
        names: dict[object, str] = {"majority": "a majority is", "all": "all nodes are"}
        group = f"{self.connected} or more nodes are" if type(self.connected) is int else "a quorum is"
        return f"Once faults stop and {names.get(self.connected, group)} connected, {subject[self.kind]}."


def list_goals(cls: type[Any]) -> dict[str, Goal]:
    """Return the goals of a model's class by name, in the order of their first definition."""
    members = {name: value for owner in reversed(cls.__mro__) for name, value in vars(owner).items()}
    return {name: value for name, value in members.items() if isinstance(value, Goal)}


def list_applicable_goals(model: Any) -> dict[str, Goal]:
    """Return the goals of a cluster, without those that need requests if its constants allow none."""
    goals = list_goals(type(model))
    is_idle = goals and not model.requests and type_arguments(type(model), Cluster)[C] is not Never
    return {name: goal for name, goal in goals.items() if not (is_idle and goal.makes_requests)}


@memoize
def find_id_field(model: type[Any], cls: type[Any]) -> str | None:
    """Return the field that identifies a request or its reply: the one marked `RequestId`, or named by a goal."""
    hints = field_hints(cls) if record_fields(cls) else {}
    marked = [name for name, hint in hints.items() if NamesRequest() in getattr(hint, "__metadata__", ())]
    goals = (value for base in model.__mro__ for value in vars(base).values() if isinstance(value, Goal))
    return next(iter(marked or [goal.matching for goal in goals if goal.matching in hints]), None)


@memoize
def takes_model(function: Callable[..., Any]) -> bool:
    """True if the first parameter of a goal's function is the model."""
    return next(iter(signature(function).parameters), "") == "self"


def _require(function: Any, *parameters: str) -> Callable[..., Any]:
    try:
        signature(function).bind(*(["self"] if takes_model(function) else []), *parameters)
    except TypeError, ValueError:
        raise SpecError(
            "model/goal",
            f"a goal is given `{getattr(function, '__name__', function)}`, which is not a function of "
            f"({', '.join(parameters)})",
            instead=f"Write lambda {', '.join(parameters)}: ..., with `self` first if it needs the model.",
        ) from None
    checked: Callable[..., Any] = function
    return checked
