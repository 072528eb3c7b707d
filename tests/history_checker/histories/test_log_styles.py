"""In any logging style, a violating history never holds and a valid one is never violated."""

import re
from collections import Counter
from contextlib import suppress
from random import Random

import pytest

from dscheck import DscheckError, verify
from dscheck.histories.reading import read
from history_checker.histories.log_styles import IRRELEVANT, write_random_log
from support.sampling import scale_count

pytestmark = pytest.mark.slow

CASES = scale_count(500)


@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize(("right", "wrong"), [("holds", "violated"), ("violated", "holds")])
@pytest.mark.parametrize("batch", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in (1, 2, 3))])
def test_style_never_gives_the_opposite_verdict(right, wrong, batch, tmp_path):
    verdicts = Counter()
    for seed in range(batch * CASES, (batch + 1) * CASES):
        path = tmp_path / str(seed)
        model = write_random_log(path, Random(seed), is_good=right == "holds")
        try:
            verdict = str(verify(path, model=model).verdict)
        except DscheckError:
            verdict = "refused"
        assert verdict != wrong, f"seed {seed}: {path.read_bytes()[:3000]}"
        verdicts[verdict] += 1
    assert verdicts[right] > CASES // 4, verdicts


def read_advice_and_error(path, columns):
    """Return the reader's advice about a file, and its error message if it rejects the file."""
    try:
        return " ".join(omission.remedy for omission in read(path, **columns).account.left_out), ""
    except DscheckError as error:
        return str(error), str(error)


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_good", [True, False])
def test_advised_columns_are_accepted(is_good, tmp_path):
    followed = 0
    for seed in range(CASES):
        path = tmp_path / str(seed)
        model = write_random_log(path, Random(seed), is_good=is_good)
        advice, _ = read_advice_and_error(path, {})
        for role, header in set(re.findall(r"columns[ =]\"?(\w+)=(\w[\w.-]*)(?![\w.-]*,\w)", advice)):
            _, refusal = read_advice_and_error(path, {"columns": {role: header}})
            context = f"seed {seed}, {role}={header}: {refusal}"
            assert not re.search(f"{header}: |'{header}'|two outcomes", refusal), context
            followed += 1
            if role == "outcome" and not refusal and header not in IRRELEVANT:
                with suppress(DscheckError):
                    verdict = verify(read(path, columns={role: header}), model=model).verdict
                    assert str(verdict) != ("violated" if is_good else "holds"), context
    assert followed > 20
