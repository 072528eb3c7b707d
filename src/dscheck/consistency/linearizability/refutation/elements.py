"""Follow a few elements of a queue, stack or deque, and leave out the calls on all others.

    history      push(1)  push(2)  push(3)  pop -> 3  pop -> 1
    on 1 and 2   push(1)  push(2)                     pop -> 1      which no stack allows

This only adds linearizations. An element at one end of a sequence is also at that end of any subsequence that
has it, and the subsequences of an empty one are empty. So the calls that found nothing are kept, and are the
anchors. A removal that timed out is kept too: it took one of these elements, or else it is not used.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.linearizability.refutation.relaxation import Parts, Relaxation, Scope
from dscheck.consistency.linearizability.search import Rows
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.equality import typed_key
from dscheck.specifications.functions import Effect
from dscheck.specifications.specification import Call, Specification


class Elements(Relaxation):
    """A part is the code of an element."""

    def __init__(self, history: History, rows: Rows, specification: Specification) -> None:
        super().__init__(history, rows, specification)
        self._is_insertion = self._mark(Effect.WRITE)
        results = np.where(history.outcome[rows] == OK, history.result[rows], NIL)
        self._elements = np.where(self._is_insertion, history.argument[rows], results)
        """By index in `rows`. It is NIL for a call that found nothing, or whose result is unknown."""

    def _mark(self, effect: Effect) -> Any:
        names = [function.name for function in self.specification.declarations if function.effect is effect]
        return self.history.calls(*names)[self.rows]

    def is_applicable(self) -> bool:
        return not (self._is_insertion & (self._elements == NIL)).any()  # `step` rejects such a history

    def list_parts(self, row: int) -> Iterable[Hashable]:
        element = int(self._elements[np.searchsorted(self.rows, row)])
        return () if element == NIL else (element,)

    @cached_property
    def suspect(self) -> int | None:
        """The last removal of an element that was removed more often than it was inserted."""
        is_removal = self._mark(Effect.REMOVE) & (self._elements != NIL)
        surplus = Counter(self._elements[is_removal].tolist())
        surplus -= Counter(self._elements[self._is_insertion].tolist())
        return int(self.rows[is_removal & (self._elements == min(surplus))][-1]) if surplus else None

    def select_rows(self, parts: Parts) -> Rows:
        is_selected = self._elements == NIL
        for element in parts:
            is_selected |= self._elements == element
        selected: Rows = self.rows[is_selected]
        return selected

    def is_anchor(self, row: int, parts: Parts) -> bool:
        return not self.list_parts(row)

    def open_window(self, scope: Scope) -> tuple[Specification, Sequence[Call]]:
        assert isinstance(self.specification, CollectionSpecification)
        followed = set(map(typed_key, self._decode(scope.parts)))
        initial = (self.specification.beginning or ()) if scope.anchor is None else ()
        return type(self.specification)(tuple(one for one in initial if typed_key(one) in followed)), []

    def describe(self, parts: Parts) -> str:
        names = map(format_value, self._decode(parts))
        return f"the element{'s' if len(parts) > 1 else ''} {join_with_and(names)}"

    def _decode(self, parts: Any) -> list[Any]:
        return [self.history.values.value(code) for code in parts]
