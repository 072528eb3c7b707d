"""The state of a versioned-kv: its entries, leases and revision. Updates return a copy.

>>> store = Store().with_entry(Entry("k", "a", version=7))
>>> store.describe(), store.get("other").exists
("{k = 'a' (version 7)}", False)

Entries and leases are kept sorted, so that equal stores are one state.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same, sort_canonically
from dscheck.specifications.versioned_kv.calls import ENTRY_FIELDS, Map


class _Other(Enum):
    OTHER = 0

    def __repr__(self) -> str:
        return "?"


OTHER: Final = _Other.OTHER
"""Stands for every tag or value that no call of the history mentions. No call can distinguish those, so one
placeholder is enough.
"""


class Entry(NamedTuple):
    """What the store has for one key. The value None means that the key is absent."""

    key: Any
    value: Any = None
    version: Any = OTHER
    created: int = 0
    """The revision of the write that created the key."""
    writes: int = 0
    """The number of writes since the key was last absent."""
    lease: Any = None
    """The id of the lease with which the key ends, if any."""
    has_ttl: bool = False
    """Whether it may expire. There is no clock, so the duration is not kept."""

    @property
    def exists(self) -> bool:
        return self.value is not None

    def to_map(self) -> Map:
        return {name: getattr(self, name) for name in ENTRY_FIELDS}


class Lease(NamedTuple):
    id: Any
    was_granted_ttl: bool
    """Whether its grant had a ttl. A renewal that gives no ttl resets `has_ttl` to this."""
    has_ttl: bool
    """Whether it may expire at present."""


class Store(NamedTuple):
    entries: tuple[Entry, ...] = ()
    leases: tuple[Lease, ...] = ()
    revision: int = 0
    """The counter of changes to the whole store. It stays 0 if the versions are tags."""
    compacted: int = -1
    """The oldest revision that can still be read; -1 before any compaction."""
    snapshots: tuple[tuple[int, tuple[Entry, ...]], ...] = ()
    """Each revision that changed keys, with the entries after it. Kept only if some call reads the past."""
    tagged: tuple[Entry, ...] = ()
    """The (key, value, tag) of earlier writes, kept to ensure that no tag stands for two values of a key."""
    absent_version: Any = OTHER
    """The version of an absent key: 0 if the versions are revisions, and otherwise OTHER."""
    is_new: bool = False
    """Whether the first revision is yet to be chosen. If each change adds exactly 1, the counter may still
    start anywhere, so the first operation tries the possible starts.
    """
    is_dirty: bool = False
    """Whether the running operation has changed a key. At its end, the revision then advances once."""

    def get(self, key: Any) -> Entry:
        return next(
            (entry for entry in self.entries if same(entry.key, key)), Entry(key, None, self.absent_version)
        )

    def select(self, selection: Map) -> list[Entry]:
        """Return the selected entries, in the order of their keys if those are all strings or all integers.

        `selection` may have a "key", a list of "keys", a "prefix", or the bounds "start" (inclusive) and
        "end" (exclusive). The caller applies its "limit". A prefix, a bound or a limit needs ordered keys, so
        other keys then raise DscheckError.
        """
        entries = list(self.entries)
        if "key" in selection or "keys" in selection:
            keys = selection.get("keys", [selection.get("key")])
            entries = [entry for entry in entries if any(same(entry.key, key) for key in keys)]
        prefix = selection.get("prefix")
        bounds = [prefix] if prefix else [selection[name] for name in ("start", "end") if name in selection]
        ordered = [*bounds, *(entry.key for entry in entries)]
        if set(map(type, ordered)) in (set(), {str}, {int}):
            entries.sort(key=lambda entry: entry.key)
        elif bounds or selection.get("limit"):
            raise DscheckError(
                f"the keys and bounds of a range must be all strings or all integers: {ordered}"
            )
        return [
            entry
            for entry in entries
            if (not prefix or entry.key.startswith(prefix))
            and ("start" not in selection or entry.key >= selection["start"])
            and ("end" not in selection or entry.key < selection["end"])
        ]

    def rewind(self, revision: int) -> Store:
        earlier = (entries for at, entries in reversed(self.snapshots) if at <= revision)
        return self._replace(entries=next(earlier, ()))

    def with_entry(self, entry: Entry) -> Store:
        others = (other for other in self.entries if not same(other.key, entry.key))
        return self._replace(entries=sort_canonically([*others, entry]))

    def delete(self, entries: Iterable[Entry]) -> Store:
        keys = [entry.key for entry in entries]
        kept = tuple(entry for entry in self.entries if not any(same(entry.key, key) for key in keys))
        return self._replace(entries=kept, is_dirty=True) if keys else self

    def find_lease(self, id: Any) -> Lease | None:
        return next((lease for lease in self.leases if same(lease.id, id)), None)

    def with_lease(self, lease: Lease) -> Store:
        others = (other for other in self.leases if not same(other.id, lease.id))
        return self._replace(leases=sort_canonically([*others, lease]))

    def revoke(self, id: Any) -> Store:
        store = self.delete(entry for entry in self.entries if same(entry.lease, id))
        return store._replace(leases=tuple(lease for lease in self.leases if not same(lease.id, id)))

    def list_expiries(self) -> list[Store]:
        of_keys = [self.delete([entry]) for entry in self.entries if entry.has_ttl]
        return of_keys + [self.revoke(lease.id) for lease in self.leases if lease.has_ttl]

    def describe(self) -> str:
        parts = [
            f"{entry.key} = {entry.value!r}"
            + ("" if entry.version is OTHER else f" (version {entry.version!r})")
            for entry in self.entries
        ]
        parts += [f"lease {lease.id!r}" for lease in self.leases]
        return "{" + ", ".join(parts) + "}" + (f" at revision {self.revision}" if self.revision else "")
