"""The state graph decides whether a process that waits or polls forever is idle or stuck."""

import asyncio
import logging
from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    always,
    at,
    bound,
    budget,
    choose,
    ends,
    explore,
    process,
    remote,
    require,
    var,
)
from dscheck.checker.search.lint import idleness
from dscheck.checker.traces.process_graph import ProcessGraph
from support.doubts import list_doubts, name_doubts

pytestmark = pytest.mark.slow

log = logging.getLogger(__name__)
log.disabled = True


class Ping(Message): ...


class Peer(Node): ...


class Queue(Node):
    jobs: list = var([1, 2])

    def pop(self):
        require(self.jobs)
        return self.jobs.pop(0)

    @remote
    def receive(self, *, waits=True):
        return self.pop() if waits or self.jobs else None


class Base(Model):
    total: int = var(0)
    running: bool = var(True)
    locked: bool = var(False)

    def setup(self):
        [self.queue] = self.make(Queue, 1, "queue")
        self.make(Peer, 2, "p")

    @always
    def is_small(self):
        return self.total < 9


class WaitsInHelper(Base):
    @process
    def work(self, p: Peer):
        while True:
            yield
            job = self.queue.pop()
            yield
            self.total += job


class WaitsInCall(Base):
    @process
    async def work(self, p: Peer):
        while True:
            job = await self.queue.receive()
            self.total += job


class RunsUntilStopped(Base):
    @process
    def work(self, p: Peer):
        while self.running:
            job = yield from self.queue.receive()
            self.total += job


class StopsAtSentinel(Base):
    @process
    def work(self, p: Peer):
        while True:
            job = yield from self.queue.receive()
            if job is None:
                break
            self.total += job


class PollsForJobs(Base):
    @process
    async def work(self, p: Peer):
        while self.running:
            if job := await self.queue.receive(waits=False):
                self.total += job
            await asyncio.sleep(1)


class Monitors(WaitsInHelper):
    @process
    def watch(self):
        while True:
            assert self.total <= 3
            yield


class WaitsForEvent(Base):
    dirty: asyncio.Event = var(asyncio.Event())

    @process
    async def write(self):
        self.dirty.set()

    @process
    async def flush(self):
        while True:
            await self.dirty.wait()
            self.dirty.clear()
            self.total += 1


class Serves(Base):
    @process
    def call(self, p: Peer):
        p.send(self.queue, Ping())

    @process
    def serve(self, queue: Queue):
        while True:
            self.note()
            yield Ping
            self.total += 1

    def note(self):
        log.warning("waiting")


IDLE = [
    *(WaitsInHelper, WaitsInCall, RunsUntilStopped, StopsAtSentinel),
    *(PollsForJobs, Monitors, WaitsForEvent, Serves),
]


@pytest.mark.parametrize("model", IDLE)
def test_a_worker_without_work_is_idle(model):
    assert list_doubts(explore(model())) == ()


class HasCodeAfterItsLoop(Base):
    @process
    def work(self, p: Peer):
        while self.total < 4:
            job = yield from self.queue.receive()
            self.total += job
        self.running = False


class MissesTheSentinel(StopsAtSentinel):
    def setup(self):
        super().setup()
        self.queue.jobs.append(None)


class WaitsWithinItsRound(Base):
    @process
    def work(self, p: Peer):
        while True:
            job = yield from self.queue.receive()
            require(not self.locked)
            self.locked = True
            self.total += job


class LeaksItsLock(Base):
    def acquire(self):
        require(not self.locked)
        self.locked = True

    @process
    def work(self):
        while True:
            yield
            self.acquire()
            yield
            self.locked = choose((False, True))


class LeaksAnEvent(Base):
    free: asyncio.Event = var(asyncio.Event())

    def setup(self):
        self.free.set()

    @process
    async def work(self, number: Literal[1, 2]):
        while True:
            await self.free.wait()
            self.free.clear()
            await asyncio.sleep(0)
            if choose((True, False)):
                self.free.set()


class LosesItsReply(Base):
    losses: int = budget("lose", 1)

    @process
    def work(self, queue: Queue):
        while True:
            queue.send(queue, Ping())
            yield Ping


STUCK = [
    HasCodeAfterItsLoop,
    MissesTheSentinel,
    WaitsWithinItsRound,
    LosesItsReply,
]


@pytest.mark.parametrize("model", STUCK)
def test_a_process_that_waits_for_something_else_is_stuck(model):
    assert explore(model()).finding.name.startswith("progress of work(")


@pytest.mark.parametrize("model", [LeaksItsLock, LeaksAnEvent])
def test_a_wait_for_what_the_process_also_releases_is_a_doubt(model):
    assert name_doubts(explore(model())) == ("stuck:work",)


class PollsForLeakedLock(Base):
    @process
    def work(self, p: Peer):
        while self.locked:
            yield
        self.locked = True
        yield
        self.locked = choose((False, True))


class PollsWithCalls(Base):
    @process
    async def work(self):
        for _ in range(3):
            while not await self.queue.receive(waits=False):
                await asyncio.sleep(1)


