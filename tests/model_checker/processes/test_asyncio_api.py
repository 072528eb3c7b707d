"""Each public name of asyncio is compared with the real event loop, is refused, or needs no loop."""

import asyncio
import concurrent.futures
import contextvars
import gc
import inspect
import itertools
import re
import sys
import weakref
from contextlib import closing, suppress
from typing import Literal

import pytest

from dscheck import Model, ModelError, Verdict, always, at, explore, process, var
from model_checker.processes.event_loop_oracle import OBJECTS, list_outcomes
from model_checker.processes.test_coroutines import CASES, Base, search
from support.doubts import list_doubts

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")]

EXACT = {
    "the cause of a timeout": "await self.show(asyncio.wait_for(self.call(1), delay()))",
    "wait_for of a gather": """
        await self.show(asyncio.wait_for(asyncio.gather(self.call(1), self.event.wait()), delay()))
    """,
    "wait_for of a gather without time": "await self.show(asyncio.wait_for(asyncio.gather(self.call(1)), 0))",
    "a deadline": """
        with suppress(TimeoutError):
            async with asyncio.timeout_at(None) as limit:
                limit.reschedule(5)
                self.note([limit.when(), limit.expired(), isinstance(limit, asyncio.Timeout)])
                await self.event.wait()
        self.note(limit.expired())
    """,
    "invalid delays": "await self.show(asyncio.sleep(None))",
    "the states of a future": """
        for end in (bool, lambda f: f.set_result(1), lambda f: f.set_exception(KeyError),
                    lambda f: f.set_exception(1), lambda f: f.cancel("why")):
            future = asyncio.get_running_loop().create_future()
            self.attempt(end, future)
            for method in (future.done, future.cancelled, future.result, future.exception, future.cancel):
                self.attempt(method)
            self.attempt(future.set_result, 2)
    """,
    "the methods of a task": """
        task = asyncio.current_task()
        self.attempt(task.set_result, 1)
        self.attempt(task.set_exception, KeyError)
        self.note([task.cancel("why"), task.cancelling(), task.uncancel(), getattr(task, "name", None)])
        await self.show(asyncio.sleep(0))
        await task
    """,
    "the loop": """
        loop = asyncio.get_event_loop()
        self.note([loop.is_running(), loop.is_closed(), isinstance(loop, asyncio.AbstractEventLoop)])
        self.note(loop is asyncio.current_task().get_loop())
    """,
    "a nested run": """
        self.attempt(asyncio.run, self.call(1))
        self.attempt(asyncio.Runner().run, self.call(1))
    """,
    "the message of a cancelled gather": """
        for returns in (False, True):
            both = asyncio.gather(self.call(1), self.call(2), return_exceptions=returns)
            both.cancel("why")
            await self.show(both)
            self.note(both.cancelled())
    """,
    "cancelled children": """
        async def stop():
            raise asyncio.CancelledError("stop")
        future = asyncio.Future()
        future.cancel("why")
        await self.show(asyncio.gather(future, stop(), return_exceptions=True))
        await self.show(asyncio.gather(stop()))
    """,
    "two messages": """
        main = asyncio.current_task()
        async def stop():
            main.cancel("a")
            main.cancel("b")
        stopping = asyncio.gather(stop())
        await self.show(self.event.wait())
    """,
    "a gather is done after its children": """
        future = asyncio.Future()
        both = asyncio.gather(future)
        future.set_result(1)
        self.note(both.done())
        self.attempt(both.result)
        await asyncio.sleep(0)
        self.note(both.result())
    """,
    "a gather is done after a pause": """
        future = asyncio.Future()
        both = asyncio.gather(future)
        future.set_result(1)
        await asyncio.sleep(0)
        self.note(both.result())
    """,
    "a done gather delivers no cancellation": """
        await (both := asyncio.gather(self.call(1)))
        asyncio.current_task().cancel()
        await self.show(both)
        await self.show(self.call(2))
    """,
    "a gather of done futures": """
        future = asyncio.Future()
        future.set_result(1)
        self.note(asyncio.gather(future).done())
    """,
    "an inner gather is done first": """
        inner = asyncio.gather(self.call(1))
        await asyncio.gather(inner)
        self.note(inner.result())
    """,
    "all tasks": """
        def list_others():
            return asyncio.all_tasks() - {asyncio.current_task()}
        both = asyncio.gather(self.event.wait(), self.event.wait())
        tasks = asyncio.all_tasks()
        await asyncio.sleep(0)
        self.note([task.cancel() for task in list_others()])
        await self.show(asyncio.gather(*list_others(), return_exceptions=True))
        self.note([len(tasks), len(list_others()), asyncio.current_task() in tasks])
    """,
    "the arguments of __aexit__": """
        async with Manager() as outer, Manager() as inner:
            await self.fail()
        self.note([outer.seen, inner.seen])
    """,
    "the arguments of __exit__": """
        with Manager() as outer, Manager() as inner:
            await self.fail()
        self.note([outer.seen, inner.seen])
    """,
    "StopIteration": """
        async def find():
            return next(iter(()))
        await self.show(find())
    """,
    "the awaitables of a generator": """
        items = self.count()
        await self.show(items.asend(1))
        closing = items.aclose()
        self.note([inspect.isawaitable(closing), asyncio.iscoroutine(closing)])
        await closing
        await self.show(anext(items))
    """,
    "a context variable within a turn": """
        token = REQUEST.set(1)
        self.note(REQUEST.get())
        REQUEST.reset(token)
        contextvars.copy_context().run(REQUEST.set, 2)
        await self.call(REQUEST.get())
    """,
    "the context of a failed task": """
        async def fail():
            REQUEST.set(1)
            raise KeyError
        await self.show(asyncio.gather(fail()))
        self.note(REQUEST.get())
    """,
    "a barrier": """
        barrier = asyncio.Barrier(2)
        await self.show(asyncio.gather(barrier.wait(), barrier.wait()))
        await self.show(asyncio.gather(barrier.wait(), barrier.abort()))
    """,
    "a bounded semaphore": """
        async with (slots := asyncio.BoundedSemaphore(1)):
            await self.call(slots.locked())
        self.attempt(slots.release)
    """,
    "other queues": """
        async def drain(items):
            while not items.empty():
                await self.call(await items.get())
                items.task_done()
        for items in (asyncio.PriorityQueue(), asyncio.LifoQueue()):
            for item in (2, 1, 3):
                items.put_nowait(item)
            await asyncio.gather(items.join(), drain(items))
    """,
}
INCLUDED = {
    "a task runs before the callback of a gather": """
        async def signal():
            self.event.set()
        both = asyncio.gather(signal())
        await self.event.wait()
        self.note([both.done(), both.done()])
    """,
    "an inner gather is cancelled while it ends": """
        async def fail():
            self.event.set()
            raise KeyError
        inner = asyncio.gather(self.show(self.queue.get()), fail())
        outer = asyncio.gather(inner, return_exceptions=True)
        await self.event.wait()
        self.note(outer.cancel())
        await self.show(outer)
    """,
    "a cancelled sleep": """
        main = asyncio.current_task()
        async def stop():
            self.note([main.cancel("a"), main.cancel("b"), main.uncancel(), main.uncancel()])
        stopping = asyncio.gather(stop())
        await self.show(asyncio.sleep(delay() - 1))
        await self.show(stopping)
    """,
}
"""A search has further outcomes, since it runs ready tasks in any order."""


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("case", EXACT)
def test_the_outcomes_are_those_of_asyncio(case, tmp_path):
    ours, real = list_outcomes({"first": EXACT[case]}, tmp_path / "subject.py")
    assert ours == real


