"""Collect what a rule finds: its counts, and one witness for each kind of anomaly."""

from collections.abc import Iterable
from dataclasses import replace

from dscheck.consistency.level_result import Anomaly, Edge, Finding, Witness
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import History


class Tally:
    def __init__(self, history: History, *counts: str) -> None:
        """`counts` are the names of the counts, in the order of the report."""
        self._history = history
        self.counts = dict.fromkeys(counts, 0)
        self._anomalies: dict[str, Anomaly] = {}

    def report(
        self, name: str, sentence: str, rows: Iterable[int], *, count: int = 1, edges: Iterable[Edge] = ()
    ) -> None:
        """Add occurrences of an anomaly, also to the count of that name. The first has the witness."""
        if name in self.counts:
            self.counts[name] += count
        if known := self._anomalies.get(name):
            self._anomalies[name] = replace(known, count=known.count + count)
            return
        operations = tuple(sorted(set(map(int, rows))))
        self._anomalies[name] = Anomaly(
            name=name,
            everyday=name,
            witness=Witness(operations=operations, sentence=sentence, edges=tuple(edges)),
            key=self._history.values.value(int(self._history.key[operations[0]])),
            count=count,
        )

    def finish(self, untested: str = "", remedy: Remedy = Remedy.NONE) -> Finding:
        """Without an anomaly, the finding is undecided if there is a reason why it is `untested`."""
        reason = Reason(untested, remedy) if untested and not self._anomalies else None
        return Finding(tuple(self._anomalies.values()), inconclusive=reason, measures=self.counts)
