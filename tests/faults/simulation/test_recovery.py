"""The recovery phase neither hides a bug nor invents one."""

from __future__ import annotations

import pytest

from dscheck.common.verdict import Verdict
from dscheck.harness.plan import SECOND, CallStep, FaultStep
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.verdict.checking import check_run
from faults.simulation.fake_machines import Echo, FakeHost, Json
from faults.simulation.test_run import CALL, Gossip

BROADCAST = find_workload("broadcast")
PARTITION = FaultStep(0, "partition", SECOND, ("n0",))


class Slow(Gossip):
    interval = 15 * SECOND


@pytest.mark.slow
@pytest.mark.parametrize("level", ["convergent", "lossless"])
def test_a_run_that_ends_before_its_final_reads_has_lost_nothing(level: str) -> None:
    calls = [CALL, *(CallStep(number * SECOND, "n1", number) for number in range(1, 9))]
    for seed in range(4):
        run = FakeHost(Slow).run(*calls, workload="broadcast", seed=seed, max_messages=38)
        assert check_run(run, BROADCAST, [level]).verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_some_runs_read_before_a_further_write_repairs_a_loss() -> None:
    class Lazy(Gossip):
        interval = 0

        def on_broadcast(self, message: Json) -> None:
            super().on_broadcast(message)
            for node in [self.name, *self.peers]:
                self.send(node, "pull")

        def on_pull(self, message: Json) -> None:
            self.tick()

    runs = [FakeHost(Lazy).run(PARTITION, CALL, workload="broadcast", seed=seed) for seed in range(6)]
    assert {check_run(run, BROADCAST).verdict for run in runs} == {Verdict.HOLDS, Verdict.VIOLATED}
    assert all(run.outcomes["add"]["ok"] > 1 for run in runs)


@pytest.mark.slow
def test_the_account_names_the_option_for_slow_replicas() -> None:
    short, long = (FakeHost(Slow).run(CALL, workload="broadcast", settle=time * SECOND) for time in (10, 20))
    assert [check_run(run, BROADCAST).verdict for run in (short, long)] == [Verdict.VIOLATED, Verdict.HOLDS]
    (assumption,) = short.account.assumptions
    assert "10 s" in assumption
    assert "settle" in assumption


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_single_node_has_no_replicas(nodes: int) -> None:
    (assumption,) = FakeHost(Slow).run(CALL, workload="broadcast", nodes=nodes).account.assumptions
    assert ("replicas" in assumption) == (nodes > 1)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("workload", ["echo", "broadcast"])
@pytest.mark.parametrize(("ignored", "doubts"), [(3, 0), (1000, 1)])
def test_heartbeats_do_not_make_up_for_replies(workload: str, ignored: int, doubts: int) -> None:
    class Stuck(Gossip):
        count = 0

        def handle(self, message: Json) -> None:
            if (self.name, message["body"]["type"]) == ("n0", workload) and self.count < ignored:
                self.count += 1
            else:
                super().handle(message)

    run = FakeHost(Stuck).run(CALL, workload=workload)
    assert run.failure is None
    assert [f"n0 answered no {workload}" in doubt.reason for doubt in run.recovery_doubts] == [True] * doubts


@pytest.mark.slow
@pytest.mark.parametrize(("service", "is_named"), [("seq-kv", True), ("lin-kv", False)])
def test_the_account_names_a_stale_service_behind_a_final_read(service: str, is_named: bool) -> None:
    class Storing(Slow):
        def on_broadcast(self, message: Json) -> None:
            super().on_broadcast(message)
            for value in range(20):
                self.send(service, "write", key=0, value=value)

        def on_read(self, message: Json) -> None:
            self.request = message
            self.send(service, "read", key=0)

        def on_read_ok(self, message: Json) -> None:
            super().on_read(self.request)

    run = FakeHost(Storing).run(CALL, workload="broadcast")
    assert any("stale" in text for text in run.account.assumptions) == is_named


