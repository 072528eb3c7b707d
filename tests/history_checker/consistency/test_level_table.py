"""Each level of each data type finds its fault and passes only what it tested, or says that it cannot."""

from __future__ import annotations

import json

import numpy as np
import pytest

from dscheck import DscheckError, Verdict, read, verify
from dscheck.consistency.levels import NAMES
from dscheck.consistency.type_interface.registry import DATA_TYPES, get_data_type
from dscheck.histories.history import select_rows
from dscheck.specifications.catalogue import SPECIFICATIONS
from history_checker.consistency.level_table import BOUNDED, CRASH, ROWS

DATA_TYPE_NAMES = list(dict.fromkeys((*SPECIFICATIONS, *DATA_TYPES)))
LEVELS = [form for names in NAMES.values() for name in names for form in BOUNDED.get(name, [name])]
LEVELS.remove("durable")  # its cells are each row's `lost`
MILLISECOND = 1_000_000


@pytest.fixture
def save(tmp_path, datatype):
    def save_history(calls, **hints):
        lines = [{"dscheck": 1, "datatype": datatype, "initial": ROWS[datatype].initial, "hints": hints}]
        for index, one in enumerate(calls):
            start, end = 10 * index * MILLISECOND, (10 * index + 1) * MILLISECOND
            if one is CRASH:
                lines += [one | {"type": "begin", "time": start}, one | {"type": "end", "time": end}]
            else:
                lines.append(one | {"call": start, "return": end})
        (path := tmp_path / "history.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return read(path)

    return save_history


def decide(history, level):
    """Return the verdict, or "refused"."""
    try:
        return str(verify(history, consistency=[level]).verdict)
    except DscheckError:
        return "refused"


def list_faults(row):
    return row.faults | {"available": [row.correct[0] | {"type": "fail"}]}


def test_every_data_type_and_every_level_has_cells():
    assert set(ROWS) == set(DATA_TYPE_NAMES)
    assert {level for row in ROWS.values() for level in list_faults(row)} == set(LEVELS)
    for datatype, row in ROWS.items():
        assert set(get_data_type(datatype).guarantees) <= set(row.faults), datatype
        assert set(row.almost) <= set(row.faults), datatype


@pytest.mark.slow
@pytest.mark.parametrize("datatype", DATA_TYPE_NAMES)
def test_a_supported_level_passes_only_a_correct_history_that_tests_it(datatype, save):
    row = ROWS[datatype]
    correct, blind, wrong = save(row.correct), save(row.blind), {}
    empty = select_rows(blind, np.arange(0))
    for level, fault in list_faults(row).items():
        found = "undecided" if level in row.irrefutable else "violated"
        cases = {"correct": (correct, "holds"), "fault": (save(fault), found)}
        cases["blind"] = empty if level == "available" else blind, "undecided"  # any call could have failed
        if level in row.tested:
            cases["correct"] = save(row.tested[level]), "holds"
        if level in row.almost:
            cases["almost"] = save(row.almost[level]), "undecided"
        for name, (history, expected) in cases.items():
            if (verdict := decide(history, level)) != expected:
                wrong[level, name] = verdict
    assert not wrong, str(wrong)


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("datatype", DATA_TYPE_NAMES)
def test_any_other_level_is_refused_or_undecided(datatype, save):
    row = ROWS[datatype]
    correct = save(row.correct)
    others = [level for level in LEVELS if level not in list_faults(row)]
    assert [level for level in others if decide(correct, level) not in ("refused", "undecided")] == []


@pytest.mark.sampled(30)
@pytest.mark.parametrize("datatype", DATA_TYPE_NAMES)
def test_a_lost_write_is_found_or_the_check_is_listed_as_left_out(datatype, save):
    def check(calls):
        return verify(save(calls, whole_final_reads=True), consistency=["available"])

    row = ROWS[datatype]
    if row.lost is None:
        has_final_read = any(one.get("final") for one in row.correct)
        assert ("the check for lost writes" in check(row.correct).sentence()) is has_final_read
        return
    assert check(row.lost).weakest_violated == ("durable",)
    assert check(row.correct).verdict is Verdict.HOLDS
    assert check(row.lost[:-1]).verdict is Verdict.UNDECIDED


@pytest.mark.sampled(40)
@pytest.mark.parametrize("datatype", DATA_TYPE_NAMES)
def test_durable_on_request_passes_only_whole_final_reads_that_follow_a_write(datatype, save):
    def check(calls):
        return decide(save(calls, whole_final_reads=True), "durable")

    row = ROWS[datatype]
    assert {decide(save(row.correct), "durable"), check(row.blind)} == {"undecided"}
    if row.lost is None:
        assert check(row.correct) == "undecided"
    else:
        assert (check(row.correct), check(row.lost)) == ("holds", "violated")
        assert {check(row.lost[:-1]), check(row.lost[-1:])} == {"undecided"}
