"""The positions of the consumers in Jepsen's kafka workload."""

import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.writing import write
from history_checker.workloads.runs import FINAL_ASSIGN, Call, assign, poll, save, send

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def poll_twice(rebalanced):
    fields = {"rebalance-log": [{"type": "revoked", "keys": rebalanced}]}
    return [send(0), send(1), Call("subscribe", [1], process=1), poll([0, 1], [0, 1])._replace(fields=fields)]


@pytest.mark.parametrize(
    ("form", "rebalanced", "verdict"),
    [("edn", [1], HOLDS), ("json", [1], HOLDS), ("edn", [2], VIOLATED), ("txt", [1], UNDECIDED)],
)
def test_a_rebalance_may_move_a_consumer_back(tmp_path, form, rebalanced, verdict):
    assert verify(save(tmp_path, poll_twice(rebalanced), form)).verdict is verdict


@pytest.mark.parametrize(("name", "verdict"), [("copy.edn", HOLDS), ("copy.jsonl", UNDECIDED)])
def test_a_conversion_keeps_the_rebalances_or_says_so(tmp_path, name, verdict):
    lost = write(read(save(tmp_path, poll_twice([1]))), tmp_path / name)
    assert (verify(tmp_path / name).verdict, bool(lost)) == (verdict, verdict is UNDECIDED)


@pytest.mark.parametrize(
    ("between", "verdict"),
    [
        ([assign(1)], VIOLATED),
        ([assign(2)._replace(type="fail")], VIOLATED),
        ([assign(2), assign(1)], HOLDS),
        ([assign(), assign(1)], HOLDS),
        ([assign(1)._replace(fields={"seek-to-beginning?": True})], HOLDS),
    ],
)
def test_an_assign_keeps_the_position_in_a_kept_partition(tmp_path, between, verdict):
    calls = [send(0), send(1), assign(1), poll([0, 1]), *between, poll([0, 1])]
    assert verify(save(tmp_path, calls)).verdict is verdict


@pytest.mark.parametrize(
    "calls",
    [
        [send(0), send(1), assign(1), poll([0])],
        [send(0), *FINAL_ASSIGN, send(1), poll([0], process=2)],
        [send(0), send(1), assign(1), poll([0]), *FINAL_ASSIGN],
    ],
)
def test_a_record_is_unseen_only_after_final_polls(tmp_path, calls):
    result = verify(save(tmp_path, calls))
    assert (result.verdict, result.workload.counts) == (UNDECIDED, {})
