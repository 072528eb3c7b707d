"""The performance targets."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final

from benchmarks.explore.comparison import CheckerResult
from benchmarks.explore.peers import spin, stateright
from benchmarks.explore.suite import (
    COMMAND,
    COMMIT_NODES,
    DEFAULTS,
    FULL,
    ONE_WORKER,
    RAFT_DEPTH,
    RAFT_OF_FIVE_DEPTH,
    TWO_PROCESSES,
    TWO_WORKERS,
    WITH_REFINEMENT,
)

Results = Mapping[str, CheckerResult]
"""The results of one comparison, by checker name."""


@dataclass(frozen=True)
class Target:
    """A limit for one figure of one comparison."""

    benchmark: str
    description: str
    limit: float
    figure: Callable[[Results], float | None]
    """Computes the figure, or returns None if a checker that it needs was skipped."""
    template: str
    """The format string of the figure."""
    at_least: bool = False

    def measured(self, all_results: Mapping[str, Results]) -> float | None:
        """Return the figure, or None if this run did not measure it."""
        results = all_results.get(self.benchmark)
        return self.figure(results) if results is not None else None

    def is_met(self, figure: float) -> bool:
        return figure >= self.limit if self.at_least else figure <= self.limit

    @property
    def limit_text(self) -> str:
        return f"{'at least' if self.at_least else 'at most'} {self.template.format(self.limit)}"


def _time_relative_to_spin(results: Results) -> float | None:
    return results[ONE_WORKER].cpu / results[spin.NAME].cpu if spin.NAME in results else None


def _time_relative_to_best_peer(results: Results) -> float | None:
    peers = (spin.NAME, stateright.ONE_THREAD)
    if not all(peer in results for peer in peers):
        return None
    return results[DEFAULTS].cpu / min(results[peer].cpu for peer in peers)


def _cost_of_refinement(results: Results) -> float:
    return results[WITH_REFINEMENT].cpu / results[ONE_WORKER].cpu


def _speed_up(results: Results) -> float:
    return results[ONE_WORKER].wall / results[TWO_WORKERS].wall


def _share_of_possible_speed_up(results: Results) -> float:
    possible = 2 * results[ONE_WORKER].wall / results[TWO_PROCESSES].wall
    return _speed_up(results) / possible


def _gain_by_symmetry(results: Results) -> float:
    return results[ONE_WORKER].cpu / results[DEFAULTS].cpu


_TWO_PHASE: Final = f"two_phase_commit-{COMMIT_NODES}"
_RAFT: Final = f"raft-{RAFT_DEPTH}"
_RAFT_OF_FIVE: Final = f"raft_of_five-{RAFT_OF_FIVE_DEPTH}"

TARGETS: Final = (
    Target(_TWO_PHASE, "no symmetry / SPIN (the aim is 0.25)", 0.4, _time_relative_to_spin, "{:.2f}"),
    Target(_TWO_PHASE, "memory per state", 16, lambda s: s[ONE_WORKER].bytes_per_state, "{:.1f} B"),
    Target(_TWO_PHASE, "with the refinement / without", 2, _cost_of_refinement, "{:.1f}"),
    *(
        Target(space.name, "default options / the best peer", 0.4, _time_relative_to_best_peer, "{:.2f}")
        for space in FULL
        if space.states > 1_000_000
    ),
    Target(
        _RAFT,
        "distinct states per CPU-second",
        1e6,
        lambda s: s[ONE_WORKER].states_per_second,
        "{:,.0f}",
        at_least=True,
    ),
    Target(_RAFT, "speed-up by a second worker", 1.7, _speed_up, "{:.2f}", at_least=True),
    Target(
        _RAFT, "that speed-up / two processes'", 0.85, _share_of_possible_speed_up, "{:.0%}", at_least=True
    ),
    Target(_RAFT, "speed-up by symmetry", 3, _gain_by_symmetry, "{:.1f}", at_least=True),
    Target(_RAFT_OF_FIVE, "speed-up by symmetry", 10, _gain_by_symmetry, "{:.1f}", at_least=True),
    Target(_RAFT, "Python calls", 5000, lambda s: s[ONE_WORKER].facts.python_calls, "{:,.0f}"),
    Target("tiny", "time to the verdict", 0.4, lambda s: s[COMMAND].wall, "{:.2f} s"),
    Target("tiny", "peak memory", 80, lambda s: s[COMMAND].peak / 1e6, "{:.0f} MB"),
)
