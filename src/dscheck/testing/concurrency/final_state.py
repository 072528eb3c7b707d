"""Detects lost updates in the public attributes of an object after a run.

    def record(self) -> None:
        self.total += 1

This race shows in no result, only in `total`. But a final value, such as a count of retries, may also rightly
depend on how the calls overlapped. So it is compared with those of sequential runs only if the run had the
pattern of a lost update: one thread or task reads the attribute, another writes it, and the first writes it.

The value then becomes the result of one more call, which a sequential order must reproduce like the others.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Container, Sequence
from dataclasses import dataclass, field
from types import NoneType
from typing import Any, Final

from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.concurrency.objects.snapshots import take_snapshot
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.introspection import get_attributes, is_among

_MAPPINGS: Final = (dict, defaultdict, OrderedDict, Counter)
_SEQUENCES: Final = (str, bytes, list, tuple, deque, set, frozenset)
_MAX_ITEMS: Final = 20


@dataclass(frozen=True)
class FinalValue:
    snapshot: Any
    text: str = field(compare=False)
    is_mapping: bool = False


@dataclass(frozen=True, eq=False)
class Unordered:
    """Equals any snapshot with the same items, because calls may append to a log in any order."""

    snapshot: Any

    def __eq__(self, other: object) -> bool:
        other = other.snapshot if isinstance(other, Unordered) else other
        return bool(_count_items(self.snapshot) == _count_items(other))

    def __hash__(self) -> int:
        return hash(self.snapshot[0])


def _count_items(snapshot: Any) -> Any:
    """Return a snapshot with each sequence replaced by the multiset of its items."""
    match snapshot:
        case (str(class_name), tuple(items) | str(items) | bytes(items)):
            return class_name, frozenset(Counter(map(_count_items, items)).items())
        case (str(class_name), frozenset(items)):
            return class_name, frozenset(map(_count_items, items))
        case (tuple(key), tuple(value)):  # an entry of a mapping
            return key, _count_items(value)
    return snapshot


def read_public_data(instance: object, assigned: Container[str]) -> dict[str, FinalValue]:
    """Return each public attribute that is a number, or plain data.

    A call such as `append` is atomic, and loses no update. So a sequence or set is included only if its name
    is among the `assigned` ones, which the code under test was seen to write, as in `self.log = [*old, x]`.
    """
    values: dict[str, FinalValue] = {}
    for name, value in get_attributes(instance).items():
        if name[0] == "_":
            continue
        is_mapping = is_among(type(value), _MAPPINGS)
        is_assigned_sequence = is_among(type(value), _SEQUENCES) and name in assigned
        if is_among(type(value), (int, float)):
            values[name] = FinalValue(take_snapshot(value), repr(value))
        elif (is_mapping or is_assigned_sequence) and _is_plain(value):
            values[name] = FinalValue(Unordered(take_snapshot(value)), repr(value), is_mapping)
    return values


def _is_plain(value: Any, depth: int = 2) -> bool:
    """Return whether a value is small, and consists only of numbers, strings and built-in containers.

    A mapping to tuples is excluded: it is likely a memo table, whose entries may rightly be computed twice.
    """
    cls = type(value)
    if is_among(cls, (NoneType, bool, int, float, str, bytes)):
        return True
    if not is_among(cls, (*_MAPPINGS, *_SEQUENCES)) or len(value) > _MAX_ITEMS or not depth:
        return False
    if is_among(cls, _MAPPINGS) and any(type(item) is tuple for item in value.values()):
        return False
    items = [*value, *value.values()] if is_among(cls, _MAPPINGS) else value
    return all(_is_plain(item, depth - 1) for item in items)


def find_lost_updates(lines: Sequence[ExecutedLine], mappings: Container[str] = ()) -> set[str]:
    """Return the names that a call read and then wrote, with another actor's write in between.

    >>> read, write = ("total", False), ("total", True)
    >>> from dscheck.testing.scheduling.actors import client_actor
    >>> steps = [(client_actor(0), read), (client_actor(1), write), (client_actor(0), write)]
    >>> find_lost_updates([ExecutedLine(actor, "", 0, accesses=(access,)) for actor, access in steps])
    {'total'}

    Usually a second read gets the other actor's value, so that nothing is lost. The attributes in `mappings`
    are an exception. In `n = self.counts[key]` followed by `self.counts[key] = n + 1`, the second line reads
    `counts` again just before it writes, but `n` is still the old value. So there the first read counts.
    """
    lost: set[str] = set()
    # for each name and each actor that has read it: whether another actor has written it since
    is_stale: dict[str, dict[Actor, bool]] = {}
    for line in lines:
        if line.mark:  # a call begins or ends, so the actor's earlier reads no longer count
            for readers in is_stale.values():
                readers.pop(line.actor, None)
        for name, is_write in line.accesses:
            readers = is_stale.setdefault(name, {})
            if not is_write:
                readers[line.actor] = name in mappings and readers.get(line.actor, False)
                continue
            if readers.pop(line.actor, False):
                lost.add(name)
            readers.update(dict.fromkeys(readers, True))
    return lost


def add_final_read(
    program: Program, operations: Sequence[CallRecord], name: str, final: FinalValue
) -> list[CallRecord]:
    event = 2 * len(operations)  # each call had two events: its invocation and its completion
    time = max(call.end_time for call in operations)
    read = CallRecord(
        client=0,
        index=len(program[0]),
        call=(name,),
        invoked=event,
        completed=event + 1,
        start_time=time,
        end_time=time,
    )
    read.outcome, read.outcome_text = final.snapshot, f"returned {final.text} after all calls"
    return [*operations, read]
