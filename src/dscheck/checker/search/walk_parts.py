"""Divides random walks into parts, which forked processes can take at the same time.

Walks share a cache of what the model's methods did. The first part goes on until that cache is full, or until
Python is the bottleneck because most states are new. If this happens after 100 of 1,000 walks, the other
parts are:

    >>> list(_divide(range(1000), first_size=100))
    [range(100, 200), range(200, 400), range(400, 700), range(700, 1000)]

Each part starts with an empty cache, so its result depends only on the numbers of its walks. The sizes come
from counts, never from times, and the results are added in order, up to the first violation. So the total is
the same for any number of processes.

The `stop` of an exploration, which takes a range of walks with one cache, is one of these:

    "walks"      it has taken all its walks
    "states"     its cache is full or of little use; the remaining walks need a new one
    any other    a violation, Ctrl-C, or a limit such as "time" or "memory"
"""

import gc
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import count
from typing import TYPE_CHECKING, Final

from dscheck._engine import resident_bytes
from dscheck.checker.rules import phases
from dscheck.checker.rules.system import System
from dscheck.checker.search import walks
from dscheck.checker.search.diagnostics.profile import update_counters
from dscheck.checker.search.result_building import add_verdict
from dscheck.checker.search.walk_totals import COUNTERS, Part, add_counters, add_results, name_stop
from dscheck.common.limits import Budget, Progress
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.worker_pool import WorkerPool

_CACHES_PER_PROCESS: Final = 2
"""A process is started only if there is memory for this many full caches."""


