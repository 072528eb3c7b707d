"""The account of a run's calls and faults: what was exercised, and what was not."""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import ceil
from typing import Final

from dscheck.common.account import Doubt, Exercise
from dscheck.common.option_names import format_option
from dscheck.harness.nemesis import Injection
from dscheck.harness.plan import SECOND

NO_FINAL_READ: Final = "the workload has no final read, so lost data may have gone unnoticed: define `finish`"
_JSON_STRING: Final = rb'"(?:[^"\\]|\\.)*+"'
_EVENT: Final = re.compile(
    rb'\{"type":"(invoke|ok|fail)","time":\d+,"process":(%s|[^,}]++)(?:,"final":true)?(?:,"f":(%s))?'
    % (_JSON_STRING, _JSON_STRING)
)
"""The start of a line that a `Recorder` writes; the rest may be a large value, and is not parsed."""


def suggest_waiting() -> str:
    return f"see the nodes' logs; if they need more time, raise {format_option('recovery_timeout')}"


def count_outcomes(lines: Iterable[bytes]) -> dict[str, dict[str, int]]:
    """Count the outcomes of each function in the lines of a recorded history.

    A call that never returned counts as unknown.
    """
    counts = defaultdict[bytes, Counter[bytes]](Counter)
    counts_by_process: dict[bytes, Counter[bytes]] = {}
    for event in filter(None, map(_EVENT.match, lines)):
        kind, process, function = event.groups()
        if function:
            counts_by_process[process] = counts[function]
        if process in counts_by_process:
            counts_by_process[process][kind] += 1
    return {
        json.loads(name): {
            "ok": events[b"ok"],
            "failed": events[b"fail"],
            "unknown": events[b"invoke"] - events[b"ok"] - events[b"fail"],
        }
        for name, events in sorted(counts.items())
    }


def count_calls_since_success(lines: Iterable[bytes]) -> dict[str, int]:
    """For each function that has succeeded in a recorded history, count the calls begun since it last did."""
    counts: dict[bytes, int] = {}
    functions: dict[bytes, bytes] = {}
    for event in filter(None, map(_EVENT.match, lines)):
        kind, process, function = event.groups()
        if function:
            functions[process] = function
        if kind == b"ok" and process in functions:
            counts[functions[process]] = 0
        elif kind == b"invoke" and function in counts:
            counts[function] += 1
    return {json.loads(name): count for name, count in counts.items()}


def list_exercises(
    outcomes: Mapping[str, Mapping[str, int]], faults: Mapping[str, Sequence[Injection]]
) -> Iterator[Exercise]:
    """Yield the counts of each function's calls, and of the injections of each fault."""
    for function, parts in outcomes.items():
        yield Exercise(f"{function} call", sum(parts.values()), dict(parts))
    for name, injections in faults.items():
        counts = {"struck": sum(one.has_struck for one in injections)}
        if times := [one.recovery_time for one in injections if one.recovery_time is not None]:
            counts[f"recovered within {ceil(max(times) / SECOND * 100) / 100:.2f} s"] = len(times)
        yield Exercise(f"{name} fault", len(injections), counts)


def find_unrecovered_faults(injections: Iterable[Injection]) -> Iterator[Doubt]:
    for injection in injections:
        if injection.is_unrecovered:
            yield Doubt(f"no operation succeeded after the fault {injection.step.fault}", suggest_waiting())
