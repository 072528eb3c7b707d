"""A coroutine in a process does what it does on asyncio's event loop."""

import asyncio
import contextvars
import re
from contextlib import suppress
from typing import Literal
from unittest.mock import MagicMock, patch

import pytest

from dscheck import (
    HiddenState,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    always,
    at,
    budget,
    choose,
    eventually,
    explore,
    mutate,
    param,
    process,
    prove,
    replay,
    var,
    volatile,
)
from model_checker.processes.event_loop_oracle import list_outcomes, write_coroutines
from support.doubts import list_doubts


@pytest.mark.slow
@pytest.mark.sampled(ci=40)
@pytest.mark.filterwarnings("ignore:.*finally. block:SyntaxWarning")  # from Python 3.14 on
@pytest.mark.parametrize("seed", range(80))
def test_each_outcome_of_asyncio_is_one_of_ours(seed, tmp_path):
    ours, real = list_outcomes(write_coroutines(seed), tmp_path / "subject.py")
    if ours is None:
        pytest.skip("the program has too many states")
    assert real <= ours


def holding(name, mark):
    return f"async with self.{name}:\n    self.note('{mark}')\n    await self.call('{mark}')"


CASES = {
    "gather": ["self.note(await asyncio.gather(self.call(1), self.call(2)))"],
    "gather goes on after an exception": ["await asyncio.gather(self.fail(), self.call(1))"],
    "gather of nothing": ["self.note(await asyncio.gather())"],
    "sleep": ["self.note(await asyncio.sleep(delay(), 1))", "await self.call(2)"],
    "lock": [holding("lock", "a"), holding("lock", "b")],
    "semaphore": [holding("slots", "a"), holding("slots", "b")],
    "event": ["await self.event.wait()\nself.note(1)", "self.event.set()\nself.event.clear()"],
    "queue": [
        "for i in range(2): await self.queue.put(i)\nself.note('.')",
        "self.note(await self.queue.get())",
    ],
    "condition": [
        "async with self.condition:\n    self.note(await self.condition.wait())",
        "async with self.condition:\n    self.condition.notify()",
    ],
    "timeout": ["async with asyncio.timeout(delay()):\n    await self.call(1)\n    await self.call(2)"],
    "no timeout": ["async with asyncio.timeout(None):\n    await asyncio.wait_for(self.call(1), None)"],
    "wait_for": ["self.note(await asyncio.wait_for(self.call(1), delay()))"],
    "wait_for without time": ["await asyncio.wait_for(self.call(1), 0)"],
    "context manager": [
        "async with self.scope() as a, self.scope():\n    self.note(a)\n    await self.fail()"
    ],
    "exit stack": [
        "async with AsyncExitStack() as stack:\n    await stack.enter_async_context(self.scope())"
    ],
    "async for": ["async for i in self.count():\n    await self.call(i)\nelse:\n    self.note('.')"],
    "an abandoned generator": ["async for i in self.count():\n    break\nself.note('.')"],
    "aclosing": ["async with aclosing(self.count()) as items:\n    await anext(items)\nself.note('.')"],
    "asend and athrow": [
        "items = self.count()\nself.note(await items.asend(None))\nawait items.athrow(KeyError())"
    ],
    "the active exception": [
        "try:\n    await self.fail()\nexcept KeyError:\n    await self.call(repr(sys.exception()))\n"
        "    self.note(repr(sys.exception()))\nself.note(sys.exception())"
    ],
    "comprehensions": [
        "i = 7\nself.note({i: await self.call(i) async for i in self.count() if i > 1})\n"
        "self.note([await self.call(i + j) for i in range(i - 5) for j in {i}] + [i])"
    ],
    "a kept coroutine": [
        "kept = self.call(1)\nawait self.call(inspect.iscoroutine(kept))\nawait kept\nawait kept"
    ],
    "a future": [
        "future = asyncio.Future()\nasync def finish(): future.set_result(await self.call(1))\n"
        "self.note(await asyncio.gather(future, finish()))"
    ],
    "the class of a future": [
        "future = asyncio.Future()\nself.note([isinstance(future, asyncio.Future), asyncio.isfuture(future)])"
    ],
    "the current task": [
        "own = asyncio.current_task()\nawait self.call(1)\nself.note(own and own is asyncio.current_task())"
    ],
}


@pytest.mark.sampled(len(CASES), ci=3)
@pytest.mark.parametrize("case", CASES)
def test_a_construct_has_exactly_the_outcomes_of_asyncio(case, tmp_path):
    bodies = dict(zip(("first", "second"), CASES[case], strict=False))
    ours, real = list_outcomes(bodies, tmp_path / "subject.py")
    assert ours == real


