"""Small inputs, and commands on them that together write the fields of every `--json` output."""

from __future__ import annotations

import json

_MODELS = """\
from dscheck import Model, Node, action, always, choose, counted, eventually, param, require, sometimes, var

class Lamp(Node):
    level: int = var(0)

class Lamps(Model):
    top: int = param(2)

    def setup(self):
        self.lamps = self.make(Lamp, 2, "l")

    @action
    def turn_up(self, lamp: Lamp):
        require(lamp.level < self.top)
        lamp.level += 1

    @always
    def limited(self, lamp: Lamp):
        return lamp.level <= self.top

    @sometimes
    def lit(self, lamp: Lamp):
        return lamp.level == 1

    @counted
    def dark(self):
        return not any(lamp.level for lamp in self.lamps)

class Dim(Lamps):
    @always
    def dim(self, lamp: Lamp):
        return lamp.level < self.top

class Low(Lamps):
    @always
    def low(self, lamp: Lamp):
        return lamp.level < 3

class Summed(Model):
    top: int = param(2)
    count: int = var(0)
    total: int = var(0)

    @action
    def add(self):
        require(self.count < self.top)
        self.count += 1
        self.total += 2

    @always
    def limited(self):
        return self.total <= 2 * self.top

class Raises(Lamps):
    @action
    def divide(self, lamp: Lamp):
        lamp.level //= lamp.level

class Optional(Lamps):
    seen: set[int] | None = var(set())

    @action
    def see(self):
        self.seen.add(choose(range(7)))

class Unfair(Lamps):
    @action
    def turn_off(self, lamp: Lamp):
        lamp.level = 0

    @action(fair=False)
    def finish(self):
        for lamp in self.lamps:
            lamp.level = 1

    @eventually
    def all_lit(self):
        return all(lamp.level for lamp in self.lamps)
"""
_PAIR = """\
from dscheck import Model, action, always, require, var

class Pair(Model):
    first: int = var(0)  # survives: nothing is mutated here
    second: int = var(0)

    @action
    def advance(self):
        require(self.first in range(3) and self.second in range(4))
        self.first += 1
        self.second += 1

    @always
    def small(self):
        return self.second <= 3
"""
_RETRY = """\
from dscheck import *
from dscheck.services import Queue

class Retry(Model):
    losses: int = budget("lose", 1)

    def setup(self):
        [self.queue] = self.make(Queue, 1, "queue")

    @process
    def count(self):
        try:
            yield from self.queue.publish("n")
        except TimeoutError:
            yield from self.queue.publish("n")

    @always
    def counts_once(self):
        return len(self.queue.ready) <= 1
"""