@pytest.mark.parametrize("case", INCLUDED)
def test_the_outcomes_include_those_of_asyncio(case, tmp_path):
    ours, real = list_outcomes({"first": INCLUDED[case]}, tmp_path / "subject.py")
    assert ours >= real


@pytest.fixture(scope="module", autouse=True)
def collect_dropped_coroutines():
    """A refused model may leave one in a cycle. It must be collected while its warning is ignored."""
    yield
    gc.collect()


def closed_coroutine():
    """An open one would warn that it was never awaited, in whichever later test collects it."""
    coroutine = asyncio.sleep(0)
    coroutine.close()
    return coroutine


REFUSED = {
    **dict.fromkeys(("create_task", "ensure_future", "shield", "Task"), lambda f: f(closed_coroutine())),
    **dict.fromkeys(("to_thread", "start_server", "start_unix_server"), lambda f: f(print)),
    **dict.fromkeys(("open_connection", "open_unix_connection", "StreamReader"), lambda f: f()),
    **dict.fromkeys(("create_subprocess_exec", "create_subprocess_shell"), lambda f: f("true")),
    **dict.fromkeys(("capture_call_graph", "format_call_graph", "print_call_graph"), lambda f: f()),
    "wait": lambda f: f([asyncio.current_task()]),
    "as_completed": lambda f: list(f([closed_coroutine()])),
    "TaskGroup": lambda f: f().__aenter__(),
    "wrap_future": lambda f: f(concurrent.futures.Future()),
    "run_coroutine_threadsafe": lambda f: f(closed_coroutine(), asyncio.get_running_loop()),
    "eager_task_factory": lambda f: f(asyncio.get_running_loop(), closed_coroutine()),
    "Handle": lambda f: f(print, (), asyncio.get_running_loop()),
    "TimerHandle": lambda f: f(0, print, (), asyncio.get_running_loop()),
}
"""A call of each function, which it gets under another name."""
WITHOUT_EFFECT = (
    r".*(Protocol|Transport|Server|Writer|CallGraph|CallGraphEntry)|[A-Z_]+",  # for what is refused
    r".*(EventLoop|Policy|Watcher)|(new|set)_event_loop|.et_(event_loop_policy|child_watcher)",  # real loops
    r"iscoroutinefunction|create_eager_task_factory|future_.*_awaited_by",
)


