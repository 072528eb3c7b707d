"""Decides which schedules to run, and notes how complete they are.

Two searches share their runs. The *bounded* search switches everywhere, with ever more preemptions. It also
finds races in memory, but is complete only for short handlers. The *reduction* switches only where requests
conflict, and is then complete for any number of preemptions. So they take turns:

1. the bounded search up to one preemption, if that needs few schedules;
2. the reduction;
3. all remaining schedules with one preemption;
4. the whole bounded search, unless the reduction is complete.

The reduction sees only requests. If another schedule gives an outcome that it lacks, the handlers also
interact in some other way, such as through memory, and it does not count as complete. Nor does it if a
request uses a function that is not known to be harmless.
"""

import sys
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from math import inf
from typing import Any, Final, NamedTuple

from dscheck.common.errors import ControlFlow
from dscheck.testing.handlers.comparison.values import format_tree, mask_text
from dscheck.testing.handlers.coverage import Coverage
from dscheck.testing.handlers.databases.footprints import NOTHING
from dscheck.testing.handlers.execution.records import RunRecord
from dscheck.testing.handlers.execution.run import Scenario
from dscheck.testing.handlers.execution.segments import DISTANT_SECONDS, Segment
from dscheck.testing.handlers.reduction import Reduction, list_conflicting
from dscheck.testing.scheduling.schedules import (
    Choices,
    PreemptionChoices,
    Schedule,
    explore_schedules,
)

_DATABASE_SCHEDULES: Final = 300
_MEMORY_SCHEDULES: Final = 2_000
_DEEP_SCHEDULES: Final = 200
"""This many of `_MEMORY_SCHEDULES` are chosen by PCT."""
_SINGLE_PREEMPTION_FACTOR: Final = 20
"""The schedules with one preemption may exceed the default number by this factor."""
_FEW_SCHEDULES: Final = 40
"""If the single preemptions fit into so many schedules, the rest of these get more preemptions."""

Check = Callable[[Choices, bool], RunRecord]
"""Runs and checks a schedule. The second argument is whether to record its segments."""


class StepsChanged(ControlFlow):
    """The schedules so far have lost their meaning, so the search must begin again."""


class _BudgetSpent(ControlFlow):
    pass


class _Result(NamedTuple):
    choices: Choices
    places: Sequence[str]
    segments: Sequence[Segment] | None
    outcome: Hashable


