"""Every engine and mode agrees with Python on generated models."""

from __future__ import annotations

import pytest

from plain_python.comparison import MODES, Comparison

BATCH = 20
"""The seeds of one test in the full tier. Every test run collects these tests, so they should be few."""


def assert_agreement(seed: int, modes: tuple[str, ...]) -> None:
    comparison = Comparison.of_seed(seed)
    lines = []
    for mode in modes:
        try:
            lines += [f"{mode}: {kind}: {detail}" for kind, detail in comparison.compare(mode)]
        except Exception as error:
            error.add_note(f"seed {seed}, mode {mode}\n\n{comparison.source}")
            raise
    if lines:
        repeat = f"in tests/, `python -m plain_python {seed} 1` repeats this"
        pytest.fail("\n".join([f"seed {seed}; {repeat}", *lines, "", comparison.source]), pytrace=False)


def pick_modes(seed: int, count: int) -> tuple[str, ...]:
    """Return the default mode, and some of the others in turn."""
    others = MODES[1:]
    return "default", *(others[(seed * count + offset) % len(others)] for offset in range(count))


@pytest.mark.parametrize("seed", range(4))
def test_explore_agrees_with_python(seed):
    assert_agreement(seed, ("default",))


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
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
