"""The event loop, network, faults, recovery and findings of a run, on fake machines."""

from __future__ import annotations

import json
import pickle

import pytest

from dscheck.common.verdict import Verdict
from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan, Trigger
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.execution.run import Run, execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.settings import FAULT_KINDS, Settings
from dscheck.simulation.trace import Message
from dscheck.simulation.verdict.checking import check_run
from faults.simulation.fake_machines import Echo, FakeHost, Json

ALL = ("n0", "n1", "n2")
CALL = CallStep(10 * MS, "n0", 0)
LATE_CALL = CallStep(SECOND, "n0", 1)


class Gossip(Echo):
    """A correct broadcast node."""

    interval = 500 * MS

    def on_topology(self, message: Json) -> None:
        self.reply(message)

    def on_broadcast(self, message: Json) -> None:
        self.machine.disk.add(message["body"]["message"])
        self.reply(message)

    def on_read(self, message: Json) -> None:
        self.reply(message, messages=sorted(self.machine.disk))

    def on_gossip(self, message: Json) -> None:
        self.machine.disk.update(message["body"]["values"])

    def tick(self) -> None:
        for peer in self.peers:
            self.send(peer, "gossip", values=sorted(self.machine.disk))


class Pinger(Echo):
    """After each reply, it sends 20 messages to each peer, and one to a service and to itself."""

    def on_echo(self, message: Json) -> None:
        super().on_echo(message)
        for peer in [*self.peers * 20, self.name]:
            self.send(peer, "ping")
        self.send("lin-tso", "ts", msg_id=1)


def between(run: Run, sender: str, receiver: str) -> list[Message]:
    return [one for one in run.messages if (one.sender, one.receiver) == (sender, receiver)]


def assert_failure(run: Run, kind: str, text: str) -> None:
    assert run.failure is not None
    assert run.failure.kind == kind
    assert text in run.failure.text


@pytest.mark.slow
def test_a_correct_program_passes_and_repeats_under_all_faults() -> None:
    settings, workload = Settings(faults=FAULT_KINDS, duration=4 * SECOND), find_workload("broadcast")
    struck, digests = set(), set()
    for seed in range(30):
        host, plan = FakeHost(Gossip), draw_plan(settings, seed)
        run = pickle.loads(pickle.dumps(execute(host, workload, settings, plan)))
        assert (run.failure, run.limit, run.recovery_doubts) == (None, None, ())
        assert check_run(run, workload).verdict is not Verdict.VIOLATED
        assert execute(FakeHost(Gossip), workload, settings, plan).digest == run.digest
        digests.add(run.digest)
        struck |= {fault.kind for fault in run.faults if fault.has_struck}
        for machine in host.machines:
            assert (machine.is_closed, machine.clock_offset) == (True, 0)
            assert len(set(machine.seeds)) == len(machine.seeds)
            for program in machine.programs:
                first = [message["body"]["type"] for message in program.received[:2]]
                known = 1 if program is machine.programs[0] else 2
                assert first[:known] == ["init", "topology"][: min(known, len(first))]
                assert all(list(message) == ["id", "src", "dest", "body"] for message in program.received)
    assert (struck, len(digests)) == (set(FAULT_KINDS) - {"disk-error"}, 30)  # the program has no files


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("distribution", "is_ordered"), [(None, True), ("exponential", False), ("uniform", False)]
)
def test_links_keep_their_order_by_default(distribution: str | None, is_ordered: bool) -> None:
    run = FakeHost(Pinger).run(CALL, LATE_CALL, latency_distribution=distribution)
    times = [one.received or 0 for one in between(run, "n0", "n1")[:20]]
    assert all(times)
    assert (times == sorted(times)) == is_ordered


@pytest.mark.slow
def test_removing_a_call_leaves_later_messages_alone() -> None:
    rest = LATE_CALL, FaultStep(0, "drop", 2 * SECOND, ALL, amount=50)
    full, shrunk = FakeHost(Pinger).run(CALL, *rest), FakeHost(Pinger).run(*rest)
    assert between(full, "n0", "n1")[20:] == between(shrunk, "n0", "n1")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "fate"),
    [("partition", "partitioned"), ("drop", "dropped"), ("delay", "delayed"), ("duplicate", "duplicated")],
)
def test_network_faults_affect_only_links_between_nodes(fault: str, fate: str) -> None:
    run = FakeHost(Pinger).run(FaultStep(0, fault, SECOND, ("n0",), amount=100), CALL)
    assert [one.receiver for one in run.messages if one.fate == fate] == ["n1", "n2"] * 20
    assert run.faults[0].has_struck


