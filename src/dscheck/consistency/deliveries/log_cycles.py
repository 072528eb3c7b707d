"""Report cycles of dependencies between the transactions of a log.

If two transactions each polled a record that the other sent, each must have committed first.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import compress

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.deliveries import transactions
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence
from dscheck.consistency.level_result import Edge
from dscheck.consistency.log_records import LogRecord, get_place
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.consistency.order_graph import OrderGraph


def find_circular_flow(log: IndexedLog, senders: Mapping[LogRecord, LogRecord]) -> Iterator[Occurrence]:
    """Find a cycle of transactions, each of which polled a record of its predecessor.

    `senders` maps polls to the sends of their records.
    """
    history, is_transaction = log.history, log.history.calls("txn")
    # A transaction's sends become visible only after its polls, so a cycle is impossible. Any other
    # operation that both sends and polls gives no such order: two of them can each send, and then each
    # poll the other's record. So the edges that start at such an operation are left out.
    is_atomic = is_transaction | ~np.isin(np.arange(len(history)), [poll.row for poll in log.polled])
    writers = np.array([send.row for send in senders.values()], np.int64)
    readers = np.array([poll.row for poll in senders], np.int64)
    is_edge = is_atomic[writers] & (writers != readers)

    def list_dependencies(cycle: list[int]) -> list[transactions.Dependency]:
        """Return the dependencies among the operations of a cycle."""
        is_inside = is_edge & np.isin(writers, cycle) & np.isin(readers, cycle)
        return transactions.list_write_reads(senders, sorted(compress(senders, is_inside), key=get_place))

    graph = OrderGraph(history)
    graph.add_edges(writers[is_edge], readers[is_edge])
    if cycle := graph.find_cycle():
        yield from report_cycle(log, "G1c", transactions.find_cycle(list_dependencies(cycle), "wr"))
    if not history.ordered_in_time:
        return
    # A chain of such dependencies is also impossible if its last operation ended before its first began. A
    # single dependency against real time is reported elsewhere, as a record that was never sent.
    is_edge &= history.invoked[writers] < history.returned[readers]
    graph = OrderGraph(history)
    graph.add_edges(writers[is_edge], readers[is_edge])
    graph.add_real_time()
    if path := transactions.find_path_against_real_time(history, list_dependencies(graph.find_cycle())):
        first, last = path[0].before, path[-1].after
        sentence = f"{log.format_client(last)} completed before {log.format_client(first)} was invoked"
        yield from report_cycle(log, "G1c-realtime", path, Edge(last.row, first.row, "real-time", sentence))


def report_cycle(
    log: IndexedLog, name: str, steps: Sequence[transactions.Dependency], *closing: Edge
) -> Iterator[Occurrence]:
    """Yield an occurrence for the cycle of `steps` and `closing` edges; nothing if there are no steps."""
    if not steps:
        return
    edges = (*(_build_edge(log, step) for step in steps), *closing)
    members = join_with_and(format_transaction(log.history, edge.source) for edge in edges)
    sentence = (
        f"the transactions of {members} form a dependency cycle, in which each must commit before the next"
    )
    yield Occurrence(
        name, sentence, tuple(record for step in steps for record in (step.before, step.after)), edges
    )


def _build_edge(log: IndexedLog, step: transactions.Dependency) -> Edge:
    kind, before, after = step
    sentence = f"{log.format_poll(after)}, which {log.format_client(before)} sent"
    if kind == "ww":
        sentence = (
            f"{log.format_send(before)}, and {log.format_client(after)} sent "
            f"{log.format_value(after)} to offset {after.offset}"
        )
    return Edge(before.row, after.row, kind, sentence, before.key or None)
