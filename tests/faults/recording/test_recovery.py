"""Every run ends with a recovery phase and final reads, and a node that fails is a finding."""

from __future__ import annotations

import json
import sqlite3
import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from threading import Barrier, Event
from types import SimpleNamespace

import pytest

from dscheck import Recorder, Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.common.limits import LimitReached
from dscheck.harness.environment import Deadline
from dscheck.recording.load import RealLoad
from dscheck.recording.processes import wait_until
from dscheck.recording.routing import Router
from dscheck.recording.run import Run
from dscheck.recording.systems.databases.sql import SqlSession
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.recording.systems.system import NoEffect, NotLeader
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.workload import Client
from dscheck.simulation.verdict import recorded_check
from dscheck.simulation.verdict.recorded_check import check_run
from faults.recording.available import SQL_WORKLOADS
from faults.recording.conftest import TIMEOUT_SECONDS
from support.command import dscheck
from support.fast_clock import speed_up_clock

NODE = """
import json, os, sys, threading, time
from socketserver import StreamRequestHandler, ThreadingTCPServer

address, role, bug, marker = sys.argv[1:]
values, elements, records, lock, served = {}, [], [], threading.Lock(), 0
is_restarted = os.path.exists(marker)
open(marker, "w").close()
if is_restarted and bug == "torn log":
    sys.exit("cannot recover: <b>torn record</b>")
if is_restarted and bug == "read-only":
    print("recovering for ever", flush=True)
if bug == "never listens":
    time.sleep(600)

def execute(function, *arguments):
    global served
    if function == "leads":
        return {"ok": {"leader": True, "peer": bug == "all lead"}.get(role, False)}
    if role == "follower" or role == "stale" and function not in ("read", "elements", "poll"):
        return {"no": "not the leader"}
    if is_restarted and bug == "read-only" and function != "read":
        return {"no": "recovering"}
    served += 1
    if bug == "panics" and served == 20:
        print("panic: index out of range", flush=True)
        os._exit(2)
    match function, arguments:
        case "read", [key]:
            return {"ok": values.get(key)}
        case "cas", [key, old, _] if values.get(key) != old:
            return {"ok": False}
        case "write" | "cas", [key, *_, new]:
            values[key] = new
            return {"ok": function == "cas" or None}
        case "add", [element]:
            return {"ok": elements.append(element)}
        case "elements", []:
            return {"ok": elements}
        case "send", [value]:
            records.append([time.monotonic_ns(), value])
            return {"ok": records[-1][0]}
        case "poll", [after]:
            return {"ok": [record for record in records if record[0] > after]}

class Handler(StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            with lock:
                reply = json.dumps(execute(*json.loads(line)))
            time.sleep(0.002)
            self.wfile.write(reply.encode() + b"\\n")

ThreadingTCPServer.allow_reuse_address = ThreadingTCPServer.daemon_threads = True
host, _, port = address.partition(":")
ThreadingTCPServer((host, int(port)), Handler).serve_forever()
"""


def build_system(*roles: str, bug: str = "") -> type[JsonLinesSystem]:
    """Return a system that keeps its data in memory, with a node for each role."""

    class Toy(JsonLinesSystem):
        name = "toy"
        sizes = range(len(roles), len(roles) + 1)
        election_seconds = 0.1
        settle_seconds = 0

        def command(self, node):
            marker = self.folder / f"started-{node}"
            return [sys.executable, "-S", "-c", NODE, self.clients[node], roles[node], bug, marker]

    return Toy


@pytest.fixture
def record(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, require_steps):
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    monkeypatch.setattr("dscheck.recording.faults._SINGLE_NODE_FAULT_SECONDS", 0)

    def run(system, workload: str = "cas", steps: int = 30, report=lambda text: None, **options) -> Path:
        require_steps(steps)
        options = {"seconds": 0, "clients": 2, "recovery_timeout": TIMEOUT_SECONDS, **options}
        settings = Run(database=system, workload=load_workload_class(workload)(2), **options)
        return settings.record(tmp_path / "run", report, raise_on_violation=False)

    return run


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("workload", ["cas", "counter", "unique-ids", "set", "log"])
def test_writes_that_the_last_fault_loses_are_found(record, workload: str) -> None:
    result = verify(record(build_system("leader"), workload, faults=("kill",)))
    assert result.verdict is Verdict.VIOLATED
    assert "1 kill fault: 1 struck, 1 recovered within" in str(result)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("workload", ["cas", "set", "log"])
