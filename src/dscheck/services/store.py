"""A key-value or object store, and a node that keeps a cache of it by watching it."""

from collections.abc import Callable
from copy import deepcopy
from enum import Enum
from typing import Any, ClassVar, Concatenate, Final, Literal, NamedTuple, cast

from dscheck import (
    ModelError,
    Node,
    Steps,
    Usage,
    action,
    called_method,
    choose,
    must_await,
    remote,
    require,
    simplification,
    var,
    volatile,
)
from dscheck.checker.notation.marks import list_remote_methods
from dscheck.checker.notation.processes.calls import PendingCall
from dscheck.checker.notation.variables import unordered

Pairs = tuple[tuple[str, Any], ...]
_PRODUCTS: Final = ("etcd", "kubernetes", "redis", "s3")
_REPLICA_READ: Final = "_dscheck_replica_read"


class Condition(Enum):
    ANY = "any"


class ETag(NamedTuple):
    """The version of an object in S3. It depends on the content alone."""

    content: Any


class _Snapshot(NamedTuple):
    pairs: Pairs
    expiring: tuple[str, ...]


Snapshot = _Snapshot
"""The name for other modules. The class keeps its own, which appears in stored traces."""


class _Event(NamedTuple):
    prefix: str
    """The prefix that the watch was opened with."""
    key: str
    value: Any
    """None after a delete."""
    version: Any


