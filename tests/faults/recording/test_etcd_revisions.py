"""The workload `revisions` on a real etcd."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from itertools import count
from random import Random

import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.systems.findings import ProtocolError
from dscheck.recording.systems.key_value.etcd import Etcd
from dscheck.recording.systems.key_value.etcd_gateway import GatewayStream
from dscheck.recording.systems.key_value.etcd_store import EtcdStore
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads import revisions
from dscheck.recording.workloads.revision_calls import read_range
from dscheck.recording.workloads.watcher import Watcher
from dscheck.recording.workloads.workload import Client, Progress
from faults.recording.available import NEEDS_NETWORK, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.test_record import record_run

pytestmark = system_param("etcd").marks


@pytest.fixture(autouse=True)
def avoid_known_bugs(monkeypatch: pytest.MonkeyPatch) -> None:
    """Compact only at puts: Debian's etcd loses a deletion that has the revision of a compaction."""

    def compact(actor) -> None:
        puts = actor._client.memory.setdefault("puts", [])
        puts.append(actor._put()["revision"])
        actor._call("compact", at=puts[len(puts) // 3])

    monkeypatch.setattr(revisions._Actor, "_compact", compact)
    monkeypatch.setattr(Etcd, "election_seconds", 1.5)


@pytest.fixture
def store(monkeypatch: pytest.MonkeyPatch) -> Iterator[EtcdStore]:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    with Etcd.started() as system, closing(system.session()) as session:
        yield EtcdStore(session)


@pytest.fixture
def client(store: EtcdStore) -> Iterator[Client]:
    """A client of a store that has the keys a to d, at the revisions 2 to 5."""
    for key in "abcd":
        store.call("put", {"key": key, "value": key})
    with Recorder(no_effect=NoEffect) as recorder:
        yield Client(store.session, recorder, Random(0), Progress(), count(1))


@NEEDS_NETWORK
def test_linearizable_reads_hold_under_faults(tmp_path):
    faults = ("kill:leader", "partition:leader")
    history = read(record_run(tmp_path, "etcd", "revisions", nodes=3, faults=faults, rate=300))
    assert {"txn", "range", "grant", "watch"} <= set(history.functions)
    assert (history.hints["versions"], history.hints["late"]) == ("consecutive", "inf")
    result = verify(history)
    assert result.verdict is Verdict.HOLDS, str(result)


@NEEDS_NETWORK
def test_serializable_reads_are_stale(tmp_path):
    def verdict(seed: int) -> Verdict:
        options = {"nodes": 3, "faults": ("partition:follower",), "seed": seed, "clients": 24, "rate": 300}
        return verify(
            record_run(tmp_path / str(seed), "etcd", "revisions", "serializable", **options)
        ).verdict

    assert Verdict.VIOLATED in map(verdict, range(5)), "a client must read from that node at the right time"


def test_a_run_without_events_does_not_hold(tmp_path, monkeypatch):
    monkeypatch.setattr(GatewayStream, "count_replies", lambda _: 0)
    monkeypatch.setattr(Watcher, "catch_up", lambda _: None)
    monkeypatch.setattr(revisions.Revisions, "finish", lambda *_: None)
    result = verify(record_run(tmp_path, "etcd", "revisions", rate=100))
    assert (result.verdict, "no watch succeeded" in str(result)) == (Verdict.UNDECIDED, True)


def test_refusals_are_results(store):
    assert store.call("put", {"key": "a", "value": "1", "lease": 7}) == {"error": "no-lease"}
    assert store.call("revoke", {"lease": 7}) == {"succeeded": False}
    assert store.call("get", {"key": "a", "at": 2}) == {"error": "future"}
    assert store.call("put", {"key": "a", "value": "2"}) == {"previous": None, "revision": 2}
    store.call("compact", {"at": 2})
    assert store.call("get", {"key": "a", "at": 1}) == {"error": "compacted"}
    store.is_shared = True
    with pytest.raises(NoEffect):
        store.call("get", {"key": "a", "at": 1})


def test_a_renewal_after_an_election_is_recorded_as_answered(store):
    store.call("grant", {"lease": 7, "ttl": 10_000})
    store.session.close()
    store.session._system.servers[0].kill()
    store.session._system.launch()
    store.call("get", {"key": "a"})
    assert store.call("renew", {"lease": 7}) == {"succeeded": True}


@pytest.mark.parametrize(
    ("reply", "problem"),
    [
        (None, "fell silent before revision 4"),
        ({"canceled": True}, "without cause"),
        ({"canceled": True, "compact_revision": 3}, "needs only those from 4 on"),
        ({"canceled": True, "compact_revision": 5}, "revision 4 can still be read"),
        ({"canceled": True, "compact_revision": 9}, "revision 8 does not exist yet"),
    ],
)
def test_a_watch_must_not_end_without_cause(store, client, reply, problem, monkeypatch):
    monkeypatch.setattr("dscheck.recording.workloads.watcher.GRACE_SECONDS", 0)
    monkeypatch.setattr(GatewayStream, "receive", lambda *_: reply)
    store.call("compact", {"at": 3})
    with pytest.raises(ProtocolError, match=problem):
        Watcher(client, {"prefix": ""}, 4).catch_up()


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_watch_resumes_after_a_compaction(store, client, is_shared):
    store.call("compact", {"at": 4})
    watcher = Watcher(client, {"prefix": ""}, 2)
    watcher._store.is_shared = is_shared
    watcher.catch_up()
    assert client.recorder.history.calls("watch").any()


def test_short_pages_are_continued(store, client, monkeypatch):
    for element in range(3):
        store.session.add(element)
    run = store.session.run
    monkeypatch.setattr(store.session, "run", lambda path, body: run(path, {**body, "limit": 1}))
    assert store.session.elements() == [0, 1, 2]
    assert [entry["key"] for entry in read_range(client, store, {"prefix": ""})] == [*"abcd"]
