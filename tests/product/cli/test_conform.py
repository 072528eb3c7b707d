"""`dscheck conform` drives a program over JSON lines, or writes the runs to files."""

from __future__ import annotations

import fcntl
import json
import shlex
import sys
from enum import Enum
from itertools import count
from pathlib import Path
from typing import NamedTuple

import itf_py
import pytest

from dscheck.testing.model_based.json_values import matches, to_json
from dscheck.testing.model_based.process import LineProcess
from support.command import dscheck

MODEL = """
from dscheck import Model, Node, action, budget, choose, require, var

class Client(Node): ...

class Lock(Model):
    holder: Client | None = var(None)
    served: set[Client] = var(set())
    mode: int = var(0)
    crashes: int = budget("crash", 1)

    def setup(self):
        self.make(Client, 2, "host-")

    @action
    def acquire(self, client: Client):
        require(self.holder is None)
        self.holder, self.mode = client, choose([1, 2])

    @action
    def release(self, client: Client):
        require(self.holder is client)
        self.holder = None
        self.served.add(client)
"""
ADAPTER = """
import json, os, sys

for line in sys.stdin:
    request, reply = json.loads(line), {}
    op, name = request["op"], request.get("name")
    if op == "reset":
        state = request["state"]
        del state["crashes"]
    elif op == "state":
        reply = {"state": state}
    elif op == "allows":
        holder = None if name == "acquire" else request["args"]["client"]
        reply = {"allows": state["holder"] == holder}
    elif name == "acquire":
        state.update(holder=request["args"]["client"], mode=request["choices"][0])
    elif name == "release":
        state.update(holder=None, served=sorted({*state["served"], state["holder"]}, reverse=True))
    late = op == "step" and name == "release" and len(state["served"]) == 2
    exec(sys.argv[1])
    print(json.dumps(reply), flush=True)
"""


@pytest.fixture(autouse=True)
def _files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("conform_lock.py").write_text(MODEL)
    Path("adapter.py").write_text(ADAPTER)


def conform(bug: str, *options: str):
    """Test the adapter, which executes `bug` before each reply."""
    program = [sys.executable, "-S", "adapter.py", bug]
    return dscheck("conform", "conform_lock.py", "--walks", "3", *options, "--", *program)


@pytest.mark.slow
def test_correct_program_passes_with_its_account() -> None:
    result = conform("", "--allows", "--strict", "--json", "result.json")
    assert result.exit_code == 0, result.output
    assert "crash (faults that the adapter does not inject)" in result.output
    saved = json.loads(Path("result.json").read_text())
    assert saved["covered"][0] == {"kind": "actions", "covered": 2, "total": 2, "is_total_exact": True}


@pytest.mark.slow
def test_a_mismatch_has_the_reason_then_the_steps_then_a_command_that_repeats_it() -> None:
    output = conform("if op == 'step': state['holder'] = '<b>'", "--html", "page.html").stdout
    assert output.index("in the model") < output.index("  1  acquire") < output.index("  repeat  ")
    page = Path("page.html").read_text()
    assert page.index("in the model") < page.index("<svg") < page.index("dscheck conform conform_lock.py")
    assert "'<b>'" not in page
    _, *words = shlex.split(output.partition("  repeat  ")[2])
    assert dscheck(*words).stdout == output


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("bug", "code", "texts"),
    [
        ("if late: state['holder'] = 'x'", 1, ["differs from Lock after 4 steps", 'holder = "x" in']),
        ("if late: reply = {'error': '<b>no'}", 1, ["after 4 steps", "does not allow the last step: <b>no"]),
        ("if late: 1 / 0", 1, ["crashed in a run of Lock after 4", "status 1", "ZeroDivisionError"]),
        ("if late: os.kill(os.getpid(), 9)", 1, ["crashed in a run", "killed by signal 9"]),
        ("if op == 'allows': reply = {'allows': True}", 1, ["after 0 steps", "allows release(host-1) now"]),
        (
            "if late: print('starting')",
            4,
            ["broken line: it is not JSON", "\n  reply     starting", "the run so far"],
        ),
        ("if late: print('{}')", 4, ["broken line: it is not a reply to state"]),
        ("if late: reply = {'level': 'info'}", 4, ["it is not a reply to step"]),
        ("if late: print('[' * 100000)", 4, ["nested too deeply"]),
        ("if late: os.write(1, b'\\xff\\n')", 4, ["it is not JSON"]),
        ("if late: state['owner'] = 1", 4, ["'owner', but the model has no such variable"]),
        ("if late: state['network::sent'] = 1", 4, ["return a list of the messages"]),
        (
            "if op == 'state': reply = {'state': {k: v for k, v in state.items() if v}}",
            3,
            ["a violation may be hidden in", "(missing from the adapter's state after up to"],
        ),
        ("sys.exit('no database')", 4, ["exited with status 1 instead of replying", "no database"]),
        (
            "reply = {'state': {op: {}}, 'allows': {op: None}}.get(op, {})",
            3,
            ["nothing was compared"],
        ),
    ],
)
def test_failures_are_reported_as_what_they_are(bug: str, code: int, texts: list[str]) -> None:
    result = conform(bug, "--allows", "--html", "page.html")
    assert result.exit_code == code, result.output
    assert [text for text in texts if text not in result.output] == []
    assert code != 1 or "<b>no" not in Path("page.html").read_text()


