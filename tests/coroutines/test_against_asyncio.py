"""Generated programs race tasks, replies, timeouts and cancellations. Whatever asyncio's own loop does is explored."""

import asyncio
import random
from textwrap import indent
from types import SimpleNamespace

import pytest

from checker.frontend.declarations import declare_tabulated
from tests.coroutines.shared_states import reach
from tests.coroutines.specs import build

INTERNAL = [
    "await asyncio.sleep(0)",
    "event.set()",
    "event.set(); await event.wait()",
    "async with lock:\n    await asyncio.sleep(0)",
    "tasks[{other}].cancel()",
    "queue.put_nowait({n})",
    "log.append(queue.qsize())",
    "await asyncio.shield(asyncio.sleep(0))",
    "log.append(tasks[{other}].done())",
]
EXTERNAL = [
    "await s.db.get()",
    "await s.db.get()",
    "async with lock:\n    await s.db.get()",
    "await asyncio.create_task(s.db.get())",
    "await s.db.get(); event.set()",
]
WAITS = ["await event.wait()", "log.append(await queue.get())"]

PROGRAM = """
log, event, lock, queue = [], asyncio.Event(), asyncio.Lock(), asyncio.Queue()
{tasks}
tasks = [asyncio.create_task(each()) for each in (task0, task1, task2)]
await s.other.get()
event.set()
for _ in range(6):
    queue.put_nowait(9)
await asyncio.wait(tasks)
s.log = log
"""


def generate(seed):
    rng, tasks = random.Random(seed), []
    for n in range(3):
        pool = INTERNAL + WAITS * 2 + EXTERNAL * (n < 2) * 2
        lines = [
            rng.choice(pool).format(n=n, other=rng.randrange(3)) + f"\nlog.append('{n}{i}')" for i in range(2)
        ]
        tasks.append(f"async def task{n}():\n{indent(chr(10).join(lines), '    ')}")
    return PROGRAM.format(tasks="\n".join(tasks))


class Server:
    """Answers after a random number of iterations, through a timer: at the point where the loop polls its sockets."""

    def __init__(self, rng):
        self.rng = rng

    async def get(self):
        loop = asyncio.get_running_loop()
        future = loop.create_future()

        def count_down(left):
            if left:
                loop.call_at(0, count_down, left - 1)
            elif not future.done():
                future.set_result(0)

        loop.call_at(0, count_down, self.rng.randrange(self.rng.choice([3, 12])))
        return await future


async def sample(spec, runs):
    logs = set()
    for seed in range(runs):
        server = Server(random.Random(seed))
        state = SimpleNamespace(db=server, other=server)
        await spec.main(state, None)
        logs.add(tuple(state.log))
    return logs


@pytest.mark.parametrize(
    "seed",
    [0, 1, *(pytest.param(n, marks=pytest.mark.slow if n < 8 else pytest.mark.full) for n in range(2, 120))],
)
def test_every_outcome_of_the_real_loop_is_explored(seed, tmp_path):
    spec = build(tmp_path, generate(seed)).Spec()
    _, finals = reach(declare_tabulated, spec)
    assert asyncio.run(sample(spec, 150)) <= {final[-1] for final in finals}
