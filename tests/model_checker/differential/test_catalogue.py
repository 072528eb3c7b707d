"""Engine and oracle agree on every model of the catalogue and every mutant, as far as the oracle gets."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Model, models
from dscheck.checker.rules.direct.policy import Direct
from dscheck.cli.loading import load
from model_checker.differential.agreement import compare
from support.sampling import scale_count

pytestmark = pytest.mark.slow


def subclasses(base: type[Model]) -> list[type[Model]]:
    return [subclass for direct in base.__subclasses__() for subclass in (direct, *subclasses(direct))]


def catalogue() -> list[Any]:
    """Every model class of every file, mutants and specifications included, at two sizes."""
    return [
        pytest.param(model, params, id=f"{model.__name__}-{'-'.join(map(str, params.values()))}")
        for name in models.names()
        for module in [models.module(name)]
        for model in subclasses(Model)
        if model.__module__ == module.__name__
        for params in sizes(model, load(name))
    ]


def sizes(model: type[Model], main: type[Model]) -> list[dict[str, Any]]:
    """Return the parameters of the smallest pinned counts, of this model or else of the file's main model."""
    pinned = [dict(count.params) for count in model.pinned or main.pinned][:2][-scale_count(2) :]
    return [params for params in pinned if set(params) <= set(model.parameters())]


CATALOGUE = catalogue()
FIRST_SIZES = dict(case.values for case in reversed(CATALOGUE))


@pytest.mark.sampled(ci=279)
@pytest.mark.parametrize(("model", "params"), CATALOGUE)
def test_engine_and_oracle_agree(model: type[Model], params: dict[str, Any]) -> None:
    """Each model runs directly at one of its sizes; random models run in all modes."""
    direct: list[Direct] = ["auto" if params == FIRST_SIZES[model] else "on"]
    compare(model(**params), states=scale_count(1_000), deadlock=model.breaks == "deadlock", direct=direct)
