"""Grouping of columns, for passes that must not loop over the rows."""

from __future__ import annotations

import numpy as np
import numpy.typing as npt

Rows = npt.NDArray[np.bool_]
"""A set of rows, as a mask."""
_Numbers = npt.NDArray[np.int64]


def number_groups(*columns: _Numbers) -> _Numbers:
    """Number the distinct combinations of these columns from 0, and return the number of each row."""
    numbers = np.zeros(len(columns[0]), np.int64)
    for index, column in enumerate(columns):
        distinct, inverse = np.unique(column, return_inverse=True)
        numbers = np.unique(numbers * len(distinct) + inverse, return_inverse=True)[1] if index else inverse
    return numbers


def reduce_groups(extreme: np.ufunc, values: _Numbers, groups: _Numbers, *, at: _Numbers) -> _Numbers:
    """Return the `np.minimum` or `np.maximum` of the values of each group in `at`.

    For a group without values, that is the greatest or the least integer.
    """
    bounds = np.iinfo(np.int64)
    count = int(max(groups.max(initial=0), at.max(initial=0))) + 1
    reduced = np.full(count, bounds.max if extreme is np.minimum else bounds.min)
    extreme.at(reduced, groups, values)
    return reduced[at]


def running_max_by_group(values: _Numbers, groups: _Numbers) -> _Numbers:
    """Return the running maximum of values that are not negative, starting again in each group.

    The groups must be in ascending order.
    """
    # With this offset, every value exceeds all values of the earlier groups.
    offset: _Numbers = groups * (values.max(initial=0) + 1)
    return np.maximum.accumulate(values + offset) - offset
