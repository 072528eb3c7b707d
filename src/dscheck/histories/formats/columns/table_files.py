"""Build a history from the normalised rows of one file, or of several that form one table."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.mapping import assign_roles, parse_mapping, strip_units
from dscheck.histories.formats.columns.questions import OpenQuestions
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.tables import read_table
from dscheck.histories.history import History
from dscheck.histories.locations import find_common_folder, unpack_errors, unpack_lines
from dscheck.histories.normalize.report import list_omissions
from dscheck.histories.sources.concatenation import concatenate
from dscheck.histories.sources.initial_fields import with_initial_fields
from dscheck.histories.sources.rows import Rows
from dscheck.histories.validation import validate


def read_rows(parts: Sequence[Rows], format: str, columns: str | Mapping[str, str] | None) -> History:
    """Build the history. Raises HistoryError if the table is invalid."""
    mapping = parse_mapping(columns)
    if len(parts) == 1:
        return _build_history(parts[0], parts[0].report.path, format, mapping)
    paths = [part.report.path for part in parts]
    names = strip_units(mapping, [header for part in parts for header in part.headers])
    with unpack_errors(paths), _locate_questions(paths):
        rows, merged = concatenate(parts, names)
        mapping = merged | {
            role: merged[role] + mapping[role].removeprefix(name)
            for role, name in names.items()
            if role in merged
        }
        history = _build_history(rows, find_common_folder(paths), format, mapping)
        validate(history)
        roles = assign_roles(rows.headers, mapping).columns
        if history.ordered_in_time and not roles.keys() & {"time", "invoked", "returned"}:
            problem = "the files have no times, so the order of their events is unknown"
            raise HistoryError(problem, fix="record a time in each row")
    return unpack_lines(history, paths)


@contextmanager
def _locate_questions(paths: Sequence[Path]) -> Iterator[None]:
    """Give each open question about a row the name of its file, and its line there."""
    try:
        yield
    except OpenQuestions as error:
        for question in error.questions:
            with suppress(HistoryError), unpack_errors(paths):
                raise question  # noqa: B904 - it is only passed through `unpack_errors`
            question.file = None if question.line is None else Path(str(question.file)).name
        raise


def _build_history(rows: Rows, path: Path, format: str, mapping: Mapping[str, str]) -> History:
    history = read_table(Table.from_columns(path, format, rows.headers, rows.columns, rows.lines, mapping))
    history = with_initial_fields(history, rows.report.documents)
    history.hints.update({"partial": True} if rows.truncated_rows else {})
    truncated = count_omission(rows.truncated_rows, "row", "the last one is incomplete")
    unchosen = [omission for omission in rows.report.left_out if omission.ignored]  # the other tables
    others = [omission for omission in list_omissions(rows.report) if omission not in unchosen]
    history = with_account(history, guesses=rows.report.guesses, left_out=[truncated, *others])
    return with_account(history, left_out=unchosen, warn=False)
