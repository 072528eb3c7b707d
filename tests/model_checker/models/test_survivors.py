"""Mutation testing of the catalogue; `python -m model_checker.models.survivors` checks all of it."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from dscheck import explore, models
from dscheck.checker.catalogue import model_class
from dscheck.checker.mutation.comparison import Difference, Graph
from dscheck.checker.mutation.mutations import Mutations
from dscheck.checker.mutation.outcome import Mutation
from model_checker.models import survivors
from model_checker.mutation.examples import Lock

pytestmark = pytest.mark.slow

SAMPLE = ("bulkhead", "cache_aside", "chain_replication", "config_rollout", "dual_write", "lease_lock")
"""Models whose mutants take a second or two."""


def test_check_reports_missing_and_stale_reasons(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(survivors.catalogue, "model_class", lambda _: Lock)
    caught, volatile = "Lock.acquire: without `self.is_free`", "Client: `holds` is volatile"
    entry = {"accepted": [{"reason": "For the test.", "mutants": [caught, "Gone.*", "Lock.*"]}]}
    findings = survivors.check_model("lock", entry)
    assert volatile in [mutant.mutation.key for mutant in findings.unexplained]
    assert all(mutant.mutation.scope == "Client" for mutant in findings.unexplained)
    assert findings.stale == [caught, "Gone.*"]


def test_survivor_is_tried_again_at_further_sizes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(survivors.catalogue, "model_class", lambda _: Lock)
    entry = {"size": {"clients": 1}}

    def select(mutation: Mutation) -> bool:
        return mutation.description == "without `require(c.holds)`"

    assert len(survivors.check_model("lock", entry, select).unexplained) == 1
    assert not survivors.check_model("lock", {**entry, "retry": [{"clients": 3}]}, select).unexplained


@pytest.mark.sampled(ci=18)
@pytest.mark.parametrize("name", models.names())
def test_every_reason_names_an_existing_mutation(name: str) -> None:
    entry = survivors.read_entry(name)
    size = {
        key: value for key, value in entry.get("size", {}).items() if key in model_class(name).parameters()
    }
    keys = [patch.mutation.key for patch in Mutations(model_class(name)(**size)).patches]
    assert keys
    patterns = survivors.list_patterns(entry)
    assert [pattern for pattern in patterns if not any(survivors.matches(pattern, key) for key in keys)] == []


@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("name", models.names())
def test_two_searches_of_a_model_have_the_same_runs(name: str) -> None:
    smallest = min(model_class(name).pinned, key=lambda count: count.states)
    model = model_class(name)(**smallest.params)
    first, second = (explore(model, depth=8, symmetry="off", audit="none", workers=1) for _ in range(2))
    assert Graph(first).compare(second, nullcontext) == Difference(more=False, fewer=False)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", SAMPLE)
def test_no_mutant_survives_without_a_reason(name: str) -> None:
    findings = survivors.check_model(name, survivors.read_entry(name))
    assert ([mutant.mutation.key for mutant in findings.unexplained], findings.stale) == ([], [])
    assert any(mutant.status == "caught" for mutant in findings.mutants)
