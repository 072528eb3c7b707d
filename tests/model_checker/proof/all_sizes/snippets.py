"""Builds a model around a few lines of Python, and compares its translation with CPython.

The lines become the action `step` of a model `m`. They can use the variables below, the list `nodes`, and the
arbitrary nodes `a` and `b`. The model has only the variables that they mention, each with an action that
scrambles it, so a random walk gives arbitrary states.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random
from textwrap import dedent, indent
from typing import Any, NamedTuple

from dscheck import Model, ModelError
from dscheck.checker.proof.all_sizes.logic.terms import term_table
from dscheck.checker.proof.all_sizes.logic.work import Work
from dscheck.checker.proof.all_sizes.samples.comparison import Comparison, compare_steps
from dscheck.checker.proof.all_sizes.samples.sampling import Encoded, Sampler
from dscheck.checker.proof.all_sizes.samples.states import tabulate
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem
from dscheck.checker.rules.audits.surroundings import run_precisely
from model_checker.notation.sources import load


class Variable(NamedTuple):
    declaration: str
    scramble: str
    """A statement that changes it, for any node `n` and any `k` from 0 to 2."""


OF_NODES = {
    "x": Variable("int = var(0)", "n.x = k"),
    "flag": Variable("bool = var(False)", "n.flag = k > 0"),
    "boss": Variable("Server | None = var(None)", "n.boss = choose(m.servers) if k else None"),
    "role": Variable("str | None = var('b')", "n.role = choose(('a', 'b', 'c', 'a', 'b', None))"),
    "votes": Variable("set[Server] = var(set())", "n.votes = n.votes ^ {choose(m.servers)}"),
    "next": Variable("dict[Server, int] = var(each(0))", "n.next[choose(m.servers)] = k"),
    "acks": Variable("Counter = var(counter(0))", "n.acks = k"),
}
OF_MODEL = {
    "i": Variable("int = var(0)", "m.i = choose(range(-2, 4))"),
    "j": Variable("int = var(1)", "m.j = k + 1"),
    "p": Variable("bool = var(False)", "m.p = k > 0"),
    "q": Variable("bool = var(False)", "m.q = k > 1"),
    "opt": Variable("int | None = var(None)", "m.opt = k - 1 if k else None"),
    "text": Variable("str = var('a')", "m.text = ('a', 'ab', '')[k]"),
    "color": Variable("Color = var(Color.RED)", "m.color = choose(Color)"),
    "point": Variable("Point = var(Point(0, 0))", "m.point = Point(k, choose((0, 1)))"),
    "entry": Variable("Entry | None = var(None)", "m.entry = Entry(k, n) if k else None"),
    "s": Variable("set[Server] = var(set())", "m.s = m.s ^ {n}"),
    "t": Variable("set[Server] = var(set())", "m.t = m.t | {n} if k else m.t - {n}"),
    "frozen": Variable("frozenset[Server] = var(frozenset())", "m.frozen = m.frozen ^ {n}"),
    "maybe": Variable("set[Server] | None = var(None)", "m.maybe = {n} if k else None"),
    "ints": Variable("set[int] = var(set())", "m.ints = m.ints ^ {k}"),
    "points": Variable("set[Point] = var(set())", "m.points = m.points ^ {Point(k, choose((0, 1)))}"),
    "edges": Variable(
        "set[tuple[Server, Server]] = var(set())", "m.edges = m.edges ^ {(n, choose(m.servers))}"
    ),
    "d": Variable("dict[Server, int] = var({})", "m.d.update({n: k}) if k else m.d.pop(n, 0)"),
    "sets": Variable("dict[int, set[Server]] = var({})", "m.sets.setdefault(k, set()).add(n)"),
    "table": Variable("dict[Server, int] = var(each(0))", "m.table[n] = k"),
    "named": Variable("dict[str, int] = var({'a': 0, 'ab': 1})", "m.named[choose(('a', 'ab'))] = k"),
    "groups": Variable("dict[bool, set[Server]] = var(each(set()))", "m.groups[k > 0].add(n)"),
    "count": Variable("Counter = var(counter(0))", "m.count = k"),
    "counts": Variable("dict[Server, Counter] = var(each(counter(0)))", "m.counts[n] = k"),
}

PRELUDE = """
import contextlib, dataclasses, enum, itertools, math, operator
from dscheck.checker.notation import Counter

