"""Counts what happened in all runs of a concurrency test, and decides whether the test was vacuous.

A test is vacuous if no run could have shown a race. For example, every call raised TypeError because its
arguments had the wrong type, or no two calls ever overlapped, or every call returned None.
"""

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import combinations
from textwrap import shorten
from typing import Final, NamedTuple

from dscheck.common.account import Account, Doubt, Exercise, Omission, name_doubt
from dscheck.common.formatting import plural
from dscheck.testing.concurrency.objects.operations import (
    EXIT,
    IN_PLACE_OPERATORS,
    ITERATE,
    LAST,
    SETTER,
    CallRecord,
    takes_result,
)
from dscheck.testing.concurrency.objects.variations import Evidence, weigh_evidence
from dscheck.testing.scheduling.introspection import is_among

_MIN_SCHEDULES: Final = 20
"""A test that runs out of time is undecided below this number; see `is_short`."""
_CONTAINERS: Final = (list, tuple, set, frozenset, dict)


class Coverage(NamedTuple):
    pairs: int
    """The pairs that have run, in some state, with the thread switches most likely to show a race."""
    uncovered: int
    """The pairs that the budget did not reach. The other missing ones are for generated programs."""
    all_pairs: int
    states: int
    longest_prefix: int
    was_cut: bool

    def __str__(self) -> str:
        return (
            f"{self.pairs:,} of {plural(self.all_pairs, 'pair')} of methods, "
            f"from {plural(self.states, 'state')} after up to {plural(self.longest_prefix, 'call')}"
        )


