"""The names of the functions of registers and key-value stores, by what they do."""

from typing import Final

from dscheck.histories.history import MICRO_KINDS, READ, WRITE
from dscheck.specifications.meanings import declared_functions

_FUNCTIONS: Final = (*declared_functions("register").values(), *declared_functions("kv").values())
CAS: Final = "cas"
READS: Final = frozenset(
    {MICRO_KINDS[READ], *(function.name for function in _FUNCTIONS if function.is_read_only)}
)
WRITES: Final = frozenset({MICRO_KINDS[WRITE], *(function.name for function in _FUNCTIONS)} - READS - {CAS})
OVERWRITES: Final = WRITES - {"append"}
"""Names of the writes that replace the whole value."""
TRANSACTIONS: Final = frozenset({"txn", "transaction", "t"})
"""Names of the function that runs a transaction."""
