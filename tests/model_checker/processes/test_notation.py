"""The states, positions, messages and traces of processes, and their errors."""

from __future__ import annotations

import functools
import inspect
import re
import subprocess
import sys
from copy import deepcopy
from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    at,
    budget,
    choose,
    explore,
    process,
    receive,
    refines,
    require,
    sometimes,
    var,
)
from support.doubts import list_doubts


class Worker(Node):
    result: object = var(None)


class Server(Node):
    pass


class Ask(Message):
    n: int = 0


class Answer(Message):
    n: int = 0


class Base(Model):
    x: int = var(0)

    def setup(self):
        self.w, self.other = self.make(Worker, 2, "w")
        [self.server] = self.make(Server, 1, "s")


def search(model, **options):
    return explore(model(), allow_vacuous=True, **options)


def list_lines(result):
    return [(step.label, [str(change) for change in step.changes]) for step in result.trace.steps]


# -- states


@pytest.mark.slow
def test_a_dead_local_distinguishes_no_states():
    class Dead(Base):
        @process
        def run(self):
            live, dead = choose((0, 1)), choose((0, 1, 2))
            yield
            dead = self.x = live
            yield
            self.x = dead

    assert search(Dead).levels == (1, 2, 2, 2)


def test_yields_that_go_on_alike_are_one_position():
    class Loop(Base):
        @process
        def run(self):
            while True:
                if choose((True, False)):
                    yield
                    continue
                yield

    assert (search(Loop).states, search(Loop).transitions) == (1, 2)


def test_a_leading_yield_names_the_start_and_takes_no_step():
    class Named(Base):
        @process
        def run(self):
            """It has two states."""
            while True:
                yield "first"
                yield "second"

        @always
        def is_somewhere(self):
            return at("first", self.run) != at({"second", "done"}, self.run)

    result = search(Named)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)


@pytest.mark.parametrize("direct", ["off", "on"])
def test_each_combination_of_arguments_is_an_instance(direct):
    class Many(Base):
        @process
        def run(self, i: Literal[0, None], w: Worker):
            yield "inside"
            i = 5
            yield
            w.result = i

        @process
        def once(self, flag: bool):
            require(flag)

        @sometimes
        def differ(self):
            return at("done", self.run, None, self.w) and at("inside", self.run, 0, self.w)

    result = search(Many, direct=direct, symmetry="off", deadlock=False)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 3**4 * 2)


def test_an_override_is_a_process_and_may_call_super():
    class Parent(Base):
        @process
        def run(self, w: Worker):
            self.x += 1
            yield "between"
            w.result = self.x

    class Child(Parent):
        def run(self, w):
            require(w is self.w)
            yield
            yield from super().run(w)

        @always
        def has_no_result(self):
            return self.w.result is None or not at("done", self.run, self.w)

    assert [step.label for step in search(Child).trace.steps] == ["run(w1)"] * 3


def test_a_helper_may_be_a_function_or_a_method_of_a_node():
    class Helpful(Node):
        def increment(self, model):
            seen = model.x
            yield "read"
            model.x = seen + 1

    def twice(model, node):
        for _ in range(2):
            yield from node.increment(model)

    class Counting(Model):
        x: int = var(0)

        def setup(self):
            self.make(Helpful, 2, "n")

        @process
        def run(self, node: Helpful):
            yield from twice(self, node)

        @always
        def counts(self):
            return self.x > 2 or not all(at("done", self.run, node) for node in self.all(Helpful))

    assert search(Counting).trace.end["x"] == "2"


# -- traces


@pytest.mark.slow
def test_a_trace_shows_the_line_and_the_changed_locals():
    class Traced(Base):
        def pause(self, w, amount):
            yield "paused"
            return amount

        @process
        def run(self, w: Worker):
            first = second = self.x
            yield
            second = yield from self.pause(w, 4)
            yield
            self.x = first + second

        @always
        def is_zero(self):
            return self.x == 0

    line = Traced.run.__code__.co_firstlineno
    assert list_lines(result := search(Traced)) == [
        ("run(w1)", [f"at line {line + 4}; first = 0"]),
        ("run(w1)", [f"at paused (line {line - 2} in pause, called from line {line + 4}); amount = 4"]),
        ("run(w1)", [f"at line {line + 6}; second = 4"]),
        ("run(w1)", ["x: 0 => 4", "done"]),
    ]
    assert list(result.trace.states())[3]["run(w1)"] == f"at line {line + 6} [first=0, second=4]"