def is_compared(name):
    sources = [*EXACT.values(), *OBJECTS.values(), *itertools.chain(*CASES.values())]
    return any(re.search(rf"\.{name}\b", source) for source in sources)


def test_no_function_of_asyncio_is_left_out():
    names = [name for name in asyncio.__all__ if name[0] != "_" and name not in REFUSED]
    rest = [name for name in names if not (is_compared(name) or re.fullmatch("|".join(WITHOUT_EFFECT), name))]
    assert [name for name in rest if BaseException not in getattr(vars(asyncio)[name], "__mro__", ())] == []


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("name", [name for name in REFUSED if hasattr(asyncio, name)])
def test_a_function_is_refused_by_name(name):
    async def run(self):
        with suppress(Exception):
            result = REFUSED[name](getattr(asyncio, name))
            if inspect.isawaitable(result):
                await result

    with pytest.raises(ModelError, match=rf"asyncio\.\w*{name}\b.* is not modelled"):
        search(run)


@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize(
    ("find", "name"),
    [
        (find, name)
        for cls, find in [
            (asyncio.Task, asyncio.current_task),
            (asyncio.Future, lambda: asyncio.get_running_loop().create_future()),
            (asyncio.AbstractEventLoop, asyncio.get_running_loop),
        ]
        for name in dir(cls)
        if (name[0] != "_" or name == "_state") and not is_compared(name) and name != "get_name"
    ],
)
def test_a_method_that_is_not_compared_is_refused_by_name(find, name):
    async def run(self):
        getattr(find(), name, None)

    with pytest.raises(ModelError, match=rf"\.{name}\b.* is not modelled"):
        search(run)


REQUEST = contextvars.ContextVar("request")


async def poll(shared):
    await asyncio.sleep(1)
    await poll(shared)


class Harmless:
    async def all_tasks(self, i: Literal[1, 2]):
        print(len(asyncio.all_tasks()))

    async def task_names(self):
        print([task.get_name() for task in asyncio.all_tasks()])

    async def inherited_context(self):
        token = REQUEST.set(1)
        child = asyncio.gather(self.add())
        REQUEST.reset(token)
        await child

    async def attribute_of_loop(self):
        asyncio.get_running_loop().label = "main"
        print(asyncio.get_running_loop().label)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("all_tasks", "asyncio.all_tasks is not modelled for several processes"),
        ("task_names", "Task.get_name gives other names"),
        ("inherited_context", "does not inherit the context variable 'request'"),
        ("attribute_of_loop", "sets loop.label"),
    ],
)
def test_a_use_that_may_be_harmless_is_a_doubt(name, message):
    result = search(vars(Harmless)[name])
    assert result.verdict is Verdict.UNDECIDED
    assert message in "".join(list_doubts(result))


