"""Can it still go wrong from here?  A search for a violation from the state on the screen, beside the page.

The search is that of `quorate check`, with another first state.  Properties that the run has
already violated are not asked again.  The answer says how far the search came, and which bounds kept it from going on.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Sequence
from typing import Any

from attrs import define, evolve, field

from checker.browser.playing import Moment
from checker.browser.recorded_runs import step_taken
from checker.checking.one_check import CheckOptions, run_check
from checker.explore.budget import Budget, Progress, ProgressSink
from checker.explore.reference.watchdog import Watchdog
from checker.lang.declarations import declare
from checker.lang.errors import QuorateError, counted
from checker.lang.model import Model
from checker.result.result import Result

SECONDS = 180.0
"""With the time that the C compiler takes for a large model that is searched for the first time."""

MOST_STATES = 2_000_000


@define(eq=False)
class Hunt:
    """One search in a thread of its own; `answer` is None until it has ended."""

    model: Model[Any]
    moments: Sequence[Moment]
    timeout_s: float = SECONDS
    max_states: int = MOST_STATES
    told: ProgressSink | None = None
    progress: Progress | None = None
    answer: dict[str, Any] | None = None
    _stop: threading.Event = field(init=False, factory=threading.Event)
    _thread: threading.Thread = field(init=False)

    def start(self) -> None:
        """Begin to search; Python in a browser has no threads, and comes back with the answer."""
        if sys.platform == "emscripten":
            self._run()
            return
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """End the search soon; the answer then says how far it came."""
        self._stop.set()

    def wait(self) -> dict[str, Any]:
        """The answer, once there is one."""
        self._thread.join()
        assert self.answer is not None
        return self.answer

    def _run(self) -> None:
        try:
            self.answer = self._search()
        except QuorateError as error:
            problem = error.problem
            self.answer = {
                "found": False,
                "said": f"The search failed: {problem.what}.",
                "more": [problem.why],
            }
        except BaseException as error:  # whatever happens, the page must not wait for ever
            self.answer = {"found": False, "said": f"The search failed: {error}.", "more": []}
            raise

    def _search(self) -> dict[str, Any]:
        declaration = declare(self.model)
        if declaration.state.fault(self.moments[-1].state) is not None:
            return {
                "found": False,
                "said": "No search starts from a state beyond the bounds of its types.",
                "more": [],
            }
        false = {name for moment in self.moments for name, holds in moment.truth.items() if not holds}
        promises = [one.name for one in declaration.properties if one.kind != "sometimes"]
        asked = [name for name in promises if name not in false]
        options = CheckOptions(
            properties=[*asked, "deadlock_freedom"],
            budget=Budget(max_states=self.max_states, timeout_s=self.timeout_s),
            temporal=False,
            progress=self._show,
        )
        watchdog = Watchdog(self.timeout_s, self._stop.is_set)
        first = evolve(declaration, first=self.moments[-1].state)
        result = watchdog.run(lambda: run_check(first, evolve(options, stopped=watchdog)))
        left_out = [f"`{name}` is violated already" for name in promises if name in false]
        whole = [*(one.name for one in declaration.temporal), *(one.name for one in declaration.refinements)]
        left_out += [f"`{name}` is about whole runs, and was not looked at" for name in whole]
        return self._told(result, left_out)

    def _show(self, progress: Progress) -> None:
        self.progress = progress
        if self.told is not None:
            self.told(progress)

    def _told(self, result: Result, left_out: list[str]) -> dict[str, Any]:
        """A result as an answer to the question."""
        refuted = next((one for one in result.violated if one.trace is not None), None)
        if refuted is not None and refuted.trace is not None:
            steps = [step_taken(step) for step in refuted.trace.steps[1:]]
            said = f"Yes: after {counted(len(steps), 'more step')} `{refuted.name}` is violated."
            return {"found": True, "said": said, "more": list(refuted.why), "steps": steps}
        return {"found": False, "said": _unrefuted(result), "more": [*left_out, *_limits(result)]}


def _unrefuted(result: Result) -> str:
    """What it means that nothing was found, and no more than that."""
    states = 0 if result.states is None else result.states.distinct
    looked = f"{counted(states, 'state')} looked at"
    if result.stopped:
        deep = min((one.verdict.depth or 0 for one in result.properties), default=0)
        within = " within the bounds of this model" if result.bounds_reached else ""
        upto = f" The next {counted(deep - 1, 'step')} violate nothing{within}." if deep > 1 else ""
        return f"Nothing was found, and nothing is excluded: {result.stopped} ({looked}).{upto}"
    if states == 0:
        return "Nothing was looked at, and nothing is excluded: this state lies beyond the boundary of the model."
    if result.bounds_reached:
        return f"No, within the bounds of this model ({looked}). Beyond them it may."
    return f"No: whatever happens from here, no more properties of states and steps are violated ({looked})."


def _limits(result: Result) -> list[str]:
    """The bounds that were reached."""
    return [f"bound reached: {one.bound}, first by {one.first}" for one in result.bounds_reached]
