"""An argument whose type another method returns is built, unless it is a resource of the object."""

import threading
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck.testing import LAST
from dscheck.testing.concurrency.objects.members import find_members
from dscheck.testing.concurrency.search.programs import CallStrategies


class Parcel:
    def __init__(self, weight: int) -> None:
        self.weight = weight


@dataclass(frozen=True)
class Label:
    text: str


class Storage:
    """Its `store` has a race, and takes at most one parcel otherwise."""

    def __init__(self) -> None:
        self._parcels = []

    def store(self, parcel: Parcel) -> bool:
        if parcel.weight < 0 or self._parcels:
            return False
        self._parcels.append(parcel)
        return True


class Shelf(Storage):
    def top(self) -> Parcel | None:
        return self._parcels[-1] if self._parcels else None


class RaisesIfEmpty(Storage):
    def top(self) -> Parcel:
        return self._parcels[-1]


class ListsAll(Storage):
    def parcels(self) -> list[Parcel]:
        return list(self._parcels)


class ReturnsItsArgument(Storage):
    def store(self, parcel: Parcel) -> Parcel | None:
        return parcel if super().store(parcel) else None


class TakesKeyword(Shelf):
    def store(self, *, parcel: Parcel | None) -> bool:
        return parcel is not None and super().store(parcel)


class TakesMany(Shelf):
    def store(self, *parcels: Parcel) -> bool:
        return all(Shelf.store(self, parcel) for parcel in parcels)


class TakesFactory(Shelf):
    def store(self, make: Callable[[], Parcel]) -> bool:
        return super().store(make())


class HasDefault:
    """Its own label, which is all that it returns at first, does not reach the race."""

    def __init__(self) -> None:
        self._label = Label("default")

    def label(self) -> Label:
        return self._label

    def set_once(self, label: Label) -> bool:
        if label.text == "default" or self._label.text != "default":
            return False
        self._label = label
        return True


@pytest.mark.slow
@pytest.mark.sampled(ci=9)
@pytest.mark.parametrize(
    "cls",
    [Shelf, RaisesIfEmpty, ReturnsItsArgument, ListsAll, TakesKeyword, TakesMany, HasDefault, TakesFactory],
)
def test_the_race_is_found(cls):
    assert "not linearizable" in assert_fails(cls, seconds=1)


class Stamper:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    def stamp(self, parcel: Parcel) -> Parcel | None:
        with self._lock:
            if hasattr(parcel, "is_stamped"):
                return None
            parcel.is_stamped = True
            return parcel


@pytest.mark.slow
def test_a_change_to_a_built_argument_does_not_reach_the_next_run():
    assert "left out" not in assert_passes(Stamper)


class Connection:
    def __init__(self) -> None:
        raise SystemExit("a resource was built")


class Pool:
    """It has a connection only after `open`, and that is a test double."""

    def __init__(self) -> None:
        self._idle, self._lock = [], threading.Lock()

    def open(self) -> None:
        with self._lock:
            self._idle = self._idle or [Parcel(0)]

    def acquire(self) -> Connection | None:
        with self._lock:
            return self._idle.pop() if self._idle else None

    def release(self, connection: Connection) -> None:
        with self._lock:
            self._idle.append(connection)


@pytest.mark.slow
def test_a_resource_of_the_object_is_never_built():
    program = [("open",), ("acquire",), ("release", LAST)], [("open",)]
    assert "left out" not in assert_passes(Pool, first=program, calls=2, seconds=0.5)


class Listener(ABC):
    @abstractmethod
    def notify(self) -> None: ...


class Registry:
    def __init__(self) -> None:
        self._listener, self._lock = None, threading.Lock()

    def register(self, listener: Listener) -> None:
        with self._lock:
            self._listener = listener

    def current(self) -> Listener | None:
        with self._lock:
            return self._listener


def test_a_function_gives_a_number_if_its_result_cannot_be_built():
    class Lazy(Registry):
        def register(self, make: Callable[[], Listener]) -> None: ...

    examples = CallStrategies(find_members(Lazy()), {}).examples["register"]
    assert [make() for _, make in examples] == [0, 1]


@pytest.mark.slow
def test_a_method_that_only_got_none_is_listed():
    first = [("current",), ("register", LAST)], [("current",)]
    assert "method register (it only got None" in assert_passes(
        Registry, first=first, accept="only-none:register"
    )


class Gate:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    def enter(self) -> None:
        self._lock.acquire()
        raise PermissionError

    def is_locked(self) -> bool:
        return self._lock.locked()


@pytest.mark.slow
def test_a_method_that_either_raised_or_blocked_is_listed():
    assert "method enter (it always blocked or raised PermissionError)" in assert_passes(
        Gate, accept="never-returned:enter"
    )
