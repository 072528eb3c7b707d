"""Clients in several processes write one history, get the same verdicts and leave no process behind."""

from __future__ import annotations

import os
import resource
import signal
import subprocess
from multiprocessing import active_children
from pathlib import Path
from time import sleep

import pytest

from dscheck import History, Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.recording.processes import children, descendants, wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems import load_system_class
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.workload import Client, Workload
from faults.recording.available import system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.process_info import is_running
from support.command import dscheck, popen

with_redis = pytest.mark.parametrize("name", [system_param("redis")])


def record_history(folder: Path, name: str, workload: type[Workload], **options: object) -> History:
    run = Run(database=load_system_class(name), workload=workload(2), seconds=0, processes=3, **options)
    return read(run.record(folder / "run"))


@pytest.mark.parametrize(
    ("name", "workload", "options", "verdict"),
    [
        system_param("redis", "cas", {"faults": ("delay",)}, Verdict.HOLDS),
        system_param("redis", "log", {}, Verdict.HOLDS),
        system_param("postgres", "append", {"level": "serializable"}, Verdict.HOLDS),
        system_param("postgres", "lost-update", {"faults": ("pause",)}, Verdict.VIOLATED),
    ],
)
def test_verdicts_with_several_processes(
    name: str, workload: str, options: dict, verdict: Verdict, tmp_path: Path, require_steps
) -> None:
    require_steps(200)
    assert verify(record_history(tmp_path, name, load_workload_class(workload), **options)).verdict is verdict


@with_redis
def test_numbers_are_unique_across_processes(name: str, tmp_path: Path) -> None:
    class Numbers(Workload):
        needs = "registers"

        def act(self, client: Client) -> None:
            with client.call("write", client.next(), key=os.getpid()):
                (tmp_path / f"{os.getpid()}.here").touch()
                wait_until(lambda: len([*tmp_path.glob("*.here")]) >= 3, TIMEOUT_SECONDS)

        finish = act

    history = record_history(tmp_path, name, Numbers)
    assert len(set(history.argument)) == len(history)
    assert len(set(history.key)) == 3 + 1, "the final read runs in this process"


@with_redis
@pytest.mark.parametrize(
    ("failure", "message"),
    [
        (lambda: 1 // 0, r"^\S+test_client_processes.py, line \d+: ZeroDivisionError: .*$"),
        (lambda: os.kill(os.getpid(), signal.SIGKILL), "died with its clients"),
        (lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1, 1)), "the history is incomplete"),
        (lambda: sleep(600), "completed no operation within"),
    ],
)
def test_worker_failures_are_reported(
    name: str, failure, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Failing(load_workload_class("cas")):
        def act(self, client: Client) -> None:
            failure()
            super().act(client)

    monkeypatch.setattr(
        "dscheck.recording.load.CLIENT_TIMEOUT_SECONDS", 1 if "no operation" in message else TIMEOUT_SECONDS
    )
    before = set(active_children())
    with pytest.raises(DscheckError, match=message):
        record_history(tmp_path, name, Failing)
    assert set(active_children()) <= before


@with_redis
def test_subprocesses_of_clients_can_be_terminated(name: str, tmp_path: Path) -> None:
    class Programs(load_workload_class("cas")):
        def act(self, client: Client) -> None:
            assert subprocess.run(["sh", "-c", "kill $$"]).returncode == -signal.SIGTERM
            super().act(client)

    assert len(record_history(tmp_path, name, Programs))


@with_redis
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_workers_exit_with_the_parent_and_leave_a_history(
    name: str, number: signal.Signals, tmp_path: Path
) -> None:
    file = tmp_path / "run" / "history.jsonl"
    load = ("--for", "1m", "--processes", 2, "--into", file.parent)
    with popen("record", name, *load, TMPDIR=str(tmp_path)) as command:
        assert wait_until(lambda: file.exists() and "client 8" in file.read_text(), TIMEOUT_SECONDS)
        direct, started = children(command.pid), descendants(command.pid)
        command.send_signal(number)
        _, stderr = command.communicate()
    assert len(direct) == 3, "two workers and the server"
    assert wait_until(lambda: not any(map(is_running, started)), TIMEOUT_SECONDS)
    assert "Traceback" not in stderr
    assert verify(read(file)).verdict is not Verdict.VIOLATED


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("sqlite", "clients of sqlite must share one process"),
        ("redis --nodes 3 --fault failover", "remove `--processes`"),
        ("redis --clients 1", "add `--clients 2`"),
    ],
)
def test_unsupported_process_counts_are_rejected(arguments: str, message: str) -> None:
    completed = dscheck("record", *arguments.split(), "--processes", 2)
    assert (completed.exit_code, message in completed.output) == (4, True)
