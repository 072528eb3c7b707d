"""The Python interface: steps, guards, properties, searches, saved runs and changed models."""

from __future__ import annotations

import heapq
import json
import linecache
import random
from dataclasses import dataclass, field

import pytest

from dscheck import (
    DscheckError,
    HiddenState,
    Model,
    Node,
    Stepper,
    Verdict,
    action,
    always,
    always_eventually,
    before,
    bound,
    budget,
    choose,
    ends,
    eventually,
    every_step,
    explore,
    leads_to,
    lemma,
    param,
    recoverable,
    refines,
    replay,
    require,
    sometimes,
    temporal,
    var,
)
from support.command import dscheck


class Client(Node):
    seen: int | None = var(None)
    done: bool = var(False)


class Likes(Model):
    likes: int = var(0)

    def setup(self):
        self.make(Client, 2, "c")

    @action
    def read(self, c: Client):
        require(c.seen is None)
        c.seen = self.likes

    @action
    def write(self, c: Client):
        require(c.seen is not None and not c.done)
        self.likes, c.done = c.seen + 1, True

    @always
    def every_like_counts(self):
        return self.likes == sum(c.done for c in self.all(Client))

    @sometimes
    def both_count(self):
        return self.likes == 2


class Locked(Likes):
    @action
    def read(self, c: Client):
        require(all(other.done or other.seen is None for other in c.peers))
        super().read(c)


class Dial(Model):
    """It turns from 0 up to `top`, and may be reset."""

    top: int = param(3)
    x: int = var(0)

    @action
    def up(self):
        require(self.x < self.top)
        self.x += 1

    @action
    def reset(self):
        require(self.x == 1)
        self.x = 0


def take(model, *steps, **options):
    stepper = Stepper(model, **options)
    for step in steps:
        stepper.take(step)
    return stepper


def list_labels(stepper):
    return [step.label for step in stepper.trace.steps]


LOST_UPDATE = ("read(c1)", "read(c2)", "write(c1)", "write(c2)")


# -- steps


def test_a_step_changes_the_state():
    stepper = Stepper(Likes)
    assert [(step.label, step.actor) for step in stepper.enabled] == [("read(c1)", "c1"), ("read(c2)", "c2")]
    assert list(map(str, stepper.preview("read(c2)").changes)) == ["c2.seen: None => 0"]
    assert stepper.state["c2.seen"] is None
    assert list(map(str, stepper.take(stepper.enabled[1]).changes)) == ["c2.seen: None => 0"]
    assert stepper.state == {"likes": 0, "c1.seen": None, "c1.done": False, "c2.seen": 0, "c2.done": False}


def test_going_back_keeps_every_branch():
    stepper = take(Likes, *LOST_UPDATE)
    stepper.back(3)
    assert (stepper.position, stepper.length, stepper.violations) == (1, 4, ())
    stepper.take("write(c1)")
    assert (stepper.position, stepper.length) == (2, 2)
    stepper.back()
    stepper.take("read(c2)")
    stepper.forward(2)
    assert list_labels(stepper) == list(LOST_UPDATE)
    for move in (stepper.forward, lambda: stepper.back(5)):
        with pytest.raises(DscheckError, match="the run has 4 steps"):
            move()


@pytest.mark.slow
def test_a_wrong_step_is_refused_with_the_reason():
    stepper = take(Likes, "read(c1)")
    errors = {
        "read(c1)": "is not enabled: it requires c.seen is None, where c.seen = 0",
        "(c": "matches several steps",
        "sleep": r"no enabled step matches 'sleep'; enabled: read\(c2\), write\(c1\)",
    }
    for label, message in errors.items():
        with pytest.raises(DscheckError, match=message):
            stepper.take(label)
    assert stepper.take("write").label == "write(c1)"


def test_a_disabled_step_has_its_guard():
    step = next(step for step in take(Likes, "read(c1)", "write(c1)").disabled if step.label == "write(c1)")
    assert [(reason.condition, reason.values) for reason in step.reasons] == [
        ("not c.done", (("c.done", "True"),))
    ]
    assert "require(c.seen is not None and" in linecache.getline(*step.location)


