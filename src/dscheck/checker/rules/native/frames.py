"""The local variables of one inlined call, and what the syntax of its function shows about them."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from dscheck.checker.rules.compiler.code import Function, Node, NodeOp
from dscheck.checker.rules.native.builder import Code


@dataclass(eq=False)
class Region:
    """A `for` of the source, which may take its items from several loops of the code."""

    has_carried_locals: bool = False
    """Whether a round may read what an earlier one has assigned, or later code may."""


@dataclass(eq=False)
class Variable:
    bit: int
    """In `Facts.assigned`."""
    has_one_assignment: bool
    value: Any = None
    """The `Value` that this one assignment has given it."""
    store: Code = field(default_factory=list)
    """The placeholder in which that value is stored, if a read may not follow the assignment."""
    slot: str = ""
    is_reset: bool = False
    """Whether each call begins by making it absent."""
    regions: dict[Region, int] = field(default_factory=dict)
    """The loops that assign it, each with its bit in `Facts.carried`."""


class Assignments:
    """Where a function assigns its variables, which are given by their positions."""

    def __init__(self, function: Function) -> None:
        self.counts = Counter(
            range(1, 1 + len(function.parameters) + function.has_star + function.has_keywords)
        )
        self.by_loop: defaultdict[int, set[tuple[int, int]]] = defaultdict(set)
        """By the id of a loop: each variable that it assigns, with the id of each loop around that."""
        self._keywords = len(self.counts) if function.has_keywords else None
        self.reads_keywords = False
        """Whether it uses a parameter such as `**options` in another way than to pass it on."""
        self._visit(function.body, ())

    def _visit(self, node: Node, loops: tuple[int, ...]) -> None:
        if node.op not in (NodeOp.KEYWORD, NodeOp.STAR) or node.argument:
            reads = (child for child in node.children if child.op in (NodeOp.LOCAL, NodeOp.CAPTURED))
            self.reads_keywords |= any(child.argument == self._keywords for child in reads)
        if node.op in (NodeOp.FOR, NodeOp.WHILE):
            loops = (*loops, id(node))
        for position in _list_assigned(node):
            self.counts[position] += 1
            for depth, loop in enumerate(loops):
                self.by_loop[loop].update((position, inner) for inner in loops[depth:])
        for child in node.children:
            self._visit(child, loops)


def _list_assigned(node: Node) -> Iterator[int]:
    if node.op in (NodeOp.BIND, NodeOp.WALRUS):
        yield node.argument
    targets = {NodeOp.ASSIGN: node.children[1:], NodeOp.FOR: node.children[:1], NodeOp.DELETE: node.children}
    pending = list(targets.get(node.op, ()))
    for target in pending:
        if target.op in (NodeOp.LOCAL, NodeOp.CAPTURED):
            yield target.argument
        elif target.op in (NodeOp.TUPLE, NodeOp.STAR):
            pending += target.children


@dataclass(eq=False)
class Frame:
    assignments: Assignments
    parent: Frame | None
    entry: Code
    """The placeholder at the start of the call."""
    variables: dict[int, Variable] = field(default_factory=dict)
    regions: defaultdict[int, Region] = field(default_factory=lambda: defaultdict(Region))
    """By the id of their node."""