@pytest.mark.sampled(3)
@pytest.mark.parametrize("fault", ["partition", "drop", "pause", "clock"])
def test_a_fault_without_an_effect_has_not_struck(fault: str) -> None:
    run = FakeHost(Echo).run(FaultStep(0, fault, SECOND, ("n1",), amount=100), CALL)
    assert [one.has_struck for one in run.faults] == [False]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "description"),
    [
        ("kill:leader", "kill n0"),
        ("partition:leader", "partition n0 from n1 and n2"),
        ("partition:follower", "partition n1 from n0 and n2"),
        ("partition:one-way", "partition n0 from n1 and n2 (incoming messages only)"),
        ("partition:ring", "partition n0 from n1"),
    ],
)
def test_the_busiest_node_counts_as_the_leader(fault: str, description: str) -> None:
    run = FakeHost(Pinger).run(CALL, FaultStep(100 * MS, fault, SECOND, ("n2", "n1", "n0")))
    assert run.step_descriptions[1] == f"{description} for 1.0 s"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("trigger", "count", "receivers"),
    [("reply", 1, ["c1"]), ("message", 1, ["c1", "n1"]), ("message", 2, ["c1", "n1", "n2"])],
)
def test_a_triggered_kill_prevents_the_next_message(
    trigger: Trigger, count: int, receivers: list[str]
) -> None:
    run = FakeHost(Pinger).run(
        FaultStep(CALL.time, "kill", SECOND, ("n0",), trigger, trigger_count=count), CALL
    )
    sent = [one for one in run.messages if one.sender == "n0" and run.start_time < one.sent < SECOND]
    assert [one.receiver for one in sent] == receivers
    assert sent[-1].sent == run.faults[0].begin


def test_a_fault_begins_even_if_its_trigger_never_comes() -> None:
    run = FakeHost(Echo).run(FaultStep(0, "kill", 0, ("n0",), "message"))
    assert run.faults[0].has_struck
    assert run.step_descriptions[0].endswith(f"it began at {run.faults[0].begin / SECOND:.3f} s")


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_overlapping_faults_last_until_both_end(fault: str) -> None:
    steps = FaultStep(0, fault, SECOND, ("n0",)), FaultStep(MS, fault, 2 * SECOND, ("n0",))
    run = FakeHost(Echo).run(*steps, CallStep(1500 * MS, "n0", 0))
    assert not [one for one in run.messages if one.sender == "n0" and run.start_time < one.sent < 2 * SECOND]
    assert run.outcomes["echo"] == {"ok": 1, "failed": int(fault == "kill"), "unknown": 0}


@pytest.mark.parametrize("server", ["lin-tso", "n1"])
def test_a_reply_to_an_earlier_incarnation_is_lost(server: str) -> None:
    class CallsDuringInit(Echo):
        def on_init(self, message: Json) -> None:
            self.send(server, "ts", msg_id=1)

        def on_ts(self, message: Json) -> None:
            self.reply(message)

        def on_ts_ok(self, message: Json) -> None:
            self.reply(self.received[0])

    kills = (FaultStep(time, "kill", MS, ("n0",)) for time in (0, 10 * MS))
    run = FakeHost(CallsDuringInit).run(*kills, latency=50 * MS)
    assert run.failure is None
    assert [one.fate for one in between(run, server, "n0")] == ["delivered", "down", "delivered"]


def test_an_old_unanswered_message_does_not_claim_a_new_reply() -> None:
    class Caller(Echo):
        def on_echo(self, message: Json) -> None:
            super().on_echo(message)
            self.send("n1", "notice" if len(self.machine.programs) == 1 else "query", msg_id=1)

        def on_query(self, message: Json) -> None:
            self.reply(message)

    later = CallStep(2 * SECOND, "n0", 1), CallStep(3 * SECOND, "n2", 2)
    run = FakeHost(Caller).run(CALL, FaultStep(SECOND, "kill", MS, ("n0",)), *later)
    assert [one.fate for one in between(run, "n1", "n0")] == ["delivered"]


def test_a_request_may_be_forwarded_under_its_client_s_name() -> None:
    class Forwarder(Echo):
        def on_echo(self, message: Json) -> None:
            if self.name == "n0":
                self.write(b"\n \r\n" + json.dumps(message | {"dest": "n1"}).encode() + b"\r\n")
            else:
                super().on_echo(message)

    assert FakeHost(Forwarder).run(CALL).outcomes["echo"]["ok"] == 1


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("line", "problem"),
    [
        (b"\x1b[1mstarting \xff", "is not one JSON object"),
        pytest.param(b"[" * 100_000, "is not one JSON object", id="deep"),
        (b'{"src":"n0","dest":"n1","body":{"x":NaN}}', "has NaN"),
        (b'{"src":"n0","dest":"n1","body":{"x":1e999}}', "infinite"),
        (b'{"src":"n0","dest":"n3","body":{}}', 'as its "dest"'),
        (b'{"src":[],"dest":"n1","body":{}}', 'as its "src"'),
        (b'{"src":"n0","dest":"n1"}', 'as its "body"'),
        (b'{"src":"n0","dest":"c0","body":{"type":"error","in_reply_to":1}}', "with init_ok"),
    ],
)
def test_a_broken_line_is_a_finding(line: bytes, problem: str) -> None:
    class Broken(Echo):
        def on_init(self, message: Json) -> None:
            self.write(line + b"\n")

    assert_failure(FakeHost(Broken).run(), "broken line", problem)


