"""A search ends with its verdict, whatever the values are, and whatever a step or a diagnostic does."""

import signal

import pytest

from dscheck import Model, ModelError, Verdict, action, always, choose, explore, process, require, var
from dscheck.checker.search import result_building


class Backoff(Model):
    delay: int = var(1)

    @action
    def retry(self):
        self.delay *= 2

    @always
    def waits(self):
        return self.delay > 0


@pytest.mark.slow
def test_a_variable_that_doubles_is_named():
    result = explore(Backoff(), states=1_200)
    assert (result.verdict, result.growing) == (Verdict.UNDECIDED, ("delay",))


def test_a_failed_diagnostic_keeps_the_verdict(monkeypatch):
    monkeypatch.setattr(result_building, "find_growing", lambda *_: 1 / 0)
    result = explore(Backoff(), states=20)
    assert (result.verdict, result.states) == (Verdict.UNDECIDED, 20)
    assert "ZeroDivisionError" in result.diagnosis_failure


def test_a_huge_choice_is_refused():
    class AnyId(Backoff):
        @action
        def retry(self):
            self.delay = choose(range(1, 10**9))

    with pytest.raises(ModelError, match="999,999,999 options"):
        explore(AnyId())


class Calls:
    after_interrupt = None


def _hang_at(value):
    if Calls.after_interrupt is not None:
        Calls.after_interrupt += 1
    elif value == 3:
        Calls.after_interrupt = 0
        signal.raise_signal(signal.SIGINT)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"engine": "symbolic"}, {"walks": 5}, {"keep_going": True}], ids=str)
def test_no_step_or_property_runs_after_an_interrupt(options, monkeypatch):
    class Hangs(Model):
        seen: dict[int, int] = var({})

        @process
        def run(self):
            while True:
                require(len(self.seen) < 5)
                _hang_at(len(self.seen))
                self.seen[len(self.seen)] = next(iter(self.seen), 0)
                yield

        @always
        def is_small(self):
            _hang_at(0)
            return len(self.seen) < 9

    monkeypatch.setattr(Calls, "after_interrupt", None)
    result = explore(Hangs(), workers=1, **options)
    assert (result.stop, Calls.after_interrupt) == ("interrupted", 0)
