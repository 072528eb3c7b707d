"""The features of a run: a summary of what its nodes did, by which the search finds rare situations.

They need no knowledge of the protocol. A feature is a sequence of up to three events at one node. If a voter
in Raft is killed directly after its vote, the run has the features

    ("crash",)   ("sent vote", "crash")   ("got request_vote", "sent vote", "crash")

among others. Routine events, such as further heartbeats, are left out of the sequences. The files that a node
leaves give features too: `log-7` and `log-8` give `("file", "log-0", "2")`. There "log-0" is their name with
each number replaced by 0, and "2" is the bit length of the count of such files, as a rough measure of it.

The events are the kinds of message that a node sent and received, writes, renames, a loss of unsynced data,
and crashes. One is routine if the node has just had it, and has not crashed since.
"""

import re
from collections import Counter, deque
from collections.abc import Iterator
from operator import itemgetter
from typing import Final, NamedTuple

from dscheck.simulation.execution.envelopes import is_client
from dscheck.simulation.settings import CRASHES
from dscheck.simulation.trace import Run

Feature = tuple[str, ...]

_RECENT_EVENTS: Final = 8
"""An event is routine if it equals one of this many latest events of its node."""
_DIGITS: Final = re.compile(r"(?<![0-9a-f])[a-f]*+[0-9][0-9a-f]*")
"""A decimal or hexadecimal number."""


class Occurrence(NamedTuple):
    time: int
    """Counted from the start of the plan."""
    node: str


def find_features(run: Run) -> dict[Feature, Occurrence]:
    """Return each feature with its first occurrence. Events before the plan or in the recovery phase do not
    count."""
    features: dict[Feature, Occurrence] = {}
    recent = {node: deque[str](maxlen=_RECENT_EVENTS) for node in run.settings.node_names}
    sequences: dict[str, Feature] = dict.fromkeys(recent, ())
    for time, node, event in sorted(_list_events(run), key=itemgetter(0)):
        if node not in recent or not run.start_time <= time < run.recovery_time:
            continue
        # The two events just before a crash count even if they were routine. Clearing `recent` makes the
        # crash itself count, and the first event of each kind after it.
        if event == "crash":
            sequences[node] = tuple(recent[node])[-2:]
            recent[node].clear()
        if event not in recent[node]:
            sequence = sequences[node] = (*sequences[node][-2:], event)
            if sequence not in features:  # otherwise its ends are known too
                for length in (1, 2, 3):
                    features.setdefault(sequence[-length:], Occurrence(time - run.start_time, node))
        recent[node].append(event)
    for node, files in run.files.items():
        patterns = Counter(_DIGITS.sub("0", name) for name in files)
        middle = Occurrence(run.settings.duration // 2, node)  # the time of a file's creation is not known
        for pattern, count in sorted(patterns.items()):
            features.setdefault(("file", pattern, str(count.bit_length())), middle)
    return features


def _list_events(run: Run) -> Iterator[tuple[int, str, str]]:
    """Yield the time, the node and the text of each event, in any order."""
    for message in run.messages:
        if not (is_client(message.sender) or is_client(message.receiver)):
            yield message.sent, message.sender, f"sent {message.kind}"
            if message.received is not None:
                yield message.received, message.receiver, f"got {message.kind}"
        elif message.kind == "error":
            yield message.sent, message.sender, "refused a call"
    yield from run.disk_events  # "write", "rename", or "lost data" after a power loss
    for fault in run.faults:
        if fault.kind in CRASHES and fault.has_struck:
            yield from ((fault.begin, node, "crash") for node in fault.nodes)
