"""If the user's limit ends an audit, the result says so."""

from functools import partial
from types import SimpleNamespace

import pytest

from dscheck import Model, Verdict, action, always, explore, prove, require, var
from dscheck.checker.rules.system import System
from dscheck.common import limits
from dscheck.common.errors import HiddenState

HOUR = 3600


@pytest.fixture
def clock(monkeypatch):
    """The clock of all budgets. Only the test advances it, and the watchdog never interrupts."""
    clock = SimpleNamespace(now=0)
    monkeypatch.setattr(limits, "monotonic", lambda: clock.now)
    monkeypatch.setattr(limits.Watchdog, "run", lambda _: None)
    return clock


@pytest.fixture
def slow_down(clock, monkeypatch):
    """Make each call of a method of `System` take an hour."""

    def patch(name):
        original = getattr(System, name)

        def slow(*arguments, **options):
            clock.now += HOUR
            return original(*arguments, **options)

        monkeypatch.setattr(System, name, slow)

    return patch


def make_migration():
    features = {"announced": False}

    class Migration(Model):
        copied: int = var(0)

        @action
        def announce(self):
            features["announced"] = True

        @action
        def copy_row(self):
            require(self.copied < 3)
            self.copied += 1

        @always
        def is_announced_before_the_end(self):
            return self.copied < 3 or features["announced"]

    return Migration()


class Toggle(Model):
    level: int = var(0)

    @action
    def flip(self):
        self.level = 1 - self.level

    @always
    def is_bit(self):
        return self.level in (0, 1)


def test_a_slow_model_is_refused_like_a_fast_one(slow_down):
    slow_down("run")
    with pytest.raises(HiddenState, match="features"):
        explore(make_migration())


def test_a_changed_global_is_undecided_if_the_limit_ends_its_audit(slow_down):
    slow_down("start_precision_audit")
    result = explore(make_migration(), time=HOUR)
    assert result.verdict is Verdict.UNDECIDED
    assert {doubt.name for doubt in result.account.doubts} == {"audit-stopped", "changed-global:features"}


@pytest.mark.parametrize(
    "check", [explore, pytest.param(partial(prove, infer=False), marks=pytest.mark.slow)]
)
def test_a_check_is_undecided_if_the_limit_ends_its_audit(check, slow_down):
    assert check(Toggle(), time=HOUR).verdict is Verdict.HOLDS
    slow_down("audit")
    assert check(Toggle(), time=HOUR).verdict is Verdict.UNDECIDED
