"""Match the messages of a queue with deliveries that can be their last, and return those that are left over.

A delivery can be that of a message if it has its element, and returned after the message was sent. In a queue
with acks, the delivery must also reach an *exit* of its window, such as an ack. That is a problem of maximum
flow. A unit of flow goes from a message to a delivery, along the window, and out through an exit:

    window     take -> a    take -> b    nack    ack
    capacity             1            2       1

The capacity between two calls is the number of open deliveries. So only one of a and b can pass the nack, and
reach the ack. A greedy guess gives a first flow, so that only the messages which it misses need a search.
"""

from bisect import insort
from collections.abc import Iterator
from typing import Final

import numpy as np

from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.settlements import Windows, count_open
from dscheck.consistency.groups import Rows, running_max_by_group
from dscheck.histories.history import INFO
from dscheck.histories.values import Codes

_NONE: Final = -1


class Accounting:
    """Messages are given as rows, and returned in the order of their elements."""

    def __init__(self, calls: QueueCalls) -> None:
        self._calls, history = calls, calls.history
        puts = calls.puts[np.lexsort((history.process[calls.puts], calls.element[calls.puts]))]
        is_retry = (np.diff(calls.element[puts]) == 0) & (np.diff(history.process[puts]) == 0)
        is_retry &= history.outcome[puts[:-1]] == INFO
        first_attempts = np.maximum.accumulate(np.where(is_retry, 0, np.arange(1, len(puts))))
        self.sent_at = calls.sent_at.copy()
        """As in `QueueCalls`, but a broker may recognise a retry, and keep only the put that timed out."""
        self.sent_at[puts[1:]] = calls.sent_at[puts[first_attempts]]

    def find_undelivered(self, messages: Codes, deliveries: Codes) -> Codes:
        """Return the messages that get none of these deliveries."""
        messages = self._calls.sort(messages, self.sent_at)
        partners = self._match(messages, deliveries)
        return np.delete(messages, partners[partners != _NONE])

    def find_unsettled(self, messages: Codes, windows: Windows, is_candidate: Rows, *, exits: Codes) -> Codes:
        """Return the messages that get no delivery which reaches an exit.

        Args:
            is_candidate: the calls of `windows` that are deliveries, and may be used.
            exits: for each call of `windows`, how many deliveries can leave there.
        """
        calls, rows = self._calls, windows.row
        messages = calls.sort(messages, self.sent_at)
        is_candidate = is_candidate & (calls.count(messages)[calls.element[rows]] > 0)
        chosen = self._guess(windows, is_candidate, exits)
        partners = np.full(len(rows), _NONE)
        partners[chosen] = self._match(messages, rows[chosen])
        left = np.delete(np.arange(len(messages)), partners[partners != _NONE])
        if not calls.count(rows[is_candidate])[calls.element[messages[left]]].any():
            return messages[left]
        network = _Network(calls, messages, self.sent_at, windows, is_candidate, exits, partners)
        return messages[[message for message in left.tolist() if not network.augment(message)]]

    def _match(self, messages: Codes, deliveries: Codes) -> Codes:
        """Return, for each delivery, the index of its message, if any. The messages must be sorted.

        Each delivery takes the latest message that it can, so those that remain fit the most other ones.
        """
        calls = self._calls
        order = np.lexsort((-calls.history.returned[deliveries], calls.element[deliveries]))
        deliveries = deliveries[order]
        elements, ranks = calls.element[deliveries], calls.rank(deliveries)
        # A delivery takes the last message that was sent in time, or else the one before that of the previous
        # delivery. So its position is a running minimum.
        reach = calls.count_earlier(messages, deliveries, self.sent_at) + ranks
        top = int(reach.max(initial=0))
        positions = top - running_max_by_group(top - reach, elements) - ranks - 1
        firsts = np.searchsorted(calls.element[messages], elements)
        partners = np.empty_like(order)
        partners[order] = np.where(positions >= 0, firsts + positions, _NONE)
        return partners

    def _guess(self, windows: Windows, is_candidate: Rows, exits: Codes) -> Codes:
        """Return the indices of deliveries that can all reach an exit.

        An exit prefers a message that never came back, and then the latest. That is right in most runs.
        """
        calls, size = self._calls, len(windows.row)
        elements = np.maximum(calls.element[windows.row], 0)
        came_back = (calls.count(calls.puts)[elements] <= 1) & (windows.row < calls.last_delivery[elements])
        priorities = np.where(is_candidate, np.arange(size) + size * ~came_back, _NONE)
        waiting: list[int] = []
        chosen = []
        for priority, exit_count, capacity in zip(
            priorities.tolist(), exits.tolist(), _list_capacities(windows).tolist(), strict=True
        ):
            if priority != _NONE:
                insort(waiting, priority)
            if exit_count:
                chosen += waiting[-exit_count:]
                del waiting[-exit_count:]
            if len(waiting) > capacity:
                del waiting[: len(waiting) - capacity]
        return np.array(chosen, np.int64) % max(size, 1)


