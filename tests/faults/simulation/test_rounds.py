"""Rounds of faults, which a run draws in reaction to the nodes' messages."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest

from dscheck import DscheckError
from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.drawing.plan import draw_plan, vary_plan
from dscheck.simulation.drawing.rules import Action, FaultRule
from dscheck.simulation.drawing.styles import _restart_the_bridge, choose_style
from dscheck.simulation.execution.faults import _list_links
from dscheck.simulation.execution.network import classify_message
from dscheck.simulation.execution.run import Run, execute
from dscheck.simulation.execution.traffic import Traffic
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.settings import FAULT_KINDS, FAULTS, Settings
from dscheck.simulation.trace import Message
from faults.simulation.fake_machines import Echo, FakeHost, FakeMachine, Json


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


def run_seed(program: type[Echo], seed: int, *rules: FaultRule, **options: Any) -> Run:
    settings = Settings(**options)
    plan = draw_plan(settings, seed)
    return execute(
        FakeHost(program), find_workload("echo"), settings, replace(plan, rules=rules or plan.rules)
    )


def list_faults(run: Run) -> list[FaultStep]:
    return [step for step in run.plan.steps if isinstance(step, FaultStep)]


def test_fault_of_nodes_without_an_effect_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.simulation.settings.FAULTS", (*FAULTS, "freeze"))
    with pytest.raises(DscheckError, match="the fault freeze has no effect"):
        FakeHost(Echo).run(FaultStep(0, "freeze", MS, ("n0",)))


def test_the_kind_of_a_message_has_its_booleans_and_empty_lists() -> None:
    body = {"type": "append", "term": 0, "ok": False, "entries": [], "log": [1], "first": True}
    assert classify_message(body) == "append entries=[] first=true ok=false"
    assert classify_message({"type": ["any", "JSON"], "count": 1}) == "['any', 'JSON']"


def test_a_broadcast_is_new_if_its_sender_begins_to_send_the_most_common_type() -> None:
    traffic = Traffic(("n0", "n1", "n2"))

    def send(time: int, receivers: str, kind: str) -> bool:
        messages = (Message("n0", name, b"", time * 100 * MS, kind=kind) for name in receivers.split())
        return sum(traffic.add(message).is_new_broadcast for message in messages) == 1

    assert send(0, "n1 n2", "heartbeat")
    assert not send(1, "n1 n2", "heartbeat again=true")
    assert not send(2, "n1 n2", "campaign")
    assert not send(3, "n1 n1", "heartbeat")
    assert not send(4, "n2", "heartbeat")
    assert send(5, "n1 n2", "heartbeat")
    assert send(20, "n1 n2", "heartbeat")


@pytest.mark.slow
def test_rounds_isolate_one_new_leader_after_another_and_call_it_first() -> None:
    rule = FaultRule((Action("partition"),), 3 * SECOND, "broadcast", 10 * MS, calls=4)
    run = run_seed(Elects, 1, rule, latency=MS, rate=3)
    assert all(one.end == following.begin for one, following in pairwise(run.faults))
    calls = [(step.node, run.start_time + step.time) for step in run.plan.steps if isinstance(step, CallStep)]
    broadcasts = [(one.sender, one.sent) for one in run.messages if one.kind in ("campaign", "heartbeat")]
    for events, least in ((broadcasts, 6), (calls, 3)):
        preceded = [
            any((node,) == fault.nodes and 0 < fault.begin - time <= 11 * MS for node, time in events)
            for fault in run.faults
        ]
        assert sum(preceded) >= least
    assert len(calls) == 30


@pytest.mark.slow
def test_restarts_wait_for_events_that_the_node_has_and_keep_to_their_budget() -> None:
    rule = FaultRule((Action("kill", duration=MS, trigger_share=1),), 100 * MS, restarts=8)
    faults = list_faults(run_seed(Echo, 2, rule, nodes=1))
    assert 7 <= sum(step.trigger == "reply" for step in faults) <= len(faults) <= 14
    assert {step.trigger for step in faults} <= {"time", "reply"}


@pytest.mark.slow
def test_calls_reach_the_target_before_and_after_its_fault() -> None:
    run = run_seed(Echo, 1, FaultRule((Action("partition"),), 100 * MS, calls=2), rate=2, drawn=("rate",))
    *calls, _ = (step for step in run.plan.steps if isinstance(step, CallStep))
    nearest = [min(list_faults(run), key=lambda fault: abs(fault.time - call.time)) for call in calls]
    assert all((call.node,) == fault.nodes for call, fault in zip(calls, nearest, strict=True))
    assert {call.time > fault.time for call, fault in zip(calls, nearest, strict=True)} == {False, True}


@pytest.mark.slow
@pytest.mark.parametrize(("drawn", "keeps_rate"), [(("rate",), False), (("duration",), True)])
def test_rounds_keep_a_rate_that_the_user_gave(drawn: tuple[str, ...], keeps_rate: bool) -> None:
    run = run_seed(Echo, 1, FaultRule((Action("partition"),), 100 * MS, calls=2), rate=2, drawn=drawn)
    planned = {step.number: step.time for step in draw_plan(run.settings, 1).steps}
    advances = [planned[step.number] - step.time for step in run.plan.steps if isinstance(step, CallStep)]
    assert (max(advances) <= 1.1 * SECOND) == keeps_rate


@pytest.mark.slow
def test_a_round_gives_each_callee_a_call_at_the_same_moment() -> None:
    run = run_seed(Echo, 1, FaultRule((Action("delay"),), 100 * MS, callees=("n0", "n2")), drawn=("rate",))
    counts = Counter((step.time, step.node) for step in run.plan.steps if isinstance(step, CallStep))
    pairs = [time for time, node in counts if node == "n0" and counts[time, "n0"] == counts[time, "n2"] == 1]
    assert len(pairs) > 40


@pytest.mark.slow
@pytest.mark.parametrize(("is_at_risk", "sender"), [(False, ""), (True, ""), (True, "n1"), (True, "n2")])
def test_power_is_cut_when_data_is_at_risk_and_only_then(is_at_risk, sender, monkeypatch) -> None:
    take_turn = FakeMachine.run

    def report_risk(machine: FakeMachine, *arguments: Any, **stops: bool) -> Turn:
        turn = take_turn(machine, *arguments, **stops)
        return turn._replace(has_data_at_risk=is_at_risk and machine.name == "n1" and bool(turn.output))

    monkeypatch.setattr(FakeMachine, "run", report_risk)
    rule = FaultRule((Action("power", duration=MS),), None, "risk", sender=sender)
    run = run_seed(Echo, 1, rule, faults=("power",), duration=2 * SECOND)
    replies = [message.sent for message in run.messages if message.kind == "echo_ok"]
    assert {fault.nodes for fault in run.faults} == ({("n1",)} if is_at_risk and sender != "n2" else set())
    assert all(any(abs(fault.begin - time) < MS / 10 for time in replies) for fault in run.faults)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("fault", "stops"), [("power:all", True), ("kill", False)])
def test_only_plans_with_power_losses_stop_at_tearable_writes(fault, stops) -> None:
    host = FakeHost(Echo)
    host.run(faults=(fault,))
    assert {machine.stops_at_tearable_write for machine in host.machines} == {stops}


@pytest.mark.slow
def test_one_style_ends_with_a_restart_of_all_nodes_just_before_the_last_call() -> None:
    run = run_seed(Elects, 1, faults=("partition", "kill"), duration=2 * SECOND)
    [restart] = [step for step in list_faults(run) if step.kind == "kill"]
    last_call = max(step.time for step in run.plan.steps if isinstance(step, CallStep))
    assert restart.nodes == ("n0", "n1", "n2")
    assert abs(last_call - restart.time) < 10 * MS
    assert execute(FakeHost(Elects), find_workload("echo"), run.settings, run.plan).digest == run.digest


def test_a_single_node_gets_no_style_for_leaders() -> None:
    def list_styles(nodes: int) -> set[str]:
        settings = Settings(nodes=nodes, faults=("kill",))
        return {choose_style(settings, seed).draw_rules.__name__ for seed in range(20)}

    assert "_change_leaders" in list_styles(3)
    assert list_styles(1) == {"_mix", "_contend", "_crash_during_work"}


@pytest.mark.slow
def test_a_clock_may_return_to_the_time_of_an_earlier_call() -> None:
    run = run_seed(Echo, 0, FaultRule((Action("clock"),), 300 * MS), nodes=1)
    times = {step.time for step in run.plan.steps if isinstance(step, CallStep)}
    assert any(time + step.amount in times for step in list_faults(run) for time in times)


def test_a_fault_may_affect_one_kind_of_message() -> None:
    step = FaultStep(0, "drop", 2 * SECOND, ("n0", "n1", "n2"), amount=100, only="vote")
    run = FakeHost(Elects).run(step, CallStep(2 * SECOND, "n0", 0))
    assert {one.kind for one in run.messages if one.fate == "dropped"} == {"vote"}
    assert run.step_descriptions[0] == "drop 100% of the `vote` messages between nodes for 2.0 s"


def test_a_delay_of_all_messages_holds_them_until_its_end() -> None:
    run = FakeHost(Elects).run(
        FaultStep(0, "delay", SECOND, ("n0",), amount=100), CallStep(2 * SECOND, "n0", 0)
    )
    waits = [one.received - run.faults[0].end for one in run.messages if one.fate == "delayed"]
    assert len(waits) > 2
    assert all(0 < wait < 50 * MS for wait in waits)


def test_a_partition_may_cut_one_link() -> None:
    run = FakeHost(Elects).run(FaultStep(0, "partition:link", 3 * SECOND, ("n2", "n0")))
    cut = {(one.sender, one.receiver) for one in run.messages if one.fate == "partitioned"}
    assert cut == {("n0", "n2"), ("n2", "n0")}


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("nodes", "cut_links"), [(3, 2), (5, 8)])
def test_one_style_restarts_the_only_node_between_two_sides(nodes: int, cut_links: int) -> None:
    settings = Settings(nodes=nodes, faults=("partition", "kill"))
    seed = next(seed for seed in range(20) if choose_style(settings, seed).draw_rules is _restart_the_bridge)
    run = run_seed(Elects, seed, nodes=nodes, faults=settings.faults, duration=4 * SECOND)
    [(bridge,)] = {step.nodes for step in list_faults(run) if step.kind == "kill"}
    first = next(step for step in list_faults(run) if step.kind == "partition")
    cut = set(_list_links(first.fault, first.nodes, settings.node_names))
    assert {(one.sender, one.receiver) for one in run.messages if one.fate == "partitioned"} <= cut
    assert len(cut) == cut_links
    assert {node for link in cut for node in link} == set(settings.node_names) - {bridge}


@pytest.mark.slow
def test_a_variation_repeats_its_parent_up_to_its_start() -> None:
    settings, start = Settings(faults=FAULT_KINDS, duration=3 * SECOND), 2 * SECOND
    plan = draw_plan(settings, 0)
    parent = execute(FakeHost(Elects), find_workload("echo"), settings, plan)
    varied = vary_plan(settings, replace(plan, steps=parent.plan.steps), 12, start, "n1")
    run = execute(FakeHost(Elects), find_workload("echo"), settings, varied)
    first, second = ([(one.sent, one.line) for one in each.messages] for each in (parent, run))
    count = sum(time < start for time, _ in first)
    assert any(step.time < start for step in list_faults(parent))
    assert first[:count] == second[:count]
    assert first != second
    assert execute(FakeHost(Elects), find_workload("echo"), settings, run.plan).digest == run.digest


@pytest.mark.slow
@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("duration", [5 * MS, 2 * SECOND])
def test_a_run_has_the_chosen_fault_and_no_other(fault: str, duration: int) -> None:
    for seed in range(3 if duration > SECOND else 9):
        faults = list_faults(run_seed(Echo, seed, faults=(fault,), duration=duration))
        assert faults
        assert all(fault in (step.fault, step.kind) for step in faults)
        assert all(step.time + step.duration <= duration + 10 * MS for step in faults)


@pytest.mark.sampled(82, ci=9)
@pytest.mark.parametrize("program", [Elects, Exits])
@pytest.mark.parametrize("seed", range(40))
def test_the_stored_plan_gives_each_machine_the_same_turns(
    program: type[Echo], seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    turns, take_turn = [], FakeMachine.run

    def record_turn(machine: FakeMachine, now: int, until: int, data: bytes, **stops: bool) -> Turn:
        """The program has work for 3 ms, so an earlier `until` would change what it does."""
        end = min(until, now + 3 * MS)
        turns.append((now, end, data, stops, machine.clock_offset))
        return take_turn(machine, now, until, data, **stops)._replace(time=end, has_data_at_risk=bool(data))

    monkeypatch.setattr(FakeMachine, "run", record_turn)
    run = run_seed(program, seed, faults=FAULT_KINDS, duration=4 * SECOND)
    first_turns = turns.copy()
    turns.clear()
    again = execute(
        FakeHost(program), find_workload("echo"), run.settings, Plan.from_json(run.plan.to_json())
    )
    assert turns == first_turns
    assert (again.history, again.step_descriptions) == (run.history, run.step_descriptions)
