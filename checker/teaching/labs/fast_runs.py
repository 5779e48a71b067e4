"""The grader's side of `in_place`: asks for runs, and replays each suspect on the solution's real nodes.

Several processes take the runs, in batches, and begin while the grader still searches. A batch depends only on its
seed and its length, and the replies are read in the order of the requests, so a grade does not depend on timing.
"""

import json
from collections import deque
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from attrs import define, field

from checker.teaching.environment import environment_error, explain_environment_failure, timeout_error
from checker.teaching.labs.checks import Scenario
from checker.teaching.labs.programs import Program
from checker.tools.test.bounds import build_request
from checker.tools.test.child_process import ChildFailure, ChildProcess, Silent
from checker.tools.test.interface import Event, Receive, Restart, Timeout, freeze
from checker.tools.test.player import Player
from checker.tools.test.runner import Runner
from checker.tools.test.table import Start

BATCH_STEPS = 5000
"""How many steps the grader asks for at a time."""

SIMULATORS = 2
"""How many batches are running at a time. It is the same on every machine, since it can change their lengths."""

REPLY_S = 120
"""The wall-clock limit for one batch, which usually takes under a second."""

WITHOUT_FAST_RUNS = (
    "The fast runs do not work for this solution or lab, so the search was much shorter than usual."
)

MAX_FALSE_ALARMS = 3
"""How many suspects may fail to violate anything before the runs count as useless."""


class _Batch(NamedTuple):
    simulator: int
    process: ChildProcess
    steps: int


@define
class FastRuns:
    """The fast simulation of one check. Call `start`, perhaps `search`, and `close`. `runs` counts the finished runs."""

    program: Program
    scenario: Scenario
    runs: int = 0
    false_alarms: int = 0
    _steps: int = 0  # those taken, and those of the pending batches
    _batches: int = 0
    _pending: deque[_Batch] = field(factory=deque)

    @property
    def is_useless(self) -> bool:
        """True if the process cannot run the lab, or the solution behaves differently there than on its own."""
        return self.false_alarms >= MAX_FALSE_ALARMS

    def start(self) -> None:
        """Request the first batches."""
        for simulator in range(SIMULATORS):
            self._request_batch(simulator)

    def close(self) -> None:
        """End the processes whose replies are no longer needed."""
        for batch in self._pending:
            batch.process.kill()

    def search(self, runner: Runner, bounds: Mapping[str, int]) -> Player | None:
        """Return a confirmed violation within the bounds, if the runs lead to one."""
        for events in self._list_suspects():
            player = Player(runner.system)
            for node in range(runner.system.nodes):
                player.give(node, Start())
            for node, *event in events:
                if not player.violations:
                    player.give(node, _decode_event(event))
            if player.violations and (confirmed := runner.transfer(runner.shorten(player), bounds)):
                return confirmed
            self.false_alarms += 1
        return None

    def _list_suspects(self) -> Iterator[list[Any]]:
        while self._pending and not self.is_useless:
            batch = self._pending.popleft()
            if (reply := _read_reply(batch.process)) is None:
                self.false_alarms = MAX_FALSE_ALARMS
                return
            self._steps += max(1, reply["steps"]) - batch.steps
            self.runs += reply["runs"]
            if reply["events"] is not None:
                yield reply["events"]
            self._request_batch(batch.simulator)

    def _request_batch(self, simulator: int) -> None:
        scenario = self.scenario
        if (steps := min(BATCH_STEPS, scenario.fast_steps - self._steps)) > 0:
            request = {"keys": scenario.keys, "steps": steps, "seed": f"{scenario.name} {self._batches}"}
            process = self.program.start_simulator(simulator, scenario.source)
            process.send(json.dumps(request, default=str).encode() + b"\n")
            self._pending.append(_Batch(simulator, process, steps))
            self._steps, self._batches = self._steps + steps, self._batches + 1


def _read_reply(process: ChildProcess) -> Any:
    """Return None if the process has failed. Raises CallError if another machine might do better."""
    try:
        return json.loads(process.exchange(b"", REPLY_S))
    except Silent:
        raise timeout_error("the time for its simulation") from None
    except ChildFailure, ValueError:
        if cause := explain_environment_failure(process.exit_code, process.stderr_tail):
            raise environment_error(cause) from None
        process.kill()
    return None


def _decode_event(event: list[Any]) -> Event:
    match event:
        case ["receive", sender, message]:
            return Receive(sender, freeze(message))
        case ["timeout", timer]:
            return Timeout(timer)
        case ["request", id, operation]:
            return build_request(id, operation)
    return Restart()
