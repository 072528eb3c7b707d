"""Translates attributes: the variables of the model and its nodes, fields, properties and constants.

The class of a word is not known in advance. So an attribute has an *arm* for each way in which the known
classes define it, and the class selects one when the code runs.
"""

from abc import abstractmethod
from collections.abc import Callable, Sequence
from enum import Enum
from functools import partial
from inspect import getattr_static
from types import FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.notation.variables import SetVariable
from dscheck.checker.rules.compiler.objects import is_plain_enum, list_fields
from dscheck.checker.rules.native.builder import Builder, Operand
from dscheck.checker.rules.native.cells import UP, Cells
from dscheck.checker.rules.native.expressions import Expressions
from dscheck.checker.rules.native.operations import Join, find_classes
from dscheck.checker.rules.native.values import Bound, Const, Goal, Super, Value, Word
from dscheck.checker.rules.native.words import CLASS_MASK, FIRST_CELL, HEADS, Words

MISSING: Final = object()
Arm = tuple[Sequence[type], Callable[[Word], Value | None]]
"""Some classes, and the function that translates the case in which a word has one of them."""

_PLAIN_GETTERS: Final[tuple[object, ...]] = (
    object.__getattribute__,
    type.__getattribute__,
    ModuleType.__getattribute__,
)
_VARIABLE, _FIELD, _OF_INSTANCE = object(), object(), object()
"""The ways to define an attribute, besides a member of the class."""


