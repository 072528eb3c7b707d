"""The cost of searching each catalogue model: `python -m benchmarks.catalogue [NAME ...]`."""

from __future__ import annotations

import inspect
import sys
from time import process_time
from typing import Final

from dscheck import Verdict, explore, models
from dscheck.checker.catalogue import model_class

DEPTHS: Final = {"raft": 12}
"""Depth limits for models that are too large to search exhaustively."""

LARGE_SIZES: Final[dict[str, tuple[dict[str, int], int | None]]] = {
    "abd_register": ({"servers": 4, "writers": 2}, 19),
    "bakery": ({"nodes": 3, "turns": 3}, None),
    "batch_transactions": ({"items": 3, "refusals": 2, "timeouts": 2}, None),
    "bulkhead": ({"orders": 6, "reviews": 6}, None),
    "byzantine_broadcast": ({"processes": 7}, 18),
    "cache_aside": ({"readers": 5, "writers": 5}, 18),
    "cache_stampede": ({"clients": 8}, None),
    "chain_replication": ({"servers": 5, "clients": 3, "failures": 2}, None),
    "change_feed": ({"transactions": 11}, None),
    "chat_ordering": ({"phones": 4}, 24),
    "circuit_breaker": ({"callers": 5, "errors": 5}, None),
    "config_rollout": ({"servers": 16}, None),
    "consistent_hashing": ({"servers": 4, "keys": 5, "clients": 2, "changes": 3}, None),
    "consumer_group": ({"consumers": 4, "records": 3, "generations": 4}, None),
    "cqrs_projection": ({"clients": 4, "comments": 4}, None),
    "crdt_counter": ({"replicas": 4}, 7),
    "crdt_set": ({"devices": 4, "additions": 3}, 7),
    "cursor_pagination": ({"rows": 7}, None),
    "dns_enactors": ({"enactors": 6, "plans": 7}, None),
    "dns_failover": ({"clients": 8, "ttl": 8}, 14),
    "dual_write": ({"requests": 6, "timeouts": 5}, None),
    "dynamo_transactions": ({"writers": 3, "items": 3, "readers": 2}, 33),
    "etcd_raft": ({}, None),
    "event_store": ({"customers": 5, "seats": 3}, 19),
    "ewd998": ({"nodes": 4}, None),
    "feed_fanout": ({"posts": 4, "readers": 2}, 18),
    "file_sync": ({"devices": 3}, None),
    "gossip_membership": ({"members": 4, "mistakes": 2}, 9),
    "hanging_transaction": ({"transactions": 4, "partitions": 3}, 20),
    "id_generator": ({"servers": 4, "ids": 5, "room": 4, "ticks": 4, "corrections": 2}, 13),
    "idempotent_receiver": ({"orders": 8}, None),
    "isolation": ({"transactions": 3}, 5),
    "kafka_replication": ({"brokers": 4}, 16),
    "lamport_mutex": ({"nodes": 3}, None),
    "last_write_wins": ({"replicas": 4, "writes": 3}, None),
    "leader_lease": ({"servers": 4, "ttl": 5}, None),
    "lease_lock": ({"clients": 4, "leases": 4}, 22),
    "load_levelling_queue": ({"room": 18, "burst": 11, "bursts": 5, "patience": 4}, None),
    "lost_update": ({"clients": 5, "updates": 4}, None),
    "multi_paxos": ({"servers": 4}, 10),
    "multi_region_failover": ({"writes": 11}, None),
    "notification_dedup": ({"parcels": 5, "pool": 4}, 22),
    "parallel_commit": ({"keys": 4, "attempts": 3, "finders": 2}, 22),
    "paxos": ({"nodes": 4}, 11),
    "paxos_commit": ({}, 16),
    "payment_ledger": ({"requests": 9}, 12),
    "percolator": ({"writers": 3}, 22),
    "peterson": ({"nodes": 4}, 32),
    "primary_backup": ({"servers": 4}, None),
    "quorum_register": ({"servers": 4, "writes": 2}, 27),
    "raft": ({}, 14),
    "raft_membership": ({}, 6),
    "raft_prevote": ({"servers": 4}, 5),
    "rate_limiter": ({"gateways": 5, "limit": 10000}, None),
    "read_repair": ({"writes": 25}, None),
    "read_replica_cache": ({"readers": 4, "writes": 4}, None),
    "resharding": ({"rows": 5, "writes": 5}, 21),
    "ricart_agrawala": ({"nodes": 3, "turns": 3}, None),
    "ring_election": ({"nodes": 6}, None),
    "saga": ({"services": 3}, None),
    "saga_orchestrator": ({"services": 4}, None),
    "schema_migration": ({"servers": 12}, None),
    "search_refresh": ({"changes": 9}, None),
    "service_registry": ({"instances": 4, "clients": 2}, 10),
    "shard_migration": ({"servers": 4, "writes": 4, "moves": 3}, 30),
    "single_copy_register": ({"clients": 5}, 13),
    "snapshot_isolation": ({"transactions": 3, "keys": 3}, None),
    "split_brain": ({"servers": 5}, None),
    "strangler_cutover": ({"facades": 5, "writes": 5}, None),
    "table_format_commit": ({"jobs": 6}, 15),
    "three_phase_commit": ({"participants": 6}, 6),
    "transactional_outbox": ({"orders": 4, "consumers": 3}, 15),
    "truetime_commit_wait": ({"transactions": 3, "uncertainty": 2}, 16),
    "two_phase_commit": ({"nodes": 10}, None),
    "url_frontier": ({"pages": 7, "fetchers": 5}, None),
    "version_vectors": ({"replicas": 3, "clients": 3}, None),
    "viewstamped_replication": ({}, None),
    "voting": ({"nodes": 4}, 7),
    "webhook_delivery": ({"changes": 5}, None),
    "work_queue": ({"jobs": 3, "pool": 3, "tries": 3}, 49),
    "write_through": ({"clients": 4, "writes": 4}, None),
    "xa_recovery": ({"databases": 8}, None),
}
"""The parameters and the depth limit with which a search takes about a second, and at most ten."""

HEAD: Final = """\
| model | property | mutants, with counterexample lengths | states | CPU-seconds | Python calls |
|---|---|---|--:|--:|--:|"""


def row(name: str) -> str:
    """Search a model at its default size and return its table row.

    Counterexample lengths are the pinned ones.
    """
    model, depth, start = model_class(name), DEPTHS.get(name), process_time()
    result = explore(model, depth=depth)
    seconds = process_time() - start
    if result.verdict is not Verdict.HOLDS:
        sys.exit(result.sentence())
    cells = (
        f"`{name} --depth {depth}`" if depth else f"`{name}`",
        inspect.getdoc(model).partition("\n\n")[0].replace("\n", " "),
        ", ".join(f"{mutant.__name__} {mutant.caught.steps}" for mutant in model.mutants),
        f"{result.states:,}",
        f"{seconds:.2f}",
        f"{result.python_calls:,}",
    )
    return f"| {' | '.join(cells)} |"


if __name__ == "__main__":
    print(HEAD)
    for name in sys.argv[1:] or models.names():
        print(row(name), flush=True)