class DividedWalks:
    """All walks of a request.

    `workers` is the number of cores to use. With the `pool` of a cluster, the parts are taken one after the
    other.
    """

    def __init__(
        self, model: Model, request: Request, budget: Budget, workers: int, pool: WorkerPool | None
    ) -> None:
        assert request.walks is not None
        self._model, self._request, self._budget = model, request, budget
        self._workers, self._pool = workers, pool
        self._numbers = range(request.walks)
        self._progress: Progress | None = None
        self._finished: dict[str, float] = dict.fromkeys(COUNTERS, 0)
        """The counters of the explorations that this process has finished."""
        self._latest: Mapping[str, float] = {}
        """The latest progress report of this process, whose texts also serve for its children."""
        self._interruption = ""
        """The `stop` of the total if the walks were ended from outside an exploration, such as "interrupted".
        """
        self.needs_tracked_runs = False

    def run(self, progress: Progress | None) -> Result:
        self._progress = progress
        first = self._explore(self._numbers, is_first=True)
        total, self.needs_tracked_runs = first.result, first.needs_tracked_runs
        assert total is not None
        if total.stop != "states" or first.is_final:
            return total
        parts: list[Part] = []
        try:
            # The size is at least 1, since `_divide` would otherwise never advance.
            self._take_parts(total.walks or 1, parts)
        except KeyboardInterrupt as interrupt:
            self._interruption = name_stop(interrupt)
        # The later parts continue where the first stopped, so its "states" is not the reason of the total.
        total = replace(total, stop="walks")
        for part in sorted(parts, key=_position):
            if part.error is not None:
                raise part.error
            if part.result is None:  # its child died, and an interruption prevented its repetition
                continue
            total, self.needs_tracked_runs = add_results(total, part.result), part.needs_tracked_runs
            if part.is_final:
                break
        if total.finding is None and self._interruption:
            total = replace(total, stop=self._interruption)
        # A child's request has only its share of the memory, and its verdict covers only its own walks.
        total = replace(total, request=self._request)
        system = System(self._model, properties=self._request.properties)
        return replace(add_verdict(system, total, total.audit_account), seconds=self._budget.elapsed())

    # -- in one process

    def _explore(self, numbers: range, *, is_first: bool = False) -> Part:
        """Take walks with one cache. If that is full or of little use, stop with "states"."""
        exploration = walks.WalkExploration(
            self._model,
            self._request,
            self._budget,
            self._workers,
            self._pool,
            numbers,
            is_first_part=is_first,
        )
        result = exploration.run(self._progress and self._report)
        counters = {name: getattr(result, name) or 0 for name in COUNTERS}
        self._finished = add_counters([self._finished, counters])
        return Part(numbers, result, exploration.needs_tracked_runs)

    def _report(self, counters: Mapping[str, float]) -> None:
        assert self._progress is not None
        self._latest = counters
        self._progress(update_counters(counters, add_counters([self._finished, counters])))

    def _take_part(self, numbers: range) -> Part:
        """Take walks with an empty cache, and with another one whenever that is full."""
        total = None
        while True:
            _free_cache()
            part = self._explore(numbers[total.walks :] if total is not None else numbers)
            assert part.result is not None
            total = part.result if total is None else add_results(replace(total, stop="walks"), part.result)
            if total.stop != "states" or part.is_final:
                return Part(numbers, total, part.needs_tracked_runs)

    def _take_parts(self, first_size: int, parts: list[Part]) -> None:
        """Append the parts after the first, up to one that is final or has reached a limit.

        They go into the caller's list, so that they survive a KeyboardInterrupt. With several processes, the
        earliest final part decides what happens next:

            it has a result     nothing is left to do
            its child raised    the part is repeated here, so that the error is raised with its traceback
            its child died      this process, which may have more memory, takes that part and all later ones
        """
        from dscheck.common.jobs import can_fork  # slow to import

        _free_cache()
        ranges = _divide(self._numbers, first_size)
        processes = self._count_processes() if self._pool is None and can_fork() else 1
        if processes > 1:
            self._take_in_processes(ranges, parts, processes)
            failed = next((part for part in sorted(parts, key=_position) if part.is_final), None)
            if failed is None or failed.result is not None or self._interruption:
                return
            # The parts after the failed one do not count, or will be taken again.
            parts[:] = [part for part in parts if _position(part) < _position(failed)]
            if failed.error is not None:
                # If a limit ends the repetition before the error, `run` raises the child's copy of it.
                parts.append(failed)
                self._take_part(failed.numbers)
                return
            ranges = (
                later for later in _divide(self._numbers, first_size) if later.start >= _position(failed)
            )
        for numbers in ranges:
            parts.append(self._take_part(numbers))
            if parts[-1].ends_walks:
                return

    # -- in several processes

    def _count_processes(self) -> int:
        """Return how many children the cores and the memory limit allow. Below 2, none is started."""
        if self._request.memory is None:
            return self._workers
        free = self._request.memory - (resident_bytes() or 0)
        return min(self._workers, free // (_CACHES_PER_PROCESS * walks.MAX_CACHE_BYTES))

    def _take_in_processes(self, ranges: Iterator[range], parts: list[Part], processes: int) -> None:
        from dscheck.checker.search.walk_processes import WalkProcesses  # slow to import

        children = WalkProcesses(
            processes,
            prepare_child=lambda progress: self._become_child(progress, processes),
            take_part=self._take_part,
            report=self._report_children,
        )
        with Phase(phases.FORKED_WALKS):
            children.take(self._model, ranges, parts)
        self._interruption = children.interruption

    def _become_child(self, progress: Progress, processes: int) -> None:
        """Take a share of the cores and the memory, and send the progress to the parent."""
        self._progress, self._finished = progress, dict.fromkeys(COUNTERS, 0)
        self._workers //= processes
        if self._request.memory is not None:
            inherited = resident_bytes() or 0
            share = max(self._request.memory - inherited, 0) // processes
            self._request = replace(self._request, memory=inherited + share)

    def _report_children(self, of_children: Sequence[Mapping[str, float]]) -> None:
        if self._progress is not None:
            counters = add_counters([self._finished, *of_children])
            counters |= {"frontier": 0, "bytes": 0, "seconds": self._budget.elapsed()}
            self._progress(update_counters(self._latest, counters))


def _divide(numbers: range, first_size: int) -> Iterator[range]:
    """Yield the parts after the first. They grow, so that filling an empty cache matters less and less."""
    start = first_size
    for factor in count(1):
        if start >= numbers.stop:
            return
        yield numbers[start : start + factor * first_size]
        start += factor * first_size


def _position(part: Part) -> int:
    return part.numbers.start


def _free_cache() -> None:
    """The collector cannot see the references that the engine's search holds, so it needs two passes."""
    gc.collect()
    gc.collect()
