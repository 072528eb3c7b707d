"""Random temporal formulas: the engine agrees with the oracle, and its counterexamples replay."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest

from differential.agreement import check_trace
from dscheck import explore
from liveness.random_formulas import build_model, draw_table, draw_term
from oracle.formulas import formula_holds
from oracle.liveness import build_graph

FORMULAS_PER_SEED = 50


@pytest.mark.slow
@pytest.mark.sampled(ci=7)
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
        assert (result.finding is None) == holds, (table, term)
        outcomes[holds] += 1
        if not holds and outcomes[holds] % 3 == 0:
            check_trace(model, result)
    assert min(outcomes[True], outcomes[False]) >= FORMULAS_PER_SEED // 5
