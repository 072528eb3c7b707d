"""The machine of the client program, and dscheck's end of the control connection."""

from collections import deque
from collections.abc import Callable
from contextlib import nullcontext
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.harness.plan import Trigger
from dscheck.recording.log_errors import quote_fatal_error
from dscheck.recording.systems.effects import Request
from dscheck.recording.systems.library_session import LibrarySession
from dscheck.recording.systems.system import Session
from dscheck.simulation.events import MIN_LOOKAHEAD
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.nodes import Process
from dscheck.simulation.servers.client_program.proxies import (
    CONTROL_HOST,
    Channel,
    Peer,
    encode_frame,
    take_frames,
)
from dscheck.simulation.servers.nodes import ServerNode
from dscheck.simulation.servers.segments import Address, Kind, Segment
from dscheck.simulation.servers.tasks import Task, Tasks

_MAX_THREADS: Final = 64
"""With more channels than this, a new client gets the thread of an old one."""
_CONSTANT_MEMBERS: Final = ("errors", "transaction", "reading")
"""A `LibrarySession` always has the same `errors`, and its contexts are either always empty, or never."""


class _TaskChannel(Channel):
    def __init__(self, tasks: Tasks, number: int, write: Callable[[bytes], None]) -> None:
        self._tasks, self._number, self._write = tasks, number, write
        self.task: Task | None = None
        """The last one that has used it."""
        self._inbox, self.is_waiting = deque[bytes](), False

    @property
    def is_free(self) -> bool:
        return self.task is None or self.task.is_done

    def send(self, message: bytes) -> None:
        self._write(encode_frame(self._number, message))

    def receive(self) -> bytes:
        while not self._inbox:
            self.is_waiting = True
            self._tasks.wait(None)
        return self._inbox.popleft()

    def deliver(self, message: bytes) -> None:
        self._inbox.append(message)
        if self.is_waiting and self.task:
            self.is_waiting = False
            self._tasks.wake(self.task)


class ProgramPeer(Peer):
    """The client program, as dscheck's tasks call it. `write` sends bytes to it."""

    def __init__(self, root: object, tasks: Tasks, write: Callable[[bytes], None]) -> None:
        super().__init__(root)
        self._tasks, self._write, self._buffer = tasks, write, bytearray()
        self._channels: dict[int, _TaskChannel] = {}
        """By their numbers. The one that was used last comes last."""
        self._by_task: dict[Task, _TaskChannel] = {}
        self._connecting: Task | None = None
        self._constants: dict[tuple[object, str], Any] = {}
        """The `_CONSTANT_MEMBERS` that it has requested. Each call would otherwise need two requests."""

    def request(self, kind: str, *arguments: Any) -> Any:
        target, name, *rest = arguments
        is_request = kind == "call" and issubclass(target.__class__, Session)
        with Request(name, rest[0]) if is_request else nullcontext():
            return self._request_or_recall(kind, *arguments)

    def _request_or_recall(self, kind: str, *arguments: Any) -> Any:
        target, name, *_ = arguments
        if not (name in _CONSTANT_MEMBERS and target.__class__ is LibrarySession):
            return super().request(kind, *arguments)
        result = self._constants.get((target, name)) or super().request(kind, *arguments)
        if isinstance(result, tuple | nullcontext):
            self._constants[target, name] = result
        return result

    def get_channel(self) -> Channel:
        """Return the current task's channel. A client keeps its thread, as in real time."""
        task = self._tasks.current
        if task not in self._by_task:
            free = {
                number: channel
                for number, channel in self._channels.items()
                if number > 0 and channel.is_free
            }
            own = (
                number
                for number, channel in free.items()
                if channel.task and channel.task.client == task.client
            )
            others = iter(free if len(self._channels) > _MAX_THREADS else ())
            self._assign(next(own, None) or next(others, None) or len(self._channels) + 1, task)
        return self._by_task[task]

    def _assign(self, number: int, task: Task) -> None:
        channel = self._channels.pop(number, None) or _TaskChannel(self._tasks, number, self._write)
        if channel.task:
            del self._by_task[channel.task]
        channel.task = task
        self._channels[number] = self._by_task[task] = channel

    def receive(self, data: bytes) -> None:
        self._buffer += data
        for number, message in take_frames(self._buffer):
            if not message:
                self._connecting = self._channels[number].task
                continue
            if number not in self._channels or self._channels[number].is_free:  # a call of another thread
                self._assign(number, self._tasks.start(SETUP_CLIENT, lambda: self.serve(self.get_channel())))
            self._channels[number].deliver(message)

    def take_connecting_client(self) -> str:
        """Return the client that has just opened a connection.

        A library's own thread or native code does not announce one. It then counts as the latest caller's.
        """
        waiting = (channel.task for channel in reversed(self._channels.values()) if channel.is_waiting)
        task, self._connecting = self._connecting or next(waiting, None), None
        return task.client if task else SETUP_CLIENT


class ClientNode(ServerNode):
    """The clients' host. No fault affects it. `root` is the object that the program calls first."""

    def __init__(
        self, root: object, tasks: Tasks, note_owner: Callable[[Address, str], None], *parts: Any
    ) -> None:
        super().__init__(*parts)
        self.peer, self._note_owner = ProgramPeer(root, tasks, self._write), note_owner
        self._control: tuple[Address, Address] | None = None
        """dscheck's and the program's end of the control connection."""
        self._unsent, self._received_bytes = bytearray(), 0

    def start(self) -> None:
        self._events.schedule(self._events.now, self._boot)

    def _write(self, data: bytes) -> None:
        self._unsent += data
        if self._control and self._unsent:
            self.add_input(Segment(Kind.DATA, *self._control, bytes(self._unsent)), is_urgent=True)
            self._unsent.clear()

    def _emit(self, time: int, segment: Segment) -> None:
        self._events.schedule(time, self._route, segment)

    def _route(self, segment: Segment) -> None:
        if segment.destination.host != CONTROL_HOST:
            if segment.kind is Kind.CONNECT:
                self._note_owner(segment.source, self.peer.take_connecting_client())
            self._send_segment(segment)
        elif self._control is None:
            self._control = segment.destination, segment.source
            self.add_input(Segment(Kind.ACCEPT, *self._control), is_urgent=True)
            self._write(b"")
        elif segment.source == self._control[1] and segment.kind in (Kind.DATA, Kind.FULL):
            self._received_bytes += len(segment.data) if segment.kind is Kind.DATA else 0
            acknowledgement = Segment(Kind.ACK, *self._control, self._received_bytes.to_bytes(8))
            self.add_input(acknowledgement, is_urgent=segment.kind is Kind.FULL)
            if segment.kind is Kind.DATA:
                self.peer.receive(segment.data)

    def _choose_lookahead(self, last: int) -> int:
        """Return the least, since a late reply makes a call longer, and so hides anomalies."""
        return MIN_LOOKAHEAD

    def _handle_exit(self, process: Process, time: int, status: int) -> None:
        log = self.read_log().decode(errors="replace")
        raise DscheckError(f"the process of the system's class has ended: {quote_fatal_error(log)}")

    def _fire_watches(self, time: int, trigger: Trigger, point: str = "") -> None:
        """Do nothing, since no fault waits for a client."""
