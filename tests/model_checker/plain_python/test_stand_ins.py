"""No result shows that a method has got a proxy, a sorted set or a read-only constant."""

from __future__ import annotations

import heapq
import marshal
import reprlib
from collections import Counter
from dataclasses import dataclass

import pytest

from dscheck import (
    Model,
    ModelError,
    Verdict,
    action,
    always,
    every_step,
    explore,
    follow,
    prove,
    require,
    var,
)
from dscheck.checker.notation.precision import Precision
from dscheck.checker.rules.system import System
from dscheck.models.commit.two_phase_commit import TwoPhaseCommit
from model_checker.plain_python.comparison import Comparison

SOURCE = """
import heapq, json, marshal, pickle, reprlib
from collections import Counter, OrderedDict, deque
from dataclasses import dataclass
from xmlrpc.client import dumps

from dscheck import Message, Model, Node, action, always, before, every_step, receive, require, var

@dataclass(unsafe_hash=True)
class Job:
    tries: int = 0

class Peer(Node):
    pass

class Note(Message):
    members: object

class Box(Model):
    LIMITS = {{"low": [1]}}
    steps: int = var(0)
    result: object = var(None)
    members: set = var({{1}})
    items: list = var([1, 2, 3, 4, 5])
    others: list = var([9])
    queue: deque = var(deque([1, 2, 3, 4, 5]))
    entries: dict = var({{}})
    table: dict = var({{"a": {{1}}, "b": {{2}}}})
    nested: object = var(([{{1}}],))

    def setup(self) -> None:
        self.sizes = [1, {{2}}]
        (self.peer,) = self.make(Peer, 1, "p")
        {setup}

    @action
    def step(self) -> None:
        require(self.steps < 3)
        self.steps += 1
        {step}

    @receive
    def on_note(self, p: Peer, m: Note) -> None:
        self.result = marshal.loads(marshal.dumps(m.members))

    @always
    def is_fine(self) -> bool:
        return {invariant}
"""
HOLDERS = ("members", "items", "entries", "table", "nested", "sizes", "LIMITS")

# Each case has the step, and optionally the invariant and a statement of `setup`.
CASES = {
    **{f"marshal {name}": (f"self.result = marshal.loads(marshal.dumps(self.{name}))",) for name in HOLDERS},
    "marshal an assigned set": ("self.members = {2}; self.result = marshal.dumps(self.members, 2).hex()",),
    "marshal a set in a dict": ("self.result = marshal.dumps(self.entries, 2).hex(); self.entries[1] = {1}",),
    "marshal a set in a message": ("self.peer.send(self.peer, Note(members={self.steps}))",),
    "marshal a shared set": (
        "self.entries[1] = self.members; self.members.add(2); "
        "self.result = marshal.dumps(self.members, 2).hex()",
    ),
    "marshal in a property": ("self.members.add(self.steps)", "len(marshal.dumps(self.members, 2)) < 20"),
    "marshal in setup": ("pass", "bool(self.result)", "self.result = marshal.dumps(self.table, 2).hex()"),
    "dispatch on the class": ("self.result = dumps((self.items, self.entries))",),
    "json": ("self.entries['a'] = 1; self.result = json.dumps([self.entries, self.items])",),
    "an error of the library": ("self.result = json.dumps(self.members)",),
    "an error after the library": ("heapq.heappush(self.items, 1); self.result = 1 // (self.steps - 2)",),
    "a proxy in a real variable": (
        "heapq.heappush(self.items, 0); self.items, self.others = self.others, self.items",
    ),
    "silent for a list": (
        "self.items.append(0); self.result = reprlib.repr(self.items)",
        "'.' not in str(self.result)",
    ),
    "silent for a deque": ("self.queue.append(0)", "'.' not in reprlib.repr(self.queue)"),
    "silent for a set": (
        "self.result = b'dscheck' in pickle.dumps(self.members, 4)",
        "not self.result",
    ),
    "silent for a constant": (
        "self.result = b'dscheck' in pickle.dumps(self.sizes, 4)",
        "not self.result",
    ),
    "no change during iteration": ("[self.members.add(member) for member in self.members]",),
    "a key for a moment": ("self.table['c'] = set(); self.result = len(self.table); del self.table['c']",),
    "a mutable member": ("self.members.add(Job(self.steps))", "Job(3) not in self.members"),
    "a mutable member in a tuple": ("self.members.add((1, Job(self.steps % 2)))",),
    "a mutable member in a table": ("self.table['a'].add(Job(self.steps))", "len(self.table['a']) < 4"),
    "a mutable member in an assigned set": ("self.members = {Job(self.steps)}",),
    "a mutable key": (
        "self.entries[Job()] = self.entries.get(Job(), 0) + 1",
        "3 not in self.entries.values()",
    ),
    "a mutable key in setup": ("self.entries[Job()] += 1", "True", "self.entries[Job()] = 0"),
    "only a lookup": (
        "self.result = Job() in self.members, self.entries.get(Job()); self.members.discard(Job())",
    ),
    "a subclass": (
        "self.entries = Counter(self.entries); self.entries['a'] += 1",
        "self.entries.get('a') != 3",
    ),
    "a subclass that stays": (
        "self.entries = Counter() if self.steps == 1 else self.entries; self.result = self.entries['a']",
    ),
}


def write_model(step: str, invariant: str = "True", setup: str = "pass") -> str:
    return SOURCE.format(step=step, invariant=f"self.steps >= 0 and ({invariant})", setup=setup)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", CASES)
