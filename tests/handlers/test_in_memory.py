"""`@interleavings` without a database."""

import asyncio
import re
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial
from types import SimpleNamespace

import pytest

from dscheck import DscheckError
from dscheck.testing import concurrently, database, interleavings
from handlers.checks import fails, is_refused, passes


def count_twice(create_lock=nullcontext):
    counter, lock = SimpleNamespace(value=0), create_lock()

    def increment():
        with lock:
            counter.value = seen = counter.value + 1
        return seen

    concurrently(increment, increment)


def test_results_of_threads_are_compared_with_serial_orders():
    report = fails(count_twice)
    assert "No serial order" in report
    assert re.search(r"increment 2 .*counter.value", report, re.DOTALL)
    assert "complete to 1 preemption" in passes(lambda: count_twice(threading.Lock), preemptions=1)


@pytest.mark.slow
def test_lines_of_a_report_can_be_pasted():
    report = fails(count_twice)
    [replay], [entry] = re.findall(r'replay="(.*)"', report), re.findall(r'accept=\["(.*)"\]', report)
    assert fails(count_twice, replay=replay, schedules=1) == report
    assert f"accepted  {entry}" in passes(count_twice, accept=[entry], preemptions=1)
    assert "compared" not in passes(count_twice, compare=False, preemptions=1)


@pytest.mark.slow
def test_stale_entry_of_accept_is_listed():
    options = {"accept": ["gone"], "compare": False, "preemptions": 1}
    assert "accept='gone' (no schedule had this outcome)" in passes(count_twice, **options)
    assert "gone" in is_refused(count_twice, strict=True, **options)


@pytest.mark.slow
def test_deadlock_names_where_each_handler_waits():
    def body():
        def nest(outer, inner):
            with outer, inner:
                pass

        a, b = threading.Lock(), threading.Lock()
        concurrently(partial(nest, a, b), partial(nest, b, a))

    report = fails(body)
    assert re.match(r"The test hangs:\n +nest 1 waits at test_in_memory.py:\d+\n +nest 2 waits", report)
    assert re.search(r"Interleaving:\n +nest \d ", report)


@pytest.mark.parametrize("wrap", [lambda f: f, lambda f: lambda: f(), lambda f: f()])
@pytest.mark.slow
def test_tasks_race(wrap):
    async def body():
        opened = []

        async def connect():
            if not opened:
                opened.append(await asyncio.create_task(asyncio.sleep(1)))

        await concurrently(wrap(connect), wrap(connect))
        assert len(opened) == 1

    assert "assert len(opened) == 1" in fails(body)


@pytest.mark.slow
def test_plain_test_may_mix_threads_and_tasks():
    async def double():
        return await asyncio.to_thread(lambda: 2)

    def body():
        assert concurrently(double, lambda: time.sleep(3600)) == [2, None]

    assert "passed" in passes(body, preemptions=1)


@pytest.mark.slow
def test_cancellation_is_tried_on_request():
    async def body():
        free = asyncio.Semaphore()

        async def work():
            await free.acquire()
            await asyncio.sleep(1)
            free.release()

        await concurrently(work, work)

    async def fixed():
        free = asyncio.Semaphore()

        async def work():
            async with free:
                await asyncio.sleep(1)

        await concurrently(work, work)

    assert "any number of preemptions" in passes(body)
    assert "is cancelled at test_in_memory.py" in fails(body, cancel=True)
    assert "with a cancellation" in passes(fixed, cancel=True)


_pool = None


def get_pool():
    global _pool
    if _pool is None:
        _pool = object()
    return _pool


@pytest.mark.slow
def test_lazy_initialization_is_raced_in_every_run():
    def body():
        first, second = concurrently(get_pool, get_pool)
        assert first is second

    assert "assert first is second" in fails(body)


@pytest.mark.slow
def test_threads_that_a_handler_starts_are_scheduled():
    def body():
        items = [1]

        def take():
            with ThreadPoolExecutor(1) as executor:
                return executor.submit(lambda: items and items.pop()).result()

        concurrently(take, take)

    assert "raises IndexError" in fails(body)


def test_exception_of_a_background_thread_fails_the_test():
    def start():
        threading.Thread(target=lambda: 1 / 0).start()

    assert "ZeroDivisionError" in fails(lambda: concurrently(start, start))


@pytest.mark.slow
def test_exceptions_are_results_on_request():
    def body(**options):
        items = [1]
        concurrently(lambda: items.pop(), lambda: items.pop(), **options)

    assert "This needs no race" in fails(body)
    assert "2 serial orders" in passes(partial(body, return_exceptions=True), preemptions=1)


def test_handlers_that_need_each_other_are_not_compared():
    def body():
        barrier = threading.Barrier(2)
        concurrently(barrier.wait, barrier.wait)

    assert "every serial order hangs" in is_refused(body)
    assert passes(body, compare=False, preemptions=1)


async def never_waits():
    pass


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (lambda: None, "never called concurrently"),
        (lambda: concurrently(int), "two or more"),
        (lambda: concurrently(never_waits, never_waits), "asyncio.sleep(0)"),
        (lambda: concurrently(1, 2), "takes functions"),
        (lambda: concurrently(lambda: concurrently(int, int), int), "pass all handlers to one call"),
    ],
)
def test_test_that_cannot_fail_is_an_error(body, message):
    assert message in is_refused(body)


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_missing_await_is_an_error():
    async def body():
        concurrently(never_waits, never_waits)

    assert "await concurrently" in is_refused(body)


def test_state_that_outlives_a_run_is_no_race():
    sent = ["earlier"]

    def body():
        concurrently(partial(sent.append, 1), partial(sent.append, 2))
        assert len(sent) == 3

    assert "fails when it is repeated" in is_refused(body)


@pytest.mark.slow
def test_skip_and_errors_of_the_setup_pass_through():
    with pytest.raises(pytest.skip.Exception):
        passes(lambda: pytest.skip())
    with pytest.raises(ZeroDivisionError):
        passes(lambda: 1 / 0)


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: interleavings(count_twice), "parentheses"),
        (lambda: interleavings("postgres"), "takes databases"),
        (lambda: interleavings(ignore="a"), "must be a list"),
        (lambda: interleavings(schedules=0), "positive"),
        (lambda: interleavings(replay="x"), "copied from a report"),
        (lambda: interleavings(crash=True), "pass a database"),
        (lambda: interleavings(database("sqlite"), cancel=True), "use crash=True"),
        (lambda: database("oracle://ann:secret@localhost"), "does not know 'oracle':"),
        (lambda: concurrently(int, int), "decorate the test"),
    ],
)
def test_misuse_names_the_fix(call, message):
    with pytest.raises((TypeError, DscheckError), match=message):
        call()


@pytest.mark.slow
def test_an_amount_that_looks_like_a_time_is_compared_exactly():
    start = int(time.time()) * 1000

    def deposit_twice():
        account = SimpleNamespace(cents=start)

        def deposit():
            account.cents = seen = account.cents + 1
            return seen

        concurrently(deposit, deposit)

    assert "No serial order" in fails(deposit_twice)


@pytest.mark.slow
def test_a_time_may_differ_from_that_of_the_serial_orders():
    def stamp():
        time.sleep(2)
        return int(time.time())

    assert "as times" in passes(lambda: concurrently(stamp, stamp), preemptions=1)


@pytest.mark.slow
def test_a_request_to_a_server_is_a_doubt():
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):
        summary = is_refused(lambda: concurrently(lambda: client.sendall(b"?"), lambda: client.sendall(b"!")))
        assert f"handlers sent requests to 127.0.0.1:{server.getsockname()[1]}" in summary
