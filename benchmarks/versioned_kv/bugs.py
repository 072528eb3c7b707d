"""Bugs of key-value stores, each with a script that exposes it.

A script's calls do not overlap or time out, and no other client writes its keys. It writes each key before it
relies on it. So the buggy run is a violation whatever the other clients do, and whatever the store held.
Pauses exceed the default tolerance of expiry by at least a second.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final

from benchmarks.versioned_kv.simulation import Script, without
from benchmarks.versioned_kv.store import REVISIONS, TAGS, Map
from benchmarks.versioned_kv.workload import Request

FOLDER: Final = "jobs/"
A, B, C = "jobs/a", "jobs/b", "jobs/c"
BUSY: Final = "app/0/k0"
LEASE: Final = 0x7000_0000
ANY: Final = ("none", *TAGS, *REVISIONS)


@dataclass(frozen=True)
class Bug:
    script: Callable[[], Script]
    group: str
    versions: tuple[str, ...]
    """The kinds of versions with which it is a bug."""
    parts: tuple[str, ...]
    """The parts that a run needs to show it."""


BUGS: Final[dict[str, Bug]] = {}


def bug(group: str, versions: tuple[str, ...], *parts: str) -> Callable[[Callable[[], Script]], None]:
    def register(script: Callable[[], Script]) -> None:
        BUGS[script.__name__] = Bug(script, group, versions, parts)

    return register


def call(function: str, **argument: Any) -> Request:
    return Request(function, argument)


def get(key: str, **more: Any) -> Request:
    return call("get", key=key, **more)


def put(key: str, value: str, **more: Any) -> Request:
    return call("put", key=key, value=value, **more)


def delete(key: str, **more: Any) -> Request:
    return call("delete", key=key, **more)


def scan(**more: Any) -> Request:
    return call("range", prefix=FOLDER, **more)


def txn(comparisons: list[Map], *steps: Request) -> Request:
    return Request("txn", {"if": comparisons, "then": [{"f": it.function} | it.argument for it in steps]})


def watch(start: int, stream: int = 1) -> Request:
    return Request("watch", {"prefix": FOLDER, "from": start, "stream": stream})


def runs_as(request: Request, executed: Request) -> Request:
    return replace(request, executed=executed)


def ignores(name: str, request: Request) -> Request:
    return runs_as(request, Request(request.function, without(request.argument, {name})))


def replies(request: Request, **fields: Any) -> Request:
    return replace(request, corrupt=lambda result: result | fields)


def edits(name: str, request: Request, edit: Callable[[Any], Any]) -> Request:
    return replace(request, corrupt=lambda result: result | {name: edit(result[name])})


def skips(request: Request, **reply: Any) -> Request:
    return replace(request, executed=get(A), corrupt=lambda result: reply | {"revision": result["revision"]})


def entry_of(result: Map) -> Map:
    return without(result, {"revision"})


def fill() -> Script:
    """Write the three keys, and return the revision of the first write."""
    first = yield put(A, "red")
    yield put(B, "green")
    yield put(C, "blue")
    return first["revision"]


@bug("conditions", ANY, "conditions")
def double_create() -> Script:
    yield put(A, "red", if_absent=True)
    yield ignores("if_absent", put(A, "green", if_absent=True))


@bug("conditions", ANY, "conditions")
def update_of_deleted_key() -> Script:
    yield put(A, "red")
    yield delete(A)
    yield ignores("if_present", put(A, "green", if_present=True))


@bug("conditions", ANY, "conditions")
def lost_update() -> Script:
    yield put(A, "red")
    yield put(A, "green", if_value="red")
    yield ignores("if_value", put(A, "blue", if_value="red"))


@bug("conditions", ANY, "conditions")
def spurious_refusal() -> Script:
    yield put(A, "red")
    yield skips(put(A, "green", if_value="red"), succeeded=False)


@bug("conditions", ANY, "conditions")
def refused_write_applied() -> Script:
    yield put(A, "red")
    write = ignores("if_absent", put(A, "green", if_absent=True))
    yield replace(write, corrupt=lambda result: without(result, {"version"}) | {"succeeded": False})
    yield get(A)


@bug("conditions", ANY, "conditions")
def stale_read_of_busy_key() -> Script:
    """Other clients do write this key, but never these values. A search must rule out all their orders."""
    yield put(BUSY, "red")
    yield put(BUSY, "green")
    yield replies(get(BUSY), value="red")


@bug("previous", ANY, "previous")
def stale_previous_value() -> Script:
    yield put(A, "red")
    second = yield put(A, "green")
    yield replies(put(A, "blue"), previous=second["previous"])


@bug("previous", ANY, "previous")
def previous_is_new_value() -> Script:
    yield put(A, "red")
    yield edits("previous", put(A, "green"), lambda entry: entry | {"value": "green"})


@bug("previous", ANY, "previous")
def double_delete() -> Script:
    yield put(A, "red")
    first = yield delete(A)
    yield replies(delete(A), count=1, previous=first["previous"])


@bug("previous", ANY, "previous", "range-deletes")
def delete_count_too_low() -> Script:
    yield from fill()
    yield replies(call("delete", prefix=FOLDER), count=2)


@bug("tags", TAGS, "conditions")
def stale_tag_accepted() -> Script:
    first = yield put(A, "red")
    yield put(A, "green", if_version=first["version"])
    yield ignores("if_version", put(A, "blue", if_version=first["version"]))


@bug("tags", TAGS, "conditions")
def delete_ignores_tag() -> Script:
    first = yield put(A, "red")
    yield put(A, "green")
    yield ignores("if_version", delete(A, if_version=first["version"]))


@bug("tags", TAGS)
def tag_unchanged() -> Script:
    first = yield put(A, "red")
    yield replies(put(A, "green"), version=first["version"])


@bug("tags", TAGS)
def new_value_with_old_tag() -> Script:
    first = yield put(A, "red")
    yield put(A, "green")
    yield replies(get(A), version=first["version"])


@bug("tags", ("tags",))
def tag_reused_after_delete() -> Script:
    first = yield put(A, "red")
    yield delete(A)
    yield replies(put(A, "green"), version=first["version"])


@bug("revisions", REVISIONS)
def stale_read() -> Script:
    yield put(A, "red")
    old = yield get(A)
    yield put(A, "green")
    yield replies(get(A), **old)


@bug("revisions", REVISIONS)
def duplicate_revision() -> Script:
    first = yield put(A, "red")
    yield replies(put(B, "green"), version=first["version"], revision=first["revision"])


@bug("revisions", REVISIONS)
def revision_decreases() -> Script:
    first = yield from fill()
    yield replies(get(A), revision=first)


@bug("revisions", REVISIONS, "conditions")
def aba_accepted() -> Script:
    first = yield put(A, "red")
    yield put(A, "red")
    yield ignores("if_version", put(A, "green", if_version=first["version"]))


@bug("revisions", REVISIONS, "metadata")
def creation_survives_delete() -> Script:
    first = yield put(A, "red")
    yield delete(A)
    yield put(A, "green")
    yield replies(get(A), created=first["version"])


@bug("ranges", ANY, "ranges")
def range_omits_key() -> Script:
    yield from fill()
    yield runs_as(scan(), call("range", keys=[A, C]))


@bug("ranges", ANY, "ranges")
def range_lists_deleted_key() -> Script:
    yield from fill()
    old = yield scan()
    yield delete(B)
    yield replies(scan(), **entry_of(old))


@bug("ranges", ANY, "ranges")
def range_includes_end() -> Script:
    yield from fill()
    yield runs_as(call("range", start=A, end=C), scan())


@bug("ranges", ANY, "ranges")
def limit_skips_least_key() -> Script:
    yield from fill()
    yield runs_as(scan(limit=1), call("range", keys=[B, C], limit=1))


@bug("ranges", ANY, "listings")
def listing_lags() -> Script:
    yield from fill()
    yield runs_as(scan(atomic=False), call("range", keys=[A, B]))


@bug("past", REVISIONS, "past")
def past_read_sees_present() -> Script:
    first = yield put(A, "red")
    yield put(A, "green")
    yield ignores("at", get(A, at=first["version"]))


@bug("past", REVISIONS, "past")
def past_range_omits_deleted_key() -> Script:
    first = yield put(A, "red")
    yield delete(A)
    yield ignores("at", scan(at=first["version"]))


@bug("past", REVISIONS, "past")
def compacted_revision_served() -> Script:
    first = yield put(A, "red")
    second = yield put(B, "green")
    yield call("compact", at=second["version"])
    yield ignores("at", get(A, at=first["version"]))


@bug("past", REVISIONS, "past")
def acknowledged_revision_is_future() -> Script:
    first = yield put(A, "red")
    yield skips(get(A, at=first["version"]), error="future")


@bug("transactions", ANY, "transactions")
def second_guard_ignored() -> Script:
    yield from fill()
    guards = [{"key": A, "value": "red"}, {"key": B, "value": "red"}]
    yield runs_as(txn(guards, put(C, "gold")), txn(guards[:1], put(C, "gold")))


@bug("transactions", ANY, "transactions")
def partial_commit() -> Script:
    yield from fill()
    half = runs_as(txn([], put(A, "gold"), put(B, "gold")), txn([], put(A, "gold")))
    yield edits("results", half, lambda results: [*results, {"succeeded": True}])
    yield get(B)


@bug("transactions", ANY, "transactions")
def own_write_unseen() -> Script:
    yield put(A, "red")
    swapped = runs_as(txn([], put(A, "green"), get(A)), txn([], get(A), put(A, "green")))
    yield edits("results", swapped, lambda results: results[::-1])


@bug("transactions", REVISIONS, "transactions")
def stale_guard_accepted() -> Script:
    first = yield put(A, "red")
    guards = [{"key": A, "version": first["version"]}]
    yield txn(guards, put(A, "green"))
    yield ignores("if", txn(guards, put(A, "blue")))


@bug("expiry", ANY, "expiry")
def expires_early() -> Script:
    yield runs_as(put(A, "red", ttl=10), put(A, "red", ttl=1))
    yield 2
    yield get(A)


@bug("expiry", ANY, "expiry")
def outlives_ttl() -> Script:
    yield ignores("ttl", put(A, "red", ttl=2))
    yield 4
    yield get(A)


@bug("expiry", ANY, "expiry")
def expired_value_returns() -> Script:
    yield put(A, "red", ttl=2)
    old = yield get(A)
    yield 2
    yield get(A)
    yield replies(get(A), **entry_of(old))


@bug("expiry", ANY, "expiry")
def overwrite_keeps_ttl() -> Script:
    yield put(A, "red", ttl=2)
    yield runs_as(put(A, "green"), put(A, "green", ttl=2))
    yield 3
    yield get(A)


@bug("expiry", ANY, "expiry")
def extension_lost() -> Script:
    yield put(A, "red", ttl=2)
    yield skips(call("expire", key=A, ttl=30), succeeded=True)
    yield 3
    yield get(A)


@bug("leases", ANY, "leases")
def key_survives_revoke() -> Script:
    yield call("grant", lease=LEASE, ttl=30)
    yield ignores("lease", put(A, "red", lease=LEASE))
    yield call("revoke", lease=LEASE)
    yield get(A)


@bug("leases", ANY, "leases")
def renewal_lost() -> Script:
    yield call("grant", lease=LEASE, ttl=6)
    yield put(A, "red", lease=LEASE)
    yield 4
    yield skips(call("renew", lease=LEASE), succeeded=True)
    yield 2.5
    yield get(A)


@bug("leases", ANY, "leases")
def expired_lease_renewed() -> Script:
    yield ignores("ttl", call("grant", lease=LEASE, ttl=2))
    yield 4
    yield call("renew", lease=LEASE)


@bug("leases", ANY, "leases")
def revoke_deletes_detached_key() -> Script:
    yield call("grant", lease=LEASE, ttl=30)
    yield put(A, "red", lease=LEASE)
    yield runs_as(put(A, "green"), put(A, "green", lease=LEASE))
    yield call("revoke", lease=LEASE)
    yield get(A)


@bug("leases", ANY, "leases")
def lease_expires_key_by_key() -> Script:
    yield call("grant", lease=LEASE, ttl=2)
    yield put(A, "red", lease=LEASE)
    yield ignores("lease", put(B, "green", lease=LEASE))
    yield 2
    yield get(A)
    yield get(B)


@bug("watches", REVISIONS, "watches")
def event_dropped() -> Script:
    first = yield from fill()
    yield edits("events", watch(first), lambda events: events[::2])


@bug("watches", REVISIONS, "watches")
def event_repeated() -> Script:
    first = yield from fill()
    yield edits("events", watch(first), lambda events: events[:1] + events)


@bug("watches", REVISIONS, "watches")
def events_reordered() -> Script:
    first = yield from fill()
    yield edits("events", watch(first), lambda events: events[::-1])


@bug("watches", REVISIONS, "watches")
def gap_on_resume() -> Script:
    first = yield from fill()
    response = yield watch(first)
    yield delete(A)
    last = yield put(B, "gold")
    yield runs_as(watch(response["progress"] + 1, stream=2), watch(last["version"]))


@bug("watches", REVISIONS, "watches")
def progress_before_event() -> Script:
    first = yield from fill()
    yield edits("events", watch(first), lambda events: events[:-1])