def test_built_in_guards_are_explained():
    class Crashes(Likes):
        crashes: int = budget("crash", 1)
        restarts: int = budget("restart", 1)

    def list_guards(model, *steps):
        return {step.label: step.reasons[0].condition for step in take(model, *steps).disabled}

    guards = list_guards(Crashes, "crash(c1)")
    assert guards["crash(c2)"] == "a budget, but crashes is 0"
    assert guards["restart(c2)"] == "a node that is down"
    assert guards["read(c1)"] == "a restart of c1, which is down"
    assert list_guards("lease_lock")["on_lease(c1)"] == "a message that it can receive"


class Dice(Model):
    first: int = var(0)
    total: int = var(0)

    def setup(self):
        self.first = choose((1, 2))

    @action
    def throw(self):
        face = choose((1, 2, 3))
        require(face != self.first)
        self.total = face * choose((10, 100))


def test_each_outcome_and_each_initial_state_can_be_chosen():
    stepper = Stepper(Dice)
    assert stepper.initial_states == [{"first": "1"}, {"first": "2"}]
    stepper.restart(1)
    assert [step.chosen for step in stepper.enabled] == [("1", "10"), ("1", "100"), ("3", "10"), ("3", "100")]
    assert [step.label for step in stepper.disabled] == ["throw() with 2 chosen"]
    stepper.take("throw()", 3, 100)
    assert stepper.state == {"first": 2, "total": 300}
    other = Stepper(Dice)
    other.load(stepper.to_json())
    assert other.state == stepper.state
    with pytest.raises(DscheckError, match="choose one from 0 to 1"):
        stepper.restart(2)


@pytest.mark.slow
def test_outcomes_that_were_not_tried_are_no_deadlock():
    class Lottery(Model):
        @action
        def draw(self):
            require(choose(range(3_000)) == 2_999)

    stepper = Stepper(Lottery, deadlock=True)
    assert (stepper.enabled, stepper.unlisted, stepper.violations) == ((), ("draw()",), ())


def test_a_walk_repeats_with_its_seed_and_stops_at_a_violation():
    class Small(Dial):
        @always
        def is_small(self):
            return self.x < 2

    first, second = Stepper(Small), Stepper(Small)
    assert first.walk(500, seed=3) == second.walk(500, seed=3) == first.position < 500
    assert list_labels(first) == list_labels(second)
    assert first.state["x"] == 2
    assert take(Dial, "up", "up").walk(5) == 1


def test_steps_have_the_semantics_of_python():
    class Queue(Model):
        waiting: dict[str, int] = var({})
        heap: list[int] = var([])
        first: str = var("")

        @action
        def add(self):
            require(len(self.heap) < 2)
            self.waiting = {"b": 1, "a": 2}
            heapq.heappush(self.heap, -len(self.heap))

        @action
        def serve(self):
            require(self.waiting)
            self.first = next(iter(self.waiting))

        @always
        def is_not_b(self):
            return self.first != "b"

    stepper = take(Queue, "add", "add")
    assert stepper.state["heap"] == [-1, 0]
    assert stepper.find_violation()
    assert (stepper.position, stepper.state["first"]) == (3, "b")


def test_hidden_state_is_refused():
    class Lucky(Dial):
        @action
        def guess(self):
            self.x = random.randrange(3)

    with pytest.raises(HiddenState):
        Stepper(Lucky).take("guess")


# -- properties


def test_an_invariant_has_its_deciding_values():
    stepper = take(Likes, *LOST_UPDATE[:3])
    status = stepper.properties["every_like_counts"]
    assert (status.holds, status.is_violated) == (True, False)
    assert ("self.likes", "1") in status.reasons[0].values
    stepper.take("write(c2)")
    status = stepper.properties["every_like_counts"]
    assert (status.holds, status.is_violated) == (False, True)
    assert stepper.violations == (explore(Likes).finding,)
    assert stepper.sentence() == explore(Likes).sentence()
    assert "c2.done: False => True" in str(stepper)
    assert stepper._repr_html_().startswith("<iframe")


def test_a_step_property_is_about_the_last_step():
    class Grows(Dial):
        @every_step
        def grows(self):
            return self.x > before(lambda: self.x)

    runs = [(), ("up",), ("up", "reset")]
    assert [take(Grows, *run).properties["grows"].holds for run in runs] == [None, True, False]


