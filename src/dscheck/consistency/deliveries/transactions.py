"""Transactions on logs: dependency cycles and torn writes.

    ann   txn send(a), poll() -> b
    bob   txn send(b), poll() -> a

Each has read the other's record, so each must have committed first. Such a cycle of write-read dependencies
is impossible for consumers that read only committed records.

Kafka interleaves the sends of open transactions, so cycles with a write-write dependency are normal there
(`allowed-error-types` in Jepsen's kafka workload). They violate only isolation levels such as read committed
(Adya's G0 and G1c), which are checked only on request.

A torn write is a transaction that timed out, and of which some records are in the log and others are not.
"""

from bisect import bisect_right
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from itertools import accumulate, pairwise
from math import inf
from typing import NamedTuple

from dscheck.consistency.log_records import LogRecord, get_offset
from dscheck.histories.history import History


class Dependency(NamedTuple):
    """An edge from the transaction of one record to that of another."""

    kind: str
    """wr: `after` is a poll of the send `before`; ww: it is the next send in the partition."""
    before: LogRecord
    after: LogRecord


def list_write_reads(senders: Mapping[LogRecord, LogRecord], polled: Iterable[LogRecord]) -> list[Dependency]:
    pairs = ((senders.get(poll), poll) for poll in polled)
    return [Dependency("wr", send, poll) for send, poll in pairs if send is not None and send.row != poll.row]


def list_write_writes(sends: Iterable[LogRecord]) -> list[Dependency]:
    """Return the write-write dependencies of sends whose offsets are known and distinct."""
    pairs = pairwise(sorted(sends, key=lambda send: (send.key, send.offset)))
    return [
        Dependency("ww", before, after)
        for before, after in pairs
        if before.key == after.key and before.row != after.row
    ]


def find_cycle(dependencies: Iterable[Dependency], through: str) -> list[Dependency]:
    """Return a cycle that has a dependency of the kind `through`; empty if there is none."""
    edges = defaultdict[int, dict[int, Dependency]](dict)
    # Of two dependencies between the same transactions, the one of the kind `through` is kept.
    for edge in sorted(dependencies, key=lambda edge: edge.kind == through):
        edges[edge.before.row][edge.after.row] = edge
    candidates = [edge for targets in edges.values() for edge in targets.values() if edge.kind == through]
    component = _number_components(edges) if candidates else {}
    for edge in candidates:
        if component[edge.before.row] == component[edge.after.row]:
            return [edge, *_find_shortest_path(edges, edge.after.row, edge.before.row)]
    return []


def _number_components(edges: Mapping[int, Mapping[int, Dependency]]) -> dict[int, int]:
    import networkx as nx  # slow to import

    graph: nx.DiGraph[int] = nx.DiGraph()
    graph.add_edges_from((source, target) for source, targets in edges.items() for target in targets)
    components = enumerate(nx.strongly_connected_components(graph))
    return {row: number for number, rows in components for row in rows}


def _find_shortest_path(
    edges: Mapping[int, Mapping[int, Dependency]], source: int, target: int
) -> list[Dependency]:
    """Search breadth-first. The target must be reachable."""
    reached, todo = dict[int, Dependency](), deque([source])
    while target not in reached:
        for row, edge in edges.get(todo.popleft(), {}).items():
            if row not in reached:
                reached[row] = edge
                todo.append(row)
    path = [reached[target]]
    while path[-1].before.row != source:
        path.append(reached[path[-1].before.row])
    return path[::-1]


def find_path_against_real_time(history: History, dependencies: Sequence[Dependency]) -> list[Dependency]:
    """Return a path of dependencies whose last transaction completed before the first began.

    Suppose that B polled a record of A, and C polled one of B. If A ran from 5 to 6, B from 1 to 7 and C from
    2 to 3, each dependency is possible alone, but C depends on A although it ended before A began. To find
    such a path, the latest invocation is passed along the edges in topological order: here 5, from A to B to
    C.

    The result is empty if there is no such path, or if the dependencies are cyclic themselves.
    """
    incoming = defaultdict[int, dict[int, Dependency]](dict)
    for edge in dependencies:
        incoming[edge.after.row][edge.before.row] = edge
    try:
        order = list(TopologicalSorter(incoming).static_order())
    except CycleError:
        return []
    # For each transaction: the latest invocation among it and its ancestors, and the edge toward that one.
    latest_invocation, via = dict[int, int](), dict[int, Dependency]()
    for row in order:
        latest_invocation[row] = int(history.invoked[row])
        for source, edge in incoming.get(row, {}).items():
            if latest_invocation[source] > latest_invocation[row]:
                latest_invocation[row], via[row] = latest_invocation[source], edge
        if latest_invocation[row] > history.returned[row]:
            path = [via[row]]
            while path[-1].before.row in via:
                path.append(via[path[-1].before.row])
            return path[::-1]
    return []


