"""The engine and the oracle find the same states, whatever object a variable holds."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Model, action, explore, var
from model_checker.notation.foreign import VALUES, Make
from model_checker.oracle import search


@pytest.mark.sampled(84)
@pytest.mark.parametrize("make", VALUES.values(), ids=VALUES)
def test_no_write_is_lost(make: Make) -> None:
    class Holder(Model):
        value: Any = var("nothing")

        @action
        def first(self) -> None:
            self.value = make(0)

        @action
        def other(self) -> None:
            self.value = make(1)

    assert explore(Holder()).levels == tuple(search(Holder()).levels) == (1, 2)
