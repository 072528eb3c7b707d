"""Translates expressions, apart from attributes and calls."""

import operator
from abc import abstractmethod
from collections.abc import Sequence
from types import UnionType
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.rules.compiler.code import Node, NodeOp
from dscheck.checker.rules.compiler.functions import is_subclass
from dscheck.checker.rules.native.operations import Condition, Join
from dscheck.checker.rules.native.statements import Statements
from dscheck.checker.rules.native.values import (
    Closure,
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
    Value,
    View,
    Word,
)
from dscheck.checker.rules.native.words import HEADS

_FOLDED: Final = {NodeOp.ADD: operator.add, NodeOp.SUB: operator.sub, NodeOp.BIT_OR: operator.or_}
_OPERATORS: Final = frozenset(
    (
        *(NodeOp.ADD, NodeOp.SUB, NodeOp.MULT, NodeOp.DIV, NodeOp.FLOOR_DIV, NodeOp.MOD, NodeOp.POW),
        *(NodeOp.LSHIFT, NodeOp.RSHIFT, NodeOp.BIT_OR, NodeOp.BIT_XOR, NodeOp.BIT_AND),
    )
)
_NEGATED: Final = {NodeOp.NOT_EQ: NodeOp.EQ, NodeOp.IS_NOT: NodeOp.IS, NodeOp.NOT_IN: NodeOp.IN}
_SWAPPED: Final = {NodeOp.GT: NodeOp.LT, NodeOp.GT_E: NodeOp.LT_E}
_COMPARISONS: Final = frozenset((*_NEGATED, *_NEGATED.values(), *_SWAPPED, *_SWAPPED.values()))
_COLLECTED: Final = {NodeOp.LIST: list, NodeOp.SET: set, NodeOp.LIST_OF: list, NodeOp.SET_OF: set}


