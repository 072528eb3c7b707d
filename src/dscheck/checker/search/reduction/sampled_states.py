"""A cheap test of a guess at symmetry, on the states that an unreduced search has found.

If s1 and s2 are interchangeable, and a state in which s1 leads is reached in three steps, so is its image
under their swap. So if breadth-first search has stored all states of that depth, a missing image refutes the
guess.

The test can only refute; the reduced search verifies the guesses that pass. It runs no method and encodes no
new value, so it leaves the search as it was.
"""

from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.reduction.transposition import Atom, Transposition

if TYPE_CHECKING:
    from dscheck._engine import Report, Search
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.slot import State

SAMPLE_SIZE: Final = 8


class SampledStates:
    """The first state of a search that has stopped, and evenly spaced states of its complete levels.

    The last level is left out, because the search may not have reached the images of its states yet.
    """

    def __init__(self, encoding: Encoding, search: Search, report: Report) -> None:
        self._encoding, self._search = encoding, search
        complete = sum(report.stored[:-1])
        deepest_first = ((complete - 1) * part // SAMPLE_SIZE for part in range(SAMPLE_SIZE, 0, -1))
        self._states = {number: search.state(number) for number in (0, *deepest_first) if complete}

    def find_without_image(self, first: Atom, second: Atom) -> int | None:
        """Return the number of a sampled state whose image under a swap is not stored, if there is one."""
        swap = Transposition(self._encoding, first, second)
        return next(
            (number for number, state in self._states.items() if not self._has_image(swap, state)), None
        )

    def trace_to_asymmetry(self, number: int, first: Atom, second: Atom) -> list[EngineStep]:
        """Return the path to a state from `find_without_image`, up to its first state without an image."""
        swap, path = Transposition(self._encoding, first, second), self._search.path(number)
        end = next(end for end, (_, _, state) in enumerate(path, 1) if not self._has_image(swap, state))
        return path[:end]

    def _has_image(self, swap: Transposition, state: State) -> bool:
        """Return False if a state's image is certainly not stored, and True if it is or may be."""
        slots = self._encoding.slots
        image = [0] * len(slots.all())
        for slot, number in zip(slots.all(), state, strict=False):
            # 0 is the declared value, or an absent member or message. The image has 0 wherever nothing is
            # written below.
            if not number:
                continue
            value = slot.values[number]
            try:
                place, content = swap.map_place(slot.place), swap.map_content(slot.place, value)
            except Exception:  # NotPermutable, or an error of a record's constructor
                return True  # refutes nothing; the reduced search will report the reason
            if place is slot.place and content is value:
                image[slot.number] = number
            elif slots.has(place) and (image_number := slots[place].find(content)) is not None:
                image[slots[place].number] = image_number
            else:  # no state so far has had that value there
                return False
        return self._search.may_contain(image)  # always true if some states are on disk
