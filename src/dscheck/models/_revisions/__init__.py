"""The changes of catalogue models since their first release.

A released model never changes in place. A change makes a new *model revision*, and the former one stays
available for stored files and for users' subclasses. For example, revision 2 of `bulkhead` adds the property
`within_size`, and revision 1 is the same class without it.

To make a revision, append a `Change` to the model's entry. If it is a correction, its `undone_by` names a
module `MODEL_N.py` of this package, which restores revision N. That module's `MIXINS` are subclasses of the
model, of a mutant or of a node class, and override what has changed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from dscheck.checker.notation.revisions import Change

CHANGES: Final[Mapping[str, tuple[Change, ...]]] = {
    "abd_register": (Change(advisory="propagates"),),
    "batch_transactions": (Change(advisory="times_out_in_progress is_refused"),),
    "bulkhead": (Change(advisory="within_size"),),
    "byzantine_broadcast": (Change(advisory="traitors_take_effect"),),
    "change_feed": (Change(required="only_committed", advisory="in_order rolls_back"),),
    "circuit_breaker": (Change(required="open_rejects", advisory="opens_at_the_threshold outcomes_count"),),
    "cqrs_projection": (Change(advisory="one_is_live reads_the_last_write"),),
    "crdt_set": (Change(advisory="tombstones_hide"),),
    "cursor_pagination": (Change(advisory="finishes"),),
    "dual_write": (Change(advisory="logged_once"),),
    "dynamo_transactions": (Change(advisory="in_timestamp_order ledger_is_final reads_a_write"),),
    "gossip_membership": (Change(advisory="only_owner_increments"),),
    "hanging_transaction": (Change(advisory="commits_after_a_marker"),),
    "idempotent_receiver": (
        Change(
            advisory="within_window",
            correction="its network loses and duplicates messages, and the sender retries",
            undone_by="idempotent_receiver_1",
        ),
    ),
    "isolation": (
        Change(required="serializable", advisory="reads_a_snapshot reads_a_commit", helpers="precedes"),
    ),
    "leader_lease": (Change(advisory="renews successor_has_the_write"),),
    "load_levelling_queue": (Change(advisory="sheds_all_expired sheds_only_expired absorbs_a_burst"),),
    "multi_paxos": (Change(advisory="chooses_commands"),),
    "multi_region_failover": (Change(advisory="only_the_primary_writes all_replicated"),),
    "parallel_commit": (Change(advisory="commits_in_the_last_attempt"),),
    "paxos_commit": (Change(advisory="aborts_after_a_takeover"),),
    "payment_ledger": (Change(required="no_overdraft", advisory="only_on_request"),),
    "peterson": (Change(advisory="enters_without_contention releases"),),
    "primary_backup": (Change(advisory="acknowledges"),),
    "quorum_register": (Change(advisory="propagates"),),
    "raft": (
        Change(
            advisory="follower_commits changes_leader",
            correction="its properties cover the history of a run",
            undone_by="raft_1",
        ),
    ),
    "raft_membership": (
        Change(
            required="state_machine_safety members_are_distinct election_safety",
            advisory="adds_a_server",
            correction="leader_completeness covers the leader of the commit's own term",
            undone_by="raft_membership_1",
        ),
    ),
    "raft_prevote": (
        Change(required="election_restriction", advisory="only_leaders_write replicates election_fails"),
    ),
    "read_replica_cache": (Change(required="nothing_invented"),),
    "ring_election": (Change(advisory="terminates"),),
    "saga": (Change(required="outcome_is_final commits", advisory="compensates"),),
    "schema_migration": (Change(advisory="stays_dropped"),),
    "service_registry": (Change(required="healthy_stay_listed can_be_called"),),
    "shard_migration": (Change(required="nothing_invented"),),
    "snapshot_isolation": (Change(advisory="commits_once reads_a_write aborts"),),
    "split_brain": (Change(advisory="successor_writes"),),
    "strangler_cutover": (Change(required="nothing_invented"),),
    "table_format_commit": (
        Change(
            required="terminates",
            advisory="lists_only_commits outcome_is_final collects_an_orphan",
            correction="a job need not fail",
            undone_by="table_format_commit_1",
        ),
    ),
    "three_phase_commit": (Change(required="validity non_blocking"),),
    "transactional_outbox": (Change(advisory="outbox_drains"),),
    "truetime_commit_wait": (
        Change(
            advisory="run_in_sequence",
            correction="commit wait was one tick too short",
            undone_by="truetime_commit_wait_1",
        ),
    ),
    "url_frontier": (Change(advisory="stored_once"),),
    "viewstamped_replication": (
        Change(
            advisory="normal_in_its_view append_only commits_without_a_replica follows_a_new_view recovers",
            correction="nothing_lost covers backups, and the view of the commit",
            undone_by="viewstamped_replication_1",
        ),
    ),
    "webhook_delivery": (Change(advisory="all_acknowledged"),),
    "work_queue": (Change(advisory="respects_delivery_limit settled_is_final"),),
    "write_through": (Change(required="writes_through", advisory="loads_after_a_miss"),),
    "xa_recovery": (Change(required="outcome_is_final", advisory="log_is_truncated"),),
}
"""By model. The first change leads from revision 1 to revision 2."""
