"""How a store with versions, expiry and watches is checked. Its checker is in the engine."""

from collections.abc import Callable
from dataclasses import replace

from dscheck.common.account import Account, Guess
from dscheck.common.limits import Budget
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability import positions
from dscheck.consistency.type_interface.data_type import DataType
from dscheck.consistency.versioned_kv import check as versioned_kv
from dscheck.consistency.versioned_kv.version_zero import read_zero_as_absent
from dscheck.histories.history import History
from dscheck.specifications.specification import Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue


class VersionedKeyValueType(DataType):
    specification = VersionedKeyValue
    supports_unknown_initial = True

    def check_order(
        self,
        history: History,
        specification: Specification,
        level: str,
        budget: Budget,
        *,
        is_initial_unknown: bool,
    ) -> LevelResult | None:
        """Check linearizability. A weaker level, such as sequential consistency, holds if that does.

        So linearizability is tried for those too: its checker is much faster than the general search, and
        accepts every call. If it is violated, the result is None, and the search decides the weaker level.
        """
        assert isinstance(specification, VersionedKeyValue)
        if level == "linearizable":
            return versioned_kv.check(history, specification, budget, is_initial_unknown=is_initial_unknown)
        if is_initial_unknown or not history.ordered_in_time:
            return None
        pairs = positions.find_back_to_back(history)
        if pairs is not None and pairs.overlapping:
            # Two calls of one process overlap, so a linearization need not keep that process's order.
            return None
        result = versioned_kv.check(history, specification, budget, is_initial_unknown=False)
        if result.verdict is Verdict.VIOLATED:
            return None
        implied_by = result.level if result.verdict is Verdict.HOLDS else None
        return replace(result, level=level, implied_by=implied_by)

    def recheck(
        self, result: LevelResult, history: History, run: Callable[[History], LevelResult]
    ) -> LevelResult:
        """After a violation, read the expected version 0 as "absent", unless some entry has that version."""
        if (creating := read_zero_as_absent(history)) is None:
            return result
        other = run(creating)
        guess = Account(guesses=(Guess("expected version 0", "if absent"),))
        return replace(other, account=other.account + guess)
