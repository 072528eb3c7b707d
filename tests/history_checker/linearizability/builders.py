"""Builders of small histories that several test files share."""

from __future__ import annotations

from typing import Any

from dscheck.histories.building import Builder
from dscheck.histories.history import History

Step = tuple[str, Any, Any]


Timed = tuple[int, str, Any, Any, int, int, int]
"""Process, function, argument, result, start time, end time, outcome."""


def build_sequential(*steps: Step, **hints: Any) -> History:
    builder = Builder(hints=hints)
    for process, (function, argument, result) in enumerate(steps):
        builder.respond(builder.invoke(process, function, argument), result)
    return builder.build()


def build_timed(*rows: Timed) -> History:
    builder = Builder()
    for process, function, argument, result, start, end, outcome in rows:
        number = builder.invoke(process, function, argument, at=start)
        builder.respond(number, result, outcome=outcome, at=end)
    return builder.build()
