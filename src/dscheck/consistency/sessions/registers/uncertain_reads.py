"""Prepare the certain and the likely world of a history.

A read is ambiguous if several writes wrote its value, or if a compare-and-set only reported a mismatch:

    time  process  operation
    1-2   ann      write(1)
    3-4   bob      write(1)
    5-6   cat      read() -> 1

* The certain world omits such reads. Fewer reads mean fewer constraints, so a violation there is a violation
  whatever they saw. The exception is the level `eventual`, as explained at `may_miss_pending_write`.
* The likely world gives each the matching write that was invoked last before the read completed: here bob's.
  A level that holds there holds, because one valid explanation is enough.

If the two worlds disagree, the level is undecided.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property, partial

import numpy as np

from dscheck import _engine
from dscheck.common.account import Omission
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.definitions.register_functions import CAS
from dscheck.consistency.sessions.accesses import (
    PENDING,
    IntArray,
    SessionAccesses,
    Sources,
    extract_accesses,
)
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.consistency.sessions.intervals import AccessTimes
from dscheck.consistency.sessions.registers import contradictions
from dscheck.consistency.sessions.untested import AccessPattern
from dscheck.histories.accounting import count_omission
from dscheck.histories.history import FAIL, READ, History


@dataclass(frozen=True)
class PossibleWorlds:
    accesses: SessionAccesses
    times: AccessTimes | None = None
    """Refined times, if the order of events is known more exactly than the timestamps show."""

    @classmethod
    def from_history(cls, history: History) -> PossibleWorlds:
        return cls(extract_accesses(history))

    def with_times_of(self, history: History) -> PossibleWorlds:
        """Return the worlds with the event order of this version of the history."""
        times = AccessTimes.from_history(history, self.accesses.columns["row"].astype(np.int64))
        current = self.accesses.columns
        if all(np.array_equal(column, current[name]) for name, column in times.columns.items()):
            return self
        return replace(self, times=times)

    @cached_property
    def certain(self) -> _engine.Accesses:
        return self._build_world(guess=False)

    @cached_property
    def likely(self) -> _engine.Accesses:
        """The likely world, which is the certain world if no read is ambiguous."""
        return self._build_world(guess=True) if self.has_ambiguous_reads else self.certain

    @cached_property
    def seen_by(self) -> dict[int, int]:
        """For each indeterminate row that certainly took effect, a read that shows this.

        A read of the row's write is evidence only if the read itself took place. Suppose that `write(1)` and
        `cas(1, 2)` both timed out, and a completed read returned 2. The first round of the loop finds that
        this read shows the `cas`. The second round finds that the read within the `cas` shows the write.
        """
        columns = self.accesses.columns
        row, flags = columns["row"], columns["flags"].astype(np.int64)
        access, source = Sources.of(self.certain)
        reads = np.flatnonzero(source >= 0)
        reads = reads[flags[source[reads]] & PENDING != 0]
        seen_by: dict[int, int] = {}
        indeterminate = set(row[flags & PENDING != 0].tolist())
        candidates = [
            (int(access[index]), int(row[access[index]]), int(row[source[index]])) for index in reads.tolist()
        ]
        while candidates:
            new = {
                writer: read
                for read, reader, writer in candidates
                if writer not in seen_by and (reader not in indeterminate or reader in seen_by)
            }
            if not new:
                break
            seen_by.update(new)
            candidates = [
                (read, reader, writer) for read, reader, writer in candidates if writer not in seen_by
            ]
        return seen_by

    @property
    def has_ambiguous_reads(self) -> bool:
        return len(self.ambiguous) > 0

    @property
    def may_miss_pending_write(self) -> bool:
        """Whether an omitted read may be the only evidence that an indeterminate write took effect.

        The certain world then lacks that write too. The write may have been the last one, and so have decided
        the value on which the replicas must converge. So the certain world cannot refute `eventual`.
        """
        pending = self.accesses.columns["flags"].astype(np.int64) & PENDING != 0
        return self.has_ambiguous_reads and bool(pending.any())

    @cached_property
    def impossible_list(self) -> str | None:
        """A description of a list read that matches no version, if there is one."""
        return contradictions.find_impossible_list(AccessExplainer(self.accesses))

    @cached_property
    def likely_world_doubt(self) -> str | None:
        """The reason why the likely world is invalid, if it is.

        The likely source of a read may be an indeterminate `cas(7, 1)`. That must then have taken effect, and
        so have read 7. If nothing wrote 7, the likely world has a thin-air read that the certain world lacks.
        """
        if not self.has_ambiguous_reads:
            return None
        likely_thin_air, _ = self.likely.unknown()  # the thin-air reads and the ambiguous reads, as bytes
        if len(np.frombuffer(likely_thin_air, np.int64)) > len(self.thin_air):
            return "a read may have seen a compare-and-set whose expected value was never written"
        return None

    @cached_property
    def ambiguous(self) -> IntArray:
        """The reads with several possible sources, including those of the comparisons that failed."""
        _, ambiguous = self.certain.unknown()
        return np.frombuffer(ambiguous, np.int64)

    @cached_property
    def thin_air(self) -> IntArray:
        thin_air, _ = self.certain.unknown()
        return np.frombuffer(thin_air, np.int64)

    @cached_property
    def counts(self) -> dict[str, int]:
        """The sizes of the certain world.

        Besides `reads`, `writes`, `keys` and `sessions`, it has `evidence`, the number of pairs of writes
        whose order is known, and `contradictory`, the number of contradictory keys.
        """
        return dict(self.certain.counts())

    def _build_world(self, *, guess: bool) -> _engine.Accesses:
        accesses, values = self.accesses, self.accesses.history.values
        offsets, items = np.array(values.offsets, np.int64), np.array(values.items, np.int64)
        columns = accesses.columns if self.times is None else {**accesses.columns, **self.times.columns}
        tick = 1 if self.times is None else self.times.ticks_per_ns
        return _engine.Accesses(columns, offsets, items, initial=accesses.initial, guess=guess, tick=tick)

    def is_aborted_read(self, access: int) -> bool:
        history = self.accesses.history
        key, value = (int(self.accesses.columns[name][access]) for name in ("key", "value"))
        failed = history.outcome == FAIL
        # With real time, an operation that began after the read had completed cannot be its source.
        if history.ordered_in_time:
            failed &= history.invoked < self.accesses.columns["end"].astype(np.int64)[access]
        # The write may be a plain one, that of a compare-and-set that was rejected, or a micro-operation.
        if bool((failed & (history.key == key) & (history.argument == value)).any()):
            return True
        if value in self.accesses.rejected_values.get(key, ()):
            return True
        micro = history.micro
        if micro is None:
            return False
        is_failed = np.repeat(failed, np.diff(micro.offsets))
        return bool((is_failed & (micro.key == key) & (micro.value == value) & (micro.kind != READ)).any())

    def iter_omissions(self) -> Iterator[Omission]:
        """Yield what the history does not show. That is its scope, so no row is a doubt."""
        counts, omit = self.counts, partial(count_omission, ignored=True)
        if counts["reads"] and counts["writes"]:
            written = np.unique(self.accesses.columns["key"][self.accesses.columns["write"] != 0])
            if unwritten := counts["keys"] - len(written):
                yield omit(unwritten, "key", "no write was recorded", name="unwritten-keys")
        if counts["sessions"] == 1:
            yield Omission(
                "anomalies between processes",
                1,
                "the history has only one process",
                ignored=True,
                name="one-process",
            )
        if count := len(self.thin_air):
            yield omit(count, "read", "returned a value that was never written", name="thin-air-reads")
        if (count := len(self.ambiguous) - self.accesses.failed_comparisons) > 0:
            yield omit(
                count, "read", "may have seen any of several writes of the same value", name="ambiguous-reads"
            )
        if count := self.accesses.failed_comparisons:
            yield omit(
                count,
                "compare-and-set",
                "failed the comparison, which does not reveal the current value",
                name="failed-comparisons",
            )
        if count := counts["contradictory"]:
            yield omit(count, "key", "with a contradictory version order", name="contradictory-order")

    def explain_untested(self, level: BoundedLevel) -> str:
        """Return what the history lacks to test this level; empty if it lacks nothing."""
        if level.name == "monotonic-writes" and not (self.counts["evidence"] or self.accesses.has_lists):
            return "the history does not show the order of writes"
        if level.name == "consistent-prefix" and self._has_multi_read_transaction:
            return self._pattern.explain_unread()
        if level.name == "consistent-prefix" and not self.accesses.has_lists:
            return "no operation read two keys"
        return self._pattern.explain_untested(level)

    @cached_property
    def _pattern(self) -> AccessPattern:
        columns, history = self.accesses.columns, self.accesses.history
        row, key = (columns[name].astype(np.int64) for name in ("row", "key"))
        shows_order = self.accesses.has_lists or bool(self.counts["evidence"]) or history.calls(CAS).any()
        return AccessPattern.select(history, row, key, columns["write"] != 0, shows_order=bool(shows_order))

    @cached_property
    def _has_multi_read_transaction(self) -> bool:
        reads = self.accesses.columns["row"][self.accesses.columns["write"] == 0].astype(np.int64)
        return bool((np.bincount(reads, minlength=1) > 1).any())
