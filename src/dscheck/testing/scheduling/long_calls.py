"""Makes long calls cheap, and distinguishes a loop that computes from one that waits by spinning.

    for n in range(100_000):    # computes
        self.total += n

    while self.busy:            # spins
        pass

The first loop has too many scheduling points to try. So once a call has passed `LONG_CALL_STEPS` of them, it
is *long*: from then on, a line has scheduling points only the first two times that it runs. In addition,
other threads get their turn after each time slice of about 1,000 lines.

The second loop *spins*: it comes back to its head with the same local variables and the same shared state, so
only another thread can end it. The scheduler then treats each round as a short sleep. A loop that cannot be
shown to spin is merely slow, and never counts as blocked.

A sample is one comparison of the state at a loop's head. In the second loop above, the first sample stores
the state, and the second finds it again. A `while` loop that computes uses up its samples instead. Then
nothing is due until the slice ends, so the rest of the slice, except its last line, becomes `free_lines`.
"""

from collections.abc import Callable, Container, Hashable
from types import FrameType
from typing import Final

LONG_CALL_STEPS: Final = 1_000
_PREEMPTIBLE_PASSES: Final = 2
SLICE_LINES: Final = 997
"""Other threads get priority after this many lines. As a prime, it ends slices at varying lines of a loop."""
_MAX_SAMPLES: Final = 6

DescribeState = Callable[[list[object]], Hashable | None]
"""Gets the local variables. Its result is equal whenever they and the shared state are equal.

It returns None if a part of the state cannot be inspected, so that spinning cannot be shown.
"""


class LongCall:
    def __init__(self, describe_state: DescribeState) -> None:
        self.is_slice_over = False
        self.samples = _MAX_SAMPLES
        """The number of states that `is_spinning` may still compare in this time slice."""
        self._describe_state = describe_state
        self.free_lines = 0
        """The number of coming lines for which nothing is due, neither a sample nor the end of the slice.

        For a line without scheduling points, the tracer may decrement this instead of calling `count_line`.
        """
        self._further_lines = SLICE_LINES
        """The rest of the time slice, without `free_lines`."""
        self._slices = 0
        """The number of slices that have ended since the call became long, or last spun."""
        self._passes: dict[tuple[int, int], int] = {}
        """By the id of a function's code and the offset of a line, how often the line has run."""
        self._states: dict[tuple[FrameType, int], set[Hashable]] = {}
        """By the frame and the offset of a loop's head, its states since the loop began."""

    def count_line(self, frame: FrameType) -> bool:
        """Count the line that a frame begins, and return whether it still has scheduling points."""
        key = id(frame.f_code), frame.f_lasti
        passes = self._passes[key] = self._passes.get(key, 0) + 1
        remaining = self.free_lines + self._further_lines - 1
        self.is_slice_over = not remaining
        if self.is_slice_over:
            self._slices += 1
            # Comparing states is costly, so it is tried again only after 1, 2, 4, 8, ... slices.
            self.samples = _MAX_SAMPLES if self._slices.bit_count() == 1 else 0
            self._states = {}
            remaining = SLICE_LINES
        self.free_lines = 0 if self.samples else remaining - 1
        self._further_lines = remaining - self.free_lines
        return passes <= _PREEMPTIBLE_PASSES

    def is_spinning(self, frame: FrameType, loop_heads: Container[int]) -> bool:
        """Return whether the frame is at the head of a loop, in a state in which it has been there before."""
        offset = frame.f_lasti
        # If the frame is at a line before a loop's head, it has left that loop, so the loop's states are
        # forgotten. Otherwise an inner loop that an outer `for` loop starts again could seem to spin: its
        # states may repeat, and the progress of the outer iterator shows in no variable.
        for loop_frame, head in list(self._states):
            if loop_frame is frame and head > offset:
                del self._states[loop_frame, head]
        if offset not in loop_heads:
            return False
        state = self._describe_state(list(frame.f_locals.values()))
        states = self._states.setdefault((frame, offset), set())
        if state in states:
            # The thread is about to sleep. Afterwards it starts with a new slice and new samples.
            self.samples, self._states = _MAX_SAMPLES, {}
            self._further_lines, self._slices = SLICE_LINES, 0
            return True
        self.samples = 0 if state is None else self.samples - 1
        states.add(state)
        return False
