"""A result says which properties hold, and does not say "holds" if none could fail."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import Model, Verdict, action, always, explore, leads_to, mutate, require, sometimes, var
from dscheck.checker.catalogue import load_class


class Request(Model):
    step: int = var(0)

    @action
    def advance(self) -> None:
        require(self.step < 2)
        self.step += 1


class Vacuous(Request):
    @leads_to
    def answered(self) -> tuple[bool, bool]:
        return self.step == 7, self.step == 8


class Checked(Vacuous):
    @always
    def small(self) -> bool:
        return self.step < 3

    @sometimes
    def last(self) -> bool:
        return self.step == 2


class Triggered(Request):
    @leads_to
    def answered(self) -> tuple[bool, bool]:
        return self.step == 2, self.step >= 2


@pytest.mark.slow
def test_holds_lists_the_properties_on_the_terminal_and_the_page() -> None:
    result = explore(Checked, accept="vacuous:answered")
    assert "\n  checked   small, answered\n  reached   last after 2 steps\n" in str(result)
    assert "<th>checked<td>small, answered" in result.to_html()
    assert dict(explore(Checked, properties=["small"]).summary_rows())["checked"] == "small"
    assert dict(explore(Checked, depth=1, allow_vacuous=True).summary_rows())["checked"] == "small"
    assert "checked" not in dict(explore(Checked, states=1).summary_rows())


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_only_vacuous_properties_are_undecided(engine: str) -> None:
    result = explore(Vacuous, engine=engine)  # type: ignore[arg-type]
    assert result.sentence().startswith("Vacuous is undecided: nothing was tested: answered is vacuous")
    assert result.exit_code == 3
    accepted = explore(Vacuous, allow_vacuous=True)
    assert (accepted.verdict, "but nothing was tested" in accepted.sentence()) == (Verdict.HOLDS, True)
    assert explore(Checked, properties=["answered"]).verdict is Verdict.UNDECIDED


def test_a_check_for_deadlocks_is_a_test() -> None:
    class Cycle(Vacuous):
        def advance(self) -> None:
            self.step = 1 - self.step

    result = explore(Cycle, deadlock=True, accept="vacuous:answered")
    assert (result.verdict, "nothing was tested" in result.sentence()) == (Verdict.HOLDS, False)
    assert dict(result.summary_rows())["checked"] == "answered, no deadlock"


def test_a_model_without_properties_is_undecided() -> None:
    result = explore(Request)
    assert result.exit_code == 3
    assert (
        explore(Request, accept="no-property").sentence()
        == "Request: no property was checked in all its 3 states"
    )
    assert dict(result.summary_rows())["terminal"].startswith("1 state with no enabled step")


@pytest.mark.slow
def test_a_mutant_that_makes_every_property_vacuous_survives() -> None:
    statuses = {
        mutant.status for mutant in mutate(Triggered, workers=1, states=100).mutants if mutant.states == 1
    }
    assert statuses == {"survived"}


def test_the_main_model_of_a_file_is_found_regardless_of_case(tmp_path: Path) -> None:
    path = tmp_path / "twoclocks.py"
    path.write_text("from dscheck import Model\nclass Long(Model): ...\nclass TwoClocks(Model): ...\n")
    assert load_class(path, "").__name__ == "TwoClocks"
