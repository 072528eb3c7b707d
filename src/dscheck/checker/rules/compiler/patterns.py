"""Translates the pattern of a `case` into conditions and assignments.

case Vote(term=t, granted=True)     isinstance(x, Vote) and x.granted is True; then t = x.term
"""

import ast
from collections.abc import Callable
from typing import Final

from dscheck._engine import NotCompiled
from dscheck.checker.rules.compiler.code import Node, NodeOp, call, constant
from dscheck.checker.rules.compiler.scopes import Scope

_MATCH_THEMSELVES: Final = (bool, int, str, tuple, list, dict, set, frozenset)
"""With these classes, the pattern in `int(n)` applies to the subject itself."""


class Pattern:
    def __init__(self, scope: Scope, lower: Callable[[ast.expr], Node]) -> None:
        self._scope, self._lower = scope, lower
        self.captures: list[Node] = []
        """The assignments that follow if the whole pattern matches."""

    def test(self, pattern: ast.pattern, value: Node) -> Node:
        """Return the condition under which a value matches. It evaluates `value` once."""
        keep, subject = self._scope.add_temporary(value)
        is_evaluated = Node(NodeOp.OR, [Node(NodeOp.IS, [keep, constant(None)]), constant(True)])
        return Node(NodeOp.AND, [is_evaluated, *self._list_tests(pattern, subject)])

    def _list_tests(self, pattern: ast.pattern, subject: Node) -> list[Node]:
        match pattern:
            case ast.MatchValue(value=value):
                return [Node(NodeOp.EQ, [subject, self._lower(value)])]
            case ast.MatchSingleton(value=value):
                return [Node(NodeOp.IS, [subject, constant(value)])]
            case ast.MatchAs(pattern=inner, name=name):
                self._capture(name, subject)
                return self._list_tests(inner, subject) if inner else []
            case ast.MatchOr(patterns=patterns):
                count = len(self.captures)
                tests = [self.test(one, subject) for one in patterns]
                if len(self.captures) > count:
                    raise NotCompiled("a pattern with `|` binds a name")
                return [Node(NodeOp.OR, tests)]
            case ast.MatchSequence(patterns=patterns):
                return self._test_sequence(patterns, subject)
            case ast.MatchClass():
                return self._test_class(pattern, subject)
        raise NotCompiled("it has a pattern for a mapping")

    def _capture(self, name: str | None, value: Node) -> None:
        if name is not None:
            self.captures.append(Node(NodeOp.ASSIGN, [value, self._scope.write(name)]))

    def _test_sequence(self, patterns: list[ast.pattern], subject: Node) -> list[Node]:
        has_star = any(isinstance(pattern, ast.MatchStar) for pattern in patterns)
        length = Node(
            NodeOp.GT_E if has_star else NodeOp.EQ, [call(len, subject), constant(len(patterns) - has_star)]
        )
        tests, shift = [Node(NodeOp.IS_SEQUENCE, [subject]), length], 0
        for index, pattern in enumerate(patterns):
            if isinstance(pattern, ast.MatchStar):
                shift = len(patterns)  # the later items are counted from the end
                bounds = map(constant, (index, index + 1 - shift or None, None))
                self._capture(pattern.name, Node(NodeOp.SLICE, [call(list, subject), *bounds]))
            else:
                tests.append(self.test(pattern, Node(NodeOp.ITEM, [subject, constant(index - shift)])))
        return tests

    def _test_class(self, pattern: ast.MatchClass, subject: Node) -> list[Node]:
        named = self._lower(pattern.cls)
        if named.op != NodeOp.CONSTANT or not isinstance(cls := named.argument, type):
            raise NotCompiled("the class of a pattern is no global")
        tests = [call(isinstance, subject, named)]
        if cls in _MATCH_THEMSELVES and len(pattern.patterns) == 1 and not pattern.kwd_attrs:
            return [*tests, self.test(pattern.patterns[0], subject)]
        names = [*getattr(cls, "__match_args__", ())[: len(pattern.patterns)], *pattern.kwd_attrs]
        patterns = [*pattern.patterns, *pattern.kwd_patterns]
        if len(set(names)) < len(patterns):
            raise NotCompiled("a pattern does not fit its class")
        for name, inner in zip(names, patterns, strict=True):
            tests.append(self.test(inner, Node(NodeOp.ATTRIBUTE, [subject], name)))
        return tests
