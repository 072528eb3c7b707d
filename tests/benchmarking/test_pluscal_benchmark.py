"""The ports of PlusCal algorithms have the numbers of states and the verdicts that TLC has."""

import pytest
from benchmarks.pluscal.suite import CASES

from dscheck import Verdict, explore
from dscheck.checker.catalogue import load_class

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_a_port_has_the_states_and_verdicts_of_the_original(case):
    ours, plain = (
        load_class(case.model, name)(**case.small.params) for name in ("WithProcesses", "WithActions")
    )
    results = [explore(model, properties=case.invariants, symmetry="off") for model in (ours, plain)]
    assert {(result.verdict, result.states) for result in results} == {(Verdict.HOLDS, case.small.states)}
    assert results[0].levels == results[1].levels
    for name, holds in case.liveness.items():
        assert explore(ours, properties=[name]).verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)
