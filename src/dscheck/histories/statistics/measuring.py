"""Compute the statistics of a history, for `dscheck stats`. `measure` is the entry point.

What can be measured depends on the format. Counts and the load per key need nothing more than the operations.
Concurrency needs the real-time order of the events. Latency and throughput need their times.
"""

from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, INFO, MICRO_KINDS, NEVER, OK, READ, SCAN, History
from dscheck.histories.statistics.measures import (
    Concurrency,
    FunctionMeasures,
    KeyLoad,
    Latency,
    LittlesLaw,
    Load,
    Period,
    Statistics,
)
from dscheck.histories.statistics.over_time import (
    Timeline,
    average_pending,
    count_pending,
    measure_over_time,
    summarise_latency,
)
from dscheck.histories.values import NIL
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import meanings

TOP_KEY_COUNT: Final = 15


def measure(history: History) -> Statistics:
    """Return the statistics of a history. Those that need times are None if it has none."""
    timeline = Timeline.from_history(history) if history.ordered_in_time else None
    statistics = Statistics(
        name=history.name,
        format=history.format,
        operations=len(history),
        processes=len(np.unique(history.process)),
        functions=_measure_functions(history, timed=timeline is not None),
        micro_operations=_count_micro_kinds(history),
        load=_measure_load(history),
    )
    if not history.ordered_in_time or not len(history):
        return statistics

    pending_counts, mean_over_events = count_pending(history)
    unreturned = int((history.returned == NEVER).sum())
    concurrency = Concurrency(mean_over_events, int(pending_counts.max()), unreturned)
    if timeline is None:
        return replace(statistics, concurrency=concurrency)

    law = _measure_littles_law(timeline)
    span = timeline.end / 1e9
    is_ok = timeline.ok & timeline.is_completed
    return replace(
        statistics,
        span=span,
        throughput=float(is_ok.sum() / span),
        latency=summarise_latency((timeline.returned - timeline.invoked)[is_ok]),
        concurrency=replace(concurrency, mean=law.measured),
        little=law,
        over_time=measure_over_time(timeline, pending_counts),
        bands=_measure_event_periods(history, timeline),
    )


def _measure_functions(history: History, *, timed: bool) -> tuple[FunctionMeasures, ...]:
    width = max(OK, FAIL, INFO) + 1
    pairs = history.function.astype(np.int64) * width + history.outcome
    counts = np.bincount(pairs, minlength=len(history.functions) * width).reshape(-1, width)
    measures = []
    for number, name in enumerate(history.functions):
        if counts[number].any():
            ok, fail, info = (int(counts[number, outcome]) for outcome in (OK, FAIL, INFO))
            function_latency = _measure_function_latency(history, number) if timed and ok else None
            measures.append(FunctionMeasures(name, ok, fail, info, function_latency))
    return tuple(sorted(measures, key=lambda entry: -(entry.ok + entry.fail + entry.info)))


def _measure_function_latency(history: History, function: int) -> Latency | None:
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        return None
    rows = (history.function == function) & (history.outcome == OK) & (ends != NEVER)
    return summarise_latency(ends[rows] - starts[rows])


def _count_micro_kinds(history: History) -> tuple[tuple[str, int], ...]:
    if history.micro is None:
        return ()
    counts = np.bincount(history.micro.kind, minlength=len(MICRO_KINDS))
    return tuple((name, int(count)) for name, count in zip(MICRO_KINDS, counts, strict=True) if count)


def _measure_littles_law(timeline: Timeline) -> LittlesLaw:
    span = timeline.end / 1e9
    durations = (timeline.returned - timeline.invoked) / 1e9
    returned = durations[timeline.is_completed]
    time = float(returned.mean()) if len(returned) else 0.0
    arrivals = len(durations) / span
    # An operation that never returned adds `time / span` to lambda W. But it is pending until the end of the
    # history, so it adds its whole duration, divided by `span`, to L.
    pending = durations[~timeline.is_completed]
    unreturned = float((pending.sum() - time * len(pending)) / span)
    return LittlesLaw(arrivals, time, arrivals * time, average_pending(timeline), unreturned)


def _measure_event_periods(history: History, timeline: Timeline) -> tuple[Period, ...]:
    """Return the times of the faults. A fault has only positions, so the time of the next call is used."""
    if not history.events:
        return ()
    order = np.argsort(history.invoked, kind="stable")
    positions = history.invoked[order]

    def to_seconds(position: int) -> float:
        index = int(np.searchsorted(positions, position))
        return timeline.end / 1e9 if index == len(positions) else float(timeline.invoked[index]) / 1e9

    return tuple(
        Period(event.name, to_seconds(event.begin), to_seconds(event.end)) for event in history.events
    )


def _measure_load(history: History) -> Load | None:
    keys, is_read = _list_accesses(history)
    if not len(keys):
        return None
    distinct, counts, reads = _count_by_key(keys, is_read)
    order = np.argsort(-counts, kind="stable")[:TOP_KEY_COUNT]
    top = tuple(
        KeyLoad(
            _format_key(history, int(distinct[index])), int(reads[index]), int(counts[index] - reads[index])
        )
        for index in order
    )
    share = float(counts[order].sum() / len(keys))
    return Load(len(distinct), len(keys), top, share, _compute_gini(counts))


def _list_accesses(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.bool_]]:
    """Return the key of each access, and a mask of the accesses that are reads."""
    has_key = history.key != NIL
    functions = meanings(history.functions, str(history.hints.get("datatype", "")))
    reads = history.calls(*(name for name, function in functions.items() if function.effect is Effect.READ))
    keys, is_read = history.key[has_key], reads[has_key]
    if history.micro is not None:
        is_read_step = np.isin(history.micro.kind, (READ, SCAN))
        keys, is_read = np.concatenate([keys, history.micro.key]), np.concatenate([is_read, is_read_step])
    return keys, is_read


def _count_by_key(
    keys: npt.NDArray[np.int64], is_read: npt.NDArray[np.bool_]
) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    low, high = int(keys.min()), int(keys.max())
    if high - low <= 4 * len(keys) + 1024:  # the codes are dense, so counting is faster than sorting
        counts = np.bincount(keys - low)
        distinct = np.flatnonzero(counts)
        reads = np.bincount(keys[is_read] - low, minlength=len(counts))
        return distinct + low, counts[distinct], reads[distinct]
    distinct, inverse, counts = np.unique(keys, return_inverse=True, return_counts=True)
    return distinct, counts, np.bincount(inverse[is_read], minlength=len(distinct))


def _compute_gini(counts: npt.NDArray[np.int64]) -> float:
    ordered = np.sort(counts).astype(np.float64)
    ranks = np.arange(1, len(ordered) + 1)
    return float(
        2 * (ranks * ordered).sum() / (len(ordered) * ordered.sum()) - (len(ordered) + 1) / len(ordered)
    )


def _format_key(history: History, code: int) -> str:
    text = str(history.values.value(code))
    return text if len(text) <= 24 else f"{text[:22]}..."
