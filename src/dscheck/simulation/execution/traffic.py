"""Notices the messages that may begin a new phase of a protocol, such as an election.

Faults are aimed at such moments. A leader's first heartbeats begin a phase, but its further ones do not:

>>> traffic = Traffic(["n0", "n1", "n2"])
>>> for receiver in ("n1", "n2", "n1"):
...     print(traffic.add(Message("n0", receiver, b"", sent=0, kind="heartbeat")))
Novelty(is_new_broadcast=False, onsets=1)
Novelty(is_new_broadcast=True, onsets=0)
Novelty(is_new_broadcast=False, onsets=0)

A message is an *onset* if none of its sender's last 8 messages had its kind. A kind with few onsets is rare,
and more likely to begin a phase. A *broadcast* is two messages of one type from one sender to different
receivers, sent close together. It is new if no other type has been broadcast more often, and if its sender
has just broadcast another type, or nothing for a second. Usually that is a leader's first heartbeat, and not
a candidate's request for votes.

Above, the first heartbeat is an onset, the second completes a broadcast, and the third is nothing new.
"""

from collections import Counter, deque
from collections.abc import Sequence
from typing import Final, NamedTuple

from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.trace import Message

_BROADCAST_WINDOW: Final = 10 * MILLISECOND
"""Messages of one type to two receivers within this time count as a broadcast."""
_MAX_BROADCAST_INTERVAL: Final = SECOND
"""After a longer silence, a node's next broadcast is new again."""
_RECENT_MESSAGES: Final = 8


class Novelty(NamedTuple):
    is_new_broadcast: bool
    onsets: int
    """If it is an onset, the number of onsets of its kind at all nodes, including itself. Otherwise 0."""


_ROUTINE: Final = Novelty(is_new_broadcast=False, onsets=0)


class Traffic:
    """The messages that nodes have sent to each other, and to services such as a simulated store."""

    def __init__(self, nodes: Sequence[str]) -> None:
        self.between_nodes = Counter[str]()
        """For each kind, the number of messages from a node to a node."""
        self._onsets = Counter[str]()
        self._recent = {node: deque[Message](maxlen=_RECENT_MESSAGES) for node in nodes}
        """The last messages of each node, the newest first."""
        self._recent_kinds = {node: deque[str](maxlen=_RECENT_MESSAGES) for node in nodes}
        self._broadcasts = Counter[str]()
        """For each type, the number of broadcasts."""
        self._last_broadcasts: dict[str, Message] = {}
        """A message of each node's last broadcast."""

    def add(self, message: Message) -> Novelty:
        recent, kinds = self._recent[message.sender], self._recent_kinds[message.sender]
        is_onset, is_broadcast = message.kind not in kinds, False
        for earlier in recent:
            if is_broadcast or message.sent - earlier.sent > _BROADCAST_WINDOW:
                break
            is_broadcast = earlier.receiver != message.receiver and get_type(earlier) == get_type(message)
        recent.appendleft(message)
        kinds.appendleft(message.kind)
        is_new_broadcast = is_broadcast and self._add_broadcast(message)
        if message.receiver in self._recent:  # the receiver is a node
            self.between_nodes[message.kind] += 1
        if not (is_onset or is_new_broadcast):
            return _ROUTINE
        self._onsets[message.kind] += is_onset
        return Novelty(is_new_broadcast, self._onsets[message.kind] if is_onset else 0)

    def _add_broadcast(self, message: Message) -> bool:
        """Return whether the broadcast is new."""
        message_type, last = get_type(message), self._last_broadcasts.get(message.sender)
        self._last_broadcasts[message.sender] = message
        self._broadcasts[message_type] += 1
        if last and get_type(last) == message_type and message.sent - last.sent <= _MAX_BROADCAST_INTERVAL:
            return False
        return self._broadcasts[message_type] == max(self._broadcasts.values())


def get_type(message: Message) -> str:
    """Return `vote` for a message of the kind `vote granted=true`."""
    return message.kind.partition(" ")[0]
