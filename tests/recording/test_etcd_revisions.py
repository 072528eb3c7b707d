"""The workload `revisions` on a real etcd."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import pytest

from dscheck import Verdict, read, verify
from dscheck.recording.systems.key_value.etcd import Etcd
from dscheck.recording.systems.key_value.etcd_gateway import GatewayError, GatewayStream
from dscheck.recording.systems.key_value.etcd_store import EtcdStore
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads import revisions
from recording.available import NEEDS_NETWORK, system_param
from recording.conftest import TIMEOUT_SECONDS
from recording.test_record import record_run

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


def test_a_renewal_is_binding_only_in_the_term_of_its_grant(store):
    store.call("get", {"key": "a"})
    store.call("grant", {"lease": 7, "ttl": 10_000})
    assert store.call("renew", {"lease": 7}) == {"succeeded": True}
    store.session.close()
    store.session._system.servers[0].kill()
    store.session._system.launch()
    with pytest.raises(GatewayError, match="the leader has changed"):
        store.call("renew", {"lease": 7})
