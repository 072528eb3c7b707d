"""The limits on messages and output. Reaching one is a finding only if the volume came in a sudden burst."""

from __future__ import annotations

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
"""A burst lasts at most this many latencies, so that a few endless exchanges on a fast network are none."""


def explain_message_limit(messages: Sequence[Message], settings: Settings, latency: int) -> Failure | Limit:
    """Return a flood if most of the limit went into one burst between nodes. A low limit finds none."""
    window, nodes = min(SECOND, _BURST_HOPS * latency), set(settings.node_names)
    start = messages[-1].sent - window
    senders = Counter(
        message.sender
        for message in messages
        if message.sent >= start and message.sender in nodes and message.receiver in nodes
    )
    if senders.total() > max(len(messages), replace(settings, max_messages=None).message_limit) * 2 // 3:
        node, count = senders.most_common(1)[0]
        burst = (
            f"{count:,} of the {senders.total():,} messages in the last {format_duration(window / SECOND)}"
        )
        return Failure("flood", node, f"{node} flooded the network: it sent {burst}")
    reason = f"the run reached the limit of {plural(settings.message_limit, 'message')}"
    remedy = f"look for messages that circulate forever, or raise {format_option('max_messages')}"
    return Limit("messages", Doubt(reason, remedy))


class OutputMeter:
    """Counts the bytes that the nodes write."""

    def __init__(self, settings: Settings) -> None:
        self._limit = settings.output_limit
        self._flood_size = max(self._limit, replace(settings, max_output=None).output_limit) * 2 // 3
        self._total = 0
        self._by_second = Counter[tuple[str, int]]()

    def add(self, node: str, now: int, size: int) -> None:
        """Raises RunEnded at the limit."""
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
        raise RunEnded(Limit("output", Doubt(reason, f"log less, or raise {format_option('max_output')}")))
