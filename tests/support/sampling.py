"""Scaling of example counts: a quick run tries about a tenth of those of `pytest --thorough`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from hypothesis import settings

_EXAMPLES = settings().max_examples
"""Hypothesis's default number of examples: 5 (quick), 50 (thorough) or 3,000 (search)."""
_IS_QUICK = settings.get_profile("thorough").max_examples > _EXAMPLES


def scale_count(count: int) -> int:
    """Scale a number of examples to the profile: 5% in a quick run and 50% in a thorough one."""
    return max(1, count * _EXAMPLES // 100)


def subsample[T](examples: Iterable[T]) -> Iterator[T]:
    """Yield every 11th example in a quick run (a prime, to avoid patterns), and otherwise all."""
    return islice(examples, 0, None, 11 if _IS_QUICK else 1)