def test_a_kill_discards_an_unterminated_line() -> None:
    class Interrupted(Echo):
        def on_echo(self, message: Json) -> None:
            super().on_echo(message)
            self.write(b'{"src":')

    assert FakeHost(Interrupted).run(CALL, FaultStep(SECOND, "kill", MS, ALL)).failure is None


def test_an_exit_is_a_finding_with_its_log() -> None:
    class Crasher(Echo):
        def on_echo(self, message: Json) -> None:
            self.machine.log, self.machine.exit_status = b"out of cheese", -11

    run = FakeHost(Crasher).run(FaultStep(0, "pause", SECOND, ("n1",)), CALL)
    assert_failure(run, "exit", "n0 was ended by SIGSEGV")
    assert run.logs["n0"] == b"out of cheese"
    assert b"out of cheese" in run.history
    assert run.faults[0].end == run.simulated_time


@pytest.mark.sampled(2)
@pytest.mark.parametrize("handler", ["on_init", "on_echo"])
def test_a_silent_node_hangs(handler: str) -> None:
    assert_failure(FakeHost(type("Silent", (Echo,), {handler: None})).run(CALL), "hang", "flush")


def test_one_ignored_request_is_no_hang() -> None:
    class Forgetful(Echo):
        def on_echo(self, message: Json) -> None:
            if len(self.received) > 2:
                super().on_echo(message)

    assert FakeHost(Forgetful).run(CALL).failure is None


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("refusals", "doubts"), [(3, 0), (1000, 1)])
def test_final_reads_are_retried(refusals: int, doubts: int) -> None:
    class Busy(Gossip):
        interval = 0

        def on_read(self, message: Json) -> None:
            if self.name == "n2" and len(self.received) < 3 + refusals:
                self.send(message["src"], "error", code=11, in_reply_to=message["body"]["msg_id"])
            else:
                super().on_read(message)

    run = FakeHost(Busy).run(CALL, workload="broadcast")
    assert ["final read of n2" in doubt.reason for doubt in run.recovery_doubts] == [True] * doubts


def test_errors_after_the_last_fault_are_a_doubt() -> None:
    class Fragile(Echo):
        def on_echo(self, message: Json) -> None:
            self.send(message["src"], "error", code=11, in_reply_to=message["body"]["msg_id"])

    run = FakeHost(Fragile).run(FaultStep(0, "kill", MS, ALL), recovery_timeout=SECOND)
    assert [doubt.reason for doubt in run.recovery_doubts] == ["no operation succeeded after the last fault"]


class Storm(Pinger):
    def on_ping(self, message: Json) -> None:
        for peer in self.peers:
            self.send(peer, "ping")


@pytest.mark.slow
def test_only_a_storm_is_a_flood() -> None:
    class Chatty(Pinger):
        def on_ping(self, message: Json) -> None:
            self.send(message["src"], "ping")

    storm, chatty = (
        FakeHost(one).run(CALL, LATE_CALL, duration=MS, settle=0, latency=MS) for one in (Storm, Chatty)
    )
    assert_failure(storm, "flood", "flooded the network")
    assert (chatty.failure, chatty.limit and chatty.limit.kind) == (None, "messages")


def test_a_burst_of_logs_is_a_flood() -> None:
    class Logger(Echo):
        interval = MS

        def tick(self) -> None:
            self.machine.log = bytes(2**20)

    run = FakeHost(Logger).run(LATE_CALL, nodes=1)
    assert_failure(run, "flood", "flooded its output")
    assert len(run.logs["n0"]) == 2**20


def test_low_limits_and_the_deadline_accuse_no_node() -> None:
    runs = {
        "messages": FakeHost(Storm).run(CALL, LATE_CALL, max_messages=500),
        "output": FakeHost(Storm).run(CALL, LATE_CALL, max_output=500),
        "time": execute(FakeHost(Echo), find_workload("echo"), Settings(), Plan(0, (CALL,)), deadline=0),
    }
    for kind, run in runs.items():
        assert run.limit is not None
        assert (run.failure, run.limit.kind) == (None, kind)
        assert run.limit.doubt in run.account.doubts