def test_a_refinement_is_about_the_last_step():
    class Rises(Dial):
        reset = None

    class Concrete(Dial):
        @refines(lambda _: Rises())
        def rises(self, spec: Rises):
            spec.x = self.x

    runs = [(), ("up",), ("up", "reset")]
    assert [take(Concrete, *run).properties["rises"].holds for run in runs] == [True, True, False]
    assert take(Concrete, "up", "up").find_violation().stop == "exhausted"
    assert take(Concrete, "up").find_violation().finding.kind == "refines"


class Live(Dial):
    @eventually
    def reaches_top(self):
        return self.x == self.top

    @leads_to
    def goes_on(self):
        return self.x == 1, self.x == 2

    @always_eventually
    def moves(self):
        return self.x > 0

    @recoverable
    def can_finish(self):
        return self.x == self.top


@pytest.mark.slow
def test_liveness_is_open_until_a_fair_cycle_is_closed():
    def summarize(*steps):
        return [status.holds for status in take(Live, *steps).properties.values()]

    assert list(Stepper(Live).properties) == ["can_finish", "reaches_top", "goes_on", "moves"]
    assert summarize("up") == [None] * 4
    assert summarize("up", "up", "up") == [None, True, None, None]
    assert summarize("up", "reset") == [None, False, False, None]
    assert "triggered after step 1" in take(Live, "up").properties["goes_on"].text
    saved = take(Live, "up", "reset").to_json()
    assert saved["trace"]["loop"] == 0
    assert replay(saved, Live()).verdict is Verdict.VIOLATED


def test_an_unfair_cycle_is_no_violation():
    class Fair(Live):
        @action(fair="strong")
        def skip(self):
            require(self.x == 1)
            self.x = 2

    assert take(Fair, "up", "reset").violations == ()


def test_a_finite_run_can_refute_a_formula():
    class Formula(Dial):
        @temporal
        def stays_low(self):
            return always(lambda: self.x < 2)

    status = take(Formula, "up").properties["stays_low"]
    assert status.holds is None
    assert status.reasons[1].values == (("self.x", "1"),)
    assert take(Formula, "up", "up").properties["stays_low"].is_violated


def test_deadlocks_are_those_of_a_search():
    class Stops(Dial):
        @ends
        def is_three(self):
            return self.x == 3

    class Bounded(Stops):
        @bound
        def is_low(self):
            return self.x < 2

    assert take(Stops, "up", "up", "up").violations == take(Dial(top=0)).violations == ()
    assert take(Stops(top=2), "up", "up").violations[0].kind == "deadlock"
    assert take(Dial(top=0), deadlock=True).violations[0].kind == "deadlock"
    beyond = take(Bounded(top=2), "up", "up")
    assert (beyond.violations, beyond.properties["is_low"].holds) == ((), False)
    assert "Nothing was searched" in beyond.find_violation().sentence
    assert Stepper(Bounded(top=2)).find_violation().sentence.endswith("within the bound")


def test_an_exception_is_a_violation_and_no_step():
    class Asserts(Dial):
        @action
        def check(self):
            assert self.x < 1

        @always
        def divides(self):
            return 1 / (self.x - 2) != 0

    stepper = take(Asserts, "up")
    [finding] = stepper.violations
    assert (finding.name, finding.failure.kind) == ("check()", "AssertionError")
    assert replay(stepper.to_json(), Asserts()).verdict is Verdict.INVALID
    with pytest.raises(DscheckError, match="it raises AssertionError"):
        stepper.take("check()")
    stepper.take("up")
    assert stepper.properties["divides"].text == "raises ZeroDivisionError"


@pytest.mark.slow
def test_a_lemma_is_checked_only_on_request():
    class Helped(Dial):
        @lemma
        def is_zero(self):
            return self.x == 0

    assert take(Helped, "up").properties == {}
    stepper = Stepper(Helped)
    stepper.load(explore(Helped, properties=["is_zero"]).to_json())
    assert stepper.properties["is_zero"].is_violated


# -- searches


@pytest.mark.slow
def test_a_search_starts_at_the_current_state():
    stepper = take(Likes, "read(c2)", "write(c2)")
    outcome = stepper.find_violation()
    assert not outcome
    assert outcome.sentence == "No violation of every_like_counts among the 3 states reachable from here"
    assert stepper.position == 2
    stepper.back()
    assert stepper.find_violation().sentence == "Found a violation of every_like_counts 3 steps further on"
    assert list_labels(stepper)[:2] == ["read(c2)", "read(c1)"]
    assert replay(stepper.to_json(), Likes()).verdict is Verdict.VIOLATED


