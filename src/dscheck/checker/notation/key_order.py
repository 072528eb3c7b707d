"""The order of a dict's keys, where a state does not record it.

Equal dicts are one state. So a method finds the keys in an order that stands for all others:

    a dict variable                    its declared keys, and then the others in canonical order
    a dict inside a value or message   the order in which the search first met an equal value (`KeyOrders`)

That gives Python's result unless the method depends on the order. To find out, the audit
(rules/audits/dict_order.py) repeats its runs under a `Variation`, which selects other orders:

>>> with varying(Variation({"waiting": 1})) as variation:
...     variation.permute(["a", "b", "c"], "waiting", "Queue.waiting")
['c', 'b', 'a']
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from math import factorial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

if TYPE_CHECKING:
    from dscheck._engine import Packed
    from dscheck.checker.notation.precision import Precision

T = TypeVar("T")

_MAX_VARIANTS: Final = 120
"""The most orders that are kept for one value."""

_MAX_PERMUTED: Final = 12
"""More keys have too many orders to count."""

IDENTITY: Final = "is"
"""The label of the decisions whether two equal containers are one object."""


class KeyOrders:
    """The orders in which one search has met the dicts of each value."""

    def __init__(self, precision: Precision) -> None:
        self.precision = precision
        self._first: dict[bytes, Packed] = {}
        self.variants: dict[Packed, list[Packed]] = {}
        """For a value that stands for others: those others."""
        self.reordered_tables: set[str] = set()
        """The tables that were assigned a dict with their keys in another order."""
        self.count = 0
        self.is_complete = True
        """Whether `variants` has all of them."""
        self.merges_resets = True
        """Whether a value that a crash restores is represented too. Release 0.5.0 kept its declared order."""

    def represent(self, packed: Packed) -> Packed:
        """Return the value that stands for all that differ from this one only in the order of keys."""
        if not packed.has_order:
            return packed
        first = self._first.setdefault(packed.unordered_key(), packed)
        if first != packed and packed not in (variants := self.variants.setdefault(first, [])):
            if len(variants) < _MAX_VARIANTS:
                variants.append(packed)
                self.count += 1
            else:
                self.is_complete = False
        return first


class Decision(NamedTuple):
    """A point at which a run could have found something else."""

    label: str
    """The variable or message class, or IDENTITY."""
    alternatives: int
    """Their number. The first is what the search uses."""


class Variation:
    """Selects an alternative at each decision of some runs. `picks` has those that are not the first."""

    def __init__(self, picks: Mapping[Hashable, int], *, varies_identity: bool = False) -> None:
        self._picks, self.varies_identity = picks, varies_identity
        self.decisions: dict[Hashable, Decision] = {}
        """Those that the runs have met, in order, by where they are."""

    def pick(self, where: Hashable, label: str, count: int) -> int:
        if count < 2:
            return 0
        self.decisions.setdefault(where, Decision(label, count))
        return self._picks.get(where, 0) % count

    def permute(self, keys: Sequence[T], where: Hashable, label: str) -> list[T]:
        """Return the keys in the selected order. The most telling ones come first: reversed, and rotated."""
        count = len(keys) if len(keys) < 3 else factorial(min(len(keys), _MAX_PERMUTED)) + 1
        index, rest = self.pick(where, label, count), list(keys)
        if index < 3:
            return [rest, rest[::-1], rest[1:] + rest[:1]][index]
        # The lexicographic orders between the first and the last, which are among those three.
        index, permuted = index - 2, []
        while rest:
            position, index = divmod(index, factorial(len(rest) - 1))
            permuted.append(rest.pop(position))
        return permuted

    def create_merge(self, identify: Callable[[Any], Hashable]) -> Callable[[Any], Any]:
        """Return a function for one run, which may replace a container by an equal one that it has seen."""
        seen: dict[Hashable, list[Any]] = {}

        def merge(container: Any) -> Any:
            earlier = seen.setdefault(identity := identify(container), [])
            earlier.append(container)
            return earlier[self.pick((identity, len(earlier)), IDENTITY, len(earlier)) - 1]

        return merge


current_variation: ContextVar[Variation | None] = ContextVar("the variation of runs", default=None)


@contextmanager
def varying(variation: Variation) -> Iterator[Variation]:
    token = current_variation.set(variation)
    try:
        yield variation
    finally:
        current_variation.reset(token)
