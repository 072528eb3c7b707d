"""The command line on a real Ray cluster, in a network namespace that has only loopback."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from secrets import token_hex
from typing import Any

import pytest

from dscheck.recording.processes import wait_until
from faults.simulation.tickets import write_ticket_files
from model_checker import ladder_models
from product.cluster.isolation import ISOLATED, require_isolated_ray
from support.command import dscheck

pytestmark = pytest.mark.cluster

HEAD = "192.0.2.100:6379"
KILL_SESSION = """\
import contextlib, os, signal, sys
session = int(open(sys.argv[1]).read())
for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
    with contextlib.suppress(ProcessLookupError):
        if os.getsid(pid) == session:
            os.kill(pid, signal.SIGKILL)
"""
STALE = """\
{"process": 0, "key": "x", "f": "write", "argument": 1, "call": 0, "return": 1}
{"process": 1, "key": "x", "f": "read", "result": null, "call": 2, "return": 3}
"""
MINE = """\
from dscheck.specifications.specification import REFUSED, Specification

class Mine(Specification):
    name, functions = "mine", ("read", "write")
    def initial(self):
        return None
    def step(self, state, call):
        return call.argument if call.function == "write" else state if call.returned(state) else REFUSED
"""


class Machines:
    """Runs commands on the head of a test cluster."""

    def __init__(self, parent: int) -> None:
        spaces = {"net": "net", "mount": "mnt", "pid": "pid_for_children"}
        self._enter = ["nsenter", *(f"--{kind}=/proc/{parent}/ns/{name}" for kind, name in spaces.items())]

    def start(self, *args: object) -> subprocess.Popen[str]:
        command = [sys.executable, "-m", "dscheck", *map(str, args), "--cluster", HEAD, "--json", "-"]
        return subprocess.Popen([*self._enter, *command], stdout=subprocess.PIPE, text=True)

    def run_json(self, *args: object) -> Any:
        return json.loads(self.start(*args).communicate()[0])

    def kill_machine(self, machine: int) -> None:
        """Kill all processes of a machine at once."""
        subprocess.run([*self._enter, sys.executable, "-c", KILL_SESSION, f"/run/node{machine}"], check=True)


@pytest.fixture
def machines(monkeypatch: pytest.MonkeyPatch) -> Iterator[Machines]:
    require_isolated_ray("nsenter", "setsid")
    monkeypatch.setenv("RAY_AUTH_TOKEN", token_hex())
    command = [*ISOLATED, "bash", Path(__file__).with_name("machines.sh"), sys.executable, "2"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as init_process:
        assert init_process.stdout.readline() == "ready\n"
        yield Machines(init_process.pid)


def run_locally(*args: object) -> Any:
    return json.loads(dscheck(*args, "--json", "-").stdout)


def extract_essentials(result: Any) -> Any:
    return [result[part] for part in ("model", "sentence", "covered", "trace")]


def test_all_commands_agree_with_one_machine_and_survive_a_lost_one(
    machines: Machines, tmp_path: Path
) -> None:
    """A single test, because starting a cluster is slow."""
    walks = ("explore", "two_phase_commit", "--walks", 2000)
    assert extract_essentials(machines.run_json(*walks, "--workers", 2)) == extract_essentials(
        run_locally(*walks)
    )

    sweep = ("sweep", f"{ladder_models.__file__}:Overshoots", "peterson", "--climbers", "1,2")
    distributed, local = (
        [extract_essentials(entry["result"]) for entry in run(*sweep)["searches"]]
        for run in (machines.run_json, run_locally)
    )
    assert distributed == local

    for mutate in (("mutate", "bulkhead"), ("mutate", f"{ladder_models.__file__}:Ladder")):
        assert machines.run_json(*mutate)["mutants"] == run_locally(*mutate)["mutants"]

    simulate = ("simulate", *write_ticket_files(tmp_path), "--nodes", 1, "--for", "1s", "--runs", 2)
    assert machines.run_json(*simulate)["sentence"] == "no violation in 2 runs"

    history, spec_file = tmp_path / "stale.jsonl", tmp_path / "mine.py"
    history.write_text(STALE, "utf-8")
    spec_file.write_text(MINE, "utf-8")
    verification = machines.run_json("verify", history, "--model", f"{spec_file}:Mine")
    assert verification["sentence"] == "stale.jsonl is not linearizable"

    search, journal = ("explore", "raft", "--depth", 13, "--symmetry", "off"), tmp_path / "journal"
    running = machines.start(*search, "--checkpoint", tmp_path)

    def is_started_or_finished() -> bool:
        return running.poll() is not None or (journal.exists() and journal.stat().st_size > 300_000)

    wait_until(is_started_or_finished, float("inf"))
    machines.kill_machine(2)
    result = json.loads(running.communicate()[0])
    assert extract_essentials(result) == extract_essentials(run_locally(*search))
    assert result["cost"]["cluster"]["losses"] > 0
