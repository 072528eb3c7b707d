"""Evaluation of parts of a model's source code, with the variables of a function that has ended.

A second evaluation need not give the values of the first: `stack.pop()` has changed the stack, and a
generator is exhausted. `Scope.evaluate` refuses such expressions.
"""

import ast
import inspect
import linecache
import warnings
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from types import CodeType, FrameType, ModuleType
from typing import Any

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.values import format_value
from dscheck.checker.traces.effects import has_effects, list_changing_helpers
from dscheck.common.profile_hooks import can_observe_calls, observe_calls
from dscheck.common.syntax import Function, parse_source, parse_text
from dscheck.common.user_frames import is_user_code, nested_codes

_FILE = "<explanation>"
_has_effects = lru_cache(maxsize=1024)(has_effects)


class NotRepeatable(Exception):  # noqa: N818 - it names a property of the code
    """A second evaluation of an expression might give other values than the first."""


@dataclass(frozen=True)
class Scope:
    """The source and the variables of a function, at the line where it has returned or raised."""

    source: str
    names: dict[str, Any]
    """Global and local variables in one dict, because a generator sees only the globals of `eval`."""
    is_read_only: bool = True
    """Whether the code cannot change the model's variables, as in a property."""
    code: CodeType | None = None
    line: int = 0

    @classmethod
    def of_frame(cls, frame: FrameType, line: int, *, is_read_only: bool) -> Scope:
        code, names = frame.f_code, {**frame.f_globals, **frame.f_locals}
        if "__class__" in names and code.co_argcount:  # outside a method, `super()` needs its arguments
            implicit = names["__class__"], names.get(code.co_varnames[0])
            names["super"] = lambda *given: super(*(given or implicit))
        return cls(_read_source(code), names, is_read_only, code, line)

    @property
    def tree(self) -> ast.AST:
        return parse_text(self.source) or ast.Module([], [])

    @property
    def function(self) -> Function | None:
        return self.code and _find_function(self.code, self.source)

    def with_names(self, names: Mapping[str, Any]) -> Scope:
        return replace(self, names={**self.names, **names})

    def format(self, node: ast.expr) -> str:
        """Return the source text of a node. Unparse it if it spans several lines or is synthetic."""
        if hasattr(node, "lineno") and node.lineno == node.end_lineno:
            line = self.source.split("\n", node.lineno)[node.lineno - 1]
            return line.encode()[node.col_offset : node.end_col_offset].decode()  # offsets count bytes
        if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not) and not hasattr(node, "lineno"):
            is_compound = isinstance(node.operand, ast.Compare | ast.BoolOp | ast.IfExp | ast.NamedExpr)
            return f"not ({self.format(node.operand)})" if is_compound else f"not {self.format(node.operand)}"
        return ast.unparse(node)

    def has_effects(self, node: ast.expr) -> bool:
        """A helper counts by its source, since a second call may skip the branch that had the effect."""
        return _has_effects(node, () if self.is_read_only else _list_changing_helpers(self.source))

    def evaluate(self, node: ast.expr) -> Any:
        """Return the value of an expression. Raise NotRepeatable if it may have a side effect."""
        mentioned = [self.names.get(part.id) for part in ast.walk(node) if isinstance(part, ast.Name)]
        if self.has_effects(node) or any(isinstance(value, Iterator) for value in mentioned):
            raise NotRepeatable
        mutable = list(filter(_may_be_changed, mentioned))
        run = self._compile(node)
        if self.is_read_only and not mutable:
            return run()
        if not can_observe_calls():
            raise NotRepeatable
        called: dict[CodeType, None] = {}

        def note_call(frame: FrameType, event: str, _: object) -> None:
            if event == "call" and frame.f_code not in called and self._is_own(frame.f_code):
                called[frame.f_code] = None
                if _any_has_effects(list(called)):
                    raise NotRepeatable  # before the function changes the values that are shown next

        before = list(map(format_value, mutable))
        with observe_calls(note_call):
            value = run()
        # The user's code may have caught the exception.
        if _any_has_effects(list(called)) or before != list(map(format_value, mutable)):
            raise NotRepeatable
        return value

    def enter(self, node: ast.expr) -> Scope | None:
        """If an expression calls a function or reads a property of the user, return that function's scope."""
        match node:
            case ast.Call():
                function = self.evaluate(node.func)
            case ast.Attribute():
                function = getattr(getattr(type(self.evaluate(node.value)), node.attr, None), "fget", None)
            case _:
                return None
        code = getattr(inspect.unwrap(function), "__code__", None) if inspect.isroutine(function) else None
        if code is None or not self._is_own(code):
            return None
        self.evaluate(node)  # raises if it has effects
        return capture_return(code, self._compile(node), is_read_only=self.is_read_only)

    def find_definition(self, name: str) -> ast.expr | None:
        """Return the only expression that is assigned to a local variable, if it still gives its value."""
        definitions = [
            part.value
            for part in ast.walk(self.function or ast.Pass())
            if isinstance(part, ast.Assign | ast.AnnAssign)
            and list(map(ast.unparse, part.targets if isinstance(part, ast.Assign) else [part.target]))
            == [name]
        ]
        if len(definitions) != 1 or definitions[0] is None or definitions[0].lineno > self.line:
            return None
        is_current = format_value(self.evaluate(definitions[0])) == format_value(self.names[name])
        return definitions[0] if is_current else None

    def _is_own(self, code: CodeType) -> bool:
        is_beside = self.code is not None and code.co_filename == self.code.co_filename
        return is_beside or (code.co_filename != _FILE and is_user_code(code.co_filename))

    def _compile(self, node: ast.expr) -> Callable[[], Any]:
        """This may import a module, so it must happen before any calls are observed."""
        # Compiling the text, and not the node, leaves synthetic nodes without positions, as `format` expects.
        with warnings.catch_warnings(action="ignore"):
            code = compile(f"({ast.unparse(node)})", _FILE, "eval")
        return lambda: eval(code, self.names)  # evaluates only the model's own source


