"""The commands that operations run on a simulated node, beside its programs.

The supervisor passes a command's output and its exit status on as chunks of the log with a prefix; see its
`streams.rs`.

A command is a further process of the node's machine, whose exit ends only the turn.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import count
from struct import Struct
from typing import Final

from dscheck.recording.node_commands import CommandResult, Unfinished
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.limits import OutputMeter
from dscheck.simulation.machines.machine import Chunk
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import ServerMachine, User

_PREFIX: Final = b"\0command\0"
_HEAD: Final = Struct(f">{len(_PREFIX)}xIB")
"""The prefix, the command's number, and one of the following events."""
_EXIT: Final = 0
_OUTPUT: Final = 1

OnEnd = Callable[[CommandResult | Unfinished], None]


@dataclass(slots=True)
class _Command:
    on_end: OnEnd
    output: bytearray = field(default_factory=bytearray)
    error_output: bytearray = field(default_factory=bytearray)


class SimulatedCommands:
    """The commands of one node."""

    def __init__(self, machine: ServerMachine, events: EventQueue, meter: OutputMeter) -> None:
        self._machine, self._events, self._meter = machine, events, meter
        self._running: dict[int, _Command] = {}
        self._numbers = count()

    def start(self, program: Program, user: User | None, on_end: OnEnd) -> None:
        """Start a command on the running machine, which then needs a turn."""
        number = next(self._numbers)
        self._machine.add_command(program, user, number)
        self._running[number] = _Command(on_end)

    def extract(self, log: Sequence[Chunk]) -> list[Chunk]:
        """Read the commands' chunks among those of a turn. Return the others, and the error output."""
        others = []
        for chunk in log:
            if not (self._running and chunk.data.startswith(_PREFIX)):
                others.append(chunk)
                continue
            (number, event), data = _HEAD.unpack_from(chunk.data), chunk.data[_HEAD.size :]
            if event == _EXIT:
                self._events.schedule(chunk.time, self._finish, number, int.from_bytes(data, signed=True))
            elif event == _OUTPUT:
                self._running[number].output += data
                self._meter.add(self._machine.name, chunk.time, len(data))
            else:
                self._running[number].error_output += data
                others.append(Chunk(chunk.time, data))
        return others

    def _finish(self, number: int, status: int) -> None:
        if command := self._running.pop(number, None):  # a fault may have come first
            command.on_end(CommandResult(status, bytes(command.output), bytes(command.error_output)))

    def interrupt(self) -> None:
        """Report that all commands have been killed."""
        for command in self._running.values():
            self._events.schedule(self._events.now, command.on_end, Unfinished.INTERRUPTED)
        self._running.clear()
