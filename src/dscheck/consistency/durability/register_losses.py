"""Find the acknowledged write of a register that a final read lacks.

    write(1), write(2), a crash, final read -> 1       the write of 2 is missing

This assumes that a later write replaces an earlier one. A consistency level without real time does not
promise that: it may order write(2) before write(1). At such a level, an older value proves a loss only on a
single node that was never seen to return to an older value outside a fault. Otherwise the loss is *unproven*,
or the level permits it. A final read of the initial value needs no such assumption, since no order puts that
value after a write. Nor does one of a value that a `cas` has replaced, or that the level orders first.

Each element of a collection is a register of its own, to which an add writes True and a removal False.
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import accumulate
from typing import Final, NamedTuple

from dscheck.consistency.durability.cells import UNSEEN, Access, Cell, identify
from dscheck.consistency.durability.last_values import list_last_values
from dscheck.consistency.durability.promise import Promise
from dscheck.consistency.durability.timeline import Cause, Loss, Timeline, format_key
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import NEVER


class _Source(NamedTuple):
    end: int
    """The event position by which the write had taken effect."""
    row: int
    """-1 for the initial value."""

    @property
    def is_initial(self) -> bool:
        return self.row < 0


_INITIAL: Final = _Source(-1, -1)


class _Sourced(NamedTuple):
    """A read or a write, with bounds on the write whose value it has."""

    row: int
    earliest_start: int
    """The position at which the first of the possible writes began; -1 for the initial value."""
    latest: _Source


class RegisterLosses:
    def __init__(self, timeline: Timeline, promise: Promise, cells: Sequence[Cell]) -> None:
        self._timeline, self._promise, self._cells = timeline, promise, cells
        self._has_transactions = timeline.history.micro is not None

    def check(
        self, cell: Cell, required: Sequence[Access], reads: Sequence[Access], *, includes_unproven: bool
    ) -> Loss | None:
        """Return the loss, if one of the final `reads` is older than the newest of the `required` writes."""
        if len(cell.writes) == 1 and all(_is_same(read.value, required[0].value) for read in reads):
            return None  # the usual case, and much faster
        end = max(self._timeline.returned[read.row] for read in reads)
        cell = replace(cell, writes=[one for one in cell.writes if self._timeline.invoked[one.row] < end])
        writers = _group_writers(cell)
        sources = self._find_sources(cell, writers)
        last_start = self._timeline.invoked[required[-1].row]
        may_reuse = self._promise.permits_reused_versions
        last_values = list_last_values(cell, self._timeline.returned, last_start, reuses_versions=may_reuse)
        for value in sources.keys() - last_values:
            sources[value] = min(sources[value], sources[value]._replace(end=last_start))
        # For each read that is too old, the write that replaced its value, and the call that confirms that.
        stale: dict[int, tuple[Access, Access, int]] = {}
        permitted, may_be_reordered = None, False
        known = [read for read in reads if identify(read.value) in sources]
        for write, confirming in self._iter_newest(cell, required):
            for read in known:
                source = sources[identify(read.value)]
                if source.end > self._timeline.invoked[confirming] or _is_same(read.value, write.value):
                    continue
                if confirming != write.row and not self._has_fresh_reads:
                    break
                rows = writers.get(identify(read.value), ())  # none for the initial value
                if all(self._is_ordered(row, write.row) for row in rows):
                    stale.setdefault(read.row, (read, write, confirming))
                elif self._keeps_later_write(write, includes_unproven):
                    stale.setdefault(read.row, (read, write, confirming))
                    may_be_reordered = self._promise.permits_reordering and not self._has_one_node
                else:
                    permitted = permitted or (read, write, confirming)
        for read in known:
            if cas := _find_replacing_cas(cell, required, writers, read.value):
                stale.setdefault(read.row, (read, cas, cas.row))
        if stale:
            read, write, confirming = next(iter(stale.values()))
            is_everywhere = all(one.row in stale for one in reads)
            others = (sources[identify(read.value)].row, confirming)
            loss = self._describe(cell, read, write, others, is_everywhere)
            return loss._replace(may_be_reordered=may_be_reordered)
        if not self._promise.permits_reordering and (pair := _find_double_cas(cell, required, writers)):
            return self._describe_double_cas(cell, *pair)
        for read in reads:
            if read.value is not UNSEEN and identify(read.value) not in sources:
                return self._describe_unwritten(cell, read)
        if any(write.if_version is not None for write in cell.writes):
            usual = list_last_values(cell, self._timeline.returned, last_start, reuses_versions=False)
            needing_reuse = last_values - usual
            for read in known:
                if identify(read.value) in needing_reuse and self._keeps_later_write(required[-1], True):
                    return self._describe_reused_version(cell, read, required[-1])
        if permitted is None:
            if len(writers.get(UNSEEN, ())) > 1 and any(read.value is UNSEEN for read in reads):
                sentence = f"it has no values for {format_key(cell.key, 'a key')}"
                return Loss(cell.key, (), sentence, is_everywhere=False, cause=Cause.UNDECIDED)
            return None
        loss = self._describe(cell, permitted[0], permitted[1], (), is_everywhere=False)
        permission = self._promise.qualify("the earlier write may have won")
        return loss._replace(sentence=f"{loss.sentence}; {permission}", cause=Cause.PERMITTED)

    def _describe_double_cas(self, cell: Cell, first: Access, second: Access) -> Loss:
        earlier, later = (format_transaction(self._timeline.history, one.row) for one in (first, second))
        sentence = (
            f"{earlier} and {later} both replaced {format_value(first.shows[0])} in "
            f"{format_key(cell.key, 'the register')}, which was stored only once, so one of them was lost"
        )
        return Loss(cell.key, (first.row, second.row), sentence, is_everywhere=True)

    def _describe_reused_version(self, cell: Cell, read: Access, write: Access) -> Loss:
        loss = self._describe(cell, read, write, (), is_everywhere=False)
        exception = (
            "unless an old version came back, and an indeterminate write with if_version then succeeded"
        )
        return loss._replace(sentence=f"{loss.sentence}, {exception}", cause=Cause.UNKNOWN)

    def _describe_unwritten(self, cell: Cell, read: Access) -> Loss:
        if cell.element:
            found = f"has {format_value(cell.element[0])} in {format_key(cell.key, 'the collection')}"
        else:
            found = f"returned {format_value(read.value)} for {format_key(cell.key, 'the register')}"
        reader = format_transaction(self._timeline.history, read.row)
        sentence = (
            f"the final read of {reader} {found}, but no acknowledged or indeterminate call had written that"
        )
        return Loss(cell.key, (read.row,), sentence, is_everywhere=False, cause=Cause.UNKNOWN)

    def _describe(
        self, cell: Cell, read: Access, write: Access, others: Sequence[int], is_everywhere: bool
    ) -> Loss:
        """`others` has further rows for the witness, or -1."""
        writer = format_transaction(self._timeline.history, write.row)
        reader = (
            "every final read"
            if is_everywhere
            else f"the final read of {format_transaction(self._timeline.history, read.row)}"
        )
        if cell.element:
            element, target = format_value(cell.element[0]), format_key(cell.key, "the collection")
            change = f"added {element} to" if write.value else f"removed {element} from"
            finding = "lacks it" if write.value else "has it"
        else:
            target = format_key(cell.key, "the register")
            value = "a value" if write.value is UNSEEN else format_value(write.value)
            change = "deleted" if write.value is None else f"wrote {value} to"
            finding = "returned an older value"
        sentence = f"{writer} {change} {target}, which was acknowledged, but {reader} {finding}"
        return Loss(cell.key, tuple(sorted({*others, write.row, read.row} - {-1})), sentence, is_everywhere)

    def find_newest_visible(self) -> int | None:
        """Return the row of the last acknowledged write of a register that a final read returned.

        If several writes have the value that was read, only the first counts, since the others need not be
        visible. For the same reason, a read of the initial value shows no write.
        """
        rows = []
        for cell in self._cells:
            if not cell.is_sum:
                seen = {identify(read.value) for read in self._timeline.list_final_reads(cell)}
                seen.discard(identify(cell.initial))
                writes = (write for write in cell.writes if identify(write.value) in seen)
                rows += [write.row for write in writes if self._timeline.returned[write.row] != NEVER][:1]
        return max(rows, default=None)

    def _iter_newest(self, cell: Cell, required: Sequence[Access]) -> Iterator[tuple[Access, int]]:
        """Yield writes that may be the newest, each with a confirming call, which shows it in effect.

        That call is the write itself. Or it is a later read of its value with no fault between the two, which
        shows that the write won over concurrent ones.

        For example, write(1) and write(2) overlap, so either may win. After both, a read returns 2. Then
        comes a crash, and the final read returns 1. The writes alone allow that, but the first read shows
        that 2 had replaced 1. This argument needs a value that was written only once, so that the read
        identifies its write. It also fails if that read may be stale, so the caller tests `_has_fresh_reads`.
        """
        yield required[-1], required[-1].row
        counts = Counter(identify(write.value) for write in (*cell.writes, Access(-1, cell.initial)))
        unique = {identify(write.value): write for write in required if counts[identify(write.value)] == 1}
        for read in reversed(cell.reads):
            write = None if self._timeline.is_final[read.row] else unique.get(identify(read.value))
            if write and not self._timeline.has_fault_between(
                self._timeline.invoked[write.row], self._timeline.returned[read.row]
            ):
                yield write, read.row
                return

    def _find_sources(self, cell: Cell, writers: Mapping[Hashable, list[int]]) -> dict[Hashable, _Source]:
        """Return, for each value, the last to end of the writes that may have stored it.

        If even that write had taken effect before some call began, then all writes of the value had.
        """
        initial, sources = identify(cell.initial), {}
        invoked, returned = self._timeline.invoked, self._timeline.returned
        last_values = {write.row: write.value for write in cell.writes} if self._has_transactions else {}
        for value, rows in writers.items():
            # A transaction that writes a key again has replaced its first value from the start.
            sources[value] = max(
                _Source(
                    invoked[row] if last_values and identify(last_values[row]) != value else returned[row],
                    row,
                )
                for row in rows
            )
        for read in cell.reads:  # a write has taken effect once its value is read
            value = identify(read.value)
            if value != initial and len(writers.get(value, ())) == 1:
                sources[value] = min(
                    sources[value], sources[value]._replace(end=self._timeline.returned[read.row])
                )
        sources.setdefault(initial, _INITIAL)
        return sources

    def _is_ordered(self, earlier: int, later: int) -> bool:
        """Whether the writes in these rows have that order even without real time."""
        if earlier == later:  # both are in one transaction
            return True
        timeline, process = self._timeline, self._timeline.history.process
        is_next = process[earlier] == process[later] and timeline.returned[earlier] < timeline.invoked[later]
        return self._promise.keeps_process_order and bool(is_next)

    def _keeps_later_write(self, write: Access, includes_unproven: bool) -> bool:
        """Whether `write` must have replaced those that took effect before it."""
        if not self._promise.permits_reordering:
            return True
        if includes_unproven:
            return self._followed_real_time_at_first
        # To count as proven, the loss also needs a fault that could have destroyed `write`.
        return self._precedes_fault(write.row) and self._follows_real_time

    def _precedes_fault(self, row: int) -> bool:
        return any(event.end > self._timeline.invoked[row] for event in self._timeline.history.events)

    @cached_property
    def _is_replicated(self) -> bool:
        """Whether some key has final reads by several processes, as `record` takes one at each replica."""
        process = self._timeline.history.process
        readers = (
            {process[read.row] for read in self._timeline.list_final_reads(cell)} for cell in self._cells
        )
        return any(len(processes) > 1 for processes in readers)

    @property
    def _has_one_node(self) -> bool:
        """One final reader does not show that, since it may read just one of several replicas."""
        return self._timeline.history.metadata.has_one_node and not self._is_replicated

    @cached_property
    def _follows_real_time(self) -> bool:
        """Whether a write replaces those that completed before it began.

        No level without real time promises that. So it is assumed only of a single node, and not of one
        that has returned to an older value while no fault was active.

        A stale read of the initial value does not count, since it shows no order of two writes.
        """
        return self._has_one_node and all(source.is_initial for _, source in self._stale_reads)

    @cached_property
    def _followed_real_time_at_first(self) -> bool:
        """Whether the store may follow real time, as far as the reads before the first fault show.

        That is not expected of known replicas that need no common order.
        """
        if not self._timeline.history.events or (self._is_replicated and not self._promise.orders_writes):
            return False
        first_fault = min(event.begin for event in self._timeline.history.events)
        return all(
            source.is_initial or self._timeline.returned[row] > first_fault
            for row, source in self._stale_reads
        )

    @property
    def _has_fresh_reads(self) -> bool:
        """Whether reads can be trusted to return the newest value: one copy, which was never seen stale."""
        return not (self._is_replicated or self._stale_reads)

    @cached_property
    def _stale_reads(self) -> list[tuple[int, _Source]]:
        """The stale reads outside faults, each as its row and the write that it returned."""
        return [stale for cell in self._cells for stale in self._iter_stale_reads(cell)]

    def _iter_stale_reads(self, cell: Cell) -> Iterator[tuple[int, _Source]]:
        """Yield each stale read of a register that no fault explains, with the write that it returned.

        A read is stale if a newer write was known before it began: that write had completed, or had been
        read. Among replicas, it must have been known to the same process.

        With positions in brackets, take write(1) [0, 1], write(2) [2, 3] and read -> 1 [4, 5]. Of the writes
        known before position 4, the newest began at 2, so `known` is 2. The source of the read ended at 1,
        which is earlier. So the read is stale, unless a fault was active between the positions 2 and 5.
        """
        if cell.is_sum or cell.element:
            return
        timeline, groups = self._timeline, defaultdict(list)
        for access in self._iter_sourced(cell):
            groups[int(timeline.history.process[access.row]) if self._is_replicated else 0].append(access)
        for group in groups.values():
            group.sort(key=lambda access: timeline.returned[access.row])
            ends = [timeline.returned[access.row] for access in group]
            # At index i, the start of the newest write that the first i accesses show.
            newest = list(accumulate((access.earliest_start for access in group), max, initial=-1))
            for row, _, source in group:
                known = newest[bisect_left(ends, timeline.invoked[row])]
                if source.end < known and not timeline.has_fault_between(known, timeline.returned[row]):
                    yield row, source

    def _iter_sourced(self, cell: Cell) -> Iterator[_Sourced]:
        """Yield the acknowledged writes and the reads. A read sees no write that began after it ended."""
        invoked, returned = self._timeline.invoked, self._timeline.returned
        writers = _group_writers(cell)
        sources = self._find_sources(cell, writers)
        for write in cell.writes:
            if returned[write.row] != NEVER:
                yield _Sourced(write.row, invoked[write.row], _Source(returned[write.row], write.row))
        # At index i, the last to end of the first i writes of a value.
        latest = {
            value: list(accumulate((_Source(returned[row], row) for row in rows), max, initial=_INITIAL))
            for value, rows in writers.items()
        }
        for read in cell.reads:
            rows = writers.get(value := identify(read.value), [])
            count = bisect_left(rows, returned[read.row], key=invoked.__getitem__)
            is_initial = value == identify(cell.initial)
            if count or is_initial:
                source = min(latest[value][count], sources[value]) if count else _INITIAL
                yield _Sourced(read.row, -1 if is_initial else invoked[rows[0]], source)


def _find_replacing_cas(
    cell: Cell, required: Sequence[Access], writers: Mapping[Hashable, list[int]], value: object
) -> Access | None:
    """Return a `cas` that replaced `value`, if only one write had stored that."""
    if len(writers.get(identify(value), ())) != 1 or _is_same(value, cell.initial):
        return None
    replacing = (write for write in required if write.shows and _is_same(write.shows[0], value))
    return next((write for write in replacing if not _is_same(write.value, value)), None)


def _find_double_cas(
    cell: Cell, required: Sequence[Access], writers: Mapping[Hashable, list[int]]
) -> tuple[Access, Access] | None:
    """Return two acknowledged calls of `cas` that replaced a value which was stored only once."""
    replacing: dict[Hashable, Access] = {}
    for write in required:
        if write.shows and not _is_same(write.shows[0], write.value):
            value = identify(write.shows[0])
            is_single = len(writers.get(value, ())) + (value == identify(cell.initial)) == 1
            if is_single and value in replacing:
                return replacing[value], write
            replacing[value] = write
    return None


def _group_writers(cell: Cell) -> dict[Hashable, list[int]]:
    writers = defaultdict(list)
    for write in cell.writes:
        writers[identify(write.value)].append(write.row)
    return writers


def _is_same(value: object, other: object) -> bool:
    return identify(value) == identify(other)
