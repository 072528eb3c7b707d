"""A process that waits forever is reported, and one that waits for its next request is not."""

import asyncio
import sys
import weakref
from collections import deque
from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Stepper,
    Verdict,
    action,
    always,
    bound,
    budget,
    ends,
    explore,
    param,
    process,
    replay,
    require,
    retrace,
    sometimes,
    var,
)
from dscheck.checker.search.lint import stuck
from dscheck.checker.search.long_calls import LongCalls
from dscheck.common.user_frames import library_folders
from support.doubts import list_doubts, name_doubts


class Base(Model):
    x: int = var(0)

    @always
    def is_small(self):
        return self.x < 9


class Transfers(Base):
    held: set[str] = var(set())

    @process
    def transfer(self, order: Literal["ab", "ba"]):
        for account in order:
            require(account not in self.held)
            self.held.add(account)
            yield
        self.held.clear()


@pytest.mark.sampled(4)
@pytest.mark.parametrize("options", [{}, {"direct": "on"}, {"engine": "symbolic"}, {"depth": 3}], ids=str)
def test_processes_that_wait_for_each_other_are_named(options):
    result = explore(Transfers(), allow_vacuous=True, **options)
    assert result.verdict is Verdict.VIOLATED
    assert result.sentence() == "Transfers gets stuck after 2 steps: transfer('ab') can never go on"
    assert "transfer('ba') stays at line" in str(result)
    assert str(result).count("requires account not in self.held") == 2


@pytest.mark.slow
def test_walks_and_a_resumed_search_report_them_too(tmp_path):
    results = [explore(Transfers(), checkpoint=tmp_path) for _ in range(2)]
    results += [explore(Transfers(), walks=20, workers=1, accept_walks=True), explore(Transfers(), depth=1)]
    assert [(result.exit_code, result.finding.kind) for result in results] == [(1, "stuck")] * 4


def test_the_check_can_be_turned_off():
    result = explore(Transfers(), deadlock=False, strict=True)
    assert (result.verdict, result.account.left_out[0].what) == (Verdict.HOLDS, "stuck processes")


class Ticks(Transfers):
    @action
    def tick(self):
        self.x = 1 - self.x


@pytest.mark.slow
@pytest.mark.parametrize("model", [Transfers, Ticks])
def test_a_replay_shows_whether_the_process_is_still_stuck(model):
    class Fixed(model):
        @action
        def expire(self):
            self.held.clear()

    result = explore(model())
    assert replay(result.to_json(), model()).finding.name == "progress of transfer('ab')"
    assert replay(result.to_json(), Fixed()).finding is None
    assert retrace(model(), "transfer('ab')", "transfer('ba')", breaks=result.finding.name).finding


@pytest.mark.slow
def test_keep_going_checks_the_properties_too():
    result = explore(Ticks(), keep_going=True)
    assert str(result).startswith("Ticks gets stuck\n")
    assert [entry.verdict for entry in result.verdicts] == [Verdict.HOLDS, Verdict.VIOLATED]


@pytest.mark.slow
@pytest.mark.parametrize("is_ordered", [False, True])
def test_the_verdict_does_not_depend_on_the_size(is_ordered):
    class Busy(Transfers):
        wheels: list[int] = var([0] * 4)

        @action
        def turn(self, wheel: Literal[0, 1, 2, 3]):
            self.wheels[wheel] = (self.wheels[wheel] + 1) % 10

        @process
        def transfer(self, order: Literal["ab", "ba"]):
            for account in sorted(order) if is_ordered else order:
                require(account not in self.held)
                self.held.add(account)
                yield
            self.held.clear()

    result = explore(Busy())
    assert result.states > 50_000
    assert result.verdict is (Verdict.HOLDS if is_ordered else Verdict.VIOLATED)


@pytest.mark.slow
def test_a_graph_that_is_too_large_is_a_doubt(monkeypatch):
    assert explore(Ticks(), engine="symbolic").verdict is Verdict.VIOLATED
    monkeypatch.setattr(stuck, "MAX_STATES", 3)
    assert explore(Ticks()).verdict is Verdict.VIOLATED
    result = explore(Ticks(), engine="symbolic")
    assert (result.verdict, name_doubts(result)) == (Verdict.UNDECIDED, ("stuck-unchecked",))
    assert "engine='explicit'" in result.account.doubts[0].remedy.replace('"', "'")


@pytest.mark.slow
def test_a_bound_or_an_ends_method_may_end_a_run():
    class Bounded(Transfers):
        @bound
        def holds_one(self):
            return len(self.held) < 2

    class Ending(Transfers):
        @ends
        def holds_none_or_both(self):
            return len(self.held) != 1

    assert list_doubts(explore(Bounded())) == list_doubts(explore(Ending())) == ()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_position_that_is_never_left_is_reported_although_others_go_on(direct):
    class Ticking(Base):
        @action
        def tick(self):
            self.x = 1 - self.x

        def wait(self, value):
            yield
            require(self.x == value)

        @process
        def run(self):
            yield from self.wait(1)
            yield from self.wait(2)

    line = Ticking.wait.__code__.co_firstlineno
    wait = f"line {line + 2} in wait, called from line {line + 7}, and requires `self.x == value`"
    assert wait in explore(Ticking(), direct=direct).finding.reasons[0].condition


