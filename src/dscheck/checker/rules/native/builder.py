"""Builds one function of LLVM's IR, as text.

The function takes the engine's `Machine`, the base of its memory, and the words of its arguments. It returns
1 if the step is enabled, or the property holds. An *operand* is the name of a register, or a number.

Besides the code, the builder has the `Facts` about local variables that hold on every path to the current
position. It also sends each jump out of a loop over a set through that loop's exits, which defer it; see
engine/model/src/native/decisions.rs.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import count
from typing import Final, NamedTuple

from dscheck._engine import NotCompiled
from dscheck.checker.rules.native.machine_code import name_helper
from dscheck.checker.rules.native.words import ENGINE

Operand = str | int
type Code = list[str | Code]
"""A nested list is a *placeholder*, which is filled later."""

_MAX_REGISTERS: Final = 60_000


class TooLargeError(Exception):
    """Inlining has made a function so large that compiling it would not pay."""


class Facts(NamedTuple):
    """Each is a set of bits."""

    assigned: int = 0
    """The local variables that certainly have a value."""
    carried: int = 0
    """The pairs of a variable and a loop in one of whose earlier rounds it may have got its value."""

    def merge(self, other: Facts) -> Facts:
        return Facts(self.assigned & other.assigned, self.carried | other.carried)


@dataclass(eq=False)
class Label:
    name: str
    depth: int
    """The number of deferring loops around it."""
    facts: Facts | None = None
    """None until something jumps here."""
    slot: str = ""
    """Where the jumps to it leave a value, if they do."""
    is_placed: bool = False


@dataclass
class Symbols:
    """What the functions of one module share."""

    tables: dict[object, tuple[str, Callable[[], list[int]]]] = field(default_factory=dict)
    """The name of each constant table, and the function that lists its entries once all classes are known."""
    refusals: list[str] = field(default_factory=list)
    loops: Iterator[int] = field(default_factory=count)

    def add_table(self, key: object, list_entries: Callable[[], list[int]]) -> str:
        return self.tables.setdefault(key, (f"@table{len(self.tables)}", list_entries))[0]

    def define_tables(self) -> Iterator[str]:
        for name, list_entries in self.tables.values():
            entries = list_entries()
            items = ", ".join(f"i32 {entry}" for entry in entries)
            yield f"{name} = private constant [{len(entries)} x i32] [{items}]"


class Builder:
    def __init__(self, symbols: Symbols) -> None:
        self.symbols, self._numbers = symbols, count()
        self._entry: Code = []
        self._body: Code = []
        self._code = self._body
        self._labels: list[Label] = []
        self._finishers: list[Callable[[], None]] = []
        self._block = "entry"
        self.is_reachable = True
        self.facts = Facts()
        self.exits: list[dict[Label, Label]] = []
        """For each deferring loop around here, its exit for each label outside."""
        self.fields = {
            name: self.emit(f"getelementptr i8, ptr %machine, i64 {ENGINE[name]}")
            for name in ("variable_pointer", "reads", "floor", "site", "fuel", "operands")
        }
        self.variables = self.emit(f"load ptr, ptr {self.fields['variable_pointer']}")

    def finish(self, name: str) -> str:
        for finisher in self._finishers:
            finisher()
        # A refusal may have ended the translation of the code at a label.
        ends = [f"{label.name}: br label %failed" for label in self._labels if not label.is_placed]
        return "\n".join(
            (
                f"define i32 @{name}(ptr %machine, ptr %memory, ptr %arguments) nounwind {{ entry:",
                *_flatten([self._entry, self._body, *ends]),
                f"failed: call i32 {name_helper('fail_guard')}(ptr %machine) ret i32 0",
                f"exhausted: call i32 {name_helper('run_out')}(ptr %machine) ret i32 0 }}",
            )
        )

    # -- instructions

    def write(self, instruction: str) -> None:
        if self.is_reachable:
            self._code.append(instruction)

    def emit(self, instruction: str) -> str:
        """Add an instruction with a result, and return its register."""
        if not self.is_reachable:
            raise NotCompiled("the code is unreachable")
        if (number := next(self._numbers)) > _MAX_REGISTERS:
            raise TooLargeError
        self._code.append(f"%r{number} = {instruction}")
        return f"%r{number}"

    def call(self, helper: str, *arguments: Operand) -> str:
        return self.emit(
            f"call i32 {name_helper(helper)}(ptr %machine{''.join(f', i32 {x}' for x in arguments)})"
        )

    def call_unless(self, condition: str, result: Operand, helper: str, *arguments: Operand) -> str:
        """Return `result` if the condition holds, and otherwise that of a helper."""
        number, before = next(self._numbers), self._block
        self.write(f"br i1 {condition}, label %done{number}, label %slow{number} slow{number}:")
        slow = self.call(helper, *arguments)
        self.write(f"br label %done{number} done{number}:")
        self._block = f"done{number}"
        return self.emit(f"phi i32 [{result}, %{before}], [{slow}, %slow{number}]")

    def compare(self, test: str, a: Operand, b: Operand) -> str:
        return self.emit(f"icmp {test} i32 {a}, {b}")

    def maximum(self, a: Operand, b: Operand) -> str:
        return self.emit(f"call i32 @llvm.smax.i32(i32 {a}, i32 {b})")

    def load(self, pointer: str) -> str:
        return self.emit(f"load i32, ptr {pointer}")

    def store(self, pointer: str, word: Operand) -> None:
        self.write(f"store i32 {word}, ptr {pointer}")

    def offset(self, pointer: str, index: Operand) -> str:
        return pointer if index == 0 else self.emit(f"getelementptr i32, ptr {pointer}, i32 {index}")

    def add_slot(self) -> str:
        """Return a pointer to a local word."""
        self._entry.append(f"{(slot := f'%s{next(self._numbers)}')} = alloca i32")
        return slot

    def add_placeholder(self) -> Code:
        placeholder: Code = []
        if self.is_reachable:
            self._code.append(placeholder)
        return placeholder

    @contextmanager
    def filling(self, placeholder: Code) -> Iterator[None]:
        """Let instructions go to an earlier position. They must not branch."""
        saved, self._code, self.is_reachable = (self._code, self.is_reachable), placeholder, True
        try:
            yield
        finally:
            self._code, self.is_reachable = saved

    def decide_later(self, find_flag: Callable[[], bool]) -> str:
        """Return a register with a constant that is known only when the function is complete."""
        placeholder, register = self.add_placeholder(), f"%r{next(self._numbers)}"
        self._finishers.append(lambda: placeholder.append(f"{register} = add i32 0, {int(find_flag())}"))
        return register

    # -- control flow

    def add_label(self) -> Label:
        return Label(f"l{next(self._numbers)}", len(self.exits))

    def _enter(self, label: Label) -> str:
        if label.depth < len(self.exits):
            label = self.exits[-1].get(label) or self.exits[-1].setdefault(label, self.add_label())
        if label.facts is None:
            self._labels.append(label)
        label.facts = label.facts.merge(self.facts) if label.facts else self.facts
        return f"label %{label.name}"

    def jump(self, label: Label) -> None:
        if self.is_reachable:
            self.end(f"br {self._enter(label)}")

    def branch(self, condition: str | bool, if_true: Label, if_false: Label) -> None:
        if isinstance(condition, bool):
            self.jump(if_true if condition else if_false)
        elif self.is_reachable:
            self.end(f"br i1 {condition}, {self._enter(if_true)}, {self._enter(if_false)}")

    def jump_if(self, condition: str | bool, label: Label) -> None:
        self.branch(condition, label, otherwise := self.add_label())
        self.place(otherwise)

    def place(self, label: Label) -> None:
        """Go on at a label. Later jumps to it must know at least as much, as those that repeat a loop do."""
        self.jump(label)
        if label.facts is not None:
            self.is_reachable = label.is_placed = True
            self.facts, self._block = label.facts, label.name
            self.write(f"{label.name}:")

    def end(self, terminator: str) -> None:
        self.write(terminator)
        self.is_reachable = False

    def guard(self, condition: str, otherwise: str = "failed") -> None:
        """End the run with a miss, unless the condition holds."""
        self._block = f"l{next(self._numbers)}"
        self.write(f"br i1 {condition}, label %{self._block}, label %{otherwise} {self._block}:")

    def spend_fuel(self) -> None:
        """End the run if it has taken too long, or has had a miss: its words may then be arbitrary."""
        fuel = self.load(self.fields["fuel"])
        self.store(self.fields["fuel"], self.emit(f"sub i32 {fuel}, 1"))
        self.guard(self.compare("sgt", fuel, 0), "exhausted")

    def note_refusal(self, reason: object) -> None:
        """Let the run have a miss, and go on."""
        self.symbols.refusals.append(str(reason))
        self.call("refuse", len(self.symbols.refusals) - 1)

    @contextmanager
    def attempting(self) -> Iterator[None]:
        """If the code inside cannot be translated, a run that gets there ends with a miss."""
        try:
            yield
        except NotCompiled as refusal:
            if self.is_reachable:
                self.note_refusal(refusal)
                self.end("ret i32 0")


def _flatten(code: Code) -> Iterator[str]:
    for part in code:
        if isinstance(part, str):
            yield part
        else:
            yield from _flatten(part)
