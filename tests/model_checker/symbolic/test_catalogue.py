"""The symbolic and explicit searches agree on every catalogue model and mutant."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from dscheck import Model, explore
from model_checker.differential.test_catalogue import CATALOGUE
from model_checker.symbolic.agreement import check, compare_engines
from support.sampling import scale_count

pytestmark = pytest.mark.slow

MAX_STATES = scale_count(3_000)
"""Larger models are searched only to the depth that this many states cover."""


@pytest.mark.sampled(ci=198)
@pytest.mark.parametrize(("model", "params"), CATALOGUE)
def test_both_engines_agree(model: type[Model], params: dict[str, Any]) -> None:
    """Compare a layered search and, if the model is small enough, saturation."""
    make = partial(model, **params)
    explicit = explore(make(), states=MAX_STATES, workers=1, coverage=True, audit="none")
    if explicit.stop == "states":
        # at least the initial states
        compare_engines(make, layers=True, depth=max(explicit.depth, 0), audit="none")
    else:
        check(explicit, explore(make(), engine="symbolic", layers=True, coverage=True, audit="none"), make)
        check(explicit, explore(make(), engine="symbolic", audit="none"), make)
