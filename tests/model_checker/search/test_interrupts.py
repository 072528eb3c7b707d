"""Ctrl-C is not lost in callbacks where Python discards it."""

from __future__ import annotations

import gc
import signal
import sys
import threading
import weakref
from collections.abc import Callable
from typing import Any

import click
import pytest

from dscheck import Verdict, action, explore, prove, require
from dscheck.checker.notation.held_objects import Bindings
from dscheck.checker.notation.run import current_run
from dscheck.checker.rules.runs.tracked_run import TrackedRun
from dscheck.checker.search.request import Engine
from dscheck.cli.commands import models
from dscheck.cli.group import main
from dscheck.cli.import_guard import default_sigint
from dscheck.common.interrupts import preserve_interrupts
from dscheck.common.outcome import Outcome
from dscheck.consistency.verify import verify
from dscheck.histories.history import OK
from dscheck.specifications.specification import Call, Specification
from history_checker.linearizability.small import build_history
from model_checker.ladder_models import Climber, Ladder
from support.command import CliRunner


class Thing:
    """An object that supports weak references."""


def press_ctrl_c(*_: Any) -> None:
    signal.raise_signal(signal.SIGINT)


def lose_in_weak_reference() -> None:
    thing = Thing()
    reference = weakref.ref(thing, press_ctrl_c)
    del thing
    assert reference() is None


def lose_in_finalizer() -> None:
    class Closes:
        __del__ = press_ctrl_c

    Closes()


def lose_in_collector() -> None:
    gc.callbacks.append(press_ctrl_c)
    try:
        gc.collect(0)
    finally:
        gc.callbacks.remove(press_ctrl_c)


EACH_CALLBACK = pytest.mark.parametrize(
    "lose", [lose_in_weak_reference, lose_in_finalizer, lose_in_collector]
)


@EACH_CALLBACK
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_python_discards_the_interrupt(lose: Callable[[], None]) -> None:
    """This is the premise of the tests below."""
    lose()


@EACH_CALLBACK
def test_a_discarded_interrupt_is_raised_again(lose: Callable[[], None]) -> None:
    @preserve_interrupts()
    def work() -> None:
        lose()
        for _ in range(1000):
            pass

    with pytest.raises(KeyboardInterrupt):
        work()


def test_other_unraisable_errors_reach_the_previous_hook(monkeypatch: pytest.MonkeyPatch) -> None:
    errors: list[Any] = []
    monkeypatch.setattr(sys, "unraisablehook", lambda lost: errors.append(lost.exc_type))
    before = sys.unraisablehook
    with preserve_interrupts():
        thing = Thing()
        reference = weakref.ref(thing, lambda _: 1 // 0)
        del thing
        assert reference() is None
    assert errors == [ZeroDivisionError]
    assert sys.unraisablehook is before


def test_other_threads_leave_the_hook_unchanged() -> None:
    before, within = sys.unraisablehook, []

    def run() -> None:
        with preserve_interrupts():
            within.append(sys.unraisablehook)

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    assert within == [before]


class LosesInterrupt(Ladder):
    """Near the top, Python discards a Ctrl-C."""

    @action
    def climb(self, c: Climber) -> None:
        require(c.height < self.top)
        if c.height == self.top - 1:
            lose_in_weak_reference()
        c.height += 1


@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_a_search_stops_on_a_discarded_interrupt(engine: Engine) -> None:
    result = explore(LosesInterrupt(climbers=2), engine=engine, audit="none")
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")


def test_a_proof_stops_on_a_discarded_interrupt() -> None:
    proof = prove(LosesInterrupt(climbers=2))
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "interrupted")


@pytest.mark.parametrize("search", [explore, prove])
def test_an_interrupt_leaves_no_current_run(
    search: Callable[..., Outcome], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The interrupt arrives just as the current run is being cleaned up."""
    monkeypatch.setattr(
        Bindings, "restore", lambda _: isinstance(current_run(), TrackedRun) and press_ctrl_c()
    )
    assert search(Ladder(climbers=2)).verdict is Verdict.UNDECIDED
    assert current_run() is None


class Adder(Specification):
    """Loses a Ctrl-C before its first step."""

    name = "adder"
    functions = ("add",)

    def initial(self) -> int:
        lose_in_weak_reference()
        return 0

    def step(self, state: Any, call: Call) -> int:
        total: int = state + call.argument
        return total


def test_a_history_check_stops_on_a_discarded_interrupt() -> None:
    history = build_history([("add", 1, None, OK)] * 3, [0, 1, 2], [3, 4, 5], range(3))
    verification = verify(history, model=Adder())
    assert verification.verdict is Verdict.UNDECIDED
    assert verification.level_results[0].interrupted


def test_a_command_stops_on_a_discarded_interrupt(monkeypatch: pytest.MonkeyPatch) -> None:
    def show(context: click.Context) -> None:
        lose_in_weak_reference()
        for _ in range(1000):
            pass

    monkeypatch.setattr(models.models, "invoke", show)
    outcome = CliRunner().invoke(main, ["models"])
    assert (outcome.exit_code, outcome.stderr) == (3, "interrupted\n")


def test_ctrl_c_kills_the_process_during_imports() -> None:
    """A KeyboardInterrupt in an import can turn into another error, with exit code 1."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with default_sigint():
            assert signal.getsignal(signal.SIGINT) is signal.SIG_DFL
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    finally:
        signal.signal(signal.SIGINT, previous)


def test_ctrl_c_during_argument_parsing_exits_with_3(monkeypatch: pytest.MonkeyPatch) -> None:
    """Click would exit with 1, which means "violated"."""
    monkeypatch.setattr(main, "parse_args", press_ctrl_c)
    outcome = CliRunner().invoke(main, ["models"])
    assert outcome.exit_code == 3
