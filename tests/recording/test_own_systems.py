"""A system of the user's own, whose nodes answer lines: here a queue and a log, once right and once not."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from command import dscheck
from dscheck import Verdict, read, verify
from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems.lines import Lines
from dscheck.recording.workloads import workload_class
from recording.conftest import FOREVER
from recording.test_lost_answers import loses_an_offset

NODE = """
import json, sys
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Lock

address, is_right = sys.argv[1], sys.argv[2] == "right"
one_at_a_time, jobs, taken, records = Lock(), [], [], []

class Answers(StreamRequestHandler):
    def handle(self):
        self.mine = None
        for line in self.rfile:
            with one_at_a_time:
                told = self.answer(*json.loads(line))
            self.wfile.write(json.dumps(told).encode() + b"\\n")
        with one_at_a_time:
            if self.mine in taken:  # this worker has died
                taken.remove(self.mine)
                jobs.extend([self.mine] * is_right)

    def answer(self, function, value=None):
        match function:
            case "enqueue":
                jobs.append(value)
            case "dequeue" if jobs:
                self.mine = jobs.pop()
                taken.append(self.mine)
                return {"ok": self.mine}
            case "dequeue" if taken:
                return {"no": "others have them"}
            case "done":
                taken.remove(value)
            case "send":
                records.append(value)
                return {"ok": len(records)}
            case "poll":
                return {"ok": [*enumerate(records, 1)][value + (not is_right) :][:5]}
            case "leads":
                return {"ok": True}
        return {"ok": None}

host, _, port = address.partition(":")
ThreadingTCPServer((host, int(port)), Answers).serve_forever()
"""


class Right(Lines):
    name = "broker"

    def command(self, node: int) -> Sequence[object]:
        return [sys.executable, "-c", NODE, self.clients[node], type(self).__name__.lower()]


class Wrong(Right):
    """Forgets the jobs of workers who die, and passes over a record at each poll."""


@pytest.mark.parametrize("work", ["queue", "log"])
@pytest.mark.slow
def test_what_is_lost_is_found(work: str, tmp_path: Path, at_least) -> None:
    at_least(1000)
    for system, verdict in ((Right, Verdict.HOLDS), (Wrong, Verdict.VIOLATED)):
        run = Run(database=system, workload=workload_class(work)(2), seconds=0)
        history = read(run.record(tmp_path / system.__name__))
        assert verify(history, consistency=["at-least-once"]).verdict is verdict


def test_a_record_is_sent_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.PATIENCE", 30)
    with Right.started() as started:
        loses_an_offset(started)


@pytest.mark.parametrize(
    ("body", "why"),
    [
        ("pass", "mine.py: Mine has to define act"),
        ("def act(self, client): client.sesion", "mine.py, line 3: AttributeError"),
        ("def act(self, client): client.session.run('SELEC')", 'near "SELEC": syntax error'),
    ],
)
def test_a_mistake_in_a_workload_is_told(
    body: str, why: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wait = Run._wait_for_work

    def until_first_failure(run: Run, progress, clients) -> None:
        assert wait_until(lambda: bool(progress._refusal or clients.failure), FOREVER)
        with monkeypatch.context() as patch:
            patch.setattr("dscheck.recording.run._PATIENCE", 0)
            wait(run, progress, clients)

    monkeypatch.setattr(Run, "_wait_for_work", until_first_failure)
    file = tmp_path / "mine.py"
    file.write_text(f"from dscheck.recording.workloads.workload import *\nclass Mine(Workload):\n {body}")
    done = dscheck("record", "sqlite", "--workload", file, "--clients", 1, "--into", tmp_path / "run")
    assert (done.exit_code, why in done.output) == (4, True), done.output
