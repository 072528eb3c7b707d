"""Reads the variables that a log names from any state of the model.

The variable path of a fact has one of these forms:

    term             a variable or Python property of the step's node, or else of the model
    s1.term          that of a given node; `self.term` is the model's
    match[s2]        an entry of a table or dict, or an item of a list
    len(log)         a length
    in_flight, up, partition

`Variables.find` parses a path once, and returns an `Accessor`, whose `read(delta)` gives the value in a
state.

The class of a variable's declaration says how it is stored. With exactly `Variable`, its cell holds the value
as it is. A list, set or dict has one cell, in a form that `decode` converts. A table has one cell for each
key.
"""

import re
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.entries import join_entries
from dscheck.checker.notation.run import running
from dscheck.checker.notation.stand_ins import confirm_error
from dscheck.checker.notation.variables import (
    DictVariable,
    SetVariable,
    TableVariable,
    Variable,
    WholeVariable,
    variables_of,
)
from dscheck.checker.rules.runs.step_run import detach
from dscheck.common.spelling import suggest
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.semantics.execution import Context, Execution, Inspection
from dscheck.trace_validation.semantics.large_values import Entries, LongItems
from dscheck.trace_validation.semantics.matching import (
    MISSING,
    TableEntries,
    abridge,
    get_item,
    get_length,
    list_keys,
    matches,
    quote,
)
from dscheck.trace_validation.semantics.state import Cell, Cells, decode

if TYPE_CHECKING:
    from dscheck.checker.notation.nodes import Node

_PATH: Final = re.compile(r"(?:(?P<node>[^.\[\]]++)\.)?(?P<name>\w++)(?:\[(?P<key>.++)(?<=\]))?", re.DOTALL)
"""Matches `node.name[key]`, where the node and the key are optional.

The group `key` runs to the last bracket, and includes it. Without that bracket, the key of `x[a][b]` is
`a][b`, which `get_item` follows one level at a time.
"""
_MAX_CACHED: Final = 10_000


class Accessor(NamedTuple):
    text: str
    """The path for messages, with its node."""
    owner: Any
    name: str
    cells: tuple[Cell, ...]
    """The cells of the variable; empty for a Python property."""
    read: Callable[[Cells], Any]
    read_stored: Callable[[Cells], Any] | None = None
    """For a whole list, set or dict: returns the cell's value, without the copy that decoding makes."""
    key: str | None = None
    """For a path such as `x[a][b]`: `a`."""


def _read_item(whole: Accessor, logged: str, delta: Cells) -> Any:
    stored = whole.read_stored and whole.read_stored(delta)
    if type(stored) is Entries:  # decode only the entries that the path may mean
        names = [name for text in {logged, logged.partition("][")[0]} for name in list_keys(stored, text)]
        return get_item(join_entries(whole.cells[0], [(name, stored.get(name)) for name in names]), logged)
    return get_item(stored if type(stored) is LongItems else whole.read(delta), logged)