class Client(Node):
    pass


class Server(Node):
    pass


class Ping(Message):
    pass


class Echo(Base):
    replies: bool = param(True)

    def setup(self):
        self.make(Client, 2, "c")
        [self.server] = self.make(Server, 1, "s")

    @process
    def call(self, c: Client):
        c.send(self.server, Ping())
        yield Ping

    @process
    def serve(self, s: Server):
        while True:
            ping = yield Ping
            if self.replies:
                s.reply(ping, Ping())


class Jobs(Base):
    jobs: list = var([])

    @process
    def produce(self):
        self.jobs += [1, 2]

    @process
    def work(self):
        while True:
            require(self.jobs)
            self.x += self.jobs.pop()
            yield


class QueuedJobs(Base):
    jobs: asyncio.Queue = var(asyncio.Queue())

    @process
    async def produce(self):
        await self.jobs.put(1)

    @process
    async def work(self):
        while True:
            self.x = await self.jobs.get()


class Crashes(Base):
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 0)

    def setup(self):
        self.make(Client, 1, "c")

    @process
    def run(self, c: Client):
        self.x = 1


@pytest.mark.sampled(4)
@pytest.mark.parametrize("model", [Echo, QueuedJobs, Crashes])
def test_a_process_that_is_idle_or_down_is_not_stuck(model):
    assert list_doubts(explore(model())) == ()
    assert explore(model(), deadlock=True).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_the_clients_of_a_server_that_forgets_to_reply_are_stuck():
    class Repeating(Echo):
        def call(self, c):
            while True:
                yield from super().call(c)

    for model in (Echo, Repeating):
        reasons = str(explore(model(replies=False), symmetry="on").finding.reasons)
        assert "call(c1) stays waiting for Ping at line" in reasons
        assert "serve(s1)" not in reasons


class Pair(Base):
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)

    def setup(self):
        [self.client] = self.make(Client, 1, "c")
        [self.server] = self.make(Server, 1, "s")


class WaitsForItsServer(Pair):
    @process
    def call(self, c: Client):
        require(self.server.up)
        self.x = 1


class TakesOver(Pair):
    @process
    def take_over(self):
        require(not self.server.up)
        self.x = 1


class DiesWithItsLock(Pair):
    @process
    def work(self, c: Client):
        require(self.x == 0)
        self.x = 1
        yield
        self.x = 0


@pytest.mark.slow
def test_a_wait_that_a_larger_budget_may_end_is_only_a_doubt():
    assert explore(WaitsForItsServer()).verdict is Verdict.HOLDS
    assert name_doubts(explore(WaitsForItsServer(restarts=0))) == ("stuck:call",)
    assert name_doubts(explore(TakesOver())) == ("stuck:take_over",)
    assert explore(TakesOver(), accept="stuck:take_over").verdict is Verdict.HOLDS
    assert explore(DiesWithItsLock(), allow_vacuous=True).finding.kind == "stuck"


class LateJobs(Jobs):
    jobs: list | None = var(None)

    produce = None

    @process
    def produce_later(self):
        self.jobs = [1]


@pytest.mark.slow
@pytest.mark.parametrize("model", [Jobs, LateJobs])
def test_a_guard_on_an_empty_queue_passes_but_is_a_deadlock(model):
    assert explore(model(), strict=True).verdict is Verdict.HOLDS
    assert explore(model(), deadlock=True).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_worker_with_a_job_that_it_cannot_take_is_stuck():
    class Blocked(Jobs):
        def work(self):
            while True:
                require(self.jobs and self.x == 0)
                self.x += self.jobs.pop()
                yield

    assert "work() stays at line" in str(explore(Blocked()))


@pytest.mark.slow
def test_servers_that_only_wait_for_each_other_are_a_deadlock():
    class Ring(Echo):
        call = None

    assert "serve(s1) requires a message, since it is waiting for Ping" in str(explore(Ring(), deadlock=True))


@pytest.mark.slow
def test_a_coroutine_that_waits_for_a_lock_is_stuck():
    class Twice(Base):
        lock: asyncio.Lock = var(asyncio.Lock())

        @process
        async def run(self):
            async with self.lock, self.lock:
                self.x = 9

    assert "run() stays waiting in Lock.acquire at line" in str(explore(Twice()))
    assert "since it is waiting in Lock.acquire" in str(explore(Twice(), deadlock=True))


