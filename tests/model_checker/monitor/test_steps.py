"""The step table infers the possible results of an operation, and runs each step once."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import ModelError
from dscheck.checker.notation.operations import Event, Invoked, Responded
from dscheck.checker.rules.monitors.steps import StepTable
from dscheck.specifications.lock import FencedLock, Mutex, OwnedLock
from dscheck.specifications.register import CasRegister, Register
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification
from model_checker.monitor.clients import CLIENTS, feed, make_monitor


class Choosy(Specification):
    """`number` moves to any smaller number and returns it; `word` returns anything but "no"."""

    def initial(self) -> int:
        return 3

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "word":
            return REFUSED if call.returned("no") else state
        return OneOf.of(number for number in range(state) if call.returned(number))


def allowed_results(steps: StepTable, operation: int, prophecy: int, results: list[Any]) -> list[Any]:
    return [result for result in results if steps.matches_prophecy(prophecy, operation, steps.result(result))]


def test_a_write_overwrites_whatever_was_there() -> None:
    steps = StepTable(Register())
    write, results = steps.operation("write", 1), [None, 1, "anything"]
    [(first, one)] = steps.effects(steps.start(), write)
    assert allowed_results(steps, write, first, results) == results
    assert steps.effects(one, write) == ((first, one),), "the same prophecy, so the same configuration"


def test_read_must_return_the_current_value() -> None:
    steps = StepTable(Register(True))
    read = steps.operation("read", None)
    [(prophecy, after)] = steps.effects(steps.start(), read)
    assert after == steps.start()
    assert allowed_results(steps, read, prophecy, [True, 1, 1.0, None]) == [True]


def test_owned_lock_sees_the_calling_process() -> None:
    steps = StepTable(OwnedLock())
    acquire, release = steps.operation("acquire", None, "ann"), steps.operation("release", None, "ann")
    [held] = steps.next_states(steps.start(), acquire, steps.result(None))
    assert steps.next_states(held, release, steps.result(None))
    assert not steps.next_states(held, steps.operation("release", None, "bob"), steps.result(None))


def test_nondeterministic_step_gives_one_prophecy_per_result() -> None:
    steps = StepTable(Choosy())
    number, word = steps.operation("number", None), steps.operation("word", None)
    effects = steps.effects(steps.start(), number)
    assert [allowed_results(steps, number, prophecy, [0, 1, 2, 3]) for prophecy, _ in effects] == [
        [0],
        [1],
        [2],
    ]
    [(prophecy, _)] = steps.effects(steps.start(), word)
    assert allowed_results(steps, word, prophecy, ["yes", "no", 7]) == ["yes", 7]


def test_step_may_read_the_result_directly() -> None:
    steps = StepTable(Mutex())
    acquire = steps.operation("acquire", None)
    [(prophecy, held)] = steps.effects(steps.start(), acquire)
    assert allowed_results(steps, acquire, prophecy, [True, None, False]) == [True, None]
    [(prophecy, after)] = steps.effects(held, acquire)
    assert (after, allowed_results(steps, acquire, prophecy, [True, False])) == (held, [False])
    cas = StepTable(CasRegister(1))
    swap = cas.operation("cas", (1, 2))
    [(prophecy, _)] = cas.effects(cas.start(), swap)
    assert allowed_results(cas, swap, prophecy, [True, False]) == [True]


def test_a_state_that_depends_on_a_result_to_come_is_refused() -> None:
    one, other = CLIENTS[:2]
    acquire: list[Event] = [
        Invoked(one, None, "acquire", None),
        Invoked(other, None, "acquire", None),
        Responded(other, None, False),
    ]
    monitor = make_monitor("linearizable", FencedLock())
    assert feed(monitor, acquire).verdict is True
    with pytest.raises(ModelError, match="the state depends on the result 7, which is known only later"):
        feed(monitor, [*acquire, Responded(one, None, 7)])
    assert feed(
        make_monitor("sequentially_consistent", FencedLock()), [*acquire, Responded(one, None, 7)]
    ).verdict


def test_a_step_runs_once() -> None:
    calls: list[Any] = []

    class Counted(Register):
        def step(self, state: Any, call: Call) -> Any:
            calls.append((state, call.function, call.argument))
            return super().step(state, call)

    monitor = make_monitor("linearizable", Counted())
    events: list[Event] = [
        Invoked(CLIENTS[0], None, "write", 1),
        Invoked(CLIENTS[1], None, "write", 1),
        Responded(CLIENTS[0], None, None),
        Invoked(CLIENTS[0], None, "write", 1),
        Responded(CLIENTS[1], None, None),
    ]
    feed(monitor, events)
    once = len(calls)
    feed(monitor, events)
    feed(monitor, [*events, *events[2:3], *events[3:4]])
    assert len(calls) == once <= 4
