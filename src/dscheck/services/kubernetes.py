"""The Kubernetes API: a store whose delete only marks an object."""

from typing import Any

from dscheck import Usage, action, choose, remote, simplification, var
from dscheck.services.store import Condition, SpecificStore


class Kubernetes(SpecificStore):
    """The Kubernetes API. A version is a `resourceVersion`, which a put of an equal value does not change.

    `delete` only adds the key to `terminating`. The object stays until its finalizers are removed, and then
    until the fair step `finish_deletion`. That step stands for the grace period of a pod, and for the
    finalizers of other controllers. For objects that have neither, override `is_graceful`.

    There is no `increment`, and no TTL. A Lease stays until a client that finds it too old replaces it.

    Attributes:
        terminating: The keys that have a `deletionTimestamp`.
        finalizers: The pairs of a key and the name of one of its finalizers.
    """

    versions = "kubernetes"
    terminating: set[str] = var(set())
    finalizers: set[tuple[str, str]] = var(set())

    _lacks_increment = "Kubernetes"
    _lacks_ttl = "Kubernetes deletes no Lease that has run out; let another client replace it with if_version"
    _lists_atomically = _has_no_clock = None  # type: ignore[assignment]

    def delete(self, key: str, *, if_value: Any = Condition.ANY, if_version: Any = Condition.ANY) -> bool:  # type: ignore[override]
        """Start the deletion if the key exists and all conditions hold, and return whether that was so."""
        if not self._matches(key, if_value, if_version) or key not in self.data:
            return False
        if key not in self.terminating:
            self.terminating.add(key)
            self._update_metadata(key)
        return True

    @remote
    def is_terminating(self, key: str) -> bool:
        """Return whether the key exists, and its deletion has started."""
        self._check_key(key)
        return key in self.terminating

    @remote
    def add_finalizer(self, key: str, name: str) -> bool:
        """Return whether the key has the finalizer now. An absent or terminating key gets no new one."""
        self._check_key(key)
        if key in self.data and key not in self.terminating and (key, name) not in self.finalizers:
            self.finalizers.add((key, name))
            self._update_metadata(key)
        return (key, name) in self.finalizers

    @remote
    def remove_finalizer(self, key: str, name: str) -> None:
        """Remove the finalizer, if the key has it."""
        self._check_key(key)
        if (key, name) in self.finalizers:
            self.finalizers.remove((key, name))
            self._update_metadata(key)

    def is_graceful(self, key: str) -> bool:
        """Return whether this key may stay after a delete, without a finalizer. By default it may."""
        return True

    @action
    def finish_deletion(self) -> None:
        """A terminating object without finalizers disappears."""
        key = choose([key for key in sorted(self.terminating) if self._is_finalized(key)])
        print(f"{key!r} disappears")
        super().delete(key)

    def _is_finalized(self, key: str) -> bool:
        return key in self.terminating and not any(owner == key for owner, _ in self.finalizers)

    def _update_metadata(self, key: str) -> None:
        if self._is_finalized(key) and not self.is_graceful(key):
            super().delete(key)
            return
        self._advance_version(key)
        self._notify_informers(key)

    def _write(self, key: str, value: Any) -> None:
        super()._write(key, value)
        if value is None:
            self.terminating.discard(key)
            self.finalizers = {pair for pair in self.finalizers if pair[0] != key}

    @simplification("is_terminating reads {self}, and never a stale cache")
    def _caches_no_metadata(self, usage: Usage) -> bool:
        """A controller reads `deletionTimestamp` from its cache."""
        return bool(self._informers) and usage.mentions("is_terminating")

    @simplification("your own @remote methods of {self} are atomic, although Kubernetes has no transactions")
    def _has_transactions(self, usage: Usage) -> bool:
        """No request changes two keys atomically."""
        return self._has_own_methods()

    @simplification()
    def _has_no_owners(self) -> None:
        """The garbage collector deletes objects whose owner is gone."""
