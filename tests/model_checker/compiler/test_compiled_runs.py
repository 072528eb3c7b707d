"""What surrounds compiled runs: fallbacks, the comparison with CPython, inline runs and stored values."""

from __future__ import annotations

import ast
from dataclasses import dataclass
from typing import Literal

import pytest

from dscheck import (
    HiddenState,
    Model,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    choose,
    eventually,
    every_step,
    explore,
    param,
    require,
    var,
)
from dscheck.checker.rules.audits import sampled_runs
from dscheck.checker.rules.compiler import CompilerBug, lowering
from dscheck.checker.rules.direct import policy
from dscheck.checker.rules.slot import SlotValues
from dscheck.checker.rules.system import System
from dscheck.checker.search.diagnostics.profile import format_summary_rows
from model_checker.differential.agreement import without_measurements
from model_checker.plain_python.comparison import load_model
from model_checker.search.test_checkpoint import search_with_checkpoint, truncate_journal
from support.doubts import list_doubts


class Worker(Node):
    jobs: int = var(0)


class Pool(Model):
    limit: int = param(9)
    most: int = param(99)

    def setup(self):
        self.workers = self.make(Worker, 5, "w")

    def total(self):
        return sum(w.jobs for w in self.workers)

    @action
    def accept(self, w: Worker):
        require(self.total() < self.limit)
        w.jobs += 1

    @always
    def is_balanced(self):
        return self.total() < self.limit or max(w.jobs for w in self.workers) * 5 > self.most


def search(model, **options):
    return explore(model, direct="on", symmetry="off", **options)


def count_compiled(result):
    return sum(cost.compiled_runs for cost in result.profile)


def summarize(result):
    trace = result.trace and result.trace.to_json()
    return result.verdict, result.states, result.transitions, result.levels, result.pruned, trace


@pytest.mark.slow
def test_most_runs_need_no_python():
    compiled, plain = search(Pool(most=0)), search(Pool(most=0), compile="off")
    assert summarize(compiled) == summarize(plain)
    assert count_compiled(plain) == 0
    assert compiled.python_calls * 20 < count_compiled(compiled) <= plain.python_calls


def test_an_unknown_call_costs_only_the_runs_that_reach_it():
    class Printing(Pool):
        def accept(self, w: Worker):
            require(self.total() < self.limit)
            if self.total() == 1:
                print(end="")
            w.jobs += 1

    result = search(Printing(limit=3, most=0), profile=True)
    (cost,) = (cost for cost in result.profile if cost.name == "accept")
    (fallback,) = cost.fallbacks
    line = Printing.accept.__code__.co_firstlineno + 3
    assert (fallback.file, fallback.line, fallback.runs) == (__file__, line, 25)
    assert cost.compiled_runs == cost.direct_runs - 25 > 0
    assert f"test_compiled_runs.py:{line}  it calls print, which is not compiled" in str(result)


@pytest.mark.slow
def test_a_method_that_is_never_compiled_counts_all_its_runs():
    class Closing(Pool):
        def accept(self, w: Worker):
            with memoryview(b""):
                super().accept(w)

    (cost,) = (cost for cost in search(Closing(limit=5, most=0)).profile if cost.name == "accept")
    assert [fallback.runs for fallback in cost.fallbacks] == [cost.direct_runs]


@pytest.mark.slow
@pytest.mark.parametrize(("choices", "is_compiled"), [(1, True), (30, False)])
def test_the_orders_of_a_set_are_not_tried_for_each_of_many_choices(choices, is_compiled):
    class Listing(Model):
        x: int = var(0)

        @action
        def step(self):
            choose(range(choices))
            self.x = (self.x + len(list({1, 2, 3, 4})[:])) % 40

        @always
        def is_small(self):
            return self.x < 40

    costs = [cost for cost in search(Listing()).profile if cost.name == "step"]
    assert costs[0].compiled_runs == 10 * is_compiled
    # The line to change is that of the fallback, and not the one that reads most.
    assert ("list({1, 2, 3, 4})" in dict(format_summary_rows(costs, 1.0))["change"]) != is_compiled


def test_sets_in_a_set_have_the_canonical_order():
    class Groups(Model):
        first: tuple = var(())

        @action
        def step(self):
            # The smaller set comes first, although its member is the largest.
            group = choose({frozenset({1, 2}), frozenset({3}), frozenset({0, 4, 5})})
            self.first = tuple(sorted(group))

        @always
        def is_short(self):
            return len(self.first) < 4

    (cost,) = (cost for cost in search(Groups(), compile="check").profile if cost.name == "step")
    assert cost.compiled_runs == 4


def test_a_file_that_has_been_edited_is_not_compiled():
    source = (
        "from dscheck import Model, action, always, var\n"
        "class Edited(Model):\n"
        "    x = var(0)\n"
        "    @action\n"
        "    def step(self): self.x = (self.x + 1) % 5\n"
    )
    with load_model(source) as cls, open(cls.step.__code__.co_filename, "w", encoding="utf-8") as file:
        file.write(source.replace("% 5", "% 30"))
        file.flush()
        result = search(cls())
    assert (result.states, count_compiled(result)) == (5, 0)


