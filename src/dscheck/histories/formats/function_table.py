"""The declared functions, as the engine's readers and the writer of Jepsen's formats use them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, simplify_name
from dscheck.specifications.meanings import declared_functions, list_names, possible_meanings

_JEPSEN_TYPES: Final = ("cas-register", "kv", "queue", "stack")


class FunctionTable(NamedTuple):
    """Names of functions by property.

    `jepsen_reads` and `echoing` make a reader drop recorded values before the data type is known. A user's
    specification may give a synonym another meaning, so these two lists contain no synonyms.
    """

    without_argument: list[str]
    comparing: list[str]
    finding: list[str]
    deleting: list[str]
    jepsen_reads: list[str]
    """Functions that Jepsen's workloads call without an argument."""
    echoing: list[str]
    """Functions whose completion repeats the argument in place of a result."""


def _list_simplified(condition: Callable[[Function], bool]) -> list[str]:
    return sorted(map(simplify_name, list_names(condition)))


def _may_echo(function: Function) -> bool:
    has_receipt = function.argument is ArgumentKind.ID_AND_AMOUNT
    acknowledges = function.result in (ResultKind.ACKNOWLEDGEMENT, ResultKind.CHANGED, ResultKind.SUCCESS)
    return acknowledges and not has_receipt and function.effect in (Effect.WRITE, Effect.REMOVE)


def _list_echoing() -> list[str]:
    """Return the names whose results only acknowledge a change, in the first type that has that function."""
    names = sorted(list_names(_may_echo, synonyms=False))
    return [name for name in names if _may_echo(next(f for f in possible_meanings(name) if f.name == name))]


def _list_jepsen_reads() -> list[str]:
    functions = (one for datatype in _JEPSEN_TYPES for one in declared_functions(datatype).values())
    return list(dict.fromkeys(function.name for function in functions if function.value_is_result))


FUNCTION_TABLE: Final = FunctionTable(
    without_argument=_list_simplified(lambda function: function.value_is_result),
    comparing=_list_simplified(lambda function: function.argument is ArgumentKind.OLD_AND_NEW),
    finding=_list_simplified(lambda function: function.may_find_nothing),
    deleting=_list_simplified(lambda function: function.deletes_key),
    jepsen_reads=_list_jepsen_reads(),
    echoing=_list_echoing(),
)
