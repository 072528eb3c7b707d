"""Raft's properties cover the history of a run, so they catch bugs whose evidence is gone from the state."""

from __future__ import annotations

import pytest

from dscheck import action, explore, follow, require, volatile
from dscheck.models.consensus.raft import AppendEntries, Entry, Raft, Server


class DisklessServer(Server):
    log: tuple[Entry, ...] = volatile(())


class LosesItsLog(Raft):
    server = DisklessServer


class StepsDownAndDropsItsVote(Raft):
    @action
    def check_quorum(self, s: Server) -> None:
        require(s.role == "leader")
        self.become_follower(s)
        s.voted_for = None


class FollowersReplicate(Raft):
    def append_entries(self, s: Server, to: Server) -> None:
        require(s is not to)
        s.send(to, AppendEntries(term=s.term, prev=0, prev_term=0, entries=s.log[:1], commit=0))


def test_a_follower_that_sends_its_entries_is_caught() -> None:
    steps = []
    for leader, voter in (("s1", "s2"), ("s2", "s3")):
        steps += [("timeout", leader), ("on_request_vote", voter), ("on_vote", leader)]
        steps += [("become_leader", leader), ("client_request", leader)]
    steps += [("on_request_vote", "s1"), ("append_entries", "s1", "s2"), ("on_append", "s2")]
    log = [{"action": action, "args": args} for action, *args in steps]
    assert follow(FollowersReplicate, log[:-1])
    assert "violates leader_append_only" in str(follow(FollowersReplicate, log))


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("name", ["leader_completeness", "state_machine_safety"])
def test_a_log_that_is_lost_on_all_servers_is_caught(name: str) -> None:
    result = explore(LosesItsLog(nodes=2, crashes=2), properties=[name])
    assert result.finding is not None
    assert result.finding.name == name


@pytest.mark.slow
def test_two_successive_leaders_of_one_term_are_caught() -> None:
    result = explore(StepsDownAndDropsItsVote(terms=1, crashes=0))
    assert result.finding is not None
    assert result.finding.name == "election_safety"
    assert result.trace is not None
    assert len(result.trace.steps) == 9
