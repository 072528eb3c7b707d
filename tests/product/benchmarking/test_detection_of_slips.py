"""The `explore` section of the detection benchmark: no visible slip passes in silence, no twin is blamed."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine, Reply
    from benchmarks.detection.explore import section
    from benchmarks.detection.explore.slips import GROUPS, LOGIC
    from benchmarks.detection.outcomes import Outcome


@pytest.fixture(scope="module")
def command_line() -> Iterator[CommandLine]:
    with CommandLine() as dscheck:
        yield dscheck


@pytest.mark.slow
@pytest.mark.sampled(ci=21)
@pytest.mark.parametrize("name", section.NAMES)
def test_only_the_twin_with_the_slip_is_reported(
    name: str, command_line: CommandLine, tmp_path: Path
) -> None:
    cases = section.write_cases(name, tmp_path, 0, quick=True)
    correct, slipped = (section.run_case(case, command_line) for case in cases)
    assert correct.outcome is Outcome.HOLDS, correct.reply.output
    assert slipped.outcome is Outcome.FOUND or name in GROUPS[LOGIC], slipped.reply.output
    assert "cannot be imported" not in slipped.reply.output or name == "decorator_called"


@pytest.mark.parametrize(
    ("code", "output", "correct", "slipped"),
    [
        (0, "M holds\n", Outcome.HOLDS, Outcome.MISSED),
        (3, "M is undecided: never enabled\n", Outcome.FALSE_ALARM, Outcome.FOUND),
        (4, "refused\n", Outcome.FALSE_ALARM, Outcome.FOUND),
        (70, "KeyError()", Outcome.CRASH, Outcome.CRASH),
    ],
)
def test_reactions_are_classified(code: int, output: str, correct: Outcome, slipped: Outcome) -> None:
    trials = [section.ModelTrial(buggy, Reply((), code, output)) for buggy in (False, True)]
    assert [trial.outcome for trial in trials] == [correct, slipped]
