"""Makes long calls cheap, and distinguishes a loop that computes from one that waits by spinning.

A call is *long* once it has passed `LONG_CALL_STEPS` scheduling points. From then on, a line has scheduling
points only in its first passes, and its further passes are only counted.

A loop *spins* if it comes back to its head with the same local variables and the same shared state. Only
another thread can then end it. A loop that cannot be shown to spin is slow, and never counts as blocked.
"""

from __future__ import annotations

import dis
import inspect
from collections.abc import Callable, Hashable
from functools import lru_cache
from types import CodeType, FrameType
from typing import Final

LONG_CALL_STEPS: Final = 1_000
_PREEMPTIBLE_PASSES: Final = 2
SLICE_LINES: Final = 997
"""Other threads get priority after this many lines. It is a prime, so that slices end all over a loop."""
_SAMPLES: Final = 6
"""The number of states that are compared in one attempt to show that a loop spins."""
_RESUMABLE: Final = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
"""Such a function may repeat its state while its consumer makes progress."""

DescribeState = Callable[[list[object]], Hashable | None]
"""Returns a value that is equal for equal local variables and shared state, or None if some is hidden."""


class LongCall:
    """The lines that one thread has run since its call became long."""

    def __init__(self, describe_state: DescribeState) -> None:
        self.is_slice_over = False
        """Whether the latest line ended a time slice."""
        self.samples = _SAMPLES
        """The number of states that may still be compared. They are costly, so attempts get rarer."""
        self._describe_state = describe_state
        self.free_lines = 0
        """The caller may count this down for lines without scheduling points, in place of `count_line`."""
        self._further_lines = SLICE_LINES
        """The rest of the time slice, without `free_lines`."""
        self._slices = 0
        self._passes: dict[tuple[int, int], int] = {}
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
            self.samples, self._states = _SAMPLES if self._slices.bit_count() == 1 else 0, {}
            remaining = SLICE_LINES
        self.free_lines = 0 if self.samples else remaining - 1
        self._further_lines = remaining - self.free_lines
        return passes <= _PREEMPTIBLE_PASSES

    def is_spinning(self, frame: FrameType) -> bool:
        """Return whether the frame is at the head of a loop, in a state in which it has been there before."""
        offset = frame.f_lasti
        for key in [key for key in self._states if key[0] is frame and key[1] > offset]:
            del self._states[key]  # an outer loop goes on, and its iterator is hidden
        if offset not in _find_loop_heads(frame.f_code):
            return False
        state = self._describe_state(list(frame.f_locals.values()))
        states = self._states.setdefault((frame, offset), set())
        if state in states:
            self.samples, self._further_lines, self._slices, self._states = _SAMPLES, SLICE_LINES, 0, {}
            return True
        self.samples = 0 if state is None else self.samples - 1
        states.add(state)
        return False


@lru_cache(maxsize=256)
def _find_loop_heads(code: CodeType) -> frozenset[int]:
    """Return the offsets at which the rounds of a function's `while` loops begin."""
    if code.co_flags & _RESUMABLE:
        return frozenset()
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    targets = {one.argval for one in instructions if "JUMP_BACKWARD" in one.opname}
    return frozenset(
        target
        for target in targets
        if next(one.opname for one in instructions if one.offset >= target)
        not in ("FOR_ITER", "GET_ANEXT", "SEND")
    )