def test_one_client_finds_the_leader(record, workload: str) -> None:
    system = build_system("follower", "follower", "leader")
    result = verify(record(system, workload, clients=1, faults=("pause",)))
    assert (result.verdict, result.history.account.left_out) == (Verdict.HOLDS, ())


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("workload", "verdict"), [("set", Verdict.VIOLATED), ("log", Verdict.UNDECIDED)])
def test_a_node_without_clients_is_read_at_the_end(record, workload: str, verdict: Verdict) -> None:
    result = verify(record(build_system("stale", "leader"), workload, clients=1))
    assert (result.verdict, "2 nodes: 2 read at the end" in str(result)) == (verdict, True)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("bug", ["all lead", "none leads"])
def test_a_system_without_a_single_leader_runs(record, bug: str) -> None:
    history = read(record(build_system("peer", "peer", bug=bug), "set", faults=("pause:leader",)))
    assert [event.name for event in history.events] == ["pause:leader"]
    assert not history.account.doubts


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("bug", "options", "texts"),
    [
        ("panics", {}, ("node 1 exited with status 2", "log: panic: index out of range")),
        ("torn log", {"faults": ("kill",)}, ("did not come back: it exited with status 1", "<b>torn record")),
    ],
)
def test_a_failed_node_is_a_finding(record, bug: str, options, texts, monkeypatch, tmp_path: Path) -> None:
    def wait_for_error(_, progress, clients) -> None:
        assert wait_until(lambda: bool(progress.last_error) or progress.done > 40, TIMEOUT_SECONDS)

    with monkeypatch.context() as patch:
        patch.setattr(Run, "_wait_for_first_success", wait_for_error)
        load = {"workload": load_workload_class("cas")(2), "seconds": 0, "recovery_timeout": TIMEOUT_SECONDS}
        history = Run(database=build_system("leader", bug=bug), **load, **options).record(
            tmp_path / "run", raise_on_violation=False
        )
    [failure] = json.loads(history.with_name("run.json").read_text())["node_failures"]
    assert texts[0] in failure["sentence"]
    copy = tmp_path / "copy.jsonl"
    assert dscheck("convert", history, copy).exit_code == 0
    for arguments in ([history.parent], [copy, "--allow-vacuous", "--consistency", "linearizable"]):
        completed = dscheck("verify", *arguments)
        assert completed.exit_code == 1, completed.output
        assert all(text in completed.output for text in ("violates crash-free", *texts))
    assert "a node failed" in dscheck("convert", history, tmp_path / "copy.edn").output
    assert verify(history, disk=tmp_path / "partitions").verdict is Verdict.VIOLATED
    result = verify(history)
    assert "<b>torn" not in result.to_html()
    assert result.to_json()["judgements"][-1]["promise"] == "crash-free"


@pytest.mark.slow
def test_a_system_that_does_not_recover_never_holds(record, monkeypatch: pytest.MonkeyPatch) -> None:
    def is_refused(deadline: Deadline) -> bool:
        """Give up when a write has been refused, instead of after a time."""
        progress = loads[0].progress
        if progress.attempts.is_recovering:
            return "write" in progress.attempts.failing_since_recovery()
        return progress.last_error == "recovering"

    loads, start = [], RealLoad.start
    monkeypatch.setattr(RealLoad, "start", lambda load: (loads.append(load), start(load)))
    monkeypatch.setattr(Deadline, "has_passed", property(is_refused))
    system, messages = build_system("leader", bug="read-only"), list[str]()
    history = record(system, "read-your-writes", report=messages.append, faults=("kill",))
    assert messages[-2:] == ["node 1 at the end of the run:", "  log: recovering for ever"]
    assert "no write succeeded after the last fault (last error: recovering)" in str(
        verify(history).account.doubts
    )


@pytest.mark.slow
def test_the_start_limit_says_what_was_awaited(record) -> None:
    with pytest.raises(DscheckError, match=r"after waiting 0\.1 s for node 1 to respond.*start_timeout"):
        record(build_system("leader", bug="never listens"), start_timeout=0.1)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("workload", sorted(SQL_WORKLOADS))
