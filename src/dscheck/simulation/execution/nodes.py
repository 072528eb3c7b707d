"""One node in a run: the turns of its machine, and its input and output.

The main path is:

    receive       puts a message into the inbox, and requests a turn
    _take_turn    passes the inbox to the machine as JSON lines, and runs it
    _send         parses a line of its output, and gives the message to the network

A turn is expensive, so the machine may run up to 10 ms ahead of the run's clock. That only delays its input,
as a slower network would. But it must not run past one of its faults. The lead is one mean latency (0.2 to
5 ms), and more only while it gets no input. Shortly before one of its faults, or while a fault waits for a
trigger, it is at most 0.2 ms.
"""

import signal
from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import Any, ClassVar, Final

from dscheck.common.formatting import format_duration
from dscheck.harness.environment import Fault
from dscheck.harness.plan import MILLISECOND, SECOND, Trigger, get_fault_kind
from dscheck.simulation.events import MAX_LOOKAHEAD, MIN_LOOKAHEAD, EventQueue, RandomStream
from dscheck.simulation.execution.disk_errors import DiskFault
from dscheck.simulation.execution.envelopes import SETUP_CLIENT, is_client, parse_envelope
from dscheck.simulation.execution.limits import OutputMeter
from dscheck.simulation.execution.network import Network, Packet
from dscheck.simulation.execution.node_setup import NodeSetup, Pauses, quote_line
from dscheck.simulation.execution.services import SERVICE_NAMES
from dscheck.simulation.machines.machine import NO_ERRORS, Chunk, Machine, Turn
from dscheck.simulation.settings import FILE_TRIGGERS, Settings
from dscheck.simulation.trace import DiskEvent, Failure, NodeEvent

_BOOT_INTERVAL: Final = 3 * MILLISECOND
"""Nodes start one after another, so that generators that are seeded from the clock differ."""
KEPT_LOG_BYTES: Final = 2**20
_FILE_EVENTS: Final = {"write": "changing a file", "rename": "renaming or deleting a file"}
"""The events of a node program, for each of `FILE_TRIGGERS`. Its supervisor names no files."""


@dataclass(slots=True, eq=False)
class Watch:
    """A fault that waits for a node to send a message or change a file. `action` injects it."""

    trigger: Trigger
    """The kind of event: a "message" to a server, a "reply" to a client, or a file's "write" or "rename"."""
    remaining: int
    """The number of such events that it still waits for."""
    action: Callable[[], None]
    point: str = ""
    is_off: bool = False
    """Whether its point no longer counts."""

    @property
    def needs_file_changes(self) -> bool:
        return self.trigger in FILE_TRIGGERS or self.point.removeprefix("after ") in _FILE_EVENTS.values()


@dataclass(slots=True)
class Surroundings:
    """What the nodes of a run share."""

    settings: Settings
    seed: int
    events: EventQueue
    network: Network
    meter: OutputMeter
    disk_events: list[DiskEvent] = field(default_factory=list)
    node_events: list[NodeEvent] = field(default_factory=list)
    notes_events: bool = False
    """Whether the nodes fill `node_events`, and notice points. That takes time."""
    watches: defaultdict[str, list[Watch]] = field(default_factory=lambda: defaultdict(list))
    """The watches of each node, which may not exist yet."""
    on_data_at_risk: Callable[[str], None] = lambda _node: None
    """Called with the name of a node after a turn in which a power loss could have done harm; see `Turn`."""


@dataclass(slots=True)
class Process:
    """The state of a node from one start to the next kill.

    A scheduled action carries its process, and does nothing if the node has been killed since.
    """

    inbox: list[Packet] = field(default_factory=list)
    """The input for its next turn."""
    partial_line: bytearray = field(default_factory=bytearray)
    """Its output since the last line break."""
    next_turn: int | None = None
    """The time of its next turn. A turn that was scheduled for another time is obsolete."""
    time: int = 0
    """The time of its machine after its last turn."""
    lookahead: int = MIN_LOOKAHEAD
    """How far its last turn was allowed to run ahead."""
    has_exited: bool = False
    disk_fault: DiskFault | None = None
    """The fault that gave it its last disk error. It may then exit, and is restarted when that fault ends."""


