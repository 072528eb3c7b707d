"""Turn the status of a table's row into the outcome of its operation: ok, fail, or info (indeterminate).

    op   key  value  status
    get  y           404
    put  x    1      409

The read is ok, and returns nil. The write probably had no effect, but 409 does not guarantee that. So there
are several readings of such ambiguous rows. The cautious one makes them indeterminate, which permits the
most, so a violation under it is a violation under all. The literal one takes the likely meaning, here that
the write failed. The verdict is "holds" only if the history passes under that reading too.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final, NamedTuple

from dscheck.common.account import Omission
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.remedies import ColumnRemedy, StatusRemedy
from dscheck.histories.tables.statuses import Status
from dscheck.histories.vocabulary import has_own_functions
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind

_CERTAIN: Final = {Status.OK: OK, Status.FAILED: FAIL, Status.UNKNOWN: INFO}
"""The outcome of each status that means the same for every function."""
_SPECIFIC: Final = {Status.NOT_FOUND, Status.PERHAPS_NOT_FOUND, Status.REJECTED, Status.FAILED}
"""The statuses that say more than "unknown"."""
_UNSUCCESSFUL: Final = {Status.FAILED, Status.UNKNOWN, Status.REJECTED, Status.UNSENT, Status.NEGATIVE}
"""The statuses that another cell of the row, such as an error message, may refine."""


class Reading(Enum):
    CAUTIOUS = auto()
    """They are indeterminate."""
    LITERAL = auto()
    """A rejected write had no effect, and a read without a result found nothing."""
    UNRELATED = auto()
    """Like LITERAL, but unused columns that look like outcomes are ignored."""


class ImpliedResult(NamedTuple):
    """A result that follows from the status, and replaces the cell's: None after "not found", for example."""

    value: bool | None


class RowOutcome(NamedTuple):
    """The outcome of a row, or None if the row has no status."""

    outcome: int | None
    implied: ImpliedResult | None = None
    lacks_needed_result: bool = False
    """Whether the function needs a result but the row has none, so that the operation is indeterminate."""


class PossibleStatus(NamedTuple):
    """An unused column that may be the outcome, and the status that it would give to a row."""

    header: str
    status: Status
    is_readable: bool = True
    """Whether `--columns` can make it the outcome."""

    @property
    def remedy(self) -> str:
        option = format_option("columns", f"outcome={self.header}")
        use = f"use {option}" if self.is_readable else "read it in a mapping"
        return ColumnRemedy(f"{use}, or {format_option('columns', 'outcome=')} if it is about something else")


class Evidence(NamedTuple):
    status: Status | None
    """From the columns of the outcome and the errors. None if they are empty."""
    possible_status: PossibleStatus | None = None
    timed_out: bool = False
    """Whether another cell of an unsuccessful row reports a timeout."""
    found_nothing: bool = False
    """Whether another cell says that nothing was found."""
    error: str = ""
    """The row's error, as a pattern for the option `outcomes`, if it may say that a condition was false."""
    is_conditional: bool = False
    """Whether it is a conditional write to a `versioned-kv`."""


class Case(NamedTuple):
    name: str
    function: Function | None
    """None if no built-in data type has the name."""
    evidence: Evidence
    has_result: bool
    first_row: int
    """The first row of the table that has this case."""


