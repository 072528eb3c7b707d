"""Shrinks the plan of a failure, and tests which faults it needs and whether it repeats.

A failed plan may have a hundred steps, of which two matter:

    0.842 s  partition n2 from n0 and n1 for 38 ms
    0.875 s  n2: broadcast message=180

`Shrinker.run` first cuts off the steps after the failure. It tries an aimed run without its tests for
progress, and each of its episodes alone, and tries the plan without faults. Then it repeats these attempts
until none succeeds:

1. remove blocks of steps, first large ones that are unlikely to matter, and at last single steps (`blocks`);
2. remove all faults of one kind;
3. make each fault milder.

Failure is not monotone: a plan may pass although a part of it fails. So a candidate replaces the best
plan only after its own run has shown the same anomaly.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from math import inf
from typing import Final

from dscheck.common.limits import Budget
from dscheck.harness.plan import MILLISECOND, CallStep, FaultStep, Plan, Step
from dscheck.simulation.search.blocks import choose_block, estimate_needs
from dscheck.simulation.search.differences import Difference, compare_runs
from dscheck.simulation.search.trial import Status, Trial
from dscheck.simulation.search.witness import find_failure_time
from dscheck.simulation.settings import DISK_ERROR, MESSAGE_FAULTS
from dscheck.simulation.trace import list_struck_kinds

_SHORT_FAULT: Final = 20 * MILLISECOND
_STEPS_PER_RUN: Final = 500
"""A candidate uses up one of the allowed runs, and one more for every 500 of its steps.

