"""The notation's control-flow exceptions take effect even if the model catches them."""

from __future__ import annotations

from array import array
from contextlib import suppress

import pytest

from dscheck import Model, ModelError, Verdict, action, always, explore, require, var


class Careless(Model):
    """Its action suppresses all exceptions."""

    was: object = var(0)

    def work(self) -> None: ...

    @action
    def act(self) -> None:
        with suppress(BaseException):
            self.work()
        self.was = 1

    @always
    def nothing(self) -> bool:
        return self.was == 0


class BreaksARule(Careless):
    def work(self) -> None:
        self.was = array("b")


class Refuses(Careless):
    def work(self) -> None:
        require(self.was == 7)


class Fails(Careless):
    def work(self) -> None:
        raise ValueError


def test_a_swallowed_model_error_is_raised() -> None:
    with pytest.raises(ModelError, match="an array, which is not hashable"):
        explore(BreaksARule())


def test_a_swallowed_guard_still_disables_the_step() -> None:
    assert explore(Refuses()).never_enabled == ("act",)


def test_the_model_may_catch_its_own_exceptions() -> None:
    assert explore(Fails()).verdict is Verdict.VIOLATED