class Node:
    """A node across all its restarts. `setup` has the bodies of the requests that it gets at each start."""

    _can_report_risk: ClassVar = True
    """Whether `Turn.has_data_at_risk` is a good moment for a power loss."""
    _names_files: ClassVar = False
    """Whether its supervisor sends notices with the names of changed files."""

    def __init__(
        self, name: str, machine: Machine, setup: Sequence[dict[str, Any]], surroundings: Surroundings
    ) -> None:
        self.name, self.machine, self._surroundings = name, machine, surroundings
        settings = surroundings.settings
        machine.name = name
        has_power_losses = "power" in map(get_fault_kind, settings.faults)
        self._reports_risk = self._can_report_risk and has_power_losses
        machine.stops_at_tearable_write = self._reports_risk
        self._events, self._network = surroundings.events, surroundings.network
        self._peers = settings.node_names
        self._servers = {*self._peers, *SERVICE_NAMES}
        self._random = RandomStream(surroundings.seed, f"boot {name}")
        self._power_random = RandomStream(surroundings.seed, f"power {name}")
        self.power_epoch = 0
        """The time from which `_power_random` counts its windows."""
        self._process: Process | None = None
        self._needed_starts = 1
        """Faults overlap, so the program starts only when each `kill` has had its `start`."""
        self._pauses = Pauses()
        self.setup = NodeSetup(name, setup, settings, self._events, self._network, self._pauses, self.receive)
        self._incarnation = 0
        """How often it has been killed."""
        self._next_lookahead = cache(self._choose_lookahead)
        self._log_size = 0
        self.log = deque[Chunk]()
        """The end of its standard error."""
        self.fault_times: list[int] = []
        """The times of the coming faults that it must not run past, in order."""
        self.horizon = 0
        """The time up to which it has run ahead. A fault that is drawn during the run must come later."""
        self.watches = surroundings.watches[name]
        self.position = ""
        """For a server, its last event, and the next if it has stopped before that."""
        self.seen_triggers: set[Trigger] = set()
        """The kinds of event that it has had after a setup. Only those are drawn as triggers of faults."""
        self.pause_faults: list[Fault] = []
        """The active pauses. They count as having taken effect once the node misses a turn."""
        self.clock_faults: list[Fault] = []
        """The active faults of its clock. They count as having taken effect once the node takes a turn."""
        self.disk_faults: list[DiskFault] = []
        """The active faults of its disk. The last one decides which calls fail."""
        self.last_output = 0
        """The time of its last message."""
        self.ignored_requests = 0
        """The number of clients' requests that it has read since its last message."""

    @property
    def is_running(self) -> bool:
        return self._process is not None

    @property
    def is_ready(self) -> bool:
        """Whether it is running, and has ended its setup."""
        return self._process is not None and not self.setup.unanswered

    def read_log(self) -> bytes:
        return b"".join(chunk.data for chunk in self.log)

    def start(self) -> None:
        """Schedule the start of its program, within the next few milliseconds."""
        fraction, _ = self._random.draw(self._events.now)
        time = self._events.now + int((self._peers.index(self.name) + fraction / 2) * _BOOT_INTERVAL)
        self._events.schedule(time, self._boot)

    def kill(self, *, loses_power: bool) -> bool:
        """End its program. Return whether that had an effect: the program was running, or data was lost."""
        process, self._process = self._process, None
        self._needed_starts += 1
        self._incarnation += 1
        self.ignored_requests = 0
        if process:
            for packet in (*process.inbox, *self.setup.held):
                packet.message.fate = "down"
        self.setup.abort()
        if loses_power:
            fraction, _ = self._power_random.draw(self._events.now - self.power_epoch)
            if has_lost_data := self.machine.lose_power(int(fraction * 2**53)) > 0:
                self._surroundings.disk_events.append(DiskEvent(self._events.now, self.name, "lost data"))
            return has_lost_data or process is not None
        self.machine.kill()
        return process is not None

    def pause(self) -> None:
        self._pauses.active += 1
        if self._process:
            self.machine.set_paused(True)

    def resume(self) -> None:
        self._pauses.active -= 1
        if self._process and not self._pauses.active:
            self.machine.set_paused(False)
            self._request_turn(self._process, self._events.now)

    def hold_connection(self, fault: Fault) -> Callable[[], None]:
        """Keep back the message before which it has stopped. Return a function that releases it."""
        return lambda: None

    def shift_clock(self, amount: int) -> None:
        """Set the wall clock ahead, or back if `amount` is negative."""
        self.machine.clock_offset += amount
        if self._process and self.machine.awaits_wall_clock:
            self._request_turn(self._process, self._events.now)

    def end_disk_fault(self, fault: DiskFault) -> None:
        """Let the disk work again, and restart the program if the fault has hit it."""
        self.disk_faults.remove(fault)
        if self._process and self._process.disk_fault is fault:
            fault.stop_node()
        if fault.has_stopped_node:
            self.start()

    def receive(self, packet: Packet) -> None:
        """Queue a message for the next turn, hold it until the setup has ended, or discard it."""
        process, sender = self._process, packet.message.sender
        # Two kinds of message were meant for an earlier process of this node: a setup request, which carries
        # the incarnation that it was sent to, and a reply to one of that process's requests. The setting
        # `late_replies` lets the second kind through. The trace shows a discarded message as "down".
        is_stale_setup = sender == SETUP_CLIENT and packet.incarnation != self._incarnation
        is_late_reply = packet.requester_incarnation not in (None, self._incarnation)
        packet.message.is_late_reply = is_late_reply
        is_discarded = is_stale_setup or (is_late_reply and not self._surroundings.settings.late_replies)
        if process is None and self.setup.is_first:
            self.setup.early_packets.append(packet)
        elif process is None or is_discarded:
            packet.message.fate = "down"
        elif self.setup.unanswered and not self.setup.admits(sender):
            self.setup.held.append(packet)
        else:
            process.inbox.append(packet)
            self._request_turn(process, self._events.now)

    def describe_hang(self, waited: int) -> Failure:
        """Return the failure of a node that has not answered for `waited` nanoseconds."""
        process = self._process
        assert process is not None
        duration = format_duration(waited / SECOND)
        if self.setup.unanswered:
            request = self.setup.unanswered[0]["type"]
            text = f"did not answer {request} within {duration}"
            advice = f'send {request}_ok to {SETUP_CLIENT} with "in_reply_to", and flush standard output'
            if self._incarnation:
                advice = (
                    "it had been restarted, so if it waits for a peer, it must repeat a request that is lost"
                )
        else:
            text = f"sent nothing in the {duration} of recovery, although it received requests"
            advice = "look for a deadlock, a wait without a timeout, or standard output that is not flushed"
        if process.partial_line.strip():
            advice = f"its last output lacks a line break: {quote_line(bytes(process.partial_line))}"
        return Failure("hang", self.name, f"{self.name} {text}; {advice}")

    def _boot(self) -> None:
        self._needed_starts -= 1
        if self._needed_starts:
            return
        fraction, _ = self._random.draw(self._events.now)
        self.machine.start(int(fraction * 2**53))
        self.machine.set_paused(self._pauses.active > 0)
        self._process = Process()
        self.setup.begin()

    def _request_turn(self, process: Process, time: int) -> None:
        if process.next_turn is None or time < process.next_turn:
            process.next_turn = time
            self._events.schedule(time, self._take_turn, process, time)

    def _take_turn(self, process: Process, time: int) -> None:
        if process is not self._process or process.next_turn != time or process.has_exited:
            return
        process.next_turn = None
        for fault in self.pause_faults if self._pauses.active else self.clock_faults:
            fault.has_struck = True
        if self._pauses.active:
            self._pauses.missed_turns += 1
            return
        now, data = self._events.now, self._drain_inbox(process)
        process.lookahead = self._next_lookahead(0 if data else process.lookahead)
        until = now + process.lookahead
        # Stop at the next fault, but let the turn have its minimum length.
        if self.fault_times and self.fault_times[0] < until:
            until = max(self.fault_times[0], now + MIN_LOOKAHEAD)
        # If a fault waits for an event, the turn ends at such an event, so that the fault can follow at once.
        watches_files = bool(self.watches) and any(watch.needs_file_changes for watch in self.watches)
        # No errors during the setup: an error reply to `init` would count as a failure of the node.
        disk_fault = self.disk_faults[-1] if self.disk_faults and self.is_ready else None
        self.machine.error_rates = disk_fault.rates if disk_fault else NO_ERRORS
        turn = self.machine.run(
            now, until, data, stop_at_output=bool(self.watches), stop_at_file_change=watches_files
        )
        process.time = turn.time
        # A fault that is drawn later must not fall within this turn. A replay would know that fault in
        # advance, and would end the turn earlier. A turn of the minimum length is the same either way.
        if until > now + MIN_LOOKAHEAD and turn.time > self.horizon:
            self.horizon = turn.time
        if turn.output or turn.log:
            self._read_output(process, turn)
        if turn.has_changed_file:
            self._note_file_change(turn.time, "write")
        if turn.has_renamed_file:
            self._note_file_change(turn.time, "rename")
        if turn.has_data_at_risk and self._reports_risk and self.is_ready:
            self._surroundings.on_data_at_risk(self.name)
        if disk_fault and turn.disk_error:
            process.disk_fault = disk_fault
            disk_fault.note_error(self.name, turn.disk_error)
            self._surroundings.disk_events.append(DiskEvent(turn.time, self.name, "error"))
        if turn.exit_status is not None:
            process.has_exited = True
            self._handle_exit(process, turn.time, turn.exit_status)
        elif turn.wake_time is not None:
            self._request_turn(process, turn.wake_time)

    def _handle_exit(self, process: Process, time: int, status: int) -> None:
        if process.disk_fault:
            self._events.schedule(time, self._stop_after_disk_error, process)
        else:
            self._events.fail_at(time, Failure("exit", self.name, f"{self.name} {_describe_exit(status)}"))

    def _stop_after_disk_error(self, process: Process) -> None:
        if process is self._process and process.disk_fault:
            process.disk_fault.stop_node()

    def _choose_lookahead(self, last: int) -> int:
        """Return how far the next turn may run ahead. `last` is the previous value, or 0 if there is input.

        After input, more is likely to follow, and a long turn would delay it. So the lookahead falls back to
        the network's mean latency, but to at most 5 ms. Each turn without input multiplies it by 4: with a
        latency of 0.5 ms, it is 0.5, 2, 8 and then 10 ms.
        """
        wanted = max(4 * last, min(self._network.latency, MAX_LOOKAHEAD // 2))
        return min(max(wanted, MIN_LOOKAHEAD), MAX_LOOKAHEAD)

    def _drain_inbox(self, process: Process) -> bytes:
        """Empty the inbox, and return its messages as lines of input."""
        lines = []
        for packet in process.inbox:
            packet.mark_received(self._events.now)
            if is_client(packet.message.sender):
                self.ignored_requests += 1
            elif packet.envelope.body.get("msg_id") is not None:
                self._network.expect_reply(packet)
            # As in Maelstrom, each line gets an "id". It is inserted after the opening brace.
            lines.append(b'{"id":%d,%b\n' % (packet.number, packet.envelope.line[1:]))
        process.inbox.clear()
        return b"".join(lines)

    def _read_output(self, process: Process, turn: Turn) -> None:
        for chunk in turn.log:
            self.log.append(chunk)
            self._log_size += len(chunk.data)
            while self._log_size - len(self.log[0].data) >= KEPT_LOG_BYTES:
                self._log_size -= len(self.log.popleft().data)
        size = 0
        for chunk in turn.output + turn.log:
            size += len(chunk.data)
        self._surroundings.meter.add(self.name, turn.time, size)
        for time, data in turn.output:
            self._handle_output(process, time, data)

    def _handle_output(self, process: Process, time: int, data: bytes) -> None:
        process.partial_line += data
        if b"\n" in data:
            *lines, process.partial_line = process.partial_line.split(b"\n")
            for line in lines:
                if line.strip():
                    self._send(process, time, bytes(line))

    def _send(self, process: Process, time: int, line: bytes) -> None:
        try:
            envelope = parse_envelope(line, self._servers)
        except ValueError as error:
            text = f"{self.name} wrote a line that {error}: {quote_line(line)}"
            self._events.fail_at(time, Failure("broken line", self.name, text))
            return
        self.last_output, self.ignored_requests = time, 0
        self._events.schedule(time, self._network.send, self.name, envelope, self._incarnation)
        if self.setup.unanswered and envelope.dest in self._peers:
            self.setup.note_message_to_peer(time)
        if envelope.dest != SETUP_CLIENT:
            self._fire_watches(time, "reply" if is_client(envelope.dest) else "message")
            if self._surroundings.notes_events:
                peer = "a client" if is_client(envelope.dest) else envelope.dest
                peer = "a peer" if peer in self._peers else peer
                self._note_event(time, f"sending `{envelope.body.get('type')}` to {peer}")

    def _note_file_change(self, time: int, trigger: Trigger) -> None:
        self._fire_watches(time, trigger)
        if self._surroundings.notes_events and not self._names_files:
            self._note_event(time, _FILE_EVENTS[trigger])

    def _note_event(self, time: int, kind: str) -> None:
        """A node program cannot stop before an event, so it has only the point after it."""
        self._surroundings.node_events.append(NodeEvent(time, self.name, kind, has_point_before=False))
        if not self._pauses.active:
            self._reach_point(time, f"after {kind}")

    def _reach_point(self, time: int, point: str) -> None:
        self._begin_faults(
            time, [watch for watch in self.watches if watch.point == point and not watch.is_off]
        )

    def _fire_watches(self, time: int, trigger: Trigger) -> None:
        """Note an event of the node, and begin the faults that were waiting for it."""
        if trigger not in self.seen_triggers and self.is_ready:
            self.seen_triggers.add(trigger)
        if trigger in FILE_TRIGGERS:
            self._surroundings.disk_events.append(DiskEvent(time, self.name, trigger))
        if self.watches:
            self._begin_faults(time, [watch for watch in self.watches if watch.trigger == trigger])

    def _begin_faults(self, time: int, watches: Sequence[Watch]) -> None:
        """Count an event that these watches wait for."""
        for watch in watches:
            watch.remaining -= 1
            if watch.remaining:
                continue
            self.watches.remove(watch)
            self.pause()  # the machine is ahead of the run's clock, and must not move on before the action
            self._events.schedule(time, watch.action)
            self._events.schedule(time, self.resume)


def _describe_exit(status: int) -> str:
    if status >= 0:
        return f"exited with status {status}"
    names = {number.value: number.name for number in signal.Signals}
    return f"was ended by {names.get(-status, f'signal {-status}')}"
