"""Generated models with a counter that grows forever and a view that hides it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Verdict, explore, var, view
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search import view_audit
from model_checker.differential.agreement import check_trace, without_measurements
from model_checker.differential.cells import Cell, Digit
from model_checker.differential.machine import Machine, Program
from model_checker.differential.strategies import NEVER, conditions, programs, terms
from model_checker.differential.terms import Truth
from model_checker.differential.test_liveness import FAIRNESS, with_property
from model_checker.oracle import search
from model_checker.oracle.liveness import build_graph, verdict
from support.doubts import decide_without_coverage
from support.sampling import scale_count

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])
KINDS = ("recoverable", "eventually", "leads_to", "always_eventually", "eventually_always")


def with_hidden_counter(base: type[Machine], counted: frozenset[str]) -> type[Machine]:
    """Return the model with a counter of the `counted` steps, and all other variables as its view."""

    class Viewed(base):  # type: ignore[misc,valid-type]
        ticks: int = var(0)

        def perform(self, name: str, *nodes: Cell, numbers: tuple[Digit, ...] = ()) -> None:
            super().perform(name, *nodes, numbers=numbers)
            self.ticks += name in counted

        @view
        def of_cell(self, a: Cell) -> Any:
            return self.turn, [getattr(a, name) for name in variables_of(Cell)]

    return Viewed


@pytest.fixture(scope="module")
def short_audit() -> Iterator[None]:
    """The counter never ends, so the audit runs to its limits. Those of `--audit all` can take minutes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(view_audit, "_THOROUGH_FACTOR", 1)
        yield


@pytest.mark.usefixtures("short_audit")
@settings(RELAXED, max_examples=scale_count(20), derandomize=True)
@given(
    programs(),
    st.sampled_from(KINDS),
    terms(Truth, 1) | conditions(),
    FAIRNESS,
    st.frozensets(st.sampled_from(("alone", "together", "on_ping")), min_size=1),
)
def test_engine_and_oracle_agree(
    program: Program, kind: str, goal: Truth, fair: dict[str, Any], counted: frozenset[str]
) -> None:
    quiet = replace(program, unsafe=NEVER, deadlock=False, allowed=None, monitored=None, beyond=NEVER)
    quiet = replace(quiet, arrives=NEVER, cells=min(quiet.cells, 2))
    plain = with_property(quiet, kind, goal, goal, fair)
    model = with_hidden_counter(plain, counted)
    limits: dict[str, Any] = {"properties": ["property"], "deadlock": False}
    exact = explore(plain(), states=60, **limits)
    if exact.verdict is Verdict.INVALID or exact.stop == "states":
        return
    result = explore(model(), audit="all", workers=1, **limits)
    assert (result.levels, result.transitions) == (exact.levels, exact.transitions)
    assert result.states == search(model()).states
    instance = model()
    [declared] = instance.declared(kind)
    assert decide_without_coverage(result) is verdict(build_graph(instance, None), instance, declared)
    if result.verdict is Verdict.VIOLATED:
        check_trace(model(), result)
    assert explore(model(), audit="none", workers=1, direct="on", **limits).levels == result.levels
    assert without_measurements(explore(model(), audit="all", workers=3, **limits)) == without_measurements(
        result
    )
