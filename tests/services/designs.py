"""Generates small designs on the services, and compares their searches with and without merged steps.

In `tests/`, `python -m services.designs FIRST_SEED COUNT` compares further ones.
"""

from __future__ import annotations

import sys
import tempfile
import traceback
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from random import Random
from textwrap import indent

from dscheck import ModelError, Verdict, explore, replay
from dscheck.checker.search.reduction.symmetry import NotSymmetric

MAX_STATES = 4_000
LIVENESS = ("ends_up", "recurs", "settles", "responds", "recovers", "formula")
_OPTIONS = {"workers": 1, "auto_walks": False, "audit": "none", "allow_vacuous": True, "deadlock": False}

_HEADER = """
import asyncio
from contextlib import suppress

from dscheck import *
from dscheck.services import *


class Counter(Node):
    value: int = var(0)

    @remote
    def add(self):
        self.value = (self.value + 1) % 2
        return self.value

    @remote
    def get(self):
        return self.value


class Worker(Node):
    mark: int = var(0)


class Other(Node):
    mark: int = var(0)


def pause_at_name():
    yield "named"


class Design(Model):
    x: int = var(0)
    y: int = var(0)
    crashes: int = budget("crash", {crashes})
    losses: int = budget("lose", {losses})
    {further_budget}

    def setup(self):
        [self.counter] = self.make(Counter, 1, "counter")
        {setup}
        self.workers = self.make(Worker, {workers}, "w")
        self.others = self.make(Other, {others}, "o")

    def observe(self):
        nodes = [(one.mark, one.up) for one in self.workers + self.others]
        positions = [(at("done", self.first, w), {is_named}) for w in self.workers]
        return self.x, self.y, self.counter.value, nodes, positions, {contents}

    @always
    def is_safe(self):
        return not (({condition[0]}) and ({condition[1]}))

    @eventually
    def ends_up(self):
        return {condition[2]}

    @always_eventually
    def recurs(self):
        return {condition[3]}

    @eventually_always
    def settles(self):
        return {condition[4]}

    @leads_to
    def responds(self):
        return {condition[5]}, {condition[6]}

    @recoverable
    def recovers(self):
        return {condition[7]}

    @temporal
    def formula(self):
        return implies(always_eventually(lambda: {condition[8]}), eventually(always(lambda: {condition[9]})))
"""

_CONDITIONS = (
    *(f"self.{name} {test}" for name in ("x", "y", "counter.value") for test in ("== 0", "== 1", "!= 1")),
    "all(at('done', self.first, w) for w in self.workers)",
    "any(w.mark for w in self.workers)",
)
_ANYWHERE = (
    "seen = await self.counter.add()",
    "seen = await self.counter.get()",
    "seen = await self.counter.get()",
    "await asyncio.sleep(0)",
    "seen = 1 - seen",
    "seen = choose((0, 1))",
    "seen = self.x",
    "self.x = seen",
    "self.y = 1 - self.y",
    "w.mark = seen",
    "require(self.y == seen)",
    "await pause_at_name()",
    "seen = int(self.workers[0].up)",
    "while await self.counter.get() == seen:\n    pass",
    "while await self.counter.get() == seen:\n    if choose((False, True)):\n        break",
)
_STATEMENTS = (
    "seen = len(await {db}.select('t', v=seen)) % 2",
    "seen = len(await {db}.select('t', id=1, for_update=True)) % 2",
    "seen = len(await {db}.select('t', for_update=True, skip_locked=True)) % 2",
    "await {db}.update('t', {{'v': 1 - seen}}, id=1)",
    "await {db}.update('t', {{'v': seen}}, id=2)",
    "await {db}.insert('t', id=2, v=seen)",
    "await {db}.delete('t', id=2)",
)
_QUEUE_CALLS = (
    "if seen:\n    await self.queue.publish(0)",
    "message = await self.queue.receive()\nseen = message.body\nawait self.queue.ack(message)",
    "message = await self.queue.receive()\nawait self.queue.nack(message)",
    "message = await self.queue.receive()\nawait asyncio.sleep(0)\nawait self.queue.reject(message)",
    "if message := await self.queue.receive(wait=False):\n    await self.queue.ack(message)",
)


