"""Writes random coroutines, and runs them as processes and on asyncio's event loop.

An outcome is what a program has logged once nothing can go on. The real loop gets random delays in virtual
time, few enough that timers often expire together. There, the request of a remote call is a timer, which no
cancellation stops.
"""

import asyncio
import re
from ast import literal_eval
from random import Random
from selectors import SelectSelector
from textwrap import dedent, indent

from dscheck import explore
from dscheck.checker.catalogue import load_class
from dscheck.checker.traces.from_engine import format_variables

TEMPLATE = """
import asyncio
import contextvars
import inspect
import sys
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, suppress

from dscheck import Model, Node, process, remote, var

REQUEST = contextvars.ContextVar("request", default=0)


def delay():
    return 1


class Manager:
    async def __aenter__(self):
        return self

    async def __aexit__(self, kind, error, traceback):
        self.seen = [kind, repr(sys.exception()), inspect.istraceback(traceback)]
        await asyncio.sleep(0)
        self.seen += [inspect.istraceback(traceback), inspect.istraceback(sys.exc_info()[2])]
        return True

    def __enter__(self):
        return self

    def __exit__(self, kind, error, traceback):
        self.seen = [kind, repr(sys.exception()), inspect.istraceback(traceback)]
        return True


class Code:
    def note(self, text):
        self.log += str(text)
        return text

    async def call(self, text):
        await asyncio.sleep(delay())
        return self.note(text)

    async def fail(self):
        await self.call("!")
        raise KeyError

    async def count(self):
        try:
            yield await self.call(1)
            yield 2
        finally:
            self.note("$")

    @asynccontextmanager
    async def scope(self):
        try:
            yield self.note("(")
        except KeyError:
            self.note("k")
        finally:
            await self.call(")")

    async def show(self, awaitable):
        try:
            self.note(await awaitable)
        except BaseException as error:
            self.note([error, error.__cause__])

    def attempt(self, function, *arguments):
        try:
            self.note(function(*arguments))
        except BaseException as error:
            self.note(repr(error))

    async def guard(self, coroutine):
        try:
            await coroutine
        except Exception as error:
            self.note(type(error).__name__[0])

{methods}


class Server(Node):
    log: str = var("")

    @remote
    def append(self, text):
        self.log += text
        return len(self.log)


class Subject(Code, Model):
    log: str = var("")
{members}
"""
OBJECTS = {
    "lock": "asyncio.Lock()",
    "event": "asyncio.Event()",
    "slots": "asyncio.Semaphore(1)",
    "queue": "asyncio.Queue(1)",
    "condition": "asyncio.Condition()",
}


class VirtualLoop(asyncio.SelectorEventLoop):
    """It skips each wait, and stops if no timer is left."""

    def __init__(self):
        selector, self.now = SelectSelector(), 0
        selector.select = self.skip
        super().__init__(selector)

    def time(self):
        return self.now

    def skip(self, timeout):
        if timeout is None:
            self.stop()
        self.now += timeout or 0
        return []


class RealServer:
    def __init__(self, loop, delay):
        self.log, self._loop, self._delay = "", loop, delay

    async def append(self, text):
        replied, replies = asyncio.Event(), []

        def run():
            self.log += text
            replies.append(len(self.log))
            self._loop.call_later(self._delay(), replied.set)

        self._loop.call_later(self._delay(), run)
        await replied.wait()
        return replies[0]


def run_really(namespace, entries, random):
    loop, code = VirtualLoop(), namespace["Code"]()
    vars(code).update({name: eval(text) for name, text in OBJECTS.items()}, log="")
    namespace["delay"] = lambda: random.choice((1, 1, 2, 3, 7))
    code.server = RealServer(loop, namespace["delay"])

    async def start(name):
        await asyncio.sleep(random.choice((0, 0, 1, 2, 9)))
        await code.guard(getattr(code, name)())

    loop.set_exception_handler(lambda *_: None)
    tasks = [loop.create_task(start(name)) for name in entries]
    loop.run_forever()
    log = code.log + code.server.log
    while tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.run_forever()
    loop.close()
    return log


