"""Chandy and Misra's dining philosophers: a port of `DiningPhilosophers`."""

from __future__ import annotations

from collections.abc import Iterator

from dscheck import Model, Node, action, always, always_eventually, at, param, process, require, var


class Philosopher(Node):
    hungry: bool = var(True)
    holder: Philosopher | None = var(None)
    """Of the fork on the left, as is `clean`."""
    clean: bool = var(False)
    left: Philosopher
    right: Philosopher

    def pass_a_dirty_fork(self) -> None:
        for fork, neighbour in ((self, self.left), (self.right, self.right)):
            if fork.holder is self and not fork.clean:
                fork.holder, fork.clean = neighbour, True
                return

    def can_eat(self) -> bool:
        return all(fork.holder is self and fork.clean for fork in (self, self.right))

    def eat(self) -> None:
        self.hungry = self.clean = self.right.clean = False


class Table(Model):
    n: int = param(5)

    def seat(self, cls: type[Philosopher]) -> None:
        ring = self.make(cls, self.n, "p")
        for index, one in enumerate(ring):
            one.left, one.right = ring[index - 1], ring[(index + 1) % self.n]
            one.holder = ring[0] if index == 1 else one


class WithProcesses(Table):
    def setup(self) -> None:
        self.seat(Philosopher)

    @process
    def dine(self, me: Philosopher) -> Iterator[str]:
        while True:
            yield "Loop"
            me.pass_a_dirty_fork()
            if not me.hungry:
                yield "Think"
                me.hungry = True
            elif me.can_eat():
                yield "Eat"
                me.eat()

    @always
    def exclusive_access(self, p: Philosopher) -> bool:
        return not (at("Eat", self.dine, p) and at("Eat", self.dine, p.right))

    @always_eventually
    def nobody_starves(self, p: Philosopher) -> bool:
        return not p.hungry


class Counted(Philosopher):
    pc: str = var("Loop")
    right: Counted


class WithActions(Table):
    def setup(self) -> None:
        self.seat(Counted)

    @action
    def loop(self, me: Counted) -> None:
        require(me.pc == "Loop")
        me.pass_a_dirty_fork()
        if not me.hungry:
            me.pc = "Think"
        elif me.can_eat():
            me.pc = "Eat"

    @action
    def think(self, me: Counted) -> None:
        require(me.pc == "Think")
        me.hungry, me.pc = True, "Loop"

    @action
    def eat(self, me: Counted) -> None:
        require(me.pc == "Eat")
        me.eat()
        me.pc = "Loop"

    @always
    def exclusive_access(self, p: Counted) -> bool:
        return not (p.pc == "Eat" and p.right.pc == "Eat")
