"""A correct sequential store with the functions of `versioned-kv`. Its results have every field."""

from __future__ import annotations

import operator
from bisect import bisect_left, bisect_right, insort
from hashlib import blake2s
from random import Random
from typing import Any, Final

Map = dict[str, Any]
SECOND: Final = 10**9
TAGS: Final = ("tags", "reusable")
REVISIONS: Final = ("revisions", "consecutive")
_RELATIONS: Final = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}
_ABSENT: Final = {"value": None, "version": 0, "created": 0, "writes": 0}
_get_version: Final = operator.itemgetter("version")


class Store:
    def __init__(self, versions: str, random: Random) -> None:
        self.versions, self.random = versions, random
        self.revision, self.compacted, self.now = 1, 0, 0
        self.entries: dict[str, Map] = {}
        self.leases: dict[int, float | None] = {}
        """The granted ttl of each lease."""
        self._keys: list[str] = []
        """All keys that were ever written, in order."""
        self._events: dict[str, list[Map]] = {}
        self._lease_of: dict[str, int] = {}
        self._deadlines: dict[str | int, float] = {}
        """When each key or lease expires."""
        self._last_lease = 1
        self._has_changed = False

    def apply(self, function: str, argument: Map, now: int) -> Map:
        self.now = now
        for name in [name for name, deadline in self._deadlines.items() if deadline <= now]:
            if name in self.leases:
                self.revoke({"lease": name})
            else:
                self.delete({"key": name})
            self._commit()
        if self.versions == "revisions" and self.random.random() < 0.2:
            self.revision += 1
        result = getattr(self, function)(argument)
        self._commit()
        return result if function == "watch" else result | {"revision": self.revision}

    def _commit(self) -> None:
        if self._has_changed:
            self.revision += 1
        self._has_changed = False

    def _select(self, selection: Map) -> list[str]:
        if "key" in selection:
            return [selection["key"]]
        if "keys" in selection:
            return sorted(selection["keys"])
        prefix = selection.get("prefix", "")
        start, end = selection.get("start", prefix), selection.get("end", prefix + "\U0010ffff")
        return self._keys[bisect_left(self._keys, start) : bisect_left(self._keys, end)]

    def _read(self, key: str, at: int | None) -> Map | None:
        events = self._events.get(key, [])
        index = len(events) if at is None else bisect_right(events, at, key=_get_version)
        return events[index]["previous"] if index < len(events) else self.entries.get(key)

    def _write(self, key: str, entry: Map | None) -> None:
        if key not in self._events:
            insort(self._keys, key)
        event = {"key": key, "value": None, "version": self.revision + 1} | (entry or {})
        self._events.setdefault(key, []).append(event | {"previous": self.entries.pop(key, None)})
        if entry:
            self.entries[key] = entry
        self._set_ttl(key, None)
        self._has_changed = True

    def _set_ttl(self, name: str | int, ttl: float | None) -> None:
        self._lease_of.pop(name, None)
        self._deadlines.pop(name, None)
        if ttl is not None:
            self._deadlines[name] = self.now + ttl * SECOND

    def _refuse_revision(self, at: int | None) -> Map | None:
        if at is None or self.compacted <= at <= self.revision:
            return None
        return {"error": "future" if at > self.revision else "compacted"}

    def _meets_conditions(self, argument: Map) -> bool:
        entry = self.entries.get(argument.get("key"), _ABSENT)
        return (
            not argument.get("if_present" if entry is _ABSENT else "if_absent")
            and argument.get("if_value", entry["value"]) == entry["value"]
            and argument.get("if_version", entry["version"]) == entry["version"]
        )

    def _compare(self, comparison: Map) -> bool:
        (name,) = comparison.keys() - {"key", "is"}
        actual = self.entries.get(comparison["key"], _ABSENT)[name]
        return _RELATIONS[comparison.get("is", "=")](actual, comparison[name])

    def get(self, argument: Map) -> Map:
        at = argument.get("at")
        return self._refuse_revision(at) or self._read(argument["key"], at) or {"value": None}

    def range(self, argument: Map) -> Map:
        at = argument.get("at")
        found = [{"key": key} | entry for key in self._select(argument) if (entry := self._read(key, at))]
        page = found[: argument.get("limit") or None]
        return self._refuse_revision(at) or {"entries": page, "count": len(found), "more": page != found}

    def put(self, argument: Map) -> Map:
        key, value = argument["key"], argument["value"]
        previous = self.entries.get(key)
        if "lease" in argument and argument["lease"] not in self.leases:
            return {"error": "no-lease"}
        if not self._meets_conditions(argument):
            return {"succeeded": False, "previous": previous}
        created, writes = (
            (previous["created"], previous["writes"] + 1) if previous else (self.revision + 1, 1)
        )
        if self.versions == "tags":
            version = "e" + blake2s(str(value).encode(), digest_size=6).hexdigest()
        else:
            version = writes if self.versions == "reusable" else self.revision + 1
        self._write(key, {"value": value, "version": version, "created": created, "writes": writes})
        self._set_ttl(key, argument.get("ttl"))
        if "lease" in argument:
            self._lease_of[key] = argument["lease"]
        return {"succeeded": True, "version": version, "previous": previous}

    def delete(self, argument: Map) -> Map:
        previous = {"previous": self.entries.get(argument["key"])} if "key" in argument else {}
        succeeded = self._meets_conditions(argument)
        keys = [key for key in self._select(argument) if succeeded and key in self.entries]
        for key in keys:
            self._write(key, None)
        return {"succeeded": succeeded, "count": len(keys)} | previous

    def txn(self, argument: Map) -> Map:
        succeeded = all(map(self._compare, argument.get("if", ())))
        steps = argument.get("then" if succeeded else "else", ())
        return {"succeeded": succeeded, "results": [getattr(self, step["f"])(step) for step in steps]}

    def expire(self, argument: Map) -> Map:
        if argument["key"] in self.entries:
            self._set_ttl(argument["key"], argument.get("ttl"))
        return {"succeeded": argument["key"] in self.entries}

    def grant(self, argument: Map) -> Map:
        lease = argument.get("lease", self._last_lease + 1)
        if lease in self.leases:
            return {"succeeded": False}
        self._last_lease = max(lease, self._last_lease)
        self.leases[lease] = argument.get("ttl")
        self._set_ttl(lease, argument.get("ttl"))
        return {"succeeded": True} if "lease" in argument else {"lease": lease}

    def renew(self, argument: Map) -> Map:
        lease = argument["lease"]
        if lease in self.leases:
            self._set_ttl(lease, argument.get("ttl", self.leases[lease]))
        return {"succeeded": lease in self.leases}

    def revoke(self, argument: Map) -> Map:
        lease = argument["lease"]
        if lease not in self.leases:
            return {"succeeded": False}
        del self.leases[lease]
        self._set_ttl(lease, None)
        self.delete({"keys": [key for key, owner in self._lease_of.items() if owner == lease]})
        return {"succeeded": True}

    def compact(self, argument: Map) -> Map:
        if argument["at"] <= self.compacted:
            return {"error": "compacted"}
        if argument["at"] > self.revision:
            return {"error": "future"}
        self.compacted = argument["at"]
        return {}

    def watch(self, argument: Map) -> Map:
        found = []
        for key in self._select(argument):
            events = self._events.get(key, [])
            found += events[bisect_left(events, argument["from"], key=_get_version) :]
        return {"events": sorted(found, key=_get_version), "progress": self.revision}
