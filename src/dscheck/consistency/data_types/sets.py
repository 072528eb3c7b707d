"""How a set is checked. The checker of its session levels is `sessions.sets`."""

from collections import Counter
from collections.abc import Sequence

import numpy as np

from dscheck.common.account import Doubt, name_doubt
from dscheck.common.limits import Limits
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability import initial_candidates
from dscheck.consistency.linearizability.near_linear import sets_and_locks
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.consistency.replication import check as replication
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.data_type import DataType, MinimalTest, UncheckedResults
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import Codes
from dscheck.specifications.sets import Set
from dscheck.specifications.specification import Specification


class SetType(DataType):
    specification = Set
    guarantees = ("convergent", "lossless", "prefix-closed")
    minimal_test = MinimalTest.READ_AFTER_WRITE
    near_linear = EngineAlgorithm(sets_and_locks.SET)
    relaxation = "cell_types:MembershipCells"
    supports_unknown_initial = True

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        return replication.check_sets(history, levels)

    def find_preludes(self, history: History, specification: Specification) -> prelude.Preludes:
        return initial_candidates.find_for_sets(history, specification)

    def explain_unchecked(self, history: History, function: str, rows: Codes) -> UncheckedResults:
        """Return a doubt if the results 0 and 1, read as mere acknowledgements, suggest a violation.

        They may be the number of changed elements. Two adds of x that both return 1, without a remove of x,
        would then be a violation.
        """
        if not _changes_too_often(history, function, rows):
            return UncheckedResults()
        reason = f"if 1 means that the set changed, as for Redis, one {function} too many returned it"
        remedy = "record true and false for that, or null if they only acknowledge the call"
        return UncheckedResults(doubt=Doubt(reason, remedy, name=name_doubt("unchecked-results", function)))


def _changes_too_often(history: History, function: str, rows: Codes) -> bool:
    """Whether the results are 0 and 1, and too many are 1 to mean that the set changed.

    `add(x) -> 1` can happen once, and once more for each `remove(x)`. The same holds with the two exchanged.
    """
    if not np.isin(history.result[rows], (0, 1)).all():
        return False

    def count_elements(chosen: Codes) -> Counter[tuple[int, int]]:
        return Counter(zip(history.key[chosen].tolist(), history.argument[chosen].tolist(), strict=True))

    opposite_calls = np.flatnonzero(
        history.calls("add", "remove") & ~history.calls(function) & (history.outcome != FAIL)
    )
    surplus = count_elements(rows[history.result[rows] == 1]) - count_elements(opposite_calls)
    return max(surplus.values(), default=0) > 1
