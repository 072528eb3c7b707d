"""Emits the loops over values, and the operations that need one.

A loop over a container finds out when it begins whether the order is open. If so, its rounds must commute, or
else the engine tries every order; see engine/model/src/native/decisions.rs.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from dscheck._engine import NotCompiled
from dscheck.checker.rules.native.builder import Builder, Label, Operand
from dscheck.checker.rules.native.operations import Condition, Join, Operations, find_classes
from dscheck.checker.rules.native.values import (
    Bound,
    Closure,
    Const,
    Consumer,
    Goal,
    InFlight,
    Lazy,
    Range,
    Row,
    Scope,
    Super,
    Value,
    View,
    Word,
)
from dscheck.checker.rules.native.words import ENGINE, HEADS, Words, is_small

_MAX_COMPARED: Final = 8
"""The most items of a constant with which `in` compares inline."""


class Iteration(Operations):
    def __init__(self, builder: Builder, words: Words) -> None:
        super().__init__(builder, words)
        self._loop_depth = 0

    @contextmanager
    def repeating(self) -> Iterator[None]:
        """Emit the body of a loop."""
        self._loop_depth += 1
        try:
            with self.builder.attempting():
                yield
        finally:
            self._loop_depth -= 1

    def create_iterator(self, iterate: Callable[[Consumer], None]) -> Lazy:
        return Lazy(iterate, (self._loop_depth, self.changes))

    def expect_iterable(self, value: Value) -> Value:
        """Python raises when it creates an iterator over anything else, even if that is never consumed."""
        is_known = (classes := find_classes(value)) and all(
            HEADS.get(cls, 0) & ENGINE["ITERABLE"] for cls in classes
        )
        if isinstance(value, Const | Word) and not is_known:
            header = self.find_header(self.to_word(value))
            self.builder.guard(self.test_flags(header, ENGINE["ITERABLE"], ENGINE["ITERABLE"]))
        elif isinstance(value, Closure | Bound | Super):
            raise NotCompiled("a function is not iterable")
        return value

    def iterate(self, value: Value, consumer: Consumer) -> None:
        match value:
            case Lazy(created_at=(depth, changes)):
                if value.is_consumed or self._loop_depth > depth or self.changes > changes:
                    raise NotCompiled("an iterator is used twice, or after a container has changed")
                value.is_consumed = True
                value.iterate(consumer)
            case Const(range() as numbers) if all(map(is_small, (numbers.start, numbers.stop, numbers.step))):
                self._count(Range(numbers.start, numbers.stop, numbers.step), consumer)
            case Range():
                self._count(value, consumer)
            case Const(list() | tuple() as items):
                word = self.to_word(Const(items))
                classes = frozenset().union(*(find_classes(Const(item)) or () for item in items))
                if items:
                    self._loop(word, lambda entry: consumer.take(Word(self.builder.load(entry), classes)))
            case View(holder, part):
                self._open_loop(holder, consumer, lambda entry: self._read_entry(entry, part))
            case _:
                self._open_loop(
                    self.to_container(value), consumer, lambda entry: Word(self.builder.load(entry))
                )

    def _read_entry(self, entry: str, part: str) -> Value:
        key, value = (Word(self.builder.load(self.builder.offset(entry, position))) for position in (0, 1))
        return key if part == "keys" else value if part == "values" else Row([key, value])

    def _count(self, numbers: Range, consumer: Consumer) -> None:
        builder = self.builder
        counter, head, end = builder.add_slot(), builder.add_label(), builder.add_label()
        builder.store(counter, numbers.start)
        builder.place(head)
        builder.spend_fuel()
        number = builder.load(counter)
        builder.jump_if(builder.compare("sge" if numbers.step > 0 else "sle", number, numbers.stop), end)
        builder.store(counter, builder.emit(f"add i32 {number}, {numbers.step}"))
        with self.repeating():
            consumer.take(Word(number, frozenset([int])))
        builder.jump(head)
        builder.place(end)

    def _loop(self, container: Word, take_entry: Callable[[str], None]) -> Label:
        """Emit a loop over the entries, whose number may change. Return its head, and go on after its end."""
        builder, header = self.builder, self.builder.offset("%memory", container.operand)
        counter, head, end = builder.add_slot(), builder.add_label(), builder.add_label()
        is_pair = self.test_flags(header, ENGINE["PAIRS"], ENGINE["PAIRS"])
        shift = builder.emit(f"zext i1 {is_pair} to i32")
        builder.store(counter, 0)
        builder.place(head)
        position = builder.load(counter)
        builder.jump_if(builder.compare("sge", position, self.read_header(header, "LEN")), end)
        builder.store(counter, builder.emit(f"add i32 {position}, 1"))
        with self.repeating():
            take_entry(builder.offset(self.find_items(header), builder.emit(f"shl i32 {position}, {shift}")))
        builder.jump(head)
        builder.place(end)
        return head

    def _open_loop(self, source: Word, consumer: Consumer, read: Callable[[str], Value]) -> None:
        builder, header = self.builder, self.find_header(source)
        floor = builder.load(builder.fields["floor"])
        has_carried = builder.decide_later(
            lambda: any(region.has_carried_locals for region in consumer.regions)
        )
        is_short = builder.compare("slt", self.read_header(header, "LEN"), 2)
        mask = builder.emit(
            f"select i1 {is_short}, i32 {ENGINE['ITERABLE']}, i32 {ENGINE['ITERABLE'] | ENGINE['UNORDERED']}"
        )
        is_plain = self.test_flags(header, mask, ENGINE["ITERABLE"])
        number = next(builder.symbols.loops)
        iterated = builder.call_unless(
            is_plain, source.operand, "open_loop", source.operand, number, has_carried
        )
        commutes = builder.compare("ne", builder.load(builder.fields["floor"]), floor)
        before, changes = builder.add_placeholder(), self.changes

        def take_entry(entry: str) -> None:
            consumer.take(read(entry))
            if self.changes > changes and builder.is_reachable:
                with builder.filling(before):
                    version = builder.call("version", source.operand)
                builder.call("end_round", source.operand, iterated, version)
                builder.spend_fuel()  # a list may grow forever

        builder.exits.append({})
        head = self._loop(Word(iterated), take_entry)
        exits = builder.exits.pop()
        builder.store(builder.fields["floor"], floor)
        if exits:
            taken, value = builder.add_slot(), builder.add_slot()
            with builder.filling(before):
                builder.store(taken, 0)
                builder.store(value, 0)
            self._emit_exits(exits, head, commutes, taken, value)

    def _emit_exits(
        self, exits: dict[Label, Label], head: Label, commutes: str, taken: str, value: str
    ) -> None:
        """Take the exit that a round has deferred. `taken` and `value` are the slots for that."""
        builder, end = self.builder, self.builder.add_label()
        number = builder.load(taken)
        for position, label in enumerate(exits, 1):
            builder.jump_if(builder.compare("eq", number, position), label)
        builder.jump(end)
        for position, (label, exit) in enumerate(exits.items(), 1):
            builder.place(exit)
            builder.branch(commutes, deferred := builder.add_label(), label)
            builder.place(deferred)
            result: Operand = builder.load(label.slot) if label.slot else 0
            builder.store(
                taken, builder.call("defer_exit", builder.load(taken), position, builder.load(value), result)
            )
            builder.store(value, result)
            builder.end(f"br label %{head.name}")
        builder.place(end)

    # -- uses of loops

    def collect(self, cls: type, items: Value) -> Word:
        """Return a new list or set."""
        if isinstance(items, Word | Row) or (isinstance(items, Const) and not isinstance(items.value, range)):
            return self.convert(self.to_word(items), cls)
        result = self.create(cls)
        self.iterate(items, Consumer(lambda item: self.add_to(result, item)))
        return result

    def add_to(self, result: Word, *entry: Value) -> None:
        """Add an item, or a key and a value, to a container that the model's code cannot see yet."""
        self.call("collect" if len(entry) == 1 else "collect_pair", result, *entry)

    def to_container(self, value: Value) -> Word:
        """Return a container with the items of an iterable, for immediate use."""
        if isinstance(value, InFlight):
            return self.to_word(value.list_messages())
        return self.collect(list, value) if isinstance(value, Lazy | Range | View) else self.to_word(value)

    def to_operand(self, value: Value) -> Value:
        """Return what an operator or a test takes for a value. It must not keep the result."""
        match value:
            case View(holder, "keys"):
                return self.convert(holder, set)
            case View(_, "items"):
                return self.collect(set, value)
            case InFlight(list_messages):
                return list_messages()
            case Range():
                return self.collect(range, value)
        return value

    def quantify(self, items: Value, goal: Goal, branch: Callable[..., None], *, is_all: bool) -> None:
        """Emit `all` or `any`. `branch` translates an expression, with its scope and a goal."""
        builder = self.builder

        def test(decide: Callable[[Goal], None]) -> None:
            again = builder.add_label()
            decide(Goal(again, goal.if_false) if is_all else Goal(goal.if_true, again))
            builder.place(again)

        def test_expression(node: object, scope: Scope) -> None:
            test(lambda inner: branch(node, scope, inner))

        self.iterate(
            items, Consumer(lambda item: test(lambda inner: self.test(item, inner)), (), test_expression)
        )
        builder.jump(goal.if_true if is_all else goal.if_false)

    def decide(self, branch: Callable[[Goal], None]) -> Value:
        """Return the boolean for some code that jumps to a goal."""
        builder, join = self.builder, Join(self)
        goal = Goal(builder.add_label(), builder.add_label())
        branch(goal)
        for label, truth in ((goal.if_true, True), (goal.if_false, False)):
            builder.place(label)
            join.add(Const(truth))
        return join.close()

    def contains(self, holder: Value, item: Value) -> Condition:
        match holder:
            case Const(range(step=1) as numbers):
                return self.is_in_bounds(item, numbers)
            case Const(tuple() | list() as items) if len(items) <= _MAX_COMPARED and all(
                map(_is_text_or_none, items)
            ):
                return self.contains(Row(list(map(Const, items))), item)
            case Row(items):
                word = item if isinstance(item, Row | Const) else self.to_word(item)
                return self.combine("or", [self.equal(word, one) for one in items])
            case View(inner, "keys"):
                return self.contains(inner, item)
            case Lazy():
                return self.find_truth(self.decide(lambda goal: self._search(holder, item, goal)))
        return self.builder.compare("ne", self.call("contains", self.to_container(holder), item).operand, 0)

    def _search(self, items: Value, wanted: Value, goal: Goal) -> None:
        self.iterate(
            items, Consumer(lambda item: self.builder.jump_if(self.equal(item, wanted), goal.if_true))
        )
        self.builder.jump(goal.if_false)


def _is_text_or_none(value: object) -> bool:
    return value is None or type(value) is str
