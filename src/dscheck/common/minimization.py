"""Minimisation of a failing set by bisection, as in QuickXplain (Junker 2004).

Here a set fails if it has both 2 and 7:

>>> minimize(lambda subset: {2, 7} <= set(subset), range(10))
([7, 2], True)

Each round finds the shortest prefix of the remaining candidates that fails together with the elements kept so
far. Its last element is necessary, so it is kept, and the candidates after it are dropped. Above, the first
round finds the prefix 0 to 7, and keeps 7. The second finds 0 to 2, and keeps 2. Then the kept ones fail
alone.

The failure must be monotone: every superset of a failing set fails.
"""

from collections.abc import Callable, Sequence


def minimize[Element](
    fails: Callable[[Sequence[Element]], bool | None], candidates: Sequence[Element]
) -> tuple[list[Element], bool]:
    """Return a failing subset of `candidates`, and whether it is certainly minimal.

    Args:
        fails: tests a subset. None means undecided, such as after a timeout, and counts as not failing.
        candidates: a non-empty failing set, with the elements most likely to be needed first.
    """
    kept: list[Element] = []
    rest = list(candidates)
    is_minimal = True
    while True:
        result = fails(kept) if kept else False
        if result:
            return kept, is_minimal
        length, is_decided = _find_shortest_prefix(fails, kept, rest)
        is_minimal &= is_decided and result is not None
        # If tests are undecided and this round dropped nothing, give up. `kept` and `rest` together always
        # fail, so they are a valid result.
        if length == len(rest) and not is_minimal:
            return [*kept, *rest], False
        kept.append(rest[length - 1])
        rest = rest[: length - 1]


def _find_shortest_prefix[Element](
    fails: Callable[[Sequence[Element]], bool | None], kept: Sequence[Element], rest: Sequence[Element]
) -> tuple[int, bool]:
    """Return how much of `rest` must be added to `kept` to fail, and whether every test was decided."""
    # A prefix of length `high` is known to fail, and one of length `low` was not seen to.
    low, high, step = 0, len(rest), 4
    is_decided = True
    while low + step < high:  # exponential search first: the needed elements are usually near the front
        result = fails([*kept, *rest[: low + step]])
        if result:
            high = low + step
            break
        if result is None:  # do not try longer prefixes; all of `rest` is known to fail
            return high, False
        low, step = low + step, 2 * step
    while low + 1 < high:
        middle = (low + high) // 2
        result = fails([*kept, *rest[:middle]])
        is_decided &= result is not None
        low, high = (low, middle) if result else (middle, high)
    return high, is_decided
