"""`versioned-kv` by brute force, written from docs/reference/versioned-kv.md alone.

The search tries every order of the calls, every subset of those that timed out, and every expiry between any
two of them. The store is always concrete: whatever is unknown takes each value that the history mentions, and
one that it does not. Operations are the dicts of the history format, with maps as arguments and results.
"""

from __future__ import annotations

import operator
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import product
from math import inf
from typing import Any, NamedTuple

Map = dict[str, Any]
SECOND = 10**9
OTHER = "(other)"
"""A value that the history never mentions. As a tag, it is a new one each time."""
RELATIONS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}


class TooLargeError(Exception):
    """The history needs more states than the caller allows."""


class Options(NamedTuple):
    versions: str
    tolerance: float = 1
    late: float = 1
    unknown_initial: bool = False


class Window(NamedTuple):
    """The moments at which something may expire."""

    earliest: float
    latest: float


NEVER = Window(inf, inf)
ANY_TIME = Window(-inf, inf)


class Entry(NamedTuple):
    value: Any = None
    version: Any = 0
    created: int = 0
    writes: int = 0
    lease: Any = None
    expiry: Window = NEVER

    @property
    def exists(self) -> bool:
        return self.value is not None


ABSENT = Entry()


class Lease(NamedTuple):
    ttl: float | None
    expiry: Window


class Change(NamedTuple):
    revision: int
    key: Any
    previous: Entry
    entry: Entry


@dataclass(frozen=True)
class Store:
    entries: dict[Any, Entry]
    leases: dict[Any, Lease]
    revision: int
    compacted: int
    known_from: int
    """The revisions below this one are before the log."""
    changes: tuple[Change, ...] = ()
    tagged: dict[tuple[Any, Any], Any] = field(default_factory=dict)
    """The value for each key and tag so far."""

    def __hash__(self) -> int:
        return hash((*self.entries.values(), self.revision, self.compacted, self.known_from, self.changes))

    def select(self, selection: Map) -> list[Any]:
        return sorted(key for key, entry in self.entries.items() if entry.exists and selects(selection, key))

    def write(self, key: Any, entry: Entry) -> Store:
        """Change a key as a part of the next revision."""
        change = Change(self.revision + 1, key, self.entries[key], entry)
        return replace(self, entries=self.entries | {key: entry}, changes=(*self.changes, change))

    def delete(self, keys: list[Any]) -> Store:
        return self.write(keys[0], ABSENT).delete(keys[1:]) if keys else self

    def revoke(self, lease: Any) -> Store:
        store = self.delete([key for key, entry in self.entries.items() if entry.lease == lease])
        return replace(store, leases={name: it for name, it in self.leases.items() if name != lease})

    def commit(self) -> Store:
        has_changed = self.changes and self.changes[-1].revision > self.revision
        return replace(self, revision=self.revision + 1) if has_changed else self

    def rewind(self, revision: int) -> Store:
        undone = {it.key: it.previous for it in reversed(self.changes) if it.revision > revision}
        return replace(self, entries=self.entries | undone)


class Call(NamedTuple):
    row: int
    process: Any
    function: str
    argument: Map
    result: Map | None
    """None if nothing is known of it."""
    start: float
    end: float

    def precedes(self, other: Call) -> bool:
        if self.process == other.process and self.row < other.row:
            return self.end <= other.start
        return self.end < other.start

    def returned(self, *, succeeded: bool = True, error: str | None = None, **fields: Any) -> bool:
        if self.result in (None, {"succeeded": "unknown"}):
            return True
        if error or "error" in self.result:
            return self.result.get("error") == error
        return self.result.get("succeeded", True) == succeeded and all(
            shows(self.result[name], actual) if name == "previous" else self.result[name] == actual
            for name, actual in fields.items()
            if name in self.result
        )


