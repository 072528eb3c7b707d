"""On every model of the catalogue and every mutant, the symbolic search finds what the explicit one does."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from differential.test_catalogue import CATALOGUE
from dscheck import Model, explore
from sampling import share
from symbolic.agreement import both, check

MOST = share(3_000)
"""States of the largest spaces that are searched whole; others as deep as there are no more."""


@pytest.mark.sampled(25)
@pytest.mark.parametrize(("model", "params"), CATALOGUE)
def test_both_engines_agree(model: type[Model], params: dict[str, Any]) -> None:
    """By layers; and without them, where a search may go to its end."""
    make = partial(model, **params)
    explicit = explore(make(), states=MOST, workers=1, coverage=True, audit="none")
    if explicit.stop == "states":
        both(make, layers=True, depth=max(explicit.depth, 0), audit="none")  # the first states in any case
    else:
        check(explicit, explore(make(), engine="symbolic", layers=True, coverage=True, audit="none"), make)
        check(explicit, explore(make(), engine="symbolic", audit="none"), make)
