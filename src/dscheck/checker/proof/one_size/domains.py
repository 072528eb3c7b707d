"""The finite set of values that each state slot may hold in a proof.

A domain starts with the values of the base case. In each round, it grows by the values that steps write:

    >>> domains = Domains([[0, 1], [0]])
    >>> domains.add([(1, 2)])  # a step writes value 2 to slot 1
    >>> dict(domains)
    {0: (0, 1), 1: (0, 2)}

This repeats until no step adds a value; the domains are then *closed*. "Every slot is in its domain" is
proved along with the invariants, like TypeOK in TLA+, so the proof is sound however the domains were found.
If they keep growing, as for an unbounded counter, the proof can still find a counterexample, but cannot
succeed.
"""

from collections.abc import Iterable, Sequence
from typing import Final

MAX_ADDED_VALUES: Final = 2_000
"""If steps add more values, the domains count as unbounded."""
MAX_ROUNDS: Final = 40
"""The same for more calls of `add`. An unbounded counter gains one value in each."""


class Domains(dict[int, tuple[int, ...]]):
    """The value codes that each state slot may hold."""

    def __init__(self, seen: Iterable[Sequence[int]]) -> None:
        super().__init__((slot, tuple(sorted(numbers))) for slot, numbers in enumerate(seen))
        self._seen = dict(self)
        self._rounds = self._added = 0
        self.is_closed = True
        """True until the domains hit a limit, even while they still grow.

        Once it is false, the domains will never be closed: steps may write values outside them.
        """

    @property
    def is_check_due(self) -> bool:
        """Whether to look for a counterexample before the domains are complete: in rounds 2, 4, 8, ...

        An early counterexample saves the remaining rounds, and the doubling keeps these checks few.
        """
        return self._rounds > 1 and self._rounds.bit_count() == 1

    def has(self, slot: int, number: int) -> bool:
        """Return whether a slot may hold a value. A slot without a domain holds only 0, its default."""
        return number in self.get(slot, (0,))

    def add(self, new_values: Iterable[tuple[int, int]]) -> None:
        """Add (slot, value) pairs. Past the limits, give up, and revert to the values of the base case."""
        self._rounds += 1
        for slot, number in new_values:
            if not self.has(slot, number):
                self[slot] = tuple(sorted((*self.get(slot, (0,)), number)))
                self._added += 1
        if self._rounds > MAX_ROUNDS or self._added > MAX_ADDED_VALUES:
            self.clear()
            self.update(self._seen)
            self.is_closed = False
