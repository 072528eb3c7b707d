"""The rule of Jepsen's long-fork workload, in which each key is written once.

    ann: r(x) = 1; r(y) = nil        bob: r(x) = nil; r(y) = 1

Ann saw the write of x first, and bob that of y, which snapshot isolation forbids. Without such a pair, the
sets of writes that the reads of a group of keys have seen form a chain. So it suffices to sort them by size,
and to compare neighbours.
"""

from collections import defaultdict
from itertools import pairwise

import numpy as np

from dscheck.consistency.groups import has_repeats
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import OK, WRITE, History
from dscheck.histories.values import NIL

_Keys = frozenset[int]


def check(history: History) -> Finding:
    micro = history.micro
    assert micro is not None
    is_write = micro.kind == WRITE
    if has_repeats(micro.key[is_write]) or history.metadata.initial is not None:
        return Tally(history).finish("the rule needs keys that start as nil, and are written only once")
    tally = Tally(history, "read", "early", "late", "forked")
    is_read = history.outcome == OK
    is_read[micro.owners()[is_write]] = False
    offsets, keys, values = micro.offsets.tolist(), micro.key.tolist(), micro.value.tolist()
    written = dict(zip(micro.key[is_write].tolist(), micro.value[is_write].tolist(), strict=True))
    # By the keys that were read, and then by those that were found: the first such read.
    groups = defaultdict[_Keys, dict[_Keys, int]](dict)
    is_tested = has_unwritten = False
    for row in np.flatnonzero(is_read).tolist():
        steps = range(offsets[row], offsets[row + 1])
        found = {keys[step]: values[step] for step in steps if values[step] != NIL}
        group = frozenset(keys[step] for step in steps)
        has_unwritten |= not found.items() <= written.items()
        is_tested |= bool(found) and group in groups and sum(key in written for key in group) > 1
        groups[group].setdefault(frozenset(found), row)
        tally.counts["read"] += 1
        tally.counts["early"] += not found
        tally.counts["late"] += len(found) == len(group)
    for reads in groups.values():
        _report_fork(history, tally, reads)
    if has_unwritten:
        return tally.finish("a read returned a value that was never written, which the rule cannot order")
    return tally.finish("" if is_tested else "no two reads could have disagreed about two writes")


def _report_fork(history: History, tally: Tally, reads: dict[_Keys, int]) -> None:
    for smaller, larger in pairwise(sorted(reads, key=len)):
        if smaller <= larger:
            continue
        one = format_value(history.values.value(min(smaller - larger)))
        other = format_value(history.values.value(min(larger - smaller)))
        sentence = (
            f"{format_transaction(history, reads[smaller])} saw the write of key {one} without that of key "
            f"{other}, but {format_transaction(history, reads[larger])} saw the opposite: a long fork"
        )
        tally.report("forked", sentence, (reads[smaller], reads[larger]))
        return
