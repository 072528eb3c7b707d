"""Check the guarantees that remain when replicas answer without coordination.

    convergent       every final read of a set or counter reflects all acknowledged updates
    lossless         the last read of a set has every element that was acknowledged or read before it;
                     in a log, if a poll reaches the offset of an acknowledged record, some poll returns it
    prefix-closed    if add(1) was acknowledged before add(2) began, a read that has 2 also has 1
    session-ordered  the offsets of a log increase in each process's sends, and in its polls
    available        every function succeeds at least once; with `available:0.9`, so do 90 % of all calls

The caller chooses the `check_` function for the history's data type. The algorithms for logs, such as
Kafka's, are in `deliveries`.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from time import perf_counter
from typing import Final

from dscheck.common.account import Omission
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_with_and
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.deliveries.logs import LogChecker
from dscheck.consistency.level_result import (
    Finding,
    LevelResult,
    mark_untested,
    with_left_out,
    with_remark,
)
from dscheck.consistency.missing_parts import allow_for_missing_parts
from dscheck.consistency.operation_formatting import format_size
from dscheck.consistency.replication import availability, counters, sets
from dscheck.histories.accounting import count_omission
from dscheck.histories.history import History
from dscheck.specifications.counter import Counter

_ALGORITHMS: Final = {
    "convergent": "comparison of the final reads with the updates",
    "lossless": "comparison of the last read or the polls with the updates (Jepsen's set-full, kafka)",
    "prefix-closed": "comparison of each read with the real-time order of adds (Jepsen's causal-reverse)",
    "session-ordered": "comparison of successive offsets (Jepsen's kafka workload)",
}


def check_availability(history: History, levels: Sequence[str]) -> list[LevelResult]:
    results = _check_each(history, levels, lambda level: availability.check_availability(history, level))
    return [mark_untested(result, "" if len(history) else "there is no call") for result in results]


def check_counters(history: History, levels: Sequence[str]) -> list[LevelResult]:
    """Check `convergent`. Raises DscheckError if the history lacks real time or has other functions."""
    _require_real_time(history, levels[0])
    _require_only(history, levels[0], Counter.functions)
    return _check_each(history, levels, lambda _: counters.check_convergence(history, _group_by_key(history)))


def check_sets(history: History, levels: Sequence[str]) -> list[LevelResult]:
    """Check levels of grow-only sets. Raises DscheckError as `check_counters` does."""
    _require_real_time(history, levels[0])
    _require_only(history, levels[0], ("add", "read"))
    is_read = history.calls("read")
    objects = [sets.GrowOnlySet(history, rows, is_read) for rows in _group_by_key(history)]
    checks = {
        "convergent": sets.check_convergence,
        "lossless": sets.check_loss,
        "prefix-closed": sets.check_prefixes,
    }
    results = _check_each(
        history,
        levels,
        lambda level: checks[level](objects),
        list_unchecked=lambda: _iter_unchecked(objects, levels),
    )
    is_ordered = any(each_set.has_ordered_adds for each_set in objects)
    reasons = {"prefix-closed": "" if is_ordered else "no add began after another was acknowledged"}
    return [mark_untested(result, reasons.get(result.level, "")) for result in results]


def check_logs(history: History, levels: Sequence[str]) -> list[LevelResult]:
    log = LogChecker(history)

    def find(level: str) -> Finding:
        return log.find_overtaken() if level == "lossless" else log.find_reorderings(per_process=True)

    results = _check_each(
        history, levels, find, size=str(log), list_unchecked=partial(log.list_unpolled, are_needed=True)
    )
    return [mark_untested(result, log.explain_untested(result.level)) for result in results]


def _check_each(
    history: History,
    levels: Sequence[str],
    find: Callable[[str], Finding],
    *,
    size: str = "",
    list_unchecked: Callable[[], Iterable[Omission]] = tuple,
) -> list[LevelResult]:
    """Make a result of each level's finding.

    Args:
        size: how much was checked; by default, the number of operations.
        list_unchecked: returns the possible losses that a pass of `lossless` does not rule out.
            By default there are none.
    """
    results = []
    for level in levels:
        start = perf_counter()
        finding = find(level)
        result = LevelResult(
            level=level,
            verdict=finding.verdict,
            covered=size or format_size(history),
            algorithm=_ALGORITHMS.get(level, "counting of successful operations"),
            anomalies=finding.anomalies,
            seconds=perf_counter() - start,
            account=history.account,
        )
        result = with_remark(result, finding.reason)
        if level == "lossless" and finding.verdict is Verdict.HOLDS:
            result = with_left_out(result, list_unchecked())
        results.append(allow_for_missing_parts(result, history))
    return results


def _group_by_key(history: History) -> list[list[int]]:
    rows: dict[int, list[int]] = {}
    for row, key in enumerate(history.key.tolist()):
        rows.setdefault(key, []).append(row)
    return [*rows.values()]


def _require_real_time(history: History, level: str) -> None:
    if not history.ordered_in_time:
        raise DscheckError(f"{history.name} does not record real time, which {level} needs")


def _require_only(history: History, level: str, functions: Sequence[str]) -> None:
    if others := [name for name in history.functions if name not in functions and history.calls(name).any()]:
        raise DscheckError(
            f"{history.name} has calls of {join_with_and(others)}, but {level} applies only to "
            f"{join_with_and(functions)}: request another level"
        )


def _iter_unchecked(objects: list[sets.GrowOnlySet], levels: Sequence[str]) -> Iterator[Omission]:
    """Yield the elements that no read could confirm, and the final reads that `convergent` would reject.

    Unless reads are marked as final, `lossless` looks only at the last read of each set. So it can hold
    although the final read of another process lacks an element.
    """
    if count := sum(each_set.count_unconfirmed() for each_set in objects):
        reason = "no read began after their adds"
        yield count_omission(count, "acknowledged element", reason, name="unconfirmed-elements")
    if "convergent" not in levels and (anomalies := sets.check_convergence(objects).anomalies):
        reason = (
            f"{anomalies[0].witness.sentence}. The level lossless allows that: to forbid it, use "
            f"{format_option('consistency', 'convergent')}"
        )
        yield Omission("final reads that lag", 1, reason, ignored=True, name="lagging-reads")
