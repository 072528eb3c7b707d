"""The level durable-acks of logs: no consumer group is behind its confirmed commit."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from history_checker.deliveries.log_scripts import build

SENT = "p:a0 p:b1 p:c2 p:d3"
COMMITTED = "c:subscribe=g c:[abc] c:commit=3"


def check(history: History | str) -> str:
    history = build(f"{SENT} {history}") if isinstance(history, str) else history
    result = verify(history, consistency=["durable-acks"])
    return "untested" if result.level_result("durable-acks").vacuous else str(result.verdict)


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("c:[a]", "violated"),
        ("c:subscribe=g c:[__c]", "violated"),
        ("c:subscribe=g c:[___d]", "holds"),
        ("c:[___d]", "untested"),  # it kept its own position
        ("d:subscribe=g d:[] d:[_b]", "violated"),
        ("d:subscribe=g d:[___d]", "holds"),
        ("d:committed=2", "undecided"),  # it may be of another group
        ("c:committed=2", "violated"),
        ("c:committed", "violated"),
        ("c:committed=-1", "violated"),
        ("c:committed=3", "holds"),
        ("c:committed=3@u", "untested"),
        # a consumer chooses its position
        ("c:seek=0 c:[a]", "untested"),
        ("c:seek=0! c:[a]", "violated"),
        ("c:seek=0 c:[ab] c:[a]", "violated"),
        ("c:seek=0? c:[___d] c:[a]", "untested"),
        ("p:x0@u c:[x]@u c:seek=0@u c:[a]", "violated"),
        ("c:assign c:[ab] c:[a]", "untested"),
        ("d:assign d:[a]", "untested"),
        # other groups
        ("d:subscribe=h d:[a]", "untested"),
        ("d:subscribe d:[a]", "undecided"),
        ("d:subscribe=h d:commit=0 c:[a]", "violated"),
        ("c:subscribe=h c:[a]", "untested"),
        # other commits
        ("c:[___d] c:[] c:commit c:subscribe=g c:committed=3", "holds"),  # it may store the last offset
        ("p:e4 c:[___de] c:[] c:commit c:committed=3", "undecided"),
        ("c:commit=1 c:[_b]", "holds"),
        ("c:commit=1 c:[a]", "violated"),
        ("c:commit=1! c:[_b]", "violated"),
        ("c:commit=1? c:[_b] c:committed=3", "holds"),
        ("admin:commit=1 c:[_b]", "holds"),
        ("c:[_b] c:commit=1", "violated"),
    ],
)
def test_after_a_confirmed_commit(script: str, verdict: str) -> None:
    assert check(f"{COMMITTED} {script}") == verdict


@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("c:subscribe c:[abc] c:[a]", "untested"),
        ("c:subscribe c:[abc] c:commit=3? c:[a]", "untested"),
        ("c:subscribe c:[abc] c:commit=3! c:[a]", "untested"),
        ("c:subscribe c:[a] c:commit=0 c:[a]", "untested"),  # nothing is below it
        ("c:subscribe c:[abc] c:commit=3 c:[a]", "violated"),  # a process is in its own group
        ("c:[abc] c:commit=3 c:reconnect c:[a]", "violated"),
        ("c:subscribe c:[abc] c:commit=3 d:subscribe d:[___d]", "holds"),
        # the last offset that was consumed
        ("c:subscribe c:[abc] c:commit=2 c:[__c]", "holds"),
        ("c:subscribe c:[abc] c:commit=2 c:[_b]", "violated"),
        # a commit without offsets
        ("c:subscribe c:[abc] c:commit c:[__c]", "violated"),
        ("c:subscribe c:[abc] c:commit c:[] c:commit c:[__c]", "violated"),
        ("c:subscribe c:[abc] c:commit c:committed=2", "holds"),
        ("c:subscribe c:[abc] c:commit c:committed=1", "violated"),
        ("c:subscribe c:[abc] c:[] c:commit c:subscribe c:[a]", "untested"),  # it may have lost the partition
        ("d:subscribe d:[] c:subscribe c:[abc] c:commit d:commit c:[a]", "undecided"),
        # a commit that timed out may take effect late, but once, and at its own offset
        ("c:subscribe c:[a] c:commit=1? c:[_bcd] c:commit=4 c:[_b] c:committed=4", "holds"),
        ("c:subscribe c:[a] c:commit=1? c:[_bcd] c:commit=4 c:[___d]", "violated"),
        ("c:subscribe c:[a] c:commit=1? c:[_bc] c:commit=3 c:[_bc] c:commit=3 c:[_b]", "undecided"),
        # a member with an older position
        (f"d:subscribe=g d:[a] {COMMITTED} d:[_b] c:committed=3", "holds"),
        (f"d:subscribe=g d:[a] {COMMITTED} d:[__c]", "violated"),
        (f"d:subscribe=g d:[a] {COMMITTED} d:[]! d:[__c]", "untested"),
        (f"d:subscribe=g d:[a] {COMMITTED} d:unsubscribe d:subscribe=g d:[_b]", "violated"),
        (f"d:subscribe=g {COMMITTED} d:[a] c:committed=3", "undecided"),
        (f"d:subscribe=g d:committed {COMMITTED} d:[a] c:committed=3", "holds"),
        # polls without offsets
        ("c:subscribe c:(abc) c:commit=3 c:(a)", "violated"),
        ("p:e c:subscribe c:(abcde) c:commit=3 c:committed=3", "undecided"),
    ],
)
def test_which_commit_binds_a_consumer(script: str, verdict: str) -> None:
    assert check(script) == verdict


def test_the_hint_one_group_replaces_the_names() -> None:
    history = build(f"{SENT} c:subscribe c:[abc] c:commit=3 d:subscribe d:[a]")
    assert "or add the hint one_group" in str(verify(history, consistency=["durable-acks"]))
    assert check(replace(history, hints={"one_group": True})) == "violated"


@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("c:[a]", "violated"),
        ("d:subscribe=g d:[a]", "untested"),
        ("c:[a] d:commit=0 c:committed=3", "holds"),
    ],
)
def test_without_real_time_only_a_process_s_own_commits_bind_it(script: str, verdict: str) -> None:
    assert check(replace(build(f"{SENT} {COMMITTED} {script}"), ordered_in_time=False)) == verdict


@pytest.mark.parametrize(("overlaps", "verdict"), [(True, "holds"), (False, "violated")])
def test_concurrent_commits_take_effect_in_either_order(overlaps: bool, verdict: str) -> None:
    builder = Builder(hints={"datatype": "log", "one_group": True})
    builder.respond(builder.invoke("p", "send", "a"), 0)
    low = builder.invoke("c", "commit", 1)
    if not overlaps:
        builder.respond(low)
    builder.respond(builder.invoke("d", "commit", 3))
    if overlaps:
        builder.respond(low)
    for offset in (1, 3):
        builder.respond(builder.invoke("e", "committed"), offset)
    assert check(builder.build()) == verdict


def test_the_calls_of_a_process_are_in_order_even_if_their_times_touch() -> None:
    builder = Builder(hints={"datatype": "log"})
    calls = [("send", "a", 0), ("commit", 0, None), ("commit", 1, None), ("committed", None, 0)]
    for function, argument, result in [*calls, ("commit", 0, None)]:
        builder.respond(builder.invoke("c", function, argument, at=5), result, at=5)
    assert check(builder.build()) == "violated"


def write(folder: Path, commit: Any, listed: Any) -> Path:
    calls = [
        {"process": "p", "f": "send", "key": 0, "argument": "a", "result": 5},
        {"process": "c", "f": "subscribe"},
        {"process": "c", "f": "poll", "result": {"0": [[5, "a"]]}},
        {"process": "c", "f": "commit", "argument": commit},
        {"process": "c", "f": "committed", "argument": [0], "result": listed},
    ]
    lines = (json.dumps(call | {"call": 2 * at, "return": 2 * at + 1}) for at, call in enumerate(calls))
    (folder / "run.jsonl").write_text("\n".join(lines) + "\n")
    return folder / "run.jsonl"


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("commit", "listed", "verdict", "text"),
    [
        ({"0": 6}, {"0": 6}, Verdict.HOLDS, "is durable-acks"),
        (6, {"0": 2}, Verdict.VIOLATED, "c (line 5) later read the committed offset 2"),
        ({"0": 6}, {}, Verdict.VIOLATED, "found no committed offset"),
        ({"0": 6}, None, Verdict.VIOLATED, "found no committed offset"),
        ({"0": {"offset": 6}}, {"0": 6}, Verdict.UNDECIDED, "a map from partitions to offsets"),
        ({"0": 6}, "six", Verdict.UNDECIDED, "a map from partitions to offsets"),
    ],
)
def test_shapes_of_offsets(tmp_path: Path, commit: Any, listed: Any, verdict: Verdict, text: str) -> None:
    path = write(tmp_path, commit, listed)
    result = verify(path, consistency=["durable-acks"])
    assert result.verdict is verdict
    assert text in " ".join(str(result).split())
    assert verify(path).verdict is Verdict.HOLDS, "the level decides the verdict only on request"


@pytest.mark.parametrize(("name", "verdict"), [("g", "violated"), ("h", "undecided")])
def test_another_string_may_name_another_group(name, verdict):
    builder = Builder()
    calls = [("send", "a", 0), ("subscribe", "g", None), ("poll", None, [[0, "a"]]), ("commit", 1, None)]
    for function, argument, result in [*calls, ("subscribe", name, None), calls[2]]:
        key = None if function == "subscribe" else "t"
        builder.respond(builder.invoke("c", function, argument, key=key), result)
    assert check(builder.build()) == verdict
