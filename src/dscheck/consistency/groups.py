"""Grouping of numpy columns, like SQL's GROUP BY, for code that must not loop over the rows in Python."""

import numpy as np
import numpy.typing as npt

Rows = npt.NDArray[np.bool_]
"""A set of rows, as a mask."""
_Numbers = npt.NDArray[np.int64]


def number_groups(*columns: _Numbers) -> _Numbers:
    """Number the distinct combinations of these columns from 0, and return the number of each row.

    >>> keys, values = np.array([7, 3, 7, 7]), np.array([1, 1, 2, 1])
    >>> number_groups(keys, values).tolist()
    [1, 0, 2, 1]
    """
    numbers = np.zeros(len(columns[0]), np.int64)
    for index, column in enumerate(columns):
        distinct, inverse = np.unique(column, return_inverse=True)
        numbers = np.unique(numbers * len(distinct) + inverse, return_inverse=True)[1] if index else inverse
    return numbers


def list_groups(column: _Numbers) -> list[_Numbers]:
    """Return the rows of each distinct value, in ascending order.

    >>> [rows.tolist() for rows in list_groups(np.array([7, 3, 7]))]
    [[1], [0, 2]]
    """
    rows = np.argsort(column, kind="stable")
    ordered = column[rows]
    return np.split(rows, np.flatnonzero(ordered[1:] != ordered[:-1]) + 1) if len(rows) else []


def reduce_groups(extreme: np.ufunc, values: _Numbers, groups: _Numbers, *, at: _Numbers) -> _Numbers:
    """Return the `np.minimum` or `np.maximum` of the values of each group in `at`.

    `groups` has the group of each value. A group without values gets the greatest integer as its minimum, and
    the least as its maximum.

    >>> reduce_groups(np.minimum, np.array([5, 9, 2]), np.array([0, 1, 0]), at=np.array([1, 0, 0])).tolist()
    [9, 2, 2]
    """
    bounds = np.iinfo(np.int64)
    count = int(max(groups.max(initial=0), at.max(initial=0))) + 1
    reduced: npt.NDArray[np.int64] = np.full(count, bounds.max if extreme is np.minimum else bounds.min)
    extreme.at(reduced, groups, values)
    return reduced[at]


def running_max_by_group(values: _Numbers, groups: _Numbers) -> _Numbers:
    """Return the running maximum of values that are not negative, starting again in each group.

    The groups must be in ascending order.

    >>> running_max_by_group(np.array([4, 2, 1, 3]), np.array([0, 0, 1, 1])).tolist()
    [4, 4, 1, 3]
    """
    # With this offset, every value exceeds all values of the earlier groups.
    offset: _Numbers = groups * (values.max(initial=0) + 1)
    return np.maximum.accumulate(values + offset) - offset


def has_repeats(values: _Numbers) -> bool:
    return len(np.unique(values)) < len(values)