def test_a_search_agrees_with_python(name):
    comparison = Comparison(write_model(*CASES[name]), depends_only_on_contents=False)
    assert [comparison.compare(mode) for mode in ("footprints", "direct")] == [[], []]


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", CASES)
def test_other_searches_agree_with_python(name):
    comparison = Comparison(write_model(*CASES[name]), depends_only_on_contents=False)
    for mode in ("resume", "symbolic", "walks", "prove"):
        assert comparison.compare(mode) == [], mode


def find_precision(model: Model, **options) -> Precision:
    return explore(model, **options).graph.system.model.layout.precision


class Scheduler(Model):
    jobs: list[int] = var([])
    votes: set[str] = var(set("abcdefgh"))
    saved: object = var(None)


class Pushing(Scheduler):
    @action
    def push(self) -> None:
        if not self.jobs:
            heapq.heappush(self.jobs, len(self.votes))

    @always
    def is_sorted(self) -> bool:
        return self.jobs in ([], [8])


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "auto"])
def test_only_the_variable_that_needs_it_loses_its_proxy(direct):
    assert find_precision(Pushing(), direct=direct) == Precision(real=frozenset(["Pushing.jobs"]))


@pytest.mark.slow
def test_the_abstract_model_keeps_its_proxies():
    class WithHeap(TwoPhaseCommit):
        jobs: list[int] = var([])

        @action
        def enqueue(self) -> None:
            heapq.heapify(self.jobs)

    layout = explore(WithHeap(nodes=2)).graph.system.spec.model.layout
    owners = {(one.owner, one.name) for one in (*layout.places, *layout.collections)}
    assert owners
    assert not any(layout.has_real_object(*owner) for owner in owners)


def test_an_exception_that_recurs_changes_neither_precision_nor_numbering():
    class Failing(Scheduler):
        @action
        def fail(self) -> None:
            self.saved = 1 // ("z" in self.votes)

    def list_observations(system: System) -> list[set[int]]:
        slots = system.encoding.slots
        return [one.observations() for one in (*slots.all(), *(group for _, group in slots.groups()))]

    confirmed, unconfirmed = System(Failing()), System(Failing())
    (footprint,) = confirmed.runs(0, confirmed.initial[0])
    unconfirmed.run(0, lambda observation: observation.evaluate(unconfirmed.initial[0]), ())
    assert isinstance(footprint.error, ZeroDivisionError)
    assert list_observations(confirmed) == list_observations(unconfirmed)


@pytest.mark.parametrize("direct", ["off", "on"])
def test_the_order_of_a_plain_set_is_no_reason_to_use_one(direct):
    class Ordered(Scheduler):
        @action
        def join(self) -> None:
            before = "".join(self.votes)
            self.votes = set("hgfedcba")
            self.saved = before, "".join(self.votes)

        @always
        def is_canonical(self) -> bool:
            return 1 // (self.saved is None or "".join(self.votes) != self.saved[0] == self.saved[1]) > 0

    result = explore(Ordered(), direct=direct)
    assert (result.verdict, result.graph.system.model.layout.precision) == (Verdict.INVALID, Precision())


@pytest.mark.slow
def test_a_step_property_gets_real_objects():
    class Saving(Pushing):
        @every_step
        def is_saved(self) -> bool:
            return marshal.loads(marshal.dumps(self.votes)) == self.votes

    assert explore(Saving()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_follow_and_prove_get_real_objects():
    class Saving(Pushing):
        @always
        def is_saved(self) -> bool:
            return marshal.loads(marshal.dumps(self.votes)) == self.votes

    assert follow(Saving(), [{"action": "push"}]).verdict is Verdict.HOLDS
    assert prove(Saving()).verdict is Verdict.HOLDS


def test_follow_notices_a_silent_difference():
    class Printing(Scheduler):
        @action
        def print(self) -> None:
            self.jobs += range(7)
            self.saved = reprlib.repr(self.jobs)

    log = [{"action": "print", "saved": reprlib.repr(list(range(7)))}]
    assert follow(Printing(), log).verdict is Verdict.HOLDS


@dataclass(unsafe_hash=True)
class Job:
    tries: int = 0


class Waiting(Model):
    waiters: set[Job] = var(set())
    flags: set[bool] = var(set())
    clock: dict[str, int] = var({})
    tally: Counter[str] = var(Counter())

    @action
    def wait(self) -> None:
        self.waiters.add(Job())
        self.clock = Counter(a=1)


def test_follow_compares_a_variable_that_is_one_value():
    for count, verdict in ((1, Verdict.HOLDS), (2, Verdict.VIOLATED)):
        log = [{"action": "wait", "clock": {"a": count}, "len(waiters)": 1}]
        assert follow(Waiting(), log).verdict is verdict


@pytest.mark.sampled(5)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (lambda self: setattr(self, "waiters", None), "is declared as a set, and cannot become None"),
        (lambda self: setattr(self, "waiters", [1]), r"cannot become \[1\]"),
        (lambda self: setattr(self, "tally", {}), "is declared as a Counter"),
        (lambda self: self.flags.add(Job()), "element of flags"),
    ],
)
def test_a_mistake_with_mutable_members_is_still_refused(mistake, message, direct):
    class Wrong(Waiting):
        @action
        def spoil(self) -> None:
            if self.waiters:
                mistake(self)

    with pytest.raises(ModelError, match=message):
        explore(Wrong(), direct=direct)


@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_real_list_of_booleans_is_a_guard(direct):
    class Flags(Model):
        flags: list[bool] = var([])

        @action
        def push(self) -> None:
            require(not self.flags)
            heapq.heappush(self.flags, True)

        @action
        def pop(self) -> None:
            require(self.flags)
            self.flags.pop()

    assert explore(Flags(), direct=direct).states == 2
