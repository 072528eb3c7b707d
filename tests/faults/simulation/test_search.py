"""What the seeds of a simulation run: their shapes, their styles, and variations of earlier runs."""

from __future__ import annotations

import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import simulate
from dscheck.common.cluster import Cluster
from dscheck.common.limits import LimitReached
from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import SECOND, CallStep, FaultStep, get_fault_kind
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.drawing.shapes import draw_shape
from dscheck.simulation.drawing.styles import draw_rules
from dscheck.simulation.machines.program import Program
from dscheck.simulation.saved_run import read_run
from dscheck.simulation.search import trial
from dscheck.simulation.search.features import Occurrence, find_features
from dscheck.simulation.search.request import SimulationRequest
from dscheck.simulation.search.seeds import Summaries, search_seeds
from dscheck.simulation.search.series import Parent, Seeds, find_cheap_start
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.settings import FAULT_KINDS, Settings
from faults.simulation.fake_machines import Echo, FakeHost, Json
from faults.simulation.test_rounds import Elects
from support.command import dscheck

SMALL = Settings(faults=("kill",), duration=SECOND)


class RepeatsAnId(Echo):
    """Its first block of ids overlaps the second."""

    count = 0

    def on_generate(self, message: Json) -> None:
        self.count += 1
        self.reply(message, id=self.count - (self.count > 250))


class Chatty(Echo):
    """It floods nothing, but exceeds the limit on messages of a run with many calls."""

    def on_echo(self, message: Json) -> None:
        super().on_echo(message)
        for _ in range(50 if len(self.received) > 200 else 0):
            self.send("c0", "chat")


class AsksOnce(Echo):
    """Its first process sends n1 a request."""

    def on_echo(self, message: Json) -> None:
        self.send("n1", "ask", msg_id=1)

    def on_ask(self, message: Json) -> None:
        self.reply(message)


@pytest.fixture(autouse=True)
def fake_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(trial, "SupervisedHost", lambda program: FakeHost(globals()[program.command[-1]]))


def draw_shapes(**options: Any) -> list[Settings]:
    settings = SimulationRequest(**options).build_settings()
    return [draw_shape(settings, seed) for seed in range(100)]


def test_the_number_of_calls_spans_orders_of_magnitude_but_is_mostly_small() -> None:
    shapes = draw_shapes()
    calls = sorted(shape.calls for shape in shapes)
    assert (calls[0] < 40, calls[50] < 150, calls[-1] > 2_500) == (True, True, True)
    assert {shape.keys for shape in shapes} == {1, 2, 3, 5}
    assert max(shape.key_lifetime for shape in shapes) == 16


@pytest.mark.sampled(3)
@pytest.mark.parametrize("options", [{}, {"rate": 10}, {"seconds": 10}])
def test_a_larger_run_gives_a_slow_node_as_much_time_for_each_call(options: dict[str, Any]) -> None:
    """The usual run has 20 s for 100 calls, so a correct node may need 0.2 s for each."""
    for shape in draw_shapes(**options):
        assert shape.duration + shape.settle + shape.backlog >= (shape.calls - 1) * SECOND // 5


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("options", "fixed"),
    [
        ({"seconds": 10}, {"duration"}),
        ({"rate": 10}, {"rate"}),
        ({"seconds": 3, "rate": 7}, {"duration", "rate", "backlog"}),
        ({"settle": 10}, {"duration", "rate", "backlog"}),
        ({"max_messages": 1000}, {"duration", "rate", "backlog"}),
        ({"consistency": ["available:total"]}, {"duration", "rate", "backlog", "keys"}),
    ],
)
def test_options_stay_as_given(options: dict[str, Any], fixed: set[str]) -> None:
    shapes = draw_shapes(**options)
    names = ("duration", "rate", "backlog", "keys")
    assert {name for name in names if len({getattr(shape, name) for shape in shapes}) == 1} == fixed


@pytest.mark.parametrize(
    "faults", [FAULT_KINDS, ("clock",), ("kill:all", "drop"), ("partition:link", "delay")]
)
def test_the_first_seed_and_each_cycle_of_styles_have_all_chosen_faults(
    faults: tuple[str, ...],
) -> None:
    settings = Settings(faults=faults)
    used = [{one.fault for rule in draw_rules(settings, seed) for one in rule.actions} for seed in range(40)]
    mixes = [{name if name in faults else get_fault_kind(name) for name in names} for names in used]
    assert set.union(*mixes) == set(faults)
    assert mixes[0] == set(faults)
    assert all(set(faults) in mixes[first : first + 21] for first in range(19))


@pytest.mark.exhaustive
def test_a_bug_behind_a_threshold_is_found_and_its_folder_replays() -> None:
    command = [sys.executable, "RepeatsAnId"]
    result = simulate("unique-ids", command, nodes=1, seed=6, runs=2, workers=1, shrink=3, into="saved")
    assert result.sentence().startswith("run 7 has a duplicate id")
    assert read_run(Path("saved")).setup.settings.calls > 250
    assert "it repeated exactly" in dscheck("replay", "saved").output


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("allow_vacuous", [False, True])
def test_a_drawn_size_that_reaches_a_limit_is_left_out(
    allow_vacuous: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Settings, "message_limit", 1_000)
    options = {"nodes": 1, "workers": 1, "allow_vacuous": allow_vacuous}
    result = simulate("echo", [sys.executable, "Chatty"], seed=6, runs=2, **options).check()
    assert result.runs == 1
    assert "1 run with more calls than usual" in str(result)
    assert not simulate("echo", [sys.executable, "Chatty"], seed=7, runs=1, **options)


