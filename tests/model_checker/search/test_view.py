"""`@view`: merged states, confirmed counterexamples, the audit of the view, and the options."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Literal

import pytest

from dscheck import (
    DscheckError,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    always_eventually,
    before,
    bound,
    budget,
    choose,
    counted,
    eventually,
    every_step,
    explore,
    param,
    receive,
    recoverable,
    refines,
    replay,
    require,
    sometimes,
    taken,
    temporal,
    var,
    view,
)
from dscheck.checker.search import view_audit
from dscheck.checker.search.view_audit import ViewAudit
from dscheck.common.limits import Budget, Limits
from model_checker.oracle import search


@pytest.fixture(autouse=True)
def short_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    """Most of these models are infinite, so their audits take the whole budget."""
    monkeypatch.setattr(view_audit, "MAX_PYTHON_COST", 1_000)
    monkeypatch.setattr(view_audit, "MAX_COMPARED_RUNS", 0)
    monkeypatch.setattr(view_audit, "MAX_NEW_TREES", 0)


class Lag(Model):
    """A follower copies a log that grows forever."""

    window: int = param(1)
    leader: int = var(0)
    follower: int = var(0)

    @action
    def write(self) -> None:
        require(self.leader - self.follower < self.window)
        self.leader += 1

    @action
    def copy(self) -> None:
        require(self.follower < self.leader)
        self.follower += 1

    @always_eventually
    def in_sync(self) -> bool:
        return self.leader == self.follower

    @counted
    def behind(self) -> bool:
        return self.follower < self.leader

    @view
    def lag(self) -> Any:
        return self.leader - self.follower


@pytest.mark.slow
def test_states_with_the_same_view_count_as_one() -> None:
    result = explore(Lag())
    assert result.sentence() == "Lag holds under its view, in all 2 states"
    assert (result.levels, result.merged, result.counts) == ((1, 1), 1, {"behind": 1})
    assert "states with the same @view lag behave alike" in result.account.assumptions
    assert result.to_json()["covered"]["merged"] == 1
    graph = result.to_networkx()
    assert (list(graph), sorted(graph.edges())) == ([0, 1], [(0, 1), (1, 0)])


@pytest.mark.slow
def test_a_loop_that_only_the_view_closes_is_replayed_and_says_so() -> None:
    result = explore(Lag(window=2))
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["write()", "write()", "copy()"]
    assert (result.trace.loop, list(result.trace.states())[-1]) == (1, {"leader": "2", "follower": "1"})
    assert "differ, but are equal under @view lag" in str(result)
    assert result.sentence().endswith("2 steps can repeat forever under its view")
    assert replay(result.to_json(), Lag(window=2)).finding == result.finding


def test_a_loop_over_a_growing_list_is_replayed_only_while_the_list_is_short() -> None:
    class Grows(Model):
        log: list[int] = var([])

        @action
        def append(self) -> None:
            self.log.append(0)
            assert len(self.log) < 200

        @eventually
        def is_emptied(self) -> bool:
            return 1 in self.log

        @view
        def parity(self) -> int:
            return len(self.log) % 2

    assert explore(Grows()).sentence().endswith("2 steps can repeat forever under its view")


class Tired(Lag):
    """The view hides that the leader stops writing."""

    def write(self) -> None:
        require(self.leader < 40)
        super().write()


@pytest.mark.slow
@pytest.mark.parametrize("allow_vacuous", [False, True])
def test_a_loop_that_the_model_cannot_repeat_is_undecided(allow_vacuous: bool) -> None:
    result = explore(Tired(window=2), allow_vacuous=allow_vacuous)
    assert (result.verdict, result.trace, result.unchecked_liveness) == (
        Verdict.UNDECIDED,
        None,
        ("in_sync",),
    )
    assert "in_sync has a counterexample under @view lag that the model cannot replay" in str(result)
    assert replay(explore(Lag(window=2)).to_json(), Tired(window=2)).verdict is Verdict.UNDECIDED


class Spin(Model):
    """Its only fair step changes nothing but the hidden counter."""

    period: int = param(0)
    turns: int = var(0)
    done: bool = var(False)

    @action
    def turn(self) -> None:
        self.turns = (self.turns + 1) % self.period if self.period else self.turns + 1

    @action(fair=False)
    def finish(self) -> None:
        self.done = True

    @eventually
    def ends_well(self) -> bool:
        return self.done

    @view
    def progress(self) -> Any:
        return self.done


@pytest.mark.slow
@pytest.mark.parametrize(("period", "steps", "is_real"), [(0, 1, False), (3, 3, True)])
def test_a_step_that_keeps_the_view_is_a_loop(period: int, steps: int, is_real: bool) -> None:
    result = explore(Spin(period=period))
    assert result.trace is not None
    assert ([step.label for step in result.trace.steps], result.trace.loop) == (["turn()"] * steps, 0)
    assert ("under @view" in str(result)) is ("under its view" in result.sentence()) is not is_real


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(None, Verdict.VIOLATED), (20, Verdict.UNDECIDED)])
def test_an_unreachable_goal_is_looked_for_without_the_view(limit: int | None, verdict: Verdict) -> None:
    class Far(Spin):
        ends_well = None  # type: ignore[assignment]

        def finish(self) -> None:
            require(self.turns == limit)
            self.done = True

        @recoverable
        def can_end(self) -> bool:
            return self.done

    result = explore(Far())
    assert result.verdict is verdict
    assert result.sentence().endswith("is unreachable under its view") is (limit is None)


@pytest.mark.slow
def test_a_goal_that_a_wrong_view_hides_is_not_reported_as_unreachable() -> None:
    class Late(Spin):
        ends_well = None  # type: ignore[assignment]

        def finish(self) -> None:
            require(self.turns == 20)
            self.done = True

        @sometimes
        def can_end(self) -> bool:
            return self.done

    assert (
        explore(Late())
        .sentence()
        .endswith(
            "undecided: @view progress merges states in which the step finish() differs (turns is 0 or 20)"
        )
    )


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(1, Verdict.VIOLATED), (9, Verdict.UNDECIDED)])
def test_an_invariant_on_hidden_data_is_checked_in_merged_states_and_audited(
    limit: int, verdict: Verdict
) -> None:
    class Small(Lag):
        @always
        def small(self) -> bool:
            return self.follower < limit

    result = explore(Small())
    assert result.verdict is verdict
    assert result.finding or "merges states in which small() differs" in result.sentence()


@pytest.mark.slow
def test_step_properties_see_the_real_successor() -> None:
    class Monotonic(Lag):
        @every_step
        def grows(self) -> bool:
            return before(lambda: self.follower) <= self.follower

    assert explore(Monotonic()).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(20, Verdict.UNDECIDED), (10**9, Verdict.HOLDS)])
def test_step_properties_are_audited(limit: int, verdict: Verdict) -> None:
    class Small(Lag):
        @every_step
        def small(self) -> bool:
            return before(lambda: self.follower) < limit

    result = explore(Small())
    assert result.verdict is verdict
    assert ("merges states in which small() differs" in result.sentence()) is (limit == 20)


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(20, Verdict.UNDECIDED), (10**9, Verdict.HOLDS)])
def test_refinement_is_audited(limit: int, verdict: Verdict) -> None:
    class Count(Model):
        n: int = var(0)

        @action
        def add(self) -> None:
            require(self.n < limit)
            self.n += 1

    class Counts(Lag):
        @refines(lambda _: Count())
        def counts(self, spec: Count) -> None:
            spec.n = self.follower

    result = explore(Counts())
    assert result.verdict is verdict
    assert ("merges states in which counts" in result.sentence()) is (limit == 20)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("limit", [1, 3])
def test_a_step_that_changes_nothing_differs_from_one_that_changes_hidden_data(limit: int) -> None:
    class Saturates(Spin):
        ends_well = finish = None  # type: ignore[assignment]

        def turn(self) -> None:
            self.turns = min(self.turns + 1, limit)

        @temporal
        def keeps_turning(self) -> Any:
            return always_eventually(taken(self.turn))

    assert "undecided: @view progress merges states in which the step turn()" in str(explore(Saturates()))


def test_step_properties_are_audited_on_steps_that_change_nothing() -> None:
    class Stalls(Spin):
        ends_well = finish = None  # type: ignore[assignment]

        def turn(self) -> None:
            self.turns = min(self.turns + 1, 5)

        @every_step
        def grows(self) -> bool:
            return before(lambda: self.turns) < self.turns

    assert "merges states in which grows() differs" in explore(Stalls()).sentence()


def test_a_view_without_return_is_named() -> None:
    class Forgets(Lag):
        in_sync = None  # type: ignore[assignment]

        def lag(self) -> None:
            abs(self.leader - self.follower)

    assert explore(Forgets()).sentence().endswith("undecided: @view lag returns None in every state")


def test_a_state_beyond_a_bound_stands_for_no_other() -> None:
    class Starts(Lag):
        def setup(self) -> None:
            self.leader = self.follower = choose((9, 0, 1))

        @bound
        def short(self) -> bool:
            return self.leader < 9

    result = explore(Starts())
    assert (result.states, result.pruned, result.merged) == (2, 1, 1)


class Peer(Node):
    sent: int = var(0)
    got: int = var(0)


class Data(Message):
    number: int


class Stream(Model):
    """Numbered messages, at most two ahead of the receiver."""

    losses: int = budget("lose", 1)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)

    def setup(self) -> None:
        self.a, self.b = self.make(Peer, 2, "p")

    @action
    def push(self) -> None:
        require(self.a.sent - self.b.got < 2)
        self.a.send(self.b, Data(number=self.a.sent))
        self.a.sent += 1

    @receive
    def on_data(self, p: Peer, m: Data) -> None:
        require(m.number == p.got)
        p.got += 1

    @always
    def never_ahead(self) -> bool:
        return self.b.got <= self.a.sent

    @view
    def window(self) -> Any:
        return {"open": [self.a.sent - self.b.got]}

    @view
    def offset(self, m: Data) -> int | None:
        return m.number - self.b.got if m.number >= self.b.got else None


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("network", ["set", "bag", "fifo", "persistent"])
def test_messages_and_faults_distinguish_states_as_in_the_oracle(network: str) -> None:
    losses = {"losses": None} if network == "persistent" else {}
    model = type("Variant", (Stream,), {"network": network, **losses})
    result, expected = explore(model(), audit="all"), search(model())
    assert result.verdict is Verdict.HOLDS
    assert (list(result.levels), result.transitions) == (expected.levels, expected.transitions)


@pytest.mark.slow
def test_messages_without_a_view_are_kept_exactly() -> None:
    assert explore(type("Exact", (Stream,), {"offset": None})(), states=300).stop == "states"


@pytest.mark.slow
def test_a_loop_may_deliver_other_messages_in_each_round() -> None:
    class Busy(Stream):
        network = "fifo"

        @always_eventually
        def drains(self) -> bool:
            return self.a.sent == self.b.got

    result = explore(Busy(losses=0, crashes=0))
    assert result.verdict is Verdict.VIOLATED
    assert replay(result.to_json(), Busy(losses=0, crashes=0)).finding == result.finding


@pytest.mark.slow
def test_fairness_of_renumbered_messages_never_gives_a_wrong_holds() -> None:
    class Busy(Stream):
        @always_eventually
        def drains(self) -> bool:
            return self.a.sent == self.b.got

    assert explore(Busy(losses=0, crashes=0)).verdict is not Verdict.HOLDS


@pytest.mark.parametrize("option", ["engine", "symmetry", "checkpoint", "disk"])
def test_options_without_views_are_refused(option: str, tmp_path: Path) -> None:
    value: Any = {"engine": "symbolic", "symmetry": "on"}.get(option, tmp_path / "folder")
    with pytest.raises(DscheckError, match=f"Lag has @view lag, which --{option}.* `lag = None`"):
        explore(Lag(), **{option: value})


@pytest.mark.slow
def test_other_options_apply_or_ignore_the_view() -> None:
    assert explore(Lag(), engine="auto").states == explore(Lag(), direct="on").states == 2
    walks = explore(Lag(), walks=1, length=10)
    assert (walks.verdict, walks.states, walks.merged) == (Verdict.UNDECIDED, 11, 0)


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (lambda self: None, "reads no variable and returns None"),
        (lambda self: (x for x in [self.leader]), "can be iterated only once"),
        (lambda self: 1 // self.leader, "Bad.lag raised ZeroDivisionError"),
        (lambda self: require(self.leader > 0), "every state needs a view"),
        (lambda self: setattr(self, "leader", 1), "assigns leader"),
    ],
)
def test_a_bad_view_is_refused(body: Any, message: str) -> None:
    with pytest.raises(ModelError, match=message):
        explore(type("Bad", (Lag,), {"lag": body})())


@pytest.mark.slow
def test_the_advice_for_a_bound_names_the_view() -> None:
    class Bounded(Lag):
        lag = None  # type: ignore[assignment]

        @bound
        def short(self) -> bool:
            return self.leader <= 6

    assert "replace it by a @view" in str(explore(Bounded(window=2)))


class Uploads(Model):
    """The view forgets `synced`, which matters only `delay` steps after two states were merged."""

    delay: int = param(2)
    phase: int = var(0)
    synced: bool = var(True)

    @action
    def close(self, flushes: bool) -> None:
        require(self.phase == 0)
        self.phase, self.synced = 1, not flushes

    @action
    def discard(self) -> None:
        require(0 < self.phase <= self.delay)
        self.phase = -1

    @action
    def upload(self) -> None:
        require(0 < self.phase <= self.delay)
        self.phase += 1

    @action
    def idle(self) -> None:
        pass

    @view
    def progress(self) -> int:
        return self.phase

    def is_published_unsynced(self) -> bool:
        return self.phase > self.delay and not self.synced


@pytest.mark.slow
@pytest.mark.parametrize("is_compared", [True, False], ids=["near", "beyond the compared states"])
@pytest.mark.parametrize(
    ("member", "doubt"),
    [
        (always(lambda m: not m.is_published_unsynced()), "merges states in which claim() differs"),
        (sometimes(lambda m: m.is_published_unsynced()), "hides a state that reaches the goal claim"),
        (action(lambda m: require(1 / (not m.is_published_unsynced()) < 0)), "hides an exception in claim()"),
    ],
)
def test_a_difference_that_shows_only_steps_later_is_found(
    member: Any, doubt: str, is_compared: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    if not is_compared:
        monkeypatch.setattr(view_audit.ViewAudit, "_count_comparable", lambda _: 1)
    result = explore(type("Claiming", (Uploads,), {"claim": member}), delay=6)
    assert result.verdict is Verdict.UNDECIDED
    assert doubt in result.sentence()


class Corner(Model):
    """The view hides two counters. They are stuck at one pair of values, far from the first states."""

    x: int = var(0)
    y: int = var(0)
    done: bool = var(False)

    @action
    def step(self, kind: Literal["x", "y", "finish"]) -> None:
        require((self.x, self.y) != (5, 6))
        self.x, self.y = (self.x + (kind == "x")) % 8, (self.y + (kind == "y")) % 8
        self.done |= kind == "finish"

    @view
    def flag(self) -> bool:
        return self.done


@pytest.mark.slow
@pytest.mark.parametrize(
    "claim",
    [
        recoverable(lambda m: m.done),
        temporal(lambda m: always(lambda: (m.x, m.y) != (5, 6))),
    ],
)
def test_the_liveness_of_a_small_model_is_checked_without_the_view(claim, monkeypatch) -> None:
    monkeypatch.setattr(view_audit, "MAX_PYTHON_COST", 100_000)
    monkeypatch.setattr(view_audit.ViewAudit, "_compare", lambda *_: None)
    result = explore(type("Claiming", (Corner,), {"claim": claim}), deadlock=False)
    assert "is undecided: @view flag merges states and so hides a violation of claim" in result.sentence()


@pytest.mark.slow
def test_a_violation_beyond_the_depth_is_no_fault_of_the_view() -> None:
    class Wide(Lag):
        in_sync = None

        @always
        def close(self) -> bool:
            return self.leader - self.follower < 5

    assert explore(Wide, window=5, depth=4, auto_walks=False).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_an_unreachable_goal_is_confirmed_with_direct_runs() -> None:
    class Stuck(Lag):
        in_sync = None

        @recoverable
        def ahead(self) -> bool:
            return self.follower > self.leader

    assert explore(Stuck, direct="on").finding.name == "ahead"


class Dials(Model):
    """Three dials up to 9, of which the view hides the last."""

    a: int = var(0)
    b: int = var(0)
    c: int = var(0)

    @action
    def turn(self) -> None:
        name = choose(("a", "b", "c"))
        setattr(self, name, (getattr(self, name) + 1) % 10)

    @bound
    def small(self) -> bool:
        return self.a < 9

    @view
    def first(self) -> int:
        assert self.a < 9
        return self.a

    @view
    def second(self) -> list[int]:
        return [self.b]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("direct", ["auto", "on"])
def test_a_view_is_evaluated_only_within_the_bounds(direct: Any) -> None:
    result = explore(Dials(), direct=direct, audit="none")
    assert (result.states, result.pruned) == (90, 10)


def test_views_and_bounds_run_once_for_each_footprint() -> None:
    runs = {
        cost.name: cost.tracked_runs + cost.direct_runs for cost in explore(Dials(), audit="none").profile
    }
    assert (runs["small"], runs["first"], runs["second"]) == (10, 9, 10)


class HidesOverflow(Model):
    count: int = var(0)

    @action
    def add(self) -> None:
        self.count += 1

    @view
    def parity(self) -> int:
        return self.count % 2

    @always
    def is_small(self) -> bool:
        return self.count < 20


@pytest.mark.slow
def test_an_audit_that_the_time_limit_cuts_short_is_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    find_doubt = ViewAudit.find_doubt

    def find_too_late(audit: ViewAudit, report: Any) -> Any:
        audit._budget = Budget(Limits(seconds=0))
        return find_doubt(audit, report)

    monkeypatch.setattr(ViewAudit, "find_doubt", find_too_late)
    result = explore(HidesOverflow(), time=3600)
    assert result.verdict is Verdict.UNDECIDED
    assert "the time limit was reached before @view parity was fully audited" in result.sentence()
