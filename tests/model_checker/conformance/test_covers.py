"""Covers take every action, path or transition, stay within their limits, and report their share."""

from __future__ import annotations

import re
import sys
from functools import partial
from typing import Any, NamedTuple

import pytest
from hypothesis import settings

from dscheck import (
    DscheckError,
    Message,
    Model,
    ModelError,
    Node,
    action,
    bound,
    choose,
    eventually,
    explore,
    receive,
    require,
    var,
)
from dscheck.checker.catalogue import model_class
from dscheck.checker.traces.pictures.arrows import iter_in_flight
from dscheck.common.outcome import CheckFailed
from dscheck.testing import conforms
from dscheck.testing.model_based.accounting import measure_shares
from dscheck.testing.model_based.cover import RESET_STEPS, Cover, CoverOptions
from dscheck.testing.model_based.walker import ModelWalker
from dscheck.testing.summaries import collect_summaries


def generate(model: Model, kind: Any = "transitions", budget: int = 50_000, **options: Any):
    walker = ModelWalker(model)
    cover = Cover(walker, CoverOptions(kind=kind, budget=budget, **options))
    return walker, list(cover.generate_runs()), measure_shares(walker, cover)


def summarise(model: Any, adapter: Any, **options: Any) -> str:
    with collect_summaries() as summaries:
        conforms(model, adapter, **options)
    [summary] = summaries
    return summary


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("name", ["rate_limiter", "read_repair", "ring_election", "lost_update"])
def test_runs_take_exactly_the_transitions_of_the_state_graph(name: str) -> None:
    model = model_class(name)()
    walker, walks, shares = generate(model)
    graph = explore(model, properties=[], symmetry="off", allow_vacuous=True).to_networkx()

    def describe(variables: Any, messages: Any) -> tuple[Any, ...]:
        return tuple(sorted(variables.items())), tuple(sorted(messages))

    states = {index: describe(data["variables"], data["messages"]) for index, data in graph.nodes(data=True)}
    expected = {(states[old], data["action"], states[new]) for old, new, data in graph.edges(data=True)}
    taken = set()
    for trace in map(walker.build_trace, walks):
        path = list(map(describe, trace.states(), iter_in_flight(trace)))
        taken.update(zip(path, (step.name for step in trace.steps), path[1:], strict=False))
    assert taken == expected
    assert all(share.covered == share.total and share.is_total_exact for share in shares)


@pytest.mark.slow
def test_two_phase_commit_needs_few_short_runs_and_they_are_repeatable() -> None:
    _, walks, shares = generate(model_class("two_phase_commit")())
    assert [str(share) for share in shares] == ["all 7 actions", "all 17 paths", "all 1,145 transitions"]
    assert len(walks) <= 302
    assert max(len(walk.calls) for walk in walks) <= 20
    first, again = (generate(model_class("two_phase_commit")(), budget=200)[1] for _ in range(2))
    assert [walk.states for walk in first] == [walk.states for walk in again]


@pytest.mark.sampled(4)
@pytest.mark.parametrize("budget", [1, 12, 60, 300])
def test_budget_is_kept_and_the_share_is_what_was_taken(budget: int) -> None:
    _, walks, (actions, _, transitions) = generate(model_class("two_phase_commit")(), budget=budget)
    assert sum(RESET_STEPS + len(walk.calls) for walk in walks) <= budget
    steps = {(state, call) for walk in walks for state, call in zip(walk.states, walk.calls, strict=False)}
    assert (transitions.covered, transitions.total) == (len(steps), 1145)
    assert (actions.covered, actions.total) == (len({call.name for _, call in steps}), 7)


class Counter(Model):
    count: int = var(0)

    @action
    def increment(self) -> None:
        self.count += 1

    @action
    def reset(self) -> None:
        require(self.count == 30)
        self.count = 0


