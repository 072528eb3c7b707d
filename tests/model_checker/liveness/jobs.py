"""A small model for tests of temporal formulas."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from dscheck import Model, Node, action, require, temporal, var


class Job(Node):
    started: bool = var(False)
    done: bool = var(False)


class Jobs(Model):
    """Jobs may start, and then finish. The second one can be cancelled and started again forever."""

    accepted_doubts = ("unused-method:all_done",)  # only the formulas in other files call it

    def setup(self) -> None:
        self.first, self.second = self.make(Job, 2, "j")

    @action(fair=False)
    def start(self, j: Job) -> None:
        require(not j.started)
        j.started = True

    @action
    def finish(self, j: Job) -> None:
        require(j.started)
        j.done = True

    @action(fair=False)
    def cancel(self) -> None:
        require(not self.second.done)
        self.second.started = False

    def all_done(self) -> bool:
        return all(j.done for j in self.all(Job))


def claiming(formula: Callable[[Any], Any], base: type[Model] = Jobs) -> Model:
    """Return a model with the property `claim`, whose formula is the result of a function of the model."""

    class Claiming(base):  # type: ignore[misc, valid-type]
        @temporal
        def claim(self) -> Any:
            return formula(self)

    return Claiming()
