"""The questions that a page asks, as functions from JSON to JSON: the server and a saved page only carry the answers.

A question holds its whole run, as a link does, so there is no state to lose: the same question has the same answer everywhere.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from attrs import define, evolve, field

from checker.browser.beside import alike, beside, relatives
from checker.browser.hunt import Hunt
from checker.browser.lights import reason
from checker.browser.links import Run, read, taken_from, written
from checker.browser.network import without
from checker.browser.network_capacity import for_search, with_room
from checker.browser.playing import Game, Moment, Played
from checker.browser.recorded_runs import steps_of_file, steps_of_property, stories
from checker.browser.steps import forbidden
from checker.browser.view import view
from checker.explore.budget import ProgressSink
from checker.lang.cluster import Cluster
from checker.lang.constants import describe, names_of_constants
from checker.lang.errors import CallError, suggestion
from checker.lang.model import Model, constants_of
from checker.lang.show import show
from checker.library.constants import instantiate, instantiate_recorded, name_in
from checker.library.finding import is_broken, is_path
from checker.result.codec import decode
from checker.traces.recorded import Recorded

QUESTIONS = (
    "look",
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
"""The methods of an explorer that a page may ask."""

MOST_GAMES = 8
"""So many models are kept, each with other constants."""


@define(eq=False)
class Explorer:
    """Answers questions about runs of a model; `assignments` are the constants that the user has given, NAME=VALUE.

    `told` is called as its searches go on.
    """

    name: str
    cls: type[Model[Any]]
    assignments: Sequence[str] = ()
    told: ProgressSink | None = None
    _games: dict[tuple[str, ...], Game] = field(init=False, factory=dict)
    _relatives: dict[str, type[Model[Any]]] = field(init=False, factory=dict)
    _hunt: Hunt | None = field(init=False, default=None)
    _stories: list[dict[str, str]] | None = field(init=False, default=None)

    def game(self, run: Run) -> Game:
        """The model with the constants of the command line, and those of a run."""
        chosen = self._chosen(run)
        if chosen not in self._games:
            if len(self._games) >= MOST_GAMES:
                self._games.pop(next(iter(self._games)))
            self._games[chosen] = Game(with_room(instantiate(self.cls, chosen), list(map(name_in, chosen))))
        return self._games[chosen]

    def _chosen(self, run: Run) -> tuple[str, ...]:
        """The constants that somebody has chosen, as NAME=VALUE."""
        known = {name_in(text): text for text in self.assignments}
        fields = names_of_constants(self.cls)
        known |= {name: f"{name}={value}" for name, value in run.constants.items() if name in fields}
        return tuple(known.values())

    def states(self, link: str) -> tuple[Game, tuple[Moment, ...]]:
        """The states of a run, and the model that has them."""
        _, game, played, _ = self._played({"run": link})
        return game, played.moments

    def link_of_file(self, recorded: Recorded) -> str:
        """The run of a saved trace, with its constants."""
        usual = constants_of(instantiate(self.cls, self.assignments))
        model = instantiate_recorded(self.cls, recorded.constants, self.assignments)
        changed = {name: show(value) for name, value in constants_of(model).items() if value != usual[name]}
        run = Run(constants=changed)
        return written(evolve(run, steps=steps_of_file(self.game(run), recorded)))

    def link_of_property(self, name: str) -> str:
        """A run from a check that violates a property, or reaches a `sometimes`."""
        model = instantiate(self.cls, self.assignments)
        return written(Run(steps_of_property(self.game(Run()), model, name)))

    # -- questions --

    def look(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """A run at a place, after one more step if the question has a `take`; where it then goes on is forgotten."""
        run, game, played, at = self._played(asked)
        if asked.get("take") is not None:
            taken = taken_from(asked["take"])
            steps = () if asked.get("anew") else tuple(moment.taken for moment in played.moments[: at + 1])
            return self._shown(run, game, game.follow((*steps, taken)), len(steps))
        return self._shown(run, game, played, at)

    def lose(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """The run in which a message that is under way was lost."""
        run, game, played, at = self._played(asked)
        arrival = next(each for each in game.system.declaration.actions if each.name == "network_delivers")
        packet = decode(asked.get("packet"), arrival.parameters[0].type, "packet")
        steps = without(game, played.moments[: at + 1], packet)
        return self._shown(run, game, game.follow(steps), at)

    def choose(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """The same run with other constants, as far as it goes there."""
        run, _, _, at = self._played(asked)
        given = {str(name): str(value) for name, value in dict(asked.get("constants") or {}).items()}
        run = evolve(run, constants={**run.constants, **given})
        game = self.game(run)
        played = game.follow(run.steps)
        return self._shown(run, game, played if played.moments else game.follow(()), at)

    def why(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """The reason for the light of a property."""
        _, game, played, at = self._played(asked)
        return reason(game, played.moments[: at + 1], str(asked.get("property")))

    def refused(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """What guards forbid."""
        _, game, played, at = self._played(asked)
        return {"forbidden": forbidden(game, played.moments[at].state)}

    def relatives(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """The models that can be shown beside this one."""
        self._relatives = self._relatives or relatives(self.name, self.cls)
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

    def beside(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """The same steps in another model."""
        _, game, played, _ = self._played(asked)
        known = self._relatives = self._relatives or relatives(self.name, self.cls)
        name = str(asked.get("other"))
        if name not in known:
            raise CallError(
                "explore/no-relative",
                f"`{name}` is no variant of this model",
                instead=suggestion(name, known),
            )
        return beside(game, played.moments, Game(alike(game.model, known[name])))

    # -- searching --

    def hunt(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """Begin to search for a violation from a state on; the one before is ended."""
        self.end()
        run, game, played, at = self._played(asked)
        usual = instantiate(self.cls, self._chosen(run))
        model = for_search(game.model, usual, played.moments[at].state)
        self._hunt = Hunt(model, played.moments[: at + 1], told=self.told)
        self._hunt.start()
        return self.hunted({})

    def hunted(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """How far the search is, or its answer, with the run that it has found."""
        hunt = self._hunt
        if hunt is None:
            return {"answer": {"found": False, "said": "No search has begun.", "more": []}}
        if asked.get("stop"):
            hunt.stop()
        if hunt.answer is None:
            seen = hunt.progress
            return {"answer": None, "states": seen.states if seen else 0, "depth": seen.depth if seen else 0}
        return {"answer": hunt.answer}

    def end(self) -> None:
        """End what goes on beside the answers."""
        if self._hunt is not None:
            self._hunt.stop()

    def append(self, asked: Mapping[str, Any]) -> dict[str, Any]:
        """A run with more steps at its end, seen at the first of them."""
        run, game, played, at = self._played(asked)
        steps = tuple(moment.taken for moment in played.moments[: at + 1])
        more = tuple(map(taken_from, asked.get("steps") or ()))
        return self._shown(run, game, game.follow((*steps, *more)), at + len(more))

    # -- answers --

    def _played(self, asked: Mapping[str, Any]) -> tuple[Run, Game, Played, int]:
        run = read(str(asked.get("run") or ""))
        game = self.game(run)
        played = game.follow(run.steps)
        if not played.moments:
            played = evolve(game.follow(()), parted=played.parted)
        last = len(played.moments) - 1
        at = asked.get("at")
        return run, game, played, min(at, last) if type(at) is int and at >= 0 else last

    def _shown(self, run: Run, game: Game, played: Played, at: int) -> dict[str, Any]:
        if not played.moments:
            raise CallError(
                "explore/no-step",
                "this step is not possible",
                why=" ".join(played.parted.why if played.parted else ()),
            )
        at = min(at, len(played.moments) - 1)
        steps = tuple(moment.taken for moment in played.moments)
        return {
            "run": written(evolve(run, steps=steps)),
            "about": self._about(game, run),
            "starts": _starts(game) if at == 0 else [],
            "stories": self._told_stories() if at == 0 else [],
            **view(game, played.moments, at, played.parted),
        }

    def _told_stories(self) -> list[dict[str, str]]:
        """The runs of the library that are worth seeing in this model, as links."""
        if self._stories is None:
            own = {} if is_path(self.name) else stories(self.name)
            self._stories = []
            for name, run in own.items():
                with suppress(CallError):  # a reader who changes a protocol may change what its runs need
                    self._stories.append({"name": name, "run": self.link_of_file(run)})
        return self._stories

    def _about(self, game: Game, run: Run) -> dict[str, Any]:
        declaration = game.system.declaration
        constants = [
            {
                "name": each.name,
                "value": show(each.value),
                "type": describe(each.type),
                "chosen": each.name in run.constants,
            }
            for each in declaration.constants
        ]
        return {
            "spec": self.name,
            "name": declaration.name,
            "doc": declaration.doc,
            "broken": is_broken(self.cls),
            "cluster": isinstance(game.model, Cluster),
            "constants": constants,
            "given": list(self.assignments),
            "whole_runs": [
                *(each.name for each in declaration.temporal),
                *(each.name for each in declaration.refinements),
            ],
        }


def _starts(game: Game) -> list[dict[str, Any]]:
    """The initial states to choose from, if there are several."""
    found: list[Moment] = list(game.starts())
    if len(found) < 2:
        return []
    return [{"do": [one.taken[0], dict(one.taken[1])], "label": one.event.label} for one in found]