class Exploration:
    """One attempt at the search.

    Args:
        may_restart: Whether to raise StepsChanged if a schedule does not repeat the one that it extends.
    """

    def __init__(self, scenario: Scenario, coverage: Coverage, check: Check, *, may_restart: bool) -> None:
        self._scenario, self._options = scenario, scenario.options
        self._coverage, self._check, self._may_restart = coverage, check, may_restart
        self._known_names = len(scenario.scope.written_names)
        self._results: dict[Schedule, _Result] = {}
        self._needs_segments = False

    def run(self) -> None:
        options = self._options
        with suppress(_BudgetSpent):
            if not options.databases or options.preemptions or options.has_faults or not self._reduce():
                self._needs_segments = False
                self._search_bounded(**self._size_search())

    def _reduce(self) -> bool:
        """Return whether no further search is needed."""
        budget = self._options.schedules or _DATABASE_SCHEDULES
        few = self._options.schedules or _FEW_SCHEDULES
        self._needs_segments = True
        self._search_bounded(max_runs=budget, bound=0)
        serial = list(self._results.values())
        is_short = sum(1 + len(list(result.choices.extend_schedule())) for result in serial) <= few
        if is_short:
            self._search_bounded(max_runs=budget, bound=1)
        outcomes: set[Hashable] = set()

        def run_reduced(schedule: Schedule) -> Sequence[Segment] | None:
            result = self._run(self._create(schedule))
            outcomes.add(result.outcome)
            return None if self._scenario.list_unknown_functions() else result.segments

        reduction = Reduction(run_reduced)
        if not reduction.explore(budget) or not self._coverage.is_repeatable:
            return False
        self._needs_segments = False
        for schedule in _list_late_replies(serial):
            run_reduced(schedule)
        if not self._run_single_preemptions():
            return True  # the whole bounded search would end at the same limit
        if is_short:
            with suppress(_BudgetSpent):
                self._search_bounded(max_runs=few, bound=sys.maxsize)
        has_new_outcome = any(result.outcome not in outcomes for result in self._results.values())
        if has_new_outcome or self._scenario.list_unknown_functions():
            return False
        self._coverage.is_reduction_complete = True
        if reduction.has_skipped_timer:
            self._coverage.assumptions.add(
                f"no race needs a timer of over {DISTANT_SECONDS} s that the test has set, such as a pool's"
            )
        return True

    def _run_single_preemptions(self) -> bool:
        """Return whether all of them have run."""
        limit = self._options.schedules or _DATABASE_SCHEDULES * _SINGLE_PREEMPTION_FACTOR
        self._search_bounded(max_runs=limit, bound=1)
        return self._coverage.complete_preemptions >= 1

    def _size_search(self) -> dict[str, Any]:
        options = self._options
        if options.schedules or options.preemptions:
            return {"max_runs": options.schedules or sys.maxsize, "bound": options.preemptions or sys.maxsize}
        runs, deep_runs = (
            (_DATABASE_SCHEDULES, 0) if options.databases else (_MEMORY_SCHEDULES, _DEEP_SCHEDULES)
        )
        return {
            "max_runs": runs - deep_runs,
            "max_single": runs * _SINGLE_PREEMPTION_FACTOR,
            "deep_runs": deep_runs,
            "bound": sys.maxsize,
        }

    def _search_bounded(self, **size: Any) -> None:
        seed, on_complete = self._scenario.name, self._coverage.note_complete
        for _ in explore_schedules(
            self._run, **size, seed=seed, create=self._create, on_complete=on_complete
        ):
            pass

    def _create(self, schedule: Schedule) -> Choices:
        """Return the choices of an earlier run with this schedule, or else new ones."""
        result = self._results.get(schedule)
        return result.choices if result else PreemptionChoices(schedule)

    def _run(self, choices: Choices) -> _Result:
        if (earlier := self._results.get(choices.schedule)) and earlier.choices is choices:
            return earlier
        if self._coverage.schedules >= (self._options.schedules or inf):
            raise _BudgetSpent
        record = self._check(choices, self._needs_segments)
        self._coverage.add(record)
        has_new_names = len(self._scenario.scope.written_names) > self._known_names
        if has_new_names or (record.has_moved_rows and self._scenario.keeps_row_order):
            raise StepsChanged
        result = _Result(choices, record.places, record.segments, _classify_outcome(record))
        self._results[choices.schedule] = result
        if not self._repeats_parent(result):
            self._coverage.is_repeatable = False
            if self._may_restart:
                raise StepsChanged
        return result

    def _repeats_parent(self, result: _Result) -> bool:
        """Up to its last deviation, a schedule must take the same steps as the one that it extends."""
        schedule = result.choices.schedule
        if not schedule or not (parent := self._results.get(schedule[:-1])):
            return True
        end = schedule[-1][0] + 1
        has_same_options = parent.choices.option_counts[:end] == result.choices.option_counts[:end]
        return has_same_options and parent.places[:end] == result.places[:end]


def _classify_outcome(record: RunRecord) -> Hashable:
    """Return a value that is equal for runs whose outcomes differ only in ids, times and the like."""
    if record.outcome.serial_match is not None:
        return record.outcome.serial_match
    # Without the comparison, the data is not read. The requests show what was written.
    results = [(label, format_tree(one)) for label, one in record.outcome.results.items()]
    requests = [(event.actor, event.text) for event in record.events if event.store]
    parts: list[tuple[Hashable, str]] = [*results, *requests]
    return frozenset((handler, mask_text(text, keeps_small_numbers=True)) for handler, text in parts)


def _list_late_replies(serial: Sequence[_Result]) -> list[Schedule]:
    """Return the schedules that the reduction needs in addition, since it delays no reply.

    After the reply to a conflicting request, a handler may release a lock without a step, as by
    disconnecting.
    """
    needed: list[Schedule] = []
    for result in serial:
        segments = list_conflicting(result.segments or ())
        choices = {segment.reply_choice for segment in segments if segment.rest != NOTHING}
        needed += (schedule for schedule in result.choices.extend_schedule() if schedule[-1][0] in choices)
    return needed
