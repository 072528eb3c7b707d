"""Translates the calls of the functions that library.py and steps.py rest on."""

from collections import deque
from collections.abc import Callable, Hashable
from dataclasses import fields, is_dataclass
from functools import cache, partial
from inspect import signature
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node as ModelNode
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.compiler.code import Node, NodeOp
from dscheck.checker.rules.native import library, steps
from dscheck.checker.rules.native.attributes import Arm
from dscheck.checker.rules.native.calls import Call, Calls
from dscheck.checker.rules.native.frames import Region
from dscheck.checker.rules.native.operations import Condition, find_classes
from dscheck.checker.rules.native.values import (
    Const,
    Consumer,
    Counts,
    Goal,
    InFlight,
    Keywords,
    Lazy,
    Range,
    Row,
    Scope,
    Super,
    Unpacked,
    Value,
    View,
    Word,
)
from dscheck.checker.rules.native.words import ABSENT, ENGINE, FIRST_CELL, HEADS, POSITION

_MAX_STEP: Final = 1 << 20
_EMPTY, _ZERO, _ONE = Const(()), Const(0), Const(1)
_CONTAINERS: Final = (list, tuple, set, frozenset, dict)


class Translator(Calls):
    """The complete translator. An intrinsic is a method that takes the values of its arguments."""

    def evaluate_call(self, node: Node, scope: Scope, goal: Goal | None) -> Value | None:
        match node:
            case Node(NodeOp.CALL, [Node(NodeOp.CONSTANT, _, function), condition]) if (
                function is require and condition.op not in (NodeOp.STAR, NodeOp.KEYWORD)
            ):
                self._guard(lambda inner: self.branch(condition, scope, inner))
                return Const(None)
        return super().evaluate_call(node, scope, goal)

    def call_intrinsic(self, function: Any, call: Call) -> Value | None:
        if not isinstance(function, Hashable) or (intrinsic := _INTRINSICS.get(function)) is None:
            return NotImplemented  # type: ignore[no-any-return]
        try:
            _describe(intrinsic).bind(self, *call.arguments, **call.keywords)
        except TypeError:
            raise NotCompiled(f"this call of {intrinsic.__name__.lstrip('_')} is not compiled") from None
        if any(isinstance(one, Unpacked) for one in call.arguments):
            raise NotCompiled("a call with *arguments of unknown number is not compiled")
        if function in (all, any) and call.goal is not None:
            self.quantify(call.arguments[0], call.goal, self.branch, is_all=function is all)
            return None
        return intrinsic(self, *call.arguments, **call.keywords)

    def call_builtin_method(self, owner: Value, name: str, call: Call) -> Value | None:
        if name in ("keys", "values", "items") and not (call.arguments or call.keywords):
            owner = owner.holder if isinstance(owner, Counts) else owner
            return View(self._expect(owner, Const(dict)), name)  # type: ignore[arg-type]
        if not callable(method := vars(library.Methods).get(name)) or (
            isinstance(owner, View | InFlight) and name != "isdisjoint"
        ):
            raise NotCompiled(f"the method {name} is not compiled")
        if name == "union":
            first = call.arguments[0] if len(call.arguments) == 1 else None
            call = call._replace(
                arguments=[first.items if isinstance(first, Unpacked) else self._list_containers(call)]
            )
        return self.apply(Const(method), call.prepend(self.to_operand(owner)))

    def _list_containers(self, call: Call) -> Word:
        result = self.create(list)
        for argument in call.arguments:
            self.add_to(result, self.to_container(argument))
        return result

    # -- the notation

    def _guard(self, branch: Callable[[Goal], None]) -> None:
        builder, self.effects = self.builder, self.effects + 1
        goal = Goal(builder.add_label(), self.disabled or builder.add_label(), true_check="check_guard")
        branch(goal)
        if self.disabled is None:
            builder.place(goal.if_false)
            with builder.attempting():
                raise NotCompiled("a guard fails in a property, or inside `try`")
        builder.place(goal.if_true)

    def _require(self, condition: Value) -> Value:
        self._guard(lambda goal: self.test(condition, goal))
        return Const(None)

    def _choose(self, options: Value) -> Value:
        option = self.call("choose", self.to_container(options))
        self._guard(
            lambda goal: self.builder.branch(self.builder.compare("ne", option.operand, ABSENT), *goal[:2])
        )
        if isinstance(options, Const) and type(options.value) in (tuple, list) and options.value:
            return Word(
                option.operand, frozenset().union(*(find_classes(Const(one)) or () for one in options.value))
            )
        return option

    def _send(self, sender: Value, /, to: Value, m: Value) -> Value:
        return self.call_function(Const(steps.send), [Const(self.cells.model), sender, to, m])

    def _get_channel(self, receiver: Value, sender: Value) -> Value:
        model, builder = self.cells.model, self.builder
        if not model.declared("receive"):
            raise NotCompiled("the model has no handlers")
        cell = self._read_node(receiver, FIRST_CELL)
        if model.network == "fifo":
            cell = builder.emit(f"add i32 {cell}, {self._read_node(sender, POSITION)}")
        return self.read_cell(cell)

    def _read_node(self, node: Value, item: int) -> str:
        word = Word(self.operand(node))  # its classes are not certain after a miss
        self.builder.guard(str(self.is_instance(word, Const(ModelNode))))
        return self.read_item(self.find_header(word), item)

    def _in_flight(self, model: Value, kind: Value, /, **wanted: Value) -> Value:
        cls = kind.value if isinstance(kind, Const) else None
        if not (
            isinstance(cls, type)
            and issubclass(cls, Message)
            and wanted.keys() <= {one.name for one in fields(cls)}
        ):
            raise NotCompiled("this call of in_flight is not compiled")
        nodes = Const(tuple(self.cells.model.layout.nodes))
        values = {name: self.call("expect_value", value) for name, value in wanted.items()}

        def select(name: str) -> Value:
            classes = find_classes(wanted[name]) if name in wanted else None
            is_node = classes and all(issubclass(one, ModelNode) for one in classes)
            return Row([wanted[name]]) if is_node else nodes

        senders = select("src") if self.cells.model.network == "fifo" else Row([Const(None)])
        call = Call([model, kind, select("dst"), senders], dict(values))
        return InFlight(lambda: self.apply(Const(steps.list_in_flight), call) or Const(None))

    def is_in_flight(self, message: Value, network: InFlight) -> Condition:
        return self.find_truth(
            self.call_function(Const(steps.is_in_flight), [message, network.list_messages()])
        )

    def _matches(self, message: Value, wanted: Value) -> Value:
        assert isinstance(wanted, Keywords)
        tests = [
            self.equal(self.get_attribute(message, name), value) for name, value in wanted.values.items()
        ]
        return self.to_boolean(self.combine("and", tests))

    def _has_class(self, value: Value, classes: Value) -> Value:
        return self.to_boolean(self.has_class(value, _get_constant(classes)))

    def _write_cell(self, owner: Value, name: Value, value: Value) -> Value:
        self.write_cell(self.find_cell(owner, _get_constant(name)), value)
        return Const(None)

    def _reset_volatile(self, node: Value) -> Value:
        def reset(cls: type, word: Word) -> Value:
            for name, variable in variables_of(cls).items():
                if not variable.durable:
                    self.write_cell(self.find_cell(word, name), Word(self.cells.read_declared(cls, name)))
            return Const(None)

        classes = [cls for cls in self.list_classes(node, "") if issubclass(cls, ModelNode)]
        arms: list[Arm] = [([cls], partial(reset, cls)) for cls in classes]
        self.dispatch(self.to_word(node), arms, lambda _: Const(None))
        return Const(None)

    # -- built-in functions

    def _all(self, items: Value, /) -> Value:
        return self.decide(lambda goal: self.quantify(items, goal, self.branch, is_all=True))

    def _any(self, items: Value, /) -> Value:
        return self.decide(lambda goal: self.quantify(items, goal, self.branch, is_all=False))

    def _len(self, value: Value, /) -> Value:
        match value:
            case Row(items):
                return Const(len(items))
            case View(holder) | Counts(holder):
                return self.measure(holder)
            case Const(constant) if any(cls in _CONTAINERS for cls in find_classes(value) or ()):
                return Const(len(constant))
        return self.measure(self.to_word(self.to_operand(value)))

    def _list(self, items: Value = _EMPTY, /) -> Value:
        return self.collect(list, items)

    def _set(self, items: Value = _EMPTY, /) -> Value:
        return self.collect(set, items)

    def _tuple(self, items: Value = _EMPTY, /) -> Value:
        return self.convert(self.to_container(items), tuple)

    def _frozenset(self, items: Value = _EMPTY, /) -> Value:
        return self.convert(self.to_container(items), frozenset)

    def _deque(self, items: Value = _EMPTY, /) -> Value:
        return self.convert(self.to_container(items), deque)

    def _dict(self, items: Value = _EMPTY, /, **named: Value) -> Value:
        result: Value | None
        if isinstance(items, Const | Word | Row):
            result = self.dispatch(
                self.to_word(items), [([dict], partial(self.convert, cls=dict))], self.collect_entries
            )
        else:
            result = self.collect_entries(items)
        return self.build_keywords(Keywords(named), self.to_word(result or Const(None)))

    def _range(self, first: Value, second: Value | None = None, step: Value = _ONE, /) -> Value:
        stride = _get_constant(step)
        if type(stride) is not int or not 0 < abs(stride) < _MAX_STEP:
            raise NotCompiled("this step of a range is not compiled")
        start, stop = (0, self.to_integer(first)) if second is None else map(self.to_integer, (first, second))
        return Range(start, stop, stride)

    def _enumerate(self, iterable: Value, start: Value = _ZERO) -> Value:
        builder, first = self.builder, self.to_integer(start)
        self.expect_iterable(iterable)

        def iterate(consumer: Consumer) -> None:
            builder.store(counter := builder.add_slot(), first)

            def take(item: Value) -> None:
                number = Word(builder.load(counter))
                builder.store(counter, self.operate("Add", number, Const(1)).operand)
                consumer.take(Row([number, item]))

            self.iterate(iterable, Consumer(take, (Region(has_carried_locals=True),)))

        return self.create_iterator(iterate)

    def _isinstance(self, value: Value, classes: Value, /) -> Value:
        return self.to_boolean(self.is_instance(value, classes))

    def _type(self, value: Value, /) -> Value:
        header = self.find_header(self.to_word(value))
        self.words.add_constant(type)  # the table is filled when no class can be added any more
        return Word(self.look_up_class(header, type, self._find_class_word, ABSENT))

    def _find_class_word(self, cls: type) -> int:
        return self.words.add_constant(cls)

    def _getattr(self, owner: Value, name: Value, /) -> Value:
        if type(text := _get_constant(name)) is not str:
            raise NotCompiled("the name of an attribute is no string")
        return self.get_attribute(owner, text)

    def _super(self, cls: Value, owner: Value, /) -> Value:
        return Super(_get_constant(cls), owner)

    # -- the intrinsics of library.py

    def _list_operands(self, arguments: tuple[Value, ...]) -> list[Value]:
        return [
            Word(ABSENT) if isinstance(one, Const) and one.value is library.ABSENT else one
            for one in arguments
        ]

    def _run_helper(self, name: Value, *arguments: Value) -> Value:
        return self.call(_get_constant(name), *self._list_operands(arguments))

    def _run_change(self, name: Value, *arguments: Value) -> Value:
        return self.change(_get_constant(name), *self._list_operands(arguments))

    def _expect(self, container: Value, cls: Value) -> Word:
        word, wanted = self.to_word(container), _get_constant(cls)
        if word.classes == frozenset([wanted]):
            return word
        is_exact = self.test_flags(
            self.find_header(word), ENGINE["CLASS_MASK"], HEADS[wanted] & ENGINE["CLASS_MASK"]
        )
        return Word(self.builder.call_unless(is_exact, word.operand, "expect", word.operand, HEADS[wanted]))

    def _take_all(self, items: Value) -> Word:
        effects, before = self.effects, self.builder.add_placeholder()
        container = self.to_container(items)
        if self.effects > effects:
            with self.builder.filling(before):
                self.builder.note_refusal("an iterator with effects is passed to a built-in function")
        return container

    def _take_snapshot(self, items: Value) -> Value:
        return self.call("list_in_order", self._take_all(items))

    def _watch(self, items: Value) -> Value:
        def iterate(consumer: Consumer) -> None:
            changes, before = self.changes, self.builder.add_placeholder()
            self.iterate(items, consumer)
            if self.changes > changes:
                with self.builder.filling(before):
                    self.builder.note_refusal("a container is changed in a loop over zip, chain or the like")

        return self.create_iterator(iterate)

    def _expect_iterator(self, items: Value) -> Value:
        if not isinstance(items, Lazy):
            raise NotCompiled("next is called with something other than a new iterator")
        return items

    def _list_keyed(self, items: Value, key: Value) -> Value:
        taken = self._take_all(items)
        listed = taken if isinstance(items, Lazy | Range | View) else self.collect(list, taken)
        if isinstance(key, Const) and key.value is None:
            return listed
        result = self.create(list, ENGINE["PAIRS"])
        self.iterate(
            listed, Consumer(lambda item: self.add_to(result, self.call_function(key, [item]), item))
        )
        return result

    def _add_all(self, target: Value, items: Value, helper: Value) -> Value:
        self.extend(target, items, _get_constant(helper))
        return Const(None)

    def _wrap_counts(self, counts: Value) -> Value:
        return Counts(self.to_word(counts))

    def _is_constant(self, value: Value) -> Value:
        return Const(isinstance(value, Const))

    def _replace_fields(self, record: Value, changes: Value) -> Value:
        assert isinstance(changes, Keywords)
        builder, word = self.builder, self.to_word(record)
        operands = {name: self.operand(value) for name, value in changes.values.items()}
        builder.guard(str(self.test_class(Word(word.operand), "replace", _can_replace)))
        builder.call("load_operands", word.operand)
        for name, operand in operands.items():
            builder.store(
                builder.offset(builder.fields["operands"], self.find_field(self.find_header(word), name)),
                operand,
            )
        return Word(builder.call("rebuild", word.operand), word.classes)


