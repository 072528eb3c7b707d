"""Collects the client program's garbage at moments that do not depend on memory addresses.

A collection affects a run, since a finaliser may close a socket. Python starts one after a number of
allocations. But a hash table such as that of the context variables needs more objects if their addresses
collide, and addresses change with the caller's environment. So messages are counted instead.
"""

import gc
from typing import Final

_INTERVALS: Final = (100, 1_000, 10_000)
"""The number of messages between two collections of each generation."""
_MAX_ALLOCATIONS: Final = 100_000
"""Python's own threshold, which limits the garbage of a long call."""


class GarbageCollector:
    def __init__(self) -> None:
        self._messages = 0
        gc.set_threshold(_MAX_ALLOCATIONS)

    def count_message(self) -> None:
        self._messages += 1
        due = [generation for generation, interval in enumerate(_INTERVALS) if self._messages % interval == 0]
        if due and gc.isenabled():
            gc.collect(due[-1])
