"""Chooses the points to try, if a command has more than the limit.

Many points come from a loop, and one round of it is much like the next. So the points are grouped by their
operation and its two neighbours. Each group gives its first point, then its last, and then ever more between.
"""

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence

from dscheck.simulation.crash.runs import Operation, Point


def choose_points(
    operations: Sequence[Operation], points: Sequence[Point], candidates: Sequence[int], limit: int
) -> list[int]:
    """Return at most `limit` of the candidates, which are indices of points, in their order."""
    kinds = [(one.call, re.sub(r"\d+", "0", " ".join(one.paths))) for one in operations]
    groups = defaultdict[object, list[int]](list)
    for index in candidates:
        operation, is_before = points[index]
        groups[is_before, *kinds[max(0, operation - 1) : operation + 2]].append(index)
    ranks = {index: rank for group in groups.values() for rank, index in enumerate(spread(group))}
    return sorted(sorted(spread(candidates), key=ranks.__getitem__)[:limit])


def spread(items: Sequence[int]) -> Iterator[int]:
    """Yield the items in an order whose every beginning covers them evenly.

    >>> list(spread(range(7)))
    [0, 6, 3, 1, 4, 2, 5]
    """
    yield from items[:1]
    yield from items[1:][-1:]
    gaps = deque([(0, len(items) - 1)])
    while gaps:
        start, end = gaps.popleft()
        if end - start > 1:
            middle = (start + end) // 2
            yield items[middle]
            gaps += [(start, middle), (middle, end)]