def list_outcomes(bodies, path, runs=60, **options):
    """Return ours, or None after too many states, and asyncio's. `first` and `second` are processes."""
    methods = "\n\n".join(
        f"async def {name}(self):\n{indent(dedent(body), '    ')}" for name, body in bodies.items()
    )
    entries = [name for name in ("first", "second") if name in bodies]
    members = [f"{name}: object = var({text})" for name, text in OBJECTS.items() if f".{name}" in methods]
    members += [
        f"@process\nasync def run_{name}(self):\n    await self.guard(self.{name}())" for name in entries
    ]
    if ".server" in methods:
        members.append('def setup(self):\n    [self.server] = self.make(Server, 1, "server")')
    text = TEMPLATE.format(methods=indent(methods, "    "), members=indent("\n".join(members), "    "))
    path.write_text(text)
    namespace, random = {"__name__": __name__}, Random(0)
    exec(compile(text.partition("class Subject")[0], path, "exec"), namespace)
    real = {run_really(namespace, entries, random) for _ in range(runs)}
    result = explore(load_class(path, "Subject")(), states=1_500, deadlock=False, **options)
    assert result.finding is None, str(result)
    if result.stop != "exhausted":
        return None, real
    system, search = result.graph.system, result.graph.search
    terminal = (search.state(index) for index in range(result.states) if not search.successors(index))
    ends = (format_variables(system, state) for state in terminal)
    return {literal_eval(end["log"]) + literal_eval(end.get("server1.log", "''")) for end in ends}, real


SIMPLE = (
    *["await self.call(MARK)"] * 3,
    "self.note(MARK)",
    "await self.fail()",
    "await asyncio.sleep(0)",
    "self.event.set()",
    "await self.event.wait()",
    "await self.queue.put(MARK)",
    "self.note(await self.queue.get())",
    "if len(self.log) % 2: return",
)
COMPOUND = (
    "async with self.lock:\nBLOCK",
    "async with self.slots:\nBLOCK",
    "async with self.scope():\nBLOCK",
    "async with asyncio.timeout(delay()):\nBLOCK",
    "async for item in self.count():\nBLOCK",
    "try:\nBLOCK\nfinally:\nBLOCK",
    "try:\nBLOCK\nexcept (KeyError, TimeoutError):\nBLOCK",
    "try:\nBLOCK\nexcept asyncio.CancelledError:\nBLOCK",
    "await asyncio.wait_for(HELPER, delay())",
    "await asyncio.gather(HELPER, HELPER)",
    "self.note((await asyncio.gather(HELPER, HELPER, return_exceptions=True)).count(None))",
)
REMOTE = (*["self.note(await self.server.append(MARK))"] * 4, "await self.fail()")
ABANDONING = (
    "with suppress(TimeoutError):\n    await asyncio.wait_for(HELPER, delay())",
    "try:\n    async with asyncio.timeout(delay()):\n        await HELPER\nexcept TimeoutError:\nBLOCK",
    "with suppress(KeyError):\n    await asyncio.gather(HELPER, HELPER)",
)


def write_coroutines(seed, simple=SIMPLE, compound=COMPOUND):
    random, bodies, marks = Random(seed), {}, iter("abcdefghijlmnopqrstuvwxyz" * 9)

    def fill(word, depth):
        if word == "MARK":
            return repr(next(marks))
        body = write(depth + 1)
        if word == "BLOCK":
            return indent(body, "    ")
        bodies[name := f"helper{len(bodies)}"] = body
        return f"self.{name}()"

    def write(depth):
        templates = [random.choice(compound if random.random() > 0.4 * depth else simple)]
        templates += random.choices(simple, k=random.random() < 0.3)
        return re.sub("MARK|BLOCK|HELPER", lambda match: fill(match[0], depth), "\n".join(templates))

    entries = {"first": write(0), "second": write(2)}
    return bodies | entries
