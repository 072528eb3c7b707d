"""The rule of TiDB's monotonic workload, whose keys are only incremented.

    ann: read() -> {x: 1, y: 4}        bob: read() -> {x: 2, y: 3}

By x, ann came first, and by y, bob did. The rule forbids any cycle of such orders and of real time. An `inc`
shows the value that it wrote, so two that show the same value have lost an update. A missing key may be nil,
which is below every number.
"""

from array import array
from itertools import pairwise

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.groups import number_groups
from dscheck.consistency.level_result import Edge, Finding
from dscheck.consistency.operation_formatting import format_dependency, format_transaction, format_value
from dscheck.consistency.order_graph import OrderGraph
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import OK, History
from dscheck.histories.values import Codes


def check(history: History) -> Finding:
    tally = Tally(history)
    rows, keys, values = _list_observations(history)
    counters = number_groups(history.key[rows], keys)
    # The versions of each counter get consecutive numbers, in the order of their values.
    versions = number_groups(counters, values)
    version_counters = counters[np.unique(versions, return_index=True)[1]]
    is_later = np.diff(version_counters, prepend=-1) == 0
    graph = OrderGraph(history)
    ends = graph.add_nodes(len(version_counters))  # the moments at which the versions were replaced
    graph.add_edges(rows, ends[versions])
    graph.add_edges(ends[is_later] - 1, ends[is_later])
    has_predecessor = is_later[versions]
    graph.add_edges(ends[versions[has_predecessor] - 1], rows[has_predecessor])
    graph.add_real_time()
    if cycle := graph.find_cycle():
        edges = [_explain(history, *step) for step in pairwise([*cycle, cycle[0]])]
        members = join_with_and(format_transaction(history, row) for row in cycle)
        sentence = f"values only rise, so each of {members} must precede the next, in a cycle"
        tally.report("cycle", sentence, cycle, edges=edges)
    is_increment = history.calls("inc")[rows]
    _report_lost_updates(history, tally, rows[is_increment], versions[is_increment])
    return tally.finish("" if is_later.any() else "no key was seen with two values")


def _list_observations(history: History) -> tuple[Codes, Codes, Codes]:
    """Return the row, the key and the value of each entry of each result."""
    rows, entries, sizes = np.flatnonzero(history.outcome == OK), array("q"), array("q")
    for result in history.result[rows].tolist():
        items = history.values.item_codes(result)
        entries += items
        sizes.append(len(items) // 2)
    return np.repeat(rows, sizes), np.array(entries[::2]), np.array(entries[1::2])


def _explain(history: History, earlier: int, later: int) -> Edge:
    if history.key[earlier] == history.key[later]:
        before, after = history.operation(earlier).result or {}, history.operation(later).result or {}
        for key, value in before.items():
            if after.get(key) is not None and (value is None or value < after[key]):
                reason = f"key {format_value(key)} is {format_value(value)} in one, and then {after[key]}"
                return Edge(
                    earlier, later, "version", format_dependency(history, earlier, later, reason), key
                )
    reason = "it returned before the other began"
    return Edge(earlier, later, "real-time", format_dependency(history, earlier, later, reason))


def _report_lost_updates(history: History, tally: Tally, rows: Codes, versions: Codes) -> None:
    if len(repeated := np.flatnonzero(np.bincount(versions) > 1)):
        both = rows[versions == repeated[0]][:2].tolist()
        clients = join_with_and(format_transaction(history, row) for row in both)
        sentence = f"the increments of {clients} both wrote {format_value(history.operation(both[0]).result)}"
        tally.report("repeated value", sentence, both, count=len(repeated))
