"""Detect unused columns with the status codes of HTTP or SQL."""

import re
from collections.abc import Iterator
from http import HTTPStatus
from typing import Final

from dscheck.common.lexicon.outcomes import NOT_FOUND_CODES
from dscheck.histories.unused_columns.correlations import Correlation, format_functions
from dscheck.histories.unused_columns.flags import report_failures
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import Row, Sample, collect_cells
from dscheck.specifications.functions import Effect

_HTTP: Final = {"0", "499", *(str(status.value) for status in HTTPStatus if status >= HTTPStatus.OK)}
"""The final status codes of HTTP. Clients log 0, and proxies 499, if there was no response."""
_SQLSTATE: Final = re.compile(r"0|(0[0-9a-z]|2[0-9a-f]|3[4-9a-f]|4[024]|5[3-8]|hy|p0|xx)[0-9a-z]{3}")
_TRANSACTION_ERRORS: Final = {"40001", "40003", "40p01", "23505", "55p03", "57014"}
"""Frequent SQLSTATEs of failed transactions. They distinguish SQLSTATEs from other numbers of five digits."""
_NOT_FOUND: Final = NOT_FOUND_CODES | {"02000"}
"""The codes that mean "not found". 02000 is the SQLSTATE for no data."""


def find_status_codes(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find codes of HTTP or SQL that report errors, on operations that count as successful.

        op   key  value  upstream
        put  x    1      200
        put  x    2      412
        get  x    1      200

    The second write may have failed.
    """
    if topic in (Topic.MEASURE, Topic.TIME):
        return
    errors = _select_errors(sample)
    rows = [row for row in sample.filled if row.cell in errors and not _restates_result(row)]
    if rows:
        marked = sample.mark_alike(rows)
        yield report_failures(f"has status codes that may report errors of {format_functions(rows)}", marked)


def _select_errors(sample: Sample) -> set[str]:
    """Return the cells that report errors, if all cells are codes of one protocol.

    Other numbers may look like HTTP's codes. So some cell must be a success (2xx), and if the hits have
    cells, one of those must be. Among SQLSTATEs, the class 00 is success, and 01 is a warning.
    """
    cells = sample.cells
    if cells <= _HTTP:
        successes = {cell for cell in cells if cell.startswith("2")}
        on_hits = collect_cells(sample.hits) - {""}
        return cells - successes if successes and (not on_hits or on_hits & successes) else set()
    if all(map(_SQLSTATE.fullmatch, cells)) and ("00000" in cells or cells & _TRANSACTION_ERRORS):
        return {cell for cell in cells if cell != "0" and not cell.startswith(("00", "01"))}
    return set()


def _restates_result(row: Row) -> bool:
    """Return whether the status code only repeats the result: nothing was found, or a write was refused."""
    call = row.call
    if call.is_read:
        return call.is_negative and row.cell in _NOT_FOUND
    removes = call.meaning is not None and call.meaning.effect is Effect.REMOVE
    return (removes and row.cell in _NOT_FOUND) or (call.is_negative and row.cell.startswith("4"))
