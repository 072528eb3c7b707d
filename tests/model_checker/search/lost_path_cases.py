"""Models that lose one fast path each, with the change that the printed remedy asks for."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

HEADER = """\
import heapq
import json
from copy import copy, deepcopy
from dataclasses import dataclass
from functools import cache

from dscheck import *
from dscheck.services import Log, Postgres
"""


@dataclass(frozen=True)
class Case:
    fast_path: str
    remedy: str
    """A part of its text."""
    source: str
    """It defines the model `Slow`. The line to be reported ends with `# here`."""
    changes: dict[str, str]
    """The replacements that follow the remedy."""
    options: dict[str, Any] = field(default_factory=dict)


def with_set(body: str, declaration: str = "seen: set[int] = var(set())") -> str:
    """A model with 1,024 sets of numbers. Its step needs to read only one member."""
    return f"""
class Slow(Model):
    {declaration}
    last: int = var(0)

    @action
    def add(self):
        n = choose(range(10))
        require(n not in self.seen)
        self.seen.add(n)
{body}"""


def with_shards(body: str) -> str:
    return f"""
class Slow(Model):
    shards: list[dict[str, int]] = var([dict(a=0, b=0, c=0, d=0, e=0), dict(limit=3)])
    text: str = var("")

    @action
    def count(self):
        name = choose(list("abcde"))
        require(self.shards[0][name] < 3)
        self.shards[0][name] += 1
{body}"""


def with_workers(body: str, definitions: str = "") -> str:
    """A model whose step reads all workers, and so is fast only if it is compiled."""
    return f"""{definitions}
class Worker(Node):
    jobs: int = var(0)

class Slow(Model):
    def setup(self):
        self.workers = self.make(Worker, 4, "w")

    @action
    def accept(self, w: Worker):
        require(sum(other.jobs for other in self.workers) < 9)
        w.jobs += 1
{body}"""


def with_database(body: str) -> str:
    """A model whose clients have a local step between their calls."""
    return f"""
class Client(Node): ...

class Slow(Model):
    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("t")
        self.make(Client, 3, "c")
{body}"""


_SELECTS = """
    @process
    async def read(self, c: Client):
        for _ in range(4):
            await self.db.select("t")
"""


def with_stages(body: str) -> str:
    return f"""
class Slow(Model):
    stages: dict[str, int] = var({{}})

    @action
    def add(self):
        name = choose(list("abcde"))
        require(name not in self.stages)
        self.stages[name] = 0
{body}"""


CASES = {
    "a library needs a list": Case(
        "proxies",
        "pass it a copy of jobs",
        """
class Slow(Model):
    jobs: list[int] = var([])

    @action
    def add(self):
        require(len(self.jobs) < 4)
        self.jobs.append(choose(range(5)))

    @action
    def arrange(self):
        require(len(self.jobs) == 2)
        heapq.heapify(self.jobs)  # here
""",
        {"heapq.heapify(self.jobs)": "jobs = list(self.jobs); heapq.heapify(jobs); self.jobs = jobs"},
    ),
    "a handler may hide a rejection": Case(
        "proxies",
        "catch a narrower exception",
        with_set("""
    @action
    def store(self):
        require(len(self.seen) == 1)
        try:
            self.last = len(json.dumps(sorted(self.seen)))  # here
        except TypeError:
            pass
"""),
        {"except TypeError": "except ValueError"},
    ),
    "a library may inspect a proxy": Case(
        "proxies",
        "do without this call",
        with_set("""
    @action
    def store(self):
        require(len(self.seen) == 1)
        self.last = len(json.dumps(self.seen, default=sorted))  # here
"""),
        {"json.dumps(self.seen, default=sorted)": "str(sorted(self.seen))"},
    ),
    "an optional container": Case(
        "proxies",
        "declare seen without `| None`",
        with_set("", "seen: set[int] | None = var(set())  # here"),
        {" | None": ""},
    ),
    "a mutable member": Case(
        "proxies",
        "immutable members",
        """
