"""A store in a trace: what its public variables `data` and `expiring` do not show."""

from typing import Any, ClassVar

from dscheck.checker.notation.presentation import Presentation
from dscheck.checker.notation.values import format_value
from dscheck.services.redis import Redis
from dscheck.services.store import Informer, Snapshot, Store


class StorePresentation(Presentation):
    requirements: ClassVar = {
        "expire": "a key with a TTL that may expire",
        "pass_time": "a key with a TTL that may expire, or that was renewed",
        "replicate": "a replica that lags",
        "fail_over": "failovers > 0, and a replica that lags",
        "finish_deletion": "a terminating object without finalizers",
        "save": "a write that is not on the disk",
        "recover": "a crash",
    }

    def __init__(self, store: Store) -> None:
        self.listings = {}
        # In S3, the version is the content. Elsewhere, versions may stay at 1 in a model that reads none.
        versions = {key: store.version(key) for key in sorted(store.data)} if store.versions != "s3" else {}
        if any(version != 1 for version in versions.values()):
            self.listings["version"] = [f"{key!r} has {version}" for key, version in versions.items()]
        if store.stale_reads or store.failovers:
            self.listings["lagging_replicas"] = list(map(_format_snapshot, store._history))
        if isinstance(store, Redis) and store._saved is not None:
            self.listings["on_disk"] = [_format_snapshot(store._saved)]


class InformerPresentation(Presentation):
    awaited = "that the watches of {node} have started, or a key in its work queue"
    requirements: ClassVar = {
        "start_watch": "a watch that has not started, and a store that is up",
        "receive_event": "a pending event",
        "relist": "a pending event, and a store that is up",
    }

    def __init__(self, informer: Informer) -> None:
        self.listings = {
            "cache": [_format_entry(key, value) for key, value in informer.cache.items()],
            "pending_events": [_format_entry(event.key, event.value) for event in informer._pending],
            "work_queue": list(map(repr, sorted(informer._queue))),
        }


def _format_snapshot(snapshot: Snapshot) -> str:
    return format_value(dict(snapshot.pairs))


def _format_entry(key: str, value: Any) -> str:
    return f"{key!r} is deleted" if value is None else f"{key!r} = {format_value(value)}"
