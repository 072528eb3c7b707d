"""Splitting values and invariants into parts changes no result."""

from math import inf
from unittest.mock import patch

import pytest

from dscheck import explore
from dscheck.checker.notation import shapes
from dscheck.checker.rules import system
from model_checker.plain_python.comparison import Comparison, load_model
from model_checker.plain_python.nested_generator import generate_nested


def summarize(source, **options):
    with load_model(source) as cls:
        result = explore(cls(), **options)
    return (
        (result.finding.kind, len(result.trace.steps))
        if result.finding
        else (result.levels, result.transitions)
    )


def assert_agreement(seed, modes):
    source = generate_nested(seed).source
    with patch.object(shapes, "MIN_PARTS", inf), patch.object(system, "MIN_SPLIT_COST", inf):
        unsplit = summarize(source)
    with patch.object(system, "MIN_SPLIT_COST", (0, 100)[seed % 2]):
        assert summarize(source) == unsplit
        assert summarize(source, direct="on", compile="check") == unsplit
        try:
            comparison = Comparison.of_seed(seed, generate_nested)
        except ZeroDivisionError, AssertionError:  # the reference does not catch those of an invariant
            assert unsplit[0] in ("fault", "always", "every_step")
            return
        assert [(mode, found) for mode in modes for found in comparison.compare(mode)] == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_split_models_agree_with_python(seed):
    assert_agreement(seed, ["default"])


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(3, 100))
def test_many_split_models_agree_with_python(seed):
    assert_agreement(seed, ["default", "symmetry", "resume"])
