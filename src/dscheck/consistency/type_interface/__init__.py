"""What the checkers may ask of a data type. The types themselves are in `consistency.data_types`.

A type such as "queue" has two descriptions. Its `Specification` says what its functions do, which is enough
for the general search. Its `DataType` adds a faster algorithm, further levels, or rules for its results.

    data_type   the base class, which documents all members; its defaults suit any specification
    algorithm   the interface of a near-linear algorithm, and the `KeyResult` that it gives for each key
    prelude     the operations that set unknown initial values
    registry    finds a `DataType` by name, and imports it on demand
"""
