"""Takes the parts of the random walks in forked processes.

The parent hands out the parts, such as the walks 100 to 199, in order. Each child writes its counters to
`_SharedMemory`, from which the parent reports the progress. After Ctrl-C, or if a part runs out of memory,
the parent sets `should_stop` there. A child sees that at its next progress report, and raises
KeyboardInterrupt in its search, which then returns the walks that it has taken.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from mmap import mmap
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.search.walk_totals import COUNTERS, Part, name_stop
from dscheck.common.errors import DscheckError, HiddenState, ModelError
from dscheck.common.jobs import ProcessPool
from dscheck.common.limits import LimitReached, Progress

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_PROGRESS_SECONDS: Final = 0.2
_GRACE_SECONDS: Final = 3.0
"""After Ctrl-C, the time that a process has to report its walks."""


class WalkProcesses:
    def __init__(
        self,
        processes: int,
        *,
        prepare_child: Callable[[Progress], None],
        take_part: Callable[[range], Part],
        report: Callable[[Sequence[Mapping[str, float]]], None],
    ) -> None:
        """Nothing is forked yet.

        Args:
            prepare_child: called once in each child, with the function to which it must report its progress.
            take_part: called in a child, with the numbers of the walks to take.
            report: called in the parent from time to time, with the counters of each child.
        """
        self._processes, self._shared = processes, _SharedMemory(processes)
        self._prepare_child, self._take_part, self._report = prepare_child, take_part, report
        self.interruption = ""
        """Why the children were asked to stop, such as "interrupted" or "memory"; empty if they were not."""

    def take(self, model: Model, ranges: Iterator[range], parts: list[Part]) -> None:
        """Append the parts as they finish, until the total is certain or a limit is reached."""
        started = list[range]()

        def list_jobs() -> Iterator[range]:
            for numbers in ranges:
                if self._shared.should_stop or any(part.ends_walks for part in parts):
                    return
                started.append(numbers)
                yield numbers

        pool: ProcessPool[range, Part] = ProcessPool(
            self._take_part_in_child,
            self._processes,
            on_crash=lambda numbers, _: Part(numbers, None),
            on_start=self._start_child,
            on_wait=self._wait,
            fork_lock=model.layout.lock,
        )
        with closing(pool.run(list_jobs())) as finished:
            for part in finished:
                parts.append(part)
                if part.result is not None and part.result.stop == "memory":
                    self._shared.should_stop, self.interruption = True, "memory"
                if _is_decided(started, parts):
                    break

    def _start_child(self, index: int) -> None:
        def report_to_parent(counters: Mapping[str, float]) -> None:
            self._shared.write(index, counters)
            if self._shared.should_stop:
                raise KeyboardInterrupt

        self._prepare_child(report_to_parent)

    def _take_part_in_child(self, numbers: range) -> Part:
        """Return a part that can be pickled: the model's error is replaced by one with only its text."""
        try:
            return self._take_part(numbers)
        except DscheckError as error:
            if isinstance(error, NeedsPrecision):
                return Part(numbers, None, error=NeedsPrecision(str(error), error.precision))
            cls = HiddenState if isinstance(error, HiddenState) else ModelError
            return Part(numbers, None, error=cls(str(error)))

    def _wait(self, is_ready: Callable[[float], bool]) -> None:
        """Report the progress until a part is ready. `is_ready(seconds)` waits at most that long for one.

        After a request to stop, the children have a grace period to return their parts. If none does, this
        raises KeyboardInterrupt, or its subclass `LimitReached`, which ends the wait for all of them.
        """
        shared = self._shared
        try:
            while not shared.should_stop and not is_ready(_PROGRESS_SECONDS):
                self._report(list(shared.read()))
        except KeyboardInterrupt as interrupt:
            shared.should_stop, self.interruption = True, name_stop(interrupt)
        if shared.should_stop and not is_ready(_GRACE_SECONDS):
            raise KeyboardInterrupt if self.interruption == "interrupted" else LimitReached(self.interruption)


class _SharedMemory:
    """The progress counters of each forked process, and the parent's request to stop."""

    def __init__(self, processes: int) -> None:
        self._cells = memoryview(mmap(-1, 8 * (processes * len(COUNTERS) + 1))).cast("q")
        """64-bit integers: the `COUNTERS` of one process after the other, and then the request to stop."""

    @property
    def should_stop(self) -> bool:
        return bool(self._cells[-1])

    @should_stop.setter
    def should_stop(self, value: bool) -> None:
        self._cells[-1] = value

    def write(self, process: int, counters: Mapping[str, float]) -> None:
        for position, name in enumerate(COUNTERS, process * len(COUNTERS)):
            self._cells[position] = int(counters[name])

    def read(self) -> Iterator[dict[str, int]]:
        for start in range(0, len(self._cells) - 1, len(COUNTERS)):
            yield dict(zip(COUNTERS, self._cells[start:], strict=False))


def _is_decided(started: Sequence[range], parts: Sequence[Part]) -> bool:
    """Return whether a part is final, and all parts before it have finished.

    A violation in the third part does not suffice while the second is running: that may find an earlier one.
    """
    finished = {part.numbers: part for part in parts}
    for numbers in started:
        if numbers not in finished or finished[numbers].is_final:
            return numbers in finished
    return False
