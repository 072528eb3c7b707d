"""The `linearizable` section of the detection benchmark: a race is found, and its correct twin passes."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.linearizable import section
    from benchmarks.detection.outcomes import Outcome


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["queue_threads", "lease_tasks"])
def test_only_the_racy_twin_fails_and_in_the_same_way_each_time(name: str, tmp_path: Path) -> None:
    correct, racy = section.write_cases(name, tmp_path, 0, quick=True)
    correct.path.write_text(correct.path.read_text() + "\nOPTIONS = {'seconds': 0.7}\n")
    with CommandLine() as dscheck, section.start_child(dscheck, "1") as first:
        passed, failed = section.run_case(correct, first), section.run_case(racy, first)
        with section.start_child(dscheck, "2") as second:
            assert section.run_case(racy, second).text == failed.text
    assert passed.outcome is Outcome.HOLDS, passed.text
    assert failed.outcome is Outcome.FOUND, failed.text
