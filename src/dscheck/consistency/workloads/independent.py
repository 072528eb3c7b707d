"""The keys of `jepsen.independent`, which runs one workload on many objects.

It records each value as `[key value]`. The reader recognises that by calls such as `read([7 nil])`. But where
every function takes an argument, only the workload's forms show that `inc([7 0])` is `inc(0)` on key 7.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from dscheck.common.account import Account, Guess
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness, merge_accounts, with_remark
from dscheck.histories.accounting import with_account
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL


def split_pairs(history: History) -> History | None:
    """Move the keys out of the values; return None unless each is a pair with the key of its call."""
    if history.has_keys or history.micro is not None:
        return None
    keys = np.full(len(history), NIL)
    arguments, results = history.argument.copy(), history.result.copy()
    for column in (arguments, results):
        for row in np.flatnonzero(column != NIL):
            items = history.values.list_items(int(column[row]))
            if len(items) != 2 or items[0] == NIL or keys[row] not in (NIL, items[0]):
                return None
            keys[row], column[row] = items
    # The reader has dropped the arguments of reads, so one without a result has no key.
    if ((keys == NIL) & ~(history.calls("read") & (history.outcome != OK))).any():
        return None
    split = replace(history, key=keys, argument=arguments, result=results)
    return with_account(split, guesses=[Guess("value", "[key value]")])


def restore_rows(result: LevelResult, rows: Sequence[int]) -> LevelResult:
    """Make the result of a part of a history refer to the whole, in which the part has these rows."""
    anomalies = (replace(one, witness=_restore_witness(one.witness, rows)) for one in result.anomalies)
    unexplained = result.unexplained and result.unexplained.renumber(rows)
    return replace(result, anomalies=tuple(anomalies), unexplained=unexplained, subject=None)


def _restore_witness(witness: Witness, rows: Sequence[int]) -> Witness:
    def restore(part: Sequence[int]) -> tuple[int, ...]:
        return tuple(rows[row] for row in part)

    return replace(
        witness,
        operations=restore(witness.operations),
        order=restore(witness.order),
        stuck=restore(witness.stuck),
        impossible=restore(witness.impossible),
        edges=tuple(replace(one, source=rows[one.source], target=rows[one.target]) for one in witness.edges),
    )


def merge_keys(results: Sequence[LevelResult], size: str) -> LevelResult:
    """Return the worst of one level's results, with the anomalies and doubts of all."""
    ranks: Mapping[Verdict, int] = {Verdict.VIOLATED: 0, Verdict.UNDECIDED: 1, Verdict.HOLDS: 2}
    worst = min(results, key=lambda result: (ranks[result.verdict], result.vacuous))
    by_name: dict[str, list[Anomaly]] = {}
    for result in results:
        for anomaly in result.anomalies:
            by_name.setdefault(anomaly.name, []).append(anomaly)
    merged = replace(
        worst,
        covered=size,
        remarks=(),
        anomalies=tuple(replace(same[0], count=sum(one.count for one in same)) for same in by_name.values()),
        account=merge_accounts(Account(), results),
        interrupted=any(result.interrupted for result in results),
        seconds=sum(result.seconds for result in results),
    )
    return with_remark(merged, *worst.remarks)
