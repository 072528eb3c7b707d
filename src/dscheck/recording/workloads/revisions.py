"""A workload for etcd's revisions, transactions, ranges, compaction, leases and watches."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Final

from dscheck.recording.systems.key_value.etcd import EtcdSession
from dscheck.recording.systems.key_value.etcd_gateway import GatewayError, GatewayStream
from dscheck.recording.systems.key_value.etcd_store import EtcdStore, Fields
from dscheck.recording.systems.system import System
from dscheck.recording.workloads.workload import Client, Workload

_ALL_KEYS: Final = {"prefix": ""}
_FULL_WATCHERS: Final = 3
"""So many clients watch all keys, which shows what became of timed-out writes. The others watch one key."""
_RESUME_PROBABILITY: Final = 0.01
"""The chance that a client reconnects after a step, and so resumes its watch."""
_KEPT_REVISIONS: Final = 200
"""A compaction leaves so many revisions readable."""
_TTL_SECONDS: Final = 2
_EARLY_SECONDS: Final = 0.1
_LATE_SECONDS: Final = 5


class Revisions(Workload):
    """Each client lists the keys, and watches from that revision while it reads and writes unique values."""

    needs = "revisions"
    header: ClassVar = {"datatype": "versioned-kv"}

    def _build_header(self, system: System, *, has_faults: bool) -> Mapping[str, Any]:
        may_elect = has_faults or len(system.servers) != 1  # a new leader extends every lease
        hints = {
            "versions": "revisions" if system.url else "consecutive",
            "tolerance": _EARLY_SECONDS,
            "late": "inf" if may_elect else _LATE_SECONDS,
        }
        return {**self.header, "hints": hints}

    def act(self, client: Client) -> None:
        if "actor" not in client.memory:
            client.memory["actor"] = _Actor(client, self._weights)
        client.memory["actor"].act()

    def finish(self, client: Client) -> None:
        """List all keys, and require a watch to deliver the newest of them."""
        store = _open_store(client)
        if entries := _record(client, store, "range", _ALL_KEYS)["entries"]:
            newest = max(entry["version"] for entry in entries)
            watcher = _Watcher(client, store, _ALL_KEYS, newest)
            while watcher.next_revision <= newest:
                watcher.receive()


def _open_store(client: Client) -> EtcdStore:
    assert isinstance(client.session, EtcdSession)
    return EtcdStore(client.session)


def _record(client: Client, store: EtcdStore, function: str, argument: Fields) -> Fields:
    rest = {field: value for field, value in argument.items() if field != "key"}
    with client.call(function, rest or None, key=argument.get("key")) as call:
        call.result = result = store.call(function, argument)
    return result


class _Actor:
    """The choices of one client. `weights` has the frequency of each key."""

    def __init__(self, client: Client, weights: list[float]) -> None:
        self._client, self._random, self._store = client, client.random, _open_store(client)
        self._keys, self._weights = [f"k{number}" for number in range(len(weights))], weights
        self._lease: int | None = None
        self._first_revision = self._revision = _record(client, self._store, "range", _ALL_KEYS)["revision"]
        watches_all = self._store.session.client_number <= _FULL_WATCHERS
        selection = _ALL_KEYS if watches_all else {"key": self._choose_key()}
        self._watcher = _Watcher(client, self._store, selection, self._revision + 1)

    def act(self) -> None:
        actions: dict[Callable[[], object], int] = {
            self._read: 30,
            self._put: 20,
            self._delete: 8,
            self._transact: 25,
            self._use_lease: 15,
        }
        if not self._store.is_shared:  # a compaction would discard the history of the user's keys too
            actions[self._compact] = 2
        [action] = self._random.choices(list(actions), list(actions.values()))
        action()
        self._watcher.poll()
        if self._random.random() < _RESUME_PROBABILITY:
            self._client.session.close()

    def _call(self, function: str, **argument: Any) -> Fields:
        result = _record(self._client, self._store, function, argument)
        self._revision = result.get("revision", self._revision)
        return result

    def _choose_key(self) -> str:
        return self._random.choices(self._keys, self._weights)[0]

    def _choose_range(self) -> Fields:
        start, last = sorted([self._choose_key(), self._choose_key()])
        return {"start": start, "end": f"{last}~"}

    def _new_value(self) -> str:
        return str(self._client.next())

    def _read(self) -> None:
        """Read the present, or a revision that may be past, compacted or future."""
        random, options = self._random, {}
        if random.random() < 0.4:
            age = random.choice([random.randint(-20, 20), random.randrange(2 * _KEPT_REVISIONS)])
            options["at"] = max(self._first_revision, self._revision - age)
        if random.random() < 0.3:
            self._call("get", key=self._choose_key(), **options)
        else:
            selection = _ALL_KEYS if random.random() < 0.3 else self._choose_range()
            self._call("range", **selection, limit=random.randrange(5), **options)

    def _put(self, **options: int) -> Fields:
        return self._call("put", key=self._choose_key(), value=self._new_value(), **options)

    def _delete(self) -> None:
        selection = self._choose_range() if self._random.random() < 0.2 else {"key": self._choose_key()}
        self._call("delete", **selection)

    def _transact(self) -> None:
        """Read a key, and write it and another one if a comparison with what was read holds."""
        random, key = self._random, self._choose_key()
        field = random.choice(["version", "version", "created", "writes"])
        [relation] = random.choices(["=", "!=", "<", ">"], [9, 1, 1, 1])
        comparison = {"key": key, field: self._call("get", key=key).get(field, 0), "is": relation}
        steps: list[Fields] = [{"f": "put", "key": key, "value": self._new_value()}]
        if (other := self._choose_key()) != key:  # etcd refuses two writes of one key
            put = {"f": "put", "key": other, "value": self._new_value()}
            steps.append(random.choice([put, {"f": "delete", "key": other}]))
        if random.random() < 0.3:
            steps.append({"f": "range", **self._choose_range()})
        self._call("txn", **{"if": [comparison], "then": steps, "else": [{"f": "get", "key": key}]})

    def _compact(self) -> None:
        self._call("compact", at=max(self._first_revision, self._revision - _KEPT_REVISIONS))

    def _use_lease(self) -> None:
        """Take a lease, or use the client's own. After an error, it is left to expire."""
        lease, self._lease = self._lease, None
        [action] = self._random.choices(["renew", "attach", "revoke", "abandon"], [5, 2, 2, 1])
        if lease is None or action == "abandon":
            lease = self._client.next()
            self._call("grant", lease=lease, ttl=_TTL_SECONDS)
            # Nothing else writes this key, so its deletion shows when the lease ended.
            self._call("put", key=f"lease{lease}", value=self._new_value(), lease=lease)
        elif action == "renew":
            self._call("renew", lease=lease)
        elif action == "attach":
            self._put(lease=lease)
        else:
            self._call("revoke", lease=lease)
            self._put(lease=lease)  # it must be refused
            return
        self._lease = lease