@pytest.mark.slow
def test_a_stuck_state_does_not_end_the_search_for_a_goal(monkeypatch):
    class Long(Transfers):
        @action
        def count(self):
            require(not self.held and self.x < 8)
            self.x += 1

        @sometimes
        def is_eight(self):
            return self.x == 8

    monkeypatch.setattr("dscheck.checker.stepping.lookahead._FIRST_GOAL_CHECK", 2)
    assert Stepper(Long()).find_goal("is_eight")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["bakery", "ricart_agrawala"])
def test_the_catalogue_has_no_stuck_process(name):
    assert list_doubts(explore(name, turns=1)) == ()


def test_a_busy_wait_is_refused():
    class Spinning(Base):
        @process
        def run(self):
            while self.x == 0:
                pass
            yield

    with pytest.raises(ModelError, match="this loop never ends"):
        explore(Spinning())


def test_a_call_that_does_not_return_is_reported_with_its_line(caplog, monkeypatch):
    monkeypatch.delattr(sys, "_current_frames")  # the frames of a running thread are unsafe to walk
    calls = LongCalls(sys._getframe())

    def step(*moments):
        for seconds in moments:
            calls.request_sample(seconds)

    with calls:
        step(1)
        step(9)
        assert calls.note == caplog.text == ""
        step(10, 16)
    line = step.__code__.co_firstlineno + 2
    assert f"a call of step has not returned, and is at test_stuck.py, line {line}" in caplog.text


def test_a_sampled_call_is_released_after_the_search():
    calls = LongCalls(sys._getframe())

    def step():
        cache = set()
        calls.request_sample(1)
        return weakref.ref(cache)

    with calls:
        reference = step()
        assert reference() is not None
    assert reference() is None


class Room(Base):
    table: dict = var({"a": 0}, fixed_keys=False)
    members: set = var({"a"})
    queue: deque = var(deque("a"))
    groups: dict = var({0: {"a"}}, fixed_keys=False)

    @process
    def join(self):
        self.table["b"] = 0
        self.members.add("b")
        self.groups[0].add("b")
        self.queue.append("b")

    def over_dict(self):
        for _ in self.table:
            yield

    def over_keys(self):
        for _ in self.table.keys():  # noqa: SIM118
            yield

    def over_items(self):
        for _ in self.table.items():
            yield

    def over_set(self):
        for _ in enumerate(self.members):
            yield

    def over_entry(self):
        for _ in self.groups[0]:
            yield

    def over_deque(self):
        for _ in self.queue:
            yield


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize("name", [name for name in vars(Room) if name.startswith("over_")])
def test_a_container_that_is_resized_during_a_loop_raises(name, direct):
    class Looping(Room):
        @process
        def run(self):
            yield from getattr(self, name)()

    error = explore(Looping(), direct=direct).finding.failure.error
    assert error.startswith("RuntimeError")
    assert error.endswith("during iteration")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "verdict"),
    [
        (lambda queue: queue.rotate(), Verdict.INVALID),
        (lambda queue: queue.append(queue.pop()), Verdict.INVALID),
        (lambda queue: queue.__setitem__(1, 0), Verdict.HOLDS),
    ],
)
def test_a_loop_over_a_deque_notices_a_change_that_keeps_its_length(change, verdict):
    class Looping(Base):
        queue: deque = var(deque([1, 2]))

        @process
        def run(self):
            for _ in self.queue:
                yield

        @process
        def disturb(self):
            change(self.queue)

    assert explore(Looping()).verdict is verdict


@pytest.mark.slow
def test_a_loop_that_rules_out_symmetry_does_not_fail_the_search():
    class Numbering(Base):
        visits: dict = var({"a": 0, "b": 0}, fixed_keys=False)

        def setup(self):
            self.make(Client, 2, "c")

        @process
        def run(self, c: Client):
            for index, name in enumerate(self.visits):
                yield
                self.visits[name] += index

    result = explore(Numbering(), symmetry="on")
    assert (result.verdict, result.states) == (Verdict.HOLDS, 16)


@pytest.mark.slow
def test_a_loop_over_a_variable_keeps_its_symmetry():
    class Greeting(Base):
        visits: dict = var({"a": 0, "b": 0})

        def setup(self):
            self.make(Client, 2, "c")

        @process
        def run(self, c: Client):
            for name in self.visits:
                yield
                self.visits[name] += 1

    assert explore(Greeting(), symmetry="on").states == 16


@pytest.mark.slow
@pytest.mark.parametrize("module", ["sysconfig", "logging"])
def test_a_sample_of_the_stack_may_interrupt_an_import(module, tmp_path, monkeypatch):
    calls = LongCalls(sys._getframe())
    calls._began = -60.0
    (tmp_path / f"{module}.py").write_text("import sys\nsys.take_sample(0, sys._getframe())\n")

    def step():
        calls._call = sys._getframe()
        __import__(module)

    __import__(module)  # so that it is restored
    with monkeypatch.context() as patch:
        patch.setattr(sys, "take_sample", calls._sample, raising=False)
        patch.syspath_prepend(tmp_path)
        patch.delitem(sys.modules, module)
        library_folders.cache_clear()
        step()
    assert not calls.note
