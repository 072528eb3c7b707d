"""Record the events of a watch on etcd, which streams the changes of some keys from a given revision on.

The checker finds wrong events later. A watch that falls silent or is cancelled without cause leaves nothing
to check, so the watcher raises `ProtocolError`. One valid cause is a compaction.
"""

import re
from typing import Final

from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.findings import GRACE_SECONDS, ProtocolError
from dscheck.recording.systems.key_value.etcd_gateway import GatewayError, GatewayStream
from dscheck.recording.systems.key_value.etcd_store import Fields, ForeignCompaction
from dscheck.recording.workloads.revision_calls import PROBE_KEY, open_store, read_range, record_call
from dscheck.recording.workloads.workload import Client

_WAIT_SECONDS: Final = 0.5
"""The time limit of one wait for a watch's response."""
_TRANSIENT_CAUSE: Final = re.compile("auth|permission denied|user name|no leader|Unavailable|is closing")
"""The reasons for which a correct server or proxy cancels a watch, besides a compaction."""


class Watcher:
    """A watch that resumes after its last event whenever the session has been closed.

    The stream belongs to the session, and ends with it. `_next_revision` is the first revision whose events
    have not been received, and `_connect` opens the next stream there. Each response with events is recorded
    as one `watch` call, with the `_argument` that opened its stream.

    After an indeterminate call, a client continues as a new process in the history. Such a call also closes
    the session, so all responses of a stream belong to one process.
    """

    def __init__(self, client: Client, selection: Fields, first_revision: int) -> None:
        self._client, self._selection = client, selection
        self._store = open_store(client, is_linearizable=True)
        self._argument: Fields = {}
        self._next_revision = first_revision

    def poll(self) -> None:
        """Record the responses that have arrived."""
        for _ in range(self._connect().count_replies()):
            if self._store.session.watch_stream is not None:
                self._receive()

    def catch_up(self) -> None:
        """Wait until the watch has caught up with a read. Raises ProtocolError if the watch is silent.

        The read gives the newest version among the selected keys. That put has happened, so the watch must
        deliver it. But a watch may lag while its node does. So after each wait without progress, a
        linearizable read tests the node. If that read fails, its error ends the wait, and so silence counts
        only while the node is up to date.
        """
        entries = read_range(self._client, self._store, self._selection)
        newest = max((entry["version"] for entry in entries), default=0)
        silent_seconds = 0.0
        while (position := self._next_revision) <= newest:
            waited_seconds = self._receive()
            if self._next_revision > position:
                silent_seconds = 0.0
                continue
            record_call(self._client, self._store, "get", {"key": PROBE_KEY})
            silent_seconds += waited_seconds
            if silent_seconds > GRACE_SECONDS:
                raise ProtocolError(
                    f"a watch fell silent before revision {position}: for {GRACE_SECONDS:g} s it did not "
                    f"deliver the put at revision {newest}, while its node served reads"
                )

    def _receive(self) -> float:
        """Wait briefly for one response, and record its events. Return the seconds that it waited."""
        stream, start_time = self._connect(), monotonic()
        reply = stream.receive(_WAIT_SECONDS) or {}
        waited_seconds = min(monotonic() - start_time, _WAIT_SECONDS)  # this process may have been stopped
        if events := [self._store.decode_event(event) for event in reply.get("events", ())]:
            with self._client.call("watch", self._argument) as call:
                call.result = {"events": events}
            self._next_revision = events[-1]["version"] + 1
        # etcd has cancelled the watch, because `oldest` is the first revision that it still has. If that is
        # true, the missed events are gone, and a new stream starts at `oldest`.
        if oldest := int(reply.get("compact_revision", 0)):
            self._store.session.close()
            self._require_compaction(oldest)
            self._next_revision = oldest
        elif reply.get("canceled"):
            reason = reply.get("cancel_reason", "")
            if _TRANSIENT_CAUSE.search(reason):
                raise GatewayError(f"etcd cancelled the watch: {reason}")
            raise ProtocolError(
                f"a watch was cancelled without cause before revision {self._next_revision}"
                + (f": {reason!r}" if reason else "")
            )
        return waited_seconds

    def _require_compaction(self, oldest: int) -> None:
        """Raise ProtocolError unless a read confirms that the watch needs a compacted revision.

        The read is recorded, so the checker finds out whether any client requested that compaction.
        """
        claim = f"a watch was cancelled because the revisions before {oldest} are compacted"
        if oldest <= self._next_revision:
            raise ProtocolError(f"{claim}, but it needs only those from {self._next_revision} on")
        try:
            result = record_call(self._client, self._store, "get", {"key": PROBE_KEY, "at": oldest - 1})
        except ForeignCompaction:  # another client of the user's server has compacted it
            return
        error = result.get("error")
        if error != "compacted":
            state = "does not exist yet" if error else "can still be read"
            raise ProtocolError(f"{claim}, but revision {oldest - 1} {state}")

    def _connect(self) -> GatewayStream:
        """Return the session's watch stream. If there is none, open one from the next revision."""
        if (stream := self._store.session.watch_stream) is not None:
            return stream
        # A watch without events leaves nothing in the history. So it counts as failed until an event arrives,
        # and a run without any event is undecided.
        self._client.progress.attempts.record_failure(["watch"], "no event was received")
        self._argument = {**self._selection, "from": self._next_revision, "stream": self._client.next()}
        return self._store.open_watch(self._argument)
