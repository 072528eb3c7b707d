"""Finds the integers that the model compares or assigns to each other, and the arithmetic that it uses.

Such integers have one *unit*, as terms and indexes of a log have two. Atoms compare only within a unit.
"""

import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from itertools import product
from typing import Final, NamedTuple

from networkx.utils import UnionFind

from dscheck.checker.proof.all_sizes.logic.terms import (
    ARITHMETIC,
    INT,
    Op,
    Term,
    in_order,
    is_bound,
    list_subterms,
)
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

_MAX_BRANCHES: Final = 6


class Linear(NamedTuple):
    """A sum of multiples of terms, and a constant."""

    factors: dict[Term, int]
    constant: int

    def plus(self, other: Linear, times: int = 1) -> Linear:
        factors = Counter(self.factors)
        factors.update({term: factor * times for term, factor in other.factors.items()})
        return Linear({term: n for term, n in factors.items() if n}, self.constant + times * other.constant)


class Template(NamedTuple):
    """Compares the sum of some symbols, each with a sign, and a constant, with 0."""

    signs: tuple[tuple[Hashable, int], ...]
    constant: int


def name_leaf(term: Term) -> Hashable:
    """Return what identifies the source of an integer; None for a bound variable."""
    if term.op is Op.SYMBOL:
        return re.sub(r"\.k\d+", "", term.data)
    if term.op is Op.VARIABLE:
        return None if is_bound(term) else term
    return term.args[0].sort if term.op in (Op.INDEX, Op.SUM) else None


def list_leaves(term: Term) -> list[Hashable]:
    if term.op is Op.ITE or term.op in ARITHMETIC:
        return [leaf for part in term.args[-2:] for leaf in list_leaves(part)]
    return [] if (leaf := name_leaf(term)) is None else [leaf]


def _list_linear(term: Term) -> list[Linear]:
    """Return a linear form for each branch of a term."""
    if term.op is Op.CONSTANT:
        return [Linear({}, term.data)]
    if term.op is Op.ITE:
        return [*_list_linear(term.args[1]), *_list_linear(term.args[2])][:_MAX_BRANCHES]
    if term.op in (Op.ADD, Op.SUB):
        lefts, rights = map(_list_linear, term.args)
        sums = [left.plus(right, 1 if term.op is Op.ADD else -1) for left in lefts for right in rights]
        return sums[:_MAX_BRANCHES]
    return [Linear({term: 1}, 0)]


class Units:
    def __init__(self, system: TransitionSystem, terms: Iterable[Term]) -> None:
        self._sets: UnionFind[Hashable] = UnionFind()
        self.constants: dict[int, None] = {0: None}
        """The constants that integers are compared with."""
        self.templates: dict[Template, None] = {}
        for term in terms:
            self._relate_members(term)
            if term.op in (Op.EQ, Op.LT) and term.args[0].sort is INT:
                self._relate(*term.args)
                self.constants |= {one.data: None for one in term.args if one.op is Op.CONSTANT}
        for shape in (one for top in system.shapes.values() for one in top.walk()):
            numbers = in_order(shape.numbers)
            held = next(
                (one for one in numbers if one.op is Op.SYMBOL and one.data.startswith(shape.name)), None
            )
            for number in numbers:
                self._sets.union(shape.name, *list_leaves(number))
                if held is not None:
                    self._relate(held, number)

        self.templates |= dict.fromkeys(self._list_conserved(system))

    def _list_conserved(self, system: TransitionSystem) -> Iterator[Template]:
        """If one integer is decremented and another incremented, a parameter may limit their sum."""
        steps = [(one.signs[0][0], one.constant) for one in self.templates if len({*dict(one.signs)}) == 1]
        for (down, fall), (up, rise), parameter in product(steps, steps, system.parameters.values()):
            if fall > 0 > rise and self.find(down) == self.find(up) == self.find(parameter.data):
                yield Template(((down, 1), (up, 1), (parameter.data, -1)), 0)

    def _relate_members(self, term: Term) -> None:
        """The integers that a set is asked for have the unit of its members."""
        if term.op is Op.SYMBOL and ".has" in term.data and term.args and term.args[-1].sort is INT:
            self._sets.union(term.data.rpartition(".has")[0], *list_leaves(term.args[-1]))

    def add_variable(self, variable: Term, condition: Term) -> None:
        """Give a variable the unit of the integers that its condition relates it to."""
        if variable.sort is not INT:
            return
        for term in list_subterms([condition]):
            if variable in term.args:
                self._relate_members(term)
                if term.op in (Op.EQ, Op.LT):
                    self._sets.union(*list_leaves(term.args[0]), *list_leaves(term.args[1]))

    def _relate(self, left: Term, right: Term) -> None:
        if leaves := list_leaves(left) + list_leaves(right):
            self._sets.union(*leaves)
        self.templates |= dict.fromkeys(_list_templates(left, right))

    def find(self, leaf: Hashable) -> Hashable:
        unit: Hashable = self._sets[leaf]
        return unit

    def are_comparable(self, left: Term, right: Term) -> bool:
        units = [set(map(self.find, list_leaves(term))) for term in (left, right)]
        return not (units[0] and units[1] and units[0].isdisjoint(units[1]))


def _list_templates(left: Term, right: Term) -> Iterator[Template]:
    for one in _list_linear(left):
        for other in _list_linear(right):
            signs = [(name_leaf(term), sign) for term, sign in one.factors.items()]
            signs += [(name_leaf(term), -sign) for term, sign in other.factors.items()]
            constant = one.constant - other.constant
            is_plain = all(leaf is not None and abs(sign) == 1 for leaf, sign in signs)
            has_both_signs = len({sign for _, sign in signs}) == 2
            if is_plain and has_both_signs and (len(signs) == 3 or (len(signs) == 2 and constant)):
                yield Template(tuple(signs), constant)
