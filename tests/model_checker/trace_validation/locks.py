"""Small models for the tests of `follow`."""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from dscheck import (
    Message,
    Model,
    Node,
    action,
    always,
    before,
    bound,
    budget,
    choose,
    each,
    every_step,
    param,
    receive,
    require,
    var,
    volatile,
)


class Acquire(Message): ...


class Grant(Message):
    token: int


class Release(Message): ...


class Phase(Enum):
    IDLE = "idle"
    WAITING = "waiting"
    HOLDING = "holding"


class Client(Node):
    phase: Phase = var(Phase.IDLE)
    token: int = var(0)


class Server(Node):
    holder: Client | None = volatile(None)
    tokens: int = var(0)
    grants: dict[Client, int] = var(each(0))
    served: set[Client] = var(set())


class Lock(Model):
    """A lock server that forgets the holder in a crash."""

    clients: int = param(2)
    crashes: int = budget("crash", 0)

    def setup(self):
        [self.server] = self.make(Server, 1, "s")
        self.make(Client, self.clients, "c")

    @action
    def ask(self, c: Client):
        require(c.phase is Phase.IDLE)
        c.phase = Phase.WAITING
        c.send(self.server, Acquire())

    @receive
    def on_acquire(self, s: Server, m: Acquire):
        require(s.holder is None)
        s.holder, s.tokens = m.src, s.tokens + 1
        s.grants[m.src] += 1
        s.served.add(m.src)
        s.reply(m, Grant(token=s.tokens))

    @receive
    def on_grant(self, c: Client, m: Grant):
        c.phase, c.token = Phase.HOLDING, m.token

    @action
    def release(self, c: Client):
        require(c.phase is Phase.HOLDING)
        c.phase = Phase.IDLE
        c.send(self.server, Release())

    @receive
    def on_release(self, s: Server, m: Release):
        s.holder = None

    @always
    def one_holder(self, a: Client, b: Client):
        return a is b or not (a.phase is b.phase is Phase.HOLDING)

    @bound
    def few_tokens(self):
        return self.server.tokens <= 2


def cycle(client, token):
    """Return the records of one use of the lock."""
    return [
        {"action": "ask", "node": client},
        {"node": "s1", "receives": {"type": "Acquire", "src": client}, "tokens": token},
        {"node": client, "receives": {"type": "Grant", "src": "s1", "token": token}},
        {"action": "release", "node": client},
        {"node": "s1", "receives": {"type": "Release", "src": client}},
    ]


class Roll(NamedTuple):
    first: int
    second: int


class Dice(Model):
    total: int = var(0)
    last: Roll | None = var(None)
    rolls: list[int] = var([])
    doubled: bool = var(False)

    @action
    def roll(self):
        first = choose(range(1, 7))
        second = choose((1, 2, 3))
        self.last, self.total = Roll(first, second), self.total + first + second
        self.rolls.append(first)

    @action
    def double(self):
        self.total, self.doubled = 2 * self.total, True

    @action
    def reset(self):
        self.total = 0

    @property
    def is_even(self):
        return self.total % 2 == 0

    @every_step
    def grows(self):
        return self.total >= before(lambda: self.total)
