"""Refinement with abstract variables that the mapping never assigns."""

from __future__ import annotations

import pytest

from dscheck import Model, Node, Verdict, action, refines, require, var
from model_checker.symbolic.agreement import compare_engines


class Walker(Node):
    at: int = var(0)


class Walk(Model):
    """A walker goes up a ladder; only its height is mapped."""

    def setup(self) -> None:
        [self.walker] = self.make(Walker, 1, "w")

    @action
    def up(self, w: Walker) -> None:
        require(w.at < 3)
        w.at += 1


class Abstract(Model):
    """The abstract model. `rung` and `received` are never mapped."""

    rung: int = var(0)
    received: set[Walker] = var(set())

    def setup(self) -> None:
        [self.walker] = self.make(Walker, 1, "w")

    @action
    def step(self, w: Walker) -> None:
        self.accompany(w)
        w.at += 1

    def accompany(self, w: Walker) -> None:
        """The extra guard or effect of a variant."""


class Rings(Abstract):
    def accompany(self, w: Walker) -> None:
        self.rung = 1


class RingsOff(Abstract):
    def accompany(self, w: Walker) -> None:
        self.rung = 0


class Hears(Abstract):
    def accompany(self, w: Walker) -> None:
        self.received.add(w)


class Forgets(Abstract):
    def accompany(self, w: Walker) -> None:
        self.received.discard(w)


class AfterRinging(Abstract):
    def accompany(self, w: Walker) -> None:
        require(self.rung == 1)


class InSilence(Abstract):
    def accompany(self, w: Walker) -> None:
        require(self.rung == 0 and not self.received)


class AfterHearing(Abstract):
    def accompany(self, w: Walker) -> None:
        require(len(self.received) == 1)


class FirstToHear(Abstract):
    def accompany(self, w: Walker) -> None:
        require(next(iter(self.received), None) == w)


def build_refining_model(abstract: type[Abstract]) -> Walk:
    def height(self: Walk, spec: Abstract) -> None:
        spec.walker.at = self.walker.at

    cls: type[Walk] = type("Mapped", (Walk,), {"height": refines(lambda self: abstract())(height)})
    return cls()


@pytest.mark.sampled(13, ci=3)
@pytest.mark.parametrize("layers", [True, False], ids=["layers", "no layers"])
@pytest.mark.parametrize(
    ("abstract", "verdict"),
    [
        (Abstract, Verdict.HOLDS),
        (RingsOff, Verdict.HOLDS),
        (Forgets, Verdict.HOLDS),
        (InSilence, Verdict.HOLDS),
        (Rings, Verdict.VIOLATED),
        (Hears, Verdict.VIOLATED),
        (AfterRinging, Verdict.VIOLATED),
        (AfterHearing, Verdict.VIOLATED),
        (FirstToHear, Verdict.VIOLATED),
    ],
)
def test_unmapped_variables_keep_their_initial_values(
    abstract: type[Abstract], verdict: Verdict, layers: bool
) -> None:
    explicit, symbolic = compare_engines(lambda: build_refining_model(abstract), layers=layers, audit="all")
    assert explicit.verdict is symbolic.verdict is verdict
