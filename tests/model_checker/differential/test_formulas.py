"""Random temporal formulas: the engine agrees with the oracle, and its counterexamples replay."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from dscheck import explore
from model_checker.differential.agreement import check_trace
from model_checker.liveness.random_formulas import build_model, draw_table, draw_term
from model_checker.oracle.formulas import formula_holds
from model_checker.oracle.liveness import build_graph

pytestmark = pytest.mark.slow

FORMULAS_PER_SEED = 50


@pytest.mark.sampled(ci=42)
@pytest.mark.parametrize("seed", range(40))
def test_the_engine_and_the_oracle_agree_on_random_formulas(seed: int) -> None:
    random, outcomes = Random(seed), Counter[bool]()
    for _ in range(FORMULAS_PER_SEED):
        table = draw_table(random)
        term = draw_term(random, table, random.randint(1, 5))
        model = build_model(table, term)
        result = explore(model, workers=1, audit="none", direct="off")
        [claim] = model.declared("temporal")
        holds = formula_holds(build_graph(model, None), claim, ())
        is_finite = result.trace is not None and result.trace.loop is None
        if is_finite and holds and table.outside is not None:  # its fair continuations all leave the bound
            unbounded = build_model(replace(table, outside=None), term)
            holds = formula_holds(build_graph(unbounded, None), *unbounded.declared("temporal"), ())
        assert (result.finding is None) == holds, (table, term)
        if is_finite and not table.has_view:  # one more step shows what is enabled in the last state
            cut = explore(model, workers=1, audit="none", direct="off", depth=len(result.trace.steps) + 1)
            assert cut.trace == result.trace, (table, term)
        elif result.finding and result.safety_formulas and not table.has_view:
            assert result.trace.loop == len(result.trace.steps), "only stuttering is no step of a bad prefix"
        outcomes[holds] += 1
        if not holds and outcomes[holds] % 3 == 0:
            check_trace(model, result)
    assert min(outcomes[True], outcomes[False]) >= FORMULAS_PER_SEED // 5
