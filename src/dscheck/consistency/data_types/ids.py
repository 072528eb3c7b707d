"""How generators of unique or increasing ids are checked."""

from dscheck.consistency.groups import has_repeats
from dscheck.consistency.linearizability.near_linear.unique_ids import IdAlgorithm
from dscheck.consistency.type_interface.data_type import DataType, MinimalTest
from dscheck.histories.history import OK, History
from dscheck.specifications import unique_ids


class _IdsType(DataType):
    def explain_untested(self, history: History) -> str:
        is_tested = history.metadata.initial is not None or has_repeats(history.key[history.outcome == OK])
        return "" if is_tested else "only one id was generated"


class UniqueIdsType(_IdsType):
    specification = unique_ids.UniqueIds
    needs_order = False  # ids are unique or not in any order
    violation = "a duplicate id"
    minimal_test = MinimalTest.TWO_IDS
    near_linear = IdAlgorithm(is_sequence=False)


class SequenceType(_IdsType):
    specification = unique_ids.Sequence
    near_linear = IdAlgorithm(is_sequence=True)
