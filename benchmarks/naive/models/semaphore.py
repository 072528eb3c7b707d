"""A list of named tuples that every step scans: a semaphore grants permits in the order of the requests."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Literal, NamedTuple

from benchmarks.naive.plain import put, search
from dscheck import Model, Node, action, always, param, require, var


class Client(Node): ...


class Request(NamedTuple):
    client: Client
    permits: int
    granted: bool = False


class Semaphore(Model):
    n: int = param(5)
    permits: int = param(6)
    requests: list[Request] = var([])

    def setup(self) -> None:
        self.make(Client, self.n, "c")

    def held(self) -> int:
        return sum(r.permits for r in self.requests if r.granted)

    @action
    def acquire(self, c: Client, permits: Literal[1, 2]) -> None:
        require(all(r.client != c for r in self.requests))
        self.requests.append(Request(c, permits))

    @action
    def grant(self) -> None:
        waiting = [i for i, r in enumerate(self.requests) if not r.granted]
        require(waiting)
        first = self.requests[waiting[0]]
        require(self.held() + first.permits <= self.permits)
        self.requests[waiting[0]] = first._replace(granted=True)

    @action
    def release_or_cancel(self, c: Client) -> None:
        require(any(r.client == c for r in self.requests))
        self.requests = [r for r in self.requests if r.client != c]

    @always
    def within_limit(self) -> bool:
        return self.held() <= self.permits


def by_hand(n: int, permits: int) -> int:
    def held(requests: Any) -> int:
        return sum(count for _, count, granted in requests if granted)

    def successors(requests: Any) -> Iterator[Any]:
        for c in range(n):
            if any(r[0] == c for r in requests):
                yield tuple(r for r in requests if r[0] != c)
            else:
                for count in (1, 2):
                    yield (*requests, (c, count, False))
        if waiting := [i for i, r in enumerate(requests) if not r[2]]:
            c, count, _ = requests[waiting[0]]
            if held(requests) + count <= permits:
                yield put(requests, waiting[0], (c, count, True))

    return search([()], successors, lambda requests: held(requests) <= permits)
