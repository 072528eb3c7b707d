"""Split a history that does not fit in memory into partitions, for `--disk`.

Linearizability can be checked key by key. So `PartitionedHistory` reads the input once, and appends each
operation to one of many files, the buckets, by the hash of its key. Its `partitions` then loads a few buckets
at a time, and splits a bucket that is too large again.

If the operations of one key are still too large, they are cut in time, before a write that overlaps no other
operation:

    write(1) [0, 3]    read() -> 1 [2, 5]    |    write(2) [7, 8]    read() -> 2 [9, 12]

In every linearization, the left part precedes `write(2)`, which then overwrites the state. So both parts can
be checked separately. The engine encodes, distributes and cuts the operations
(`history/reading/out_of_core/`).

A record is an encoded operation. To get the `History` of a partition, pass it through `with_watched_calls`,
and its records to `metadata.restore`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, count
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck._engine import Partitioner, cut_records, restore_records
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.faults import pair_marked_faults, pair_nemesis_faults
from dscheck.histories.formats.engine_columns import (
    Columns,
    as_history_errors,
    build_history,
    create_reader,
    extract_notes,
    mark_lines,
)
from dscheck.histories.formats.jepsen.draining import expand_drains
from dscheck.histories.function_table import FUNCTION_TABLE
from dscheck.histories.history import History
from dscheck.histories.normalize.raw_input import CHUNK_BYTES
from dscheck.histories.normalize.size_limits import size_limits
from dscheck.histories.not_found import without_not_found
from dscheck.histories.reading import Source, open_streaming
from dscheck.histories.simultaneous_calls import doubt_order_of_instants
from dscheck.histories.stored_readings import StoredAlternative, export_alternatives, restore_alternatives
from dscheck.histories.vocabulary import Vocabulary, use_vocabulary
from dscheck.histories.watched_calls import CallScanner, WatchedCall

_MAX_BUCKETS: Final = 1024
"""The most buckets that one pass writes.

A billion operations then give a million per bucket, and the write buffers take 64 MB.
"""
_HASH_RANGE: Final = (-(2**63), 2**63 - 1)
"""All hashes of keys, which the first pass divides among its buckets."""


@dataclass(frozen=True, slots=True)
class PartitionMetadata:
    name: str
    format: str
    hints: Mapping[str, Any]
    conventions: Mapping[str, bool]
    """How the engine is to interpret the values.

        jepsen   functions have the names of Jepsen's workloads
        exact    results are taken literally
        paired   arguments are Jepsen's `[key value]` pairs
        is_set   the history is of a set, so that its reads are converted to sets
    """
    tables: bytes
    """The engine's serialised function names and fault records."""
    final_lines: npt.NDArray[np.int64]
    """The lines of the final reads."""
    early_lines: npt.NDArray[np.int64]
    """The lines that are listed too early for their process.

    Suppose that line 1 has a call from time 5 to 9, and line 2 a call of the same process from 5 to 5. The
    call of line 1 then directly follows that of line 2. But its record may have been written before line 2
    was read, and so cannot say that.
    """
    alternatives: Sequence[StoredAlternative]
    """The other interpretations of the input, which every partition checks for its own lines."""
    vocabulary: Vocabulary
    """The engine has applied it to functions and errors, but not to results."""

    def restore(self, records: bytes) -> tuple[History, npt.NDArray[np.int64]]:
        """Decode a partition.

        Returns:
            Its history, and the lines of the back-to-back operations: those that were invoked at the
            very time at which the previous operation of their process returned.
        """
        columns = restore_records(self.tables, records, FUNCTION_TABLE, **self.conventions)
        history = build_history(columns, path=Path(self.name), format=self.format, hints=dict(self.hints))
        history = replace(history, final=mark_lines(history.line, self.final_lines))
        notes = extract_notes(columns, history.values)
        # The rows are turned into lines first, because `expand_drains` adds rows.
        back_to_back = history.line[np.frombuffer(columns["back_to_back"], np.bool_)]
        back_to_back = np.concatenate([back_to_back, self.early_lines])
        if self.conventions["jepsen"]:
            history = expand_drains(replace(history, events=pair_nemesis_faults(notes)))
        else:
            history = replace(history, events=pair_marked_faults(notes))
        history = with_alternatives(history, *restore_alternatives(self.alternatives, history))
        # If a process has several calls of no duration at one time, only the order of their lines orders
        # them. That order may be wrong, so a violation must not depend on it.
        if len(self.early_lines):
            history = doubt_order_of_instants(history, may_be_reordered=True)
        return history, back_to_back


