"""Objects of foreign classes get distinct keys where they differ, or are rejected."""

from __future__ import annotations

import pytest

from dscheck import ModelError
from dscheck.checker.notation.values import check_value, format_value, key, order
from model_checker.notation.foreign import REFUSED, VALUES, Make, Record


@pytest.mark.sampled(3)
@pytest.mark.parametrize("make", VALUES.values(), ids=VALUES)
def test_equal_objects_share_a_key(make: Make) -> None:
    first, twin, other = make(0), make(0), make(1)
    for value in (first, twin, other):
        check_value(value, "s1.x")
    assert key(first) == key(twin)
    assert hash(key(first)) == hash(key(twin))
    assert key(first) != key(other)
    assert order(first) == order(twin)
    assert format_value(first) == format_value(twin)


@pytest.mark.parametrize("make", REFUSED.values(), ids=REFUSED)
def test_rejects_opaque_and_mutable_objects(make: Make) -> None:
    for value in (make(0), (make(0),), Record(make(1))):
        with pytest.raises(ModelError, match=r"^s1\.x: .*(; write |; define )"):
            check_value(value, "s1.x")
