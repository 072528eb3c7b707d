"""A list of records that every step scans: people wait in a line until they are called."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from benchmarks.naive.plain import put, search
from dscheck import Model, Node, action, always, param, require, var


class Person(Node): ...


@dataclass(frozen=True)
class Ticket:
    who: Person
    urgent: bool
    called: bool = False


class WaitingLine(Model):
    n: int = param(5)
    line: list[Ticket] = var([])

    def setup(self) -> None:
        self.make(Person, self.n, "p")

    def ticket(self, p: Person) -> Ticket | None:
        return next((t for t in self.line if t.who is p), None)

    @action
    def come(self, p: Person, urgent: bool) -> None:
        require(self.ticket(p) is None)
        self.line.append(Ticket(p, urgent))

    @action
    def call(self) -> None:
        i = next((i for i, t in enumerate(self.line) if not t.called), None)
        require(i is not None)
        self.line[i] = replace(self.line[i], called=True)

    @action
    def go(self, p: Person) -> None:
        t = self.ticket(p)
        require(t is not None and (t.called or t.urgent))
        self.line.remove(t)

    @always
    def in_order(self) -> bool:
        return all(a.called or not b.called for a, b in zip(self.line, self.line[1:]))  # noqa: B905


def by_hand(n: int) -> int:
    def successors(line: Any) -> Iterator[Any]:
        for p in range(n):
            t = next((t for t in line if t[0] == p), None)
            if t is None:
                yield from ((*line, (p, urgent, False)) for urgent in (False, True))
            elif t[1] or t[2]:
                yield tuple(other for other in line if other != t)
        i = next((i for i, t in enumerate(line) if not t[2]), None)
        if i is not None:
            yield put(line, i, (*line[i][:2], True))

    def holds(line: Any) -> bool:
        return all(a[2] or not b[2] for a, b in zip(line, line[1:]))  # noqa: B905, RUF007

    return search([()], successors, holds)