class BoundedCounter(Counter):
    @bound
    def is_small(self) -> bool:
        return self.count < 4

    @eventually
    def grows(self) -> bool:
        return self.count > 0


class CounterAdapter:
    count = 0

    def increment(self) -> None:
        self.count += 1

    def reset(self) -> None:
        self.count = 0

    def state(self) -> dict[str, int]:
        return {"count": self.count}


@pytest.mark.slow
def test_action_beyond_the_length_of_runs_is_still_taken() -> None:
    class Broken(CounterAdapter):
        def reset(self) -> None: ...

    with pytest.raises(AssertionError, match="after 31 steps"):
        conforms(Counter, Broken, steps=3)


@pytest.mark.slow
def test_default_runs_go_beyond_a_search_that_is_cut_early(monkeypatch) -> None:
    class Wide(Model):
        count: int = var(0)
        noise: int = var(0)

        @action
        def stir(self) -> None:
            self.noise = choose(range(100))

        @action
        def increment(self) -> None:
            self.count += 1

    class Saturating(CounterAdapter):
        def stir(self, noise: int) -> None: ...

        def increment(self) -> None:
            self.count = min(self.count + 1, 21)

    monkeypatch.setattr("dscheck.testing.model_based.cover._MIN_STATES", 1_500)
    monkeypatch.setattr("dscheck.testing.model_based.cover._STATES_PER_STEP", 0)
    with pytest.raises(AssertionError, match="after 22 steps"):
        conforms(Wide, Saturating, budget=1_000)
    conforms(Wide, Saturating, budget=1_000, steps=20)


class Grid(Model):
    x: int = var(0)
    y: int = var(0)

    @action
    def right(self) -> None:
        require(self.x < 20)
        self.x += 1

    @action
    def up(self) -> None:
        require(self.y < 20)
        self.y += 1


class GridAdapter:
    x = y = 0

    def right(self) -> None:
        self.x += 1

    def up(self) -> None:
        self.y += 1

    def state(self) -> dict[str, int]:
        return {"x": self.x, "y": self.y}


@pytest.fixture
def usual_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    """The default budget follows Hypothesis's `max_examples`, which the tiers of tests lower."""
    monkeypatch.setattr("dscheck.testing.conformance.settings", partial(settings, max_examples=50))


@pytest.mark.slow
@pytest.mark.usefixtures("usual_budget")
def test_small_model_is_covered_at_any_depth() -> None:
    class Stumbling(GridAdapter):
        def up(self) -> None:
            self.y += (self.x, self.y) != (7, 18)

    assert "all 40 paths; all 840 transitions" in summarise(Grid, GridAdapter, strict=True)
    with pytest.raises(AssertionError, match="after 26 steps"):
        conforms(Grid, Stumbling)


@pytest.mark.slow
@pytest.mark.usefixtures("usual_budget")
def test_missed_paths_are_a_doubt_unless_the_user_has_chosen_the_length() -> None:
    class Long(BoundedCounter):
        @bound
        def is_small(self) -> bool:
            return self.count < 300

    assert "all 2 actions; all 301 paths" in summarise(Long, CounterAdapter)
    with pytest.raises(DscheckError, match=r'(?s)paths \(beyond the budget.*accept=\["missed-paths"\]'):
        conforms(Long, CounterAdapter, budget=100)
    with pytest.raises(DscheckError, match="hidden in further paths"):
        conforms(Counter, CounterAdapter)
    assert "accepted" in summarise(Long, CounterAdapter, budget=100, accept="missed-paths")
    assert "paths (more than 5 steps deep)" in summarise(Long, CounterAdapter, steps=5)


@pytest.mark.slow
def test_unbounded_model_is_never_called_covered() -> None:
    summary = summarise(Counter, CounterAdapter, steps=3)
    assert re.search(r"all 2 actions; \d+ of at least \d+ paths; \d+ of at least \d+ transitions", summary)
    assert "the search was cut" in summary
    with pytest.raises(DscheckError, match="a strict check leaves nothing out"):
        conforms(Counter, CounterAdapter, steps=3, strict=True)


