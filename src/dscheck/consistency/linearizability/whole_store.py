"""Prepare a history of a versioned-kv for the general search, in which the whole store is one object.

The keys of such a store are not independent: they can share a revision counter, and one call can read a range
of them. So each operation's key moves into its argument, and the history is left without keys.
"""

from dataclasses import replace

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import NIL
from dscheck.specifications.specification import UNKNOWN, Call
from dscheck.specifications.versioned_kv import VersionedKeyValue
from dscheck.specifications.versioned_kv.calls import ParsedCall, expand_argument


def prepare_store(history: History, specification: VersionedKeyValue) -> tuple[History, VersionedKeyValue]:
    """Raises HistoryError at a call that is malformed, or not sequential."""
    arguments, calls = history.argument.copy(), []
    for row in np.flatnonzero(history.outcome != FAIL).tolist():
        operation = history.operation(row)
        result = operation.result if operation.outcome == "ok" else UNKNOWN
        try:
            argument = expand_argument(operation.function, operation.argument, operation.key)
            if operation.function in VersionedKeyValue.functions:
                calls.append(ParsedCall(Call(operation.function, argument, result)))
        except DscheckError as error:
            raise history.error_at(row, str(error)) from error
        arguments[row] = history.values.code(argument)
    keyless = replace(history, key=np.full(len(history), NIL), argument=arguments)
    return keyless, specification.for_history(calls)
