"""User-defined systems and workloads, including a correct and a buggy JSON Lines queue and log."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from dscheck import Verdict, read, verify
from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.recording.workloads import load_workload_class
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.test_lost_replies import check_lost_send_reply
from support.command import dscheck

NODE = """
import json, sys
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Lock

address, is_correct = sys.argv[1], sys.argv[2] == "correct"
lock, jobs, taken, records = Lock(), [], [], []

class Handler(StreamRequestHandler):
    def handle(self):
        self.job = None
        for line in self.rfile:
            with lock:
                reply = self.execute(*json.loads(line))
            self.wfile.write(json.dumps(reply).encode() + b"\\n")
        with lock:
            if self.job in taken:  # this worker has died
                taken.remove(self.job)
                jobs.extend([self.job] * is_correct)

    def execute(self, function, value=None):
        match function:
            case "enqueue":
                jobs.append(value)
            case "dequeue" if jobs:
                self.job = jobs.pop()
                taken.append(self.job)
                return {"ok": self.job}
            case "dequeue" if taken:
                return {"no": "held by other workers"}
            case "done":
                taken.remove(value)
            case "send":
                records.append(value)
                return {"ok": len(records)}
            case "poll":
                return {"ok": [*enumerate(records, 1)][value + (not is_correct) :][:5]}
            case "leads":
                return {"ok": True}
        return {"ok": None}

host, _, port = address.partition(":")
ThreadingTCPServer((host, int(port)), Handler).serve_forever()
"""


class Correct(JsonLinesSystem):
    name = "broker"

    def command(self, node: int) -> Sequence[object]:
        return [sys.executable, "-c", NODE, self.clients[node], type(self).__name__.lower()]


class Buggy(Correct):
    """Loses the jobs of crashed workers, and skips a record in each poll."""


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("workload", ["queue", "log"])
def test_lost_jobs_and_records_are_detected(workload: str, tmp_path: Path, require_steps) -> None:
    require_steps(1000)
    for system, verdict in ((Correct, Verdict.HOLDS), (Buggy, Verdict.VIOLATED)):
        run = Run(database=system, workload=load_workload_class(workload)(2), seconds=0)
        history = read(run.record(tmp_path / system.__name__, raise_on_violation=False))
        assert verify(history, consistency=["at-least-once"]).verdict is verdict


def test_a_record_is_sent_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 30)
    with Correct.started() as started:
        check_lost_send_reply(started)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("pass", "mine.py: Mine must define act"),
        ("def act(self, client): client.sesion", "mine.py, line 3: AttributeError"),
        ("def act(self, client): client.session.run('SELEC')", 'near "SELEC": syntax error'),
    ],
)
def test_error_in_a_user_workload_is_reported(
    body: str, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wait = Run._wait_for_first_success

    def wait_for_first_failure(run: Run, progress, clients) -> None:
        assert wait_until(lambda: bool(progress.last_error or clients.failure), TIMEOUT_SECONDS)
        with monkeypatch.context() as patch:
            patch.setattr("dscheck.recording.load.CLIENT_TIMEOUT_SECONDS", 0)
            wait(run, progress, clients)

    monkeypatch.setattr(Run, "_wait_for_first_success", wait_for_first_failure)
    file = tmp_path / "mine.py"
    file.write_text(f"from dscheck.recording.workloads.workload import *\nclass Mine(Workload):\n {body}")
    completed = dscheck("record", "sqlite", "--workload", file, "--clients", 1, "--into", tmp_path / "run")
    assert (completed.exit_code, message in completed.output) == (4, True), completed.output
