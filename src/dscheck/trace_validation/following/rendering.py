"""Renders the value of a variable as text, and encodes it for the Informal Trace Format (ITF).

renderer.format(votes, value)        "{s1, s2}"
renderer.encode([(votes, value)])    an entry with {"#set": ["s1", "s2"]}
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from typing import Any

from dscheck.checker.notation.processes.registry import exclude_processes
from dscheck.checker.notation.run import Collection
from dscheck.checker.notation.values import format_value, order
from dscheck.checker.traces.itf_values import (
    Entry,
    encode_value,
    make_entry,
)
from dscheck.trace_validation.semantics.large_values import Entries, LongItems
from dscheck.trace_validation.semantics.state import Cell, Cells, decode


def format_variables(variables: Cells) -> dict[str, str]:
    renderer = Renderer()
    return {str(cell): renderer.format(cell, value) for cell, value in variables.items()}


class Renderer:
    """Formats and encodes the values of variables.

    After a long log, a set, list or dict may have thousands of items, of which a step changes one. Successive
    states share the other items, so the result for each is cached by its id.
    """

    def __init__(self) -> None:
        self._results: defaultdict[Callable[[Any], Any], dict[int, Any]] = defaultdict(dict)
        """By function and id of its argument. The states keep the arguments alive."""
        self._sorted: dict[int, list[Any]] = {}
        """The sorted members of each set, and the items of each dict, by the id of the stored value."""
        self._texts: dict[int, str] = {}
        """The members of each set joined as text, by the same id."""
        self._items: dict[tuple[int, int], tuple[Any, Any]] = {}
        """One (key, value) tuple for each item of a dict, by the ids of its key and value.

        `items()` makes new tuples each time, whose ids would never be found in `_results`.
        """
        self._ranks: dict[Cell, dict[int, int]] = {}
        """For each set variable, the position of each member (by id) when the set was last sorted.

        A set changes little between states, so sorting from that order needs few comparisons.
        """

    def format(self, cell: Cell, value: Any) -> str:
        if type(value) is Entries:
            return f"{{{', '.join(self._map_entries(_format_entry, cell, value))}}}"
        if isinstance(cell, Collection) and cell.universe is not None:
            # The members have a finite type, and `universe` lists its values in the order for printing.
            members = decode(cell, value)
            return f"{{{', '.join(format_value(member) for member in cell.universe if member in members)}}}"
        if isinstance(cell, Collection) or type(value) is frozenset:
            if id(value) not in self._texts:
                self._texts[id(value)] = ", ".join(self._map(format_value, self._sort(cell, value)))
            return f"{{{self._texts[id(value)]}}}"
        if isinstance(value, LongItems):  # join the texts of the chunks, without their own brackets
            return f"[{', '.join(text[1:-1] for text in self._map(repr, value.chunks))}]"
        return format_value(decode(cell, value))

    def encode(self, variables: Iterable[tuple[Cell, Any]]) -> dict[str, Entry]:
        declared = exclude_processes(variables)
        return {str(cell): make_entry(cell, self._encode(cell, value)) for cell, value in declared}

    def _encode(self, cell: Cell, value: Any) -> Any:
        if type(value) is Entries:
            return {"#map": self._map_entries(_encode_entry, cell, value)}
        if isinstance(cell, Collection) or type(value) is frozenset:
            return {"#set": self._map(encode_value, self._sort(cell, value))}
        if isinstance(value, LongItems):
            return list(chain.from_iterable(self._map(encode_value, value.chunks)))
        return encode_value(value)

    def _sort(self, cell: Cell, value: Any) -> list[Any]:
        if id(value) not in self._sorted:
            members = [place.key for place in value] if isinstance(cell, Collection) else list(value)
            if {*map(type, members)} in ({int}, {str}):
                members.sort()
            else:
                # The first sort only restores the previous order, with new members last. The second decides
                # the result. Its keys, from `order`, are slow to compare, but its input is nearly sorted.
                ranks = self._ranks.get(cell, {})
                members.sort(key=lambda member: ranks.get(id(member), len(ranks)))
                members.sort(key=lambda member: self._map(order, [member])[0])
                self._ranks[cell] = {id(member): rank for rank, member in enumerate(members)}
            self._sorted[id(value)] = members
        return self._sorted[id(value)]

    def _map_entries(self, function: Callable[[Any], Any], cell: Cell, entries: Entries) -> list[Any]:
        if id(entries) not in self._sorted:
            stored = entries.items()
            if cell.has_positions:
                stored.sort(key=lambda item: item[1][1])
            self._sorted[id(entries)] = [
                self._items.setdefault((id(name), id(entry[0])), (name, entry[0])) for name, entry in stored
            ]
        return self._map(function, self._sorted[id(entries)])

    def _map(self, function: Callable[[Any], Any], items: Sequence[Any]) -> list[Any]:
        """Like `map`, but cached by the ids of the items."""
        results = self._results[function]
        return [
            results[item_id]
            if (item_id := id(item)) in results
            else results.setdefault(item_id, function(item))
            for item in items
        ]


def _format_entry(item: tuple[Any, Any]) -> str:
    return ": ".join(map(format_value, item))


def _encode_entry(item: tuple[Any, Any]) -> list[Any]:
    return list(map(encode_value, item))
