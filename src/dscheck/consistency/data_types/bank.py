"""How a bank is checked. Its checker is `isolation.bank`."""

from __future__ import annotations

from typing import Final

import numpy as np

from dscheck.consistency.data_types.data_type import DataType
from dscheck.consistency.groups import Rows
from dscheck.histories.history import History
from dscheck.histories.values import Codes
from dscheck.specifications.bank import Bank

BANK_LEVELS: Final = ("constant-total", "non-negative-balances")


class BankType(DataType):
    specification = Bank
    is_transactional = True

    def list_further_levels(self, requested: str) -> tuple[str, ...]:
        return BANK_LEVELS  # a bank history cannot decide weak levels

    def correct_accesses(self, history: History, rows: Codes, reads: Rows, writes: Rows) -> tuple[Rows, Rows]:
        return ~np.isin(history.functions, ["transfer"])[history.function[rows]], writes
