"""Short concurrency tests that must pass or must fail."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import Phase, settings

from dscheck.common.outcome import CheckFailed
from dscheck.testing import example, linearizable


def assert_passes(make: Callable[[], Any], programs: int = 3, first: Any = (), **options: Any) -> str:
    """Return the account of a test that must pass. `first` is a program to run before the others."""
    few = settings(max_examples=programs, derandomize=True, database=None, phases=[Phase.generate])
    test = linearizable(make, **{"settings": few, "schedules": 15, "seconds": 20, **options})
    (example(*first)(test) if first else test)()
    return vars(test)["dscheck_summary"]


def assert_fails(make: Callable[[], Any], *, verbose: bool = False, **options: Any) -> str:
    """Return the report of a test that must find a violation, or what `pytest -v` adds to it."""
    with pytest.raises(CheckFailed) as raised:
        assert_passes(make, 100, **{"schedules": 100, **options})
    return vars(raised.value)["dscheck_details"] if verbose else str(raised.value)
