"""Measures whether the calls of a history could have shown a violation.

    rules              decides that from a few facts about the history
    tested_writes      finds those facts for a built-in data type
    tested_functions   finds them for a user's data type

A read *follows* a write if it returned after the write was invoked, so that it could have seen the write.
Without real time, it always does. A *blank* transaction is one that timed out, and whose micro-operations
were not recorded.
"""
