"""The audits vary what a state does not record: the order of dict keys, and the identity of objects."""

from __future__ import annotations

from itertools import permutations

import pytest

from dscheck._engine import encode_key
from dscheck.checker.notation.key_order import IDENTITY, Decision, Variation


@pytest.mark.parametrize("keys", ["", "a", "ab", "abc", "abcd"])
def test_the_alternatives_are_all_orders_of_the_keys_and_begin_with_the_given_one(keys):
    first = Variation({})
    assert first.permute(keys, "here", "x") == list(keys)
    count = first.decisions["here"].alternatives if len(keys) > 1 else 1
    orders = {tuple(Variation({"here": pick}).permute(keys, "here", "x")) for pick in range(count)}
    assert orders == set(permutations(keys))


@pytest.mark.parametrize(("picks", "owners"), [({}, [0, 1, 2]), ({(encode_key([1]), 2): 1}, [0, 1, 0])])
def test_a_container_may_be_replaced_only_by_an_earlier_equal_one(picks, owners):
    variation, containers = Variation(picks), [[1], [2], [1]]
    merge = variation.create_merge([])
    assert [id(merge(container, True)) for container in containers] == [id(containers[at]) for at in owners]
    assert variation.decisions == {(encode_key([1]), 2): Decision(IDENTITY, 2)}
