"""Bugs that leave no deadlock and break no pairwise invariant are still caught at the default size."""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore, receive, require
from dscheck.models.commit import three_phase_commit as tpc
from dscheck.models.consensus import multi_paxos
from dscheck.models.consensus import raft_membership as membership
from dscheck.models.replication import viewstamped_replication as vr
from dscheck.models.transactions import isolation, truetime_commit_wait


class StartsAViewTwice(vr.ViewstampedReplication):
    def on_do_view_change(self, r: vr.Replica, m: vr.DoViewChange) -> None:
        require(self.takes_part(r))
        r.status = "view change"
        super().on_do_view_change(r, m)


class HasNoPredicateLocks(isolation.Isolation):
    def may_commit(self, t: isolation.Transaction, row: isolation.Row) -> bool:
        return super().may_commit(t, row) or self.was_missing(t, row)


class PollsTheCoordinator(tpc.ThreePhaseCommit):
    def abort(self, p: tpc.Participant) -> None:
        if p.state != "prepared" or self.coordinator.up:
            super().abort(p)


class KeepsItsTerm(membership.RaftMembership):
    def become_follower(self, s: membership.Server, term: int) -> None:
        super().become_follower(s, s.term if s.leads or s.log[-1].term == 1 else term)


class CommitsUnstored(membership.RaftMembership):
    def is_replicated(self, s: membership.Server) -> bool:
        return True


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("model", "name"),
    [
        (StartsAViewTwice, "nothing_lost"),
        (HasNoPredicateLocks, "serializable"),
        (PollsTheCoordinator, "non_blocking"),
        (KeepsItsTerm, "election_safety"),
        (CommitsUnstored, "state_machine_safety"),
    ],
)
def test_a_property_catches_the_bug(model: type[Model], name: str) -> None:
    result = explore(model(), properties=[name])
    assert result.finding is not None
    assert (result.verdict, result.finding.name) == (Verdict.VIOLATED, name)


def test_commit_wait_gives_strictly_increasing_timestamps() -> None:
    assert explore(truetime_commit_wait.TruetimeCommitWait(uncertainty=0))
    assert explore(truetime_commit_wait.CommitWaitOffByOne(uncertainty=0)).verdict is Verdict.VIOLATED


class NeverLeads(multi_paxos.MultiPaxos):
    @receive
    def on_promise(self, s: multi_paxos.Server, promises: tuple[multi_paxos.Promise, ...]) -> None:
        require(False)


@pytest.mark.slow
def test_only_a_crash_excuses_a_gap_in_the_log() -> None:
    assert explore(NeverLeads(servers=2), properties=["no_permanent_gap"]).verdict is Verdict.VIOLATED
