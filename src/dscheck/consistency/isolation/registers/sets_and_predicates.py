"""Rewrite transactions on sets, and those with predicate reads, as transactions on registers.

A set becomes one register for each element that it ever has, and a read of the set reads them all. This is
exact. If the elements of s are a and b:

    add(s, a)     becomes  w((s, a), 1)
    r(s) = {a}    becomes  r((s, a)) = 1; r((s, b)) = nil

A predicate read, or scan, returns the keys that match, with their values. It also shows that every other key
had a version that does not match (Adya 1999, section 4.4.2). If the keys are x and y:

    scan(*) = {x: 1}    becomes  r(x) = 1; r(y) = nil

The second is an unmatched read, and overwriting its version is a phantom. The scan does not return the value
of that version, but it is known to be the initial value in two cases:

* The predicate is `*` (ALL) and keys start as nil. Every other value would have matched.
* Other scans with the same predicate have returned each value that is written to the key, except for the
  initial one. So every other value would have matched here too.

In any other case the read is left out, which is a gap. For example, let y be written with 2 and 3, and let
`scan(even)` not return y. No scan shows that 3 matches, so this one may have seen either the initial value or
3.
"""

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.consistency.isolation import initial_elements
from dscheck.consistency.isolation.transactions import (
    get_micro_kinds,
    has_read_of_kind,
    require_micro_operations,
)
from dscheck.consistency.level_result import Anomaly
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import (
    ADD,
    ALL,
    DELETE,
    MICRO_KINDS,
    OK,
    READ,
    SCAN,
    WRITE,
    History,
    MicroOperations,
)
from dscheck.histories.values import ATOM, COMPOUND, MAP, NIL, SET
from dscheck.specifications.specification import format_literal

IntArray = npt.NDArray[np.int64]
_MicroOperation = tuple[int, int, int, int]
"""The index of the recorded micro-operation, the kind, the key's code and the value's."""
_SCAN_KINDS: Final = frozenset({READ, WRITE, SCAN})
_MAX_MICRO_OPERATIONS: Final = 50_000_000


class _LostElement(NamedTuple):
    row: int
    key: int
    element: int


@dataclass(frozen=True, slots=True)
class ReducedHistory:
    history: History
    positions: IntArray | None = None
    """The index of the recorded micro-operation that each one comes from; None if they are one to one.

    The reads that come from one recorded read or scan have the same index, and no order among themselves.
    """
    unmatched_reads: tuple[tuple[int, int], ...] = ()
    """The history row and key code of each."""
    items: ReducedHistory | None = None
    """The history without the unmatched reads, for the levels that allow phantoms; None without scans."""
    gaps: tuple[str, ...] = ()
    is_set: bool = False
    """Whether each key is a pair of a set and an element."""
    findings: tuple[Anomaly, ...] = ()
    """Anomalies of reads that the reduction removed."""


def reduce_to_registers(history: History) -> ReducedHistory:
    """Reduce sets, scans and deletes to register operations, keeping the rows of the history."""
    micro_kinds = get_micro_kinds(history)
    if DELETE in micro_kinds:
        history = _replace_deletes(history)
    # A history without any update is one of sets if some read returned a set.
    if ADD in micro_kinds or (micro_kinds == {READ} and has_read_of_kind(history, SET)):
        return _reduce_sets(history)
    return _reduce_scans(history) if SCAN in micro_kinds else ReducedHistory(history)


def _replace_deletes(history: History) -> History:
    micro = require_micro_operations(history)
    deletes = micro.kind == DELETE
    kind = np.where(deletes, WRITE, micro.kind).astype(np.uint8)
    return replace(history, micro=replace(micro, kind=kind, value=np.where(deletes, NIL, micro.value)))


def _reduce_sets(history: History) -> ReducedHistory:
    """Create one register for each pair of a set and an element.

    All sets begin with the same initial elements, if the history has any. Those need no register: every read
    must contain them, and adding them has no effect. A read that lacks one is reported in `findings`. A read
    in a transaction that is not known to have committed is dropped.
    """
    initial = set(initial_elements.encode_initial_elements(history))
    micro_operations: list[_MicroOperation] = []
    offsets = [0]
    lacking: list[_LostElement] = []
    elements_by_set = _collect_elements(history)
    value_of, code = history.values.value, history.values.code
    registers = {
        (key, element): code((value_of(key), value_of(element)))
        for key, elements in elements_by_set.items()
        for element in elements - initial
    }
    for row in range(len(history)):
        for index, kind, key, value in _iter_micro_operations(history, row, {READ, ADD}):
            if kind == ADD and value not in initial:
                micro_operations.append((index, WRITE, registers[key, value], 1))
            elif kind == READ and history.outcome[row] == OK:
                present = set(_decode_items(history, value).tolist())
                micro_operations += [
                    (index, READ, registers[key, member], 1 if member in present else NIL)
                    for member in sorted(elements_by_set[key] - initial)
                ]
                if absent := initial - present:
                    lacking.append(_LostElement(row, key, min(absent)))
        offsets.append(len(micro_operations))
        if len(micro_operations) > _MAX_MICRO_OPERATIONS:
            raise DscheckError(
                f"{history.name}: too many reads of sets with up to {len(registers):,} elements. "
                "Record a shorter history, or use smaller sets."
            )
    reduced = _replace_micro_operations(history, offsets, micro_operations).with_initial(None)
    findings = []
    if lacking:
        row, key, element = lacking[0]
        name, lost = format_value(value_of(key)), format_value(value_of(element))
        read = f"{format_transaction(history, row)} read set {name}"
        findings = [
            initial_elements.build_lost_element_anomaly(
                row, value_of(key), f"{read} without its initial element {lost}.", len(lacking)
            )
        ]
    return ReducedHistory(
        reduced, _collect_positions(micro_operations), is_set=True, findings=tuple(findings)
    )