LIMITS = {"a": 1, "ab": 2}
ORDER = [3, 1, 2]
SENTINEL = object()
Value = NewType("Value", int)

class Color(enum.Enum):
    RED = 1
    BLUE = 2

    def is_red(self):
        return self is Color.RED

class Word(enum.StrEnum):
    AB = "ab"

class Point(NamedTuple):
    u: int
    v: int = 0

    def total(self):
        return self.u + self.v

@dataclass(frozen=True)
class Entry:
    term: int
    node: object = None

    @property
    def later(self):
        return self.term + 1

def double(value, /, times=2, *, plus=0):
    return value * times + plus

def pack(*values, **named):
    return (*values, named.get("last"))

def each_with(items, test):
    for item in items:
        if test(item):
            yield item

def find(items, test):
    for item in items:
        if test(item):
            return item
    return None

def has(items, test):
    for item in items:
        if test(item):
            return True
    return False

class Base(Node):
    LIMIT = 2

    def rank(self):
        return 1
"""
_TEMPLATE = """{prelude}
class Server(Base):
{of_nodes}

    def rank(self):
        return super().rank() + self.LIMIT

    @staticmethod
    def twice(value):
        return 2 * value

    @classmethod
    def limit(cls):
        return cls.LIMIT

class Snippet(Model):
    size: int = param(3)
    first: object = var(None)
    second: object = var(None)
    out: object = var(None)
{of_model}

    def setup(m):
        m.servers = m.make(Server, m.size, "s")
        m.first = m.second = m.servers[0]

    @action
    def scramble_nodes(m, n: Server):
        m.first, m.second = n, m.first
{scramblers}
    {decorator}
    def step(m):
        a, b, nodes = m.first, m.second, m.servers
{body}
"""
_SCRAMBLER = """
    @action
    def scramble_{name}(m, n: Server, k: Literal[0, 1, 2]):
        {statement}