class CallStatistics:
    def __init__(self) -> None:
        self.programs = 0
        self.schedules = 0
        self.undecided = 0
        """The schedules for which it is unknown whether some sequential order gives the same results."""
        self.evidence = Evidence.NONE
        """The most that was compared in a result other than None."""
        self.producers: set[str] = set()
        """The members that have returned a single object, and so neither None nor a plain container."""
        self._overlaps = self._still_waiting = 0
        """The pairs of calls that overlapped, and the blocked calls that may only have been slow: their run
        was ended after too many timers.
        """
        self._calls: Counter[str] = Counter()
        self._raised: Counter[str] = Counter()
        self._blocked: Counter[str] = Counter()
        """By member, the calls that never returned."""
        self._got_none: Counter[str] = Counter()
        """By member, the calls whose argument `LAST` was None."""
        self._last_errors: dict[str, BaseException] = {}
        self._first_results: dict[str, str] = {}
        """By the text of a call with its arguments, the first outcome that it had."""
        self._results_vary = False
        self._has_values = False
        """Whether a call has returned a value other than None, or was the end of a `with` block (`EXIT`)."""

    def add(self, operations: Sequence[CallRecord]) -> None:
        self.schedules += 1
        # A call that needs its client's previous result is skipped if there is none, and has the result LAST.
        made = [operation for operation in operations if operation.result is not LAST]
        clients_with_result: set[int] = set()
        for operation in made:
            name = operation.member
            self._calls[name] += 1
            self._got_none[name] += operation.client not in clients_with_result and takes_result(
                operation.call
            )
            if operation.result is not None:
                clients_with_result.add(operation.client)
                if not is_among(type(operation.result), _CONTAINERS):
                    self.producers.add(name)
            self._blocked[name] += operation.completed is None
            self._still_waiting += operation.is_still_waiting
            self._has_values |= operation.result is not None or name == EXIT
            if self.evidence < Evidence.VALUE and (operation.result is not None or name == EXIT):
                self.evidence = max(self.evidence, weigh_evidence(operation.outcome))
            if operation.error is not None:
                self._raised[name] += 1
                self._last_errors[name] = operation.error
            if not self._results_vary and not operation.was_cancelled:
                first = self._first_results.setdefault(repr(operation.call), operation.outcome_text)
                self._results_vary = first != operation.outcome_text
        # A `with` block counts as a whole, so its end also overlaps the calls that other clients began inside
        # it.
        self._overlaps += sum(
            first.completed is None
            or second.invoked < first.completed
            or (second.member == EXIT and first.client != second.client and _is_inside(first, second, made))
            for first, second in combinations(made, 2)
        )

    @property
    def is_short(self) -> bool:
        """Whether too little has run for a verdict."""
        return max(self._overlaps, self.schedules - self.programs) < _MIN_SCHEDULES

    @property
    def has_only_none(self) -> bool:
        """Whether calls have returned, but none of them a value."""
        return not self._has_values and self._calls.total() > self._raised.total() + self._blocked.total()

    @property
    def has_raised(self) -> bool:
        return bool(self._last_errors)

    @property
    def always_raised(self) -> dict[str, BaseException]:
        errors = self._last_errors.items()
        return {name: error for name, error in errors if self._raised[name] == self._calls[name]}

    def build_account(self, members: Iterable[str], *, optional: Container[str], has_races: bool) -> Account:
        """Return the account of the test.

        Args:
            members: The names that clients were to use.
            optional: Those that need not succeed: the user has not asked for them, or they only raise.
            has_races: Whether some run failed, so that sequential runs may not explain a blocked call.
        """
        calls, raised = self._calls.total(), self._raised.total()
        parts = {"raised": raised, "overlapping pairs": self._overlaps}
        reference = "" if has_races else " as in a sequential run"
        if blocked := self._blocked.total() - self._still_waiting:
            parts[f"blocked forever{reference}"] = blocked
        if self._still_waiting:
            parts[f"still waiting after many timers{reference}"] = self._still_waiting
        return Account(
            left_out=tuple(self._list_omissions(members, optional)),
            exercised=(
                Exercise("program", self.programs),
                Exercise("schedule", self.schedules),
                Exercise("call", calls, parts),
            ),
        )

    def list_vacuity(
        self, *, are_tasks: bool, has_background_work: bool, checks_itself: bool
    ) -> Iterator[Doubt]:
        """Yield the reasons why no run could have shown a race, the most basic first.

        Args:
            are_tasks: Whether clients were only ever asyncio tasks.
            has_background_work: Whether the object's own threads or tasks ran beside the calls.
            checks_itself: Whether the object has assertions, locks or asyncio parts. A race can then show as
                an exception or a deadlock, even if no call returns a value.
        """
        if doubt := self._find_failing_calls():
            yield doubt
        if not self._overlaps and not has_background_work:
            remedy = (
                "clients are tasks, because the test or a method is `async def`, and no `await` had to wait: "
                "let test doubles `await asyncio.sleep(0)`"
                if are_tasks
                else "threads switch only in Python code; trace= adds modules of the standard library"
            )
            yield Doubt.of_vacuity("no two calls overlapped", remedy, name="no-overlap")
        if not (self._has_values or self._results_vary or checks_itself):
            yield Doubt.of_vacuity(
                "every call returned None",
                "add a method that returns the state, or name it in methods=",
                name="no-results",
            )
        needed = Evidence.IDENTITY if checks_itself else Evidence.VALUE
        sometimes_raises = any(0 < count < self._calls[name] for name, count in self._raised.items())
        if self._has_values and self.evidence < needed and not sometimes_raises:
            yield Doubt.of_vacuity(
                "no result could be compared, since each differs between equal runs or cannot be read",
                "create all state inside the test (a fixture is shared by all runs), seed its generators, "
                "or add a method that returns the state",
                name="no-comparable-results",
            )

    def _find_failing_calls(self) -> Doubt | None:
        calls, raised = self._calls.total(), self._raised.total()
        remedy = "annotate the parameters, or give strategies, as in arguments={'size': st.integers(1, 3)}"
        if calls and raised == calls:
            name, error = next(iter(self._last_errors.items()))
            reason = f"every call raised an exception (for example, {name} raised {error!r})"
            return Doubt.of_vacuity(
                reason,
                f"return an object that works in any thread or task, {remedy}",
                name="all-calls-raised",
            )
        if calls and raised + self._blocked.total() == calls:
            return Doubt.of_vacuity(
                "no call returned", "use test doubles for what the calls wait for", name="no-call-returned"
            )
        # If a method always raises and no other result varies, the state probably never changed. Setters,
        # iteration and in-place operators do not count, since a test tries them even if the user has not
        # named them.
        failing = [
            (name, error)
            for name, error in self.always_raised.items()
            if not (name.endswith(SETTER) or name in (ITERATE, *IN_PLACE_OPERATORS))
        ]
        if failing and not self._results_vary:
            name, error = failing[0]
            reason = (
                f"every call of {name} raised {error!r}, and the results of the other calls never changed"
            )
            return Doubt.of_vacuity(
                reason, f"{remedy}, or leave it out with exclude=", name="unchanged-results"
            )
        return None

    def _explain_untested(self, name: str) -> tuple[str, str] | None:
        """Return the kind of doubt and the reason, if no call of a member has done its work."""
        count = self._calls[name]
        if not count:
            return "never-called", "it was never called"
        if count == self._raised[name]:
            return "always-raised", f"it always raised {_describe(self._last_errors[name])}"
        if count == self._blocked[name]:
            return "never-returned", "it never returned"
        if count == self._blocked[name] + self._raised[name]:
            return "never-returned", f"it always blocked or raised {_describe(self._last_errors[name])}"
        if count == self._got_none[name]:
            return "only-none", "it only got None, as no call returned its argument"
        return None

    def _list_omissions(self, members: Iterable[str], optional: Container[str]) -> Iterator[Omission]:
        for name in members:
            if untested := self._explain_untested(name):
                kind, reason = untested
                yield Omission(
                    f"method {name}",
                    self._calls[name],
                    reason,
                    f"give it arguments= or an @example with which it works, or {advise_to_exclude(name)}",
                    may_hide_violation=name not in optional,
                    name=name_doubt(kind, name),
                )
        if self.undecided:
            reason = "waiting calls, or the object's threads or tasks, have too many orders to compare"
            is_over_a_tenth = self.undecided * 10 > self.schedules
            what = f"{self.undecided:,} schedules"
            yield Omission(
                what,
                self.undecided,
                reason,
                "set calls=2",
                may_hide_violation=is_over_a_tenth,
                name="undecided-schedules",
            )


def advise_to_exclude(member: str) -> str:
    return f'add exclude=["{member}"]'


def _describe(error: BaseException) -> str:
    """Return the class of an error, and its message if that may show a mistake in the code or the test."""
    name = type(error).__name__
    is_mistake = isinstance(error, NameError | AttributeError | TypeError | ImportError)
    return f"{name}: {shorten(str(error), 120)}" if is_mistake else name


def _is_inside(call: CallRecord, exit_call: CallRecord, operations: Sequence[CallRecord]) -> bool:
    entry = next(
        other for other in operations if (other.client, other.index) == (exit_call.client, exit_call.index)
    )
    return entry.invoked < call.invoked