def test_a_model_may_have_a_parameter_with_the_name_of_the_option():
    class Builder(Model):
        compile: int = param(1)
        x: int = var(0)

        @action
        def step(self):
            self.x = self.compile

    assert explore(Builder, compile=0).states == 1


# -- the comparison with CPython


@pytest.fixture
def wrong_division(monkeypatch):
    """Compile `a // b` as `a >> b`, which is the same for 0 and 1."""
    name = lowering._name_operator
    monkeypatch.setattr(
        lowering, "_name_operator", lambda op: name(ast.RShift() if type(op) is ast.FloorDiv else op)
    )


def count_until(first_wrong):
    class Counting(Model):
        x: int = var(0)
        half: int = var(0)

        @action
        def step(self):
            require(self.x < 2 * first_wrong + 50)
            self.x += 1
            self.half = max(self.x - first_wrong, 0) // 2

    return Counting()


@pytest.mark.sampled(2)
@pytest.mark.usefixtures("wrong_division")
@pytest.mark.parametrize("first_wrong", [0, 300])
def test_a_difference_ends_in_no_verdict(first_wrong):
    with pytest.raises(CompilerBug, match=r"the compiled step\(\) is wrong: .* search with compile=.off."):
        search(count_until(first_wrong))
    assert search(count_until(first_wrong), compile="off", allow_vacuous=True).states > 50


LIMITS = [3]


def test_a_changed_global_is_the_fault_of_the_model(monkeypatch):
    monkeypatch.setitem(globals(), "LIMITS", [3])

    class Changing(Model):
        x: int = var(0)

        @action
        def step(self):
            require(self.x < LIMITS[0])
            self.x += 1

        @action
        def extend(self):
            require(self.x == 2)
            LIMITS[0] = 9

    with pytest.raises(HiddenState, match="LIMITS"):
        search(Changing())


SWITCH = """
from dscheck import Model, action, always, require, var

class Switch:
    is_on = False

START = Switch()
START.is_on = False

class Toggling(Model):
    switch: Switch = var(START)
    n: int = var(0)

    @action
    def count(self):
        require(self.n < 2 and not self.switch.is_on)
        self.n += 1

    @action
    def toggle(self, _: range({toggles})):
        require(self.n == 2)
        self.n, self.switch.is_on = 3, not self.switch.is_on

    @action
    def look(self):
        require(self.switch.is_on and self.n == 2)

    @always
    def is_off(self):
        return not self.switch.is_on or self.n < 3
"""


@pytest.mark.sampled(6)
@pytest.mark.parametrize("mode", ["on", "off"])
@pytest.mark.parametrize("toggles", [1, 2])
def test_a_constant_in_the_state_that_direct_runs_change_is_noticed(toggles, mode):
    with load_model(SWITCH.format(toggles=toggles)) as cls:
        assert search(cls(), compile=mode, audit="none").verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("is_new", [False, True])
def test_a_container_that_a_late_run_shares_is_noticed(is_new):
    class Sharing(Model):
        x: int = var(0)
        first: list[list[int]] = var([[]])
        second: list[list[int]] = var([[]])

        @action
        def step(self):
            require(self.x < 205)
            self.x += 1
            if is_new:
                self.first = [[]]
            # One statement, so that the run that shares covers no new one.
            self.second = [self.first[0] if self.x == 203 else [*self.second[0]], *self.second[1:]]

        @action
        def change(self):
            require(self.x == 203 and not self.first[0])
            self.first[0].append(1)

        @always
        def is_apart(self):
            return not self.second[0]

    assert search(Sharing()).verdict is Verdict.VIOLATED


# -- inline runs


@pytest.fixture
def early_inline_runs(monkeypatch):
    monkeypatch.setattr(sampled_runs, "_MAX_KEPT", 16)


def count_queried(monkeypatch):
    """Return a list that gets the number of states in each batch."""
    sizes, sample = [], sampled_runs.SampledRuns.sample_batch

    def record(self, batch, weight):
        sizes.append(len(batch))
        sample(self, batch, weight)

    monkeypatch.setattr(sampled_runs.SampledRuns, "sample_batch", record)
    return sizes


class Draining(Pool):
    @action(fair=False)
    def finish(self, w: Worker):
        require(w.jobs > 0)
        w.jobs -= 1


class NeverFull(Draining):
    @eventually
    def is_full(self):
        return self.total() == self.limit


class Steady(Draining):
    @every_step
    def is_steady(self):
        return self.total() < self.limit or self.workers[0].jobs - before(self.total) < self.most


class Bounded(Draining):
    @bound
    def is_small(self):
        return self.total() + self.workers[0].jobs < self.limit


