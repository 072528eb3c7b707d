"""A server that records its events, and stops at the points for which faults are waiting.

While a fault waits, each turn ends with the first segment or notice, before the thread has gone on:

    point              the node stops
    before sending     in the write, whose segment is held back until the node resumes; a crash discards it
    after sending      in the write, whose segment is on its way
    before receiving   as the segment arrives, before any thread runs
    after receiving    before its next send or sync, after its next change of a file, or after its next turn
    before syncing     in the sync, whose data is not durable yet
    after syncing      at the end of the sync
    after a change     in the call that has changed the file, such as a write or a rename
"""

from collections import defaultdict
from collections.abc import Callable
from typing import Any

from dscheck.harness.environment import Fault
from dscheck.simulation.drawing.points.messages import Conversation, mask_ids, name_file_change
from dscheck.simulation.execution.network import Packet
from dscheck.simulation.execution.nodes import Process
from dscheck.simulation.servers.nodes import FILE_NOTICES, KINDS_WITH_DATA, ServerNode
from dscheck.simulation.servers.segments import EPHEMERAL_PORTS, Address, Kind, Segment, get_segment
from dscheck.simulation.trace import NodeEvent


class RoleNode(ServerNode):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        settings = self._surroundings.settings
        self._roles = dict(enumerate(settings.roles or ["a peer"] * settings.nodes, 1))
        """The role of each host."""
        self._conversations = defaultdict[tuple[Address, Address], Conversation](Conversation)
        """By the addresses of the requester and the server."""
        self._arrived: list[str] = []
        """The events of the messages that it has not had time to handle."""
        self._held: list[Segment] = []
        """The segment before which it has stopped, and the later ones of the same connection."""
        self._is_holding = False
        """Whether `_held` stays although the node has resumed."""
        self._has_had_request = False
        self._last_point = "after its start"

    def receive(self, packet: Packet) -> None:
        super().receive(packet)
        segment = get_segment(packet)
        if self._process and (name := self._name(self._events.now, segment)):
            if segment.destination.port not in EPHEMERAL_PORTS and not self._has_had_request:
                self.note_request()
            time = max(self._events.now, self._process.time)
            event = f"receiving {name} from {self._name_peer(segment.source)}"
            self._begin_event(time, event)
            self._arrived.append(event)

    def note_request(self) -> None:
        self._has_had_request = True
        for watch in self.watches:
            watch.is_off |= watch.trigger == "start-point"

    def _take_turn(self, process: Process, time: int) -> None:
        earlier = process.time
        super()._take_turn(process, time)
        if process.time != earlier:
            self._end_arrivals(process.time)

    def _emit(self, time: int, segment: Segment) -> None:
        if segment.kind is Kind.CHANGE:
            event = name_file_change(segment.data)
            self._end_arrivals(time)
            self._add_event(time, event, has_point_before=False)
            self._end_event(time, event)
        elif segment.kind in FILE_NOTICES:
            event = f"syncing `{mask_ids(segment.data.decode(errors='replace'))}`"
            self._end_arrivals(time, before=event)
            (self._begin_event if segment.kind is Kind.SYNC else self._end_event)(time, event)
        elif any(
            (one.source, one.destination) == (segment.source, segment.destination) for one in self._held
        ):
            self._held.append(segment)
        elif self._process and not self._pauses.active and (name := self._name(time, segment)):
            event = f"sending {name} to {self._name_peer(segment.destination)}"
            self._end_arrivals(time, before=event)
            self._begin_event(time, event)
            if self._pauses.active:  # it has just stopped
                self._held.append(segment)
            else:
                self._note_position(f"after {event}")
                super()._emit(time, segment)
                self._end_event(time, event)
        else:
            super()._emit(time, segment)

    def _name(self, time: int, segment: Segment) -> str:
        """Return the kind of the message that a segment begins; empty if it begins none."""
        if segment.kind not in KINDS_WITH_DATA:
            return ""
        if segment.destination.port in EPHEMERAL_PORTS:
            return self._conversations[segment.destination, segment.source].name_reply(time, segment.data)
        return self._conversations[segment.source, segment.destination].name_request(time, segment.data)

    def _name_peer(self, address: Address) -> str:
        return self._roles.get(address.host, "a client")

    def _begin_event(self, time: int, event: str) -> None:
        self._add_event(time, event, has_point_before=True)
        if not self._pauses.active:
            self.position = f"{self._last_point}, before {event}"
            self._reach_point(time, f"before {event}")

    def _add_event(self, time: int, kind: str, *, has_point_before: bool) -> None:
        event = NodeEvent(time, self.name, kind, has_point_before, is_of_start=not self._has_had_request)
        self._surroundings.node_events.append(event)

    def _end_event(self, time: int, event: str, before: str = "") -> None:
        """`before` is the node's next event, if that is known."""
        if not self._pauses.active:
            self._note_position(f"after {event}", before)
            self._reach_point(time, f"after {event}")

    def _end_arrivals(self, time: int, before: str = "") -> None:
        while self._arrived and not self._pauses.active:
            self._end_event(time, self._arrived.pop(0), before)

    def _note_position(self, last_point: str, before: str = "") -> None:
        self._last_point = last_point
        self.position = f"{last_point}, before {before}" if before else last_point

    def hold_connection(self, fault: Fault) -> Callable[[], None]:
        self._is_holding = fault.has_struck = bool(self._held)

        def release() -> None:
            self._is_holding = False
            if not self._pauses.active:
                self._release()

        return release

    def resume(self) -> None:
        if self._pauses.active == 1 and not self._is_holding:
            self._release()
        super().resume()

    def kill(self, *, loses_power: bool) -> bool:
        self._held = [segment for segment in self._held if segment.kind not in KINDS_WITH_DATA]
        self._release()
        self._arrived.clear()
        self._note_position("after its start")
        return super().kill(loses_power=loses_power)

    def _release(self) -> None:
        for segment in self._held:
            self._after_output(self._send_segment, segment)
        self._held.clear()
