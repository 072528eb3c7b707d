"""Every compiled run of the catalogue, its mutants and the benchmark's models agrees with CPython."""

from __future__ import annotations

from importlib import import_module

import pytest
from benchmarks.naive.suite import CASES as NAIVE
from benchmarks.specifications.suite import CASES as PORTS

from differential.test_catalogue import FIRST_SIZES
from dscheck import Model, explore
from sampling import scale_count


def compare_each_run(model: Model) -> int:
    """Return the number of compiled runs. A difference raises CompilerBug."""
    options = {"direct": "on", "compile": "check", "audit": "none", "symmetry": "off"}
    return sum(cost.compiled_runs for cost in explore(model, states=scale_count(1_000), **options).profile)


@pytest.mark.slow
@pytest.mark.sampled(ci=40)
@pytest.mark.parametrize("model", FIRST_SIZES, ids=lambda model: model.__name__)
def test_the_catalogue_and_its_mutants(model):
    assert compare_each_run(model(**FIRST_SIZES[model]))


@pytest.mark.slow
@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize("name", NAIVE)
def test_the_naive_models(name):
    case = NAIVE[name]
    assert compare_each_run(
        getattr(import_module(f"benchmarks.naive.models.{name}"), case.model)(**case.small)
    )


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("case", PORTS, ids=lambda case: case.name)
def test_the_ported_specifications(case):
    module = import_module(f"benchmarks.specifications.models.{case.name}")
    classes = (one for one in vars(module).values() if isinstance(one, type) and issubclass(one, Model))
    *_, model = (one for one in classes if one.__module__ == module.__name__)
    assert compare_each_run(model(**case.small.params))
