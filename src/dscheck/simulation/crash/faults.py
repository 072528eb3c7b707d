"""Tries one fault at each chosen point, until the check fails.

A kill and a power loss end the command, so one run gives their states at all points. After a full disk or a
failed sync the command goes on, so each point needs a run of its own.
"""

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from math import inf
from time import monotonic
from typing import Final, NamedTuple

from dscheck.common.jobs import ThreadPool
from dscheck.simulation.crash.checks import Answer, Checker
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.crash.power_losses import PowerLoss, Unsynced
from dscheck.simulation.crash.request import DISK_FULL, KILL, POWER, SYNC_ERROR
from dscheck.simulation.crash.runs import (
    DELETIONS,
    MODE_CHANGES,
    RENAMES,
    Effect,
    Operation,
    Point,
    Run,
    State,
)
from dscheck.simulation.crash.selection import choose_points
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program

_NEED_NO_SPACE: Final = (*RENAMES, *DELETIONS, *MODE_CHANGES, "truncate", "ftruncate", "store")


class Trial(NamedTuple):
    """A state that a fault has left, and the check's answer to it."""

    point_index: int
    """The index that this point has in the run without a fault."""
    point: Point
    operations: Sequence[Operation]
    """The operations of the run. After a crash, they include the ones that it has prevented."""
    state: State
    answer: Answer
    loss: PowerLoss | None = None
    has_hung: bool = False
    """Whether the command has hung after an error."""
    caveats: Caveats | None = None
    """The caveats of the command, if it had a run of its own."""


class _Finished(NamedTuple):
    """Follows the last trial of a point."""

    point_index: int


_Job = Callable[[], Sequence[Trial | _Finished]]


@dataclass
class FaultTest:
    """What one fault has shown."""

    fault: str
    points: int
    """How many there are."""
    tried: set[int] = field(default_factory=set)
    """The points whose states have all passed, and that of the failure."""
    states: set[str] = field(default_factory=set)
    seconds: float = 0
    """The real time that those have taken."""
    sampled_points: set[int] = field(default_factory=set)
    """The points at which only some outcomes of a power loss were tried."""
    has_diverged: bool = False
    """Whether the command did something else than in its first run, before any fault."""
    caveats: Caveats = field(default_factory=Caveats)
    failure: Trial | None = None
    doubt: str = ""
    """Why `failure` is no violation, if it is not."""