"""


def write_model(body: str, decorator: str = "@action") -> str:
    mentioned = set(re.findall(r"\.(\w+)", body))
    of_nodes, of_model = (
        {name: one for name, one in variables.items() if name in mentioned}
        for variables in (OF_NODES, OF_MODEL)
    )
    return _TEMPLATE.format(
        prelude=PRELUDE,
        of_nodes="\n".join(f"    {name}: {one.declaration}" for name, one in of_nodes.items()),
        of_model="\n".join(f"    {name}: {one.declaration}" for name, one in of_model.items()),
        scramblers="".join(
            _SCRAMBLER.format(name=name, statement=one.scramble)
            for name, one in (of_nodes | of_model).items()
        ),
        decorator=decorator,
        body=indent(dedent(body).strip(), " " * 8),
    )


def load_snippet(body: str, decorator: str = "@action") -> Any:
    return load(write_model(body, decorator), "from __future__ import annotations\n").Snippet


def load_model(source: str) -> Any:
    """Return the class `Example` of some source text."""
    return load(PRELUDE + dedent(source), "from __future__ import annotations\n").Example


def translate(model: Model, free: Sequence[str] = ("size",)) -> TransitionSystem:
    return TransitionSystem(model, free, Work(float("inf")))


@dataclass
class Tally:
    steps: int = 0
    """The successors that were compared."""
    states: int = 0
    inexact: int = 0
    """The states in which the translation has a further successor or exception."""

    def add(self, comparison: Comparison) -> None:
        self.steps += comparison.steps
        self.states += 1
        self.inexact += not comparison.is_exact


class _StepSampler(Sampler):
    """Only `step` is compared, since an exception in one step would hide the successors of all."""

    def list_steps(self, state: Encoded) -> list[int]:
        return [tree for tree in self.rules.trees("action") if self.rules.instances[tree].name == "step"]

    def list_successors(self, state: Encoded, trees: Sequence[int]) -> Iterator[tuple[int, Encoded | None]]:
        for tree in trees:
            try:
                yield from super().list_successors(state, [tree])
            except ModelError:
                yield tree, None

    def scramble(self, count: int) -> Iterator[Encoded]:
        random, state = Random(0), self.rules.initial[0]
        trees: dict[str, list[int]] = {}
        for tree in self.rules.trees("action"):
            trees.setdefault(self.rules.instances[tree].name, []).append(tree)
        trees.pop("step", None)
        for _ in range(count):
            yield state
            for instances in trees.values():
                for tree in random.choices(instances, k=random.choice((1, 3))):
                    _, after = next(self.list_successors(state, [tree]))
                    assert after is not None
                    state = after


def compare_property(sampler: Sampler, name: str, state: Encoded) -> Comparison:
    """A property that raises counts as false. The translation may be false more often, but never less."""
    system, rules = sampler.system, sampler.rules
    [declared] = [one for one in system.model.declared("always") if one.name == name]
    term = system.evaluate_property(declared.function, system.list_instances(declared), system.state)
    tables = tabulate(system, [sampler.decode(state)], sampler.sizes, sampler.parameters)
    translated = bool(tables.evaluate(term).all())
    trees = [tree for tree in rules.trees("always") if rules.instances[tree].name == name]
    real = all(rules.run_in(tree, state).result for tree in trees)
    assert real or not translated, f"{name} holds only in the translation"
    return Comparison(1, is_exact=real == translated)


def compare_snippet(
    body: str, states: dict[int, int], *, is_property: bool = False, is_sized: bool = False
) -> Tally:
    """Translate once, and compare this many states for each number of nodes."""
    cls, tally = load_snippet(body, "@always" if is_property else "@action"), Tally()
    with term_table():
        system = translate(cls(), () if is_sized else ("size",))
        system.steps = [step for step in system.steps if step.name == "step"]

        def compare(model: Model) -> list[Comparison]:
            sampler = _StepSampler(system, model, ["step"] if is_property else [])
            scrambled = sampler.scramble(states[model.params["size"]])
            if is_property:
                return [compare_property(sampler, "step", state) for state in scrambled]
            return [compare_steps(sampler, state) for state in scrambled]

        for size in states:
            for comparison in run_precisely(compare, cls(size=size)):
                tally.add(comparison)
    return tally


def compare_model(model: Model, instances: Sequence[Model], free: Sequence[str], count: int) -> Tally:
    """Compare all steps and properties in reachable states, and in mixtures of two such states."""
    tally, random = Tally(), Random(0)
    names = [one.name for one in model.declared("always")]
    with term_table():
        system = translate(model, free)

        def compare(instance: Model) -> None:
            sampler = Sampler(system, instance, names)
            tally.add(compare_steps(sampler, None))
            reached = list(_walk(sampler, random, 4 * count))
            for _ in range(count):
                first, second = random.choices(reached, k=2)
                mixed = [random.choice(pair) for pair in zip(first, second, strict=False)]
                for state in (first, mixed + first[len(mixed) :]):
                    tally.add(compare_steps(sampler, state))
                    tally.inexact += sum(
                        not compare_property(sampler, name, state).is_exact for name in names
                    )

        for instance in instances:
            run_precisely(compare, instance)
    return tally


def _walk(sampler: Sampler, random: Random, length: int) -> Iterator[Encoded]:
    """Unlike `Sampler.walk`, this passes over a step that raises."""
    state = random.choice(sampler.rules.initial)
    for _ in range(length):
        yield state
        trees = sampler.list_steps(state)
        random.shuffle(trees)
        successors = (
            after for _, after in sampler.list_successors(state, trees) if after not in (None, state)
        )
        state = next(successors, None) or random.choice(sampler.rules.initial)
