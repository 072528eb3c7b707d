"""One etcd node, behind the requests of `EtcdSession`."""

from __future__ import annotations

import operator
from typing import Any, ClassVar
from unittest.mock import Mock

from dscheck.recording.runtime import monotonic, sleep
from dscheck.recording.systems.key_value.etcd import EtcdSession
from dscheck.recording.systems.key_value.etcd_gateway import GatewayError, decode
from faults.recording.fakes.running import FakeSystem

Json = dict[str, Any]
RELATIONS = {"EQUAL": operator.eq, "NOT_EQUAL": operator.ne, "LESS": operator.lt, "GREATER": operator.gt}
TARGETS = {"MOD": "mod_revision", "CREATE": "create_revision", "VERSION": "version"}


def selects(request: Json, pair: Json) -> bool:
    start, key = decode(request["key"]), decode(pair["key"])
    return start <= key < decode(request["range_end"]) if "range_end" in request else start == key


class Stream:
    def __init__(self, etcd: Etcd, request: Json) -> None:
        self.etcd, self.request, self.next_revision = etcd, request, etcd.find_watch_start(request)
        self.replies: list[Json] = [{"created": True, "header": {"revision": etcd.revision}}]
        if self.next_revision < etcd.compacted:
            self.replies.append({"canceled": True, "compact_revision": etcd.compacted})
            self.next_revision = 2**63

    def count_replies(self) -> int:
        while self.next_revision <= self.etcd.revision:
            events = [
                event for event in self.etcd.events[self.next_revision] if selects(self.request, event["kv"])
            ]
            self.replies += self.etcd.notify(events) if events else []
            self.next_revision += 1
        return len(self.replies)

    def receive(self, seconds: float) -> Json | None:
        if not self.count_replies():
            sleep(seconds)
        return self.replies.pop(0) if self.count_replies() else None

    def close(self) -> None:
        pass


class Session(EtcdSession):
    is_open = True

    def request(self, path: str, body: Json) -> Json:
        self._system.travel()
        return self._system.handle(path, body)

    def open_watch(self, request: Json) -> Stream:
        self.watch_stream = Stream(self._system, request)
        return self.watch_stream


class Etcd(FakeSystem):
    offers: ClassVar = ("revisions",)
    key_space = None
    latency, seconds = 0.1, 4

    def start(self) -> None:
        self.states: list[dict[str, Json]] = [{}, {}]
        """The pairs at each revision."""
        self.events: list[list[Json]] = [[], []]
        self.leases: dict[str, tuple[float, int]] = {}
        """The time of each lease's last renewal, and its TTL."""
        self.compacted = 0
        self.servers = [Mock()]  # without elections, leases must expire in time

    def session(self, client: int = 0) -> Session:
        return Session(self, 0, client)

    @property
    def revision(self) -> int:
        return len(self.states) - 1

    def handle(self, path: str, request: Json) -> Json:
        for lease, (start, ttl) in list(self.leases.items()):
            if self.has_expired(monotonic() - start, ttl):
                self.apply("revoke", {"ID": lease})
        reply = self.apply(path.partition("/")[2].replace("deleterange", "delete_range"), request)
        reply["header"] = {"revision": self.revision}
        return {"result": reply} if path == "lease/keepalive" else reply

    def apply(self, function: str, request: Json) -> Json:
        """Handle a request. Its changes, if any, form the next revision."""
        self.pairs, self.changes = dict(self.states[-1]), list[Json]()
        reply = getattr(self, f"on_{function}")(request)
        if self.changes:
            self.states.append(self.pairs)
            self.events.append(self.changes)
        return reply

    def has_expired(self, age: float, ttl: int) -> bool:
        return age > ttl

    def find_watch_start(self, request: Json) -> int:
        return request["start_revision"]

    def notify(self, events: list[Json]) -> list[Json]:
        """Return the replies of a watch for the events of one revision."""
        return [{"events": events}]

    def require_readable(self, revision: int) -> None:
        if revision > self.revision:
            raise GatewayError("required revision is a future revision")
        if revision < self.compacted:
            raise GatewayError("required revision has been compacted")

    def on_range(self, request: Json) -> Json:
        pairs = self.pairs
        if revision := request.get("revision"):
            self.require_readable(revision)
            pairs = self.states[revision]
        found = [pair for _, pair in sorted(pairs.items()) if selects(request, pair)]
        page = found[: request.get("limit") or None]
        return {"count": len(found), "more": page != found} | ({"kvs": page} if page else {})

    def on_put(self, request: Json) -> Json:
        if request.get("lease") and request["lease"] not in self.leases:
            raise GatewayError("requested lease not found")
        old, revision = self.pairs.get(decode(request["key"])), self.revision + 1
        self.pairs[decode(request["key"])] = pair = {
            **request,
            "mod_revision": revision,
            "create_revision": old["create_revision"] if old else revision,
            "version": old["version"] + 1 if old else 1,
        }
        previous = {"prev_kv": old} if old else {}
        self.changes.append({"kv": pair, **previous})
        return previous

    def delete(self, pairs: list[Json]) -> None:
        for old in pairs:
            del self.pairs[decode(old["key"])]
            pair = {"key": old["key"], "mod_revision": self.revision + 1}
            self.changes.append({"type": "DELETE", "kv": pair, "prev_kv": old})

    def on_delete_range(self, request: Json) -> Json:
        self.delete(found := [pair for _, pair in sorted(self.pairs.items()) if selects(request, pair)])
        return {"deleted": len(found), "prev_kvs": found} if found else {}

    def compare(self, test: Json) -> bool:
        field = TARGETS[test["target"]]
        return RELATIONS[test["result"]](self.pairs.get(decode(test["key"]), {}).get(field, 0), test[field])

    def on_txn(self, request: Json) -> Json:
        succeeded = all(map(self.compare, request["compare"]))
        responses = [
            {name.replace("request", "response"): getattr(self, name.replace("request", "on"))(body)}
            for step in request["success" if succeeded else "failure"]
            for name, body in step.items()
        ]
        return {"succeeded": succeeded, "responses": responses}

    def on_compaction(self, request: Json) -> Json:
        self.require_readable(request["revision"])
        self.require_readable(request["revision"] - 1)
        self.compacted = request["revision"]
        return {}

    def on_grant(self, request: Json) -> Json:
        self.leases[request["ID"]] = monotonic(), request["TTL"]
        return {"TTL": request["TTL"]}

    def on_keepalive(self, request: Json) -> Json:
        if request["ID"] not in self.leases:
            return {}
        return self.on_grant(request | {"TTL": self.leases[request["ID"]][1]})

    def on_revoke(self, request: Json) -> Json:
        if not self.leases.pop(request["ID"], None):
            raise GatewayError("requested lease not found")
        self.delete([pair for _, pair in sorted(self.pairs.items()) if pair.get("lease") == request["ID"]])
        return {}


