"""Select the checkers that fit an interpreted history and its levels, and run them.

Levels that share a checker form a `Family`. For example, a request for `linearizable` and `monotonic-reads`
runs the checker of objects, and then that of sessions. Without a request, a register is checked for
linearizability, and for the session guarantees only if that does not hold.

`HistoryChecks.check` is the entry point. Each family then passes through these methods, from the outside in:

    _check_or_abort   turns a limit or Ctrl-C into undecided results
    check_family      accounts for the operations that the checker cannot interpret
    _run              deals with final reads, and with unknown initial values
    _run_checker      calls the checker

Terms:

* A *level* is a consistency guarantee, such as `serializable`. The families are OBJECTS (linearizability and
  its relatives), TRANSACTIONS (isolation levels), SESSIONS (session guarantees and staleness), DELIVERIES
  (queues and logs) and REPLICATION (convergence, absence of loss, availability).
* An `Interpretation` has the `decisions` about the input, such as its data type and the requested levels. Its
  `history` is normalised for the checkers. `recorded` has the same rows, with the values of the input.
* `datatype` is the name of the data type, and `_data_type` says how it is checked. Its `guarantees` are the
  levels of DELIVERIES and REPLICATION for which it has a checker of its own.
* `history.micro` has the steps of transactions (*micro-operations*), or is None. A bank's transfers and reads
  count as transactions, but have no such steps.
* `history.final` marks the *final reads*, which were taken after the system had healed, or is None.
* A history has *real time* if it is `ordered_in_time`. Otherwise only each process's own order is known.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.data_types.bank import BANK_LEVELS
from dscheck.consistency.data_types.registry import get_data_type, list_data_types
from dscheck.consistency.definitions.implications import Implications, propagate_verdicts
from dscheck.consistency.definitions.isolation_levels import LEVELS
from dscheck.consistency.definitions.register_functions import CAS, READS, WRITES
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.consistency.doubts.ignored_operations import check_with_ignored, mark_left_out, mark_with_steps
from dscheck.consistency.doubts.time_unit import undecided_if_unit_looks_wrong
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
from dscheck.consistency.levels import IMPLICATIONS, NAMES, REGISTER_IMPLICATIONS, Family, resolve
from dscheck.consistency.linearizability import check as linearizability
from dscheck.consistency.linearizability.recording_mistakes import add_initial_value_advice
from dscheck.consistency.replication import availability
from dscheck.consistency.replication import check as replication
from dscheck.consistency.sessions.registers import check as sessions
from dscheck.consistency.sessions.sets import check as sets
from dscheck.consistency.unknown_initial import search as unknown_initial
from dscheck.histories.history import History
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own


class HistoryChecks:
    """Runs the checkers on one history within a shared budget."""

    def __init__(self, interpretation: Interpretation, budget: Budget) -> None:
        self._interpretation = interpretation
        self.history, self.datatype = interpretation.history, interpretation.decisions.datatype
        self._data_type = get_data_type(self.datatype)
        self.requested = list(dict.fromkeys(map(resolve, interpretation.decisions.levels)))
        """The requested levels, with their families; empty for the default."""
        self._budget = budget
        self._abort_reason = budget.exhausted_reason
        """Why no further level is checked; empty while checking may continue."""
        self.left_out: npt.NDArray[np.bool_] | None = None
        """A mask of the operations that some check so far has left out; None if there are none."""

    @property
    def limits(self) -> Limits:
        """The remaining time and memory."""
        return Limits(seconds=self._budget.seconds_left, memory=self._budget.memory)

    @property
    def implications(self) -> Implications:
        """The implications between levels that are valid for this data type."""
        # `is_own` means that the user wrote the specification, so that it need not behave like a register.
        is_built_in = not is_own(self._interpretation.decisions.specification)
        # For operations on single registers, always reading the newest version is linearizability.
        is_simple = self.history.micro is None and self._data_type.is_register
        return REGISTER_IMPLICATIONS if is_built_in and is_simple else IMPLICATIONS

    def choose_default_level(self) -> tuple[str, Family]:
        """Return the level that determines the verdict if none is requested."""
        if self._interpretation.decisions.is_transactional:
            timed = self.history.ordered_in_time
            return "strict-serializable" if timed else "strong-session-serializable", Family.TRANSACTIONS
        if self._data_type.default_level:
            return resolve(self._data_type.default_level)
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
            level = self._data_type.final_read_level
            if all(result.level != level for result in results):
                with suppress(DscheckError):  # it does not apply to the data type
                    results += self._check_levels([resolve(level)])
        return results

    def _check_all(self) -> list[LevelResult]:
        """Check every level that the history can decide at reasonable cost, strongest first."""
        level, family = self.choose_default_level()
        if family is Family.TRANSACTIONS:
            # A database's timestamps promise either snapshot isolation or serializability. Both are checked,
            # and the levels of the one that fits worse are dropped.
            return timestamps.drop_unclaimed_levels(
                self._check_or_abort(family, self._list_isolation_levels())
            )
        if family is Family.DELIVERIES:
            return self._check_deliveries()
        if level == "linearizable" and (results := self._refute_drained_queue()):
            return results
        results = self._check_or_abort(family, [level])
        # If the default level does not hold, the weaker levels of the data type show what remains.
        if results[0].verdict is Verdict.VIOLATED and (delivered := self._check_deliveries()):
            return results + delivered
        if results[0].verdict is Verdict.HOLDS or not self._data_type.is_register:
            return results
        try:
            return results + self._check_or_abort(Family.SESSIONS, sessions.DEFAULT_LEVELS)
        except DscheckError as error:  # the values do not fit, such as strings that are appended to
            return results + [
                mark_unchecked(name, f"not applicable: {error}") for name in sessions.DEFAULT_LEVELS
            ]

    def _check_deliveries(self) -> list[LevelResult]:
        """Check the delivery guarantees that the data type has, if any."""
        names = [name for name in deliveries.LEVELS if name in self._data_type.guarantees]
        return self._check_or_abort(Family.DELIVERIES, names) if names else []

    def _refute_drained_queue(self) -> list[LevelResult]:
        """Return the results of a queue whose final reads show a lost or duplicated element; else nothing.

        Such a queue is not linearizable. Counting shows that at once, where a search can take exponential
        time.
        """
        if not self._data_type.counts_before_search or self.history.final is None:
            return []
        results = self._check_deliveries()
        if results[0].verdict is not Verdict.VIOLATED:
            return []
        return [replace(results[0], level="linearizable", implied_by=results[0].level), *results]

    def check_without(self, rows: npt.NDArray[np.bool_]) -> list[LevelResult]:
        """Check the default level as if these operations had failed."""
        return self.check_variant(
            self._interpretation.without(rows).decide(levels=(self.choose_default_level()[0],))
        )

    def check_variant(self, other: Interpretation) -> list[LevelResult]:
        """Check another interpretation of the history within the same budget.

        There are no results if the budget is used up.
        """
        if not self._abort_reason:
            with suppress(LimitReached), enforce_limits(self._budget.seconds_left):
                checks = HistoryChecks(other, self._budget)
                return list(propagate_verdicts(checks.check(), checks.implications))
        return []

    def _list_isolation_levels(self) -> list[str]:
        """Return the isolation levels, and the related ones, that the history can decide."""
        if self.history.micro is None:
            return [*BANK_LEVELS, *LEVELS] if bank.is_bank(self.history) else list(LEVELS)
        timed = self.history.ordered_in_time
        # These levels compare the transactions with the database's own timestamps.
        claimed = timestamps.LEVELS if isolation.has_usable_timestamps(self.history) else ()
        names = [*LEVELS, *claimed]
        return [name for name in names if timed or not needs_real_time(name)]

    def _check_levels(self, requested: Sequence[tuple[str, Family]]) -> list[LevelResult]:
        """Check these levels, one family after another. Raises DscheckError if one does not apply."""
        # A log has transactions too, but its own checker decides their isolation levels.
        own_isolation = set(deliveries.ISOLATION).intersection(self._data_type.guarantees)
        requested = [
            (name, Family.DELIVERIES if name in own_isolation else family) for name, family in requested
        ]
        isolation_levels = [name for name, family in requested if family is Family.TRANSACTIONS]
        if isolation_levels and not self._interpretation.decisions.is_transactional:
            name = isolation_levels[0]
            raise DscheckError(
                f"{self.history.name} has operations on {with_article(self.datatype)}, but {name} applies "
                f"only to transactions: request linearizable, or leave {format_option('consistency')} out"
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
                # The recorder could not write everything, and the missing part may have a violation.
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
        """Check levels of one family. A limit or Ctrl-C may raise an exception.

        `check_with_ignored` runs the checker, and lists the operations outside `used` as left out. If one of
        them may have written something, it also tests whether that could explain a violation.
        """
        if family is Family.SESSIONS and self._interpretation.decisions.is_versioned:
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
        """Return a mask of the operations that the family's checker either checks or rejects as invalid.

        The first line that applies decides:

            the data type has its own checker, with a mask    that mask
            the history has micro-operations                  the transactions whose steps are known; for
                                                              SESSIONS, also single reads, writes and CAS
            TRANSACTIONS without micro-operations             the calls of a bank
            otherwise                                         all operations
        """
        history = self.history
        has_guarantees = any(name in NAMES[family] for name in self._data_type.guarantees)
        if has_guarantees and (used := self._data_type.mark_used(history)) is not None:
            return used
        if history.micro is not None:
            single_accesses = history.calls(*READS, *WRITES, CAS) if family is Family.SESSIONS else False
            return mark_with_steps(history) | single_accesses
        if family is Family.TRANSACTIONS:
            return history.calls(*SPECIFICATIONS["bank"].functions)
        return np.ones(len(history), np.bool_)

    def _run(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        """Run a family's checker, allowing for final reads and for unknown initial values."""
        # Without real time, only the marks show that the final reads came after all other operations. The
        # levels in `final_reads.LEVELS`, such as `eventual`, need that order and no other. So they get a copy
        # of the history from `place_last`, in which all other operations overlap, and the final reads follow
        # them. The copy counts as having real time, so the recursive call skips this branch.
        has_marks_only = history.final is not None and not history.ordered_in_time
        with_final_reads = [name for name in names if name in final_reads.LEVELS]
        if has_marks_only and with_final_reads and self._data_type.places_final_reads:
            others = [name for name in names if name not in with_final_reads]
            results = self._run(family, final_reads.place_last(history), with_final_reads)
            if others:
                results += self._run(family, history, others)
            return sorted(results, key=lambda result: names.index(result.level))
        # Unknown initial values need a search, except for two checkers: that of linearizability handles
        # them itself, and availability does not depend on them.
        handles_unknown_initial = names[0] == "linearizable" and history.micro is None
        ignores_initial = all(name.startswith(availability.LEVEL) for name in names)
        if (
            not self._interpretation.decisions.is_initial_unknown
            or handles_unknown_initial
            or ignores_initial
        ):
            return self._run_checker(family, history, names)

        def run_known(interpretation: Interpretation, levels: Sequence[str]) -> list[LevelResult]:
            return HistoryChecks(interpretation, self._budget)._run_checker(
                family, interpretation.history, levels
            )

        # The search tries candidates for the initial values, and calls `run_known` with each.
        return unknown_initial.check(replace(self._interpretation, history=history), family, names, run_known)

    def _run_checker(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        # The checkers of a bank, and of the sessions of a set, build on that of linearizability, which
        # consults the data types. So they are selected here: a `DataType` cannot import them.
        match family:
            case Family.OBJECTS:
                # `filled` is the history in which each account that a read omits has the balance 0.
                if self.datatype == "bank":
                    return bank.check_as_object(history, lambda filled: self._check_object(names[0], filled))
                return self._check_object(names[0], history)
            case Family.TRANSACTIONS:
                # A bank has no micro-operations. Its checker interprets the recorded calls by itself.
                return isolation.check(
                    self._interpretation.recorded if history.micro is None else history, names, self.limits
                )
            case Family.SESSIONS:
                return self._check_sessions(history, names)
            case Family.DELIVERIES | Family.REPLICATION:
                return self._check_guarantees(family, history, names)

    def _check_guarantees(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        """Check availability, and the levels for which the data type has its own checker."""
        availability_levels = [name for name in names if name.startswith(availability.LEVEL)]
        own_levels = [name for name in names if name not in availability_levels]
        for name in own_levels:
            self._require_guarantee(family, history, name)
        results = self._data_type.check_guarantees(history, own_levels, self.limits) if own_levels else []
        results += replication.check_availability(history, availability_levels)
        return sorted(results, key=lambda result: names.index(result.level))

    def _require_guarantee(self, family: Family, history: History, level: str) -> None:
        """Raise DscheckError if the level does not apply to the history."""
        has_transactions = family is Family.REPLICATION and history.micro is not None
        if level in self._data_type.guarantees and not has_transactions:
            return
        content = "transactions" if has_transactions else f"operations on {with_article(self.datatype)}"
        names = list_data_types(lambda data_type: level in data_type.guarantees)
        applicable = (
            ", ".join(names)
            if family is Family.DELIVERIES
            else " or ".join(map(with_article, sorted(names, reverse=True)))
        )
        raise DscheckError(f"{history.name} has {content}, but {level} applies only to {applicable}")

    def _check_object(self, level: str, history: History) -> list[LevelResult]:
        """Check linearizability or one of its weaker relatives."""
        return linearizability.check_interpreted(
            replace(self._interpretation, history=history), level, self.limits
        )

    def _check_sessions(self, history: History, names: Sequence[str]) -> list[LevelResult]:
        """Check session guarantees and staleness, of sets or else of registers."""
        self._data_type.validate_session_level(history, names[0])
        if self.datatype == "set":
            results = sets.check(history, names, IMPLICATIONS, self.limits)
        else:
            # These checkers count a delete only as a write, so its result is listed as left out.
            account = history.account + report_unused_results(history)
            results = [
                add_initial_value_advice(history, self.datatype, replace(result, account=account))
                for result in sessions.check(history, names, self.limits)
            ]
        # A bound on staleness depends on the unit of the times, so a doubtful unit can make it undecided.
        warnings = self._interpretation.warnings
        return [
            undecided_if_unit_looks_wrong(history, replace(result, warnings=(*warnings, *result.warnings)))
            for result in results
        ]
