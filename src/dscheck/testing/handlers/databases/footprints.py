"""What a request has touched. Two requests *conflict* if their order can matter.

>>> stock, prices = Footprint(reads=frozenset({"stock"})), Footprint(reads=frozenset({"prices"}))
>>> update = Footprint(writes=frozenset({"stock"}))
>>> update.conflicts_with(stock), update.conflicts_with(prices), UNKNOWN.conflicts_with(NOTHING)
(True, False, True)

A footprint may name more than its request has touched, but never less. So it is unknown unless all that
the request uses is known to be *harmless*: to depend on no other request, except through what is named.
"""

from collections.abc import Hashable
from typing import Final, NamedTuple


class Footprint(NamedTuple):
    """Its members stand for tables, keys and locks, and must be the same in each run."""

    reads: frozenset[Hashable] = frozenset()
    writes: frozenset[Hashable] = frozenset()
    takes_snapshot: bool = False
    """Whether it fixes what later reads of its transaction see, in any table."""
    commits_writes: bool = False
    is_unknown: bool = False

    def __or__(self, other: Footprint) -> Footprint:
        return Footprint(
            self.reads | other.reads,
            self.writes | other.writes,
            self.takes_snapshot or other.takes_snapshot,
            self.commits_writes or other.commits_writes,
            self.is_unknown or other.is_unknown,
        )

    def conflicts_with(self, other: Footprint) -> bool:
        return self._affects(other) or other._affects(self)

    def _affects(self, other: Footprint) -> bool:
        return (
            self.is_unknown
            or (self.commits_writes and other.takes_snapshot)
            or not (self.writes.isdisjoint(other.reads) and self.writes.isdisjoint(other.writes))
        )


NOTHING: Final = Footprint()
UNKNOWN: Final = Footprint(is_unknown=True)
SNAPSHOT: Final = Footprint(takes_snapshot=True)


class FootprintLog:
    """Collects what the clients of one database touch outside of steps, as when one disconnects."""

    def __init__(self) -> None:
        self.is_enabled = False
        """Whether the running test needs footprints. Otherwise, all of them may be unknown."""
        self.has_begun = False
        """Whether footprints have been enabled in this run. The test's body may then observe the order."""
        self.unknown_functions: set[str] = set()
        """The functions that clients have used since `has_begun`, and that may not be harmless.

        An unknown footprint is not enough for them. They may show the order of two other requests that do not
        conflict, as the ids of transactions do.
        """
        self._footprint = NOTHING

    def add(self, footprint: Footprint) -> None:
        self._footprint |= footprint

    def take(self) -> Footprint:
        """Return what was added since the last call."""
        footprint, self._footprint = self._footprint, NOTHING
        return footprint
