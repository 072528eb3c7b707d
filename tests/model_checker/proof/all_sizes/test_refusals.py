"""Code without an exact translation is refused, with its line and a text that names the construct."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from dscheck.checker.proof.all_sizes.logic.terms import term_table
from dscheck.checker.proof.all_sizes.strategy import infer_proof
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from model_checker.proof.all_sizes.constructs import split_blocks
from model_checker.proof.all_sizes.snippets import load_model, load_snippet, translate

MARK = "  # "
"""Separates the line that is refused from the start of the refusal's text."""

# Each of these differs from CPython if it is translated like the code around it.
DECEPTIVE = split_blocks("""
m.maybe = set()
for n in nodes:  # a loop whose result may depend on the order
    if m.maybe is not None:
        n.flag = True
    m.maybe = None

m.maybe = set()
lazy = (n for n in nodes if m.maybe is None)
m.maybe = None
m.out = frozenset(lazy)  # a generator or a view that is used after a change

own = set()
own.update(n for n in nodes if len(own) < 2)  # a generator that reads the container that it fills
m.out = len(own)

own = []
own.extend(n.x for n in nodes if n.x not in own)  # a generator that reads the container that it fills
m.out = len(own)

own = set(nodes)
own.difference_update(n for n in nodes if len(own) > 1)  # a generator that reads the container
m.out = len(own)

pairs = {(n.x, 1) for n in nodes}
firsts = [u for u, _ in pairs]
found = []
for pair in pairs:
    found.append(1)
m.out = len(found)  # a count or sum over

holder = {1: m.count}
holder[1].add()  # the attribute `add`

m.out = m.count  # a counter, each(...) or the model as the value of a variable
m.out = None

row = []
rows = [row] * 2  # this operation on nested lists
row.append(1)
m.out = len(rows[0])

own = {1: "one"}
own[True] = "true"  # equal members or keys of different types
m.out = any(key is True for key in own)

m.out = any(key is True for key in {1: 0} | {True: 0})  # equal members or keys of different types

m.out = any(one is True for one in {1, 2} & {True})  # equal members or keys of different types

m.out = sum(isinstance(one, Point) for one in {(1, 0)} & {Point(1)})  # equal members or keys of

m.out = m.p in m.ints  # equal members or keys of different types

m.out = "ab" in Word.AB  # `in` with an enum

m.out = 1 in Color  # `in` with an enum

m.out = [] in m.d.keys()  # a member or key that is mutable

unused = m.s.size  # the attribute `size` of a text or a container

m.out = len((k for k in (1, 2)) * 2)  # this operation on a generator or a view

m.out = str(k for k in (1, 2)) == "[1, 2]"  # a generator or a view as an argument of str

m.out = tuple(reversed({(1, 2)} if m.p else [1]))  # `reversed` of something other than a sequence

m.out = tuple(itertools.product((1, 2), repeat=-1))  # -1 as a number of items

m.out = copy.copy(SENTINEL) is SENTINEL  # a copy of an object

m.out = "ab"[::0]  # a slice with these limits

m.out = tuple(ORDER["a":])  # a slice with these limits
""")

OTHERS = split_blocks("""
m.t = m.s  # a container that a variable would share with another holder; store a copy

own = set()
m.s = own
m.t = own  # a container that a variable would share

own = set()
m.s = own
own.add(a)  # a change through a local, after its container was stored; use the variable

own = set()
m.s = own
m.s.add(a)
m.out = len(own)  # a container that a variable would share

own = set()
for n in nodes:
    n.votes = own  # a container that a variable would share

m.groups = dict.fromkeys((False, True), set())  # a container that a variable would share

alias = m.s
m.s = set()
alias.add(a)  # a use of a container after its variable or entry was assigned another

alias = m.sets.pop(1)
m.out = len(alias)  # a use of a container after its variable or entry was assigned another

ORDER.append(1)  # a change of a list that is a constant, or part of a message

for n in nodes:
    m.out = n  # a loop whose result may depend on the order

for n in nodes:  # a loop whose result may depend on the order
    n.x = a.x + 1

for n in nodes:  # a loop whose result may depend on the order
    if len(m.s) < 2:
        m.s.add(n)

for n in nodes:  # a loop whose result may depend on the order
    m.count += 1

for n in {a, b}:  # a loop whose result may depend on the order
    m.out = n

for n in nodes:  # `break` in a loop
    n.flag = True
    break

for n in nodes:  # `return` in a loop that also changes something
    n.flag = True
    if n.x:
        return

total = 0
for n in nodes:
    total += n.x  # a local that a loop carries

for n in nodes:
    pass
m.out = n  # a local that a loop carries

for n in m.s:  # a loop that changes what it iterates over
    m.s.discard(n)

for n in (k for k in nodes if not a.flag):  # a loop that changes what it iterates over
    n.flag = True

for key, members in m.sets.items():  # a loop that changes what it iterates over
    m.sets[0] = set()

for n in nodes:
    n.boss = choose(nodes)  # `choose` in a loop

while m.i < m.j:  # a `while` loop without a constant limit
    m.i += 1

m.out = len([m.s.add(n) for n in nodes])  # a comprehension with a side effect

m.out = any(map(m.s.add, nodes))  # a function with a side effect as an argument

lazy = (n for n in nodes if n.flag)
m.out = any(lazy), any(lazy)  # a generator that is used more than once

lazy = zip(nodes, nodes)
m.out = any(lazy), any(lazy)  # a generator that is used more than once

lazy = itertools.chain(nodes)
m.out = any(lazy), any(lazy)  # a generator that is used more than once

limit = 1
lazy = (n for n in nodes if n.x > limit)
limit = 0
m.out = any(lazy)  # a generator or a view that is used after a change

keys = m.d.keys()
m.d[a] = 1
m.out = len(keys)  # a generator or a view that is used after a change

m.out = frozenset({n.x: n for n in nodes})  # a dict whose keys are computed from the items of a loop

m.out = list(m.s)[0]  # the positions of items in a collection of unknown size or order

m.out = max(m.s, m.t)  # the least or greatest of sets or lists

m.out = max(m.i, m.p)  # equal members or keys of different types

m.out = m.i is m.j  # `is` between numbers, texts or containers; write `==`

m.out = a.name == "s7"  # a comparison of a node's name with a text

m.out = m.i / 2  # the operator `/`

m.out = 0.5  # a float object

m.out = str(m.i)  # this operation on a value that depends on the state or on a free parameter

m.out = id(a)  # a call of id

m.out = m.params  # the attribute `params`

m.size = 1  # an assignment to `size`, which is no variable

require((m.p, m.q))  # a guard that may be true by mistake

try:  # a `try` that could catch a failed guard
    require(m.p)
except BaseException:
    m.out = 1

k = 1
del k  # `del` of a local or an attribute
""")

