"""`dscheck models --search` finds the field's standard terms."""

from __future__ import annotations

import pytest

from dscheck.cli.model_search import search_models

TERMS = {
    "MVCC": "snapshot_isolation",
    "SSI": "snapshot_isolation",
    "write skew": "isolation",
    "serializability": "isolation",
    "prewrite": "percolator",
    "timestamp": "percolator",
    "external consistency": "truetime_commit_wait",
    "compare-and-swap": "table_format_commit",
    "CAS": "lost_update",
    "OCC": "event_store",
    "3PC": "three_phase_commit",
    "state machine replication": "raft",
    "joint consensus": "raft_membership",
    "view change": "viewstamped_replication",
    "BFT": "byzantine_broadcast",
    "leader election": "ring_election",
    "mutual exclusion": "peterson",
    "logical clock": "lamport_mutex",
    "linearizability": "abd_register",
    "ISR": "kafka_replication",
    "high watermark": "kafka_replication",
    "sloppy quorum": "read_repair",
    "hinted handoff": "read_repair",
    "CAP": "read_repair",
    "anti-entropy": "version_vectors",
    "vector clock": "version_vectors",
    "CRDT": "crdt_counter",
    "OR-Set": "crdt_set",
    "LWW": "last_write_wins",
    "HLC": "last_write_wins",
    "incarnation": "gossip_membership",
    "RPO": "multi_region_failover",
    "fencing token": "lease_lock",
    "exactly-once": "idempotent_receiver",
    "idempotency key": "payment_ledger",
    "compensating transaction": "saga",
    "DLQ": "work_queue",
    "thundering herd": "cache_stampede",
    "backpressure": "load_levelling_queue",
    "TTL": "dns_failover",
    "TOCTOU": "dns_enactors",
    "read-your-writes": "cqrs_projection",
    "replication lag": "read_replica_cache",
    "feature flag": "config_rollout",
    "blue-green": "strangler_cutover",
    "backfill": "schema_migration",
    "service discovery": "service_registry",
}


@pytest.mark.sampled(47, ci=10)
@pytest.mark.parametrize(("term", "model"), TERMS.items())
def test_standard_term_finds_its_model(term: str, model: str) -> None:
    assert model in [match.name for match in search_models(term)]


@pytest.mark.slow
def test_only_an_unknown_word_is_a_prefix() -> None:
    assert search_models("idempot")[0].name == "idempotent_receiver"
    assert "bulkhead" not in [match.name for match in search_models("OCC")], "it would match occupies"


@pytest.mark.slow
def test_phrase_ranks_above_its_separate_words() -> None:
    assert {match.name for match in search_models("write skew")[:2]} == {"isolation", "snapshot_isolation"}
