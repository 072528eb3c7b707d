"""The shapes of network partitions: which links between the nodes each one cuts.

A link is a pair of a sender and a receiver. With the leader a, whose messages still get out:

>>> list_cut_links("partition:one-way", ["a", "b", "c"])
[('b', 'a'), ('c', 'a')]

The shapes are:

    leader    the leader is isolated
    follower  the last node is isolated
    halves    the first half, which has the leader and is no majority, is separated from the rest
    one-way   the leader can send, but not receive
    ring      each node reaches only its two neighbours; three nodes form a line, or no link would be cut
"""

from collections.abc import Callable, Mapping, Sequence
from itertools import permutations
from typing import Final

PARTITIONS: Final[Mapping[str, Callable[[int, int, int], bool]]] = {
    "partition:leader": lambda source, target, size: 0 in (source, target),
    "partition:follower": lambda source, target, size: size - 1 in (source, target),
    "partition:halves": lambda source, target, size: (source < size // 2) != (target < size // 2),
    "partition:one-way": lambda source, target, size: target == 0,
    "partition:ring": lambda source, target, size: (
        abs(source - target) not in {1, size - 1 if size > 3 else 1}
    ),
}
"""For each partition, whether it cuts the link from `source` to `target` among `size` nodes.

Nodes are numbered from 0, which is the leader.
"""


def list_cut_links[Node](partition: str, nodes: Sequence[Node]) -> list[tuple[Node, Node]]:
    """Return the links that a partition cuts. `nodes[0]` is the leader."""
    is_cut, links = PARTITIONS[partition], permutations(range(len(nodes)), 2)
    return [(nodes[source], nodes[target]) for source, target in links if is_cut(source, target, len(nodes))]