class Store(Node):
    """A key-value or object store, and the base of `Redis`, `Etcd`, `S3`, `DynamoDB` and `Kubernetes`.

    Those have their system's defaults, so prefer them. For example:

        [self.store] = self.make(Etcd, 1, "store")    # in setup
        self.store.data["count"] = 0

        if await self.store.put("lock", c, if_absent=True, expires=True):    # in a process
            count, version = await self.store.get_versioned("count")
            is_written = await self.store.put("count", count + 1, if_version=version)
            await self.store.delete("lock", if_value=c)

    Keys are strings, and an absent key reads as None. Each call is atomic. Properties read `data` and
    `expiring`. For a Lua script, MULTI or an etcd transaction, write a `@remote` method in a subclass: the
    calls that it makes are one step, and never stale. For watches, see `Informer`.

    **Versions.** Every write gives a higher version, and an absent key has the version 0. So `if_version=0`
    succeeds even if the key has existed in between. Set `versions` to "redis", "s3" or "kubernetes" for the
    versions of that class alone.

    Except in `Etcd`, compare a version only with others of the same key. Do no arithmetic on it. It grows
    only if it was read, so a model needs a `@bound` on `version(key)` only if it writes a key endlessly, and
    also reads its version or watches it.

    **Expiry.** A key with a TTL may expire at any step, even right after a renewal, since a client may pause
    for any time. It does expire in the end, by the fair step `pass_time`, unless it is renewed again and
    again. To assume that a TTL is long enough, override `may_expire`. `S3` and `Kubernetes` have no TTL.

    **Replicas.** With `stale_reads = True`, `get` and `list` may read any earlier state until the replicas
    catch up, so a later read may be older. With `failovers = 1`, the store may once go back to an earlier
    state, as Redis does when it promotes a replica. Earlier states include those before a `put` in `setup`,
    but not those before an assignment to `data`.
    """

    _dscheck_presentation = "dscheck.services.display.store:StorePresentation"
    _dscheck_inspections: ClassVar = {
        "data": "await its get(...) or put(...)",
        "expiring": "await its renew(...)",
        "version": "await its get_versioned(...)",
    }

    versions: Literal["etcd", "kubernetes", "redis", "s3"] = "etcd"
    stale_reads: bool = False
    failovers: int = var(0)
    """How many may still happen."""
    data: dict[str, Any] = var({})
    """The value of each key. Only `setup` may change it directly."""
    expiring: set[str] = var(set())
    """The keys that have a TTL."""

    _new_versions: dict[str, int] = unordered(var({}))
    """How often each key's version has grown, if it has."""
    _revealed: set[str] = var(set())
    """The keys whose current version has been read. Only these need a new one at their next write."""
    _renewed: set[str] = var(set())
    """The keys that outlive the next `pass_time`."""
    _history: tuple[Snapshot, ...] = var(())
    """The earlier states that a replica may still have, oldest first."""
    _informers: tuple[Informer, ...] = ()

    @staticmethod
    def replica_read[S: Store, **P, T](
        method: Callable[Concatenate[S, P], T],
    ) -> Callable[Concatenate[S, P], PendingCall[T]]:
        """Like `@remote`, for a read. With `stale_reads`, a `get` or `list` in it may be stale."""
        marked = remote(method)
        vars(marked)[_REPLICA_READ] = True
        return marked

    @replica_read
    def get(self, key: str, *, consistent: bool = False) -> Any:
        """Return the value, or None. With `consistent`, it is current in spite of `stale_reads`."""
        self._check_key(key)
        return self._check_plain(key, self._read_replica_data(consistent).get(key))

    @remote
    def get_versioned(self, key: str) -> tuple[Any, Any]:
        """Return the current value and its version."""
        return self.get(key, consistent=True), self._reveal_version(key)

    @replica_read
    def list(self, prefix: str = "", *, consistent: bool = False) -> Pairs:
        """Return the pairs of key and value whose key has this prefix, sorted by key."""
        return _select(self._read_replica_data(consistent), prefix)

    @remote
    def put(
        self,
        key: str,
        value: Any,
        *,
        if_absent: bool = False,
        if_exists: bool = False,
        if_value: Any = Condition.ANY,
        if_version: Any = Condition.ANY,
        expires: bool = False,
    ) -> bool:
        """Write if all conditions hold, and return whether they did. `if_value=None` means absent.

        With `expires`, the key gets a new TTL. Without it, the key loses the TTL that it had.
        """
        if value is None:
            raise ModelError(f"{self}.put({key!r}, None): None stands for an absent key; use delete({key!r})")
        if not self._matches(key, if_value, if_version):
            return False
        if (if_absent and key in self.data) or (if_exists and key not in self.data):
            return False
        self._write(key, value)
        self._set_ttl(key, expires)
        return True

    @remote
    def put_versioned(self, /, key: str, value: Any, **options: Any) -> Any:
        """Like `put`, but return the new version, which can be a fencing token, or None if it fails."""
        return self._reveal_version(key) if self.put(key, value, **options) else None

    @remote
    def delete(self, key: str, *, if_value: Any = Condition.ANY, if_version: Any = Condition.ANY) -> bool:
        """Delete the key if it exists and all conditions hold, and return whether that was so."""
        if not self._matches(key, if_value, if_version) or key not in self.data:
            return False
        self._write(key, None)
        self._set_ttl(key, False)
        return True

    @remote
    def increment(self, key: str, amount: int = 1) -> int:
        """Add to a number, which is 0 if absent, and return the sum. The key keeps its TTL.

        `S3`, `Etcd` and `Kubernetes` have no such request, and refuse it.
        """
        self._check_key(key)
        total: int = self._check_plain(key, self.data.get(key, 0)) + amount
        self._write(key, total)
        return total

    @remote
    def renew(self, key: str, *, if_value: Any = Condition.ANY) -> bool:
        """Give the key a new TTL, like Redis's EXPIRE. Return False if it is absent or has another value."""
        if not self._matches(key, if_value) or key not in self.data:
            return False
        self._change_ttl(key, True)
        return True

    @remote
    def persist(self, key: str) -> bool:
        """Remove the key's TTL, and return whether it had one."""
        self._check_key(key)
        if key not in self.expiring:
            return False
        self._change_ttl(key, False)
        return True

    def version(self, key: str) -> Any:
        """Return the key's version, for a `@bound` or a property. A process calls `get_versioned`."""
        if self.versions not in _PRODUCTS:
            raise ModelError(f"{self}.versions is {self.versions!r}; set it to one of {_PRODUCTS}")
        if key not in self.data and self.versions != "redis":
            return 0
        return ETag(self.data[key]) if self.versions == "s3" else 1 + self._new_versions.get(key, 0)

    def may_expire(self, key: str) -> bool:
        """Return whether this key, which has a TTL, may expire now. By default it always may."""
        return True

    @action(fair=False)
    def expire(self) -> None:
        """One key expires."""
        self._expire(choose([key for key in sorted(self.expiring) if self.may_expire(key)]))

    @action
    def pass_time(self) -> None:
        """All keys expire that were not renewed since the last such step. This makes expiry fair."""
        overdue = [key for key in sorted(self.expiring) if key not in self._renewed and self.may_expire(key)]
        require(overdue or self._renewed)
        for key in overdue:
            self._expire(key)
        self._renewed.clear()

    @action
    def replicate(self) -> None:
        """The slowest replica applies one more write."""
        require(self._history)
        self._history = self._history[1:]

    @action(fair=False)
    def fail_over(self) -> None:
        """A replica that lacks the latest writes becomes the primary."""
        require(self.failovers > 0)
        history, snapshot = self._history, choose(self._history)
        self.failovers -= 1
        self._go_back_to_snapshot(snapshot)
        self._history = history if self.stale_reads or self.failovers else ()

    def _build_replica_snapshot(self) -> Snapshot:
        return Snapshot(_select(self.data, ""), tuple(sorted(self.expiring)))

    def _go_back_to_snapshot(self, snapshot: Snapshot) -> None:
        restored = dict(snapshot.pairs)
        for key in sorted({*self.data, *restored}):
            if self.data.get(key) != restored.get(key):
                self._write(key, restored.get(key))
            self._set_ttl(key, key in snapshot.expiring)

    def _check_key(self, key: object) -> None:
        if not isinstance(key, str):
            raise ModelError(f'{self}: the key {key!r} is not a string; write one such as f"job/{{number}}"')

    def _check_plain(self, key: str, value: Any) -> Any:
        """Return a key's value. A store with other types than plain values raises its error for those."""
        return value

    def _matches(self, key: str, value: Any, version: Any = Condition.ANY) -> bool:
        self._check_key(key)
        if version is None:
            raise ModelError(f"{self}: if_version=None for {key!r}; pass a version, or write if_absent=True")
        if not isinstance(value, Condition) and value != self._check_plain(key, self.data.get(key)):
            return False
        return isinstance(version, Condition) or bool(version == self.version(key))

    def _read_replica_data(self, consistent: bool) -> dict[str, Any]:
        snapshot = self._choose_replica(consistent)
        return self.data if snapshot is None else dict(snapshot.pairs)

    def _choose_replica(self, consistent: bool) -> Snapshot | None:
        """Return the state of a replica that lags, or None for the current one."""
        may_be_stale = self.stale_reads and not consistent and _is_replica_read(type(self), called_method())
        return choose((None, *self._history)) if may_be_stale else None

    def _reveal_version(self, key: str) -> Any:
        version = self.version(key)
        if version != 0 and self.versions != "s3":
            self._revealed.add(key)
        return version

    def _advance_version(self, key: str) -> None:
        if key in self._revealed:
            self._revealed.remove(key)
            self._count_new_version(key)

    def _count_new_version(self, key: str) -> None:
        self._new_versions[key] = self._new_versions.get(key, 0) + 1

    def _drop_new_versions(self, key: str) -> None:
        self._new_versions.pop(key, None)

    def _record_history(self) -> None:
        """Each state is kept once, so that endless writes of a few values have finitely many histories."""
        if self.stale_reads or self.failovers:
            snapshot = self._build_replica_snapshot()
            self._history = (*(older for older in self._history if older != snapshot), snapshot)

    def _write(self, key: str, value: Any) -> None:
        """Set a value, or delete the key if it is None."""
        if self.versions == "kubernetes" and value == self.data.get(key):
            return
        self._record_history()
        self._advance_version(key)
        if value is None:
            del self.data[key]
        else:
            self.data[key] = value
        self._notify_informers(key)

    def _notify_informers(self, key: str) -> None:
        for informer in self._informers:
            informer._notify(key)

    def _set_ttl(self, key: str, expires: bool) -> None:
        if not expires:
            self.expiring.discard(key)
            self._renewed.discard(key)
            return
        # While some key has a TTL, `pass_time` stays enabled, and so must happen. It must not take a key
        # whose TTL always restarts in time. The first key needs no mark, which saves states.
        if self.expiring:
            self._renewed.add(key)
        self.expiring.add(key)

    def _change_ttl(self, key: str, expires: bool) -> None:
        if expires != (key in self.expiring):
            self._record_history()
        if self.versions == "redis":
            self._advance_version(key)
        self._set_ttl(key, expires)

    def _expire(self, key: str) -> None:
        print(f"{key!r} expires")
        self._write(key, None)
        self._set_ttl(key, False)

    # -- where a plain Store is kinder than one of its systems. The default of `versions` may stand for any.

    @simplification("the data of {self} survives a crash", remedy="for Redis, use the class Redis")
    def _survives_crashes(self, usage: Usage) -> bool:
        """Redis loses its latest writes in a crash."""
        return self.versions in ("etcd", "redis") and usage.can_happen("crash") and not self.failovers

    @simplification("the reads of {self} are never stale", remedy="for DynamoDB, use the class DynamoDB")
    def _reads_current_data(self, usage: Usage) -> bool:
        """DynamoDB's reads may be stale."""
        is_reading = usage.mentions("get", "get_versioned", "list")
        return self.versions == "etcd" and not self.stale_reads and is_reading

    @simplification("a delete in {self} shows whether the key existed", remedy="for S3, use the class S3")
    def _reports_deletes(self, usage: Usage) -> bool:
        """S3's delete succeeds for an absent key."""
        return self.versions in ("etcd", "s3") and usage.mentions("delete")

    @simplification(
        "a delete in {self} waits for no finalizer or grace period",
        remedy="for Kubernetes, use the class Kubernetes",
    )
    def _deletes_at_once(self, usage: Usage) -> bool:
        """A deleted object of Kubernetes stays for its finalizers and its grace period."""
        return self.versions in ("etcd", "kubernetes") and usage.mentions("delete")

    @simplification(
        "a version in {self} never repeats after a delete", remedy="use the class Etcd or DynamoDB"
    )
    def _never_reuses_versions(self, usage: Usage) -> bool:
        """The versions of etcd and DynamoDB start again after a delete."""
        return self.versions == "etcd" and self._may_reuse_version(usage)

    @simplification(
        "no client of {self} repeats a request by itself", remedy="use the class Redis, S3 or DynamoDB"
    )
    def _never_retries(self, usage: Usage) -> bool:
        """The clients of Redis and AWS repeat a request after a timeout."""
        return self.versions != "kubernetes" and usage.can_happen("lose")

    @simplification("{self} checks each condition, and never replies with 409", remedy="see the class S3")
    def _checks_conditions(self, usage: Usage) -> bool:
        """S3 and MinIO treat some conditions differently."""
        return self.versions == "s3" and usage.mentions("if_absent", "if_exists", "if_value", "if_version")

    @simplification("versions in {self} are compared only within one key", remedy="use the class Etcd")
    def _orders_versions_by_key(self, usage: Usage) -> bool:
        """The revisions of etcd are ordered across keys."""
        return self.versions == "etcd" and usage.mentions("put_versioned")

    @simplification("each put with a TTL in {self} gets a new lease")
    def _shares_no_leases(self, usage: Usage) -> bool:
        """Keys may share a lease of etcd, and a put fails if its lease has expired."""
        return self.versions == "etcd" and usage.mentions("expires")

    @simplification("{self} evicts no key, as without maxmemory")
    def _evicts_nothing(self, usage: Usage) -> bool:
        """With `maxmemory`, Redis evicts keys or refuses writes."""
        return self.versions == "redis"

    # -- what its subclasses leave out too

    @simplification("a list of {self} is a snapshot, unlike a scan or several pages")
    def _lists_atomically(self, usage: Usage) -> bool:
        """A scan, or a list in pages, is no snapshot."""
        return self.versions != "kubernetes" and usage.mentions("list")

    @simplification("get_versioned reads no replica of {self}", remedy="the class DynamoDB does")
    def _reads_current_versions(self, usage: Usage) -> bool:
        """A replica may answer `get_versioned`."""
        return self.stale_reads and usage.mentions("get_versioned")

    @simplification(
        "your own @remote methods read no replica of {self}", remedy="mark reads @Store.replica_read"
    )
    def _runs_methods_on_primary(self, usage: Usage) -> bool:
        """A replica may answer your own read, unless it is in a transaction."""
        return self.stale_reads and self._has_own_methods()

    @simplification()
    def _has_no_clock(self) -> None:
        """A TTL has a length."""

    @simplification()
    def _replicates_single_writes(self) -> None:
        """A replica never shows a part of a transaction, but here it may."""

    def _may_reuse_version(self, usage: Usage) -> bool:
        is_versioned = usage.mentions("if_version", "put_versioned", "get_versioned")
        return is_versioned and usage.mentions("delete", "expires")

    def _has_own_methods(self) -> bool:
        """Return whether the user has added a @remote method that is not marked as a read."""
        cls = type(self)
        services = [base for base in cls.__mro__ if base.__module__.startswith(f"{__package__}.")]
        names = [method.__name__ for method in list_remote_methods(cls)]
        own = [name for name in names if not any(hasattr(service, name) for service in services)]
        return not all(_is_replica_read(cls, name) for name in own)


