"""A test in which nothing could have failed does not pass."""

from __future__ import annotations

import asyncio
import sqlite3
from contextlib import ExitStack, closing

import pytest
from hypothesis import settings

from dscheck import DscheckError
from dscheck.testing import conforms, linearizable, sequentially_consistent, serializable
from model_checker.ladder_models import Ladder

pytestmark = pytest.mark.slow

FEW_EXAMPLES = settings(max_examples=6, derandomize=True, database=None)


class Seats:
    """Every call raises, because sqlite3 rejects the use of a connection from another thread."""

    def __init__(self, db):
        self.db = db

    def book(self, seat: int) -> bool:
        return bool(self.db.execute("select ?", (seat,)).fetchone())


class Offline:
    async def get(self) -> int:
        await asyncio.sleep(0)
        raise ConnectionError


class Overdrawn:
    def balance(self) -> int:
        return 1000

    def withdraw(self, amount: int) -> None:
        raise ValueError("at least 500")


class Numbers:
    """Its `await` never waits, so tasks never switch within `next`."""

    def __init__(self):
        self._n = 0

    async def next(self) -> int:
        n = await self._load()
        self._n = n + 1
        return n

    async def _load(self) -> int:
        return self._n


class Silent:
    """Loses updates, but no call shows it."""

    def __init__(self):
        self._n = 0

    def count(self) -> None:
        self._n += 1


@pytest.mark.exhaustive
def test_object_that_is_bound_to_its_thread_is_an_error():
    reason = "nothing was tested: every call raised an exception .for example, book raised ProgrammingError"
    with ExitStack() as stack, pytest.raises(DscheckError, match=reason):
        linearizable(
            lambda: Seats(stack.enter_context(closing(sqlite3.connect(":memory:")))), settings=FEW_EXAMPLES
        )()


@pytest.mark.exhaustive
@pytest.mark.parametrize("check", [linearizable, sequentially_consistent, serializable])
@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (Offline, "every call raised an exception .for example, get raised ConnectionError"),
        (Overdrawn, "every call( of withdraw)? raised"),
        (Silent, "every call returned None"),
        (Numbers, "no two calls overlapped; clients are tasks"),
    ],
)
def test_vacuous_concurrency_test_is_an_error(check, make, reason):
    with pytest.raises(DscheckError, match=f"nothing was tested: {reason}"):
        check(make, settings=FEW_EXAMPLES, schedules=5)()
    check(make, settings=FEW_EXAMPLES, schedules=5, allow_vacuous=True)()


@pytest.mark.exhaustive
def test_a_specification_does_not_excuse_calls_that_all_raise():
    class Store:
        def get(self, key: str) -> int:
            raise ConnectionError

    with pytest.raises(DscheckError, match="nothing was tested: every call raised"):
        linearizable(Store, settings=FEW_EXAMPLES, spec="kv")()


class EmptyAdapter:
    def climb(self, climber, rungs):
        pass

    def state(self):
        return {}


@pytest.mark.parametrize(("steps", "reason"), [(5, "nothing was compared"), (0, "no step was taken")])
def test_vacuous_conformance_test_is_an_error(steps, reason):
    with pytest.raises(DscheckError, match=f"is undecided: {reason}"):
        conforms(Ladder, EmptyAdapter, steps=steps)
    conforms(Ladder, EmptyAdapter, steps=steps, allow_vacuous=True)
