"""Columns whose cells have the form of status codes: those of HTTP, or SQLSTATEs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from http import HTTPStatus
from typing import Final

from dscheck.histories.unused_columns.flags import select_successful_reads
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import Row, Sample, collect_cells
from dscheck.histories.unused_columns.ties import Tie, fail_operations, forget_outcomes, format_functions
from dscheck.specifications.functions import Effect

_HTTP: Final = {"0", "499", *(str(status.value) for status in HTTPStatus if status >= HTTPStatus.OK)}
"""Clients log 0, and proxies 499, if there was no response."""
_SQLSTATE: Final = re.compile(r"0|(0[0-9a-z]|2[0-9a-f]|3[4-9a-f]|4[024]|5[3-8]|hy|p0|xx)[0-9a-z]{3}")
_TRANSACTION_ERRORS: Final = {"40001", "40003", "40p01", "23505", "55p03", "57014"}
_NOT_FOUND: Final = {"404", "410", "02000"}


def find_status_codes(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find codes of errors on operations that count as successful."""
    if topic in (Topic.MEASURE, Topic.TIME):
        return
    errors = _select_errors(sample)
    rows = [row for row in sample.filled if row.cell in errors and not _restates_result(row)]
    if rows:
        marked = sample.mark(collect_cells(rows)) & sample.history.calls(*{row.call.function for row in rows})
        yield Tie(
            phrase=f"has status codes that may report errors of {format_functions(rows)}",
            role="outcome",
            cleared_by=partial(fail_operations, marked),
            excused_by=partial(forget_outcomes, marked),
        )


def _select_errors(sample: Sample) -> set[str]:
    """Return the cells that report errors, if all cells are codes of one protocol."""
    cells = sample.cells
    if cells <= _HTTP:
        successes = {cell for cell in cells if cell.startswith("2")}
        found = collect_cells(select_successful_reads(sample)) - {""}
        return cells - successes if successes and (not found or found & successes) else set()
    if all(map(_SQLSTATE.fullmatch, cells)) and ("00000" in cells or cells & _TRANSACTION_ERRORS):
        return {cell for cell in cells if cell != "0" and not cell.startswith(("00", "01"))}
    return set()


def _restates_result(row: Row) -> bool:
    """Return whether the history already says it: nothing was found, or a write was refused."""
    call = row.call
    if call.is_read:
        return call.is_negative and row.cell in _NOT_FOUND
    removes = call.meaning is not None and call.meaning.effect is Effect.REMOVE
    return (removes and row.cell in _NOT_FOUND) or (call.is_negative and row.cell.startswith("4"))
