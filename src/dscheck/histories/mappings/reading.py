"""Read a history through a user's mapping: a function from a record of the log to its operations.

    def read_record(record):
        return Op(record["verb"], value=record["v"], process=record["who"])

The fields that the function never reads are examined like the unused columns of a table, since one of them
may matter.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import numpy as np

from dscheck.common.account import Account, Guess, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.mappings import (
    MappingOptions,
    MappingSource,
    get_options,
    load_mapping,
)
from dscheck.common.resources import collect_garbage_rarely
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import Alternative, History
from dscheck.histories.mappings.building import build_from_items
from dscheck.histories.mappings.running import MappingRun
from dscheck.histories.sources.initial_fields import with_initial_fields
from dscheck.histories.sources.locations import (
    find_common_folder,
    get_line_offset,
    unpack_errors,
    unpack_lines,
)
from dscheck.histories.sources.records import ReadOptions, RecordReader
from dscheck.histories.unused_columns import with_unused_columns
from dscheck.histories.validation import validate
from dscheck.specifications.catalogue import SPECIFICATIONS

Sources = Mapping[Path, Path | Sequence[Any]]
"""The file or the records of each log, by its name."""
UNANSWERED_REMEDY: Final = "answer it, and remove it from unanswered= in the mapping"


def read_mapped(mapping: MappingSource, sources: Sources, read_options: ReadOptions) -> History:
    """Apply a mapping to the records of files, or to records from Python.

    Raises HistoryError, with the file and line, if the mapping fails or does not give a valid history.
    """
    function = mapping if callable(mapping) else load_mapping(mapping)
    options = get_options(function) or MappingOptions()
    if (datatype := options.hints.get("datatype")) not in (None, *SPECIFICATIONS):
        raise DscheckError(f"datatype={datatype!r} in the mapping is not one of {', '.join(SPECIFICATIONS)}")
    read_options = read_options._replace(records=options.records, for_history=True)
    logs = [RecordReader(str(path), source, read_options) for path, source in sources.items()]
    paths = list(sources)
    if len(paths) > 1:
        with unpack_errors(paths):
            return unpack_lines(_read_logs(function, options, logs, find_common_folder(paths).name), paths)
    try:
        return _read_logs(function, options, logs, paths[0].name)
    except HistoryError as error:
        raise error.with_file(paths[0]) from error.__cause__


def _read_logs(
    function: Callable[..., Any], options: MappingOptions, logs: Sequence[RecordReader], name: str
) -> History:
    """Build the history. With several logs, its line numbers are packed, and the caller unpacks them."""
    run = MappingRun(function, options.ignore)
    with collect_garbage_rarely():
        for index, log in enumerate(logs):
            run.read(log, get_line_offset(index) if len(logs) > 1 else 0)
        if not run.lines:
            problem = "the mapping returned no operation" if run.passed_over else "there are no records"
            raise HistoryError(problem, fix="return an Op for each record of an operation")
        try:
            history, operation_lines = build_from_items(run, options, name)
        except RecursionError:
            raise HistoryError("values are nested too deeply") from None
    validate(history)
    account = sum((log.account for log in logs), Account(guesses=(_name_mapping(function),)))
    passed_over = count_omission(run.passed_over, "record", "passed over by the mapping", ignored=True)
    left_out = [*account.left_out, passed_over, run.unread.omission]
    history = with_account(history, guesses=account.guesses, left_out=left_out)
    # A JSON file may give the initial value in a field beside its records.
    history = with_initial_fields(history, [log.other_fields for log in logs], options.ignore)
    history = _with_questions(history, options.unanswered)
    # The unread fields have a row for each record that was used. Find the line of its operation.
    lines = operation_lines[np.asarray(run.first_items)]
    return with_unused_columns(
        history, run.unread.to_columns(), lines, ignored=options.ignore, is_mapped=True
    )


def _with_questions(history: History, questions: Sequence[str]) -> History:
    """Make both a pass and a violation undecided while the mapping has unanswered questions."""
    remedy = UNANSWERED_REMEDY
    causes = [f'the unanswered question "{question}"' for question in questions]
    alternatives = (Alternative(cause, remedy, name="unanswered-questions") for cause in causes)
    omissions = [
        Omission(
            cause, 1, "a guess of the mapping", remedy, may_hide_violation=True, name="unanswered-questions"
        )
        for cause in causes
    ]
    return with_account(with_alternatives(history, *alternatives), left_out=omissions)


def _name_mapping(function: Callable[..., Any]) -> Guess:
    return Guess("mapping", getattr(function, "__name__", type(function).__name__), "--mapping")
