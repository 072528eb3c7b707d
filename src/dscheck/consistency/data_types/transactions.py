"""How transactions on lists and registers are checked. Their checkers are those of the isolation levels."""

from dscheck.consistency.type_interface.data_type import DataType, MinimalTest


class TransactionsType(DataType):
    minimal_test = MinimalTest.READ_AFTER_WRITE