MODELS = split_blocks("""
class Example(Model):
    log: list[int] = var([])  # the list Example.log

class Example(Model):
    value: object = var(0)  # equal values of different types, such as 1 and True, in value
    @action
    def step(self):
        self.value = True

class Example(Model):
    log: tuple = var(())  # a value that keeps growing in log
    @action
    def step(self):
        self.log += (1,)

class Server(Node):  # Server.up, which overrides a member of Node
    up = False
class Example(Model):
    def setup(self):
        self.make(Server, 2, "s")

class Example(Model):  # Example.all, which overrides a member of Model
    def all(self, kind):
        return super().all(kind)[:7]

class Example(Model):
    size: int = param(3)
    def setup(self):
        if self.size > 6:
            self.make(Base, 1, "s")  # `make` in a loop, or under a condition

class Example(Model):
    def setup(self):
        self.remove(self.make(Base, 2, "s")[0])  # a call of remove

class Example(Model):
    size: int = param(3)
    def setup(self):
        self.domain(Value, range(self.size))
    @action
    def step(self, values: frozenset[Value]):  # the subsets of a domain
        pass

class Example(Model):
    bits: set[Literal[0, 1]] = var(set())
    @action
    def step(self):
        self.bits.add(True)  # equal members or keys of different types

class Vote(Message):
    term: int
class Example(Model):
    def setup(self):
        [self.node] = self.make(Base, 1, "s")
        self.node.send(self.node, Vote(term=1))
    @receive
    def on_vote(self, node: Base, vote: Vote):
        require(Vote(term=True, src=node, dst=node) in self.in_flight(Vote))  # equal members or keys

class Ping(Message):
    pass
class Example(Model):
    def setup(self):
        [node] = self.make(Base, 1, "s")
        node.send(node, Ping())
    @receive
    def on_pings(self, node: Base, pings: tuple[Ping, ...]):  # a handler that takes a batch
        pass

class Example(Model):
    @process
    def run(self, k: bool):  # a process that is `async`, makes remote calls, or has a parameter
        yield

class Example(Model):
    @process
    def run(self):
        for k in (2, 1):  # a loop that pauses, over something other than nodes or ints
            yield
""")

IDLE_ACTION = """
    @action
    def wait(self):
        pass
"""


def get_text(source: str) -> str:
    return source.partition(MARK)[2].splitlines()[0]


def check_refusal(cls: Any, source: str) -> None:
    with term_table(), pytest.raises(Unsupported) as caught:
        translate(cls(), [*cls.parameters()])
    text = get_text(source)
    assert str(caught.value)[: len(text)] == text
    assert caught.value.place is not None
    file, line = caught.value.place
    assert MARK in Path(file).read_text().splitlines()[line - 1]


@pytest.mark.parametrize("body", DECEPTIVE, ids=get_text)
def test_deceptive_code_is_refused(body: str) -> None:
    check_refusal(load_snippet(body), body)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("body", OTHERS, ids=get_text)
def test_statement_is_refused(body: str) -> None:
    check_refusal(load_snippet(body), body)


@pytest.mark.parametrize("source", MODELS, ids=get_text)
def test_declaration_is_refused(source: str) -> None:
    check_refusal(load_model(source + IDLE_ACTION), source)


def test_refusal_is_reported_with_its_place() -> None:
    inference = infer_proof(load_snippet("m.out = m.i / 2")(), [], 1, lambda: None)
    assert not inference.is_proved
    assert inference.obstacle.startswith("not translated in ")
    assert inference.obstacle.endswith(": the operator `/`")


@pytest.mark.slow
def test_local_that_is_unassigned_at_a_pause_is_refused() -> None:
    cls = load_model("""
    class Example(Model):
        x: int = var(0)

        @process
        def run(self):
            if self.x:
                k = 1
            yield
            if self.x:
                self.x = k

        @always
        def is_zero(self):
            return self.x == 0
    """)
    inference = infer_proof(cls(), ["is_zero"], 1, lambda: None)
    assert inference.obstacle.endswith(": a local that is unassigned at a `yield`, and read later")
