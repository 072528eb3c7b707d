"""Registers and key-value stores, each with its bugs. Every written value is unique."""

from __future__ import annotations

from random import Random
from typing import Any, Final

from benchmarks.detection.verify.simulation import MILLISECOND, Request, Simulation, Store

_KEYS: Final = (("a", "b", "c"), ("user:1", "user:2"), ("k0", "k1", "k2", "k3", "k4"), ("cart-17", "cart-42"))


class KeyValue(Store):
    bugs = ("stale_read", "lost_write", "future_read")
    may_time_out = ("get", "put", "delete", "read", "write", "cas")
    read, write = "get", "put"

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.keys: tuple[str | None, ...] = random.choice(_KEYS)
        self.values: dict[str | None, Any] = {}

    def choose(self, client: int) -> Request:
        key = self.random.choice(self.keys)
        if self.random.random() < 0.5:
            return Request(self.read, key)
        return Request(self.write, key, self.new_value())

    def apply(self, client: int, request: Request) -> Any:
        current = self.values.get(request.key)
        if request.function == self.read:
            return current
        if request.function == "cas":
            expected, new = request.argument
            if current == expected:
                self.values[request.key] = new
            return current == expected
        self.values[request.key] = request.argument
        return None

    def write_new(self, run: Simulation) -> Any:
        value = self.new_value()
        run.call(self.write, self.keys[0], value)
        return value

    def stale_read(self, run: Simulation) -> None:
        old = self.write_new(run)
        self.write_new(run)
        run.call(self.read, self.keys[0])
        run.corrupt(result=old)

    def lost_write(self, run: Simulation) -> None:
        self.write_new(run)
        run.call(self.read, self.keys[0])
        run.corrupt(result=None)

    def future_read(self, run: Simulation) -> None:
        self.write_new(run)
        later = self.new_value()
        run.call(self.read, self.keys[0])
        run.corrupt(result=later)
        run.call(self.write, self.keys[0], later)


class Register(KeyValue):
    read, write = "read", "write"

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.keys = (None,)


class Deletes(KeyValue):
    bugs = ("stale_read", "deleted_value_returns")

    def choose(self, client: int) -> Request:
        request = super().choose(client)
        return Request("delete", request.key) if self.random.random() < 0.15 else request

    def deleted_value_returns(self, run: Simulation) -> None:
        value = self.write_new(run)
        run.call("delete", self.keys[0])
        run.call("get", self.keys[0])
        run.corrupt(result=value)


class CompareAndSet(KeyValue):
    bugs = ("two_winners", "stale_read")
    read, write = "read", "write"

    def choose(self, client: int) -> Request:
        request = super().choose(client)
        if request.key not in self.values or self.random.random() < 0.6:
            return request
        expected = self.values[request.key] if self.random.random() < 0.7 else self.new_value()
        return Request("cas", request.key, (expected, self.new_value()))

    def two_winners(self, run: Simulation) -> None:
        old = self.write_new(run)
        run.call("cas", self.keys[0], (old, self.new_value()))
        run.call("cas", self.keys[0], (old, self.new_value()), overlapping=True)
        run.corrupt(result=True)


class CreateIfAbsent(KeyValue):
    """Writes with a flag such as NX. Without that flag, the buggy twin would be correct."""

    bugs = ("two_creators",)
    read, write = "read", "write"

    def choose(self, client: int) -> Request:
        request = super().choose(client)
        if request.function == "write" and self.random.random() < 0.6:
            return Request("cas", request.key, (None, request.argument))
        return request

    def two_creators(self, run: Simulation) -> None:
        run.call("cas", "leader", (None, self.new_value()))
        run.call("cas", "leader", (None, self.new_value()), overlapping=True)
        run.corrupt(result=True)


class RejectedWrites(KeyValue):
    """Only the outcome of a write shows the bug."""

    bugs = ("aborted_read",)
    may_time_out = ()

    def aborted_read(self, run: Simulation) -> None:
        self.write_new(run)
        rejected = self.new_value()
        run.call("put", self.keys[0], rejected, outcome="fail")
        run.call("get", self.keys[0])
        run.corrupt(result=rejected)


class Versions(KeyValue):
    """Each write gets the store's next revision, and a read returns that of its value."""

    bugs = ("revision_goes_back", "revision_given_twice")
    is_mapped = False

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.revision = random.randint(10, 500)
        self.revisions: dict[str | None, int] = {}

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "put":
            self.revision += 1
            self.revisions[request.key] = self.revision
        self.version = self.revisions.get(request.key)
        return super().apply(client, request)

    def revision_goes_back(self, run: Simulation) -> None:
        self.write_new(run)
        self.write_new(run)
        run.corrupt(version=self.revision - 3)

    def revision_given_twice(self, run: Simulation) -> None:
        self.write_new(run)
        self.write_new(run)
        run.corrupt(version=self.revision - 1)


class Expiry(KeyValue):
    bugs = ("read_after_expiry",)
    may_time_out = ("get",)
    is_mapped = False

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.deadlines: dict[str | None, int] = {}

    def choose(self, client: int) -> Request:
        request = super().choose(client)
        return request._replace(ttl=self.random.choice([100, 500])) if request.function == "put" else request

    def apply(self, client: int, request: Request) -> Any:
        if request.ttl:
            self.deadlines[request.key] = self.now + request.ttl * MILLISECOND
        elif self.deadlines.get(request.key, 0) < self.now:
            self.values.pop(request.key, None)
        return super().apply(client, request)

    def read_after_expiry(self, run: Simulation) -> None:
        value = self.new_value()
        run.call("put", self.keys[0], value, 100)
        run.wait(5_000)
        run.call("get", self.keys[0])
        run.corrupt(result=value)