def test_every_workload_ends_by_observing_all_its_keys(record, workload: str) -> None:
    history = read(record(Sqlite, workload, steps=60, clients=1))
    keys = {"client 1": set(), "client 2": set()}
    for operation in map(history.operation, range(len(history))):
        used = [step[1] for step in operation.micro] if operation.micro else [operation.key]
        keys[operation.process].update(used)
    assert keys["client 1"] <= keys["client 2"]
    assert verify(history).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_users_act_does_not_inherit_a_read_of_other_data(tmp_path: Path) -> None:
    class Elsewhere(load_workload_class("cas")):
        def act(self, client):
            value = client.next()
            with client.call("write", value, key=0):
                client.session.write(7, value)
            with client.call("read", key=self.key(client, uses=10**9) * 0) as call:
                call.result = client.session.read(7)

    history = Run(database=Sqlite, workload=Elsewhere(2), seconds=0, clients=1).record(tmp_path / "run")
    assert verify(history).verdict is Verdict.HOLDS


def test_a_client_follows_redirects_and_returns_to_its_node(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(now=0.0)
    monkeypatch.setattr("dscheck.recording.routing.monotonic", lambda: clock.now)
    recorder = Recorder()

    def open_session(number: int) -> SimpleNamespace:
        return SimpleNamespace(node=number % 5, is_open=True)

    def step() -> int:
        client = router.choose_client()
        with recorder.call("read"):
            return client.session.node

    router = Router(Client(open_session(6), recorder, None, None, None), 6, open_session, 5, 20)
    visited = []
    for error in (NoEffect(), NotLeader(leader=4), NoEffect(), NotLeader(leader=9), NotLeader(), NotLeader()):
        router.handle(error)
        visited.append(step())
    clock.now += 1
    visited.append(step())
    assert visited == [1, 4, 4, 0, 1, 2, 1]
    pairs = set(zip(visited, recorder.history.process.tolist(), strict=True))
    assert len(pairs) == len({process for _, process in pairs}) == 4, "one process for each node"


def write_log(path: Path, *final_reads: list[int], hints: dict[str, object]) -> Path:
    """Write a history that sends and polls the records 1 and 2, with these final reads."""
    records = [[1, 1], [2, 2]]
    lines = [{"process": "a", "f": "send", "argument": value, "result": value} for value in (1, 2)]
    lines.append({"process": "b", "f": "poll", "result": records})
    for number, values in enumerate(final_reads):
        batches = [[[value, value] for value in values], []]
        lines += [{"process": number, "f": "poll", "result": batch, "final": True} for batch in batches]
    timed = [{**line, "call": 2 * index, "return": 2 * index + 1} for index, line in enumerate(lines)]
    path.write_text("\n".join(map(json.dumps, [{"dscheck": 1, "datatype": "log", "hints": hints}, *timed])))
    return path


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("final_reads", "is_whole", "verdict"),
    [
        ([[1, 2], [1, 2]], True, Verdict.HOLDS),
        ([[1], []], True, Verdict.VIOLATED),
        ([[1, 2], [1]], True, Verdict.UNDECIDED),
        ([[2]], False, Verdict.HOLDS),
    ],
)
def test_final_polls_must_have_every_record(final_reads, is_whole: bool, verdict, tmp_path: Path) -> None:
    path = write_log(tmp_path / "log.jsonl", *final_reads, hints={"whole_final_polls": is_whole})
    assert verify(path, consistency=["at-least-once"]).verdict is verdict


@pytest.mark.sampled(3)
@pytest.mark.parametrize("failures", [3, ["node 1"], [["node 1", 2]]])
def test_malformed_node_failures_are_refused(failures, tmp_path: Path) -> None:
    completed = dscheck("verify", write_log(tmp_path / "log.jsonl", hints={"node_failures": failures}))
    assert (completed.exit_code, "node_failures must be" in completed.output) == (4, True)


def test_a_lost_write_is_shown_with_a_read_of_its_own_key() -> None:
    writes = [{"process": 0, "f": "write", "key": key, "argument": 1} for key in (1, 0, 2)]
    reads = [{"process": 1, "f": "read", "key": key, "final": True} for key in (2, 0, 1)]
    timed = [{**one, "call": 2 * index, "return": 2 * index + 1} for index, one in enumerate(writes + reads)]
    result = verify(timed, consistency=["eventual"])
    [anomaly] = result.level_result("eventual").anomalies
    assert len({result.history.operation(row).key for row in anomaly.witness.operations}) == 1


