"""Symmetry reduction: which nodes are interchangeable, why others are not, and how that is reported."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Result,
    action,
    always,
    budget,
    choose,
    explore,
    param,
    receive,
    recoverable,
    refines,
    require,
    sometimes,
    var,
)
from dscheck.checker.rules.reduction import permutations
from dscheck.checker.search.reduction import sampled_states, symmetry, symmetry_classes
from dscheck.checker.search.reduction.symmetry import NotSymmetric, SymmetryReduction
from dscheck.models.commit.two_phase_commit import TwoPhaseCommit
from dscheck.models.registers.abd_register import AbdRegister


class Ask(Message): ...


class Peer(Node):
    asked: bool = var(False)
    friends: set[Peer] = var(set())
    rank: int = var(0)


class Club(Model):
    """Peers send friend requests. The first with two friends presides until it resigns."""

    peers: int = param(3)
    head: Peer | None = var(None)

    def setup(self) -> None:
        self.make(Peer, self.peers, "p")

    @action
    def ask(self, p: Peer) -> None:
        require(not p.asked)
        p.asked = True
        p.send(choose(p.peers), Ask())

    @receive
    def on_ask(self, p: Peer, m: Ask) -> None:
        p.friends.add(m.src)

    @action
    def preside(self) -> None:
        require(self.head is None)
        self.head = next((p for p in self.all(Peer) if len(p.friends) >= 2), None)

    @action
    def resign(self, p: Peer) -> None:
        require(self.head is p)
        self.head = None

    @always
    def friendly(self) -> bool:
        return self.head is None or len(self.head.friends) >= 2


class FirstPresides(Club):
    """Only the first peer can preside."""

    @action
    def preside(self) -> None:
        require(self.head is None and len(self.all(Peer)[0].friends) >= 2)
        self.head = self.all(Peer)[0]


class OldestWins(Club):
    """A tie between two peers is broken by their order."""

    @action
    def rank(self, a: Peer, b: Peer) -> None:
        require(a is not b and len(a.friends) == len(b.friends) == 1 and a.rank == b.rank == 0)
        min(a, b).rank = 1


class NamesOne(Club):
    """A property refers to one specific peer."""

    which: int = param(2)

    @always
    def never_heads(self) -> bool:
        return self.head is not self.all(Peer)[self.which]


class StartsAsymmetric(Club):
    """One peer has a friend initially."""

    def setup(self) -> None:
        super().setup()
        first, second, *_ = self.all(Peer)
        first.friends.add(second)


@pytest.fixture(autouse=True)
def reduce_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Restart with symmetry reduction after the first state."""
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 1)


def compare_with_full_search(model: type[Model], **params: Any) -> tuple[Result, Result]:
    full, reduced = explore(model(**params), symmetry="off"), explore(model(**params))
    assert reduced.verdict is full.verdict
    if full.finding is None:
        assert (reduced.levels, reduced.transitions) == (full.levels, full.transitions)
        assert reduced.actions == full.actions
    return full, reduced


def get_refusal(result: Result) -> str:
    assert result.symmetry is not None
    [reason] = result.symmetry.refused
    return reason


@pytest.mark.slow
def test_iteration_order_that_never_matters_keeps_the_symmetry() -> None:
    """`preside` takes the first eligible peer, but there is never more than one."""
    full, reduced = compare_with_full_search(Club)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("p1", "p2", "p3"),)
    assert reduced.symmetry.refused == ()
    assert 4 * reduced.symmetry.visited < full.states
    assert f"visited   {reduced.symmetry.visited:,} of them; the others differ only" in str(reduced)


@pytest.mark.slow
def test_a_special_node_is_excluded_from_its_class() -> None:
    _, reduced = compare_with_full_search(FirstPresides)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("p2", "p3"),)
    assert get_refusal(reduced).startswith("preside() differs from preside() under the permutation ")


@pytest.mark.slow
def test_tie_breaking_by_name_is_detected_during_the_search() -> None:
    _, reduced = compare_with_full_search(OldestWins)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == ()
    assert get_refusal(reduced).startswith("rank(p")
    assert get_refusal(reduced).endswith(", after 4 steps")


