"""The order of a dict's keys, where a state does not record it.

Equal dicts are one state. So a method finds the keys in an order that stands for all others:

    a dict variable                    its declared keys, and then the others in canonical order
    a dict inside a value or message   the order in which the search first met an equal value (`KeyOrders`)

That gives Python's result unless the method depends on the order. To find out, the audit
(rules/audits/dict_order.py) repeats its runs under a `Variation`, which selects other orders:

>>> with current_variation.set(variation := Variation({"waiting": 1})):
...     variation.permute(["a", "b", "c"], "waiting", "Queue.waiting")
['c', 'b', 'a']
"""

import sys
from collections import Counter, OrderedDict
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import lru_cache, partial
from itertools import chain, combinations, islice, pairwise, product
from math import factorial
from random import Random
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import encode_key, list_containers
from dscheck.checker.notation.codec import WatchedDict, pack_whole
from dscheck.checker.notation.precision import HolderName, Precision
from dscheck.checker.notation.values import SCALARS, is_value, key

if TYPE_CHECKING:
    from dscheck._engine import Heap, Packed
    from dscheck.checker.notation.singleton_watch import Candidate

Keys = tuple[Hashable, ...]
"""The identities of a dict's keys, in order."""

_MAX_ORDERS: Final = 5_040
"""The most orders that are tried for a dict inside a value."""

_MAX_PERMUTED: Final = 12
"""More keys have too many orders to count."""

IDENTITY: Final = HolderName("is")
"""The label of the decisions whether two equal containers are one object."""


def _list_dicts(value: Any) -> dict[int, Any]:
    """Return those whose order `==` ignores, by their positions among the containers of a thawed value."""
    containers = {id(container): container for container in list_containers(value)}.values()
    return {
        position: container
        for position, container in enumerate(containers)
        if isinstance(container, dict | SimpleNamespace) and not isinstance(container, OrderedDict)
    }


def _get_entries(container: Any) -> dict[Any, Any]:
    return container if isinstance(container, dict) else vars(container)


def _reorder(packed: Packed, orders: Iterable[tuple[int, Sequence[int]]]) -> tuple[Packed, dict[int, int]]:
    """Reorder the dicts at some positions of a value. Also return the new position of each dict."""
    dicts = _list_dicts(value := packed.thaw())
    for position, order in orders:
        items = list(dict.items(entries := _get_entries(dicts[position])))
        dict.clear(entries)
        dict.update(entries, map(items.__getitem__, order))
    moved = {id(one): position for position, one in _list_dicts(value).items()}
    return pack_whole(value), {old: moved[id(one)] for old, one in dicts.items() if id(one) in moved}


class KeyOrders:
    """The orders that one search has lost.

    Two keys are an *unstable pair* if equal values have had them in both orders. Adding or removing a third
    key does not swap them, so a stored dict differs from Python's only in the order of such pairs.
    """

    def __init__(self, precision: Precision) -> None:
        self.precision = precision
        self._first: dict[bytes, Packed] = {}
        self._keys: dict[Hashable, Any] = {None: None}
        """By their identities. All mutable keys have the identity None."""
        self._unstable: set[frozenset[Hashable]] = set()
        self.describe = lru_cache(maxsize=4096)(self._describe_dicts)
        self.reorder = lru_cache(maxsize=256)(_reorder)
        self._orders: dict[tuple[Keys, int], list[tuple[int, ...]]] = {}
        self.reordered_tables: set[HolderName] = set()
        """The tables that were assigned a dict with their keys in another order."""

    @property
    def count(self) -> int:
        return len(self._unstable)

    def represent(self, packed: Packed) -> Packed:
        """Return the value that stands for all that differ from this one only in the order of keys."""
        if not packed.has_order:
            return packed
        if (first := self._first.setdefault(packed.unordered_key(), packed)) != packed:
            orders = ({keys for _, keys, _ in self.describe(one)} for one in (first, packed))
            for kept, lost in product(*orders):
                if None in lost:
                    self._unstable.update(frozenset((None, one)) for one in lost)
                if kept != lost and {*kept} == {*lost}:
                    self._unstable.update(map(frozenset, {*combinations(kept, 2)} - {*combinations(lost, 2)}))
        return first

    def _describe_dicts(self, packed: Packed) -> list[tuple[int, Keys, bool]]:
        """Return the position and the keys of each dict in a value, and whether it is a plain one."""
        dicts = _list_dicts(packed.thaw()).items()
        return [
            (position, self._identify(dict.keys(_get_entries(one))), type(one) is dict)
            for position, one in dicts
        ]

    def _identify(self, keys: Iterable[Any]) -> Keys:
        named = [(key(one), one) if type(one) in SCALARS or is_value(one) else (None, None) for one in keys]
        self._keys.update(named)
        return tuple([identity for identity, _ in named])

    def add_images(self, swaps: Sequence[Callable[[Any], Any]]) -> None:
        """Add the unstable pairs of the states that symmetry reduction has left out."""
        pending = list(self._unstable)
        for pair in pending:  # it grows
            for swap in swaps:
                image = frozenset(one and self._identify([swap(self._keys[one])])[0] for one in pair)
                if image not in self._unstable:
                    self._unstable.add(image)
                    pending.append(image)

    def may_vary(self, keys: Iterable[Any]) -> bool:
        return any(frozenset(pair) in self._unstable for pair in pairwise(self._identify(keys)))

    def has_unstable_pair(self, values: Iterable[Packed]) -> bool:
        """Return whether one is among the keys of all dicts in these values."""
        present: set[Hashable] = set()
        for packed in values:
            if new := {one for _, keys, _ in self.describe(packed) for one in keys} - present:
                present |= new
                if any(pair <= present for pair in self._unstable):
                    return True
        return False

    def list_orders(self, keys: Keys) -> list[tuple[int, ...]]:
        """Return the orders that Python may have, as indexes: the given one, and then the most different."""
        if (keys, self.count) not in self._orders:
            given = tuple(range(len(keys)))
            others = [order for order in islice(self._permute(keys), _MAX_ORDERS + 1) if order != given]
            self._orders[keys, self.count] = [
                given,
                *others[:1],
                *Random(0).sample(others[1:], len(others[1:])),
            ]
        return self._orders[keys, self.count]

    def _permute(self, keys: Keys) -> Iterator[tuple[int, ...]]:
        """Insert one key after the other, as far to the front as unstable pairs allow."""
        pending: list[tuple[int, ...]] = [()]
        while pending:
            if (index := len(order := pending.pop())) == len(keys):
                yield order
                continue
            for position in range(index, -1, -1):
                pending.append((*order[:position], index, *order[position:]))
                if position and frozenset((keys[index], keys[order[position - 1]])) not in self._unstable:
                    break

    @contextmanager
    def tentatively(self) -> Iterator[None]:
        """Forget the orders that the block meets, since no run of the search has them."""
        saved = set(self._unstable), set(self.reordered_tables)
        try:
            yield
        finally:
            self._unstable, self.reordered_tables = saved
            self._orders.clear()


