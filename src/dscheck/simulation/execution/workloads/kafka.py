"""The `kafka` workload: logs with offsets, and consumers that commit their positions.

Each key is a log. A client's step is one of three, and the history records these calls:

    step      requests                      recorded as
    send      send                          send(key, 70) -> offset 3
    poll      poll, then commit_offsets     poll -> {key: [[3, 70]]}, and commit({key: 3})
    assign    list_committed_offsets        assign(keys): the consumer restarts at the committed offsets

The history's checker finds lost, duplicated and reordered messages. The committed offsets that a node lists
may be stale, so they are checked here, and are not in the history. Only for the level `durable-acks` does
each list become a call of `committed`, before the assign.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Final

from dscheck.recording.systems.system import Session
from dscheck.recording.workloads.workload import Client
from dscheck.simulation.execution.rpc import quote
from dscheck.simulation.execution.workloads.workload import (
    NodeWorkload,
    get_session,
    is_integer,
    is_integer_list,
)

_MAX_STALE_REPLIES: Final = 20
"""How often a final read repeats a request whose reply lacks something, since it may only be stale."""


class Kafka(NodeWorkload):
    """A client's memory maps each key to the next offset that it polls."""

    # The first hint declares that each final read polls every log from start to end, so that the checker can
    # report a record that they all lack as lost. The second, that all clients share the committed offsets.
    header: ClassVar = {"datatype": "log", "hints": {"whole_final_polls": True, "one_group": True}}
    verify_level = "at-least-once,at-most-once,session-ordered"
    needs_settling = True

    def prepare(self, session: Session) -> None:
        super().prepare(session)
        self._acknowledged = defaultdict[str, list[int]](list)
        """The offsets of each key's successful sends."""
        self._committed: dict[str, int] = {}
        """The greatest offset of each key that a client has tried to commit."""
        self._committed_keys = defaultdict[str, set[str]](set)
        """The keys of the commits that each node has acknowledged."""
        self._omissible_keys: set[str] = set()
        """The keys whose committed offset may be 0. That means the same as none, so a node may omit them."""

    def act(self, client: Client) -> None:
        keys = list(dict.fromkeys(str(self.key(client, uses=32)) for _ in range(self.keys)))
        reads = self.run_settings.read_weight
        match client.random.choices(["send", "poll", "assign"], [5, 4 * reads, reads]):
            case ["send"]:
                self._send(client, keys[0])
            case ["assign"]:
                self._assign(client, keys)
            case _:
                if offsets := _poll(client, keys, client.memory):
                    self._commit(client, offsets)

    def finish(self, client: Client) -> None:
        """Poll every log from its start to its end. Polls may be stale, so repeat one that ends early.

        A node may deliver a whole log from offset 0, and yet nothing to a consumer that waits at a later
        offset. So only half of a reply that reaches the end is taken, until a poll starts at the last record.
        """
        ends = {key: max(offsets) for key, offsets in self._acknowledged.items()}
        positions = dict.fromkeys(ends, 0)
        # `ends` never changes, so the loop is skipped if nothing was sent, and otherwise ends at the first
        # poll without new records.
        while ends:
            expects_more = any(positions[key] <= end for key, end in ends.items())
            if not _poll(client, list(ends), positions, _MAX_STALE_REPLIES if expects_more else 1, ends):
                break
        if self.run_settings.records_offsets and self._committed:
            _record_committed(client, sorted(self._committed))
        self._check_commits(client)

    def _check_commits(self, client: Client) -> None:
        """Require that a node lists each key for which it has acknowledged a commit.

        Any offset will do, because a later commit may be lower.
        """
        session = get_session(client)
        missing = keys = sorted(self._committed_keys[session.node] - self._omissible_keys)
        if not keys:
            return
        with client.call("assign", keys):
            for _ in range(_MAX_STALE_REPLIES):
                if missing:
                    listed = _list_committed(client, keys)
                    missing = [key for key in missing if key not in listed]
            problem = f"{session.node} has acknowledged a commit of the keys {quote(missing)}"
            session.require_result(not missing, problem)

    def _send(self, client: Client, key: str) -> None:
        session, value = get_session(client), client.next()
        with client.call("send", value, key=key) as call:
            offset = session.request({"type": "send", "key": key, "msg": value}, "offset")["offset"]
            session.require(is_integer(offset), '"offset" must be an integer')
            call.result = offset
        self._acknowledged[key].append(offset)

    def _commit(self, client: Client, offsets: dict[str, int]) -> None:
        # This is noted before the request, because a commit that times out may still take effect.
        for key, offset in offsets.items():
            self._committed[key] = max(offset, self._committed.get(key, offset))
            if offset == 0:
                self._omissible_keys.add(key)
        with client.call("commit", offsets):
            get_session(client).request({"type": "commit_offsets", "offsets": offsets})
        self._committed_keys[get_session(client).node].update(offsets)

    def _assign(self, client: Client, keys: list[str]) -> None:
        """Restart the consumer at the offsets that the node lists as committed, and check them.

        A listed offset may be too low, because it may be stale. But it must not make the consumer skip a
        record that no client has committed. Suppose that sends got the offsets 3, 4 and 5, and that the
        greatest commit of any client was 3. The node may then list any offset up to 4, but 5 would skip the
        record at 4.
        """
        session = get_session(client)
        recorded = _record_committed(client, keys) if self.run_settings.records_offsets else None
        with client.call("assign", keys):
            listed = _list_committed(client, keys) if recorded is None else recorded
            for key in keys:
                start, committed = max(0, listed.get(key, 0)), self._committed.get(key, -1)
                skipped = min(
                    (offset for offset in self._acknowledged.get(key, ()) if committed < offset < start),
                    default=None,
                )
                problem = f'no client has committed offset {skipped} of key "{key}"'
                session.require_result(skipped is None, problem)
                client.memory[key] = start


