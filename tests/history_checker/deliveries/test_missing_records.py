"""Acknowledged records of a log that no poll returned: which are lost, and what is said of the others."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import numpy as np
import pytest

from dscheck import Verdict, verify
from history_checker.deliveries.broker import Broker, Shape
from history_checker.deliveries.log_scripts import build
from support.sampling import scale_count

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
SENT = "p:a0 p:b1 p:c2"


def check(script: str, level: str = "at-least-once") -> Verdict:
    return verify(build(script), model="log", consistency=[level]).verdict


@pytest.mark.sampled(16)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        (f"{SENT} c:subscribe c:[a] c:[__c]", VIOLATED),
        (f"{SENT} main:subscribe c:[a] c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe d:subscribe c:[a] d:[_b] c:[__c]", HOLDS),
        (f"{SENT} c:subscribe d:subscribe c:[a] d:[__c]", UNDECIDED),  # they may be in two groups
        (f"{SENT} c:subscribe c:[a] c:subscribe c:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe c:[a] d:[]? c:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe c:[a] d:[]! c:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe c:[a] c:[__c] d:[]?", VIOLATED),  # too late to explain it
        (f"d:[]! {SENT} c:subscribe c:[a] c:[__c]", VIOLATED),  # too early
        (f"{SENT} p:x0@u d:[x]@u c:subscribe c:[a] d:[]?@u c:[__c]", VIOLATED),  # of another partition
        (f"d:seek {SENT} c:subscribe c:[a] c:[__c]", UNDECIDED),
        (f"d:seek! {SENT} c:subscribe c:[a] c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe c:[a] c:commit c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe c:[a] admin:commit c:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe c:[a] d:assign c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe c:[a] d:assign d:[__c] d:commit c:[__c]", UNDECIDED),
        (f"{SENT} d:subscribe d:[]? c:assign c:[a] c:[__c]", VIOLATED),  # c is in no group
        (f"{SENT} c:[a] c:reconnect c:[__c]", UNDECIDED),
        (f"{SENT} c:[]? c:[a] c:[__c]", UNDECIDED),
        (f"{SENT} c:[a] c:[]! c:[__c]", UNDECIDED),  # the failed poll may have consumed b
        (f"{SENT} c:[]! c:[a] c:[__c]", VIOLATED),
        (f"{SENT} c:commit=0? c:[a] c:[__c]", VIOLATED),  # a commit moves no consumer, however late
        (f"{SENT} c:[a] c:commit=0? c:[__c]", UNDECIDED),  # but its client may have reconnected
        (f"{SENT} p:x0@u c:[x]@u c:[a] c:seek=0@u c:[__c]", VIOLATED),
        (f"{SENT} p:x0@u c:[x]@u c:[a] c:seek=2@t c:[__c]", UNDECIDED),
        (f"{SENT} c:[a] c:seek=2@orders c:[__c]", UNDECIDED),  # that key is no partition
        (f"{SENT} c:subscribe=g d:subscribe=g c:[a] d:[__c]", VIOLATED),
        (f"{SENT} c:subscribe=g c:[a] c:subscribe=g c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe=g d:subscribe=h c:[a] d:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe=g d:subscribe=g c:[a] d:[]? d:[__c]", UNDECIDED),
        (f"{SENT} c:subscribe=g d:subscribe=h c:[a] d:[]? c:[__c]", VIOLATED),
        (f"{SENT} c:subscribe=g d:subscribe c:[a] d:[]? c:[__c]", UNDECIDED),
        (f"{SENT} admin:compact c:[a_c]", UNDECIDED),
        (f"{SENT} c:[a_c] admin:compact", VIOLATED),
        ("p:a0 p:b? p:x! p:c4 c:subscribe c:[a] c:[____c]", HOLDS),
    ],
)
def test_a_jump_over_an_offset(script: str, verdict: Verdict) -> None:
    assert check(script) is verdict


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("p:a p:b p:c c:[ac] c:[]", VIOLATED),
        ("p:a p:b p:c c:(a) c:(c) c:()", VIOLATED),
        (f"{SENT} c:(ac)", VIOLATED),
        ("p:a p:b p:c c:[ac]", UNDECIDED),  # b may be stored after c
        ("p:a p:b p:c c:[ac] c:[]@u", UNDECIDED),
        ("p:a p:b p:c c:[a] c:[] c:[_c]", UNDECIDED),
        ("p:a p:b p:c c:[ac] c:seek c:[]", UNDECIDED),
        ("p:a p:b p:c p:d c:[adc] c:[]", UNDECIDED),  # this producer's records do get reordered
        ("p:a p:b q:c c:[ac] c:[]", UNDECIDED),  # b may still be in the buffer of p
        ("p:a p:b? p:c c:[ac] c:[]", HOLDS),
        ("p:b p:c c:[c] c:[]", VIOLATED),
        ("p:b p:c c:[_c] c:[]", UNDECIDED),  # the consumer may have started after b
        ("q:a c:[_a] p:b p:c c:[__c] c:[]", VIOLATED),
        ("q:a p:b p:c c:[_a] c:[__c] c:[]", UNDECIDED),
        ("p:a? p:b p:c c:[_ac] c:[]", UNDECIDED),  # a may be stored after b
        ("p:a p:b p:c c:subscribe c:[a] c:[_c] c:[]", VIOLATED),
        ("p:a p:b p:c c:subscribe c:[a] d:[]? c:[__c] c:[]", UNDECIDED),
    ],
)
def test_a_skip_without_offsets(script: str, verdict: Verdict) -> None:
    assert check(script) is verdict


@pytest.mark.parametrize(
    ("script", "reason", "remedy"),
    [
        ("p:a0 p:b1 c:[a]", "p (line 2) sent b to offset 1", "poll every partition to its end"),
        ("p:a0 c:[a] c:[] p:b1", "sent b to offset 1", "poll every partition to its end"),
        ("p:a0 p:b1 c:[a] c:[]", "sent b to offset 1 of key t, and c (line 4) polled nothing", "as final"),
        (f"{SENT} c:[a] d:[__c]", "may have started or resumed beyond b", "lossless"),
        (
            f"{SENT} c:subscribe c:[a] d:[]? c:[__c]",
            "poll of d (line 6) may have moved the group past b",
            "as final",
        ),
        ("p:a p:b q:c c:[ac] c:[]", "no offset shows that a consumer passed b", "record the offsets"),
    ],
)
def test_an_undecided_report_names_the_record_and_what_would_decide(
    script: str, reason: str, remedy: str
) -> None:
    result = verify(build(script), model="log")
    assert result.verdict is UNDECIDED
    assert reason in result.sentence()
    assert remedy in str(result)
    assert ("to its end" in str(result)) is ("to its end" in remedy)


@pytest.mark.parametrize(
    ("script", "verdict"),
    [(f"{SENT} c:(a) d:(c)", VIOLATED), (f"{SENT} c:(ab)", HOLDS), ("p:a0 p:b1 p:c c:(ac)", UNDECIDED)],
)
def test_lossless_without_the_offsets_of_polls(script: str, verdict: Verdict) -> None:
    assert check(script, "lossless") is verdict


def test_lossless_is_not_tested_without_an_acknowledged_send() -> None:
    assert check("p:a? c:[a]", "lossless") is UNDECIDED
    assert verify(build("p:a? c:[a]"), consistency=["lossless"], allow_vacuous=True).verdict is HOLDS


def test_lossless_is_violated_if_the_final_reads_lack_the_last_record() -> None:
    history = build(f"{SENT} c:[ab] c:[]")
    history = replace(history, final=np.arange(5) >= 3, hints={"whole_final_polls": True})
    assert verify(history, consistency=["lossless"]).verdict is VIOLATED


def test_a_member_may_poll_again_after_a_rebalance_but_another_consumer_may_not() -> None:
    assert check(f"{SENT} c:subscribe c:[abc] c:[a]", "in-order") is HOLDS
    assert check(f"{SENT} d:subscribe c:assign c:[abc] c:[a]", "in-order") is VIOLATED


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("c:x3? c:[abc] c:[a]", VIOLATED),
        ("c:[abc] c:x3? c:[a]", HOLDS),
        ("c:[]? c:[abc] c:[a]", HOLDS),
        ("c:[]? c:[abc] c:[a] c:[__c]", UNDECIDED),  # the poll that timed out explains one of two moves
        ("c:[]? c:[]? c:[abc] c:[a] c:[__c]", HOLDS),
        ("p:x0@u c:[x]@u c:[abc] c:seek=0@u c:[a]", VIOLATED),
        ("p:x0@u c:[x]@u c:[abc] c:seek=0@t c:[a]", HOLDS),
    ],
)
def test_a_timeout_or_a_seek_excuses_only_the_moves_that_it_can_cause(script: str, verdict: Verdict) -> None:
    assert check(f"{SENT} {script}", "in-order") is verdict


@pytest.mark.slow
def test_a_correct_broker_is_never_accused() -> None:
    for seed in range(scale_count(1000)):
        random = Random(seed)
        history = replace(Broker(Shape.draw(random), random).run(), ordered_in_time=seed % 5 > 0)
        assert not any(result.anomalies for result in verify(history, model="log").level_results), seed


@pytest.mark.slow
def test_a_lost_record_is_named_and_mostly_proven() -> None:
    verdicts = []
    for seed in range(scale_count(500)):
        random = Random(seed)
        shape = replace(Shape.draw(random), drains=True, seeks=False, late_start=False, unknown_polls=False)
        broker = Broker(replace(shape, retries=False, crashes=False), random, fault="lose")
        result = verify(broker.run(), model="log", consistency=["at-least-once"])
        if broker.struck:
            assert any(f"sent {value} " in str(result) for value in broker.undelivered), seed
            verdicts.append(result.verdict)
    assert HOLDS not in verdicts
    assert verdicts.count(VIOLATED) > 2 * verdicts.count(UNDECIDED)
