"""The nodes, domains and variables that `setup` declares."""

from collections.abc import Hashable
from dataclasses import dataclass
from itertools import combinations, product
from types import UnionType
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, Union, get_args, get_origin

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.quantifiers import enumerate_range
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    TRUE,
    Op,
    Sort,
    SortKind,
    Term,
    both,
    constant,
    element,
    make,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.constants import lift
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    Collection,
    Part,
    make_tuple,
)
from dscheck.common.annotations import list_layers

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.notation.variables import Variable

_MAX_LISTED_MEMBERS: Final = 8
"""The subsets of this many constants are listed one by one."""


@dataclass(eq=False)
class Nodes:
    """The nodes of one call of `make`."""

    cls: type[Node]
    prefix: str
    sort: Sort
    owner: Term
    """The node in terms of which the store has their variables."""

    @property
    def count(self) -> Term:
        assert self.sort.count is not None
        return self.sort.count

    def list_all(self) -> list[Part]:
        if self.sort.size:
            return [Part((), TRUE, constant(position, self.sort)) for position in range(self.sort.size)]
        node = variable(self.sort)
        return [Part((node,), TRUE, node)]


@dataclass(eq=False)
class StateVariable:
    """A variable or another attribute, of the model or of some nodes."""

    nodes: Nodes | None
    name: str
    declaration: Variable | None = None
    is_constant: bool = False
    is_counter: bool = False
    """Whether it is a counter, or a table of counters."""
    keys: Collection | None = None
    """The keys, if the variable is a table."""
    universe: Collection | None = None
    """The only values that it may have as members, if it is a set or a table of sets."""
    process: Process | None = None


class Channel(NamedTuple):
    cls: Any
    """The class of its messages. mypy would take `type[Message]` for unhashable."""
    source: Nodes | None
    destination: Nodes


class World:
    """The groups of nodes, the domains and the variables of one model, as symbolic values."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.groups: list[Nodes] = []
        """In order of creation."""
        self.domains: dict[Any, Collection] = {}
        self.variables: dict[tuple[Nodes | None, str], StateVariable] = {}
        self.assumptions: list[Term] = []
        """What the free parameters satisfy in every valid instance."""
        self.budgets = {name for name, one in model.parameters().items() if one.fault}
        self.in_setup = True
        self.has_tables = False
        """Whether the keys of a table were listed. They would lack any later node."""
        self.uses_names = False
        """Whether a method reads the name of a node."""
        self.meanings: dict[Hashable, Any] = {}
        """A cache for `counting.simplify_comparison`."""
        self._subsets: dict[Sort, Sort] = {}
        self._choices: dict[int, Sort] = {}

    def find_group(self, sort: Sort) -> Nodes:
        return next(group for group in self.groups if group.sort is sort)

    def list_nodes(self, cls: type) -> Collection:
        groups = [group for group in self.groups if issubclass(group.cls, cls)]
        return Collection(list, [part for group in groups for part in group.list_all()], is_ordered=True)

    def find_subsets(self, nodes: Sort) -> Sort:
        if nodes not in self._subsets:
            self._subsets[nodes] = Sort(f"Set.{nodes.name}", SortKind.SUBSET, members=nodes)
        return self._subsets[nodes]

    def find_choices(self, count: int) -> Sort:
        return self._choices.setdefault(count, Sort(f"Choice{count}", SortKind.CHOICE, count))

    def list_values(self, annotation: Any) -> Collection:
        """Return the values of a finite type, as `enumerate_range` lists them in one instance."""
        layers = list_layers(annotation)
        for layer in layers:
            if isinstance(layer, Hashable) and layer in self.domains:
                return self.domains[layer]
        annotation = layers[-1]
        origin, arguments = get_origin(annotation), get_args(annotation)
        if isinstance(cls := origin or annotation, type) and issubclass(cls, Node):
            return list_any_of([group for group in self.groups if issubclass(group.cls, cls)])
        if origin in (Union, UnionType):
            return Collection(set, [part for one in arguments for part in self.list_values(one).renamed()])
        if origin is tuple:
            return multiply([self.list_values(one) for one in arguments])
        if origin is frozenset:
            return self._list_subsets(self.list_values(arguments[0]))
        if origin not in (None, Literal):
            raise Unsupported(f"the type {annotation}")
        return self._list_constants(annotation)

    def _list_constants(self, annotation: Any) -> Collection:
        if (values := enumerate_range(annotation, self.model.layout)) is None:
            raise Unsupported("a parameter whose type is not finite")
        return Collection(set, [Part((), TRUE, lift(one)) for one in values])

    def _list_subsets(self, members: Collection) -> Collection:
        if len(members.parts) == 1 and is_any_node(members.parts[0]):
            nodes = members.parts[0].value.sort
            subset, node = variable(self.find_subsets(nodes)), variable(nodes)
            content = Collection(frozenset, [Part((node,), make(Op.HAS, (subset, node), BOOL), node)])
            return Collection(set, [Part((subset,), TRUE, content)])
        if len(members.parts) > _MAX_LISTED_MEMBERS or any(part.variables for part in members.parts):
            raise Unsupported("the subsets of a domain that is large, or depends on a free parameter")
        sizes = range(len(members.parts) + 1)
        subsets = (Collection(frozenset, one) for size in sizes for one in combinations(members.parts, size))
        return Collection(set, [Part((), TRUE, one) for one in subsets])


def is_any_node(part: Part) -> bool:
    """Return whether a part has all nodes of one group."""
    node = part.value
    if type(node) is not Term or node.sort.kind is not SortKind.NODE or part.condition is not TRUE:
        return False
    return node.sort.size == 1 or part.variables == (node,)


def list_any_of(groups: list[Nodes]) -> Collection:
    """Return the nodes without their order, with one part for each group."""
    elements = [element(group.sort) for group in groups]
    return Collection(set, [Part(variables, TRUE, node) for variables, node in elements])


def multiply(factors: list[Collection]) -> Collection:
    """Return the Cartesian product, as a list of tuples."""
    parts = [
        Part(
            tuple(one for part in chosen for one in part.variables),
            both(*(part.condition for part in chosen)),
            make_tuple(*(part.value for part in chosen)),
        )
        for chosen in product(*(list(factor.renamed()) for factor in factors))
    ]
    return Collection(list, parts, may_repeat=any(factor.may_repeat for factor in factors))
