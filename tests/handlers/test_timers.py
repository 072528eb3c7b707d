"""Timeouts under `@interleavings`, compared with those of asyncio's own loop."""

import asyncio
import re
import threading
import time
from functools import partial

import pytest

from dscheck.testing import concurrently, database
from handlers.checks import fails, passes

ASSUMPTION = "assumed   no race needs a timeout to expire while other code can run"


class SteppedLoop(asyncio.SelectorEventLoop):
    """asyncio's own loop, with a clock that only `block` advances."""

    now = 0.0

    def time(self):
        return self.now

    def block(self, seconds):
        self.now += seconds


async def pause():
    await asyncio.sleep(0)


async def block(seconds):
    await pause()
    time.sleep(seconds)
    await pause()


async def hand_off(wait):
    """The item is lost if the timeout expires after it was given, and before the taker has resumed."""
    future = asyncio.get_running_loop().create_future()

    async def take():
        try:
            async with asyncio.timeout(5):
                return await future
        except TimeoutError:
            return False

    async def give():
        await wait()
        if future.done():
            return False
        future.set_result(True)
        return True

    was_taken, was_given = await concurrently(take, give)
    assert was_taken == was_given, "lost"


@pytest.mark.parametrize("wait", [partial(block, 6), partial(block, 5), partial(asyncio.sleep, 5)])
@pytest.mark.slow
def test_due_timeout_expires_while_callbacks_are_ready(wait):
    body = partial(hand_off, wait)
    report = fails(body, compare=False)
    assert "lost" in report
    [replay] = re.findall(r'replay="(.*)"', report)
    for text in (replay, f"{replay} timers"):  # as release 0.9.0 printed it
        assert fails(body, compare=False, replay=text, schedules=1) == report


async def log_callbacks(block, delay):
    loop, log = asyncio.get_running_loop(), []
    done = loop.create_future()

    def count(name, number):
        log.append((name, number))
        if (name, number) == ("a", 1):
            loop.call_later(delay, log.append, "timer")
            block(2 * delay)
        if number < 4:
            loop.call_soon(count, name, number + 1)
        elif name == "b":
            done.set_result(None)

    loop.call_soon(count, "a", 0)
    loop.call_soon(count, "b", 0)
    await done
    return log


@pytest.mark.parametrize("has_database", [False, True])
@pytest.mark.parametrize("delay", [0, 1])
@pytest.mark.slow
def test_due_timer_has_its_place_of_the_real_loop(delay, has_database):
    with asyncio.Runner(loop_factory=SteppedLoop) as runner:
        expected = runner.run(log_callbacks(runner.get_loop().block, delay))
    assert "timer" in expected
    databases = [database("sqlite")] if has_database else []

    async def handler():
        assert await log_callbacks(time.sleep, delay) == expected

    passes(lambda: concurrently(handler), *databases, compare=False, allow_vacuous=True)


def test_pass_says_that_no_timeout_expired_early():
    assert ASSUMPTION in passes(partial(hand_off, pause), compare=False, schedules=3)


@pytest.mark.slow
def test_pass_without_a_timeout_assumes_nothing_about_one():
    assert "timeout" not in passes(lambda: concurrently(pause, partial(asyncio.sleep, 1)), schedules=3)


@pytest.mark.slow
def test_timeout_of_a_thread_is_an_assumption_too():
    def body():
        event = threading.Event()
        assert concurrently(partial(event.wait, 5), event.set)[0]

    assert ASSUMPTION in passes(body, preemptions=1)


@pytest.mark.parametrize(
    "sleep", [partial(asyncio.sleep, 5), pytest.param(lambda: time.sleep(60), marks=pytest.mark.exhaustive)]
)
@pytest.mark.slow
def test_sleep_that_ends_early_makes_no_timeout_due(sleep):
    async def pause_often():
        for _ in range(4):
            await pause()

    async def work():
        done, _ = await asyncio.wait([asyncio.create_task(pause_often())], timeout=5)
        assert done

    assert ASSUMPTION in passes(lambda: concurrently(sleep, work), compare=False, preemptions=2)


@pytest.mark.slow
def test_work_that_handlers_leave_running_ends_first():
    async def body():
        tasks = []

        async def work():
            for _ in range(4):
                await block(1)

        async def start():
            tasks.append(asyncio.create_task(work()))

        await concurrently(start)
        assert tasks[0].done()

    passes(body, compare=False, allow_vacuous=True, preemptions=1)


@pytest.mark.slow
def test_a_timeout_expires_after_a_callback_has_blocked():
    async def work():
        async with asyncio.timeout(1):
            await block(2)
            await pause()
        raise ValueError("no timeout")

    def body():
        concurrently(work, pause)

    assert "TimeoutError" in fails(body, compare=False)