@pytest.mark.slow
def test_features_include_what_a_node_did_around_a_crash() -> None:
    crash = FaultStep(0, "kill", 10 * MS, ("n1",), "message")
    run = FakeHost(Elects).run(crash, CallStep(2 * SECOND, "n0", 0), latency=MS)
    features = find_features(run)
    assert features["got campaign", "sent vote", "crash"] == Occurrence(
        run.faults[0].begin - run.start_time, "n1"
    )
    assert ("crash", "got heartbeat") in features
    assert not any("crash" in one for one in find_features(FakeHost(Elects).run(CallStep(SECOND, "n0", 0))))


def end_run(seeds: Seeds, seed: int) -> None:
    """Only run 3 has a feature that the others lack."""
    features = {("common",): Occurrence(0, "n0")} | (
        {("rare",): Occurrence(100 * MS, "n2")} if seed == 3 else {}
    )
    seeds.add(seed, Parent(SMALL, draw_plan(SMALL, seed), features))


def take_all(seeds: Seeds) -> dict[int, Any]:
    plans = {}
    for _, plan in iter(seeds.take, None):
        plans[plan.seed] = plan
        end_run(seeds, plan.seed)
    return plans


@pytest.mark.slow
def test_variations_prefer_the_run_with_a_rare_feature() -> None:
    plans = take_all(Seeds(SMALL, range(50), varies=True))
    origins = Counter((plan.origin, plan.start, plan.target) for plan in plans.values() if plan.start)
    assert origins.most_common(1)[0][0] == (3, 100 * MS + 1, "n2")
    assert origins.total() == 12
    assert not any(plan.start for plan in take_all(Seeds(SMALL, range(50), varies=False)).values())


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("seed", "runs"), [(11, 1), (12, 11), (24, 21), (52, 1)])
def test_a_seed_is_the_same_run_wherever_the_search_begins(seed: int, runs: int) -> None:
    alone = take_all(Seeds(SMALL, range(seed, seed + 1), varies=True))
    assert len(alone) == runs
    assert alone[seed] == take_all(Seeds(SMALL, range(seed + 1), varies=True))[seed]


def test_other_seeds_run_while_a_variation_waits_for_its_parents() -> None:
    seeds = Seeds(SMALL, range(14), varies=True)
    taken = [draft.plan.seed for draft in iter(seeds.take, None)]
    assert (taken, seeds.is_waiting) == ([*range(12), 13], True)
    for seed in range(10):
        assert seeds.take() is None
        end_run(seeds, seed)
    assert (seeds.take().plan.seed, seeds.is_waiting) == (12, False)


def test_a_search_by_time_spends_little_on_earlier_seeds() -> None:
    assert list(map(find_cheap_start, (0, 19, 20, 1_049, 1_050))) == [0, 19, 50, 1_050, 1_050]


def test_the_time_limit_keeps_a_failure_that_follows_an_unfinished_run() -> None:
    def finish(_: Seeds) -> Summaries:
        yield from (Summary(seed=1, status="failed"), Summary(seed=0, status="unfinished"))

    tally = Tally()
    with pytest.raises(LimitReached):
        search_seeds(Seeds(SMALL, range(9), varies=False), finish, tally, lambda: None)
    assert tally.has_failure


@pytest.mark.exhaustive
def test_variations_do_not_depend_on_the_workers() -> None:
    common = {"faults": ["kill", "partition"], "seconds": 1, "rate": 5, "seed": 5, "runs": 20}
    results = [
        simulate("echo", [sys.executable, "Elects"], **common, **options)
        for options in ({"workers": 1}, {"workers": 3}, {"cluster": Cluster(2)})
    ]
    assert [one.account.exercised[0].count for one in results] == [20] * 3
    assert results[0].statistics == results[1].statistics == results[2].statistics


@pytest.mark.slow
@pytest.mark.parametrize(("late_replies", "fate"), [(False, "down"), (True, "delivered")])
def test_late_replies_reach_a_restarted_node_on_request(late_replies: bool, fate: str) -> None:
    steps = CallStep(0, "n0", 0), FaultStep(10 * MS, "kill", MS, ("n0",))
    run = FakeHost(AsksOnce).run(*steps, latency=20 * MS, late_replies=late_replies)
    assert [(one.kind, one.fate) for one in run.messages if one.is_late_reply] == [("ask_ok", fate)]


def test_a_kill_frees_the_clients_that_wait_for_the_node() -> None:
    steps = CallStep(0, "n0", 0), FaultStep(10 * MS, "kill", MS, ("n0",)), CallStep(500 * MS, "n0", 1)
    run = FakeHost(AsksOnce).run(*steps, concurrency=1)
    assert "skipped" not in run.step_descriptions[2]
    assert set(run.outcomes["echo"]) >= {"unknown"}


def test_an_interpreter_gets_fewer_restarts(tmp_path: Path) -> None:
    (tmp_path / "script").write_bytes(b"#!/bin/sh\n")
    (tmp_path / "node").write_bytes(b"\x7fELF")
    commands = [("script",), ("node", "main.js"), (sys.executable, "-m", "node"), ("node", "-v")]
    assert [Program(command, {}).is_interpreted for command in commands] == [True, True, True, False]
    fast, slow = (draw_rules(replace(SMALL, starts_slowly=value), 1)[0] for value in (False, True))
    assert 0 < slow.restarts < fast.restarts
