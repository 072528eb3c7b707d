"""The classification of mutants."""

from __future__ import annotations

import os
import signal
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from dscheck import (
    Model,
    MutationReport,
    Verdict,
    action,
    always,
    choose,
    explore,
    mutate,
    refines,
    require,
    var,
)
from dscheck.checker.mutation.mutate import MutationRequest
from dscheck.checker.mutation.trial import Task, Trial
from model_checker.mutation.examples import (
    Bounded,
    Checked,
    Client,
    Counting,
    Fragile,
    Lock,
    Ring,
    Store,
    find,
)


@cache
def check(model: type[Model], **options: Any) -> MutationReport:
    return mutate(model, **{"workers": 1, **options})


def summarize(report: MutationReport) -> list[dict[str, Any]]:
    return [mutant.to_json() for mutant in report.mutants]


@pytest.mark.slow
def test_caught_mutant_names_the_property_and_the_steps() -> None:
    mutant = find(check(Lock), "without `self.is_free`")
    assert (mutant.status, mutant.caught_by, mutant.steps) == ("caught", "mutual_exclusion", 2)


def test_missed_goal_catches_a_mutant() -> None:
    mutant = find(check(Lock), "without `c.done = True`")
    assert (mutant.status, mutant.caught_by, mutant.steps) == ("caught", "finishes", None)


def test_survivor_with_more_runs_has_a_shortest_new_run() -> None:
    report = check(Lock)
    mutant = find(report, "without `not c.done`")
    assert (mutant.status, mutant.more, mutant.fewer) == ("survived", True, False)
    assert mutant.trace is not None
    assert [step.label for step in mutant.trace.steps] == ["acquire(c1)", "release(c1)", "acquire(c1)"]
    assert mutant.contrast == "the original cannot take the last step"
    assert (report.verdict, report.exit_code) == (Verdict.VIOLATED, 1)


def test_survivor_can_have_both_more_and_fewer_runs() -> None:
    mutant = find(check(Lock), "without `self.is_free = True`")
    assert (mutant.status, mutant.more, mutant.fewer) == ("survived", True, True)
    assert mutant.contrast == "then is_free is False, not True"


@pytest.mark.slow
def test_equal_state_counts_are_not_equal_runs() -> None:
    report = check(Ring)
    more, fewer = find(report, "without `require(self.at == 1)`"), find(report, "without `self.at = 0`")
    assert more.states == fewer.states == report.original.states
    assert (more.status, more.more, more.fewer) == ("unchanged", False, False), "2 -> 0 is a step forward too"
    assert (fewer.status, fewer.more, fewer.fewer, fewer.trace) == ("survived", False, True, None)


def test_stuttering_changes_nothing() -> None:
    assert find(check(Ring), "without `require(self.at == 2)`").status == "unchanged"


@pytest.mark.slow
def test_results_of_operations_count_as_behaviour() -> None:
    report = check(Store)
    mutant = find(report, "without `p.stage == 9`")
    assert (mutant.status, mutant.more) == ("survived", True)
    assert find(report, "without `self.reader.stage != 7`").status == "unchanged"
    assert find(report, "without `self.value = 1`").caught_by == "atomic"


@pytest.mark.slow
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
def test_messages_are_compared_by_content(network: str) -> None:
    model = type("Networked", (Store,), {"network": network})
    report = mutate(model, workers=1, select=lambda mutation: "7" in mutation.key)
    assert find(report, "without `self.reader.stage != 7`").status == "unchanged"


@pytest.mark.slow
def test_exception_and_endless_loop_are_not_credited_to_a_property() -> None:
    report = check(Fragile)
    assert find(report, "without `require(self.n < 2)`").status == "raises"
    assert find(report, "without `left -= 1`").status == "loops"
    assert report.catches == {"is_natural": 0}
    assert not any("- 1`" in mutant.mutation.description for mutant in report.mutants), "a tuple is no number"


@pytest.mark.slow
def test_cut_search_is_undecided() -> None:
    report = check(Counting)
    mutant = find(report, "without `require(self.n < self.top)`")
    assert (mutant.status, report.max_states) == ("undecided", 1_040)
    only = mutate(Counting, select=lambda mutation: mutation == mutant.mutation, workers=1)
    assert (only.verdict, only.exit_code) == (Verdict.UNDECIDED, 3)


