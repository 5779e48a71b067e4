"""A brief write needs no other thread, and a write that hangs stops neither the event loop nor the order of writes."""

from __future__ import annotations

import asyncio
import os
import resource
import signal
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, suppress
from functools import partial
from random import Random

import pytest
import uvloop

from impl import loop_driver
from impl.disk import SQLiteDisk
from impl.disk_thread import DiskThread
from impl.loop_driver import on_signal
from tests.impl.hosts import NODES, Hosts

HANGS_S = 60


@pytest.fixture(params=[uvloop.new_event_loop, asyncio.new_event_loop], ids=["uvloop", "asyncio"])
def drive(request):
    return partial(loop_driver.drive, loop_factory=request.param)


def thread_name():
    return threading.current_thread().name


def test_the_result_and_the_error_of_the_coroutine_come_back(drive):
    async def fails():
        raise KeyError("k")

    assert drive(asyncio.sleep(0, 7)) == 7
    with pytest.raises(KeyError):
        drive(fails())


@pytest.mark.parametrize("job_s", [0, 0.2])
def test_an_exit_in_a_callback_ends_the_run(drive, job_s):
    async def main():
        DiskThread().run(time.sleep, job_s, brief=True)
        asyncio.get_running_loop().call_later(0.01, sys.exit, 3)
        await asyncio.sleep(HANGS_S)

    with pytest.raises(SystemExit, match="3"):
        drive(main())


def test_only_a_brief_job_runs_in_the_thread_of_the_loop(drive):
    async def main():
        disk = DiskThread()
        names = [await disk.run(thread_name, brief=True), await disk.run(thread_name)]
        disk.close()
        return names

    assert drive(main()) == ["loop", "disk"]
    assert asyncio.run(main()) == ["disk", "disk"]


def test_the_error_of_a_brief_job_is_that_of_its_future(drive):
    async def main():
        with pytest.raises(ZeroDivisionError):
            await DiskThread().run(divmod, 1, 0, brief=True)
        return "goes on"

    assert drive(main()) == "goes on"


def test_the_loop_goes_on_while_a_brief_job_hangs(drive):
    """The next job waits for its turn, and the one after a slow job takes no chance."""

    async def main():
        disk, answers, done = DiskThread(), threading.Event(), []
        hangs = disk.run(lambda: done.append((answers.wait(HANGS_S), thread_name())), brief=True)
        await asyncio.sleep(0.01)
        await asyncio.sleep(0.01)
        stand_in = thread_name()
        follows = disk.run(lambda: done.append((time.sleep(0.01), thread_name())), brief=True)
        await asyncio.sleep(0.01)
        assert not done
        answers.set()
        await asyncio.gather(hangs, follows)
        after_slow = await disk.run(thread_name, brief=True)
        disk.close()
        return stand_in, done, after_slow

    assert drive(main()) == ("stand-in", [(True, "loop"), (None, "disk")], "disk")


@pytest.mark.slow
@pytest.mark.parametrize("has_begun", [False, True])
def test_closing_waits_for_a_brief_job(drive, has_begun):
    async def main():
        disk, done = DiskThread(), []
        disk.run(lambda: done.append(time.sleep(0.2)), brief=True)
        if has_begun:
            await asyncio.sleep(0.01)
        disk.close()
        return [*done]

    assert drive(main()) == [None]


@pytest.mark.slow
@pytest.mark.parametrize("turns", range(5))
def test_a_run_may_end_in_any_turn_after_a_slow_job(drive, turns):
    """The loop runs once more, to end the threads of its executor."""

    async def main():
        await asyncio.to_thread(int)
        disk = DiskThread()
        disk.run(time.sleep, 0.1, brief=True)
        await asyncio.sleep(0.01)
        disk.close()
        time.sleep(0.01)
        for _ in range(turns):
            await asyncio.sleep(0)
        return "ends"

    assert drive(main()) == "ends"


