"""Runs several checkers on the same job, and checks that they did the same work."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import median

from benchmarks.process import BenchmarkError, Cost, measure


@dataclass(frozen=True)
class SearchStats:
    """The statistics that a checker reports for its search."""

    states: int
    transitions: int | None = None
    before: int | None = None
    """Resident bytes before the search, if measured."""
    python_calls: int | None = None
    peak: int | None = None
    """Peak resident bytes, if the checker measures them more precisely than `process.Cost`."""
    visited: int | None = None
    """The number of visited states, or None if that is the same as `states`."""


@dataclass(frozen=True)
class Checker:
    """A checker's command, and the parser of its output."""

    name: str
    command: Sequence[str]
    read: Callable[[str], SearchStats]
    states: int | None = None
    """The expected number of states, if it differs between checkers."""
    reduces: bool = False
    """Whether it may visit fewer states than it reports. The report then gives both numbers."""


@dataclass(frozen=True)
class Comparison:
    """One job for several checkers."""

    name: str
    job: str
    checkers: Sequence[Checker]
    states: int | None = None
    """The expected number of states, if known."""
    absent: Sequence[str] = ()
    """The skipped checkers, each with the reason."""
    unequal: str = ""
    """The reason why the checkers find different numbers of states. If it is empty, they must agree."""


@dataclass(frozen=True)
class Run:
    """One search by one checker."""

    facts: SearchStats
    cost: Cost

    @property
    def bytes_per_state(self) -> float | None:
        """The total memory that the search added, divided by the number of states."""
        before = self.facts.before
        if before is None or (self.facts.peak is None and self.cost.peak <= self.cost.floor):
            return None
        return (self.peak - before) / self.facts.states

    @property
    def peak(self) -> int:
        """Peak resident bytes."""
        return self.cost.peak if self.facts.peak is None else self.facts.peak


@dataclass(frozen=True)
class CheckerResult:
    """The runs of one checker, and their medians."""

    name: str
    runs: Sequence[Run]

    @property
    def facts(self) -> SearchStats:
        """The reported statistics, which are the same in each run except for the memory."""
        return self.runs[0].facts

    @property
    def cpu(self) -> float:
        """CPU-seconds."""
        return median(run.cost.cpu for run in self.runs)

    @property
    def spread(self) -> float | None:
        """The relative difference between the slowest and the fastest run, a measure of noise."""
        cpus = [run.cost.cpu for run in self.runs]
        return max(cpus) / min(cpus) - 1 if len(cpus) > 1 else None

    @property
    def wall(self) -> float:
        """Wall-clock seconds."""
        return median(run.cost.wall for run in self.runs)

    @property
    def peak(self) -> float:
        """Peak resident bytes."""
        return median(run.peak for run in self.runs)

    @property
    def load(self) -> float:
        """The machine's load average."""
        return median(run.cost.load for run in self.runs)

    @property
    def states_per_second(self) -> float:
        """Distinct states per CPU-second."""
        return self.facts.states / self.cpu

    @property
    def bytes_per_state(self) -> float | None:
        """Memory that the search added for each state."""
        per_run = [run.bytes_per_state for run in self.runs]
        measured = [figure for figure in per_run if figure is not None]
        return median(measured) if measured else None


Logger = Callable[[str], None]


def run_comparison(comparison: Comparison, rounds: int, log: Logger) -> list[CheckerResult]:
    """Run the checkers in alternation, so that background load affects all of them alike."""
    runs_by_checker: dict[str, list[Run]] = {checker.name: [] for checker in comparison.checkers}
    for round_index in range(rounds):
        for checker in comparison.checkers:
            log(f"{comparison.name}: {checker.name}, run {round_index + 1} of {rounds}")
            printed, cost = measure(checker.command)
            facts = checker.read(printed)
            if not checker.reduces and facts.visited not in (None, facts.states):
                raise BenchmarkError(
                    f"{comparison.name}: {checker.name} reports {facts.states:,} states "
                    f"but visited {facts.visited:,}: a reduction is on"
                )
            runs_by_checker[checker.name].append(Run(facts, cost))
        _check_same_work(comparison, runs_by_checker)
    return [CheckerResult(name, runs) for name, runs in runs_by_checker.items()]


def _check_same_work(comparison: Comparison, runs_by_checker: Mapping[str, Sequence[Run]]) -> None:
    """Raise BenchmarkError unless all runs did the same work; otherwise times are not comparable."""
    if not comparison.unequal:
        _check_counts_equal(comparison, list(_iter_counts(comparison, comparison.checkers, runs_by_checker)))
        return
    for checker in comparison.checkers:
        _check_counts_equal(comparison, list(_iter_counts(comparison, [checker], runs_by_checker)))


def _check_counts_equal(comparison: Comparison, counts: Sequence[tuple[str, str, int]]) -> None:
    for quantity in ("states", "transitions"):
        lines = [f"  {name}: {number:,}" for name, kind, number in counts if kind == quantity]
        if len({number for _, kind, number in counts if kind == quantity}) > 1:
            raise BenchmarkError("\n".join([f"{comparison.name}: different numbers of {quantity}", *lines]))


def _iter_counts(
    comparison: Comparison, checkers: Sequence[Checker], runs_by_checker: Mapping[str, Sequence[Run]]
) -> Iterator[tuple[str, str, int]]:
    for expected in {comparison.states, *(checker.states for checker in checkers)}:
        if expected is not None:
            yield "expected", "states", expected
    for checker in checkers:
        for run in runs_by_checker[checker.name]:
            yield checker.name, "states", run.facts.states
            if run.facts.transitions is not None:
                yield checker.name, "transitions", run.facts.transitions
