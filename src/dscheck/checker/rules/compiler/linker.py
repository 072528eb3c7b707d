"""`Linker`: the callbacks of the engine's `Compiler`, which asks for each thing when a run first needs it.

For `require(self.has_quorum(s))` in the action `lead(s1)`, it calls:

1. `prepare` and `start`, which give the function `lead` and its arguments;
2. `find_callee`, which translates `lead`;
3. `find_member` for `self.has_quorum`, and `find_callee` again.

A callback raises NotCompiled if runs that get there must fall back. The engine keeps every answer.
"""

import inspect
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, MutableSequence, Sequence
from enum import Enum
from functools import _lru_cache_wrapper, cached_property
from itertools import zip_longest
from operator import sub
from types import (
    BuiltinFunctionType,
    ClassMethodDescriptorType,
    FunctionType,
    MemberDescriptorType,
    ModuleType,
)
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NewType

from dscheck._engine import Compiler, NotCompiled, freeze
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.messages import unseal
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.run import Disabled
from dscheck.checker.notation.shapes import Part, ResizableShape, Shape
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.notation.values import in_order
from dscheck.checker.notation.variables import Variable
from dscheck.checker.rules.compiler import functions, objects, substitutes
from dscheck.checker.rules.compiler.code import Function, Locations
from dscheck.checker.rules.compiler.lowering import lower_function, lower_generator_call
from dscheck.checker.rules.compiler.network import CompiledNetwork
from dscheck.checker.rules.compiler.stored_values import CompiledValues, unpack_stored
from dscheck.checker.rules.instance_methods import find_function, returns_bool
from dscheck.checker.rules.instances import STEPS, begin_step
from dscheck.checker.rules.profiler import Fallback
from dscheck.checker.rules.purity import Purity
from dscheck.checker.rules.slot import View
from dscheck.common.errors import recording_raised

if TYPE_CHECKING:
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.cells import Cell
    from dscheck.checker.rules.direct.direct_run import DirectRun
    from dscheck.checker.rules.direct.results import Results
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.slot import Slot

_ABSENT: Final = object()
_PLAIN_GETTERS: Final = (object.__getattribute__, type.__getattribute__, ModuleType.__getattribute__)


class Counts(NamedTuple):
    """Some runs of a method."""

    tree: int
    """One of its trees."""
    compiled: int
    compared: int
    """How many of the compiled runs CPython has repeated."""
    inline: int
    """An estimate of the further compiled runs, which the search has made without a query."""
    fallbacks: tuple[Fallback, ...]
    """All so far."""