@dataclass(slots=True)
class OutcomeResolver:
    reading: Reading = Reading.CAUTIOUS
    result_column: str = ""
    """The header of an unused column that may have the missing results."""
    _ambiguous: Counter[tuple[str, str]] = field(default_factory=Counter)
    """The number of ambiguous operations for each (reason, remedy)."""
    _examples: dict[str, tuple[int, str]] = field(default_factory=dict)
    """For each reason that `outcomes` settles, the first row, and the likely meaning of its status."""

    def resolve(self, case: Case, count: int) -> RowOutcome:
        """Return the outcome of `count` rows that are alike."""
        resolved, function = self._resolve_status(case, count), case.function
        lacks_result = not case.has_result and resolved.implied is None and resolved.outcome in (None, OK)
        if lacks_result and function and function.needs_result:
            remedy = "write null if nothing was found"
            if self.result_column:
                option = format_option("columns", f"result={self.result_column}")
                remedy = ColumnRemedy(f"if column {self.result_column} has it, use {option}")
            elif not function.value_is_result:  # the column of values has its argument, as for `contains`
                remedy = ColumnRemedy(f"if a column has it, use {format_option('columns', 'result=...')}")
            if self._count_ambiguous(f"{case.name} without a result", remedy, count):
                return RowOutcome(resolved.outcome, lacks_needed_result=True)
        return resolved

    def is_failed_step_unknown(self) -> bool:
        """Count a committed transaction with an unsuccessful write, and return whether it is unknown."""
        reason = "committed after an unsuccessful write"
        return self._count_ambiguous(reason, "remove the write if it had no effect", 1)

    def iter_omissions(self, advise: Callable[[int, str], str]) -> Iterator[Omission]:
        """`advise` takes a row and the likely meaning of its status, and returns a better remedy, or ""."""
        for (reason, remedy), count in self._ambiguous.items():
            specific = advise(*self._examples[reason]) if reason in self._examples else ""
            yield count_omission(
                count, "outcome", reason, remedy=specific or remedy, may_hide=True, name="ambiguous-outcomes"
            )

    def _resolve_status(self, case: Case, count: int) -> RowOutcome:
        evidence = case.evidence
        status, possible_status = evidence.status, evidence.possible_status
        if (refusal := self._resolve_refusal(case, count)) is not None:
            return refusal
        # An unused column matters if it contradicts a success, or says more than "unknown". The cautious
        # reading then makes the row unknown, the literal one uses the column, and UNRELATED ignores it.
        if possible_status and (
            status in (None, Status.OK, Status.UNSTATED)
            or (status is Status.UNKNOWN and possible_status.status in _SPECIFIC)
        ):
            if self._count_ambiguous(
                f"column {possible_status.header} may be the outcome", possible_status.remedy, count
            ):
                return RowOutcome(INFO)
            status = possible_status.status if self.reading is Reading.LITERAL else status
        elif status in _UNSUCCESSFUL and evidence.found_nothing:
            # A message such as "no such key" refines an error only if the function can find nothing.
            status = Status.PERHAPS_NOT_FOUND if _get_empty_result(case.function) else status
        elif status in _UNSUCCESSFUL and evidence.timed_out:
            status = Status.UNKNOWN
        if status is None:
            return RowOutcome(None)
        if status in _CERTAIN:
            return RowOutcome(_CERTAIN[status])
        return self._resolve_ambiguous(status, case, count)

    def _resolve_refusal(self, case: Case, count: int) -> RowOutcome | None:
        """Return the outcome of a write whose condition was false, or may have been; else None.

        A refused write has run and returned false. That says something about the state, which is checked, so
        its outcome is ok. A failed write says only that it had no effect.

        If the status is REFUSED, that is certain. But an unrecognised error of a conditional write may mean a
        refusal too. The cautious reading then keeps the row as failed or unknown, and the others make it a
        refusal.
        """
        evidence, refused = case.evidence, RowOutcome(OK, ImpliedResult(False))
        is_cas = case.function is not None and case.function.argument is ArgumentKind.OLD_AND_NEW
        if evidence.status is Status.REFUSED:
            return refused if is_cas or evidence.is_conditional else RowOutcome(FAIL)
        if not evidence.error or evidence.timed_out or evidence.status in (None, Status.OK):
            return None
        # A plain `cas` that failed claims nothing about its condition, as in Jepsen. So only one with an
        # unknown status is in question. If a user's specification defines the functions, the name `cas`
        # implies nothing.
        is_unknown_cas = is_cas and evidence.status is Status.UNKNOWN and not has_own_functions()
        if not (evidence.is_conditional or is_unknown_cas):
            return None
        has_failed = evidence.status is Status.FAILED
        if_refused, if_not_refused = (
            format_option("outcomes", f"{evidence.error}={meaning}")
            for meaning in ("refused", "fail" if has_failed else "unknown")
        )
        reason = f"the error {evidence.error} may mean that the condition was false"
        remedy = StatusRemedy(f"if it does, use {if_refused}; if not, use {if_not_refused}")
        self._ambiguous[f"{reason}: counted as {'failed' if has_failed else 'unknown'}", remedy] += count
        return RowOutcome(FAIL if has_failed else INFO) if self.reading is Reading.CAUTIOUS else refused

    def _resolve_ambiguous(self, status: Status, case: Case, count: int) -> RowOutcome:
        """Return the outcome for a status whose meaning depends on the function, or on the reading.

        The first line that applies decides. The *empty result* is that of a call that finds nothing: nil for
        a `get`, and false for a `delete`.

            status                        function                   cautious   other readings
            UNSTATED                      any                        info       ok
            ACCEPTED                      needs a result             ok         ok
            ACCEPTED                      any                        info       ok
            NOT_FOUND                     reads true or false        ok, false  ok, false
            NOT_FOUND                     has an empty result        ok, empty  ok, empty
            PERHAPS_NOT_FOUND, NEGATIVE   has an empty result        info       ok, empty
            any                           only reads                 info       info
            any but UNSENT                compare-and-set            info       ok, false
            any                           any                        info       fail
        """
        name, function = case.name, case.function
        is_read = function is not None and function.effect is Effect.READ
        is_cas = function is not None and function.argument is ArgumentKind.OLD_AND_NEW
        if status is Status.UNSTATED:
            reason = f"{name} has no status, but other rows say ok"
            return RowOutcome(
                INFO if self._count_ambiguous(reason, "write ok, fail or info in each row", count) else OK
            )
        if status is Status.ACCEPTED:
            # a call that returned its result was not merely accepted
            if function and function.needs_result:
                return RowOutcome(OK)
            return RowOutcome(
                INFO if self._count_status(f"{name} was only accepted", "ok", case, count) else OK
            )
        # `contains` with 404 returns false
        if status is Status.NOT_FOUND and function and function.result is ResultKind.BOOLEAN and is_read:
            return RowOutcome(OK, ImpliedResult(False))
        if status not in (Status.REJECTED, Status.UNSENT) and (result := _get_empty_result(function)):
            reason = f"{name} may have found nothing"
            if status is not Status.NOT_FOUND and self._count_status(reason, "absent", case, count):
                return RowOutcome(INFO)
            return RowOutcome(OK, result)
        # an unsuccessful read says nothing about the state, under any reading
        meaning = "refused" if is_cas and status is not Status.UNSENT else "fail"
        if is_read or self._count_status(f"{name} may have been rejected", meaning, case, count):
            return RowOutcome(INFO)
        if meaning == "refused":
            return RowOutcome(OK, ImpliedResult(False))  # it ran, and its comparison failed
        return RowOutcome(FAIL)

    def _count_status(self, reason: str, meaning: str, case: Case, count: int) -> bool:
        """Like `_count_ambiguous`, for a status that probably has this `meaning` of the option `outcomes`."""
        key, example = f"{reason}: counted as unknown", (case.first_row, meaning)
        self._examples[key] = min(example, self._examples.get(key, example))
        remedy = (
            "write ok, fail or info as the outcome, and null for a read that found nothing, "
            f"or use {format_option('outcomes', 'STATUS=MEANING')} with ok, fail, unknown, absent or refused"
        )
        return self._count_ambiguous(reason, remedy, count)

    def _count_ambiguous(self, reason: str, remedy: str, count: int) -> bool:
        """Count ambiguous operations for the report. Return whether this reading makes them unknown."""
        self._ambiguous[f"{reason}: counted as unknown", remedy] += count
        return self.reading is Reading.CAUTIOUS


def _get_empty_result(function: Function | None) -> ImpliedResult | None:
    """Return the result of a call that finds nothing, or None if the function has no such result."""
    if function is None:
        return None
    if function.effect is Effect.REMOVE and function.result is ResultKind.CHANGED:
        return ImpliedResult(False)
    return ImpliedResult(None) if function.may_find_nothing else None
