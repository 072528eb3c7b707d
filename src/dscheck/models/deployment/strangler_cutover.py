"""A blue-green cutover from a legacy system to a new one behind a strangler fig facade, with rollback.

Facades route all requests to one of the two systems (Fowler, "Strangler Fig Application", 2004), and writes
are replicated continuously in both directions. For a cutover, every facade pauses its requests. Once all have
paused and replication has caught up, they resume on the other system. A rollback works in the same way.

The whole system moves at once, not feature by feature. Writes only add data, so they can be replicated in any
order. A facade checks all facades and both systems atomically, which would need a lock in practice.
"""

from typing import ClassVar, Literal, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)

System = Literal["legacy", "new"]
Write = NewType("Write", int)


class Facade(Node):
    route: System | None = var("legacy")
    """The system that gets its requests; None while they are paused."""


class StranglerCutover(Model):
    """Strangler fig cutover: the active system has every write, and either can always take over."""

    pinned: ClassVar = (Count({}, 136, 736), Count({"writes": 4, "facades": 3}, 2_560, 21_440))
    facades: int = param(2, "facades", least=1)
    writes: int = param(2, "writes", least=1)

    wanted: System = var("legacy")
    """The system that the operator has selected."""
    stored: dict[System, set[Write]] = var(each(set()))
    accepted: set[Write] = var(set())
    """The acknowledged writes."""

    def setup(self) -> None:
        self.domain(Write, range(1, self.writes + 1))
        self.make(Facade, self.facades, "f")

    @action
    def write(self, f: Facade, w: Write, to: System) -> None:
        require(f.route == to and w not in self.accepted)
        self.stored[to].add(w)
        self.accepted.add(w)

    @action
    def copy(self, w: Write, to: System) -> None:
        require(w in self.accepted and w not in self.stored[to])
        self.stored[to].add(w)

    # -- cutover

    @action
    def decide(self, system: System) -> None:
        """Start a cutover or a rollback."""
        self.wanted = system

    @action
    def pause(self, f: Facade) -> None:
        require(f.route != self.wanted)
        f.route = None

    @action
    def resume(self, f: Facade) -> None:
        require(f.route != self.wanted and self.other_system_is_drained() and self.has_caught_up(self.wanted))
        f.route = self.wanted

    def other_system_is_drained(self) -> bool:
        """Return whether no facade routes to the other system."""
        return all(f.route in (None, self.wanted) for f in self.all(Facade))

    def has_caught_up(self, system: System) -> bool:
        return self.accepted <= self.stored[system]

    # -- properties

    @always
    def nothing_lost(self, f: Facade, w: Write) -> bool:
        """The system that a facade routes to has every acknowledged write."""
        return f.route is None or w not in self.accepted or w in self.stored[f.route]

    @recoverable
    def can_take_over(self, system: System) -> bool:
        return all(f.route == system for f in self.all(Facade))

    @always
    def nothing_invented(self, system: System, w: Write) -> bool:
        return w not in self.stored[system] or w in self.accepted

    @sometimes
    def new_system_writes(self, f: Facade) -> bool:
        """The new system has accepted a write that is not yet replicated."""
        return f.route == "new" and len(self.stored["new"]) > len(self.stored["legacy"])


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=StranglerCutover, breaks="nothing_lost", steps=3)
class UncoordinatedCutover(StranglerCutover):
    """Facades switch independently, so one still writes to the legacy system."""

    def other_system_is_drained(self) -> bool:
        return True


@mutant(of=StranglerCutover, breaks="nothing_lost", steps=5)
class CutoverBeforeCatchUp(StranglerCutover):
    """The cutover does not wait for replication to catch up."""

    def has_caught_up(self, system: System) -> bool:
        return True


@mutant(of=StranglerCutover, breaks="can_take_over", steps=5)
class OneWayReplication(StranglerCutover):
    """Replication is one-way, so a rollback is impossible after the first write to the new system."""

    def copy(self, w: Write, to: System) -> None:
        require(to == "new")
        super().copy(w, to)
