"""A run holds only if every function and the final read succeeded, and every fault took effect."""

from __future__ import annotations

import json
import sqlite3
import sys
import threading
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from random import Random
from time import sleep

import pytest

from dscheck import Recorder, Verdict, read, verify
from dscheck.harness.nemesis import Nemesis
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems.databases.sql import SqlSession
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads import load_workload_class
from faults.recording.available import SQL_WORKLOADS
from faults.recording.conftest import TIMEOUT_SECONDS
from support.command import dscheck

WORKLOADS = [*SQL_WORKLOADS, "lease"]
FUNCTIONS = {
    **dict.fromkeys(("append", "registers", "long-fork"), ("SELECT", "UPDATE", "read-only")),
    **dict.fromkeys(("lost-update", "write-skew"), ("SELECT", "UPDATE")),
    **dict.fromkeys(("queue", "outbox"), ("enqueue", "dequeue")),
    "phantom": ("SELECT", "INSERT"),
    "bank": ("read", "transfer"),
    "counter": ("read", "inc"),
    "set": ("read", "add"),
    "sorted-set": ("zincrby", "zrange", "zrem"),
    "cas": ("read", "write", "cas"),
    "read-write": ("read", "write"),
    "read-your-writes": ("read", "write"),
    "lock": ("acquire", "release"),
    "lease": ("acquire", "give_back"),
    "unique-ids": ("generate",),
    "rate-limiter": ("allow",),
    "payments": ("read", "pay"),
    "log": ("send", "poll"),
}
"""For each workload, its functions, or the statements and kinds of its transactions."""
current = threading.local()


class Faulty(Sqlite):
    """Fails every call for which `fails` is true."""

    offers = (*Sqlite.offers, "leases")
    outcome = "failed"
    settle_seconds = 0

    def fails(self, function: str) -> bool:
        return False

    def session(self, client=0):
        return FaultySession(self) if client else SqlSession(self)


class FaultySession(SqlSession):
    errors = (sqlite3.Error, TimeoutError)

    def check(self, function: str) -> None:
        if self.database.fails(function):
            raise (NoEffect if self.database.outcome == "failed" else TimeoutError)("out of order")

    def run(self, statement, *values):
        self.check(statement.split()[0])
        return super().run(statement, *values)

    @contextmanager
    def transaction(self):
        with super().transaction():
            yield
            if self.database.outcome != "applied":
                self.check(getattr(current, "function", ""))
        self.check(getattr(current, "function", ""))

    def reading(self):
        self.check("read-only")
        return self.transaction()

    def lend(self, key, name, seconds):
        return self.cas(key, None, name)

    def give_back(self, key, name):
        self.check("give_back")
        self.write(key, None)


