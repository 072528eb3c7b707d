"""Inputs and command lines whose results have doubts and undecided parts."""

from __future__ import annotations

import json
from typing import NamedTuple

import pytest

_MODELS = """\
from dscheck import Model, action, always, bound, eventually, require, var

class Late(Model):
    retries: int = var(0)

    @action
    def retry(self):
        self.retries += 1

    @always
    def few_retries(self):
        return self.retries < 8

class Early(Late):
    @always
    def no_retry(self):
        return self.retries == 0

class Fixed(Early):
    def no_retry(self):
        return True

class Slow(Late):
    @eventually
    def gives_up(self):
        return self.retries > 3

class Bounded(Slow):
    @bound
    def is_short(self):
        return self.retries < 2

class Refused(Late):
    def retry(self):
        self.retries += 1
        if self.retries > 3:
            self.undeclared = 1

class Bit(Model):
    value: int = var(0)

    @action
    def flip(self):
        self.value = 1 - self.value

    @always
    def is_bit(self):
        return self.value in (0, 1)

class Idle(Bit):
    @action
    def reset(self):
        require(self.value > 1)

class Still(Bit):
    def flip(self):
        require(self.value > 1)

class Vacuous(Bit):
    def is_bit(self):
        return True

class Endless(Model):
    value: int = var(0)

    @action
    def count(self):
        require(self.value < 2)
        self.value += 1

    @always
    def is_natural(self):
        return self.value >= 0
"""

MARKUP = "no <b>stock</b> & co"
"""A text of the user's, which a doubt quotes."""

_SIMPLIFIED = f"""\
from dscheck import Node, simplification
from models import Bit

class Shelf(Node):
    @simplification({MARKUP!r}, is_doubt=True)
    def _is_never_empty(self, usage):
        return True

class Shop(Bit):
    def setup(self):
        self.make(Shelf, 1, "s")
"""
_SYSTEM = f"""\
from dscheck.recording import Workload
from dscheck.recording.systems.databases.sqlite import Sqlite

class Mine(Sqlite):
    pass

class Selects(Workload):
    def act(self, client):
        rows = client.run("SELECT 1")
        assert len(rows) == 1
        if not rows:
            assert rows == {MARKUP!r}
"""
_ADAPTER = """\
import json, sys

for line in sys.stdin:
    request = json.loads(line)
    if request["op"] == "reset":
        state = request["state"]
    elif request["op"] == "step":
        state = {"value": 1 - state["value"]}
    print(json.dumps({"state": state} if request["op"] == "state" else {}), flush=True)
"""
_NODE = """\
import json, sys

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""
_HEADER = "process,function,argument,result,outcome,start_ms,end_ms\n"


def _format_lines(*records: object) -> str:
    return "".join(json.dumps(record) + "\n" for record in records)


FILES = {
    "models.py": _MODELS,
    "shop.py": _SIMPLIFIED,
    "system.py": _SYSTEM,
    "adapter.py": _ADAPTER,
    "node.py": _NODE,
    "data/list.txt": "b\na\n",
    "flips.jsonl": _format_lines({"action": "flip", "value": 1}),
    "more.jsonl": _format_lines({"action": "flip", "value": 1, MARKUP: 0}),
    "empty.jsonl": "",
    "unread.csv": _HEADER + "1,write,1,,ok,0,10\n2,read,,,fail,15,25\n",
}


class Case(NamedTuple):
    line: str
    """The arguments of `dscheck`. PYTHON stands for the interpreter."""
    exit_code: int
    expected: dict[str, str]
    """For some kinds of notice, a text that one of them has."""
    before: str = ""
    """A command line that prepares the input."""
    marks: tuple[pytest.MarkDecorator, ...] = (pytest.mark.slow,)
    accepted_code: int = 0
    """The exit code once its doubts are accepted by name."""

    @property
    def command(self) -> str:
        return self.line.split()[0]


_LONG = (pytest.mark.exhaustive,)
_QUOTED = {"doubt": MARKUP, "undecided": ""}
_CRASH = "crash --folder data --fault kill --workers 1"
_ECHO = "--nodes 1 --runs 1 --for 1s --workers 1 --shrink 0"
_RUN_NODE = "-- PYTHON -S node.py"
_BOUNDED = {"undecided": "gives_up", "doubt": "raise the @bound"}

CASES = [
    Case("explore models.py:Refused --depth 2", 3, {"doubt": "deeper random walks were stopped"}),
    Case("explore models.py:Slow --depth 2", 3, {"undecided": "gives_up", "doubt": "gives_up"}),
    Case("explore models.py:Bounded", 3, _BOUNDED),
    Case("explore models.py:Bounded --keep-going", 3, {"undecided": "gives_up"}),
    Case("explore models.py:Bit --walks 2 --accept-walks", 0, {"undecided": "2 random walks"}),
    Case("explore models.py:Vacuous --allow-vacuous", 0, {"accepted": "vacuous"}),
    Case("explore shop.py:Shop", 3, _QUOTED),
    Case("resume saved", 3, _QUOTED, before="explore shop.py:Shop --checkpoint saved"),
    Case(
        "replay saved.json --model models.py:Fixed",
        3,
        {"undecided": "The trace"},
        before="explore models.py:Early --json saved.json",
    ),
    Case(
        "replay run",
        3,
        {"undecided": "does not fail"},
        before=f"simulate echo {_ECHO} --into run {_RUN_NODE}",
    ),
    Case("sweep shop.py:Shop --into kept", 3, _QUOTED, before="sweep shop.py:Shop --into kept", marks=_LONG),
    Case("prove shop.py:Shop", 3, _QUOTED),
    Case("mutate shop.py:Shop --only flip --workers 1", 3, _QUOTED, accepted_code=1),
    Case("mutate models.py:Endless --only require --workers 1", 3, {"undecided": "the mutant at models.py"}),
    Case("follow models.py:Bit more.jsonl --strict", 3, _QUOTED),
    Case("follow models.py:Bit flips.jsonl more.jsonl --separate --strict", 3, _QUOTED),
    Case(
        "follow models.py:Bit flips.jsonl empty.jsonl --separate",
        3,
        {"undecided": "empty.jsonl"},
        accepted_code=3,
    ),
    Case("conform models.py:Still -- PYTHON -S adapter.py", 3, {"doubt": "no step", "undecided": ""}),
    Case("verify unread.csv", 3, {"doubt": "nothing was tested", "undecided": "unread.csv"}),
    Case(
        "verify u.jsonl --disk parts", 3, {"doubt": "nothing was tested"}, before="convert unread.csv u.jsonl"
    ),
    Case("record system.py --workload system.py:Selects --for 0.2 --clients 2 --into run", 3, _QUOTED),
    Case("matrix sqlite --isolation deferred --times 1", 3, {"doubt": MARKUP, "undecided": "G0, G1a"}),
    Case(
        f"{_CRASH} --check true -- sort -o list.txt list.txt",
        3,
        {"doubt": "the check passes even", "undecided": "sort is undecided"},
    ),
    Case(
        f"simulate echo {_ECHO} --fault disk-error {_RUN_NODE}", 3, {"doubt": "disk-error", "undecided": ""}
    ),
    Case(f"simulate echo {_ECHO} --max-messages 3 {_RUN_NODE}", 3, {"undecided": "run 0"}, accepted_code=3),
]
