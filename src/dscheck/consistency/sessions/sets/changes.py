"""Represent the changes to sets, and what each read observed, as bit sets.

    ann: add(a); add(b)              bits 0 and 1
    bob: add(c); read() -> {a, c}    bit 2; the read has visible = 0b101 and missing = 0b010

Sets (the history's keys) and elements are given by their value codes.
"""

from dataclasses import dataclass
from functools import cached_property

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import History

IntArray = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class Observation:
    """The result of a read, decoded into bit sets of changes."""

    visible: int = 0
    """The addition of each element present, or its presence bit if it has several additions."""
    missing: int = 0
    """The additions of absent elements that are never removed. They were certainly not visible."""
    maybe_removed: int = 0
    """The additions of absent elements that have removals.

    Either the read did not see the addition, or it saw a removal as well.
    """
    unseen_removals: int = 0
    """The removals of the elements present. Each was not visible, unless a visible addition follows it."""
    last_per_session: tuple[int, ...] = ()
    """For each session with additions in `visible`, the bit of its last one. Presence bits do not count."""
    alternatives: tuple[tuple[int, ...], ...] = ()
    """Groups of changes of which at least one was visible: the additions of an element that was added several
    times, or the removals of an absent initial element.
    """
    impossibility: str = ""
    """If the set can never give this result, a phrase for the report: "with 3, which was never added"."""


@dataclass(frozen=True, slots=True)
class SetRead:
    row: int
    session: int
    """An index into `SetChanges.sessions`."""
    next_change: int
    """The bit of its session's next change; the end of the session's range if there is none."""
    observation: Observation


@dataclass(frozen=True)
class SetChanges:
    history: History
    rows: IntArray
    """The history row of each change."""
    sessions: tuple[tuple[int, int], ...]
    """The half-open range of bits of each session."""
    acknowledged: int
    """The bit set of the changes that completed successfully. The others are indeterminate."""
    elements: dict[int, dict[int, list[int]]]
    """By set and element, the bits of its additions, followed by its presence bit if there are several."""
    removals: dict[int, dict[int, list[int]]]
    """By set and element, the bits of its removals."""
    initial: frozenset[int]
    """The codes of the initial elements, which are the same for all sets."""
    bit_count: int
    """The number of changes and presence bits."""

    def get_changes_before(self, session: int, change: int) -> int:
        """Return the acknowledged changes of a session before the given bit.

        An indeterminate change may take effect later or never, so it precedes nothing.
        """
        begin = self.sessions[session][0]
        return self.acknowledged & ((1 << change) - (1 << begin)) if change > begin else 0

    def get_changes_after(self, read: SetRead) -> int:
        """Return the changes that follow a read in its session, including indeterminate ones."""
        return (1 << self.sessions[read.session][1]) - (1 << read.next_change)

    def list_additions(self, key: int, element: int) -> list[int]:
        """List the bits of an element's additions, without its presence bit."""
        return [bit for bit in self.elements.get(key, {}).get(element, ()) if bit < len(self.rows)]

    def list_permanent_elements(self, key: int) -> list[int]:
        return [
            element
            for element in self.elements.get(key, ())
            if element not in self.initial and element not in self.removals.get(key, ())
        ]

    @cached_property
    def session_of(self) -> IntArray:
        return np.repeat(np.arange(len(self.sessions)), [end - begin for begin, end in self.sessions])

    @cached_property
    def element_of(self) -> dict[int, tuple[int, int]]:
        """The set and element of each bit."""
        return {
            bit: (key, element)
            for key, bits_by_element in (*self.elements.items(), *self.removals.items())
            for element, bits in bits_by_element.items()
            for bit in bits
        }


def pack_bits(bits: npt.ArrayLike, count: int) -> int:
    """Return the bit set with these indices, all below `count`.

    >>> bin(pack_bits([0, 2], 3))
    '0b101'
    """
    flags = np.zeros(count, np.bool_)
    flags[np.asarray(bits, np.int64)] = True
    return int.from_bytes(np.packbits(flags, bitorder="little").tobytes(), "little")


def unpack_bits(bits: int, count: int) -> npt.NDArray[np.bool_]:
    data = np.frombuffer(bits.to_bytes(count // 8 + 1, "little"), np.uint8)
    return np.unpackbits(data, count=count, bitorder="little").astype(np.bool_)


def find_lowest_bit(bits: int) -> int:
    return (bits & -bits).bit_length() - 1
