"""`keep_going`: searches again after each violation, without the properties that have failed so far.

    search   checks                       finds
    1        buffer, disk, not_negative   buffer, after 2 steps
    2        disk, not_negative           disk, after 4 steps
    3        not_negative                 nothing

Each is an ordinary search from the initial states, so its counterexample is as short as for that property
alone, and it expands the states in which the earlier properties are false. A last search runs even if no
property is left, since a step may still raise an exception.

Such an exception ends the searches: the step's successors are unknown, so no property can be shown to hold,
and a deadlock or a lasso in that state might not be real. An exception in a property affects only that
property.
"""

import gc
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.properties import COUNTED
from dscheck.checker.search.diagnostics.profile import update_counters
from dscheck.checker.search.interrupts import raise_if_interrupted
from dscheck.checker.search.invocation import build_invocation
from dscheck.checker.search.property_verdicts import DEADLOCK, METHOD, PropertyVerdict
from dscheck.checker.search.reports.caveats import find_property_doubts
from dscheck.checker.search.reports.headline import (
    describe_violation,
    explain_undecided,
    format_range,
    format_scope,
)
from dscheck.checker.search.search_outcome import NO_PROPERTY
from dscheck.checker.traces.finding import STUCK, Finding, Location
from dscheck.common.account import name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.limits import STOP_REASONS, Budget, LimitReached, Progress
from dscheck.common.user_frames import last_user_frame
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.invocation import Invocation
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result

Search = Callable[["Request", Sequence["Result"], Progress | None], "Result"]
"""Runs one search. It also gets the results of the earlier ones."""

_MIN_COLLECTED_BYTES: Final = 4 << 20
"""A smaller search is not worth a garbage collection before the next."""


class KeepGoing:
    """The series of searches, which runs only once. `budget` has the limits of all searches together."""

    def __init__(self, model: Model, request: Request, budget: Budget, search: Search) -> None:
        self._model, self._request, self._budget, self._search = model, request, budget, search
        self._results: list[Result] = []
        self._unfinished = ""
        """Why the searches ended while the last one still had a finding."""

    def run(self, progress: Progress | None, *, raise_on_interrupt: bool) -> Result:
        """Return the result of the first search, with the verdict on each property."""
        try:
            self._search_all(progress and partial(self._report_progress, progress))
        except (KeyboardInterrupt, MemoryError, DscheckError) as error:
            is_ctrl_c = isinstance(error, KeyboardInterrupt) and not isinstance(error, LimitReached)
            if not self._results or (is_ctrl_c and raise_on_interrupt):
                raise
            self._unfinished = _explain_error(error)
        return self._combine()

    # -- the searches

    def _search_all(self, progress: Progress | None) -> None:
        request = replace(self._request, keep_going=False)
        while True:
            # A search that has a violation absorbs Ctrl-C, which must still prevent the next one.
            result = raise_if_interrupted(partial(self._search_once, request, progress))
            if result.finding is None:
                return
            if _ends_searches(result):
                self._unfinished = f"the search cannot go past the exception in {result.finding.name}"
                return
            request = _leave_out_failed(request, result)
            if self._budget.is_expired:
                raise LimitReached("time")
            # Only the last result keeps its states, so that each search has all the memory.
            result = self._results[-1] = replace(result, graph=None)
            if result.store_bytes + result.value_bytes >= _MIN_COLLECTED_BYTES:
                gc.collect()
                gc.collect()  # the first pass cannot see the references that the engine's search holds

    def _search_once(self, request: Request, progress: Progress | None) -> Result:
        self._results.append(self._search(request, self._results, progress))
        return self._results[-1]

    def _report_progress(self, progress: Progress, counters: Mapping[str, float]) -> None:
        violations = sum(len(_list_failed(result)) for result in self._results)
        progress(update_counters(counters, {"violations": violations}))

    # -- the result

    def _combine(self) -> Result:
        first, last = self._results[0], self._results[-1]
        kinds = {checked.name: checked.kind for checked in first.properties}
        expected = [*kinds.items(), *([(DEADLOCK, DEADLOCK)] if first.request.deadlock else [])]
        failed: dict[tuple[str, str], PropertyVerdict] = {}
        violations: list[Result] = []
        for name, result in self._list_failures():
            kind = _find_kind(result, name, kinds)
            detail = describe_violation(result)
            failed[name, kind] = PropertyVerdict(name, kind, result.verdict, detail, len(violations))
            violations.append(replace(result, invocation=self._build_invocation(name, kind, result)))
        verdicts = [
            failed.get((name, kind)) or PropertyVerdict(name, kind, *self._decide(name, kind))
            for name, kind in dict.fromkeys([*expected, *failed])
        ]
        result = replace(first, request=replace(first.request, keep_going=True), verdicts=tuple(verdicts))
        if first.finding is None:
            return result
        return replace(
            result,
            found=tuple(violations),
            remainder=last if last.finding is None else None,
            unfinished=self._explain_unfinished(),
            seconds=self._budget.elapsed(),
        )

    def _list_failures(self) -> Iterator[tuple[str, Result]]:
        """Yield the name of each failed property or method, with a result that is about it alone."""
        for result in self._results:
            for name in _list_failed(result):
                yield name, _select_goal(result, name) if _misses_goals(result) else result

    def _build_invocation(self, name: str, kind: str, result: Result) -> Invocation:
        """Return the simplest search that finds this violation first."""
        request = result.request
        # The course of random walks depends on the selected properties, so they need the same selection.
        if kind not in (DEADLOCK, STUCK, METHOD) and request.walks is None and result.auto_walks is None:
            request = replace(request, properties=(name,))
        elif request.properties == ():  # the command line cannot select no property
            request = self._request
        return build_invocation(self._model, request, result.engine)

    def _explain_unfinished(self) -> str:
        last = self._results[-1]
        if last.finding is not None:
            return self._unfinished
        return "" if last.is_finished else explain_undecided(last)

    def _decide(self, name: str, kind: str) -> tuple[Verdict, str]:
        """Return the verdict on a property that has not failed, with its scope or reason."""
        for result in reversed(self._results):
            goal = next((goal for goal in result.goals if goal.reached and goal.name == name), None)
            # The verdict up to a depth rests on the states within it.
            is_of_walks = result.auto_walks is not None and result.auto_walks.has_found_trace
            if goal and not (self._request.depth is not None and (goal.is_only_walked or is_of_walks)):
                return _conclude(result, f"reached{goal.describe_way()}")
        last = self._results[-1]
        if reason := self._explain_unfinished() or _explain_open(last, name, kind):
            return Verdict.UNDECIDED, reason
        return _conclude(last, format_scope(last).strip(), is_complete=last.is_finished)