@dataclass(unsafe_hash=True)
class Job:
    number: int
"""
        + with_set("", "seen: set[Job] = var(set())")
        .replace("choose(range(10))", "Job(choose(range(10)))")
        .replace("self.seen)", "self.seen)  # here"),
        {"unsafe_hash": "frozen"},
    ),
    "a key is added": Case(
        "split values",
        "create all keys and items of shards at the start",
        with_shards("""
    @action
    def close(self):
        self.shards[0]["closed"] = 1  # here
"""),
        {"e=0": "e=0, closed=0"},
    ),
    "a nested value reaches a library": Case(
        "split values",
        "keep shards away from this library",
        with_shards("""
    @action
    def save(self):
        self.text = json.dumps(self.shards[1]["limit"])  # here
"""),
        {"json.dumps": "str"},
    ),
    "a loop's test is a call": Case(
        "loop filters",
        "begin the loop's test with a plain comparison",
        with_set("""
    def is_fifth(self, n):
        return n == 5

    @action
    def count(self):
        self.last = len([n for n in self.seen if self.is_fifth(n)])  # here
"""),
        {"if self.is_fifth(n)": "if n == 5"},
    ),
    "a loop over a copy": Case(
        "loop filters",
        "loop over the collection itself",
        with_set("""
    @action
    def count(self):
        self.last = len([n for n in sorted(self.seen) if n == 5])  # here
"""),
        {"sorted(self.seen)": "self.seen"},
    ),
    "options are collected by a loop": Case(
        "member choices",
        "straight to choose(...)",
        with_set("""
    @action
    def select(self):
        options = []
        for n in self.seen:  # here
            options.append(n % 2)
        self.last = choose(options)
"""),
        {
            "options = []\n        for n in self.seen:  # here\n            options.append(n % 2)\n": "\n",
            "choose(options)": "choose([n % 2 for n in self.seen])",
        },
    ),
    "an invariant has a `while`": Case(
        "conjuncts",
        "replace `while number > 1`",
        """
class Worker(Node):
    jobs: int = var(0)

def halve(number):
    while number > 1:  # here
        number = number // 2
    return number

class Slow(Model):
    def setup(self):
        self.workers = self.make(Worker, 5, "w")

    @action
    def accept(self, w: Worker):
        require(w.jobs < 4)
        w.jobs += 1

    @always
    def is_small(self):
        return all(halve(w.jobs) < 2 for w in self.workers)
""",
        {"while number > 1:  # here\n        number = number // 2": "number = min(number, 1)"},
    ),
    "a library is not compiled": Case(
        "compiled runs",
        "rewrite this line, since it calls dumps",
        with_workers("        require(json.dumps(w.jobs) != '')  # here\n"),
        {"json.dumps(w.jobs) != ''": "w.jobs >= 0"},
    ),
    "a copy of a node": Case(
        "direct runs",
        "copy only the variables",
        with_workers("        require(copy(w).jobs > 0)  # here\n"),
        {"copy(w).jobs": "w.jobs"},
    ),
    "a cache": Case(
        "direct runs",
        "remove the cache",
        with_workers(
            "        require(count_jobs(None) == 0)\n",
            "@cache  # here\ndef count_jobs(w):\n    return 0 if w is None else w.jobs\n",
        ),
        {"@cache": ""},
    ),
    "a message with a list in a set": Case(
        "direct runs",
        "give Batch tuples",
        with_workers(
            "        self.batches.add(Batch(jobs=[1]))\n",
            "class Batch(Message):  # here\n    jobs: Sequence[int]\n",
        )
        .replace("    def setup", "    batches: set[Batch] = var(set())\n\n    def setup")
        .replace("class Batch", "from collections.abc import Sequence\nclass Batch"),
        {"jobs=[1]": "jobs=(1,)"},
    ),
    "`is` on values": Case(
        "direct runs",
        "compare with ==",
        with_workers(
            "        require(self.job is FIRST)  # here\n",
            "@dataclass(frozen=True)\nclass Job:\n    number: int\n\nFIRST = Job(1)\n",
        ).replace("    def setup", "    job: Job = var(FIRST)\n\n    def setup"),
        {"is FIRST": "== FIRST"},
    ),
    "a shared container": Case(
        "states without sharing",
        "store a deepcopy",
        with_workers("""
    @action
    def share(self):
        require(not self.index)
        job = {"done": 0}
        self.queue.append(job)  # here
        self.index[1] = job

    @action
    def finish(self):
        require(self.queue)
        self.queue[0]["done"] = 1
