"""Random walks: deep bugs, liveness, short traces, bounded memory, and their report."""

from __future__ import annotations

import gc
import shlex
from dataclasses import replace
from itertools import count

import pytest

from dscheck import (
    HiddenState,
    Message,
    Model,
    Node,
    Verdict,
    action,
    always,
    bound,
    budget,
    choose,
    counted,
    durable,
    eventually,
    explore,
    receive,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)
from dscheck.checker.search import walks
from dscheck.common.cluster import Cluster
from dscheck.models.consensus.raft import Raft
from model_checker.differential.agreement import check_trace, without_measurements
from support.command import dscheck


class Worker(Node):
    step: int = durable(0)
    is_buffered: bool = volatile(False)


class LateCrash(Model):
    """A crash matters only in two of a worker's thirty steps."""

    crashes: int = budget("crash", 1)

    def setup(self):
        self.make(Worker, 3, "w")

    @action
    def work(self, w: Worker):
        require(w.step < 30)
        w.step += 1
        w.is_buffered = w.step == 28 or (w.is_buffered and w.step < 30)

    @always
    def nothing_is_lost(self, w: Worker):
        return w.is_buffered or w.step not in (28, 29)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_a_late_fault_is_found_and_its_trace_is_shortened(seed):
    result = explore(LateCrash, walks=1_000, seed=seed)
    assert len(result.trace.steps) == 29
    check_trace(LateCrash(), result)


class CombinationLock(Model):
    """A walk from the initial state opens it with a probability of about 4 ** -16."""

    entered: int = var(0)

    @action
    def press(self):
        require(self.entered >= 0)
        is_right = choose(range(4)) == int("3102213001232031"[self.entered])
        self.entered = self.entered + 1 if is_right else -1

    @always
    def stays_locked(self):
        return self.entered < 16


@pytest.mark.slow
def test_walks_restart_from_rare_states():
    assert explore(CombinationLock, walks=20_000, workers=1).verdict is Verdict.VIOLATED


class Call(Model):
    state: str = var("new")

    @action
    def send(self):
        require(self.state == "new")
        self.state = choose(["answered", "lost"])

    @eventually
    def is_answered(self):
        return self.state == "answered"


class RetriesForever(Call):
    @action
    def retry(self):
        require(self.state == "lost")
        self.state = "new"


@pytest.mark.slow
@pytest.mark.parametrize(("model", "steps", "loop"), [(Call, 1, 1), (RetriesForever, 2, 0)])
def test_a_stuck_walk_and_a_fair_cycle_violate_liveness(model, steps, loop):
    result = explore(model, walks=20)
    assert (result.verdict, len(result.trace.steps), result.trace.loop) == (Verdict.VIOLATED, steps, loop)
    check_trace(model(), result)


class Counter(Model):
    number: int = var(0)

    @action
    def count(self):
        self.number += 1


@pytest.mark.slow
def test_a_goal_beyond_the_length_of_the_walks_is_no_violation():
    class Distant(Counter):
        @eventually
        def arrives(self):
            return self.number == 1_000

        @recoverable
        def can_arrive(self):
            return self.number >= 1_000

    result = explore(Distant, walks=4, length=5)
    assert (result.verdict, set(result.unchecked_liveness)) == (Verdict.UNDECIDED, {"arrives", "can_arrive"})


@pytest.mark.slow
def test_a_walk_goes_on_within_the_bound():
    class Bounded(Counter):
        is_outside: bool = var(False)

        @action
        def leave(self):
            require(self.number % 10 == 0)
            self.is_outside = True

        @bound
        def within(self):
            return not self.is_outside

    result = explore(Bounded, walks=4, length=60)
    assert result.pruned > 4
    assert (result.depth, result.states) == (60, 61)


class Log(Model):
    """Nearly every step gives a new value, which the invariant reads in full."""

    entries: tuple[int, ...] = var(())

    @action
    def append(self):
        self.entries = (*self.entries, choose(range(4)))

    @action
    def never(self):
        require(False)

    @always
    def is_valid(self):
        return sum(self.entries) >= 0

    @sometimes
    def grows(self):
        return len(self.entries) == 3

    @counted
    def is_empty(self):
        return not self.entries


