"""Account for the columns of a table, or the fields of a log, that no operation was built from."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from dscheck.histories.accounting import name_omission, with_account
from dscheck.histories.history import History


def with_unused_columns(
    history: History,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int] | None,
    *,
    ignored: Collection[str] = (),
    named: Collection[str] = (),
) -> History:
    """Return the history with its unused columns in the account.

    Args:
        columns: the cells of each unused column, one for each row of the input.
        lines: for each row of a table, the `History.line` of the operation that it belongs to. None for the
            fields of a mapping, which have one cell for each operation of the history.
        ignored: the headers that the user declared harmless, besides those of the option `ignore`.
        named: the roles that the user has assigned, or declared absent, with the option `columns`.
    """
    return with_account(history, left_out=[name_omission("field" if lines is None else "column", columns)])
