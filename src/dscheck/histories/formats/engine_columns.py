"""Parse a file with the engine, and build a `History` from the columns that it returns.

The engine returns a buffer for each column. The buffers become numpy arrays without a copy, so no Python
object is created per operation.

The parameter `shape` selects the engine's parser: "json-lines", "json", "edn" or "log".
"""

from array import array
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck._engine import ParseError, Reader
from dscheck.common.account import Account, Guess
from dscheck.histories.accounting import count_omission, name_omission, with_account
from dscheck.histories.errors import ErrorKind, HistoryError, WrongOption
from dscheck.histories.faults import Note
from dscheck.histories.history import FINDINGS, PARTIAL, Event, History, MicroOperations
from dscheck.histories.not_found import with_not_found_reading
from dscheck.histories.sources.files import read_chunks
from dscheck.histories.sources.locations import split_indices, unpack_index_errors
from dscheck.histories.values import LazyAtoms, Values
from dscheck.histories.vocabulary import current_vocabulary
from dscheck.histories.watched_calls import CallScanner

Columns = Mapping[str, Any]
"""The bytes of each column by name, as `dscheck._engine.Reader.finish` returns them."""
Parse = Callable[..., Columns]
"""A function with the signature of `parse_file`."""


@contextmanager
def as_history_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except ParseError as error:
        line, problem, fix, kind = error.args
        raise HistoryError(
            problem, file=path, line=line or None, fix=fix or None, kind=ErrorKind(kind)
        ) from None


_ESSENTIAL_FIELDS: Final = frozenset({"type", "f", "function", "value", "argument", "result", "txn", "key"})
"""Without them, an operation would be read as another one."""


def create_reader(
    shape: str, *, keeps_arguments: bool = False, also_ignored: Sequence[str] = (), **format_options: Any
) -> Reader:
    """With `keeps_arguments`, the engine does not drop the arguments of the reads in Jepsen's files."""
    functions, outcomes, table, ignored = current_vocabulary().export_to_engine()
    # A line of a text log has no names of fields.
    if shape != "log" and (needed := current_vocabulary().apply_ignored() & _ESSENTIAL_FIELDS):
        problem = f"{min(needed)} says what a call did, so it cannot be ignored"
        raise WrongOption(problem, fix="leave it out of {ignore=}")
    if keeps_arguments:
        table = table._replace(jepsen_reads=[])
    return Reader(shape, vocabulary=(functions, outcomes, table, [*ignored, *also_ignored]), **format_options)


def parse_file(path: Path, shape: str, scanner: CallScanner | None = None, **format_options: Any) -> Columns:
    """Parse a file with the engine.

    Args:
        scanner: also gets the bytes, to collect the details of calls that `Recorder.watch` recorded.
        **format_options: passed to `create_reader`.

    Returns:
        The engine's columns, and the entry `ends_in_line`, which is true if the last line has no newline.
    """

    def parse(**options: Any) -> Columns:
        reader, chunk = create_reader(shape, **options, **format_options), b""
        with as_history_errors(path):
            for chunk in scanner.scan(read_chunks(path)) if scanner else read_chunks(path):
                reader.feed(chunk)
            return {**reader.finish(), "ends_in_line": chunk[-1:] != b"\n"}

    try:
        return _parse_with_places(parse)
    except HistoryError as error:
        if error.kind is not ErrorKind.NO_INVOCATION or not format_options.get("jepsen"):
            raise
    return _parse_with_places(partial(parse, excerpt=True))


def parse_files(paths: Sequence[Path], folder: Path, shape: str, **format_options: Any) -> Columns:
    """Parse several files as one history in time order. `folder` is named in errors.

    Each line number in the result has the number of its file in the high bits.
    """

    def parse(**options: Any) -> Columns:
        reader = create_reader(shape, order="time", **options, **format_options)
        with as_history_errors(folder):
            for path in paths:
                reader.next_file()
                for chunk in read_chunks(path):
                    reader.feed(chunk)
            return reader.finish()

    return _parse_with_places(parse)


def _parse_with_places(parse: Callable[..., Columns]) -> Columns:
    """Return the columns. If a line has several records, parse again, and add the column `index`."""
    try:
        return parse(places="distinct lines")
    except HistoryError as error:
        if error.kind is not ErrorKind.SHARED_LINE:
            raise
    with unpack_index_errors():
        columns = parse(places="indices")
    split = partial(split_indices, record_lines=_as_int64(columns["record_lines"]))
    line, index = split(_as_int64(columns["line"]))
    final_lines, _ = split(_as_int64(columns["final_lines"]))
    note_lines, _ = split(np.array([note[0] for note in columns["notes"]], np.int64))
    notes = [(at, *rest) for at, (_, *rest) in zip(note_lines.tolist(), columns["notes"], strict=True)]
    return {**columns, "line": line.data, "index": index, "final_lines": final_lines.data, "notes": notes}


def read_in_any_unit(read: Callable[[Parse], History], parse: Parse) -> History:
    """Return `read(parse)`. If a time has a fraction, read again: the earlier times have its unit too."""
    try:
        return read(parse)
    except HistoryError as error:
        if error.kind is not ErrorKind.FRACTIONAL_TIME:
            raise
    history = read(partial(parse, fractional_times=True))
    history.hints.pop("looks_like", None)
    return with_account(history, guesses=[Guess("unit of times", "s, or by size since 1970")])