@pytest.mark.slow
@pytest.mark.parametrize("which", range(3))
def test_a_property_that_names_a_node_is_checked_for_that_node(which: int) -> None:
    full, reduced = compare_with_full_search(NamesOne, which=which)
    assert full.trace is not None
    assert reduced.trace is not None
    assert len(full.trace.steps) == len(reduced.trace.steps)
    assert reduced.finding is not None
    assert reduced.finding.name == "never_heads"


@pytest.mark.slow
def test_asymmetric_initial_states_prevent_reduction() -> None:
    _, reduced = compare_with_full_search(StartsAsymmetric)
    assert reduced.symmetry is None
    with pytest.raises(NotSymmetric, match="no two nodes are symmetric in the initial states"):
        explore(StartsAsymmetric(), symmetry="on")


@pytest.mark.slow
def test_monitors_distinguish_clients_but_not_servers() -> None:
    _, reduced = compare_with_full_search(AbdRegister)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("s1", "s2", "s3"),)


class Member(Node):
    presides: bool = var(False)


class Minutes(Model):
    """Records the president. With `in_turn`, the last member may preside only after the first."""

    members: int = param(3)
    in_turn: bool = param(False)

    def setup(self) -> None:
        self.make(Member, self.members, "m")

    @action
    def change(self, m: Member) -> None:
        before = next((one for one in self.all(Member) if one.presides), None)
        first, *_, last = self.all(Member)
        require(not self.in_turn or m is not last or before is first)
        if before is not None:
            before.presides = False
        if before is not m:
            m.presides = True


class Recorded(Club):
    in_turn: bool = param(False)

    @refines(lambda self: Minutes(members=self.peers, in_turn=self.in_turn))
    def minutes(self, spec: Minutes, p: Peer) -> None:
        spec.all(Member)[self.all(Peer).index(p)].presides = self.head is p


@pytest.mark.slow
def test_reduction_works_with_refinement() -> None:
    _, reduced = compare_with_full_search(Recorded)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("p1", "p2", "p3"),)


def test_an_asymmetric_abstract_model_prevents_reduction() -> None:
    full, reduced = compare_with_full_search(Recorded, in_turn=True)
    assert get_refusal(reduced) == "exchanged nodes make a difference to the abstract model"
    assert full.finding == reduced.finding
    assert full.finding is not None
    assert full.finding.kind == "refines"


@pytest.mark.slow
def test_required_symmetry_raises_with_the_reason() -> None:
    with pytest.raises(NotSymmetric, match="coverage needs every state"):
        explore(Club(), symmetry="on", coverage=True)
    with pytest.raises(NotSymmetric, match=r"rank\(p.*are swapped|under the permutation"):
        explore(OldestWins(), symmetry="on")
    refining = explore(TwoPhaseCommit(nodes=3), symmetry="on")
    assert refining.symmetry is not None
    assert refining.symmetry.visited == 80


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("network", ["set", "bag", "fifo", "persistent"])
@pytest.mark.parametrize("fault", ["crash", "partition", "lose"])
def test_faults_and_networks_are_symmetric(network: str, fault: str) -> None:
    if (network, fault) == ("persistent", "lose"):
        pytest.skip("a persistent network already includes loss")
    body = {"network": network, "faults": budget(fault, 1), "__module__": __name__}
    _, reduced = compare_with_full_search(type("Faulty", (Club,), body))
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("p1", "p2", "p3"),)


class Retires(Club):
    """A president who resigns loses all friends."""

    @action
    def resign(self, p: Peer) -> None:
        require(self.head is p)
        self.head = None
        p.rank = 1
        p.friends.clear()

    @recoverable
    def someone_presides(self) -> bool:
        return self.head is not None


@pytest.mark.slow
def test_recoverable_gives_the_same_result_with_reduction() -> None:
    full, reduced = compare_with_full_search(Retires)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("p1", "p2", "p3"),)
    assert reduced.finding is not None
    assert reduced.finding.name == "someone_presides"
    assert full.trace is not None
    assert reduced.trace is not None
    assert (full.stuck, len(full.trace.steps)) == (reduced.stuck, len(reduced.trace.steps))
    assert full.stuck > reduced.symmetry.visited / 10


class Runner(Node):
    laps: int = var(0)