A failure that needs thousands of calls hardly shrinks, and each of its runs is slow.
"""


class _ExhaustedError(Exception):
    """The runs or the time for shrinking are used up."""


class Shrinker:
    """Shrinks one failure. `attempt` runs and checks a plan.

    Its attributes are valid at any moment, so an interrupt loses nothing.
    """

    def __init__(self, failure: Trial, attempt: Callable[[Plan], Trial], budget: Budget) -> None:
        self.original = self.best = failure
        self.is_finished = False
        """Whether no candidate is left."""
        self.is_out_of_time = False
        self._attempt, self._budget = attempt, budget
        self._runs_left = 0
        self._reserve = 0
        """The runs that are kept for testing which faults are needed."""
        self._run_seconds = 0.0
        """The real time that the last candidate took."""
        self._rejected: dict[tuple[Step, ...], Status] = {}
        """The candidates that did not become the best plan, with the outcomes of their runs."""
        self._passes_without: dict[str, bool] = {}
        """For each kind of fault, whether the latest candidate that removed it passed.

        Vacuous runs do not count.
        """
        self._repeats: dict[Plan, bool] = {}
        """For each plan that was run a second time, whether both runs were identical."""
        self.difference: Difference | None = None
        """Where two runs of a plan first began to differ."""

    @property
    def repeats(self) -> bool | None:
        """Whether a second run of the best plan was identical; None if there was none."""
        return self._repeats.get(self.best.run.plan)

    @property
    def has_differed(self) -> bool:
        """Whether two runs of one plan have differed, so that the program is not deterministic."""
        return False in self._repeats.values()

    @property
    def _lacks_time(self) -> bool:
        """Whether the remaining time is needed for the reserved runs, and for three more as a margin."""
        left = self._budget.seconds_left
        return left is not None and left <= (3 + self._reserve) * self._run_seconds

    @property
    def needed_faults(self) -> tuple[str, ...]:
        """The kinds of fault that took effect in the best plan, and without which that plan passes.

        Suppose that the best plan has one partition and one call. Without the partition, its run may be
        vacuous, which shows nothing. The partition then counts as needed only if an earlier, larger plan
        passed without partitions.
        """
        if self.has_differed:  # it may have passed by chance
            return ()
        return tuple(filter(self._is_needed, sorted(list_struck_kinds(self.best.run))))

    def _is_needed(self, kind: str) -> bool:
        status = self._rejected.get(self._without_kind(kind))
        return status == "passed" or (status == "vacuous" and self._passes_without.get(kind, False))

    def run(self, max_runs: int) -> None:
        """Try at most `max_runs` candidates. The first and the last plan are also run a second time.

        One run for each kind of fault is reserved, but at most half of all. So `needed_faults` has its
        evidence even if shrinking does not finish.
        """
        self._repeat()
        reserve = self._reserve = min(len(self._list_kinds()), max_runs // 2)
        self.is_finished = self._spend(max_runs - reserve, self._shrink)
        self.is_out_of_time, self._reserve = self._lacks_time, 0
        self._spend(reserve, self._remove_kinds)
        self._repeat()

    @property
    def _steps(self) -> tuple[Step, ...]:
        return self.best.run.plan.steps

    def _repeat(self) -> None:
        run = self.best.run
        if run.plan not in self._repeats:
            again = self._attempt(run.plan)
            self._repeats[run.plan] = again.has_failed and again.run.digest == run.digest
            self.difference = self.difference or compare_runs(run, again.run)

    def _spend(self, runs: int, phase: Callable[[], None]) -> bool:
        """Give a phase some more runs, and return whether it finished."""
        self._runs_left += runs
        try:
            phase()
        except _ExhaustedError:
            return False
        return True

    def _try(self, candidate: Iterable[Step]) -> bool:
        """Return whether these steps are new and show the anomaly; if so, they become the best plan."""
        steps = tuple(candidate)
        if steps == self._steps or steps in self._rejected:
            return False
        if not self._runs_left or self._lacks_time:
            raise _ExhaustedError
        self._runs_left -= min(self._runs_left, 1 + len(steps) // _STEPS_PER_RUN)
        start = self._budget.elapsed()
        trial = self._attempt(replace(self.best.run.plan, steps=steps))
        self._run_seconds = self._budget.elapsed() - start
        # A failure that the simulation itself may have caused is worth less than a certain one.
        is_less_certain = trial.failure_doubt and not self.best.failure_doubt
        # A plan with only faults may still fail, through the calls of the recovery phase. It is rejected if
        # its run recorded calls, since the plan would not show the calls that matter.
        has_only_faults = bool(steps) and all(isinstance(step, FaultStep) for step in steps)
        hides_calls = has_only_faults and trial.run.outcomes
        is_same = trial.has_failed and self.original.check.is_same_violation(trial.check)
        if is_same and not is_less_certain and not hides_calls:
            self.best = trial
            return True
        self._rejected[steps] = trial.status
        return False

    def _shrink(self) -> None:
        self._cut_after_failure()
        self._try(step for step in self._steps if not (isinstance(step, CallStep) and step.is_check))
        self._isolate_episode()
        # Removing the faults also removes the calls of the recovery phase. So it is tried early, while the
        # plan has enough calls of its own to fail.
        self._remove_faults()
        previous = None
        while self.best is not previous:
            previous = self.best
            self._remove_blocks()
            self._remove_kinds()
            self._simplify_faults()

    def _cut_after_failure(self) -> None:
        end = find_failure_time(self.best)
        self._try(step for step in self._steps if step.time <= end)

    def _isolate_episode(self) -> None:
        """Try each episode alone, from the last. It moves to the time of the first."""
        steps = self._steps
        starts = [step.time for step in steps if isinstance(step, FaultStep) and step.trigger == "point"]
        for start, end in reversed(list(zip(starts, [*starts[1:], inf], strict=False))):
            episode = (step for step in steps if start <= step.time < end)
            if self._try(replace(step, time=step.time - start + starts[0]) for step in episode):
                return

    def _remove_blocks(self) -> None:
        rejected: list[list[Step]] = []
        needs = estimate_needs(self.best)
        while block := choose_block(needs, rejected):
            removed = set(block)
            if self._try(step for step in self._steps if step not in removed):
                needs = estimate_needs(self.best)
            else:
                rejected.append(block)

    def _list_kinds(self) -> list[str]:
        return sorted({step.kind for step in self._steps if isinstance(step, FaultStep)})

    def _without_kind(self, kind: str) -> tuple[Step, ...]:
        return tuple(step for step in self._steps if isinstance(step, CallStep) or step.kind != kind)

    def _remove_faults(self) -> None:
        kinds = self._list_kinds()
        if len(kinds) == 1:
            self._remove_kind(kinds[0])
        else:
            self._try(step for step in self._steps if isinstance(step, CallStep))

    def _remove_kinds(self) -> None:
        self._remove_faults()
        for kind in self._list_kinds():
            self._remove_kind(kind)

    def _remove_kind(self, kind: str) -> None:
        steps = self._without_kind(kind)
        if not self._try(steps) and (status := self._rejected.get(steps, "vacuous")) != "vacuous":
            self._passes_without[kind] = status == "passed"

    def _simplify_faults(self) -> None:
        """Replace each fault by a milder form, for as long as the plan still fails."""
        for index in range(len(self._steps)):
            before, after = self._steps[:index], self._steps[index + 1 :]
            while any(self._try((*before, step, *after)) for step in _list_simpler(self._steps[index])):
                pass


def _list_simpler(step: Step) -> Iterator[FaultStep]:
    """Yield milder forms of a fault: no loss of data, fewer targets, no trigger, a shorter time."""
    if isinstance(step, CallStep):
        return
    if step.kind == "power":
        yield replace(step, fault=step.fault.replace("power", "kill", 1))
    if step.kind == DISK_ERROR:  # the restart at its end may be all that matters
        yield replace(step, fault=step.fault.replace(DISK_ERROR, "kill"), amount=0, only="")
        if step.amount:
            yield replace(step, amount=0)
    if step.kind not in MESSAGE_FAULTS and len(step.nodes) > 1 and not step.point:
        yield from (replace(step, fault=step.kind, nodes=(node,)) for node in step.nodes)
    if step.trigger != "time" and not step.point:
        yield replace(step, trigger="time", trigger_count=1)
    if step.duration > _SHORT_FAULT:
        yield replace(step, duration=_SHORT_FAULT)
    if step.duration > 4 * _SHORT_FAULT:
        yield replace(step, duration=step.duration // 4)
