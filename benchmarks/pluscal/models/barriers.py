"""A reusable barrier from a lock and two semaphores: a port of `Barriers`."""

from __future__ import annotations

from collections.abc import Iterator

from dscheck import Model, Node, action, always, at, param, process, require, var

LOCKED = frozenset(("a2", "a3", "a4", "a5", "a8", "a9", "a10", "a11"))
COUNTED = frozenset(("a3", "a4", "a5", "a6", "a7", "a8"))


class Proc(Node):
    pass


class Variables(Model):
    n: int = param(3)
    lock: int = var(1)
    gate_1: int = var(0)
    gate_2: int = var(0)
    rdv: int = var(0)


class WithProcesses(Variables):
    def setup(self) -> None:
        self.make(Proc, self.n, "p")

    @process
    def run(self, me: Proc) -> Iterator[str]:
        while True:
            yield "a0"
            yield "a1"
            require(self.lock == 1)
            self.lock = 0
            yield "a2"
            self.rdv += 1
            yield "a3"
            if self.rdv == self.n:
                yield "a4"
                self.gate_1 += self.n
            yield "a5"
            self.lock = 1
            yield "a6"
            require(self.gate_1 > 0)
            self.gate_1 -= 1
            yield "a7"
            require(self.lock == 1)
            self.lock = 0
            yield "a8"
            self.rdv -= 1
            yield "a9"
            if self.rdv == 0:
                yield "a10"
                self.gate_2 += self.n
            yield "a11"
            self.lock = 1
            yield "a12"
            require(self.gate_2 > 0)
            self.gate_2 -= 1

    @always
    def lock_is_exclusive(self) -> bool:
        return sum(at(LOCKED, self.run, p) for p in self.all(Proc)) <= 1 - self.lock

    @always
    def counts_the_waiting(self) -> bool:
        return self.rdv == sum(at(COUNTED, self.run, p) for p in self.all(Proc))


class Counted(Proc):
    pc: str = var("a0")


class WithActions(Variables):
    def setup(self) -> None:
        self.make(Counted, self.n, "p")

    @action
    def work(self, me: Counted) -> None:
        require(me.pc == "a0")
        me.pc = "a1"

    @action
    def acquire(self, me: Counted) -> None:
        require(me.pc in ("a1", "a7") and self.lock == 1)
        self.lock, me.pc = 0, "a2" if me.pc == "a1" else "a8"

    @action
    def arrive(self, me: Counted) -> None:
        require(me.pc == "a2")
        self.rdv, me.pc = self.rdv + 1, "a3"

    @action
    def test_full(self, me: Counted) -> None:
        require(me.pc == "a3")
        me.pc = "a4" if self.rdv == self.n else "a5"

    @action
    def open_first(self, me: Counted) -> None:
        require(me.pc == "a4")
        self.gate_1, me.pc = self.gate_1 + self.n, "a5"

    @action
    def release(self, me: Counted) -> None:
        require(me.pc in ("a5", "a11"))
        self.lock, me.pc = 1, "a6" if me.pc == "a5" else "a12"

    @action
    def pass_first(self, me: Counted) -> None:
        require(me.pc == "a6" and self.gate_1 > 0)
        self.gate_1, me.pc = self.gate_1 - 1, "a7"

    @action
    def depart(self, me: Counted) -> None:
        require(me.pc == "a8")
        self.rdv, me.pc = self.rdv - 1, "a9"

    @action
    def test_empty(self, me: Counted) -> None:
        require(me.pc == "a9")
        me.pc = "a10" if self.rdv == 0 else "a11"

    @action
    def open_second(self, me: Counted) -> None:
        require(me.pc == "a10")
        self.gate_2, me.pc = self.gate_2 + self.n, "a11"

    @action
    def pass_second(self, me: Counted) -> None:
        require(me.pc == "a12" and self.gate_2 > 0)
        self.gate_2, me.pc = self.gate_2 - 1, "a0"

    @always
    def lock_is_exclusive(self) -> bool:
        return sum(p.pc in LOCKED for p in self.all(Counted)) <= 1 - self.lock

    @always
    def counts_the_waiting(self) -> bool:
        return self.rdv == sum(p.pc in COUNTED for p in self.all(Counted))
