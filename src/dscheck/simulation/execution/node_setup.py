"""The setup of a node: the requests that it gets after a start, and the messages that wait for its replies.

A program that has started gets the request `init`, and in some workloads `topology`. Both come from a special
client, SETUP_CLIENT. The first setup follows Maelstrom: the run waits until all nodes have answered `init`,
and then calls `send_topology` on each.

Maelstrom restarts no node, so a program may assume that no client's data reaches it before `topology`. After
a restart, its peers do have such data, so their messages are held. But a node may need a peer's reply to
finish its setup, so they are not held forever. During a setup, a message is delivered:

    from                        when
    SETUP_CLIENT, a service     at once
    another client              when the setup has ended
    a peer, in the first setup  once the node has answered `init`, or 10 ms after its start
    a peer, after a restart     when the setup has ended, 10 ms after the node has sent a message to a peer,
                                or after half of `init_timeout`, whichever is first

A `topology` that fails after a restart is repeated.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dscheck.common.formatting import shorten
from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.envelopes import SETUP_CLIENT, build_envelope, is_client
from dscheck.simulation.execution.network import Network, Packet
from dscheck.simulation.execution.services import SERVICE_NAMES
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Failure, RunEnded

_HANDLER_TIME: Final = 10 * MILLISECOND
"""A node that takes longer to answer a setup request is waiting for something."""


@dataclass(slots=True)
class Pauses:
    """The pauses of one node, which may overlap."""

    active: int = 0
    missed_turns: int = 0
    """The number of turns that were due during a pause, and so were not taken."""


class NodeSetup:
    """The setups of one node. Each start sends the `requests`. `deliver` gives the node a held message."""

    def __init__(
        self,
        name: str,
        requests: Sequence[dict[str, Any]],
        settings: Settings,
        events: EventQueue,
        network: Network,
        pauses: Pauses,
        deliver: Callable[[Packet], None],
    ) -> None:
        self._name, self._requests, self._pauses, self._deliver = name, requests, pauses, deliver
        self._settings, self._events, self._network = settings, events, network
        self._incarnation = 0
        """How often the node has been killed. A scheduled action does nothing if that has changed."""
        self._is_running = self._admits_peers = False
        self._last_msg_id = 0
        self.is_initialised = False
        """Whether the node has ever answered `init`."""
        self.unanswered = deque[dict[str, Any]]()
        """The requests that the running program has yet to answer. Only the first has been sent."""
        self.early_packets: list[Packet] = []
        """The messages that arrived before the node's first start."""
        self.held: list[Packet] = []

    @property
    def is_first(self) -> bool:
        """Whether the first setup, which follows Maelstrom's order, has yet to end."""
        has_ended = self._is_running and not self.unanswered
        return not (self._incarnation or has_ended)

    def begin(self) -> None:
        """Send the first request to the program, which has just started."""
        self._is_running, self._admits_peers, self.unanswered = True, False, deque(self._requests)
        self.held, self.early_packets = self.early_packets, []
        self._continue(self._incarnation)
        delay = _HANDLER_TIME if self.is_first else self._settings.init_timeout // 2
        self._admit_peers_later(self._events.now, delay)

    def abort(self) -> None:
        self._incarnation += 1
        self._is_running, self.unanswered, self.held = False, deque(), []

    def admits(self, sender: str) -> bool:
        """Whether a message from this sender is delivered during the setup."""
        if sender == SETUP_CLIENT or sender in SERVICE_NAMES:
            return True
        return self._admits_peers and not is_client(sender)

    def handle_reply(self, packet: Packet) -> None:
        """Continue after a reply to `init` or `topology`. Raises RunEnded for a wrong one."""
        body = packet.envelope.body
        if not (self.unanswered and body.get("in_reply_to") == self._last_msg_id):
            return
        request = self.unanswered[0]["type"]
        if self._incarnation and (request, body.get("type")) == ("topology", "error"):
            # A fault may keep the node from reaching its neighbours, so the request is repeated.
            self._events.schedule(self._events.now + SECOND, self._continue, self._incarnation)
            return
        if body.get("type") != f"{request}_ok":
            text = (
                f"{self._name} did not answer {request} with {request}_ok: {quote_line(packet.envelope.line)}"
            )
            raise RunEnded(Failure("broken line", self._name, text))
        self.unanswered.popleft()
        self.is_initialised = True
        if self.is_first:  # `send_topology` continues it
            self._admits_peers = True
            self._release_held()
        else:
            self._continue(self._incarnation)

    def send_topology(self) -> None:
        """Continue the first setup, once all nodes are initialised."""
        if self._is_running and self.is_first:
            self._continue(self._incarnation)

    def note_message_to_peer(self, time: int) -> None:
        """The node has sent a message to a peer during its setup, so it may be waiting for the reply."""
        self._admit_peers_later(time, _HANDLER_TIME)

    def _continue(self, incarnation: int) -> None:
        if incarnation != self._incarnation:
            return
        if self.unanswered:
            self._last_msg_id += 1
            body = {**self.unanswered[0], "msg_id": self._last_msg_id}
            self._network.send(SETUP_CLIENT, build_envelope(SETUP_CLIENT, self._name, body), incarnation)
        else:
            self._release_held()

    def _admit_peers_later(self, time: int, delay: int) -> None:
        missed_turns = self._pauses.missed_turns
        self._events.schedule(time + delay, self._admit_peers, self._incarnation, missed_turns, delay)

    def _admit_peers(self, incarnation: int, missed_turns: int, delay: int) -> None:
        """Deliver the peers' messages to a node whose setup takes long, since it may be waiting for them.

        `missed_turns` is the count from `delay` ago. If a pause has held the node up since, that explains the
        wait, so it gets the same time again.
        """
        if incarnation != self._incarnation or not self.unanswered:
            return
        if self._pauses.active or missed_turns != self._pauses.missed_turns:
            self._admit_peers_later(self._events.now, delay)
        else:
            self._admits_peers = True
            self._release_held()

    def _release_held(self) -> None:
        held, self.held = self.held, []
        for packet in held:
            self._deliver(packet)


def quote_line(line: bytes) -> str:
    return repr(shorten(line.decode(errors="replace"), 200))
