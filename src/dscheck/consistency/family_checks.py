"""Run the checker of one family of consistency levels on an interpreted history.

For example, `monotonic-reads` and `read-your-writes` belong to the family SESSIONS. On a history of sets,
they go to `sessions.sets`, and on one of registers to `sessions.registers`.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.tested_writes import explain_unread_writes
from dscheck.consistency.definitions import replication_levels
from dscheck.consistency.definitions.register_functions import CAS, READS, WRITES
from dscheck.consistency.doubts.ignored_operations import mark_with_steps
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation import final_reads
from dscheck.consistency.interpretation.delete_results import report_unused_results
from dscheck.consistency.level_result import LevelResult, mark_untested
from dscheck.consistency.levels import IMPLICATIONS, NAMES, Family
from dscheck.consistency.linearizability.recording_mistakes import add_initial_value_advice
from dscheck.consistency.type_interface.registry import get_data_type, list_data_types
from dscheck.histories.history import READ, WRITE, History
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own

if TYPE_CHECKING:
    from dscheck.consistency.doubts import time_unit
    from dscheck.consistency.isolation import bank
    from dscheck.consistency.isolation import check as isolation
    from dscheck.consistency.linearizability import check as linearizability
    from dscheck.consistency.replication import check as replication
    from dscheck.consistency.sessions.registers import check as sessions
    from dscheck.consistency.sessions.sets import check as sets
    from dscheck.consistency.unknown_initial import search as unknown_initial
else:
    bank = LazyModule("dscheck.consistency.isolation.bank")
    isolation = LazyModule("dscheck.consistency.isolation.check")
    replication = LazyModule("dscheck.consistency.replication.check")
    sessions = LazyModule("dscheck.consistency.sessions.registers.check")
    sets = LazyModule("dscheck.consistency.sessions.sets.check")
    unknown_initial = LazyModule("dscheck.consistency.unknown_initial.search")
    time_unit = LazyModule("dscheck.consistency.doubts.time_unit")
    linearizability = LazyModule("dscheck.consistency.linearizability.check")

_MAX_SEARCHED_FIRST: Final = 100
"""With so few operations, the search for an order is fast, and gives a minimal witness."""


class FamilyChecks:
    """A limit or Ctrl-C may raise an exception in any of its checks."""

    def __init__(self, interpretation: Interpretation, budget: Budget) -> None:
        self._interpretation, self._budget = interpretation, budget
        self._datatype = interpretation.decisions.datatype
        self._data_type = get_data_type(self._datatype)

    @property
    def _limits(self) -> Limits:
        return Limits(seconds=self._budget.seconds_left, memory=self._budget.memory)

    def mark_used(self, family: Family) -> npt.NDArray[np.bool_]:
        """Return a mask of the operations that the family's checker either checks or rejects as invalid."""
        history = self._interpretation.history
        has_guarantees = any(name in NAMES[family] for name in self._data_type.guarantees)
        if has_guarantees and (used := self._data_type.mark_used(history)) is not None:
            return used
        if history.micro is not None:
            single_accesses = history.calls(*READS, *WRITES, CAS) if family is Family.SESSIONS else False
            return mark_with_steps(history) | single_accesses
        if family is Family.TRANSACTIONS:
            return history.calls(*SPECIFICATIONS["bank"].functions)
        return np.ones(len(history), np.bool_)

    def run(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        # Without real time, only the marks show that the final reads came last. The levels that need that
        # order and no other get a copy of the history that has it. The copy counts as having real time, so
        # the recursive call skips this branch.
        has_marks_only = history.final is not None and not history.ordered_in_time
        with_final_reads = [name for name in names if name in final_reads.LEVELS]
        if has_marks_only and with_final_reads and self._data_type.places_final_reads:
            others = [name for name in names if name not in with_final_reads]
            results = self.run(family, final_reads.place_last(history), with_final_reads)
            if others:
                results += self.run(family, history, others)
            return sorted(results, key=lambda result: names.index(result.level))
        # Unknown initial values need a search, except for two checkers: that of linearizability handles
        # them itself, and availability does not depend on them.
        handles_unknown_initial = names[0] == "linearizable" and history.micro is None
        ignores_initial = all(name.startswith(replication_levels.AVAILABLE) for name in names)
        if (
            not self._interpretation.decisions.is_initial_unknown
            or handles_unknown_initial
            or ignores_initial
        ):
            return self._run_checker(family, history, names)

        def run_known(interpretation: Interpretation, levels: Sequence[str]) -> list[LevelResult]:
            return FamilyChecks(interpretation, self._budget)._run_checker(
                family, interpretation.history, levels
            )

        return unknown_initial.check(replace(self._interpretation, history=history), family, names, run_known)

    def _run_checker(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        # The checkers of a bank, and of the sessions of a set, build on that of linearizability, which
        # consults the data types. So they are selected here: a `DataType` cannot import them.
        match family:
            case Family.OBJECTS:
                # `filled` is the history in which each account that a read omits has the balance 0.
                if self._datatype == "bank":
                    return bank.check_as_object(history, lambda filled: self._check_object(names[0], filled))
                return (
                    self._refute_by_sessions(names[0], history)
                    or self._decide_by_isolation(names[0], history)
                    or self._check_object(names[0], history)
                )
            case Family.TRANSACTIONS:
                # A bank has no micro-operations. Its checker interprets the recorded calls by itself.
                results = isolation.check(
                    self._interpretation.recorded if history.micro is None else history,
                    names,
                    self._limits,
                    are_requested=bool(self._interpretation.decisions.levels),
                )
                if history.micro is None or history.commit_stamp is not None:  # timestamps need no read
                    return results
                reason = explain_unread_writes(history, self._datatype)
                return [mark_untested(result, reason) for result in results]
            case Family.SESSIONS:
                return self._check_sessions(history, names)
            case Family.DELIVERIES | Family.REPLICATION:
                return self._check_guarantees(family, history, names)

    def _check_guarantees(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        availability_levels = [name for name in names if name.startswith(replication_levels.AVAILABLE)]
        own_levels = [name for name in names if name not in availability_levels]
        for name in own_levels:
            self._require_guarantee(family, history, name)
        results = self._data_type.check_guarantees(history, own_levels, self._limits) if own_levels else []
        results += replication.check_availability(history, availability_levels)
        return sorted(results, key=lambda result: names.index(result.level))

    def _require_guarantee(self, family: Family, history: History, level: str) -> None:
        has_transactions = family is Family.REPLICATION and history.micro is not None
        if level in self._data_type.guarantees and not has_transactions:
            return
        content = "transactions" if has_transactions else f"operations on {with_article(self._datatype)}"
        names = list_data_types(lambda data_type: level in data_type.guarantees)
        applicable = (
            ", ".join(names)
            if family is Family.DELIVERIES
            else " or ".join(map(with_article, sorted(names, reverse=True)))
        )
        raise DscheckError(f"{history.name} has {content}, but {level} applies only to {applicable}")

    def _refute_by_sessions(self, level: str, history: History) -> list[LevelResult]:
        """Return a violation of sequential consistency if the session guarantees together have one.

        That takes linear time, whereas the search must rule out every order of a long history.
        """
        is_built_in = not is_own(self._interpretation.decisions.specification)
        has_registers = is_built_in and self._datatype in ("register", "cas-register")
        if level != "sequentially-consistent" or not has_registers or len(history) <= _MAX_SEARCHED_FIRST:
            return []
        with suppress(DscheckError):  # the guarantees do not apply
            [result] = self._check_sessions(history, ["cosmos-session"])
            if result.verdict is Verdict.VIOLATED:
                return [replace(result, level=level)]
        return []

    def _decide_by_isolation(self, level: str, history: History) -> list[LevelResult]:
        """Decide the linearizability of a multi-register as strict serializability, which is the same.

        That checker orders the writes of each key, whereas the search must order whole transactions.
        """
        is_built_in = not is_own(self._interpretation.decisions.specification)
        if not is_built_in or self._datatype not in ("multi-register", "rw-register"):
            return []
        if level != "linearizable" or len(history) <= _MAX_SEARCHED_FIRST:
            return []
        if history.micro is None or history.micro.kinds != {READ, WRITE} or not history.ordered_in_time:
            return []
        [result] = self._run_checker(Family.TRANSACTIONS, history, ["strict-serializable"])
        if result.verdict is Verdict.UNDECIDED and not result.interrupted:
            return []
        return [replace(result, level=level)]

    def _check_object(self, level: str, history: History) -> list[LevelResult]:
        return linearizability.check_interpreted(
            replace(self._interpretation, history=history), level, self._limits
        )

    def _check_sessions(self, history: History, names: Sequence[str]) -> list[LevelResult]:
        self._data_type.validate_session_level(history, names[0])
        if self._datatype == "set":
            results = sets.check(history, names, IMPLICATIONS, self._limits)
        else:
            # These checkers count a delete only as a write, so its result is listed as left out.
            account = history.account + report_unused_results(history)
            results = [
                add_initial_value_advice(
                    history, self._datatype, replace(result, account=account + result.account)
                )
                for result in sessions.check(history, names, self._limits)
            ]
        # A bound on staleness depends on the unit of the times, so a doubtful unit can make it undecided.
        return [time_unit.undecided_if_unit_looks_wrong(history, result) for result in results]