def test_to_stand_in_takes_no_file_descriptor(drive):
    async def main():
        answers, limits = threading.Event(), resource.getrlimit(resource.RLIMIT_NOFILE)
        with ExitStack() as ends:
            ends.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
            resource.setrlimit(resource.RLIMIT_NOFILE, (64, limits[1]))
            with suppress(OSError):
                while True:
                    ends.callback(os.close, os.dup(0))
            job = DiskThread().run(answers.wait, HANGS_S, brief=True)
            await asyncio.sleep(0.01)
            await asyncio.sleep(0.01)
            answers.set()
            return await job

    assert drive(main())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_jobs_keep_their_order_and_one_thread_runs_the_loop(drive, monkeypatch, seed):
    """The thread that watches is as eager as can be."""
    monkeypatch.setattr(loop_driver, "BRIEF_S", 0)
    monkeypatch.setattr(loop_driver, "LOOKS_S", 0.0001)
    chance, done, in_job, in_loop, threads = Random(seed), [], threading.Lock(), threading.Lock(), set()

    def alone(lock, seconds):
        assert lock.acquire(blocking=False)
        time.sleep(seconds)
        lock.release()

    def job(number, seconds):
        alone(in_job, seconds)
        done.append(number)

    async def turns():
        while True:
            alone(in_loop, 0)
            threads.add(thread_name())
            await asyncio.sleep(0)

    async def main():
        disk, turning, futures = DiskThread(), asyncio.create_task(turns()), []
        for number in range(300):
            futures.append(disk.run(job, number, chance.choice([0, 0.001]), brief=chance.random() < 0.8))
            await (futures[-1] if chance.random() < 0.7 else asyncio.sleep(0))
        await asyncio.gather(*futures)
        disk.close()
        assert turning.cancel()

    drive(main())
    assert (done, threads) == ([*range(300)], {"loop", "stand-in"})


@pytest.mark.slow
@pytest.mark.parametrize("hangs", [False, True])
def test_a_signal_reaches_the_loop(drive, hangs):
    before = signal.getsignal(signal.SIGHUP)

    async def main():
        told, answers = asyncio.Event(), threading.Event()
        on_signal(signal.SIGHUP, told.set)
        job = DiskThread().run(answers.wait, HANGS_S if hangs else 0, brief=True)
        await asyncio.sleep(0.01)
        signal.raise_signal(signal.SIGHUP)
        await asyncio.wait_for(told.wait(), HANGS_S)
        answers.set()
        return await job

    assert drive(main()) is hangs
    assert signal.getsignal(signal.SIGHUP) is before


def test_a_second_signal_does_not_end_the_cleanup(drive):
    async def main():
        on_signal(signal.SIGTERM, lambda: heard.append("SIGTERM"))
        asyncio.get_running_loop().run_in_executor(None, signal_late)

    def signal_late():
        time.sleep(0.2)
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(0.1)

    heard = []
    drive(main())
    assert heard == ["SIGTERM"]


@pytest.mark.parametrize(("usual", "code"), [("SIG_DFL", -signal.SIGHUP), ("SIG_IGN", 0)])
def test_a_signal_without_an_action_has_its_usual_effect(usual, code):
    """A node in a terminal ends with the terminal, unless `nohup` has started it."""
    script = f"""
import asyncio, signal
from impl.loop_driver import drive
async def main():
    signal.raise_signal(signal.SIGHUP)
    await asyncio.sleep({HANGS_S if code else 0.2})
signal.signal(signal.SIGHUP, signal.{usual})
drive(main(), asyncio.new_event_loop)
"""
    assert subprocess.run([sys.executable, "-c", script], check=False).returncode == code


def test_a_follower_confirms_nothing_while_its_brief_write_hangs(drive, tmp_path, monkeypatch):
    """The leader runs on the same loop, and so the loop goes on."""
    write, hangs, answers = SQLiteDisk.write, threading.Event(), threading.Event()

    def hanging(disk, changes):
        if disk.path.parent.name == "n2" and any(b"late" in (value or b"") for value in changes.values()):
            hangs.set()
            assert answers.wait(HANGS_S)
        write(disk, changes)

    async def main():
        hosts = Hosts(tmp_path)
        await hosts.start(*NODES[:2])
        await hosts.elect("n1")
        await hosts.put("n1", "a")
        committed = hosts.state("n1").commit_index
        put = asyncio.create_task(hosts.put("n1", "late"))
        await hosts.until(hangs.is_set)
        await asyncio.sleep(0.1)
        meanwhile = hosts.state("n1").commit_index - committed, thread_name()
        answers.set()
        await put
        afterwards = hosts.state("n1").commit_index - committed
        await hosts.stop(*NODES[:2])
        return meanwhile, afterwards

    monkeypatch.setattr(SQLiteDisk, "write", hanging)
    monkeypatch.setattr("impl.disk_thread.BRIEF_S", HANGS_S)  # however slow this machine is
    assert drive(main()) == ((0, "stand-in"), 1)
