"""The counts of calls, faults, messages and latencies in a report.

Latencies are kept as histograms, so that their quantiles can be computed over all runs.
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Any, Final

import numpy as np

from dscheck.common.account import Exercise
from dscheck.common.formatting import plural
from dscheck.common.report.tree import Fact
from dscheck.harness.plan import MILLISECOND, CallStep
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.recording.assertions.results import AssertionCounts
from dscheck.simulation.execution.services import SERVICE_NAMES
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.search.trial import Trial

_QUANTILES: Final = {"median": 0.5, "p95": 0.95, "p99": 0.99, "max": 1.0}


@dataclass
class Statistics:
    operations: int = 0
    """All calls, including the final reads."""
    planned_calls: int = 0
    skipped_calls: int = 0
    """The planned calls that found no idle client."""
    outcomes: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    """For each function, how many calls were `ok`, `failed` and `unknown`."""
    mismatches: int = 0
    """The `ok` calls of `cas` that found another value."""
    injected: Counter[str] = field(default_factory=Counter)
    """The faults by the names that the user chose.

    A fault `kill:leader` counts as that and as `kill`, if the user chose these, and as `kill` if the user
    chose neither.
    """
    struck: Counter[str] = field(default_factory=Counter)
    """The `injected` faults that struck."""
    errors: dict[str, str] = field(default_factory=dict)
    """The last error of each own step of the user's system."""
    call_errors: dict[str, str] = field(default_factory=dict)
    """The last error of each kind of call."""
    assertions: AssertionCounts = field(default_factory=AssertionCounts)
    messages: Counter[str] = field(default_factory=lambda: Counter(all=0, servers=0))
    """Under `all`, every message. Under `servers`, those among nodes and built-in services, as in Maelstrom.

    The extra copy that a fault makes of a message is not counted.
    """
    reply_latencies: Counter[float] = field(default_factory=Counter)
    """How many successful calls took each time, in milliseconds with three significant digits."""
    stable_latencies: Counter[float] = field(default_factory=Counter)
    """Likewise, how long each element of `broadcast` or `g-set` took until all reads showed it."""

    @classmethod
    def measure(cls, trial: Trial, workload: WorkloadFactory) -> Statistics:
        run, counts = trial.run, cls()
        counts.outcomes.update({name: Counter(parts) for name, parts in run.outcomes.items()})
        counts.planned_calls = sum(isinstance(step, CallStep) for step in run.plan.steps)
        counts.skipped_calls = run.skipped_calls
        counts.call_errors, counts.assertions = dict(run.errors), run.assertions
        for fault in run.faults:
            for name in {fault.name, fault.kind}.intersection(run.settings.faults) or {fault.kind}:
                counts.injected[name] += 1
                counts.struck[name] += fault.has_struck
                if fault.error:
                    counts.errors[name] = fault.error
        servers = {*run.settings.node_names, *SERVICE_NAMES}
        sent = [message for message in run.messages if message.fate != "duplicated"]
        internal = sum(message.sender in servers and message.receiver in servers for message in sent)
        counts.messages.update(all=len(sent), servers=internal)
        history = None if trial.check.verification is None else trial.check.verification.history
        if history is not None and history.invoke_time is not None and history.return_time is not None:
            counts.operations = len(history)
            latencies = (history.return_time - history.invoke_time)[history.outcome == OK]
            counts.reply_latencies = _count_milliseconds(latencies.tolist())
            if workload.source == "lin-kv":
                results = map(history.values.value, history.result[history.calls("cas")].tolist())
                counts.mismatches = sum(result is False for result in results)
            elif workload.source in ("broadcast", "g-set") and not trial.has_failed:
                starts, ends = history.invoke_time.tolist(), history.return_time.tolist()
                counts.stable_latencies = _count_milliseconds(
                    _measure_stable_latencies(history, starts, ends)
                )
        return counts

    def update(self, other: Statistics) -> None:
        self.operations += other.operations
        self.planned_calls += other.planned_calls
        self.skipped_calls += other.skipped_calls
        self.mismatches += other.mismatches
        for name, parts in other.outcomes.items():
            self.outcomes[name].update(parts)
        self.injected.update(other.injected)
        self.struck.update(other.struck)
        self.errors.update(other.errors)
        self.call_errors.update(other.call_errors)
        self.assertions += other.assertions
        self.messages.update(other.messages)
        self.reply_latencies.update(other.reply_latencies)
        self.stable_latencies.update(other.stable_latencies)

    def list_exercises(self) -> Iterator[Exercise]:
        for name, parts in sorted(self.outcomes.items()):
            mismatches = self.mismatches if name == "cas" else 0  # they are shown apart from `ok`
            # This moves the mismatches out of `ok`. Adding counters also drops the counts of zero.
            shown = parts + Counter(ok=-mismatches, mismatched=mismatches)
            yield Exercise(f"{name} call", parts.total(), dict(shown))
        for name, count in sorted(self.injected.items()):
            yield Exercise(f"{name} fault", count, {"struck": self.struck[name]})
        yield from self.assertions.list_exercises()

    def summarise(self) -> Iterator[str]:
        """Yield the totals of `list_exercises`, such as "148 calls". Only the faults that struck count."""
        outcomes = sum(self.outcomes.values(), Counter[str]())
        calls = plural(outcomes.total(), "call")
        yield calls if outcomes["ok"] == outcomes.total() else f"{calls} ({outcomes['ok']:,} ok)"
        if self.injected:
            yield plural(self.struck.total(), "fault")
        yield from map(str, self.assertions.list_exercises())

    @property
    def has_missed_rate(self) -> bool:
        """Whether so many calls were skipped that the runs tested noticeably less than planned."""
        return self.skipped_calls > self.planned_calls / 10

    def describe_rate(self, clients: str) -> Fact:
        """Return the report's row on skipped calls. `clients` says how many clients there were."""
        text = (
            f"not reached: {self.skipped_calls:,} of {self.planned_calls:,} planned calls were skipped, "
            f"because their node's clients were busy ({clients})"
        )
        return Fact("rate", text, "note")

    def list_facts(self) -> Iterator[Fact]:
        if self.operations:
            counts = {"in all": self.messages["all"], "between servers": self.messages["servers"]}
            parts = (f"{n:,} {name}, {n / self.operations:.2f} per operation" for name, n in counts.items())
            yield Fact("messages", "; ".join(parts), "note")
        for kind, latencies in (("reply", self.reply_latencies), ("stable", self.stable_latencies)):
            if quantiles := _find_quantiles(latencies):
                parts = (f"{name} {ms:,g} ms" for name, ms in quantiles.items())
                yield Fact(f"{kind} latency", ", ".join(parts), "note")

    def to_json(self) -> dict[str, Any]:
        messages = {
            name: {"count": count, "per_operation": count / self.operations if self.operations else None}
            for name, count in self.messages.items()
        }
        return {
            "operations": self.operations,
            "skipped_calls": self.skipped_calls,
            "last_errors": dict(sorted(self.call_errors.items())),
            "messages": messages,
            "reply_latency_ms": _find_quantiles(self.reply_latencies),
            "stable_latency_ms": _find_quantiles(self.stable_latencies),
        }


