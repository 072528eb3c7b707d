"""The `conforms` section of the detection benchmark: a mutant is found, and the model itself passes."""

from __future__ import annotations

import pytest

from dscheck.checker.catalogue import model_class
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.conforms import section
    from benchmarks.detection.conforms.changes import find_changing_params
    from benchmarks.detection.outcomes import Outcome

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_mutants_are_found_and_their_model_passes() -> None:
    cases = list(section.list_cases("hanging_transaction", quick=False))
    # This mutant changes only the fairness.
    assert "NoTransactionTimeout" not in [case.implementation for case in cases]
    with CommandLine() as dscheck:
        trials = section.run_cases(cases, dscheck, lambda _: None)
    assert [trial.outcome for trial in trials] == [Outcome.HOLDS, *[Outcome.FOUND] * 4]


def test_model_with_channels_does_not_differ_from_itself() -> None:
    model = model_class("lamport_mutex")
    assert find_changing_params(model, model) is None
