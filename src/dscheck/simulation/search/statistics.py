"""The counts of runs, which add up: calls, faults, messages and latencies."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Any, Final

from dscheck.common.account import Exercise
from dscheck.common.report.tree import Fact
from dscheck.histories.history import OK
from dscheck.simulation.plan import MILLISECOND
from dscheck.simulation.search.trial import Trial
from dscheck.simulation.services import SERVICE_NAMES

_QUANTILES: Final = {"median": 0.5, "p95": 0.95, "p99": 0.99, "max": 1.0}


@dataclass
class Statistics:
    operations: int = 0
    """All calls, including the final reads."""
    outcomes: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    """For each function, how many calls were `ok`, `failed` and `unknown`."""
    injected: Counter[str] = field(default_factory=Counter)
    """The faults by the names that the user chose. A kind includes its variants."""
    struck: Counter[str] = field(default_factory=Counter)
    messages: Counter[str] = field(default_factory=lambda: Counter(all=0, servers=0))
    """`all` that were sent, and those between `servers`, which include the services as in Maelstrom."""
    latencies: Counter[float] = field(default_factory=Counter)
    """Of the successful calls, in milliseconds with three significant digits."""

    @classmethod
    def measure(cls, trial: Trial) -> Statistics:
        run, counts = trial.run, cls()
        counts.outcomes.update({name: Counter(parts) for name, parts in run.outcomes.items()})
        for fault in run.faults:
            for name in {fault.name, fault.kind}.intersection(run.settings.faults) or {fault.kind}:
                counts.injected[name] += 1
                counts.struck[name] += fault.has_struck
        servers = {*run.settings.node_names, *SERVICE_NAMES}
        sent = [message for message in run.messages if message.fate != "duplicated"]
        internal = sum(message.sender in servers and message.receiver in servers for message in sent)
        counts.messages.update(all=len(sent), servers=internal)
        history = None if trial.check.verification is None else trial.check.verification.history
        if history is not None and history.invoke_time is not None and history.return_time is not None:
            counts.operations = len(history)
            latencies = (history.return_time - history.invoke_time)[history.outcome == OK] / MILLISECOND
            counts.latencies.update(float(f"{latency:.3g}") for latency in latencies.tolist())
        return counts

    def update(self, other: Statistics) -> None:
        self.operations += other.operations
        for name, parts in other.outcomes.items():
            self.outcomes[name].update(parts)
        self.injected.update(other.injected)
        self.struck.update(other.struck)
        self.messages.update(other.messages)
        self.latencies.update(other.latencies)

    def list_exercises(self) -> Iterator[Exercise]:
        for name, parts in sorted(self.outcomes.items()):
            yield Exercise(f"{name} call", parts.total(), dict(+parts))
        for name, count in sorted(self.injected.items()):
            yield Exercise(f"{name} fault", count, {"struck": self.struck[name]})

    def list_facts(self) -> Iterator[Fact]:
        if self.operations:
            counts = {"in all": self.messages["all"], "between servers": self.messages["servers"]}
            parts = (f"{n:,} {name}, {n / self.operations:.2f} per operation" for name, n in counts.items())
            yield Fact("messages", "; ".join(parts), "note")
        if quantiles := self._find_quantiles():
            yield Fact("latency", ", ".join(f"{name} {ms:,g} ms" for name, ms in quantiles.items()), "note")

    def to_json(self) -> dict[str, Any]:
        messages = {
            name: {"count": count, "per_operation": count / self.operations if self.operations else None}
            for name, count in self.messages.items()
        }
        return {"operations": self.operations, "messages": messages, "latency_ms": self._find_quantiles()}

    def _find_quantiles(self) -> dict[str, float]:
        values = sorted(self.latencies)
        ranks = list(accumulate(self.latencies[value] for value in values))
        if not ranks:
            return {}
        return {name: values[bisect_left(ranks, share * ranks[-1])] for name, share in _QUANTILES.items()}