@pytest.mark.slow
def test_walks_run_methods_directly(monkeypatch):
    monkeypatch.setattr("dscheck.checker.rules.direct.policy._MAX_HEAD_START", 0)
    costs = {cost.name: cost for cost in explore(Log, walks=100, length=20).profile}
    assert costs["is_valid"].direct_runs > costs["is_valid"].tracked_runs


@pytest.mark.exhaustive
@pytest.mark.parametrize("direct", ["on", "off"])
def test_a_full_cache_is_discarded_and_the_counts_go_on(direct, monkeypatch):
    alive, walk = [], walks.WalkSystem.walk

    def count_systems(*args):
        alive.append(sum(type(one) is walks.WalkSystem for one in gc.get_objects()))
        return walk(*args)

    gc.collect()
    gc.freeze()  # or each collection would scan the objects of all earlier tests
    monkeypatch.setattr(walks, "MAX_CACHE_BYTES", 1)
    monkeypatch.setattr(walks.WalkSystem, "walk", count_systems)
    result = explore(Log, walks=60, length=5, coverage=True, direct=direct, workers=1)
    assert len(alive) == 4
    assert alive == sorted(alive, reverse=True)
    assert (result.stop, result.walks, result.transitions) == ("walks", 60, 300)
    assert [(one.name, one.taken) for one in result.coverage.actions] == [("append", 300), ("never", 0)]
    assert "no violation in at least" in result.sentence()
    assert explore(LateCrash, walks=1_000).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_many_states_are_estimated_in_bounded_memory():
    result = explore("two_phase_commit", nodes=14, walks=20_000, properties=[])
    assert (result.states_accuracy, result.states > 100_000) == ("estimate", True)
    assert result.store_bytes <= 8 << 16
    assert "no violation in about" in result.sentence()


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("model", [LateCrash, Log, "saga", "url_frontier", "raft:VotesTwice"])
def test_one_seed_gives_one_result(model):
    def walk(**options):
        data = without_measurements(explore(model, walks=150, length=40, **options))
        del data["request"], data["repeat"], data["cost"]["cluster"]
        return data

    expected = walk(seed=1, workers=1)
    assert expected == walk(seed=1, workers=3) == walk(seed=1, cluster=Cluster(2))
    assert expected != walk(seed=2, workers=1)


class CommitsOldEntry(Raft):
    """Figure 8 of the Raft paper, which takes thousands of walks to find."""

    def may_commit(self, s, index):
        return self.is_replicated(s, index)


@pytest.mark.parametrize(
    ("walks", "verdict"),
    [
        pytest.param(100, Verdict.UNDECIDED, marks=pytest.mark.slow),
        pytest.param(100_000, Verdict.VIOLATED, marks=pytest.mark.exhaustive),
    ],
)
def test_walks_with_compiled_runs_do_not_depend_on_the_threads(walks, verdict):
    """Their choices depend on what has been compiled, such as the slots of the latest messages."""
    model = CommitsOldEntry(terms=5, requests=3, crashes=2)
    first, *others = (explore(model, walks=walks, workers=workers) for workers in (1, 2, 5))
    assert first.verdict is verdict
    assert any(method.compiled_runs for method in first.profile)
    for other in others:
        assert without_measurements(other) == without_measurements(first)


def test_the_report_lists_actions_and_goals():
    result = explore(Log, walks=3, length=4)
    rows = dict(result.summary_rows())
    assert (rows["taken"], rows["reached"]) == ("append 12", "grows")
    assert rows["covered"].endswith("3 walks with seed 0")
    assert "never taken in the explored states: never" in result.notes


@pytest.mark.slow
def test_interrupted_walks_report_their_number_and_count_no_predicate():
    def interrupt(counters):
        if counters["walks"]:
            raise KeyboardInterrupt

    result = explore(Log, walks=10**15, length=3, progress=interrupt)
    assert (result.stop, result.counts) == ("interrupted", {"is_empty": None})
    assert f"on {result.walks:,} random walks" in result.sentence()


