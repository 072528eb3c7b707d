"""Whether a log that no safe run explains violates a property, or does not fit the model."""

from __future__ import annotations

from itertools import product
from typing import Literal

import pytest

from dscheck import Message, Model, Node, Verdict, action, always, choose, follow, receive, require, var


class Fragile(Model):
    ticks: int = var(0)
    is_broken: bool = var(False)

    @action
    def tick(self):
        require(self.ticks < 10)
        self.ticks += 1

    @action
    def wind(self):
        self.ticks = choose(range(1_000))

    @action
    def strike(self, weak_at: Literal[1, 999]):
        self.is_broken = self.ticks == weak_at

    @always
    def is_intact(self):
        return not self.is_broken


def breaks_at(ticks):
    return {"action": "strike", "args": [ticks], "after": {"is_broken": True}}


def test_a_line_that_fits_only_after_hidden_steps_shows_its_violation():
    result = follow(Fragile, [breaks_at(1)], hidden=["tick"], max_hidden=10)
    assert result.headline.endswith("violates is_intact at line 1 of 1")
    assert result.step_lines == ("before line 1", "line 1")

    limited = follow(Fragile, [breaks_at(1)], hidden=["tick"])
    assert limited.verdict is Verdict.UNDECIDED
    assert limited.reasons[1] == "in the runs that were tried, is_intact is violated"


@pytest.mark.slow
def test_a_violation_in_the_last_of_many_states_is_shown():
    result = follow(Fragile, [{"action": "wind"}, breaks_at(999)])
    assert result.headline.endswith("violates is_intact at line 2 of 2")


def test_an_undecided_log_names_the_property_that_a_hidden_step_violates():
    result = follow(Fragile, [{"is_broken": True}], hidden=["tick", "strike"])
    assert result.verdict is Verdict.UNDECIDED
    assert "another run that fits up to line 1 violates is_intact there" in result.reasons


def test_a_violation_by_a_hidden_step_is_reported():
    result = follow(Fragile, [{"is_broken": True}], hidden=["tick", "strike"], max_hidden=20)
    assert result.headline.endswith("violates is_intact at line 1 of 1")
    assert result.finding.name == "is_intact"
    assert result.step_lines == ("before line 1", "before line 1")
    assert result.reasons == (
        "no run without a violation gets past line 1: is_broken is False, but the log has True",
    )


def test_a_line_that_no_run_explains_does_not_fit():
    result = follow(Fragile, [{"ticks": 11}], hidden=["tick", "strike"], max_hidden=20)
    assert result.headline.endswith("does not fit Fragile at line 1 of 1")
    assert result.finding is None


class Tank(Model):
    """The level is safe up to 1. A spill remains visible after the level has dropped."""

    level: int = var(0)
    has_spilled: bool = var(False)

    @action
    def fill(self):
        self.level = min(self.level + choose([2, 1]), 3)
        self.has_spilled |= self.level == 3

    @action
    def drain(self):
        self.level = 0

    @action
    def wait(self):
        pass

    @always
    def is_safe(self):
        return self.level <= 1


def test_a_violation_is_reported_at_its_line_if_only_a_later_line_shows_it():
    log = [{"action": "wait"}, {"action": "fill"}, *[{"action": "wait"}] * 200, {"level": 2}]
    result = follow(Tank, log)
    assert result.headline.endswith("violates is_safe at line 2 of 203")
    assert (result.line, result.step_lines) == (2, ("line 1", "line 2"))
    assert result.reasons[0].startswith("no run without a violation gets past line 203: level is 1")


def test_an_early_violation_that_the_log_does_not_need_is_not_reported():
    log = [*[{"action": "fill"}, {"action": "drain"}] * 9, {"action": "fill"}, {"level": 2}]
    assert follow(Tank, log).headline.endswith("violates is_safe at line 19 of 20")


def test_a_violation_that_later_hidden_steps_undo_is_reported():
    result = follow(Tank, [{"level": 0, "has_spilled": True}], hidden=["fill", "drain"], max_hidden=9)
    assert result.headline.endswith("violates is_safe at line 1 of 1")


def test_a_violation_in_one_of_several_initial_states_is_reported():
    class Prefilled(Tank):
        def setup(self):
            self.level = choose([0, 2])

    assert follow(Prefilled, [{"level": 2}]).headline.endswith("violates is_safe in its initial state")


class Overflowing(Tank):
    @action
    def overflow(self):
        require(self.level >= 2)
        self.level += 1


class Bursting(Tank):
    @action
    def overflow(self):
        require(self.level >= 2)
        raise RuntimeError("the tank has burst")


@pytest.mark.parametrize("model", [Overflowing, Bursting])
def test_both_causes_are_named_if_the_runs_after_a_violation_cannot_all_be_searched(model):
    result = follow(model, [{"level": 99}], hidden=["fill", "overflow"])
    assert result.verdict is Verdict.VIOLATED
    assert result.headline.endswith(f"does not fit {model.__name__} at line 1 of 1, or violates a property")
    assert result.reasons[-2] == "another run that fits up to line 1 violates is_safe there"
    assert result.finding is None


class Doomed(Tank):
    """Each outcome of `fail` violates another property."""

    @action
    def fail(self):
        self.level = choose([2, 3, -1])

    @action
    def inspect(self):
        assert self.level != 2

    @always
    def is_not_negative(self):
        return self.level >= 0


