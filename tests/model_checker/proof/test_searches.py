"""`prove` searches what it cannot prove: other properties, other sizes, and slips in the model."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import (
    Model,
    ModelError,
    Verdict,
    action,
    always,
    before,
    eventually,
    every_step,
    explore,
    prove,
    require,
    var,
)
from support.command import dscheck

pytestmark = pytest.mark.slow


class Flip(Model):
    x: int = var(0)

    @action
    def flip(self) -> None:
        self.x = 1 - self.x

    @always
    def is_small(self) -> bool:
        return 0 <= self.x < 2


class Growing(Flip):
    @every_step
    def grows(self) -> bool:
        return self.x >= before(lambda: self.x)


class Ending(Flip):
    @eventually
    def is_two(self) -> bool:
        return self.x > 1


@pytest.mark.parametrize("infer", [False, True])
@pytest.mark.parametrize(("model", "name"), [(Growing, "grows"), (Ending, "is_two")])
def test_a_false_property_that_cannot_be_proved_is_found(model: type[Model], name: str, infer: bool) -> None:
    proof = prove(model, infer=infer)
    assert (proof.verdict, proof.finding.name) == (Verdict.VIOLATED, name)
    assert proof.sentence() == explore(model).sentence()


def test_a_selection_leaves_out_the_other_properties() -> None:
    proof = prove(Growing, properties=["is_small"], infer=False, strict=True)
    assert (proof.verdict, proof.unchecked_properties) == (Verdict.HOLDS, (("grows", "@every_step"),))
    assert str(proof).count("not selected") == 1


def test_the_report_says_what_was_only_searched() -> None:
    class Changing(Flip):
        @every_step
        def changes(self) -> bool:
            return self.x != before(lambda: self.x)

    proof = prove(Changing, infer=False)
    assert (proof.verdict, proof.to_json()["searched"]) == (Verdict.HOLDS, {"changes": "@every_step"})
    assert "changes (@every_step): searched with these parameters only" in str(proof)


def test_an_unfinished_search_is_undecided_and_cannot_be_accepted(monkeypatch) -> None:
    class Endless(Growing):
        def flip(self) -> None:
            self.x += 1

        def is_small(self) -> bool:
            return self.x >= 0

    monkeypatch.setattr("dscheck.checker.proof.proof.DEFAULT_SEARCH_STATES", 10)
    monkeypatch.setattr("dscheck.checker.proof.automatic._LONG_SEARCH_STATES", 10)
    proof = prove(Endless, search=10, allow_vacuous=True)
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "proved")
    assert proof.sentence().endswith("is_small holds, but the search of grows did not finish")
    assert prove(Endless, search=10, properties=["is_small"])


def test_a_slip_gives_the_doubts_of_explore() -> None:
    class Idle(Flip):
        @action
        def reset(self) -> None:
            require(self.x > 1)
            self.x = 0

    proof = prove(Idle, infer=False)
    assert (proof.verdict, proof.account.doubts) == (Verdict.UNDECIDED, explore(Idle).account.doubts)
    assert prove(Idle, infer=False, accept="never-enabled:reset")
    assert prove(type("Declared", (Idle,), {"accepted_doubts": ("never-enabled:reset",)}), infer=False)


def test_an_unknown_fixed_parameter_is_refused() -> None:
    with pytest.raises(ModelError, match="no parameter 'nodes'"):
        prove(Flip, fixed=["nodes"])


SEATS = """
from dscheck import Model, Node, action, always, param, var

class Guest(Node):
    seated: bool = var(False)

class Seats(Model):
    guests: int = param(2)

    def setup(self):
        self.make(Guest, self.guests, "g")

    @action
    def sit(self, g: Guest):
        g.seated = True

    @always
    def at_most_two(self, a: Guest, b: Guest, c: Guest):
        return a is b or b is c or a is c or not (a.seated and b.seated and c.seated)
"""


def test_a_violation_at_another_size_replays(tmp_path: Path) -> None:
    model, saved = tmp_path / "seats.py", tmp_path / "proof.json"
    model.write_text(SEATS)
    done = dscheck("prove", model, "--json", saved)
    assert (done.exit_code, "with guests 3" in done.output) == (1, True)
    replayed = dscheck("replay", saved, "--model", model)
    assert (replayed.exit_code, "at_most_two" in replayed.output) == (1, True)
    assert dscheck("prove", model, "--guests", 2, "--accept", "vacuous:at_most_two").exit_code == 0
