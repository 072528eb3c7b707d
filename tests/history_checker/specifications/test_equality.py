"""The engine's comparison of values against `typed_key`, which defines it."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal
from itertools import product
from typing import Any, NamedTuple

from dscheck._engine import ValueNumbers
from dscheck.specifications.equality import same, typed_key


class Pair(NamedTuple):
    first: Any
    second: Any


@dataclass(eq=False)
class Box:
    content: Any


def nest(value, depth):
    return value if depth == 0 else (nest(value, depth - 1),)


def build_values():
    """Each call builds other objects, so that identity does not decide. -1 and -2 have the same hash."""
    atoms = [None, 0, False, 0.0, 1, True, Decimal(1), -1, -2, int("9" * 30), "", "1", float("nan")]
    shapes = [
        lambda atom: (atom,),
        lambda atom: (atom, "x"),
        lambda atom: Pair(atom, "x"),
        lambda atom: (Box(atom),),
        lambda atom: frozenset([atom, -1, -2]),
        lambda atom: frozenset([-2, -1, atom]),
        lambda atom: {atom: (1,), "k": 2},
        lambda atom: {"k": 2, atom: (1,)},
        lambda atom: {"k": frozenset([(atom,)])},
        lambda atom: nest(atom, 40),
    ]
    return [*atoms, (), frozenset(), {}, *(shape(atom) for shape in shapes for atom in atoms)]


def test_values_are_the_same_exactly_if_their_keys_are_equal():
    numbers = ValueNumbers(typed_key)
    sides = [[(value, typed_key(value), numbers.intern(value)) for value in build_values()] for _ in range(2)]
    for (first, first_key, first_number), (second, second_key, second_number) in product(*sides):
        expected = first_key == second_key
        assert same(first, second) is expected, (first, second)
        assert (first_number == second_number) is expected, (first, second)
