"""Member choices change no result, in any mode."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from model_checker.members.comparison import MODES, Comparison
from model_checker.members.generator import FIRST_WITH_IDIOMS

pytestmark = pytest.mark.slow

FAST_MODES = [mode for mode in MODES if mode != "audits"]
BATCH = 10
SEEDS = {
    "default": 3,
    "footprints": 26,
    "symmetry": 18,
    "workers": 10,
    "compiled": 11,
    "mixed": 9,
    "deadlock": 5,
    "keep-going": 15,
    "liveness": 0,
    "mixed-liveness": 2,
    "walks": 8,
    "resume": 22,
    "interrupted": 14,
}
"""For each mode, a model that is quick to search. Some are violated, or raise."""


def assert_agreement(seed: int, modes: Sequence[str]) -> set[str]:
    """Return the methods that have chosen members."""
    comparison = Comparison(seed)
    for mode in modes:
        try:
            comparison.check(mode)
        except Exception as error:
            error.add_note(f"in tests/, `python -m model_checker.members {seed} 1 {mode}` repeats this")
            error.add_note(comparison.program.live_source)
            raise
    return comparison.member_methods


@pytest.mark.parametrize(("mode", "seed"), SEEDS.items())
def test_each_mode_agrees_with_plain_searches(mode, seed):
    methods = assert_agreement(seed, [mode])
    assert methods or mode in ("compiled", "walks")


@pytest.mark.exhaustive
@pytest.mark.parametrize("first", [*range(0, 5 * BATCH, BATCH), FIRST_WITH_IDIOMS, FIRST_WITH_IDIOMS + BATCH])
def test_many_models_agree_with_plain_searches(first):
    with_action = with_invariant = 0
    for seed in range(first, first + BATCH):
        others = [FAST_MODES[(3 * seed + offset) % len(FAST_MODES)] for offset in range(3)]
        methods = assert_agreement(seed, ["footprints", *others])
        with_action += "handle_0" in methods or "handle_1" in methods
        with_invariant += "claim_0" in methods or "claim_1" in methods
    assert with_action >= BATCH // 2
    assert with_invariant >= BATCH // 4


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", [0, 3, 5, 15, 22, 26])
def test_the_audits_accept_member_choices(seed):
    assert assert_agreement(seed, ["audits"])
