"""The rule of Jepsen's `counter` checker, extended to negative amounts.

    add(1), add(2) timed out, add(-4) timed out, read()

The read must include each add that was acknowledged before it began, and may include any other that began
before it returned. So it lies between -3 and 3. Unlike linearizability, this accepts 0.
"""

import numpy as np

from dscheck.consistency.groups import list_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.consistency.reasons import Remedy
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL, Codes


def check(history: History) -> Finding:
    tally, is_tested = Tally(history, "read", "out-of-bounds"), False
    is_read = history.calls("read") & (history.outcome == OK)
    is_add = history.calls("add") & (history.outcome != FAIL)
    for rows in list_groups(history.key):
        adds, reads = rows[is_add[rows]], rows[is_read[rows]]
        least_gain, most_gain = _bound_sum(history, adds[history.argument[adds] > 0], reads)
        least_loss, most_loss = _bound_sum(history, adds[history.argument[adds] < 0], reads)
        lower, upper = least_gain - most_loss, most_gain - least_loss
        results = np.where(history.result[reads] == NIL, 0, history.result[reads])
        tally.counts["read"] += len(reads)
        is_tested |= bool((least_gain + least_loss).any())
        if len(wrong := np.flatnonzero((results < lower) | (results > upper))):
            first = wrong[0]
            allowed = f"{lower[first]:,}"
            if lower[first] < upper[first]:
                allowed += f" to {upper[first]:,}"
            reader = format_transaction(history, reads[first])
            sentence = f"{reader} read {results[first]:,}, but the adds until then allow only {allowed}"
            tally.report("out-of-bounds", sentence, [reads[first]], count=len(wrong))
    return tally.finish("" if is_tested else "no read followed an acknowledged add", Remedy.READ_WHEN_SETTLED)


def _bound_sum(history: History, adds: Codes, reads: Codes) -> tuple[Codes, Codes]:
    """For each read, return the absolute sums of the adds that it must include, and that it may include."""
    amounts = np.abs(history.argument[adds]).astype(object)  # sums may exceed 64 bits

    def sum_before(positions: Codes, moments: Codes) -> Codes:
        order = np.argsort(positions)
        sums: Codes = np.concatenate([[0], np.cumsum(amounts[order])])
        return sums[np.searchsorted(positions[order], moments)]

    return (
        sum_before(history.returned[adds], history.invoked[reads]),
        sum_before(history.invoked[adds], history.returned[reads]),
    )