def capture_return(code: CodeType, call: Callable[[], object], *, is_read_only: bool) -> Scope | None:
    """Make a call, and return the scope in which `code` has last returned: the outermost, if it recurs."""
    returns: list[Scope] = []

    def note_return(frame: FrameType, event: str, _: object) -> None:
        if event == "return" and frame.f_code is code:
            returns[:] = [Scope.of_frame(frame, frame.f_lineno, is_read_only=is_read_only)]

    with observe_calls(note_return):
        call()
    return returns[0] if returns else None


def _may_be_changed(value: object) -> bool:
    """Return whether a call could change a variable's object, or the variables that a closure captures."""
    if inspect.isfunction(value):
        return bool(value.__closure__) and is_user_code(value.__code__.co_filename)
    if isinstance(value, type | Model | ModuleType):
        return False
    try:
        hash(value)
    except TypeError:
        return True
    return False


def _any_has_effects(own: list[CodeType]) -> bool:
    """An inner function counts as part of its outer one, if that was called too."""
    inner = {nested for code in own for nested in nested_codes(code) if nested is not code}
    functions = (
        _find_function(code, _read_source(code))
        for code in own
        if code not in inner and code.co_name not in ("__init__", "__post_init__")  # their object is new
    )
    return any(function is not None and has_effects(function) for function in functions)


def _read_source(code: CodeType) -> str:
    """Return the file of a function or, if that is not all Python, the function alone at its own lines."""
    lines = linecache.getlines(code.co_filename)
    source = "".join(lines)
    if parse_text(source) is not None:
        return source
    block = "".join(inspect.getblock(lines[code.co_firstlineno - 1 :]))
    opening = "if True:" if block[:1].isspace() else ""
    return opening + "\n" * (code.co_firstlineno - 1) + block


@lru_cache(maxsize=32)
def _list_changing_helpers(source: str) -> frozenset[str]:
    return list_changing_helpers(parse_text(source) or ast.Pass())


def _find_function(code: CodeType, text: str) -> Function | None:
    source = parse_source(text)
    return None if source is None else source.find_function(code)
