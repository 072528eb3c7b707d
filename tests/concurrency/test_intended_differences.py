"""Results that no sequential run has, but that are intended: statistics of waits, cancelled calls, ids."""

from __future__ import annotations

import asyncio
import itertools
import threading
from dataclasses import dataclass
from typing import NamedTuple

import pytest

from concurrency.checks import assert_fails, assert_passes

pytestmark = pytest.mark.slow

PAIR = {"clients": 2, "calls": 2}


class Usage(NamedTuple):
    uses: int
    wait_count: int


class Contended:
    def __init__(self):
        self._lock, self._uses, self._waits = threading.Lock(), 0, 0

    def use(self) -> int:
        if not self._lock.acquire(blocking=False):
            self._lock.acquire()
            self._waits += 1
        self._uses += 1
        uses = self._uses
        self._lock.release()
        return uses

    def waits(self) -> int:
        return self._waits

    def usage(self) -> Usage:
        with self._lock:
            return Usage(self._uses, self._waits)

    def statistics(self) -> dict[str, int]:
        with self._lock:
            return {"uses": self._uses, "contended": self._waits}

    def violations(self) -> int:
        return self._waits


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("method", "name"), [("waits", "waits"), ("usage", "Usage.wait_count"), ("statistics", "contended")]
)
def test_statistic_of_waits_is_assumed(method, name):
    first = [[("use",)], [("use",), (method,)]]
    assert f"{name} measures waiting" in assert_passes(Contended, 1, first, methods=["use", method], **PAIR)


class LosesWaits:
    def __init__(self):
        self._waits = 0

    def wait(self) -> None:
        self._waits += 1

    def waits(self) -> int:
        return self._waits


def test_other_figures_stay_exact():
    assert "violations() returned 1" in assert_fails(Contended, methods=["use", "violations"], **PAIR)
    assert "waits() returned 1" in assert_fails(LosesWaits, **PAIR)


class Loader:
    """Callers share one task, which `close` cancels."""

    def __init__(self):
        self._task = None

    async def load(self) -> int:
        self._task = self._task or asyncio.create_task(asyncio.sleep(1, 7))
        return await self._wait(self._task)

    async def _wait(self, task):
        return await asyncio.shield(task)

    async def close(self) -> None:
        if task := self._task:
            self._task = None
            task.cancel()


class SpreadsCancellation(Loader):
    async def _wait(self, task):
        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            task.cancel()
            raise


@pytest.mark.exhaustive
def test_call_may_cancel_another():
    assert "close is meant to cancel other calls" in assert_passes(Loader, cancel=True, **PAIR)
    assert "raised CancelledError" in assert_fails(SpreadsCancellation, cancel=True, methods=["load"], **PAIR)


class CountsLoads(Loader):
    """A load that `close` cancels has begun, but never ends."""

    _begun = _ended = _in_flight = 0

    async def load(self) -> int:
        self._begun += 1
        self._in_flight += 1
        try:
            value = await super().load()
        finally:
            self._leave()
        self._ended += 1
        return value

    def _leave(self):
        self._in_flight -= 1

    async def close(self) -> None:
        await super().close()
        await asyncio.sleep(0)

    async def failures(self) -> int:
        return self._begun - self._ended - self._in_flight

    async def in_flight(self) -> int:
        return self._in_flight


class LeaksCount(CountsLoads):
    def _leave(self):
        self._in_flight -= self._in_flight == 1


def test_call_that_another_cancels_may_have_a_partial_effect():
    first = [[("load",), ("failures",)], [("close",)]]
    assert_passes(CountsLoads, 1, first, methods=["load", "close"], **PAIR)


@pytest.mark.exhaustive
def test_count_of_calls_in_progress_must_return_to_zero():
    assert "in_flight measures" in assert_passes(CountsLoads, methods=["load", "in_flight"], **PAIR)
    assert "in_flight() returned" in assert_fails(LeaksCount, methods=["load", "in_flight"], **PAIR)


class Receipt:
    numbers = itertools.count()

    def __init__(self, identifier):
        self.id, self.number = identifier, next(self.numbers) % 9_973


class Till:
    def __init__(self):
        self._lock, self._ids, self._sales = threading.Lock(), itertools.count(), 0

    def sell(self) -> Receipt:
        receipt = Receipt(next(self._ids))
        with self._lock:
            self._sales += 1
            receipt.position = self._sales
        return receipt


class RepeatsIds:
    def __init__(self):
        self._last = 0

    def sell(self) -> Receipt:
        self._last += 1
        return Receipt(self._last)


def test_fields_that_differ_between_equal_runs_are_left_out():
    assert "any value of Receipt.number is right" in assert_passes(Till, **PAIR)


def test_duplicate_ids_are_found():
    assert "id=" in assert_fails(RepeatsIds, **PAIR)


class Owner:
    def __init__(self):
        self._number = next(Receipt.numbers)

    def __eq__(self, other):
        return self._number == other._number

    def __hash__(self):
        return self._number


@dataclass
class Status:
    position: int
    owner: object


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("create_owner", [Owner, lambda: next(Receipt.numbers)])
def test_field_of_a_value_is_left_out_if_it_varies(create_owner):
    class Desk(Till):
        def status(self) -> Status:
            return Status(self.sell().position, create_owner())

    assert "any value of Status.owner" in assert_passes(Desk, methods=["status"], **PAIR)
