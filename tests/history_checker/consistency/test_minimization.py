"""The generic minimisation of a failing set."""

from __future__ import annotations

from itertools import combinations

from dscheck.common.minimization import minimize


def test_finds_exactly_the_needed_elements():
    for needed in (set(subset) for size in (1, 2, 3) for subset in combinations(range(14), size)):
        subset, is_minimal = minimize(needed.issubset, range(14))
        assert (sorted(subset), is_minimal) == (sorted(needed), True)


def test_keeps_every_element_if_no_test_is_decided():
    assert minimize(lambda _: None, range(9)) == ([*range(9)], False)
