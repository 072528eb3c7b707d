"""How a deque is checked."""

from dscheck.consistency.type_interface.data_type import DataType
from dscheck.specifications.stack import Deque


class DequeType(DataType):
    specification = Deque
    relaxation = "elements:Elements"