class Worker(Node):
    lock: asyncio.Lock = volatile(asyncio.Lock())


class Gateway:
    def __init__(self):
        self.charges = []

    async def charge(self, key):
        await asyncio.sleep(0)
        if key is None or key not in self.charges:
            self.charges.append(key)
        await asyncio.sleep(0)


async def pay(lock, gateway, key):
    async with lock:
        await gateway.charge(key)


class Payment(Model):
    has_key: bool = param(False)
    crashes: int = budget("crash", 1)
    gateway: Gateway = var(Gateway())

    def setup(self):
        self.make(Worker, 1, "w")

    @process
    async def serve(self, w: Worker):
        await pay(w.lock, self.gateway, "key" if self.has_key else None)

    @always
    def charges_once(self):
        return len(self.gateway.charges) <= 1


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    "options", [{}, {"direct": "on"}, {"engine": "symbolic"}, {"engine": "auto"}], ids=str
)
def test_a_crash_restarts_a_coroutine_and_the_trace_has_its_callers(options):
    assert explore(Payment(has_key=True), strict=True, **options).verdict is Verdict.HOLDS
    result = explore(Payment(), **options)
    assert [step.name for step in result.trace.steps] == ["serve", "serve", "crash", "serve", "serve"]
    assert re.search(r"at line \d+ in charge, called from line \d+ in pay, from line \d+", str(result))
    assert not result.trace.steps[-1].is_irrelevant("gateway")
    assert not re.search("frame|sharing|Task", str(result))
    assert replay(result.to_json(), Payment()).verdict is Verdict.VIOLATED


@pytest.mark.exhaustive
def test_a_search_of_coroutines_is_resumed_and_mutated(tmp_path):
    assert explore(Payment(has_key=True), states=3, checkpoint=tmp_path).stop == "states"
    assert explore(Payment(has_key=True), checkpoint=tmp_path).levels == explore(Payment(has_key=True)).levels

    class Counting(Base):
        @process
        async def run(self, i: Literal[1, 2]):
            await asyncio.sleep(0)
            if self.x == 0:
                self.x += 1

    assert "is_small" in "\n".join(line.text for line in mutate(Counting(), workers=1).lines(verbose=True))


class Base(Model):
    x: int = var(0)

    async def add(self):
        seen = self.x
        await asyncio.sleep(0)
        self.x = seen + 1

    @always
    def is_small(self):
        return self.x < 2


def search(function, **options):
    return explore(type("Subject", (Base,), {"run": process(function)})(), **options)


@pytest.mark.slow
def test_a_generator_may_run_a_coroutine_also_inside_a_real_loop():
    def run(self):
        yield from self.add()
        yield from asyncio.wait_for(self.add(), None)

    async def main():
        task, verdict = asyncio.current_task(), search(run).verdict
        await asyncio.sleep(0)
        return verdict, task is asyncio.current_task()

    assert asyncio.run(main()) == (Verdict.VIOLATED, True)


class Ping(Message):
    pass


@pytest.mark.slow
def test_a_task_may_wait_for_a_message_at_a_named_position():
    class Receiving(Base):
        def setup(self):
            [self.w] = self.make(Worker, 1, "w")
            self.w.send(self.w, Ping())

        def receive(self):
            return (yield "waiting", Ping)

        @process
        async def run(self, w: Worker):
            try:
                self.x = int(isinstance(await asyncio.wait_for(self.receive(), 1), Ping))
            except TimeoutError:
                self.x = -1

        @always
        def waits_first(self):
            return self.x == 0 or not at("waiting", self.run, self.w)

    result = explore(Receiving(), strict=True, coverage=True)
    assert (result.verdict, result.coverage.values["x"]) == (Verdict.HOLDS, ("-1", "0", "1"))


REQUEST = contextvars.ContextVar("request")


class Refused:
    async def create_task(self):
        await asyncio.create_task(self.add())

    async def shield(self):
        await asyncio.shield(self.add())

    async def task_group(self):
        async with asyncio.TaskGroup():
            pass

    async def clock(self):
        try:
            self.x = asyncio.get_running_loop().time()
        except Exception:
            await self.add()

    async def task_name(self):
        with suppress(Exception):
            asyncio.current_task().set_name("main")

    async def plain_value(self):
        await self.x

    async def context(self):
        REQUEST.set(1)

    async def patched(self):
        with patch("time.time"):
            await self.add()

    async def unclosed(self):
        async def produce():
            try:
                yield
            finally:
                self.x = 2

        await anext(produce())

    def leaves_tasks(self):
        async def fail():
            raise KeyError

        async def run_both():
            await asyncio.gather(fail(), self.add())

        with suppress(KeyError):
            yield from run_both()

    async def yields(self):
        yield


