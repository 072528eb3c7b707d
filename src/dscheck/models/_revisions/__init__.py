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
    "abd_register": (Change(properties="propagates"),),
    "batch_transactions": (Change(properties="times_out_in_progress is_refused"),),
    "bulkhead": (Change(properties="within_size"),),
    "byzantine_broadcast": (Change(properties="traitors_take_effect"),),
    "change_feed": (Change(properties="only_committed in_order rolls_back"),),
    "circuit_breaker": (Change(properties="open_rejects opens_at_the_threshold outcomes_count"),),
    "cqrs_projection": (Change(properties="one_is_live reads_the_last_write"),),
    "crdt_set": (Change(properties="tombstones_hide"),),
    "cursor_pagination": (Change(properties="finishes"),),
    "dual_write": (Change(properties="logged_once"),),
    "dynamo_transactions": (Change(properties="in_timestamp_order ledger_is_final reads_a_write"),),
    "gossip_membership": (Change(properties="only_owner_increments"),),
    "hanging_transaction": (Change(properties="commits_after_a_marker"),),
    "idempotent_receiver": (
        Change(
            properties="within_window",
            correction="its network loses and duplicates messages, and the sender retries",
            undone_by="idempotent_receiver_1",
        ),
    ),
    "isolation": (Change(properties="serializable reads_a_snapshot reads_a_commit", helpers="precedes"),),
    "leader_lease": (Change(properties="renews successor_has_the_write"),),
    "load_levelling_queue": (Change(properties="sheds_all_expired sheds_only_expired absorbs_a_burst"),),
    "multi_paxos": (Change(properties="chooses_commands"),),
    "multi_region_failover": (Change(properties="only_the_primary_writes all_replicated"),),
    "parallel_commit": (Change(properties="commits_in_the_last_attempt"),),
    "paxos_commit": (Change(properties="aborts_after_a_takeover"),),
    "payment_ledger": (Change(properties="no_overdraft only_on_request"),),
    "peterson": (Change(properties="enters_without_contention releases"),),
    "primary_backup": (Change(properties="acknowledges"),),
    "quorum_register": (Change(properties="propagates"),),
    "raft": (
        Change(
            properties="follower_commits changes_leader",
            correction="its properties cover the history of a run",
            undone_by="raft_1",
        ),
    ),
    "raft_membership": (
        Change(
            properties="state_machine_safety members_are_distinct election_safety adds_a_server",
            correction="leader_completeness covers the leader of the commit's own term",
            undone_by="raft_membership_1",
        ),
    ),
    "raft_prevote": (Change(properties="election_restriction only_leaders_write replicates election_fails"),),
    "read_replica_cache": (Change(properties="nothing_invented"),),
    "ring_election": (Change(properties="terminates"),),
    "saga": (Change(properties="outcome_is_final commits compensates"),),
    "schema_migration": (Change(properties="stays_dropped"),),
    "service_registry": (Change(properties="healthy_stay_listed can_be_called"),),
    "shard_migration": (Change(properties="nothing_invented"),),
    "snapshot_isolation": (Change(properties="commits_once reads_a_write aborts"),),
    "split_brain": (Change(properties="successor_writes"),),
    "strangler_cutover": (Change(properties="nothing_invented"),),
    "table_format_commit": (
        Change(
            properties="terminates lists_only_commits outcome_is_final collects_an_orphan",
            correction="a job need not fail",
            undone_by="table_format_commit_1",
        ),
    ),
    "three_phase_commit": (Change(properties="validity non_blocking"),),
    "transactional_outbox": (Change(properties="outbox_drains"),),
    "truetime_commit_wait": (
        Change(
            properties="run_in_sequence",
            correction="commit wait was one tick too short",
            undone_by="truetime_commit_wait_1",
        ),
    ),
    "url_frontier": (Change(properties="stored_once"),),
    "viewstamped_replication": (
        Change(
            properties="normal_in_its_view append_only commits_without_a_replica follows_a_new_view recovers",
            correction="nothing_lost covers backups, and the view of the commit",
            undone_by="viewstamped_replication_1",
        ),
    ),
    "webhook_delivery": (Change(properties="all_acknowledged"),),
    "work_queue": (Change(properties="respects_delivery_limit settled_is_final"),),
    "write_through": (Change(properties="writes_through loads_after_a_miss"),),
    "xa_recovery": (Change(properties="outcome_is_final log_is_truncated"),),
}
"""By model. The first change leads from revision 1 to revision 2."""
