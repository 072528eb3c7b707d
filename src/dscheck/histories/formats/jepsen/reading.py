"""Read a Jepsen history in any of its three syntaxes, and apply Jepsen's conventions.

    {:type :invoke, :f :write, :value [7 5], :process 0}
    {:type :ok, :f :write, :value [7 5], :process 0}
    {:type :invoke, :f :read, :value [7 nil], :process 0}

The engine pairs the events into operations. A read takes no argument, so its `[7 nil]` suggests that every
value here is a `[key value]` pair. The engine therefore reads this as `write(5)` and `read()` on key 7.

Beside the arrays of the operations, the engine's `columns` have these entries:

    paired       whether the values were taken as `[key value]` pairs
    is_set       whether the operations are those of a set, so that a list that is read stands for a set
    long_names   whether the steps of transactions are called :read and :write, and not :r and :w
    notes        the events of the nemesis
    skipped      the names of the unused fields, and then two counts of skipped lines
    drained      set only with `--disk`, when the operations have gone to disk and the arrays are a sample
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from dscheck.common.account import Guess
from dscheck.histories.accounting import count_omission, guess_initial_value, with_account
from dscheck.histories.encoding import format_edn
from dscheck.histories.errors import ErrorKind, HistoryError
from dscheck.histories.faults import Note, pair_nemesis_faults
from dscheck.histories.formats.engine_columns import (
    Columns,
    Parse,
    build_history,
    extract_notes,
    extract_values,
    parse_file,
    parse_files,
    read_in_any_unit,
)
from dscheck.histories.formats.jepsen import extra_fields, final_marks
from dscheck.histories.formats.jepsen.draining import DRAIN, expand_drains
from dscheck.histories.formats.jepsen.excerpt_signs import (
    find_excerpt_sign,
    is_history_of_one_key,
    read_first_indices,
)
from dscheck.histories.formats.jepsen.excerpts import complete_excerpt
from dscheck.histories.formats.jepsen.index_gaps import allow_for_gaps, allow_for_missing_start
from dscheck.histories.history import ALL, APPEND, EXCERPT_SIGN, OK, READ, SCAN, WRITE, History
from dscheck.histories.keyed_triples import has_keyed_triples, may_have_keyed_triples
from dscheck.histories.sources.locations import (
    find_common_folder,
    get_line_offset,
    unpack_errors,
    unpack_lines,
)
from dscheck.histories.vocabulary import has_own_functions


def read_jepsen(path: Path, shape: str, parse: Parse, *, format: str, parts: Sequence[Path] = ()) -> History:
    """Read a Jepsen history. `shape` selects the engine's parser: json, edn or log.

    Args:
        parts: the files that `parse` reads, if there are several.
    """
    read = partial(read_in_any_unit, partial(_read, path, shape, format, parts))
    history = read(parse)
    if parts or history.metadata.is_excerpt:
        return history
    # With `--disk`, the history is only a sample.
    sign = find_excerpt_sign(path, lambda: history if parse is parse_file else read(parse_file))
    if sign:
        return replace(history, hints={**history.hints, EXCERPT_SIGN: sign})
    return (
        history if is_history_of_one_key(path) else allow_for_missing_start(history, read_first_indices(path))
    )


def _read(path: Path, shape: str, format: str, parts: Sequence[Path], parse: Parse) -> History:
    columns = _with_final_marks(parse(path, shape, jepsen=True), path, parts)
    history = build_jepsen_history(columns, path, format)
    # The engine has dropped the arguments of the reads, which then are the only record of some keys.
    if may_have_keyed_triples(history) and not (has_own_functions() or columns["drained"]):
        columns = _with_final_marks(parse(path, shape, jepsen=True, keeps_arguments=True), path, parts)
        if has_keyed_triples(with_arguments := build_jepsen_history(columns, path, format)):
            return with_arguments
    return history


def build_jepsen_history(columns: Columns, path: Path, format: str) -> History:
    values = extract_values(columns)
    skipped_fields, *counts = columns["skipped"]
    unused = [name for name in skipped_fields if not extra_fields.is_used(name, columns["functions"])]
    history = build_history(
        {**columns, "skipped": (unused, *counts)},
        path=path,
        format=format,
        events=pair_nemesis_faults(map(_format_note, extract_notes(columns, values))),
        values=values,
    )
    history.hints.update(_infer_hints(history, columns))
    guesses = [Guess("value", "[key value]")] if columns["paired"] else []
    if columns["is_set"]:
        guesses.append(Guess("lists that are read", "sets"))
    if DRAIN in history.functions:
        guesses.append(Guess(DRAIN, "a dequeue of each element"))
    notes = count_omission(len(columns["notes"]), "event", "from the nemesis", ignored=True)
    history = with_account(history, guesses=[*guesses, *guess_initial_value(history)], left_out=[notes])
    # A folder stands for several files, which may share the events of one run.
    if not (path.is_dir() or is_history_of_one_key(path)):
        history = allow_for_gaps(history, columns)
    if earlier_rows := columns["earlier_rows"]:
        history = complete_excerpt(history, np.frombuffer(earlier_rows, np.int64))
    return expand_drains(_normalise_full_scans(history))


def _format_note(note: Note) -> Note:
    """Write a compound value of the nemesis as EDN."""
    with suppress(HistoryError):  # JSON may have bytes, which EDN lacks
        if isinstance(note.detail, tuple | frozenset | dict):
            return note._replace(detail=format_edn(note.detail))
    return note


def read_jepsen_files(paths: Sequence[Path], shape: str, *, format: str) -> History:
    """Read several files as one history, ordered by time.

    They are parsed together, because conventions such as `[key value]` may not show in every file.
    """
    with unpack_errors(paths):
        try:
            history = read_jepsen(
                find_common_folder(paths), shape, partial(parse_files, paths), format=format, parts=paths
            )
        except HistoryError as error:
            if error.kind is ErrorKind.NO_TIMES:
                error.problem = "the files have no times, so the order of their events is unknown"
                error.fix = "record a time in each event, or concatenate consecutive parts of one history"
            elif error.kind is ErrorKind.PROCESS_TIME_ORDER:
                error.fix = "list the parts of one history in order, and check separate runs one at a time"
            raise
    return unpack_lines(with_account(history, guesses=[Guess("clock", "the same in all files")]), paths)


def _with_final_marks(columns: Columns, path: Path, parts: Sequence[Path]) -> Columns:
    """Add `final_lines`, the lines of the marked final reads. The engine reports the marks as unused."""
    unused, *counts = columns["skipped"]
    if not final_marks.FIELDS.keys() <= set(unused):
        return columns
    # In a history of several files, an offset in each line number identifies the file.
    offsets = {part: get_line_offset(number) for number, part in enumerate(parts)} or {path: 0}
    lines = [
        offset + line for file, offset in offsets.items() for line in final_marks.find_marked_lines(file)
    ]
    # Without a marked line, the fields mean something else. But with `--disk`, only the beginning of the file
    # has been searched, so the marks may come later.
    if not lines and not columns["drained"]:
        return columns
    unused = [name for name in unused if name not in final_marks.FIELDS]
    return {**columns, "final_lines": np.array(lines, np.int64).data, "skipped": (unused, *counts)}


def _normalise_full_scans(history: History) -> History:
    """Replace Jepsen's match-all predicate `:true` with `ALL`."""
    micro, code = history.micro, history.values.code
    if micro is None or not (scans := micro.kind == SCAN).any():
        return history
    is_full_scan = scans & np.isin(micro.key, [code("true"), code(True)])
    return replace(history, micro=replace(micro, key=np.where(is_full_scan, code(ALL), micro.key)))


def _infer_hints(history: History, columns: Columns) -> dict[str, Any]:
    """Infer the data type and initial value, if the workload leaves no doubt."""
    if columns["is_set"]:
        return {"datatype": "set"}
    if history.micro is not None and set(history.functions) == {"txn"}:
        kinds = set(history.micro.kind.tolist())
        if APPEND in kinds and kinds <= {READ, APPEND}:
            return {"datatype": "list-append"}
        if kinds <= {READ, WRITE}:  # the two differ only in their names for steps: :read or :r
            return {"datatype": "multi-register" if columns["long_names"] else "rw-register"}
    # Porcupine's kv tests, in which every value is a string, and a missing key is ""
    if history.has_keys and "get" in history.functions and set(history.functions) <= {"get", "put", "append"}:
        gets = history.function == history.functions.index("get")
        results = history.result[gets & (history.outcome == OK)]
        if len(results) and all(
            isinstance(history.values.value(int(code)), str) for code in set(results.tolist())
        ):
            return {"datatype": "kv", "initial": ""}
    return {}
