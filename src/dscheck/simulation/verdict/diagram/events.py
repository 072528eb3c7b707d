"""The messages, log lines and faults of a run, as one list in the order of time.

The requests and replies of the report's first witness are marked.
"""

import json
import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate
from typing import Any, Final

from dscheck.consistency.operation_formatting import format_location
from dscheck.consistency.reports.anomaly_groups import group_anomalies
from dscheck.consistency.verification import Verification
from dscheck.harness.environment import Fault
from dscheck.simulation.execution.envelopes import is_client
from dscheck.simulation.trace import Message, Run

_HEADER_FIELDS: Final = ("type", "msg_id", "in_reply_to")


@dataclass(eq=False)
class MessageEvent:
    """A message, at the time of its sending. Its line is parsed on demand, since a run can have millions."""

    time: int
    message: Message
    number: int
    """Its position among the run's messages, from 1."""
    client: str | None
    """The client that sent it or is to receive it."""
    witness_location: str = ""
    """If it belongs to a call of the witness, that call's place in the history, such as `line 12`."""

    @property
    def is_witness(self) -> bool:
        return bool(self.witness_location)

    @cached_property
    def body(self) -> dict[str, Any]:
        try:
            return dict(json.loads(self.message.line)["body"])
        except ValueError, RecursionError:  # the stack may be deeper here than where the run parsed it
            return {}

    @property
    def type(self) -> str:
        return str(self.body.get("type", "?"))

    @property
    def payload(self) -> str:
        """The body without its type and ids, as in `key=1 value="a"`."""
        return " ".join(
            f"{name}={json.dumps(value, ensure_ascii=False, separators=(',', ':'))}"
            for name, value in self.body.items()
            if name not in _HEADER_FIELDS
        )


@dataclass(eq=False)
class LogEvent:
    time: int
    node: str
    text: str


@dataclass(eq=False)
class FaultEvent:
    """The beginning or the end of a fault."""

    time: int
    fault: Fault
    is_end: bool

    @property
    def text(self) -> str:
        description = f"{self.fault.name}: {self.fault.detail}"
        if self.is_end:
            return f"end of {description}"
        return description if self.fault.has_struck else f"{description} ({self.fault.error or 'no effect'})"


@dataclass(eq=False)
class PhaseEvent:
    """The start of the recovery phase, or an early end of the run."""

    time: int
    text: str
    is_failure: bool = False


Event = MessageEvent | LogEvent | FaultEvent | PhaseEvent


def list_events(run: Run, verification: Verification | None) -> list[Event]:
    events: list[Event] = [
        *_list_log_lines(run),
        *_list_messages(run, verification),
        *(FaultEvent(fault.begin, fault, is_end=False) for fault in run.faults),
        *(
            FaultEvent(fault.end, fault, is_end=True)
            for fault in run.faults
            if fault.end < run.simulated_time
        ),
    ]
    if run.recovery_time < run.simulated_time:
        events.append(PhaseEvent(run.recovery_time, "the recovery phase begins"))
    events.sort(key=lambda event: (event.time, _is_request(event)))  # clients act last at any one time
    end = max(run.simulated_time, events[-1].time if events else 0)  # a node can be ahead of the run
    if run.failure:
        events.append(PhaseEvent(end, run.failure.text, is_failure=True))
    elif run.limit:
        events.append(PhaseEvent(end, f"the run reached its limit on {run.limit.kind}"))
    return events


def _is_request(event: Event) -> bool:
    return isinstance(event, MessageEvent) and event.client == event.message.sender


def _list_log_lines(run: Run) -> Iterator[LogEvent]:
    """A line that spans several chunks gets the time of the first."""
    for node, chunks in run.log_chunks.items():
        chunk_ends = list(accumulate(len(chunk.data) for chunk in chunks))
        for line in re.finditer(rb"[^\r\n]+", b"".join(chunk.data for chunk in chunks)):
            time = chunks[bisect_right(chunk_ends, line.start())].time
            yield LogEvent(time, node, line[0].decode(errors="replace"))


def _list_messages(run: Run, verification: Verification | None) -> Iterator[MessageEvent]:
    """Yield the messages, and mark those of the witness.

    A request is marked if its client sent it during one of the witness's operations, and so is its reply.
    """
    intervals = _find_witness_intervals(verification) if verification is not None else {}
    witness_requests: dict[tuple[str, str], str] = {}  # the location, by the client and the `msg_id`
    for number, message in enumerate(run.messages, 1):
        client = next(filter(is_client, (message.sender, message.receiver)), None)
        event = MessageEvent(message.sent, message, number, client)
        if message.receiver in intervals:
            request = message.receiver, str(event.body.get("in_reply_to"))
            event.witness_location = witness_requests.get(request, "")
        for interval, location in intervals.get(message.sender, {}).items():
            if message.sent in interval:
                event.witness_location = location
                witness_requests[message.sender, str(event.body.get("msg_id"))] = location
        yield event


def _find_witness_intervals(verification: Verification) -> dict[str, dict[range, str]]:
    """Return, by client, the time interval of each call of the witness, with its place in the history.

    An interval excludes its end, when the client may already send its next request. But it always includes
    its beginning, even if the call took no time.
    """
    history = verification.history
    groups = group_anomalies(verification.level_results, verification.requested_levels)
    intervals: dict[str, dict[range, str]] = defaultdict(dict)
    if groups and history.invoke_time is not None and history.return_time is not None:
        for row in groups[0].operations:
            begin, end = int(history.invoke_time[row]), int(history.return_time[row])
            client = str(history.operation(row).process)
            intervals[client][range(begin, max(end, begin + 1))] = format_location(history, row)
    return intervals
