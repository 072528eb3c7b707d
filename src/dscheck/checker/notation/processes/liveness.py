"""Finds the live locals of each block: those that may be read before they are assigned again.

A frame has only these, so states that differ in the others are one. It is safe to find too many.
"""

import ast
from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.processes.blocks import Block, Goto, Handler, Suspend
from dscheck.common.syntax import Function, list_bound_names, list_parameters

Names = frozenset[str]

_NONE: Final[Names] = frozenset()
_COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_DEFINITIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Import, ast.ImportFrom)


class _Exits(NamedTuple):
    """What is live where an exception, a `break` and a `continue` lead."""

    error: Names
    after_loop: Names = _NONE
    loop_head: Names = _NONE


def list_free_names(node: ast.AST) -> Names:
    """Return the names that some code uses from the scope around it."""
    parts: Any = node
    if isinstance(node, ast.Name):
        return frozenset([node.id])
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        return _list_free([node.args, *getattr(node, "decorator_list", ())]) | list_captured_names(node)
    if isinstance(node, _COMPREHENSIONS):
        own = {*list_bound_names(clause.target for clause in parts.generators)}
        return list_free_names(parts.generators[0].iter) | (_list_free(ast.iter_child_nodes(node)) - own)
    return _list_free(ast.iter_child_nodes(node))


def list_captured_names(node: Function | ast.ClassDef) -> Names:
    """Return those that a function uses when it is called. Its defaults are evaluated before."""
    if isinstance(node, ast.ClassDef):
        return list_free_names(node)
    body = node.body if isinstance(node.body, list) else [node.body]
    shared = {name for part in ast.walk(node) if isinstance(part, ast.Nonlocal) for name in part.names}
    own = {*list_parameters(node), *list_bound_names(body)} - shared
    return _list_free(body) - own


def _list_free(nodes: Iterable[ast.AST]) -> Names:
    return _NONE.union(*map(list_free_names, nodes))


class Liveness:
    def __init__(self, blocks: Sequence[Block], *, may_be_thrown_into: bool) -> None:
        self._may_be_thrown_into = may_be_thrown_into
        self._at = dict.fromkeys(blocks, _NONE)
        previous = None
        while self._at != previous:
            previous = dict(self._at)
            for block in reversed(blocks):
                live = self._before_all(block.statements, _NONE, _Exits(self._of(block.handler)))
                self._at[block] = live | {block.active} if block.active else live

    def _of(self, handler: Handler | None) -> Names:
        return _NONE if handler is None else self._at[handler.block] - {handler.variable}

    def at_resumption(self, suspend: Suspend) -> Names:
        thrown = self._of(suspend.target.handler) if self._may_be_thrown_into else _NONE
        return self._at[suspend.target] | thrown

    def _before_all(self, statements: Sequence[ast.stmt], live: Names, exits: _Exits) -> Names:
        for statement in reversed(statements):
            live = self._before(statement, live, exits)
            if not isinstance(statement, Goto):
                live |= exits.error
        return live

    def _before(self, node: ast.stmt, live: Names, exits: _Exits) -> Names:
        match node:
            case Goto():
                return self._at[node.target]
            case Suspend():
                return _evaluate(node.value, self.at_resumption(node))
            case ast.Break():
                return exits.after_loop
            case ast.Continue():
                return exits.loop_head
            case ast.Return() | ast.Raise():
                return _evaluate(node, _NONE)
            case ast.Assign():
                return _evaluate(node.value, _assign(node.targets, live))
            case ast.AnnAssign():
                return _evaluate(node.value, _assign([node.target], live)) if node.value else live
            case ast.If():
                branches = (self._before_all(branch, live, exits) for branch in (node.body, node.orelse))
                return _evaluate(node.test, _NONE.union(*branches))
            case ast.For() | ast.While():
                return self._before_loop(node, live, exits)
            case ast.Match():
                return self._before_match(node, live, exits)
            case ast.Try():
                return self._before_try(node, live, exits)
            case ast.With():  # it may suppress an exception
                live = self._before_all(node.body, live, exits._replace(error=exits.error | live))
                for item in reversed(node.items):
                    live = _evaluate(item.context_expr, _assign(filter(None, [item.optional_vars]), live))
                return live
            case ast.TryStar():
                jumps = (self._at[part.target] for part in ast.walk(node) if isinstance(part, Goto))
                return live.union(list_free_names(node), *exits, *jumps)
        assigned = list_bound_names([node]) if isinstance(node, _DEFINITIONS) else ()
        return (
            (live | list_free_names(node)).difference(assigned) if assigned else live | list_free_names(node)
        )

    def _before_loop(self, node: ast.For | ast.While, live: Names, exits: _Exits) -> Names:
        otherwise, head, previous = self._before_all(node.orelse, live, exits), _NONE, None
        while head != previous:
            previous = head
            body = self._before_all(node.body, head, exits._replace(after_loop=live, loop_head=head))
            if isinstance(node, ast.For):
                head = otherwise | _assign([node.target], body) | exits.error
            else:
                head = _evaluate(node.test, otherwise | body) | exits.error
        return _evaluate(node.iter, head) if isinstance(node, ast.For) else head

    def _before_match(self, node: ast.Match, live: Names, exits: _Exits) -> Names:
        later = live
        for case in reversed(node.cases):
            body = self._before_all(case.body, live, exits)
            body = _evaluate(case.guard, body) if case.guard else body
            always_matches = isinstance(case.pattern, ast.MatchAs) and not (
                case.pattern.pattern or case.guard
            )
            own = body.difference(list_bound_names([case.pattern])) | list_free_names(case.pattern)
            later = own if always_matches else own | later
        return _evaluate(node.subject, later)

    def _before_try(self, node: ast.Try, live: Names, exits: _Exits) -> Names:
        live = self._before_all(node.finalbody, live, exits)
        exits = exits._replace(error=self._before_all(node.finalbody, exits.error, exits))
        caught = exits.error
        for clause in node.handlers:
            caught |= self._before_all(clause.body, live, exits) - {clause.name}
            caught |= list_free_names(clause.type) if clause.type else _NONE
        live = self._before_all(node.orelse, live, exits)
        return self._before_all(node.body, live, exits._replace(error=caught))


def _assign(targets: Iterable[ast.expr], live: Names) -> Names:
    for target in reversed([*targets]):
        match target:
            case ast.Name():
                live -= {target.id}
            case ast.Tuple() | ast.List():
                live = _assign(target.elts, live)
            case ast.Starred():
                live = _assign([target.value], live)
            case _:
                live |= list_free_names(target)
    return live


def _evaluate(node: ast.AST, live: Names) -> Names:
    """A `:=` counts as an assignment only in the first operand, which is certain to be evaluated."""
    if isinstance(node, ast.NamedExpr):
        return _evaluate(node.value, live - {node.target.id})
    operands = [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.expr | ast.keyword)]
    if not operands or isinstance(node, (*_COMPREHENSIONS, ast.Lambda, ast.Dict)):
        return live | list_free_names(node)
    return _evaluate(operands[0], live.union(*(_evaluate(other, _NONE) for other in operands[1:])))