def test_hang_is_undecided_and_ends_the_program_and_its_children(monkeypatch: pytest.MonkeyPatch) -> None:
    """The clock jumps once the program has a child, which holds a lock for as long as either lives."""
    ticks = count(1)
    monkeypatch.setattr(
        "dscheck.testing.model_based.process.monotonic",
        lambda: 10**6 * next(ticks) if Path("hangs").exists() else 0,
    )
    hang = "import fcntl, signal; f = open('lock', 'w'); fcntl.flock(f, fcntl.LOCK_EX); os.fork(); "
    result = conform(f"if late: {hang}open('hangs', 'w'); signal.pause()", "--writable=.")
    assert result.exit_code == 3
    assert "stopped replying in a run of Lock" in result.output
    with Path("lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)


@pytest.mark.slow
def test_exit_is_noticed_although_a_child_keeps_the_output_open() -> None:
    result = conform("if late: import signal; os._exit(7) if os.fork() else signal.pause()")
    assert (result.exit_code, "exited with status 7" in result.output) == (1, True)


@pytest.mark.slow
def test_request_may_be_longer_than_a_pipe() -> None:
    process = LineProcess([sys.executable, "-S", "-c", "print(len(input()))"])
    assert process.exchange(b"x" * 300_000, 600) == b"300000"
    process.close(wait=True)


@pytest.mark.slow
def test_faults_are_steps_only_on_request() -> None:
    bug = "if name == 'crash': reply = {'error': request['args']['node']}"
    assert "does not allow the last step: host-" in conform(bug, "--fault", "crash").output


def test_depth_that_leaves_out_an_action_is_undecided() -> None:
    result = conform("", "--depth", "1")
    assert result.exit_code == 3
    assert "release (the model reaches it in 2 steps, but no run took it)" in result.output
    assert "remedy    raise --depth to 2" in result.output


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("arguments", "code", "text"),
    [
        ("", 2, "give either -- PROGRAM or --itf DIR"),
        ("--itf runs -- true", 2, "not both"),
        ("./adapter", 2, "write -- before the program"),
        ("--fault lose -- true", 2, "has no budget for lose; it has crash"),
        ("-- adapter.py", 4, "write ./adapter.py"),
        ("--itf adapter.py/runs", 4, "cannot write"),
        ("--json adapter.py -- python adapter.py", 2, "is an input"),
    ],
)
def test_usage_errors(arguments: str, code: int, text: str) -> None:
    result = dscheck("conform", "conform_lock.py", *arguments.split())
    assert (result.exit_code, text in result.output) == (code, True), result.output


@pytest.mark.slow
def test_runs_are_written_as_itf_and_replace_only_earlier_runs() -> None:
    assert dscheck("conform", "conform_lock.py", "--itf", "runs").exit_code == 0
    Path("runs/notes.txt").write_text("mine")
    assert dscheck("conform", "conform_lock.py", "--cover", "actions", "--itf", "runs").exit_code == 0
    assert sorted(file.name for file in Path("runs").iterdir()) == ["notes.txt", "run-1.itf.json"]
    document = json.loads(Path("runs/run-1.itf.json").read_text())
    assert all(isinstance(value, str) for value in document["#meta"].values())  # as quint-connect requires
    assert document["states"][2]["mbt::nondetPicks"] == {"client": "host-1"}
    Path("runs/run-7.itf.json").write_text("{}")
    assert dscheck("conform", "conform_lock.py", "--itf", "runs").exit_code == 2
    assert Path("runs/run-7.itf.json").read_text() == "{}"
    assert len(itf_py.trace_from_json(document).states) == 3


class Colour(Enum):
    RED = 1


class Point(NamedTuple):
    x: int
    tags: frozenset[str]


@pytest.mark.parametrize(
    ("value", "same", "different"),
    [
        (True, True, 1),
        (1, 1.0, True),
        (Colour.RED, "RED", 1),
        ((), [], None),
        ((1, 2), [1, 2], [2, 1]),
        (frozenset([1, 2]), [2, 1], [1, 2, 2]),
        ({(1, 2): None}, {"[1,2]": None}, {}),
        (Point(1, frozenset("ab")), {"tags": ["b", "a"], "x": 1}, [1, ["a", "b"]]),
    ],
)
def test_json_stands_for_a_value(value: object, same: object, different: object) -> None:
    assert matches(value, to_json(value))
    assert matches(value, same)
    assert not matches(value, different)


@pytest.mark.slow
def test_a_failure_at_the_exit_is_a_violation() -> None:
    result = conform(
        "if 'atexit' not in dir(): import atexit; atexit.register(os._exit, 66); os.write(2, b'RACE')"
    )
    assert result.exit_code == 1
    assert "RACE" in result.output.partition("standard error")[2].partition("repeat")[0]
    assert "exited with status 66 at the end of its input" in result.output


@pytest.mark.slow
def test_guards_without_any_answer_are_left_out() -> None:
    result = conform("if op == 'allows' and name == 'release': reply = {'allows': None}", "--allows")
    assert "the guards of release (the adapter never said whether it allows them)" in result.output


def test_an_incomplete_reset_is_named() -> None:
    result = conform("if late: stale = 1\nif op == 'reset' and 'stale' in dir(): state['mode'] = 2")
    assert "an earlier run began correctly in this state" in result.output