class Attributes(Expressions):
    def __init__(self, builder: Builder, words: Words, cells: Cells) -> None:
        super().__init__(builder, words)
        self.cells = cells
        self.dispatched: dict[str, int] = {}
        """The names that have arms, each with the number of classes that were known for the first."""

    @abstractmethod
    def call_function(self, function: Value, arguments: Sequence[Value]) -> Value: ...

    def list_classes(self, value: Value, name: str) -> list[type]:
        """Return the classes that a value may have, of those that are known so far."""
        if (classes := find_classes(value)) is None:
            self.dispatched.setdefault(name, len(self.words.heads))
        return [cls for cls in self.words.heads if classes is None or cls in classes]

    def dispatch(
        self,
        word: Word,
        arms: Sequence[Arm],
        otherwise: Callable[[Word], Value | None],
        goal: Goal | None = None,
    ) -> Value | None:
        """Translate the arm for the class of a word. With a goal, jump there and return None."""
        builder, join = self.builder, Join(self)

        def translate(arm: Callable[[Word], Value | None], narrowed: Word) -> None:
            with builder.attempting():
                if builder.is_reachable and (result := arm(narrowed)) is not None:
                    join.add(result) if goal is None else self.test(result, goal)

        for classes, arm in arms:
            if builder.is_reachable:
                builder.branch(
                    self.has_class(word, classes),
                    matches := builder.add_label(),
                    other := builder.add_label(),
                )
                builder.place(matches)
                translate(arm, Word(word.operand, frozenset(classes)))
                builder.place(other)
        translate(otherwise, word)
        return join.close() if goal is None else None

    # -- cells

    def read_cell(self, cell: Operand) -> Word:
        builder, reads = self.builder, self.builder.fields["reads"]
        if isinstance(cell, int):
            bit: Operand = 1 << cell % 64
        else:
            bit = builder.emit(
                f"shl i64 1, {builder.emit(f'zext i32 {builder.emit(f"and i32 {cell}, 63")} to i64')}"
            )
        before = builder.emit(f"load i64, ptr {reads}")
        builder.write(f"store i64 {builder.emit(f'or i64 {before}, {bit}')}, ptr {reads}")
        return Word(builder.load(builder.offset(builder.variables, cell)))

    def write_cell(self, cell: Operand, value: Value) -> None:
        self.effects += 1
        self.builder.call("assign", cell, self.operand(value))

    def find_cell(self, owner: Value, name: str) -> Operand:
        """Return the cell of a variable of the model or a node. For any other object, the run has a miss."""
        offsets = self.cells.offsets
        if isinstance(owner, Const) and isinstance(owner.value, Model):
            return offsets[type(owner.value)][name]
        header = self.find_header(self.to_word(owner))
        offset = self._look_up_position(
            header,
            (_VARIABLE, name),
            lambda cls: offsets[cls].get(name, -1) if issubclass(cls, Node) and cls in offsets else -1,
        )
        return self.builder.emit(f"add i32 {self.read_item(header, FIRST_CELL)}, {offset}")

    def _look_up_position(self, header: str, key: object, find: Callable[[type], int]) -> str:
        position = self.look_up_class(header, key, find, -1)
        self.builder.guard(self.builder.compare("sge", position, 0))
        return position

    def find_field(self, header: str, name: str) -> str:
        """Return the position of a record's field. For any other object, the run has a miss."""
        return self._look_up_position(header, (_FIELD, name), partial(_find_position, name))

    # -- reads

    def get_attribute(self, owner: Value, name: str) -> Value:
        if isinstance(owner, Super):
            return Bound(owner, name)
        if isinstance(owner, Const) and not isinstance(owner.value, Node):
            return self._get_of_constant(owner, name)
        word, ways = self.to_word(owner), dict[int, tuple[Any, list[type]]]()
        for cls in self.list_classes(word, name):
            if (way := self.find_way(cls, name)) is not MISSING and way is not _FIELD:
                ways.setdefault(id(way), (way, []))[1].append(cls)
        has_field = any(_find_position(name, cls) >= 0 for cls in self.list_classes(word, name))
        if (
            not has_field
            and ways
            and all(callable(way) and not isinstance(way, type) for way, _ in ways.values())
        ):
            return Bound(word, name)
        arms: list[Arm] = [(classes, partial(self._get_by_way, way, name)) for way, classes in ways.values()]
        result = self.dispatch(word, arms, partial(self._get_by_way, _FIELD, name))
        assert result is not None
        return result

    def find_way(self, cls: type, name: str) -> Any:
        if _find_position(name, cls) >= 0:
            return _FIELD
        is_record = list_fields(cls) is not None
        if issubclass(cls, Node):
            if name in self.cells.offsets[cls]:
                return _VARIABLE
            if name in ("peers", UP) or any(name in vars(node) for node in self.words.list_atoms(cls)):
                return _OF_INSTANCE
        elif issubclass(cls, Enum):
            if name in ("name", "value") or any(name in vars(member) for member in cls):
                return _OF_INSTANCE
        elif not (is_record or cls in HEADS):
            return MISSING  # an instance may have its own
        return find_member(cls.__mro__, name)

    def _get_by_way(self, way: Any, name: str, word: Word) -> Value:
        if way is _FIELD:
            header = self.find_header(word)
            return Word(self.read_item(header, self.find_field(header, name)))
        if way is _VARIABLE:
            return self.read_cell(self.find_cell(word, name))
        if way is _OF_INSTANCE:
            return self._get_of_instances(word, name)
        if type(way) is property:
            return self.call_function(Const(way.fget), [word])
        if hasattr(type(way), "__get__"):
            raise NotCompiled(f"the attribute {name} is not compiled")
        return Const(way)

    def _get_of_instances(self, word: Word, name: str) -> Value:
        """Look up a constant that each node or member of an enum has."""
        atoms = [atom for cls in self.list_classes(word, name) for atom in self.words.list_atoms(cls)]
        member = {getattr_static(type(atom), name, None) for atom in atoms if isinstance(atom, Node)}
        if name in ("peers", UP) and member - {vars(Node)[name]}:
            raise NotCompiled(f"an override of {name} is not compiled")
        if name == UP and member:  # no node has a cell for it
            return Const(True)
        values = {atom: getattr(atom, name) for atom in atoms if name == "peers" or _has_plain(atom, name)}
        result = self.call("get_item", Const(values), word)
        return self.convert(result, list) if name == "peers" and member else result

    def _get_of_constant(self, constant: Const, name: str) -> Value:
        owner, cls = constant.value, type(constant.value)
        if isinstance(owner, Model) and owner is self.cells.model and name in self.cells.offsets[cls]:
            return self.read_cell(self.find_cell(constant, name))
        if (classes := find_classes(constant)) and classes <= HEADS.keys():
            return Bound(self.materialize(constant), name)
        if not (cls.__getattribute__ in _PLAIN_GETTERS or isinstance(owner, tuple | Enum)):
            raise NotCompiled(f"the attributes of {cls.__name__} are not compiled")
        member = getattr_static(owner, name, MISSING)
        if _has_plain(owner, name) or _find_position(name, cls) >= 0:
            return Const(restore_builtin(getattr(owner, name)))
        if type(member) is property and not isinstance(owner, type):
            return self.call_function(Const(member.fget), [constant])
        if type(member) is FunctionType and not isinstance(owner, type):
            return Const(MethodType(member, owner))
        is_of_class = isinstance(owner, type) and (callable(member) or name == "__name__")
        if is_of_class or type(member) in (classmethod, staticmethod):
            return Const(getattr(owner, name))
        raise NotCompiled(f"the attribute {name} of {cls.__name__} is not compiled")

    # -- writes

    def set_attribute(self, owner: Value, name: str, value: Value) -> None:
        offsets, value = self.cells.offsets, self.to_word(value)
        if isinstance(owner, Const) and isinstance(owner.value, Model):
            if owner.value is not self.cells.model or name not in offsets[type(owner.value)]:
                raise NotCompiled(f"{name} is not a variable")
            self._set_variable(name, value, [type(owner.value)], owner)
            return
        word = self.to_word(owner)
        nodes = [
            cls
            for cls in self.list_classes(word, name)
            if name != UP and name in offsets.get(cls, ()) and issubclass(cls, Node)
        ]

        def set_field(record: Word) -> Value:
            return self.change(
                "set_field", record, Word(self.find_field(self.find_header(record), name)), value
            )

        self.dispatch(
            word, [(nodes, partial(self._set_variable, name, value, nodes))] if nodes else [], set_field
        )

    def _set_variable(self, name: str, word: Word, classes: Sequence[type], owner: Value) -> Value:
        builder, operand = self.builder, word.operand
        if word.classes != frozenset([set]) and all(
            isinstance(getattr(cls, name), SetVariable) for cls in classes
        ):
            # Such a variable takes the members of a frozenset.
            is_set = self.test_flags(self.find_header(word), CLASS_MASK, HEADS[set] & CLASS_MASK)
            operand = builder.call_unless(is_set, operand, "thaw_set", operand)
        self.write_cell(self.find_cell(owner, name), Word(operand))
        return Const(None)


def find_member(classes: Sequence[type], name: str) -> Any:
    return next((vars(cls)[name] for cls in classes if name in vars(cls)), MISSING)


def _find_position(name: str, cls: type) -> int:
    fields = list_fields(cls) or ()
    return fields.index(name) if name in fields else -1


def _has_plain(owner: Any, name: str) -> bool:
    """Return whether an object has an attribute whose read runs no code of the user's."""
    member = getattr_static(owner, name, MISSING)
    if isinstance(owner, Enum) and name in ("name", "value"):
        return is_plain_enum(type(owner)) and member is vars(Enum)[name]
    if isinstance(owner, type):
        is_member = issubclass(owner, Enum) and name in owner.__members__
        return is_member or (member is not MISSING and not hasattr(type(member), "__get__"))
    if isinstance(member, Param | MemberDescriptorType):
        return hasattr(owner, name)
    is_own = getattr(owner, "__dict__", {}).get(name, MISSING) is member
    return member is not MISSING and (is_own or not hasattr(type(member), "__get__"))
