"""The former names of the members of `Verification` keep working."""

from __future__ import annotations

from dataclasses import replace

import pytest

from dscheck import Verdict, Verification, verify
from history_checker.consistency.builders import STALE_READ, build_sequential

FIELDS = {
    "left_out": "omitted_operations",
    "asked": "requested_levels",
    "judgements": "level_results",
    "strongest_kept": "strongest_satisfied",
    "weakest_broken": "weakest_violated",
    "cut": "abort_reason",
}
MEMBERS = {
    "open_kept": "undecided_stronger",
    "open_broken": "undecided_weaker",
    "judgement": "level_result",
    "of": "filter_by_verdict",
}


@pytest.fixture
def result():
    return verify(build_sequential(*STALE_READ))


def test_former_attributes_equal_the_current_ones(result):
    for former, current in (FIELDS | MEMBERS).items():
        assert getattr(result, former) == getattr(result, current)


def test_the_constructor_accepts_former_keywords(result):
    fields = {former: getattr(result, current) for former, current in FIELDS.items()}
    copy = Verification(history=result.history, datatype=result.datatype, **fields)
    assert (copy.level_results, copy.verdict) == (result.level_results, Verdict.VIOLATED)


def test_replace_accepts_former_and_current_keywords(result):
    assert replace(result, asked=("pram",)) == replace(result, requested_levels=("pram",)) != result
