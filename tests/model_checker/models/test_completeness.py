"""What every model of the catalogue must come with."""

import pytest

from dscheck import models
from dscheck.cli.loading import load


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", models.names())
def test_every_model_has_mutants_and_pinned_counts(name: str) -> None:
    model = load(name)
    assert model.mutants, "write a @mutant"
    assert all(mutant.caught and mutant.caught.steps for mutant in model.mutants), "@mutant(..., steps=...)"
    assert len({str(count.params) for count in model.pinned}) >= 2, "pin the number of states at two sizes"
