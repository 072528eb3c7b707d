"""Relaxes the fields of results that measure how calls overlap, which no sequential run can show.

A statistic of waits, such as `stats().wait_count`, may be 2 in a correct concurrent run. In a sequential run
no call waits, so it is 0. The 2 is therefore replaced by "any number up to 2".
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import Any, Final

from dscheck.common.lexicon.members import (
    CACHE_HIT_WORDS,
    CONTENTION_WORDS,
    IN_PROGRESS_WORDS,
    RETRY_WORDS,
    STATISTIC_WORDS,
    WAIT_VERBS,
)
from dscheck.common.lexicon.words import split_identifier
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.objects.snapshots import Field, Opaque

_NUMBER_CLASSES: Final = ("builtins.int", "builtins.float", "builtins.bool")


def _map_fields(snapshot: Any, change: Callable[[str, Any], Any]) -> Any:
    """Return a snapshot with `change` applied to each field, and to each value with a string as its key."""
    match snapshot:
        case Field(name, value):
            return Field(name, change(name, _map_fields(value, change)))
        case Opaque(value, contents):
            return Opaque(value, _map_fields(contents, change))
        # An entry of a dict, whose key takes the place of a field's name.
        case (("builtins.str", str(key)), value):
            return snapshot[0], change(key, _map_fields(value, change))
        case tuple() | frozenset():
            return type(snapshot)(_map_fields(part, change) for part in snapshot)
    return snapshot


@dataclass(frozen=True, eq=False)
class _Range:
    lowest: float
    highest: float

    def __eq__(self, other: object) -> bool:
        number = _get_number(other)
        return number is not None and self.lowest <= number <= self.highest

    def __hash__(self) -> int:
        return hash(self.highest)


def _get_number(snapshot: Any) -> float | None:
    match snapshot:
        case (str(class_name), int(number) | float(number)) if class_name in _NUMBER_CLASSES:
            return number
    return None


def relax_wait_statistics(operations: Sequence[CallRecord]) -> tuple[list[CallRecord], set[str]]:
    """Return the calls with each statistic of waits replaced by a range, and what that assumes.

    In a sequential run, a cumulative statistic such as `wait_time` may be lower by any amount. A count of the
    calls in progress, such as `pending`, may be lower by the number of overlapping calls. So `pending=3` in a
    call that overlaps two others matches 1, 2 or 3. The value 0 is still compared exactly.

    In a result without `__eq__`, a count of retries or a sum of their delays is such a statistic too. A flag
    such as `cached` may have either value there: a call that waits for another's load may count as a miss.

    Statistics are recognised by name. Their values would not do, because a counter of real errors is also 0
    in every sequential run.
    """
    assumptions: set[str] = set()

    def relax(overlapping: int, name: str, snapshot: Any, *, is_in_opaque: bool = False) -> Any:
        if isinstance(snapshot, Opaque):
            return Opaque(snapshot.value, relax(overlapping, name, snapshot.contents, is_in_opaque=True))
        words = set(split_identifier(name.rpartition(".")[2]))
        if is_in_opaque and overlapping and words & CACHE_HIT_WORDS and _get_number(snapshot) in (0, 1):
            assumptions.add(f"{name} reports a cache hit, so it may differ under overlap")
            return _Range(0, 1)
        is_cumulative = (
            words & CONTENTION_WORDS
            or (words & WAIT_VERBS and words & STATISTIC_WORDS)
            or (is_in_opaque and words & RETRY_WORDS)
        )
        if not is_cumulative and not words & IN_PROGRESS_WORDS:
            return snapshot
        slack = inf if is_cumulative else overlapping
        if not slack or not (number := _get_number(snapshot)):
            return snapshot
        assumptions.add(f"{name} measures waiting, so it may be higher under overlap")
        return _Range(number - slack, number)

    relaxed = []
    for call in operations:
        change = partial(relax, sum(other is not call and other.overlaps(call) for other in operations))
        outcome = _map_fields(call.outcome, change)
        outcome = change(call.member, outcome)  # the method itself may be the statistic, as in `waits()`
        relaxed.append(replace(call, outcome=outcome))
    return relaxed, assumptions
