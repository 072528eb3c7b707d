"""A search leaves the settings of the garbage collector as it found them."""

from __future__ import annotations

import gc
from contextlib import suppress

from dscheck.common.resources import collect_garbage_rarely


def test_the_threshold_is_restored_after_an_interrupt():
    before = gc.get_threshold()
    with suppress(KeyboardInterrupt), collect_garbage_rarely():
        assert gc.get_threshold()[0] > before[0]
        raise KeyboardInterrupt
    assert gc.get_threshold() == before


def test_overlapping_searches_restore_the_threshold():
    before, first, second = gc.get_threshold(), collect_garbage_rarely(), collect_garbage_rarely()
    first.__enter__()
    with second:
        first.__exit__(None, None, None)
    assert gc.get_threshold() == before
