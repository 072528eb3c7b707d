"""`raise_on_interrupt`: Ctrl-C raises KeyboardInterrupt once the checkpoint is saved; limits do not."""

from __future__ import annotations

import signal

import pytest

from dscheck import Model, Verdict, action, always, explore, param, prove, require, var
from dscheck.checker.rules.system import System
from dscheck.checker.search.checkpoint import CheckpointError
from dscheck.common import limits
from model_checker.ladder_models import Ladder
from support.interrupting import ctrl_c_trigger

CHECKS = pytest.mark.parametrize(
    ("check", "options"),
    [
        (explore, {}),
        (explore, {"engine": "symbolic"}),
        pytest.param(explore, {"engine": "auto"}, marks=pytest.mark.slow),
        (prove, {}),
    ],
    ids=["explicit", "symbolic", "auto", "prove"],
)


def create_counter(on_step):
    """Return a model that counts to 50, and calls `on_step` with each value."""

    class Counts(Model):
        total: int = var(0)

        @action
        def count(self):
            require(self.total < 50)
            on_step(self.total)
            self.total += 1

        @always
        def is_small(self):
            return self.total <= 50

    return Counts()


def hang(_total=None):
    while True:
        pass


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@CHECKS
def test_ctrl_c_raises(check, options):
    handler = signal.getsignal(signal.SIGINT)
    with ctrl_c_trigger() as press, pytest.raises(KeyboardInterrupt):
        check(create_counter(lambda _: hang(press())), raise_on_interrupt=True, **options)
    assert signal.getsignal(signal.SIGINT) is handler


@pytest.mark.sampled(2)
@pytest.mark.parametrize("check", [explore, prove])
def test_ctrl_c_returns_an_undecided_result_by_default(check):
    with ctrl_c_trigger() as press:
        result = check(create_counter(lambda _: hang(press())))
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@CHECKS
def test_a_reached_limit_returns_a_result(check, options, monkeypatch):
    monkeypatch.setattr(limits, "_GRACE_SECONDS", 0.0)
    result = check(create_counter(hang), time=0.1, raise_on_interrupt=True, **options)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "time")


@pytest.mark.slow
def test_the_checkpoint_is_saved_before_the_exception(tmp_path):
    def press_at_20(total):
        if total == 20:
            signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt):
        explore(create_counter(press_at_20), checkpoint=tmp_path, raise_on_interrupt=True)
    # A model that differs only in states that the checkpoint covers is refused.
    with pytest.raises(CheckpointError, match="has changed since"):
        explore(create_counter(lambda total: require(total != 15)), checkpoint=tmp_path)
    assert explore(create_counter(lambda _: None), checkpoint=tmp_path).states == 51


@pytest.mark.slow
def test_ctrl_c_during_the_audit_raises(monkeypatch):
    monkeypatch.setattr(System, "audit", lambda *_: signal.raise_signal(signal.SIGINT))
    assert explore(Ladder()).stop == "exhausted"
    with pytest.raises(KeyboardInterrupt):
        explore(Ladder(), raise_on_interrupt=True)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("check", [explore, prove])
def test_a_model_parameter_of_the_same_name_takes_precedence(check):
    class Mine(Ladder):
        raise_on_interrupt: bool = param(False)

    assert check(Mine, raise_on_interrupt=True).params["raise_on_interrupt"] is True
