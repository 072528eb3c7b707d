"""A value is compared unless it varies between equal runs, whatever it looks like and wherever it is."""

from __future__ import annotations

import asyncio
import itertools
import random
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck import DscheckError

PAIR = {"clients": 2, "calls": 1}
NUMBERS = itertools.count()


class Plain:
    def __init__(self, position, extra):
        self.position, self.extra = position, extra


@dataclass
class Record:
    position: object
    extra: object


class Comparable(Plain):
    __hash__ = None

    def __eq__(self, other):
        return vars(self) == vars(other)


SHAPES = {
    "custom_equality": Comparable,
    "plain": Plain,
    "dataclass": Record,
    "list": lambda position, extra: [Decimal(position), extra],
    "tuple": lambda *values: values,
    "dict": lambda position, extra: {"position": position, "extra": extra},
    "key": lambda position, extra: (position, {extra: 1}),
    "nested": lambda position, extra: Plain([position], {"items": [Record(0, {extra})]}),
}


def create_counter(build_result, *, is_locked):
    class Counter:
        def __init__(self):
            self._lock, self._count = threading.Lock() if is_locked else nullcontext(), 0

        def take(self):
            with self._lock:
                self._count += 1
                return build_result(self._count)

    return Counter


LOOKS = {
    "invoice": "INV-{:04}".format,
    "float": lambda n: n / 4,
    "large": lambda n: 10**12 + n,
    "decimal": Decimal,
    "date": lambda n: datetime(2020, 1, n),
    "uuid": lambda n: uuid.UUID(int=n),
    "name": lambda n: {"elapsed": n},
}


@pytest.mark.slow
@pytest.mark.sampled(ci=12)
@pytest.mark.parametrize("look", LOOKS)
def test_repeatable_value_is_compared(look):
    assert_fails(create_counter(lambda n: Plain(0, LOOKS[look](n)), is_locked=False), **PAIR)


SOURCES = {
    "counter": lambda: f"job-{next(NUMBERS)}",
    "unseeded": lambda: random.Random().random(),
    "coin": lambda: random.Random().randrange(3),
    "thread": threading.get_ident,
    "length": lambda: (0,) * (next(NUMBERS) % 7),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("source", SOURCES)
def test_varying_value_hides_no_race_beside_it(shape, source):
    def build(n):
        return SHAPES[shape](n, SOURCES[source]())

    assert "any value of " in assert_passes(create_counter(build, is_locked=True), **PAIR)
    assert_fails(create_counter(build, is_locked=False), **PAIR)


@pytest.mark.slow
def test_order_of_a_list_may_vary():
    make = create_counter(lambda n: Plain(n, random.Random().sample(range(9), 9)), is_locked=True)
    assert "any value of Plain.extra is right" in assert_passes(make, 1, **PAIR)


@pytest.mark.slow
def test_process_wide_counter_must_not_repeat():
    class Jobs:
        _last = 0

        def submit(self) -> str:
            Jobs._last = number = Jobs._last + 1
            return f"job-{number}"

    assert_fails(Jobs, **PAIR)


@pytest.mark.slow
def test_process_wide_counter_is_named():
    account = assert_passes(create_counter(lambda _: next(NUMBERS), is_locked=False), **PAIR)
    assert "any value of take() is right if the same calls share it" in account


@pytest.mark.parametrize("is_locked", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_nothing_compared_is_no_pass(is_locked):
    make = create_counter(lambda _: {"value": next(NUMBERS) % 3}, is_locked=is_locked)
    with pytest.raises(DscheckError, match="nothing was tested: no result could be compared"):
        assert_passes(make, 1, schedules=2, **PAIR)


@pytest.mark.slow
def test_each_call_has_its_own_random_values():
    class Dice:
        def roll(self) -> tuple[float, ...]:
            return random.random(), random.gauss(0, 1), random.randint(a=1, b=1000)

    assert "any value" not in assert_passes(Dice, 1, **PAIR)


def test_calls_that_seed_the_shared_generator_race():
    class Shards:
        def find(self) -> float:
            random.seed(1)
            return random.random()

    assert_fails(Shards, **PAIR)


class Device:
    def __init__(self, measure):
        self._lock, self._count, self._measure = threading.Lock(), 0, measure

    def ask(self):
        start = datetime.now()
        with self._lock:
            time.sleep(0.6)
            self._count += 1
            return self._count, self._measure(datetime.now() - start)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("measure", [str, lambda took: took.seconds, timedelta(seconds=1).__lt__])
def test_duration_may_include_a_wait_and_is_still_compared(measure):
    assert "any value" not in assert_passes(lambda: Device(measure), 1, schedules=3, **PAIR)


class Pacer:
    """Two calls can get the same slot."""

    def __init__(self):
        self._last = time.monotonic()

    async def wait(self) -> float:
        await asyncio.sleep(self._last + 1 - time.monotonic())
        self._last = time.monotonic()
        return self._last


@pytest.mark.slow
def test_race_that_shows_only_in_a_time_is_found():
    assert_fails(Pacer, **PAIR)


class TimesContention:
    def __init__(self):
        self._lock, self._count = asyncio.Lock(), 0

    async def ask(self) -> Record:
        start, is_busy = time.monotonic(), self._lock.locked()
        async with self._lock:
            delay = round(time.monotonic() - start) if is_busy else 0
            await asyncio.sleep(0.6)
            self._count += 1
            return Record(self._count, delay)


class TimesInWorker:
    def __init__(self):
        self._pool, self._count = ThreadPoolExecutor(1), 0

    def _work(self, start):
        time.sleep(1)
        self._count += 1
        return Record(self._count, time.monotonic() - start)

    def ask(self) -> Record:
        return self._pool.submit(self._work, time.monotonic()).result()


class DrawsInWorkers:
    def __init__(self):
        self._pool = ThreadPoolExecutor(2)

    def _work(self):
        time.sleep(random.random())
        return Record(0, random.random())

    def ask(self) -> Record:
        return self._pool.submit(self._work).result()


class Retries:
    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def ask(self) -> Record:
        while True:
            record = Record(self._count + 1, uuid.uuid4())
            with self._lock:
                if record.position == self._count + 1:
                    self._count += 1
                    return record


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("cls", [TimesContention, TimesInWorker, DrawsInWorkers, Retries])
def test_input_that_only_a_concurrent_run_takes_is_masked(cls):
    account = assert_passes(cls, 1, **PAIR)
    assert "any value of Record.extra is right" in account
    assert "too many orders" not in account


class Polls:
    def __init__(self):
        self._lock = threading.Lock()

    def ask(self) -> Plain:
        result = Plain(0, 0)
        result.delay = 0.0
        while not self._lock.acquire(blocking=False):
            time.sleep(0.5)
            result.delay += 0.5
        self._lock.release()
        return result


@pytest.mark.slow
def test_sum_of_retry_delays_may_be_higher():
    assert "Plain.delay measures waiting" in assert_passes(Polls, 1, **PAIR)


class Loaded:
    def __init__(self, cached):
        self.value, self.cached = 7, cached


@pytest.mark.slow
def test_hit_flag_may_depend_on_overlap():
    class Memo:
        _is_loaded = False

        def get(self) -> Loaded:
            result = Loaded(self._is_loaded)
            self._is_loaded = True
            return result

    assert "Loaded.cached" in assert_passes(Memo, 1, **PAIR)