@pytest.mark.slow
def test_account_names_disabled_actions_and_unchecked_formulas() -> None:
    summary = summarise(BoundedCounter, CounterAdapter, strict=True)
    assert "all 4 transitions" in summary
    assert "reset (never enabled in the model)" in summary
    assert "grows (liveness and temporal formulas are not checked" in summary


@pytest.mark.slow
def test_action_that_the_budget_leaves_out_is_a_doubt() -> None:
    with pytest.raises(
        DscheckError, match=r"(?s)hidden in reset \(the model reaches it in 31 steps.*remedy +raise budget"
    ):
        conforms(Counter, CounterAdapter, budget=20)
    assert "accepted" in summarise(Counter, CounterAdapter, budget=20, allow_vacuous=True)


@pytest.mark.parametrize("options", [{"cover": "states"}, {"budget": 0}, {"budget": "many"}])
def test_invalid_options_are_refused(options: dict[str, Any]) -> None:
    with pytest.raises(DscheckError, match=next(iter(options))):
        conforms(Counter, CounterAdapter, **options)


def test_exception_of_the_model_is_an_error_only_within_the_length_of_runs() -> None:
    class Dividing(Counter):
        @action
        def reset(self) -> None:
            self.count = 1 // (self.count - 9) * 0

    with pytest.raises(ModelError, match="ZeroDivisionError"):
        conforms(Dividing, CounterAdapter)
    assert "where reset() raised ZeroDivisionError" in summarise(Dividing, CounterAdapter, steps=2)


def test_pass_outside_pytest_prints_its_account(capsys) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("dscheck.testing.summaries._collectors", [])
        conforms(BoundedCounter, CounterAdapter)
    assert capsys.readouterr().err.startswith("CounterAdapter conforms to BoundedCounter in ")


@pytest.mark.slow
@pytest.mark.usefixtures("usual_budget")
def test_default_budget_follows_the_settings_of_hypothesis() -> None:
    summary = summarise(model_class("two_phase_commit")(nodes=4), TwoPhaseCommitAdapter)
    assert "transitions (beyond the budget of 500 steps" in summary


class TwoPhaseCommitAdapter:
    decision = "init"

    def prepare(self, *_: Any) -> None: ...

    give_up = on_prepared = on_commit = on_abort = prepare

    def commit(self, tm: str) -> None:
        self.decision = "committed"

    def abort(self, tm: str) -> None:
        self.decision = "aborted"

    def state(self) -> dict[str, str]:
        return {"tm1.state": self.decision}


@pytest.mark.slow
def test_commit_that_raises_is_found_and_drawn() -> None:
    class Broken(TwoPhaseCommitAdapter):
        def commit(self, tm: str) -> None:
            raise NotImplementedError

    with pytest.raises(CheckFailed, match="after 7 steps") as raised:
        conforms(model_class("two_phase_commit"), Broken)
    assert "commit(tm1)" in raised.value.outcome.to_html()


class Peer(Node):
    level: int = var(0)


class Ping(Message):
    level: int


class Pings(Model):
    def setup(self) -> None:
        self.first, self.second = self.make(Peer, 2, "p")
        self.first.level = choose([1, 2])

    @action
    def ping(self) -> None:
        self.first.send(self.second, Ping(level=self.first.level))

    @receive
    def on_ping(self, peer: Peer, m: Ping) -> None:
        peer.level = m.level


class PingAdapter:
    def __init__(self, initial: dict[str, Any]) -> None:
        self.level, self.sent = initial["p1.level"], []

    def ping(self) -> None:
        self.sent = [Ping(src="p1", dst="p2", level=self.level)]

    def on_ping(self, peer: str, m: Ping) -> None:
        self.sent = []

    def state(self) -> dict[str, Any]:
        return {"p1.level": self.level, "network::sent": self.sent}