def _list_committed(client: Client, keys: list[str]) -> dict[str, int]:
    session = get_session(client)
    listed = session.request({"type": "list_committed_offsets", "keys": keys}, "offsets")["offsets"]
    session.require(_is_map_of(is_integer, listed), '"offsets" must map keys to integers')
    return listed or {}


def _record_committed(client: Client, keys: list[str]) -> dict[str, int]:
    with client.call("committed", keys) as call:
        listed = call.result = _list_committed(client, keys)
    return listed


def _poll(
    client: Client,
    keys: list[str],
    positions: dict[str, int],
    attempts: int = 1,
    halved_at: Mapping[str, int] = {},
) -> dict[str, int]:
    """Poll, and advance the positions. Return the last offset of each key that had new records.

    An empty reply is retried, for up to `attempts` requests in all. The history records them as one call,
    because the checker would take an empty poll for the end of a final read. If a key's records reach its
    offset in `halved_at`, the consumer ignores their second half, and so polls it again.
    """
    session, offsets = get_session(client), {key: positions.get(key, 0) for key in keys}
    # The offsets of a final poll explain a report that it lacks a record.
    with client.call("poll", offsets if halved_at else None) as call:
        for _ in range(attempts):
            logs = session.request({"type": "poll", "offsets": offsets}, "msgs")["msgs"]
            session.require(_is_map_of(_are_records, logs), '"msgs" must map keys to arrays of [offset, msg]')
            if polled := {key: logs[key] for key in keys if logs and logs.get(key)}:
                break
        for key, records in polled.items():
            if key in halved_at and records[-1][0] >= halved_at[key]:
                new = sum(offset >= offsets[key] for offset, _ in records)
                polled[key] = records[: len(records) - new // 2]
        call.result = polled
    ends = {key: max(offset for offset, _ in records) for key, records in polled.items()}
    advanced = {key: end for key, end in ends.items() if end >= offsets[key]}
    positions.update({key: end + 1 for key, end in advanced.items()})
    return advanced


def _is_map_of(is_entry: Callable[[Any], bool], value: Any) -> bool:
    return value is None or (isinstance(value, dict) and all(map(is_entry, value.values())))


def _are_records(value: Any) -> bool:
    return value is None or (
        isinstance(value, list) and all(pair and is_integer_list(pair) and len(pair) == 2 for pair in value)
    )
