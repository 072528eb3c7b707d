"""A workload for etcd's revisions, transactions, ranges, compaction, leases and watches.

Each client has an `_Actor`, which makes random calls on the keys k0, k1 and so on, and a `Watcher`, which
records the events of its watch. Calls and results are those of the data type `versioned-kv`, in which an
entry's `version` is the revision of its last change.
"""

from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Final

from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.key_value.etcd_store import Fields, LeaseUnknown
from dscheck.recording.systems.system import System
from dscheck.recording.workloads.revision_calls import PROBE_KEY, open_store, read_range, record_call
from dscheck.recording.workloads.watcher import Watcher
from dscheck.recording.workloads.workload import Client, Workload

_ALL_KEYS: Final = {"prefix": ""}
_FULL_WATCHERS: Final = 3
"""The number of clients that watch all keys. Their events show whether timed-out writes took effect.

Each other client watches one key.
"""
_RESUME_PROBABILITY: Final = 0.01
"""The chance that a client reconnects after a step, and so resumes its watch."""
_CATCH_UP_PROBABILITY: Final = 0.2
"""The chance that a client waits for its watch after a step."""
_KEPT_REVISIONS: Final = 200
"""The number of revisions that a compaction leaves readable."""
_TTL_SECONDS: Final = 2
_RENEWAL_SECONDS: Final = _TTL_SECONDS / 6
_EARLY_SECONDS: Final = 0.1
"""How long before the end of its time to live a lease may expire."""
_LATE_SECONDS: Final = 5
"""How long after that it must have expired, if there is no election."""


class Revisions(Workload):
    """Each client lists the keys, and watches from that revision while it reads and writes unique values."""

    needs = "revisions"
    header: ClassVar = {"datatype": "versioned-kv"}

    def _build_header(self, system: System, *, has_faults: bool) -> Mapping[str, Any]:
        may_elect = has_faults or len(system.servers) != 1  # a new leader extends every lease
        # The hints are for the checker. "consecutive" says that the run's own writes explain every revision.
        # "tolerance" and "late" are the seconds by which a lease may expire early and late.
        hints = {
            # on a user's server, other clients may use up revisions too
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
        """List all keys, and require a new watch to deliver the latest change among them."""
        if entries := read_range(client, open_store(client), _ALL_KEYS):
            Watcher(client, _ALL_KEYS, max(entry["version"] for entry in entries)).catch_up()


class _Actor:
    """The choices of one client. `weights` has the frequency of each key."""

    def __init__(self, client: Client, weights: list[float]) -> None:
        self._client, self._random, self._store = client, client.random, open_store(client)
        self._keys, self._weights = [f"k{number}" for number in range(len(weights))], weights
        self._lease: int | None = None
        """The lease on which `_use_lease` makes random calls."""
        self._kept_lease: int | None = None
        """The lease that `_keep_lease` renews."""
        self._renewal_time = 0.0
        first_read = record_call(client, self._store, "get", {"key": PROBE_KEY})
        self._first_revision = self._revision = first_read["revision"]
        watches_all = self._store.session.client_number <= _FULL_WATCHERS
        selection = _ALL_KEYS if watches_all else {"key": self._choose_key()}
        self._watcher = Watcher(client, selection, self._revision + 1)

    def act(self) -> None:
        """Make one random call or transaction, and record what the watch has delivered."""
        self._keep_lease()
        action_weights: dict[Callable[[], object], int] = {
            self._read: 30,
            self._put: 20,
            self._delete: 8,
            self._transact: 25,
            self._use_lease: 15,
        }
        if not self._store.is_shared:  # a compaction would discard the history of the user's keys too
            action_weights[self._compact] = 2
        [action] = self._random.choices(list(action_weights), list(action_weights.values()))
        action()
        self._watcher.poll()
        choice = self._random.random()
        if choice < _CATCH_UP_PROBABILITY:
            self._watcher.catch_up()
        if choice < _RESUME_PROBABILITY:
            self._client.session.close()

    def _call(self, function: str, **argument: Any) -> Fields:
        result = record_call(self._client, self._store, function, argument)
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
            read_range(self._client, self._store, {**selection, "limit": random.randrange(5), **options})

    def _put(self, **options: int) -> Fields:
        return self._call("put", key=self._choose_key(), value=self._new_value(), **options)

    def _delete(self) -> None:
        selection = self._choose_range() if self._random.random() < 0.2 else {"key": self._choose_key()}
        self._call("delete", **selection)

    def _transact(self) -> None:
        """Read a key, and write it and another one if a comparison with what was read holds."""
        random, key = self._random, self._choose_key()
        # These are the revisions of the key's last change and of its creation, and its number of writes.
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

    def _take_lease(self) -> int:
        """Obtain a new lease with one key, and return its id."""
        lease = self._client.next()
        self._call("grant", lease=lease, ttl=_TTL_SECONDS)
        # Nothing else writes this key, so its deletion shows when the lease ended.
        self._call("put", key=f"lease{lease}", value=self._new_value(), lease=lease)
        return lease

    def _keep_lease(self) -> None:
        """Renew one lease regularly, also after errors and elections, as the holder of a lock does."""
        if self._kept_lease is None:
            self._kept_lease = self._take_lease()
        elif monotonic() > self._renewal_time:
            self._renewal_time = monotonic() + _RENEWAL_SECONDS
            try:
                self._call("renew", lease=self._kept_lease)
            except LeaseUnknown:
                self._call("get", key=f"lease{self._kept_lease}")  # it shows whether the lease has ended
                self._kept_lease = None

    def _use_lease(self) -> None:
        """Take a lease, or use the client's own.

        `_lease` is cleared first and set again last. So after an error, the lease is left to expire.
        """
        lease, self._lease = self._lease, None
        [action] = self._random.choices(["renew", "attach", "revoke", "abandon"], [5, 2, 2, 1])
        if lease is None or action == "abandon":
            lease = self._take_lease()
        elif action == "renew":
            self._call("renew", lease=lease)
        elif action == "attach":
            self._put(lease=lease)
        else:
            self._call("revoke", lease=lease)
            self._put(lease=lease)  # it must be refused
            return
        self._lease = lease
