"""How much a run tries: a tenth of the examples, or with `pytest --thorough` all of them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TypeVar

from hypothesis import settings

T = TypeVar("T")

_EXAMPLES = settings().max_examples
"""What Hypothesis draws for a test that says nothing: 5, or 50; many more in a search for new ones."""
_ARE_FEW = settings.get_profile("thorough").max_examples > _EXAMPLES


def share(count: int) -> int:
    """How many are tried of so many: half of them in a thorough run, which draws the same ones every time."""
    return max(1, count * _EXAMPLES // 100)


def some(examples: Iterable[T]) -> Iterator[T]:
    """Those of all there are that are tried: one of eleven, which is in step with no pattern of theirs."""
    return islice(examples, 0, None, 11 if _ARE_FEW else 1)