@pytest.mark.slow
def test_an_exception_has_the_line_and_the_values_of_the_process():
    class Failing(Base):
        @process
        def run(self):
            divisor = self.x
            yield
            self.x = 1 // divisor

    text = str(search(Failing))
    assert "self.x = 1 // divisor" in text
    assert "divisor = 0" in text


@pytest.mark.slow
def test_it_is_no_deadlock_if_all_processes_are_done():
    class Ending(Base):
        @process
        def run(self, w: Worker):
            self.x += 1

    class Stuck(Ending):
        @process
        def wait(self, s: Server):
            self.x += 1
            yield Ask

        @process
        def block(self):
            limit = 7
            yield
            require(self.x == limit)

    assert search(Ending, deadlock=True).verdict is Verdict.HOLDS
    assert search(Stuck, deadlock=False).verdict is Verdict.HOLDS
    text = str(search(Stuck, deadlock=True))
    assert "is false" not in text
    assert "block() requires self.x == limit" in text
    assert "wait(s1) requires a message, since it is waiting for Ask at line" in text


# -- messages and crashes


class Calls(Base):
    @process
    def call(self, w: Worker):
        w.send(self.server, Ask(n=1))
        answer = yield "waiting", Answer
        w.result = answer.n

    @process
    def serve(self, s: Server):
        while True:
            ask = yield Ask
            self.x += ask.n
            s.reply(ask, Answer(n=self.x))


class CallsWithActions(Base):
    @action
    def call(self, w: Worker):
        require(w.result is None)
        w.send(self.server, Ask(n=1))
        w.result = 0

    @receive
    def on_answer(self, w: Worker, answer: Answer):
        w.result = answer.n

    @receive
    def on_ask(self, s: Server, ask: Ask):
        self.x += ask.n
        s.reply(ask, Answer(n=self.x))


@pytest.mark.sampled(4)
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
@pytest.mark.parametrize("direct", ["off", "on"])
def test_waiting_for_a_message_is_a_handler(network, direct):
    ours, theirs = (
        search(type("M", (cls,), {"network": network}), direct=direct) for cls in (Calls, CallsWithActions)
    )
    assert (ours.levels, ours.transitions) == (theirs.levels, theirs.transitions)
    assert (list(ours.actions), ours.never_enabled) == (["call", "call_receive", "serve_receive"], ())


def test_a_process_may_time_out_and_leave_a_message_in_flight():
    class Choosy(Calls):
        def receive_one(self, kind):
            return (yield kind | None)

        def call(self, w):
            w.send(self.server, Ask(n=1))
            answer = yield from self.receive_one(Answer)
            require(answer is None or answer.n == 2)
            w.result = answer and answer.n

        @always
        def accepts_only_two(self, w: Worker):
            return w.result in (None, 2)

        @sometimes
        def one_times_out(self):
            is_done = at("done", self.call, self.other)
            return self.w.result == 2 and is_done and len(self.in_flight(Answer, n=1)) == 1

    assert search(Choosy).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_any_process_that_waits_for_a_message_may_get_it():
    class Rivals(Base):
        @process
        def ask(self, w: Worker):
            w.send(self.server, Ask(n=1))

        @process
        def first(self, s: Server, slot: Literal[1, 2]):
            yield Ask
            self.x = slot

        @process
        def second(self, s: Server):
            yield Ask | Answer
            self.x = 3

    graph = search(Rivals).to_networkx()
    assert {node["variables"]["x"] for node in graph.nodes.values()} == {"0", "1", "2", "3"}


def test_a_server_steps_in_a_helper_that_its_code_does_not_name():
    class Serving(Base):
        def setup(self):
            super().setup()
            self.w.send(self.server, Ask())

        def _pause(self):
            yield

        @process
        def serve(self, s: Server):
            yield Ask
            yield from getattr(self, "_" + "pause")()
            self.x = 1

        @always
        def is_zero(self):
            return self.x == 0

    assert search(Serving).verdict is Verdict.VIOLATED


def test_a_process_receives_nothing_while_one_of_its_nodes_is_down():
    class Down(Base):
        crashes: int = budget("crash", 1)
        restarts: int = budget("restart", 0)

        def setup(self):
            super().setup()
            self.server.send(self.w, Answer())

        @process
        def run(self, w: Worker, s: Server):
            yield Answer
            self.x = 1 if s.up else 2

        @always
        def has_seen_it_up(self):
            return self.x < 2

    assert search(Down).verdict is Verdict.HOLDS