def selects(selection: Map, key: Any) -> bool:
    if "key" in selection:
        return key == selection["key"]
    if "keys" in selection:
        return key in selection["keys"]
    if "prefix" in selection:
        return key.startswith(selection["prefix"])
    return selection.get("start", key) <= key and ("end" not in selection or key < selection["end"])


def is_interval(selection: Map) -> bool:
    return "key" not in selection and "keys" not in selection


def shows(seen: Map | None, entry: Entry) -> bool:
    """Return whether a reported entry describes the actual one."""
    if seen is None:
        return not entry.exists
    metadata = seen.keys() & {"version", "created", "writes"}
    names = metadata | (seen.keys() & {"value", "exists"})
    return (entry.exists or not metadata) and all(seen[name] == getattr(entry, name) for name in names)


def shows_change(event: Map, change: Change) -> bool:
    if "previous" in event and not shows(event["previous"], change.previous):
        return False
    is_deletion = event.get("exists") is False or event.get("value", OTHER) is None
    return shows(None if is_deletion else event, change.entry)


def meets_conditions(argument: Map, entry: Entry) -> bool:
    return (
        not argument.get("if_absent" if entry.exists else "if_present")
        and argument.get("if_value", entry.value) == entry.value
        and argument.get("if_version", entry.version) == entry.version
    )


def is_true(comparison: Map, store: Store) -> bool:
    (name,) = comparison.keys() - {"key", "is"}
    actual = getattr(store.entries[comparison["key"]], name)
    return RELATIONS[comparison.get("is", "=")](actual, comparison[name])


def is_page(argument: Map, result: Map) -> bool:
    """Return whether any store at all could list these keys."""
    keys = [entry["key"] for entry in result.get("entries", ())]
    if "entries" in result and "count" in result:
        is_cut = result["count"] > len(keys)
        may_be_cut = result.get("more", len(keys) == (argument.get("limit") or inf))
        if result["count"] < len(keys) or result.get("more", is_cut) != is_cut or (is_cut and not may_be_cut):
            return False
    is_selected = all(selects(argument, key) for key in keys)
    return is_selected and len(set(keys)) == len(keys) <= (argument.get("limit") or inf)


def iter_maps(value: Any) -> Iterator[Map]:
    """Yield the maps at every depth."""
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from iter_maps(item)