@pytest.mark.slow
def test_a_search_that_stops_at_a_limit_prints_a_command_that_works():
    model = "raft --mutant VotesTwice --nodes 4 --property election_safety"
    stopped = dscheck("explore", *model.split(), "--states", 50)
    _, command = stopped.output.split("to look deeper: dscheck ")
    assert command.strip() == f"explore {model} --walks --time 1m"
    assert dscheck(*shlex.split(command)[:-2]).exit_code == 1
    assert "to look deeper" not in dscheck("explore", "raft", "--depth", 2).output


@pytest.mark.slow
@pytest.mark.parametrize("arguments", ["--walks CommitsOnMajority", "CommitsOnMajority --walks --seed 1"])
def test_the_number_of_walks_is_optional(arguments):
    assert "walks with seed" in dscheck("explore", *arguments.split()).output


@pytest.mark.slow
def test_clean_walks_are_undecided_but_can_be_accepted(tmp_path) -> None:
    report = tmp_path / "walks.xml"
    assert dscheck("explore", "peterson", "--walks", 5, "--junit", report).exit_code == 3
    assert 'errors="0"' in report.read_text()
    result = explore("peterson", walks=5, accept_walks=True).check()
    assert (result.verdict, result.exit_code, result.to_json()["exit_code"]) == (Verdict.UNDECIDED, 0, 0)
    assert replace(result, stop="time")
    for unclean in ({"stop": "interrupted"}, {"stop": "memory"}, {"walks": 0}):
        assert replace(result, **unclean).exit_code == 3
        assert "accepted  no" in str(replace(result, **unclean))
    assert explore("peterson", walks=1, length=1, accept_walks=True).exit_code == 3
    assert explore("peterson", states=5, accept_walks=True).exit_code == 3
    assert explore("webhook_delivery:NoVersionCheck", walks=100, accept_walks=True).exit_code == 1


@pytest.mark.slow
def test_only_the_drawn_step_is_evaluated():
    class Wide(Model):
        total: int = var(0)

        def setup(self):
            self.make(Worker, 30, "w")

        @action
        def add(self, w: Worker):
            self.total = 31 * self.total + self.all(Worker).index(w) + 1

    # Each step has a new footprint. Only the last state needs all, to see whether it is stuck.
    assert explore(Wide, walks=1, length=20, direct="off").python_calls <= 20 + 30


@pytest.mark.slow
def test_a_counterexample_that_tracked_runs_do_not_repeat_is_refused():
    calls = count()

    class Changing(Counter):
        def count(self):
            self.number = 1 + next(calls)

        @always
        def is_zero(self):
            return self.number == 0

    with pytest.raises(HiddenState):
        explore(Changing, walks=1, audit="none")


@pytest.mark.slow
def test_the_way_to_an_exception_is_shortened():
    class Raises(LateCrash):
        @action
        def divide(self, w: Worker):
            require(1 / (w.step - 3) > 1)

    result = explore(Raises, walks=100)
    assert (result.verdict, len(result.trace.steps)) == (Verdict.INVALID, 3)


def test_a_node_may_have_no_step_until_it_gets_a_message():
    class Listener(Node):
        has_heard: bool = var(False)

    class Note(Message):
        pass

    class Announces(Model):
        def setup(self):
            self.make(Worker, 1, "w")
            self.make(Listener, 2, "l")

        @action
        def announce(self, w: Worker):
            w.send(choose(self.all(Listener)), Note())

        @receive
        def on_note(self, listener: Listener, _: Note):
            listener.has_heard = True

        @always
        def one_is_unaware(self):
            return not all(listener.has_heard for listener in self.all(Listener))

    assert len(explore(Announces(), walks=16, length=8).trace.steps) == 4


def test_each_initial_state_gets_a_walk():
    class Configured(Model):
        size: int = var(0)
        is_started: bool = var(False)

        def setup(self):
            self.size = choose(range(50))

        @action
        def start(self):
            self.is_started = True

    assert explore(Configured(), walks=100).states == 100


def test_the_audits_keep_few_states_if_those_are_large(monkeypatch):
    monkeypatch.setattr(walks, "_MAX_SAMPLED_SLOTS", 1_000)
    audit = walks.WalkSystem(LateCrash()).sampled_runs
    for number in range(100):
        audit.sample(0, [number] * 100, False)
    assert [state[0] for _, state in audit.list_sampled_runs({0})] == list(range(0, 100, 16))
    assert not audit.has_all_runs_of({0})
