"""Doubt a pass if a column that was read as opaque versions has numbers that do not rise.

    op   key  value  version
    put  x    a      7
    put  x    b      5

An opaque version, such as an ETag, may fall. But if the user expects these numbers to rise with each write,
the log has a violation that the check would not see.
"""

from collections.abc import Iterator

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.option_names import format_option
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.version_patterns import (
    get_values,
    is_store_wide,
    mark_writes,
    zip_rows,
)
from dscheck.histories.history import History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import COMPOUND, Codes


def doubt_order(log: Log, column: Field, numbers: Codes) -> Iterator[Omission]:
    """Yield a doubt if a write repeats or lowers a number."""
    history = log.history
    is_number = (numbers > 0) & (numbers < COMPOUND)
    # A 1 suggests a counter for each key, which may restart when the key is deleted or expires. So such keys
    # are left out. After a `delete_prefix`, that may be any key.
    if (numbers == 1).any():
        may_vanish = history.calls("delete") | log.mark_arguments("ttl", "lease")
        is_number &= ~np.isin(history.key, history.key[may_vanish]) & (
            "delete_prefix" not in history.functions
        )
    writes = mark_writes(log) & is_number
    # A delete may report a new number, or repeat that of the entry which it removes. So it is compared only
    # with operations on its own key, and it may repeat a number.
    invalid = _mark_falls(history, writes | (log.mark_ok("delete") & is_number), history.key, numbers)
    # For each operation, the counter that its number comes from: one for the store, or one for its key.
    counters = np.zeros_like(numbers) if is_store_wide(log, numbers) else history.key
    invalid |= _mark_falls(history, writes, counters, numbers)
    # a number must not be given to two writes that differ in key or value
    first_writes: dict[tuple[int, ...], tuple[int, ...]] = {}
    pairs = zip(
        zip_rows(writes, counters, numbers), zip_rows(writes, history.key, get_values(log)), strict=True
    )
    invalid[writes] |= np.array(
        [first_writes.setdefault(number, write) != write for number, write in pairs], np.bool_
    )
    if invalid.any():
        rising = format_option("columns", f"mod_revision={column.header}")
        opaque = format_option("columns", f"version={column.header}")
        remedy = ColumnRemedy(
            f"if it must rise with each write to the store, use {rising}; if not, use {opaque}"
        )
        reason = f"it does not rise on line {history.line[invalid][0]:,}"
        yield Omission(
            f"the order of column {column.header}",
            1,
            reason,
            remedy,
            may_hide_violation=True,
            name="version-order",
        )


def _mark_falls(history: History, rows: Mask, counters: Codes, numbers: Codes) -> Mask:
    """Mark those `rows` that began after one with the same counter and a higher number had returned."""
    calls = zip_rows(rows, np.arange(len(history)), counters, numbers)
    falls = np.zeros(len(history), np.bool_)
    highest: dict[int, int] = {}
    # sweep over all invocations and returns in the order of time, keeping the highest returned number
    for event in np.argsort(np.concatenate([history.invoked[rows], history.returned[rows]])).tolist():
        is_return, call = divmod(event, len(calls))
        row, counter, number = calls[call]
        if is_return:
            highest[counter] = max(number, highest.get(counter, 0))
        elif number < highest.get(counter, 0):
            falls[row] = True
    return falls
