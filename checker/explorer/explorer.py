"""Handles the page's requests, as functions from JSON to JSON. The server, the static site and saved pages
only transport the responses.

Each request carries its whole trace, as a link does, so a response does not depend on earlier requests.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any

from attrs import define, evolve, field

from checker.checking.plan.lifted_bounds import Use, classify_constants
from checker.engine.declare import declare
from checker.engine.search.budget import ProgressSink
from checker.explorer.background_search import BackgroundSearch
from checker.explorer.bounds import (
    REQUEST,
    choose_opening_size,
    fit_bounds,
    lift_bounds,
    raise_capacity,
    set_bounds,
)
from checker.explorer.comparison import (
    build_counterpart,
    compare_trace,
    find_correct_model,
    find_related_models,
)
from checker.explorer.indicators import explain_status
from checker.explorer.links import (
    LinkedTrace,
    NamedStep,
    decode_link,
    encode_link,
    parse_partition,
    parse_step,
)
from checker.explorer.network import lose_message
from checker.explorer.scheduler import CRASH, RESTART, Stop, rank_choices, schedule
from checker.explorer.simulator import Execution, Simulator, TraceState
from checker.explorer.steps import DELIVER, group_disabled_steps, offer_commands
from checker.explorer.trace_conversion import load_examples, steps_of_file, steps_of_property
from checker.explorer.verdict import describe_stop
from checker.explorer.view import build_view
from checker.frontend.constants import describe, names_of_constants
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError, QuorateError, suggestion
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model, constants_of
from checker.library.constants import format_changed_constants, instantiate, instantiate_recorded, name_in
from checker.library.discovery import is_broken, is_path
from checker.result.codec import decode
from checker.tools.replay.recorded import RecordedTrace

REQUESTS = (
    "look",
    "advance",
    "partition",
    "crash",
    "request",
    "lose",
    "choose",
    "why",
    "refused",
    "relatives",
    "beside",
    "hunt",
    "hunted",
    "append",
)
"""The methods of Explorer that the page may call."""

MAX_CACHED_MODELS = 8
"""Maximum number of model instances to cache. Each choice of constants is a separate instance."""


@define(eq=False)
class Explorer:
    """Handles requests about the traces of one model. `assignments` are the user's constants, as NAME=VALUE.

    `on_progress` receives the progress of searches. A model `of_real_nodes` has no variants and no search here.
    One that `is_edited` gets no narration, which describes the original.
    """

    name: str
    cls: type[Model[Any]]
    assignments: Sequence[str] = ()
    on_progress: ProgressSink | None = None
    of_real_nodes: bool = False
    is_edited: bool = False
    _simulators: dict[tuple[str, ...], Simulator] = field(init=False, factory=dict)
    _relatives: dict[str, type[Model[Any]]] = field(init=False, factory=dict)
    _latest: tuple[str, LinkedTrace] = field(init=False, default=("", LinkedTrace()))
    _hunt: BackgroundSearch | None = field(init=False, default=None)
    _examples: list[dict[str, str]] | None = field(init=False, default=None)

    def get_simulator(self, trace: LinkedTrace) -> Simulator:
        """Return the cached simulator for the constants of the command line and of the trace."""
        chosen = self._merge_constants(trace)
        key = (*chosen, str(trace.lifted))
        if key in self._simulators and not self._simulators[key].is_current():
            del self._simulators[key]
        if key not in self._simulators:
            if len(self._simulators) >= MAX_CACHED_MODELS:
                self._simulators.pop(next(iter(self._simulators)))
            declared = instantiate(self.cls, chosen)
            model = raise_capacity(declared, list(map(name_in, chosen)))
            if trace.lifted is not None and isinstance(model, Cluster):
                self._simulators[key] = Simulator(set_bounds(model, trace.lifted), declared=declared)
            else:
                self._simulators[key] = Simulator(model)
        return self._simulators[key].for_steps(trace.steps)

    def _merge_constants(self, trace: LinkedTrace) -> tuple[str, ...]:
        """Return the constants set on the command line or in the link, as NAME=VALUE."""
        assignments = {name_in(text): text for text in self.assignments}
        fields = names_of_constants(self.cls)
        assignments |= {name: f"{name}={value}" for name, value in trace.constants.items() if name in fields}
        return tuple(assignments.values())

    @restart_if_outgrown
    def states(self, link: str) -> tuple[Simulator, tuple[TraceState, ...]]:
        """Return the simulator and the states for the trace in a link."""
        _, simulator, execution, _ = self._replay({"run": link})
        return simulator, execution.states

    @restart_if_outgrown
    def link_of_file(self, recorded: RecordedTrace) -> str:
        """Convert a saved trace, with its constants, to a link."""
        model = instantiate_recorded(self.cls, recorded.constants, self.assignments)
        trace = LinkedTrace(constants=format_changed_constants(model, self.assignments))
        steps = steps_of_file(self.get_simulator(trace), recorded)
        partitions = dict(
            parse_partition([index, step["partition"]])
            for index, step in enumerate(recorded.steps)
            if "partition" in step
        )
        return encode_link(evolve(trace, steps=steps, partitions=partitions))

    @restart_if_outgrown
    def link_of_property(self, name: str) -> str:
        """Check a property, and return a link to its counterexample, or to the witness of a `sometimes`."""
        model = instantiate(self.cls, self.assignments)
        return encode_link(LinkedTrace(steps_of_property(self.get_simulator(LinkedTrace()), model, name)))

    # -- requests --

    @restart_if_outgrown
    def look(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Return the view of a trace at one position. If the request has `take`, that step replaces the rest
        of the trace. If it has `trace`, that names a featured trace. With `lift`, the bounds are lifted first.
        """
        if request.get("trace") is not None:
            request = {**request, "run": self._link_featured(str(request["trace"]))}
        replay = self._lift if request.get("lift") else self._replay
        trace, simulator, execution, at = replay(request)
        if request.get("take") is not None:
            taken = parse_step(request["take"])
            steps = () if request.get("anew") else tuple(state.taken for state in execution.states[: at + 1])
            execution = simulator.follow((*steps, taken))
            trace, at = trace.truncate(len(steps) - 1), len(execution.states) - 1
        return self._build_response(trace, simulator, execution, at)

    @restart_if_outgrown
    def advance(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Let the scheduler take a step, which replaces the rest of the trace.

        If it takes none, the view is `stopped`, and its verdict says why.
        """
        trace, simulator, execution, at = self._lift(request)
        since, isolated = trace.find_partition(at)
        seed, states = request.get("seed"), execution.states[: at + 1]
        choice = schedule(simulator, states, isolated, since, seed if type(seed) is int else 0)
        if not isinstance(choice, Stop):
            return self._take(trace, simulator, execution, at, choice.taken)
        view = self._build_response(trace, simulator, execution, at)
        verdict = describe_stop(choice, view["verdict"], simulator, isolated)
        return {**view, "verdict": verdict, "stopped": True}

    @restart_if_outgrown
    def partition(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Cut the `nodes` off from the others from the current state on, and discard the later steps.

        Without nodes, the partition heals.
        """
        trace, simulator, execution, at = self._replay(request)
        names = _name_nodes(simulator, execution.states[at], parse_partition([at, request.get("nodes")])[1])
        trace = trace.truncate(at)
        trace = evolve(trace, partitions={**trace.partitions, at: names})
        return self._build_response(trace, simulator, Execution(execution.states[: at + 1]), at)

    @restart_if_outgrown
    def crash(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Crash the `node`, or restart it if it is down."""
        trace, simulator, execution, at = self._lift(request)
        (node,) = _name_nodes(simulator, execution.states[at], [str(request.get("node"))])
        world = execution.states[at].state
        action = RESTART if node in map(show, world.down) else CRASH
        for choice in simulator.choices(world, {*simulator.system.action_names} - {action}):
            if show(choice.arguments[0]) == node and not choice.bound:
                return self._take(trace, simulator, execution, at, choice.taken)
        raise CallError(
            "explore/no-step",
            f"the model does not let {node} {'crash' if action == CRASH else 'restart'} here",
            instead="Raise the constant `crashes`." if action == CRASH else "Set `restarts` to true.",
        )

    @restart_if_outgrown
    def request(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Let a client send its next request now."""
        trace, simulator, execution, at = self._lift(request)
        states, others = execution.states[: at + 1], {*simulator.system.action_names} - {REQUEST}
        choices = simulator.choices(states[-1].state, others, offer_commands(simulator, states))
        if allowed := [choice for choice in choices if not choice.bound]:
            first = rank_choices(simulator, allowed, states)[0]
            return self._take(trace, simulator, execution, at, first.taken)
        raise CallError(
            "explore/no-step",
            "no node accepts a request here",
            instead="Play on until one does, or raise the constant `requests` if it is used up.",
        )

    def _take(
        self, trace: LinkedTrace, simulator: Simulator, execution: Execution, at: int, *steps: NamedStep
    ) -> dict[str, Any]:
        """Return the view after steps that replace those after the state at index `at`."""
        prefix = tuple(state.taken for state in execution.states[: at + 1])
        extended = simulator.follow((*prefix, *steps))
        return self._build_response(trace.truncate(at), simulator, extended, at + len(steps))

    @restart_if_outgrown
    def lose(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Rewrite the trace so that the selected message is lost, and return the new view."""
        trace, simulator, execution, at = self._replay(request)
        arrival = next(action for action in simulator.system.declaration.actions if action.name == DELIVER)
        packet = decode(request.get("packet"), arrival.parameters[0].type, "packet")
        steps = lose_message(simulator, execution.states[: at + 1], packet)
        return self._build_response(trace, simulator, simulator.follow(steps), at)

    @restart_if_outgrown
    def choose(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Change the constants and replay the trace, up to the first step that is no longer possible."""
        trace, _, _, at = self._replay(request)
        constants = {str(name): str(value) for name, value in dict(request.get("constants") or {}).items()}
        lifted = trace.lifted and {name: n for name, n in trace.lifted.items() if name not in constants}
        trace = evolve(trace, constants={**trace.constants, **constants}, lifted=lifted)
        simulator = self.get_simulator(trace)
        execution = simulator.follow(trace.steps)
        execution = execution if execution.states else simulator.follow(())
        return self._build_response(trace, simulator, execution, at)

    @restart_if_outgrown
    def why(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Explain the status of a property."""
        _, simulator, execution, at = self._replay(request)
        return explain_status(simulator, execution.states[: at + 1], str(request.get("property")))

    @restart_if_outgrown
    def refused(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """List the steps that guards disable in the current state."""
        _, simulator, execution, at = self._replay(request)
        return {"forbidden": group_disabled_steps(simulator, execution.states[at].state)}

    def relatives(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """List the models that this one can be compared with."""
        if self.of_real_nodes:
            return {"relatives": []}
        self._relatives = self._relatives or find_related_models(self.name, self.cls)
        return {
            "relatives": [
                {
                    "name": name,
                    "doc": (cls.__doc__ or "").strip().partition("\n")[0],
                    "broken": is_broken(cls),
                }
                for name, cls in self._relatives.items()
            ]
        }

    @restart_if_outgrown
    def beside(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Replay the trace in a related model. If the request has `at`, only that state is drawn."""
        trace, simulator, execution, at = self._replay(request)
        name = str(request.get("other"))
        models = find_correct_model(self.name, self.cls)
        if name not in models:  # finding the other variants imports the whole library
            models = self._relatives = self._relatives or find_related_models(self.name, self.cls)
        if name not in models:
            raise CallError(
                "explore/no-relative",
                f"`{name}` is not a variant of this model",
                instead=suggestion(name, models),
            )
        other = simulator.counterparts.get(name)
        if other is None or not other.is_current():
            other = simulator.counterparts[name] = build_counterpart(simulator, models[name])
        return compare_trace(simulator, trace, execution.states, other, at if "at" in request else None)

    # -- searching --

    @restart_if_outgrown
    def hunt(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Start a search for a violation from the current state, stopping any earlier search."""
        if self.of_real_nodes:
            answer = {"found": False, "said": "To search real nodes, run `quorate test`.", "more": []}
            return {"answer": answer, "states": 0, "depth": 0}
        self.end()
        trace, simulator, execution, at = self._replay(request)
        model, states = simulator.model, execution.states[: at + 1]
        if isinstance(model, Cluster):
            declared = instantiate(self.cls, self._merge_constants(trace))
            model, states = _prepare_search(simulator, declared, states)
        self._hunt = BackgroundSearch(model, states, on_progress=self.on_progress)
        if simulator.system.declaration.tabulation is None:
            self._hunt.start()
        else:
            self._hunt.run_here(simulator.system.declaration)
            if not simulator.is_current():
                return self.hunt(request)
        return self.hunted({})

    def hunted(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Return the progress of the search, or its result with the steps that it found."""
        search = self._hunt
        if search is None:
            return {"answer": {"found": False, "said": "No search has been started.", "more": []}}
        if request.get("stop"):
            search.stop()
        if search.answer is None:
            progress = search.progress
            return {
                "answer": None,
                "states": progress.states if progress else 0,
                "depth": progress.depth if progress else 0,
            }
        return {"answer": search.answer}

    def end(self) -> None:
        """Stop the background search, if there is one."""
        if self._hunt is not None:
            self._hunt.stop()

    @restart_if_outgrown
    def append(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Append steps at the current position, and return the view after them."""
        trace, simulator, execution, at = self._replay(request)
        return self._take(trace, simulator, execution, at, *map(parse_step, request.get("steps") or ()))

    # -- responses --

    def _replay(self, request: Mapping[str, Any]) -> tuple[LinkedTrace, Simulator, Execution, int]:
        link = str(request.get("run") or "")
        trace = self._latest[1] if link == self._latest[0] else decode_link(link)
        if not link:  # a link keeps the size with which it was made
            trace = LinkedTrace(constants=self._opening_constants)
        simulator = self.get_simulator(trace)
        execution = simulator.follow(trace.steps)
        if not execution.states:
            execution = evolve(simulator.follow(()), refused=execution.refused)
        last = len(execution.states) - 1
        at = request.get("at")
        return trace, simulator, execution, min(at, last) if type(at) is int and at >= 0 else last

    @cached_property
    def _opening_constants(self) -> dict[str, str]:
        size = choose_opening_size(instantiate(self.cls, self.assignments), [*map(name_in, self.assignments)])
        return {name: str(value) for name, value in size.items()}

    def _lift(self, request: Mapping[str, Any]) -> tuple[LinkedTrace, Simulator, Execution, int]:
        """Like `_replay`, but lift a cluster's bounds: all, or else the crashes, if that keeps the trace's violations."""
        trace, simulator, execution, at = self._replay(request)
        if trace.lifted is not None or self.of_real_nodes or not isinstance(simulator.model, Cluster):
            return trace, simulator, execution, at
        # The constants of a featured trace are not the user's choice.
        examples = [decode_link(example["run"]) for example in self._link_examples()]
        featured = {assignment for example in examples for assignment in example.constants.items()}
        chosen = [name for name, text in trace.constants.items() if (name, text) not in featured]
        declared = instantiate(self.cls, self._merge_constants(trace))
        bounds = lift_bounds(declared, [*chosen, *map(name_in, self.assignments)])
        states = execution.states[: at + 1]
        for lifted in (bounds, {name: bounds[name] for name in bounds.keys() & {"crashes"}}):
            with suppress(QuorateError):  # the spec may refuse such constants
                other = self.get_simulator(evolve(trace, lifted=lifted))
                replay = other.adopt(states)
                if _list_violations(other, replay.states) == _list_violations(simulator, states):
                    return evolve(trace, lifted=lifted), other, replay, at
        return trace, simulator, execution, at

    def _build_response(
        self, trace: LinkedTrace, simulator: Simulator, execution: Execution, at: int
    ) -> dict[str, Any]:
        if not execution.states:
            raise CallError(
                "explore/no-step",
                "this step is not possible",
                why=" ".join(execution.refused.why if execution.refused else ()),
            )
        at = min(at, len(execution.states) - 1)
        steps = tuple(state.taken for state in execution.states)
        spec = "" if self.is_edited else self.name
        _, isolated = trace.find_partition(at)
        view = build_view(simulator, execution.states, at, execution.refused, spec, isolated)
        if self.of_real_nodes:
            view["state"]["shared"] = []  # these are only indices into the search's tables
        trace = evolve(trace, steps=steps).truncate(len(steps) - 1)
        self._latest = encode_link(trace), trace  # the next request usually has this link
        return {
            "run": self._latest[0],
            "about": self._describe_model(simulator, trace),
            "starts": _list_starts(simulator) if at == 0 else [],
            "stories": self._link_examples(),
            **view,
        }

    def _link_featured(self, name: str) -> str:
        """Return the link to a featured trace; raise CallError if this model has none of that name."""
        links = {example["name"]: example["run"] for example in self._link_examples()}
        if name not in links:
            raise CallError(
                "explore/no-run",
                f"`{self.name}` has no featured trace `{name}`",
                instead=suggestion(name, links) if links else "Remove `trace` from the address.",
            )
        return links[name]

    def _link_examples(self) -> list[dict[str, str]]:
        """Return links to the library's example traces for this model."""
        if self._examples is None:
            examples = {} if is_path(self.name) else load_examples(self.name)
            self._examples = []
            for name, trace in examples.items():
                # Without the recorded capacity, the network has room for free play after the last step.
                constants = {key: value for key, value in trace.constants.items() if key != "max_in_flight"}
                with suppress(CallError):  # an edited protocol may no longer allow the example
                    self._examples.append(
                        {"name": name, "run": self.link_of_file(evolve(trace, constants=constants))}
                    )
        return self._examples

    def _describe_model(self, simulator: Simulator, trace: LinkedTrace) -> dict[str, Any]:
        declaration = simulator.system.declaration
        constants = [
            {
                "name": each.name,
                "value": show(each.value),
                "type": describe(each.type),
                "chosen": each.name in trace.constants,
            }
            for each in declaration.constants
        ]
        return {
            "spec": self.name,
            "name": declaration.name,
            "doc": declaration.doc,
            "broken": is_broken(self.cls),
            "correct": next(iter(find_correct_model(self.name, self.cls)), None),
            "cluster": isinstance(simulator.model, Cluster),
            "has_requests": any(
                action.name == REQUEST and all(each.type.count() for each in action.parameters)
                for action in declaration.actions
            ),
            "constants": constants,
            "has_default_constants": not self.assignments
            and trace.constants in ({}, self._opening_constants),
            "lifted": trace.lifted,
            "given": list(self.assignments),
            "whole_runs": [
                *(each.name for each in declaration.temporal),
                *(each.name for each in declaration.refinements),
            ],
        }


def _list_violations(simulator: Simulator, states: Sequence[TraceState]) -> list[set[str]]:
    safety = [prop.name for prop in simulator.system.declaration.properties if prop.kind != "sometimes"]
    return [{name for name in safety if state.truth.get(name) is False} for state in states]


def _prepare_search(
    simulator: Simulator, declared: Model[Any], states: tuple[TraceState, ...]
) -> tuple[Model[Any], tuple[TraceState, ...]]:
    """Return a cluster with small bounds for a search from the end of a trace, and the trace for that search."""
    # A constant that sizes the initial state shows in every state, so it takes a replay to lower it.
    names = [name for name, n in constants_of(simulator.model).items() if n != getattr(declared, name, n)]
    uses = classify_constants(declared, names) if simulator.declared else {}
    for name in (name for name, use in uses.items() if use is Use.CHOICE):
        for value in (getattr(declared, name) + extra for extra in (0, 3, 10, 30)):
            other = Simulator(set_bounds(simulator.model, {name: value}), declared=declared)
            if (replay := other.adopt(states)).refused is None:
                simulator, states = other, replay.states
                break
    declaration, last = simulator.system.declaration, states[-1]
    model = fit_bounds(declaration, declared, last.state)
    return model, (*states[:-1], evolve(last, state=declare(model).freeze(declaration.thaw(last.state))))


def _name_nodes(simulator: Simulator, state: TraceState, names: Sequence[str]) -> tuple[str, ...]:
    """Return the names in the order of a cluster's nodes; raise CallError if there is no such node."""
    nodes = list(map(show, state.state.nodes)) if isinstance(simulator.model, Cluster) else []
    for name in names:
        if name not in nodes:
            raise CallError(
                "explore/no-step", f"the model has no node `{name}`", instead=suggestion(name, nodes)
            )
    return tuple(node for node in nodes if node in names)


def _list_starts(simulator: Simulator) -> list[dict[str, Any]]:
    """Return the initial states to choose from, or nothing if there is only one."""
    states: list[TraceState] = list(simulator.starts())
    if len(states) < 2:
        return []
    return [{"do": [state.action_name, dict(state.taken[1])], "label": state.event.label} for state in states]