class StaleRanges(Etcd):
    def on_range(self, request):
        self.pairs = self.pairs if self.changes else dict(self.states[-2])
        return super().on_range(request)


class WrongCreateRevision(Etcd):
    def on_put(self, request):
        reply = super().on_put(request)
        self.changes[-1]["kv"]["create_revision"] = self.revision + 1
        return reply


class SkipsRevisions(Etcd):
    def on_delete_range(self, request):
        if not self.changes and len(self.states) % 5 == 0:
            self.states.append(self.states[-1])
            self.events.append([])
        return super().on_delete_range(request)


class IgnoresComparisons(Etcd):
    def compare(self, test):
        return True


class IgnoresPastRevisions(Etcd):
    def on_range(self, request):
        super().on_range(request)
        return super().on_range(request | {"revision": 0})


class CountsOnlyThePage(Etcd):
    def on_range(self, request):
        reply = super().on_range(request)
        return reply | {"count": len(reply.get("kvs", ()))}


class CompactsTooMuch(Etcd):
    def on_compaction(self, request):
        super().on_compaction(request)
        self.compacted = self.revision
        return {}


class IgnoresCompaction(Etcd):
    latency = 0.03  # the workload compacts only long histories

    def on_compaction(self, request):
        self.require_readable(request["revision"])
        return {}


class ExpiresEarly(Etcd):
    def has_expired(self, age, ttl):
        return age > ttl - 0.7


class NeverExpires(Etcd):
    seconds = 9

    def has_expired(self, age, ttl):
        return False


class IgnoresRenewals(Etcd):
    def on_keepalive(self, request):
        return {"TTL": 1} if request["ID"] in self.leases else {}


class KeepsKeysOfEndedLeases(Etcd):
    def on_revoke(self, request):
        super().on_revoke(request)
        self.changes = []
        return {}


class LosesDeletions(Etcd):
    def notify(self, events):
        return [] if events[0].get("type") == "DELETE" else super().notify(events)


class RepeatsEvents(Etcd):
    def notify(self, events):
        return super().notify(events) * (2 if self.random.random() < 0.05 else 1)


class ResumesTooLate(Etcd):
    """A watch that starts in the past misses its first revision."""

    def find_watch_start(self, request):
        return request["start_revision"] + (request["start_revision"] <= self.revision)


class CancelsWatches(Etcd):
    def notify(self, events):
        return [{"canceled": True}] if self.random.random() < 0.05 else super().notify(events)


class WatchesFallSilent(Etcd):
    def notify(self, events):
        return [] if monotonic() > 1 else super().notify(events)