def _get_constant(value: Value) -> Any:
    if not isinstance(value, Const):
        raise NotCompiled("an argument that must be constant is computed")
    return value.value


def _can_replace(cls: type) -> bool:
    is_record = is_dataclass(cls) or hasattr(cls, "_fields")
    return is_record and not hasattr(cls, "__post_init__")


_describe: Final = cache(signature)
_INTRINSICS: Final[dict[Any, Callable[..., Value]]] = {
    require: Translator._require,
    choose: Translator._choose,
    ModelNode.send: Translator._send,
    Model.in_flight: Translator._in_flight,
    all: Translator._all,
    any: Translator._any,
    deque: Translator._deque,
    dict: Translator._dict,
    enumerate: Translator._enumerate,
    frozenset: Translator._frozenset,
    getattr: Translator._getattr,
    isinstance: Translator._isinstance,
    len: Translator._len,
    list: Translator._list,
    range: Translator._range,
    set: Translator._set,
    super: Translator._super,
    tuple: Translator._tuple,
    type: Translator._type,
    library.add_all: Translator._add_all,
    library.expect: Translator._expect,
    library.expect_iterator: Translator._expect_iterator,
    library.is_constant: Translator._is_constant,
    library.list_keyed: Translator._list_keyed,
    library.replace_fields: Translator._replace_fields,
    library.run_change: Translator._run_change,
    library.run_helper: Translator._run_helper,
    library.take_all: Translator._take_all,
    library.take_container: Translator.to_container,
    library.take_snapshot: Translator._take_snapshot,
    library.wrap_counts: Translator._wrap_counts,
    library.watch: Translator._watch,
    steps.get_channel: Translator._get_channel,
    steps.has_class: Translator._has_class,
    steps.matches: Translator._matches,
    steps.reset_volatile: Translator._reset_volatile,
    steps.write_cell: Translator._write_cell,
}
