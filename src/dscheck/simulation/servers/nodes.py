"""A node whose programs are real servers.

Its input and output are segments, not JSON lines, and it gets no setup requests. Its kernel works even while
its programs do not:

    the node is    its connections                                      a new connection
    paused         take data until their buffers are full               is accepted until the queue is full
    killed         are closed, or reset if they have unread data        is refused
    without power  are forgotten without a segment, and so half-open    gets no answer

A turn may run ahead of the run's clock. So output is scheduled for the time at which it was written, and what
follows from a fault waits for the latest such time.
"""

from collections.abc import Callable
from typing import Any, Final

from dscheck.simulation.execution.envelopes import is_client
from dscheck.simulation.execution.network import Packet
from dscheck.simulation.execution.nodes import Node, Process, Surroundings
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.machines.server import ServerMachine
from dscheck.simulation.servers.assertions import ServerAssertions
from dscheck.simulation.servers.commands import SimulatedCommands
from dscheck.simulation.servers.segments import Address, Kind, Segment, decode_segments, get_segment
from dscheck.simulation.servers.transport import Transport

_MESSAGE_TRIGGERS: Final = frozenset({"reply", "message"})
KINDS_WITH_DATA: Final = (Kind.DATA, Kind.DATAGRAM)
FILE_NOTICES: Final = (Kind.SYNC, Kind.SYNCED, Kind.CHANGE)


class ServerNode(Node):
    """Its connections have their state in `transport`.

    `send` puts a segment on the network. `find_name` returns the node or client that has an address.
    """

    machine: ServerMachine
    assertions: ServerAssertions | None = None
    on_success: Callable[[], None] | None = None
    """If its program may end, this is called at an exit with status 0."""
    _can_report_risk = False  # a server nearly always has unsynced files, such as its log
    _names_files = True

    def __init__(
        self,
        transport: Transport,
        name: str,
        machine: ServerMachine,
        surroundings: Surroundings,
        send: Callable[[Segment], None],
        find_name: Callable[[Address], str],
    ) -> None:
        super().__init__(name, machine, (), surroundings)
        self._transport, self._send_segment, self._find_name = transport, send, find_name
        self._input = bytearray()
        """The segments and notices for its next turn."""
        self.commands = SimulatedCommands(machine, surroundings.events, surroundings.meter)
        self.is_absent = True
        """Whether the system has not started it, or has stopped it on purpose. It may then exit."""
        self._is_shut_down = True
        """Whether it stays down until `bring_up`, whatever faults end."""
        self._has_sent = False

    @property
    def is_undisturbed(self) -> bool:
        """Whether it has never crashed, and has sent nothing but resets."""
        return not self._has_sent and not self._incarnation

    def bring_up(self) -> None:
        """Start it for the system. If a fault holds it down, it starts when that ends."""
        self.shut_down()
        self.is_absent = self._is_shut_down = False
        self.start()

    def shut_down(self) -> None:
        """Kill its programs for the system."""
        self.is_absent = True
        if not self._is_shut_down:
            self._is_shut_down = True
            self.kill(loses_power=False)

    def send_signal(self, number: int) -> Callable[[], bool]:
        """Signal its programs. Return a function that says whether they have ended since."""
        process = self._process
        if process:
            self.machine.send_signal(number)
            self.request_turn()
        return lambda: process is None or process is not self._process

    def _handle_exit(self, process: Process, time: int, status: int) -> None:
        def clean_up() -> None:
            if process is self._process:
                self.shut_down()

        def succeed() -> None:
            if process is self._process and self.on_success:
                self.on_success()

        if self.is_absent:
            self._events.schedule(time, clean_up)
        elif status == 0 and self.on_success:
            self._events.schedule(time, succeed)
        else:
            super()._handle_exit(process, time, status)

    def note_request(self) -> None:
        """Note that it gets a request or a command, which ends its first start."""

    def request_turn(self) -> None:
        if self._process:
            self._request_turn(self._process, self._events.now)

    def receive(self, packet: Packet) -> None:
        if self._process is None:
            self._refuse(packet)
        else:
            packet.mark_received(self._events.now)
            self.add_input(get_segment(packet), is_urgent=True)

    def add_input(self, segment: Segment, *, is_urgent: bool) -> None:
        """Pass a segment or a notice to the supervisor, in a turn of its own if it is urgent."""
        if self._process:
            self._input += segment.encode()
            if is_urgent:
                # A machine that has run ahead gets its input late anyway, so one turn can take all of it.
                self._request_turn(self._process, max(self._events.now, self._process.time))

    def kill(self, *, loses_power: bool) -> bool:
        process = self._process
        has_effect = super().kill(loses_power=loses_power)
        self.commands.interrupt()
        if process:
            # The supervisor reports how the kernel ends each connection of the dead programs.
            turn = self.machine.run_kernel(self._events.now, self._drain_inbox(process))
            if not loses_power:
                self._read_output(process, turn)
        if loses_power:
            self._after_output(self._transport.lose_power, self.name)
        return has_effect

    def _boot(self) -> None:
        if self._needed_starts == 1:  # no other fault keeps it down
            self._after_output(self._transport.restore_power, self.name)
        super()._boot()
        self.request_turn()

    def _take_turn(self, process: Process, time: int) -> None:
        super()._take_turn(process, time)
        if self.pause_faults and self._input and process is self._process:
            self._read_output(process, self.machine.run_kernel(self._events.now, self._drain_inbox(process)))

    def _drain_inbox(self, process: Process) -> bytes:
        data = bytes(self._input)
        self._input.clear()
        return data

    def _after_output(self, action: Callable[..., None], *arguments: Any) -> None:
        """Schedule an action so that it does not overtake what the node has sent."""
        self._events.schedule(max(self._events.now, self.last_output), action, *arguments)

    def _refuse(self, packet: Packet) -> None:
        packet.message.fate = "down"
        if reply := get_segment(packet).refuse():
            self._after_output(self._send_segment, reply)

    def _read_output(self, process: Process, turn: Turn) -> None:
        if turn.log and self.assertions:
            turn = turn._replace(log=self.assertions.extract(self.name, turn.log, self._incarnation))
        if turn.log:
            turn = turn._replace(log=self.commands.extract(turn.log))
        super()._read_output(process, turn)

    def _handle_output(self, process: Process, time: int, data: bytes) -> None:
        self.last_output = time
        for segment in decode_segments(data):
            self._emit(time, segment)

    def _emit(self, time: int, segment: Segment) -> None:
        if segment.kind in FILE_NOTICES:
            return
        self._has_sent |= segment.kind is not Kind.RESET
        self._events.schedule(time, self._send_segment, segment)
        is_watched = self.watches or not self.seen_triggers.issuperset(_MESSAGE_TRIGGERS)
        if is_watched and segment.data and segment.kind in KINDS_WITH_DATA:
            # A fault of the plan may be waiting for this node's next reply to a client, or other message.
            is_reply = is_client(self._find_name(segment.destination))
            self._fire_watches(time, "reply" if is_reply else "message")
