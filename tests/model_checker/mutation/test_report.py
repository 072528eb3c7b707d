"""What the report says about survivors: lost states, initial states, their order, and the layout."""

from __future__ import annotations

from functools import cache

import pytest

from dscheck import (
    Message,
    Model,
    MutationReport,
    Node,
    Verdict,
    action,
    always,
    choose,
    mutate,
    receive,
    require,
    sometimes,
    var,
    view,
)
from model_checker.mutation.examples import find


class Dial(Model):
    position: int = var(0)
    is_open: bool = var(False)

    def setup(self) -> None:
        self.position = choose(range(10))

    @action
    def unlock_the_safe_if_the_dial_is_not_at_the_one_position_that_blocks_the_bolt(self) -> None:
        require(self.position != 7)
        self.is_open = True

    @action
    def reset(self) -> None:
        self.position = 0

    @always
    def in_range(self) -> bool:
        return self.position < 10


class Voter(Node):
    votes: set[Voter] = var(set())
    has_voted: bool = var(False)


class Vote(Message): ...


class Poll(Model):
    def setup(self) -> None:
        self.voter, self.leader = self.make(Voter, 2, "v")

    @action
    def vote(self) -> None:
        require(not self.voter.has_voted)
        self.voter.has_voted = True
        self.voter.send(self.leader, Vote())

    @receive
    def on_vote(self, v: Voter, m: Vote) -> None:
        v.votes.add(m.src)

    @always
    def few(self) -> bool:
        return len(self.leader.votes) <= 1


class Line(Model):
    waiting: list[int] = var([])

    @action
    def join(self, number: range(4)) -> None:  # type: ignore[valid-type]
        require(len(self.waiting) < 1)
        self.waiting.append(number)

    @always
    def known(self) -> bool:
        return 9 not in self.waiting


class Lag(Model):
    leader: int = var(0)
    follower: int = var(0)
    writes: int = var(0)

    @action
    def write(self) -> None:
        require(self.leader - self.follower < 2)
        self.leader += 1
        self.writes += 1

    @action
    def copy(self) -> None:
        require(self.follower < self.leader)
        self.follower += 1

    @always
    def never_ahead(self) -> bool:
        return self.follower <= self.leader

    @view
    def lag(self) -> int:
        return self.leader - self.follower


@cache
def check(model: type[Model]) -> MutationReport:
    return mutate(model, workers=1)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("model", "description", "state", "steps"),
    [
        (Dial, "without `self.is_open = True`", ("is_open is True",), 1),
        (
            Dial,
            "`self.position == 7` instead of `self.position != 7`",
            ("position is 1", "is_open is True"),
            1,
        ),
        (Dial, "without `self.position = 0`", (), 1),
        (Poll, "without `v.votes.add(m.src)`", ("v2.votes has v1",), 2),
        (Poll, "without `self.voter.send(self.leader, Vote())`", ("Vote() v1->v2 is in flight",), 1),
        (Lag, "without `self.leader += 1`", ("leader is 1", "writes is 1"), 1),
    ],
)
def test_a_survivor_with_fewer_runs_shows_its_loss(
    model: type[Model], description: str, state: tuple[str, ...], steps: int
) -> None:
    mutant = find(check(model), description)
    assert mutant.lost_trace is not None
    assert (sorted(mutant.lost_state), len(mutant.lost_trace.steps)) == (sorted(state), steps)
    assert mutant.to_json()["lost_state"] == list(mutant.lost_state)
    assert ("but the same states" in mutant.explanation) is not bool(state)
    assert str(check(model)).count("add a goal or a liveness property") == 1


@pytest.mark.exhaustive
def test_a_lost_state_does_not_depend_on_the_other_mutants() -> None:
    for mutant in mutate("two_phase_commit", nodes=2, workers=1).survivors:
        [alone] = mutate("two_phase_commit", nodes=2, workers=1, select=mutant.mutation.__eq__).mutants
        assert alone.to_json() == mutant.to_json()


@pytest.mark.slow
def test_a_change_that_the_view_hides_changes_nothing() -> None:
    assert find(check(Lag), "without `self.writes += 1`").status == "unchanged"


def test_the_terminal_and_the_page_show_initial_and_lost_states() -> None:
    for text in (str(check(Dial)), check(Dial).to_html()):
        assert "start with position = 7;" in text
        assert "lost state" in text
        assert "is_open is True" in text


def test_new_runs_come_first_and_then_the_greatest_loss() -> None:
    report = check(Dial)
    assert [(mutant.more, mutant.states) for mutant in report.ranking[2:]] == [(False, 10), (False, 19)]
    assert [report.mutants[index] for index in report.to_json()["ranking"]] == list(report.ranking)
    lengths = [len(mutant.trace.steps) for mutant in check(Poll).ranking if mutant.trace]
    assert lengths == sorted(lengths) != [len(one.trace.steps) for one in check(Poll).survivors if one.trace]


@pytest.mark.sampled(5)
@pytest.mark.parametrize("verbose", [False, True])
@pytest.mark.parametrize("model", [Dial, Poll, Line])
def test_no_line_is_longer_than_80_columns(model: type[Model], verbose: bool) -> None:
    assert max(len(part) for line in check(model).lines(verbose=verbose) for part in line.wrap(80)) <= 80


def test_a_list_that_grows_forever_is_not_told_to_raise_the_state_limit() -> None:
    mutant = find(check(Line), "without `require(len(self.waiting) < 1)`")
    assert mutant.status == "undecided"
    assert "waiting may be unbounded" in mutant.explanation
    assert "--states" not in mutant.explanation


class Dimmer(Model):
    level: int = var(0)

    @action
    def dim(self) -> None:
        require(self.level == 0)
        self.level = choose((1, 2))

    @always
    def in_range(self) -> bool:
        return self.level <= 3


def test_a_lost_run_is_that_of_the_original_with_its_choices() -> None:
    traces = [mutant.lost_trace for mutant in mutate(Dimmer(), workers=1).mutants if mutant.lost_trace]
    assert traces
    assert all(trace.steps[-1].label.startswith("dim") for trace in traces)


@cache
def get_top() -> int:
    return 2


class Capped(Model):
    count: int = var(0)

    @action
    def add(self) -> None:
        require(self.count < get_top())
        self.count += 1


class Guarded(Capped):
    @always
    def is_capped(self) -> bool:
        return self.count <= 2

    @always
    def is_natural(self) -> bool:
        return self.count >= 0

    @sometimes
    def is_full(self) -> bool:
        return self.count == 2


@pytest.mark.slow
def test_code_that_cannot_be_mutated_is_a_doubt_and_an_idle_property_is_a_row() -> None:
    report = mutate(Guarded, workers=1)
    assert (report.verdict, report.survivors) == (Verdict.UNDECIDED, ())
    assert "undecided, because a violation may be hidden in get_top" in report.sentence()
    accepted = mutate(Guarded, workers=1, accept="not-mutated:get_top", strict=True)
    assert accepted
    assert "no mutant is caught by is_natural" in str(accepted)


@pytest.mark.slow
def test_a_mutant_that_only_raises_a_doubt_is_not_caught() -> None:
    class Unreached(Guarded):
        is_full = None

    report = mutate(Unreached, workers=1)
    [disabled] = [mutant for mutant in report.mutants if mutant.mutation.operator == "comparison"]
    assert disabled.status == "survived"


def test_a_model_without_a_property_is_undecided() -> None:
    report = mutate(Capped, workers=1)
    assert (report.verdict, report.mutants) == (Verdict.UNDECIDED, ())
