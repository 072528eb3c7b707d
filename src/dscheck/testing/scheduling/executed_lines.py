"""The log of the source lines that a run has executed, from which a report shows the interleaving.

If client 1 runs `self.items[key] = value` in line 13 of cache.py, the log gets:

    ExecutedLine(client_actor(0), "cache.py", 13, accesses=(Access("items", False), Access("items", True)))

The line first reads the attribute `items`, and then changes the dict in it, which counts as a write.
"""

from types import FrameType
from typing import NamedTuple

from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.outlines import Outline


class Access(NamedTuple):
    name: str
    is_write: bool

    def __str__(self) -> str:
        return f"{'writes' if self.is_write else 'reads'} {self.name}"


class ExecutedLine(NamedTuple):
    """A source line of a run. It is logged again when a thread or task resumes in it."""

    actor: Actor
    file: str
    number: int
    is_cancellation: bool = False
    """Whether the actor was cancelled while it waited in this line."""
    accesses: tuple[Access, ...] = ()
    mark: str = ""
    """If set, this is no source line, but the beginning or end of a call."""
    follows_impossible_switch: bool = False
    """Whether the actor resumes here after a preemption that the interpreter would not make."""
    has_raised: bool = False
    """Whether it raised the exception with which its actor ended."""

    def add_access(self, frame: FrameType, outline: Outline) -> ExecutedLine:
        offset = frame.f_lasti
        written = outline.writes.get(offset) or outline.mutations.get(offset)
        name = written or outline.reads.get(offset)
        if not name or frame.f_code.co_name == "__init__":  # a new object is not shared yet
            return self
        return self._replace(accesses=(*self.accesses, Access(name, bool(written))))