class PartitionCoverage:
    """The offset ranges that consumers covered in one partition, and real-time bounds on a send's offset."""

    def __init__(
        self,
        history: History,
        records: Sequence[LogRecord],
        successive_polls: Iterable[tuple[LogRecord, LogRecord]],
    ) -> None:
        """Index one partition.

        Args:
            records: the records that were acknowledged or polled.
            successive_polls: pairs of records that one consumer polled in succession. It has passed, or
                covered, all offsets from the first to the second.
        """
        timed = records if history.ordered_in_time else ()
        by_return = sorted((int(history.returned[record.row]), get_offset(record)) for record in timed)
        self._returns = [position for position, _ in by_return]
        self._greatest = [-1, *accumulate((offset for _, offset in by_return), max)]
        """At index i, the greatest offset among the first i records to complete."""
        self._starts: list[int] = []
        self._ends: list[int] = []
        """The first and the last offset of each covered range. The ranges are disjoint and sorted."""
        for low, high in sorted(
            (get_offset(before), get_offset(after)) for before, after in successive_polls
        ):
            if self._ends and low <= self._ends[-1] + 1:
                self._ends[-1] = max(high, self._ends[-1])
            elif low <= high:
                self._starts.append(low)
                self._ends.append(high)

    def find_last_offset_before(self, moment: int) -> int:
        """Return the greatest offset that was known to be in use at a position in the history, or -1."""
        return self._greatest[bisect_right(self._returns, moment)]

    def is_covered(self, low: int, high: int) -> bool:
        """Whether consumers passed all offsets strictly between these."""
        index = bisect_right(self._starts, low + 1) - 1
        return low + 1 >= high or (index >= 0 and high - 1 <= self._ends[index])


def find_torn_writes(
    history: History,
    sends: Sequence[LogRecord],
    first_polls: Mapping[LogRecord, LogRecord],
    located: Mapping[str, Sequence[LogRecord]],
    partitions: Mapping[str, PartitionCoverage],
) -> Iterator[tuple[LogRecord, LogRecord, LogRecord]]:
    """Yield each send of a timed-out transaction that is missing although another of its sends was polled.

        ann   txn send(a), send(b), send(c)    timed out, so no offsets are known
        bob   poll() -> a at offset 0, c at offset 1

    The poll of a shows that the transaction committed, so b must be in the log too. The offset of b is
    unknown, but it has two bounds in its partition:

    * It is above `low`: the offsets of the transaction's earlier sends, and all offsets that were in use when
      the transaction began.
    * It is below `high`: the offsets of the transaction's later sends, and of the sends that began after the
      first poll of this transaction's records had completed.

    If consumers have passed all offsets between the bounds without receiving b, then b is missing. Here the
    bounds are 0 and 1. Without an upper bound, b may still lie ahead of all consumers.

    Args:
        sends: the sends of one transaction, in order.
        first_polls: the first poll of each send that was polled.
        located: by partition, all sends whose offsets are known.
        partitions: the coverage of the partitions that are to be examined.

    Yields:
        The missing send, a poll of another send, and the record that bounds the range from above.
    """
    polls = (first_polls[send] for send in sends if send in first_polls)
    first_poll = min(polls, key=lambda poll: history.returned[poll.row])
    committed = history.returned[first_poll.row] if history.ordered_in_time else inf
    for index, send in enumerate(sends):
        if send in first_polls or send.key not in partitions:
            continue
        earlier = [
            get_offset(first_polls[other])
            for other in sends[:index]
            if other in first_polls and other.key == send.key
        ]
        later = [
            first_polls[other]
            for other in sends[index + 1 :]
            if other in first_polls and other.key == send.key
        ]
        later += [other for other in located[send.key] if history.invoked[other.row] > committed]
        low = max([partitions[send.key].find_last_offset_before(int(history.invoked[send.row])), *earlier])
        high = min((record for record in later if record.offset is not None), key=get_offset, default=None)
        if high is not None and partitions[send.key].is_covered(low, get_offset(high)):
            yield send, first_poll, high
