"""Finds the first thing in which two runs of one plan differ.

    differs     between two runs of seed 3, first in a system call of n1 at 0.412007 s
    first run   thread 2: write(5, 14 bytes "term 81 starts" #1f03b2c4)
    second run  thread 2: write(5, 14 bytes "term 17 starts" #a90c33d1)

A run is viewed as several streams of events, such as the system calls of n1, or all messages. Each stream is
compared by itself, and the earliest difference is reported.
"""

import json
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from itertools import zip_longest
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple

from dscheck.common.redaction import mask, mask_json
from dscheck.common.report.tree import Fact
from dscheck.common.text import escape_unprintable
from dscheck.harness.plan import SECOND
from dscheck.simulation.execution.nodes import KEPT_LOG_BYTES
from dscheck.simulation.machines.machine import Chunk
from dscheck.simulation.trace import Run

Kind = Literal["system call", "log line", "message", "delivery", "operation"]

_PHRASES: Final[dict[Kind, str]] = {
    "system call": "a system call of",
    "log line": "a log line of",
    "message": "a message from",
    "delivery": "the delivery of a message from",
    "operation": "an operation of",
}
_SHOWN_CHARACTERS: Final = 160
_HOST_FILE: Final = b" reads the host's "
"""Precedes, in a log of calls, a file of /proc or /sys whose content is not simulated."""


@dataclass(frozen=True, kw_only=True)
class Difference:
    seed: int
    kind: Kind
    node: str
    """The node, service or client at which it happened."""
    time: int
    first: str | None
    """The event in the first or the saved run; None if that run has no further event of this kind."""
    second: str | None
    host_file: str | None = None
    """The last file of /proc or /sys that the node had opened, among those that are not simulated."""
    is_replay: bool = False

    def list_facts(self) -> Iterator[Fact]:
        runs = "from the saved run" if self.is_replay else f"between two runs of seed {self.seed}"
        place = f"{_PHRASES[self.kind]} {escape_unprintable(self.node)} at {self.time / SECOND:.6f} s"
        yield Fact("differs", f"{runs}, first in {place}", "warning")
        labels = ("saved run", "this run") if self.is_replay else ("first run", "second run")
        shared = _count_shared(self.first or "", self.second or "")
        for label, text in zip(labels, (self.first, self.second), strict=True):
            yield Fact(label, f"no further {self.kind}" if text is None else _excerpt(text, shared))
        if self.host_file:
            path = escape_unprintable(self.host_file)
            yield Fact("before that", f"it opened {path}, whose content is not simulated")

    def to_json(self) -> dict[str, Any]:
        return {name: value for name, value in asdict(self).items() if name != "is_replay"}


def _count_shared[Text: (bytes, str)](one: Text, other: Text) -> int:
    """Return the length of the common prefix."""
    sizes = range(1, min(len(one), len(other)) + 1)
    return bisect_left(sizes, True, key=lambda size: one[:size] != other[:size])