def extract_notes(columns: Columns, values: Values) -> list[Note]:
    notes = map(Note._make, columns["notes"])
    return [note._replace(detail=values.value(note.detail)) for note in notes]


def build_history(
    columns: Columns,
    *,
    path: Path,
    format: str,
    hints: dict[str, Any] | None = None,
    events: tuple[Event, ...] = (),
    values: Values | None = None,
    ordered_in_time: bool = True,
) -> History:
    """Build the history of a parsed file. Raises HistoryError if it has no operations.

    An optional column, such as that of the times, is empty if the file lacks it.

    Args:
        format: the name of the file's format.
        hints: metadata from the file, such as its data type.
        events: faults and other system events, for diagrams.
        values: the result of `extract_values`, if the caller has it already.
        ordered_in_time: False if the order of the events is not that of real time.
    """
    if not columns["process"] and not (hints and hints.get(FINDINGS)):  # one may precede the first call
        raise HistoryError("the history has no operations", file=path)
    echoed = np.frombuffer(columns.get("echoed", b""), np.bool_)
    history = History(
        process=_as_int64(columns["process"]),
        function=np.frombuffer(columns["function"], np.uint16),
        outcome=np.frombuffer(columns["outcome"], np.uint8),
        key=_as_int64(columns["key"]),
        argument=_as_int64(columns["argument"]),
        result=_as_int64(columns["result"]),
        invoked=_as_int64(columns["invoked"]),
        returned=_as_int64(columns["returned"]),
        functions=tuple(columns["functions"]),
        values=values or extract_values(columns),
        line=_as_int64(columns["line"]),
        invoke_time=_as_int64(columns["invoke_time"]) if columns["invoke_time"] else None,
        return_time=_as_int64(columns["return_time"]) if columns["return_time"] else None,
        ordered_in_time=ordered_in_time and not columns["unordered"],
        micro=_extract_micro(columns),
        begin_stamp=_as_int64(columns["begin_stamp"]) if columns["begin_stamp"] else None,
        commit_stamp=_as_int64(columns["commit_stamp"]) if columns["commit_stamp"] else None,
        final=mark_lines(_as_int64(columns["line"]), _as_int64(columns["final_lines"])),
        echoed=echoed if echoed.any() else None,
        extra=_as_int64(columns["extra"]) if columns["extra"] else None,
        index=columns.get("index"),
        events=events,
        name=path.name,
        format=format,
        hints=dict(hints or {}),
        account=Account(assumptions=tuple(columns["doubts"])),
    )
    history = with_not_found_reading(history, _as_int64(columns["error_rows"]), _as_int64(columns["errors"]))
    return _with_skipped_input(history, columns)


def _with_skipped_input(history: History, columns: Columns) -> History:
    # `fields` has the names of the unused fields, and `lines` counts the lines of other loggers. `unparsed`
    # counts those of the lines that look like operations. With `--disk`, the columns of one part of a history
    # have no such entry.
    fields, lines, unparsed = columns.get("skipped", ((), 0, 0))
    remedy = "use history.edn, or keep only the operation lines and strip their prefix"
    # The field `error` was used after all if it led to the alternative reading for "not found".
    unused_fields = (name for name in fields if name != "error" or not history.alternatives)
    left_out = [
        name_omission("field", unused_fields, ignored=True),
        count_omission(lines - unparsed, "line", "other loggers, or the rest of an error", ignored=True),
        count_omission(
            unparsed,
            "line",
            "operations of an unknown logger",
            remedy=remedy,
            may_hide=True,
            name="unknown-logger",
        ),
    ]
    if unparsed:
        # Writes may be missing, so a read of a value that no operation wrote proves no violation.
        history.hints[PARTIAL] = True
    return with_account(history, left_out=left_out)


def mark_lines(lines: npt.NDArray[np.int64], marked: npt.NDArray[np.int64]) -> npt.NDArray[np.bool_] | None:
    mask = np.isin(lines, marked) if len(marked) else None
    return mask if mask is not None and mask.any() else None


def extract_values(columns: Columns) -> Values:
    kinds, offsets, items = array("B"), array("q", [0]), array("q")
    kinds.frombytes(columns["compound_kinds"])
    offsets.frombytes(columns["compound_ends"])
    items.frombytes(columns["items"])
    ends = memoryview(columns["atom_ends"]).cast("q")
    return Values(LazyAtoms(columns["atom_kinds"], ends, columns["atom_bytes"]), kinds, offsets, items)


def _extract_micro(columns: Columns) -> MicroOperations | None:
    """Return None if there are no transactions. The engine returns only the ends of the offsets."""
    if not columns["micro_ends"]:
        return None
    return MicroOperations(
        offsets=np.concatenate([np.zeros(1, np.int64), _as_int64(columns["micro_ends"])]),
        kind=np.frombuffer(columns["micro_kind"], np.uint8),
        key=_as_int64(columns["micro_key"]),
        value=_as_int64(columns["micro_value"]),
    )


def _as_int64(column: memoryview) -> npt.NDArray[np.int64]:
    return np.frombuffer(column, np.int64)
