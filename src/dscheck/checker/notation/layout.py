"""The layout of a model's state: its nodes, and every place.

With the servers s1 and s2, these variables of `Server` give s1 the following places:

    term: int = var(0)                       s1.term
    next: dict[Server, int] = var(each(1))   s1.next[s1], s1.next[s2]                a table
    votes: set[Server] = var(set())          s1.votes has s1, s1.votes has s2        each is True or False
    seen: set[int] = var(set())              s1.seen has 7, once a method uses 7     an open set
    locks: dict[str, int] = var({})          s1.locks['a'], once a method uses 'a'

Faults have places too: the remaining budgets, whether each node is up, and the current partition. A higher
precision adds places for the order of a table's keys, and for the containers that variables share.

The first run of `setup` uses a `DraftLayout`, since the real one can be built only when all nodes are known.
"""

from collections import OrderedDict
from collections.abc import Container, Hashable, Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from operator import attrgetter
from threading import RLock
from typing import TYPE_CHECKING, Any, NamedTuple, get_args

from dscheck._engine import Packed, Sharing
from dscheck.checker.notation import values
from dscheck.checker.notation.annotations import require_known, resolve_variable
from dscheck.checker.notation.code_index.bindings import NamedObjects
from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.code_index.proxy_uses import ProxyUses
from dscheck.checker.notation.codec import is_packed
from dscheck.checker.notation.constants import check_settings
from dscheck.checker.notation.global_objects import Globals
from dscheck.checker.notation.held_objects import Target
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.marks import Declared, list_remote_methods
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.node_methods import list_declared
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.precision import (
    HolderName,
    NeedsPrecision,
    Precision,
    QualifiedLabel,
    label_variable,
    requested_precision,
)
from dscheck.checker.notation.processes.calls import caller
from dscheck.checker.notation.processes.one_way import has_one_way_methods
from dscheck.checker.notation.processes.registry import Processes, hide_frames
from dscheck.checker.notation.quantifiers import enumerate_range, suggest_finite_type, universe
from dscheck.checker.notation.real_objects import load_links
from dscheck.checker.notation.run import Collection, Place, Run, name_holder
from dscheck.checker.notation.singleton_watch import SingletonWatch
from dscheck.checker.notation.stand_ins import PlainConstants, current_replacement
from dscheck.checker.notation.tables import DICT_ADVICE
from dscheck.checker.notation.variables import (
    DictVariable,
    SetVariable,
    TableVariable,
    Variable,
    require_whole,
    variables_of,
)
from dscheck.common.annotations import unwrap
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


class InitialState(NamedTuple):
    """The result of one run of `setup`."""

    values: dict[Place, Any]
    """The values that differ from the declared initial values."""
    sent: tuple[Message, ...] = ()
    """The messages in flight, in the order of sending."""
    orders: tuple[tuple[Collection, tuple[Any, ...]], ...] = ()
    """The order of the keys in each dict variable that `setup` has changed."""


