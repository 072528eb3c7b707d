"""Emits the operations on values. The usual cases are inline, and the others call a helper."""

from collections.abc import Callable, Collection, Sequence
from enum import Enum
from functools import reduce
from types import NoneType
from typing import Final

from dscheck._engine import NotCompiled
from dscheck.checker.notation.nodes import Node
from dscheck.checker.rules.compiler.objects import KINDS, is_plain_enum
from dscheck.checker.rules.native.builder import Builder, Code, Operand
from dscheck.checker.rules.native.values import (
    BOOL,
    Const,
    Counts,
    Goal,
    InFlight,
    Keywords,
    Range,
    Row,
    Value,
    View,
    Word,
)
from dscheck.checker.rules.native.words import (
    CLASS_MASK,
    ENGINE,
    FALSE,
    HEADS,
    NONE,
    OBJECTS,
    TRUE,
    Words,
    pad_fields,
)

Condition = str | bool
"""A register with a bit, or a constant."""

_INLINE_OPERATORS: Final = {"Add": "add", "Sub": "sub"}


class Operations:
    def __init__(self, builder: Builder, words: Words) -> None:
        self.builder, self.words = builder, words
        self.changes = 0
        """The number of instructions so far that may change a container."""
        self.effects = 0
        """The same for those that a step must not make in advance: any change, choice or guard."""

    def to_word(self, value: Value) -> Word:
        """Return a value in the form in which it can be stored. This emits no branch."""
        match value:
            case Word():
                return value
            case Const(constant, is_new):
                word = self.words.add_constant(constant)
                return Word(self.builder.call("copy", word) if is_new else word, find_classes(value))
            case Row(items):
                return self.build(tuple, items)
        kinds = {
            Range: "a range",
            View: "a view of a dict",
            Counts: "a Counter",
            InFlight: "the result of in_flight",
        }
        raise NotCompiled(f"{kinds.get(type(value), 'an iterator or a function')} is used as a value")

    def operand(self, value: Value) -> Operand:
        return self.to_word(value).operand

    def call(self, helper: str, *arguments: Value) -> Word:
        return Word(self.builder.call(helper, *map(self.operand, arguments)))

    def change(self, helper: str, *arguments: Value) -> Word:
        """Call a helper that may change a container."""
        self.changes += 1
        self.effects += 1
        return self.call(helper, *arguments)

    def materialize(self, value: Value) -> Value:
        """Return a value that stays the same object, however often it is used."""
        return self.to_word(value) if isinstance(value, Const) and value.is_new else value

    def build(self, cls: type, items: Sequence[Value]) -> Word:
        """Return a new tuple or record."""
        operands, builder = pad_fields(cls, list(map(self.operand, items)), 0), self.builder
        if len(operands) > ENGINE["MAX_OPERANDS"]:
            raise NotCompiled("a tuple has too many items")
        for position, operand in enumerate(operands):
            builder.store(builder.offset(builder.fields["operands"], position), operand)
        return Word(builder.call("build", self.words.find_head(cls), len(operands)), frozenset([cls]))

    # -- objects

    def find_header(self, word: Word) -> str:
        """Return a pointer to the header of a word's object. All integers have one that has no items."""
        return self.builder.offset("%memory", self.builder.maximum(word.operand, OBJECTS))

    def read_header(self, header: str, name: str) -> str:
        return self.builder.load(self.builder.offset(header, ENGINE[name]))

    def find_items(self, header: str) -> str:
        return self.builder.offset("%memory", self.read_header(header, "DATA"))

    def read_item(self, header: str, position: Operand) -> str:
        """The caller must have made sure that the object has this item."""
        return self.builder.load(self.builder.offset(self.find_items(header), position))

    def look_up_class(
        self, header: str, key: object, describe: Callable[[type], int], default: int = 0
    ) -> str:
        """Return a number that depends on the class of an object. Equal keys must have equal functions."""
        builder = self.builder
        table = builder.symbols.add_table(key, lambda: self.words.list_by_number(describe, default))
        return builder.load(
            builder.offset(table, builder.emit(f"and i32 {builder.load(header)}, {CLASS_MASK}"))
        )

    def test_class(self, value: Value, key: object, accepts: Callable[[type], bool]) -> Condition:
        if (classes := find_classes(value)) and len(answers := set(map(accepts, classes))) == 1:
            return answers.pop()
        number = self.look_up_class(self.find_header(self.to_word(value)), key, lambda cls: int(accepts(cls)))
        return self.builder.compare("ne", number, 0)

    def has_class(self, value: Value, classes: Collection[type]) -> Condition:
        exact = frozenset(classes)
        return self.test_class(value, exact, exact.__contains__)

    # -- truth

    def to_boolean(self, condition: Condition) -> Value:
        if isinstance(condition, bool):
            return Const(condition)
        return Word(self.builder.emit(f"select i1 {condition}, i32 {TRUE}, i32 {FALSE}"), BOOL, condition)

    def negate(self, condition: Condition) -> Condition:
        return (
            not condition if isinstance(condition, bool) else self.builder.emit(f"xor i1 {condition}, true")
        )

    def combine(self, operator: str, conditions: Sequence[Condition]) -> Condition:
        """`operator` is "and" or "or"."""
        deciding = operator == "or"
        if any(condition is deciding for condition in conditions):
            return deciding
        registers = [condition for condition in conditions if isinstance(condition, str)]
        return (
            reduce(lambda a, b: self.builder.emit(f"{operator} i1 {a}, {b}"), registers)
            if registers
            else not deciding
        )

    def find_truth(self, value: Value) -> Condition:
        builder = self.builder
        if isinstance(value, Row | Keywords):
            return bool(value.items if isinstance(value, Row) else value.values)
        word = self.to_word(value)
        if isinstance(value, Const):
            return bool(value.value)
        if word.classes == BOOL:
            return word.condition or builder.compare("eq", word.operand, TRUE)
        length, is_integer = (
            self.read_header(self.find_header(word), "LEN"),
            builder.compare("slt", word.operand, OBJECTS),
        )
        return builder.compare(
            "ne", builder.emit(f"select i1 {is_integer}, i32 {word.operand}, i32 {length}"), 0
        )

    def test(self, value: Value, goal: Goal) -> None:
        builder = self.builder
        if not (goal.true_check or goal.false_check) or find_classes(value) == BOOL:
            builder.branch(self.find_truth(value), goal.if_true, goal.if_false)
            return
        word = self.to_word(value)
        builder.jump_if(builder.compare("eq", word.operand, TRUE), goal.if_true)
        builder.jump_if(builder.compare("eq", word.operand, FALSE), goal.if_false)
        arms = builder.add_label(), builder.add_label()
        builder.branch(self.find_truth(word), *arms)
        for arm, label, check in zip(arms, goal[:2], (goal.true_check, goal.false_check), strict=True):
            builder.place(arm)
            if check and builder.is_reachable:
                builder.call(check, word.operand)
            builder.jump(label)

    # -- comparisons

    def _is_nonzero_unless(self, is_decided: str, result: str, helper: str, *operands: Operand) -> str:
        builder = self.builder
        number = builder.call_unless(is_decided, builder.emit(f"zext i1 {result} to i32"), helper, *operands)
        return builder.compare("ne", number, 0)

    def equal(self, a: Value, b: Value) -> Condition:
        builder = self.builder
        if isinstance(a, Row) and isinstance(b, Row):
            pairs = zip(a.items, b.items, strict=False)
            return len(a.items) == len(b.items) and self.combine("and", [self.equal(*pair) for pair in pairs])
        x, y = self.operand(a), self.operand(b)
        is_plain = (
            _equals_only_itself(a) or _equals_only_itself(b) or find_classes(a) == find_classes(b) == BOOL
        )
        if isinstance(x, int) and isinstance(y, int) and (is_plain or max(x, y) < FALSE):
            return x == y
        is_same = builder.compare("eq", x, y)
        if is_plain:
            return is_same
        return self._is_nonzero_unless(
            builder.compare("slt", builder.maximum(x, y), FALSE), is_same, "equal", x, y
        )

    def identical(self, a: Value, b: Value) -> Condition:
        builder, is_unique = self.builder, _is_unique(a) or _is_unique(b)
        if is_unique and isinstance(a, Const) and isinstance(b, Const):
            return a.value is b.value
        if is_unique and not all(isinstance(one, Const | Word) for one in (a, b)):
            return False
        x, y = self.operand(a), self.operand(b)
        if is_unique:
            return builder.compare("eq", x, y)
        are_atoms = builder.compare("slt", builder.maximum(x, y), ENGINE["CONSTANTS"])
        differ = builder.emit(f"and i1 {are_atoms}, {builder.compare('ne', x, y)}")
        return self._is_nonzero_unless(differ, "false", "identical", x, y)

    def less(self, a: Value, b: Value, *, or_equal: bool) -> Condition:
        builder, x, y = self.builder, self.operand(a), self.operand(b)
        if isinstance(x, int) and isinstance(y, int) and max(x, y) < OBJECTS:
            return x <= y if or_equal else x < y
        are_integers = builder.compare("slt", builder.maximum(x, y), OBJECTS)
        result = builder.compare("sle" if or_equal else "slt", x, y)
        return self._is_nonzero_unless(are_integers, result, "less", x, y, int(or_equal))

    def is_in_bounds(self, item: Value, numbers: range) -> Condition:
        """Test for a member of a constant range with the step 1."""
        builder, x, holder = self.builder, self.operand(item), self.words.add_constant(numbers)
        result = builder.compare("ult", builder.emit(f"sub i32 {x}, {numbers.start}"), len(numbers))
        return self._is_nonzero_unless(builder.compare("slt", x, FALSE), result, "contains", holder, x)

    # -- numbers and containers

    def operate(self, name: str, a: Value, b: Value, *, in_place: bool = False) -> Word:
        if name not in ENGINE:
            raise NotCompiled("a division with `/` is not compiled")
        builder, x, y = self.builder, self.operand(a), self.operand(b)
        helper = "operate_in_place" if in_place else "operate"
        # With a number on the right, only `*=` could change a container, and that is a miss.
        if in_place and not (isinstance(y, int) and y < OBJECTS):
            self.changes += 1
            self.effects += 1
        if name not in _INLINE_OPERATORS:
            return Word(builder.call(helper, x, y, ENGINE[name]))
        result = builder.emit(f"{_INLINE_OPERATORS[name]} i32 {x}, {y}")
        fits = builder.compare("sge", builder.emit(f"add i32 {result}, {OBJECTS}"), 0)
        is_exact = builder.emit(f"and i1 {fits}, {builder.compare('slt', builder.maximum(x, y), OBJECTS)}")
        return Word(builder.call_unless(is_exact, result, helper, x, y, ENGINE[name]))

    def to_integer(self, value: Value) -> Operand:
        if isinstance(operand := self.operand(value), int) and operand < OBJECTS:
            return operand
        return self.builder.call_unless(
            self.builder.compare("slt", operand, OBJECTS), operand, "expect_integer", operand
        )

    def test_flags(self, header: str, mask: Operand, flags: int) -> str:
        return self.builder.compare(
            "eq", self.builder.emit(f"and i32 {self.builder.load(header)}, {mask}"), flags
        )

    def measure(self, word: Word) -> Word:
        header = self.find_header(word)
        is_sized = self.test_flags(header, ENGINE["ITERABLE"], ENGINE["ITERABLE"])
        return Word(
            self.builder.call_unless(is_sized, self.read_header(header, "LEN"), "length", word.operand)
        )

    def create(self, cls: type, flags: int = 0) -> Word:
        return Word(self.builder.call("create_empty", HEADS[cls] | flags), frozenset([cls]))

    def convert(self, word: Word, cls: type) -> Word:
        return Word(self.builder.call("convert", word.operand, HEADS[cls]), frozenset([cls]))


