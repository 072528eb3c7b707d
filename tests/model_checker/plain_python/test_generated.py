"""Every engine and mode agrees with Python on generated models."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from model_checker.plain_python.comparison import MODES, Comparison
from model_checker.plain_python.generator import Program, generate
from model_checker.plain_python.object_generator import generate_with_objects

pytestmark = pytest.mark.slow

BATCH = 20
"""The seeds of one test in the full tier. Every test run collects these tests, so they should be few."""


def assert_agreement(seed: int, modes: tuple[str, ...], family: Callable[[int], Program] = generate) -> None:
    comparison = Comparison.of_seed(seed, family)
    lines = []
    for mode in modes:
        try:
            lines += [f"{mode}: {kind}: {detail}" for kind, detail in comparison.compare(mode)]
        except Exception as error:
            error.add_note(f"seed {seed}, mode {mode}\n\n{comparison.source}")
            raise
    if lines:
        option = "" if family is generate else " --objects"
        repeat = f"in tests/, `python -m model_checker.plain_python {seed} 1{option}` repeats this"
        pytest.fail("\n".join([f"seed {seed}; {repeat}", *lines, "", comparison.source]), pytrace=False)


def pick_modes(seed: int, count: int) -> tuple[str, ...]:
    """Return the default mode, and some of the others in turn."""
    others = MODES[1:]
    return "default", *(others[(seed * count + offset) % len(others)] for offset in range(count))


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("seed", range(4))
def test_explore_agrees_with_python(seed):
    assert_agreement(seed, ("default",))


@pytest.mark.sampled(ci=15)
@pytest.mark.parametrize("seed", range(6, 28))
def test_modes_agree_with_python(seed):
    assert_agreement(seed, pick_modes(seed, 3))


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", range(0, 200, BATCH))
def test_every_mode_agrees_with_python(first):
    for seed in range(first, first + BATCH):
        assert_agreement(seed, MODES)


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", range(200, 2000, BATCH))
def test_many_models_agree_with_python(first):
    for seed in range(first, first + BATCH):
        assert_agreement(seed, pick_modes(seed, 1))


@pytest.mark.parametrize("seed", [1, 4])
def test_explore_agrees_with_python_on_objects(seed):
    assert_agreement(seed, ("default",), generate_with_objects)


@pytest.mark.sampled(ci=24)
@pytest.mark.parametrize("seed", range(5, 29))
def test_modes_agree_with_python_on_objects(seed):
    assert_agreement(seed, pick_modes(seed, 2), generate_with_objects)


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", range(0, 140, BATCH))
def test_many_models_with_objects_agree_with_python(first):
    for seed in range(first, first + BATCH):
        assert_agreement(seed, MODES if first < 40 else ("default", "direct"), generate_with_objects)
