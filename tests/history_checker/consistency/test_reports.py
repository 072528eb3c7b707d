"""The text report of a violation: the explanation, the witness, then the levels."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

import pytest

from dscheck import verify
from dscheck.common.text import join_lines
from dscheck.consistency.level_result import with_remark
from dscheck.consistency.reports.anomaly_groups import group_anomalies
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from history_checker.isolation.textbook import overlapping

Step = tuple[str, str, Any, Any]


def build_sequential(*steps: Step, **hints: Any) -> History:
    """Build a history of non-overlapping (process, function, argument, result) operations."""
    builder = Builder(name="run.jsonl", hints=hints)
    for process, function, argument, result in steps:
        builder.respond(builder.invoke(process, function, argument), result)
    return builder.build()


BACK_IN_TIME = (
    ("ann", "write", 1, None),
    ("ann", "write", 2, None),
    ("bob", "read", None, 2),
    ("bob", "read", None, 1),
)


def test_the_explanation_precedes_the_account() -> None:
    lines = str(verify(build_sequential(*BACK_IN_TIME))).split("\n")
    assert lines[:8] == [
        "run.jsonl is not linearizable",
        "",
        "bob read 2 from the register (line 3) and then read 1 from the register (line 4), "
        "which is an older version.",
        "  line 1       ann          write 1",
        "  line 2       ann          write 2",
        "  line 3       bob          read returned 2",
        "  line 4       bob          read returned 1",
        "  a session went back in time: violates causal-consistency, monotonic-reads and 4 stronger levels",
    ]
    assert lines[8:] == ["", "  read as   register (override with model)", "  checked   4 operations: 4 ok"]


STALE_READ = (*BACK_IN_TIME[:2], ("bob", "read", None, 1))


@pytest.mark.slow
def test_a_violation_is_stated_once_and_other_levels_are_verbose() -> None:
    result = verify(overlapping(["x= x1"], ["x= x2"]))
    assert str(result).count("strict-serializable") == 1
    assert "strong-prefix" not in str(result)
    assert any("strong-prefix" in line.text for line in result.lines(verbose=True))
    assert "the order of some writes" not in str(result)


@pytest.mark.parametrize("calls", [STALE_READ, BACK_IN_TIME[:3]], ids=["violated", "holds"])
def test_a_remark_on_the_only_level_is_shown(calls) -> None:
    result = verify(build_sequential(*calls), consistency=["linearizable"])
    limited = with_remark(result.level_result("linearizable"), "clocks may differ by 5 ms")
    assert "  covered   clocks may differ by 5 ms" in str(replace(result, level_results=(limited,)))


def test_a_doubt_is_stated_once() -> None:
    text = str(verify(build_sequential(*BACK_IN_TIME[:2])))
    assert text.count("nothing was tested") == 1
    assert "\n  remedy    " in text


def test_the_longer_witness_of_another_level_is_only_verbose() -> None:
    """Bob's stale read of x also violates causal consistency, by way of the key y."""
    builder = Builder()
    calls = [("ann", "write", "x", 1), ("ann", "write", "x", 2)]
    for writer, reader, key in [("ann", "eve", "y"), ("eve", "dan", "z"), ("dan", "bob", "w")]:
        calls += [(writer, "write", key, 3), (reader, "read", key, 3)]
    calls.append(("bob", "read", "x", 1))
    for process, function, key, value in calls:
        argument, returned = (value, None) if function == "write" else (None, value)
        builder.respond(builder.invoke(process, function, argument, key=key), returned)
    result = verify(builder.build())
    assert re.findall(r"(?m)^  line (\d)", str(result)) == ["1", "2", "9"]
    assert any("eve" in line.text for line in result.lines(verbose=True))
    assert result.to_html().count('<p class="sentence">') == 1
    assert "causal-consistency" not in str(result)
    assert any(re.match("  causal-consistency +violated", line.text) for line in result.lines(verbose=True))


