"""The names of the functions of registers and key-value stores, by what they do."""

from __future__ import annotations

from typing import Final

from dscheck.histories.history import MICRO_KINDS, READ, WRITE
from dscheck.specifications.meanings import declared_functions

_FUNCTIONS: Final = (*declared_functions("register").values(), *declared_functions("kv").values())
CAS: Final = "cas"
READS: Final = frozenset({MICRO_KINDS[READ], *(one.name for one in _FUNCTIONS if one.is_read_only)})
"""Names of the functions that read one key."""
WRITES: Final = frozenset({MICRO_KINDS[WRITE], *(one.name for one in _FUNCTIONS)} - READS - {CAS})
"""Names of the functions that write one key."""
OVERWRITES: Final = WRITES - {"append"}
"""Names of the writes that replace the whole value."""
TRANSACTIONS: Final = frozenset({"txn", "transaction", "t"})