class Partition(NamedTuple):
    """All operations on some keys, or the operations on one key between two cut points."""

    records: bytes
    continues: bool = False
    """Whether the previous partition has the same key.

    If so, this one begins with a write that overlaps nothing.
    """
    is_continued: bool = False
    """Whether the next partition has the same key."""
    watched: Mapping[int, WatchedCall] = {}
    """The details of watched calls, by history row."""


class Bucket(NamedTuple):
    """A file of encoded operations, as the engine describes it after writing it."""

    path: Path
    size: int
    weight: int
    """The estimated bytes of memory that checking its operations takes."""
    hash_range: tuple[int, int]
    """The least and the greatest hash of its keys."""
    time_range: tuple[int, int]
    """The first and the last invocation."""
    is_mixed: bool
    line: int
    """The input line of its first operation, for messages."""

    def consume(self) -> Iterator[bytes]:
        """Yield the file's bytes in chunks, then delete it to free the disk space."""
        if self.path.stat().st_size != self.size:
            raise OSError(f"the temporary file {self.path} was modified by another program")
        with self.path.open("rb") as file:
            while chunk := file.read(CHUNK_BYTES):
                yield chunk
        self.path.unlink()


class PartitionedHistory:
    """A history stored as buckets in a dedicated folder. Raises the same errors as `read`, and OSError."""

    operations: int
    has_ties: bool
    """Whether some process completed an operation on one key and invoked one on another at the same time.

    Such equal times must be ordered in the same way in all partitions.
    """

    def __init__(
        self, source: Source | Sequence[Source], folder: Path, format: str | None = None, **options: Any
    ) -> None:
        if options.get("mapping") is not None:
            fix = "run `dscheck convert FILE run.jsonl --mapping ...` and check run.jsonl, or omit {disk=}"
            raise WrongOption("a mapping cannot be applied out of core", fix=fix)
        self._file_prefixes = (str(folder / f"bucket-{number}") for number in count())
        with (
            size_limits(options.pop("max_line", None), options.pop("max_size", None)),
            use_vocabulary(
                *(options.pop(name, None) for name in ("functions", "outcomes", "decimal", "ignore"))
            ) as vocabulary,
            open_streaming(source, folder / "beginning", format, options) as (read_with, self._chunks),
        ):
            self._first_chunk, self._can_restart = next(self._chunks, b""), True
            sample = vocabulary.finish(read_with(self._parse))
        # A failed read may really have found nothing. Each partition considers that for its own reads, so
        # the sample drops this alternative.
        self.sample: History = without_not_found(sample)
        """A few operations of each kind: enough to detect the data type of the whole history."""
        self.metadata = PartitionMetadata(
            sample.name,
            sample.format,
            self.sample.hints,
            self._conventions,
            self._tables,
            self._final_lines,
            self._early_lines,
            export_alternatives(sample),
            vocabulary,
        )
        self.too_large: list[int] = []
        """An input line of each key that `partitions` dropped as too large, wholly or from some point on."""

    def with_watched_calls(self, partition: Partition) -> Partition:
        if not self.watched.calls:
            return partition
        return partition._replace(
            watched=self.watched.select(self.metadata.restore(partition.records)[0].line)
        )

    def _parse(
        self, path: Path, shape: str, scanner: CallScanner | None = None, **format_options: Any
    ) -> Columns:
        """Distribute all operations into buckets, and return only a sample to the format's reader.

        This takes the place of `engine_columns.parse_file`, and has its signature.
        """
        if not self._can_restart:  # the input may be a pipe, so only its first chunk can be parsed again
            fix = "write the first time with a point too, as in 5.0, or omit {disk=}"
            raise HistoryError("a time has a fraction, but the first times have none", file=path, fix=fix)
        chunks = chain([self._first_chunk], self._chunks)
        self.watched = scanner or CallScanner()
        reader, jepsen = create_reader(shape, **format_options), format_options.get("jepsen", False)
        writer, chunk = Partitioner(next(self._file_prefixes), _MAX_BUCKETS, _HASH_RANGE, paired=jepsen), b""
        with as_history_errors(path):
            for chunk in scanner.scan(chunks) if scanner else chunks:
                self._can_restart = chunk is self._first_chunk
                reader.feed(chunk)
                writer.distribute(reader.drain())
            columns = reader.finish()
        rest, self._tables, self.operations, self.has_ties = columns["drained"]
        self._final_lines = np.frombuffer(columns["final_lines"], np.int64).copy()
        self._early_lines = np.array(columns.get("early_lines", ()), np.int64)
        # All partitions order equal times by line number. That fails for a Jepsen history, which may be a
        # list on a single line.
        if jepsen and self.has_ties:
            raise HistoryError(
                'Jepsen operations with "call" and "return" fields cannot be partitioned',
                fix="convert the file to jsonl",
            )
        writer.distribute(rest)
        self._buckets = [Bucket(*fields) for fields in writer.close()]
        detected = {name: columns[name] for name in ("paired", "is_set")}
        self._conventions = {"jepsen": jepsen, "exact": format_options.get("exact", False), **detected}
        # The writer took the keys from arguments that look like Jepsen's [key value] pairs. If the whole
        # file shows that they were plain values, the operations are in the wrong buckets.
        if writer.has_pairs and not columns["paired"]:
            self._buckets = self._redistribute(self._buckets, _MAX_BUCKETS, _HASH_RANGE)
        return {**columns, "ends_in_line": chunk[-1:] != b"\n"}

    def partitions(
        self, target_weight: int, max_weight: int, blind_writes: list[int], reads: list[int]
    ) -> Iterator[Partition]:
        """Yield the partitions. Weights are estimated bytes of memory.

        Args:
            target_weight: the preferred weight of a partition.
            max_weight: the limit for a key that cannot be cut.
            blind_writes: the numbers of the functions that overwrite the state.
            reads: the numbers of the functions that do not change it.
        """
        for batch in _batch_buckets(self._split(self._buckets, target_weight, by_time=False), target_weight):
            # A bucket above the target is alone in its batch. `_split` has left it only one hash, so it has
            # one key unless hashes collide.
            first = batch[0]
            if first.weight > target_weight and blind_writes and not first.is_mixed:
                yield from self._cut_key(first, target_weight, max_weight, blind_writes, reads)
            elif first.weight > max_weight:
                self.too_large.append(first.line)
            else:
                yield Partition(_consume_records(batch))

    def _cut_key(
        self,
        key_bucket: Bucket,
        target_weight: int,
        max_weight: int,
        blind_writes: list[int],
        reads: list[int],
    ) -> Iterator[Partition]:
        """Yield the partitions of one key in time order.

        They are loaded in batches, by their invocation times. If there is no write at which to cut, the rest
        since the last cut grows, until it would exceed `max_weight`.
        """
        rest, weight, continues = b"", 0, False
        for batch in _batch_buckets(self._split([key_bucket], target_weight, by_time=True), target_weight):
            if weight + sum(bucket.weight for bucket in batch) > max_weight:
                self.too_large.append(key_bucket.line)
                return
            before, rest, weight = cut_records(rest + _consume_records(batch), blind_writes, reads)
            if before:
                yield Partition(before, continues, is_continued=True)
                continues = True
        yield Partition(rest, continues)

    def _split(self, buckets: Iterable[Bucket], target_weight: int, *, by_time: bool) -> Iterator[Bucket]:
        """Yield the buckets, splitting heavy ones recursively down to a single key or instant."""
        for bucket in buckets:
            low, high = bounds = bucket.time_range if by_time else bucket.hash_range
            if bucket.weight <= target_weight or low == high:
                yield bucket
            else:
                # aim at a quarter of the target, since the parts will be uneven
                part_count = min(4 * bucket.weight // target_weight, _MAX_BUCKETS)
                parts = self._redistribute([bucket], part_count, bounds, by_time=by_time)
                yield from self._split(parts, target_weight, by_time=by_time)

    def _redistribute(
        self, buckets: Iterable[Bucket], parts: int, bounds: tuple[int, int], *, by_time: bool = False
    ) -> list[Bucket]:
        writer = Partitioner(
            next(self._file_prefixes), parts, bounds, paired=self._conventions["paired"], by_time=by_time
        )
        for bucket in buckets:
            for chunk in bucket.consume():
                writer.distribute(chunk)
        return [Bucket(*fields) for fields in writer.close()]


def _batch_buckets(buckets: Iterable[Bucket], target_weight: int) -> Iterator[list[Bucket]]:
    """Group consecutive buckets up to the target weight. A heavier bucket forms a batch by itself."""
    batch, weight = list[Bucket](), 0
    for bucket in buckets:
        if batch and weight + bucket.weight > target_weight:
            yield batch
            batch, weight = [], 0
        batch.append(bucket)
        weight += bucket.weight
    yield batch


def _consume_records(buckets: Iterable[Bucket]) -> bytes:
    return b"".join(chunk for bucket in buckets for chunk in bucket.consume())
