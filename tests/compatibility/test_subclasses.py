"""Subclasses of catalogue models to which a later revision has added members."""

from __future__ import annotations

import json

import pytest

from dscheck import (
    Verdict,
    action,
    budget,
    durable,
    each,
    explore,
    follow,
    mutate,
    prove,
    replay,
    require,
    var,
    volatile,
)
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.models import at_revision
from dscheck.models.commit.three_phase_commit import ThreePhaseCommit
from dscheck.models.consensus.raft import Raft, Server
from dscheck.models.messaging.idempotent_receiver import IdempotentReceiver, Number, Receiver, Sender
from dscheck.models.services.bulkhead import Bulkhead
from dscheck.models.services.saga import Saga, Trip
from dscheck.models.transactions.isolation import Isolation
from dscheck.models.transactions.truetime_commit_wait import TruetimeCommitWait

SMALL_RAFT = {"nodes": 2, "terms": 1, "crashes": 0}


class KeepsAll(IdempotentReceiver):
    def remember(self, r: Receiver, number: Number) -> None:
        r.remembered.add(number)


def describe_former_revision(result):
    [doubt] = [doubt for doubt in result.account.doubts if doubt.name == "former-revision"]
    return str(doubt)


def left_out(result):
    return [omission.what for omission in result.account.left_out]


class Unbounded(KeepsAll):
    within_window = None


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
def test_an_inherited_property_counts_unless_it_is_removed(engine):
    result = explore(KeepsAll, engine=engine, losses=0, duplicates=0)
    assert (result.verdict, result.finding.name) == (Verdict.VIOLATED, "within_window")
    assert "within_window = None" in str(result)
    assert explore(Unbounded, engine=engine, losses=0, duplicates=0).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_an_inherited_property_must_be_removed_with_what_it_calls():
    class Removed(ThreePhaseCommit):
        nobody_waits = None

    class BothRemoved(Removed):
        non_blocking = None

    assert explore(Removed, participants=2).verdict is Verdict.INVALID
    assert explore(BothRemoved, participants=2).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_proof_fails_for_an_inherited_property():
    class Borrows(Bulkhead):
        def setup(self) -> None:
            super().setup()
            for pool in self.taken:
                self.taken[pool] = self.size + 1

        spared = None

    proof = prove(Borrows)
    assert (proof.verdict, proof.finding.name) == (Verdict.VIOLATED, "within_size")


@pytest.mark.slow
@pytest.mark.parametrize("separate", [False, True])
def test_a_log_may_violate_an_inherited_property(separate, tmp_path):
    params, log = {"losses": 0, "duplicates": 0}, tmp_path / "saved.json"
    log.write_text(json.dumps(explore(KeepsAll(**params)).to_json()))
    assert follow(KeepsAll(**params), log, separate=separate).verdict is Verdict.VIOLATED
    assert follow(Unbounded(**params), log, separate=separate).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_an_inherited_property_catches_generated_mutants():
    class Same(IdempotentReceiver):
        pass

    reports = [
        mutate(model(orders=2, window=1), select=lambda one: "remember" in one.key, workers=1)
        for model in (Same, IdempotentReceiver)
    ]
    assert reports[0].catches == reports[1].catches
    assert reports[0].catches["within_window"] > 0


@pytest.mark.slow
def test_an_inherited_goal_must_be_reached():
    class OwnElection(Raft):
        def become_leader(self, s: Server) -> None:
            require(s.role == "candidate" and len(s.votes) == self.nodes)
            s.role, s.votes = "leader", set()
            s.next, s.match = each(len(s.log) + 1), each(0)

    result = explore(OwnElection, nodes=2, crashes=0)
    assert (result.verdict, result.unreached) == (Verdict.VIOLATED, ("changes_leader",))


class AbortsAfterCommit(Saga):
    def give_up(self, t: Trip) -> None:
        t.state = "giving up"


@pytest.mark.slow
def test_the_violation_of_an_added_property_says_how_to_remove_it():
    result = explore(AbortsAfterCommit, services=1)
    assert result.finding.name == "outcome_is_final"
    assert "outcome_is_final = None" in result.notes[-1]


@pytest.mark.slow
def test_a_violation_in_a_corrected_model_names_the_former_revision():
    class ShortWait(TruetimeCommitWait):
        def is_past(self, t, time):
            return self.earliest(t) >= time

    assert explore(ShortWait).notes[-1].endswith("base it on dscheck.models.at_revision(..., 1)")
    assert explore(at_revision(ShortWait, 1))


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("name", "member"),
    [
        ("elections", durable(0)),
        ("commits", var(frozenset())),
        ("logs", volatile([])),
        ("applied", volatile(0)),
        ("prefixes", lambda self: []),
        ("reset_progress", lambda self: None),
        ("terms_led", 0),
    ],
)
def test_a_node_keeps_a_name_that_a_later_revision_added(name, member):
    class Mine(Raft):
        server = type("Own", (Server,), {name: member})

    result = explore(Mine, **SMALL_RAFT)
    assert (result.verdict, result.origin.revision) == (Verdict.UNDECIDED, 1)
    assert result.states == explore(at_revision(Raft, 1), **SMALL_RAFT).states
    assert describe_former_revision(result).endswith(f"rename Own.{name}")
    assert left_out(result) == ["follower_commits, changes_leader"]