def _collect_elements(history: History) -> dict[int, set[int]]:
    elements: dict[int, set[int]] = {}
    for row in range(len(history)):
        for _, kind, key, value in _iter_micro_operations(history, row, {READ, ADD}):
            members = elements.setdefault(key, set())
            if kind == ADD:
                members.add(value)
            elif value == NIL or COMPOUND <= value < ATOM:
                members.update(_decode_items(history, value).tolist())
            elif history.outcome[row] == OK:
                name = format_literal(history.values.value(key))
                result = format_literal(history.values.value(value))
                raise history.error_at(
                    row, f"a read of the set {name} must return its elements, not {result}"
                )
    return elements


def _replace_micro_operations(
    history: History, offsets: list[int], steps: Sequence[_MicroOperation]
) -> History:
    kinds = np.array([kind for _, kind, _, _ in steps], np.uint8)
    keys = np.array([key for _, _, key, _ in steps], np.int64)
    values = np.array([value for _, _, _, value in steps], np.int64)
    micro = MicroOperations(np.array(offsets, np.int64), kinds, keys, values)
    return replace(history, micro=micro)


def _collect_positions(steps: Sequence[_MicroOperation]) -> IntArray:
    return np.array([index for index, _, _, _ in steps], np.int64)


def _decode_items(history: History, code: int) -> IntArray:
    return np.zeros(0, np.int64) if code == NIL else np.array(history.values.item_codes(code), np.int64)


def _reduce_scans(history: History) -> ReducedHistory:
    """Replace each scan with reads of the keys that it matched, and of those that had their initial value.

    Only keys that some transaction writes get an unmatched read. Any other key has one version, so a read of
    it would add no dependency. A scan in a transaction that is not known to have committed is dropped.
    """
    matching = _collect_matching_values(history)
    written_values: dict[int, set[int]] = {}
    for row in range(len(history)):
        for _, kind, key, value in _iter_micro_operations(history, row, _SCAN_KINDS):
            if kind == WRITE:
                written_values.setdefault(key, set()).add(value)
    match_all, initial = history.values.code(ALL), history.values.code(history.metadata.initial)
    steps: list[_MicroOperation] = []
    offsets, unmatched_indices = [0], []
    unmatched_reads: list[tuple[int, int]] = []
    unknown_count = 0  # a key counts once for each scan
    for row in range(len(history)):
        written_keys: set[int] = set()
        for index, kind, key, value in _iter_micro_operations(history, row, _SCAN_KINDS):
            if kind != SCAN:
                steps.append((index, kind, key, value))
                if kind == WRITE:
                    written_keys.add(key)
                continue
            if history.outcome[row] != OK:
                continue
            matched = _decode_map(history, row, value)
            steps += [(index, READ, item, version) for item, version in matched.items()]
            # `key` is the predicate here.
            for other_key in sorted(written_values.keys() - matched.keys()):
                matches = matching.get((key, other_key), set())
                # All values of the key but the initial one are known to match, and the scan lacks the key.
                must_be_initial = written_values[other_key] - {initial} <= matches and initial not in matches
                if not must_be_initial and not (key == match_all and initial == NIL):
                    unknown_count += 1
                    continue
                # If the transaction has written the key itself, the scan had to see that write, even at a
                # level that allows phantoms. The read of the initial value is then an ordinary one, which
                # stays in `items`, so that every level reports it.
                if other_key not in written_keys:
                    unmatched_indices.append(len(steps))
                    unmatched_reads.append((row, other_key))
                steps.append((index, READ, other_key, initial))
        offsets.append(len(steps))
    keys = plural(unknown_count, "key")
    gaps = (f"it is unknown whether a predicate matches {keys}",) if unknown_count else ()
    reduced, positions = _replace_micro_operations(history, offsets, steps), _collect_positions(steps)
    is_item = np.ones(len(steps), np.bool_)
    is_item[unmatched_indices] = False
    item_steps = require_micro_operations(reduced).select(is_item)
    items = ReducedHistory(replace(reduced, micro=item_steps), positions[is_item])
    return ReducedHistory(reduced, positions, tuple(unmatched_reads), items, gaps)


def _collect_matching_values(history: History) -> dict[tuple[int, int], set[int]]:
    matching: dict[tuple[int, int], set[int]] = {}
    for row in np.flatnonzero(history.outcome == OK):
        for _, kind, key, value in _iter_micro_operations(history, int(row), _SCAN_KINDS):
            if kind == SCAN:
                for item, version in _decode_map(history, int(row), value).items():
                    matching.setdefault((key, item), set()).add(version)
    return matching


def _iter_micro_operations(history: History, row: int, allowed: Set[int]) -> Iterator[_MicroOperation]:
    micro = history.micro
    assert micro is not None
    for index in range(int(micro.offsets[row]), int(micro.offsets[row + 1])):
        if int(micro.kind[index]) not in allowed:
            others = ", ".join(MICRO_KINDS[kind] for kind in sorted(allowed))
            unsupported = MICRO_KINDS[micro.kind[index]]
            raise history.error_at(row, f"{unsupported!r} cannot be combined with {others}")
        yield index, int(micro.kind[index]), int(micro.key[index]), int(micro.value[index])


def _decode_map(history: History, row: int, code: int) -> dict[int, int]:
    index = code - COMPOUND
    if code != NIL and not (COMPOUND <= code < ATOM and history.values.kinds[index] == MAP):
        raise history.error_at(
            row, f"a scan returned {history.values.value(code)!r}. Record a map of keys to values."
        )
    items = () if code == NIL else list(history.values.item_codes(code))
    return dict(zip(items[::2], items[1::2], strict=True))
