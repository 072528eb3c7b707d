"""Amazon DynamoDB: a store with stale reads, whose versions are an attribute that the client maintains."""

from __future__ import annotations

from typing import Any, NamedTuple

from dscheck import Usage, simplification
from dscheck.services.retries import Retrying
from dscheck.services.store import Condition, Pairs, SpecificStore


class Replica(NamedTuple):
    pairs: Pairs
    expiring: tuple[str, ...]
    new_versions: tuple[str, ...]
    """Each key, as often as its version has grown; sorted."""


class DynamoDB(SpecificStore, Retrying):
    """A table of Amazon DynamoDB, and a client such as boto3.

    `get`, `get_versioned` and `list` may be stale, unless you pass `consistent=True`. A version is an
    attribute of the item. It starts at 1, also after a delete, and only `put_versioned` and a `put` with
    `if_version` increase it. The result of `delete` stands for `ReturnValues="ALL_OLD"`.

    Attributes:
        max_attempts: How often the client may send a request, by default 10.
        idempotent_methods: The names of your own `@remote` methods that stand for TransactWriteItems, which
            a retry does not repeat.
    """

    stale_reads = True
    max_attempts: int = 10

    _reads_current_versions = None  # type: ignore[assignment]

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

    def put(self, key: str, value: Any, *, if_version: Any = Condition.ANY, **options: Any) -> bool:  # type: ignore[override]
        """Write if all conditions hold, and return whether they did."""
        self._check_key(key)
        is_update = key in self.data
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
        return Replica(*super()._build_replica_snapshot(), keys)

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

    @simplification()
    def _has_one_table(self) -> None:
        """Secondary indexes and global tables lag, and requests are throttled."""
