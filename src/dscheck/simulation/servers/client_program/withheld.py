"""Finds the variables that a system's class reads, but does not get in the client program.

The class would silently take its default, and so test another configuration than the user has set. Its source
is searched, since a report from the program would shift the run. A computed name goes unnoticed.
"""

import ast
import os
from collections.abc import Container, Iterator
from typing import Final

from dscheck.common.account import Omission, name_doubt
from dscheck.common.launching.access import inherit_variables
from dscheck.common.option_names import format_option
from dscheck.recording.systems.system import System
from dscheck.simulation.servers.client_program.choice import get_last_name, list_class_modules, list_nodes

_OWN_VARIABLES: Final = ("HOME", "TMPDIR")


def list_withheld_variables(system: type[System], granted: Container[str]) -> Iterator[Omission]:
    modules = (module for module in list_class_modules(system) if not module.__name__.startswith("dscheck."))
    names = {_find_read_name(node) for module in modules for node in list_nodes(module)}
    for name in sorted((names & os.environ.keys()).difference(inherit_variables(), _OWN_VARIABLES)):
        if name not in granted:
            reason = f"simulated clients get it only with {format_option('env', name)}"
            yield Omission(f"the variable {name}", 1, reason, name=name_doubt("withheld-variable", name))


def _find_read_name(node: ast.AST) -> str:
    match node:
        case ast.Call(func=function, args=[ast.Constant(value=str(name)), *_]) if (
            get_last_name(function) == "getenv"
        ):
            return name
        case (
            ast.Call(func=ast.Attribute(value=owner, attr="get"), args=[ast.Constant(value=str(name)), *_])
            | ast.Subscript(value=owner, slice=ast.Constant(value=str(name)), ctx=ast.Load())
            | ast.Compare(left=ast.Constant(value=str(name)), comparators=[owner])
        ):
            return name if get_last_name(owner) == "environ" else ""
    return ""
