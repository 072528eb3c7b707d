"""However a history is logged, a violated one never holds and a good one is never violated."""

from collections import Counter
from random import Random

import pytest

from dscheck import DscheckError, verify
from histories.disguises import disguise

CASES = 250


@pytest.mark.sampled(5)
@pytest.mark.parametrize(("right", "wrong"), [("holds", "violated"), ("violated", "holds")])
@pytest.mark.parametrize("batch", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in (1, 2, 3))])
def test_disguise_never_gives_the_opposite_verdict(right, wrong, batch, tmp_path):
    verdicts = Counter()
    for seed in range(batch * CASES, (batch + 1) * CASES):
        path = tmp_path / str(seed)
        model = disguise(path, Random(seed), is_good=right == "holds")
        try:
            verdict = str(verify(path, model=model).verdict)
        except DscheckError:
            verdict = "refused"
        assert verdict != wrong, f"seed {seed}: {path.read_bytes()[:3000]}"
        verdicts[verdict] += 1
    assert verdicts[right] > CASES // 4, verdicts
