"""Random walks on small random models find exactly the violations that the oracle finds, and they replay."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict, explore
from model_checker.differential.agreement import DIRECT_MODES, check_trace
from model_checker.differential.machine import build
from model_checker.differential.strategies import NEVER, conditions, programs, terms
from model_checker.differential.terms import Truth
from model_checker.differential.test_liveness import FAIRNESS, RELAXED, with_property
from model_checker.liveness.random_formulas import build_model, draw_table, draw_term
from model_checker.liveness.test_batch_fairness import create_variant
from model_checker.liveness.test_cut_searches import compute_oracle_verdict, random_model, with_random_bound
from model_checker.oracle import search
from model_checker.oracle.formulas import formula_holds
from model_checker.oracle.liveness import FIXED_FORMS, build_graph
from support.sampling import scale_count


def walks_find_violation(model, **options):
    result = explore(model, **{"walks": 200, "workers": 1, **options})
    if result.finding is None:
        assert result.verdict is Verdict.UNDECIDED
    else:
        check_trace(model, result)
    return result.finding is not None


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("is_bounded", [False, True])
@pytest.mark.parametrize("kind", FIXED_FORMS)
def test_fixed_forms(kind, is_bounded):
    seen = set()
    for seed in range(25):
        random = Random(seed)
        model = random_model(random, kind)
        model = with_random_bound(random, model) if is_bounded else model
        is_violated = compute_oracle_verdict(model()) is Verdict.VIOLATED
        assert walks_find_violation(model(), length=20) == is_violated, seed
        assert is_violated or not walks_find_violation(model(), length=2), seed
        seen.add(is_violated)
    assert seen == {False, True}


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(4))
def test_formulas(seed):
    random = Random(seed)
    for _ in range(50):
        table = draw_table(random)
        term = draw_term(random, table, random.randint(1, 5))
        model = build_model(table, term)
        trace = explore(model, workers=1, audit="none").trace
        is_finite = trace is not None and trace.loop is None  # its fair continuations may leave the bound
        reference = build_model(replace(table, outside=None), term) if is_finite else model
        is_violated = not formula_holds(build_graph(reference, None), *reference.declared("temporal"), ())
        assert walks_find_violation(model, length=30) == is_violated
        assert is_violated or not walks_find_violation(model, length=2)


@pytest.mark.sampled(12, ci=2)
@pytest.mark.parametrize(
    ("network", "fair", "naps"), list(product(("set", "persistent"), (True, "strong", False), (False, True)))
)
def test_handlers_of_batches_are_fair_to_each_message(network, fair, naps):
    model = create_variant(network, fair, naps)
    assert walks_find_violation(model()) == (compute_oracle_verdict(model()) is Verdict.VIOLATED)


@pytest.mark.slow
@settings(RELAXED, max_examples=scale_count(100), derandomize=True)
@given(programs(), st.sampled_from(DIRECT_MODES))
def test_safety_of_programs(program, direct):
    expected = search(build(program), states=50, deadlock=program.deadlock)
    is_found = walks_find_violation(build(program), length=4, deadlock=program.deadlock, direct=direct)
    if expected.findings and expected.depth_of_finding <= 1:
        assert is_found
    if not expected.findings and not expected.frontier:
        assert not is_found


@pytest.mark.exhaustive
@settings(RELAXED, max_examples=scale_count(100), derandomize=True)
@given(
    programs(),
    st.sampled_from((*FIXED_FORMS, "temporal")),
    terms(Truth, 1) | conditions(),
    terms(Truth, 1),
    FAIRNESS,
    st.sampled_from(DIRECT_MODES),
)
def test_liveness_counterexamples_of_programs_replay(program, kind, goal, cause, fair, direct):
    quiet = replace(program, unsafe=NEVER, deadlock=False, allowed=None, monitored=None)
    model = with_property(quiet, kind, goal, cause, fair)()
    options = {"properties": ["property"], "deadlock": False, "direct": direct}
    if walks_find_violation(model, walks=16, length=8, **options):
        assert explore(model, states=100, **options).verdict is not Verdict.HOLDS