@pytest.mark.slow
@pytest.mark.parametrize("offset", [-20 * SECOND, 20 * SECOND])
def test_a_clock_that_was_off_extends_the_time_to_converge(offset: int) -> None:
    run = FakeHost(Slow).run(
        FaultStep(0, "clock", SECOND, ("n0",), amount=offset), CALL, workload="broadcast"
    )
    assert check_run(run, BROADCAST).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("outage", "verdict"), [(25, Verdict.HOLDS), (1000, Verdict.UNDECIDED)])
def test_nodes_get_the_time_to_recover_only_once(outage: int, verdict: Verdict) -> None:
    class Unavailable(Gossip):
        interval, seconds = SECOND, 0

        def tick(self) -> None:
            self.seconds += 1

        def on_txn(self, message: Json) -> None:
            if self.seconds < outage:
                self.send(message["src"], "error", code=11, in_reply_to=message["body"]["msg_id"])
                return
            results = []
            for function, key, value in message["body"]["txn"]:
                if function == "w":
                    registers[key] = value
                results.append([function, key, registers.get(key)])
            self.reply(message, txn=results)

    registers: dict[int, int] = {}
    run = FakeHost(Unavailable).run(PARTITION, CALL, workload="txn-rw-register")
    assert bool(run.recovery_doubts) == (verdict is Verdict.UNDECIDED)
    assert check_run(run, find_workload("txn-rw-register")).verdict is verdict
    assert run.simulated_time < 40 * SECOND


@pytest.mark.slow
def test_final_reads_are_counted_but_test_nothing_alone() -> None:
    run = FakeHost(Gossip).run(workload="broadcast")
    assert run.outcomes == {"read": {"ok": 3, "failed": 0, "unknown": 0}}
    assert check_run(run, BROADCAST).is_vacuous


def test_a_node_that_is_stuck_in_its_last_request_hangs() -> None:
    class Stuck(Echo):
        count = 0

        def on_echo(self, message: Json) -> None:
            self.count += 1
            if self.count < 3:
                super().on_echo(message)

    calls = [CallStep(0, "n0", number) for number in range(3)]
    run = FakeHost(Stuck).run(*calls, nodes=1, recovery_timeout=3 * SECOND)
    assert run.failure.kind == "hang"


def test_an_answer_to_a_concurrent_request_does_not_show_that_a_node_works() -> None:
    class Stuck(Gossip):
        count = 0

        def on_echo(self, message: Json) -> None:
            self.count += 1
            if self.count == 2:
                super().on_echo(message)

    run = FakeHost(Stuck).run(CALL, CallStep(CALL.time, "n0", 1), recovery_timeout=3 * SECOND)
    assert "n0 answered no echo request during recovery" in run.recovery_doubts[-1].reason


def test_a_step_may_wait_until_the_system_has_recovered_from_the_last() -> None:
    """The steps of a real run, on simulated nodes."""
    faults = [FaultStep(0, "kill", SECOND, (node,), "healthy") for node in ("n0", "n1")]
    calls = [CallStep(time * SECOND, "n2", time) for time in (3, 6)]
    first, second = FakeHost(Echo).run(*faults, *calls).faults
    assert 3 * SECOND < second.begin - first.begin < 4 * SECOND
    unrecovered = FakeHost(Echo).run(*faults)
    assert len(unrecovered.faults) == 1
    assert "no operation succeeded after the fault kill" in unrecovered.recovery_doubts[0].reason


@pytest.mark.slow
@pytest.mark.parametrize(
    ("is_silent", "reason"), [(False, "no echo succeeded at the end"), (True, "let 6 echo requests")]
)
def test_a_node_that_breaks_without_a_fault_is_undecided(is_silent: bool, reason: str) -> None:
    class Broken(Echo):
        count = 0

        def on_echo(self, message: Json) -> None:
            self.count += 1
            if self.count == 1 or (is_silent and self.count > 7):
                super().on_echo(message)
            elif not is_silent:
                self.send(message["src"], "error", code=13, in_reply_to=message["body"]["msg_id"])

    calls = [CallStep(number * SECOND, "n0", number) for number in range(8)]
    [doubt] = FakeHost(Broken).run(*calls, nodes=1, recovery_timeout=SECOND).account.doubts
    assert reason in doubt.reason