class _Watcher:
    """A watch that resumes after its last event whenever the session has been closed.

    An indeterminate call closes the session, so all responses of a stream belong to one process.
    """

    def __init__(self, client: Client, store: EtcdStore, selection: Fields, first_revision: int) -> None:
        self._client, self._store, self._selection = client, store, selection
        self._argument: Fields = {}
        self.next_revision = first_revision

    def poll(self) -> None:
        """Record the responses that have arrived."""
        for _ in range(self._connect().count_replies()):
            if self._store.session.watch_stream is not None:
                self.receive()

    def receive(self) -> None:
        """Wait for one response, and record its events."""
        reply = self._connect().receive()
        if events := [self._store.decode_event(event) for event in reply.get("events", ())]:
            with self._client.call("watch", self._argument) as call:
                call.result = {"events": events}
            self.next_revision = events[-1]["version"] + 1
        if oldest := int(reply.get("compact_revision", 0)):
            self.next_revision = oldest
            self._store.session.close()
        elif reply.get("canceled"):
            raise GatewayError(f"etcd cancelled the watch: {reply.get('cancel_reason')}")

    def _connect(self) -> GatewayStream:
        if (stream := self._store.session.watch_stream) is not None:
            return stream
        # Silence is no operation. Counting it as a failure keeps a run without any event from holding.
        self._client.progress.attempts.record_failure(["watch"], "no event was received")
        self._argument = {**self._selection, "from": self.next_revision, "stream": self._client.next()}
        return self._store.open_watch(self._argument)
