"""The Python function of every command works with classes that are defined at a prompt or in a notebook."""

from __future__ import annotations

import subprocess
import sys
from types import ModuleType

import pytest

MODEL = """
from dscheck import *
from dscheck import testing

class Server(Node):
    term: int = durable(0)

class Terms(Model):
    crashes: int = budget("crash", 1)

    def setup(self):
        self.make(Server, 2, "s")

    @action
    def advance(self, s: Server):
        require(s.term < 2)
        s.term += 1

    @always
    def small(self, s: Server):
        return 0 <= s.term <= 2
"""
BROKEN = """
class Broken(Terms):
    @temporal
    def stays(self, s: Server):
        return always(lambda: s.term < 2)
"""
EXPLORE = """
for options in ({}, {"engine": "symbolic"}, {"engine": "auto"}, {"direct": "on"}, {"coverage": True}):
    assert explore(Terms, **options), options
assert explore(Terms, walks=10, accept_walks=True)
assert explore(Terms, states=3, checkpoint="saved").stop == "states"
assert explore(Terms, checkpoint="saved")
assert explore(Terms).to_networkx().number_of_nodes() == explore(Terms).states
result = explore(Broken)
assert "violates stays" in str(result) and "stays" in result._repr_html_()
assert replay(result.to_json(), Broken()).verdict is Verdict.VIOLATED
assert retrace(Broken(), "advance(s1)", breaks="stays").finding is None
assert prove(Terms).to_json()["verdict"] == "holds"
"""
IMPLEMENTATIONS = """
@mapping
def to_step(record):
    return Reading(action="advance", args=[record["who"]])

assert follow(Terms, [{"who": "s1"}] * 2, mapping=to_step)
assert "line 3" in str(follow(Terms, [{"who": "s1"}] * 3, mapping=to_step))
assert follow(Terms, story="advance(s2)")

class Adapter:
    def __init__(self):
        self.terms = {"s1.term": 0, "s2.term": 0}

    def advance(self, server):
        self.terms[f"{server}.term"] += 1

    def state(self):
        return self.terms

testing.conforms(Terms(), Adapter, steps=4)
"""
HISTORIES = """
from dscheck.specifications.specification import REFUSED

class Latch(Specification):
    name = "latch"
    functions = ("close", "is_closed")

    def initial(self):
        return False

    def step(self, state, call):
        return True if call.function == "close" else state if call.returned(state) else REFUSED

assert verify([(0, "close", None, None), (1, "is_closed", None, True)], model=Latch())
failed = verify([(0, "close", None, None), (0, "is_closed", None, False)], model=Latch())
assert failed.verdict is Verdict.VIOLATED and "is_closed" in failed._repr_html_()
"""
RECORDING = """
from pathlib import Path
from dscheck.recording.run import Run
from dscheck.recording.systems import resolve_system
from dscheck.recording.workloads.transactions import Append

class Mine(Append):
    pass

run = Run(database=resolve_system("sqlite")[0], workload=Mine(2), seconds=0.05, clients=2)
assert verify(run.record(Path("run"), print)).verdict is not Verdict.VIOLATED
"""
SIMULATION = """
import os, sys
from dscheck.simulation.execution.workloads.objects import Echo

class MyEcho(Echo):
    pass

Path("node.py").write_text('''
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
''')
assert simulate(MyEcho, [sys.executable, "-IS", "node.py"], nodes=1, seconds=1, runs=3, workers=2)
"""
CELLS = [MODEL, BROKEN, EXPLORE, IMPLEMENTATIONS, HISTORIES, RECORDING, SIMULATION]


def test_a_model_in_a_main_module_without_a_file_is_searched(monkeypatch):
    prompt = ModuleType("__main__")
    monkeypatch.setitem(sys.modules, "__main__", prompt)
    exec(MODEL, vars(prompt))
    result = prompt.explore(prompt.Terms)
    assert result
    assert result.origin.file is None


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
def test_at_a_prompt(tmp_path):
    script = "".join(CELLS) + "mutate(Terms)"
    done = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True)
    assert "cannot mutate code without source" in done.stderr.splitlines()[-1], done.stderr


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
def test_in_an_ipython_kernel(tmp_path, monkeypatch):
    pytest.importorskip("ipykernel")
    from jupyter_client.manager import KernelManager

    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    mutation = "report = mutate(Terms, workers=2)\nassert report.catches['small'] and report._repr_html_()"
    manager = KernelManager(transport="ipc", ip="kernel", connection_file=str(tmp_path / "kernel.json"))
    monkeypatch.chdir(tmp_path)  # the path of a socket must be short
    manager.start_kernel()
    client = manager.client()
    try:
        client.start_channels()
        client.wait_for_ready()
        for cell in (*CELLS, mutation):
            reply = client.execute_interactive(cell, output_hook=lambda _: None)["content"]
            assert reply["status"] == "ok", "\n".join(reply["traceback"])
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)
