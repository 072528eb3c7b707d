"""Finds how a user's function accesses an attribute: from known bytecode, or else from its source."""

from __future__ import annotations

import ast
import dis
import sys
from collections.abc import Iterator, Set
from itertools import pairwise
from types import CodeType
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.interpreter import is_bytecode_known
from dscheck.common.user_frames import nested_codes

_ACCESSES: Final = ("STORE_ATTR", "LOAD_ATTR", "LOAD_SUPER_ATTR")
_SCOPES: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef, ast.GeneratorExp)


class Access(NamedTuple):
    is_store: bool
    is_on_self: bool
    """Whether it is ``self.NAME`` in the function itself; a function in it may have another `self`."""


def list_accesses(code: CodeType, names: Set[str]) -> list[Access]:
    """Return the reads and assignments of these attributes in a function, and in the functions in it."""
    mentioned = sorted(name for nested in nested_codes(code) for name in nested.co_names if name in names)
    if not mentioned:
        return []
    if is_bytecode_known():
        return [one for nested in nested_codes(code) for one in _read_bytecode(nested, names, nested is code)]
    from dscheck.common.syntax import list_syntax  # seldom needed

    if (nodes := list_syntax(code)) is None:
        raise DscheckError(
            f"{code.co_qualname} ({code.co_filename}, line {code.co_firstlineno}) uses `{mentioned[0]}`, "
            "which may be its own attribute or dscheck's; dscheck does not know the bytecode of Python "
            f"{sys.version.split()[0]}, and finds no source: define the class in a .py file"
        )
    return list(_read_syntax(nodes, names))


def _read_bytecode(code: CodeType, names: Set[str], is_outermost: bool) -> Iterator[Access]:
    instructions = (one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG")
    # `self.NAME` compiles to an instruction that loads `self`, and then one that accesses the attribute.
    for load, access in pairwise(instructions):
        if access.opname in _ACCESSES and access.argval in names:
            # One instruction may load two local variables.
            loaded = load.argval[-1:] if isinstance(load.argval, tuple) else (load.argval,)
            is_on_self = is_outermost and loaded == ("self",) and access.opname != "LOAD_SUPER_ATTR"
            yield Access(access.opname == "STORE_ATTR", is_on_self)


def _read_syntax(nodes: list[ast.AST], names: Set[str]) -> Iterator[Access]:
    scopes = [node for node in nodes[1:] if isinstance(node, _SCOPES)]
    inner = {node for scope in scopes for node in ast.walk(scope)}
    updated = [node.target for node in nodes if isinstance(node, ast.AugAssign)]
    for node in nodes:
        if isinstance(node, ast.Attribute) and node.attr in names and not isinstance(node.ctx, ast.Del):
            if node in updated:  # as in the bytecode, which copies the object first
                yield from (Access(is_store, is_on_self=False) for is_store in (False, True))
            else:
                is_on_self = node not in inner and ast.unparse(node.value) == "self"
                yield Access(isinstance(node.ctx, ast.Store), is_on_self)