def test_causal_memory_blames_the_stale_read_and_not_an_earlier_correct_one() -> None:
    """Bob's last read puts Ann's writes of z and x = 3 before x = 1, which precedes his first read."""
    builder = Builder()
    calls = [("ann", "write", "x", 1), ("ann", "write", "y", 2), ("bob", "read", "y", 2)]
    calls += [("bob", "read", "z", None), ("ann", "write", "z", 4), ("ann", "write", "x", 3)]
    calls += [("ann", "write", "w", 5), ("bob", "read", "w", 5), ("bob", "read", "x", 1)]
    for process, function, key, value in calls:
        argument, returned = (value, None) if function == "write" else (None, value)
        builder.respond(builder.invoke(process, function, argument, key=key), returned)
    [anomaly] = verify(builder.build(), consistency=["causal-memory"]).level_results[0].anomalies
    assert anomaly.witness.sentence.startswith("bob read 1 from key x (line 9)")


def test_an_untested_level_is_named_once_and_is_not_green() -> None:
    result = verify(build_sequential(*STALE_READ))
    [line] = [line for line in result.lines(verbose=True) if "consistent-prefix" in line.text]
    assert line.text.endswith("not tested  no operation read two keys")
    assert line.role == "warning"
    assert 'class="level not-tested" data-tip="consistent-prefix: not tested"' in result.to_html()


def test_the_strongest_satisfied_level_is_named_by_its_row_and_column() -> None:
    lines = verify(overlapping(["x= x1"], ["x= x2"])).lines(verbose=True)
    assert "  strongest satisfied: prefix with real time (strong-prefix)" in [line.text for line in lines]


def test_the_html_page_has_the_same_order() -> None:
    page = verify(build_sequential(*BACK_IN_TIME)).to_html()
    parts = ["is not linearizable</h1>", "an older version</p>", "<th>checked", "<summary>Each level"]
    offsets = [page.index(part) for part in parts]
    assert offsets == sorted(offsets)


def test_an_anomaly_is_reported_once_for_all_levels() -> None:
    result = verify(build_sequential(*BACK_IN_TIME))
    names = {anomaly.name for entry in result.level_results for anomaly in entry.anomalies}
    [group] = group_anomalies(result.level_results)
    assert {anomaly.name for anomaly in group.anomalies} == names >= {"monotonic-reads", "not linearizable"}
    assert list(group.levels) == [entry.level for entry in result.level_results if entry.anomalies]
    assert str(result).count("read returned 1") == 1


def test_an_anomaly_that_violates_no_new_level_gets_one_line() -> None:
    """The intermediate read already violates read committed and every stronger level."""
    result = verify(overlapping(["x=[] y+1"], ["y=[] x+1"], ["b+1 b+2"], ["b=[1]"]))
    first, second = group_anomalies(result.level_results)
    assert (first.operations, first.primary.everyday) == ((2, 3), "intermediate read")
    assert (second.operations, second.primary.everyday) == ((0, 1), "write skew")
    assert "\n  also found: G2-item (write skew)\n" in str(result)
    lines = [line.text for line in result.lines(verbose=True)]
    assert [line for line in lines if line.startswith("also ")] == [
        f"also G2-item (write skew): {second.primary.witness.sentence}"
    ]
    assert not any(line.startswith("  line 1 ") for line in lines)


def test_repeats_of_one_kind_are_only_counted() -> None:
    result = verify(overlapping(["x=[] y+1"], ["y=[] x+1"], ["a=[] b+1"], ["b=[] a+1"]))
    [skew] = result.level_result("repeatable-read").anomalies
    again = replace(skew, witness=replace(skew.witness, operations=(2, 3)))
    results = [
        replace(entry, anomalies=(again,)) if entry.level == "serializable" else entry
        for entry in result.level_results
    ]
    assert [group.operations for group in group_anomalies(results)] == [(0, 1), (2, 3)]
    report = join_lines(replace(result, level_results=tuple(results)).lines(verbose=True))
    assert "also " not in report
    assert "\nand 1 more of the same kind\n" in report


def test_names_every_violated_key() -> None:
    builder = Builder()
    for key in "abc":
        for function, argument, result in [("write", 1, None), ("write", 2, None), ("read", None, 1)]:
            builder.respond(builder.invoke("ann", function, argument, key=key), result)
    report = str(verify(builder.build(), consistency=["linearizable"]))
    assert "ann read 1 from key a (line 3)" in report
    assert "also found: 2 more of the same kind, on key b and key c\n" in report


