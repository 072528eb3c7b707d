"""State outside the variables is rejected; harmless caches, generators and logs are allowed."""

from __future__ import annotations

import collections
import cProfile
import functools
import gc
import heapq
import itertools
import os
import random
import secrets
import sys
import time
import uuid
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from functools import cache, cached_property, lru_cache, partial
from types import MethodType, SimpleNamespace

import pytest

from dscheck import HiddenState, Message, Model, Node, action, always, explore, prove, refines, require, var
from dscheck.checker.rules.audits import surroundings


class Server(Node):
    votes: int = var(0)

    @cached_property
    def has_quorum(self):
        return self.votes >= 2

    @cache  # noqa: B019
    def has_won(self):
        return self.counted() >= 2

    def counted(self):
        return self.votes

    @cached_property
    def others(self):
        return tuple(self.peers)


class Ballot(Message):
    @cached_property
    def is_won(self):
        return self.dst.votes >= 2


def model(make=lambda: None, step=lambda m, s: None, wrong=lambda m, s: False):
    """Two servers count to 2; `make` runs in setup, `step` in the action, `wrong` in the property."""

    class Election(Model):
        def setup(self):
            self.make(Server, 2, "s")
            self.thing = make()

        @action
        def count(self, s: Server):
            require(s.votes < 2)
            s.votes += 1
            step(self, s)

        @always
        def fine(self, s: Server):
            return not (s.votes and wrong(self, s)) or s.votes < 0

    return Election()


CHECKS = {
    "explicit": lambda m: explore(m, deadlock=False, engine="explicit"),
    "symbolic": lambda m: explore(m, deadlock=False, engine="symbolic"),
    "auto": lambda m: explore(m, deadlock=False, engine="auto"),
    "walks": lambda m: explore(m, deadlock=False, walks=20),
    "prove": prove,
}


@pytest.fixture(params=CHECKS)
def check(request):
    return CHECKS[request.param]


@lru_cache(maxsize=8)
def has_won(s):
    return s.votes >= 2


@functools.cache
def ballot(s):
    return Ballot(dst=s)


def memoized(function):
    memo = {}

    def wrapper(s):
        if s not in memo:
            memo[s] = function(s)
        return memo[s]

    return wrapper


@pytest.mark.sampled(27)
@pytest.mark.parametrize(
    "wrong",
    [
        lambda m, s: s.has_quorum,
        lambda m, s: s.has_won(),
        lambda m, s: has_won(s),
        lambda m, s: ballot(s).is_won,
    ],
)
def test_cache_that_reads_a_variable_is_refused(check, wrong):
    with pytest.raises(HiddenState, match=r"is cached and uses s\d\.votes .*line \d+.*@property"):
        check(model(wrong=wrong))


def test_hand_made_memo_that_reads_a_variable_is_refused():
    won = memoized(lambda s: s.votes >= 2)
    with pytest.raises(HiddenState, match="changed memo"):
        explore(model(wrong=lambda m, s: won(s)), deadlock=False)


@dataclass
class Account:
    overdrawn: bool = False
    entries: list = field(default_factory=list)


@dataclass(slots=True)
class Slotted:
    flag: bool = False


CHANGES = {
    "attribute": (Account, lambda it: setattr(it, "overdrawn", True)),
    "slot": (Slotted, lambda it: setattr(it, "flag", True)),
    "list in an object": (Account, lambda it: it.entries.append(1)),
    "set in a tuple": (lambda: (set(),), lambda it: it[0].add(1)),
    "object in a dict": (lambda: {1: Account()}, lambda it: setattr(it[1], "overdrawn", True)),
    "deque": (collections.deque, lambda it: it.append(1)),
    "Counter": (collections.Counter, lambda it: it.update("a")),
    "namespace": (lambda: SimpleNamespace(x=0), lambda it: setattr(it, "x", 1)),
    "bytearray": (lambda: bytearray(1), lambda it: it.__setitem__(0, 1)),
    "heap": (list, lambda it: heapq.heappush(it, 1)),
    "count": (itertools.count, next),
    "cycle": (lambda: itertools.cycle("ab"), next),
    "iterator": (lambda: iter(range(10**6)), next),
    "generator": (lambda: (n for n in range(10**6)), next),
}


@pytest.mark.parametrize("kind", CHANGES)
def test_change_of_an_object_of_setup_is_refused(kind):
    make, change = CHANGES[kind]
    with pytest.raises(HiddenState, match=r"count\(s\d\) .* changes Election\.thing.*var\("):
        explore(model(make, lambda m, s: change(m.thing)), deadlock=False)


