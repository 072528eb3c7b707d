"""A history that does not fit in memory: read once, dealt into piles on disk, and given out in pieces."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck._engine import Piles, Reader, cut_records, restore_records
from dscheck.histories.columns import Columns, as_history_errors, history_of, notes_of
from dscheck.histories.errors import HistoryError
from dscheck.histories.faults import marked_faults, nemesis_faults
from dscheck.histories.files import PIECE, streamed
from dscheck.histories.formats.draining import without_drains
from dscheck.histories.history import History
from dscheck.histories.not_found import without_not_found
from dscheck.histories.reading import Source, only_file, streaming_format
from dscheck.histories.size_limits import size_limits

_PILES: Final = 1024
"""Of one pass, at most: with a billion operations each has a million, and their buffers take 64 MB."""
_HASHES: Final = (-(2**63), 2**63 - 1)


@dataclass(frozen=True, slots=True)
class Legend:
    """What makes a history of records: all that was found out by reading the whole."""

    name: str
    format: str
    hints: Mapping[str, Any]
    conventions: Mapping[str, bool]
    tables: bytes
    """The engine's: functions, and notes of faults."""

    def restore(self, records: bytes) -> tuple[History, npt.NDArray[np.bool_]]:
        """The history of these records; and which were invoked at the instant their process became free."""
        columns = restore_records(self.tables, records, **self.conventions)
        history = history_of(columns, path=Path(self.name), format=self.format, hints=dict(self.hints))
        notes = notes_of(columns, history.values)
        if self.conventions["jepsen"]:
            history = without_drains(replace(history, events=nemesis_faults(notes)))
        else:
            history = replace(history, events=marked_faults(notes))
        return history, np.frombuffer(columns["back_to_back"], np.bool_)


class Piece(NamedTuple):
    """All operations of some keys, or those of one key between two cuts."""

    records: bytes
    continues: bool = False
    """Whether the piece before it has the same key: then it begins with a write that overlaps nothing."""


class Pile(NamedTuple):
    """A file of records, as `dscheck._engine.Piles.close` tells of it."""

    path: Path
    size: int
    weight: int
    hashes: tuple[int, int]
    moments: tuple[int, int]
    is_mixed: bool
    line: int

    def taken(self) -> Iterator[bytes]:
        """Its bytes, after which the disk has room for others."""
        if self.path.stat().st_size != self.size:
            raise OSError(f"somebody has changed {self.path}")
        with self.path.open("rb") as file:
            while some := file.read(PIECE):
                yield some
        self.path.unlink()


class DealtHistory:
    """A history in piles, in a folder that is its own.  Raises HistoryError as `read` does, and OSError."""

    operations: int
    has_ties: bool
    """Whether a process went from one key to another within an instant."""

    def __init__(
        self, source: Source | Sequence[Source], folder: Path, format: str | None = None, **options: Any
    ) -> None:
        self._stems = (str(folder / f"pile-{number}") for number in count())
        with (
            size_limits(options.pop("max_line", None), options.pop("max_size", None)),
            streamed(only_file(source), folder / "beginning") as (beginning, self._text),
        ):
            module = streaming_format(beginning, format, options)
            sample = module.read(beginning, self._parse, **options)
        account = without_not_found(sample.account)  # each piece checks its own
        self.sample: History = replace(sample, account=account, other_readings=None)
        """A few operations of each kind: what is recognised in them would be in the whole."""
        self.legend = Legend(beginning.name, module.NAME, self.sample.hints, self._conventions, self._tables)
        self.too_large: list[int] = []
        """A line of each key of which `pieces` has left out the end, or all."""

    def _parse(self, path: Path, shape: str, **habits: Any) -> Columns:
        """Deals all operations, and shows the module of the format a sample in their place."""
        reader, jepsen = Reader(shape, **habits), habits.get("jepsen", False)
        piles, some = Piles(next(self._stems), _PILES, _HASHES, paired=jepsen), b""
        with as_history_errors(path):
            for some in self._text:
                reader.feed(some)
                piles.deal(reader.drain())
            columns = reader.finish()
        rest, self._tables, self.operations, self.has_ties = columns["drained"]
        if jepsen and self.has_ties:  # ties are ordered by their lines, and here all may have the same one
            raise HistoryError("Jepsen's operations have no call and return", fix="convert it to jsonl")
        piles.deal(rest)
        self._piles = [Pile(*pile) for pile in piles.close()]
        found = {name: columns[name] for name in ("paired", "is_set")}
        self._conventions = {"jepsen": jepsen, "exact": habits.get("exact", False), **found}
        if piles.has_pairs and not columns["paired"]:  # they were no [key value], which only the end can tell
            self._piles = self._dealt(self._piles, _PILES, _HASHES)
        return {**columns, "ends_in_line": some[-1:] != b"\n"}

    def pieces(self, usual: int, most: int, blind: list[int], pure: list[int]) -> Iterator[Piece]:
        """Pieces of the `usual` weight, in bytes of memory; of a key that cannot be cut, up to `most`.

        `blind` and `pure` are the numbers of the functions that replace the state, and that leave it.
        """
        for piles in _batches(self._split(self._piles, usual, by_time=False), usual):
            pile = piles[0]
            if pile.weight > usual and blind and not pile.is_mixed:
                yield from self._cut(pile, usual, most, blind, pure)
            elif pile.weight > most:
                self.too_large.append(pile.line)
            else:
                yield Piece(_records(piles))

    def _cut(self, key: Pile, usual: int, most: int, blind: list[int], pure: list[int]) -> Iterator[Piece]:
        """The pieces of one key, in the order of time."""
        rest, weight, continues = b"", 0, False
        for piles in _batches(self._split([key], usual, by_time=True), usual):
            if weight + sum(pile.weight for pile in piles) > most:
                self.too_large.append(key.line)
                return
            before, rest, weight = cut_records(rest + _records(piles), blind, pure)
            if before:
                yield Piece(before, continues)
                continues = True
        yield Piece(rest, continues)

    def _split(self, piles: Iterable[Pile], usual: int, *, by_time: bool) -> Iterator[Pile]:
        """The piles; in the place of heavy ones their parts, down to one key or one instant."""
        for pile in piles:
            least, most = between = pile.moments if by_time else pile.hashes
            if pile.weight <= usual or least == most:
                yield pile
            else:
                parts = self._dealt([pile], min(4 * pile.weight // usual, _PILES), between, by_time=by_time)
                yield from self._split(parts, usual, by_time=by_time)

    def _dealt(
        self, piles: Iterable[Pile], parts: int, between: tuple[int, int], *, by_time: bool = False
    ) -> list[Pile]:
        new = Piles(next(self._stems), parts, between, paired=self._conventions["paired"], by_time=by_time)
        for pile in piles:
            for some in pile.taken():
                new.deal(some)
        return [Pile(*pile) for pile in new.close()]


def _batches(piles: Iterable[Pile], usual: int) -> Iterator[list[Pile]]:
    """Neighbours that are no heavier together; one that is heavier by itself is alone."""
    batch, weight = list[Pile](), 0
    for pile in piles:
        if batch and weight + pile.weight > usual:
            yield batch
            batch, weight = [], 0
        batch.append(pile)
        weight += pile.weight
    yield batch


def _records(piles: Iterable[Pile]) -> bytes:
    return b"".join(some for pile in piles for some in pile.taken())
