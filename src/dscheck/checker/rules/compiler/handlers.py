"""Translates `try`. Any exception ends a compiled run, so a handler is needed only in two cases.

A failed guard is an exception too, but a frequent one. The run must fall back only if the statement could
notice it. And a lookup at the start of the block is tested in advance, so that its error needs no exception:

    try:                           if lacks_key(table, key):
        table[key] += 1                table[key] = 1
    except KeyError:               else:
        table[key] = 1                 table[key] += 1
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from dscheck._engine import NotCompiled
from dscheck.checker.notation.actions import require
from dscheck.checker.notation.run import Disabled
from dscheck.checker.rules.compiler.code import Node, NodeOp, call, constant
from dscheck.checker.rules.compiler.scopes import Scope

_BEGIN_WITH_FIRST_CHILD: Final = frozenset(
    (
        NodeOp.BLOCK,
        NodeOp.ASSIGN,
        NodeOp.RETURN,
        NodeOp.DELETE,
        NodeOp.IN_PLACE,
        NodeOp.ADD,
        NodeOp.SUB,
        NodeOp.BIT_OR,
        NodeOp.ATTRIBUTE,
        NodeOp.CALL_METHOD,
    )
)
_JUMPS: Final = (NodeOp.RETURN, NodeOp.BREAK, NodeOp.CONTINUE)
_FIRST_BLOCK: Final = {NodeOp.BLOCK: 0, NodeOp.TRY: 0, NodeOp.IF: 1, NodeOp.WHILE: 1, NodeOp.FOR: 2}
"""The children of a compound statement are statements from this position."""


class Handler(NamedTuple):
    classes: tuple[type, ...] | None
    """None if they are not constant."""
    body: Node | None
    """None if it needs the exception."""


def list_classes(nodes: Sequence[Node]) -> tuple[type, ...] | None:
    """Return the classes that some expressions name; None unless these are constant."""
    classes: list[Any] = []
    for node in nodes:
        if node.op == NodeOp.TUPLE and (inner := list_classes(node.children)) is not None:
            classes += inner
        elif node.op == NodeOp.CONSTANT:
            classes += node.argument if type(node.argument) is tuple else [node.argument]
        else:
            return None
    are_errors = all(type(cls) is type and issubclass(cls, BaseException) for cls in classes)
    return tuple(classes) if are_errors else None


def lacks_key(holder: Any, key: Any) -> bool:
    return isinstance(holder, dict) and key not in holder and type(holder) is dict


def lacks_index(holder: Any, index: Any) -> bool:
    is_plain = isinstance(holder, (list, tuple, deque)) and type(holder) in (list, tuple, deque)
    return is_plain and type(index) is int and not -len(holder) <= index < len(holder)


_LOOKUP_ERRORS: Final[dict[type, Callable[[Any, Any], bool]]] = {KeyError: lacks_key, IndexError: lacks_index}


def add_handlers(body: Node, handlers: Sequence[Handler], otherwise: Node, scope: Scope) -> Node:
    if any(one.classes is None or issubclass(Disabled, one.classes) for one in handlers):
        return Node(NodeOp.BLOCK, [Node(NodeOp.TRY, [body]), otherwise])
    result = Node(NodeOp.BLOCK, [body, otherwise])
    if (lookup := _find_first_lookup(body)) is None:
        return result
    operands = [scope.add_temporary(child) for child in lookup.children]
    lookup.children = [again for _, again in operands]
    for error, lacks in _LOOKUP_ERRORS.items():
        handler = next((one for one in handlers if issubclass(error, one.classes or ())), None)
        if handler is not None and handler.body is not None:
            result = Node(NodeOp.IF, [call(lacks, *lookup.children), handler.body, result])
    return Node(NodeOp.BLOCK, [*(Node(NodeOp.ASSIGN, [first]) for first, _ in operands), result])


def _find_first_lookup(node: Node) -> Node | None:
    """Return the `holder[key]` before which a block evaluates nothing but these operands."""
    while node.op in _BEGIN_WITH_FIRST_CHILD and node.children:
        node = node.children[0]
    return node if node.op == NodeOp.ITEM else None


def add_final(body: Node, final: Node, scope: Scope) -> Node:
    """Put the block of `finally` at each end of `body`."""
    if any(statement.op in _JUMPS for statement in _walk_statements(final)):
        raise NotCompiled("a `finally` block has `return`, `break` or `continue`")
    body = _run_before_jumps(body, final, scope, _JUMPS)
    if not all(map(_has_only_local_effect, _walk_statements(final))):
        body = _run_after_guards(body, final, scope)
    # An outer handler runs after `final`, so the empty block hides any lookup from `_find_first_lookup`.
    return Node(NodeOp.BLOCK, [Node(NodeOp.BLOCK), body, final])


def _walk_statements(node: Node) -> Iterator[Node]:
    yield node
    if node.op in _FIRST_BLOCK:
        for child in node.children[_FIRST_BLOCK[node.op] :]:
            yield from _walk_statements(child)


def _has_only_local_effect(statement: Node) -> bool:
    """Such a statement cannot matter in a step that is disabled."""
    parts = {child.op for child in statement.children[1:]}
    is_local = (
        statement.op == NodeOp.ASSIGN
        and statement.children[0].op == NodeOp.CONSTANT
        and parts <= {NodeOp.LOCAL}
    )
    return is_local or statement.op == NodeOp.BLOCK


def _run_before_jumps(node: Node, final: Node, scope: Scope, jumps: Sequence[str]) -> Node:
    if node.op == NodeOp.RETURN:
        keep, result = scope.add_temporary(node.children[0])
        return Node(
            NodeOp.BLOCK,
            [Node(NodeOp.ASSIGN, [keep], None, node.location), final, Node(NodeOp.RETURN, [result])],
        )
    if node.op in jumps:
        return Node(NodeOp.BLOCK, [final, node])
    if node.op not in _FIRST_BLOCK:
        return node
    children, first = list(node.children), _FIRST_BLOCK[node.op]
    for position in range(first, len(children)):
        is_loop_body = node.op in (NodeOp.FOR, NodeOp.WHILE) and position == first
        children[position] = _run_before_jumps(
            children[position], final, scope, () if is_loop_body else jumps
        )
    return replace(node, children=children)


def _run_after_guards(node: Node, final: Node, scope: Scope) -> Node:
    """Run `final` if a `require` of the block itself fails. After any other guard, fall back."""
    match node:
        case Node(NodeOp.BLOCK):
            return replace(node, children=[_run_after_guards(child, final, scope) for child in node.children])
        case Node(NodeOp.ASSIGN, [Node(NodeOp.CALL, [Node(NodeOp.CONSTANT, _, function), condition])]) if (
            function is require and condition.op not in (NodeOp.STAR, NodeOp.KEYWORD)
        ):
            keep, value = scope.add_temporary(condition)
            passed = Node(NodeOp.ASSIGN, [call(require, value)])
            failed = Node(
                NodeOp.BLOCK,
                [Node(NodeOp.TRY, [final]), Node(NodeOp.ASSIGN, [call(require, constant(False))])],
            )
            evaluated = Node(NodeOp.TRY, [Node(NodeOp.ASSIGN, [keep], None, node.location)])
            return Node(NodeOp.BLOCK, [evaluated, Node(NodeOp.IF, [value, passed, failed])])
    return Node(NodeOp.TRY, [node])
