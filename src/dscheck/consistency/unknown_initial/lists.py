"""Propose the initial elements of lists in transactions, for a log that begins in mid-run.

    r(x) = [1, 2]    append(x, 3)    r(x) = [1, 2, 3]

Lists only grow, so the initial list is a prefix of every read: here, of [1, 2]. It must also contain each
element that the log never appends, so it is exactly [1, 2]. If the log appended 2, both [1] and [1, 2] would
be candidates. NIL stands for the empty list.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Any

import numpy as np

from dscheck.consistency.isolation.initial_elements import AliasedValues
from dscheck.consistency.unknown_initial.registers import list_observed
from dscheck.histories.history import APPEND, FAIL, NEVER, OK, READ, History
from dscheck.histories.values import ATOM, COMPOUND, NIL


class Lists:
    """Proposes initial lists, as a map from key code to list code. A key that is not in it starts empty."""

    initial: Any = None

    def __init__(self, history: History) -> None:
        self._values = history.values
        first_appends = _find_first_appends(history)
        reads, first_read_ends = defaultdict[int, set[int]](set), dict[int, int]()
        seen = list_observed(history)
        read_ends = history.returned[seen.row].tolist()
        for key, value, end in zip(seen.key.tolist(), seen.value.tolist(), read_ends, strict=True):
            reads[key].add(value)
            first_read_ends[key] = min(end, first_read_ends.get(key, NEVER))
        self._prefixes = {key: self._find_common_prefix(codes) for key, codes in reads.items()}
        """For each key, the prefix that all reads share. The initial list is a prefix of that."""
        self._shortest: dict[int, int] = {}
        """By key, the least length of the initial list: it must reach the last element never appended."""
        self.likely: dict[int, int] = {}
        """By key, the likeliest initial list.

        It is the shortest one, extended to the last element that some read had returned before its first
        append was invoked. In `r(x) = [1, 2]` followed by `append(x, 2)`, the 2 was probably there already.
        """
        for key, prefix in self._prefixes.items():
            likely_size = 0
            for size, element in enumerate(prefix, 1):
                if (key, element) not in first_appends:
                    self._shortest[key] = likely_size = size
                elif first_appends[key, element] > first_read_ends[key]:
                    likely_size = size
            if likely_size:
                self.likely[key] = self._encode(prefix[:likely_size])

    def list_choices(self, part: History, key: int) -> list[int]:
        """Return the possible initial values of a key: each has the elements that were never appended."""
        del part
        prefix = self._prefixes.get(key, ())
        return [self._encode(prefix[:size]) for size in range(self._shortest.get(key, 0), len(prefix) + 1)]

    def apply(self, history: History, chosen: Mapping[int, int]) -> History:
        """If x starts as [1, 2], then `r(x) = [1, 2, 3]` becomes `r(x) = [3]`, except in messages."""
        micro = history.micro
        assert micro is not None
        sizes = {key: len(self.list_items(code)) for key, code in chosen.items()}
        values, column = AliasedValues.copy_from(history.values), micro.value.copy()
        stripped: dict[tuple[int, int], int] = {}  # the code of a list without its first `size` elements
        # Only the reads of successful transactions have results.
        is_read = (micro.kind == READ) & np.repeat(history.outcome == OK, np.diff(micro.offsets))
        for index in np.flatnonzero(is_read & np.isin(micro.key, list(sizes))).tolist():
            code, size = int(column[index]), sizes[int(micro.key[index])]
            if size and (code, size) not in stripped:
                stripped[code, size] = values.add_list(code, self.list_items(code)[size:])
            column[index] = stripped.get((code, size), code)
        return replace(history, micro=replace(micro, value=column), values=values)

    def _find_common_prefix(self, codes: set[int]) -> Sequence[int]:
        columns = zip(*map(self.list_items, codes), strict=False)
        return [column[0] for column in takewhile(lambda column: len(set(column)) == 1, columns)]

    def list_items(self, code: int) -> Sequence[int]:
        return self._values.item_codes(code) if COMPOUND <= code < ATOM else ()

    def _encode(self, items: Sequence[int]) -> int:
        return self._values.code(tuple(map(self._values.value, items))) if items else NIL


def _find_first_appends(history: History) -> dict[tuple[int, int], int]:
    """Map each key and element to the invocation of its first append.

    If that append failed, the result is NEVER: it had no effect, so it counts as later than every read.
    Without real time, any other append gets -1, since it may have preceded every read.
    """
    micro = history.micro
    assert micro is not None
    begins = np.where(history.outcome == FAIL, NEVER, history.invoked if history.ordered_in_time else -1)
    begins = np.repeat(begins, np.diff(micro.offsets))
    appends = np.flatnonzero(micro.kind == APPEND)[::-1]  # backwards, so that the first one stays in the map
    elements = zip(micro.key[appends].tolist(), micro.value[appends].tolist(), strict=True)
    return dict(zip(elements, begins[appends].tolist(), strict=True))