class SpecificStore(Store):
    """The base of the classes that stand for one system, and so need no assumptions about the others."""

    _survives_crashes = _reads_current_data = _reports_deletes = _deletes_at_once = None  # type: ignore[assignment]
    _never_reuses_versions = _never_retries = _checks_conditions = None  # type: ignore[assignment]
    _orders_versions_by_key = _shares_no_leases = _evicts_nothing = None  # type: ignore[assignment]

    _lacks_increment: ClassVar[str] = ""
    """The name of the system, if it has no request that adds to a number."""
    _lacks_ttl: ClassVar[str] = ""
    """If it gives no key a TTL: a sentence on that, with what a model does instead."""

    def increment(self, key: str, amount: int = 1) -> int:  # type: ignore[override]
        """Add to a number, which is 0 if absent, and return the sum. Only Redis and DynamoDB can."""
        if self._lacks_increment:
            raise ModelError(
                f"{self}.increment({key!r}): {self._lacks_increment} has no request that adds to a number; "
                "call get_versioned, and then put with if_version"
            )
        return cast(int, super().increment(key, amount))

    def _set_ttl(self, key: str, expires: bool) -> None:
        if expires and self._lacks_ttl:
            raise ModelError(f"{self}: {key!r} cannot expire, since {self._lacks_ttl}")
        super()._set_ttl(key, expires)


