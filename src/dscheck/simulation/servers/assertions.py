"""Takes the assertions that simulated servers report out of their logs.

The supervisor captures each write to `ASSERTIONS_FILE`, and passes it on as a chunk of the log with a
prefix. Both constants are also in its `streams.rs`.
"""

from collections.abc import Hashable, Sequence
from typing import Final

from dscheck.recording.assertions.programs import ProgramAssertions
from dscheck.simulation.events import EventQueue
from dscheck.simulation.machines.machine import Chunk

ASSERTIONS_FILE: Final = "dscheck-assertions.jsonl"
_PREFIX: Final = b"\0assertions\0"


class ServerAssertions(ProgramAssertions):
    def __init__(self, events: EventQueue) -> None:
        super().__init__()
        self._events, self._ends_run = events, False

    def extract(self, node: str, log: Sequence[Chunk], writer: Hashable) -> list[Chunk]:
        """Read the assertions among the chunks of a turn, and return the other chunks."""
        others = []
        for chunk in log:
            if not chunk.data.startswith(_PREFIX):
                others.append(chunk)
                continue
            self.add(node, chunk.data.removeprefix(_PREFIX), writer)
            if self.failure and self._ends_run:
                self._events.schedule(chunk.time, self.raise_failure)
        return others

    def raise_failure(self) -> None:
        """Raise the first failure. Those during the setup wait for this call; later ones end the run."""
        self._ends_run = True
        if self.failure:
            raise self.failure
