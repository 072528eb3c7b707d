"""Which indeterminate updates can make up a total: the subset sum problem, for one sum or several at once.

Of the amounts 2, 2 and -3, some add up to 1, but none to 3.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import accumulate
from math import gcd
from typing import Final, NamedTuple

_MAX_WIDTH: Final = 1 << 16
_MAX_STEPS: Final = 10_000

Change = tuple[tuple[int, int], ...]
"""What one call adds to several sums, as pairs of a sum's index and an amount."""


class TooManyChoicesError(Exception):
    """The search gave up."""


class Sums(NamedTuple):
    """The totals of all subsets of some amounts.

    >>> [total for total in range(-9, 9) if Sums().add(-1).add(4).has(total)]
    [-1, 0, 3, 4]
    """

    least: int = 0
    greatest: int = 0
    unit: int = 0
    """The greatest common divisor of the amounts."""
    bits: int | None = None
    """Bit n stands for `least + n * unit`. None stands for all of these up to `greatest`: either all are
    totals, or there are too many to list."""

    def add(self, amount: int) -> Sums:
        if not amount:
            return self
        least, greatest = self.least + min(amount, 0), self.greatest + max(amount, 0)
        unit = gcd(self.unit, amount)
        width, shift = (greatest - least) // unit, abs(amount) // unit
        stays_full = self.bits is None and unit == (self.unit or unit) and 2 * shift <= width + 1
        if stays_full or width > _MAX_WIDTH:
            return Sums(least, greatest, unit)
        bits = self._list_bits(unit)
        bits |= bits << shift
        return Sums(least, greatest, unit, None if bits.bit_count() > width else bits)

    def has(self, total: int) -> bool:
        """False only for a number that no subset adds up to."""
        index, rest = divmod(total - self.least, self.unit or 1)
        is_in_range = self.least <= total <= self.greatest and not rest
        return is_in_range and (self.bits is None or bool(self.bits >> index & 1))

    @property
    def is_exact(self) -> bool:
        """Whether `has` is true only for the totals."""
        return self.greatest - self.least <= _MAX_WIDTH * self.unit

    def _list_bits(self, unit: int) -> int:
        """Return the bits for a `unit` that divides the present one."""
        bits = self.bits or (2 << (self.greatest - self.least) // (self.unit or 1)) - 1
        if self.unit <= unit:
            return bits
        return int(("0" * (self.unit // unit - 1)).join(f"{bits:b}"), 2)


def add_up(amounts: Iterable[int]) -> Sums:
    sums = Sums()
    for amount in sorted(amounts, key=abs):  # small amounts fill the gaps, so that few bits are needed
        sums = sums.add(amount)
    return sums


class SumSearch:
    """Decides exactly whether some of the amounts add up to a total, within `max_steps` for each."""

    def __init__(self, amounts: Iterable[int], max_steps: int = 10 * _MAX_STEPS) -> None:
        self._amounts, self._max_steps = sorted(_bundle(amounts), key=abs), max_steps
        self._sums = list(accumulate(self._amounts, Sums.add, initial=Sums()))
        self.has = cache(self._search)

    def _search(self, total: int) -> bool:
        """Choose among the largest amounts until the rest has exact sums. Raises TooManyChoicesError."""
        stack, visited = [(len(self._amounts), total)], defaultdict[int, set[int]](set)
        steps = 0
        while stack:
            count, missing = stack.pop()
            if missing in visited[count] or not self._sums[count].has(missing):
                continue
            if missing == 0 or self._sums[count].is_exact:
                return True
            if (steps := steps + 1) > self._max_steps:
                self._max_steps = 0  # further totals would probably take as long
                raise TooManyChoicesError
            visited[count].add(missing)
            stack += [(count - 1, missing), (count - 1, missing - self._amounts[count - 1])]
        return False


def _bundle(amounts: Iterable[int]) -> Iterator[int]:
    """Yield fewer amounts with the same subset sums: n equal ones become bundles of 1, 2, 4, ... of them.

    >>> list(_bundle([5] * 10))
    [5, 10, 20, 15]
    """
    for amount, count in Counter(amounts).items():
        size, left = 1, count
        while left:
            yield amount * size
            left -= size
            size = min(2 * size, left)


def iter_choices(changes: Iterable[Change], totals: Mapping[int, int]) -> Iterator[dict[Change, int]]:
    """Yield each way to reach all `totals` at once, as how many copies of each change it takes.

    The search is depth-first, and backtracks if the remaining changes cannot complete one of the sums.
    Raises TooManyChoicesError after a fixed number of steps.

    >>> list(iter_choices([((0, -2), (1, 2))] * 3, {0: -4, 1: 4}))
    [{((0, -2), (1, 2)): 2}]
    """
    groups = sorted(Counter(changes).items())
    later, sums = _list_later_sums(groups)
    if not all(sums[index].has(total) for index, total in totals.items()):
        return
    stack: list[tuple[tuple[int, ...], Mapping[int, int]]] = [((), totals)]
    steps = 0
    while stack:
        counts, missing = stack.pop()
        if len(counts) == len(groups):
            yield {change: count for (change, _), count in zip(groups, counts, strict=True)}
            continue
        change, copies = groups[len(counts)]
        if (steps := steps + copies + 1) > _MAX_STEPS:
            raise TooManyChoicesError
        for count in range(copies + 1):
            rest = {index: missing[index] - count * amount for index, amount in change}
            if all(later[len(counts)][index].has(total) for index, total in rest.items()):
                stack.append(((*counts, count), {**missing, **rest}))


def _list_later_sums(groups: Sequence[tuple[Change, int]]) -> tuple[list[dict[int, Sums]], dict[int, Sums]]:
    """Return what the groups after each group can add to the sums that it changes, and what all can."""
    later, sums = [], defaultdict[int, Sums](Sums)
    for change, copies in reversed(groups):
        later.append({index: sums[index] for index, _ in change})
        for index, amount in change * copies:
            sums[index] = sums[index].add(amount)
    return later[::-1], sums