def _conclude(result: Result, scope: str, *, is_complete: bool = True) -> tuple[Verdict, str]:
    """Return what the account of a search allows for a property that the search has decided."""
    # A doubt about another property does not affect it.
    specific = {NO_PROPERTY, *(doubt.name for doubt in find_property_doubts(result))}
    general = tuple(doubt for doubt in result.account.untested if doubt.name not in specific)
    account = replace(result.account, untested=general)
    return account.verdict(complete=is_complete), account.obstacle or scope


def _misses_goals(result: Result) -> bool:
    return result.finding is not None and result.finding.kind == "sometimes"


def _list_failed(result: Result) -> tuple[str, ...]:
    """A finding names only one goal that no state reached, but all such goals have failed."""
    if result.finding is None:
        return ()
    if _misses_goals(result):
        return result.unreached
    return (result.finding.raising_method or result.finding.name,)


def _list_selected(result: Result) -> list[str]:
    """Return the names of the properties and the @counted methods that a search has evaluated."""
    return [*(checked.name for checked in result.properties), *result.counts]


def _ends_searches(result: Result) -> bool:
    """Return whether the finding is in a method that no search can leave out, such as a step or a @bound."""
    finding = result.finding
    assert finding is not None
    if finding.kind in (DEADLOCK, STUCK):
        return False
    return finding.raising_step is not None or not set(_list_failed(result)) <= set(_list_selected(result))


def _leave_out_failed(request: Request, result: Result) -> Request:
    """Return the request for the search after `result`."""
    assert result.finding is not None
    if result.finding.kind in (DEADLOCK, STUCK):
        return replace(request, properties=tuple(_list_selected(result)), deadlock=False, stuck=False)
    failed = _list_failed(result)
    return replace(request, properties=tuple(name for name in _list_selected(result) if name not in failed))


def _find_kind(result: Result, name: str, kinds: Mapping[str, str]) -> str:
    assert result.finding is not None
    if result.finding.kind in (DEADLOCK, STUCK):
        return result.finding.kind
    return METHOD if _ends_searches(result) else kinds.get(name, COUNTED)


def _select_goal(result: Result, name: str) -> Result:
    """Return the result as if `name` were the only goal that its search has missed."""
    checked = next(checked for checked in result.properties if checked.name == name)
    finding = Finding("sometimes", name, location=Location(checked.file, checked.line))
    goals = tuple(goal for goal in result.goals if goal.reached or goal.name == name)
    return replace(result, finding=finding, goals=goals)


def _explain_open(result: Result, name: str, kind: str) -> str:
    """Return why a finished search without a violation has not decided a property; empty if it has."""
    if kind == DEADLOCK:
        return ""
    if name in result.unreached_by_search:
        return f"not reached{format_range(result)}"
    if name in result.undecided:
        return result.undecided[name]
    if name in result.unchecked_liveness:
        return explain_undecided(result)
    vacuous = dict(result.vacuous)
    is_open = name in vacuous and not result.account.accepts(name_doubt("vacuous", name))
    return f"vacuous: {vacuous[name]}" if is_open else ""


def _explain_error(error: BaseException) -> str:
    if isinstance(error, LimitReached):
        return STOP_REASONS[error.limit]
    if isinstance(error, DscheckError):
        frame = last_user_frame(error)
        where = "" if frame is None else f"{frame.filename}, line {frame.lineno}, in {frame.name}: "
        return f"the next search failed: {where}{error}"
    return STOP_REASONS["memory" if isinstance(error, MemoryError) else "interrupted"]
