"""The verdict and headline of a search."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Model, Verdict, bound, explore
from model_checker.ladder_models import (
    Anywhere,
    Bounded,
    Ladder,
    Lonely,
    NotOneByOne,
    Overshoots,
    Raises,
    StartsElsewhere,
    Stuck,
    Unreached,
)
from support.doubts import list_doubts


def test_holds_after_all_states() -> None:
    result = explore(Ladder(climbers=2, top=3))
    assert (result.verdict, result.exit_code, result.stop) == (Verdict.HOLDS, 0, "exhausted")
    assert result.sentence() == "Ladder holds in all its 25 states"
    assert result.states == sum(result.levels) == 25
    assert list_doubts(result) == ()


def test_holds_up_to_the_requested_depth() -> None:
    result = explore(Ladder(top=9), depth=4, accept="unreached:arrives")
    assert (result.verdict, result.stop, result.depth) == (Verdict.HOLDS, "depth", 4)
    assert result.sentence() == "Ladder holds up to depth 4 (2 states at that depth were not expanded)"
    assert result.frontier == result.levels[-1] == 2
    assert list_doubts(result) == ("the goal arrives was not reached up to depth 4; raise the depth",)


def test_a_depth_that_suffices_for_all_states_is_no_limit() -> None:
    assert explore(Ladder(), depth=50).stop == "exhausted"


def test_holds_within_a_bound() -> None:
    result = explore(Bounded(), properties=["stays_near"])
    assert (result.verdict, result.pruned) == (Verdict.HOLDS, 2)
    assert result.sentence() == "Bounded holds within its bound, in all 2 states"
    assert "  skipped   the successors of 2 states past the bound" in str(result).splitlines()


@pytest.mark.slow
@pytest.mark.parametrize("model", [Unreached(), Bounded(top=4)])
def test_a_goal_that_is_never_reached_is_a_violation_without_a_trace(model: Model) -> None:
    result = explore(model)
    assert (result.verdict, result.trace) == (Verdict.VIOLATED, None)
    assert result.finding is not None
    assert result.finding.kind == "sometimes"
    assert result.sentence().startswith(f"{model} never reaches {result.finding.name} in any of ")


@pytest.mark.slow
def test_parameters_with_an_empty_range_are_vacuous() -> None:
    result = explore(Lonely())
    assert result.sentence() == "Lonely never reaches somebody in any of 5 states"
    result = explore(Lonely(), properties=["nobody"])
    assert result.verdict is Verdict.UNDECIDED
    assert result.sentence().endswith("nobody is vacuous: its parameters have an empty range")


@pytest.mark.slow
def test_a_property_is_violated_after_as_few_steps_as_possible() -> None:
    result = explore(Overshoots(climbers=2, top=5))
    assert (result.verdict, result.exit_code) == (Verdict.VIOLATED, 1)
    assert result.sentence() == "Overshoots violates never_above for c = c1, after 3 steps"
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["climb(c1)"] * 3


@pytest.mark.slow
def test_an_exception_makes_the_model_invalid() -> None:
    result = explore(Raises())
    assert (result.verdict, result.exit_code) == (Verdict.INVALID, 4)
    assert result.sentence() == (
        "Raises is invalid: the model raised ZeroDivisionError in divide(c1), after 2 steps"
    )
    assert result.finding is not None
    assert result.finding.failure is not None
    assert result.finding.failure.where.endswith("in divide")
    assert result.finding.failure.line == "c.height = 1 // (c.height - self.top)"


def test_a_deadlock_is_a_violation() -> None:
    result = explore(Stuck(), properties=["stays_near"])
    assert (
        result.sentence()
        == "Stuck deadlocks after 2 steps: no action is enabled, and an @ends method is false"
    )
    assert result.finding is not None
    assert result.finding.kind == "deadlock"


@pytest.mark.slow
def test_deadlocks_are_checked_by_default_only_with_ends() -> None:
    assert explore(Ladder()).verdict is Verdict.HOLDS
    result = explore(Ladder(), deadlock=True)
    assert result.verdict is Verdict.VIOLATED
    assert result.sentence().endswith("and no @ends method marks the state as terminal")
    assert explore(Stuck(), deadlock=False).verdict is Verdict.HOLDS


def test_a_step_that_the_abstract_model_forbids_is_a_violation() -> None:
    result = explore(NotOneByOne())
    assert result.sentence() == "NotOneByOne violates one_by_one: the abstract model does not allow step 1"
    assert result.finding is not None
    [reason] = result.finding.reasons
    assert reason.condition == "no step of OneByOne makes this change:"
    assert reason.values == (("w1.at", "0 => 2"),)


@pytest.mark.slow
def test_a_forbidden_step_names_the_concrete_nodes_and_the_abstract_guard() -> None:
    report = str(explore("two_phase_commit:CommitsOnMajority"))
    assert "in the trace, p1 is rm1, p2 is rm2, p3 is rm3\n" in report
    assert "TransactionCommit.commit(p1) requires not self.working\n       self.working = {p3}" in report
    assert "commit(p2)" not in report


def test_an_initial_state_that_the_abstract_model_forbids_is_a_violation() -> None:
    result = explore(StartsElsewhere())
    assert (
        result.sentence()
        == "StartsElsewhere violates one_by_one: the abstract model does not allow its initial state"
    )
    assert result.trace is not None
    assert result.trace.steps == ()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limits", "stop", "reason"),
    [
        ({"states": 10}, "states", "10 states, then the state limit was reached"),
        ({"time": 1e-9}, "time", "then the time limit of 0 ms was reached"),
        ({"memory": 1}, "memory", "then the memory limit of 1 bytes was reached"),
        ({"walks": 3, "length": 4}, "walks", "on 3 random walks of up to 4 steps"),
    ],
)
def test_a_reached_limit_is_undecided(limits: dict[str, Any], stop: str, reason: str) -> None:
    result = explore(Ladder(climbers=3, top=90), **limits)
    assert (result.verdict, result.exit_code, result.stop) == (Verdict.UNDECIDED, 3, stop)
    assert result.sentence().startswith("Ladder is undecided: no violation in ")
    assert reason in result.sentence()


@pytest.mark.slow
def test_an_initial_state_outside_the_bound_is_undecided() -> None:
    class Distant(Ladder):
        @bound
        def nobody_anywhere(self) -> bool:
            return False

    result = explore(Distant(), properties=["stays_near"])
    assert result.verdict is Verdict.UNDECIDED
    assert result.sentence().endswith("is undecided: no initial state is within its bound")


@pytest.mark.slow
def test_walks_find_violations_too() -> None:
    result = explore(Overshoots(), walks=50, length=20)
    assert result.verdict is Verdict.VIOLATED
    assert result.trace is not None


@pytest.mark.slow
def test_an_interrupt_is_undecided() -> None:
    def interrupt(_: object) -> None:
        raise KeyboardInterrupt

    result = explore(Ladder(climbers=3, top=10**6), progress=interrupt, audit="none")
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")


@pytest.mark.slow
def test_a_trace_shows_the_chosen_initial_state() -> None:
    result = explore(Anywhere(top=4))
    assert result.trace is not None
    assert result.trace.free == ("c1.height",)
    assert len(result.trace.steps) == 2
    assert result.trace.start["c1.height"] == "1"


@pytest.mark.slow
def test_only_selected_properties_are_checked() -> None:
    assert explore(Overshoots(), properties=["stays_near"]).verdict is Verdict.HOLDS
    assert explore(Unreached(), properties=["arrives"]).verdict is Verdict.HOLDS