class PollsAtItsEnd(Base):
    @process
    def work(self):
        while True:
            yield
            if self.locked:
                self.total = 1
                return


class PollsWithinItsRound(Base):
    @process
    def work(self):
        while True:
            yield from self.queue.receive()
            while self.locked:
                yield
            self.locked = True


@pytest.mark.parametrize("model", [PollsForLeakedLock, PollsWithCalls, PollsAtItsEnd, PollsWithinItsRound])
def test_a_poll_that_can_never_succeed_is_stuck(model):
    assert "polls forever" in explore(model()).finding.reasons[0].condition


def test_a_poll_may_last_only_where_the_ends_method_allows():
    class Allowed(PollsForLeakedLock):
        @ends
        def is_locked(self):
            return self.locked or self.running

    class Forbidden(PollsForLeakedLock):
        @ends
        def is_not_polling(self):
            return not self.locked or all(at("done", self.work, p) for p in self.all(Peer))

    assert explore(Allowed()).verdict is Verdict.HOLDS
    assert explore(Forbidden()).finding.kind == "stuck"


def test_a_poll_that_can_still_succeed_is_not_stuck():
    class Releasing(PollsForLeakedLock):
        @action(fair=False)
        def expire(self):
            self.locked = False

    assert list_doubts(explore(Releasing())) == ()


def test_a_poll_is_not_stuck_beyond_a_limit_of_the_search():
    class Counting(Base):
        @process
        def work(self):
            while self.total < 5:
                yield

        @action
        def count(self):
            require(self.total < 5)
            self.total += 1

    class Bounded(Counting):
        @bound
        def is_early(self):
            return self.total < 3

    assert list_doubts(explore(Counting(), depth=3)) == list_doubts(explore(Bounded())) == ()


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("options", [{"symmetry": "on"}, {"direct": "on"}, {"engine": "symbolic"}], ids=str)
def test_every_kind_of_search_uses_the_graph(options):
    assert list_doubts(explore(WaitsInHelper(), **options)) == ()
    assert "polls forever" in str(explore(PollsForLeakedLock(), **options).finding)


@pytest.mark.parametrize("is_bounded", [False, True])
def test_python_runs_for_distinct_values_and_not_for_each_state(monkeypatch, is_bounded):
    class Rounds(Base):
        seed: int = var(0)

        def setup(self):
            self.seed = choose(range(200))

        @process
        def advance(self):
            while True:
                yield
                require(self.total < 2)
                self.total += 1

    class Bounded(Rounds):
        @bound
        def is_early(self):
            return self.total < 5

    tests, find_read_slots = [], idleness.find_read_slots
    monkeypatch.setattr(idleness, "find_read_slots", lambda *run: tests.append(run) or find_read_slots(*run))
    result = explore(Bounded() if is_bounded else Rounds())
    assert list_doubts(result) == ()
    assert 0 < len(tests) < 20 < result.states


def test_without_the_graph_a_doubtful_wait_is_reported(monkeypatch):
    monkeypatch.setattr(ProcessGraph, "build", lambda *_, **__: None)
    assert name_doubts(explore(WaitsInHelper())) == ("stuck:work", "stuck-unchecked")


@pytest.mark.parametrize("level", ["info", "warning", "error"])
def test_the_level_of_a_log_line_does_not_decide_a_deadlock(level):
    class Info(Serves):
        def serve(self, queue):
            while True:
                log.info("waiting")
                yield Ping
                self.total += 1

    class Warns(Serves):
        def serve(self, queue):
            while True:
                log.warning("waiting")
                yield Ping
                self.total += 1

    class Error(Serves):
        def serve(self, queue):
            while True:
                log.error("waiting")
                yield Ping
                self.total += 1

    model = {"info": Info, "warning": Warns, "error": Error}[level]
    assert explore(model(), deadlock=True).verdict is Verdict.HOLDS


def test_a_budget_that_no_step_uses_is_a_doubt():
    class Unused(WaitsInHelper):
        losses: int = budget("lose", 1)
        duplicates: int = budget("duplicate", 1)
        crashes: int = budget("crash", 0)
        restarts: int = budget("restart", 1)

    first, second = list_doubts(explore(Unused()))
    assert ("budget `losses`" in first, "budget `duplicates`" in second) == (True, True)
    assert "unused-budget:losses" in name_doubts(explore(Unused(), depth=1))


@pytest.mark.parametrize("forgets", [False, True])
def test_a_retry_that_writes_in_each_round_may_be_stuck(forgets):
    class Backoff(Model):
        is_locked: bool = var(False)
        tries: int = var(0)

        @process
        def work(self, worker: Literal[1, 2]):
            while self.is_locked:
                self.tries = (self.tries + 1) % 3
                yield
            self.is_locked = True
            yield
            self.is_locked = forgets

        @always
        def counts_few(self):
            return self.tries < 3

    assert name_doubts(explore(Backoff())) == (("stuck:work",) if forgets else ())