class Search:
    def __init__(self, operations: list[Map], options: Options) -> None:
        operations = [operation for operation in operations if operation.get("type") != "fail"]
        self.options = options
        self.maps = list(iter_maps(operations))
        listed = [key for it in self.maps for key in it.get("keys", ())]
        self.keys = sorted({*self.mentioned("key"), *listed})
        self.values = [*self.mentioned("value", "if_value"), OTHER]
        self.tags = [*self.mentioned("version", "if_version"), OTHER]
        self.leases = self.mentioned("lease")
        self.has_expiry = bool(self.mentioned("ttl", "lease"))
        self.has_revisions = options.versions in ("revisions", "consecutive")
        revisions = self.mentioned("version", "if_version", "revision", "created", "at", "from", "progress")
        # No call can distinguish the revisions from `top` on.
        self.top = max(revisions, default=0) + 1 if self.has_revisions else 0
        deletes_range = any(
            it.get("f") == "delete" and is_interval(it.get("argument", it)) for it in self.maps
        )
        has_unseen_changes = options.unknown_initial and (self.has_expiry or deletes_range)
        self.revision_may_rise = options.versions == "revisions" or has_unseen_changes
        self.calls: list[Call] = []
        for row, it in enumerate(operations):
            result, end = it.get("result"), it.get("return", inf)
            self.calls += self.split(
                Call(row, it["process"], it["f"], it["argument"], result, it["call"], end)
            )

    def mentioned(self, *names: str) -> list[Any]:
        found = (it[name] for it in self.maps for name in names if it.get(name) is not None)
        return list(dict.fromkeys(found))

    def split(self, call: Call) -> list[Call]:
        """Return the atomic parts of a call: a range that is not atomic reads each key of its page."""
        argument, result = call.argument, call.result
        if result is None and call.function in ("get", "range", "watch"):
            return []
        if argument.get("atomic", True) or not is_page(argument, result):
            return [call]
        listed = {entry["key"]: {"exists": True} | entry for entry in result["entries"]}
        is_cut = result.get("more", len(listed) == (argument.get("limit") or inf))
        return [
            call._replace(function="get", argument={"key": key}, result=listed.get(key, {"exists": False}))
            for key in self.keys
            if selects(argument, key) and (not is_cut or any(key <= last for last in listed))
        ]

    def run(self, max_states: float) -> bool:
        seen = set()

        def can_finish(store: Store, now: float, todo: tuple[int, ...]) -> bool:
            """Each step happens as early as it can, which rules out no later step."""
            calls = [self.calls[index] for index in todo]
            if all(call.end == inf for call in calls):
                return True
            if (store, now, todo) in seen:
                return False
            seen.add((store, now, todo))
            if len(seen) > max_states:
                raise TooLargeError
            expiries = [it.expiry.latest for it in (*store.entries.values(), *store.leases.values())]
            deadline = min(expiries + [call.end for call in calls])
            for index, call in zip(todo, calls, strict=True):
                moment, rest = max(now, call.start), tuple(other for other in todo if other != index)
                is_ready = moment <= deadline and not any(other.precedes(call) for other in calls)
                if is_ready and any(can_finish(after, moment, rest) for after in self.apply(store, call)):
                    return True
            return any(
                max(now, earliest) <= deadline and can_finish(after, max(now, earliest), todo)
                for earliest, after in self.iter_own_steps(store)
            )

        return any(can_finish(it, -inf, tuple(range(len(self.calls)))) for it in self.iter_initial_stores())

    def iter_initial_stores(self) -> Iterator[Store]:
        leases = {lease: Lease(None, ANY_TIME) for lease in self.leases}
        for revision in range(self.top + 1):
            if not self.options.unknown_initial:
                yield Store(dict.fromkeys(self.keys, ABSENT), {}, revision, 0, 0)
                continue
            for chosen in product(self.list_initial_entries(revision, list(leases)), repeat=len(self.keys)):
                entries = dict(zip(self.keys, chosen, strict=True))
                tagged = {(key, entry.version): entry.value for key, entry in entries.items()}
                for compacted in range(revision + 1) if self.mentioned("error") else [0]:
                    yield Store(entries, leases, revision, compacted, revision, tagged=tagged)

    def list_initial_entries(self, revision: int, leases: list[Any]) -> list[Entry]:
        """Even a store at the revision 0 may have entries, as long as no call sees their versions."""
        revisions = range(1, revision + 1) or [0.5]
        return [ABSENT] + [
            Entry(value, version, created, writes, lease, ANY_TIME if self.has_expiry else NEVER)
            for version in (revisions if self.has_revisions else self.tags)
            for created in (revisions if self.mentioned("created") else revisions[:1])
            if not self.has_revisions or created <= version
            for writes in range(1, max(self.mentioned("writes"), default=0) + 2)
            for value in self.values
            for lease in (None, *leases)
        ]

    def iter_own_steps(self, store: Store) -> Iterator[tuple[float, Store]]:
        """Yield what the store may do without a call, each with its earliest moment."""
        if self.revision_may_rise and store.revision < self.top:
            yield -inf, replace(store, revision=store.revision + 1)
        for key, entry in store.entries.items():
            if entry.expiry != NEVER:
                yield entry.expiry.earliest, store.delete([key]).commit()
        for name, lease in store.leases.items():
            yield lease.expiry.earliest, store.revoke(name).commit()

    def apply(self, store: Store, call: Call) -> Iterator[Store]:
        """Yield each store that the call can leave, given its result."""
        for after in map(Store.commit, self.step(store, call)):
            if (call.result or {}).get("revision", after.revision) == after.revision:
                yield after

    def step(self, store: Store, call: Call) -> Iterator[Store]:
        name = {"get": "read", "range": "read", "cas": "put"}.get(call.function, call.function)
        return getattr(self, name)(store, call)

    def window(self, call: Call, ttl: float | None) -> Window:
        if ttl is None:
            return NEVER
        earliest = call.start + (ttl - self.options.tolerance) * SECOND
        return Window(earliest, call.end + (ttl + self.options.late) * SECOND)

    def list_counts(self, store: Store, call: Call) -> range:
        """Return the numbers of keys that the call may select, including keys that the log never names."""
        named = len(store.select(call.argument))
        if self.options.unknown_initial and is_interval(call.argument):
            return range(named, max([named, *self.mentioned("count", "limit")]) + 2)
        return range(named, named + 1)

    def read(self, store: Store, call: Call) -> Iterator[Store]:
        at = call.argument.get("at")
        if at is None:
            fits = self.is_snapshot(store, call)
        elif at > store.revision:
            fits = call.returned(error="future")
        elif at < store.compacted:
            fits = call.returned(error="compacted")
        elif at < store.known_from:
            fits = call.returned() and is_page(call.argument, call.result or {})
        else:
            fits = self.is_snapshot(store.rewind(at), call)
        if fits:
            yield store

    def is_snapshot(self, store: Store, call: Call) -> bool:
        argument, result = call.argument, call.result or {}
        if call.function == "get":
            return call.returned() and shows(result, store.entries[argument["key"]])
        limit, counts = argument.get("limit") or inf, self.list_counts(store, call)
        if "entries" not in result:
            return any(call.returned(count=count, more=count > limit) for count in counts)
        size = len(result["entries"])
        return (
            is_page(argument, result)
            and sorted(entry["key"] for entry in result["entries"]) == store.select(argument)[:size]
            and all(shows(entry, store.entries[entry["key"]]) for entry in result["entries"])
            and any(
                call.returned(count=count, more=count > size)
                for count in counts
                if result.get("more") or size == min(limit, count)
            )
        )

    def put(self, store: Store, call: Call) -> Iterator[Store]:
        argument = call.argument
        key, lease = argument["key"], argument.get("lease")
        old = store.entries[key]
        if lease is not None and lease not in store.leases:
            if call.returned(error="no-lease"):
                yield store
        elif not meets_conditions(argument, old):
            if call.returned(succeeded=False, previous=old):
                yield store
        else:
            created, expiry = old.created or store.revision + 1, self.window(call, argument.get("ttl"))
            for value in [argument["value"]] if "value" in argument else self.values:
                for version in self.list_versions(store, key, value):
                    if call.returned(version=version, previous=old):
                        after = store.write(
                            key, Entry(value, version, created, old.writes + 1, lease, expiry)
                        )
                        yield replace(after, tagged=store.tagged | {(key, version): value})

    def list_versions(self, store: Store, key: Any, value: Any) -> list[Any]:
        if self.has_revisions:
            return [store.revision + 1]
        old = store.entries[key]
        taken = store.tagged if self.options.versions == "tags" else {(key, old.version): old.value}
        return [tag for tag in self.tags if tag == OTHER or taken.get((key, tag), value) == value]

    def delete(self, store: Store, call: Call) -> Iterator[Store]:
        old = store.entries.get(call.argument.get("key"), ABSENT)
        if not meets_conditions(call.argument, old):
            if call.returned(succeeded=False, count=0, previous=old):
                yield store
        elif any(call.returned(count=count, previous=old) for count in self.list_counts(store, call)):
            yield store.delete(store.select(call.argument))

    def txn(self, store: Store, call: Call) -> Iterator[Store]:
        succeeded = all(is_true(comparison, store) for comparison in call.argument.get("if", ()))
        if not call.returned(succeeded=succeeded):
            return
        steps = call.argument.get("then" if succeeded else "else", ())
        stores = [store]
        for step, result in zip(steps, (call.result or {}).get("results", [None] * len(steps)), strict=True):
            part = call._replace(function=step["f"], argument=step, result=result)
            stores = [after for before in stores for after in self.step(before, part)]
        yield from stores

    def expire(self, store: Store, call: Call) -> Iterator[Store]:
        key = call.argument["key"]
        entry = store.entries[key]._replace(lease=None, expiry=self.window(call, call.argument.get("ttl")))
        if call.returned(succeeded=entry.exists):
            yield replace(store, entries=store.entries | {key: entry}) if entry.exists else store

    def grant(self, store: Store, call: Call) -> Iterator[Store]:
        terms = call.argument | (call.result or {})
        lease = Lease(terms.get("ttl"), self.window(call, terms.get("ttl")))
        replies = [it.argument | it.result for it in self.calls if it.function == "grant" and it.result]
        granted = [reply["lease"] for reply in replies if reply.get("succeeded", True)]
        unexplained = [name for name in self.leases if name not in granted]
        for name in [terms["lease"]] if "lease" in terms else unexplained:
            if call.returned(succeeded=name not in store.leases):
                yield replace(store, leases={name: lease} | store.leases)

    def renew(self, store: Store, call: Call) -> Iterator[Store]:
        name = call.argument["lease"]
        lease = store.leases.get(name)
        if not call.returned(succeeded=lease is not None):
            return
        if lease is None or lease.expiry == ANY_TIME:
            yield store
        else:
            renewed = lease._replace(expiry=self.window(call, call.argument.get("ttl", lease.ttl)))
            yield replace(store, leases=store.leases | {name: renewed})

    def revoke(self, store: Store, call: Call) -> Iterator[Store]:
        if call.returned(succeeded=call.argument["lease"] in store.leases):
            yield store.revoke(call.argument["lease"])

    def compact(self, store: Store, call: Call) -> Iterator[Store]:
        at = call.argument["at"]
        if store.compacted < at <= store.revision:
            if call.returned():
                yield replace(store, compacted=at)
        elif call.returned(error="future" if at > store.revision else "compacted"):
            yield store

    def watch(self, store: Store, call: Call) -> Iterator[Store]:
        """A response has exactly the changes since the earlier responses, and they have all happened."""
        events = call.result.get("events", [])
        versions = [event["version"] for event in events]
        starts = [call.argument["from"]] if "from" in call.argument else []
        reached = list(versions)
        for other in self.calls:
            is_same_watch = (other.process, other.argument) == (call.process, call.argument)
            if "stream" in call.argument and is_same_watch and other.row < call.row and reach(other):
                starts.append(reach(other) + 1)
                reached.append(reach(other))
        first, last = max(starts or versions[:1] or [inf]), reach(call)
        delivered = {(event["version"], event["key"]): event for event in events}
        due = {
            (change.revision, change.key): change
            for change in store.changes
            if first <= change.revision <= last and selects(call.argument, change.key)
        }
        if (
            last <= store.revision
            and call.result.get("progress", inf) >= max(reached, default=0)
            and versions == sorted(versions)
            and len(delivered) == len(events)
            and all(version >= first and selects(call.argument, key) for version, key in delivered)
            and due.keys() == {(version, key) for version, key in delivered if version > store.known_from}
            and all(shows_change(delivered[place], change) for place, change in due.items())
        ):
            yield store


def reach(response: Call) -> int:
    """Return the revision up to which a response of a watch claims to be complete, or 0."""
    versions = [event["version"] for event in response.result.get("events", ())]
    return max([response.result.get("progress", 0), *versions])


def is_linearizable(operations: list[Map], options: Options, max_states: float = inf) -> bool:
    """Decide a history, in which the operations of each process are listed in their order."""
    return Search(operations, options).run(max_states)
