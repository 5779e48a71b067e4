"""Generated programs race replies, timers, timeouts and cancellations. Whatever asyncio's own loop does is explored."""

import asyncio
import random
from textwrap import indent
from types import SimpleNamespace

import pytest

from checker.engine.declare import declare_tabulated
from tests.engine.asyncio.shared_states import reach
from tests.engine.asyncio.specs import build

DEADLINE = 5

INTERNAL = [
    "await asyncio.sleep(0)",
    "event.set()",
    "event.clear()",
    "await event.wait()",
    "async with lock:\n    await asyncio.sleep(0)",
    "tasks[{other}].cancel()",
    "tasks[{other}].add_done_callback(lambda task: log.append('done'))",
    "log.append((tasks[{other}].done(), lock.locked(), event.is_set()))",
    "loop.call_soon(event.set)",
    "loop.call_soon(log.append, 'soon')",
    "await asyncio.gather(asyncio.sleep(0))",
    "s.n += 1; log.append(s.n)",
]
EXTERNAL = [
    "await s.db.get()",
    "await asyncio.sleep(1)",
    "await asyncio.shield(s.db.get())",
    "await asyncio.gather(s.db.get())",
    "async with lock:\n    await s.db.get()",
    "async with asyncio.TaskGroup() as group:\n    group.create_task(s.db.get())",
    f"await asyncio.wait_for(s.db.get(), {DEADLINE})",
    f"await asyncio.wait_for(event.wait(), {DEADLINE})",
    f"async with asyncio.timeout({DEADLINE}):\n    await s.db.get()",
    f"async with asyncio.timeout({DEADLINE}), lock:\n    await asyncio.sleep(1)",
    "loop.call_later(1, tasks[{other}].cancel)",
    "loop.call_later(1, log.append, 'later')",
]

STATEMENT = """\
try:
{code}
    log.append({name!r})
except (TimeoutError, asyncio.CancelledError) as error:
    log.append(({name!r}, type(error).__name__))
"""

PROGRAM = """
log, event, lock, loop = [], asyncio.Event(), asyncio.Lock(), asyncio.get_running_loop()
{tasks}
tasks = [asyncio.create_task(task0()), asyncio.create_task(task1())]
try:
    await asyncio.wait(tasks, timeout=None)
except asyncio.CancelledError:
    log.append("cancelled")
s.log = list(log)
"""


def generate(rng):
    tasks = []
    for number in range(2):
        lines = [rng.choice(EXTERNAL), rng.choice(INTERNAL), rng.choice(INTERNAL)][: rng.choice([2, 3])]
        if rng.random() < 0.3:
            rng.shuffle(lines)
        statements = (
            STATEMENT.format(code=indent(line.format(other=1 - number), "    "), name=f"{number}.{index}")
            for index, line in enumerate(lines)
        )
        tasks.append(f"async def task{number}():\n{indent(''.join(statements), '    ')}")
    return PROGRAM.format(tasks="".join(tasks))


class RandomLoop(asyncio.SelectorEventLoop):
    """asyncio's own loop. Each timer fires in a random iteration, and at most one of them is a deadline."""

    def reset(self, rng):
        self.rng, self.pending, self.rate, self.may_expire = rng, [], rng.choice([0.15, 0.4, 0.7]), True

    def call_at(self, when, callback, *arguments, context=None):
        handle = asyncio.TimerHandle(when, callback, arguments, self, context)
        self.pending.append((handle, when - self.time() > DEADLINE - 1))
        return handle

    def _run_once(self):
        while True:
            self.pending = [
                (h, late) for h, late in self.pending if not h.cancelled() and (self.may_expire or not late)
            ]
            self.rng.shuffle(self.pending)
            for entry in list(self.pending):
                handle, is_deadline = entry
                if self.rng.random() < self.rate * (0.4 * self.may_expire if is_deadline else 1):
                    self.may_expire &= not is_deadline
                    self.pending = [other for other in self.pending if other is not entry]
                    self._ready.append(handle)
            if self._ready:
                return super()._run_once()
            if not self.pending:
                return self.stop()


class Server:
    async def get(self):
        loop = asyncio.get_running_loop()
        future = loop.create_future()
        loop.call_later(1, lambda: future.done() or future.set_result(0))
        return await future


def sample(spec, *, cancels):
    logs, loop = set(), RandomLoop()
    loop.set_exception_handler(lambda *_: None)
    for seed in range(200):
        loop.reset(random.Random(seed))
        state = SimpleNamespace(db=Server(), n=0, log=[])
        task = loop.create_task(spec.main(state, None))
        if cancels and seed % 2:
            loop.call_soon(loop.call_later, 1, task.cancel)
        loop.run_forever()
        logs.add(tuple(state.log))
        while stuck := asyncio.all_tasks(loop):
            for other in stuck:
                other.cancel()
            loop.run_forever()
    loop.close()
    return logs


@pytest.mark.parametrize("seed", range(120))
def test_every_outcome_of_the_real_loop_is_explored(seed, tmp_path):
    rng = random.Random(seed)
    body, cancels = generate(rng), rng.random() < 0.3
    members = f"timeouts: Annotated[int, Timeouts()] = {int(str(DEADLINE) in body)}\n"
    members += f"cancels: Annotated[int, Cancellations()] = {int(cancels)}"
    spec = build(tmp_path, body, members=members).Spec()
    states, _ = reach(declare_tabulated, spec)
    assert sample(spec, cancels=cancels) <= {state[-1] for state in states}