class Layout:
    """The places of one model. Only dicts and open sets, whose members are not listed, add places later."""

    def __init__(
        self,
        model: Model,
        nodes: Sequence[Node],
        domains: dict[Any, tuple[Any, ...]],
        assigned: Iterable[Any] = (),
    ) -> None:
        """`assigned` has the values that the first run of `setup` has given to variables."""
        self.model = model
        self.nodes = nodes
        """In order of creation."""
        self.domains = domains
        self.precision = requested_precision.get()
        self.sharing = Sharing()
        """What all runs so far have shown about shared containers."""
        self.code = ModelCode((model, *nodes), [*domains.values(), *assigned], self.precision)
        self.named = NamedObjects(self.code)
        self.proxy_uses = ProxyUses(self.code)
        self.singletons = SingletonWatch(self)
        self.globals = Globals(self)
        self.type_substitutes = self.proxy_uses.find_type_substitutes()
        # A `type` that cannot be replaced may get any variable.
        self._exposed = None if self.type_substitutes.kept_in else self.proxy_uses.exposed_names
        self.plain_constants = PlainConstants(self, self.code.may_use)
        self._whole_variables: dict[Variable, Variable] = {}
        self.links: Place | None = None
        """Holds the variables that share containers; exists only if the precision keeps sharing."""
        self.table_orders: dict[tuple[Any, str], Place] = {}
        """For the tables that keep the order of their keys, by owner and name: the place that holds it."""
        self.reordered_in_setup: set[HolderName] = set()
        """The other tables to which `setup` assigns a dict with the keys in another order."""
        self.has_sealed_members = False
        """Whether a set or dict has had a message with containers as a member."""
        self.budgets: dict[str, Place] = {}
        self.up: dict[Node, Place] = {}
        """The place of each node's up flag; empty without a restart budget."""
        self.partition: Place | None = None
        """Holds one side of the partition (a frozenset of nodes) or None; exists only with its budget."""
        self.repeated_starts: list[InitialState] = []
        """The results of `setup` that equal an earlier one, and so are no further initial states.

        They are kept for the check of models that compare values with `is`, which could distinguish them.
        """
        self.starts: list[InitialState] = []
        self.lock = RLock()
        """Held while a method of the model runs.

        Direct runs replace some attributes of the nodes, which another thread must not see.
        """
        self._present = frozenset(nodes)
        # Three indexes of the places, which differ in how they compare a table's key or a set's element.
        self._places: dict[tuple[Hashable, ...], Place] = {}  # keyed by `values.key`, so 1 is not True
        self._equal: dict[tuple[Hashable, ...], Place] = {}  # keyed by Python's `==`
        self._identical: dict[tuple[int, str, int], Place] = {}  # keyed by ids, which are cheap to hash
        self._collections: dict[Place, Collection] = {}
        self._keys: dict[tuple[Any, str], tuple[Any, ...]] = {}  # of each table, by its owner and name
        self._builtin_defaults: dict[Place, Any] = {}  # for the places that are not variables
        self._universe_places: dict[Collection, list[tuple[Any, Place]]] = {}
        self._whole_places: dict[tuple[Any, str], Place] = {}  # of the tables, by owner and name
        self._sites: dict[Any, int] = {}
        self.declared: list[Declared] = []
        """The marked methods of the model and of its nodes."""
        self.remote_nodes: list[Node] = []
        """The nodes that have a @remote method."""
        self.has_one_way_calls = False
        self.crash_counts: dict[Node, Place] = {}
        """The place of each node's number of crashes; empty unless the model uses `caller()` or @one_way."""
        self.processes = Processes()
        self.places = tuple(self._build_places())
        """The places that exist from the start: budgets, the model's variables, then node by node."""
        self.collections = tuple(self._collections.values())
        self.referenced = self._list_referable(self.precision.referenced)

    def update_code(self) -> None:
        """Index the code again, with all initial states. Its globals may also have changed since set-up."""
        distinct: dict[Hashable, Any] = {}
        for start in self.starts:
            for value in (*start.values.values(), *start.sent):
                if type(value) in values.SCALARS:
                    continue
                # Thousands of initial lists and entries are mostly combinations of a few items.
                items: Any = value if type(value) in (Items, tuple) else (value,)
                for one in items:
                    distinct[one if type(one) is Packed else id(one)] = one
        keys = [place.key for place in self._places.values()]
        classes = sorted(self.singletons.classes, key=attrgetter("__name__"))
        stored = [*self.domains.values(), *distinct.values(), *keys, *classes]
        self.code = ModelCode((self.model, *self.nodes), stored, self.precision)

    def can_happen(self, fault: str) -> bool:
        """Return whether the budget of a fault is positive in some initial state."""
        if (budget := self.budgets.get(fault)) is None:
            return False
        return any(start.values.get(budget, self.default(budget)) > 0 for start in self.starts)

    def all[N: Node](self, node_class: type[N]) -> list[N]:
        return [node for node in self.nodes if isinstance(node, node_class)]

    def check_present(self, node: Node) -> None:
        if node not in self._present:
            reason = "was removed in setup" if node.layout.model is self.model else "belongs to another model"
            raise ModelError(
                f"{node} {reason}, so it has no state; use one of self.all({type(node).__name__})"
            )

    def place(self, owner: Any, name: str, key: Hashable = None) -> Place:
        """Return the place of a variable or table entry. Raises ModelError if there is none.

        A set or dict as a whole has a place too. That holds no value, and only serves to find its
        `Collection`.
        """
        place = self._identical.get((id(owner), name, id(key)))
        # In a copy of the layout, the ids are those of the original's objects, so a match must be confirmed.
        if place is not None and place.owner is owner and place.key is key:
            return place
        return self.find_place(owner, name, key) or self._handle_missing(owner, name, key)

    def find_place(self, owner: Any, name: str, key: Hashable = None) -> Place | None:
        """Return the place of a variable or table entry; None if this layout has no such place."""
        return self._places.get((owner, name, values.key(key))) or self._equal.get((owner, name, key))

    def collection(self, owner: Any, name: str, key: Hashable = None) -> Collection:
        return self._collections[self.place(owner, name, key)]

    def keys(self, owner: Any, name: str) -> tuple[Any, ...]:
        return self._keys[owner, name]

    def whole_place(self, target: Target) -> Place:
        """Return the place that stands for a whole variable, even a table."""
        owner, name = target.owner, target.name
        if not isinstance(target.variable, TableVariable):
            return self.place(owner, name)
        return self._whole_places.setdefault((owner, name), Place(owner, name))

    def find_site(self, holder: Place | Collection | Target, child: Hashable = ...) -> int:
        """Return the site, in `sharing`, of a variable or table entry, or of its item or entry `child`."""
        if (site := self._sites.get(holder)) is None:
            site = self.sharing.root(name_holder(holder))
            site = self._sites[holder] = site if holder.key is None else self.sharing.entry(site, holder.key)
        return site if child is ... else self.sharing.entry(site, child)

    def find_tuple_site(self, targets: tuple[Target, ...]) -> int:
        """Return the site of a tuple with the objects of these variables."""
        if targets not in self._sites:
            self._sites[targets] = self.sharing.add_tuple(list(map(self.find_site, targets)))
        return self._sites[targets]

    def check_sharing(self) -> None:
        """Raise if a run may have changed a container in a way that Python would show elsewhere too.

        Raises:
            NeedsPrecision: States can record that, but these do not.
            ModelError: They cannot.
        """
        self.singletons.check()
        self.globals.check()
        for reason, *sites in self.sharing.conflicts:
            if reason == "shared" and self.precision.keeps_sharing:
                continue
            first, second, changed = map(hide_frames, sites)
            if reason == "global":
                self.globals.check(first, changed)
                raise ModelError(
                    f"steps store one object from outside the state in {first}, and {changed} is changed in "
                    "place or compared by identity, so a copy would differ; store a deepcopy(...) of it, or "
                    "give it a name in a module"
                )
            if reason == "cached":
                raise ModelError(
                    f"the record in {first} has a cached_property, and {changed} is changed in place, which "
                    "would leave the cached result outdated; write @property"
                )
            if reason == "shared":
                holders = f"two of {first}" if first == second else f"{first} and {second}"
                raise NeedsPrecision(
                    f"{holders} refer to one object, and {changed} is changed in place, which would change "
                    "both; store a copy, such as deepcopy(...)",
                    self._choose_sharing(sites[:2]),
                )

    def _choose_sharing(self, sites: Sequence[str]) -> Precision:
        """Return the cheapest precision that may record that these two sites share a container."""
        names = frozenset(map(name_holder, self._list_referable(sites))) - self.precision.referenced
        if names and any(hide_frames(site) != site for site in sites):
            return Precision(referenced=names, keeps_all_orders=True)  # the states are those of sharing
        return Precision(keeps_sharing=True)

    def _list_referable(self, names: Container[str]) -> list[Place]:
        named = (
            place
            for place in self.places
            if name_holder(place) in names and place not in self._builtin_defaults
        )
        return [
            one
            for one in named
            if type(self.variable(one.owner, one.name)) is Variable and self.is_durable(one)
        ]

    def variable(self, owner: Any, name: str) -> Variable:
        """Return the declared variable, or the one that replaces it if it is in `Precision.whole`."""
        declared: Variable = getattr(type(owner), name)
        if not self.precision.whole or label_variable(owner, name) not in self.precision.whole:
            return declared
        if declared not in self._whole_variables:
            self._whole_variables[declared] = declared.as_whole()
        return self._whole_variables[declared]

    def list_variables(self, owner: Any) -> dict[str, Variable]:
        """Return the declared variables of the model or a node, and those of its processes."""
        names = (place.name for place in self.processes.places if place.owner is owner)
        return variables_of(type(owner)) | {name: getattr(type(owner), name) for name in names}

    def check_mutable_member(self, collection: Collection, element: Any) -> None:
        """Raise NeedsPrecision for a member or key that a state can hold, but that can have no place."""
        if collection.universe is None and is_packed(element):
            try:
                hash(element)
            except TypeError:
                return
            require_whole(collection.owner, collection.name, f"{values.format_value(element)} is mutable")

    def has_real_object(self, owner: Any, name: str) -> bool:
        """Return whether a container variable gives the current run a built-in container, and no proxy."""
        if self.shuns_proxies(name):
            return True
        precision, replacement = self.precision, current_replacement.get()
        if not (precision.real or precision.exact or replacement):
            return False
        if (label := label_variable(owner, name)) in precision.real or label in precision.exact:
            return True
        if replacement is None or label in self._unmergeable:
            return False
        return replacement.replaces("real", label)

    def shuns_proxies(self, name: str) -> bool:
        """Return whether the variables of this name have real objects before any run has needed them."""
        return self.precision.has_real_objects or self._exposed is None or name in self._exposed

    @cached_property
    def _unmergeable(self) -> set[QualifiedLabel]:
        """The tables and sets whose annotation lists equal values, which a built-in container would merge."""
        listed = [((one.owner, one.name), one.universe or ()) for one in self.collections]
        return {
            label_variable(*variable)
            for variable, members in (*listed, *self._keys.items())
            if len(set(members)) < len(members)
        }

    def begin_run(self, run: Run) -> None:
        """Prepare what a method can use without reading a variable. Only real objects need that."""
        if self.precision.globals:
            run.bindings.at_end.append(self.globals.lend())
            # A step may have to read something else first, such as its message. `Declared.call` loads them.
            if run.is_setup or run.is_read_only(self):
                load_links(run, self)

    def member_place(self, collection: Collection, element: Hashable) -> Place:
        """Return the place of an element or key. In an open set or dict, it is created at the first use.

        An element may equal a known one that has another type, as True equals 1. A set with a universe then
        uses the known one's place, since its annotation says which type is meant. An open set or a dict
        raises ModelError.
        """
        if place := self._places.get((collection, values.key(element))):
            return place
        equal = self._equal.get((collection, element))
        is_sealed = isinstance(element, Message) and vars(element).get("_packed") is not None
        if equal is None:
            self.has_sealed_members |= is_sealed
            return self._add_member(collection, element)
        if collection.universe is None and not is_sealed:  # equal messages may differ in the order of keys
            # Of 1 and True, a built-in set keeps the one added first. A state does not record that order.
            is_same_type = type(element) is type(equal.key) and not isinstance(element, tuple)
            kind = "form" if is_same_type else "type"
            advice = f"use one {kind} of keys"
            if collection.empty is None:
                advice = f"put only one {kind} into the set"
            raise ModelError(
                f"{collection}: {values.format_value(element)} equals {values.format_value(equal.key)} in "
                f"Python, but has another {kind}; {advice}"
            )
        return equal

    def list_universe_places(self, collection: Collection) -> list[tuple[Any, Place]]:
        """Return each possible member of a set that has a universe, with its place."""
        if collection not in self._universe_places:
            places = [(one, self.member_place(collection, one)) for one in collection.universe or ()]
            self._universe_places[collection] = places
        return self._universe_places[collection]

    def can_hold(self, collection: Collection, element: Hashable) -> bool:
        return (
            collection.universe is None
            or (collection, values.key(element)) in self._places
            or (collection, element) in self._equal
        )

    def member_places(self, collection: Collection) -> list[Place]:
        """Return the places of a set's elements so far, in the order of its universe, or else sorted."""
        places = [place for place in self._places.values() if place.within is collection]
        if collection.universe is None:
            places.sort(key=lambda place: values.order(place.key))
        return places

    def default(self, place: Place) -> Any:
        """Return the declared initial value, to which a crash resets a volatile place."""
        if place in self._builtin_defaults:
            return self._builtin_defaults[place]
        if process := self.processes.find_owner(place):
            return process.initial
        return self.variable(place.owner, place.name).initial_at(place)

    def is_durable(self, target: Place | Collection) -> bool:
        return target in self._builtin_defaults or getattr(type(target.owner), target.name).durable

    # -- construction

    def _build_places(self) -> list[Place]:
        self.declared = list_declared(type(self.model), self.nodes)
        remote_classes = set(filter(list_remote_methods, set(map(type, self.nodes))))
        self.remote_nodes = [node for node in self.nodes if type(node) in remote_classes]
        self.has_one_way_calls = any(map(has_one_way_methods, self.remote_nodes))
        for node in self.remote_nodes:
            check_settings(node)
        places = self._add_budgets()
        if "partition" in self.budgets:
            self.partition = self._add_builtin("partition", self.model, None)
            places.append(self.partition)
        if self.precision.keeps_sharing:
            self.links = self._add_builtin("sharing", self.model, None)
            places.append(self.links)
        places += self._add_variables(self.model)
        for node in self.nodes:
            if "restart" in self.budgets:
                self.up[node] = self._add_builtin("up", node, True)
                places.append(self.up[node])
            if "crash" in self.budgets and (self.has_one_way_calls or id(caller) in self.code.with_setup):
                self.crash_counts[node] = place = self._add(node, "times crashed")
                self._builtin_defaults[place] = 0
                places.append(place)
            places += self._add_variables(node)
        return places + self._add_processes()

    def _add_processes(self) -> list[Place]:
        for declared in self.declared:
            if declared.is_process:
                from dscheck.checker.notation.processes.instances import Process

                process = Process(declared, self)
                self.processes.add(process, process.list_places(self.model))
        for place, process in self.processes.places.items():
            if process.is_table:
                table = place.owner, place.name
                self._keys[table] = (*self._keys.get(table, ()), place.key)
        return list(map(self._add_place, self.processes.places))

    def _add_budgets(self) -> list[Place]:
        for name, variable in variables_of(type(self.model)).items():
            if isinstance(variable, FaultBudget):
                self.budgets[variable.fault] = place = self._add(self.model, name)
                self._builtin_defaults[place] = self.model.params[name]
        return list(self.budgets.values())

    def _add_builtin(self, name: str, owner: Model | Node, default: Any) -> Place:
        place = Place(owner, name)
        self._builtin_defaults[place] = default
        return place

    def _add_variables(self, owner: Model | Node) -> list[Place]:
        return [
            place
            for name, variable in variables_of(type(owner)).items()
            if not isinstance(variable, FaultBudget)
            for place in self._add_variable(owner, name, self.variable(owner, name))
        ]

    def _add_variable(self, owner: Model | Node, name: str, variable: Variable) -> Sequence[Place]:
        arguments = self._type_arguments(owner, name)
        if not isinstance(variable, TableVariable):
            return self._add_places(self._add(owner, name), variable, arguments)
        keys = self._table_keys(owner, name)
        self._keys[owner, name] = declared = tuple(variable.declared) or keys
        # For `dict[Server, set[int]]`, each entry is a `set[int]`, whose arguments are `(int,)`.
        entry_arguments = _list_limits(arguments[1]) if len(arguments) > 1 else ()
        places: list[Place] = []
        for key in keys:
            places += self._add_places(self._add(owner, name, key), variable.entry(key), entry_arguments)
        if name_holder(Target(owner, variable)) in self.precision.ordered:
            self.table_orders[owner, name] = self._add_builtin(f"{name} keys", owner, declared)
            places.append(self.table_orders[owner, name])
        return places

    def _add_places(self, place: Place, variable: Variable, arguments: Sequence[Any]) -> Sequence[Place]:
        """Return the place of a variable or entry; for a set or dict, add and return those of its members.

        `arguments` are those of its annotation, such as `(Server,)` for `set[Server]`.
        """
        if not isinstance(variable, SetVariable | DictVariable):
            return [place]
        is_annotated_set = bool(arguments) and variable.empty is None
        elements = universe(arguments[0], self) if is_annotated_set else None
        if elements is not None:
            _check_initial(f"{type(place.owner).__name__}.{place.name}", variable.initial, elements)
        collection = Collection(place.owner, place.name, elements, place.key)
        if (empty := variable.empty) is not None:
            has_positions = isinstance(empty, OrderedDict) or self.precision.keeps_order(name_holder(place))
            is_counted = variable.counts_order and self.precision.keeps_all_orders
            is_unordered = variable.is_unordered and not is_counted
            collection = replace(
                collection,
                empty=empty,
                has_positions=has_positions and not is_unordered,
                is_unordered=is_unordered,
                declared_keys=tuple(variable.initial),
            )
        self._collections[place] = collection
        # An open set or a dict starts with places for its initial members only.
        members = values.in_order(variable.initial) if elements is None else elements
        return [self._add_member(collection, element) for element in members]

    def _add(self, owner: Any, name: str, key: Hashable = None) -> Place:
        return self._add_place(Place(owner, name, key))

    def _add_place(self, place: Place) -> Place:
        self._identical[id(place.owner), place.name, id(place.key)] = place
        return self._register(place, place.owner, place.name)

    def _add_member(self, collection: Collection, element: Hashable) -> Place:
        if not values.is_value(element):
            self.check_mutable_member(collection, element)
        place = Place(collection.owner, collection.name, element, collection)
        return self._register(place, collection)

    def _register(self, place: Place, *prefix: Hashable) -> Place:
        self._places[*prefix, values.key(place.key)] = place
        self._equal.setdefault((*prefix, place.key), place)
        return place

    def _table_keys(self, owner: Model | Node, name: str) -> tuple[Any, ...]:
        """Return the keys that the annotation or the initial dict gives. If both do, they must agree."""
        arguments = self._type_arguments(owner, name)
        declared_keys = tuple(getattr(type(owner), name).declared)
        # `each(...)` declares no keys. Ranges, subsets and tuples of these are listed only if the annotation
        # is the sole source of the keys.
        list_keys = universe if declared_keys else enumerate_range
        keys = list_keys(arguments[0], self) if arguments else None
        if keys is None and not declared_keys:
            cls = type(owner)
            annotation = arguments[0] if arguments else self._resolve_type(owner, name)
            require_known(annotation, f"{cls.__name__}.{name}")
            advice = (
                suggest_finite_type(arguments[0]) if arguments else f"write `{name}: dict[Server, int] = ...`"
            )
            raise ModelError(f"{cls.__name__}.{name}: the keys of the table are unknown; {advice}")
        if (
            keys is not None
            and declared_keys
            and {*map(values.key, keys)} != {*map(values.key, declared_keys)}
        ):
            allowed = ", ".join(map(repr, keys))
            raise ModelError(
                f"{type(owner).__name__}.{name}: the annotation gives the keys {allowed}; "
                f"write an initial value for every key, use each(...), or {DICT_ADVICE}"
            )
        return keys or declared_keys

    def _type_arguments(self, owner: Model | Node, name: str) -> tuple[Any, ...]:
        annotation, variable = self._resolve_type(owner, name), getattr(type(owner), name)
        needs_keys = isinstance(variable, TableVariable) and not variable.declared
        return get_args(unwrap(annotation)) if needs_keys else _list_limits(annotation)

    def _resolve_type(self, owner: Model | Node, name: str) -> Any:
        return resolve_variable(type(owner), name, type(self.model), self.domains)

    # -- missing places

    def _handle_missing(self, owner: Any, name: str, key: Hashable) -> Place:
        if isinstance(owner, Node):
            self.check_present(owner)
        keys = ", ".join(map(repr, self._keys[owner, name]))
        raise ModelError(
            f"{owner}.{name}[{key!r}]: there is no such entry; the keys are {keys}; use one of these, "
            f"or {DICT_ADVICE}"
        )


