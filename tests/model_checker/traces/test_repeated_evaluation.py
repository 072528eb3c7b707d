"""An explanation evaluates code again. That must not change the values that it shows, and it must end."""

from __future__ import annotations

import signal
from collections.abc import Iterator

import pytest

from dscheck import Model, action, ends, explore, require, var
from dscheck.checker.traces.explain import explain


class Tickets(Model):
    last: int = var(0)
    is_free: bool = var(True)

    def draw(self) -> int:
        self.last += 1
        return self.last

    @property
    def drawn(self) -> int:
        self.last += 1
        return self.last

    def acquire(self) -> bool:
        if not self.is_free:
            return False
        self.take()
        return True

    def take(self) -> None:
        self.is_free = False

    @ends
    def done(self) -> bool:
        return False


class Asserts(Tickets):
    @action
    def go(self) -> None:
        mine = self.draw()
        assert mine + self.last > 5


class Guards(Tickets):
    @action
    def go(self) -> None:
        mine = self.drawn
        require(mine > 5 or self.last > 1)


class Divides(Tickets):
    @action
    def go(self) -> None:
        self.last = self.draw() // (self.last - 1)


class Acquires(Tickets):
    @action
    def go(self) -> None:
        require(self.acquire() and self.last > 0)


@pytest.mark.slow
@pytest.mark.parametrize("model", [Asserts, Guards])
def test_the_definition_of_a_variable_is_not_run_again_if_it_has_effects(model: type[Model]) -> None:
    assert "self.last = 1\n" in str(explore(model()))


def test_operands_are_not_shown_if_a_helper_may_have_changed_them() -> None:
    assert explore(Divides()).finding.reasons == ()


def test_a_helper_has_effects_even_if_a_second_call_would_skip_them() -> None:
    [step] = explore(Acquires()).finding.disabled
    assert [(one.condition, one.values) for one in step.reasons] == [("self.acquire() and self.last > 0", ())]


def test_a_lazy_loop_is_not_run_to_its_end() -> None:
    def count_up() -> Iterator[int]:
        yield from range(100)
        pytest.fail("this stands for a range without an end")

    def has_gap(used: frozenset[int]) -> bool:
        return next(n for n in count_up() if n not in used) < len(used)

    assert explain(has_gap, frozenset({0, 1}))


@pytest.mark.skipif(not hasattr(signal, "SIGUSR1"), reason="needs POSIX signals")
def test_signal_handler_is_no_side_effect_of_a_condition():
    """A sampling profiler's handler may run at any moment."""
    samples = []

    def take_sample(*_):
        samples.append(1)

    def is_empty(items):
        return len(items) == (signal.raise_signal(signal.SIGUSR1) or 0)

    previous = signal.signal(signal.SIGUSR1, signal.SIG_IGN)
    try:
        [expected] = explain(is_empty, [1])
        signal.signal(signal.SIGUSR1, take_sample)
        assert explain(is_empty, [1]) == (expected,)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert samples
    assert expected.values
