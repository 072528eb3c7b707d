"""Copies of a user's function with another body, for conjunctions/ and members/."""

import ast
import builtins
from types import FunctionType

from dscheck.checker.notation.code_index.libraries import is_standard
from dscheck.common.generated_code import bind_code, compile_function, fill, replace_fields
from dscheck.common.syntax import (
    find_definition,
    is_generated,
    list_bound_names,
    list_parameters,
    register_definition,
)
from dscheck.common.user_frames import is_dscheck


class Definition:
    """A function with its syntax tree."""

    def __init__(self, function: FunctionType) -> None:
        node, self._class_name = find_definition(function.__code__) or (None, "")
        assert isinstance(node, ast.FunctionDef), "the caller has found its source"
        self.function, self.node = function, node
        self.locals = [*list_parameters(node), *list_bound_names(node.body)]

    @classmethod
    def find(cls, callee: object) -> Definition | None:
        """Return None unless it is a plain function of the model, with source."""
        if type(callee) is not FunctionType or hasattr(callee, "__wrapped__"):
            return None
        if is_standard(callee.__module__) or is_dscheck(callee.__code__.co_filename):
            return None
        if is_generated(callee.__code__):  # a process, or a local function with the variables of one run
            return None
        found = find_definition(callee.__code__)
        return cls(callee) if found is not None and isinstance(found[0], ast.FunctionDef) else None

    def is_global(self, name: str) -> bool:
        return name not in self.locals and name not in self.function.__code__.co_freevars

    def is_builtin(self, name: str) -> bool:
        return self.is_global(name) and name not in self.function.__globals__ and hasattr(builtins, name)

    def compile(self, body: list[ast.stmt]) -> FunctionType:
        # A name stays local even without its assignments, so that reading it raises.
        unbound = sorted({*self.locals} - {*list_parameters(self.node), *list_bound_names(body)})
        declared = [one for name in unbound for one in fill("NAME: None", self.node, NAME=name)]
        node, original = replace_fields(self.node, body=[*declared, *body]), self.function
        code = compile_function(node, original.__code__, self._class_name)
        register_definition(code, node, self._class_name, original.__code__)
        function = bind_code(code, original)
        function.__defaults__, function.__kwdefaults__ = original.__defaults__, original.__kwdefaults__
        return function
