"""Redis: a store that loses its latest writes in a crash."""

from typing import Any

from dscheck import Usage, action, require, simplification, var
from dscheck.services.recovery import Recovering
from dscheck.services.redis_lists import RedisLists
from dscheck.services.retries import Retrying
from dscheck.services.store import Snapshot, Store


class Redis(RedisLists, Recovering, Retrying):
    """Redis with its default persistence, and a client such as redis-py.

    A crash takes it back to any earlier state since `setup`. A version stands for WATCH, so an absent key has
    one too, and `renew`, `persist` and a crash change it.

    **Lists.** An empty list is no key, and so loses its TTL. `put` replaces a list, while `get`, `increment`
    and `if_value` raise `WrongType`. Inside a `@remote` method of your own, a blocking pop does not wait. A
    late one still takes an element, as on a connection that the server believes to be open.

    Attributes:
        is_durable: Whether every write survives a crash, as with `appendfsync always`.
        max_attempts: How often the client may send a request, by default 11.
    """

    versions = "redis"
    is_durable: bool = False
    max_attempts: int = 11

    _saved: Snapshot | None = var(None)
    """The state on the disk, or None if it is the current one."""

    _evicts_nothing = Store._evicts_nothing  # type: ignore[assignment]

    @action
    def save(self) -> None:
        """Write the data to the disk."""
        self._wait_for_recovery()
        require(self._saved is not None)
        self._saved = None

    def _load_from_disk(self) -> None:
        if self._saved is not None:
            self._go_back_to_snapshot(self._saved)
            self._saved = None
        for key in sorted(self._revealed):
            self._advance_version(key)

    def _check_key(self, key: object) -> None:
        self._wait_for_recovery()
        super()._check_key(key)

    def _choose_replica(self, consistent: bool) -> Snapshot | None:
        self._wait_for_recovery()
        return super()._choose_replica(consistent)

    def _reveal_version(self, key: str) -> Any:
        if self._may_crash():
            self._use_memory()
        return super()._reveal_version(key)

    def _record_history(self) -> None:
        super()._record_history()
        if self._may_crash():
            self._use_memory()
            if self._saved is None and not self.is_durable:
                self._saved = self._build_replica_snapshot()

    @simplification("no replica replaces {self} after a crash", remedy="set failovers = 1")
    def _never_fails_over(self, usage: Usage) -> bool:
        """A failover loses writes even with `appendfsync always`."""
        return self.is_durable and usage.can_happen("crash") and not self.failovers