@pytest.mark.parametrize("bind", [partial, MethodType])
def test_an_object_that_only_a_bound_function_holds_is_watched(bind):
    def is_overdrawn(account, overdraws):
        account.overdrawn |= overdraws
        return account.overdrawn

    def wrong(m, s):
        return m.thing(False) and s.votes == 1

    with pytest.raises(HiddenState, match=r"changed.*thing"):
        explore(
            model(lambda: bind(is_overdrawn, Account()), lambda m, s: m.thing(s.votes == 2), wrong),
            deadlock=False,
        )


@pytest.mark.sampled(3)
def test_change_is_refused_by_every_engine(check):
    with pytest.raises(HiddenState, match="overdrawn"):
        check(model(Account, lambda m, s: setattr(m.thing, "overdrawn", s.votes == 2)))


@pytest.mark.slow
def test_idempotent_changes_that_a_property_reads_are_refused():
    seen = set()
    for step, wrong in [
        (lambda m, s: seen.add(s.votes), lambda m, s: 2 in seen and s.votes == 1),
        (lambda m, s: m.thing.update({s.votes: 1}), lambda m, s: 2 in m.thing and s.votes == 1),
        (
            lambda m, s: s.votes == 2 and setattr(type(m), "won", 1),
            lambda m, s: s.votes == 1 and hasattr(m, "won"),
        ),
    ]:
        with pytest.raises(HiddenState, match="has changed"):
            explore(model(collections.OrderedDict, step, wrong), deadlock=False)


def imported_late():
    from random import randrange

    return randrange(9)


DRAWS = {
    "function": lambda m, s: random.random(),
    "rare": lambda m, s: s.votes == 2 and random.choice((1, 2)),
    "instance": lambda m, s: m.thing.random(),
    "unseeded": lambda m, s: random.Random().random(),
    "import": lambda m, s: imported_late(),
    "uuid": lambda m, s: uuid.uuid4(),
    "secrets": lambda m, s: secrets.token_hex(),
    "urandom": lambda m, s: os.urandom(1),
    "time": lambda m, s: time.time(),
    "datetime": lambda m, s: datetime.now(),
}


@pytest.mark.sampled(9)
@pytest.mark.parametrize("source", DRAWS)
def test_randomness_and_clocks_are_refused(source):
    with pytest.raises(HiddenState, match=r"count\(s\d\).*(random number|clock).*choose\("):
        explore(model(lambda: random.Random(1), DRAWS[source]), deadlock=False)


@pytest.mark.slow
def test_a_clock_is_refused_although_its_value_is_unused_but_other_functions_of_time_are_not():
    with pytest.raises(HiddenState, match="clock"):
        explore(model(step=lambda m, s: time.monotonic()), deadlock=False)
    harmless = model(step=lambda m, s: (time.gmtime(0), datetime.fromordinal(1)))
    assert explore(harmless, deadlock=False).states == 9


def read_clock(m, s):
    time.monotonic()


@pytest.mark.slow
def test_a_clock_is_refused_under_a_profile_function_which_still_sees_the_method():
    called = set()

    def profile(frame, event, _):
        called.add(frame.f_code.co_name)

    sys.setprofile(profile)
    try:
        with pytest.raises(HiddenState, match="reads the clock"):
            explore(model(step=read_clock))
        assert sys.getprofile() is profile
    finally:
        sys.setprofile(None)
    assert "read_clock" in called


def test_a_clock_is_refused_under_cprofile_which_goes_on_afterwards():
    def afterwards(): ...

    with cProfile.Profile() as profile:
        with pytest.raises(HiddenState, match="reads the clock"):
            explore(model(step=read_clock))
        afterwards()
    assert afterwards.__code__ in [entry.code for entry in profile.getstats()]


@contextmanager
def tracing(function):
    previous = sys.gettrace()
    sys.settrace(function)
    try:
        yield
    finally:
        sys.settrace(previous)


def test_a_clock_is_refused_under_a_trace_function():
    with tracing(lambda *_: None), pytest.raises(HiddenState, match="reads the clock"):
        explore(model(step=read_clock))


@pytest.mark.slow
def test_at_a_debuggers_prompt_the_account_says_that_clocks_were_not_watched():
    results = []

    def prompt(*_):
        if not results:
            results.extend([explore(model(step=read_clock)), explore(model())])

    with tracing(prompt):
        (lambda: None)()
    assumed = [any(one.name == "unwatched-clocks" for one in result.account.doubts) for result in results]
    assert assumed == [True, False]


@pytest.mark.sampled(3)
def test_randomness_is_refused_by_every_engine(check):
    with pytest.raises(HiddenState, match="random number"):
        check(model(step=DRAWS["function"]))