""").replace("    def setup", "    queue: list = var([])\n    index: dict = var({})\n\n    def setup"),
        {"append(job)": "append(deepcopy(job))"},
    ),
    "a step depends on the order of keys": Case(
        "states without key order",
        "iterate over sorted(...)",
        with_stages("""
    @action
    def work(self):
        require(len(sorted(self.stages)) > 0)
        name = next(iter(self.stages))  # here
        self.stages[name] = 1
"""),
        {"iter(self.stages)": "iter(sorted(self.stages))"},
    ),
    "the source does not rule that out": Case(
        "analysis of key order",
        "iterate over sorted(...)",
        with_stages("""
    @action
    def work(self):
        self.stages[choose(sorted(self.stages))] = 1

    @always
    def has_short_text(self):
        return len("".join(list(self.stages))) < 9  # here
""").replace('"abcde"', '"abcdef"'),
        {"list(self.stages)": "sorted(self.stages)"},
        {"strict": True},
    ),
    "a step prefers a node": Case(
        "symmetry",
        "select with choose(...)",
        """
class Worker(Node):
    jobs: int = var(0)

class Slow(Model):
    def setup(self):
        self.workers = self.make(Worker, 3, "w")

    @action
    def accept(self):
        idle = [w for w in self.workers if w.jobs < 200]
        require(idle)
        min(idle).jobs += 1  # here
""",
        {"min(idle)": "choose(idle)", "200": "9"},
    ),
    "a process holds a variable in a pause": Case(
        "states without sharing",
        "in a statement of its own, and use seen after that",
        with_set("""
    @process
    def copy(self):
        self.seen.add((yield from self.fetch()))  # here

    def fetch(self):
        yield
        return 0
""").replace("range(10)", "range(7)"),
        {"self.seen.add((yield from self.fetch()))": "n = yield from self.fetch(); self.seen.add(n)"},
    ),
    "a process holds a dict": Case(
        "merged steps",
        "in a tuple or a frozen dataclass",
        with_database("""
    @process
    async def read(self, c: Client):
        order = dict(id=1, total=2)
        for _ in range(4):
            await self.db.select("t", id=len(order))  # here
"""),
        {"dict(id=1, total=2)": "(1, 2)"},
        {"merge_steps": "on"},
    ),
    "the model has the name of a private variable": Case(
        "merged steps",
        "rename your own attribute",
        with_database(f"""
        self._sockets = 2  # here
        self.limit = self._sockets
{_SELECTS}"""),
        {"_sockets": "sockets"},
        {"merge_steps": "on"},
    ),
    "a property observes steps": Case(
        "merged steps",
        "check is_true in a smaller model",
        with_database(f"""{_SELECTS}
    @every_step  # here
    def is_true(self):
        return not self.db.rows("t")
"""),
        {"@every_step": "@always"},
    ),
    "a service has many states": Case(
        "footprints of a service",
        "give log1 fewer consumers, partitions or records",
        """
class Worker(Node): ...

class Slow(Model):
    def setup(self):
        [self.log] = self.make(Log, 1, "log")  # here
        self.log.append("a")
        self.make(Worker, 3, "w")

    @process
    async def consume(self, w: Worker):
        consumer = self.log.subscribe("g")
        while True:
            await consumer.poll()
""",
        {"Worker, 3": "Worker, 1"},
    ),
}
