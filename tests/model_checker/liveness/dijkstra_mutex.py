"""Dijkstra's mutual exclusion algorithm for any number of processes: deadlock-free, not starvation-free.

After Dijkstra, "Solution of a Problem in Concurrent Programming Control" (1965). Follows DijkstraMutex.tla
(Lamport, TLA+ Examples) step by step.
"""

from __future__ import annotations

from typing import Literal

from dscheck import Model, Node, action, always, choose, leads_to, require, var


class Process(Node):
    at: Literal[
        "asking", "looking", "stepping back", "noting", "checking", "taking", "returning",
        "stepping in", "comparing", "critical", "stepping out", "finishing", "elsewhere",
    ] = var("asking")  # fmt: skip
    is_idle: bool = var(True)
    is_outside: bool = var(True)
    noted: Process | frozenset[Process] | None = var(None)
    """The value of `turn` that it read, or the processes that it still has to check."""


class DijkstraMutex(Model):
    """A process may stay in its non-critical section forever; all other steps are weakly fair."""

    turn: Process | None = var(None)

    def setup(self) -> None:
        self.turn = choose(self.make(Process, 3, "p"))

    @action
    def advance(self, p: Process) -> None:
        match p.at:
            case "asking":
                p.at, p.is_idle = "looking", False
            case "looking":
                p.at = "stepping in" if self.turn is p else "stepping back"
            case "stepping back":
                p.at, p.is_outside = "noting", True
            case "noting":
                p.at, p.noted = "checking", self.turn
            case "checking":
                assert isinstance(p.noted, Process)
                p.at = "taking" if p.noted.is_idle else "returning"
            case "taking":
                p.at, self.turn = "returning", p
            case "returning":
                p.at = "looking"
            case "stepping in":
                p.at, p.is_outside, p.noted = "comparing", False, frozenset(p.peers)
            case "comparing":
                self.compare(p)
            case "critical":
                p.at = "stepping out"
            case "stepping out":
                p.at, p.is_outside = "finishing", True
            case _:
                require(p.at == "finishing")
                p.at, p.is_idle = "elsewhere", True

    def compare(self, p: Process) -> None:
        assert isinstance(p.noted, frozenset)
        if not p.noted:
            p.at = "critical"
            return
        other = choose(p.noted)
        p.noted -= {other}
        if not other.is_outside:
            p.at = "looking"

    @action(fair=False)
    def come_back(self, p: Process) -> None:
        require(p.at == "elsewhere")
        p.at = "asking"

    @always
    def mutual_exclusion(self, p: Process, q: Process) -> bool:
        return p is q or not p.at == q.at == "critical"

    @leads_to
    def deadlock_free(self, p: Process) -> tuple[bool, bool]:
        is_trying = p.at not in ("stepping out", "finishing", "elsewhere")
        return is_trying, any(q.at == "critical" for q in self.all(Process))

    @leads_to
    def starvation_free(self, p: Process) -> tuple[bool, bool]:
        return p.at == "asking", p.at == "critical"
