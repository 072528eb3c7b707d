"""Resolves the names of a function that is being translated.

A function's *frame* has the enclosing frame at position 0, and then its parameters and other local variables.
A comprehension has no frame of its own: its variables get further positions in that of its function.
"""

import ast
from collections.abc import Iterable
from dataclasses import dataclass, field

from dscheck._engine import NotCompiled
from dscheck.checker.rules.compiler.code import Node, NodeOp, constant

Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


@dataclass
class Frame:
    size: int = 1

    def add(self) -> int:
        self.size += 1
        return self.size - 1


@dataclass
class Variable:
    position: int
    is_bound: bool = True
    """False for that of a comprehension's later clause."""
    is_captured: bool = False
    """Whether a generator or a closure reads it."""
    targets: list[Node] = field(default_factory=list)


class Scope:
    """The scope of a function or, with `frame`, of a comprehension."""

    def __init__(
        self, parent: Scope | None, names: Iterable[str], frame: Frame | None = None, *, is_lazy: bool = True
    ) -> None:
        self.parent, self.frame, self.is_function = parent, frame or Frame(), frame is None
        self._is_lazy = is_lazy
        self._variables = {
            name: Variable(self.frame.add(), self.is_function) for name in dict.fromkeys(names)
        }
        self.may_outlive_call = self.is_function
        """False for a function that is passed to a built-in function, which does not keep it."""

    def read(self, name: str) -> Node | None:
        """Return the expression for a local variable of this or an enclosing scope; None if there is none."""
        scope: Scope | None = self
        frames, is_captured, may_outlive = 0, False, False
        while scope is not None and name not in scope._variables:
            frames += scope.is_function
            is_captured |= scope._is_lazy
            may_outlive |= scope.may_outlive_call
            scope = scope.parent
        if scope is None:
            return None
        variable = scope._variables[name]
        # In CPython, each evaluation of a comprehension has new variables. Here they share their positions.
        if not variable.is_bound or (may_outlive and not scope.is_function):
            raise NotCompiled("it reads the variable of a comprehension too early or too late")
        if is_captured and not variable.is_captured:
            variable.is_captured = True
            for target in variable.targets:
                target.op = NodeOp.CAPTURED
        if frames:
            return Node(NodeOp.OUTER, [constant(frames)], variable.position)
        return Node(NodeOp.LOCAL, (), variable.position)

    def write(self, name: str) -> Node:
        """Return the target for a variable of this scope."""
        variable = self._variables[name]
        variable.is_bound = True
        variable.targets.append(
            Node(NodeOp.CAPTURED if variable.is_captured else NodeOp.LOCAL, (), variable.position)
        )
        return variable.targets[-1]

    def find_function(self) -> Scope:
        return self if self.is_function or self.parent is None else self.parent.find_function()

    def add_temporary(self, value: Node) -> tuple[Node, Node]:
        """Return an expression that evaluates a value and keeps it, and one that reads it again."""
        position = self.frame.add()
        return Node(NodeOp.BIND, [value], position), Node(NodeOp.LOCAL, (), position)
