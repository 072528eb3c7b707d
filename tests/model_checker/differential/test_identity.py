"""Generated models that apply `is` to records: each mode agrees with Python, or all refuse the model."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import HiddenState, Model, Verdict, action, always, choose, each, explore, require, var
from model_checker.differential.agreement import DIRECT_MODES
from model_checker.oracle import search
from support.doubts import list_doubts
from support.sampling import scale_count


@dataclass(frozen=True)
class Entry:
    payment: int


NOTHING = Entry(9)
STEPS: dict[str, Callable[[Any, int], object]] = {
    "append": lambda m, n: m.log.append(Entry(n)),
    "append if new": lambda m, n: Entry(n) in m.log or m.log.append(Entry(n)),
    "extend a tuple": lambda m, n: setattr(m, "recent", (*m.recent, Entry(n))[-2:]),
    "fill a table": lambda m, n: m.table.__setitem__(n, Entry(0)),
    "select": lambda m, n: setattr(m, "current", m.log[n] if n < len(m.log) else NOTHING),
    "remove the selected": lambda m, _: setattr(m, "log", [one for one in m.log if one is not m.current]),
    "remove and deselect": lambda m, n: (STEPS["remove the selected"](m, n), setattr(m, "current", NOTHING)),
}
PROPERTIES: dict[str, Callable[[Any], bool]] = {
    "list": lambda m: all(a is b or a != b for a in m.log for b in m.log),
    "tuple": lambda m: all(a is b or a != b for a in m.recent for b in m.recent),
    "table": lambda m: all(a is b or a != b for a in m.table.values() for b in m.table.values()),
    "ends": lambda m: len(m.log) != 1 or m.log[0] is m.log[-1],
    "constant": lambda m: (m.current is NOTHING) == (m.current == NOTHING),
}


def build(steps: tuple[str, ...], checked: str) -> Model:
    class Ledger(Model):
        log: list[Entry] = var([])
        recent: tuple[Entry, ...] = var(())
        table: dict[bool, Entry] = var(each(NOTHING))
        current: Entry = var(NOTHING)

        @action
        def step(self, number: range(len(steps)), n: bool) -> None:  # type: ignore[valid-type]
            STEPS[steps[number]](self, n)
            require(len(self.log) <= 2)

        @always
        def holds(self) -> bool:
            return PROPERTIES[checked](self)

    return Ledger()


def find_verdict(model: Model, direct: Any) -> tuple[Verdict, int] | None:
    """Return the verdict with the number of states or of steps; None if the model is refused."""
    try:
        result = explore(model, direct=direct, workers=1)
    except HiddenState as error:
        assert "whether two equal values are one object" in str(error)  # noqa: PT017
        return None
    return result.verdict, result.states if result.trace is None else len(result.trace.steps)


@pytest.mark.slow
@settings(max_examples=scale_count(15), derandomize=True)
@given(
    st.lists(st.sampled_from([*STEPS]), min_size=1, max_size=3, unique=True), st.sampled_from([*PROPERTIES])
)
def test_every_mode_agrees_with_python_or_refuses(steps: list[str], checked: str) -> None:
    expected = search(build(tuple(steps), checked))
    python = (
        (Verdict.VIOLATED, expected.depth_of_finding)
        if expected.findings
        else (Verdict.HOLDS, expected.states)
    )
    verdicts = {find_verdict(build(tuple(steps), checked), direct) for direct in DIRECT_MODES}
    assert verdicts in ({python}, {None})


@pytest.mark.sampled(3)
@pytest.mark.parametrize("direct", DIRECT_MODES)
def test_a_duplicate_that_the_search_would_miss_is_refused(direct: Any) -> None:
    with pytest.raises(
        HiddenState, match=r"holds\(\) .* after step\(0, False\), step\(0, False\), Python gives"
    ):
        explore(build(("append",), "list"), direct=direct)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("direct", DIRECT_MODES)
@pytest.mark.parametrize("checked", ["list", "ends", "constant"])
def test_a_model_whose_objects_are_those_of_python_holds(checked: str, direct: Any) -> None:
    result = explore(build(("append if new", "select", "remove and deselect"), checked), direct=direct)
    assert (result.verdict, list_doubts(result)) == (Verdict.HOLDS, ())


@pytest.mark.sampled(15)
@pytest.mark.parametrize("direct", DIRECT_MODES)
@pytest.mark.parametrize("order", [(True, False), (False, True)])
@pytest.mark.parametrize("source", ["variable", "constant", "setup"])
def test_states_that_differ_only_in_aliasing_are_both_compared(source: str, order: Any, direct: Any) -> None:
    class Aliases(Model):
        first: Entry | None = var(None)
        second: Entry | None = var(None)

        def setup(self) -> None:
            if source == "setup":
                self.assign()

        def original(self) -> Entry | None:
            return NOTHING if source == "constant" else self.first

        @action
        def assign(self) -> None:
            if self.first is None:
                self.first = Entry(9)
                self.second = self.original() if choose(order) else Entry(9)

        @always
        def are_one_object(self) -> bool:
            return self.first is None or self.second is self.original()

    outcome = find_verdict(Aliases(), direct)
    assert outcome is None or outcome[0] is Verdict.VIOLATED


@pytest.mark.slow
def test_a_removed_record_is_not_the_equal_one_that_replaces_it() -> None:
    assert find_verdict(build(("append if new", "select", "remove the selected"), "ends"), "off") is None


def test_records_in_sets_give_a_doubt() -> None:
    class Seen(Model):
        current: Entry = var(NOTHING)
        seen: set[Entry] = var(set())

        @action
        def see(self) -> None:
            self.seen.add(self.current)

        @always
        def holds(self) -> bool:
            return self.current is NOTHING

    assert "identity:holds" in str(explore(Seen()))


def test_a_checkpoint_keeps_its_direct_runs_and_gives_a_doubt(tmp_path: Path) -> None:
    result = explore(build(("append if new",), "list"), direct="on", checkpoint=tmp_path / "saved")
    assert (result.verdict, result.request.direct) == (Verdict.UNDECIDED, "on")
    assert "identity:holds" in str(result)


def test_a_comparison_that_ends_early_gives_a_doubt(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.checker.rules.audits.repetition.MAX_RUNS", 1)
    result = explore(build(("append if new",), "list"))
    assert result.verdict is Verdict.UNDECIDED
    assert "identity:holds" in str(result)
