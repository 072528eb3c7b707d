"""The rule of the sequential workload of CockroachDB and TiDB.

`write(7)` inserts the subkeys "7_0", "7_1", ... in separate transactions, and `read(7)` looks them up in the
opposite order. So `[7 [nil "7_0"]]` is a valid result, and `[7 ["7_1" nil]]` is not.
"""

from itertools import pairwise

import numpy as np

from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL


def check(history: History) -> Finding:
    tally, is_tested = Tally(history, "complete", "partial", "empty", "out-of-order"), False
    for row in np.flatnonzero(history.calls("read") & (history.outcome == OK)).tolist():
        _, found = history.values.item_codes(int(history.result[row]))
        subkeys = history.values.item_codes(found)
        missing = subkeys.count(NIL)
        is_tested |= missing < len(subkeys) and len(subkeys) > 1
        if early := [later for later, earlier in pairwise(subkeys) if later != NIL and earlier == NIL]:
            sentence = (
                f"{format_transaction(history, row)} found {format_value(history.values.value(early[0]))}, "
                "and then missed the subkey that was written before it"
            )
            tally.report("out-of-order", sentence, [row])
        elif missing == len(subkeys):
            tally.counts["empty"] += 1
        else:
            tally.counts["partial" if missing else "complete"] += 1
    return tally.finish("" if is_tested else "no read of several subkeys found any")
