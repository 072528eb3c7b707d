"""Small models with mutants of every status."""

from __future__ import annotations

from itertools import count

from dscheck import (
    Message,
    Model,
    MutationReport,
    Node,
    action,
    always,
    bound,
    budget,
    durable,
    invoke,
    linearizable,
    param,
    receive,
    require,
    respond,
    sometimes,
    var,
)
from dscheck.checker.mutation.outcome import Mutant
from dscheck.specifications.register import Register


def find(report: MutationReport, text: str) -> Mutant:
    """Return the only mutant whose key ends with the text."""
    [mutant] = [mutant for mutant in report.mutants if mutant.mutation.key.endswith(text)]
    return mutant


class Client(Node):
    holds: bool = durable(False)
    done: bool = var(False)


class Lock(Model):
    clients: int = param(2)
    crashes: int = budget("crash", 0)
    is_free: bool = var(True)

    def setup(self) -> None:
        self.make(Client, self.clients, "c")

    @action
    def acquire(self, c: Client) -> None:
        require(self.is_free and not c.holds and not c.done)
        self.is_free, c.holds = False, True

    @action
    def release(self, c: Client) -> None:
        require(c.holds)
        c.holds, c.done = False, True
        self.is_free = True

    @always
    def mutual_exclusion(self) -> bool:
        return sum(c.holds for c in self.all(Client)) <= 1

    @always
    def not_both(self, a: Client, b: Client) -> bool:
        return a is b or not (a.holds and b.holds)

    @always
    def has_clients(self) -> bool:
        return self.clients > 0 and self.is_free in (True, False)

    @sometimes
    def finishes(self, c: Client) -> bool:
        return c.done


class Ring(Model):
    """Every mutant that only skips a step, or takes another, has the same states."""

    at: int = var(0)

    @action
    def forward(self) -> None:
        self.at = (self.at + 1) % 3

    @action
    def back(self) -> None:
        require(self.at == 1)
        self.at = 0

    @action
    def stay(self) -> None:
        require(self.at == 2)

    @always
    def in_range(self) -> bool:
        return self.at < 3


class Counting(Model):
    top: int = param(3)
    n: int = var(0)

    def is_small(self) -> bool:
        return self.n <= self.top

    @action
    def add(self) -> None:
        require(self.n < self.top)
        self.n += 1

    @action
    def reset(self) -> None:
        require(self.is_small())
        self.n = 0

    @sometimes
    def reaches_top(self) -> bool:
        return self.n == self.top


class Checked(Counting):
    @always
    def stays_small(self) -> bool:
        return self.is_small()


class Bounded(Counting):
    @bound
    def within(self) -> bool:
        return self.n < 3

    def reaches_top(self) -> bool:
        return self.n == 2


class Fragile(Model):
    n: int = var(0)

    @action
    def step(self) -> None:
        require(self.n < 2)
        left = (1, 1)[self.n]
        while left:
            left -= 1
        self.n = next(i for i in count() if (i, 0) >= (self.n, 1))

    @always
    def is_natural(self) -> bool:
        return self.n >= 0


class Get(Message): ...


class Value(Message):
    value: int | None


class Process(Node):
    stage: int = var(0)


class Store(Model):
    """Its results reach only the monitor of its property."""

    value: int | None = var(None)

    def setup(self) -> None:
        self.writer, self.reader = self.make(Process, 2, "p")

    @action
    def write(self) -> None:
        require(self.writer.stage == 0)
        self.writer.stage = 1
        invoke(self.writer, "write", 1)

    @action
    def apply(self) -> None:
        require(self.writer.stage == 1)
        self.writer.stage, self.value = 2, 1
        respond(self.writer, None)

    @action
    def read(self) -> None:
        require(self.reader.stage == 0 and self.reader.stage != 7)
        self.reader.stage = 1
        invoke(self.reader, "read")
        self.reader.send(self.writer, Get())

    @receive
    def on_get(self, p: Process, m: Get) -> None:
        p.reply(m, Value(value=self.value))

    @receive
    def on_value(self, p: Process, m: Value) -> None:
        result = 1 if self.writer.stage == 9 else m.value
        if self.writer.stage == 1 and p.stage == 9:
            result = 1
        respond(p, result)

    @linearizable(Register())
    def atomic(self) -> None: ...
