"""Translates statements, and the reads and writes of local variables."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from itertools import count

from dscheck._engine import NotCompiled
from dscheck.checker.rules.compiler.code import Node, NodeOp
from dscheck.checker.rules.native.builder import Builder, Facts, Label
from dscheck.checker.rules.native.frames import Frame, Variable
from dscheck.checker.rules.native.iteration import Iteration
from dscheck.checker.rules.native.operations import store_or_refuse
from dscheck.checker.rules.native.values import Const, Consumer, Goal, Row, Scope, Value, Word
from dscheck.checker.rules.native.words import ABSENT, Words


class Statements(Iteration, ABC):
    def __init__(self, builder: Builder, words: Words) -> None:
        super().__init__(builder, words)
        self.disabled: Label | None = None
        """Where a failed guard goes; None if that is a miss, as in a property."""
        self._variable_bits, self._carried_bits = count(), count()

    @abstractmethod
    def evaluate(self, node: Node, scope: Scope) -> Value:
        """Translate an expression. Raises NotCompiled if a run cannot get past it."""

    @abstractmethod
    def branch(self, node: Node, scope: Scope, goal: Goal) -> None:
        """Translate an expression of which only the truth is needed."""

    @abstractmethod
    def set_attribute(self, owner: Value, name: str, value: Value) -> None: ...

    # -- local variables

    def _find_variable(self, frame: Frame, position: int) -> Variable:
        if position not in frame.variables:
            is_single = frame.assignments.counts[position] == 1
            frame.variables[position] = Variable(1 << next(self._variable_bits), is_single)
        return frame.variables[position]

    def bind(self, frame: Frame, position: int, value: Value) -> Value:
        builder, variable, value = self.builder, self._find_variable(frame, position), self.materialize(value)
        if variable.has_one_assignment and not variable.slot:
            variable.value, variable.store = value, builder.add_placeholder()
        else:
            variable.slot, value = variable.slot or builder.add_slot(), self.to_word(value)
            builder.store(variable.slot, value.operand)
        assigned, carried = builder.facts
        builder.facts = Facts(assigned | variable.bit, carried & ~sum(variable.regions.values()))
        return value

    def read_local(self, frame: Frame, position: int) -> Value:
        builder, variable = self.builder, self._find_variable(frame, position)
        for region, bit in variable.regions.items():
            region.has_carried_locals |= bool(builder.facts.carried & bit)
        is_assigned = bool(builder.facts.assigned & variable.bit)
        if is_assigned and variable.value is not None:
            value: Value = variable.value
            return value
        if not variable.slot:
            variable.slot = builder.add_slot()
            if variable.value is not None:
                with builder.filling(variable.store):
                    store_or_refuse(self, variable.slot, variable.value)
        word = builder.load(variable.slot)
        if not is_assigned:
            builder.guard(builder.compare("ne", word, ABSENT))
            if not variable.is_reset:
                variable.is_reset = True
                with builder.filling(frame.entry):
                    builder.store(variable.slot, ABSENT)
        return Word(word)

    def _begin_loop(self, node: Node, frame: Frame) -> None:
        """Note that the variables which a loop assigns may now have the values of its earlier rounds."""
        assigned, carried = self.builder.facts
        for position, loop in sorted(frame.assignments.by_loop[id(node)]):
            regions = self._find_variable(frame, position).regions
            carried |= regions.get(frame.regions[loop]) or regions.setdefault(
                frame.regions[loop], 1 << next(self._carried_bits)
            )
        self.builder.facts = Facts(assigned, carried)

    # -- targets

    def assign(self, target: Node, value: Value, scope: Scope) -> None:
        match target.op:
            case NodeOp.LOCAL | NodeOp.CAPTURED:
                self.bind(scope.frame, target.argument, value)
            case NodeOp.TUPLE:
                for child, item in zip(
                    target.children, self.unpack(value, len(target.children)), strict=True
                ):
                    self.assign(child, item, scope)
            case NodeOp.ATTRIBUTE:
                self.set_attribute(self.evaluate(target.children[0], scope), target.argument, value)
            case NodeOp.ITEM:
                self.change("set_item", *(self.evaluate(child, scope) for child in target.children), value)
            case NodeOp.SLICE:
                self.change("set_slice", *self.evaluate_slice(target, scope), self.to_container(value))
            case _:
                raise NotCompiled(
                    target.argument
                    if target.op is NodeOp.UNSUPPORTED
                    else "a target with `*` is not compiled"
                )

    def unpack(self, value: Value, count: int) -> Sequence[Value]:
        if count < 0:
            raise NotCompiled("the arguments of a call do not fit")
        if isinstance(value, Const) and type(value.value) is tuple:
            value = Row(list(map(Const, value.value)))
        if isinstance(value, Row) and len(value.items) == count:
            return value.items
        header = self.find_header(self.call("unpack", self.to_container(value), Const(count)))
        self.builder.guard(self.builder.compare("eq", self.read_header(header, "LEN"), count))
        return [Word(self.read_item(header, position)) for position in range(count)]

    def evaluate_slice(self, node: Node, scope: Scope) -> list[Value]:
        """Return the sequence, the start and the end."""
        *parts, step = (self.evaluate(child, scope) for child in node.children)
        if not (isinstance(step, Const) and step.value is None):
            raise NotCompiled("a slice with a step is not compiled")
        return parts

    def _delete(self, target: Node, scope: Scope) -> None:
        if target.op is NodeOp.ITEM:
            self.change("delete_item", *(self.evaluate(child, scope) for child in target.children))
        elif target.op is NodeOp.SLICE:
            self.change("set_slice", *self.evaluate_slice(target, scope), Const(()))
        else:
            raise NotCompiled("this `del` statement is not compiled")

    # -- statements

    def execute(self, node: Node, scope: Scope) -> None:
        builder = self.builder
        if not builder.is_reachable:
            return
        if node.location and node.op is not NodeOp.BLOCK:
            builder.store(builder.fields["site"], node.location)
        with builder.attempting():
            self._execute(node, scope)

    def _execute(self, node: Node, scope: Scope) -> None:
        children = node.children
        match node.op:
            case NodeOp.BLOCK:
                for child in children:
                    self.execute(child, scope)
            case NodeOp.ASSIGN:
                value = self.materialize(self.evaluate(children[0], scope))
                for target in children[1:]:
                    self.assign(target, value, scope)
            case NodeOp.IF:
                self._execute_if(node, scope)
            case NodeOp.FOR:
                self.execute_for(node, self.evaluate(children[1], scope), scope)
            case NodeOp.WHILE:
                self._execute_while(node, scope)
            case NodeOp.CONTINUE | NodeOp.BREAK if scope.loop:
                self.builder.jump(scope.loop[node.op is NodeOp.BREAK])
            case NodeOp.RETURN if scope.on_return:
                scope.on_return(children[0], scope)
            case NodeOp.YIELD if scope.consumer and scope.consumer.test:
                scope.consumer.test(children[0], scope)
            case NodeOp.YIELD if scope.consumer:
                scope.consumer.take(self.materialize(self.evaluate(children[0], scope)))
            case NodeOp.DELETE:
                self._delete(children[0], scope)
            case NodeOp.TRY:
                disabled, self.disabled = self.disabled, None
                self.execute(children[0], scope)
                self.disabled = disabled
            case _:
                raise NotCompiled(
                    node.argument if node.op is NodeOp.UNSUPPORTED else f"{node.op} is not compiled"
                )

    def _execute_if(self, node: Node, scope: Scope) -> None:
        builder = self.builder
        goal, end = Goal(builder.add_label(), builder.add_label()), builder.add_label()
        self.branch(node.children[0], scope, goal)
        builder.place(goal.if_true)
        self.execute(node.children[1], scope)
        builder.jump(end)
        builder.place(goal.if_false)
        for otherwise in node.children[2:]:
            self.execute(otherwise, scope)
        builder.place(end)

    def execute_for(self, node: Node, items: Value, scope: Scope) -> None:
        builder, (target, _, body, *otherwise) = self.builder, node.children
        end = builder.add_label()

        def take(item: Value) -> None:
            self.assign(target, item, scope)
            self.execute(body, scope._replace(loop=(again := builder.add_label(), end)))
            builder.place(again)

        self._begin_loop(node, scope.frame)
        regions = (scope.frame.regions[id(node)], *(scope.consumer.regions if scope.consumer else ()))
        self.iterate(items, Consumer(take, regions))
        for block in otherwise:
            self.execute(block, scope)
        builder.place(end)

    def _execute_while(self, node: Node, scope: Scope) -> None:
        builder, (condition, body, otherwise) = self.builder, node.children
        head, end, goal = (
            builder.add_label(),
            builder.add_label(),
            Goal(builder.add_label(), builder.add_label()),
        )
        self._begin_loop(node, scope.frame)
        builder.place(head)
        builder.spend_fuel()
        with self.repeating():
            self.branch(condition, scope, goal)
            builder.place(goal.if_true)
            self.execute(body, scope._replace(loop=(head, end)))
        builder.jump(head)
        builder.place(goal.if_false)
        self.execute(otherwise, scope)
        builder.place(end)
