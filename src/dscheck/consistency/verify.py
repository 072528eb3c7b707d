"""The entry point of the history checker: select the checks that fit a history, run them, and merge the
results.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from threading import current_thread, main_thread
from time import perf_counter
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.common.interrupts import interruptible, reraise_interrupt
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.resources import default_memory_to_check
from dscheck.common.verdict import Verdict
from dscheck.consistency import databases, datatypes, workloads
from dscheck.consistency.alternative_readings import clear_doubts
from dscheck.consistency.call_forms import CallForm, check_in_form, detect_call_form
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.ignored_operations import check_with_ignored, mark_left_out, mark_with_steps
from dscheck.consistency.implications import Implications, propagate_verdicts
from dscheck.consistency.interpretation import (
    Interpretation,
    excuse_violations,
    interpret,
    is_own,
    name_for_checks,
)
from dscheck.consistency.isolation import bank, timestamps
from dscheck.consistency.isolation import check as isolation
from dscheck.consistency.isolation.levels import LEVELS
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
    select_strongest,
    select_weakest,
)
from dscheck.consistency.linearizability import check as linearizability
from dscheck.consistency.linearizability.explanations import add_initial_value_advice
from dscheck.consistency.out_of_core.verify import verify_out_of_core
from dscheck.consistency.replication import check as replication
from dscheck.consistency.sessions import check as sessions
from dscheck.consistency.sessions.accesses import CAS, READS, WRITES
from dscheck.consistency.sessions.sets import check as sets
from dscheck.consistency.sessions.units import undecided_if_unit_suspect
from dscheck.consistency.terminal import MEASURING_LEVELS
from dscheck.consistency.vacuity import build_account
from dscheck.consistency.verification import Verification, build_aborted, build_unread
from dscheck.histories.history import History
from dscheck.histories.python_objects import to_history
from dscheck.histories.reading import Source, read
from dscheck.histories.size_limits import size_limits
from dscheck.specifications.catalogue import SPECIFICATIONS, by_name
from dscheck.specifications.specification import Specification

_SMALL_HISTORY_OPERATIONS: Final = 5_000
_REGISTERS: Final = ("register", "cas-register", "kv")
"""The data types to which session guarantees and staleness apply."""


@interruptible
def verify(
    history: History | Source | Iterable[Any],
    *,
    model: str | Specification | None = None,
    consistency: Sequence[str] = (),
    time: float | None = None,
    memory: int | None = None,
    disk: Source | None = None,
    cluster: str | Cluster | None = None,
    max_line: int | None = None,
    max_size: int | None = None,
    allow_vacuous: bool = False,
    raise_on_interrupt: bool = False,
    **options: Any,
) -> Verification:
    """Check a history against consistency levels.

    Ctrl-C during a check ends it like a limit: the result keeps the levels that were decided, and the others
    are undecided. Set `raise_on_interrupt` to get the exception instead, for example in a loop over files.

    Args:
        history: a result of `read`, a file, or a list of operations as dicts, tuples or dataclasses.
        model: the data type, by name or as a specification. It is detected by default.
        consistency: the levels that determine the verdict. The default for operations on objects is
            linearizability. For transactions every level is checked, and the verdict is about the strongest
            one that the history can decide: strict serializability if it records real time. By default, a
            violation of any other checked level also counts. A Maelstrom run has the levels of its workload.
        time: the time limit in seconds. Levels that are not decided by then are undecided.
        memory: the memory limit of the process in bytes; by default its current use plus 80 % of the
            available memory.
        disk: a directory for the partitions of a file that does not fit in memory. Only linearizability is
            then checked.
        cluster: a Ray cluster on which to check the partitions, as for `explore`.
        max_line: the limit on a line of a file, in bytes, as for `read`.
        max_size: the limit on the decompressed size of a file, as for `read`.
        allow_vacuous: report "holds" even if nothing was tested, or if omitted operations could hide a
            violation; otherwise the verdict is undecided.
        raise_on_interrupt: on Ctrl-C, raise KeyboardInterrupt instead of returning. A time or memory limit
            still gives a result.
        **options: for a file, the options of `read`, such as `format`, `columns`, `functions` and `outcomes`.

    Returns:
        The verdict, one result per level, and a witness of each anomaly.

    Raises:
        DscheckError: the data type is not recognised, a level is unknown or does not apply to these
            operations, or the history is invalid.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set, or if a check in memory has not started
            yet, as while its file is read.
    """
    run = partial(_read_and_verify, history, model, consistency, time, memory, disk, cluster, allow_vacuous)
    run = partial(run, {name: value for name, value in options.items() if value is not None})
    with size_limits(max_line, max_size):
        return reraise_interrupt(run, _was_thread_interrupted) if raise_on_interrupt else run()


def _read_and_verify(
    history: History | Source | Iterable[Any],
    model: str | Specification | None,
    consistency: Sequence[str],
    time: float | None,
    memory: int | None,
    disk: Source | None,
    cluster: str | Cluster | None,
    allow_vacuous: bool,
    reader_options: dict[str, Any],
) -> Verification:
    start = perf_counter()
    if disk is not None or cluster is not None:
        options: dict[str, Any] = {"model": model, "consistency": consistency, "time": time}
        options |= {"memory": memory, "cluster": cluster, "allow_vacuous": allow_vacuous}
        return verify_out_of_core(_require_path(history), disk, **options, **reader_options)
    if isinstance(path := history, str | os.PathLike):
        try:
            with _enforce_limits(None, memory, is_small=_is_small(Path(path))):
                history = read(path, **reader_options)
        except LimitReached as reached:
            return build_unread([Path(path)], str(reached), consistency)
    else:
        history = to_history(history, **reader_options)
    return _verify_in_memory(history, model, consistency, time, memory, start, allow_vacuous)


def _was_thread_interrupted(result: Verification) -> bool:
    """Whether a check was interrupted in a thread that receives no signals.

    In the main thread the flags prove nothing, because the watchdog of a limit can set them too.
    """
    is_flagged = any(entry.interrupted for entry in result.level_results)
    return is_flagged and current_thread() is not main_thread()


def _verify_in_memory(
    history: History,
    model: str | Specification | None,
    consistency: Sequence[str],
    time: float | None,
    memory: int | None,
    start: float,
    allow_vacuous: bool,
) -> Verification:
    """Check a history that is in memory.

    `start` is the `perf_counter` value from which the duration counts.
    """
    if allow_vacuous:
        history = replace(history, account=history.account + Account(allow_vacuous=True))
    budget, form = Budget(Limits(seconds=time)), CallForm.WITHOUT_OPTIONS
    try:
        if is_own(model) or ".py" in str(model):
            with _enforce_limits(time, memory, is_small=True):
                model = model if isinstance(model, Specification) else by_name(str(model))
                form = detect_call_form(history, model) if is_own(model) else form
    except LimitReached as reached:
        return build_aborted(history, f"{reached} before anything was checked", consistency)

    def check(*, all_arguments: bool) -> Verification:
        reading = partial(interpret, model=model, all_arguments=all_arguments)
        result = _check_history(history, reading, model, consistency, budget.seconds_left, memory)
        return replace(result, seconds=perf_counter() - start)

    return check_in_form(form, check)


def _check_history(
    recorded: History,
    reading: Callable[[History], Interpretation],
    model: str | Specification | None,
    consistency: Sequence[str],
    time: float | None,
    memory: int | None,
) -> Verification:
    """Check one interpretation of a history."""
    history, excuses = reading(recorded)
    if not consistency and model in (None, history.hints.get("datatype")):
        consistency, guesses = workloads.choose_levels(history)
        history = replace(history, account=history.account + Account(guesses=guesses))
    requested = list(dict.fromkeys(resolve(name) for name in consistency))
    try:
        with _enforce_limits(time, memory, is_small=len(history) < _SMALL_HISTORY_OPERATIONS) as budget:
            transactional_type = ""
            if isinstance(model, str):
                history, model = datatypes.apply_transaction_options(history, model)
                transactional_type = datatypes.resolve_transactional(history, model)
                model = None if transactional_type else datatypes.build_specification(history, model)
            datatype = name_for_checks(model) if model else transactional_type or datatypes.detect(history)
            checks = HistoryChecks(history, model, datatype, budget)
            results = checks.check_levels(requested) if requested else checks.check_all()
    except LimitReached as reached:
        return build_aborted(history, f"{reached} before anything was checked", consistency)
    recheck = partial(checks.check_variant, requested=requested)
    specification = model or SPECIFICATIONS.get(datatype)
    is_keyed = specification is not None and specification.keyed
    results = excuse_violations(Interpretation(history, excuses), results, recheck, is_keyed=is_keyed)
    account = build_account(history, datatype, model, checks.check_variant_at_default, checks.left_out)
    account, results = clear_doubts(account, history, results, lambda other: recheck(reading(other).history))
    implications = checks.implications
    results = propagate_verdicts(results, implications)
    verdict_levels = tuple(name for name, _ in requested) or _choose_verdict_levels(
        checks.choose_default_level()[0], results
    )
    satisfied = (result.level for result in results if result.verdict is Verdict.HOLDS and not result.vacuous)
    return Verification(
        history=history,
        datatype=model.name if model else datatype,
        requested_levels=verdict_levels,
        level_results=tuple(results),
        strongest_satisfied=select_strongest(
            (level for level in satisfied if level not in MEASURING_LEVELS), implications
        ),
        weakest_violated=select_weakest(
            (result.level for result in results if result.verdict is Verdict.VIOLATED), implications
        ),
        remarks=tuple(filter(None, map(databases.get_remark, consistency))),
        account=account,
    )


@contextmanager
def _enforce_limits(time: float | None, memory: int | None, *, is_small: bool) -> Iterator[Budget]:
    """As `enforce_limits`, with the default for `memory`.

    For small input only the searches enforce the default: starting the watchdog thread would take longer than
    most such checks.
    """
    max_bytes = default_memory_to_check() if memory is None else memory
    with enforce_limits(time, memory if is_small else max_bytes) as budget:
        budget.memory = max_bytes
        yield budget


def _is_small(file: Path) -> bool:
    return file.is_file() and file.stat().st_size < 100 * _SMALL_HISTORY_OPERATIONS


def _require_path(history: object) -> Source:
    if not isinstance(history, str | os.PathLike):
        raise DscheckError(
            "only a file can be checked out of core: pass its path, or leave out disk and cluster"
        )
    return history


def _choose_verdict_levels(default: str, results: Sequence[LevelResult]) -> tuple[str, ...]:
    """Return the levels that determine the verdict if none was requested: the default and any other violated.

    Not every level follows from the strongest one (an overdrawn account is strictly serializable), and the
    strongest may be undecided where a weaker one is not.
    """
    violated = [result.level for result in results if result.verdict is Verdict.VIOLATED]
    return (default,) if default in violated else (default, *select_weakest(violated))


def _needs_real_time(level: str) -> bool:
    return level == "strict-serializable" or (
        level.startswith("strong-") and not level.startswith("strong-session-")
    )


class HistoryChecks:
    """Runs the checkers on one history within a shared budget."""

    def __init__(
        self, history: History, specification: Specification | None, datatype: str, budget: Budget
    ) -> None:
        self.history = history
        self.specification = specification
        self.datatype = datatype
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
    def is_transactional(self) -> bool:
        """Whether isolation levels apply to the history."""
        has_transactions = self.history.micro is not None or self.datatype == "bank"
        return self.specification is None and has_transactions and self.datatype in isolation.DATATYPES

    @property
    def implications(self) -> Implications:
        """The implications between levels that are valid for this data type."""
        is_built_in = self.specification is None or type(self.specification) is SPECIFICATIONS.get(
            self.datatype
        )
        is_simple = self.history.micro is None and self.datatype in _REGISTERS
        return REGISTER_IMPLICATIONS if is_built_in and is_simple else IMPLICATIONS

    def choose_default_level(self) -> tuple[str, Family]:
        """Return the level that determines the verdict if none is requested."""
        if self.is_transactional:
            timed = self.history.ordered_in_time
            return "strict-serializable" if timed else "strong-session-serializable", Family.TRANSACTIONS
        if self.datatype in ("total-queue", "log"):
            return "exactly-once", Family.DELIVERIES
        timed = self.history.ordered_in_time
        return "linearizable" if timed else "sequentially-consistent", Family.OBJECTS

    def check_all(self) -> list[LevelResult]:
        """Check every level that the history can decide at reasonable cost, strongest first."""
        level, family = self.choose_default_level()
        if family is Family.TRANSACTIONS:
            return timestamps.drop_unclaimed_levels(
                self._check_or_abort(family, self._list_isolation_levels())
            )
        if family is Family.DELIVERIES:
            return self._check_or_abort(family, deliveries.list_levels(self.datatype))
        results = self._check_or_abort(family, [level])
        if results[0].verdict is Verdict.VIOLATED and self.datatype in deliveries.DATATYPES:
            return results + self._check_or_abort(Family.DELIVERIES, deliveries.list_levels(self.datatype))
        if results[0].verdict is Verdict.HOLDS or self.datatype not in _REGISTERS:
            return results
        try:
            return results + self._check_or_abort(Family.SESSIONS, sessions.DEFAULT_LEVELS)
        except DscheckError as error:  # the values do not fit, such as strings that are appended to
            return results + [
                mark_unchecked(name, f"not applicable: {error}") for name in sessions.DEFAULT_LEVELS
            ]

    def check_variant_at_default(self, other: History) -> list[LevelResult]:
        """Check another history of the same data type at the default level."""
        return self.check_variant(other, [self.choose_default_level()])

    def check_variant(self, other: History, requested: Sequence[tuple[str, Family]]) -> list[LevelResult]:
        """Check another history of the same data type at these levels, or else at all that it can decide."""
        if not self._abort_reason:
            with suppress(LimitReached), enforce_limits(self._budget.seconds_left):
                checks = HistoryChecks(other, self.specification, self.datatype, self._budget)
                results = checks.check_levels(requested) if requested else checks.check_all()
                return list(propagate_verdicts(results, checks.implications))
        return []

    def _list_isolation_levels(self) -> list[str]:
        """Return the isolation levels, and the related ones, that the history can decide."""
        if self.history.micro is None:
            return [*(bank.BANK_LEVELS if bank.is_bank(self.history) else ()), *LEVELS]
        timed = self.history.ordered_in_time
        claimed = timestamps.LEVELS if isolation.has_usable_timestamps(self.history) else ()
        names = [*LEVELS, *claimed]
        return [name for name in names if timed or not _needs_real_time(name)]

    def check_levels(self, requested: Sequence[tuple[str, Family]]) -> list[LevelResult]:
        if self.datatype == "log":
            requested = [
                (name, Family.DELIVERIES if name in deliveries.ISOLATION else level_family)
                for name, level_family in requested
            ]
        if (
            any(level_family is Family.TRANSACTIONS for _, level_family in requested)
            and not self.is_transactional
        ):
            name = next(name for name, level_family in requested if level_family is Family.TRANSACTIONS)
            raise DscheckError(
                f"{self.history.name} has operations on a {self.datatype}, but {name} applies only to "
                f"transactions: request linearizable, or leave {format_option('consistency')} out"
            )
        results: list[LevelResult] = []
        for family in Family:
            names = [name for name, level_family in requested if level_family is family]
            for part in ([name] for name in names) if family is Family.OBJECTS else [names] if names else []:
                results += self._check_or_abort(family, part)
        return results

    def _check_or_abort(self, family: Family, names: Sequence[str]) -> list[LevelResult]:
        """As `check_family`, but return undecided results after Ctrl-C or once a limit is reached."""
        if not self._abort_reason:
            try:
                results = self.check_family(family, names)
                if self.history.hints.get("incomplete"):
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
        used = self._mark_used(family)
        if (left_out := mark_left_out(self.history, used)) is not None:
            self.left_out = left_out if self.left_out is None else self.left_out | left_out
        return check_with_ignored(self.history, used, names, partial(self._run_checker, family))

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

    def _run_checker(self, family: Family, history: History, names: Sequence[str]) -> list[LevelResult]:
        match family:
            case Family.OBJECTS:
                return linearizability.check(history, self.specification, level=names[0], limits=self.limits)
            case Family.TRANSACTIONS:
                return isolation.check(history, names, self.limits)
            case Family.SESSIONS:
                return self._check_sessions(history, names)
            case Family.DELIVERIES:
                return deliveries.check(self._normalise(history)[0], self.datatype, names, self.limits)
            case Family.REPLICATION:
                return replication.check(self._normalise(history)[0], self.datatype, names)

    def _check_sessions(self, history: History, names: Sequence[str]) -> list[LevelResult]:
        history, warnings = self._normalise(history)
        if self.datatype == "set":
            results = sets.check(history, names, IMPLICATIONS, self.limits)
        else:
            raw_results = (
                replace(result, account=history.account)
                for result in sessions.check(history, names, self.limits)
            )
            results = [add_initial_value_advice(history, self.datatype, result) for result in raw_results]
        return [
            undecided_if_unit_suspect(history, replace(result, warnings=(*warnings, *result.warnings)))
            for result in results
        ]

    def _normalise(self, history: History) -> tuple[History, tuple[str, ...]]:
        """Return the history normalised for its data type, and any warnings."""
        specification = self.specification
        if specification is None and history.micro is None and self.datatype in SPECIFICATIONS:
            specification = datatypes.build_specification(history, self.datatype)
        return (history, ()) if specification is None else datatypes.normalise(history, specification)
