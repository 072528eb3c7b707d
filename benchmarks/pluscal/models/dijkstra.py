"""Dijkstra's mutual exclusion algorithm of 1965: a port of Leslie Lamport's `DijkstraMutex`."""

from __future__ import annotations

from collections.abc import Generator, Iterator

from dscheck import Model, Node, action, always, at, choose, leads_to, param, process, require, var


class Proc(Node):
    b: bool = var(True)
    c: bool = var(True)


class WithProcesses(Model):
    n: int = param(3)
    k: Proc | None = var(None)

    def setup(self) -> None:
        self.k = choose(self.make(Proc, self.n, "p"))

    @process(fair_at={"ncs": False})
    def run(self, me: Proc) -> Iterator[str]:
        while True:
            yield "Li0"
            me.b = False
            while not (yield from self.try_to_enter(me)):
                pass
            yield "cs"
            yield "Li5"
            me.c = True
            yield "Li6"
            me.b = True
            yield "ncs"

    def try_to_enter(self, me: Proc) -> Generator[str, None, bool]:
        yield "Li1"
        if self.k is not me:
            yield "Li2"
            me.c = True
            yield "Li3a"
            favoured = self.k
            yield "Li3b"
            if favoured and favoured.b:
                yield "Li3c"
                self.k = me
            yield "Li3d"
            return False
        yield "Li4a"
        me.c = False
        unchecked = frozenset(me.peers)
        yield "Li4b"
        while unchecked:
            other = choose(unchecked)
            unchecked -= {other}
            if not other.c:
                return False
            yield "Li4b"
        return True

    @always
    def mutual_exclusion(self) -> bool:
        return sum(at("cs", self.run, p) for p in self.all(Proc)) <= 1

    @leads_to
    def deadlock_freedom(self, p: Proc) -> tuple[bool, bool]:
        is_trying = not at({"Li5", "Li6", "ncs"}, self.run, p)
        return is_trying, any(at("cs", self.run, other) for other in self.all(Proc))

    @leads_to
    def starvation_freedom(self, p: Proc) -> tuple[bool, bool]:
        return at("Li0", self.run, p), at("cs", self.run, p)


class Counted(Proc):
    pc: str = var("Li0")
    favoured: Counted | None = var(None)
    unchecked: frozenset[Counted] = var(frozenset())


class WithActions(Model):
    n: int = param(3)
    k: Counted | None = var(None)

    def setup(self) -> None:
        self.k = choose(self.make(Counted, self.n, "p"))

    @action
    def li0(self, me: Counted) -> None:
        require(me.pc == "Li0")
        me.b, me.pc = False, "Li1"

    @action
    def li1(self, me: Counted) -> None:
        require(me.pc == "Li1")
        me.pc = "Li4a" if self.k is me else "Li2"

    @action
    def li2(self, me: Counted) -> None:
        require(me.pc == "Li2")
        me.c, me.pc = True, "Li3a"

    @action
    def li3a(self, me: Counted) -> None:
        require(me.pc == "Li3a")
        me.favoured, me.pc = self.k, "Li3b"

    @action
    def li3b(self, me: Counted) -> None:
        require(me.pc == "Li3b")
        me.favoured, me.pc = None, "Li3c" if me.favoured and me.favoured.b else "Li3d"

    @action
    def li3c(self, me: Counted) -> None:
        require(me.pc == "Li3c")
        self.k, me.pc = me, "Li3d"

    @action
    def li4a(self, me: Counted) -> None:
        require(me.pc == "Li4a")
        me.c, me.unchecked, me.pc = False, frozenset(me.peers), "Li4b"

    @action
    def li4b(self, me: Counted) -> None:
        require(me.pc == "Li4b")
        if not me.unchecked:
            me.pc = "cs"
        elif (other := choose(me.unchecked)).c:
            me.unchecked -= {other}
        else:
            me.unchecked, me.pc = frozenset(), "Li1"

    @action
    def li5(self, me: Counted) -> None:
        require(me.pc == "Li5")
        me.c, me.pc = True, "Li6"

    @action
    def li6(self, me: Counted) -> None:
        require(me.pc == "Li6")
        me.b, me.pc = True, "ncs"

    @action
    def skip(self, me: Counted) -> None:
        following = {"Li3d": "Li1", "cs": "Li5", "ncs": "Li0"}
        require(me.pc in following)
        me.pc = following[me.pc]

    @always
    def mutual_exclusion(self) -> bool:
        return sum(p.pc == "cs" for p in self.all(Counted)) <= 1
