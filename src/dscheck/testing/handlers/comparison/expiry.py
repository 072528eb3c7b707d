"""Leaves out the keys that may have expired in one of two runs, but not in the other.

The sleeps of handlers add up in a serial order, and overlap otherwise. So a key with a short time to live may
outlast one run only. If both runs have it, its value is still compared.
"""

from dscheck.testing.handlers.comparison.holes import Expiry, find_expiry_tolerance
from dscheck.testing.handlers.comparison.matching import Matcher
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.values import Bag, Node, build_bag, is_entry
from dscheck.testing.handlers.databases.base import TimeToLive


def drop_expiring(first: Bag, second: Bag, base: Outcome, matcher: Matcher) -> tuple[Bag, Bag]:
    """`first` has the keys of `base` or their patterns, and `second` those of the matcher's run."""
    tolerance = find_expiry_tolerance(base.end - base.start, matcher.run)
    firsts, seconds = _list_entries(first), _list_entries(second)
    gone = [
        one
        for one in firsts
        if _expires_within(one, tolerance)
        and not any(_have_same_key(one, other, matcher) for other in seconds)
    ]
    extra = [
        other
        for other in seconds
        if _expires_within(other, tolerance)
        and not any(_have_same_key(one, other, matcher) for one in firsts)
    ]
    return _remove(first, gone), _remove(second, extra)


def _list_entries(bag: Bag) -> list[Node]:
    return [member for member, _ in bag.counts if is_entry(member)]


def _expires_within(entry: Node, seconds: float) -> bool:
    record = entry.items[1]
    cells = record.items if isinstance(record, Node) else ()
    times = (cell.example if isinstance(cell, Expiry) else cell for cell in cells)
    return any(isinstance(time, TimeToLive) and time < seconds for time in times)


def _have_same_key(pattern: Node, entry: Node, matcher: Matcher) -> bool:
    return matcher.match(pattern.items[0], entry.items[0]) is not None


def _remove(bag: Bag, members: list[Node]) -> Bag:
    return build_bag(bag.subtract(build_bag(members))) if members else bag
