"""Allow for a column of times to live, when the data type has no expiry.

    op   key  value  ttl_ms  start_ms  end_ms
    put  x    1      50      100       105
    get  x                   200       205

The read finds nothing, but that is no lost write: the key has expired. Only `versioned-kv` models that. For
any other data type, `allow_expiry` makes such a read indeterminate. That may hide a violation, so the verdict
is "holds" only if the history also passes with the read as it was recorded.

The opposite case is a value that is still read after its time to live. That is not checked, so it makes the
verdict undecided.

A lifetime is a parsed time to live, in nanoseconds, or NEVER for no expiry.
"""

from contextlib import suppress
from functools import partial
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Omission
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import with_unknown_outcomes
from dscheck.histories.formats.columns.parsing.dates import rewrite_durations
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.history import FAIL, NEVER, OK, READ, History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.tables.cells import UNITS, is_error, parse_time
from dscheck.histories.tables.fields import Rows, group_rows
from dscheck.histories.values import NIL
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.meanings import meanings

_MAX_LIFETIME: Final = 10**9
"""A cell with this number or more may be a timestamp of the expiry, and not a duration."""


def allow_expiry(table: Table, history: History, rows: Rows, owners: Rows) -> History:
    """Make the operations indeterminate whose results expiry may explain.

    Args:
        rows: the row of the table that each operation begins in.
        owners: for each row of the table, the row that its operation begins in.
    """
    if not table.has("ttl"):
        return history
    lifetimes = np.full(len(owners), NEVER)
    # an operation with several rows has the shortest lifetime of any of them
    np.minimum.at(lifetimes, owners, table.fields["ttl"].parse(partial(_parse_lifetime, table), np.int64))
    header = table.roles.header("ttl")
    remedy = ColumnRemedy(f"if keys did not expire, use {format_option('columns', 'ttl=')}")
    reason = f"a value was read after it may have expired, by column {header}"
    late = _count_late_reads(history, lifetimes[rows])
    full_remedy = remedy
    if "ttl" not in table.roles.units:
        full_remedy = ColumnRemedy(
            f"give the unit, as in {format_option('columns', f'ttl={header}:s')}; {remedy}"
        )
    history = with_account(
        history,
        left_out=[Omission("expiry", late, reason, full_remedy, may_hide_violation=True, name="late-expiry")],
    )
    if not (affected := _mark_affected(history, lifetimes[rows])).any():
        return history
    reason = f"the key may have expired, by column {header}: counted as unknown"
    omission = count_omission(
        int(affected.sum()), "result", reason, remedy=remedy, may_hide=True, name="possible-expiry"
    )
    return with_unknown_outcomes(history, affected, omission)


def _count_late_reads(history: History, lifetimes: npt.NDArray[np.int64]) -> int:
    """Count the successful reads that returned a value after the lifetime of every write of that value.

    A write takes effect by its end, so its lifetime is over at its end plus the lifetime. For the put in the
    example, that is at 155 ms. Without times, or with transactions, no read is counted.
    """
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None or history.micro is not None:
        return 0
    is_read = history.calls(
        *(name for name, function in meanings(history.functions).items() if function.is_lookup)
    )
    value = np.where(is_read, history.result, history.argument)
    pairs, _ = group_rows(*(np.unique(codes, return_inverse=True)[1] for codes in (history.key, value)))
    writes = ~is_read & (history.outcome != FAIL) & (value != NIL)
    expires = (lifetimes != NEVER) & (ends != NEVER)
    # the latest expiry of each pair of a key and a value; -NEVER if it was never written
    expiries = np.full(len(history), -NEVER)
    np.maximum.at(expiries, pairs[writes], np.where(expires, ends + lifetimes, NEVER)[writes])
    latest = expiries[pairs]
    return int((is_read & (history.outcome == OK) & (latest != -NEVER) & (starts > latest)).sum())


def _mark_affected(history: History, lifetimes: npt.NDArray[np.int64]) -> npt.NDArray[np.bool_]:
    """Mark the successful operations whose result may have been changed by the expiry of their key.

    A key may expire from the start of a write plus its lifetime on; in the example, from 150 ms. Of the
    operations that end at that time or later, these are marked:

        operation                           marked   reason
        a write that replaces the value     no       it does not depend on the old value
        a read that found nothing           yes      the key may have expired
        a read that found a value           no       an expired key has no value; but see below
        a delete, cas, append, increment    yes      its result may depend on whether the key existed

    After an expiry, an increment starts again from 0, so a later read may find a value that is too small. On
    a key with such updates (`depends_on_state`), reads that found a value are therefore marked too.

    With transactions, times are not compared: if any lifetime is given, each that found nothing is marked.
    """
    if history.micro is not None:
        return _mark_transactions(history) & bool((lifetimes != NEVER).any())
    declared = meanings(history.functions).items()
    is_read = history.calls(*(name for name, function in declared if function.is_lookup))
    overwrites = history.calls(*(name for name, function in declared if function.overwrites))
    deletes = history.calls(*(name for name, function in declared if function.deletes_key))
    is_cas = history.calls(
        *(name for name, function in declared if function.argument is ArgumentKind.OLD_AND_NEW)
    )
    starts, ends = history.invoke_time, history.return_time
    expiring = ~is_read & (history.outcome != FAIL) & (lifetimes != NEVER)
    keys = np.unique(history.key, return_inverse=True)[1]
    # the earliest expiry of each key; without times, a key with a lifetime may expire at once
    expiries = np.full(len(history), NEVER)
    np.minimum.at(
        expiries, keys[expiring], -NEVER if starts is None else starts[expiring] + lifetimes[expiring]
    )
    is_late = expiries[keys] != NEVER if ends is None else expiries[keys] <= ends
    depends_on_state = ~(is_read | overwrites | deletes | is_cas)
    found_something = is_read & (history.result != NIL) & ~np.isin(keys, keys[depends_on_state])
    affected: npt.NDArray[np.bool_] = is_late & (history.outcome == OK) & ~found_something
    affected &= ~overwrites
    return affected


def _mark_transactions(history: History) -> npt.NDArray[np.bool_]:
    marked = np.zeros(len(history), np.bool_)
    if (micro := history.micro) is not None:
        rows = micro.owners()
        marked[rows[(micro.kind == READ) & (micro.value == NIL)]] = True
    marked &= history.outcome == OK
    return marked


def _parse_lifetime(table: Table, cell: Any) -> int:
    """Return the shortest lifetime in ns that a cell may mean; NEVER for no expiry (empty, 0 or negative).

    A cell such as `1.5s` has its own unit. A bare number has the unit of its column, or else is taken as
    milliseconds. But if the table's times have no unit either, and were taken as nanoseconds, so is the cell.
    A cell that is not understood, or that may be the time of expiry, gives 0: the key may expire at once.
    """
    if not is_error(cell):  # it is empty, false or 0, which means "none" in a column of errors too
        return NEVER
    durations, unit = rewrite_durations([str(cell)])
    if durations:
        return int(durations[str(cell)]) * UNITS[unit] or NEVER
    with suppress(ValueError):
        amount = parse_time(cell, "ns") or 0
        if amount <= 0:
            return NEVER
        unit = table.roles.units.get("ttl") or ("ns" if "ns" in table.units.defaulted.values() else "ms")
        return int(amount * UNITS[unit]) if amount < _MAX_LIFETIME else 0
    return 0