class Relay(Model):
    """Symmetric until a runner has done `fair` laps; only the first runner may then go on."""

    runners: int = param(3)
    fair: int = param(2)

    def setup(self) -> None:
        self.team = self.make(Runner, self.runners, "r")

    @action
    def run(self, r: Runner) -> None:
        require(r.laps < self.fair or (r is self.team[0] and r.laps < 9))
        r.laps += 1

    @sometimes
    def starts(self, r: Runner) -> bool:
        return r.laps == 1

    @sometimes
    def finishes(self, r: Runner) -> bool:
        return r.laps == 9


@pytest.mark.slow
@pytest.mark.parametrize("fair", [1, 5])
@pytest.mark.parametrize("on_disk", [False, True])
def test_wrong_guess_continues_the_unreduced_search(
    fair: int, on_disk: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The asymmetry lies before or after the pause. No state is expanded and no footprint learned again."""
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 15)
    monkeypatch.setattr(symmetry, "MIN_RESUMED_STATES", 15)
    full = explore(Relay(fair=fair), symmetry="off")
    refine = SymmetryReduction.accept_or_refine
    with patch.object(SymmetryReduction, "accept_or_refine", autospec=True, side_effect=refine) as attempts:
        guessed = explore(Relay(fair=fair), disk=tmp_path if on_disk else None)
    assert get_refusal(guessed).startswith("run(r")
    paused, *reduced, finished = (call.args[2] for call in attempts.call_args_list)
    assert paused is finished
    assert len(reduced) == (0 if fair == 1 else 1)  # an asymmetry before the pause needs no attempt
    for name in ("verdict", "levels", "transitions", "actions", "goals"):
        assert getattr(guessed, name) == getattr(full, name)
    assert guessed.python_calls <= full.python_calls + 6  # on permuted states


def test_smaller_classes_keep_the_footprints_if_enough_permutations_remain(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 15)
    monkeypatch.setattr(symmetry, "MIN_RESUMED_STATES", 15)
    full, reduced = compare_with_full_search(Relay, runners=4)
    assert reduced.symmetry is not None
    assert reduced.symmetry.classes == (("r2", "r3", "r4"),)
    assert reduced.python_calls <= full.python_calls + 6


class Line(Model):
    """Runners join a list, each only after the runners before it."""

    order: tuple[Runner, ...] = var(())
    ticks: int = var(0)

    def setup(self) -> None:
        self.team = self.make(Runner, 5, "r")

    @action
    def join(self, r: Runner) -> None:
        require(len(self.order) == self.team.index(r))
        self.order += (r,)

    @action
    def tick(self) -> None:
        require(self.ticks < 9)
        self.ticks += 1


@pytest.mark.parametrize("has_checkpoint", [False, True])
def test_stored_states_refute_a_guess_before_any_table_is_built(
    has_checkpoint: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 30)
    monkeypatch.delattr(permutations, "PermutationTables")
    result = explore(Line(), checkpoint=tmp_path if has_checkpoint else None)
    assert result.states == 60
    assert get_refusal(result) == "join(r1) has no counterpart when r1 and r2 are swapped, at the start"


def test_the_images_of_the_known_values_have_a_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 30)
    monkeypatch.setattr(symmetry, "MIN_RESUMED_STATES", 30)
    monkeypatch.setattr(sampled_states, "SAMPLE_SIZE", 0)
    monkeypatch.setattr(permutations, "MAX_EXTRA_VALUES", 10)
    _, guessed = compare_with_full_search(Line)
    assert get_refusal(guessed) == "permuting the nodes gives too many values that the search has not seen"


@pytest.mark.slow
def test_a_small_search_makes_no_guess(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 100)
    monkeypatch.delattr(symmetry_classes, "Transposition")
    assert explore(Line()).states == 60


@dataclass(frozen=True)
class Pair:
    low: Runner
    high: Runner

    def __post_init__(self) -> None:
        assert self.low < self.high


class Paired(Line):
    """Its records cannot be built from permuted runners."""

    join = None
    pair: Pair | None = var(None)

    @action
    def form(self, low: Runner, high: Runner) -> None:
        require(low < high)
        self.pair = Pair(low, high)


@pytest.mark.slow
def test_a_value_that_raises_when_it_is_permuted_ends_the_attempt(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 30)
    _, guessed = compare_with_full_search(Paired)
    assert guessed.symmetry is not None
    assert not guessed.symmetry.classes
