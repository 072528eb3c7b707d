"""Machine code either has the outcome of CPython, or a miss."""

import pytest

from model_checker.compiler.edge_models import build_rule_model, list_cases
from model_checker.compiler.edges import CASES, RULES
from model_checker.compiler.generator import generate
from model_checker.compiler.writer import split_templates
from model_checker.native.comparison import compare, compare_cases

pytestmark = pytest.mark.slow

UNSUPPORTED_GROUPS = ("counters", "attributes")
"""All their cases have a miss."""


@pytest.mark.parametrize("in_variables", [False, pytest.param(True, marks=pytest.mark.exhaustive)])
@pytest.mark.parametrize("group", CASES)
def test_edge_cases(group, in_variables):
    comparison = compare_cases(list_cases(group), in_variables=in_variables)
    assert comparison.differences == []
    assert group in UNSUPPORTED_GROUPS or len(comparison.runs) > 2, comparison.misses


@pytest.mark.exhaustive
@pytest.mark.parametrize("code", split_templates(RULES))
def test_the_rules_of_the_notation(code):
    comparison = compare(build_rule_model(code).source)
    assert (comparison.differences, comparison.runs["is_short"]) == ([], 1)


@pytest.mark.parametrize(
    "first", [0, *(pytest.param(n, marks=pytest.mark.exhaustive) for n in range(8, 160, 8))]
)
def test_generated_models(first):
    seeds = (seed for seed in range(first, first + 8) if seed % 4 != 3)  # a protocol's messages have lists
    comparisons = {seed: compare(generate(seed).source, depth=1) for seed in seeds}
    assert {seed: one.differences for seed, one in comparisons.items() if one.differences} == {}
    assert any(name.startswith("step_") for one in comparisons.values() for name in one.runs)
