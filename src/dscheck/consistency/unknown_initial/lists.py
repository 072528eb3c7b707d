"""Find the initial elements of lists in transactions, for a log that begins in mid-run.

    r(x) = [1, 2, 3]    append(x, 3)    r(x) = [1, 2, 3, 4]

Lists only grow, so the initial list is a prefix of every read. Elements are unique, so it has none that the
log appends, even in a transaction that failed. Here it is [1, 2]. A shorter one would only leave more
elements unexplained, so each key has a single candidate. NIL stands for the empty list.

If the log itself appends an element twice, the elements of that key are not unique. Any prefix that reaches
the last element which the log never appends is then a candidate.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Any

import numpy as np

from dscheck.consistency.isolation.initial_elements import AliasedValues
from dscheck.consistency.isolation.unrecorded_writes import find_repeating_keys
from dscheck.consistency.unknown_initial.registers import list_observed, list_written
from dscheck.histories.history import OK, READ, History
from dscheck.histories.values import ATOM, COMPOUND, NIL


class Lists:
    """Proposes initial lists, as a map from key code to list code. A key that is not in it starts empty."""

    initial: Any = None
    has_unique_values = True

    def __init__(self, history: History) -> None:
        self._values = history.values
        seen, written = list_observed(history), list_written(history)
        appended = set(zip(written.key.tolist(), written.value.tolist(), strict=True))
        repeating = set(find_repeating_keys(history).tolist())
        reads = defaultdict[int, set[int]](set)
        for key, value in zip(seen.key.tolist(), seen.value.tolist(), strict=True):
            reads[key].add(value)
        self._choices: dict[int, list[int]] = {}
        for key, codes in reads.items():
            prefix = self._find_common_prefix(codes)
            is_appended = [(key, element) in appended for element in prefix]
            if key in repeating:
                least = max((size for size, found in enumerate(is_appended, 1) if not found), default=0)
                sizes = list(range(least, len(prefix) + 1))
            else:
                sizes = [[*is_appended, True].index(True)]
            self._choices[key] = [self._encode(prefix[:size]) for size in sizes]
        self.likely = {key: codes[0] for key, codes in self._choices.items() if codes[0] != NIL}

    def list_choices(self, part: History, key: int) -> list[int]:
        del part
        return self._choices.get(key, [NIL])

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