class Variables:
    def __init__(self, context: Context) -> None:
        self._context, self._layout = context, context.model.layout
        self.nodes = {node.name: node for node in self._layout.nodes}
        self._accessors: dict[tuple[Node | None, str], Accessor] = {}
        self.plain_cells: defaultdict[Node | None, dict[str, Cell]] = defaultdict(dict)
        """By node and path, the cell of each accessed variable whose value needs no decoding.

        With it, the comparison of a fact can skip the accessor.
        """
        self.compared: set[tuple[type, str]] = set()
        """The class and name of each variable that was accessed, to report those that the log never shows."""

    def get_node(self, logged: Any) -> Node:
        node = self.nodes.get(getattr(logged, "name", None) or str(logged))
        if node is None:
            model = self._context.model
            params = ", ".join(f"{name}={value}" for name, value in model.params.items())
            raise LogError(
                f"{model} has no node {quote(logged)}; its nodes are {', '.join(self.nodes) or 'none'}"
                + (f" (with {params})" if params else "")
            )
        return node

    def find(self, node: Node | None, path: str) -> Accessor:
        accessor = self._accessors.get((node, path))
        if accessor is None:
            if len(self._accessors) > _MAX_CACHED:
                self._accessors.clear()
            accessor = self._accessors[node, path] = self._parse(node, str(path))
            self.compared.add((type(accessor.owner), accessor.name))
            if path == accessor.name and type(getattr(type(accessor.owner), path, None)) is Variable:
                self.plain_cells[node][path] = accessor.cells[0]
        return accessor

    def peek(self, owner: Any, name: str, delta: Cells) -> Any:
        """Return the value of a variable, or MISSING if there is none, without adding it to `compared`."""
        accessor = self._access(owner, name)
        return accessor.read(delta) if accessor else MISSING

    def find_variable(self, node: Node | None, path: str) -> tuple[Any, str]:
        """Return the owner and name of a whole variable, to which the log assigns a value."""
        accessor = self._parse(node, path)
        if not (path.endswith(accessor.name) and accessor.name in variables_of(type(accessor.owner))):
            raise LogError(
                f"{abridge(path)} cannot be assigned; name a whole variable, such as term or s1.term"
            )
        return accessor.owner, accessor.name

    def _parse(self, node: Node | None, path: str) -> Accessor:
        if path.startswith("len(") and path.endswith(")") and not path.startswith("len(len("):
            inner = self._parse(node, path[4:-1])
            read = inner.read_stored or inner.read
            return inner._replace(text=f"len({inner.text})", read=lambda delta: get_length(read(delta)))
        match = _PATH.fullmatch(path)
        if match is None:
            raise LogError(f"{quote(path)} is not a variable; write term, s1.term, match[s2] or len(log)")
        name, model = match["name"], self._context.model
        owners: list[Any] = [model] if node is None or match["node"] == "self" else [node, model]
        if match["node"] not in (None, "self"):
            owners = [self.get_node(match["node"])]
        for owner in owners:
            if whole := self._access(owner, name):
                return whole if match["key"] is None else self._access_item(whole, match["key"][:-1])
        known = [variable for owner in owners for variable in variables_of(type(owner))]
        has_no_node = len(owners) == 1 and not match["node"]
        if has_no_node and any(hasattr(type(other), name) for other in self._layout.nodes):
            raise LogError(
                f"each node has its own {quote(name)}, but no node is given; "
                f"name one, as in {min(self.nodes)}.{name}"
            )
        raise LogError(f"{owners[0]} has no variable {quote(name)}. {suggest(name, known)}")

    def _find_member(self, owner: Any, name: str) -> Any:
        member = getattr(type(owner), name, None)
        return self._layout.variable(owner, name) if isinstance(member, Variable) else member

    def _access(self, owner: Any, name: str) -> Accessor | None:
        text = name if owner is self._context.model else f"{owner}.{name}"
        variable = self._find_member(owner, name)
        is_model = owner is self._context.model
        if name == "partition" and variable is None and is_model and self._layout.partition:
            return self._access_cell(text, owner, name, self._layout.partition)
        if name == "in_flight" and is_model:
            return Accessor(text, owner, name, (), self._read_in_flight)
        if name == "up" and owner in self._layout.up:
            return self._access_cell(text, owner, name, self._layout.up[owner])
        if isinstance(variable, property):
            return Accessor(text, owner, name, (), lambda delta: self._evaluate(owner, name, delta))
        if isinstance(variable, TableVariable):
            keys = self._layout.keys(owner, name)
            entries = [
                self._access_cell(text, owner, name, self._get_cell(owner, variable, key)) for key in keys
            ]
            cells = tuple(entry.cells[0] for entry in entries)
            pairs = list(zip(keys, entries, strict=True))
            return Accessor(
                text,
                owner,
                name,
                cells,
                lambda delta: TableEntries({key: entry.read(delta) for key, entry in pairs}),
            )
        if isinstance(variable, Variable):
            return self._access_cell(text, owner, name, self._get_cell(owner, variable, None))
        return None

    def _access_item(self, whole: Accessor, logged: str) -> Accessor:
        text, owner, name = f"{whole.text}[{abridge(logged)}]", whole.owner, whole.name
        if not isinstance(getattr(type(owner), name, None), TableVariable):
            read = partial(_read_item, whole, logged)
            return whole._replace(text=text, read=read, read_stored=None, key=logged.partition("][")[0])
        for table_key, cell in zip(self._layout.keys(owner, name), whole.cells, strict=True):
            if matches(table_key, logged):
                return self._access_cell(text, owner, name, cell)
        return whole._replace(text=text, read=lambda _: MISSING)

    def _get_cell(self, owner: Any, variable: Variable, table_key: Any) -> Cell:
        # A table's `entries` is the declaration of its values.
        has_members = isinstance(getattr(variable, "entries", variable), SetVariable | DictVariable)
        find = self._layout.collection if has_members else self._layout.place
        return find(owner, variable.name, table_key)

    def _access_cell(self, text: str, owner: Any, name: str, cell: Cell) -> Accessor:
        shared = self._context.base.cells
        if type(self._find_member(owner, name)) in (Variable, WholeVariable):
            return Accessor(text, owner, name, (cell,), lambda delta: unpack(delta.get(cell, shared[cell])))

        def read_stored(delta: Cells) -> Any:
            return delta.get(cell, shared[cell])

        return Accessor(
            text, owner, name, (cell,), lambda delta: decode(cell, read_stored(delta)), read_stored
        )

    def _read_in_flight(self, delta: Cells) -> frozenset[Any]:
        return frozenset(self._context.network.list_in_flight(Execution(self._context, delta)))

    def _evaluate(self, owner: Any, name: str, delta: Cells) -> Any:
        try:
            return self._read_property(owner, name, delta)
        except Exception as error:
            confirm_error(error, partial(self._read_property, owner, name, delta))
            raise

    def _read_property(self, owner: Any, name: str, delta: Cells) -> Any:
        with running(Inspection(self._context, delta, name)):
            value = getattr(owner, name)
            # A counter or a proxy refers to the state, so take a copy that is valid after the run.
            copied = value.value if isinstance(value, Counter) else detach(value)
        if type(copied) is dict:  # as for a table, the log may list only some entries
            return TableEntries(copied)
        return frozenset(copied) if isinstance(copied, set) else copied
