"""Catalogue models with a full proof are proved, and their mutants are not."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, explore, prove
from dscheck.cli.loading import load
from support.sampling import subsample

pytestmark = pytest.mark.slow

PROVED: list[tuple[str, dict[str, Any]]] = [
    ("two_phase_commit", {}),
    ("two_phase_commit", {"nodes": 12}),
    ("lost_update", {"strategy": "version"}),
    ("lost_update", {"strategy": "value"}),
    ("lost_update", {"strategy": "lock"}),
    ("lost_update", {"clients": 3, "updates": 3}),
    ("peterson", {}),
    ("quorum_register", {"reads": 1}),
    ("paxos", {}),
]
NAMES = sorted({name for name, _ in PROVED})
MUTANTS = [mutant for name in NAMES for mutant in load(name).mutants]


@pytest.mark.sampled(ci=12)
@pytest.mark.parametrize(("name", "params"), [*subsample(PROVED)], ids=str)
def test_model_is_proved(name: str, params: dict[str, Any]) -> None:
    model = load(name)(**params)
    invariants = tuple(method.name for method in model.declared("always"))
    is_too_large_to_search = params.get("nodes", 0) > 10
    proof = prove(model, infer=False, properties=invariants if is_too_large_to_search else None)
    assert proof.verdict is Verdict.HOLDS, proof
    assert proof.is_closed
    assert proof.properties == invariants
    assert not proof.dropped


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("mutant", [*subsample(MUTANTS)], ids=lambda mutant: mutant.__name__)
def test_no_mutant_is_proved(mutant: Any) -> None:
    """This holds even if the base-case search, which would catch most mutants, visits only one state."""
    model = mutant(**mutant.caught.params)
    properties = [method.name for method in model.declared("always")]
    verdict = explore(model, properties=properties, deadlock=False, states=100_000).verdict
    if mutant.breaks in properties:
        assert verdict is Verdict.VIOLATED
    if verdict is Verdict.VIOLATED:
        proof = prove(mutant(**mutant.caught.params), search=1)
        assert proof.verdict is not Verdict.HOLDS, proof


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", NAMES)
def test_lemmas_are_true(name: str) -> None:
    """Checked by a short search. `explore` checks lemmas only if they are selected."""
    model = load(name)()
    lemmas = [method.name for method in model.declared("lemma")]
    result = explore(model, properties=lemmas, states=20_000, deadlock=False)
    assert result.finding is None
    assert [property.name for property in result.properties] == lemmas
    assert not {property.name for property in explore(load(name)(), states=10).properties} & set(lemmas)


def test_raft_needs_more_lemmas() -> None:
    """The first CTI is a leader that indexes log entries that it does not have."""
    proof = prove(load("raft")(nodes=2, terms=1), infer=False)
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "gap")
    assert proof.cti is not None
    assert proof.cti.finding.failure is not None
    assert proof.cti.finding.failure.kind == "IndexError"
