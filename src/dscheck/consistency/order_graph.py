"""A graph of constraints on the order of a history's operations, and the search for a cycle in it.

Real time can order almost every pair of operations. To keep the number of edges linear, such an order is a
chain of auxiliary nodes, which an operation joins at one place and leaves at another.
"""

import numpy as np

from dscheck import _engine
from dscheck.histories.history import NEVER, History
from dscheck.histories.values import Codes


class OrderGraph:
    """The first nodes are the rows of the history."""

    def __init__(self, history: History) -> None:
        self._history, self._node_count = history, len(history)
        self._sources: list[Codes] = []
        self._targets: list[Codes] = []

    def add_nodes(self, count: int) -> Codes:
        self._node_count += count
        return np.arange(self._node_count - count, self._node_count)

    def add_edges(self, sources: Codes, targets: Codes) -> None:
        self._sources.append(sources)
        self._targets.append(targets)

    def add_real_time(self) -> None:
        """Order each operation before those that began after it had returned."""
        history = self._history
        completed = np.flatnonzero(history.returned != NEVER)
        completed = completed[np.argsort(history.returned[completed])]
        moments = self.add_nodes(len(completed))
        self.add_edges(completed, moments)
        self.add_edges(moments[:-1], moments[1:])
        earlier_counts = np.searchsorted(history.returned[completed], history.invoked)
        followers = np.flatnonzero(earlier_counts)
        self.add_edges(moments[earlier_counts[followers] - 1], followers)

    def find_cycle(self) -> list[int]:
        """Return the rows of a short cycle, in its order; none if there is no cycle."""
        sources = np.concatenate(self._sources).astype(np.uint32)
        targets = np.concatenate(self._targets).astype(np.uint32)
        row_count = len(self._history)
        return [node for node in _engine.find_short_cycle(row_count, sources, targets) if node < row_count]
