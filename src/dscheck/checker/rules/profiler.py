"""The time that each method of a model takes in Python, and the line that causes most of its runs.

A method has one tracked run for each combination of results of its observations:

    require(s.up)            2 different results: log2(2) = 1
    total = sum(s.log)       64 different logs: log2(64) = 6, so this line is reported

For a sample of the runs, each observation is charged to the innermost line of the model's code, with the
logarithm of its number of different results. `--profile` shows the totals.
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from inspect import unwrap
from math import log2
from time import perf_counter
from types import FrameType
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.rules import phases
from dscheck.common.phases import Phase
from dscheck.common.user_frames import is_dscheck, is_service_file, is_user_code

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import Observation, Observe

_SAMPLE_SPACING: Final = 16
"""If a method's run number n is sampled, the next n / 16 are not. So the sample grows logarithmically."""

_Line = tuple[str, int]


@dataclass(frozen=True, slots=True)
class Fallback:
    """A reason why some direct runs of a method were left to CPython."""

    file: str
    line: int
    reason: str
    runs: int


@dataclass(frozen=True, slots=True)
class MethodCost:
    """The time that a search spent in one method, or in updates such as `append` of one variable."""

    name: str
    seconds: float
    tracked_runs: int
    direct_runs: int
    file: str
    """Empty for a built-in step and for updates."""
    line: int
    """The line whose reads differ most between the runs, or else the first line of the method."""
    compiled_runs: int = 0
    """How many of the method's direct runs the engine has made itself."""
    fallbacks: tuple[Fallback, ...] = ()
    """The most frequent first."""
    cpu_seconds: float = 0.0
    """Its part of the CPU time of all runs, which is divided in proportion to `seconds`."""


@dataclass
class Tally:
    """The running totals of all instances of one method."""

    method: str = ""
    definition: _Line = ("", 0)
    seconds: float = 0.0
    tracked_runs: int = 0
    direct_runs: int = 0
    compiled_runs: int = 0
    fallbacks: tuple[Fallback, ...] = ()
    _started: float = 0.0
    _next_sample: int = 0
    _reads: Counter[tuple[_Line, int]] = field(default_factory=Counter)
    _results: defaultdict[int, set[int]] = field(default_factory=lambda: defaultdict(set))

    def __enter__(self) -> Tally:
        self._started = perf_counter()
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        self.seconds += perf_counter() - self._started
        if isinstance(error, NeedsPrecision):
            error.method = self.method

    def sample(self, observe: Observe) -> Observe:
        """Return the function through which the next run reads the state; for a sampled run, it records the
        reads."""
        if self.tracked_runs < self._next_sample:
            return observe
        self._next_sample = self.tracked_runs + 1 + self.tracked_runs // _SAMPLE_SPACING

        def observe_and_record(observation: Observation) -> int:
            result = observe(observation)
            self._results[observation.number].add(result)
            if line := _find_model_line(sys._getframe(1), self.definition[0]):
                self._reads[line, observation.number] += 1
            return result

        return observe_and_record

    def score_reads(self) -> dict[tuple[_Line, int], float]:
        """Return how much each observation at each line has contributed to the number of runs."""
        return {read: count * log2(len(self._results[read[1]])) for read, count in self._reads.items()}

    def find_costliest_line(self) -> _Line:
        scores: defaultdict[_Line, float] = defaultdict(float)
        for (line, _), score in self.score_reads().items():
            scores[line] += score
        return max(filter(scores.get, scores), key=scores.__getitem__, default=self.definition)


class Profiler:
    def __init__(self) -> None:
        self.tallies: defaultdict[str, Tally] = defaultdict(Tally)
        self._cpu_seconds = 0.0

    @contextmanager
    def running_methods(self) -> Iterator[None]:
        """Measure the CPU time of a batch of runs. A phase for each run would slow the search."""
        phase = Phase(phases.METHODS)
        try:
            with phase:
                yield
        finally:
            self._cpu_seconds += phase.own_seconds

    def estimate_cpu_seconds(self, tally: Tally) -> float:
        return self._cpu_seconds * tally.seconds / (sum(one.seconds for one in self.tallies.values()) or 1.0)

    def tally_of(self, instance: Instance) -> Tally:
        if instance.name not in self.tallies:
            code = getattr(unwrap(instance.source), "__code__", None)
            self.tallies[instance.name] = Tally(instance.name)
            if code is not None and not is_dscheck(code.co_filename):
                self.tallies[instance.name].definition = code.co_filename, code.co_firstlineno
        return self.tallies[instance.name]

    def add_direct_runs(
        self,
        instances: Sequence[Instance],
        counts: Mapping[int, int],
        seconds: float,
        sample: Mapping[int, float],
    ) -> None:
        """Add a batch of direct runs, which took `seconds` together.

        `counts` has the number of runs of each tree. Only some runs were timed, and `sample` has their
        seconds. The total is divided in the same proportions.
        """
        scale = seconds / (sum(sample.values()) or 1.0)
        for tree, count in counts.items():
            tally = self.tally_of(instances[tree])
            tally.direct_runs += count
            tally.seconds += scale * sample.get(tree, 0.0)


def list_costs(profilers: Iterable[tuple[str, Profiler]]) -> tuple[MethodCost, ...]:
    """Return the costs, largest first. Each profiler comes with a prefix, which names its model if needed."""
    costs = [
        MethodCost(
            prefix + name,
            tally.seconds,
            tally.tracked_runs,
            tally.direct_runs,
            *tally.find_costliest_line(),
            tally.compiled_runs,
            tally.fallbacks,
            profiler.estimate_cpu_seconds(tally),
        )
        for prefix, profiler in profilers
        for name, tally in profiler.tallies.items()
    ]
    return tuple(sorted(costs, key=lambda cost: -cost.seconds))


def _find_model_line(frame: FrameType | None, model_file: str) -> _Line | None:
    """Return the innermost line of the model's code in the running method; None if dscheck itself reads.

    A read in a service belongs to the line that has called it, unless the service takes the step itself.
    """
    in_service = None
    # `compiled_model` calls the method, so the frames from there outwards are not part of the run.
    while frame is not None and frame.f_globals.get("__name__") != "dscheck.checker.rules.compiled_model":
        file = frame.f_code.co_filename
        if is_service_file(file):
            in_service = in_service or (file, frame.f_lineno)
        elif file == model_file or is_user_code(file):  # the model may be installed among the libraries
            return file, frame.f_lineno
        frame = frame.f_back
    return in_service
