"""Choose the consistency levels to check on an interpreted history, and check them within one budget.

Levels that share a checker form a `Family`. For example, a request for `linearizable` and `monotonic-reads`
runs the checker of objects, and then that of sessions. Without a request, a register is checked for
linearizability, and for the session guarantees only if that does not hold.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural, with_article
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, LimitReached, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.tested_writes import list_unread_keys
from dscheck.consistency.definitions import delivery_levels, session_levels, timestamped_levels
from dscheck.consistency.definitions.auxiliary_functions import select_acks, select_settlements
from dscheck.consistency.definitions.implications import Implications, propagate_verdicts
from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS, LEVELS
from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.consistency.doubts.ignored_operations import check_with_ignored, mark_left_out
from dscheck.consistency.family_checks import FamilyChecks
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    INTERRUPT_REASON,
    UNREQUESTED_SECONDS,
    LevelResult,
    describe_abort,
    mark_unchecked,
    undecided_if_holds,
    undecided_if_violated,
    with_left_out,
)
from dscheck.consistency.levels import (
    DURABLE,
    IMPLICATIONS,
    REGISTER_IMPLICATIONS,
    Family,
    needs_processes,
    resolve,
    select_weakest,
)
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.work_limit import WorkLimit
from dscheck.consistency.workloads.result import WorkloadResult
from dscheck.histories.accounting import count_omission
from dscheck.histories.watched_calls import MEMBERSHIP
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.meanings import PUTS_AND_TAKES

if TYPE_CHECKING:
    from dscheck.consistency.deliveries import queues
    from dscheck.consistency.durability import check as durability
    from dscheck.consistency.isolation import bank, timestamps
    from dscheck.consistency.isolation import check as isolation
else:
    bank = LazyModule("dscheck.consistency.isolation.bank")
    isolation = LazyModule("dscheck.consistency.isolation.check")
    timestamps = LazyModule("dscheck.consistency.isolation.timestamps")
    queues = LazyModule("dscheck.consistency.deliveries.queues")
    durability = LazyModule("dscheck.consistency.durability.check")

_MAX_UNREQUESTED_OPERATIONS: Final = 20_000
"""In a longer history, merely preparing the session levels takes longer than refuting linearizability."""
_NO_PROCESSES: Final = "the history does not say which client made each call; record that"


class HistoryChecks:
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
    def implications(self) -> Implications:
        # A user's specification need not behave like a register.
        is_built_in = not is_own(self._interpretation.decisions.specification)
        # For operations on single registers, always reading the newest version is linearizability.
        is_simple = self.history.micro is None and self._data_type.is_register
        return REGISTER_IMPLICATIONS if is_built_in and is_simple else IMPLICATIONS

    def choose_default_level(self) -> tuple[str, Family]:
        if self._interpretation.decisions.is_transactional:
            timed = self.history.ordered_in_time
            return "strict-serializable" if timed else "strong-session-serializable", Family.TRANSACTIONS
        if self._data_type.default_level:
            return resolve(self._data_type.default_level)
        if self._redelivers:
            return resolve("at-least-once")
        timed = self.history.ordered_in_time
        return "linearizable" if timed else "sequentially-consistent", Family.OBJECTS

    def choose_verdict_levels(self, results: Sequence[LevelResult]) -> tuple[str, ...]:
        """Return the requested levels, or else the default one and any other that is violated.

        Not every level follows from the strongest one (a history can be strictly serializable and still
        overdraw a bank account), and the strongest may be undecided where a weaker one is violated.
        """
        if self.requested:
            return tuple(name for name, _ in self.requested)
        default, _ = self.choose_default_level()
        violated = [
            result
            for result in results
            if result.verdict is Verdict.VIOLATED and result.level != delivery_levels.DURABLE_ACKS
        ]
        if self._redelivers:
            violated = [
                result for result in violated if any(one.name != queues.DUPLICATE for one in result.anomalies)
            ]
        names = [result.level for result in violated]
        return (default,) if default in names else (default, *select_weakest(names))

    def summarise_workload(self, results: Sequence[LevelResult]) -> WorkloadResult | None:
        """Return the result of a known workload's rule. Only the subclass `WorkloadChecks` has one."""
        return None

    @property
    def _redelivers(self) -> bool:
        """Whether it is a built-in queue whose consumers ack, and whose type promises no level of its own."""
        is_built_in = not is_own(self._interpretation.decisions.specification)
        is_queue = is_built_in and self.datatype in PUTS_AND_TAKES and not self._data_type.default_level
        return is_queue and bool(select_settlements(self.history.functions))

    def check(self) -> list[LevelResult]:
        results = self._check_requested_or_all()
        return (
            self._allow_for_unknown_processes(results) if self.history.metadata.lacks_processes else results
        )

    def _allow_for_unknown_processes(self, results: list[LevelResult]) -> list[LevelResult]:
        """Withdraw the verdicts that depend on the processes which the reader has made up, one for each call.

        The real processes could only add to the order of the calls. So a violation stands, and so does all
        that follows from the default level, which uses real time in place of them.
        """
        specification = self._interpretation.decisions.specification
        if specification is not None and specification.knows_processes:
            return [
                undecided_if_holds(undecided_if_violated(one, _NO_PROCESSES), _NO_PROCESSES)
                for one in results
            ]
        passes = {one.level for one in results if one.verdict is Verdict.HOLDS and not one.vacuous}
        if not (doubted := set(filter(needs_processes, passes))):
            return results
        default, family = self.choose_default_level()
        known = [one for one in results if one.level == default] or self._check_or_abort(family, [default])
        if known[0].verdict is Verdict.HOLDS and family in (Family.OBJECTS, Family.TRANSACTIONS):
            return results
        return [undecided_if_holds(one, _NO_PROCESSES) if one.level in doubted else one for one in results]

    def _check_requested_or_all(self) -> list[LevelResult]:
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
            return results + self._check_weaker_sessions(is_settled=results[0].verdict is Verdict.VIOLATED)
        except DscheckError as error:  # the values do not fit, such as strings that are appended to
            return results + [
                mark_unchecked(name, f"not applicable: {error}") for name in session_levels.DEFAULT_LEVELS
            ]

    def _check_weaker_sessions(self, *, is_settled: bool) -> list[LevelResult]:
        if not is_settled or self._abort_reason:
            return self._check_or_abort(Family.SESSIONS, session_levels.DEFAULT_LEVELS)
        if len(self.history) > _MAX_UNREQUESTED_OPERATIONS:
            size, option = plural(_MAX_UNREQUESTED_OPERATIONS, "operation"), format_option("consistency")
            reason = f"above {size}, it is checked only if you request it with {option}"
            return [mark_unchecked(name, reason) for name in session_levels.DEFAULT_LEVELS]
        with WorkLimit(UNREQUESTED_SECONDS):
            return self._check_or_abort(Family.SESSIONS, session_levels.DEFAULT_LEVELS)

    def _check_deliveries(self) -> list[LevelResult]:
        names = [name for name in delivery_levels.LEVELS if name in self._data_type.guarantees]
        if not select_acks(self.history.functions) and "commit" not in self.history.functions:
            names = [name for name in names if name != delivery_levels.DURABLE_ACKS]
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
                checks = type(self)(other, self._budget)
                return list(propagate_verdicts(checks.check(), checks.implications))
        return []

    def _list_isolation_levels(self) -> list[str]:
        if self.history.micro is None:
            return [*BANK_LEVELS, *LEVELS] if bank.is_bank(self.history) else list(LEVELS)
        timed = self.history.ordered_in_time
        claimed = timestamped_levels.LEVELS if isolation.has_usable_timestamps(self.history) else ()
        names = [*LEVELS, *claimed]
        return [name for name in names if timed or not needs_real_time(name)]

    def _check_levels(self, requested: Sequence[tuple[str, Family]]) -> list[LevelResult]:
        """Check these levels, one family after another. Raises DscheckError if one does not apply."""
        # A log has transactions too, but its own checker decides their isolation levels.
        own_isolation = set(delivery_levels.ISOLATION).intersection(self._data_type.guarantees)
        requested = [
            (name, Family.DELIVERIES if name in own_isolation else family) for name, family in requested
        ]
        isolation_levels = [name for name, family in requested if family is Family.TRANSACTIONS]
        is_transactional = self._interpretation.decisions.is_transactional or self._data_type.is_transactional
        if isolation_levels and not is_transactional:
            name = isolation_levels[0]
            raise DscheckError(
                f"{self.history.name} has operations on {with_article(self.datatype)}, but {name} applies "
                f"only to transactions: request linearizable, or leave {format_option('consistency')} out"
            )
        results: list[LevelResult] = []
        if (durable := resolve(DURABLE)) in requested:  # it does not use its family's checker
            requested.remove(durable)
            results.append(durability.check_durable_level(self._interpretation))
        for family in Family:
            names = [name for name, level_family in requested if level_family is family]
            if family is Family.OBJECTS:  # its checker takes one level at a time
                for name in names:
                    results += self._check_or_abort(family, [name])
            elif names:
                results += self._check_or_abort(family, names)
        return results

    def _check_or_abort(self, family: Family, names: Sequence[str]) -> list[LevelResult]:
        return self._run_or_abort(names, partial(self.check_family, family, names))

    def _run_or_abort(self, names: Sequence[str], run: Callable[[], list[LevelResult]]) -> list[LevelResult]:
        """Return the results of these levels, which are undecided after Ctrl-C or once a limit is reached."""
        if not self._abort_reason:
            try:
                results = run()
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
        if family is Family.SESSIONS and self._interpretation.decisions.is_versioned:
            raise DscheckError(
                f"{self.history.name} has operations on a versioned-kv, to which {names[0]} does not apply: "
                "request linearizable or sequentially-consistent"
            )
        if family is Family.OBJECTS and self._redelivers:
            raise DscheckError(
                f"{self.history.name} has a queue with acks, which may redeliver its elements, so {names[0]} "
                "does not apply: request at-least-once, durable-acks, at-most-once or exactly-once"
            )
        checks = FamilyChecks(self._interpretation, self._budget)
        used = checks.mark_used(family)
        if (left_out := mark_left_out(self.history, used)) is not None:
            self.left_out = left_out if self.left_out is None else self.left_out | left_out
        results = check_with_ignored(self.history, used, names, partial(checks.run, family))
        if MEMBERSHIP in self._interpretation.source.functions and self._data_type.is_register:
            # `key in store` is checked only if it is false. So a true one is a test that the checkers lack.
            results = [replace(result, vacuous=False, untested_reason="") for result in results]
        return [self._with_unread_keys(result) for result in results]

    def _with_unread_keys(self, result: LevelResult) -> LevelResult:
        is_about_the_end = result.level.partition(":")[0] in ("convergent", "eventual", "cosmos-eventual")
        if not is_about_the_end or result.verdict is not Verdict.HOLDS or result.vacuous:
            return result
        if not len(keys := list_unread_keys(self.history, self.datatype)):
            return result
        example = format_value(self.history.values.value(int(keys[0])))
        reason = f"no client read after a write, so {result.level} was not tested there, as on {example}"
        return with_left_out(
            result, [count_omission(len(keys), "key", reason, ignored=True, name="unread-keys")]
        )
