"""The bakery algorithm with safe registers: a port of Leslie Lamport's `Bakery`."""

from __future__ import annotations

from collections.abc import Iterator

from dscheck import Model, Node, action, always, at, choose, param, process, require, var

EITHER = (True, False)


class Proc(Node):
    num: int = var(0)
    flag: bool = var(False)


class WithProcesses(Model):
    n: int = param(2)
    max_nat: int = param(2)

    def setup(self) -> None:
        self.make(Proc, self.n, "p")

    @process(fair_at={"ncs": False})
    def run(self, me: Proc) -> Iterator[str]:
        while True:
            yield "ncs"
            yield from self.write_flag(me, True, "e1")
            unchecked, highest = frozenset(me.peers), 0
            yield "e2"
            while unchecked:
                other = choose(unchecked)
                unchecked, highest = unchecked - {other}, max(highest, other.num)
                yield "e2"
            yield from self.scramble_number(me, "e3")
            me.num = choose(range(highest + 1, self.max_nat + 1))
            yield from self.write_flag(me, False, "e4")
            unchecked = frozenset(me.peers)
            yield "w1"
            while unchecked:
                other = choose(unchecked)
                require(not other.flag)
                yield "w2"
                require(other.num == 0 or (me.num, me) < (other.num, other))
                unchecked -= {other}
                yield "w1"
            yield "cs"
            yield from self.scramble_number(me, "exit")
            me.num = 0

    def write_flag(self, me: Proc, value: bool, label: str) -> Iterator[str]:
        """During a write, a reader may see any value."""
        yield label
        while choose(EITHER):
            me.flag = not me.flag
            yield label
        me.flag = value

    def scramble_number(self, me: Proc, label: str) -> Iterator[str]:
        yield label
        while choose(EITHER):
            me.num = choose(range(self.max_nat + 1))
            yield label

    @always
    def mutual_exclusion(self) -> bool:
        return sum(at("cs", self.run, p) for p in self.all(Proc)) <= 1


class Counted(Proc):
    pc: str = var("ncs")
    unchecked: frozenset[Counted] = var(frozenset())
    highest: int = var(0)
    other: Counted | None = var(None)


class WithActions(Model):
    n: int = param(2)
    max_nat: int = param(2)

    def setup(self) -> None:
        self.make(Counted, self.n, "p")

    @action
    def ncs(self, me: Counted) -> None:
        require(me.pc == "ncs")
        me.pc = "e1"

    @action
    def e1(self, me: Counted) -> None:
        require(me.pc == "e1")
        if choose(EITHER):
            me.flag = not me.flag
        else:
            me.flag, me.unchecked, me.pc = True, frozenset(me.peers), "e2"

    @action
    def e2(self, me: Counted) -> None:
        require(me.pc == "e2")
        if me.unchecked:
            other = choose(me.unchecked)
            me.unchecked, me.highest = me.unchecked - {other}, max(me.highest, other.num)
        else:
            me.pc = "e3"

    @action
    def e3(self, me: Counted) -> None:
        require(me.pc == "e3")
        if choose(EITHER):
            me.num = choose(range(self.max_nat + 1))
        else:
            me.num, me.highest, me.pc = choose(range(me.highest + 1, self.max_nat + 1)), 0, "e4"

    @action
    def e4(self, me: Counted) -> None:
        require(me.pc == "e4")
        if choose(EITHER):
            me.flag = not me.flag
        else:
            me.flag, me.unchecked, me.pc = False, frozenset(me.peers), "w1"

    @action
    def w1(self, me: Counted) -> None:
        require(me.pc == "w1")
        if me.unchecked:
            me.other, me.pc = (other := choose(me.unchecked)), "w2"
            require(not other.flag)
        else:
            me.pc = "cs"

    @action
    def w2(self, me: Counted) -> None:
        require(me.pc == "w2")
        other = me.other
        require(other and (other.num == 0 or (me.num, me) < (other.num, other)))
        me.unchecked, me.other, me.pc = me.unchecked - {other}, None, "w1"

    @action
    def cs(self, me: Counted) -> None:
        require(me.pc == "cs")
        me.pc = "exit"

    @action
    def leave(self, me: Counted) -> None:
        require(me.pc == "exit")
        if choose(EITHER):
            me.num = choose(range(self.max_nat + 1))
        else:
            me.num, me.pc = 0, "ncs"

    @always
    def mutual_exclusion(self) -> bool:
        return sum(p.pc == "cs" for p in self.all(Counted)) <= 1