@dataclass
class FaultTester:
    host: FolderHost
    program: Program
    checker: Checker
    first_run: Run
    workers: int
    on_trial: Callable[[], None]

    def list_candidates(self, fault: str) -> list[int]:
        return [index for index in range(len(self.first_run.points)) if self._is_candidate(fault, index)]

    def test(self, test: FaultTest, total: int, seconds: float = inf) -> None:
        """Try further points, until `total` have been tried or one ends after the `seconds`.

        `test` stays valid if this is interrupted.
        """
        operations, points = self.first_run.operations, self.first_run.points
        untried = [index for index in self.list_candidates(test.fault) if index not in test.tried]
        if test.failure or not untried or len(test.tried) >= total:
            return
        chosen = choose_points(operations, points, untried, total - len(test.tried))
        jobs = self._list_jobs(test, chosen)
        start, end = monotonic() - test.seconds, test.seconds + seconds
        with closing(jobs), closing(self._run_in_order(jobs)) as results:
            for result in results:
                if isinstance(result, _Finished):
                    test.tried.add(result.point_index)
                    test.seconds = monotonic() - start
                else:
                    self._add_trial(test, result)
                if test.failure:
                    return
                self.on_trial()
                if test.seconds > end:
                    return

    def _add_trial(self, test: FaultTest, trial: Trial) -> None:
        if trial.caveats:
            test.caveats.update(trial.caveats)
            start = self.first_run.points[trial.point_index].operation
            test.has_diverged |= trial.operations[:start] != self.first_run.operations[:start]
        if trial.has_hung or not trial.answer.has_passed:
            test.doubt, test.failure = _find_doubt(trial, test.caveats), trial
            test.tried.add(trial.point_index)
        test.states.add(self.checker.identify(trial.state))

    def _is_candidate(self, fault: str, index: int) -> bool:
        points = self.first_run.points
        operation = self.first_run.operations[points[index].operation]
        if fault == SYNC_ERROR:
            return index in self.first_run.fallible_syncs
        if fault == DISK_FULL:
            return operation.effect is Effect.CHANGE and operation.call not in _NEED_NO_SPACE
        if operation.effect is Effect.OUTPUT:
            return points[index + 1] != points[index]  # the last of consecutive writes has promised most
        return not (fault == KILL and operation.effect is Effect.EXIT)

    def _run_in_order(self, jobs: Iterable[_Job]) -> Generator[Trial | _Finished]:
        """Run the jobs in parallel, but yield their trials in order, so that the result repeats."""

        def run(numbered: tuple[int, _Job]) -> tuple[int, Sequence[Trial | _Finished]]:
            number, job = numbered
            return number, job()

        finished: dict[int, Sequence[Trial | _Finished]] = {}
        expected = 0
        pool = ThreadPool(run, self.workers, self.host.is_cancelled.set)
        try:
            with closing(pool.run(enumerate(jobs))) as results:
                for number, trials in results:
                    finished[number] = trials
                    while expected in finished:
                        yield from finished.pop(expected)
                        expected += 1
        finally:
            self.host.is_cancelled.clear()

    def _list_jobs(self, test: FaultTest, chosen: Sequence[int]) -> Generator[_Job]:
        if test.fault in (KILL, POWER):
            yield from self._list_crashes(test, set(chosen))
            return
        for index in chosen:
            yield partial(self._try_full_disks if test.fault == DISK_FULL else self._try_failed_sync, index)
            yield partial(_finish, index)

    def _list_crashes(self, test: FaultTest, chosen: set[int]) -> Generator[_Job]:
        known = set(test.states)
        with self.host.start(self.program, self.host.initial) as machine:
            run = Run(self.host, machine)
            for index in run.advance():
                if index not in chosen:
                    if test.fault == POWER and chosen:
                        machine.observe_files()
                    continue
                if not self._has_repeated(run, index):
                    break
                for state, job in self._list_states(test, run, index):
                    if (key := self.checker.identify(state)) not in known:
                        known.add(key)
                        yield job
                test.caveats.update(machine.caveats)
                chosen.remove(index)
                yield partial(_finish, index)
        test.has_diverged |= bool(chosen)

    def _has_repeated(self, run: Run, index: int) -> bool:
        point = run.points[index]
        if point != self.first_run.points[index]:
            return False
        return run.operations[point.operation] == self.first_run.operations[point.operation]

    def _list_states(self, test: FaultTest, run: Run, index: int) -> Iterator[tuple[State, _Job]]:
        state = run.read_state()
        if test.fault == KILL:
            yield state, lambda: [self._try_state(index, state)]
            return
        changed = [one.paths[-1] for one in run.operations if one.effect is Effect.CHANGE]
        description, is_final = run.machine.describe_unsynced(), state.exit_status is not None
        unsynced = Unsynced.parse(description, state.entries, changed, is_final=is_final)
        if unsynced.is_sampled:
            test.sampled_points.add(index)
        for loss in unsynced.list_outcomes():
            yield state._replace(entries=loss.entries), partial(self._try_loss, index, state, unsynced, loss)

    def _try_state(self, index: int, state: State, loss: PowerLoss | None = None) -> Trial:
        point, operations = self.first_run.points[index], self.first_run.operations
        if loss:
            state = state._replace(entries=loss.entries)
        return Trial(index, point, operations, state, self.checker.check(state), loss)

    def _try_loss(self, index: int, state: State, unsynced: Unsynced, loss: PowerLoss) -> list[Trial]:
        """If the check fails, bisect the journal, so that the first undone change is one that matters."""
        trial, harmless, harmful = self._try_state(index, state, loss), 0, len(loss.undone)
        while not trial.answer.has_passed and harmful - harmless > 1:
            middle = (harmless + harmful) // 2
            other = self._try_state(index, state, unsynced.lose_all(middle))
            if other.answer.has_passed or other.answer.exit_status is None:
                harmless = middle
            else:
                trial, harmful = other, middle
        return [trial]

    def _try_failed_sync(self, index: int) -> list[Trial]:
        """The check sees the folder when the command has ended, and again after a clean reboot."""
        with self.host.start(self.program, self.host.initial) as machine:
            run = Run(self.host, machine)
            machine.fail_sync(self.first_run.fallible_syncs[index])
            states = [run.finish(), run.read_state_after_reboot()]
        return [self._check_after_error(index, run, state) for state in states]

    def _try_full_disks(self, index: int) -> list[Trial]:
        """A write that spans blocks can fail in two ways: at once, or after its first part."""
        trial, has_short_write = self._try_full_disk(index, has_last_block=True)
        if not has_short_write:
            return [trial]
        other, _ = self._try_full_disk(index, has_last_block=False)
        return [other, trial]

    def _try_full_disk(self, index: int, *, has_last_block: bool) -> tuple[Trial, bool]:
        """Fill the disk before the operation of a point. Also return whether that has cut a write short."""
        with self.host.start(self.program, self.host.initial) as machine:
            run = Run(self.host, machine)
            if index == 0:
                machine.fill_disk(has_last_block=has_last_block)
            for reached in run.advance():
                if reached == index - 1:
                    machine.fill_disk(has_last_block=has_last_block)
            state = run.read_state()
        return self._check_after_error(index, run, state), run.has_short_write

    def _check_after_error(self, index: int, run: Run, state: State) -> Trial:
        errors = (number for number, one in enumerate(run.operations) if one.effect is Effect.ERROR)
        point = Point(next(errors, self.first_run.points[index].operation), is_before=True)
        answer, has_hung = self.checker.check(state), run.exit_status is None
        return Trial(index, point, run.operations, state, answer, None, has_hung, run.machine.caveats)


def _finish(index: int) -> list[_Finished]:
    return [_Finished(index)]


def _find_doubt(trial: Trial, command_caveats: Caveats) -> str:
    if trial.answer.exit_status is None:
        return "the check does not end"
    if trial.answer.has_passed:
        return "the command does not end"
    if denials := trial.answer.caveats.denials | command_caveats.denials:
        return f"the check fails, but the simulation has denied {min(denials)}"
    if outside := trial.answer.caveats.outside_files:
        return f"the check fails, but it was not allowed to write {min(outside)}"
    return ""
