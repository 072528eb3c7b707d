"""The objects that lemmas quantify over, and the Python expressions about them."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any, Final

from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    INT,
    TRUE,
    Op,
    Sort,
    SortKind,
    Term,
    both,
    constant,
    exists,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.operators import is_node
from dscheck.checker.proof.all_sizes.translation.processes import read_frame
from dscheck.checker.proof.all_sizes.translation.shapes import list_field_names
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem
from dscheck.checker.proof.all_sizes.translation.values import (
    NOTHING,
    UNBOUND,
    Collection,
    NodeName,
    Record,
    RecordKind,
    Site,
    Value,
    cases,
    is_constant,
    kind_of,
    list_keys,
    look_up,
    put,
)
from dscheck.checker.proof.all_sizes.translation.world import Channel, Nodes, StateVariable
from dscheck.common.formatting import to_snake_case

FRAME: Final = "frame"
"""The name of `read_frame` in lemmas."""
PARAMETER_WEIGHT: Final = 0.3
_FIELD_WEIGHT: Final = 0.2
_INDIRECT_WEIGHT: Final = 0.7


def name_object(position: int) -> str:
    """Return the placeholder for an object. No Python text has such a character."""
    return f"\0{position}"


@dataclass(frozen=True, slots=True)
class Expression:
    text: str
    value: Value
    word: str
    """Describes it in the name of a lemma."""
    objects: frozenset[int] = frozenset()
    """The positions of the objects that it mentions."""
    weight: float = 0
    """Lemmas with light expressions are preferred."""
    guards: tuple[str, ...] = ()
    """The tests that must come first, so that it does not raise."""
    condition: Term = TRUE
    """Whether these pass."""
    process: str = ""
    """For the frame of a process: the arguments of `at` after the position."""

    def guarded(self, guard: str, condition: Term, value: Value) -> Expression:
        guards, condition = (*self.guards, guard), both(self.condition, condition)
        return replace(self, value=value, guards=guards, condition=condition, process="")


@dataclass(frozen=True, eq=False)
class ObjectKind:
    word: str
    variable: Term
    value: Value
    exists: Term = TRUE
    """Whether the variable stands for an object."""
    annotation: str = ""
    """For a parameter of a lemma: its type."""
    clauses: str = ""
    """For any other: the `for` clauses that bind it, with the placeholder of position 0."""
    filters: tuple[str, ...] = ()
    """Tests that distinguish it from the other values of that type or loop."""
    network: str = ""
    """For messages: their class."""


class Objects:
    """The kinds of objects of one model: its nodes, values of domains, messages and members of sets."""

    def __init__(self, system: TransitionSystem) -> None:
        self._system, self._world = system, system.world
        self.names: dict[str, Any] = {"at": at, FRAME: read_frame}
        """The globals of the lemmas."""
        self.globals = list(self._list_globals())
        self.kinds = [
            *self._list_nodes(),
            *self._list_domains(),
            *self._list_messages(),
            *self._list_members(),
        ]

    def show(self, value: Any) -> str:
        """Return the text of a constant."""
        if isinstance(value, Enum):
            return f"{self.show(type(value))}.{value.name}"
        if isinstance(value, str):
            return json.dumps(value) if value.isascii() else repr(value)
        if value is None or type(value) in (int, bool):
            return repr(value)
        self.names[value.__name__] = value
        return str(value.__name__)

    def describe_constant(self, value: Value) -> Expression | None:
        if type(value) is Term and value.op is Op.CONSTANT and value.sort in (INT, BOOL):
            return Expression(repr(value.data), value, str(value.data))
        if value is None or isinstance(value, str | Enum):
            return Expression(self.show(value), value, str(getattr(value, "name", value)))
        if type(value) is Record and value.cls is tuple:
            fields = [one for field in value.values if (one := self.describe_constant(field))]
            if len(fields) == len(value.values) > 1:
                return Expression(f"({', '.join(one.text for one in fields)})", value, fields[0].word)
        return None

    # -- kinds

    def _list_globals(self) -> Iterator[Expression]:
        state, named = self._system.state, set()
        for declared in self._world.variables.values():
            value = state[declared]
            if declared.nodes or declared.name in self._world.budgets:
                continue
            if not declared.is_constant:
                yield self._read(Expression("self", None, ""), declared, value)
            elif type(value) is Term and value.sort is INT and value.op is not Op.CONSTANT:
                yield Expression(f"self.{declared.name}", value, declared.name, weight=PARAMETER_WEIGHT)
            elif is_node(value) and value not in named:
                named.add(value)
                yield Expression(f"self.{declared.name}", value, "", weight=-_FIELD_WEIGHT)
        for group in self._world.groups:
            if group.sort.size == 1 and (node := constant(0, group.sort)) not in named:
                values = [part.value for part in self._world.list_nodes(group.cls).parts]
                if all(one.op is Op.CONSTANT for one in values[: values.index(node)]):
                    text = f"self.all({self.show(group.cls)})[{values.index(node)}]"
                    yield Expression(text, node, "", weight=-_FIELD_WEIGHT)

    def name_list(self, nodes: Sort) -> str:
        """Return the text of a list that begins with the nodes of a sort."""
        for declared in self._world.variables.values():
            value = self._system.state[declared]
            is_list = type(value) is Collection and value.cls is list and declared.nodes is None
            if is_list and {kind_of(part.value) for part in value.parts} == {nodes}:
                return f"self.{declared.name}"
        return f"self.all({self.show(self._world.find_group(nodes).cls)})"

    def _test_group(self, text: str, group: Nodes, others: Sequence[Nodes | None]) -> tuple[str, ...]:
        """Return the tests that a node is of one group, and not of some others."""
        rivals = [one for one in others if one and one is not group]
        if any(one.cls is group.cls for one in rivals):
            return (f"{text} in {self.name_list(group.sort)}",)
        return (f"type({text}) is {self.show(group.cls)}",) if rivals else ()

    def _list_nodes(self) -> Iterator[ObjectKind]:
        for group in self._world.groups:
            if group.sort.size != 1:
                node, related = (
                    variable(group.sort),
                    [g for g in self._world.groups if issubclass(g.cls, group.cls)],
                )
                filters = self._test_group(name_object(0), group, related)
                yield ObjectKind("", node, node, annotation=self.show(group.cls), filters=filters)

    def _list_domains(self) -> Iterator[ObjectKind]:
        for kind, values in self._world.domains.items():
            if len(values.parts) == 1 and hasattr(kind, "__name__"):
                [part] = values.renamed()
                if len(part.variables) == 1 and part.variables[0].sort is INT:
                    yield ObjectKind("", part.variables[0], part.value, part.condition, self.show(kind))

    def _list_messages(self) -> Iterator[ObjectKind]:
        channels = [root for root in self._system.shapes if isinstance(root, Channel)]
        for channel in channels:
            related, name = [one for one in channels if issubclass(one.cls, channel.cls)], name_object(0)
            is_base = any(one.cls is not channel.cls for one in related)
            filters: tuple[str, ...] = (f"type({name}) is {self.show(channel.cls)}",) if is_base else ()
            if channel.source:
                filters += self._test_group(f"{name}.src", channel.source, [one.source for one in related])
            filters += self._test_group(
                f"{name}.dst", channel.destination, [one.destination for one in related]
            )
            cls, word = self.show(channel.cls), to_snake_case(channel.cls.__name__)
            for [entry], is_present, message in self._system.state[channel].renamed():
                clauses = f"for {name} in self.in_flight({cls})"
                yield ObjectKind(
                    word, entry, message, is_present, clauses=clauses, filters=filters, network=cls
                )

    def _list_members(self) -> Iterator[ObjectKind]:
        """Yield the members of the sets and dicts that no parameter can range over."""
        holders: list[tuple[Expression, str, tuple[Term, ...]]] = [
            (one, "", ()) for root in self.globals for one in self.expand(root)
        ]
        for kind in self._list_nodes():
            if not kind.filters:
                owner = Expression(f"{name_object(0)}_owner", kind.value, "")
                clause = f"for {owner.text} in self.all({kind.annotation}) "
                holders += [(one, clause, (kind.variable,)) for one in self.expand(owner, depth=1)]
        for holder, clause, owners in holders:
            if type(holder.value) is not Collection or len(holder.value.parts) != 1 or holder.guards:
                continue
            [part] = list_keys(holder.value).renamed()
            is_listed = len(part.variables) != 1 or part.variables[0].sort.kind is SortKind.NODE
            if not is_listed and part.condition.symbols.isdisjoint(self._list_domain_symbols()):
                clauses = f"{clause}for {name_object(0)} in {holder.text}"
                is_member = exists(owners, part.condition)
                yield ObjectKind(holder.word, part.variables[0], part.value, is_member, clauses=clauses)

    def _list_domain_symbols(self) -> set[str]:
        parts = (part for values in self._world.domains.values() for part in values.parts)
        return {name for part in parts for name in part.condition.symbols}

    # -- expressions

    def _read(self, owner: Expression, declared: StateVariable, value: Value) -> Expression:
        if (process := declared.process) is None:
            return replace(owner, text=f"{owner.text}.{declared.name}", value=value, word=declared.name)
        method = process.declared.attribute
        arguments = (
            f"{owner.text}.{method}"
            if process.is_of_node or not declared.nodes
            else f"self.{method}, {owner.text}"
        )
        return replace(owner, text=f"{FRAME}({arguments})", value=value, word=method, process=arguments)

    def expand(self, whole: Expression, depth: int = 0) -> Iterator[Expression]:
        """Yield an expression and its parts: fields, and the variables of nodes."""
        options = [(condition, one) for condition, one in cases(whole.value) if one is not UNBOUND]
        if len(options) != len(cases(whole.value)) or not options:
            return
        yield whole
        for condition, option in options:
            if is_constant(option):
                continue
            case = whole
            if len(options) > 1:
                if (guard := self._test_case(whole, option, [one for _, one in options])) is None:
                    continue
                case = whole.guarded(guard, condition, option)
                if type(option) is not Record or type(option.cls) is not Site:
                    yield case
            yield from self._expand_case(case, depth)

    def _test_case(self, whole: Expression, option: Value, options: list[Value]) -> str | None:
        if len(options) == 2 and None in options:
            return f"{whole.text} is not None"
        classes = [self._find_class(one) for one in options]
        cls = self._find_class(option)
        if type(cls) is Site:
            is_unique = [getattr(one, "line", None) for one in classes].count(cls.line) == 1
            return f"{whole.text}.line == {cls.line}" if is_unique else None
        is_distinct = sum(issubclass(one, cls) for one in classes) == 1
        return f"isinstance({whole.text}, {self.show(cls)})" if is_distinct else None

    def _find_class(self, value: Value) -> Any:
        if type(value) is Term:
            return (
                self._world.find_group(value.sort).cls
                if is_node(value)
                else int
                if value.sort is INT
                else bool
            )
        if type(value) in (Record, Collection):
            return str if value.cls is NodeName else value.cls
        return type(value)

    def _expand_case(self, whole: Expression, depth: int) -> Iterator[Expression]:
        value = whole.value
        if type(value) is Record and value.cls is not NodeName:
            names = list_field_names(RecordKind(value.cls, len(value.values)))
            for name, field in zip(names, value.values, strict=True):
                if not (type(field) is Term and field.sort.size == 1) and not is_constant(field):
                    text = f"{whole.text}[{name}]" if type(name) is int else f"{whole.text}.{name}"
                    word = whole.word if type(name) is int or name in ("src", "dst") else str(name)
                    yield from self.expand(
                        replace(whole, text=text, value=field, word=word, process=""), depth
                    )
        elif is_node(value) and depth < 2 and (value.sort.size != 1 or whole.weight < 0):
            group = self._world.find_group(value.sort)
            owner = replace(whole, weight=whole.weight + (_INDIRECT_WEIGHT if depth else _FIELD_WEIGHT))
            for declared in self._world.variables.values():
                if declared.nodes is group:
                    held = put(self._system.state[declared], {group.owner: value})
                    yield from self.expand(self._read(owner, declared, held), depth + 1)
            if self._world.uses_names and not depth:
                yield replace(whole, text=f"{whole.text}.name", value=Record(NodeName, (value,)), word="name")

    def list_entries(self, table: Expression, keys: Sequence[Expression]) -> Iterator[Expression]:
        """Yield the entries of a dict, with their parts, for its constant keys and for some expressions."""
        for part in table.value.parts:
            for key in self.list_keys_like(part.value.values[0], keys):
                is_present, value = look_up(table.value, key.value)
                if value is NOTHING:
                    continue
                entry = Expression(
                    f"{table.text}[{key.text}]",
                    value,
                    table.word,
                    table.objects | key.objects,
                    table.weight + max(key.weight, 0) + 0.1,
                    table.guards,
                    table.condition,
                )
                if is_present is not TRUE:
                    entry = entry.guarded(f"{key.text} in {table.text}", is_present, value)
                yield from self.expand(entry, depth=1)

    def list_keys_like(self, pattern: Value, options: Sequence[Expression]) -> list[Expression]:
        """Return the expressions that can equal a key or member, including tuples of the options."""
        if (fixed := self.describe_constant(pattern)) is not None:
            return [fixed]
        found = [one for one in options if kind_of(one.value) == kind_of(pattern)]
        if type(pattern) is Record and pattern.cls is tuple and 1 < len(pattern.values) < 4:
            tuples: list[tuple[Expression, ...]] = [()]
            for field in pattern.values:
                alike = [one for _, case in cases(field) for one in self.list_keys_like(case, options)]
                tuples = [(*chosen, one) for chosen in tuples for one in alike]
            found += [_make_tuple_of(chosen) for chosen in tuples]
        return found


def _make_tuple_of(fields: Sequence[Expression]) -> Expression:
    return Expression(
        f"({', '.join(one.text for one in fields)})",
        Record(tuple, tuple(one.value for one in fields)),
        "",
        frozenset().union(*(one.objects for one in fields)),
        sum(max(one.weight, 0) for one in fields),
    )
