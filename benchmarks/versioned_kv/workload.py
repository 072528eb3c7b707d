"""The settings of a simulated run, and the random requests of its clients."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import count
from random import Random
from typing import Any, Final

from benchmarks.versioned_kv.store import REVISIONS, Map, Store

PARTS: Final = {
    "conditions": "conditional puts and deletes",
    "previous": "previous entries, and counts of deleted keys",
    "metadata": "`writes` and, with revisions, `created`",
    "ranges": "atomic ranges",
    "listings": "ranges that are not atomic",
    "range-deletes": "deletes of several keys",
    "past": "reads of past revisions, and compaction",
    "transactions": "guarded transactions",
    "expiry": "keys with a ttl",
    "leases": "keys with a lease",
    "watches": "two more clients, which watch",
}
"""What a run may have besides `get`, `put` and `delete`."""
NEED_REVISIONS: Final = ("past", "watches")
KEYS_PER_FOLDER: Final = 4


@dataclass(frozen=True)
class Settings:
    operations: int = 1000
    clients: int = 8
    keys: int = 100
    parts: tuple[str, ...] = ("conditions",)
    versions: str = "consecutive"
    """As the option of `versioned-kv`, or "none"."""
    timeouts: float = 0.0
    """The share of calls that time out. Half of them take effect, some after the client has gone on."""
    values: int = 0
    """The number of distinct values; with 0, each write has its own."""
    unlogged: int = 0
    """The number of calls before the log begins."""
    lacks: tuple[str, ...] = ()
    """Fields of arguments that no request has."""
    tick: int = 1_000_000
    """The unit of time in nanoseconds. A call takes 1 to 8 ticks."""
    seed: int = 0


@dataclass(frozen=True)
class Request:
    function: str
    argument: Map
    executed: Request | None = None
    """What a buggy store does instead."""
    corrupt: Callable[[Map], Map] | None = None
    """What a buggy store makes of the result."""


class Workload:
    def __init__(self, settings: Settings, store: Store, random: Random) -> None:
        self.settings, self.store, self.random = settings, store, random
        self.keys = [f"app/{index // KEYS_PER_FOLDER}/k{index}" for index in range(settings.keys)]
        self._seen: dict[str, Map] = {}
        """The value and version of each key that a client last received."""
        self._leases = [2, 1]
        """Clients ask for the id 1, and the store chooses ids from 2 on."""
        self._numbers = count(1)
        by_part = {
            "conditions": [self._conditional_write] * 4,
            "ranges": [self._range] * 2,
            "listings": [self._listing] * 2,
            "range-deletes": [self._delete_range],
            "past": [self._read_past] * 3 + [self._compact],
            "transactions": [self._transaction] * 3,
            "expiry": [self._put_with_ttl] * 3 + [self._expire, self._get],
            "leases": [self._use_lease] * 8,
        }
        self._menu = [self._get] * 3 + [self._put] * 2 + [self._delete]
        for part in settings.parts:
            self._menu += by_part.get(part, [])

    def draw(self) -> Request:
        request = self.random.choice(self._menu)(self.random.choice(self.keys))
        return request if request.argument.keys().isdisjoint(self.settings.lacks) else self.draw()

    def observe(self, request: Request, result: Map) -> None:
        known = request.argument | result
        if "version" in result and "at" not in known:
            self._seen[known["key"]] = known
        if request.function == "grant":
            self._leases.append(known["lease"])

    def draw_value(self) -> str:
        values = self.settings.values
        return f"v{self.random.randint(1, values) if values else next(self._numbers)}"

    def draw_selection(self, key: str) -> Map:
        folder = key[: key.rindex("/") + 1]
        choices = [{"prefix": folder}] * 3 + [{"start": key, "end": folder + "z"}]
        choices += [{"start": folder, "end": key}, {"keys": sorted({key, self.random.choice(self.keys)})}]
        return self.random.choice(choices)

    def _draw_ttl(self) -> Map:
        return self.random.choice([{"ttl": 1}, {"ttl": 2}, {"ttl": 2}, {"ttl": 4}, {}])

    def _draw_revision(self) -> int:
        return max(1, self.store.revision + self.random.randint(-3, 1))

    def _expect(self, key: str) -> dict[str, Any]:
        """Return the fields of a key's entry that a client can compare, as it believes them to be."""
        seen = self._seen.get(key, {})
        fields = {"value": seen.get("value")}
        if self.settings.versions in REVISIONS or (seen and self.settings.versions != "none"):
            fields["version"] = seen.get("version", 0)
        return fields

    def _get(self, key: str) -> Request:
        return Request("get", {"key": key})

    def _put(self, key: str, **more: Any) -> Request:
        return Request("put", {"key": key, "value": self.draw_value()} | more)

    def _delete(self, key: str, **more: Any) -> Request:
        return Request("delete", {"key": key} | more)

    def _conditional_write(self, key: str) -> Request:
        conditions = [{f"if_{name}": value} for name, value in self._expect(key).items()]
        if self.random.random() < 0.2:
            return self._delete(key, **self.random.choice(conditions))
        conditions += [conditions[-1], {"if_absent": True}, {"if_present": True}]
        return self._put(key, **self.random.choice(conditions))

    def _range(self, key: str) -> Request:
        limit = self.random.choice([{}, {}, {"limit": 1}, {"limit": 2}])
        return Request("range", self.draw_selection(key) | limit)

    def _listing(self, key: str) -> Request:
        return Request("range", self._range(key).argument | {"atomic": False})

    def _delete_range(self, key: str) -> Request:
        return Request("delete", self.draw_selection(key))

    def _read_past(self, key: str) -> Request:
        read = self.random.choice([self._get, self._range])(key)
        return Request(read.function, read.argument | {"at": self._draw_revision()})

    def _compact(self, _: str) -> Request:
        return Request("compact", {"at": self._draw_revision()})

    def _compare(self, key: str) -> Map:
        fields, has_revisions = self._expect(key), self.settings.versions in REVISIONS
        if "metadata" in self.settings.parts:
            fields["writes"] = self.random.randint(0, 2)
            if has_revisions:
                fields["created"] = self.random.choice([0, fields["version"]])
        name = self.random.choice(list(fields))
        is_ordered = name == "writes" or (name != "value" and has_revisions)
        relation = self.random.choice(["=", "=", "!=", "<", ">"] if is_ordered else ["=", "=", "!="])
        return {"key": key, name: fields[name], "is": relation}

    def _draw_steps(self, keys: list[str]) -> list[Map]:
        steps = [self.random.choice([self._put, self._put, self._delete, self._get])(key) for key in keys]
        if self.random.random() < 0.4:
            read = self._range if "ranges" in self.settings.parts else self._get
            steps.append(read(self.random.choice(keys)))
        self.random.shuffle(steps)
        return [{"f": step.function} | step.argument for step in steps]

    def _transaction(self, key: str) -> Request:
        keys = sorted({key, self.random.choice(self.keys)})
        argument = {"if": [self._compare(key) for key in keys if self.random.random() < 0.7]}
        argument["then"] = self._draw_steps(keys)
        if argument["if"] and self.random.random() < 0.5:
            argument["else"] = self._draw_steps([key])
        return Request("txn", argument)

    def _put_with_ttl(self, key: str) -> Request:
        return self._put(key, **self._draw_ttl())

    def _expire(self, key: str) -> Request:
        return Request("expire", {"key": key} | self._draw_ttl())

    def _use_lease(self, key: str) -> Request:
        lease = {"lease": self.random.choice(self._leases[-2:])}
        if self.random.random() < (0.15 if self.store.leases else 0.7):
            return Request("grant", self.random.choice([{"lease": 1}, {}]) | self._draw_ttl())
        renewal = Request("renew", lease | self.random.choice([{}, {}, {"ttl": 3}]))
        return self.random.choice([self._put(key, **lease)] * 3 + [renewal, Request("revoke", lease)])