@pytest.mark.slow
def test_final_reads_keep_their_marks_on_disk(record, tmp_path: Path) -> None:
    history = record(Sqlite, steps=300, clients=1)
    assert verify(history, disk=tmp_path / "partitions").verdict is Verdict.HOLDS


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("final_reads", "status"), [([[]], 1), ([[], [1, 2]], 3), ([[1, 2]], 0)])
def test_a_linearizable_log_must_keep_its_records(final_reads, status: int, tmp_path: Path) -> None:
    path = write_log(tmp_path / "log.jsonl", *final_reads, hints={"whole_final_polls": True})
    assert check_run(path, JsonLinesSystem, "linearizable").exit_code == status


@pytest.fixture
def diverged(tmp_path):
    """The arguments of `check_run` for a run that keeps its level, but whose replicas differ in the end."""
    with Recorder(tmp_path / "history.jsonl") as recorder:
        with recorder.transaction(process=1) as first, recorder.transaction(process=2) as second:
            first.write("x", 1)
            second.write("x", 2)
        recorder.note("partition")
        for process in (1, 2):
            transaction = recorder.transaction(process=process)
            transaction.annotate("final", True)
            with transaction:
                transaction.read("x", process)
    arguments = (recorder.path, JsonLinesSystem, "read-committed")
    assert check_run(*arguments).level_result("eventual").verdict is Verdict.VIOLATED
    return arguments


@pytest.mark.slow
def test_a_run_does_not_pass_if_the_time_ends_before_its_replicas_are_compared(diverged, monkeypatch) -> None:
    def verify_slowly(history, request, run=recorded_check.run_request):
        with speed_up_clock(10**12 if list(request.consistency) == ["eventual"] else 1):
            return run(history, request)

    monkeypatch.setattr(recorded_check, "run_request", verify_slowly)
    assert check_run(*diverged, seconds=3600).verdict is Verdict.UNDECIDED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stage", "error"),
    [
        ("_read", LimitReached("time")),
        ("_read", MemoryError()),
        ("interpret", LimitReached("memory")),
        ("interpret", KeyboardInterrupt()),
    ],
    ids=repr,
)
def test_a_run_does_not_pass_if_the_comparison_of_its_replicas_is_aborted(
    diverged, monkeypatch, stage, error
):
    stages = sys.modules["dscheck.consistency.verify"]
    run_stage = getattr(stages, stage)

    def abort(history, request, **options):
        if list(request.consistency) == ["eventual"]:
            raise error
        return run_stage(history, request, **options)

    monkeypatch.setattr(stages, stage, abort)
    result = check_run(*diverged)
    assert result.verdict is Verdict.UNDECIDED
    assert result.sentence().startswith("history.jsonl is undecided")


@pytest.mark.slow
def test_a_run_does_not_pass_if_ctrl_c_comes_before_its_replicas_are_compared(diverged, monkeypatch):
    def interrupt_last_level(history, request, run=recorded_check.run_request):
        result = run(history, request)
        *others, last = result.level_results
        return replace(result, level_results=(*others, replace(last, interrupted=True)))

    monkeypatch.setattr(recorded_check, "run_request", interrupt_last_level)
    assert check_run(*diverged).verdict is Verdict.UNDECIDED


def test_a_drained_queue_that_lost_jobs_needs_no_search() -> None:
    jobs = [{"f": "enqueue", "argument": job, "type": "info" if job % 2 else "ok"} for job in range(200)]
    takes = [{"f": "dequeue", "type": "info"}] * 40 + [{"f": "dequeue", "final": True}]
    timed = [
        {**one, "process": index, "call": 2 * index, "return": 2 * index + 1}
        for index, one in enumerate(jobs + takes)
    ]
    result = verify(timed, model="unordered-queue")
    assert result.verdict is Verdict.VIOLATED
    assert result.level_result("linearizable").implied_by == "exactly-once"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("items", "status"), [([], 1), ([1], 1), ([1, 2], 0)])