class Linker:
    def __init__(
        self, system: CompiledModel, run: DirectRun, results: Results, *, compares_all: bool
    ) -> None:
        self._system, self._run, self._results = system, run, results
        self._attributes = {id(owner): vars(owner) for owner in run.cells.writers}
        """The attributes of the model and its nodes. During direct runs, they have others."""
        self._locations = Locations()
        self._methods: dict[Hashable, int] = {}
        self._predicates: dict[Hashable, Any] = {}
        self._trees: list[int] = []
        """The first of each method."""
        self._counts: list[tuple[int, int, int]] = []
        """The last result of `Compiler.count_calls`."""
        self._shared: list[Slot] = []
        """The slots with values that only the engine has."""
        self._events: list[Event] = []
        known = objects.Objects()
        self.describe, self.describe_atom, self.build = known.describe, known.describe_atom, objects.build
        self._network = network = CompiledNetwork(system.model, run)
        self.describe_network, self.find_network_cell = network.describe, network.find_slot_cell
        self.compiler = Compiler(self, run.cells.state, compares_all)

    # -- code

    def find_known(self, name: str) -> Any:
        return functions.KNOWN[name]

    def prepare(self, tree: int) -> tuple[int, bool, int | None, list[int]]:
        """Return the method's number, whether it is a step, the leaf of True, and the slots for `start`."""
        system, instance = self._system, self._system.instances[tree]
        if instance.repeats_steps or not (instance.kind in (*STEPS, "leads_to") or returns_bool(instance)):
            raise NotCompiled("this kind of method is not compiled")
        method = self._methods.setdefault(instance.method, len(self._methods))
        if method == len(self._trees):
            self._trees.append(tree)
        layout, slots = system.model.layout, system.encoding.slots
        nodes = instance.args if instance.delivery is None else (instance.delivery.dst,)
        places = [layout.up[node] for node in nodes if isinstance(node, Node) and node in layout.up]
        read = [slots[place].number for place in places if instance.kind in STEPS]
        if instance.delivery is not None:
            observed = instance.delivery.presence.subject
            read.append((observed.slot if isinstance(observed, View) else observed).number)
        if layout.partition and (instance.delivery is not None or instance.takes_batch):
            read.append(slots[layout.partition].number)
        self._run.cells.add_new_slots()
        if_true = system.encode_result(instance, 1) if returns_bool(instance) else None
        return method, instance.kind in STEPS, if_true, read

    def start(self, tree: int) -> tuple[Any, Sequence[Any], str, Sequence[Any]] | None:
        """Return the function of a tree, its arguments and what it receives; None if it is disabled now."""
        model, instance = self._system.model, self._system.instances[tree]
        if instance.kind not in STEPS:
            return self._find_predicate(tree), (model, *instance.args), "nothing", ()
        try:
            with recording_raised([]):
                arguments, message = begin_step(self._run, model, instance)
        except Disabled:
            return None
        received = self._network.describe_received(instance, message)
        return instance.source, (model, *map(unpack, arguments)), *received

    def _find_predicate(self, tree: int) -> Any:
        """Return the same function for each call, so that the engine translates it once."""
        instance = self._system.instances[tree]
        if instance.source not in self._predicates:
            self._predicates[instance.source] = find_function(self._system.model, instance)
        return self._predicates[instance.source]

    def find_callee(self, function: Any) -> Function | str | None:
        """Return a translated function, the name of a built-in one, "Event", or None for a callout."""
        if isinstance(function, type | FunctionType | BuiltinFunctionType) and function in functions.BUILTINS:
            return functions.BUILTINS[function]
        if type(function) is NewType:
            return "Identity"
        if substitute := substitutes.find_substitute(function):
            return substitute if isinstance(substitute, Function) else self.find_callee(substitute)
        if functions.is_pure(function) or self._is_pure_and_cached(function):
            return None
        if isinstance(function, type):
            return objects.lower_constructor(function)
        if type(function) is FunctionType:
            if function.__module__ == "collections" and function.__name__ == "_replace":
                return "ReplaceInTuple"
            if function in functions.EVENTS:
                return "Event"
            if function in functions.SUBSTITUTES:
                return lower_function(functions.SUBSTITUTES[function], self._locations)
            if functions.is_translated(function):
                if inspect.isgeneratorfunction(function) and self._system.model.layout.processes:
                    return lower_generator_call(function, self._locations)
                return lower_function(function, self._locations)
        name = getattr(function, "__qualname__", type(function).__name__)
        raise NotCompiled(f"it calls {name}, which is not compiled")

    def _is_pure_and_cached(self, function: Any) -> bool:
        cached = function.__wrapped__ if isinstance(function, _lru_cache_wrapper) else None
        return type(cached) is FunctionType and Purity(self._system.model).is_pure(cached)

    def call(self, packed: tuple[Any, ...]) -> Any:
        function, named, *arguments = packed
        if function is Node.send:
            return self._network.address(*arguments)
        if function is unseal:
            return self._network.unseal(*arguments)
        keywords = dict(zip(named[::2], named[1::2], strict=True)) if named else {}
        with recording_raised([]):
            if function is Model.in_flight:
                return self._network.select_in_flight(arguments, keywords)
            if function in functions.EVENTS:
                return self._number_event(function, arguments, keywords)
            return functions.call_pure(function, arguments, keywords)

    def find_member(self, owner: Any, name: str, is_of_record: bool) -> tuple[str, Any]:
        """Return the kind of an attribute, as in `Member` in program.rs, and its content."""
        cls = owner if is_of_record else type(owner)
        member = _look_up(cls.__mro__, name)
        if cls is super:
            classes = type(owner.__self__).__mro__
            member = _look_up(classes[classes.index(owner.__thisclass__) + 1 :], name)
            if type(member) in (FunctionType, classmethod, staticmethod):
                return "constant", getattr(owner, name)
        elif isinstance(member, Variable) and id(owner) in self._attributes:
            if (cell := self._run.cells.plain_cells.get((owner, name))) is not None:
                return "cell", cell
        elif member is vars(Node)["up"] and id(owner) in self._attributes:
            place = owner.layout.up.get(owner)
            return ("slot", self._system.encoding.slots[place].number) if place else ("constant", True)
        elif type(member) is property:
            return "property", member.fget
        elif found := _bind(member, cls) if is_of_record else self._find_on_atom(owner, name, member):
            return found
        raise NotCompiled(f"the attribute {name} of {cls.__name__} is not compiled")

    def _find_on_atom(self, owner: Any, name: str, member: Any) -> tuple[str, Any] | None:
        cls: Any = type(owner)
        if isinstance(owner, Enum) and name in ("name", "value") and objects.is_plain_enum(cls):
            return "constant", getattr(owner, name)
        if cls in objects.NUMBERS_AND_TEXTS or not (
            cls.__getattribute__ in _PLAIN_GETTERS or isinstance(owner, Enum)
        ):
            return None
        if isinstance(owner, type):
            own = _look_up(owner.__mro__, name)
            is_plain = type(own) in (FunctionType, classmethod, staticmethod, ClassMethodDescriptorType)
            is_member = issubclass(owner, Enum) and name in owner.__members__
            if (
                is_plain
                or is_member
                or name == "__name__"
                or (own is not _ABSENT and not hasattr(own, "__get__"))
            ):
                return "constant", getattr(owner, name)
            return None
        if type(member) is MemberDescriptorType:
            return ("constant", getattr(owner, name)) if hasattr(owner, name) else None
        attributes = self._attributes.get(id(owner)) or getattr(owner, "__dict__", {})
        if name in attributes and (isinstance(member, Param) or not inspect.isdatadescriptor(member)):
            return "constant", restore_builtin(attributes[name])
        if isinstance(member, cached_property) and name in vars(owner):  # a run in CPython has computed it
            return "constant", vars(owner)[name]
        return _bind(member, cls)

    # -- messages and operations

    def _number_event(self, function: Any, arguments: list[Any], keywords: dict[str, Any]) -> int:
        try:
            function(*arguments, **keywords)
            self._run.check_recorded()
            self._events.append(self._run.recorded[-1])
        except Exception as error:
            raise NotCompiled(f"it raises {type(error).__name__}") from None
        finally:
            self._run.clear()
        return len(self._events) - 1

    def encode_messages(self, messages: tuple[Any, ...]) -> Effects:
        """Return the effects of a run, given its taken messages, None, its sent messages and its events."""
        separator = next(position for position, message in enumerate(messages) if message is None)
        for message in messages[:separator]:
            self._run.take(message)
        for item in messages[separator + 1 :]:
            if type(item) is int:
                self._run.record(self._events[item])
            else:
                self._run.send(item)
        return self._results.take_effects()

    # -- values

    def add_slots(self) -> None:
        self._run.cells.add_new_slots()

    def describe_cell(self, cell: Cell) -> tuple[str | None, bool, Any]:
        """Return the kind of its container, whether its members are sorted, and its `Missing` default."""
        empty, is_sorted = cell.empty, not cell.universe or list(cell.universe) == in_order({*cell.universe})
        if type(empty) is Counter:
            return "dict", is_sorted, 0
        if type(empty) is defaultdict and isinstance(empty.default_factory, type | FunctionType):
            return "dict", is_sorted, empty.default_factory
        return objects.KINDS.get(type(empty)), is_sorted, None

    def describe_shape(self, slot: int) -> Any:
        """Return a container of a split slot's shape, whose parts are their slots; None if it has objects."""
        slots, place = self._system.encoding.slots, self._run.cells.slots[slot].place
        shape = slots.splits[place].shape
        if any(
            one.cls not in (list, MutableSequence, dict) and objects.list_fields(one.cls) != (*one.children,)
            for one in shape.walk()
        ):
            return None
        return self._number_parts(shape)

    def _number_parts(self, shape: Shape | Part) -> Any:
        if isinstance(shape, Part):
            return self._system.encoding.slots[shape].number
        container = shape.build(map(self._number_parts, shape.children.values()))
        if isinstance(shape, ResizableShape):
            return self._number_parts(shape.length), container
        return container

    def unpack(self, slot: int, stored: Any) -> Any:
        held = self._run.cells.slots[slot]
        if self._system.encoding.network.has(held.place):
            return self._network.list_messages(held, stored)
        return unpack_stored(held, stored)

    def represent(self, value: Any) -> Any:
        return self._system.encoding.key_orders.represent(freeze(value)).thaw()

    def share(self, number: int) -> None:
        """Let the engine append placeholders to the values of a slot."""
        slot = self._run.cells.slots[number]
        slot.share_values(CompiledValues(self.compiler, slot))
        self._shared.append(slot)

    def report_new_values(self) -> None:
        for slot in self._shared:
            slot.grow_directly()

    # -- costs

    def take_counts(self) -> Iterator[Counts]:
        """Yield the runs since the last call, for each method that has any, or has ever had a fallback."""
        before, fallbacks = self._counts, self.compiler.count_fallbacks()
        self._counts = self.compiler.count_calls()
        for method, (now, earlier) in enumerate(zip_longest(self._counts, before, fillvalue=(0, 0, 0))):
            found = [
                Fallback(*self._locate(method, location), reason, runs)
                for (number, location, reason), runs in fallbacks.items()
                if number == method
            ]
            if now == earlier and not found:
                continue
            compiled, compared, inline = map(sub, now, earlier)
            found.sort(key=lambda fallback: -fallback.runs)
            yield Counts(self._trees[method], compiled, compared, inline, tuple(found))

    def _locate(self, method: int, location: int) -> tuple[str, int]:
        code = self._system.instances[self._trees[method]].source.__code__
        return self._locations.lines[location] if location else (code.co_filename, code.co_firstlineno)


def _look_up(classes: Sequence[type], name: str) -> Any:
    return next((vars(cls)[name] for cls in classes if name in vars(cls)), _ABSENT)


def _bind(member: Any, cls: type) -> tuple[str, Any] | None:
    """Return what a member of a class gives on an instance; None if that takes unknown code."""
    if type(member) is FunctionType:
        return "method", member
    if type(member) in (classmethod, staticmethod):
        return "constant", member.__get__(None, cls)
    return None if member is _ABSENT or hasattr(type(member), "__get__") else ("constant", member)
