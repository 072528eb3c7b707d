"""The limits on the messages and the output of a run, and what it means to reach one.

At the default settings, a run may have 56,000 messages. If the nodes sent each other 50,000 of them in one
burst, of at most a second, they have flooded the network, which is a failure. If the messages were spread
over the run, the program may only be verbose, so the run is undecided.

A flood needs two thirds of the limit in one burst. If the user has lowered the limit, it needs two thirds of
the default limit, so that a low limit cannot make a correct program fail.

The limit on output works in the same way, but there a burst is what one node wrote in the current second and
the previous one.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.formatting import format_duration, format_size, plural
from dscheck.common.option_names import format_option
from dscheck.harness.plan import SECOND
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Failure, Limit, Message, RunEnded

_BURST_HOPS: Final = 200
"""A burst lasts at most this many latencies. On a fast network, even a few endless exchanges send many
messages in a second, and they are no flood."""


def explain_message_limit(messages: Sequence[Message], settings: Settings, latency: int) -> Failure | Limit:
    """Return why a run with these messages ends: a flood, or else the limit. `latency` is the mean."""
    window, nodes = min(SECOND, _BURST_HOPS * latency), set(settings.node_names)
    start = messages[-1].sent - window
    senders = Counter(
        message.sender
        for message in messages
        if message.sent >= start and message.sender in nodes and message.receiver in nodes
    )
    default_limit = replace(settings, max_messages=None).message_limit
    if senders.total() > _compute_flood_size(len(messages), default_limit):
        node, count = senders.most_common(1)[0]
        burst = (
            f"{count:,} of the {senders.total():,} messages in the last {format_duration(window / SECOND)}"
        )
        return Failure("flood", node, f"{node} flooded the network: it sent {burst}")
    reason = f"the run reached the limit of {plural(settings.message_limit, 'message')}"
    remedy = f"look for messages that circulate forever, or raise {format_option('max_messages')}"
    return Limit("messages", Doubt(reason, remedy, name="message-limit"))


def _compute_flood_size(limit: int, default_limit: int) -> int:
    return max(limit, default_limit) * 2 // 3


class OutputMeter:
    """Counts the bytes that the nodes write."""

    def __init__(self, settings: Settings) -> None:
        self._limit = settings.output_limit
        self._flood_size = _compute_flood_size(self._limit, replace(settings, max_output=None).output_limit)
        self._total = 0
        self._by_second = Counter[tuple[str, int]]()
        """The bytes of each node in each second of the run."""

    def add(self, node: str, now: int, size: int) -> None:
        """Count `size` bytes of a node. Raises RunEnded at the limit."""
        self._total += size
        second = now // SECOND
        self._by_second[node, second] += size
        if self._total <= self._limit:
            return
        burst = self._by_second[node, second] + self._by_second[node, second - 1]
        if burst > self._flood_size:
            text = f"{node} flooded its output: it wrote {format_size(burst)} within 2 s"
            raise RunEnded(Failure("flood", node, text))
        reason = f"the nodes reached the limit of {format_size(self._limit)} of output"
        remedy = f"log less, or raise {format_option('max_output')}"
        raise RunEnded(Limit("output", Doubt(reason, remedy, name="output-limit")))