class DraftLayout(Layout):
    """The layout of the first run of `setup`: the nodes are not all created yet, so any place is accepted."""

    def _build_places(self) -> list[Place]:
        return self._add_budgets()

    def keys(self, owner: Any, name: str) -> tuple[Any, ...]:
        return tuple(getattr(type(owner), name).declared) or self._table_keys(owner, name)

    def collection(self, owner: Any, name: str, key: Hashable = None) -> Collection:
        place = self.place(owner, name, key)
        if place not in self._collections:
            variable = self.variable(place.owner, place.name)
            self._add_places(
                place, variable.entry(key) if isinstance(variable, TableVariable) else variable, ()
            )
        return self._collections[place]

    def _handle_missing(self, owner: Any, name: str, key: Hashable) -> Place:
        return self._add(owner, name, key)

    def check_present(self, node: Node) -> None:
        """Accept any node; the final layout checks it."""


def _check_initial(context: str, initial: Iterable[Any], elements: Sequence[Any]) -> None:
    for member in values.in_order(initial):
        if values.key(member) not in map(values.key, elements):
            allowed = ", ".join(map(repr, elements))
            raise ModelError(
                f"{context}: the annotation does not allow the member {member!r}; write one of {allowed}"
            )


def _list_limits(annotation: Any) -> tuple[Any, ...]:
    """Return the type arguments that limit a set's elements, or a table's listed keys.

    Behind an alias there are none.
    """
    return get_args(annotation) if unwrap(annotation) is annotation else ()
