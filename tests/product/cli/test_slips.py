"""A mistake on the command line leads to its fix, and keeps its exit code."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.command import dscheck

MODEL = """from dscheck import Model, param, process, var


class Lock(Model):
    clients: int = param(2)
    locked: bool = var(False)

    @process
    def run(self):
        yield "start"
        yield not self.locked
"""
FILES = {
    "lock.py": MODEL,
    "specs/lock.py": MODEL,
    "server.py": "from dscheck.recording import System\nclass Mine(System): ...\n",
    "run.jsonl": '{"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1}\n',
    "bug.json": '{\n "schema": "dscheck.result/2"\n}',
    "Lock.tla": "---- MODULE Lock ----",
    "saved/search.json": "{}",
    "recorded/plan.json": "{}",
    "raft": "a log with the name of a model",
}


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text, "utf-8")


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("command", "exit_code", "fix"),
    [
        ("explore lock.py --nodes 3", 2, "'--nodes'. The model's parameters: --clients."),
        ("sweep lock.py --nodes 1..3", 2, "The model's parameters: --clients."),
        ("explore lock.py clients=3", 2, "write --clients 3"),
        ("explore lock.py --invariant safe", 2, "Did you mean '--property'?"),
        ("verify lock.py", 4, "dscheck explore lock.py"),
        ("explore lock.py -workers 1", 2, "'-workers'. Did you mean '--workers'?"),
        ("explore lock.py -html x.html", 2, "'-html'. Did you mean '--html'?"),
        ("explore lock.py -deadlock", 2, "Did you mean '--no-deadlock'?"),
        ("explore lock.py", 4, "yields True at lock.py, line 11;"),
        ("explore lock.py", 4, "require(...)"),
        ("explore lock.py -m100", 2, "Did you mean '--depth'?"),
        ("record sqlite --time-limit 5", 2, "Did you mean '--for'?"),
        ("record sqlite --nemesis kill", 2, "Did you mean '--fault'?"),
        ("record sqlite -psecret", 2, "No such option '-p'."),
        ("record lin-kv -- ./node", 2, "dscheck simulate"),
        ("verify run.jsonl -c serializable", 2, "Did you mean '--consistency'?"),
        ("verify run.jsonl --consistency zzz", 2, "`dscheck verify --levels` lists them"),
        ("explore zzz", 2, "`dscheck models` lists them"),
        ("explore specs", 2, "such as ./specs/lock.py"),
        ("explore run.jsonl", 2, "dscheck verify run.jsonl"),
        ("explore server.py", 4, "dscheck record server.py"),
        ("explore saved", 2, "dscheck resume saved"),
        ("explore Lock.tla", 2, "dscheck guide from-tla"),
        ("verify paxos", 4, "dscheck explore paxos"),
        ("verify --verbose bug.json", 4, "dscheck replay bug.json"),
        ("replay run.jsonl", 4, "dscheck verify run.jsonl"),
        ("resume recorded", 2, "dscheck replay recorded"),
        ("record lock.py", 4, "dscheck explore lock.py"),
        ("follow run.jsonl paxos", 4, "dscheck follow MODEL run.jsonl"),
        ("conform lock.py python3 -u adapter.py", 2, "put -- before the program"),
        ("run lock.py", 2, "dscheck explore MODEL --walks"),
        ("--model register run.jsonl", 2, "dscheck verify run.jsonl"),
    ],
)
def test_the_error_has_the_fix(command: str, exit_code: int, fix: str) -> None:
    result = dscheck(*command.split())
    assert result.exit_code == exit_code
    assert fix in result.output
    assert len(result.output) < 400


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("verify raft", "the format is not recognised"),
        ("verify --model lock.py run.jsonl", "defines no specification"),
        ("explore --json bug.json lock.py --depth x", "is not an integer"),
        ("follow paxos missing.jsonl", "cannot be read"),
    ],
)
def test_an_input_of_the_right_kind_keeps_its_error(command: str, error: str) -> None:
    output = dscheck(*command.split()).output
    assert error in output
    assert "run dscheck" not in output