@pytest.mark.parametrize("draw", [random.random, lambda: random.Random().random(), uuid.uuid4])
def test_randomness_is_refused_in_setup(draw):
    with pytest.raises(HiddenState, match=r"setup depends on .* random number"):
        model(make=lambda *_: draw() and None)


def test_setup_may_draw_from_a_generator_that_it_has_seeded():
    assert explore(model(make=lambda *_: random.Random(1).random()), deadlock=False).is_finished


def test_numpy_randomness_is_refused():
    np = pytest.importorskip("numpy")
    for step in (
        lambda m, s: np.random.rand(),
        DRAWS["instance"],
        lambda m, s: np.random.default_rng().random(),
    ):
        with pytest.raises(HiddenState, match="random number"):
            explore(model(lambda: np.random.default_rng(1), step), deadlock=False)


@cache
def majority(votes):
    return votes // 2 + 1


class Lazy:
    def __init__(self):
        self.size = None

    def get(self):
        if self.size is None:
            self.size = 3
        return self.size


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
def test_harmless_caches_generators_and_logs_are_allowed(check):
    log, double = [], memoized(lambda n: 2 * n)

    def step(m, s):
        log.append(s.votes)
        generator, lazy, defaults, _ = m.thing
        assert generator
        assert (lazy.get(), defaults[s], majority(s.votes) > 0, len(s.others)) == (3, 0, True, 1)
        assert double(s.votes) == 2 * s.votes
        assert random.Random(7).random() < 1

    def make():
        generator = random.Random(1)
        return generator, Lazy(), collections.defaultdict(int), generator.random()

    assert check(model(make, step)).verdict == check(model()).verdict
    assert log


def test_method_that_setup_and_a_helper_object_call_is_watched():
    class Clock:
        def read(self, m):
            return m.started()

    class Timed(type(model())):
        def setup(self):
            super().setup()
            self.clock, self.start = Clock(), bool(self.started())

        def started(self):
            return time.monotonic()

        @always
        def in_time(self):
            return self.clock.read(self) > 0

    with pytest.raises(HiddenState, match="reads the clock"):
        explore(Timed(), deadlock=False)


def test_a_clock_in_a_callback_of_the_garbage_collector_is_not_the_models():
    class Collects(Model):
        done: bool = var(False)

        @action
        def step(self):
            gc.collect(0)
            self.done = random.Random(1).random() < 2

    gc.callbacks.append(timed := lambda *_: time.perf_counter())
    try:
        assert explore(Collects()).states == 2
    finally:
        gc.callbacks.remove(timed)


def test_a_closure_variable_may_count_calls_if_no_result_depends_on_it():
    calls = 0

    def count(m, s):
        nonlocal calls
        calls += 1

    assert explore(model(step=count), deadlock=False).states == 9
    calls = 0
    with pytest.raises(HiddenState, match="calls"):
        explore(model(step=count, wrong=lambda m, s: calls > 0), deadlock=False)


def test_a_step_must_not_change_the_state_of_a_random_generator():
    with pytest.raises(HiddenState, match=r"random number from .*thing"):
        explore(model(lambda: random.Random(1), lambda m, s: m.thing.seed(2)), deadlock=False)


def test_randomness_is_refused_in_an_abstract_model():
    class Coin(Model):
        side: int = var(0)

        @action
        def toss(self):
            self.side = 1 + int(random.random())

    class Turned(Model):
        side: int = var(0)

        @action
        def turn(self):
            self.side = 1

        @refines(lambda self: Coin())
        def is_a_coin(self, spec):
            spec.side = self.side

    with pytest.raises(HiddenState, match="random number"):
        explore(Turned(), deadlock=False)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_change_that_the_next_run_reverses_is_noticed_late_in_a_search(direct, monkeypatch):
    monkeypatch.setattr(surroundings, "_CREDIT_PER_RUN", 0)
    flag = {"on": False}

    class Toggle(Model):
        n: int = var(0)

        @action
        def count(self):
            require(self.n < 200)
            self.n += 1

        @action
        def toggle(self, twice: bool):
            require(self.n == 200)
            self.n, flag["on"] = 201, not flag["on"]

        @always
        def is_off(self):
            return self.n <= 200 or not flag["on"]

    with pytest.raises(HiddenState, match=r"is_off.* has changed flag"):
        explore(Toggle(), direct=direct)


@pytest.mark.parametrize(
    ("audit", "assumed"),
    [("none", ["the effect of the changes to log (not tested)"]), ("sample", [])],
)
def test_without_the_audit_a_changed_global_is_a_row(audit, assumed):
    log = []
    result = explore(model(step=lambda m, s: log.append(1)), deadlock=False, audit=audit)
    assert list(map(str, result.account.left_out)) == assumed
