"""Compiles all steps and properties of a model. A method is one function, which all its instances share."""

import sys
from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any, Final, NamedTuple

from dscheck._engine import NativeCore, NotCompiled
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.rules.compiled_model import CompiledModel
from dscheck.checker.rules.compiler.objects import list_fields
from dscheck.checker.rules.faults import PartitionSides
from dscheck.checker.rules.instance_methods import find_function
from dscheck.checker.rules.instances import STEPS, Instance
from dscheck.checker.rules.native import steps
from dscheck.checker.rules.native.attributes import MISSING, find_member
from dscheck.checker.rules.native.builder import Builder, Symbols, TooLargeError
from dscheck.checker.rules.native.calls import Call, Functions
from dscheck.checker.rules.native.cells import Cells
from dscheck.checker.rules.native.intrinsics import Translator
from dscheck.checker.rules.native.machine_code import MachineCode
from dscheck.checker.rules.native.operations import find_classes
from dscheck.checker.rules.native.values import Const, Goal, Value, Word
from dscheck.checker.rules.native.words import Words

_MAX_PARTITIONED_NODES: Final = 12


class Method(NamedTuple):
    """A function to compile. It takes the model, these constants, and the arguments of an instance."""

    role: str
    """"step", or the kind of a property."""
    name: str
    function: Any
    constants: tuple[Any, ...] = ()


class NativeInstance(NamedTuple):
    method: Method
    arguments: tuple[Any, ...]
    tree: int | None = None
    """The same instance in the system. None for the steps that stand for several, as deliveries do."""


class Program:
    def __init__(self, system: CompiledModel, core: NativeCore) -> None:
        """Raises NotCompiled if no search is possible. A method that cannot be translated only has misses."""
        self._model, self._functions = system.model, Functions()
        self.words = Words(core)
        self.cells = Cells(system, self.words)
        self.initial = list(map(self.cells.read, system.initial))
        self.instances = [*self._list_fixed(system), *self._list_deliveries()]
        self._arguments: dict[Method, list[tuple[Any, ...]]] = {}
        for instance in self.instances:
            self._arguments.setdefault(instance.method, []).append(instance.arguments)
        self._words_of = [list(map(self.words.freeze, instance.arguments)) for instance in self.instances]
        for cls in _list_own_classes(system.model):
            self.words.find_head(cls)
        self._code = MachineCode(self._translate_all())

    def list_entry_points(self) -> list[tuple[str, int, list[int]]]:
        """Return the instances as `NativeCore.begin` takes them."""
        addresses = {
            method: self._code.find_address(f"method{n}") for n, method in enumerate(self._arguments)
        }
        pairs = zip(self.instances, self._words_of, strict=True)
        return [(instance.method.role, addresses[instance.method], words) for instance, words in pairs]

    def describe_miss(self, site: int, refusal: int | None, reason: str) -> tuple[str, int, str]:
        """Return the file, the line and the reason."""
        file, line = self._functions.locations.lines[site]
        return file, line, reason if refusal is None else self._symbols.refusals[refusal]

    # -- instances

    def _list_fixed(self, system: CompiledModel) -> Iterator[NativeInstance]:
        methods: dict[Any, Method] = {}
        for tree, instance in enumerate(system.instances):
            if instance.delivery is None:
                if instance.method not in methods:
                    methods[instance.method] = self._describe(instance)
                yield NativeInstance(methods[instance.method], instance.args, tree)

    def _describe(self, instance: Instance) -> Method:
        name, layout = instance.name, self._model.layout
        if instance.kind not in STEPS:
            return Method(instance.kind, name, find_function(self._model, instance))
        if instance.kind == "action":
            return Method("step", name, steps.act, (instance.source,))
        if name == "partition":
            if len(layout.nodes) > _MAX_PARTITIONED_NODES:
                raise NotCompiled("there are too many partitions")
            sides = tuple(PartitionSides(layout.nodes))
            return Method("step", name, steps.partition, (layout.budgets[name].name, sides))
        if name == "heal":
            return Method("step", name, steps.heal)
        function = {"crash": steps.crash, "restart": steps.restart}[name]
        return Method("step", name, function, (layout.budgets[name].name,))

    def _list_deliveries(self) -> Iterator[NativeInstance]:
        model, layout = self._model, self._model.layout
        senders = layout.nodes if model.network == "fifo" else [None]
        for receiver in layout.nodes:
            by_handler: dict[str, tuple[Any, list[type]]] = {}
            for cls in with_subclasses([Message]):
                if handler := model._behaviour.find_handler(cls, type(receiver)):
                    by_handler.setdefault(handler.name, (handler.function, []))[1].append(cls)
            for name, (function, classes) in sorted(by_handler.items()):
                methods = [Method("step", name, steps.receive, (function, frozenset(classes)))]
                for step, own in ((steps.lose, ()), (steps.duplicate, (function,))):
                    if layout.can_happen(fault := step.__name__):
                        constants = (layout.budgets[fault].name, *own, frozenset(classes))
                        methods.append(Method("step", fault, step, constants))
                yield from (
                    NativeInstance(method, (receiver, sender)) for method in methods for sender in senders
                )

    # -- code

    def _translate_all(self) -> list[str]:
        """An attribute has arms for the classes that are known so far, so a later one needs another pass."""
        while True:
            self._symbols, dispatched = Symbols(), dict[str, int]()
            definitions = [
                self._translate(f"method{n}", *one, dispatched)
                for n, one in enumerate(self._arguments.items())
            ]
            classes = list(self.words.heads)
            if not any(
                _needs_arm(cls, name) for name, count in dispatched.items() for cls in classes[count:]
            ):
                return [*definitions, *self._symbols.define_tables()]

    def _translate(
        self, name: str, method: Method, instances: Sequence[tuple[Any, ...]], dispatched: dict[str, int]
    ) -> str:
        builder = Builder(self._symbols)
        translator = Translator(builder, self.words, self.cells, self._functions)
        translator.dispatched = dispatched
        arguments: list[Value] = [Const(self._model), *map(Const, method.constants)]
        for position, column in enumerate(zip(*instances, strict=True)):
            classes = frozenset().union(*(find_classes(Const(one)) or () for one in column))
            arguments.append(Word(builder.load(builder.offset("%arguments", position)), classes))
        goal = Goal(builder.add_label(), builder.add_label(), "check_result", "check_result")
        translator.disabled = goal.if_false if method.role == "step" else None
        try:
            with builder.attempting():
                result = translator.apply(
                    Const(method.function), Call(arguments, {}, None if method.role == "step" else goal)
                )
                if method.role != "step" and result is not None:
                    translator.test(result, goal)
        except TooLargeError:
            raise NotCompiled(f"{method.name} is too large") from None
        for label, number in ((goal.if_true, 1), (goal.if_false, 0)):
            builder.place(label)
            builder.end(f"ret i32 {number}")
        return builder.finish(name)


def _needs_arm(cls: type, name: str) -> bool:
    return name not in (list_fields(cls) or ()) and (
        issubclass(cls, Enum) or find_member(cls.__mro__, name) is not MISSING
    )


def _list_own_classes(model: Model) -> Iterator[type]:
    """Yield the classes of records and the enums in the module of a model, which it is likely to use."""
    for value in vars(sys.modules.get(type(model).__module__, model)).values():
        if isinstance(value, type) and _is_record_or_enum(value):
            yield value


def _is_record_or_enum(cls: type) -> bool:
    return list_fields(cls) is not None or issubclass(cls, Enum)
