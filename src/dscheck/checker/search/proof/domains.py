"""The finite set of values that each slot (state variable) may hold in a proof.

A domain starts with the values seen in the base case, and grows by the values that steps write, up to a
fixed point or a limit. "Every slot is in its domain" is proved along with the invariants, like TypeOK in
TLA+, so the proof is sound however the domains were found.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

MAX_ADDED_VALUES: Final = 2_000
"""If steps add more values, the closure is abandoned."""
MAX_ROUNDS: Final = 40
"""Rounds of adding values. An unbounded counter gains one in each."""


class Domains(dict[int, tuple[int, ...]]):
    """The value numbers that each slot may hold."""

    def __init__(self, seen: Iterable[Sequence[int]]) -> None:
        super().__init__((slot, tuple(sorted(numbers))) for slot, numbers in enumerate(seen))
        self._seen = dict(self)
        self._rounds = self._added = 0
        self.is_closed = True
        """False once the domains have hit a limit. Steps may then write values outside them."""

    @property
    def is_check_due(self) -> bool:
        """Whether to look for a counterexample before the domains are complete: in rounds 2, 4, 8, ..."""
        return self._rounds > 1 and self._rounds.bit_count() == 1

    def has(self, slot: int, number: int) -> bool:
        """Return whether a slot may hold a value. A slot that was never written holds only 0."""
        return number in self.get(slot, (0,))

    def add(self, new_values: Iterable[tuple[int, int]]) -> None:
        """Add (slot, value) pairs. Past the limits, abandon the closure and revert to the initial values."""
        self._rounds += 1
        for slot, number in new_values:
            if not self.has(slot, number):
                self[slot] = tuple(sorted((*self.get(slot, (0,)), number)))
                self._added += 1
        if self._rounds > MAX_ROUNDS or self._added > MAX_ADDED_VALUES:
            self.clear()
            self.update(self._seen)
            self.is_closed = False
