"""The distinct outcomes of races, and the entries of `accept=` that name them.

An outcome is a symptom and the pairs of methods whose calls overlapped. Its text is also its entry:

>>> known = parse_outcome("get() is None instead of an int when get overlaps put")
>>> known.covers(parse_outcome("get() is None instead of an int when get overlaps put and put overlaps put"))
True
>>> known.covers(parse_outcome("get() is None instead of an int when clear overlaps get"))
False

A large program has many overlaps that play no part in its failure. So an outcome covers those with the same
symptom and further pairs.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from difflib import get_close_matches
from itertools import combinations
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.checking.symptoms import SYMPTOM_PATTERN, Symptom
from dscheck.testing.concurrency.objects.operations import CallRecord

_PAIR: Final = r"(\S+) overlaps (\S+)"
_ENTRY: Final = re.compile(rf"(?P<symptom>{SYMPTOM_PATTERN})(?: when (?P<pairs>{_PAIR}(?: and {_PAIR})*))?")
_REMEDY: Final = "copy the entry from the report of the failed test"


class RaceOutcome(NamedTuple):
    symptom: str
    pairs: frozenset[tuple[str, ...]]
    """Each pair is sorted."""

    def covers(self, other: RaceOutcome) -> bool:
        """Return whether `other` counts as this outcome. One without overlaps covers only itself."""
        has_pairs = self.pairs <= other.pairs if self.pairs else not other.pairs
        return self.symptom == other.symptom and has_pairs

    def __str__(self) -> str:
        pairs = " and ".join(" overlaps ".join(pair) for pair in sorted(self.pairs))
        return f"{self.symptom} when {pairs}" if pairs else self.symptom


def build_outcome(symptom: Symptom, operations: Sequence[CallRecord]) -> RaceOutcome:
    """Return the outcome of a symptom in a run, without the overlaps that began too late to cause it."""
    if not symptom.needs_race:
        return RaceOutcome(symptom.text, frozenset())
    overlaps = [pair for pair in combinations(operations, 2) if pair[0].overlaps(pair[1])]
    earlier = [pair for pair in overlaps if max(call.invoked for call in pair) < symptom.time]
    pairs = frozenset(tuple(sorted(call.member for call in pair)) for pair in earlier or overlaps)
    return RaceOutcome(symptom.text, pairs)


def parse_outcome(entry: str) -> RaceOutcome:
    """Return the outcome that an entry of `accept=` names. Raises TypeError if it has no such form."""
    match = _ENTRY.fullmatch(entry)
    # A misspelt list of pairs would otherwise pass as the end of a symptom.
    if not match or re.search(r" (when|overlaps) ", re.sub(r"`.*`|'.*?'", "", match["symptom"])):
        raise TypeError(f"accept= has {entry!r}, which names no outcome: {_REMEDY}")
    pairs = re.findall(_PAIR, match["pairs"] or "")
    return RaceOutcome(match["symptom"], frozenset(tuple(sorted(pair)) for pair in pairs))


def require_known_members(entry: RaceOutcome, members: Collection[str]) -> None:
    named = [*re.findall(r"^([\w.]+)\(\)", entry.symptom), *(name for pair in entry.pairs for name in pair)]
    for name in sorted(named):
        _require_known(entry, name, members, "which is no method or attribute of the object")


def require_known_exception(entry: RaceOutcome) -> None:
    """Raise DscheckError if an entry names an exception class that does not exist, even after the search."""
    for name in re.findall(r" rais(?:es|ing) (\w+)", entry.symptom.partition("`")[0]):
        _require_known(entry, name, set(_iter_class_names(BaseException)), "which is no exception class")


def _require_known(entry: RaceOutcome, name: str, known: Collection[str], problem: str) -> None:
    if name not in known:
        close = get_close_matches(name, sorted(known), 1)
        remedy = f"did you mean {close[0]}?" if close else _REMEDY
        raise DscheckError(f"the entry {str(entry)!r} of accept= names {name}, {problem}: {remedy}")


def _iter_class_names(cls: type) -> Iterator[str]:
    yield cls.__name__
    subclasses: list[type] = type.__subclasses__(cls)
    for subclass in subclasses:
        yield from _iter_class_names(subclass)
