"""Rounds of faults, which a run draws in reaction to the nodes' messages."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

import pytest

from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import SECOND, FaultStep, Plan
from dscheck.simulation.envelopes import build_envelope
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.plan import draw_plan
from dscheck.simulation.rounds import PhaseDetector
from dscheck.simulation.run import Run, execute
from dscheck.simulation.settings import FAULT_KINDS, FAULTS, Settings
from dscheck.simulation.trace import Message
from dscheck.simulation.workloads import find_workload
from simulation.fake_machines import Echo, FakeHost, FakeMachine, Json

FAST_SEEDS = (2, 5, 8, 11)


class Elects(Echo):
    """A node that misses heartbeats campaigns, and leads after one vote. A leader soon resigns."""

    interval, silence, is_leader = 100 * MS, 0, False

    def broadcast(self, kind: str) -> None:
        for peer in self.peers:
            self.send(peer, kind)

    def tick(self) -> None:
        self.silence += 1
        self.is_leader &= self.silence < 3
        if self.is_leader:
            self.broadcast("heartbeat")
        elif self.silence > 3 + int(self.name[1:]):
            self.silence = 0
            self.broadcast("campaign")

    def on_campaign(self, message: Json) -> None:
        self.on_heartbeat(message)
        self.send(message["src"], "vote")

    def on_vote(self, message: Json) -> None:
        self.is_leader = True
        self.broadcast("heartbeat")

    def on_heartbeat(self, message: Json) -> None:
        self.silence, self.is_leader = 0, False


class Exits(Elects):
    def on_vote(self, message: Json) -> None:
        super().on_vote(message)
        self.machine.exit_status = 1


def run_seed(program: type[Echo], seed: int, **options: Any) -> Run:
    settings = Settings(**options)
    return execute(FakeHost(program), find_workload("echo"), settings, draw_plan(settings, seed))


def list_faults(run: Run) -> list[FaultStep]:
    return [step for step in run.plan.steps if isinstance(step, FaultStep)]


def test_only_the_broadcast_of_another_type_begins_a_phase() -> None:
    detector = PhaseDetector(("n0", "n1", "n2"))

    def send(time: int, receivers: str, **body: Any) -> bool:
        results = [
            detector.begins_phase(Message("n0", name, b"", time * SECOND), build_envelope("n0", name, body))
            for name in receivers.split()
        ]
        return any(results)

    assert send(0, "n1 n2", type="prepare")
    assert not send(1, "n1 n2", type="prepare")
    assert not send(2, "n1 n1 n0 lin-kv", type="forward")
    assert not send(3, "n2", type="forward")
    assert not send(4, "n1 n2", type="prepare_ok", in_reply_to=0)
    assert not detector.has_seen_change
    assert send(5, "n1 n2", type=["any", "JSON"])
    assert detector.has_seen_change


@pytest.mark.slow
def test_fast_rounds_isolate_one_new_leader_after_another() -> None:
    early = 0
    for seed in FAST_SEEDS:
        run = run_seed(Elects, seed, faults=("partition",), latency=MS, rate=3)
        assert all(one.end == following.begin for one, following in pairwise(run.faults))
        votes = [message for message in run.messages if b'"vote"' in message.line]
        for fault in run.faults:
            early += any(
                (vote.receiver,) == fault.nodes and 0 < fault.begin - vote.sent < 20 * MS for vote in votes
            )
    assert early > 10


def test_a_phase_that_is_too_early_for_a_crash_does_not_hide_the_next() -> None:
    class Alternates(Elects):
        def tick(self) -> None:
            self.broadcast("prepare")
            self.broadcast("accept")

    assert len(run_seed(Alternates, 2, faults=("kill",), rate=1).faults) > 12


@pytest.mark.slow
def test_a_long_run_leaves_time_for_slow_elections() -> None:
    runs = (run_seed(Echo, seed, faults=("partition",), duration=40 * SECOND, rate=5) for seed in (1, 4, 7))
    assert any(all(step.duration > 4 * SECOND for step in list_faults(run)[:-1]) for run in runs)


def test_without_phases_restarts_wait_for_events_that_the_node_has() -> None:
    faults = list_faults(run_seed(Echo, 2, faults=("kill",), nodes=1))
    assert sum(step.trigger == "reply" for step in faults) > 5
    assert {step.trigger for step in faults} <= {"time", "reply"}


@pytest.mark.sampled(5)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("duration", [5 * MS, 2 * SECOND])
def test_a_run_has_the_chosen_fault_and_no_other(fault: str, duration: int) -> None:
    for seed in (1, 2):
        faults = list_faults(run_seed(Echo, seed, faults=(fault,), duration=duration))
        assert faults
        assert all(fault in (step.fault, step.kind) for step in faults)
        assert all(step.time + step.duration <= duration for step in faults)


@pytest.mark.sampled(41, ci=3)
@pytest.mark.parametrize("program", [Elects, Exits])
@pytest.mark.parametrize("seed", [seed for seed in range(60) if seed % 3])
def test_the_stored_plan_gives_each_machine_the_same_turns(
    program: type[Echo], seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    turns, take_turn = [], FakeMachine.run

    def record_turn(machine: FakeMachine, *arguments: Any, **stops: bool) -> Turn:
        turns.append((arguments, stops, machine.clock_offset))
        return take_turn(machine, *arguments, **stops)

    monkeypatch.setattr(FakeMachine, "run", record_turn)
    run = run_seed(program, seed, faults=FAULT_KINDS, duration=4 * SECOND)
    first_turns = turns.copy()
    turns.clear()
    again = execute(
        FakeHost(program), find_workload("echo"), run.settings, Plan.from_json(run.plan.to_json())
    )
    assert turns == first_turns
    assert (again.history, again.step_descriptions) == (run.history, run.step_descriptions)
