"""Finds out which operation called a special method, from the current instruction of the calling frame.

For example, both ``for v in s.votes`` and ``sorted(s.votes)`` call `__iter__`. Only the first is a loop in
the model's code, whose condition may allow a set variable to skip some members.
"""

from __future__ import annotations

from dis import get_instructions, opmap
from functools import cache
from types import CodeType, FrameType

_GET_ITER, _CONTAINS_OP = opmap["GET_ITER"], opmap["CONTAINS_OP"]


def is_starting_loop(frame: FrameType) -> bool:
    """Return whether the iterator that the frame is creating goes straight to a comprehension or `for`."""
    return frame.f_code.co_code[frame.f_lasti] == _GET_ITER


def is_testing_membership(frame: FrameType) -> bool:
    return frame.f_code.co_code[frame.f_lasti] == _CONTAINS_OP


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
