"""Peterson's algorithm: mutual exclusion with shared-memory reads and writes only.

A process raises its flag, and then names itself the victim. It waits until the other's flag is down, or the
other has become the victim. So if both compete, the one that wrote the victim last has to wait.

For N processes this is repeated on each of N - 1 levels (the filter lock), and a flag holds the level of its
process. Each level holds one process back, so only one gets past the last.

After Peterson, "Myths About the Mutual Exclusion Problem" (1981). A step reads or writes one shared variable.
The steps are those of the model `peterson` in the benchmark suite BEEM (Pelanek 2007), which has as many
states and transitions. Memory is sequentially consistent here. Real processors reorder reads and writes, and
need fences.
"""

from typing import ClassVar, Literal, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    ends,
    lemma,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Level = NewType("Level", int)


class Process(Node):
    at: Literal["outside", "climbing", "announcing", "waiting", "critical"] = var("outside")
    """The program counter. Per level: set the flag (climbing), set the victim (announcing), then wait."""
    level: Level = var(Level(0))
    """The level at which it competes; past the last one, it may enter."""
    passed: int = var(0)
    """The number of processes that it has checked and found at a lower level."""

    flag: int = var(0)
    """Shared: its level as the others read it; 0 outside."""


class Peterson(Model):
    """Peterson's lock (the filter lock): mutual exclusion in shared memory, without deadlock."""

    pinned: ClassVar = (Count({}, 196, 371), Count({"nodes": 3}, 12_498, 33_369))
    nodes: int = param(2, "processes", least=2)

    last: dict[Level, Process | None] = var(each(None))
    """Shared: the victim (turn) of each level, which arrived last and so waits."""

    def setup(self) -> None:
        self.domain(Level, range(1, self.nodes))
        self.processes = self.make(Process, self.nodes, "p")
        self.last = each(self.processes[0])  # the initial value is irrelevant

    @action
    def compete(self, p: Process) -> None:
        require(p.at == "outside")
        p.at, p.level = "climbing", Level(1)

    @action
    def raise_flag(self, p: Process) -> None:
        require(p.at == "climbing" and p.level < self.nodes)
        p.at, p.flag = "announcing", p.level

    @action
    def become_victim(self, p: Process) -> None:
        require(p.at == "announcing")
        p.at, p.passed = "waiting", 0
        self.last[p.level] = p

    @action
    def check_flag(self, p: Process) -> None:
        """Read the next process's flag, and move on if that process is at a lower level or is `p` itself."""
        require(p.at == "waiting" and p.passed < self.nodes)
        other = self.processes[p.passed]
        require(other is p or self.is_below(other, p))
        p.passed += 1

    def is_below(self, other: Process, p: Process) -> bool:
        return other.flag < p.level

    @action
    def climb(self, p: Process) -> None:
        """Advance when all others are at lower levels, or when another process has become the victim."""
        require(p.at == "waiting" and (p.passed == self.nodes or self.is_no_longer_victim(p)))
        p.at, p.level = "climbing", Level(p.level + 1)

    def is_no_longer_victim(self, p: Process) -> bool:
        return self.last[p.level] is not p

    @action
    def enter(self, p: Process) -> None:
        require(p.at == "climbing" and p.level == self.nodes)
        p.at = "critical"

    @action
    def leave(self, p: Process) -> None:
        require(p.at == "critical")
        p.at, p.flag = "outside", 0

    # -- properties

    @always
    def mutual_exclusion(self, a: Process, b: Process) -> bool:
        return a is b or not (a.at == b.at == "critical")

    @always
    def every_level_holds_one_back(self, level: Level) -> bool:
        """At most N - L processes are past level L."""
        beyond = [p for p in self.processes if p.flag > level or p.at == "critical"]
        return len(beyond) <= self.nodes - level

    # -- lemmas for `dscheck prove`

    @lemma
    def flag_follows_level(self, p: Process) -> bool:
        """The flag is determined by the level and the program counter."""
        match p.at:
            case "outside":
                return p.flag == 0
            case "climbing":
                return p.flag == p.level - 1 and 1 <= p.level <= self.nodes
            case "critical":
                return p.flag == self.nodes - 1 and p.level == self.nodes
        return 1 <= p.flag == p.level < self.nodes

    @lemma
    def victim_waits(self, p: Process, q: Process) -> bool:
        """With two processes: if one can enter, the other cannot, and is the victim if it waits."""
        if self.nodes > 2 or p is q or not self.has_passed(p, q):
            return True
        return not self.has_passed(q, p) and (q.at != "waiting" or self.last[Level(1)] is q)

    def has_passed(self, p: Process, other: Process) -> bool:
        """Return whether `other` can no longer keep `p` out of the critical section."""
        if p.at == "waiting":
            return p.passed > self.processes.index(other)
        return p.at == "critical" or (p.at == "climbing" and p.level == self.nodes)

    @ends
    def deadlock_free(self) -> bool:
        """No state is terminal. `@ends` checks only terminal states, so this rejects them all."""
        return False

    @sometimes
    def enters_while_all_compete(self, p: Process) -> bool:
        return p.at == "critical" and all(other.flag for other in self.processes)

    @sometimes
    def enters_without_contention(self, p: Process) -> bool:
        """A process enters as the victim of the first level: by the flags alone."""
        return p.at == "critical" and self.last[Level(1)] is p

    @sometimes
    def releases(self, p: Process) -> bool:
        """A process has left the critical section, and lowered its flag."""
        return p.at == "outside" and p.level == self.nodes and p.flag == 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Peterson, breaks="mutual_exclusion", steps=12)
class WritesVictimBeforeFlag(Peterson):
    """A process writes the victim before its flag, so another can pass without seeing it."""

    def become_victim(self, p: Process) -> None:
        require(p.at == "climbing" and p.level < self.nodes)
        p.at, p.passed = "announcing", 0
        self.last[p.level] = p

    def raise_flag(self, p: Process) -> None:
        require(p.at == "announcing")
        p.at, p.flag = "waiting", p.level


@mutant(of=Peterson, breaks="deadlock", steps=7)
class IgnoresVictim(Peterson):
    """A process ignores the victim, and waits until all others are at lower levels."""

    def is_no_longer_victim(self, p: Process) -> bool:
        return False


@mutant(of=Peterson, breaks="mutual_exclusion", steps=12)
class PassesSameLevel(Peterson):
    """A process passes another at its own level: the first seeded error of BEEM's model."""

    def is_below(self, other: Process, p: Process) -> bool:
        return other.flag <= p.level


@mutant(of=Peterson, breaks="every_level_holds_one_back", steps=6, params={"nodes": 3})
class SkipsTheFirstLevel(Peterson):
    """A process starts at level 2, so there is one level too few."""

    def compete(self, p: Process) -> None:
        require(p.at == "outside")
        p.at, p.level = "climbing", Level(min(2, self.nodes - 1))
