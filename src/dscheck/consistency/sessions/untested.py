"""Find the session guarantees and staleness bounds that no client of a history could have violated.

    ann: write(1); write(2)
    bob: read() -> nil

Whichever value bob reads, this satisfies read-your-writes, since no client reads after its own write. Each
rule here is a necessary condition for a violation, given that no read returns a value before its write.
"""

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.definitions.bounds import BoundedLevel, format_span
from dscheck.consistency.groups import Rows, number_groups, reduce_groups
from dscheck.histories.history import NEVER, OK, History
from dscheck.histories.values import Codes

_CAUSAL_LEVELS: Final = ("pram", "causal-consistency", "causal-convergence", "causal-memory")
_SAMPLE: Final = 2_000
"""The number of accesses that are examined first. They usually test a level already."""


@dataclass(frozen=True)
class AccessPattern:
    """The reads and writes of a history, without their values. Each array has an entry for each access."""

    history: History
    row: Codes
    key: Codes
    """Numbered from 0."""
    is_write: Rows
    shows_order: bool
    """Whether results can show the order of writes, as those of lists and compare-and-sets do."""

    @classmethod
    def select(
        cls, history: History, row: Codes, key: Codes, is_write: Rows, *, shows_order: bool
    ) -> AccessPattern:
        """Keep the writes, and the reads that could see one. The accesses of a row must be in their order."""
        key = number_groups(key)
        first_write = reduce_groups(np.minimum, history.invoked[row[is_write]], key[is_write], at=key)
        ends = history.returned[row] if history.ordered_in_time else NEVER
        kept = np.flatnonzero(is_write | (first_write < ends))
        kept = kept[np.argsort(history.invoked[row[kept]], kind="stable")]
        return cls(history, row[kept], key[kept], is_write[kept], shows_order)

    def explain_unread(self) -> str:
        """Return why no level is tested; empty if some may be."""
        return "no read followed a write of its key" if self.is_write.all() else ""

    def explain_untested(self, level: BoundedLevel) -> str:
        """Return what the history lacks to test a level; empty if it may lack nothing."""
        if len(self.row) > _SAMPLE and not self._sample.explain_untested(level):
            return ""
        writes, reads = self.is_write, ~self.is_write
        if reason := self.explain_unread():
            return reason
        match level.name:
            case "read-your-writes":
                acknowledged = writes & (self.history.outcome[self.row] == OK)
                if not _precedes(acknowledged, reads, self._process_and_key):
                    return "no client read a key after its own write"
            case "monotonic-reads" if not _precedes(reads, reads, self._process_and_key):
                return "no client read a key twice after it was written"
            case "monotonic-writes" if not _precedes(writes, writes, self._process_and_key):
                return "no client wrote a key twice"
            case "writes-follow-reads" if not _precedes(reads, writes, self._process):
                return "no client wrote after reading a key that was written"
            case "consistent-prefix" if not _precedes(writes, writes, self.key):
                return "no key was written twice"
            case "bounded-staleness" if not (self.shows_order and _precedes(reads, reads, self.key)):
                return self._explain_loose_bounds(level)
            case name if name in _CAUSAL_LEVELS:
                # One read of a set or list can show a client's later change without its earlier one.
                pairs = [(reads | writes, reads), (reads | writes if self.shows_order else reads, writes)]
                if not any(_precedes(earlier, later, self._process) for earlier, later in pairs):
                    return "no client made another call besides reading a key that was written"
        return ""

    def _explain_loose_bounds(self, level: BoundedLevel) -> str:
        reasons, reads = [], ~self.is_write
        if level.versions is not None:
            last_read = reduce_groups(
                np.maximum, self.history.returned[self.row[reads]], self.key[reads], at=self.key
            )
            is_visible = self.is_write & (self.history.invoked[self.row] < last_read)
            if not self.history.ordered_in_time or np.bincount(self.key[is_visible]).max() >= level.versions:
                return ""
            reasons.append(f"no read followed {plural(level.versions, 'write')} of its key")
        if level.time is not None:
            times = self.history.invoke_time
            if not level.time or times is None:
                return ""
            starts, key = times[self.row], self.key
            first_write = reduce_groups(np.minimum, starts[self.is_write], key[self.is_write], at=key)
            if (starts - first_write)[reads].max() >= level.time:
                return ""
            reasons.append(f"no read began {format_span(level.time)} after a write of its key")
        return ", and ".join(reasons)

    @cached_property
    def _sample(self) -> AccessPattern:
        row, key, is_write = self.row[:_SAMPLE], self.key[:_SAMPLE], self.is_write[:_SAMPLE]
        return AccessPattern.select(self.history, row, key, is_write, shows_order=self.shows_order)

    @cached_property
    def _process(self) -> Codes:
        return self.history.process[self.row]

    @cached_property
    def _process_and_key(self) -> Codes:
        return number_groups(self._process, self.key)


def _precedes(earlier: Rows, later: Rows, groups: Codes) -> bool:
    """Return whether some group has an access of the first kind before one of the second."""
    positions, groups = np.arange(len(groups)), number_groups(groups)
    first = reduce_groups(np.minimum, positions[earlier], groups[earlier], at=groups[later])
    return bool((first < positions[later]).any())
