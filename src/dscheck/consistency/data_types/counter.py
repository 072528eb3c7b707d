"""How a counter is checked.

Besides linearizability it has the level `convergent`: the final reads equal the sum of the updates.

The result of an update is ambiguous. In `add(5) -> 12`, 12 may be the new value, the previous one, or a
revision of the store. It is first taken for the new value, if the counter can have reached it. After a
violation, `recheck` tries the other meanings.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from dscheck.common.account import Doubt, name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.register_functions import READS
from dscheck.consistency.groups import Rows
from dscheck.consistency.interpretation import counter_results
from dscheck.consistency.interpretation.counter_results import IF_NEW_VALUE
from dscheck.consistency.level_result import LevelResult, with_note
from dscheck.consistency.linearizability import initial_candidates
from dscheck.consistency.linearizability.near_linear import counters, unique_ids
from dscheck.consistency.replication import check as replication
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.algorithm import PerKeyAlgorithm
from dscheck.consistency.type_interface.data_type import (
    DataType,
    MinimalTest,
    PartitionObstacle,
    UncheckedResults,
)
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import Codes
from dscheck.specifications.counter import CHANGES, Counter
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import Specification


class CounterType(DataType):
    specification = Counter
    limiting_updates = CHANGES
    guarantees = ("convergent",)
    final_read_level = "convergent"
    minimal_test = MinimalTest.READ_AFTER_WRITE
    has_relative_updates = True
    near_linear = PerKeyAlgorithm(counters.find_violation)
    relaxation = "cell_types:CounterCells"
    supports_unknown_initial = True

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        return replication.check_counters(history, levels)

    def validate_session_level(self, history: History, level: str) -> None:
        """Reject a session guarantee or a bound on staleness, unless the history has only reads.

        These levels need to know which write a read saw, and a sum does not show that.
        """
        if not history.calls(*READS).all():
            raise DscheckError(
                f"{history.name} has operations on a counter, which has no versions for {level} to "
                "compare: request convergent, which checks that the final reads agree with the updates"
            )

    def find_preludes(self, history: History, specification: Specification) -> prelude.Preludes:
        return initial_candidates.find_for_counters(history)

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        """The meaning of the results is inferred from the data, so partitions could disagree on it."""
        codes = np.unique(sample.result[sample.calls(*CHANGES) & (sample.outcome == OK)])
        if all(_is_acknowledgement(sample.values.value(code)) for code in codes.tolist()):
            return None
        return PartitionObstacle(
            "only the whole history shows what the results of counter updates mean",
            "call the function add_and_get or get_and_add, or record null",
        )

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        """Return the history, and the rows of the updates whose results are values of the counter.

        That is decided for each function. Its results count only if the counter can have reached every one of
        them. From 0, `add(5) -> 5` and `add(5) -> 10` count, but `add(5) -> 901` does not.
        """
        updates = counter_results.mark_updates_with_results(history)
        if counter_results.are_from_method(history, updates) or (
            is_initial_unknown and _may_be_any_values(history, updates)
        ):
            return history, np.flatnonzero(updates)
        for function in CHANGES:
            rows = np.flatnonzero(updates & history.calls(function))
            if len(rows) and not counter_results.are_counter_values(history, rows):
                updates[rows] = False
        return history, np.flatnonzero(updates)

    def explain_unchecked(self, history: History, function: str, rows: Codes) -> UncheckedResults:
        """The results get a doubt if they may be wrong values of a faulty counter."""
        if not counter_results.may_be_wrong_values(history, rows):
            return UncheckedResults(IF_NEW_VALUE)
        reason = "they look like values of the counter, but not all of them fit"
        return UncheckedResults(
            IF_NEW_VALUE,
            Doubt(
                reason,
                f"record null if they only acknowledge the call; {IF_NEW_VALUE}",
                name=name_doubt("unchecked-results", function),
            ),
        )

    def recheck(
        self, result: LevelResult, history: History, run: Callable[[History], LevelResult]
    ) -> LevelResult:
        """Take the results for previous values, and then for revisions, until the violation is gone."""
        if not counter_results.mark_updates_with_results(history).any():
            return result
        variants = [counter_results.treat_as_previous_values(history)]
        if may_be_revisions(history):
            variants.append(counter_results.drop_update_results(history))
        for variant in variants:
            other = run(variant)
            if other.verdict is not Verdict.VIOLATED:
                return other
        return with_note(result, counter_results.AS_NEW_VALUE)


def may_be_revisions(history: History) -> bool:
    """Whether the results of updates strictly increase, as a store's revision numbers do."""
    has_result = counter_results.mark_updates_with_results(history)
    if counter_results.are_from_method(history, has_result):
        return False
    # The checker of id generators tests exactly that. It ignores failed calls, so all other calls are marked
    # as failed. `hints` is the history's metadata, which describes a counter and so is dropped.
    outcome = np.where(has_result, history.outcome, np.uint8(FAIL)).astype(np.uint8)
    updates = replace(history, outcome=outcome, hints={})
    return all(result.verdict is Verdict.HOLDS for result in unique_ids.check(updates, is_sequence=True))


def _is_acknowledgement(result: object) -> bool:
    """Whether a result is nil, a word or a row count, which is no value of the counter in any partition."""
    return result is None or isinstance(result, str) or (isinstance(result, int) and result in (0, 1))


def _may_be_any_values(history: History, updates: Rows) -> bool:
    """Whether the results are numbers, and not just row counts or repetitions of the amounts.

    From an unknown initial value a counter can reach any number, so none can be dismissed as unreachable.
    """
    is_count = np.isin(history.result, (0, 1)) | (history.result == history.argument)
    results = np.unique(history.result[updates]).tolist()
    return not is_count[updates].all() and all(is_number(history.values.value(code)) for code in results)