@pytest.fixture
def record(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Return a function that records a fixed number of actions on a `Faulty` system."""
    call, is_done = Recorder.call, threading.Event()

    def tracking_call(recorder, function, *arguments, **options):
        current.function = function
        return call(recorder, function, *arguments, **options)

    monkeypatch.setattr(Recorder, "call", tracking_call)
    monkeypatch.setattr(Run, "_wait_for_first_success", lambda *_: is_done.wait(TIMEOUT_SECONDS))
    monkeypatch.setattr("dscheck.recording.workloads.workload._FILL_BATCH_ROWS", 100)
    monkeypatch.setattr("dscheck.recording.workloads.locks._MAX_HOLD_SECONDS", 0)
    for name in ("run._RECOVERY_TIMEOUT_SECONDS", "run._RETRY_INTERVAL", "load._RECONNECT_SECONDS"):
        monkeypatch.setattr(f"dscheck.recording.{name}", 0)
    monkeypatch.setattr("dscheck.harness.recovery._OPTIONAL_WAIT", 0)

    def run(workload: str, fails, outcome: str = "failed", actions: int = 60, **options) -> Path:
        remaining = iter(range(actions))

        class Counted(load_workload_class(workload)):
            def act(self, client):
                if next(remaining, None) is not None:
                    return super().act(client)
                is_done.set()
                return sleep(0.001)

        system = type("System", (Faulty,), {"fails": staticmethod(fails), "outcome": outcome})
        options = {"clients": 1, "seed": Random(f"{workload} {outcome}").randrange(1000), **options}
        return Run(database=system, workload=Counted(2), seconds=0, **options).record(tmp_path / "run")

    return run


@pytest.mark.slow
@pytest.mark.sampled(ci=30)
@pytest.mark.parametrize("outcome", ["failed", "unknown", "applied"])
@pytest.mark.parametrize(
    ("workload", "function"), [(workload, name) for workload in WORKLOADS for name in FUNCTIONS[workload]]
)
def test_a_function_that_always_fails_never_holds(record, workload: str, function: str, outcome: str) -> None:
    assert verify(record(workload, function.__eq__, outcome)).verdict is not Verdict.HOLDS


@pytest.mark.sampled(3)
@pytest.mark.parametrize("workload", WORKLOADS)
def test_a_healthy_short_run_holds(record, workload: str) -> None:
    actions = Random(workload).randint(20, 60)
    assert verify(record(workload, lambda _: False, actions=actions)).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_clients_continue_until_each_function_has_succeeded(tmp_path: Path, monkeypatch) -> None:
    class Late(load_workload_class("read-your-writes")):
        def act(self, client):
            with suppress(NoEffect), client.call("write", 0, key=-1):
                if not client.progress.attempts.is_recovering:
                    raise NoEffect("a conflict")
                client.memory["has written"] = True
            with client.call("read", key=-1) as call:
                call.result = 0 if client.memory.get("has written") else None

    monkeypatch.setattr("dscheck.harness.recovery._OPTIONAL_WAIT", TIMEOUT_SECONDS * 10**9)
    history = Run(database=Sqlite, workload=Late(2), seconds=0, clients=1).record(tmp_path / "run")
    assert verify(history).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("workload", "function"), [("set", "read"), ("queue", "dequeue"), ("log", "poll")])
def test_a_failed_final_read_is_undecided(record, workload: str, function: str) -> None:
    history = record(
        workload, lambda name: name == function and threading.current_thread().name == "client 2"
    )
    for path in (history, history.parent):
        completed = dscheck("verify", path)
        assert (
            completed.exit_code,
            "final read" in completed.output,
            "out of order" in completed.output,
        ) == (3, True, True)
    assert dscheck("verify", history, "--allow-vacuous").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("reserved", [4_000, 0])
def test_the_account_is_kept_with_the_history(record, reserved: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.accounting._RESERVED_BYTES", reserved)
    path = record("cas", "cas".__eq__, "unknown", allow_vacuous=True)
    history, metadata = read(path), json.loads(path.with_name("run.json").read_text())
    assert json.loads(json.dumps(history.account.to_json())) == metadata["account"]
    calls = int(history.calls("cas").sum())
    assert str(history.account.exercised[0]) == f"{calls} cas calls: 0 ok, {calls} unknown"
    assert sum(exercise.count for exercise in history.account.exercised) == len(history)
    assert (metadata["last_error"], verify(history).verdict) == ("out of order", Verdict.HOLDS)


@pytest.mark.slow
def test_the_account_counts_final_reads(record) -> None:
    history = read(record("set", lambda _: False))
    assert history.final.any()
    assert sum(exercise.count for exercise in history.account.exercised) == len(history)


def test_an_unfinished_run_is_undecided(record, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.run.store_account", lambda *_: None)  # as after kill -9
    assert "was killed" in verify(record("set", lambda _: False)).account.obstacle


WORKLOAD = """
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads import objects

class Mine(objects.CompareAndSet):
    def act(self, client):
        with client.call("read"):
            pass
        if client.progress.done:
            with client.call("cas", (1, 2)):
                raise NoEffect("no route to postgresql://me:zebra@db/")
"""


@pytest.mark.slow
def test_record_command_reports_what_was_not_tested(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def wait_for_failure(_, progress, clients) -> None:
        assert wait_until(lambda: bool(progress.last_error), TIMEOUT_SECONDS, pause=0.001)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Run, "_wait_for_first_success", wait_for_failure)
    monkeypatch.setattr("dscheck.harness.recovery._OPTIONAL_WAIT", 0)
    Path("mine.py").write_text(WORKLOAD)
    for status, *options in ((3, "--no-verify"), (3,), (0, "--accept", "never-succeeded:cas")):
        completed = dscheck(
            "record", "sqlite", "--workload", "mine.py", "--clients", 1, "--for", "0.001s", *options
        )
        assert completed.exit_code == status, completed.output
        assert all(text in completed.output for text in ("no cas succeeded", "0 ok", "last error: no route"))
        assert "zebra" not in completed.output
    assert "no cas succeeded" in Path("sqlite-Mine-2/page.html").read_text()
    assert not [path for path in Path().glob("sqlite-*/*") if "zebra" in path.read_text()]


NODE = """
import json, sys
from socketserver import StreamRequestHandler, ThreadingTCPServer

values = {}

class Handler(StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            function, *arguments = json.loads(line)
            if function == "write":
                values[arguments[0]] = arguments[1]
            result = values.get(arguments[0]) if function == "read" else function == "leads"
            self.wfile.write(json.dumps({"ok": result}).encode() + b"\\n")

ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_proxied", [True, False])
def test_network_fault_counts_only_if_it_affects_traffic(is_proxied: bool, tmp_path: Path, monkeypatch):
    class Mine(JsonLinesSystem):
        name = "mine"

        def command(self, node):
            if not is_proxied:
                monkeypatch.setattr(self.network.hosts[0], "connect", Host().connect)
            return [sys.executable, "-c", NODE, self.ports[node]]

    def send_traffic_and_heal(nemesis, injection) -> None:
        with closing(started[0].session()) as session:
            session.run("leads")
        heal(nemesis, injection)

    started, heal = [], Nemesis._end
    monkeypatch.setattr("dscheck.recording.run.require_servers", started.append)
    monkeypatch.setattr("dscheck.recording.faults._SINGLE_NODE_FAULT_SECONDS", 0)
    monkeypatch.setattr(Nemesis, "_end", send_traffic_and_heal)
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    load = {
        "workload": load_workload_class("read-your-writes")(2),
        "clients": 2,
        "processes": 2,
        "seconds": 0,
    }
    result = verify(Run(database=Mine, faults=("delay",), **load).record(tmp_path / "run"))
    assert result.verdict is (Verdict.HOLDS if is_proxied else Verdict.UNDECIDED)
    assert f"1 delay fault: {int(is_proxied)} struck" in str(result)