def _count_milliseconds(durations: Iterable[int]) -> Counter[float]:
    return Counter(float(f"{duration / MILLISECOND:.3g}") for duration in durations)


def _find_quantiles(counts: Counter[float]) -> dict[str, float]:
    """Return the quantiles of a histogram.

    >>> _find_quantiles(Counter({1.0: 90, 20.0: 10}))
    {'median': 1.0, 'p95': 20.0, 'p99': 20.0, 'max': 20.0}
    """
    values = sorted(counts)
    ranks = list(accumulate(counts[value] for value in values))
    if not ranks:
        return {}
    return {name: values[bisect_left(ranks, share * ranks[-1])] for name, share in _QUANTILES.items()}


def _measure_stable_latencies(history: History, starts: list[int], ends: list[int]) -> Iterator[int]:
    """Yield, for each element of a set's last read, the time that it took to become visible in all reads.

    An element is known once its add, or a read with it, has returned. Its latency runs from then to the start
    of the last read that lacks it, as in Jepsen. If the add of 7 returned at 10 ms, and the last read without
    7 began at 40 ms, that is 30 ms. If no later read lacks it, the latency is 0.

    `starts` and `ends` have the times of each operation.
    """
    known: dict[int, int] = {}
    reads: list[int] = []

    def get_elements(read: int) -> set[int]:
        return set(history.values.item_codes(int(history.result[read])))

    for row in sorted(np.flatnonzero(history.outcome == OK).tolist(), key=ends.__getitem__):
        if history.argument[row] == NIL:  # a read; an add has its element as the argument
            reads.append(row)
            known.update(dict.fromkeys(get_elements(row).difference(known), ends[row]))
        else:
            known.setdefault(int(history.argument[row]), ends[row])
    # Go back from the last read. `stable` has the elements that all reads so far have shown.
    reads.sort(key=starts.__getitem__, reverse=True)
    stable = get_elements(reads[0]) if reads else set()
    for read in reads:
        absent = stable - get_elements(read)
        yield from (max(0, starts[read] - known[element]) for element in absent)
        stable -= absent
    yield from (0 for _ in stable)
