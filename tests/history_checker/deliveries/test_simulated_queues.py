"""Runs of a simulated broker, against their truth and a brute-force search."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from dscheck import Verdict, verify
from support.sampling import scale_count
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.queues.broker import Run, Settings, simulate
    from benchmarks.detection.queues.comparison import LEVELS, build_history, check, compare, generate

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_no_verdict_is_wrong_and_few_are_undecided() -> None:
    comparisons = list(compare(range(scale_count(800))))
    assert [(one.seed, one.level) for one in comparisons if one.is_wrong] == []
    decidable = [one for one in comparisons if one.is_decidable]
    assert sum(one.is_undecided for one in decidable) <= 0.05 * len(decidable)
    verdicts = Counter((one.level, one.found) for one in decidable)
    assert all(verdicts[level, verdict] for level in LEVELS for verdict in ("holds", "violated"))


def with_ack_threads(run: Run) -> Run:
    """Let another process make each settlement."""
    calls = [
        replace(call, process=f"acks of {call.process}") if call.function in ("ack", "nack") else call
        for call in run.calls
    ]
    return replace(run, calls=calls)


def test_less_information_causes_no_false_alarm() -> None:
    for seed in range(scale_count(300)):
        run = generate(seed)
        untimed = replace(build_history(run), ordered_in_time=False, invoke_time=None, return_time=None)
        for history in (untimed, build_history(with_ack_threads(run))):
            for level in sorted(set(LEVELS) - run.violated - {"exactly-once"}):
                assert check(history, level) != "violated", (seed, level)


@pytest.mark.parametrize("values", ["numbers", "repeated"])
@pytest.mark.parametrize("acks", ["element", "tag", "bare"])
def test_a_long_run_with_prefetch_and_crashes_is_decided(acks: str, values: str) -> None:
    settings = Settings(
        steps=150,
        acks=acks,
        values=values,
        prefetch=3,
        crashes=0.02,
        nacks=0.1,
        drain="whole",
        fault_rate=0.3,
    )
    correct = simulate(replace(settings, timeouts=0.05, expiries=0.02, keeps_names=True), Random(1))
    # Acks that name no element can hide a loss, if a message was acked twice.
    assert verify(build_history(correct), accept=() if acks == "element" else "spare-acks")
    faulty = simulate(replace(settings, fault="loses a nacked message"), Random(1))
    assert verify(build_history(faulty)).level_result("at-least-once").verdict is Verdict.VIOLATED
