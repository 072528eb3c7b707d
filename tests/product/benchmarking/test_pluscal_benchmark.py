"""The ports of PlusCal algorithms have the numbers of states and the verdicts that TLC has."""

import pytest

from dscheck import Verdict, explore
from dscheck.checker.catalogue import load_class
from support.source_tree import ROOT

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "port", sorted(file.stem for file in ROOT.glob("benchmarks/pluscal/models/[a-z]*.py"))
)
def test_a_port_has_the_states_and_verdicts_of_the_original(port, monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    from benchmarks.pluscal.suite import CASES

    [case] = [case for case in CASES if case.name == port]
    ours, plain = (
        load_class(case.model, name)(**case.small.params) for name in ("WithProcesses", "WithActions")
    )
    options = {"symmetry": "off", "deadlock": False}  # a process of the bakery is stuck at the highest number
    results = [explore(model, properties=case.invariants, **options) for model in (ours, plain)]
    assert {(result.verdict, result.states) for result in results} == {(Verdict.HOLDS, case.small.states)}
    assert results[0].levels == results[1].levels
    for name, holds in case.liveness.items():
        assert explore(ours, properties=[name], deadlock=False).verdict is (
            Verdict.HOLDS if holds else Verdict.VIOLATED
        )