@pytest.mark.parametrize("shares", [False, True])
def test_a_crash_restarts_the_processes_of_its_node(shares):
    class Crashing(Base):
        crashes: int = budget("crash", 1)
        log: list[str] = var([])

        @process
        def run(self, w: Worker):
            require(w is self.w)
            log = self.log if shares else []
            log.append("begun")
            self.x += 1
            try:
                yield "working"
                log.append("ended")
            finally:
                w.result = "ended"

        @always
        def begins_once(self):
            return self.x < 2 or self.w.result is not None

    result = search(Crashing)
    assert [step.label for step in result.trace.steps] == ["run(w1)", "crash(w1)", "run(w1)"]
    assert any(str(change).startswith("run(w1) is at line") for change in result.trace.steps[1].changes)
    assert result.trace.end["log"] == ("['begun', 'begun']" if shares else "[]")


# -- errors


def pause():
    yield


def wrapped(function):
    @functools.wraps(function)
    def wrapper(*args):
        return function(*args)

    return wrapper


class Mistakes(Base):
    def number(self):
        self.x = 1
        yield 5

    def result(self):
        yield
        return 5

    def lazy(self):
        for w in (w for w in self.all(Worker)):
            yield
            w.result = 1

    def mapped(self):
        for _ in map(abs, (1, 2)):
            yield

    def stored_view(self):
        values = {1: 2}.items()
        for _ in values:
            yield

    def named_done(self):
        yield "done"

    def without_from(self):
        yield pause()

    def kept_generator(self):
        helper = pause()
        yield
        yield from helper

    def kept_view(self):
        keys = {1: 2}.keys()
        yield
        self.x = len(keys)

    def kept_copy(self):
        old = deepcopy(self.w)
        yield
        self.x = old.result

    def plain_helper(self):
        yield from self.all(Worker)[0].peers.clear()

    def stale(self):
        votes = 0

        def is_enough():
            return votes > 0

        yield
        votes += 1
        require(is_enough())

    def in_target(self):
        {}[(yield)] = 1

    def nodeless(self):
        self.x = 1
        yield Ask

    def computed(self):
        yield f"phase {self.x}"

    def infinite(self, n: int):
        yield

    @wrapped
    def decorated(self):
        yield


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("number", r'yields 5 at test_notation.py, line \d+; write `yield`, `yield "name"`'),
        ("result", "returned 5, which would be ignored"),
        ("lazy", "cannot keep a generator expression across a pause; if it ends, write list"),
        ("mapped", "cannot keep a map object"),
        ("stored_view", "cannot keep a dict_items object"),
        ("named_done", 'yields "done", which means that it has returned'),
        ("without_from", "yields a call of pause; run a helper with `yield from`"),
        ("kept_generator", r"cannot keep a local until test_notation.py, line \d+: helper is a generator"),
        ("kept_view", r"kept_view\(\) cannot keep a local until .*: keys"),
        ("kept_copy", "old has a copy of a node"),
        ("plain_helper", "`yield from` got a NoneType"),
        ("stale", r"stale \(test_notation.py, line \d+\): this function uses `votes`"),
        ("in_target", r"line \d+\): a process cannot pause here"),
        ("nodeless", "only nodes receive messages"),
        ("computed", r"computed name 'phase 0' at .*\d+.*; write it as a literal"),
        ("infinite", "parameter `n`"),
        ("decorated", "a decorator has wrapped this process"),
    ],
)
def test_a_process_that_cannot_be_checked_is_refused(name, message):
    with pytest.raises(ModelError, match=message):
        search(type("Wrong", (Base,), {name: process(vars(Mistakes)[name])}))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("test", "message"),
    [
        (lambda m: at("wating", m.call, m.w), "call has no position 'wating'; it has 'done' and 'waiting'"),
        (lambda m: at("waiting", m.serve, m.server), "serve has no position 'waiting'"),
        (
            lambda m: at("waiting", m.call),
            r"call has no instance \(\); write all its arguments, such as \(w1\)",
        ),
        (lambda m: at("waiting", m.call(m.w)), "was given a call"),
        (lambda m: at(m.call, m.w), "was given w1"),
    ],
)
def test_a_wrong_position_is_an_error_and_not_false(test, message):
    with pytest.raises(ModelError, match=message):
        search(type("Wrong", (Calls,), {"checked": always(lambda self: not test(self))}))


