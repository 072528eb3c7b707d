"""Calls with optional arguments, against a specification."""

import threading

import pytest
from hypothesis import settings

from dscheck.testing import example, linearizable
from history_checker.histories.test_watched_options import Basket, Pieces

pytestmark = pytest.mark.slow


def test_a_thread_test_gives_its_specification_the_optional_arguments():
    class Locked(Basket):
        def __init__(self, *, is_correct):
            super().__init__(is_correct=is_correct)
            self._lock = threading.Lock()

        def add(self, item: str, quantity: int = 1):
            with self._lock:
                super().add(item, quantity)

    def run(*, is_correct):
        test = example([("add", "tea", 3), ("size",)])(lambda: Locked(is_correct=is_correct))
        few = settings(max_examples=1, derandomize=True)
        linearizable(test, spec=Pieces(), settings=few, allow_vacuous=True)()

    run(is_correct=True)
    with pytest.raises(AssertionError, match="not linearizable"):
        run(is_correct=False)
