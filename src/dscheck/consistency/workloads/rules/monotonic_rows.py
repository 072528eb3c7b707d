"""The rule of CockroachDB's monotonic workload.

Each `add` reads the greatest value in some tables, and inserts a row with the next value, `val`, and with its
transaction's timestamp, `sts`. The final read returns all rows, ordered by their timestamps.
"""

from collections import Counter
from itertools import pairwise

from dscheck.consistency.groups import list_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.consistency.reasons import Remedy
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import OK, History
from dscheck.histories.values import Codes


def check(history: History) -> Finding:
    tally = Tally(history, "acknowledged", "lost", "duplicated", "reordered")
    is_add = history.calls("add") & (history.outcome == OK)
    is_read = history.calls("read") & (history.outcome == OK)
    untested = "" if is_add.any() else "no add was acknowledged"
    for rows in list_groups(history.key):
        adds, reads = rows[is_add[rows]], rows[is_read[rows]]
        tally.counts["acknowledged"] += len(adds)
        due = adds[:0]
        if len(reads):
            read = int(reads[history.returned[reads].argmax()])
            due = adds[history.returned[adds] < history.invoked[read]]
            _check_read(history, tally, read, due)
        if len(due) < len(adds):
            untested = "no read began after the last acknowledged add"
    return tally.finish(untested, Remedy.READ_WHEN_SETTLED)


def _check_read(history: History, tally: Tally, read: int, adds: Codes) -> None:
    table, reader = history.operation(read).result, f"the final read of {format_transaction(history, read)}"
    copies = Counter(record["val"] for record in table)
    present = {(record["val"], record["sts"]) for record in table}
    for add in adds.tolist():
        added = history.values.value(int(history.result[add]))
        value = added["val"]
        if (value, added["sts"]) not in present:
            sentence = (
                f"{format_transaction(history, add)} added the value {value}, but {reader} lacks its row"
            )
            tally.report("lost", sentence, (add, read))
    for value, count in copies.items():
        if count > 1:
            tally.report("duplicated", f"{reader} has the value {value} in {count} rows", [read])
    for before, after in pairwise(table):
        if before["sts"] > after["sts"] or before["val"] > after["val"]:
            sentence = (
                f"{reader} has the value {before['val']} at timestamp {before['sts']}, and then the value "
                f"{after['val']} at timestamp {after['sts']}"
            )
            tally.report("reordered", sentence, [read])
