"""How generators of unique or increasing ids are checked."""

from __future__ import annotations

from dscheck.consistency.data_types.data_type import DataType, MinimalTest
from dscheck.consistency.linearizability.near_linear.unique_ids import IdAlgorithm
from dscheck.specifications import unique_ids


class UniqueIdsType(DataType):
    specification = unique_ids.UniqueIds
    needs_order = False  # ids are unique or not in any order
    violation = "a duplicate id"
    minimal_test = MinimalTest.TWO_IDS
    near_linear = IdAlgorithm(is_sequence=False)


class SequenceType(DataType):
    specification = unique_ids.Sequence
    near_linear = IdAlgorithm(is_sequence=True)
