"""Detects methods that keep reading the whole of a large dict or set, so that a log takes quadratic time.

An example is the invariant `all(n >= 0 for n in self.stock.values())`, if each event adds an item. The
progress line and the result then say: "no_debt reads all of stock (5,000 entries) each time".
"""

from collections import Counter
from typing import Final

from dscheck.checker.notation.run import Collection

_MIN_SIZE: Final = 100
_MIN_TOTAL: Final = 200_000
"""Reading this many entries takes about a second."""


class Scans:
    def __init__(self) -> None:
        self._totals: Counter[tuple[str, Collection]] = Counter()
        self._sizes: dict[Collection, int] = {}
        self.has_listed_keys = False
        """Whether a method has listed several keys of a dict, and so may depend on their order."""

    def count(self, method: str, collection: Collection, size: int) -> None:
        if size >= _MIN_SIZE:
            self._totals[method, collection] += size
            self._sizes[collection] = size

    def describe_slowest(self) -> str:
        """Name the method that has listed the most entries; empty if that took little time."""
        if self._totals.total() < _MIN_TOTAL:
            return ""
        [((method, collection), _)] = self._totals.most_common(1)
        return f"{method} reads all of {collection} ({self._sizes[collection]:,} entries) each time"

    def advise(self) -> list[str]:
        advice = (
            "to make the time linear, `require` the condition in each step, for the entry that it changes; "
            "keep a total or a reverse index in a variable of its own"
        )
        return [f"{slowest}, which is slow", advice] if (slowest := self.describe_slowest()) else []
