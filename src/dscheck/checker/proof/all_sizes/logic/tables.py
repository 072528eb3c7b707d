"""Evaluates terms in many states of one size at once.

The value of a term is an array with one axis for the states, and one for each free variable, in their order.
An axis on which the value does not depend may have length 1. Integer variables range over `ints` only, so
the result guides a search, and is never a proof.
"""

import operator
from collections.abc import Mapping, Sequence
from functools import reduce
from math import prod
from typing import Any, Final

import numpy as np

from dscheck.checker.proof.all_sizes.logic.terms import (
    ARITHMETIC,
    BINDERS,
    BOOL,
    INT,
    Op,
    Sort,
    Term,
    in_order,
)

Array = np.ndarray[Any, Any]

_MAX_CACHED_CELLS: Final = 30_000_000
_MAX_CELLS: Final = 100_000_000


class TooLarge(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """The value of a term would take too much memory."""


class Tables:
    """`count` states of one size, as a table of values for each symbol."""

    def __init__(self, symbols: dict[str, Array], count: int, sizes: Mapping[Sort, int], ints: range) -> None:
        self.symbols = symbols
        """For each symbol, an array with an axis for the states, and one for each argument.

        A missing symbol has the value 0 or False.
        """
        self.count, self.sizes, self.ints = count, sizes, ints
        self.cells = 0
        """The number of values that were computed."""
        self._cache: dict[Term, Array] = {}
        self._cached_cells = 0

    def list_values(self, sort: Sort) -> Array:
        if sort is INT:
            self.require_room([len(self.ints), 10_000])
            return np.arange(self.ints.start, self.ints.stop, dtype=np.int32)
        return np.array([False, True]) if sort is BOOL else np.arange(self.count_values(sort), dtype=np.int32)

    def count_values(self, sort: Sort) -> int:
        if sort.members:
            return 1 << self.count_values(sort.members)
        return len(self.ints) if sort is INT else sort.size or self.sizes.get(sort, 1)

    def evaluate(self, term: Term, axes: Sequence[Term] = ()) -> Array:
        """`axes` has the free variables, and maybe others, in their order."""
        if (array := self._cache.get(term)) is None:
            array = self._compute(term)
            if self._cached_cells > _MAX_CACHED_CELLS:
                self.clear_cache()
            self._cache[term] = array
            self._cached_cells += array.size
            self.cells += array.size + 1_000
        if len(axes) == array.ndim - 1:
            return array
        lengths = iter(array.shape[1:])
        return array.reshape([len(array), *(next(lengths) if one in term.free else 1 for one in axes)])

    def evaluate_fully(self, term: Term, axes: Sequence[Term]) -> Array:
        """As `evaluate`, but each axis has its full length."""
        shape = [self.count, *(self.count_values(one.sort) for one in axes)]
        self.require_room(shape)
        return np.broadcast_to(self.evaluate(term, axes), shape)

    @staticmethod
    def require_room(shape: Sequence[int]) -> None:
        if prod(shape) > _MAX_CELLS:
            raise TooLarge

    def clear_cache(self) -> None:
        self._cache, self._cached_cells = {}, 0

    def read(self, term: Term, positions: Mapping[Term, int]) -> Any:
        """Return the value in the first state, for the values of the variables at these positions."""
        axes = in_order(term.free)
        array = self.evaluate(term, axes)
        where = (min(positions[one], length - 1) for one, length in zip(axes, array.shape[1:], strict=True))
        return array[0, *where].item()

    def _compute(self, term: Term) -> Array:
        op, axes = term.op, in_order(term.free)
        if op is Op.VARIABLE:
            return self.list_values(term.sort)[None]
        if op is Op.CONSTANT:
            return np.array([term.data])
        if op in BINDERS:
            return self._compute_binder(term)
        if len(axes) > 2:
            self.require_room([self.count, *(self.count_values(one.sort) for one in axes)])
        args = [self.evaluate(one, axes) for one in term.args]
        if op is Op.SYMBOL:
            return self._look_up(term, args, len(axes))
        if op in (Op.DIV, Op.MOD):
            args[1] = np.maximum(args[1], 1)
        if op is Op.AT:
            return np.clip(args[0], 0, self.count_values(term.sort) - 1)
        result: Array = (ARITHMETIC.get(op) or _OPERATIONS[op])(*args)
        return result

    def _compute_binder(self, term: Term) -> Array:
        bound, body = term.args
        axes = in_order([*term.free, bound])
        axis, values, count = 1 + axes.index(bound), self.evaluate(body, axes), self.count_values(bound.sort)
        if term.op is Op.EXISTS:
            return np.asarray(values.any(axis))
        if term.op is Op.PICK:
            return np.asarray(self.list_values(bound.sort)[values.argmax(axis)])
        total: Array = values.sum(axis) * (count // values.shape[axis])
        return total if term.op is Op.SUM else 2 * total > count

    def _look_up(self, term: Term, args: list[Array], axis_count: int) -> Array:
        if (table := self.symbols.get(term.data)) is None:
            return np.zeros([1] * (1 + axis_count), bool if term.sort is BOOL else np.int32)
        positions = [np.arange(self.count).reshape([-1] + [1] * axis_count)]
        is_inside: Any = True
        for argument, values in zip(term.args, args, strict=True):
            if argument.sort is INT:
                is_inside = is_inside & (values >= self.ints.start) & (values < self.ints.stop)
                positions.append(np.clip(values - self.ints.start, 0, len(self.ints) - 1))
            else:
                positions.append(values.astype(np.intp))
        found: Array = table[tuple(positions)]
        return found if is_inside is True else found * is_inside


_OPERATIONS: Final[dict[Op, Any]] = {
    Op.NOT: np.logical_not,
    Op.AND: lambda *parts: reduce(operator.and_, sorted(parts, key=np.size)),
    Op.ITE: np.where,
    Op.EQ: np.equal,
    Op.LT: np.less,
    Op.INDEX: lambda node: node,
    Op.HAS: lambda subset, node: (subset >> node) & 1 == 1,
}
