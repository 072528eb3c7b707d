"""Writes models whose data has a fixed shape, with conjunctions as invariants.

Most statements keep the shape. A few alias, move or resize a container, or need the real object.
"""

from random import Random
from textwrap import indent

from model_checker.plain_python.generator import Program

HEADER = """\
import heapq
import json
from copy import copy, deepcopy
from dataclasses import dataclass
from itertools import combinations
from typing import Literal

from dscheck import Model, Node, action, always, before, choose, each, every_step, require, var


{decorator}class Row:
{fields}

    def flip(self):
        self.n = 1 - self.n


def make_row():
    return {row}


def is_small(row, limit=2):
    total = sum(row.pair)
    if total > limit + 1:
        return False
    return row.n < limit and len(row.log) < limit


class Peer(Node):
    rows: {annotation} = var({declared})


class Generated(Model):
    seen: object = var(None)
    steps: int = var(0)

    def setup(self):
        for p in self.make(Peer, {peers}, "p"):
            {setup}
"""
DATACLASS = "    n: int\n    pair: list\n    log: list"
CLASS = "    def __init__(self, n, pair, log):\n        self.n, self.pair, self.log = n, pair, log"

LIST, DICT = "[make_row(), make_row()]", "{0: make_row(), 1: make_row()}"
HOLDERS = [  # the annotation, the declared value, the setup, and the rows
    ("list", LIST, "pass", "p.rows"),
    ("list", "[]", f"p.rows = {LIST}; p.rows[0].n = choose((0, 1))", "p.rows"),
    ("object", "None", f"p.rows = {LIST}", "p.rows"),
    ("object", "None", f"p.rows = {DICT}", "p.rows.values()"),
    ("dict", "{}", f"p.rows = {DICT}", "p.rows.values()"),
    ("dict[Literal[0, 1], object]", "each(None)", f"p.rows = {DICT}", "p.rows.values()"),
]

KEEPING = [
    "a.n = 1 - a.n",
    "a.n += 1",
    "a.flip()",
    "a.n, b.n = b.n, a.n",
    "a.pair[i] += 1",
    "a.pair[-1] = b.pair[0]",
    "a.pair = [b.n, a.n]",
    "a.pair = b.pair[::-1]",
    "a.pair[:] = b.pair",
    "a.pair.reverse()",
    "a.pair.sort()",
    "a.pair.append(a.pair.pop(0))",
    "a.log.append(a.n)",
    "a.log = list(b.pair[:1])",
    "choose(list(ROWS)).n = 1",
    "p.rows[i] = make_row(); a.n = 2",
    "p.rows[i] = deepcopy(b)",
    "p.rows = deepcopy(p.rows); self.seen = a.n",
    "require(a.pair <= b.pair)",
    "require(a.n == b.n)",
    "self.seen = a.pair == b.pair, a is b, 1 in a.pair",
    "self.seen = deepcopy(a)",
    "self.seen = type(a).__name__, isinstance(a.pair, list), str(a.pair)",
    "p.rows[0], p.rows[1] = p.rows[1], p.rows[0]",
    "a.pair, b.pair = b.pair, a.pair",
    "a.log, b.log = b.log, a.log",
]
DISTURBING = [
    "a.pair = b.pair",
    "a.log = b.log",
    "a.log = a.pair",
    "p.rows[i] = b",
    "p.rows[i] = copy(b)",
    "self.seen = a",
    "self.seen = a.log",
    "self.seen = a.pair; a.pair = [0, 0]",
    "a.pair.append(0)",
    "a.pair += [0]",
    "a.pair = (1, 0)",
    "a.extra = 1",
    "p.rows[0], p.rows[1] = p.rows[1], make_row()",
    "heapq.heapify(a.pair)",
    "self.seen = json.dumps(a.pair)",
]
CHECKS = [
    "if not all(row.n <= LIMIT and row.pair[0] <= LIMIT for row in ROWS): return False",
    "if any(x > LIMIT or x < 0 for row in ROWS for x in row.pair): return False",
    "for row in ROWS:\n    if not is_small(row, limit=LIMIT): return False",
    "for row in ROWS:\n    if not row.log: continue\n    if row.log[0] >= LIMIT: return False",
    "for row in ROWS:\n    if row.n: break\n    if row.pair[1] >= LIMIT: return False",
    "for k, row in enumerate(ROWS):\n    if k and row.n >= last + LIMIT: return False\n    last = row.n",
    "most = 9\nfor row in ROWS:\n    if row.n >= most + LIMIT: return False\n    most = row.n",
    "if not all(x.n + y.n <= LIMIT for x, y in combinations(ROWS, 2)): return False",
    "if not (p.rows[0].n < LIMIT and 9 // (LIMIT - p.rows[0].n)): return False",
    "if not (9 // (LIMIT - p.rows[1].n) and p.rows[1].n < LIMIT): return False",
    "unused = 1 // (LIMIT - len(p.rows[0].log))",
    "first = p.rows[0]\nif first.n and not (first.pair[0] < LIMIT and first.pair[1] < LIMIT): return False",
    "assert p.rows[0].n <= LIMIT and p.rows[1].n <= LIMIT",
]


def generate_nested(seed: int) -> Program:
    rng = Random(seed)
    kind = rng.choice(["dict", "dataclass", "class"])
    annotation, declared, setup, rows = rng.choice(HOLDERS)
    source = HEADER.format(
        decorator="" if kind == "class" else "@dataclass\n",
        fields=CLASS if kind == "class" else DATACLASS,
        row='{"n": 0, "pair": [0, 1], "log": []}' if kind == "dict" else "Row(0, [0, 1], [])",
        annotation=annotation,
        declared=declared,
        peers=rng.choice([1, 1, 2]),
        setup=setup,
    )
    for number in range(3):
        lines = ["require(self.steps < 3)", "self.steps += 1", "a, b = p.rows[i], p.rows[1 - i]"]
        lines += rng.sample(KEEPING, 2)
        if rng.random() < 0.25:
            lines.insert(rng.randint(3, 5), f"if self.steps == {rng.randint(1, 3)}: {rng.choice(DISTURBING)}")
        source += _define("action", f"act{number}(self, p: Peer, i: range(2))", lines)
    checks = [check.replace("LIMIT", str(rng.randint(2, 4))) for check in rng.sample(CHECKS, 3)]
    if rng.random() < 0.5:
        invariant = _define("always", "check(self, p: Peer)", [*checks, "return self.steps < 4"])
    else:
        loop = ["for p in self.all(Peer):", indent("\n".join(checks), "    "), "return True"]
        invariant = _define("always", "check(self)", loop)
    if rng.random() < 0.2:
        result = "return p.rows[0].n <= before(lambda: p.rows[0]).n + 2"
        invariant += _define("every_step", "rises_slowly(self, p: Peer)", [result])

    def finish(text):
        head, separator, tail = text.replace("ROWS", rows).partition("def make_row")
        for field in ("n", "pair", "log", "extra") if kind == "dict" else ():
            tail = tail.replace(f".{field}", f'["{field}"]').replace("a.flip()", "a.update(n=1)")
        return head + separator + tail

    return Program(
        finish(source + invariant), finish(source), frozenset([kind]), depends_only_on_contents=False
    )


def _define(decorator, signature, lines):
    return f"\n    @{decorator}\n    def {signature}:\n" + indent("\n".join(lines), " " * 8) + "\n"
