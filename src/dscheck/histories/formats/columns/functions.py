"""The function of each row of a table, and what the built-in data types declare about it.

    op   value
    put  1
    get  1

This table has one column for both arguments and results. The declarations say that the 1 is the argument of
`put`, and the result of `get`. `Functions.parse` looks them up, and the `mark` methods select rows by them.

The user may instead check the table against a data type of their own, whose `take` or `find` has an argument.
So a name gets its built-in meaning only as far as that is safe: see `Functions.parse`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.commands import ALWAYS_RETURNING, STEP_SYNONYMS
from dscheck.common.option_names import format_option
from dscheck.histories.history import MICRO_KINDS
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.vocabulary import FunctionNames, function_names
from dscheck.specifications.functions import ArgumentKind, Effect, Function
from dscheck.specifications.meanings import fit_one_type, meanings, possible_meanings

STEPS: Final = STEP_SYNONYMS | {kind: kind for kind in MICRO_KINDS}
"""The kind of micro-operation that each name stands for inside a transaction."""
_LETTERS: Final = {"r": "read", "w": "write"}
"""Abbreviations that are safe to expand: every data type that accepts the letter also accepts the word."""


@dataclass(frozen=True)
class Functions:
    """A column of function names, in which "" is no function."""

    names: Column
    declared: Mapping[str, Function]
    """The declaration of each name that is known to have its built-in meaning."""
    deferred: tuple[str, ...] = ()
    """The names whose value is the result in the built-in type, but is kept as the argument for now.

    The data type is not known yet. If it turns out to be built in, the checker moves the value to the result.
    """

    @classmethod
    def parse(cls, cells: Column, *, has_value_column: bool) -> Functions:
        """Normalise the names, and look up their declarations.

        `has_value_column` is whether arguments and results share a column. The cases are, in order:

            the data type is the user's, or no built-in type has all the names    only the certain names
            the data type is not known yet, and there is a shared column          the same, with `deferred`
            otherwise                                                             all names are declared

        A name is *certain* if it is as unambiguous as `get` (ALWAYS_RETURNING), or if its declaration claims
        nothing about a result, like that of `put`. `take` is not certain. Without a declaration, its value
        stays the argument, as a user's `take(5)` would need.
        """
        names = cells.recode(_parse_name)
        declared = meanings(names.distinct)
        if letters := {name: _LETTERS[name] for name in declared if name in _LETTERS}:
            names = names.recode(lambda name: letters.get(name, name))
            declared = meanings(names.distinct)
        names_mean = function_names.get()
        fits_built_in = fit_one_type(set(names.distinct) - {""})
        must_defer = names_mean is FunctionNames.DECLARED and fits_built_in and has_value_column
        if fits_built_in and names_mean is not FunctionNames.UNDECLARED and not must_defer:
            return cls(names, declared)
        certain = {
            name: function
            for name, function in declared.items()
            if name in ALWAYS_RETURNING or not (function.needs_result or function.value_is_result)
        }
        deferred = (name for name in declared if name not in certain and declared[name].value_is_result)
        return cls(names, certain, tuple(deferred) if must_defer else ())

    def mark(self, condition: Callable[[Function], bool]) -> Mask:
        return self.names.map(lambda name: name in self.declared and condition(self.declared[name]), np.bool_)

    def mark_named(self) -> Mask:
        return self.names.map(bool, np.bool_)

    def mark_writes(self) -> Mask:
        """Return a mask of the rows whose function needs an argument, whatever the data type."""
        return self.names.map(_needs_argument, np.bool_)

    def mark_value_arguments(self) -> Mask:
        return self.mark_named() & ~self.mark(lambda function: function.value_is_result)

    def has(self, *names: str) -> bool:
        """Return whether some row has one of these functions, or a synonym."""
        return any(function.name in names for function in self.declared.values())


def returns_value(function: Function) -> bool:
    """Return whether a shared value column holds this function's result, and the check needs that result."""
    return function.needs_result and function.value_is_result


def _needs_argument(name: str) -> bool:
    """Whether the name is a write that needs an argument, in every built-in type that has this name.

    A meaning as a whole transaction, whose argument would be its micro-operations (STEPS), does not count.
    """
    possible = [
        function for function in possible_meanings(name) if function.argument is not ArgumentKind.STEPS
    ]
    return bool(possible) and all(
        function.needs_argument and function.effect is Effect.WRITE for function in possible
    )


def _parse_name(cell: Any) -> str:
    return "" if cell is None else str(cell).strip().removeprefix(":").lower()


def parse_micro_kind(cell: Any) -> int:
    word = _parse_name(cell)
    if word not in STEPS:
        option = format_option("functions", f"{word[:40]}=...")
        raise ValueError(
            f"{word[:40]!r} is not a micro-operation; use one of {', '.join(MICRO_KINDS)}, or {option}"
        )
    return MICRO_KINDS.index(STEPS[word])
