"""Amazon DynamoDB: a store with stale reads, whose versions are an attribute that the client maintains."""

from typing import Any, ClassVar, NamedTuple

from dscheck import Usage, simplification, var
from dscheck.services.retries import Retrying
from dscheck.services.store import Condition, Pairs, SpecificStore


class Replica(NamedTuple):
    pairs: Pairs
    expiring: tuple[str, ...]
    new_versions: tuple[str, ...]
    """Each key, as often as its version has grown; sorted."""
    expired: tuple[str, ...]


class DynamoDB(SpecificStore, Retrying):
    """A table of Amazon DynamoDB, and a client such as boto3.

    `get`, `get_versioned` and `list` may be stale, unless you pass `consistent=True`. A version is an
    attribute of the item. It starts at 1, also after a delete, and only `put_versioned` and a `put` with
    `if_version` increase it. The result of `delete` stands for `ReturnValues="ALL_OLD"`.

    An item whose TTL has run out stays until a later step deletes it, which may take days. Until then, reads
    and conditions see it. Code that compares its expiry time passes `skip_expired` to `get`, and
    `if_absent_or_expired` to `put`.

    Attributes:
        expired: The keys whose TTL has run out, and that are not deleted yet.
        max_attempts: How often the client may send a request, by default 4.
        idempotent_methods: The names of your own `@remote` methods that stand for TransactWriteItems, which
            a retry does not repeat.
    """

    _dscheck_inspections: ClassVar = {
        **SpecificStore._dscheck_inspections,
        "expired": "await its get(..., skip_expired=True)",
    }

    stale_reads = True
    max_attempts: int = 4
    expired: set[str] = var(set())

    _reads_current_versions = None  # type: ignore[assignment]

    def get(self, key: str, *, consistent: bool = False, skip_expired: bool = False) -> Any:
        """Return the value, or None. With `skip_expired`, an expired item reads as None."""
        self._check_key(key)
        replica: Any = self._choose_replica(consistent)
        if skip_expired and key in (self.expired if replica is None else replica.expired):
            return None
        return self.data.get(key) if replica is None else dict(replica.pairs).get(key)

    @SpecificStore.replica_read
    def get_versioned(self, key: str, *, consistent: bool = False) -> tuple[Any, Any]:
        """Return a value and its version."""
        self._check_key(key)
        replica: Any = self._choose_replica(consistent)
        if replica is None:
            value, increases = self.data.get(key), self._new_versions.get(key, 0)
        else:
            value, increases = dict(replica.pairs).get(key), replica.new_versions.count(key)
        return value, 0 if value is None else 1 + increases

    def put(  # type: ignore[override]
        self,
        key: str,
        value: Any,
        *,
        if_version: Any = Condition.ANY,
        if_absent_or_expired: bool = False,
        **options: Any,
    ) -> bool:
        """Write if all conditions hold, and return whether they did."""
        self._check_key(key)
        is_update = key in self.data
        if if_absent_or_expired and is_update and key not in self.expired:
            return False
        is_written = bool(super().put(key, value, if_version=if_version, **options))
        if is_written and is_update and if_version is not Condition.ANY:
            self._count_new_version(key)
        return is_written

    def put_versioned(self, /, key: str, value: Any, **options: Any) -> Any:
        """Like `put`, but return the new version, or None if it fails."""
        self._check_key(key)
        return super().put_versioned(key, value, **{"if_version": self.version(key), **options})

    def _build_replica_snapshot(self) -> Any:
        keys = tuple(key for key in sorted(self._new_versions) for _ in range(self._new_versions[key]))
        return Replica(*super()._build_replica_snapshot(), keys, tuple(sorted(self.expired)))

    def _expire(self, key: str) -> None:
        """The key stays in `expiring`, so the steps that let it expire also delete it later."""
        if key in self.expired:
            print(f"the expired item {key!r} is deleted")
            self._write(key, None)
            self._set_ttl(key, False)
            return
        print(f"{key!r} expires, but is not deleted yet")
        self.expired.add(key)
        replicas: tuple[Any, ...] = self._history
        self._history = tuple(_mark_expired(replica, key) for replica in replicas)

    def _set_ttl(self, key: str, expires: bool) -> None:
        self.expired.discard(key)
        super()._set_ttl(key, expires)

    def _change_ttl(self, key: str, expires: bool) -> None:
        if key in self.expired:
            self._record_history()
        super()._change_ttl(key, expires)

    def _reveal_version(self, key: str) -> Any:
        return self.version(key)

    def _write(self, key: str, value: Any) -> None:
        super()._write(key, value)
        if value is None:
            self._drop_new_versions(key)

    @simplification("no request to {self} fails because of a concurrent transaction")
    def _has_no_conflicts(self, usage: Usage) -> bool:
        """A transaction and a concurrent write of its items may fail with a conflict."""
        return self._has_own_methods()

    @simplification("the design can wait for days until {self} deletes an expired item")
    def _deletes_in_the_end(self, usage: Usage) -> bool:
        """An expired item may stay for days. Here it only stays for some steps."""
        return usage.mentions("expires", "renew") and not usage.mentions(
            "skip_expired", "if_absent_or_expired"
        )

    @simplification()
    def _has_one_table(self) -> None:
        """Secondary indexes and global tables lag, and requests are throttled."""


def _mark_expired(replica: Replica, key: str) -> Any:
    """An older state of an item expires no later than the current one."""
    expired = tuple(other for other in replica.expiring if other == key or other in replica.expired)
    return replica._replace(expired=expired)
