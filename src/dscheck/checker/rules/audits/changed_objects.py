"""Finds the lines that read an object outside the state, once a search has changed it.

    LOG.append(vote)           only adds to `LOG`, so its contents cannot matter
    print(len(LOG))            only prints it
    if vote in LOG: ...        reads it

The search reuses runs, and so gives the object other contents than a run of Python would. No repetition can
show that such a read is harmless. Names are not resolved: `calls` stands for every attribute of that name.
"""

import ast
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.logged_values import LOG_METHODS
from dscheck.checker.rules.audits.operands import find_syntax
from dscheck.checker.rules.audits.set_iteration import Site

if TYPE_CHECKING:
    from dscheck.checker.notation.code_index.model_code import ModelCode

_WRITING_METHODS: Final = ("add", "append", "appendleft", "clear", "discard", "extend", "insert", "update")
"""These return None, whatever the container holds."""


def find_reads(code: ModelCode, names: Collection[str]) -> Iterator[Site]:
    """Yield the lines at which the model may read a variable or attribute with one of the names."""
    for function in code.list_functions(code.reached):
        compiled = function.__code__
        if {*used_names(compiled), *compiled.co_freevars, *compiled.co_varnames}.isdisjoint(names):
            continue
        if (definition := find_syntax(compiled)) is None:
            continue
        parents = {child: node for node in ast.walk(definition) for child in ast.iter_child_nodes(node)}
        for node in parents:
            match node:
                case ast.Name(name) | ast.Attribute(_, name) if name in names:
                    is_written = _is_only_written(node, parents) or _is_recounted(node, name, parents)
                    if not (is_written or _is_printed(node, parents)):
                        yield Site(compiled.co_filename, node.lineno)


def _is_only_written(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    if not isinstance(getattr(node, "ctx", ast.Load()), ast.Load):  # also the target of `count += 1`
        return True
    match parent := parents[node]:
        case ast.Subscript(whole) if whole is node:
            return _is_only_written(parent, parents)
        case ast.Attribute(_, name) if isinstance(call := parents[parent], ast.Call) and call.func is parent:
            is_discarded = isinstance(parents[call], ast.Expr)
            if name == "setdefault":
                return is_discarded or _is_only_written(call, parents)
            return name in _WRITING_METHODS or (is_discarded and name == "set")  # of a `ContextVar`
        case ast.Attribute():
            return _is_only_written(parent, parents)
    return False


def _is_recounted(node: ast.AST, name: str, parents: dict[ast.AST, ast.AST]) -> bool:
    """Return whether it only gives the same object a new number, as in `n[k] = n.get(k, 0) + 1`."""
    match _find_statement(node, parents):
        case ast.Assign([ast.Subscript(target) | target], ast.BinOp()):
            return name in (getattr(target, "id", ""), getattr(target, "attr", "")) and target is not node
    return False


def _find_statement(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> ast.AST:
    while node in parents and not isinstance(node, ast.stmt):
        node = parents[node]
    return node


def _is_printed(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    match _find_statement(node, parents):
        case ast.Expr(ast.Call(ast.Name("print"))):
            return True
        case ast.Expr(ast.Call(ast.Attribute(logger, method))):
            return method in LOG_METHODS and "log" in ast.unparse(logger).lower()
    return False