class Informer(Node):
    """A node with a cache that follows a `Store` through watches, like a Kubernetes controller.

    For example:

        class Controller(Informer):
            @process
            async def reconcile(self):
                while True:
                    key = await self.wait_for_change()
                    job, version = await self.get_cached_versioned(key)
                    if job == "new":
                        await self.store.put(key, "started", if_version=version)

        [controller] = self.make(Controller, 1, "controller")    # in setup
        controller.watch(self.store, "job/", "pod/")

    Each prefix is a watch of its own. It lists its keys, and then gets all later writes in order, after any
    delay. That includes the node's own writes. There is no order between two watches. A watch that lags may
    also break and list again, so that the cache skips some states.

    Each event puts its key into a work queue, and so does a list for all its keys. A key is in the queue at
    most once. A crash loses the cache, the queue and the pending events. At the start and after a crash,
    reads wait until all watches have listed. They are local, and never time out. Properties read `cache`.
    The queue has no order and is not fair, and two processes may work on one key at once.
    """

    _dscheck_presentation = "dscheck.services.display.store:InformerPresentation"

    store: Store
    """The store that it watches."""

    _prefixes: tuple[str, ...] = ()
    _listed: set[str] = volatile(set())
    """The prefixes whose watch has started."""
    _pending: tuple[_Event, ...] = volatile(())
    """The events that are on their way, sorted by prefix and then by age."""
    _cached: tuple[_Event, ...] = volatile(())
    """The last event of each key in the cache, sorted."""
    _queue: set[str] = volatile(set())

    @property
    def cache(self) -> dict[str, Any]:
        """The value of each key, as far as the watches have reported it."""
        return {event.key: event.value for event in self._cached}

    def watch(self, store: Store, *prefixes: str) -> None:
        """In `setup`, start one watch for each prefix, or else one for all keys."""
        if self._prefixes:
            raise ModelError(f"{self}.watch(...) is called twice; pass all prefixes in one call")
        for prefix in prefixes:
            if sum(other.startswith(prefix) for other in prefixes) > 1:
                raise ModelError(f"{self}.watch(...): {prefix!r} includes another prefix; remove one of them")
        self.store, self._prefixes = store, prefixes or ("",)
        store._informers += (self,)

    @must_await
    def get_cached(self, key: str) -> Steps[Any]:
        """Return the value in the cache, or None."""
        yield from self._wait_for_cache(key)
        print(f"the cache has {key!r}: {self.cache.get(key)!r}")
        return _copy(self.cache.get(key))

    @must_await
    def get_cached_versioned(self, key: str) -> Steps[tuple[Any, Any]]:
        """Return the value in the cache and its version, or None and 0."""
        value = yield from self.get_cached(key)
        return value, next((event.version for event in self._cached if event.key == key), 0)

    @must_await
    def list_cached(self, prefix: str) -> Steps[Pairs]:
        """Return the cached pairs of key and value whose key has this prefix, sorted by key."""
        yield from self._wait_for_cache(prefix)
        pairs = _select(self.cache, prefix)
        print(f"the cache has {dict(pairs)}")
        return tuple((key, _copy(value)) for key, value in pairs)

    @must_await
    def wait_for_change(self) -> Steps[str]:
        """Wait for a key in the work queue, and take it. A later event puts it there again."""
        yield
        require(self._has_synced())
        key: str = choose(sorted(self._queue))
        self._queue.remove(key)
        return key

    def enqueue(self, key: str) -> None:
        """Put a key into the work queue, for example to retry it. This needs no `await`."""
        self._queue.add(key)

    @action
    def start_watch(self) -> None:
        """A watch lists its keys for the first time since the node has started."""
        self._list(choose([prefix for prefix in self._prefixes if prefix not in self._listed]))

    @action
    def receive_event(self) -> None:
        """The oldest event of one watch reaches the cache."""
        prefixes = [event.prefix for event in self._pending]
        index = prefixes.index(choose(sorted(set(prefixes))))
        self._apply(self._pending[index])
        self._pending = self._pending[:index] + self._pending[index + 1 :]

    @action(fair=False)
    def relist(self) -> None:
        """A watch that lags breaks, as with "410 Gone", and lists again."""
        self._list(choose(sorted({event.prefix for event in self._pending})))

    def _has_synced(self) -> bool:
        if not self._prefixes:
            raise ModelError(f'{self} watches nothing; in setup, call its watch(store, "prefix/")')
        return len(self._listed) == len(self._prefixes)

    def _wait_for_cache(self, key: str) -> Steps[None]:
        yield
        require(self._has_synced())
        self.store._check_key(key)
        if not key.startswith(self._prefixes):
            raise ModelError(f"{self} reads {key!r}, but watches only {self._prefixes}; add it to watch(...)")

    def _list(self, prefix: str) -> None:
        require(self.store.up)
        for key in sorted({*self.cache, *self.store.data}):
            if key.startswith(prefix):
                self._apply(self._make_event(prefix, key))
        self._listed.add(prefix)
        self._pending = tuple(event for event in self._pending if event.prefix != prefix)

    def _make_event(self, prefix: str, key: str) -> _Event:
        return _Event(prefix, key, self.store.data.get(key), self.store._reveal_version(key))

    def _notify(self, key: str) -> None:
        for prefix in self._prefixes:
            if key.startswith(prefix) and prefix in self._listed:
                events = (*self._pending, self._make_event(prefix, key))
                self._pending = tuple(sorted(events, key=lambda event: event.prefix))

    def _apply(self, event: _Event) -> None:
        cached = [other for other in self._cached if other.key != event.key]
        if event.value is None:
            print(f"the cache drops {event.key!r}")
        else:
            print(f"the cache gets {event.key!r}: {event.value!r}")
            cached.append(event)
        self._cached = tuple(sorted(cached))
        self._queue.add(event.key)

    @simplification("{self} lists the current state, and never an older one as with resourceVersion=0")
    def _lists_current_state(self, usage: Usage) -> bool:
        """After a restart, a list with `resourceVersion=0` may be older than the lost cache."""
        return usage.can_happen("crash")

    @simplification()
    def _never_resyncs(self) -> None:
        """An informer resyncs periodically. For that, write an action that calls `enqueue`."""

    @simplification()
    def _has_no_handlers(self) -> None:
        """A watch may select labels, and its handlers get the old and new values."""


def _is_replica_read(cls: type, name: str | None) -> bool:
    """An override of such a read is one too."""
    return name is not None and any(hasattr(vars(base).get(name), _REPLICA_READ) for base in cls.__mro__)


def _select(data: dict[str, Any], prefix: str) -> Pairs:
    return tuple((key, data[key]) for key in sorted(data) if key.startswith(prefix))


def _copy(value: Any) -> Any:
    """Like `deepcopy`, but keep the nodes in the value, so that `is` compares them."""
    if type(value) is dict:
        return {key: _copy(item) for key, item in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(_copy, value))
    return value if isinstance(value, Node) else deepcopy(value)
