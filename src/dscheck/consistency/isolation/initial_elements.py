"""Remove the initial elements of lists from a history, so that the check can assume that lists start empty.

If every list starts as [7], a read of [7, 1] is checked as [1], although messages still show [7, 1]. A read
that does not begin with 7, such as [1], has lost an element, which is an anomaly by itself.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.consistency.isolation.anomalies import DIRECT_ANOMALY_NAMES
from dscheck.consistency.isolation.explanations import format_excerpt
from dscheck.consistency.level_result import Anomaly, Witness
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import OK, READ, History
from dscheck.histories.values import COMPOUND, LIST, NIL, Values


@dataclass(slots=True)
class AliasedValues(Values):
    """A value table in which the check sees a shortened list, while messages show the recorded one."""

    originals: dict[int, int] = field(default_factory=dict)
    """By the code of a shortened list, the code of the recorded one."""

    @classmethod
    def copy_from(cls, values: Values) -> AliasedValues:
        originals = dict(values.originals) if isinstance(values, AliasedValues) else {}
        return cls(values.atoms, values.kinds[:], values.offsets[:], values.items[:], originals=originals)

    def value(self, code: int) -> object:
        return Values.value(self, self.originals.get(code, code))

    def add_list(self, original: int, items: Iterable[int]) -> int:
        """Add a list of these items that is displayed as the value `original`, and return its code."""
        code = COMPOUND + len(self.kinds)
        self.kinds.append(LIST)
        self.items.extend(items)
        self.offsets.append(len(self.items))
        self.originals[code] = self.originals.get(original, original)
        return code

    def _iter_interned(self) -> Iterator[int]:
        return (code for code in Values._iter_interned(self) if code not in self.originals)


def encode_initial_elements(history: History) -> tuple[int, ...]:
    initial = history.metadata.initial
    if not initial:
        return ()
    if not isinstance(initial, list | tuple | set | frozenset):
        raise DscheckError(
            f"{history.name}: the initial value of lists and sets must be a list, not {initial!r}"
        )
    return tuple(history.values.code(element) for element in initial)


def strip_initial_elements(history: History) -> tuple[History, tuple[Anomaly, ...]]:
    """Remove the initial elements from all list reads. Also return an anomaly if a read lacks some."""
    initial = encode_initial_elements(history)
    if not initial:
        return history, ()
    micro = history.micro
    assert micro is not None
    is_ok_read = np.repeat(history.outcome == OK, np.diff(micro.offsets)) & (micro.kind == READ)
    # `codes` has the distinct values read, and `code_indices` the index in it of each read. The lists below
    # are parallel to `codes`.
    codes, code_indices = np.unique(micro.value[is_ok_read], return_inverse=True)
    values, column = AliasedValues.copy_from(history.values), micro.value.copy()
    lists = [() if code == NIL else tuple(values.item_codes(code)) for code in codes.tolist()]
    has_prefix = np.array([items[: len(initial)] == initial for items in lists], np.bool_)
    # A read without the prefix is reported below. Its remaining elements are still checked, but not the
    # initial ones, which no transaction has appended. With the initial list [7, 8], [8, 1] becomes [1].
    stripped = [
        items[len(initial) :] if is_prefixed else [item for item in items if item not in initial]
        for items, is_prefixed in zip(lists, has_prefix, strict=True)
    ]
    new_codes = [values.add_list(code, items) for code, items in zip(codes.tolist(), stripped, strict=True)]
    column[is_ok_read] = np.array(new_codes)[code_indices]
    bad_reads = np.flatnonzero(is_ok_read)[~has_prefix[code_indices]]
    reduced = replace(history.with_initial(None), micro=replace(micro, value=column), values=values)
    anomalies = (_explain_missing_prefix(history, initial, bad_reads),) if len(bad_reads) else ()
    return reduced, anomalies


def _explain_missing_prefix(
    history: History, initial: tuple[int, ...], indices: npt.NDArray[np.int64]
) -> Anomaly:
    micro, value = history.micro, history.values.value
    assert micro is not None
    row = int(np.searchsorted(micro.offsets, indices[0], "right")) - 1
    key = value(int(micro.key[indices[0]]))
    read = format_excerpt(value(int(micro.value[indices[0]])) or (), None)
    prefix, reader = format_excerpt(tuple(map(value, initial)), None), format_transaction(history, row)
    sentence = f"{reader} read {read} from key {format_value(key)}, whose initial value was {prefix}."
    return build_lost_element_anomaly(row, key, sentence, len(indices))


def build_lost_element_anomaly(row: int, key: Any, sentence: str, count: int) -> Anomaly:
    witness = Witness(operations=(row,), sentence=sentence, minimal=True)
    name, everyday = DIRECT_ANOMALY_NAMES["lost"]
    return Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=count)