def _excerpt(text: str, position: int) -> str:
    """Return a part of a long text that includes this position."""
    start = max(0, min(position - _SHOWN_CHARACTERS // 2, len(text) - _SHOWN_CHARACTERS))
    end = start + _SHOWN_CHARACTERS
    return ("…" if start else "") + escape_unprintable(text[start:end]) + ("…" if end < len(text) else "")


class _Event(NamedTuple):
    time: int
    node: str
    text: bytes


class _Streams(NamedTuple):
    """The content of a saved run's files, from which its streams are read."""

    messages: Sequence[bytes]
    history: bytes
    logs: dict[str, bytes]

    @classmethod
    def of(cls, run: Run) -> _Streams:
        logs = {node: mask(log) for node, log in run.logs.items()}
        return cls([message.to_json_line() for message in run.messages], mask_json(run.history), logs)


def compare_runs(first: Run, second: Run) -> Difference | None:
    """Return where two runs begin to differ; None if they have the same messages and history."""
    if first.digest == second.digest:
        return None
    return _choose_earliest([*_compare_calls(first, second), *_compare_streams(_Streams.of(first), second)])


def compare_with_saved(folder: Path, run: Run) -> Difference | None:
    """Return where a replay begins to differ from the saved run; None if the saved files do not show it."""
    with suppress(OSError, ValueError, LookupError, TypeError):  # only plan.json must be there and intact
        messages = (folder / "messages.jsonl").read_bytes().splitlines()
        logs = {
            node: path.read_bytes() for node in run.log_chunks if (path := folder / f"{node}.log").exists()
        }
        saved = _Streams(messages, (folder / "history.jsonl").read_bytes(), logs)
        if difference := _choose_earliest(_compare_streams(saved, run)):
            return replace(difference, is_replay=True)
    return None


def _choose_earliest(differences: Iterable[Difference]) -> Difference | None:
    return min(differences, key=lambda difference: difference.time, default=None)


def _compare(
    seed: int, kind: Kind, first: Iterable[_Event], second: Iterable[_Event]
) -> Iterator[Difference]:
    for pair in zip_longest(first, second):
        if pair[0] != pair[1]:
            earlier = min(event for event in pair if event)
            shows_time = len({event.time for event in pair if event}) > 1
            one, other = (event and _describe(event, shows_time=shows_time) for event in pair)
            yield Difference(
                seed=seed, kind=kind, node=earlier.node, time=earlier.time, first=one, second=other
            )
            return


def _describe(event: _Event, *, shows_time: bool) -> str:
    text = event.text.decode(errors="replace")
    return f"at {event.time / SECOND:.6f} s, {text}" if shows_time else text


def _compare_calls(first: Run, second: Run) -> Iterator[Difference]:
    for node, log in first.call_logs.items():
        if log and (other := second.call_logs.get(node)) and log != other:
            start = log.rfind(b"\n", 0, _count_shared(log, other)) + 1
            _, has_opened, rest = log[:start].rpartition(_HOST_FILE)
            host_file = rest.partition(b"\n")[0].decode(errors="replace") if has_opened else None
            streams = (_read_call(node, text[start:]) for text in (log, other))
            for difference in _compare(first.plan.seed, "system call", *streams):
                yield replace(difference, host_file=host_file)


def _read_call(node: str, log: bytes) -> Iterator[_Event]:
    """Yield the first call of a log, whose lines begin with the time and the thread."""
    if log:
        time, thread, call = log.partition(b"\n")[0].split(b" ", 2)
        yield _Event(int(time), node, b"thread %b: %b" % (thread, call))


def _compare_streams(first: _Streams, run: Run) -> Iterator[Difference]:
    seed, both = run.plan.seed, (first, _Streams.of(run))
    for node, log in first.logs.items():
        yield from _compare_logs(seed, node, log, run.log_chunks.get(node, ()))
    yield from _compare(seed, "message", *(_read_messages(one.messages, "sent") for one in both))
    yield from _compare(seed, "delivery", *(sorted(_read_messages(one.messages, "received")) for one in both))
    yield from _compare(seed, "operation", *(_read_operations(one.history) for one in both))


def _compare_logs(seed: int, node: str, first: bytes, chunks: Sequence[Chunk]) -> Iterator[Difference]:
    """A saved log has no times, so both runs' lines get those of the second run."""
    second = mask(b"".join(chunk.data for chunk in chunks))
    # Of a long log, only the end is kept. If the second is a prefix, the time of the difference is unknown.
    if first.startswith(second) or max(len(first), len(second)) >= KEPT_LOG_BYTES:
        return
    shared = _count_shared(first, second)
    start, end, time = second.rfind(b"\n", 0, shared) + 1, 0, 0
    for chunk in chunks:
        if end <= shared:
            time, end = chunk.time, end + len(mask(chunk.data))
    lines = (
        [_Event(time, node, line) for line in log[start:].split(b"\n", 1)[:1] if line]
        for log in (first, second)
    )
    yield from _compare(seed, "log line", *lines)


def _read_messages(lines: Iterable[bytes], moment: Literal["sent", "received"]) -> Iterator[_Event]:
    for line in lines:
        head, _, message = line.rstrip().partition(b', "message": ')
        fields = json.loads(head + b"}")
        if fields[moment] is not None:
            yield _Event(int(fields[moment]), str(fields["sender"]), message.removesuffix(b"}"))


def _read_operations(history: bytes) -> Iterator[_Event]:
    for line in history.splitlines()[1:]:  # after the header
        fields = json.loads(line)
        yield _Event(int(fields["time"]), str(fields.get("process", "the nemesis")), line)