class Join:
    """The value of an expression or a call that several paths give."""

    def __init__(self, operations: Operations) -> None:
        self._operations, self._builder = operations, operations.builder
        self._label = self._builder.add_label()
        self._label.slot = self._builder.add_slot()
        self._values: list[Value] = []
        self._unstored: list[tuple[Code, Value]] = []

    def add(self, value: Value) -> None:
        builder = self._builder
        if not builder.is_reachable:
            return
        if self._label.depth < len(builder.exits):  # the loop compares the values of its rounds
            builder.store(self._label.slot, self._operations.operand(value))
        else:
            self._unstored.append((builder.add_placeholder(), value))
        self._values.append(value)
        builder.jump(self._label)

    def close(self) -> Value:
        """Go on after all paths. Raises NotCompiled if there is none."""
        builder = self._builder
        builder.place(self._label)
        if len(self._values) == len(self._unstored) == 1:
            return self._values[0]
        for placeholder, value in self._unstored:
            with builder.filling(placeholder):
                store_or_refuse(self._operations, self._label.slot, value)
        classes = list(map(find_classes, self._values))
        known = frozenset().union(*filter(None, classes)) if all(classes) else None
        return Word(builder.load(self._label.slot), known)


def store_or_refuse(operations: Operations, slot: str, value: Value) -> None:
    """Store a value without a branch."""
    try:
        operations.builder.store(slot, operations.operand(value))
    except NotCompiled as refusal:
        operations.builder.note_refusal(refusal)
        operations.builder.store(slot, NONE)


_BUILT_IN: Final = {cls.__name__: cls for cls in HEADS}


def find_classes(value: Value) -> frozenset[type] | None:
    """Return classes of which a value certainly has one; None if they are not known."""
    match value:
        case Const(constant):
            cls = type(constant)
            return frozenset([_BUILT_IN[KINDS[cls]] if cls in KINDS else cls])
        case Word(_, classes):
            return classes
        case Row():
            return frozenset([tuple])
    return None


def _is_unique(value: Value) -> bool:
    """Return whether a value is the only object with its word."""
    classes = find_classes(value)
    if isinstance(value, Const) and type(value.value) is object:
        return True
    return classes is not None and all(issubclass(cls, bool | type) or _has_identity(cls) for cls in classes)


def _has_identity(cls: type) -> bool:
    return issubclass(cls, NoneType | Node) or (issubclass(cls, Enum) and is_plain_enum(cls))


def _equals_only_itself(value: Value) -> bool:
    if isinstance(value, Const) and type(value.value) is int:
        return value.value not in (0, 1)
    classes = find_classes(value)
    return classes is not None and all(cls is str or _has_identity(cls) for cls in classes)