@pytest.mark.slow
def test_reports_both_anomalies_if_they_violate_different_levels() -> None:
    forgotten = [("eve", "write", 3, None), ("eve", "write", 4, None), ("eve", "read", None, 3)]
    sessions = verify(build_sequential(*BACK_IN_TIME, *forgotten))
    assert [group.weakest_levels[-1] for group in group_anomalies(sessions.level_results)][:2] == [
        "monotonic-reads",
        "read-your-writes",
    ]


def test_a_passing_report_is_short() -> None:
    assert len(str(verify(build_sequential(*BACK_IN_TIME[:3]))).split("\n")) == 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("steps", "sentence"),
    [
        (
            [BACK_IN_TIME[0], BACK_IN_TIME[1], ("eve", "read", None, 1)],
            "eve read 1 (line 3) after ann had overwritten it with 2 (line 2), and 1 was not written again.",
        ),
        (
            [("ann", "acquire", None, None), ("bob", "acquire", None, None), ("ann", "release", None, None)],
            "ann (line 1) and bob (line 2) both acquired the lock, "
            "and no release can have come between them.",
        ),
        (
            [("ann", "enqueue", 7, None), ("bob", "dequeue", None, 7), ("eve", "dequeue", None, 7)],
            "bob's `dequeue -> 7` (line 2) and eve's `dequeue -> 7` (line 3) both removed 7, "
            "which was added once.",
        ),
    ],
)
def test_the_explanation_names_processes_values_and_lines(steps: list[Step], sentence: str) -> None:
    assert str(verify(build_sequential(*steps))).split("\n")[2] == sentence


def test_overlapping_zones_name_both_values() -> None:
    builder = Builder()
    for row in [builder.invoke(value, "write", value) for value in (7, 8)]:
        builder.respond(row)
    for value in (8, 7, 8, 7):
        builder.respond(builder.invoke("ann", "read"), value)
    sentence = str(verify(builder.build(), consistency=["linearizable"])).split("\n")[2]
    assert sentence.startswith(
        "the register must hold 7 from the completion of process 7's `write 7` (line 1)"
    )
    assert "and 8 from the completion of process 8's `write 8` (line 2)" in sentence


def test_a_sequential_consistency_witness_includes_the_writers() -> None:
    lines = str(verify(build_sequential(*BACK_IN_TIME), consistency=["sequentially-consistent"])).split("\n")
    assert lines[3:7] == [
        "  line 1       ann          write 1",
        "  line 2       ann          write 2",
        "  line 3       bob          read returned 2",
        "  line 4       bob          read returned 1",
    ]


def test_a_cycle_has_a_summary_and_then_its_edges() -> None:
    lines = str(verify(overlapping(["x=[] y+1"], ["y=[] x+1"]))).split("\n")
    assert lines[2:8] == [
        "process 0 (line 1) and process 1 (line 2) each read a version that the other overwrote.",
        "  line 1       process 0    r(x) = []; append(y, 1)",
        "  line 2       process 1    r(y) = []; append(x, 1)",
        "    line 1 before line 2: process 0 (line 1) read [] from key x, which lacks 1, "
        "appended by process 1 "
        "(line 2).",
        "    line 2 before line 1: process 1 (line 2) read [] from key y, which lacks 1, "
        "appended by process 0 "
        "(line 1).",
        "  G2-item (write skew): violates repeatable-read and 5 stronger levels",
    ]


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("transactions", "sentence"),
    [
        ("x+1 y+1 | x+2 y+2 | x=[1,2] y=[2,1]", "0 wrote to key x before 1 did, but wrote to key y after it"),
        ("x+1 x+3 | x+2 | x=[1,2,3]", "0 wrote to key x both before and after 1 did"),
        ("x+1 y=[1] | y+1 x=[1]", "0 and 1 each read a write of the other"),
        ("x+1 y+2 | x=[1] y+1 | y=[1,2]", "1 saw the write of 0 to key x, but wrote to key y before 0 did"),
        ("x+1 y+1 | x=[1] y=[]", "1 saw the write of 0 to key x, but not its write to key y"),
        ("x+1 y+1 | x=[1] y=[] y=[1]", "1 read key y both before and after 0 wrote to it"),
        ("x=[] x+1 | x=[] x+2 | x=[1,2]", "0 and 1 read the same version of key x, and both overwrote it"),
        ("x+1 | x=[] x+2 | x=[1,2]", "1 missed the write of 0 to key x, but wrote to key x after 0 did"),
        ("x=[] x=[1] x+3 | x+1 | x=[1,3]", "0 read key x both before and after 1 wrote to it"),
        ("x=[] y+1 x=[1] | y=[] x+1", "0 read key x both before and after 1 wrote to it"),
    ],
)
def test_summaries_of_two_transaction_cycles_are_accurate(transactions: str, sentence: str) -> None:
    """A transaction that reads a key twice may see a write in its second read only."""
    summary = str(verify(overlapping(*([text] for text in transactions.split(" | "))))).split("\n")[2]
    assert re.sub(r"process (\d) \(line \d\)", r"\1", summary) == f"{sentence}."


