"""Word the option `outcomes` that settles an ambiguous status, such as `--outcomes 409=fail`."""

import re
from typing import Final

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.option_names import format_option
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.remedies import StatusRemedy
from dscheck.histories.tables.cells import is_error

_CONDITIONS: Final = {
    "ok": "the call took effect",
    "absent": "nothing was found",
    "refused": "the comparison was false",
    "fail": "the call had no effect",
}
_HTTP_ERROR: Final = re.compile(r"[45]\d\d")
_QUOTABLE: Final = re.compile(r"[\w .:/-]{1,60}")
"""A word that is short, and has no character with a meaning in the option."""


def advise_on_status(table: Table, row: int, meaning: str) -> str:
    """Return the remedy for a row whose status probably has this meaning; empty if no option can name it."""
    outcome = table.fields["outcome"].words[row] if table.has("outcome") else ""
    errors = (column.words[row] for column in table.error_fields if is_error(column.cells[row]))
    # An error says more than an outcome such as `failed`, but an HTTP code covers more rows than a message.
    word = outcome if _HTTP_ERROR.fullmatch(outcome) else next(errors, outcome)
    if table.is_from_mapping or word in FLAG_CELLS or not _QUOTABLE.fullmatch(word):
        return ""
    likely, unknown = (format_option("outcomes", f"{word}={one}") for one in (meaning, "unknown"))
    return StatusRemedy(
        f"line {table.lines[row]:,} of {table.name} has {word}: if that means that "
        f"{_CONDITIONS[meaning]}, use {likely}; if it leaves the outcome open, use {unknown}"
    )
