"""Refute the linearizability of a bank without a search, by bounds on the balance of each account.

    ann: read() -> {a: 10, b: 0}
    bob: transfer(from a, to b, 3)
    cat: read() -> {a: 10, b: 0}     b must have at least 3

Take two reads, one after the other. The second balance is at least the first, plus the credits that certainly
came between them, less the debits that may have. The upper bound is symmetric. A lost or repeated transfer
shifts all later balances, so of the many pairs of reads around it, some pair usually has a bound that is
tight enough.

To compare all pairs at once, the bound is split into one term for each read. That makes it lower by the
credits that overlap both reads, and so it stays valid.
"""

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import FAIL, NEVER, History
from dscheck.histories.values import Codes
from dscheck.specifications.bank import account_name, parse_transfer

_MAX_AMOUNT: Final = 1 << 36
"""Sums of smaller amounts fit in 64 bits."""
_MAX_SHOWN_TRANSFERS: Final = 12


class _Amounts(NamedTuple):
    """History rows with an amount each: the balances of one account, or the changes of it."""

    rows: Codes
    amounts: Codes

    def times(self, sign: int) -> _Amounts:
        return _Amounts(self.rows, sign * self.amounts)

    def select(self, mask: Any) -> _Amounts:
        return _Amounts(self.rows[mask], self.amounts[mask])

    def sum_before(self, positions: Codes, moments: Codes) -> Codes:
        """For each moment, add up the amounts whose position is earlier. `positions` is by history row."""
        order = np.argsort(positions[self.rows])
        sums: Codes = np.concatenate([[0], np.cumsum(self.amounts[order])])
        return sums[np.searchsorted(positions[self.rows][order], moments)]


def find_impossible_balance(history: History, balances: Mapping[int, Mapping[Any, Any]]) -> Witness | None:
    """Return two reads that no order of the transfers explains, if the bounds show any.

    `balances` has the reads by history row. They must all have the same accounts, of a single bank.
    """
    if not (balances and history.ordered_in_time):
        return None
    changes = _list_changes(history)
    for account in next(iter(balances.values())):
        reads = _to_amounts({row: read[account] for row, read in balances.items()})
        transfers = _to_amounts(changes[account_name(account)])
        if reads is None or transfers is None:
            continue
        for sign in (1, -1):
            if pair := _find_too_low(history, reads.times(sign), transfers.times(sign)):
                return _explain(history, account, reads.select(list(pair)), transfers, sign)
    return None


def _list_changes(history: History) -> defaultdict[Any, dict[int, Any]]:
    """Return, by account and history row, what each transfer that may have happened adds to the account."""
    is_refused = history.result == history.values.code(False)
    changes = defaultdict[Any, dict[int, Any]](dict)
    for row in np.flatnonzero(history.calls("transfer") & (history.outcome != FAIL) & ~is_refused).tolist():
        source, target, amount = parse_transfer(history.values.value(int(history.argument[row])))
        if source != target:
            changes[source][row], changes[target][row] = -amount, amount
    return changes


def _to_amounts(by_row: Mapping[int, Any]) -> _Amounts | None:
    """Return None unless all amounts are integers of moderate size."""
    if not all(type(amount) is int and abs(amount) < _MAX_AMOUNT for amount in by_row.values()):
        return None
    return _Amounts(np.fromiter(by_row, np.int64), np.fromiter(by_row.values(), np.int64))


def _find_too_low(history: History, reads: _Amounts, transfers: _Amounts) -> tuple[int, int] | None:
    """Return the indices of two reads of which the second has too low a balance; of several, a close pair."""
    invoked, returned = history.invoked, history.returned
    credits = transfers.select((transfers.amounts > 0) & (returned[transfers.rows] != NEVER))
    debits = transfers.select(transfers.amounts < 0)
    begins, ends = invoked[reads.rows], returned[reads.rows]
    # A base is a balance without the transfers. A later read's greatest must reach an earlier read's least.
    least_base = reads.amounts - credits.sum_before(invoked, ends) - debits.sum_before(returned, begins)
    greatest_base = reads.amounts - credits.sum_before(returned, begins) - debits.sum_before(invoked, ends)
    by_end = np.argsort(ends)
    earlier_counts = np.searchsorted(ends[by_end], begins)
    highest = np.maximum.accumulate(least_base[by_end])
    too_low = np.flatnonzero((earlier_counts > 0) & (greatest_base < highest[earlier_counts - 1]))
    if not len(too_low):
        return None
    second = int(too_low[ends[too_low].argmin()])
    earlier = by_end[: earlier_counts[second]]
    return int(earlier[least_base[earlier] > greatest_base[second]][-1]), second


def _explain(history: History, account: Any, pair: _Amounts, transfers: _Amounts, sign: int) -> Witness:
    (first, second), (before, after) = pair.rows.tolist(), pair.amounts.tolist()
    begins, ends = history.invoked[transfers.rows], history.returned[transfers.rows]
    is_between = (begins > history.returned[first]) & (ends < history.invoked[second])
    may_be_between = (ends > history.invoked[first]) & (begins < history.returned[second])
    certain = transfers.select(is_between & (sign * transfers.amounts > 0))
    optional = transfers.select(may_be_between & (sign * transfers.amounts < 0))
    bound = before + int(certain.amounts.sum() + optional.amounts.sum())
    sentence = (
        f"{format_transaction(history, second)} read {after:,} in account {format_value(account)}, but it "
        f"must have had {'at least' if sign > 0 else 'at most'} {bound:,}."
    )
    towards, away = ("to", "from") if sign > 0 else ("from", "to")
    detail = (
        f"{format_transaction(history, first)} read {before:,} before. In between, "
        f"{plural(len(certain.rows), 'transfer')} {towards} it ({certain.amounts.sum():+,}) certainly took "
        f"effect, and at most {len(optional.rows):,} {away} it ({optional.amounts.sum():+,})."
    )
    shown = [*certain.rows.tolist(), *optional.rows.tolist()]
    rows = [first, second, *(shown if len(shown) <= _MAX_SHOWN_TRANSFERS else ())]
    return Witness(operations=tuple(sorted(rows)), sentence=sentence, details=(detail,))