_ADAPTER = """\
import json, sys

for line in sys.stdin:
    request = json.loads(line)
    if request["op"] == "reset":
        state = request["state"]
    elif request["op"] == "step":
        state = {name: value + int(sys.argv[1]) for name, value in state.items()}
    print(json.dumps({"state": state} if request["op"] == "state" else {}), flush=True)
"""
_NODE = """\
import json, sys

for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"], id=number)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""
_HEADER = "process,function,key,argument,result,outcome,start_ms,end_ms\n"


def _format_lines(*records: object) -> str:
    return "".join(json.dumps(record) + "\n" for record in records)


FILES = {
    "lamps.py": _MODELS,
    "pair.py": _PAIR,
    "retry.py": _RETRY,
    "adapter.py": _ADAPTER,
    "node.py": _NODE,
    "intact.sh": "test -s up.jsonl",
    "up.jsonl": _format_lines(*2 * [{"action": "turn_up", "node": "l1"}]),
    "any.jsonl": _format_lines({"action": "turn_up"}),
    "who.jsonl": _format_lines(*({"action": "turn_up", "who": name} for name in ("l1", "l2", "l1"))),
    "fresh.csv": _HEADER + "1,write,x,1,,ok,0,10\n2,read,x,,1,ok,15,25\n1,write,x,2,,ok,30,40\n",
    "stale.csv": _HEADER + "3,read,x,,1,ok,50,60\n4,write,x,3,,info,70,\n",
    "unread.csv": _HEADER + "1,write,x,1,,ok,0,10\n2,read,x,,,fail,15,25\n",
    "one_line.json": json.dumps(
        [
            {"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1},
            {"process": 0, "f": "write", "argument": 2, "call": 2, "return": 3},
            {"process": 1, "f": "read", "result": 1, "call": 4, "return": 5},
        ]
    ),
    "skew.edn": """\
{:type :invoke, :process 0, :f :txn, :value [[:r :x nil] [:append :y 1]], :time 0}
{:type :invoke, :process 1, :f :txn, :value [[:r :y nil] [:append :x 1]], :time 1000}
{:type :info, :process :nemesis, :f :start-partition, :time 2000}
{:type :ok, :process 0, :f :txn, :value [[:r :x []] [:append :y 1]], :time 3000}
{:type :info, :process :nemesis, :f :stop-partition, :time 4000}
{:type :ok, :process 1, :f :txn, :value [[:r :y []] [:append :x 1]], :time 5000}
""",
}

_SHORT = "--runs 1 --for 1s --workers 1 --shrink 0"

COMMANDS = {
    "result": [
        (0, "explore lamps.py:Lamps --symmetry on"),
        (0, "explore lamps.py:Lamps --engine symbolic"),
        (0, "explore two_phase_commit --nodes 1 --property all_commit"),
        (0, "explore dns_failover --clients 1 --coverage --profile --keep-going"),
        (1, "explore rate_limiter --mutant PerGatewayCounters"),
        (1, "explore single_copy_register --servers 2"),
        (1, "explore lamps.py:Dim --top 80"),
        (1, "explore lamps.py:Unfair"),
        (1, "explore lamps.py:Lamps --deadlock"),
        (1, "explore lamps.py:Dim --deadlock --keep-going"),
        (1, "explore retry.py"),
        (3, "explore lamps.py:Lamps --walks 2"),
        (1, "explore CommitsOnMajority --depth 4"),
        (0, "explore lamps.py:Optional --direct off --profile"),
        (4, "explore lamps.py:Raises --direct on --symmetry off --profile"),
    ],
    "sweep": [(1, "sweep lamps.py:Dim --top 1 --workers 1 --into swept")],
    "proof": [
        (0, "prove lamps.py:Lamps"),
        (0, "prove lamps.py:Low --top 2"),
        (1, "prove lamps.py:Low"),
        (0, "prove lamps.py:Summed"),
        (1, "prove lamps.py:Dim"),
        (3, "prove pair.py --no-infer"),
    ],
    "mutation": [
        (1, "mutate pair.py --workers 1"),
        (3, "mutate pair.py --only nothing"),
        (1, "mutate lamps.py:Dim"),
    ],
    "validation": [
        (0, "follow lamps.py:Lamps up.jsonl any.jsonl --separate"),
        (0, "follow lamps.py:Lamps up.jsonl --until 1"),
        (1, "follow lamps.py:Dim up.jsonl"),
        (3, "follow lamps.py:Lamps who.jsonl"),
    ],
    "conformance": [
        (0, "conform pair.py --walks 1 -- PYTHON -S adapter.py 1"),
        (1, "conform pair.py --walks 1 -- PYTHON -S adapter.py 2"),
    ],
    "verification": [
        (0, "verify fresh.csv"),
        (1, "verify fresh.csv stale.csv"),
        (1, "verify skew.edn --consistency serializable"),
        (1, "verify skew.edn"),
        (3, "verify unread.csv"),
        (1, "verify one_line.json"),
    ],
    "statistics": [(0, "stats fresh.csv stale.csv"), (0, "stats skew.edn")],
    "matrix": [
        (0, "matrix --models --isolation read-uncommitted"),
        (0, "matrix sqlite --isolation deferred --times 1"),
    ],
    "crash": [
        (1, "crash --folder . --check sh<intact.sh --into ../crash-sample -- sort -o up.jsonl up.jsonl")
    ],
    "simulation": [
        (0, f"simulate echo --nodes 1 {_SHORT} -- PYTHON -S node.py"),
        (1, f"simulate unique-ids --nodes 2 --fault disk-error {_SHORT} -- PYTHON -S node.py"),
        (1, f"simulate broadcast --nodes 1 {_SHORT} -- PYTHON -S node.py"),
        (3, f"simulate echo --nodes 1 --max-messages 3 {_SHORT} -- PYTHON -S node.py"),
    ],
}
"""For each schema, its commands, each with its exit code. PYTHON stands for the interpreter."""
