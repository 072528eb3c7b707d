"""A small model for each seed. `python -m model_checker.compiler --show SEED` prints one.

All models have the same variables, of every kind, with a few random initial states. A step changes some of
them, and stores all that it has calculated in `out`. A counter limits the number of steps in a run. Every
fourth model is a *protocol*, with fewer actions, but with messages, faults and longer runs.

Most methods catch their exceptions, so the search goes on after a run that CPython had to perform.
"""

from __future__ import annotations

import ast
from random import Random
from textwrap import indent
from typing import NamedTuple

from model_checker.compiler.kinds import Kind, parse_kind
from model_checker.compiler.statements import SENDS
from model_checker.compiler.writer import Scope, Writer, split_templates

IMPORTS = """\
import bisect, contextlib, functools, heapq, itertools, logging, math, operator
from collections import Counter, OrderedDict, defaultdict, deque
from copy import copy, deepcopy
from dataclasses import replace
from decimal import Decimal
from fractions import Fraction
from itertools import chain, combinations, pairwise, permutations, product

from model_checker.compiler.library import *
from model_checker.compiler.unusual import *
from dscheck import (
    Model, action, always, before, bound, budget, choose, each, every_step, leads_to, param, receive, require,
    sometimes, var,
)
"""

CAUGHT = "(LookupError, ValueError, ArithmeticError, StopIteration, RuntimeError)"

MODEL = """
class Generated(Model):
    network = {network!r}
    WIDTH = 4
    size: int = param(2)
{budgets}
    steps: int = var(0)
    out: object = var(None)
    number: int = var(0)
    flag: bool = var(False)
    text: str = var("")
    maybe: int | None = var(None)
    point: Point = var(Point(0))
    rank: Rank = var(Rank(0))
    history: tuple[int, ...] = var(())
    frozen: frozenset[int] = var(frozenset())
    leader: Cell | None = var(None)
    items: list[int] = var([])
    points: list[Point] = var([])
    line: deque[int] = var(deque())
    members: set[int] = var(set())
    colors: set[Color] = var(set())
    counts: dict[int, int] = var(dict())
    owners: dict[str, Cell] = var(dict())
    box: Box = var(Box())
    rows: list[list[int]] = var([])
    index: dict[str, set[int]] = var(dict())
    scores: dict[Cell, int] = var(each(0))
    queues: dict[Color, list[int]] = var(each([]))
    votes: dict[Color, set[Cell]] = var(each(set()))

    def setup(self):
        self.cells = self.make(Cell, {cells}, "c")
        self.first = self.cells[0]
        self.weights = [2, 0, -1]
        for number, cell in enumerate(self.cells):
            cell.number = number
        start = choose(range({starts}))
{initial}

    def scale(self, value):
        return value * self.size - self.number

    def count_items(self):
        return len(self.items) + sum(len(row) for row in self.rows)

    def get_items(self):
        return self.items

    def tick(self):
        self.number += 1
        return self.number

    @property
    def load(self):
        return len(self.line) - len(self.members)
"""

ASSIGNABLE = """
    number:int flag:bool text:str maybe:optional point:Point rank:Rank history:tuple[int]
    frozen:frozenset[int] points:list[Point] line:deque[int] colors:set[Color] owners:dict[str,Cell] box:Box
    members:set[int] counts:dict[int,int] items:list[int]
"""
READ_ONLY = """
    rows:seq[list[int]] index:map[str,set[int]] scores:map[Cell,int] queues:map[Color,list[int]]
    votes:map[Color,set[Cell]]
"""
"""Only special statements change these variables, since the others would store shared containers in them."""

INITIAL = {
    "self.scores[self.first]": "int",
    "self.queues[Color.RED]": "list[int]",
    "self.votes[Color.BLUE]": "set[Cell]",
    "self.rows": "list[list[int]]",
    "self.index": "dict[str,set[int]]",
    "self.first.journal": "list[int]",
    "self.first.heard": "set[Cell]",
    "self.cells[1].term": "int",
}
"""What else gets a random initial value."""

PARAMETERS = {"cell": "Cell", "color": "Color", "switch": "bool"}

PROPERTIES = [
    ("always", "return `int` != 7 or self.steps < 2"),
    ("always", "return `T` != `T` or `bool` or `bool` or self.steps < 2"),
    ("bound", "return bool(`bool` or `bool` or self.steps < 2)"),
    ("sometimes", "return bool(`bool` and self.steps or self.steps == 2)"),
    ("every_step", "return before(lambda: `K`) <= `K` or `bool` or before(lambda: self.steps) < 1"),
    ("every_step", "return before(lambda: self.items) == self.items or `int` != 3 or self.steps < 2"),
    ("leads_to", "return bool(`bool`), bool(`bool` or self.steps > 1)"),
]

