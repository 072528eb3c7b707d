"""Checker of the guarantees that remain when replicas answer without coordination.

convergent       every final read of a set or counter reflects all acknowledged updates
lossless         the last read of a set has every known element; polls of a log pass no acknowledged record
prefix-closed    a read of a set that has an element has all that were acknowledged before its add began
session-ordered  `in-order`, but only the sends of one process need increasing offsets
available        every function succeeds at least once; `available:0.9` also requires that share of successes
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from time import perf_counter
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_with_and, plural
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.deliveries.logs import LogChecker
from dscheck.consistency.level_result import MISSING_PARTS_REASON, Finding, LevelResult, undecided_if_violated
from dscheck.consistency.operation_formatting import format_size
from dscheck.consistency.replication import availability, counters, sets
from dscheck.histories.history import History
from dscheck.specifications.catalogue import SPECIFICATIONS

_DATATYPES: Final = {
    "convergent": ("set", "counter"),
    "lossless": ("set", "log"),
    "prefix-closed": ("set",),
    "session-ordered": ("log",),
}
LEVELS: Final = (*_DATATYPES, availability.LEVEL)
_ALGORITHMS: Final = {
    "convergent": "comparison of the final reads with the updates",
    "lossless": "comparison of the last read or the polls with the updates (Jepsen's set-full, kafka)",
    "prefix-closed": "comparison of each read with the real-time order of adds (Jepsen's causal-reverse)",
    "session-ordered": "comparison of successive offsets (Jepsen's kafka workload)",
}


def is_supported(level: str) -> bool:
    """Whether this checker has the level. Raises DscheckError for an invalid share of `available`."""
    if level.startswith(f"{availability.LEVEL}:"):
        availability.parse_share(level)
        return True
    return level in LEVELS


def check(history: History, datatype: str, levels: Sequence[str]) -> list[LevelResult]:
    """Check these levels of a normalised history. Raises DscheckError if one does not apply to it."""
    checker, results = _Checker(history, datatype), []
    for level in levels:
        start = perf_counter()
        finding = checker.check(level)
        result = LevelResult(
            level=level,
            verdict=finding.verdict,
            covered="; ".join(filter(None, (checker.describe_coverage(level), finding.reason))),
            algorithm=_ALGORITHMS.get(level, "counting of successful operations"),
            anomalies=finding.anomalies,
            warnings=checker.list_warnings(level, levels) if finding.verdict is Verdict.HOLDS else (),
            seconds=perf_counter() - start,
            account=history.account,
        )
        is_partial = history.metadata.is_partial
        results.append(undecided_if_violated(result, MISSING_PARTS_REASON) if is_partial else result)
    return results


class _Checker:
    """Holds what the levels of one history share."""

    def __init__(self, history: History, datatype: str) -> None:
        self._history, self._datatype = history, datatype

    @cached_property
    def _objects(self) -> list[list[int]]:
        """The rows of each key."""
        rows: dict[int, list[int]] = {}
        for row, key in enumerate(self._history.key.tolist()):
            rows.setdefault(key, []).append(row)
        return [*rows.values()]

    @cached_property
    def _sets(self) -> list[sets.GrowOnlySet]:
        is_read = self._history.calls("read")
        return [sets.GrowOnlySet(self._history, rows, is_read) for rows in self._objects]

    @cached_property
    def _log(self) -> LogChecker:
        return LogChecker(self._history)

    def check(self, level: str) -> Finding:
        if level not in _DATATYPES:
            return availability.check_availability(self._history, level)
        self._require_applicable(level)
        if self._datatype == "log":
            is_loss = level == "lossless"
            return self._log.find_overtaken() if is_loss else self._log.find_reorderings(per_process=True)
        if self._datatype == "counter":
            return counters.check_convergence(self._history, self._objects)
        checks = {"convergent": sets.check_convergence, "lossless": sets.check_loss}
        return checks.get(level, sets.check_prefixes)(self._sets)

    def _require_applicable(self, level: str) -> None:
        history, datatype = self._history, self._datatype
        if datatype not in _DATATYPES[level] or history.micro is not None:
            found = f"operations on a {datatype}" if history.micro is None else "transactions"
            applicable = " or a ".join(_DATATYPES[level])
            raise DscheckError(f"{history.name} has {found}, but {level} applies only to a {applicable}")
        if not history.ordered_in_time:
            raise DscheckError(f"{history.name} does not record real time, which {level} needs")
        supported = ("add", "read") if datatype == "set" else SPECIFICATIONS[datatype].functions
        others = [name for name in history.functions if name not in supported and history.calls(name).any()]
        if others and datatype != "log":
            raise DscheckError(
                f"{history.name} has calls of {join_with_and(others)}, but {level} applies only to "
                f"{join_with_and(supported)}: request another level"
            )

    def describe_coverage(self, level: str) -> str:
        is_log = self._datatype == "log" and level in _DATATYPES
        return str(self._log) if is_log else format_size(self._history)

    def list_warnings(self, level: str, levels: Sequence[str]) -> tuple[str, ...]:
        """Return what a lossless set or log leaves open."""
        if level != "lossless":
            return ()
        if self._datatype == "log":
            return self._log.warn_of_unpolled()
        warnings = []
        if count := sum(one.count_unconfirmed() for one in self._sets):
            warnings.append(f"no read began after the adds of {plural(count, 'acknowledged element')}")
        if "convergent" not in levels and (anomalies := sets.check_convergence(self._sets).anomalies):
            warnings.append(
                f"{anomalies[0].witness.sentence}. The level lossless allows that: to forbid it, use "
                f"{format_option('consistency', 'convergent')}"
            )
        return tuple(warnings)
