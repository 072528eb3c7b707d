"""Chooses the order of the variables in a decision diagram, by single-linkage clustering.

A diagram is small if state slots that depend on each other are adjacent. The evidence of a dependence is a
footprint that has both. If one step uses slots 0 and 2, and another 1 and 3:

    >>> order_by_footprints([(0, 2), (1, 3)], slots=4)
    [0, 2, 1, 3]

The *affinity* of two slots grows with each footprint that has both. A large footprint counts less, and so
does a slot that occurs in many. So the slots of one node, or of a message and its endpoints, become adjacent.
The formula is a heuristic. `benchmarks/symbolic` compares it with others, including the FORCE algorithm.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import combinations
from math import sqrt
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from dscheck._engine import Rules

_MAX_EDGE_SLOTS: Final = 40
"""A footprint with more slots is ignored: it is weak evidence that any two of them are related."""

Edges = Sequence[tuple[int, ...]]
"""The distinct footprints, as the edges of a hypergraph of slots."""


def order_by_rules(rules: Rules) -> list[int]:
    return order_by_footprints((slots for _, slots in rules.dependencies()), rules.slot_count())


def order_by_footprints(footprints: Iterable[Sequence[int]], slots: int) -> list[int]:
    edges = sorted({tuple(edge) for edge in footprints if len(edge) > 1})
    if not edges:
        return list(range(slots))
    return cluster_slots(edges, slots)


def cluster_slots(edges: Edges, slots: int) -> list[int]:
    """Order the slots by joining the pairs with the highest affinity first.

    Each slot starts in an ordered cluster (`row`) of its own, and each pair then joins its two clusters. A
    footprint of n slots gives each of its pairs the affinity 1 / (n - 1), divided by the geometric mean of
    the numbers of footprints that have either slot.
    """
    degrees = Counter(slot for edge in edges for slot in edge)
    affinity: dict[tuple[int, int], float] = defaultdict(float)
    for edge in edges:
        if len(edge) <= _MAX_EDGE_SLOTS:
            for a, b in combinations(edge, 2):
                affinity[a, b] += 1 / (len(edge) - 1) / sqrt(degrees[a] * degrees[b])
    rows = {slot: [slot] for slot in range(slots)}
    row_of = list(rows)  # for each slot, the key of its row in `rows`
    for a, b in sorted(affinity, key=lambda pair: (-affinity[pair], pair)):
        row_a, row_b = row_of[a], row_of[b]
        if row_a != row_b:
            rows[row_a] = _join_rows(rows[row_a], rows.pop(row_b), a, b)
            for slot in rows[row_a]:
                row_of[slot] = row_a
    return [slot for first in sorted(rows) for slot in rows[first]]


def _join_rows(first: list[int], second: list[int], a: int, b: int) -> list[int]:
    """Concatenate two rows, reversing either so that slot `a` of the first is closest to `b` of the second.

    For [0, 2] and [1, 3] with a = 0 and b = 3, both are reversed, which gives [2, 0, 3, 1].
    """
    orientations = [(left, right) for left in (first, first[::-1]) for right in (second, second[::-1])]

    def distance(orientation: tuple[list[int], list[int]]) -> int:
        left, right = orientation
        return len(left) - left.index(a) + right.index(b)

    left, right = min(orientations, key=distance)
    return left + right
