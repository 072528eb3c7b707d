"""Applies a rewrite to each place of a model's file where it fits."""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count
from textwrap import indent
from typing import Any, Final

_SKIPPED: Final = ("setup", "by_hand")
"""The functions that a search does not run."""


@dataclass(frozen=True)
class Place:
    """Where a node is."""

    parent: ast.AST
    function: ast.FunctionDef | ast.AsyncFunctionDef
    is_method: bool
    fresh: str
    """A name that nothing else in the file has."""


Edit = Callable[[Any, Place], str | None]
"""Returns the text that replaces an expression or a statement; None if the rewrite does not fit it."""


@dataclass(frozen=True)
class Rewrite:
    edit: Edit
    prelude: str = ""
    """The imports and definitions that the new text needs."""

    def apply(self, source: str) -> str | None:
        """Return None if the rewrite fits nowhere."""
        tree, editor = ast.parse(source), _Editor(self.edit)
        editor.visit_definitions(tree)
        if not editor.edits:
            return None
        start = next(at for at, node in enumerate(tree.body) if not _is_header(node))
        tree.body[start:start] = ast.parse(self.prelude).body
        return ast.unparse(tree)


def _is_header(node: ast.stmt) -> bool:
    return isinstance(node, ast.Expr | ast.Import | ast.ImportFrom)


class _Editor:
    """Visits the parts of a node before the node, and never the new text."""

    def __init__(self, edit: Edit) -> None:
        self._edit, self._numbers = edit, count()
        self.edits = 0

    def visit_definitions(self, holder: ast.Module | ast.ClassDef) -> None:
        body: list[ast.stmt] = []
        for node in holder.body:
            if isinstance(node, ast.ClassDef):
                self.visit_definitions(node)
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and not _is_skipped(node):
                is_method = isinstance(holder, ast.ClassDef)
                node.body = [new for one in node.body for new in self._visit(one, node, node, is_method)]
                body += self._replace(node, holder, node, is_method)
            else:
                body.append(node)
        holder.body = body

    def _visit(self, node: Any, parent: ast.AST, function: Any, is_method: bool) -> list[Any]:
        if not isinstance(node, ast.AST) or isinstance(node, ast.pattern | ast.JoinedStr | ast.arguments):
            return [node]
        for field, value in ast.iter_fields(node):
            if field in ("annotation", "returns"):
                continue
            parts = value if isinstance(value, list) else [value]
            visited = [new for part in parts for new in self._visit(part, node, function, is_method)]
            setattr(node, field, visited if isinstance(value, list) else visited[0])
        return self._replace(node, parent, function, is_method)

    def _replace(self, node: ast.AST, parent: ast.AST, function: Any, is_method: bool) -> list[Any]:
        text = self._edit(node, Place(parent, function, is_method, f"new_{next(self._numbers)}"))
        if text is None:
            return [node]
        self.edits += 1
        if isinstance(node, ast.expr):
            return [ast.parse(text, mode="eval").body]
        return list(ast.parse(text).body)


def _is_skipped(function: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    return function.name in _SKIPPED or function.name.startswith("__")


def show(node: ast.AST) -> str:
    """Return the text of a node, in a form that can be an operand or a target."""
    text = ast.unparse(node)
    return f"({text})" if isinstance(node, ast.expr) and not isinstance(node, ast.Name) else text


def show_block(statements: list[ast.stmt], depth: int = 0) -> str:
    return indent("\n".join(map(ast.unparse, statements)), "    " * depth)


def show_clauses(clauses: list[ast.comprehension]) -> str:
    return "".join(map(ast.unparse, clauses))