def test_a_serializable_database_must_keep_its_writes(items, status: int, tmp_path: Path) -> None:
    with Recorder(tmp_path / "history.jsonl") as recorder:
        for item in (1, 2):
            with recorder.transaction(process=item) as transaction:
                transaction.append("x", item)
        recorder.note("power")
        transaction = recorder.transaction(process=3)
        transaction.annotate("final", True)
        with transaction:
            transaction.read("x", items)
    assert check_run(recorder.path, JsonLinesSystem, "serializable").exit_code == status


@pytest.mark.slow
@pytest.mark.parametrize(("error", "verdict"), [(TimeoutError, Verdict.UNDECIDED), (NoEffect, Verdict.HOLDS)])
def test_a_node_may_refuse_requests_but_must_answer_them(record, error, verdict, monkeypatch) -> None:
    class Broken(SqlSession):
        errors = (TimeoutError,)

        def run(self, statement, *values):
            attempts.append(statement)
            raise error

    class TwoNodes(Sqlite):
        sizes, settle_seconds = range(2, 3), 0

        def session(self, client=0):
            return Broken(self) if client % 2 == 0 and client else SqlSession(self)

    attempts = []
    monkeypatch.setattr(Deadline, "has_passed", property(lambda _: len(attempts) > 3))
    monkeypatch.setattr(RealLoad, "has_untried_function", lambda _: False)
    monkeypatch.setattr("dscheck.recording.run._RETRY_INTERVAL", 0)
    result = verify(record(TwoNodes, "read-your-writes", steps=5, clients=1))
    assert result.verdict is verdict
    assert "the final read of node 1 (it did not complete" in str(result)


def test_answers_to_reads_do_not_make_up_for_writes_that_time_out(record, monkeypatch) -> None:
    class Stuck(SqlSession):
        errors = (sqlite3.Error, TimeoutError)

        def write(self, key, value):
            if loads[0].progress.attempts.is_recovering:
                timeouts.append(key)
                raise TimeoutError
            super().write(key, value)

    class OneNode(Sqlite):
        settle_seconds = 0

        def session(self, client=0):
            return Stuck(self)

    loads, timeouts, start = [], [], RealLoad.start
    monkeypatch.setattr(RealLoad, "start", lambda load: (loads.append(load), start(load)))
    monkeypatch.setattr(RealLoad, "has_untried_function", lambda _: True)
    monkeypatch.setattr(Deadline, "has_passed", property(lambda _: len(timeouts) > 4))
    monkeypatch.setattr("dscheck.recording.load._RECONNECT_SECONDS", 0)
    result = verify(record(OneNode, "read-your-writes", steps=10, clients=1))
    assert result.verdict is Verdict.UNDECIDED
    assert "node 1 answered no write request during recovery" in str(result)


@pytest.mark.slow
def test_calls_that_time_out_while_the_clients_stop_leave_no_doubt(tmp_path: Path, monkeypatch) -> None:
    class Interrupted(load_workload_class("read-your-writes")):
        def act(self, client):
            if not has_recovered.is_set():
                return super().act(client)
            with suppress(TimeoutError), client.call("write", client.next(), key=-1):
                are_calling.wait(TIMEOUT_SECONDS)
                loads[0].clients._stop_event.wait(TIMEOUT_SECONDS)
                raise TimeoutError
            return None

    def stop_during_calls(load: RealLoad) -> bool:
        if not has_recovered.is_set():
            loads.append(load)
            has_recovered.set()
            are_calling.wait(TIMEOUT_SECONDS)
        return stop(load)

    loads, has_recovered, are_calling, stop = [], Event(), Barrier(4), RealLoad.stop
    monkeypatch.setattr(RealLoad, "stop", stop_during_calls)
    run = Run(database=Sqlite, workload=Interrupted(2), seconds=0, clients=3)
    account = read(run.record(tmp_path / "run")).account
    assert (account.doubts, account.left_out) == ((), ())


@pytest.mark.slow
def test_a_failed_start_keeps_its_log(tmp_path: Path) -> None:
    class Broken(build_system("leader")):
        def command(self, node):
            return ["sh", "-c", "echo the first cause; echo fatal: giving up; exit 1"]

    messages = list[str]()
    with pytest.raises(DscheckError, match="giving up"):
        Run(database=Broken, workload=load_workload_class("cas")(2)).record(tmp_path / "run", messages.append)
    [log] = (tmp_path / "run").iterdir()
    assert log.read_text().startswith("the first cause")
    assert messages == [f"the servers' logs are in {tmp_path / 'run'}"]