class Expressions(Statements):
    @abstractmethod
    def get_attribute(self, owner: Value, name: str) -> Value: ...

    @abstractmethod
    def evaluate_call(self, node: Node, scope: Scope, goal: Goal | None) -> Value | None:
        """With a goal, this may jump there and return None."""

    @abstractmethod
    def is_in_flight(self, message: Value, network: InFlight) -> Condition: ...

    def test(self, value: Value, goal: Goal) -> None:
        super().test(value.holder if isinstance(value, View) else self.to_operand(value), goal)

    def branch(self, node: Node, scope: Scope, goal: Goal) -> None:
        if self.builder.is_reachable:
            with self.builder.attempting():
                self._branch(node, scope, goal)

    def _branch(self, node: Node, scope: Scope, goal: Goal) -> None:
        builder, children = self.builder, node.children
        match node.op:
            case NodeOp.NOT:
                self.branch(children[0], scope, Goal(goal.if_false, goal.if_true))
            case NodeOp.AND | NodeOp.OR:
                for child in children[:-1]:
                    more = builder.add_label()
                    if node.op is NodeOp.AND:
                        self.branch(child, scope, goal._replace(if_true=more, true_check=""))
                    else:
                        self.branch(child, scope, goal._replace(if_false=more, false_check=""))
                    builder.place(more)
                self.branch(children[-1], scope, goal)
            case NodeOp.IF:
                arms = builder.add_label(), builder.add_label()
                self.branch(children[0], scope, Goal(*arms))
                for arm, child in zip(arms, children[1:], strict=True):
                    builder.place(arm)
                    self.branch(child, scope, goal)
            case NodeOp.CALL | NodeOp.CALL_METHOD:
                if (result := self.evaluate_call(node, scope, goal)) is not None:
                    self.test(result, goal)
            case _ if node.op in _COMPARISONS:
                builder.branch(self._compare(node, scope), goal.if_true, goal.if_false)
            case _:
                self.test(self.evaluate(node, scope), goal)

    def evaluate(self, node: Node, scope: Scope) -> Value:
        if not self.builder.is_reachable:
            raise NotCompiled("the code is unreachable")
        children = node.children
        match node.op:
            case NodeOp.CONSTANT:
                return Const(node.argument)
            case NodeOp.LOCAL | NodeOp.CAPTURED:
                return self.read_local(scope.frame, node.argument)
            case NodeOp.OUTER:
                frame = scope.frame
                for _ in range(children[0].argument):
                    assert frame.parent is not None
                    frame = frame.parent
                return self.read_local(frame, node.argument)
            case NodeOp.BIND | NodeOp.WALRUS:
                return self.bind(scope.frame, node.argument, self.evaluate(children[0], scope))
            case NodeOp.ATTRIBUTE:
                return self.get_attribute(self.evaluate(children[0], scope), node.argument)
            case NodeOp.CALL | NodeOp.CALL_METHOD:
                result = self.evaluate_call(node, scope, None)
                assert result is not None
                return result
            case NodeOp.ITEM:
                return self._get_item(*self.evaluate_all(children, scope))
            case NodeOp.SLICE:
                return self._get_slice(*self.evaluate_slice(node, scope))
            case NodeOp.AND | NodeOp.OR:
                return self._select_operand(node, scope)
            case NodeOp.IF:
                return self._select_arm(node, scope)
            case NodeOp.NOT:
                return self.decide(lambda goal: self.branch(node, scope, goal))
            case _ if node.op in _COMPARISONS:
                return self.to_boolean(self._compare(node, scope))
            case NodeOp.IS_INSTANCE:
                return self.to_boolean(self.is_instance(*self.evaluate_all(children, scope)))
            case NodeOp.IS_SEQUENCE:
                value = self.evaluate(children[0], scope)
                return self.to_boolean(self.test_class(value, node.op, _matches_sequence_pattern))
            case _ if node.op in _OPERATORS:
                return self._calculate(node, scope, in_place=False)
            case NodeOp.IN_PLACE:
                return self._calculate(children[0], scope, in_place=True)
            case NodeOp.NEGATIVE | NodeOp.POSITIVE:
                value, is_negative = self.evaluate(children[0], scope), node.op is NodeOp.NEGATIVE
                if isinstance(value, Const) and type(value.value) is int:
                    return Const(-value.value if is_negative else value.value)
                return self.operate("Sub" if is_negative else "Add", Const(0), value)
            case NodeOp.LAMBDA:
                function, values = node.argument, self.evaluate_all(children, scope)
                names = (function.parameters[child.argument - 1] for child in children[::2])
                return Closure(function, scope.frame, dict(zip(names, values[1::2], strict=True)))
        return self._construct(node, scope)

    def evaluate_all(self, nodes: Sequence[Node], scope: Scope) -> list[Value]:
        return [self.materialize(self.evaluate(node, scope)) for node in nodes]

    def _get_item(self, holder: Value, index: Value) -> Value:
        match holder, index:
            case Row(items), Const(int() as position) if -len(items) <= position < len(items):
                return items[position]
            case Const(constants), Const(int() as position) if type(constants) is tuple:
                if -len(constants) <= position < len(constants):
                    return Const(constants[position])
            case Counts(counts), _:
                return self.call("get", counts, index, Const(0))
        return self.call("get_item", holder, index)

    def _get_slice(self, sequence: Value, start: Value, end: Value) -> Value:
        match sequence, start, end:
            case Const(range() as numbers), Const(int() | None as first), Const(int() | None as last):
                return Const(numbers[first:last])
        return self.call("get_slice", sequence, start, end)

    # -- conditions

    def _select_operand(self, node: Node, scope: Scope) -> Value:
        builder, join = self.builder, Join(self)
        with builder.attempting():
            for child in node.children[:-1]:
                value = self.materialize(self.evaluate(child, scope))
                decided, more = builder.add_label(), builder.add_label()
                self.test(value, Goal(decided, more) if node.op is NodeOp.OR else Goal(more, decided))
                builder.place(decided)
                with builder.attempting():
                    join.add(value)
                builder.place(more)
            join.add(self.evaluate(node.children[-1], scope))
        return join.close()

    def _select_arm(self, node: Node, scope: Scope) -> Value:
        builder, join = self.builder, Join(self)
        arms = builder.add_label(), builder.add_label()
        self.branch(node.children[0], scope, Goal(*arms))
        for arm, child in zip(arms, node.children[1:], strict=True):
            builder.place(arm)
            with builder.attempting():
                join.add(self.evaluate(child, scope))
        return join.close()

    def _compare(self, node: Node, scope: Scope) -> Condition:
        a, b = (self.evaluate(child, scope) for child in node.children)
        op = _NEGATED.get(node.op, node.op)
        if op in _SWAPPED:
            op, a, b = _SWAPPED[op], b, a
        match op:
            case NodeOp.IN:
                result = self.is_in_flight(a, b) if isinstance(b, InFlight) else self.contains(b, a)
            case NodeOp.IS:
                result = self.identical(a, b)
            case NodeOp.EQ:
                result = self.equal(self.to_operand(a), self.to_operand(b))
            case _:
                result = self.less(self.to_operand(a), self.to_operand(b), or_equal=op is NodeOp.LT_E)
        return self.negate(result) if node.op in _NEGATED else result

    def is_instance(self, value: Value, classes: Value) -> Condition:
        if isinstance(classes, Row) and all(isinstance(one, Const) for one in classes.items):
            classes = Const(tuple(one.value for one in classes.items if isinstance(one, Const)))
        if not isinstance(classes, Const) or isinstance(value, Lazy | Range | View | InFlight):
            raise NotCompiled("this call of isinstance is not compiled")
        wanted = classes.value
        is_subclass(int, wanted)  # raises unless they are plain classes
        return self.test_class(value, (isinstance, wanted), lambda cls: issubclass(cls, wanted))

    # -- operators

    def _calculate(self, node: Node, scope: Scope, *, in_place: bool) -> Value:
        a, b = (self.evaluate(child, scope) for child in node.children)
        if isinstance(a, Const) and isinstance(b, Const) and _can_fold(node.op, a.value, b.value):
            return Const(_FOLDED[node.op](a.value, b.value))
        if in_place and not isinstance(a, Const | Word | Row):
            raise NotCompiled("a view is changed in place")
        if in_place and isinstance(b, View) and node.op is not NodeOp.ADD:
            raise NotCompiled("a set is combined with a view in place")  # Python creates another set
        if in_place and node.op is NodeOp.ADD and isinstance(b, Lazy | Range | View | InFlight):
            self.extend(a := self.materialize(a), b, "extend")
            return a
        if isinstance(a, InFlight) or isinstance(b, InFlight):
            raise NotCompiled("an operator is applied to the result of in_flight")
        if isinstance(b, View) and not isinstance(a, View):  # the result is never a frozenset
            a = self.convert(self.call("expect", self.to_operand(a), Word(HEADS[set])), set)
        return self.operate(node.op, self.to_operand(a), self.to_operand(b), in_place=in_place)

    def extend(self, target: Value, items: Value, helper: str) -> None:
        """Add items to a container. A generator sees each item in it before it computes the next."""
        if not isinstance(items, Lazy):
            self.change(helper, target, self.to_container(items))
            return
        self.call("expect_changeable", target, Const(int(helper == "update")))
        self.iterate(items, Consumer(lambda item: self._add_one(target, item, helper)))

    def _add_one(self, target: Value, item: Value, helper: str) -> None:
        self.change("add" if helper == "update" else "append", target, item)

    # -- containers

    def _construct(self, node: Node, scope: Scope) -> Value:
        children = node.children
        match node.op:
            case NodeOp.TUPLE if all(child.op is not NodeOp.STAR for child in children):
                return Row(self.evaluate_all(children, scope))
            case NodeOp.TUPLE:
                return self._build_unpacked_tuple(children, scope)
            case NodeOp.LIST | NodeOp.SET:
                return self._list_items(self.create(_COLLECTED[node.op]), children, scope)
            case NodeOp.DICT:
                return self._build_dict(children, scope)
            case NodeOp.RECORD:
                return self.build(node.argument, self.evaluate_all(children, scope))
            case NodeOp.LIST_OF | NodeOp.SET_OF:
                return self.collect(_COLLECTED[node.op], self._create_generator(children[0], scope))
            case NodeOp.DICT_OF:
                return self.collect_entries(self._create_generator(children[0], scope))
            case NodeOp.GENERATOR:
                return self._create_generator(children[0], scope)
        raise NotCompiled(node.argument if node.op is NodeOp.UNSUPPORTED else "this operator is not compiled")

    def _create_generator(self, clause: Node, scope: Scope) -> Lazy:
        first = self.expect_iterable(self.evaluate(clause.children[1], scope))
        return self.create_iterator(
            lambda consumer: self.execute_for(clause, first, scope._replace(consumer=consumer))
        )

    def collect_entries(self, pairs: Value) -> Word:
        result = self.create(dict)
        self.iterate(pairs, Consumer(lambda pair: self.add_to(result, *self.unpack(pair, 2))))
        return result

    def _list_items(self, result: Word, items: Sequence[Node], scope: Scope) -> Word:
        for item in items:
            if item.op is NodeOp.STAR:
                self.call("add_members", result, self.to_container(self.evaluate(item.children[0], scope)))
            else:
                self.add_to(result, self.evaluate(item, scope))
        return result

    def _build_unpacked_tuple(self, items: Sequence[Node], scope: Scope) -> Value:
        """The result is a `Row` if the length of each part is known."""
        known: list[Value] = []
        for position, item in enumerate(items):
            value = self.materialize(
                self.evaluate(item.children[0] if item.op is NodeOp.STAR else item, scope)
            )
            if item.op is not NodeOp.STAR or isinstance(value, Row):
                known += value.items if isinstance(value, Row) and item.op is NodeOp.STAR else [value]
                continue
            result = self.create(list)
            for one in known:
                self.add_to(result, one)
            self.call("add_members", result, self.to_container(value))
            return self.convert(self._list_items(result, items[position + 1 :], scope), tuple)
        return Row(known)

    def _build_dict(self, entries: Sequence[Node], scope: Scope) -> Value:
        result = self.create(dict)
        for entry in entries:
            parts = self.evaluate_all(entry.children, scope)
            if entry.op is not NodeOp.STAR:
                self.add_to(result, *parts)
            elif isinstance(parts[0], Keywords):
                self.build_keywords(parts[0], result)
            else:
                self.call("update", result, *parts)
        return result

    def build_keywords(self, keywords: Keywords, result: Word) -> Word:
        """Add them to a new dict, and return that."""
        for name, value in keywords.values.items():
            self.add_to(result, Const(name), value)
        return result


def _can_fold(op: NodeOp, a: Any, b: Any) -> bool:
    if op is NodeOp.BIT_OR:
        return all(one is None or type(one) in (type, UnionType) for one in (a, b)) and (a, b) != (None, None)
    return op in _FOLDED and type(a) is type(b) and (type(a) is int or (type(a) is str and op is NodeOp.ADD))


def _matches_sequence_pattern(cls: type) -> bool:
    return issubclass(cls, Sequence) and cls is not str
