"""The built-in steps for faults of nodes and partitions: crash, restart, partition and heal.

``crashes: int = budget("crash", 1)`` gives a model a step `crash(node)` for each node. It is enabled while
`crashes` is positive, decrements it, and resets the node's volatile variables.

Each function here is written like an action of the model, and reads and writes places through the `Run`.
Without a restart budget, `layout.up` is empty, and a crashed node continues at once. The steps that lose and
duplicate messages are in instances.py.
"""

from collections.abc import Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.processes.calls import abandon_requests
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, represent_stored
from dscheck.checker.notation.variables import variables_of
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.nodes import Node


MAX_PARTITIONED_NODES: Final = 24
"""This many nodes have eight million partitions; more could not be enumerated."""


def spend(run: Run, layout: Layout, kind: str) -> None:
    budget = layout.budgets[kind]
    remaining = run.read(budget)
    require(remaining > 0)
    run.write(budget, remaining - 1)


def require(condition: object) -> None:
    if not condition:
        raise Disabled


# -- nodes


def require_up(run: Run, layout: Layout, node: Node) -> None:
    if node in layout.up:
        require(run.read(layout.up[node]))


def crash(run: Run, layout: Layout, node: Node) -> None:
    spend(run, layout, "crash")
    if node in layout.up:
        require_up(run, layout, node)
        run.write(layout.up[node], False)
    if layout.remote_nodes:
        abandon_requests(node)
    if (count := layout.crash_counts.get(node)) is not None:
        run.write(count, run.read(count) + 1)
    # Assigning a variable also updates what the state records about its sharing and the order of its keys.
    assigned = {
        name: variable
        for name, variable in variables_of(type(node)).items()
        if not variable.durable
        and (layout.links or variable.has_shared_initial or (node, name) in layout.table_orders)
    }
    for variable in assigned.values():
        variable.reset(node)
    if layout.links:
        layout.processes.restart(node)

    def is_reset(target: Place | Collection) -> bool:
        return target.owner is node and not layout.is_durable(target) and target.name not in assigned

    for collection in layout.collections:
        if collection.universe is None and is_reset(collection):
            # A collection without a `universe` of possible members can hold any value, so its members get
            # places as they appear. Clearing only the places known so far would be wrong when the engine
            # reuses this run in a later state, so the run reads the members.
            for element in run.members(collection):
                run.write(layout.member_place(collection, element), collection.absent)
    for place in layout.places:
        if is_reset(place) and not (layout.links and layout.processes.find_owner(place)):
            run.write(place, represent_stored(run.key_orders, place, layout.default(place)))


def restart(run: Run, layout: Layout, node: Node) -> None:
    spend(run, layout, "restart")
    require(not run.read(layout.up[node]))
    run.write(layout.up[node], True)


# -- the network


def partition(run: Run, layout: Layout, cut: Place) -> None:
    """Split the nodes into two sides.

    The place `cut` holds the set of nodes on the first node's side, or None while there is no partition.
    """
    spend(run, layout, "partition")
    require(run.read(cut) is None)
    if len(layout.nodes) > MAX_PARTITIONED_NODES:
        raise ModelError(
            f'budget("partition"): there are too many ways to split {len(layout.nodes)} nodes; '
            f"use {MAX_PARTITIONED_NODES} or fewer, or leave that budget at 0"
        )
    run.write(cut, run.choose(PartitionSides(layout.nodes)))


class SubMultisets[T](Sequence[tuple[T, ...]]):
    """All non-empty sub-multisets of a sequence, smallest first.

    >>> ["".join(chosen) for chosen in SubMultisets("aab")]
    ['a', 'b', 'aa', 'ab', 'aab']

    Adjacent occurrences of one object are interchangeable copies. There are up to 2 ** n - 1 results and a
    run uses only one, so each is computed from its index.

    Take index 3 of "aab". Skipping the two results of size 1 leaves index 1 among those of size 2. One of
    those has both copies of "a", and skipping it leaves index 0 among those with one "a". That is "ab".
    """

    def __init__(self, items: Sequence[T]) -> None:
        self._copies = [list(copies) for _, copies in groupby(items, key=id)]
        self._ways = [[1] + [0] * len(items)]
        """`_ways[k][n]`: the number of ways to take n items from the last k groups of copies."""
        for copies in reversed(self._copies):
            ways = self._ways[-1]
            self._ways.append([sum(ways[max(0, n - len(copies)) : n + 1]) for n in range(len(ways))])

    def __len__(self) -> int:
        return sum(self._ways[-1]) - 1

    def __getitem__(self, index: int) -> tuple[T, ...]:  # type: ignore[override]
        if not 0 <= index < len(self):
            raise IndexError(index)
        size, taken = 1, list[T]()
        while index >= (count := self._ways[-1][size]):
            index, size = index - count, size + 1
        for copies, ways in zip(self._copies, reversed(self._ways[:-1]), strict=True):
            count_taken = min(size, len(copies))
            while index >= (count := ways[size - count_taken]):
                index, count_taken = index - count, count_taken - 1
            taken, size = taken + copies[:count_taken], size - count_taken
        return tuple(taken)


class PartitionSides(Sequence[frozenset["Node"]]):
    """Every side of a partition that contains the first node, smallest first."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        first, *others = nodes
        self._first, self._companions = first, SubMultisets(others)

    def __len__(self) -> int:
        # Index 0 is the first node alone, which has no entry in `_companions`. The last entry there would put
        # all nodes on one side, and is not used. So the two lengths are equal.
        return len(self._companions)

    def __getitem__(self, index: int) -> frozenset[Node]:  # type: ignore[override]
        if not 0 <= index < len(self):
            raise IndexError(index)
        companions = self._companions[index - 1] if index else ()
        return frozenset((self._first, *companions))


def heal(run: Run, cut: Place) -> None:
    require(run.read(cut) is not None)
    run.write(cut, None)


def is_cut_off(run: Run, layout: Layout, message: Message) -> bool:
    """Only the answer is observed, so the footprint applies under every partition that gives it."""
    src, dst = message.src, message.dst
    if layout.partition is None or src is None:
        return False
    return bool(
        run.view(
            layout.partition,
            f"between {src} and {dst}",
            lambda side: side is not None and (src in side) != (dst in side),
        )
    )