def _list_capacities(windows: Windows) -> Codes:
    return np.where(windows.is_last, 0, windows.open)


class _Network:
    """A flow, and the search for augmenting paths.

    The nodes are the indices of the calls of the windows, and then those of the messages.
    """

    def __init__(
        self,
        calls: QueueCalls,
        messages: Codes,
        sent_at: Codes,
        windows: Windows,
        is_candidate: Rows,
        exits: Codes,
        partners: Codes,
    ) -> None:
        """`partners` has, for each call that is a used delivery, the index of its message."""
        self._size = len(windows.row)
        is_used = partners != _NONE
        flows = count_open(is_used - exits, windows.window)
        self._flows: list[int] = flows.tolist()
        """From each call to the next."""
        self._capacities: list[int] = _list_capacities(windows).tolist()
        self._free_exits: list[int] = (exits - (np.roll(flows, 1) + is_used - flows)).tolist()
        self._partners: list[int] = np.where(is_used, partners + self._size, _NONE).tolist()
        # A message can take the candidates from its entry in `_starts` up to that in `_ends`.
        candidates = np.flatnonzero(is_candidate)
        returned, elements = calls.history.returned[windows.row[candidates]], calls.element[messages]
        span = int(max(returned.max(), sent_at.max()) - sent_at.min()) + 1
        positions = calls.element[windows.row[candidates]] * span + returned - sent_at.min()
        self._candidates: list[int] = candidates[np.argsort(positions)].tolist()
        positions.sort()
        self._starts = np.searchsorted(
            positions, elements * span + sent_at[messages] - sent_at.min()
        ).tolist()
        self._ends = np.searchsorted(positions, (elements + 1) * span).tolist()
        self._dead_ends = set[int]()
        """The nodes that reach no free exit. Further flow cannot change that."""
        self._dead_starts: dict[int, int] = {}
        """By an entry of `_ends`, the position from which all candidates up to it lead to dead ends."""

    def augment(self, message: int) -> bool:
        """Find a delivery for the message with this index, if need be by rematching others."""
        start = self._size + message
        parents, frontier = {start: (start, _NONE)}, [start]
        scanned: dict[int, int] = {}
        for node in frontier:
            for target, delivery in self._list_edges(node, scanned):
                if target not in parents and target not in self._dead_ends:
                    parents[target] = node, delivery
                    if target < self._size and self._free_exits[target]:
                        self._send(parents, target)
                        return True
                    frontier.append(target)
        self._dead_ends.update(frontier)
        self._dead_starts |= scanned
        return False

    def _list_edges(self, node: int, scanned: dict[int, int]) -> Iterator[tuple[int, int]]:
        """Yield each successor in the residual network, with the delivery that a message takes on the way."""
        if node >= self._size:
            start, end = self._starts[node - self._size], self._ends[node - self._size]
            stop = scanned.get(end, self._dead_starts.get(end, end))
            if start < stop:
                scanned[end] = start
            for position in range(start, stop):
                delivery = self._candidates[position]
                partner = self._partners[delivery]
                yield (delivery if partner == _NONE else partner), delivery
            return
        if self._flows[node] < self._capacities[node]:
            yield node + 1, _NONE
        if self._flows[node - 1]:
            yield node - 1, _NONE
        if self._partners[node] != _NONE:
            yield self._partners[node], _NONE

    def _send(self, parents: dict[int, tuple[int, int]], node: int) -> None:
        self._free_exits[node] -= 1
        while (parent := parents[node][0]) != node:
            if parent >= self._size:
                self._partners[parents[node][1]] = parent
            elif node >= self._size:
                self._partners[parent] = _NONE
            else:
                self._flows[min(parent, node)] += node - parent
            node = parent
