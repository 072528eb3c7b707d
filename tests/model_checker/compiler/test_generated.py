"""Compiled runs agree with CPython on generated models."""

from __future__ import annotations

import pytest

from model_checker.compiler.comparison import MODES, Comparison, compare
from model_checker.compiler.generator import generate

pytestmark = pytest.mark.slow

BATCH = 10
"""The seeds of one test in the full tier."""


def assert_agreement(seeds: range, modes: tuple[str, ...]) -> None:
    total = Comparison()
    for seed in seeds:
        comparison = compare(generate(seed), modes)
        repeat = f"in tests/, `python -m model_checker.compiler {seed} 1` repeats this"
        assert not comparison.differences, "\n".join([*comparison.differences, repeat])
        total.add(comparison)
    assert total.compiled_share > 0.5, total.fallbacks


def test_each_run_agrees_with_cpython():
    assert_agreement(range(2, 3), ("check",))


def test_each_run_of_more_models_agrees_with_cpython():
    assert_agreement(range(3, 6), ("check",))


def test_the_search_of_a_protocol_agrees_with_cpython():
    assert_agreement(range(11, 12), ("workers",))


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", range(20, 40, BATCH))
def test_every_mode_agrees_with_cpython(first):
    assert_agreement(range(first, first + BATCH), tuple(MODES))


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", range(40, 120, BATCH))
def test_each_run_of_many_models_agrees_with_cpython(first):
    assert_agreement(range(first, first + BATCH), ("check",))