@pytest.mark.parametrize(("level", "name"), [(2, "is_safe"), (3, "is_safe"), (-1, "is_not_negative")])
def test_later_lines_decide_which_violation_happened(level, name):
    result = follow(Doomed, [{"action": "fail"}, {"action": "wait"}, {"level": level}])
    assert result.headline.endswith(f"violates {name} at line 1 of 3")
    assert result.trace.steps[-1].chosen == (str(level),)


def test_the_other_property_is_named_if_the_log_does_not_decide():
    result = follow(Doomed, [{"action": "fail"}])
    assert result.finding.name == "is_safe"
    assert result.reasons == ("other runs that fit a part of the log violate is_not_negative",)


@pytest.mark.parametrize("record", [{"action": "inspect"}, {"action": "no_such_step"}])
def test_an_error_after_a_violation_leaves_open_which_one_happened(record):
    result = follow(Doomed, [{"action": "fail"}, record])
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 1)
    assert result.reasons[0].startswith("the rest of the log may show another violation instead: ")


def test_the_headline_of_several_runs_tells_violations_from_mismatches():
    log = [{"run": 1, "action": "wait"}, {"run": 2, "action": "fail"}]
    assert follow(Doomed, log, each="run").headline == "1 of 2 runs violates a property of Doomed"
    mixed = follow(Doomed, [*log, {"run": 3, "level": 1}], each="run")
    assert mixed.headline == "2 of 3 runs do not fit Doomed, or violate a property"


class Fill(Message): ...


class Pump(Node): ...


class Piped(Tank):
    def setup(self):
        [self.pump] = self.make(Pump, 1, "p")

    @action
    def order(self):
        self.pump.send(self.pump, Fill())

    @receive
    def on_fill(self, pump: Pump, message: Fill):
        self.level = 3


@pytest.mark.parametrize("earlier", [[], [{"action": "fill"}]])
def test_a_line_that_an_unlogged_receipt_and_a_violation_explain_is_undecided(earlier):
    log = [*earlier, {"action": "order"}, {"level": 3}]
    result = follow(Piped, log)
    assert result.verdict is Verdict.UNDECIDED
    assert result.reasons[0] == "the log shows no receipts, and some could explain this line"
    assert follow(Piped, log, hidden=["receive"]).finding.name == "is_safe"


def test_a_violation_that_only_another_log_shows_is_reported(tmp_path):
    (filling := tmp_path / "a.jsonl").write_text('{"action": "fill"}\n')
    (reading := tmp_path / "b.jsonl").write_text('{"action": "wait", "after": {"level": 2}}\n')
    result = follow(Tank, reading, filling)
    assert result.finding.name == "is_safe"
    assert (result.file, result.line) == (str(filling), 1)


def test_a_violation_that_only_another_order_of_the_logs_reaches_is_reported(tmp_path):
    class Pressurized(Tank):
        @action
        def pressurize(self):
            self.level = 2 * self.level + 1

    (first := tmp_path / "a.jsonl").write_text('{"action": "pressurize"}\n')
    (second := tmp_path / "b.jsonl").write_text(
        '{"action": "fill", "before": {"level": 0}, "after": {"level": 1}}\n'
    )
    result = follow(Pressurized, first, second)
    assert result.finding.name == "is_safe"
    assert (result.file, result.line) == (str(first), 1)


def find_outcome(log, hidden):
    """Return the result by the definition. A state is its level, its spill, and whether its run is safe."""

    def list_successors(state, name):
        level, has_spilled, is_safe = state
        levels = [min(level + amount, 3) for amount in (1, 2)] if name == "fill" else [0]
        return {(new, has_spilled or new == 3, is_safe and new <= 1) for new in levels}

    states = {(0, False, True)}
    for record in log:
        for _, name in product(range(9), hidden):
            states = states.union(*(list_successors(state, name) for state in states))
        if "action" in record:
            states = set().union(*(list_successors(state, record["action"]) for state in states))
        states = {
            (level, has_spilled, is_safe)
            for level, has_spilled, is_safe in states
            if record.get("level", level) == level and record.get("has_spilled", has_spilled) == has_spilled
        }
        if not any(is_safe for _, _, is_safe in states):
            return "violates" if states else "does not fit"
    return "fits"


@pytest.mark.slow
@pytest.mark.parametrize("hidden", [[], ["fill"], ["drain"], ["fill", "drain"]])
def test_all_short_logs_get_the_result_of_the_definition(hidden):
    records = [{"action": "fill"}, {"action": "drain"}, {"level": 1}, {"level": 2}, {"has_spilled": True}]
    for log in product(records, repeat=3):
        result = follow(Tank, list(log), hidden=hidden, max_hidden=9, allow_vacuous=True)
        refutation = "violates" if result.finding else "does not fit"
        outcome = refutation if result.verdict is Verdict.VIOLATED else "fits"
        assert outcome == find_outcome(log, hidden), log
        assert outcome in result.headline, log


class Election(Model):
    alive: set[str] = var(set())
    leader: str = var("")

    @action
    def start(self):
        self.alive |= {"a", "b"}

    @action
    def elect(self):
        require(self.alive)
        self.leader = next(iter(self.alive))


@pytest.mark.slow
def test_a_log_that_fits_with_another_order_of_a_set_is_not_refuted():
    results = {
        name: follow(Election, [{"action": "start"}, {"action": "elect", "leader": name}]) for name in "abc"
    }
    assert results.pop("c").verdict is Verdict.VIOLATED
    [other] = [result for result in results.values() if not result]
    assert other.verdict is Verdict.UNDECIDED
    assert "another order of the set in test_violations.py, line" in str(other)