@pytest.mark.sampled(11, ci=2)
@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("create_task", "asyncio.create_task is not modelled in a process; run the coroutines with"),
        ("shield", "asyncio.shield is not modelled"),
        ("task_group", "asyncio.TaskGroup is not modelled"),
        ("clock", "loop.time is not modelled in a process; pass the code a clock"),
        ("task_name", "Task.set_name is not modelled"),
        ("plain_value", "cannot await an int"),
        ("context", "has set the context variable 'request'"),
        ("patched", "a patch cannot last across a pause"),
        ("unclosed", r"produce\(...\) is left unfinished"),
        ("leaves_tasks", "while its other tasks go on"),
        ("yields", "cannot have `yield`"),
    ],
)
def test_what_is_not_modelled_is_refused_by_name(name, message):
    with pytest.raises(ModelError, match=message):
        search(vars(Refused)[name])


@pytest.mark.slow
def test_a_call_without_await_gets_a_warning():
    async def run(self):
        if self.add():
            kept = self.add()
            await asyncio.sleep(0)
            await kept

    line = run.__code__.co_firstlineno + 1
    assert list_doubts(search(run)) == (
        f"run (test_coroutines.py, line {line}): this call of add never runs; write `await` before it",
    )


@pytest.mark.slow
def test_an_event_outside_the_state_is_hidden_state():
    event = asyncio.Event()

    async def run(self, i: Literal[1, 2]):
        self.x += not event.is_set()
        event.set()

    with pytest.raises(HiddenState):
        search(run)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("check", [explore, prove])
def test_a_search_that_starts_again_forgets_what_its_first_step_did_to_a_global(check):
    busy = set()

    class Deduplicating(Base):
        @process
        async def run(self, i: Literal[1, 2]):
            if not busy:
                busy.add("key")
                await self.add()
                busy.clear()

    with pytest.raises(HiddenState):
        check(Deduplicating())


@pytest.mark.slow
def test_a_global_lock_that_a_coroutine_holds_joins_the_state():
    lock = asyncio.Lock()

    class Locking(Base):
        @process
        async def run(self, i: Literal[1, 2]):
            async with lock:
                await self.add()

    result = explore(Locking())
    assert (result.verdict, lock.locked()) == (Verdict.VIOLATED, False)
    assert replay(result.to_json(), Locking()).verdict is Verdict.VIOLATED


class Pool:
    def __init__(self):
        self.kind, self.used, self.condition = Gateway, set(), asyncio.Condition()

    async def use(self):
        assert asyncio.get_running_loop().is_running()
        self.used.add(connection := (self.kind(), 0))
        await asyncio.sleep(0)
        self.used.remove(connection)


@pytest.mark.slow
def test_a_pool_of_equal_connections_has_no_further_states_and_a_short_trace():
    class Pooling(Model):
        pool: Pool = var(Pool())

        @process
        async def run(self, i: Literal[1, 2]):
            await self.pool.use()

    class Limited(Pooling):
        @always
        def is_unused(self):
            return not self.pool.used

    assert explore(Pooling(), audit="all").states == 3**2
    assert "condition" not in "".join(map(str, explore(Limited()).trace.steps[0].changes))


@pytest.mark.slow
def test_a_coroutine_may_call_a_mock():
    fetch = MagicMock(return_value=2)

    async def run(self):
        await asyncio.sleep(0)
        self.x = fetch()

    assert search(run).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_the_audit_of_sets_sees_the_code_of_a_task():
    async def pick(self):
        self.x = next(iter({self.x, 9} - {7}))

    async def run(self):
        await asyncio.gather(pick(self))

    assert search(run).finding.name == "is_small"


@pytest.mark.slow
def test_a_loop_that_starves_a_task_is_no_counterexample():
    class Polling(Base):
        async def poll(self):
            while not self.x:
                await asyncio.sleep(1)
                await asyncio.sleep(choose((1, 2)))

        @process
        async def run(self):
            await asyncio.gather(self.poll(), self.add())

        @eventually
        def adds(self):
            return self.x == 1

    with pytest.raises(ModelError, match=r"task 2 of run\(\) never gets its turn"):
        explore(Polling())