@pytest.mark.slow
def test_explains_a_fractured_read_without_a_version_order() -> None:
    lines = str(verify(overlapping(["x1 y1"], ["x2 y2"], ["x=1 y=2"]))).split("\n")
    assert lines[2] == (
        "process 2 (line 3) read 2 from key y, written by process 1 (line 2), "
        "and 1 from key x, written by process 0 (line 1), although each wrote both keys."
    )


def test_reports_staleness_in_seconds_if_there_are_timestamps() -> None:
    builder = Builder()
    for time, process, micro in [(0, "ann", ("append", "x", 1)), (10**10, "bob", ("r", "x", ()))]:
        builder.respond(builder.invoke(process, "txn", micro=[micro], at=time), at=time + 10**9)
    report = str(verify(builder.build()))
    assert "bob (line 2) missed the earlier write of ann (line 1) to key x.\n" in report
    assert "ann (line 1) completed 9.0 s before bob (line 2) was invoked.\n" in report


def test_a_witness_includes_the_reads_that_show_the_version_order() -> None:
    """Contradictory reads therefore form one group with the cycle that they imply."""
    [group] = group_anomalies(verify(overlapping(["x+1"], ["x+2"], ["x=[1,2]"], ["x=[2,1]"])).level_results)
    assert group.operations == (0, 1, 2, 3)
    assert {anomaly.name for anomaly in group.anomalies} == {"incompatible order", "G0"}


def test_mentions_more_cycles_only_if_there_are_some() -> None:
    skewed = ["x=[] y+1"], ["y=[] x+1"]
    assert "more such" not in str(verify(overlapping(*skewed)))
    assert "; there are more such cycles\n" in str(verify(overlapping(*skewed, ["a=[] b+1"], ["b=[] a+1"])))


@pytest.mark.slow
def test_longer_cycles_start_by_naming_their_members() -> None:
    forked = str(verify(overlapping(["x1"], ["y1"], ["x=1 y="], ["x= y=1"])))
    assert (
        "process 2 (line 3) saw the write of process 0 (line 1) but not that of process 1 (line 2), "
        "while process 3 (line 4) saw the opposite.\n"
    ) in forked
    around = str(verify(overlapping(["x=[] y+1"], ["y=[] z+1"], ["z=[] x+1"])))
    assert "process 0 (line 1), process 2 (line 3) and process 1 (line 2) form a dependency cycle" in around
    assert (
        "\n    line 1 before line 3: process 0 (line 1) read [] from key x, which lacks 1, appended" in around
    )


def test_a_group_names_every_anomaly_behind_its_levels() -> None:
    """Write skew alone does not violate snapshot isolation, so G-single must be named too."""
    report = str(verify(overlapping(["y+8"], ["x+4 y=[8] x=[4]"], ["y=[] x+3"])))
    assert "G2-item (write skew), G-single: violates repeatable-read, snapshot-isolation" in report


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("level", "first"), [("at-least-once", "lost"), ("at-most-once", "duplicate")])
def test_only_the_anomalies_of_requested_levels_are_shown(level: str, first: str) -> None:
    calls = [("enqueue", 1, None), ("enqueue", 2, None), *(("dequeue", None, job) for job in (1, 1, None))]
    history = build_sequential(*(("ann", *call) for call in calls))
    both = verify(history, consistency=["at-least-once", "at-most-once"])
    report = str(replace(both, requested_levels=(level,)))
    names = re.findall(r"(?m)^  (lost|duplicate) \(", report)
    assert names == [first]
    assert len(re.findall(r"(?m)^  (lost|duplicate) \(", str(both))) == 2
