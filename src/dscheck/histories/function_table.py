"""Lists of function names by property, which the engine's readers need before the data type is known.

Jepsen logs the completion of `write(5)` with the value 5, which is an echo of the argument and no result. But
another function may return its argument by coincidence. So the reader must know which functions echo:

>>> "write" in FUNCTION_TABLE.echoing, "read" in FUNCTION_TABLE.jepsen_reads
(True, True)

The lists are derived from the declarations of the built-in data types in `dscheck.specifications`.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, simplify_name
from dscheck.specifications.meanings import declared_functions, list_names, possible_meanings

_JEPSEN_TYPES: Final = ("cas-register", "kv", "queue", "stack")


class FunctionTable(NamedTuple):
    """Names of functions by property.

    The first four lists include synonyms, in lower case and without separators. The last two make a reader
    drop recorded values: the argument of a function in `jepsen_reads`, and an echoed result. A user's own
    specification may give a synonym another meaning and need those values, so these two have no synonyms.
    """

    without_argument: list[str]
    """Functions whose only value is their result, such as `read`."""
    comparing: list[str]
    """Functions that take `[old, new]`, such as `cas`."""
    finding: list[str]
    """Functions that return nil if they find nothing, such as `get`."""
    deleting: list[str]
    """Functions that remove a key."""
    jepsen_reads: list[str]
    """Functions that Jepsen's workloads call without an argument."""
    echoing: list[str]
    """Functions whose completion repeats the argument in place of a result."""


def _list_simplified(condition: Callable[[Function], bool]) -> list[str]:
    return sorted(map(simplify_name, list_names(condition)))


def _may_echo(function: Function) -> bool:
    """Return whether a function changes the state, and its result only acknowledges that."""
    # `pay([id, amount])` is declared to acknowledge, but its result may also be a receipt, which is checked.
    has_receipt = function.argument is ArgumentKind.ID_AND_AMOUNT
    acknowledges = function.result in (ResultKind.ACKNOWLEDGEMENT, ResultKind.CHANGED, ResultKind.SUCCESS)
    return acknowledges and not has_receipt and function.effect in (Effect.WRITE, Effect.REMOVE)


def _list_echoing() -> list[str]:
    """Return the names that may echo. If several data types declare a name, the first of them decides."""

    def find_first_meaning(name: str) -> Function:
        return next(function for function in possible_meanings(name) if function.name == name)

    names = sorted(list_names(_may_echo, synonyms=False))
    return [name for name in names if _may_echo(find_first_meaning(name))]


def _list_jepsen_reads() -> list[str]:
    functions = (function for datatype in _JEPSEN_TYPES for function in declared_functions(datatype).values())
    return list(dict.fromkeys(function.name for function in functions if function.value_is_result))


FUNCTION_TABLE: Final = FunctionTable(
    without_argument=_list_simplified(lambda function: function.value_is_result),
    comparing=_list_simplified(lambda function: function.argument is ArgumentKind.OLD_AND_NEW),
    finding=_list_simplified(lambda function: function.may_find_nothing),
    deleting=_list_simplified(lambda function: function.deletes_key),
    jepsen_reads=_list_jepsen_reads(),
    echoing=_list_echoing(),
)
