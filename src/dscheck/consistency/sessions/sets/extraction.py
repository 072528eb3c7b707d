"""Extract the changes of a history of sets, and decode each read into an `Observation`.

    ann: add(a); add(b)       bits 0 and 1
    bob: read() -> {b}        visible = 0b10, missing = 0b01
    bob: contains(a) -> true  visible = 0b01

* An `add` or `remove` that reports whether the element was present is also a read of that element. If it
  reports that nothing changed, it is only a read.
* Failed operations are omitted. An indeterminate change gets a bit like any other, but is not `acknowledged`.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from functools import cache, cached_property
from itertools import pairwise

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.consistency.groups import running_max_by_group
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.sessions.sets.changes import IntArray, Observation, SetChanges, SetRead, pack_bits
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, NIL

_FUNCTIONS = ("add", "remove", "contains", "read")


def extract_changes(history: History) -> SetChanges:
    _validate_functions(history)
    processes, session = np.unique(history.process, return_inverse=True)
    # The result False means that the set did not change.
    happened = (history.outcome != FAIL) & (history.result != history.values.code(False))
    is_add = history.calls("add")
    rows = np.flatnonzero((is_add | history.calls("remove")) & happened)
    # The bit of a change is its index in this order.
    rows = rows[np.lexsort((history.invoked[rows], session[rows]))]
    elements: dict[int, dict[int, list[int]]] = defaultdict(dict)
    removals: dict[int, dict[int, list[int]]] = defaultdict(dict)
    entries = zip(
        history.key[rows].tolist(), history.argument[rows].tolist(), is_add[rows].tolist(), strict=True
    )
    for bit, (key, element, is_addition) in enumerate(entries):
        bits_by_set = elements if is_addition else removals
        bits_by_set[key].setdefault(element, []).append(bit)
    bit_count = len(rows)
    for by_element in elements.values():
        for bits in by_element.values():
            if len(bits) > 1:
                bits.append(bit_count)  # the presence bit
                bit_count += 1
    session_bounds = np.searchsorted(session[rows], np.arange(len(processes) + 1)).tolist()
    return SetChanges(
        history=history,
        rows=rows,
        sessions=tuple(pairwise(session_bounds)),
        acknowledged=pack_bits(np.flatnonzero(history.outcome[rows] == OK), bit_count),
        elements=elements,
        removals=removals,
        initial=frozenset(map(history.values.code, history.metadata.initial or ())),
        bit_count=bit_count,
    )


def extract_reads(changes: SetChanges) -> Iterator[SetRead]:
    """Yield the reads in completion order. Raise DscheckError for a result that is not a collection."""
    history, values = changes.history, changes.history.values
    session = np.unique(history.process, return_inverse=True)[1]
    get_decoder = cache(lambda key: ReadDecoder(changes, key))
    decode_full_read = cache(lambda key, result: get_decoder(key).decode_full_read(result))
    is_full_read, is_add, true_code = history.calls("read"), history.calls("add"), values.code(True)
    has_boolean_result = np.isin(history.result, [true_code, values.code(False)])
    rows = np.flatnonzero((history.outcome == OK) & (is_full_read | has_boolean_result))
    invoked_by_bit = history.invoked[changes.rows].tolist()
    order = _sort_by_completion(session[rows], history.invoked[rows], history.returned[rows])
    for row in rows[order].tolist():
        session_number, key = int(session[row]), int(history.key[row])
        next_change = bisect_left(
            invoked_by_bit, int(history.invoked[row]), *changes.sessions[session_number]
        )
        if is_full_read[row]:
            observation = decode_full_read(key, int(history.result[row]))
        else:
            is_true = history.result[row] == true_code
            is_present = not is_true if is_add[row] else is_true  # an add returns whether it was absent
            observation = get_decoder(key).decode_membership(
                int(history.argument[row]), is_present=bool(is_present)
            )
            if observation == Observation():  # it shows nothing
                continue
        yield SetRead(row, session_number, next_change, observation)


def _sort_by_completion(session: IntArray, invoked: IntArray, returned: IntArray) -> IntArray:
    """Return the completion order, adjusted to respect session order where operations overlap.

    An operation counts as complete only once all earlier ones of its session are.
    """
    completion_rank = np.argsort(np.argsort(returned, kind="stable"))
    session_order = np.lexsort((invoked, session))
    latest = np.empty(len(session), np.int64)
    latest[session_order] = running_max_by_group(completion_rank[session_order], session[session_order])
    return np.lexsort((invoked, latest))


def _validate_functions(history: History) -> None:
    used = {history.functions[number] for number in np.unique(history.function)}
    unsupported = "transactions" if history.micro is not None else ", ".join(sorted(used - {*_FUNCTIONS}))
    if unsupported:
        raise DscheckError(
            f"{history.name}: session guarantees and staleness of sets do not apply to {unsupported}. "
            f"Supported operations: {', '.join(_FUNCTIONS)}"
        )


class ReadDecoder:
    """Decodes the results of the reads of one set.

    Each element contributes to these fields of the `Observation`:

        the element is        the read has it                  the read lacks it
        added once            visible: the addition            missing: the addition
        added several times   visible: the presence bit        missing: the additions and the presence bit
                              alternatives: the additions
        initial               nothing                          alternatives: the removals
        none of these         impossibility                    nothing

    An initial element needs no addition to be present, but needs a removal to be absent. If it has no
    removal, its absence is an `impossibility`.

    An element with removals differs in two ways. If the read lacks it, `maybe_removed` takes the place of
    `missing`, because the read may have seen both an addition and a removal. If the read has it, its removals
    are `unseen_removals`: the read saw none of them, unless it also saw an addition that came later.

    For example, after add(a), add(b), add(b), remove(a), with the bits 0 to 3, the presence bit of b is 4. A
    read of {b} has visible = bit 4, alternatives = ((1, 2),) and maybe_removed = bit 0.
    """

    def __init__(self, changes: SetChanges, key: int) -> None:
        history = changes.history
        initial = changes.initial
        removals = changes.removals.get(key, {})
        removed = frozenset(removals)
        elements = changes.elements.get(key, {})
        self._history, self._key, self._count = history, key, changes.bit_count
        self._initial, self._elements, self._session_of = initial, elements, changes.session_of
        self._removals, self._permanent_initial = removals, initial - removed
        self._codes = np.array(sorted(elements.keys() | initial), np.int64)
        """The elements that the set can contain. An element index is a position in this array."""
        bits: list[int] = []
        element_indices: list[int] = []
        for index, code in enumerate(self._codes.tolist()):
            if code not in initial:
                bits += elements[code]
                element_indices += [index] * len(elements[code])
        self._bits, self._element_index = np.array(bits, np.int64), np.array(element_indices, np.int64)
        """The addition bits and presence bits of the non-initial elements, and the element index of each."""
        self._marks_presence = np.append(np.diff(self._element_index) != 0, True)[: len(bits)]
        """Whether each bit is the last of its element: its presence bit, or else its only addition."""
        self._is_permanent = ~np.isin(self._codes, [*removed])[self._element_index]
        """Whether the element of each bit has no removals."""
        removal_pairs = [
            (index, bit) for index, code in enumerate(self._codes.tolist()) for bit in removals.get(code, ())
        ]
        self._removed_element, self._removal_bits = np.array(removal_pairs, np.int64).reshape(-1, 2).T
        """The element index and the bit of each removal."""
        self._removable_initial = [
            (index, tuple(removals[code]))
            for index, code in enumerate(self._codes.tolist())
            if code in initial and code in removals
        ]
        """The index and the removals of each initial element that has any."""

    def decode_full_read(self, result: int) -> Observation:
        items = self._decode_elements(result)
        # For each element read: its index, and whether it is one that the set can contain. NIL only pads the
        # array, for an element that is greater than all known ones.
        indices = np.searchsorted(self._codes, items)
        is_known = (indices < len(self._codes)) & (np.append(self._codes, NIL)[indices] == items)
        # `has_element` is by element index, and `has_bit` is parallel to `self._bits`.
        has_element = np.zeros(len(self._codes), np.bool_)
        has_element[indices[is_known]] = True
        has_bit = has_element[self._element_index]
        visible = self._bits[has_bit & self._marks_presence]
        # `_session_of` has an entry for each change, so the bits from its length on are presence bits.
        certain = visible[visible < len(self._session_of)]
        sessions = self._session_of[certain]
        order = np.lexsort((certain, sessions))
        is_last = np.append(np.diff(sessions[order]) != 0, True)[: len(certain)]
        return Observation(
            visible=pack_bits(visible, self._count),
            missing=pack_bits(self._bits[~has_bit & self._is_permanent], self._count),
            maybe_removed=pack_bits(self._bits[~has_bit & ~self._is_permanent], self._count),
            unseen_removals=pack_bits(self._removal_bits[has_element[self._removed_element]], self._count),
            last_per_session=tuple(certain[order][is_last].tolist()),
            alternatives=(
                *self._list_alternatives(self._codes[has_element], len(certain) < len(visible)),
                *(removals for index, removals in self._removable_initial if not has_element[index]),
            ),
            impossibility=self._explain_impossibility(items, items[~is_known]),
        )

    def decode_membership(self, element: int, *, is_present: bool) -> Observation:
        bits, removals = self._elements.get(element, []), self._removals.get(element, [])
        removal_bits = sum(1 << bit for bit in removals)
        if element in self._initial:
            if is_present:
                return Observation(unseen_removals=removal_bits)
            if not removals:
                return Observation(impossibility=self._explain_lost_initial(element))
            return Observation(alternatives=(tuple(removals),))
        if not is_present:
            addition_bits = sum(1 << bit for bit in bits)
            return (
                Observation(maybe_removed=addition_bits) if removals else Observation(missing=addition_bits)
            )
        additions = tuple(bit for bit in bits if bit < len(self._session_of))
        if not additions:
            reason = self._explain_unknown_element(element)
            return Observation(impossibility=f"with {self._format_element(element)}, {reason}")
        if len(additions) == 1:
            return Observation(1 << additions[0], unseen_removals=removal_bits, last_per_session=additions)
        return Observation(1 << bits[-1], unseen_removals=removal_bits, alternatives=(additions,))

    def _decode_elements(self, result: int) -> IntArray:
        values = self._history.values
        if result == NIL:
            return np.zeros(0, np.int64)
        if not COMPOUND <= result < ATOM or values.kinds[result - COMPOUND] == MAP:
            text = format_value(values.value(result))
            raise DscheckError(
                f"{self._history.name}: a read of a set must return its elements, but one returned {text}"
            )
        return np.array(values.item_codes(result), np.int64)

    def _list_alternatives(self, codes: IntArray, has_repeated: bool) -> tuple[tuple[int, ...], ...]:
        """Return the additions of each of these elements that has several.

        `has_repeated` is false if the caller knows that there is no such element, which saves the loop.
        """
        if not has_repeated:
            return ()
        repeated = (self._elements[code] for code in codes.tolist() if code in self._repeated_elements)
        return tuple(tuple(bits[:-1]) for bits in repeated)

    @cached_property
    def _repeated_elements(self) -> frozenset[int]:
        added = self._elements.items()
        return frozenset(code for code, bits in added if len(bits) > 1 and code not in self._initial)

    def _explain_impossibility(self, items: IntArray, unknown: IntArray) -> str:
        """Explain why no state of the set has exactly these elements; return "" if one may."""
        if len(unknown):
            element = int(unknown[0])
            return f"with {self._format_element(element)}, {self._explain_unknown_element(element)}"
        if self._permanent_initial and (lost := self._permanent_initial.difference(items.tolist())):
            return self._explain_lost_initial(min(lost))
        codes, times = np.unique(items, return_counts=True)
        twice = codes[times > 1]
        return f"with {self._format_element(int(twice[0]))} twice" if len(twice) else ""

    def _explain_lost_initial(self, element: int) -> str:
        return f"without {self._format_element(element)}, which is an initial element"

    def _explain_unknown_element(self, element: int) -> str:
        history = self._history
        failed = history.calls("add") & (history.outcome == FAIL) & (history.key == self._key)
        if bool((history.argument[failed] == element).any()):
            return "whose addition failed"
        return "which was never added"

    def _format_element(self, element: int) -> str:
        return format_value(self._history.values.value(element))
