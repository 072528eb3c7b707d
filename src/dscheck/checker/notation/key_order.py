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

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from itertools import chain
from math import factorial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from dscheck._engine import encode_key
from dscheck.checker.notation.precision import Precision

if TYPE_CHECKING:
    from dscheck._engine import Heap, Packed
    from dscheck.checker.notation.singleton_watch import Candidate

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

    @contextmanager
    def tentatively(self) -> Iterator[None]:
        """Forget the orders that the block meets, since no run of the search has them."""
        variants = {first: list(others) for first, others in self.variants.items()}
        saved = variants, set(self.reordered_tables), self.count, self.is_complete
        try:
            yield
        finally:
            self.variants, self.reordered_tables, self.count, self.is_complete = saved


class Decision(NamedTuple):
    """A point at which a run could have found something else."""

    label: str
    """The variable or message class, or IDENTITY."""
    alternatives: int
    """Their number. The first is what the search uses."""


class _Occurrence(NamedTuple):
    """The nth container of a run with this `encode_key`."""

    key: bytes
    number: int


class Identities(NamedTuple):
    """What a variation may put in the place of a thawed container."""

    keeps_sharing: bool
    """If not, an equal container of the same state."""
    candidates: Mapping[Hashable, Sequence[Candidate]]
    """The constants, by their `encode_key`."""


class Variation:
    """Selects an alternative at each decision of some runs. `picks` has those that are not the first."""

    def __init__(self, picks: Mapping[Hashable, int], *, identities: Identities | None = None) -> None:
        self._picks, self.varies_identity = picks, identities is not None
        self._keeps_sharing, self.candidates = identities or Identities(False, {})
        self.needed = Precision(keeps_sharing=True)
        """What would record the last identity that it has selected."""
        self.has_changed_constant = False
        """Whether a run has changed a constant that it got instead of a copy."""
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

    def create_merge(self, at_end: list[Callable[[], object]]) -> Callable[[Any, bool], Any]:
        """Return a function for one run, which may replace a container by a constant, or by an equal one that
        it has seen. The run calls the functions in `at_end` when it ends."""
        seen: dict[bytes, list[Any]] = {}
        counts: Counter[bytes] = Counter()
        classes = {constants[0].value.__class__ for constants in self.candidates.values()}

        def merge(container: Any, may_be_shared: bool) -> Any:
            may_be_shared &= not self._keeps_sharing
            if not (may_be_shared or container.__class__ in classes):
                return container
            counts[identity := encode_key(container)] += 1
            constants = self.candidates.get(identity, ())
            earlier = seen.setdefault(identity, []) if may_be_shared else []
            options = [container, *(constant.value for constant in constants), *earlier]
            earlier.append(container)
            picked = self.pick(_Occurrence(identity, counts[identity]), IDENTITY, len(options))
            # Two copies may be one only because both are the constant, which is cheaper to record.
            if picked and constants:
                self.needed = constants[min(picked, len(constants)) - 1].precision
            if 0 < picked <= len(constants):
                at_end.append(partial(self._restore, constants[picked - 1].take_snapshot()))
            return options[picked]

        return merge

    @property
    def may_pick_constant(self) -> bool:
        return any(type(where) is _Occurrence and where.key in self.candidates for where in self._picks)

    def may_be_singleton(self, value: object) -> bool:
        constants = chain.from_iterable(self.candidates.values())
        return any(constant.value is value and constant.precision.singletons for constant in constants)

    def _restore(self, snapshot: Heap) -> None:
        self.has_changed_constant |= bool(snapshot.compare())
        snapshot.restore()


current_variation: ContextVar[Variation | None] = ContextVar("the variation of runs", default=None)


@contextmanager
def varying(variation: Variation) -> Iterator[Variation]:
    token = current_variation.set(variation)
    try:
        yield variation
    finally:
        current_variation.reset(token)