NETWORK_READ = "log.append((len(self.in_flight(Pong)), tuple(self.in_flight(Ping, dst=cell))))"
"""Each handler ends with it."""

FAULTS = [(), ("crash",), ("crash", "restart"), ("partition",), ("lose",), ("duplicate",)]


class Program(NamedTuple):
    source: str
    depth: int | None = None
    """The limit for the search, which saves the runs in which only the guard on the counter fails."""


def read_names(text: str, prefix: str = "") -> dict[str, Kind]:
    return {prefix + name: parse_kind(kind) for name, kind in (entry.split(":") for entry in text.split())}


VARIABLES = Scope(read_names(READ_ONLY, "self.")).with_places(read_names(ASSIGNABLE, "self."))


def generate(seed: int) -> Program:
    rng = Random(seed)
    is_protocol = seed % 4 == 3
    network = rng.choice(["set", "bag", "fifo", "persistent"])
    faults = rng.choice(FAULTS[:4] if network == "persistent" else FAULTS) if is_protocol else ()
    starts = 1 if is_protocol else 3
    model = MODEL.format(
        network=network,
        budgets="".join(f"    {fault}_budget: int = budget({fault!r}, 1)\n" for fault in faults),
        cells=2 if is_protocol else 3,
        starts=starts,
        initial=indent("".join(write_start(rng, start) for start in range(starts)), " " * 8),
    )
    methods = [write_action(rng, number, is_protocol) for number in range(2 if is_protocol else 8)]
    if is_protocol:
        methods += write_handlers(rng)
    methods += [write_property(rng, number) for number in range(rng.randint(1, 2))]
    source = IMPORTS + model + indent("\n".join(methods), "    ")
    source = ast.unparse(ast.parse(source)) + "\n"  # without the redundant parentheses
    return Program(source, depth=None if is_protocol or "@leads_to" in source else 2)


def write_start(rng: Random, start: int) -> str:
    writer = Writer(rng)
    kinds = VARIABLES.assignable | {place: parse_kind(kind) for place, kind in INITIAL.items()}
    lines = [f"    {place} = {writer.write_expression(kind, Scope(), 0)}\n" for place, kind in kinds.items()]
    return f"if start == {start}:\n" + "".join(lines)


def write_step(rng: Random, header: str, scope: Scope, limit: int, ending: str = "") -> str:
    writer = Writer(rng)
    body = writer.write_block(scope, rng.randint(1, 4), 2)
    if ending:
        body += "\n" + writer.write_template(ending, scope)
    if rng.random() < 0.97 and "require(" not in body:  # a guard that fails inside `try` is not compiled
        body = f"try:\n{indent(body, '    ')}\nexcept {CAUGHT}:\n    log.append('raised')"
    lines = [f"require(self.steps < {limit})", "self.steps += 1", "log = []", body, "self.out = tuple(log)"]
    return header + "\n" + indent("\n".join(lines), "    ")


def write_action(rng: Random, number: int, is_protocol: bool) -> str:
    header, scope = f"@action\ndef step_{number}(self", VARIABLES
    if rng.random() < 0.25:
        name, kind = rng.choice(list(PARAMETERS.items()))
        header += f", {name}: {kind}"
        scope = Scope(scope.readable | {name: Kind(kind)}, scope.assignable)
    ending = rng.choice(split_templates(SENDS)) if is_protocol else ""
    return write_step(rng, header + "):", scope, 2, ending)


def write_handlers(rng: Random) -> list[str]:
    node = VARIABLES.with_places(read_names("term:int heard:set[Cell] journal:list[int]", "cell."))
    handlers = [
        ("Ping", "m.src:Cell m.items:tuple[int] m.value:int", "cell.reply(m, Pong(entries=`list[int]`))"),
        ("Pong", "m.dst:Cell m.entries:list[int]", "cell.journal += m.entries"),
    ]
    if rng.random() < 0.5:
        handlers.append(("LoudPing", "m.volume:int", "cell.broadcast(Ping(value=m.volume % 2))"))
    methods = []
    for message, fields, ending in handlers:
        header = f"@receive\ndef on_{message.lower()}(self, cell: Cell, m: {message}):"
        scope = Scope(node.readable | read_names(f"cell:Cell {fields}"), node.assignable)
        methods.append(write_step(rng, header, scope, 4, f"{ending}; {NETWORK_READ}"))
    return methods


def write_property(rng: Random, number: int) -> str:
    decorator, template = rng.choice(PROPERTIES)
    scope = Scope(VARIABLES.readable | {"cell": Kind("Cell")}, is_pure=True)
    body = Writer(rng).write_template(template, scope)
    otherwise = "False, True" if decorator == "leads_to" else "True"
    lines = f"try:\n    {body}\nexcept {CAUGHT}:\n    return {otherwise}"
    return f"@{decorator}\ndef property_{number}(self, cell: Cell):\n" + indent(lines, "    ")
