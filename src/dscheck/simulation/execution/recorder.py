"""A recorder that keeps its history in memory, with simulated times.

Workloads record their calls through the same interface as in a real run. Only one client runs at a time, so
the simulation sets `current_client` before it resumes one.
"""

from collections.abc import Callable, Mapping
from typing import Any

from dscheck.histories.capture.log_file import RawEvent, format_event, snapshot_json
from dscheck.histories.capture.recorder import Client, Recorder
from dscheck.recording.systems.system import NoEffect


class SimulatedRecorder(Recorder):
    def __init__(self, header: Mapping[str, Any], now: Callable[[], int]) -> None:
        # `Recorder.__init__` is not called, because it would open a file and start a thread.
        self.no_effect = NoEffect
        self.append = self.begin  # the base class passes invocations to `begin`, and other events to `append`
        self.current_client = Client("")
        """The client to which new calls belong."""
        self._header, self._now = header, now
        self.lines: list[bytes] = []
        """One JSON line for each event."""
        self._invocations: dict[Client, tuple[int, RawEvent]] = {}
        """The last invocation of each client, after its index in `lines`."""

    def begin(self, event: RawEvent) -> None:
        """Add an event, with the simulated time in place of the real one."""
        kind, _real_time, process, name, value, key = event
        event = kind, self._now(), process, name, value, key
        if kind == "invoke":
            self._invocations[self.current_client] = len(self.lines), event
        self.lines.append(format_event(event).encode())

    def restate_call(self, function: str, argument: Any = None) -> None:
        """Rewrite the current client's pending call as another one, which can express its reply.

        For example, a `cas` that failed with "the key does not exist" becomes a `read`, of nil.
        """
        index, (kind, time, process, _, _, key) = self._invocations[self.current_client]
        self.lines[index] = format_event((kind, time, process, function, argument, key)).encode()

    def client(self) -> Client:
        return self.current_client

    def to_bytes(self, hints: Mapping[str, Any] | None = None) -> bytes:
        """Return the content of a `history.jsonl`, with further hints in its header."""
        hints = {**self._header.get("hints", {}), **(hints or {})}
        header = snapshot_json({"dscheck": 1, "order": "line", **self._header, "hints": hints})
        return b"".join([f"{header}\n".encode(), *self.lines])