@pytest.mark.slow
def test_depth_leaves_uncaught_mutants_undecided() -> None:
    assert not check(Counting, depth=1).mutants, "the original misses its goal"
    options = {"depth": 1, "accept": "unreached:reaches_top"}
    assert {mutant.status for mutant in check(Counting, top=1000, **options).mutants} == {"undecided"}
    caught = {mutant.caught_by for mutant in check(Counting, **options).mutants if mutant.status == "caught"}
    assert caught == {"reaches_top"}, "walks of the original reach it"
    report = check(Lock, depth=2, accept="unreached:finishes")
    assert {mutant.status for mutant in report.mutants} >= {"caught", "undecided"}
    assert not report.counts["unchanged"]


@pytest.mark.slow
def test_states_beyond_a_bound_have_no_transitions() -> None:
    assert find(check(Bounded), "without `require(self.n < self.top)`").status == "unchanged"


@pytest.mark.slow
def test_property_keeps_the_original_of_a_shared_helper() -> None:
    mutant = find(check(Checked), "`self.n < self.top` instead of `self.n <= self.top`")
    assert (mutant.status, mutant.fewer) == ("survived", True)


@pytest.mark.slow
def test_mutated_condition_of_a_loop_takes_effect() -> None:
    class Filtering(Model):
        seen: set[int] = var({1, 2})
        picked: tuple[int, ...] = var(())

        @action
        def pick(self) -> None:
            self.picked = tuple(n for n in self.seen if n == 1)

        @always
        def never_two(self) -> bool:
            return 2 not in self.picked

    report = check(Filtering)
    assert find(report, "without `if n == 1`").status == "caught"
    assert find(report, "`n != 1` instead of `n == 1`").status == "caught"


@pytest.mark.slow
def test_abstract_model_is_not_mutated() -> None:
    class Refined(Counting):
        @refines(lambda model: Counting(top=model.top))
        def same(self, spec: Counting) -> None:
            spec.n = self.n

    assert find(check(Refined), "`self.n <= self.top` instead of `self.n < self.top`").caught_by == "same"


@pytest.mark.slow
def test_volatile_variable_needs_a_crash() -> None:
    mutant = find(check(Lock), "`holds` is volatile")
    assert (mutant.status, mutant.explanation) == (
        "survived",
        "no crash happens at this size: try --crashes 1",
    )
    mutant = find(check(Lock, crashes=1), "`holds` is volatile")
    assert mutant.trace is not None
    assert mutant.trace.steps[-1].label == "crash(c1)"


@pytest.mark.slow
def test_model_is_restored() -> None:
    code, states = Lock.acquire.__code__, explore(Lock, crashes=1).states
    mutate(Lock, crashes=1, workers=1)
    assert (Lock.acquire.__code__, vars(Client)["holds"].durable) == (code, True)
    assert explore(Lock, crashes=1).states == states


def test_property_is_idle_only_if_it_catches_nothing_alone() -> None:
    report = check(Lock)
    assert report.catches["not_both"] == 0
    assert report.idle_properties == ("has_clients",)


def test_original_must_hold() -> None:
    class Wrong(Counting):
        @always
        def stays_zero(self) -> bool:
            return self.n == 0

    report = check(Wrong)
    assert (report.mutants, report.verdict) == ((), Verdict.VIOLATED)
    assert "violates stays_zero" in report.sentence()
    assert check(Lock, states=2).verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_nothing_to_mutate_is_undecided() -> None:
    class Idle(Model):
        n: int = var(0)

        @action
        def wait(self) -> None:
            require(True)

    assert check(Idle).verdict is Verdict.UNDECIDED


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("options", [{"engine": "symbolic"}, {"engine": "auto"}, {"symmetry": "on"}], ids=str)
def test_other_engines_agree_or_are_undecided(options: dict[str, Any]) -> None:
    expected, report = check(Lock), check(Lock, **options)
    pairs = {(one.status, other.status) for one, other in zip(expected.mutants, report.mutants, strict=True)}
    assert {("caught", "caught"), ("survived", "survived")} <= pairs
    assert all(status == other or (other == "undecided" and status != "caught") for status, other in pairs)


