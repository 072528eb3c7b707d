"""Candidates for the initial elements of lists in transactions: the prefixes that all reads share."""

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
    """Chooses for each key the code of a list. Without a choice, it is empty."""

    initial: Any = None

    def __init__(self, history: History) -> None:
        micro = history.micro
        assert micro is not None
        self._values = history.values
        rows = np.repeat(np.arange(len(history)), np.diff(micro.offsets))
        begins = np.where(history.outcome == FAIL, NEVER, history.invoked if history.ordered_in_time else -1)
        appends = (
            column[micro.kind == APPEND][::-1].tolist() for column in (micro.key, micro.value, begins[rows])
        )
        first_appends = {(key, element): begin for key, element, begin in zip(*appends, strict=True)}
        reads, first_ends = defaultdict[int, set[int]](set), dict[int, int]()
        seen = list_observed(history)
        ends = history.returned[seen.row].tolist()
        for key, value, end in zip(seen.key.tolist(), seen.value.tolist(), ends, strict=True):
            reads[key].add(value)
            first_ends[key] = min(end, first_ends.get(key, NEVER))
        self._prefixes = {key: self._find_common_prefix(codes) for key, codes in reads.items()}
        self._shortest: dict[int, int] = {}
        self.likely: dict[int, int] = {}
        for key, prefix in self._prefixes.items():
            appended = list(enumerate((first_appends.get((key, element)) for element in prefix), 1))
            self._shortest[key] = max((size for size, begin in appended if begin is None), default=0)
            if late := [size for size, begin in appended if begin is None or begin > first_ends[key]]:
                self.likely[key] = self._encode(prefix[: late[-1]])

    def list_choices(self, part: History, key: int) -> list[int]:
        """Return the possible initial values of a key: each has the elements that were never appended."""
        del part
        prefix = self._prefixes.get(key, ())
        return [self._encode(prefix[:size]) for size in range(self._shortest.get(key, 0), len(prefix) + 1)]

    def apply(self, history: History, chosen: Mapping[int, int]) -> History:
        """Return the history without the initial elements. Messages still show the recorded lists."""
        micro = history.micro
        assert micro is not None
        sizes = {key: len(self.list_items(code)) for key, code in chosen.items()}
        values, column, stripped = AliasedValues.copy_from(history.values), micro.value.copy(), {}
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
        """Return the codes of a list's elements; none for any other value."""
        return self._values.item_codes(code) if COMPOUND <= code < ATOM else ()

    def _encode(self, items: Sequence[int]) -> int:
        return self._values.code(tuple(map(self._values.value, items))) if items else NIL
