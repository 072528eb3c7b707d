"""Select the checkers that fit an interpreted history and its levels, and run them."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.caveats.clock_resolution import needs_real_time
from dscheck.consistency.caveats.ignored_operations import check_with_ignored, mark_left_out, mark_with_steps
from dscheck.consistency.caveats.time_unit import undecided_if_unit_suspect
from dscheck.consistency.definitions.implications import Implications, propagate_verdicts
from dscheck.consistency.definitions.isolation_levels import LEVELS
from dscheck.consistency.definitions.register_functions import CAS, READS, WRITES
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.interpretation import final_reads
from dscheck.consistency.interpretation.delete_results import report_unused_results
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.isolation import bank, timestamps
from dscheck.consistency.isolation import check as isolation
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    INTERRUPT_REASON,
    TRUNCATED_REASON,
    LevelResult,
    describe_abort,
    mark_unchecked,
    undecided_if_holds,
)
from dscheck.consistency.levels import (
    IMPLICATIONS,
    REGISTER_IMPLICATIONS,
    Family,
    resolve,
)
from dscheck.consistency.linearizability import check as linearizability
from dscheck.consistency.linearizability.explanations import REGISTERS, add_initial_value_advice
from dscheck.consistency.replication import availability
from dscheck.consistency.replication import check as replication
from dscheck.consistency.sessions.registers import check as sessions
from dscheck.consistency.sessions.sets import check as sets
from dscheck.consistency.unknown_initial import search as unknown_initial
from dscheck.histories.history import History
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own

_LEVELS_OF_FINAL_READS: Final = {
    "counter": "convergent",
    **dict.fromkeys(deliveries.DATATYPES, "at-least-once"),
}


class HistoryChecks:
    """Runs the checkers on one history within a shared budget."""

    def __init__(self, state: Interpretation, budget: Budget) -> None:
        self._state = state
        self.history, self.datatype = state.history, state.decisions.datatype
        self.requested = list(dict.fromkeys(map(resolve, state.decisions.levels)))
        """The requested levels, with their families; empty for the default."""
        self._budget = budget
        self._abort_reason = budget.exhausted_reason
        """Why no further level is checked; empty while checking may continue."""
        self.left_out: npt.NDArray[np.bool_] | None = None
        """The operations that some check so far has left out."""

    @property
    def limits(self) -> Limits:
        """The remaining time and memory."""
        return Limits(seconds=self._budget.seconds_left, memory=self._budget.memory)

    @property
    def implications(self) -> Implications:
        """The implications between levels that are valid for this data type."""
        is_built_in = not is_own(self._state.decisions.specification)
        is_simple = self.history.micro is None and self.datatype in REGISTERS
        return REGISTER_IMPLICATIONS if is_built_in and is_simple else IMPLICATIONS

    def choose_default_level(self) -> tuple[str, Family]:
        """Return the level that determines the verdict if none is requested."""
        if self._state.decisions.is_transactional:
            timed = self.history.ordered_in_time
            return "strict-serializable" if timed else "strong-session-serializable", Family.TRANSACTIONS
        if self.datatype in ("total-queue", "log"):
            return "exactly-once", Family.DELIVERIES
        timed = self.history.ordered_in_time
        return "linearizable" if timed else "sequentially-consistent", Family.OBJECTS

    def check(self) -> list[LevelResult]:
        """Check the requested levels, or else all that the history can decide."""
        if self.requested:
            return self._check_levels(self.requested)
        results = self._check_all()
        if self.history.final is not None and not self.history.ordered_in_time:
            # Without real time, the default level may order a final read before all writes. So also check a
            # level that puts the final reads last.
            level = _LEVELS_OF_FINAL_READS.get(self.datatype, "eventual")
            if all(result.level != level for result in results):
                with suppress(DscheckError):  # it does not apply to the data type
                    results += self._check_levels([resolve(level)])
        return results

    def _check_all(self) -> list[LevelResult]:
        """Check every level that the history can decide at reasonable cost, strongest first."""
        level, family = self.choose_default_level()
        if family is Family.TRANSACTIONS:
            return timestamps.drop_unclaimed_levels(
                self._check_or_abort(family, self._list_isolation_levels())
            )
        if family is Family.DELIVERIES:
            return self._check_or_abort(family, deliveries.list_levels(self.datatype))
        if level == "linearizable" and (results := self._refute_drained_queue()):
            return results
        results = self._check_or_abort(family, [level])
        if results[0].verdict is Verdict.VIOLATED and self.datatype in deliveries.DATATYPES:
            return results + self._check_or_abort(Family.DELIVERIES, deliveries.list_levels(self.datatype))
        if results[0].verdict is Verdict.HOLDS or self.datatype not in REGISTERS:
            return results
        try:
            return results + self._check_or_abort(Family.SESSIONS, sessions.DEFAULT_LEVELS)
        except DscheckError as error:  # the values do not fit, such as strings that are appended to
            return results + [
                mark_unchecked(name, f"not applicable: {error}") for name in sessions.DEFAULT_LEVELS
            ]

    def _refute_drained_queue(self) -> list[LevelResult]:
        """Return the results of a queue with final reads that lost or duplicated a job; else nothing.

        Such a queue is not linearizable, but a search for that proof can take exponential time.
        """
        if self.datatype != "unordered-queue" or self.history.final is None:
            return []
        results = self._check_or_abort(Family.DELIVERIES, deliveries.list_levels(self.datatype))
        if results[0].verdict is not Verdict.VIOLATED:
            return []
        return [replace(results[0], level="linearizable", implied_by=results[0].level), *results]

    def check_without(self, rows: npt.NDArray[np.bool_]) -> list[LevelResult]:
        """Check the default level as if these operations had failed."""
        return self.check_variant(self._state.without(rows).decide(levels=(self.choose_default_level()[0],)))

    def check_variant(self, other: Interpretation) -> list[LevelResult]:
        """Check another history within the same budget; return no results if the budget is used up."""
        if not self._abort_reason:
            with suppress(LimitReached), enforce_limits(self._budget.seconds_left):
                checks = HistoryChecks(other, self._budget)
                return list(propagate_verdicts(checks.check(), checks.implications))
        return []

    def _list_isolation_levels(self) -> list[str]:
        """Return the isolation levels, and the related ones, that the history can decide."""
        if self.history.micro is None:
            return [*bank.BANK_LEVELS, *LEVELS] if bank.is_bank(self.history) else list(LEVELS)
        timed = self.history.ordered_in_time
        claimed = timestamps.LEVELS if isolation.has_usable_timestamps(self.history) else ()
        names = [*LEVELS, *claimed]
        return [name for name in names if timed or not needs_real_time(name)]

    def _check_levels(self, requested: Sequence[tuple[str, Family]]) -> list[LevelResult]:
        if self.datatype == "log":
            requested = [
                (name, Family.DELIVERIES if name in deliveries.ISOLATION else level_family)
                for name, level_family in requested
            ]
        isolation_levels = [name for name, family in requested if family is Family.TRANSACTIONS]
        if isolation_levels and not self._state.decisions.is_transactional:
            name = isolation_levels[0]
            raise DscheckError(
                f"{self.history.name} has operations on a {self.datatype}, but {name} applies only to "
                f"transactions: request linearizable, or leave {format_option('consistency')} out"
            )
        results: list[LevelResult] = []
        for family in Family:
            names = [name for name, level_family in requested if level_family is family]
            if family is Family.OBJECTS:  # its checker takes one level at a time
                for name in names:
                    results += self._check_or_abort(family, [name])
            elif names:
                results += self._check_or_abort(family, names)
        return results

    def _check_or_abort(self, family: Family, names: Sequence[str]) -> list[LevelResult]:
        """As `check_family`, but return undecided results after Ctrl-C or once a limit is reached."""
        if not self._abort_reason:
            try:
                results = self.check_family(family, names)
                if self.history.metadata.is_truncated:
                    results = [undecided_if_holds(result, TRUNCATED_REASON) for result in results]
            except ABORT_EXCEPTIONS as error:
                self._abort_reason = describe_abort(error)
            else:
                self._abort_reason = (
                    INTERRUPT_REASON
                    if any(result.interrupted for result in results)
                    else self._budget.exhausted_reason
                )
                return results
        return [mark_unchecked(name, self._abort_reason) for name in names]

    def check_family(self, family: Family, names: Sequence[str]) -> list[LevelResult]:
        """Check levels of one family. A limit or Ctrl-C may raise an exception."""
        if family is Family.SESSIONS and self._state.decisions.is_versioned:
            raise DscheckError(
                f"{self.history.name} has operations on a versioned-kv, to which {names[0]} does not apply: "
                "request linearizable or sequentially-consistent"
            )
        used = self._mark_used(family)
        if (left_out := mark_left_out(self.history, used)) is not None:
            self.left_out = left_out if self.left_out is None else self.left_out | left_out
        return check_with_ignored(
            self.history, used, names, lambda history, levels: self._run(family, history, levels)
        )

    def _mark_used(self, family: Family) -> npt.NDArray[np.bool_]:
        """Return the operations that the family's checker either checks or rejects."""
        history = self.history
        if family is Family.DELIVERIES or (family is Family.REPLICATION and self.datatype == "log"):
            return deliveries.mark_used_operations(history, self.datatype)
        if history.micro is not None:
            plain = history.calls(*READS, *WRITES, CAS) if family is Family.SESSIONS else False
            return mark_with_steps(history) | plain
        if family is Family.TRANSACTIONS:
            return history.calls(*SPECIFICATIONS["bank"].functions)
        return np.ones(len(history), np.bool_)

    def _run(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        """Run a family's checker with what is known of the beginning and of the end of the history."""
        # Without real time, only the marks show that the final reads came after all other operations.
        has_marks_only = history.final is not None and not history.ordered_in_time and self.datatype != "log"
        if has_marks_only and (late := [name for name in names if name in final_reads.LEVELS]):
            others = [name for name in names if name not in late]
            results = self._run(family, final_reads.place_last(history), late)
            if others:
                results += self._run(family, history, others)
            return sorted(results, key=lambda result: names.index(result.level))
        # Unknown initial values need a search, except for two checkers: that of linearizability handles
        # them itself, with a prelude, and availability does not depend on them.
        has_prelude = names[0] == "linearizable" and history.micro is None
        is_independent = all(name.startswith(availability.LEVEL) for name in names)
        if not self._state.decisions.is_initial_unknown or has_prelude or is_independent:
            return self._run_checker(family, history, names)

        def run_known(state: Interpretation, levels: Sequence[str]) -> list[LevelResult]:
            return HistoryChecks(state, self._budget)._run_checker(family, state.history, levels)

        return unknown_initial.check(replace(self._state, history=history), family, names, run_known)

    def _run_checker(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        match family:
            case Family.OBJECTS:
                if self.datatype == "bank":
                    return bank.check_as_object(history, lambda filled: self._check_object(names[0], filled))
                return self._check_object(names[0], history)
            case Family.TRANSACTIONS:  # the checker of a bank interprets it in several ways
                return isolation.check(
                    self._state.recorded if history.micro is None else history, names, self.limits
                )
            case Family.SESSIONS:
                return self._check_sessions(history, names)
            case Family.DELIVERIES:
                return deliveries.check(history, self.datatype, names, self.limits)
            case Family.REPLICATION:
                return replication.check(history, self.datatype, names)

    def _check_object(self, level: str, history: History) -> list[LevelResult]:
        return linearizability.check_interpreted(replace(self._state, history=history), level, self.limits)

    def _check_sessions(self, history: History, names: Sequence[str]) -> list[LevelResult]:
        if self.datatype == "counter" and not history.calls(*READS).all():
            raise DscheckError(
                f"{history.name} has operations on a counter, which has no versions for {names[0]} to "
                "compare: request convergent, which checks that the final reads agree with the updates"
            )
        if self.datatype == "set":
            results = sets.check(history, names, IMPLICATIONS, self.limits)
        else:
            account = history.account + report_unused_results(history)
            results = [
                add_initial_value_advice(history, self.datatype, replace(result, account=account))
                for result in sessions.check(history, names, self.limits)
            ]
        warnings = self._state.warnings
        return [
            undecided_if_unit_suspect(history, replace(result, warnings=(*warnings, *result.warnings)))
            for result in results
        ]