class Refused:
    async def all_tasks(self, i: Literal[1, 2]):
        for task in asyncio.all_tasks():
            task.cancel()

    async def lasting_context(self):
        REQUEST.set(1)

    async def driven_coroutine(self):
        coroutine = self.add()
        with suppress(Exception):
            coroutine.send(None)

    async def default_item(self):
        async def produce():
            yield

        await anext(produce(), None)

    async def cycle(self):
        for _ in itertools.cycle("ab"):
            await asyncio.sleep(1)

    async def recursion(self):
        await poll(None)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("all_tasks", "asyncio.all_tasks is not modelled for several processes"),
        ("lasting_context", "has set the context variable 'request'"),
        ("driven_coroutine", "coroutine.send is not modelled"),
        ("default_item", "anext with a default is not modelled"),
        ("cycle", "a cycle object across a pause; write a `while` loop"),
        ("recursion", r"is inside \d+ calls of poll"),
    ],
)
def test_the_error_names_the_cause(name, message):
    with pytest.raises(ModelError, match=message):
        search(vars(Refused)[name])
    assert REQUEST.get(None) is None


def test_recursion_is_named_also_if_the_process_shares_an_object():
    class Polling(Base):
        lock: asyncio.Lock = var(asyncio.Lock())

        @process
        async def run(self, i: Literal[1]):
            await poll(self.lock)

    with pytest.raises(ModelError, match=r"is inside \d+ calls of poll"):
        explore(Polling())


def test_a_real_loop_does_not_swallow_a_callback():
    async def schedule(self):
        loop.call_later(1, lambda: setattr(self, "x", 1))

    async def examine(self):
        self.x = int(loop.is_running())
        loop.call_later(1, print, "examined")

    with closing(asyncio.new_event_loop()) as loop:
        with pytest.raises(ModelError, match=r"schedule .*: loop\.call_later is not modelled"):
            search(schedule)
        assert "uses a real event loop" in "".join(list_doubts(search(examine)))
        assert loop.run_until_complete(asyncio.sleep(0, "unaffected")) == "unaffected"


def test_a_gather_does_not_swallow_an_exit():
    async def leave():
        sys.exit(1)

    async def run(self):
        await asyncio.gather(leave(), return_exceptions=True)

    assert search(run).verdict is Verdict.INVALID


class Lease:
    def __init__(self):
        self.holders = []

    def __del__(self):
        self.holders.clear()


class Connection:
    is_open = False

    def __del__(self):
        if self.is_open:
            print("unclosed", repr(self))


@pytest.mark.parametrize(
    ("create", "expected"),
    [
        (Lease, ["Lease.__del__"]),
        (lambda: [Lease()], ["Lease.__del__"]),
        (lambda: weakref.finalize(Connection(), int), ["weakref.finalize"]),
        (Connection, []),
    ],
)
def test_a_finalizer_with_an_effect_gets_a_warning(create, expected):
    async def run(self):
        held = create()
        await asyncio.sleep(0)
        self.x = int(bool(held))

    assert [warning.split()[0] for warning in list_doubts(search(run))] == expected


class Doubtful:
    async def traceback(self):
        async def fail():
            raise KeyError

        [error] = await asyncio.gather(fail(), return_exceptions=True)
        print(error.__traceback__)
        self.x = int(error.__traceback__ is None)

    async def context(self):
        self.x = int(KeyError().__context__ is None)

    async def generator(self):
        def list_pages():
            with suppress(KeyError):
                yield 1

        for _, page in enumerate(list_pages()):
            self.x = await asyncio.sleep(0, page)
            break


@pytest.mark.parametrize(
    ("name", "text"),
    [("traceback", "reads __traceback__"), ("context", "reads __context__"), ("generator", "is skipped if")],
)
def test_what_may_differ_from_python_is_undecided_in_a_strict_search(name, text):
    result = search(vars(Doubtful)[name], strict=True)
    assert result.verdict is Verdict.UNDECIDED
    assert [text in warning for warning in list_doubts(result)] == [True]


def test_a_timeout_has_no_line_from_outside_its_task():
    async def run(self):
        [error] = await asyncio.gather(asyncio.wait_for(asyncio.sleep(9), 1), return_exceptions=True)
        self.x = 2 if error else 0

    assert "chose the timeout in task 1" in str(search(run))


def test_the_children_of_a_gather_are_cancelled_before_wait_for_raises():
    class Probing(Model):
        has_ended: bool = var(False)

        @process
        async def run(self):
            with suppress(TimeoutError):
                await asyncio.wait_for(asyncio.gather(asyncio.sleep(1), asyncio.sleep(9)), 5)
            self.has_ended = True

        @always
        def leaves_no_task(self):
            return self.has_ended == at("done", self.run)

    assert explore(Probing()).verdict is Verdict.HOLDS
