"""Recognise the calls of `size` and `is_empty` on a built-in collection."""

from collections.abc import Collection, Iterable

import numpy as np

from dscheck.histories.history import History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.meanings import match_functions
from dscheck.specifications.sized import SIZE_FUNCTIONS, SIZED, SizedQueue
from dscheck.specifications.specification import Specification


def match_sizes(names: Iterable[str]) -> dict[str, str]:
    """Return the renaming of those names that stand for one of the two.

    >>> match_sizes(["offer", "isEmpty", "Len"])
    {'isEmpty': 'is_empty', 'Len': 'size'}
    """
    functions = match_functions(names, SizedQueue())
    return {name: function.name for name, function in functions.items() if function in SIZE_FUNCTIONS}


def select_others(names: Collection[str]) -> set[str]:
    """Return the names that identify the data type; none if the history has no size, or they cannot."""
    sizes = match_sizes(names)
    others = set(names) - sizes.keys()
    # With `add` alone it may be a set or a list, which count a repeated element differently.
    adds = [name for name, function in match_functions(others, "set").items() if function.name == "add"]
    is_ambiguous = len(adds) == len(others)
    return others if sizes and not is_ambiguous else set()


def has_checkable_sizes(history: History, specification: Specification) -> bool:
    """A size without a key, among calls that all have one, may concern all keys. It cannot be checked."""
    if is_own(specification) or specification.name not in SIZED:
        return False
    if history.micro is not None or not (names := match_sizes(history.functions)):
        return False
    is_size, is_keyless = history.calls(*names), history.key == NIL
    return bool(np.any(is_keyless & ~is_size) or not np.any(is_keyless & is_size))
