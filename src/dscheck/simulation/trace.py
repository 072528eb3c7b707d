"""What happened in a run: a `Run`, with its messages and what ended it.

It is plain data, which a worker process can pickle. Times count from the beginning of the run.
"""

import json
import re
from base64 import b64encode
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, NamedTuple

from dscheck.common.account import Account, Doubt
from dscheck.common.redaction import mask, mask_json
from dscheck.harness.environment import Fault
from dscheck.harness.plan import Plan, Step
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.history import Finding
from dscheck.recording.assertions.results import AssertionCounts
from dscheck.simulation.machines.machine import Caveats, Chunk, HostFile
from dscheck.simulation.machines.program import Program
from dscheck.simulation.settings import Settings

Fate = Literal["delivered", "delayed", "duplicated", "dropped", "partitioned", "down", "pending"]
"""What became of a message.

A `delayed` message was made late by a fault, and a `duplicated` one is the extra copy that a fault made. A
`dropped` or `partitioned` message was lost to that kind of fault. With `down`, the receiver was killed. A
`pending` message was still on its way at the end.
"""

_CONTROL_BYTE: Final = re.compile(rb"[\0-\x08\x0b\x0c\x0e-\x1f]")


@dataclass(slots=True)
class Message:
    sender: str
    """The node, service or client that sent it. The `src` of a forwarded message may differ."""
    receiver: str
    line: bytes
    """JSON with `src`, `dest` and `body`, without a line break."""
    sent: int
    received: int | None = None
    fate: Fate = "pending"
    kind: str = ""
    """The `type` of its body, followed by its flags, such as `vote granted=true`."""
    is_late_reply: bool = False
    """Whether it answers a request that the receiver sent before it was killed and restarted."""
    data: bytes = b""
    """The bytes of a real server's message, as far as the `Network` keeps them. The digest omits them."""

    def to_json_line(self) -> bytes:
        """Return a line of messages.jsonl. `line` is JSON already, so it is spliced in without parsing."""
        fields = {name: getattr(self, name) for name in ("sent", "received", "fate", "sender")}
        if self.data:
            fields |= _encode_data(mask(self.data))
        return b'%b, "message": %b}\n' % (json.dumps(fields).encode()[:-1], mask_json(self.line.strip()))


def _encode_data(data: bytes) -> dict[str, str]:
    """Return the JSON field for a message's bytes: `data` if they are text, and otherwise `base64`."""
    if not _CONTROL_BYTE.search(data):
        with suppress(UnicodeDecodeError):
            return {"data": data.decode()}
    return {"base64": b64encode(data).decode()}


class DiskEvent(NamedTuple):
    time: int
    node: str
    kind: str
    """`write`, `rename`, an injected `error`, or `lost data` if a power loss has discarded something."""


class NodeEvent(NamedTuple):
    time: int
    node: str
    kind: str
    """Such as "sending `COMMIT` to db"; see `points`."""
    has_point_before: bool = True
    is_of_start: bool = False
    """Whether the node has not received any request yet."""

    @property
    def is_input(self) -> bool:
        return self.kind.startswith("receiving")


class Failure(NamedTuple):
    """A finding about one node, which ends the run."""

    kind: Literal["exit", "broken line", "wrong result", "flood", "hang"]
    node: str
    text: str
    """A sentence that starts with the node's name."""


class Limit(NamedTuple):
    """A limit that ended the run early, so that it cannot pass."""

    kind: Literal["messages", "output", "time", "steps", "final reads"]
    doubt: Doubt


class RunEnded(Exception):  # noqa: N818 - it is control flow
    """Ends a run early, by leaving its event loop."""

    def __init__(self, cause: Failure | Limit) -> None:
        self.cause = cause


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """The record of one run, before its history is checked."""

    settings: Settings
    plan: Plan
    """The seed and all calls and faults, including those drawn during the run. It gives the same run again.
    """
    history: bytes
    """A history.jsonl, with the faults as events and the account in its header."""
    messages: Sequence[Message]
    """In the order of sending."""
    faults: Sequence[Fault]
    step_descriptions: Sequence[str]
    """One for each step of the plan, without its time."""
    struck_steps: frozenset[Step] = frozenset()
    """The plan's faults that took effect, or may have."""
    point_times: Mapping[Step, int] = field(default_factory=dict)
    """When each aimed fault began, which may be long after the time of its step."""
    progress_times: Sequence[int] = ()
    """When an aimed run saw the system work again after its faults so far."""
    skipped_calls: int = 0
    """The number of the plan's calls that found no idle client."""
    log_chunks: Mapping[str, Sequence[Chunk]]
    """The last writes of each node to its standard error, each with its time."""
    call_logs: Mapping[str, bytes] = field(default_factory=dict)
    """The system calls of each node, if they were logged in order to compare two runs."""
    files: Mapping[str, Mapping[str, bytes]]
    """The files that each node left, by their relative paths."""
    host_files: Sequence[HostFile] = ()
    """The host's files that each node has read, in the order of time."""
    programs: Mapping[str, Program] = field(default_factory=dict)
    """The first command of each server."""
    disk_events: Sequence[DiskEvent] = ()
    node_events: Sequence[NodeEvent] = ()
    failure: Failure | None
    """The finding that ended the run early, if any."""
    limit: Limit | None
    outcomes: Mapping[str, Mapping[str, int]]
    """For each function, how many calls were `ok`, `failed` and `unknown`."""
    errors: Mapping[str, str] = field(default_factory=dict)
    """The last error of each kind of call."""
    assertions: AssertionCounts = field(default_factory=AssertionCounts)
    finding: Finding | None = None
    """What a client or an assertion has found, if that ended the run."""
    account: Account
    """What the run has exercised and assumed, and why it cannot pass."""
    settling_assumption: str = ""
    """The assumption of the account that limits only a violation."""
    recovery_doubts: Sequence[Doubt] = ()
    """The doubts of the account that say that the nodes did not recover, or were not read at the end."""
    unrecovered_nodes: Sequence[str] = ()
    """The nodes whose logs may explain those doubts."""
    may_catch_up: bool = False
    """Whether a node may lag in the final reads only because the run did not wait for one of its timers."""
    caveats: Caveats
    latency: int
    """The mean latency between nodes."""
    start_time: int
    """When all nodes were initialised, or else 0. The times of the plan count from here."""
    recovery_time: int
    """When the recovery phase began, or else the end of the run."""
    simulated_time: int
    digest: str
    """A hash of the messages and the history. It is equal if a run repeats exactly."""

    def with_hints(self, hints: Mapping[str, Any]) -> Run:
        """Return the run with further hints in the header of its history."""
        line, _, operations = self.history.partition(b"\n")
        header = json.loads(line)
        header["hints"] |= hints
        return replace(self, history=json.dumps(header).encode() + b"\n" + operations)

    @property
    def has_failed_assertion(self) -> bool:
        return self.finding is not None and self.finding.level == ASSERTIONS

    @property
    def logs(self) -> dict[str, bytes]:
        return {node: b"".join(chunk.data for chunk in chunks) for node, chunks in self.log_chunks.items()}


def list_struck_kinds(run: Run) -> set[str]:
    """Return the kinds of the faults that struck. An own step may have had an effect before it failed."""
    return {fault.kind for fault in run.faults if fault.has_struck or fault.error}
