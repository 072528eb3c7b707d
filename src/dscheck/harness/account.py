"""Counts a test run's calls and faults for its account.

Calls are counted from the lines of the recorded history. Here one read succeeded, and one never returned:

>>> count_outcomes([
...     b'{"type":"invoke","time":1,"process":"ann","f":"read"}',
...     b'{"type":"invoke","time":2,"process":"bob","f":"read"}',
...     b'{"type":"ok","time":3,"process":"ann"}',
... ])
{'read': {'ok': 1, 'failed': 0, 'unknown': 1}}
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import ceil
from typing import Final

from dscheck.common.account import Doubt, Exercise, name_doubt
from dscheck.common.option_names import format_option
from dscheck.harness.nemesis import Injection
from dscheck.harness.plan import SECOND
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import meanings

NO_FINAL_READ: Final = Doubt(
    "the workload has no final read, so lost data may have gone unnoticed",
    "define `finish`, or a method with @eventually",
    name="no-final-read",
)
ENOUGH_WRITES: Final = 20
_JSON_STRING: Final = rb'"(?:[^"\\]|\\.)*+"'
_EVENT: Final = re.compile(
    rb'\{"type":"(invoke|ok|fail)","time":\d+,"process":(%s|[^,}]++)(?:,"final":true)?(?:,"f":(%s))?'
    % (_JSON_STRING, _JSON_STRING)
)
"""The start of a line that a `Recorder` writes. The rest may be a large value, and is not parsed.

Its groups are the event's type, its process and its function. A response need not name the function: it
belongs to the last invocation of its process.
"""


def suggest_waiting() -> str:
    return f"see the nodes' logs; if they need more time, raise {format_option('recovery_timeout')}"


def explain_failed_step(name: str, error: str) -> Doubt:
    """Return the doubt for a `@step` method of the user's system that has failed every time."""
    reason = f"the step {name} never succeeded (last error: {error})"
    return doubt_fault(name, reason, "fix the cause, or run for longer")


def doubt_fault(fault: str, reason: str, remedy: str) -> Doubt:
    """Return the doubt for a fault that was requested, and has tested nothing."""
    return Doubt(reason, remedy, name=name_doubt("untested-fault", *fault.split(":")))


def doubt_function(function: str, reason: str, remedy: str) -> Doubt:
    """Return the doubt for a function that was called, and has never succeeded."""
    return Doubt(reason, remedy, name=name_doubt("never-succeeded", function))


def doubt_timeouts(function: str, reason: str) -> Doubt:
    """Return the doubt for requests that got no answer, although no fault explains that."""
    remedy = "look for a deadlock or an overload"
    return Doubt(f"{reason} without any fault", remedy, name=name_doubt("timeouts", function))


def count_outcomes(lines: Iterable[bytes]) -> dict[str, dict[str, int]]:
    """Count the outcomes of each function in the lines of a recorded history.

    A call that never returned counts as unknown.
    """
    counts = defaultdict[bytes, Counter[bytes]](Counter)
    # For each process, the counter in `counts` of the function that it invoked last.
    counts_by_process: dict[bytes, Counter[bytes]] = {}
    for event in filter(None, map(_EVENT.match, lines)):
        event_type, process, function = event.groups()
        if function:
            counts_by_process[process] = counts[function]
        if process in counts_by_process:
            counts_by_process[process][event_type] += 1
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
    last_functions: dict[bytes, bytes] = {}
    for event in filter(None, map(_EVENT.match, lines)):
        event_type, process, function = event.groups()
        if function:
            last_functions[process] = function
        if event_type == b"ok" and process in last_functions:
            counts[last_functions[process]] = 0
        elif event_type == b"invoke" and function in counts:
            counts[function] += 1
    return {json.loads(name): count for name, count in counts.items()}


def list_exercises(
    outcomes: Mapping[str, Mapping[str, int]], faults: Mapping[str, Sequence[Injection]]
) -> Iterator[Exercise]:
    """Yield the account's entries, such as "2 kill faults: 2 struck, 2 recovered within 0.05 s"."""
    for function, counts_by_outcome in outcomes.items():
        yield Exercise(f"{function} call", sum(counts_by_outcome.values()), dict(counts_by_outcome))
    for name, injections in faults.items():
        counts = {"struck": sum(injection.has_struck for injection in injections)}
        times = [injection.recovery_time for injection in injections if injection.recovery_time is not None]
        if times:
            longest_seconds = ceil(max(times) / SECOND * 100) / 100  # rounded up, so that "within" is true
            counts[f"recovered within {longest_seconds:.2f} s"] = len(times)
        yield Exercise(f"{name} fault", len(injections), counts)


def count_writes(outcomes: Mapping[str, Mapping[str, int]]) -> tuple[int, int]:
    """Return the numbers of acknowledged writes and of all writes. A transaction counts as a write."""
    known = meanings(outcomes)
    writes = [
        counts
        for name, counts in outcomes.items()
        if name == "txn" or (name in known and known[name].effect is Effect.WRITE)
    ]
    return sum(one["ok"] for one in writes), sum(sum(one.values()) for one in writes)


def find_few_writes(outcomes: Mapping[str, Mapping[str, int]]) -> Iterator[Doubt]:
    """Yield a doubt if few writes succeeded, and most did not. If none succeeded, there is another."""
    acknowledged, total = count_writes(outcomes)
    if 0 < acknowledged < min(ENOUGH_WRITES, total / 2):
        yield Doubt(
            f"only {acknowledged} of {total:,} writes succeeded, so a lost one may have gone unnoticed",
            "run for longer, or with fewer faults",
            name="few-writes",
        )


def find_unrecovered_faults(injections: Iterable[Injection]) -> Iterator[Doubt]:
    """Yield a doubt for each fault that ran alone and struck, and after which no call succeeded."""
    for injection in injections:
        if injection.is_unrecovered:
            reason = f"no operation succeeded after the fault {injection.step.fault}"
            yield Doubt(reason, suggest_waiting(), name="no-recovery")