class _Writer:
    def __init__(self, seed):
        self.random = random = Random(seed)
        self.service = random.choice(("", "Postgres", "Postgres", "MariaDB", "Queue", "SQS", "RabbitMQ"))
        self.is_sql = self.service in ("Postgres", "MariaDB")

    def write_design(self):
        random = self.random
        fault = random.choice(("", "", "crash", "crash", "restart", "lose", "lose", "partition"))
        shape = random.choice(("equal workers", "two kinds", "two kinds", "one node"))
        processes = [self._write_process("first", "Worker")]
        if shape != "equal workers":
            processes.append(self._write_process("second", "Other" if shape == "two kinds" else "Worker"))
        setup, contents = self._write_service()
        header = _HEADER.format(
            crashes=int(fault in ("crash", "restart")),
            losses=int(fault == "lose"),
            further_budget=f"more: int = budget({fault!r}, 1)" if fault in ("restart", "partition") else "",
            setup="; ".join(setup),
            workers=2 if shape == "equal workers" else 1,
            others=int(shape == "two kinds"),
            is_named="at('named', self.first, w)" if "pause_at_name" in processes[0] else "None",
            contents=contents,
            condition=random.choices((*_CONDITIONS, *self._list_service_conditions()), k=10),
        )
        return header + indent("".join(processes), "    ")

    def _list_service_conditions(self):
        if self.is_sql:
            return ("len(self.db.rows('t', v=1)) == 1", "len(self.db.rows('t')) == 1", "self.losses == 0") * 3
        if self.service:
            return ("bool(self.queue.ready)", "not self.queue.messages", "self.losses == 0") * 3
        return ()

    def _write_service(self):
        if self.is_sql:
            setting = self.random.choice(("", "", "", "lock_waits_expire", "idle_transactions_expire"))
            setup = [
                f"[self.db] = self.make({self.service}, 1, 'db')",
                "self.db.create_table('t')",
                "self.db.insert('t', id=1, v=0)",
                f"self.db.{setting} = True" if setting else "pass",
            ]
            return setup, "self.db.rows('t')"
        if self.service:
            setup = [f"[self.queue] = self.make({self.service}, 1, 'queue')", "self.queue.publish(1)"]
            return [*setup, "self.queue.count_limit = 1"], "self.queue.messages, self.queue.ready"
        return ["pass"], "None"

    def _write_process(self, name, node_class):
        random = self.random
        body = "\n".join(self._write_block() for _ in range(random.randint(1, 2)))
        if random.random() < 0.3:
            body = f"while True:\n{indent(body, '    ')}\n    await asyncio.sleep(0)"
        fair = random.choice((True, True, False, "strong"))
        head = f"\n@process(fair={fair!r})\nasync def {name}(self, w: {node_class}):\n    seen = 0\n"
        return f"{head}{indent(body, '    ')}\n"

    def _write_block(self):
        random, kind = self.random, self.random.random()
        if self.is_sql and kind < 0.6:
            level = random.choice(("read committed", "repeatable read", "serializable"))
            body = (
                f"async with self.db.transaction({level!r}) as tx:\n{indent(self._write_lines('tx'), '    ')}"
            )
        elif self.is_sql and kind < 0.75:
            lines = f"await connection.advisory_lock('k')\n{self._write_lines('connection')}"
            body = f"async with self.db.connect() as connection:\n{indent(lines, '    ')}"
        else:
            body = self._write_lines("self.db")
        if random.random() < 0.12:
            body = f"async with asyncio.timeout(1):\n{indent(body, '    ')}"
        handler = random.choice(("pass", "seen = 1 - seen", "self.y = 1", "w.mark = 1"))
        return f"try:\n{indent(body, '    ')}\nexcept (TimeoutError, SqlError):\n    {handler}"

    def _write_lines(self, db):
        own = _STATEMENTS if self.is_sql else _QUEUE_CALLS if self.service else _ANYWHERE
        if self.service == "SQS":
            own = tuple(line.replace("reject", "nack") for line in own)
        kinds = self.random.choices((own, _ANYWHERE), (3, 2), k=self.random.randint(1, 3))
        return "\n".join(self.random.choice(kind).format(db=db) for kind in kinds)


def load_design(seed, folder):
    path = Path(folder) / f"design{seed}.py"
    path.write_text(_Writer(seed).write_design())
    module = module_from_spec(spec := spec_from_file_location(path.stem, path))
    sys.modules[path.stem] = module
    spec.loader.exec_module(module)
    return module.Design


def list_observed_steps(result):
    """Return each change of all that a property could read, and the values in which runs can end."""
    system, search = result.graph.system, result.graph.search
    observed = []
    for index in range(result.states):
        with system.reading(search.state(index)):
            observed.append(repr(system.model.observe()))
    steps, ends = set(), set()
    for index, before in enumerate(observed):
        successors = search.successors(index)
        steps |= {(before, observed[to]) for _, _, to in successors if observed[to] != before}
        ends |= set() if successors else {before}
    return steps, ends


def decide(design, **options):
    """Return the verdict. A counterexample must also be one without any reduction, and be fair."""
    try:
        result = explore(design(), **(_OPTIONS | options))
    except ModelError as error:
        if "never gets its turn" not in str(error):  # a loop that only asyncio's own fairness rules out
            raise
        return Verdict.VIOLATED
    if result.verdict is Verdict.VIOLATED and result.has_merged_steps:
        assert replay(result.to_json(), design()).verdict is Verdict.VIOLATED, result
    return result.verdict


def compare(design, seed):
    """Require the same behaviour and verdicts. Return both counts of states, or None if they are too high."""
    full = explore(design(), properties=[], states=MAX_STATES, **_OPTIONS)
    if full.stop == "states":
        return None
    assert full.stop == "exhausted", full
    merged = explore(design(), properties=[], merge_steps="on", **_OPTIONS)
    assert list_observed_steps(merged) == list_observed_steps(full)
    for name in Random(seed).sample(LIVENESS, 2):
        expected = decide(design, properties=[name], merge_steps="off")
        assert decide(design, properties=[name], merge_steps="on") is expected, name
    safety = {"properties": ["is_safe"]} if seed % 3 else {"properties": [], "deadlock": True}
    expected = decide(design, merge_steps="off", **safety)
    try:
        actual = decide(design, merge_steps="on", symmetry="on", **safety)
    except NotSymmetric:
        actual = decide(design, merge_steps="on", **safety)
    assert actual is expected, safety
    return full.states, merged.states


if __name__ == "__main__":
    first, count = map(int, sys.argv[1:3])
    counts, failed = [], []
    with tempfile.TemporaryDirectory() as folder:
        for seed in range(first, first + count):
            try:
                counts.append(compare(load_design(seed, folder), seed))
            except Exception:
                print(f"seed {seed}: {traceback.format_exc(limit=-1)}", flush=True)
                failed.append(seed)
    compared = [pair for pair in counts if pair]
    reduced = sum(full > merged for full, merged in compared)
    print(f"{len(compared)} agree, of which {reduced} were reduced; {len(failed)} differ")
    print(f"{len(counts) - len(compared)} have too many states, and were not compared")
    sys.exit(bool(failed))
