"""How a bank is checked. Each call is a transaction, and its checker is `isolation.bank`."""

import numpy as np

from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS
from dscheck.consistency.groups import Rows
from dscheck.consistency.type_interface.data_type import DataType
from dscheck.histories.history import History
from dscheck.histories.values import Codes
from dscheck.specifications.bank import Bank


class BankType(DataType):
    specification = Bank
    is_transactional = True
    relaxation = "cell_types:AccountCells"

    def list_further_levels(self, requested: str) -> tuple[str, ...]:
        # The calls of a bank cannot decide a weak isolation level, but they do show lost money.
        return BANK_LEVELS

    def correct_accesses(self, history: History, rows: Codes, reads: Rows, writes: Rows) -> tuple[Rows, Rows]:
        """A transfer has a result, but only a read of balances can show whether it was lost."""
        is_transfer = np.isin(history.functions, ["transfer"])[history.function[rows]]
        return ~is_transfer, writes
