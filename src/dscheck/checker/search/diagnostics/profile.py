"""Text for the costs of a search's methods and phases: in the progress line, the summary, and tables."""

import linecache
from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from pathlib import PurePath
from typing import Final

from dscheck.checker.rules import phases
from dscheck.checker.rules.profiler import Fallback, MethodCost
from dscheck.checker.search.diagnostics.fast_paths.diagnosis import current_diagnosis
from dscheck.common.phases import list_running_phases
from dscheck.common.report.tree import Row, Table
from dscheck.common.text import escape_unprintable
from dscheck.common.user_frames import is_dscheck, is_service_file

_MIN_PYTHON_SECONDS: Final = 1.0
_MIN_SHARE: Final = 0.1
_MAX_NAMED: Final = 3
"""The most methods that are named. All but the slowest must have `_MIN_SHARE` of the time in Python."""
_MAX_SOURCE_LENGTH: Final = 80


class Counters(dict[str, float]):
    """The argument of a progress callback. Callbacks expect only numbers, so texts are not entries."""

    def __init__(self, numbers: Mapping[str, float], slowest: str = "") -> None:
        super().__init__(numbers)
        self.slowest = slowest
        """The result of `format_slowest` if Python takes most of the time; otherwise empty."""
        self.activity = next(filter(phases.is_audit, list_running_phases()), "")
        """The audit or second search that is running; empty during the search itself."""
        self._diagnosis = current_diagnosis.get()

    @property
    def remedy(self) -> str:
        """The line that has made a long search slow, with the remedy; otherwise empty."""
        return self._diagnosis.describe_progress(self["seconds"], self.activity) if self._diagnosis else ""


def update_counters(counters: Mapping[str, float], numbers: Mapping[str, float]) -> Counters:
    """Return a copy with these numbers added or replaced, and with the same texts."""
    updated = copy(counters) if isinstance(counters, Counters) else Counters(counters)
    updated.update(numbers)
    return updated


def is_mostly_python(python_seconds: float, seconds: float) -> bool:
    return python_seconds > max(_MIN_PYTHON_SECONDS, seconds / 2)


def format_slowest(costs: Sequence[MethodCost], python_seconds: float) -> str:
    """Name the methods with a large share of the time in Python; `costs` are sorted, largest first.

    The first also gets its line to change: `assign 71% at queue.py:40, is_fair 22%`.
    """
    phrases: list[str] = []
    for cost in costs[:_MAX_NAMED]:
        share = min(cost.seconds / python_seconds, 1.0)
        if not phrases:
            cause = _find_cause(cost)
            location = (
                f" at {_format_location(cause)}" if cost.file and not is_service_file(cause.file) else ""
            )
            phrases.append(f"{cost.name} {share:.0%}{location}")
        elif share >= _MIN_SHARE:
            phrases.append(f"{cost.name} {share:.0%}")
    return ", ".join(phrases)


def format_summary_rows(costs: Sequence[MethodCost], python_seconds: float) -> Iterator[tuple[str, str]]:
    if costs:
        yield "slowest", format_slowest(costs, python_seconds)
        cause = _find_cause(costs[0])
        if not is_dscheck(cause.file) and not is_service_file(cause.file) and (source := _read_source(cause)):
            yield "change", source


def tabulate_costs(costs: Sequence[MethodCost]) -> Table:
    total = sum(cost.seconds for cost in costs) or 1.0
    header = ["method", "time", "share", "tracked runs", "direct runs", "compiled", "line that reads most"]
    rows = []
    for cost in costs:
        cells = [
            cost.name,
            _format_seconds(cost.cpu_seconds),
            f"{cost.seconds / total:.0%}",
            f"{cost.tracked_runs:,}",
            f"{cost.direct_runs:,}",
            f"{cost.compiled_runs:,}",
            f"{_format_location(cost)}  {_read_source(cost)}" if cost.file else "",
        ]
        rows.append(Row(cells))
    return Table(header, rows, right_aligned=range(1, 6))


def tabulate_fallbacks(costs: Sequence[MethodCost]) -> Iterator[Table]:
    """Yield a table of the reasons why direct runs were not compiled, if there are any."""
    found = [(cost.name, fallback) for cost in costs for fallback in cost.fallbacks[:_MAX_NAMED]]
    rows = [
        Row([name, f"{one.runs:,}", _format_location(one), escape_unprintable(one.reason)])
        for name, one in found
    ]
    if rows:
        yield Table(["method", "runs in Python", "line", "reason"], rows, right_aligned=range(1, 2))


def tabulate_phases(seconds: Mapping[str, float], parallel: Mapping[str, float]) -> Iterator[Table]:
    """Yield a table of the phases, largest first, and their sum. All rows have one unit, to be added up.

    Both shares are of the total CPU time, so the last cell is the serial share of Amdahl's law.
    """
    if not seconds:
        return
    total, serial = sum(seconds.values()), phases.list_serial_seconds(seconds, parallel)

    def format_time(spent: float) -> list[str]:
        return [_format_seconds(spent), f"{spent / (total or 1.0):.0%}"]

    names = sorted(seconds, key=lambda name: (name == phases.OTHER, -seconds[name]))
    rows = [Row([name, *format_time(seconds[name]), *format_time(serial[name])]) for name in names]
    rows.append(Row(["total", *format_time(total), *format_time(sum(serial.values()))]))
    yield Table(["phase", "CPU time", "share", "serial", "share"], rows, right_aligned=range(1, 5))


def _format_seconds(seconds: float) -> str:
    return f"{seconds:,.3f} s"


def _find_cause(cost: MethodCost) -> MethodCost | Fallback:
    """Return what has the line that causes most of a method's runs in Python."""
    fallbacks = (one for one in cost.fallbacks if not is_service_file(one.file))
    return next((one for one in fallbacks if one.runs > cost.tracked_runs), cost)


def _format_location(cost: MethodCost | Fallback) -> str:
    return escape_unprintable(f"{PurePath(cost.file).name}:{cost.line}")


def _read_source(cost: MethodCost | Fallback) -> str:
    text = escape_unprintable(linecache.getline(cost.file, cost.line).strip())
    return text if len(text) <= _MAX_SOURCE_LENGTH else f"{text[: _MAX_SOURCE_LENGTH - 3]}..."