@pytest.mark.slow
def test_a_bug_is_found_in_the_former_revision():
    class Applying(Server):
        applied: int = volatile(0)

    class VotesTwice(Raft):
        server = Applying

        def may_vote(self, s, m):
            return True

    result = explore(VotesTwice, terms=1, crashes=0)
    assert (result.finding.name, result.origin.revision) == ("election_safety", 1)


@pytest.mark.slow
def test_an_override_of_a_new_helper_stays_an_override():
    class NeverCommits(Server):
        def commit_up_to(self, index: int) -> None:
            pass

    class Stuck(Raft):
        server = NeverCommits

    result = explore(Stuck, **SMALL_RAFT)
    assert (result.finding.name, result.origin.revision) == ("commits", 2)


@pytest.mark.slow
def test_a_subclass_that_uses_new_members_keeps_the_latest_revision():
    class Recording(Server):
        def reset_progress(self, next_index: int) -> None:
            self.next, self.match = each(next_index), each(0)

    class Mine(Raft):
        server = Recording

        def become_leader(self, s: Server) -> None:
            require(s.role == "candidate" and self.is_majority(s.votes, Server))
            s.role, s.votes = "leader", set()
            s.reset_progress(len(s.log) + 1)
            s.elections |= {(s.term, s.log)}

    result = explore(Mine, **SMALL_RAFT)
    assert (result.states, result.origin.revision) == (explore(Raft, **SMALL_RAFT).states, 2)


class Flooded(IdempotentReceiver):
    network = "persistent"


class OwnBudget(IdempotentReceiver):
    network = "set"
    drops: int = budget("lose", 0)


class CountsDuplicates(IdempotentReceiver):
    duplicates: int = var(0)


class HasAHelper(IdempotentReceiver):
    def within_window(self, r: Receiver, number: int) -> bool:
        return number > r.latest - self.window

    def is_new(self, r: Receiver, number: Number) -> bool:
        return self.within_window(r, number) and number not in r.remembered


class HasAnotherHelper(IdempotentReceiver):
    def resend(self, s: Sender, number: Number) -> bool:
        return number <= s.sent

    def may_send(self, s: Sender, number: Number) -> bool:
        return not self.resend(s, number) and super().may_send(s, number)


class Ordered(IdempotentReceiver):
    network = "fifo"


class Helpers:
    def resend(self) -> bool:
        return True


class HasAMixinLast(IdempotentReceiver, Helpers):
    def may_send(self, s: Sender, number: Number) -> bool:
        return self.resend() and super().may_send(s, number)


@pytest.mark.sampled(14, ci=2)
@pytest.mark.parametrize(
    "model", [Flooded, OwnBudget, Ordered, CountsDuplicates, HasAHelper, HasAnotherHelper, HasAMixinLast]
)
@pytest.mark.parametrize("engine", ["explicit", "auto"])
def test_a_model_that_conflicts_with_a_later_revision_gets_the_former(model, engine):
    result = explore(model, engine=engine)
    assert (result.verdict, result.origin.revision) == (Verdict.UNDECIDED, 1)
    assert "the subclass conflicts with that" in describe_former_revision(result)
    assert isinstance(model(), model)


@pytest.mark.slow
def test_a_new_parameter_or_a_stored_file_selects_the_latest_revision(tmp_path):
    class Careless(Ordered):
        def is_new(self, r: Receiver, number: Number) -> bool:
            return True

    assert explore(Careless, losses=0).origin.revision == 2
    found = explore(at_revision(Careless, 2))
    assert (found.finding.name, found.origin.revision) == ("nothing_twice", 2)
    assert replay(found.to_json(), Careless()).verdict is Verdict.VIOLATED
    explore(at_revision(Ordered, 2), states=100, checkpoint=tmp_path)
    resumed = explore(Ordered, states=200, checkpoint=tmp_path)
    assert (resumed.stop, resumed.origin.revision) == ("states", 2)


@pytest.mark.slow
def test_a_node_keeps_a_constant_whose_name_a_later_revision_added():
    class Mine(Raft):
        def setup(self) -> None:
            super().setup()
            for s in self.all(Server):
                s.prefixes = ("a",)

    result = explore(Mine, accept="former-revision", **SMALL_RAFT)
    assert (result.verdict, result.origin.revision) == (Verdict.HOLDS, 1)


def test_a_new_property_does_not_call_a_subclass_s_own_helper():
    class Mine(Isolation):
        def precedes(self, first, second, row):
            return False

    assert Mine().precedes(1, 2, 3) is False
    assert "serializable" not in [one.name for one in Mine().declared("always")]


def test_new_budgets_and_actions_can_be_replaced():
    class Reliable(IdempotentReceiver):
        losses = None
        duplicates: int = budget("duplicate", 0)

        @action
        def resend(self) -> None:
            require(False)

    result = explore(Reliable, accept="never-enabled:resend")
    assert (result.verdict, result.origin.revision) == (Verdict.HOLDS, 2)


def test_symmetry_reduction_leaves_out_no_property():
    with pytest.raises(NotSymmetric, match="non_blocking"):
        explore("three_phase_commit", symmetry="on")
