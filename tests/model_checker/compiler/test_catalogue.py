"""Every compiled run of the catalogue, its mutants and the benchmark's models agrees with CPython."""

from __future__ import annotations

from importlib import import_module

import pytest

from dscheck import Model, explore
from dscheck.models.consensus.multi_paxos import MultiPaxos
from dscheck.models.consensus.raft import Raft
from dscheck.models.replication.chain_replication import ChainReplication
from dscheck.models.replication.viewstamped_replication import ViewstampedReplication
from model_checker.differential.test_catalogue import FIRST_SIZES
from support.sampling import scale_count
from support.source_tree import ROOT

pytestmark = pytest.mark.slow

WITH_OBJECTS = ("lease_table",)
"""The naive models of which no run is compiled."""


def list_models(benchmark: str) -> list[str]:
    return sorted(file.stem for file in (ROOT / "benchmarks" / benchmark / "models").glob("[a-z]*.py"))


def assert_each_run_agrees(model: Model) -> None:
    """A difference raises CompilerBug."""
    options = {"direct": "on", "compile": "check", "audit": "none", "symmetry": "off"}
    result = explore(model, states=scale_count(1_000), **options)
    assert any(cost.compiled_runs for cost in result.profile) == (result.transitions > 0)


@pytest.mark.sampled(ci=40)
@pytest.mark.parametrize("model", FIRST_SIZES, ids=lambda model: model.__name__)
def test_the_catalogue_and_its_mutants(model):
    assert_each_run_agrees(model(**FIRST_SIZES[model]))


@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize("name", [name for name in list_models("naive") if name not in WITH_OBJECTS])
def test_the_naive_models(name, monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    case = import_module("benchmarks.naive.suite").CASES[name]
    assert_each_run_agrees(
        getattr(import_module(f"benchmarks.naive.models.{name}"), case.model)(**case.small)
    )


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("name", list_models("specifications"))
def test_the_ported_specifications(name, monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    (case,) = (case for case in import_module("benchmarks.specifications.suite").CASES if case.name == name)
    module = import_module(f"benchmarks.specifications.models.{case.name}")
    classes = (one for one in vars(module).values() if isinstance(one, type) and issubclass(one, Model))
    *_, model = (one for one in classes if one.__module__ == module.__name__)
    assert_each_run_agrees(model(**case.small.params))


@pytest.mark.parametrize(
    "model", [Raft(nodes=2), MultiPaxos(), ViewstampedReplication(), ChainReplication()], ids=repr
)
def test_protocols_need_no_run_in_cpython(model):
    result = explore(model, states=1_000, direct="on", compile="check", audit="none", symmetry="off")
    reasons = {fallback.reason for cost in result.profile for fallback in cost.fallbacks}
    assert all("for the first time" in reason for reason in reasons), reasons
