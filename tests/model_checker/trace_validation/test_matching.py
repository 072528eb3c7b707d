"""Comparing logged values with those of the model."""

import pytest

from dscheck.trace_validation.semantics.matching import matches_in_any_order


@pytest.mark.parametrize(
    ("actual", "logged", "expected"),
    [([1, 1, "1"], [1, "1", "1"], True), ([1, 2, 1], [1, 1, 2], True), ([1, 1, 2], [1, 2, 2], False)],
)
def test_repeated_items_are_paired(actual, logged, expected):
    assert matches_in_any_order(actual, logged) is expected
