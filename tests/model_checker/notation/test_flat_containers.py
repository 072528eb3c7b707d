"""Later runs of `setup` get built-in containers. They must give the initial states that proxies give."""

from collections import deque
from copy import copy
from random import Random
from typing import Literal

import pytest

from dscheck import Model, Node, action, choose, each, require, var
from dscheck.checker.notation import flat_containers, setup
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError

STATEMENTS = [
    "self.log.append(n)",
    "self.log = [n, n % 2 == 0]",
    "self.log += [n]",
    "self.log.append([n])",
    "self.log.append([0])",
    "self.log.append(SHARED)",
    "self.log.append([SHARED])",
    "self.log.append((SHARED,))",
    "self.log = [[0]] * 2",
    "self.log.append([0]); self.table['a'] = self.log[-1]",
    "self.log.append([0]); self.x = self.log[-1]",
    "self.named[0] = {'a': [n % 2]}",
    "self.log = SHARED",
    "self.log = SHARED; self.log.append(n)",
    "self.log = self.s.log",
    "self.log = self.s.log = [n]",
    "self.log = (n,)",
    "old = self.log; self.log = [n]; old.append(1); self.x = len(old)",
    "self.x = self.log",
    "self.x = [self.table]",
    "self.kept = self.log",
    "self.kept = n",
    "self.queue.appendleft(n)",
    "self.queue = deque([1, n], maxlen=1)",
    "self.table['a'] = n",
    "self.table['a'] = False",
    "self.table['a'] = [n]",
    "self.table['z'] = n",
    "self.table = {'a': n, 'b': 1}",
    "self.table = {'b': n, 'a': 1}",
    "self.named[n % 3] = n",
    "self.named[n == 1] = n",
    "self.named = {2: n, n % 2: 0}",
    "self.named.pop('k', 0); self.named['k'] = n",
    "self.named[0] = {n}",
    "self.x = tuple(self.named)",
    "self.seen.add(str(n % 4))",
    "self.seen.discard('k')",
    "self.seen |= {n}",
    "self.seen = {True}",
    "self.seen = frozenset('ab')",
    "self.seen = {*'qwerty'}; self.x = tuple(self.seen)",
    "new = {'1'}; self.seen = new; new.add('2'); require('2' in self.seen)",
    "self.x = self.seen and self.seen.pop() or 0",
    "self.s.votes.add('a')",
    "self.s.votes = {'z'}",
    "self.s.log.append(choose((1, 2)))",
    "self.s.log.append(1); require(len(copy(self.s).log) > 0)",
    "log = self.log; require(n % 3 == 0)",
    "1 / 0",
]


def set_up(usual, rare):
    shared = [7]
    names = {"SHARED": shared, "choose": choose, "require": require, "copy": copy, "deque": deque}
    exec(f"def fill(self, n):\n {'; '.join(usual)}\n if n in (5, 6):\n  {rare}", names)
    fill = names["fill"]

    class Server(Node):
        log: list = var([])
        votes: set[Literal["a", "b"]] = var(set())

    class Starts(Model):
        x: object = var(0)
        log: list = var([0])
        queue: deque = var(deque())
        table: dict[Literal["a", "b"], object] = var(each(0))
        named: dict = var({"k": 0}, fixed_keys=False)
        seen: set = var({"k"})

        def setup(self):
            [self.s] = self.make(Server, 1, "s")
            fill(self, choose(range(9)))

        @action
        def wait(self):
            pass

    try:
        layout = Starts().layout
    except (ModelError, ZeroDivisionError) as error:
        return type(error), str(error), shared
    places = list(
        dict.fromkeys(map(str, [*layout.places, *(p for one in layout.starts for p in one.values)]))
    )
    starts = [
        (
            {str(place): format_value(value) for place, value in start.values.items()},
            {str(holder): keys for holder, keys in start.orders},
        )
        for start in layout.starts
    ]
    return starts, places, layout.precision, layout.reordered_in_setup, layout.sharing.is_used, shared


TOUCH_ALL = (
    "self.log.append(0); self.queue.append(0); self.table['b'] = 1; self.named[1] = 0; self.seen.add(1); "
    "self.s.log.append(0); self.s.votes.add('b')"
)


def compare(monkeypatch, usual, rare):
    monkeypatch.setattr(setup, "_RUNS_WITH_PROXIES", 1000)
    expected = set_up(usual, rare)
    monkeypatch.setattr(setup, "_RUNS_WITH_PROXIES", 1)
    assert set_up(usual, rare) == expected, (usual, rare)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("rare", STATEMENTS)
def test_a_late_run_may_do_anything(monkeypatch, rare):
    compare(monkeypatch, [TOUCH_ALL], rare)


@pytest.mark.slow
@pytest.mark.sampled(ci=20)
@pytest.mark.parametrize("seed", range(400))
def test_generated_setups_give_what_proxies_give(monkeypatch, seed):
    random = Random(seed)
    compare(monkeypatch, random.sample(STATEMENTS, 2), "; ".join(random.sample(STATEMENTS, 2)))


def test_every_kind_of_container_stays_flat(monkeypatch):
    learned, learn = [], flat_containers.FlatVariables.learn
    monkeypatch.setattr(setup, "_RUNS_WITH_PROXIES", 1)
    monkeypatch.setattr(
        flat_containers.FlatVariables, "learn", lambda *args: (learned.append(args[0]), learn(*args))
    )
    set_up([TOUCH_ALL], "log = self.log; self.seen = {1}; require(n == 5)")
    [flat] = learned
    assert [one.is_flat for one in flat._known.values()] == [True] * 7


def test_unshared_records_stay_flat(monkeypatch):
    learned, learn = [], flat_containers.FlatVariables.learn
    monkeypatch.setattr(setup, "_RUNS_WITH_PROXIES", 1)
    monkeypatch.setattr(
        flat_containers.FlatVariables, "learn", lambda *args: (learned.append(args[0]), learn(*args))
    )
    set_up(["self.named = {0: {'a': [n % 2]}}; self.log.append({n % 2})"], "pass")
    assert len(learned) == 2  # one run with proxies for each value
    assert all(one.is_flat for one in learned[0]._known.values())


@pytest.mark.parametrize(
    "rare", ["self.log[-1] = SHARED", "self.log[-1] = self.log[-2]", "self.x = self.log[-1]"]
)
def test_a_late_run_may_share_a_known_record(monkeypatch, rare):
    compare(monkeypatch, ["self.log += [[7], [7]]"], rare)


def test_the_last_run_may_fail_a_guard_before_it_sets_an_attribute():
    class Guarded(Model):
        x: int = var(0)

        def setup(self):
            self.x = choose((0, 1))
            require(self.x == 0)
            self.limit = 3

        @action
        def wait(self):
            pass

    assert Guarded().limit == 3
