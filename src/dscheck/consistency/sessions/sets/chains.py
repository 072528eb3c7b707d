"""Order the reads of each set by inclusion, and check consistent prefix with that order.

That level requires one order of all additions, such that each read returns the result of some prefix of it.
The order must respect each session.

If all replicas apply the additions in the same order, the states that reads return form a chain. Reads of {a}
and {b} have no chain, and violate the level at once. Only permanent elements are compared.

A chain orders the additions to its set. Together with the order of each session, that can give a cycle:

    ann: add(s, a); add(t, b)    a before b
    bob: add(t, c); add(s, d)    c before d
    cat: read(s) -> {d}          d before a
    dan: read(t) -> {b}          b before c

cat's read has d but lacks a, so d was added first; the same goes for dan's. `find_cycle` finds such cycles.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

import numpy as np

from dscheck.consistency.sessions.sets.changes import IntArray, SetChanges, SetRead, unpack_bits
from dscheck.histories.history import OK


@dataclass(frozen=True)
class Chain:
    """The states that full reads of one set returned, smallest first."""

    key: int
    states: tuple[tuple[SetRead, ...], ...]
    """The reads that returned each state."""
    elements: tuple[int, ...]
    """The codes of the permanent elements."""
    first_state: IntArray
    """For each element, the first state that contains it; the number of states if none does."""


def build_chains(changes: SetChanges, reads: Sequence[SetRead]) -> Iterator[Chain | tuple[SetRead, SetRead]]:
    """Yield the chain of each set, or two incomparable reads if it has none.

    If a and b have the bits 0 and 1, the states {}, {a} and {a, b} lack 0b11, 0b10 and 0b00. They are sorted
    in that order, and `first_state` is 1 for a and 2 for b.
    """
    is_full_read = changes.history.calls("read")
    by_key: dict[int, dict[int, list[SetRead]]] = {key: {} for key in changes.elements}
    for read in reads:
        if is_full_read[read.row]:
            states = by_key.setdefault(int(changes.history.key[read.row]), {})
            states.setdefault(read.observation.missing, []).append(read)
    for key, states in by_key.items():
        # A state is identified by the additions that it lacks.
        ordered = sorted(states, key=int.bit_count, reverse=True)
        # Inclusion is transitive, so it is enough to compare neighbours. `later & ~earlier` has what the
        # later state lacks although the earlier one has it. The later state lacks no more in total, so the
        # reverse difference is not empty either.
        incomparable = [(earlier, later) for earlier, later in pairwise(ordered) if later & ~earlier]
        if incomparable:
            earlier, later = incomparable[0]
            yield states[earlier][0], states[later][0]
            continue
        elements = tuple(changes.list_permanent_elements(key))
        # The last bit represents the element: that of its only addition, or else its presence bit.
        bits = [changes.elements[key][element][-1] for element in elements]
        # The states that lack an element come first, so their count is the index of the first that has it.
        first_state = np.zeros(len(bits), np.int64)
        for missing in ordered:
            first_state += unpack_bits(missing, changes.bit_count)[bits]
        yield Chain(key, tuple(tuple(states[missing]) for missing in ordered), elements, first_state)


_Node = int | tuple[int, int]
"""An addition, or a state of a chain: the code of its set and its index."""


def find_cycle(changes: SetChanges, chains: Sequence[Chain], *, choose: bool) -> list[int]:
    """Return the history's rows for a cycle of ordering constraints; empty if there is none.

    Consistent prefix holds if one order of all additions respects the sessions, and has a prefix for each
    state. If an element was added several times, the reads do not show which addition made it visible.
    `choose` says how to treat such an element:

    * False: none of its additions is required to precede the states that have it. All remaining constraints
      are certain, so a cycle proves a violation.
    * True: the addition that was invoked first is required to. That is one of the possibilities, so the
      absence of a cycle proves that the level holds.
    """
    order: TopologicalSorter[_Node] = TopologicalSorter()
    for earlier, later in _iter_constraints(changes, chains, choose=choose):
        order.add(later, earlier)
    try:
        order.prepare()
    except CycleError as error:
        first_reads = {
            (chain.key, index): reads[0] for chain in chains for index, reads in enumerate(chain.states)
        }
        # graphlib repeats the first node at the end of the cycle. A state is shown by one of its reads.
        nodes: list[_Node] = error.args[1][:-1]
        return [int(changes.rows[node]) if isinstance(node, int) else first_reads[node].row for node in nodes]
    return []


def _iter_constraints(
    changes: SetChanges, chains: Sequence[Chain], *, choose: bool
) -> Iterator[tuple[_Node, _Node]]:
    # Session order. An addition whose outcome is unknown may take effect late, so it precedes no other.
    for begin, end in changes.sessions:
        last_acknowledged = -1
        for addition in range(begin, end):
            if last_acknowledged >= 0:
                yield last_acknowledged, addition
            if changes.history.outcome[changes.rows[addition]] == OK:
                last_acknowledged = addition
    # Each state precedes the next. All additions of an element follow the last state that lacks it, and one
    # of them precedes the first state that has it.
    for chain in chains:
        count = len(chain.states)
        yield from (((chain.key, index), (chain.key, index + 1)) for index in range(count - 1))
        for element, first_state in zip(chain.elements, chain.first_state.tolist(), strict=True):
            addition_bits = changes.list_additions(chain.key, element)
            if first_state > 0:
                yield from (((chain.key, first_state - 1), addition) for addition in addition_bits)
            if first_state < count and (choose or len(addition_bits) == 1):
                first = min(addition_bits, key=lambda bit: int(changes.history.invoked[changes.rows[bit]]))
                yield first, (chain.key, first_state)
