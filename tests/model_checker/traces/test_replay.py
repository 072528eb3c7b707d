"""Replay of saved counterexamples against unchanged and changed models."""

from __future__ import annotations

import json
from typing import Any, Literal

import pytest

from dscheck import (
    DscheckError,
    Model,
    Verdict,
    action,
    always,
    choose,
    explore,
    receive,
    replay,
    require,
    var,
)
from dscheck.models.commit.two_phase_commit import CommitsOnMajority, TwoPhaseCommit
from model_checker.ladder_models import (
    Anywhere,
    Climber,
    Greets,
    Hello,
    Ladder,
    NotOneByOne,
    Overshoots,
    Raises,
    StartsElsewhere,
    Stuck,
)

# Changed versions of the models.


class Higher(Overshoots):
    """The climbers start one rung lower."""

    def setup(self) -> None:
        super().setup()
        for c in self.all(Climber):
            c.height = -1


class OnlyOne(Overshoots):
    @action
    def climb(self, c: Climber) -> None:
        require(c.height < self.top)
        c.height += 1


class Slower(Overshoots):
    @action
    def climb(self, c: Climber) -> None:
        require(c.height < 1)
        c.height += 1 if self.top else 2


class Silent(Greets):
    greet = None  # type: ignore[assignment]


class GreetsNobody(Greets):
    @action
    def greet(self, c: Climber, other: Climber) -> None: ...


class Forgetful(Greets):
    @receive
    def on_hello(self, c: Climber, m: Hello) -> None: ...


class RaisesTwice(Raises):
    @always
    def divides(self, c: Climber) -> bool:
        return c.height != self.top or 1 // (c.height - self.top) > 0


class RaisesAfterAChoice(Ladder):
    @action
    def jump(self, c: Climber) -> None:
        require(c.height + choose((0, 1)) == self.top)
        c.height = 1 // 0


class StuckAndWrong(Stuck):
    @always
    def never_above(self, c: Climber) -> bool:
        return c.height <= self.top


def save_result(model: Model, **options: Any) -> dict[str, Any]:
    data: dict[str, Any] = json.loads(json.dumps(explore(model, **options).to_json()))
    return data


@pytest.mark.slow
@pytest.mark.parametrize(
    "model",
    [
        Overshoots(climbers=2),
        Anywhere(climbers=2),
        Raises(),
        Stuck(),
        NotOneByOne(),
        StartsElsewhere(),
        Greets(climbers=2),
        CommitsOnMajority(),
    ],
    ids=str,
)
def test_an_unchanged_model_reproduces_the_trace(model: Model) -> None:
    data = save_result(model)
    outcome = replay(data, type(model)(**model.params))
    assert (outcome.obstacle, outcome.differences) == (None, ())
    assert outcome.finding is not None
    assert outcome.finding.to_json() == data["finding"]
    assert outcome.trace.to_json() == data["trace"]
    assert outcome.verdict is (Verdict.INVALID if isinstance(model, Raises) else Verdict.VIOLATED)
    assert outcome.sentence().startswith("The trace still applies, and ")


@pytest.mark.parametrize(("model", "name"), [(RaisesTwice(), "divide(c1)"), (StuckAndWrong(), "deadlock")])
def test_the_saved_finding_is_preferred_to_other_violations(model: Model, name: str) -> None:
    outcome = replay(save_result(model, properties=[]), model)
    assert outcome.finding is not None
    assert outcome.finding.name == name


@pytest.mark.slow
def test_an_exception_after_a_choice_is_reproduced() -> None:
    data = save_result(RaisesAfterAChoice())
    assert not replay(data, RaisesAfterAChoice())
    assert replay(data, RaisesAfterAChoice(top=9)).finding is None


@pytest.mark.slow
def test_a_disabled_step_stops_the_replay() -> None:
    outcome = replay(save_result(CommitsOnMajority()), TwoPhaseCommit())
    assert outcome.sentence() == "The trace no longer applies at step 5 of 6"
    assert outcome.obstacle == "commit(tm1) is not enabled"
    assert outcome.verdict is Verdict.UNDECIDED
    assert not outcome, "the rest of the trace is unchecked"
    assert len(outcome.trace.steps) == 4


@pytest.mark.slow
def test_a_removed_step_stops_the_replay() -> None:
    outcome = replay(save_result(Greets(climbers=2)), Silent(climbers=2))
    assert outcome.obstacle == "the model has no step greet(c1, c2)"


@pytest.mark.slow
def test_a_message_that_is_no_longer_sent_stops_the_replay() -> None:
    outcome = replay(save_result(Greets(climbers=2)), GreetsNobody(climbers=2))
    assert outcome.obstacle == "Hello(height=1) c1->c2 is not in flight"


@pytest.mark.slow
def test_a_removed_property_is_an_error() -> None:
    with pytest.raises(DscheckError, match="Ladder has no property 'never_above'"):
        replay(save_result(Overshoots()), Ladder())


def test_a_removed_choice_stops_the_replay() -> None:
    outcome = replay(save_result(Overshoots(top=1)), OnlyOne(top=1))
    assert outcome.obstacle == "climb(c1) can no longer choose 2"


@pytest.mark.slow
def test_a_fixed_violation_is_undecided() -> None:
    outcome = replay(save_result(Overshoots(top=1)), Overshoots(top=2))
    assert outcome.sentence() == "The trace still applies, but the violation no longer occurs"
    assert (outcome.finding, outcome.verdict) == (None, Verdict.UNDECIDED)
    assert outcome, "the replay itself succeeded"


@pytest.mark.slow
def test_changed_effects_are_listed() -> None:
    outcome = replay(save_result(Overshoots(top=1)), Higher(top=1))
    assert outcome.differences == (
        "at the start c1.height is -1 instead of 0",
        "step 1, climb(c1): c1.height becomes 1 instead of 2",
    )


@pytest.mark.slow
def test_a_missing_effect_is_listed() -> None:
    outcome = replay(save_result(Greets(climbers=2)), Forgetful(climbers=2))
    [difference] = outcome.differences
    assert difference == "step 3, on_hello(c2) Hello(height=1) c1->c2: c2.greeted no longer becomes {c1}"


def test_a_result_without_a_counterexample_is_refused() -> None:
    with pytest.raises(DscheckError, match="the saved result has no counterexample"):
        replay(save_result(Ladder()), Ladder())


@pytest.mark.slow
def test_a_damaged_result_is_refused() -> None:
    data = save_result(Overshoots())
    del data["trace"]["steps"][0]["picks"]
    with pytest.raises(DscheckError, match=r"damaged: .*steps\[0\] has no field 'picks'"):
        replay(data, Overshoots())


def test_the_choices_of_another_instance_do_not_make_a_replay_choose_orders():
    class Taking(Model):
        offers: set[tuple[int, int]] = var({(0, 5), (1, 6), (1, 7)})
        taken: set[int] = var(set())

        @action
        def take(self, client: Literal[0, 1]):
            self.taken.add(choose(sorted([price for owner, price in set(self.offers) if owner == client])))

        @always
        def is_cheap(self):
            return 7 not in self.taken

    replayed = replay(explore(Taking()).to_json(), Taking())
    assert (replayed.differences, replayed.finding.name) == ((), "is_cheap")