class Decision(NamedTuple):
    """A point at which a run could have found something else."""

    label: HolderName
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

    def __init__(
        self,
        picks: Mapping[Hashable, int],
        *,
        identities: Identities | None = None,
        labels: Container[HolderName] | None = None,
    ) -> None:
        """With `labels`, only the dicts of these variables and message classes get other orders."""
        self._labels = labels
        self._picks, self.varies_identity = picks, identities is not None
        self._keeps_sharing, self.candidates = identities or Identities(False, {})
        self.needed = Precision(keeps_sharing=True)
        """What would record the last identity that it has selected."""
        self.has_changed_constant = False
        """Whether a run has changed a constant that it got instead of a copy."""
        self.decisions: dict[Hashable, Decision] = {}
        """The decisions that the runs have met, in order, by where they are."""
        self.truncated: set[Hashable] = set()
        """Where a dict has more orders than its decision offers."""
        self.watches_dicts = False
        """Whether a dict inside a value is a decision only once it is listed (rules/audits/listings.py)."""
        self.has_all_decisions = False
        """Whether that has found them all."""
        self.lines: set[tuple[str, int]] = set()
        """The lines of the model that have listed them."""

    def pick(self, where: Hashable, label: HolderName, count: int) -> int:
        if count < 2 or not (self._labels is None or label in self._labels or label == IDENTITY):
            return 0
        if not self.has_all_decisions:
            self.decisions.setdefault(where, Decision(label, count))
        if self.watches_dicts:
            frame = sys._getframe(1)
            while frame.f_back and str(frame.f_globals.get("__name__")).startswith("dscheck.checker"):
                frame = frame.f_back
            self.lines.add((frame.f_code.co_filename, frame.f_lineno))
        return self._picks.get(where, 0) % count

    def vary(
        self, packed: Packed, orders: KeyOrders, where: Hashable, label: HolderName, *, is_watched: bool
    ) -> tuple[Packed, dict[int, Any]]:
        """Return a value with its dicts in the selected orders, and the watched dicts for `Heap.thaw`."""
        selected, watched = {}, {}
        for position, keys, is_plain in orders.describe(packed):
            if len(options := orders.list_orders(keys)) < 2:
                continue
            if len(options) > _MAX_ORDERS:
                self.truncated.add((where, position))
            if is_watched and is_plain:
                watched[position] = WatchedDict(partial(self.pick, (where, position), label, len(options)))
            else:
                self.pick((where, position), label, len(options))
            if pick := self._picks.get((where, position), 0) % len(options):
                selected[position] = options[pick]
        if not selected:
            return packed, watched
        reordered, moved = orders.reorder(packed, tuple(selected.items()))
        return reordered, {moved[position]: one for position, one in watched.items()}

    def permute[T](self, keys: Sequence[T], where: Hashable, label: HolderName) -> list[T]:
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
