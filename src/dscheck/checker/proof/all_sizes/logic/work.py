"""The limit of a proof's work. It needs no clock, so a proof ends in the same way on every machine."""

from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from dscheck.checker.proof.all_sizes.logic.terms import count_terms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

SECOND: Final = 1_000_000
"""The work that takes about one second."""
_WORK_PER_TERM: Final = 25


class OutOfWork(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """The limit is reached."""


class Work:
    def __init__(self, limit: float, on_spent: Callable[[], None] = lambda: None) -> None:
        """`on_spent` reports progress, and may raise."""
        self._limits, self._on_spent, self._counted = [limit], on_spent, 0.0
        self.queries = 0
        """The number of calls to Z3."""

    @property
    def spent(self) -> float:
        return self._counted + _WORK_PER_TERM * count_terms()

    @contextmanager
    def limited_to(self, share: float) -> Iterator[None]:
        """Allow a block only a share of the work that is left."""
        self._limits.append(self.spent + share * (self._limits[-1] - self.spent))
        try:
            yield
        finally:
            self._limits.pop()

    @contextmanager
    def beyond_share(self) -> Iterator[None]:
        """Lift the innermost limit for a block."""
        lifted = self._limits.pop()
        try:
            yield
        finally:
            self._limits.append(lifted)

    def add(self, amount: float) -> None:
        """Count work at a point where the proof must not stop, such as between two commands to Z3."""
        self._counted += amount

    def spend(self, amount: float = 0) -> None:
        """Raises OutOfWork."""
        self._counted += amount
        self._on_spent()
        if self.spent > self._limits[-1]:
            raise OutOfWork