def test_declarations_that_conflict_with_a_process_are_refused():
    class Handled(Calls):
        @receive
        def on_answer(self, w: Worker, m: Answer):
            pass

    class Named(Calls):
        @action
        def call_receive(self):
            pass

    class Misspelt(Base):
        @process(fair_at={"idel": False})
        def run(self):
            yield "idle"

    class HandledAtTheStart(Calls):
        @receive
        def on_ask(self, s: Server, m: Ask):
            pass

    class Unfair(Base):
        @process(fair_at={"waiting": False})
        def run(self, w: Worker):
            yield "waiting", Answer

    class Refining(Calls):
        @refines(lambda self: Calls())
        def mapping(self, spec):
            spec.x = self.x

    for model, message in [
        (Handled, "waits for Answer at w1, but Handled.on_answer receives it"),
        (HandledAtTheStart, "waits for Ask at s1, but HandledAtTheStart.on_ask receives it"),
        (Unfair, "at 'waiting' it only waits for a message"),
        (Named, "call_receive: a process needs this name"),
        (Misspelt, "fair_at: run has no position 'idel'"),
        (Refining, "write the abstract model with actions"),
    ]:
        with pytest.raises(ModelError, match=message):
            search(model)


def test_a_process_needs_its_source():
    namespace = {}
    exec("def run(self):\n    yield", namespace)
    with pytest.raises(ModelError, match="translated from their source"):
        type("Typed", (Base,), {"run": process(namespace["run"])})()


def test_a_helper_without_yield_from_gets_a_warning():
    class Forgetful(Base):
        def pause(self):
            yield
            return True

        @process
        def wrong(self):
            self.pause()
            is_ok = self.pause()
            assert is_ok
            if not self.pause():
                self.x = all([self.pause() for _ in range(2)])  # noqa: C419

        @process
        def right(self):
            helper = pause() if self.x else self.pause()
            yield from helper
            for one in [self.pause()]:
                require(len(list(one)) == len([*self.pause()]))

    first = Forgetful.wrong.__code__.co_firstlineno
    warnings = [warning for warning in list_doubts(search(Forgetful)) if "write `yield from`" in warning]
    lines = [int(re.search(r"line (\d+)", warning)[1]) - first for warning in warnings]
    assert sorted(lines) == [2, 3, 5, 6]


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_a_helper_that_never_runs_is_named_beside_the_exception_that_it_causes():
    class Forgetful(Base):
        async def save(self):
            self.x = 1

        @process
        def run(self):
            self.save()
            self.x = pause() + 1

    text = str(search(Forgetful))
    assert "`self.save()` is a coroutine that never runs" in text
    assert "`pause()` is a generator that never runs" in text


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [{}, {"direct": "on"}, pytest.param({"engine": "symbolic"}, marks=pytest.mark.slow)], ids=str
)
def test_a_tested_position_that_is_never_reached_gets_a_warning(options):
    class Blocked(Base):
        @process
        def run(self, w: Worker):
            yield "outside"
            self.x += 1
            yield "waiting"
            require(self.x == 3)
            yield "critical"

        @always
        def is_safe(self, w: Worker):
            return not at("critical", self.run, w) or at("waiting", self.run, self.other)

        @always
        def has_started(self):
            return at("waiting", self.run, self.w) <= self.x

    assert list_doubts(search(Blocked, deadlock=False, **options)) == (
        "at('critical', ...) is false in every state: no instance of run gets there",
    )


@pytest.mark.slow
def test_a_process_adds_no_member_to_the_nodes_of_other_models():
    class WithProcess(Base):
        @process
        def unrelated(self, w: Worker):
            yield

    class Inspects(Base):
        @action
        def look(self, w: Worker):
            assert all(name.isidentifier() for name, _ in inspect.getmembers(w))

    WithProcess()
    assert search(Inspects).finding is None


TYPED = """
from dscheck import Model, Steps, process

class Typed(Model):
    def load(self) -> Steps[int]:
        yield "loading"
        return 1

    @process
    def run(self) -> Steps[None]:
        yield
        wrong: str = yield from self.load()
"""


@pytest.mark.exhaustive
def test_mypy_knows_the_result_of_a_helper(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    command = [sys.executable, "-m", pytest.importorskip("mypy").__name__, "--strict", "-c", TYPED]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    assert re.findall(r"^<string>:(\d+): error: .*\[(\S+)\]$", output, re.MULTILINE) == [("12", "assignment")]


@pytest.mark.slow
def test_a_lambda_that_uses_a_changing_local_may_live_until_the_next_pause():
    class Purge(Model):
        rows: set[int] = var({1, 2})
        kept: object = var(None)
        keeps = False

        def delete(self, where):
            self.rows = {row for row in self.rows if not where(row)}
            self.kept = where if self.keeps else None

        @process
        def purge(self):
            while self.rows:
                oldest = min(self.rows)
                yield
                self.delete(lambda row: row <= oldest)  # noqa: B023

        @always
        def oldest_first(self):
            return self.rows != {1}

    class Keeping(Purge):
        keeps = True

    assert explore(Purge()).verdict is Verdict.HOLDS
    with pytest.raises(ModelError, match="this function uses `oldest`"):
        explore(Keeping())
