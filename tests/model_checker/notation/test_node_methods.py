"""A node may have its own actions, handlers, processes and properties."""

from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Stepper,
    Verdict,
    action,
    always,
    always_eventually,
    at,
    before,
    bound,
    ends,
    every_step,
    explore,
    follow,
    mutate,
    process,
    receive,
    require,
    sometimes,
    taken,
    temporal,
    var,
)
from support.command import dscheck


class Tick(Message):
    amount: int


class Counter(Node):
    limit = 2
    value: int = var(0)

    @action
    def add(self, amount: Literal[1, 2]):
        require(self.value + amount <= self.limit)
        self.send(self, Tick(amount=amount))

    @receive
    def on_tick(self, m: Tick):
        self.value += m.amount

    @always
    def is_small(self):
        return self.value <= 2 * self.limit

    @every_step
    def grows(self):
        return self.value >= before(lambda: self.value)

    @sometimes
    def is_full(self):
        return self.value == self.limit


class Parts(Model):
    def setup(self):
        self.first, self.second = self.make(Counter, 2, "c")


class Plain(Node):
    value: int = var(0)


class Flat(Model):
    """The same, without methods of nodes."""

    def setup(self):
        self.make(Plain, 2, "c")

    @action
    def add(self, c: Plain, amount: Literal[1, 2]):
        require(c.value + amount <= 2)
        c.send(c, Tick(amount=amount))

    @receive
    def on_tick(self, c: Plain, m: Tick):
        c.value += m.amount

    @always
    def is_small(self, c: Plain):
        return c.value <= 4


MODES = [{}, {"direct": "on"}, {"direct": "on", "compile": "off"}, {"symmetry": "on"}, {"engine": "symbolic"}]


@pytest.mark.slow
@pytest.mark.parametrize("options", MODES, ids=str)
def test_parts_have_the_states_of_a_model_that_spells_them_out(options):
    result, expected = explore(Parts(), properties=["is_small"], **options), explore(Flat())
    assert (result.verdict, result.states) == (Verdict.HOLDS, expected.states)
    assert result.actions == expected.actions


class Tight(Counter):
    def is_small(self):
        return super().is_small() and self.value <= self.limit


class Mixed(Model):
    def setup(self):
        self.make(Counter, 1, "c")
        self.make(Tight, 1, "t")


@pytest.mark.slow
def test_a_violation_names_the_node_and_explains_its_condition():
    result = explore(Mixed())
    assert (result.finding.name, result.finding.arguments) == ("tight_is_small", (("tight", "t1"),))
    assert result.finding.reasons[0].condition == "self.value <= self.limit"
    assert [step.label for step in result.trace.steps][:2] == ["add(t1, 1)", "add(t1, 2)"]
    assert explore(Mixed(), properties=["counter_is_small"]).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_the_command_selects_a_property_of_a_node():
    assert dscheck("explore", f"{__file__}:Mixed", "--property", "grows").exit_code == 0
    assert dscheck("explore", f"{__file__}:Mixed", "--property", "tight_is_small").exit_code == 1
    assert dscheck("explore", f"{__file__}:Flat", "--property", "grows").exit_code == 4


def test_instances_differ_in_their_constants_and_a_subclass_may_remove_a_step():
    class Idle(Counter):
        add = None

    class Uneven(Model):
        def setup(self):
            [small] = self.make(Counter, 1, "c")
            small.limit = 1
            self.make(Idle, 1, "i")

    assert [step.label for step in Stepper(Uneven()).enabled] == ["add(c1, 1)"]


class Lamp(Node):
    is_on: bool = var(False)

    @process
    def blink(self):
        while True:
            yield "dark"
            self.is_on = True
            yield "lit"
            self.is_on = False

    @always
    def shows_its_position(self):
        return self.is_on == at("lit", self.blink)

    @always_eventually
    def lights_up(self):
        return self.is_on


class Lamps(Model):
    def setup(self):
        self.lamps = self.make(Lamp, 2, "l")

    @temporal
    def first_blinks(self):
        return always_eventually(taken(self.lamps[0].blink))


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_node_may_have_a_process(direct):
    result = explore(Lamps(), strict=True, direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 4)


@pytest.mark.slow
def test_a_step_of_a_node_is_audited_like_one_of_the_model():
    class Picker(Node):
        names: set[str] = var({"a", "b"})
        ranks: dict = var({})
        picked: str = var("")

        @action
        def rank(self, name: Literal["a", "b"]):
            self.ranks[name] = 1

        @action
        def pick(self):
            require(len(self.ranks) == 2)
            self.picked = next(iter(self.ranks))

        @always
        def picks_a(self):
            return self.picked != "b"

    class Unordered(Picker):
        def pick(self):
            self.picked = next(iter(self.names))

    def create(cls):
        class Picking(Model):
            def setup(self):
                self.make(cls, 1, "p")

        return Picking()

    assert explore(create(Picker)).verdict is Verdict.VIOLATED
    assert explore(create(Unordered)).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_log_is_followed_through_the_steps_of_nodes(tmp_path):
    def check(amount):
        (tmp_path / "log.jsonl").write_text(f'{{"action": "add", "args": ["c1", {amount}]}}\n' * 2)
        return follow(Parts(), tmp_path / "log.jsonl").verdict

    assert check(2) is Verdict.HOLDS
    assert check(3) is not Verdict.HOLDS


@pytest.mark.exhaustive
def test_the_steps_of_nodes_are_mutated():
    assert "self.value += m.amount" in str(mutate(Parts(), workers=1).to_json())


def test_a_bound_of_a_node_limits_the_search():
    class Endless(Plain):
        @action
        def add(self):
            self.value += 1

        @bound
        def is_early(self):
            return self.value < 3

    class Bounded(Model):
        def setup(self):
            self.make(Endless, 1, "e")

    assert explore(Bounded()).states == 3
    with pytest.raises(ValueError, match="has a @bound"):
        explore(Bounded(), engine="symbolic", layers=False)


def test_marks_that_a_node_cannot_have_or_has_lost_are_refused():
    class Ending(Counter):
        @ends
        def is_done(self):
            return True

    class Twice(Counter):
        @always
        def safe(self):
            return False

        @always
        def safe(self):  # noqa: F811
            return True

    for cls, message in ((Ending, "is about the whole model"), (Twice, "Twice.safe")):

        class Wrong(Model):
            kind = cls

            def setup(self):
                self.make(self.kind, 1, "n")

        with pytest.raises(ModelError, match=message):
            Wrong()
