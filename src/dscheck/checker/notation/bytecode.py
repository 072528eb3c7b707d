"""What the calling frame is doing, where Python calls one special method for several operations."""

from __future__ import annotations

from dis import get_instructions
from functools import cache
from types import CodeType, FrameType


def is_augmented_assignment(frame: FrameType) -> bool:
    """Return whether the frame is executing an augmented assignment, such as `+=` or `|=`.

    Python calls the same reflected method for ``x | s.votes`` and ``x |= s.votes``. Only the second must
    mutate `x`, which may have aliases, so the caller's bytecode has to be inspected.
    """
    return _is_augmented(frame.f_code, frame.f_lasti)


@cache
def _is_augmented(code: CodeType, offset: int) -> bool:
    return any(
        instruction.offset == offset and instruction.argrepr.endswith("=")
        for instruction in get_instructions(code)
    )
