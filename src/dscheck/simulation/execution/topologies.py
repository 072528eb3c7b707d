"""The neighbours that the `topology` message suggests to each node. The network does not enforce them.

>>> build_topology("line", ["n0", "n1", "n2"])
{'n0': ['n1'], 'n1': ['n0', 'n2'], 'n2': ['n1']}
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import isqrt
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.spelling import suggest


def _list_in_grid(index: int, count: int) -> list[int]:
    width = isqrt(count - 1) + 1  # of the smallest square that holds all nodes
    in_row = [other for other in (index + 1, index - 1) if other // width == index // width]
    return [index + width, index - width, *in_row]


def _list_in_tree(fanout: int, index: int, count: int) -> list[int]:
    parent, first_child = (index - 1) // fanout, index * fanout + 1
    return [parent, *range(first_child, first_child + fanout)]


TOPOLOGIES: Final[Mapping[str, Callable[[int, int], list[int]]]] = {
    "grid": _list_in_grid,
    "line": lambda index, _: [index - 1, index + 1],
    "total": lambda index, count: [other for other in range(count) if other != index],
    "tree": partial(_list_in_tree, 2),
    "tree2": partial(_list_in_tree, 2),
    "tree3": partial(_list_in_tree, 3),
    "tree4": partial(_list_in_tree, 4),
}
"""Each maps a node's index and the number of nodes to its neighbours' indices, which may be out of range."""
DEFAULT_TOPOLOGY: Final = "grid"


def build_topology(name: str, node_names: Sequence[str]) -> dict[str, list[str]]:
    """Return the neighbours of each node. Raises DscheckError for an unknown topology."""
    if name not in TOPOLOGIES:
        raise DscheckError(f"there is no topology {name!r}. {suggest(name, TOPOLOGIES)}")
    count = len(node_names)
    return {
        node: [node_names[other] for other in TOPOLOGIES[name](index, count) if 0 <= other < count]
        for index, node in enumerate(node_names)
    }