def test_adapter_gets_its_initial_state_and_its_messages_are_compared() -> None:
    class Constant(PingAdapter):
        def ping(self) -> None:
            self.sent = [Ping(src="p1", dst="p2", level=1)]

    assert "network::sent" not in summarise(Pings, PingAdapter)
    with pytest.raises(
        AssertionError, match=r"Constant sent \[Ping\(level=1\) p1->p2\]\n.*\[Ping\(level=2\)"
    ):
        conforms(Pings, Constant)


@pytest.mark.slow
def test_handler_with_a_weaker_guard_is_found_by_allows_message() -> None:
    class Guarded(Pings):
        @receive
        def on_ping(self, peer: Peer, m: Ping) -> None:
            require(m.level > peer.level)
            peer.level = m.level

    class Permissive(PingAdapter):
        def allows_message(self, step: str, peer: str, m: Ping) -> bool:
            return True

    conforms(Guarded, PingAdapter)
    with pytest.raises(AssertionError, match=r"Permissive allows on_ping\(p2\) Ping\(level=.\) p1->p2 now"):
        conforms(Guarded, Permissive)


def test_refused_choice_is_found_by_allows_choice_and_an_empty_open_set_is_a_variable() -> None:
    class Dice(Model):
        rolled: set[int] = var(set())

        @action
        def roll(self) -> None:
            require(choose([1, 2]) == 1)

    class Adapter:
        def roll(self, number: int) -> None: ...

        def state(self) -> dict[str, Any]:
            return {"rolled": set()}

    class Permissive(Adapter):
        def allows_choice(self, step: str, number: int) -> bool:
            return True

    conforms(Dice, Adapter, allow_vacuous=True)  # the set never changes
    with pytest.raises(AssertionError, match=r"Permissive allows roll\(\) to choose 2 now"):
        conforms(Dice, Permissive)


@pytest.mark.slow
def test_forwarding_adapter_is_not_asked_about_messages() -> None:
    class Forwarding(PingAdapter):
        def __getattr__(self, name: str) -> Any:
            if name.startswith("allows_"):
                return lambda *_: False
            raise AttributeError(name)

    conforms(Pings, Forwarding)


@pytest.mark.parametrize(("method", "error"), [("increment", AssertionError), ("state", DscheckError)])
def test_adapter_that_exits_fails_the_test(method: str, error: type[Exception]) -> None:
    with pytest.raises(error, match="SystemExit"):
        conforms(BoundedCounter, type("Exiting", (CounterAdapter,), {method: lambda _: sys.exit(0)}))


class Claim(NamedTuple):
    owner: Any


def test_node_in_a_record_equals_its_name() -> None:
    class Claims(Model):
        claims: frozenset[Claim] = var(frozenset())

        def setup(self) -> None:
            self.make(Peer, 2, "p")

        @action
        def claim(self, peer: Peer) -> None:
            self.claims = frozenset([Claim(peer)])

    class Adapter:
        owners: tuple[str, ...] = ()

        def claim(self, peer: str) -> None:
            self.owners = (peer,)

        def state(self) -> dict[str, Any]:
            return {"claims": set(map(Claim, self.owners))}

    class Constant(Adapter):
        def claim(self, peer: str) -> None:
            self.owners = ("p1",)

    conforms(Claims, Adapter)
    with pytest.raises(AssertionError, match="after 1 step"):
        conforms(Claims, Constant)


@pytest.mark.slow
def test_action_named_close_may_refuse_to_end_a_run() -> None:
    class Door(Model):
        is_open: bool = var(True)

        @action
        def close(self) -> None:
            require(self.is_open)
            self.is_open = False

    class Adapter:
        is_open = True

        def close(self) -> None:
            assert self.is_open
            self.is_open = False

        def state(self) -> dict[str, bool]:
            return {"is_open": self.is_open}

    conforms(Door, Adapter)
