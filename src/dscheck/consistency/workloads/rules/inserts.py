"""The rule of the G2 and upsert workloads.

Each transaction queries a key by a predicate, and inserts a record only if it finds none. If two succeed,
each has missed the other's record: a cycle of anti-dependencies, which is Adya's G2.
"""

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.groups import number_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite, format_transaction
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL


def check(history: History) -> Finding:
    tally = Tally(history, "inserted-once", "inserted-twice")
    keys, is_read, is_ok = number_groups(history.key), history.calls("read"), history.outcome == OK
    attempts = np.bincount(keys[~is_read], minlength=len(history))
    successes = np.bincount(keys[~is_read & is_ok], minlength=len(history))
    tally.counts["inserted-once"] = int((successes == 1).sum())
    if len(repeated := np.flatnonzero(successes > 1)):
        both = np.flatnonzero(~is_read & is_ok & (keys == repeated[0]))[:2].tolist()
        clients = join_with_and(format_transaction(history, row) for row in both)
        sentence = f"{clients} both found no record of their key, and both inserted one"
        tally.report("inserted-twice", sentence, both, count=len(repeated))
    for row in np.flatnonzero(is_read & is_ok & (history.result != NIL)).tolist():
        if len(history.values.item_codes(int(history.result[row]))) > 1:
            tally.report("duplicate record", f"{cite(history, row)} found several records of one key", [row])
    is_tested = ((attempts > 1) & (successes > 0)).any()
    return tally.finish("" if is_tested else "no key had a successful insert and a second attempt")
