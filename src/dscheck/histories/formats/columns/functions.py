"""The function of each row, and what the data types declare about it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.commands import ALWAYS_RETURNING, STEP_SYNONYMS
from dscheck.common.option_names import format_option
from dscheck.histories.history import MICRO_KINDS
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.vocabulary import has_own_functions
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
    """The meaning of each name that a built-in data type has."""
    deferred: tuple[str, ...] = ()
    """The names whose value is kept as the argument, but is the result if the data type is built in."""

    @classmethod
    def parse(cls, cells: Column, *, has_value_column: bool) -> Functions:
        names = cells.recode(_parse_name)
        declared = meanings(names.distinct)
        if letters := {name: _LETTERS[name] for name in declared if name in _LETTERS}:
            names = names.recode(lambda name: letters.get(name, name))
            declared = meanings(names.distinct)
        is_own, fits = has_own_functions.get(), fit_one_type(set(names.distinct) - {""})
        is_open = is_own is None and fits and has_value_column
        if fits and not is_own and not is_open:
            return cls(names, declared)
        certain = {
            name: function
            for name, function in declared.items()
            if name in ALWAYS_RETURNING or not (function.needs_result or function.value_is_result)
        }
        deferred = (name for name in declared if name not in certain and declared[name].value_is_result)
        return cls(names, certain, tuple(deferred) if is_open else ())

    def mark(self, condition: Callable[[Function], bool]) -> Mask:
        """Return a mask of the rows whose function is declared, and meets the condition."""
        return self.names.map(lambda name: name in self.declared and condition(self.declared[name]), np.bool_)

    def mark_named(self) -> Mask:
        """Return a mask of the rows that have a function."""
        return self.names.map(bool, np.bool_)

    def mark_writes(self) -> Mask:
        """Return a mask of the rows whose function needs an argument, whatever the data type."""
        return self.names.map(_needs_argument, np.bool_)

    def mark_value_arguments(self) -> Mask:
        """Return a mask of the rows in which a shared value column holds the argument."""
        return self.mark_named() & ~self.mark(lambda function: function.value_is_result)

    def has(self, *names: str) -> bool:
        """Return whether some row has one of these functions, or a synonym."""
        return any(function.name in names for function in self.declared.values())


def returns_value(function: Function) -> bool:
    """Return whether a shared value column holds this function's result, and the check needs that result."""
    return function.needs_result and function.value_is_result


def _needs_argument(name: str) -> bool:
    possible = [one for one in possible_meanings(name) if one.argument is not ArgumentKind.STEPS]
    return bool(possible) and all(one.needs_argument and one.effect is Effect.WRITE for one in possible)


def _parse_name(cell: Any) -> str:
    return "" if cell is None else str(cell).strip().removeprefix(":").lower()


def parse_micro_kind(cell: Any) -> int:
    """Parse the kind of a micro-operation. Raises ValueError for an unknown word."""
    word = _parse_name(cell)
    if word not in STEPS:
        option = format_option("functions", f"{word[:40]}=...")
        raise ValueError(
            f"{word[:40]!r} is not a micro-operation; use one of {', '.join(MICRO_KINDS)}, or {option}"
        )
    return MICRO_KINDS.index(STEPS[word])