def test_a_search_distinguishes_initial_states_that_print_alike():
    @dataclass(frozen=True)
    class Secret:
        value: int = field(repr=False)

    class Hidden(Dial):
        secret: Secret = var(Secret(0))

        def setup(self):
            self.secret = Secret(choose((1, 2)))

        @sometimes
        def matches(self):
            return self.x == self.secret.value

    stepper = Stepper(Hidden)
    stepper.restart(1)
    assert stepper.find_goal("matches")
    assert (stepper.state["x"], stepper.state["secret"].value) == (2, 2)


def test_a_goal_is_found_or_reported_as_missed():
    stepper = take(Likes, "read(c2)")
    assert stepper.find_goal("both_count")
    assert (stepper.state["likes"], stepper.properties["both_count"].text) == (2, "reached after step 4")
    missed = take(Likes, "read(c2)", "read(c1)").find_goal("both_count")
    assert (bool(missed), missed.stop) == (False, "exhausted")
    with pytest.raises(DscheckError, match="has no goal 'three'; it has both_count"):
        stepper.find_goal("three")


@pytest.mark.slow
def test_a_search_ends_at_a_goal_or_at_its_limit():
    class Endless(Dial):
        @sometimes
        def is_high(self):
            return self.x == 100

        @always
        def is_natural(self):
            return self.x >= 0

    stepper = Stepper(Endless(top=10**9))
    for outcome in (stepper.find_violation(states=5), stepper.find_goal("is_high", states=5)):
        assert (bool(outcome), outcome.stop) == (False, "states")
        assert outcome.sentence.startswith("Undecided")
    assert stepper.find_goal("is_high", time=None)
    assert stepper.position == 100


def test_a_search_finds_a_lasso_after_the_run():
    stepper = take(Live, "up")
    assert stepper.find_violation("goes_on").finding.name == "goes_on"
    assert stepper.to_json()["trace"]["loop"] >= 1
    assert replay(stepper.to_json(), Live()).verdict is Verdict.VIOLATED


def test_a_search_does_not_forget_a_goal_that_the_run_has_met():
    class Starts(Dial):
        @eventually
        def is_one(self):
            return self.x == 1

        @temporal
        def begins_at_zero(self):
            return eventually(lambda: self.x == 0)

    outcome = take(Starts, "up", "up").find_violation()
    assert not outcome
    assert {note.split()[0] for note in outcome.notes} == {"is_one", "begins_at_zero", "no"}


# -- saved runs and changed models


def test_a_run_without_a_violation_can_be_replayed(tmp_path):
    take("two_phase_commit", "prepare(rm1)").save(tmp_path / "run.json")
    result = dscheck("replay", tmp_path / "run.json")
    assert result.exit_code == Verdict.UNDECIDED.exit_code
    assert "it had no violation" in result.output
    assert "prepare(rm1)" in result.output


@pytest.mark.slow
def test_a_damaged_file_changes_nothing(tmp_path):
    stepper, file = take(Likes, "read(c1)"), tmp_path / "run.json"
    for text in ("", "[]", json.dumps(explore(Locked).to_json())):
        file.write_text(text)
        with pytest.raises(DscheckError, match=r"run\.json"):
            stepper.load(file)
    assert list_labels(stepper) == ["read(c1)"]


@pytest.mark.slow
def test_a_reload_keeps_the_run_as_far_as_possible():
    stepper = take(Likes, *LOST_UPDATE)
    assert stepper.reload(Locked).obstacle == "read(c2) is not enabled"
    assert (stepper.position, stepper.length) == (1, 1)
    assert stepper.reload(Likes).obstacle is None
    assert list_labels(stepper) == list(LOST_UPDATE)
    stepper.back(2)
    stepper.reload(Likes)
    assert (stepper.position, stepper.length) == (2, 4)
    stepper.reload(Locked)
    stepper.take("write(c1)")
    stepper.reload(Likes)
    assert list_labels(stepper) == ["read(c1)", "write(c1)"]


def test_a_counterexample_survives_the_removal_of_its_property():
    stepper = Stepper(Live)
    assert stepper.load(explore(Live).to_json()).finding
    assert stepper.reload(Dial).finding is None
    assert stepper.violations == ()
    assert stepper.reload(Live).finding
