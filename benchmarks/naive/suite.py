"""The models of the benchmark, with their sizes."""

from __future__ import annotations

from typing import Final, NamedTuple


class Case(NamedTuple):
    model: str
    """The name of the model's class."""
    params: dict[str, int]
    """A size at which the search by hand takes 0.3 to 2 CPU seconds."""
    small: dict[str, int]
    """A size for tests."""


CASES: Final = {
    "paxos_natural": Case("Paxos", {"n": 3}, {"n": 1}),
    "paxos_tuned": Case("TunedPaxos", {"n": 3}, {"n": 1}),
    "commit": Case("Commit", {"n": 7}, {"n": 2}),
    "causal_broadcast": Case("CausalBroadcast", {"n": 3, "total": 5}, {"n": 2, "total": 3}),
    "gossip": Case("Gossip", {"n": 3, "limit": 3}, {"n": 2, "limit": 2}),
    "load_balancing": Case("LoadBalancing", {"n": 6, "limit": 14}, {"n": 3, "limit": 3}),
    "robots": Case("Robots", {"n": 4, "side": 4}, {"n": 2, "side": 2}),
    "scheduler": Case("Scheduler", {"n": 3, "jobs": 5}, {"n": 2, "jobs": 2}),
    "snapshot_isolation": Case("SnapshotIsolation", {"n": 3, "versions": 2}, {"n": 2, "versions": 1}),
    "wait_for_graph": Case("WaitForGraph", {"n": 5, "most": 5}, {"n": 3, "most": 3}),
    "barrier": Case("Turnstiles", {"n": 6}, {"n": 2}),
    "waiting_line": Case("WaitingLine", {"n": 5}, {"n": 2}),
    "semaphore": Case("Semaphore", {"n": 5, "permits": 6}, {"n": 2, "permits": 2}),
    "life": Case("Life", {"rows": 4, "columns": 4}, {"rows": 2, "columns": 2}),
    "job_tracker": Case("JobTracker", {"n": 3, "jobs": 7}, {"n": 2, "jobs": 2}),
    "consumer_group": Case("ConsumerGroup", {"n": 4, "partitions": 6}, {"n": 2, "partitions": 2}),
    "lease_table": Case("Leases", {"n": 2, "resources": 5}, {"n": 1, "resources": 2}),
}
"""By the name of the module in `models/`."""
