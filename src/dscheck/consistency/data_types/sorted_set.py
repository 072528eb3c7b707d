"""How a sorted set is checked."""

from dscheck.consistency.type_interface.data_type import DataType
from dscheck.specifications.sorted_set import SortedSet


class SortedSetType(DataType):
    specification = SortedSet
    relaxation = "cell_types:ScoreCells"
