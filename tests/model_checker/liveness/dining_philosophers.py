"""The Chandy-Misra solution to the dining philosophers, with clean and dirty forks.

After Chandy and Misra, "The Drinking Philosophers Problem" (1984). Follows DiningPhilosophers.tla (Hemphill,
TLA+ Examples) step by step.
"""

from __future__ import annotations

from typing import Literal

from dscheck import Model, Node, action, always, always_eventually, require, var


class Fork(Node):
    holder: Philosopher | None = var(None)
    is_clean: bool = var(False)


class Philosopher(Node):
    at: Literal["table", "meal", "thought"] = var("table")
    is_hungry: bool = var(True)


class DiningPhilosophers(Model):
    """Each philosopher needs the left and the right fork to eat."""

    def setup(self) -> None:
        self.seats = self.make(Philosopher, 5, "p")
        self.forks = self.make(Fork, 5, "f")
        for fork, philosopher in zip(self.forks, self.seats, strict=True):
            fork.holder = philosopher
        self.forks[1].holder = self.seats[0]  # makes the precedence graph acyclic

    def adjacent_forks(self, p: Philosopher) -> tuple[tuple[Fork, Philosopher], tuple[Fork, Philosopher]]:
        """Return both forks of a philosopher, each with the neighbour who shares it."""
        seat = self.seats.index(p)
        right = (seat + 1) % len(self.seats)
        return (self.forks[seat], self.seats[seat - 1]), (self.forks[right], self.seats[right])

    @action
    def look_around(self, p: Philosopher) -> None:
        """Pass on one dirty fork, then eat or think if possible."""
        require(p.at == "table")
        for fork, neighbour in self.adjacent_forks(p):
            if fork.holder is p and not fork.is_clean:
                fork.holder, fork.is_clean = neighbour, True
                break
        if not p.is_hungry:
            p.at = "thought"
        elif all(fork.holder is p and fork.is_clean for fork, _ in self.adjacent_forks(p)):
            p.at = "meal"

    @action
    def eat(self, p: Philosopher) -> None:
        require(p.at == "meal")
        p.at, p.is_hungry = "table", False
        for fork, _ in self.adjacent_forks(p):
            fork.is_clean = False

    @action
    def think(self, p: Philosopher) -> None:
        require(p.at == "thought")
        p.at, p.is_hungry = "table", True

    @always
    def neighbours_take_turns(self, p: Philosopher) -> bool:
        return p.at != "meal" or all(neighbour.at != "meal" for _, neighbour in self.adjacent_forks(p))

    @always_eventually
    def starvation_free(self, p: Philosopher) -> bool:
        return not p.is_hungry