@pytest.mark.slow
@pytest.mark.sampled(ci=8)
@pytest.mark.usefixtures("early_inline_runs")
@pytest.mark.parametrize(
    ("model", "options"),
    [
        (Pool(limit=12, most=0), {}),
        (Pool(limit=12, most=15), {}),
        (Pool(limit=20, most=0), {"depth": 12}),
        (Bounded(limit=14, most=0), {}),
        (NeverFull(limit=11, most=0), {}),
        (Steady(limit=12, most=2), {}),
        (Steady(limit=12, most=0), {}),
    ],
)
def test_inline_runs_change_no_result(model, options, monkeypatch):
    sizes = count_queried(monkeypatch)
    plain = search(model, compile="off", **options)
    queried, sizes[:] = sum(sizes), []
    one = search(model, workers=1, **options)
    assert sum(sizes) < queried / 2
    assert summarize(one) == summarize(plain)
    assert without_measurements(search(model, workers=3, **options)) == without_measurements(one)


@pytest.mark.slow
@pytest.mark.usefixtures("early_inline_runs")
def test_the_steps_of_inline_runs_are_found_again_after_a_return_to_footprints(monkeypatch):
    monkeypatch.setattr(policy, "_FIRST_ALLOWANCE", 300)
    monkeypatch.setattr(policy, "_MAX_HEAD_START", 0)
    sizes = count_queried(monkeypatch)
    result = explore(Draining(limit=11, most=0), symmetry="off")
    assert sum(sizes) < result.states
    assert result.to_networkx(limit=10_000).number_of_edges() == result.transitions


@pytest.mark.exhaustive
@pytest.mark.usefixtures("early_inline_runs")
def test_a_checkpoint_with_inline_runs_resumes(tmp_path):
    options = {"direct": "on", "symmetry": "off"}
    expected = search_with_checkpoint(tmp_path, Pool(limit=12, most=15), **options)
    for fraction in (0.9, 0.5):
        truncate_journal(tmp_path, fraction)
        assert search_with_checkpoint(tmp_path, Pool(limit=12, most=15), **options) == expected
    assert not (tmp_path / "restarted").exists()


@pytest.mark.slow
@pytest.mark.usefixtures("early_inline_runs")
def test_walks_with_inline_runs_give_a_real_counterexample():
    results = [search(Pool(limit=30, most=30), walks=20_000, workers=workers) for workers in (1, 2)]
    assert results[0].verdict is Verdict.VIOLATED
    assert len(results[0].trace.steps) == 30
    assert results[0].trace.to_json() == results[1].trace.to_json()


# -- values that only the engine has


@dataclass(frozen=True)
class Event:
    client: int
    count: Literal[0, 1, 2, 3, 4, 5]


class Journal(Model):
    length: int = param(6)
    history: list[Event] = var([])

    @action
    def note(self, client: Literal[0, 1, 2]):
        require(len(self.history) < self.length)
        self.history.append(Event(client, sum(event.client == client for event in self.history)))

    @always
    def is_short(self):
        return len(self.history) < 9


@pytest.mark.slow
def test_a_history_is_not_converted_to_python_objects(monkeypatch):
    systems, audit = [], System.audit
    monkeypatch.setattr(System, "audit", lambda self, *args: systems.append(self) or audit(self, *args))
    result = search(Journal())
    (values,) = (slot.values for slot in systems[0].encoding.slots.all())
    assert type(values) is SlotValues
    assert sum(value is values for value in list.__iter__(values)) > result.states / 2
    assert len(set(values)) == result.states == (3**7 - 1) // 2
    assert 100 < result.bytes_per_state < 1000


@pytest.mark.slow
def test_the_warning_about_an_annotation_sees_the_values_of_compiled_runs():
    assert not list_doubts(search(Journal(length=6)))
    (warning,) = list_doubts(search(Journal(length=7)))
    assert "count=6" in warning


@pytest.mark.slow
def test_tracked_and_compiled_runs_give_a_value_one_number(monkeypatch):
    monkeypatch.setattr(policy, "_FIRST_ALLOWANCE", 100)
    monkeypatch.setattr(policy, "_STATES_PER_UNIT", 1)

    class Rewinding(Journal):
        @action
        def drop(self):
            with memoryview(b""):  # not compiled
                self.history = self.history[:-1]

    result = explore(Rewinding())
    assert all(cost.tracked_runs and cost.direct_runs for cost in result.profile if cost.name == "note")
    assert result.states == sum(3**length for length in range(7))


@pytest.mark.slow
def test_a_run_that_copies_many_items_is_left_to_python():
    class Copying(Model):
        size: int = var(0)

        @action
        def copy(self):
            items = [0] * 50_000
            for _ in range(100):
                items = [*items, 0]
            self.size = len(items)

    [cost] = explore(Copying(), direct="on", deadlock=True, audit="none").profile
    assert [fallback.reason for fallback in cost.fallbacks] == ["the run is very long"]