@pytest.mark.exhaustive
def test_processes_give_the_same_results() -> None:
    assert summarize(check(Lock, workers=3)) == summarize(check(Lock))
    assert check(Lock, workers=3).idle_properties == check(Lock).idle_properties


@pytest.mark.slow
def test_killed_process_leaves_one_mutant_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Trial.check

    def die_once(trial: Trial, task: Task, *resources: Any) -> Any:
        if task.key.endswith("without `self.is_free`"):
            os.kill(os.getpid(), signal.SIGKILL)
        return original(trial, task, *resources)

    monkeypatch.setattr(Trial, "check", die_once)
    [mutant] = mutate(Lock, workers=2).undecided
    assert mutant.explanation == "its process ended with status -9"


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_interrupt_returns_the_results_so_far(workers: int) -> None:
    def interrupt(counters: Mapping[str, float]) -> None:
        if "mutants" in counters:
            raise KeyboardInterrupt

    # Either worker may finish first, and a survivor would decide the verdict.
    caught = {mutant.mutation for mutant in check(Checked).mutants if mutant.status == "caught"}
    report = mutate(Checked, workers=workers, progress=interrupt, select=caught.__contains__)
    assert len(report.mutants) == 1
    assert f"{report.unchecked} not checked" in report.sentence()
    assert report.verdict is Verdict.UNDECIDED
    with pytest.raises(KeyboardInterrupt):
        mutate(Checked, workers=workers, progress=interrupt, raise_on_interrupt=True)


class WholeState(Model):
    """Each method reads the whole state, so that footprints are never reused."""

    digits: tuple[int, ...] = var(())

    def is_short(self) -> bool:
        return len(self.digits) <= 6

    @action
    def extend(self) -> None:
        require(len(self.digits) < 6 and self.is_short())
        left = 20
        while left and self.digits != (9,):
            left -= 1
        self.digits += (choose(range(3)),)

    @always
    def stays_short(self) -> bool:
        return self.is_short()


@pytest.mark.slow
def test_model_whose_footprints_do_not_pay() -> None:
    texts = ("`len(self.digits) < 6` instead of `len(self.digits) <= 6`", "without `self.digits != (9,)`")
    report = mutate(WholeState, workers=1, select=lambda mutation: mutation.description in texts)
    assert [mutant.status for mutant in report.mutants] == ["unchanged", "unchanged"]
    assert any(cost.direct_runs for cost in report.original.profile)


@dataclass(frozen=True)
class Entry:
    payment: int


class Ledger(Model):
    """Only a mutant has equal entries, on which `is` gives another result in a direct run."""

    entries: list[Entry] = var([])

    @action
    def book(self) -> None:
        require(len(self.entries) < 1)
        self.entries.append(Entry(payment=1))

    @always
    def once(self) -> bool:
        return all(a is b or a.payment != b.payment for a in self.entries for b in self.entries)


class LateGuard(Model):
    """Only the last guard depends on the argument."""

    n: int = var(0)

    @action
    def add(self, is_wanted: bool) -> None:
        require(self.n >= 0)
        require(self.n < 3)
        require(is_wanted)
        self.n += 1

    @always
    def is_small(self) -> bool:
        return self.n <= 3


@pytest.mark.slow
@pytest.mark.sampled(ci=9)
@pytest.mark.parametrize("model", [Lock, Ring, Checked, Bounded, Fragile, Store, Ledger, LateGuard])
def test_direct_runs_give_the_same_results(model: type[Model]) -> None:
    def check_all(direct: str) -> list[dict[str, Any] | None]:
        states = 5 * explore(model).states
        trial = Trial(model(), {**MutationRequest(states=states).search_options, "direct": direct})
        mutants = (trial.check(Task(key), workers=1) for key in trial.patches)
        return [None if mutant is None else mutant.to_json() for mutant in mutants]

    assert check_all("on") == check_all("off")
