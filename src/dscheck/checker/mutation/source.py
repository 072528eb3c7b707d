"""`SourceFile`: the syntax tree and comments of a model's file, and the compilation of edited functions.

An edit is compiled as a choice at run time. To drop the guard of `require(s.up)`, the function gets

    require(True if switch.is_on() else s.up)

The whole file is compiled again, so that the function keeps its closure and its line numbers, and its new
code object is taken from the result.
"""

import ast
import inspect
import io
import linecache
import re
import tokenize
from collections.abc import Iterator
from contextlib import contextmanager
from types import CodeType
from typing import Any, Final

from dscheck.checker.mutation.operators import SWITCH, Edit, call_switch
from dscheck.checker.notation.bytecode import outline_code
from dscheck.common.errors import DscheckError
from dscheck.common.generated_code import insert_constants, map_children
from dscheck.common.syntax import (
    Function,
    NamedFunction,
    Source,
    compile_module,
    has_rewritten_assertions,
    parse_for_editing,
    read_text,
    register_definition,
)
from dscheck.common.user_frames import nested_codes

MARKER: Final = "# survives:"
_ACCEPTANCE: Final = re.compile(r"# ?survives:(.*)")
_MAY_PAUSE: Final = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


class SourceFile:
    """One file of a model. Only the copy in memory is ever changed."""

    def __init__(self, name: str, namespace: dict[str, Any]) -> None:
        """Read the file `name`. `namespace` has its module's globals, whose loader may supply the text."""
        self.name = name
        linecache.checkcache(name)
        self.text = read_text(name, namespace)
        if not self.text:
            raise DscheckError(
                f"cannot mutate code without source ({name}): define the model and its helpers in a .py file"
            )
        try:
            self._source = Source(parse_for_editing(self.text))
            self._codes = compile_module(self._source.tree, name)
        except SyntaxError:
            raise self._changed_error() from None
        self._parents = self._source.parents  # before any edit
        self.reasons: dict[int, str] = {}
        """The text of each comment that accepts survivors, by its line."""
        self._comment_lines: set[int] = set()
        for token in tokenize.generate_tokens(io.StringIO(self.text).readline):
            if token.type == tokenize.COMMENT:
                line, _ = token.start
                if acceptance := _ACCEPTANCE.search(token.string):
                    self.reasons[line] = acceptance[1].strip()
                if token.line.lstrip().startswith("#"):
                    self._comment_lines.add(line)

    def _changed_error(self) -> DscheckError:
        return DscheckError(f"{self.name} has changed since it was imported: import it again")

    def find_function(self, code: CodeType) -> Function | None:
        """Return the definition of a function; None if it is ambiguous."""
        compiled = [other for other in self._codes if _is_same_function(code, other)]
        # `code` is what was imported, and `compiled` comes from the file as it is now. They must agree,
        # unless pytest has changed the code on import, so that no comparison is possible.
        if not any(
            outline_code(code) == outline_code(other) or has_rewritten_assertions(code) for other in compiled
        ):
            raise self._changed_error()
        definitions = self._source.functions.get((code.co_name, code.co_firstlineno), [])
        return definitions[0] if len(definitions) == 1 else None

    def find_declaration(self, cls: type, name: str) -> ast.stmt | None:
        path = [part for part in cls.__qualname__.split(".") if part != "<locals>"]
        for node in reversed(self._parents):
            is_target = isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Store)
            if is_target and self._list_scopes(node) == path:
                return self._statement_of(node)
        return None

    def _list_scopes(self, node: ast.AST) -> list[str]:
        scopes = [
            outer.name
            for outer in self._source.ancestors(node)
            if isinstance(outer, ast.ClassDef | NamedFunction)
        ]
        return scopes[::-1]

    def _statement_of(self, node: ast.AST) -> ast.stmt:
        return next(outer for outer in (node, *self._source.ancestors(node)) if isinstance(outer, ast.stmt))

    def find_comment(self, node: ast.expr | ast.stmt) -> int | None:
        """Return the line of the accepting comment on the lines of a node, or above it or its statement."""
        lines = list(range(node.lineno, (node.end_lineno or node.lineno) + 1))
        for line in (node.lineno, self._statement_of(node).lineno):
            lines.append(line)
            while (line := line - 1) in self._comment_lines:
                lines.append(line)
        return next((line for line in lines if self.reasons.get(line)), None)

    def add_loop_counters(self, function: Function) -> bool:
        """Make the loops that may be endless report each iteration to the switch; return whether any do.

        An edit may keep a loop from ending, and the count lets the switch stop it.
        """
        loops = [
            node for node in ast.walk(function) if isinstance(node, ast.While | ast.For | ast.comprehension)
        ]
        endless = [loop for loop in loops if isinstance(loop, ast.While) or _may_be_endless(loop)]
        for loop in endless:
            if isinstance(loop, ast.comprehension):
                loop.ifs.insert(0, _locate(call_switch("count_iteration"), loop.iter))
            else:
                loop.body.insert(0, _locate(ast.Expr(call_switch("count_iteration")), loop))
        return bool(endless)

    def compile_function(self, code: CodeType, switch: object, edit: Edit | None) -> CodeType:
        with self._edited(edit):
            compiled = next(
                other
                for other in compile_module(self._source.tree, self.name)
                if _is_same_function(code, other)
            )
            # As a constant, the switch adds no name to the user's module.
            compiled = insert_constants(compiled, {SWITCH: switch})
            functions = (nested for nested in nested_codes(compiled) if nested.co_name != "<genexpr>")
            if any(function.co_flags & _MAY_PAUSE for function in functions):
                self._register(compiled, switch)
        return compiled

    def _register(self, code: CodeType, switch: Any) -> None:
        """Keep the edited definition of a generator, from which a process translates it."""

        def convert(node: Any) -> Any:
            if isinstance(node, ast.Constant) and node.value == SWITCH:
                return ast.copy_location(ast.Constant(switch), node)
            return map_children(node, convert)

        definition: Any = self._source.find_function(code)
        register_definition(code, convert(definition), self._source.find_class_name(definition), None)

    @contextmanager
    def _edited(self, edit: Edit | None) -> Iterator[None]:
        if edit is None:
            yield
            return
        node, test = edit.node, call_switch("is_on")
        if isinstance(node, ast.expr):
            assert isinstance(edit.replacement, ast.expr)
            choice: ast.AST = ast.IfExp(test, edit.replacement, node)
        else:
            assert isinstance(edit.replacement, ast.stmt)
            choice = ast.If(test, [edit.replacement], [node])
        _substitute(self._parents[node], node, _locate(choice, node))
        try:
            yield
        finally:
            _substitute(self._parents[node], choice, node)


def _may_be_endless(loop: ast.For | ast.comprehension) -> bool:
    """Return whether a loop may be over an infinite iterator, or over a list that its body extends.

    The test is by name: `itertools.count`, `cycle`, `repeat` and `iter` can be infinite. Other loops are left
    as they are. The search speeds up a loop that begins with a condition by skipping the items that fail it,
    and it can do so only if the loop's code matches its source.
    """
    names = {getattr(node, "id", None) or getattr(node, "attr", None) for node in ast.walk(loop.iter)}
    extended = (
        node.value.id
        for node in ast.walk(loop)
        if isinstance(node, ast.Attribute)
        and node.attr in ("append", "extend")
        and isinstance(node.value, ast.Name)
    )
    return not names.isdisjoint(("count", "cycle", "repeat", "iter", *extended))


def _is_same_function(code: CodeType, other: CodeType) -> bool:
    return (code.co_name, code.co_firstlineno) == (other.co_name, other.co_firstlineno)


def _locate(new: Any, old: ast.AST) -> Any:
    return ast.fix_missing_locations(ast.copy_location(new, old))


def _substitute(parent: ast.AST, old: ast.AST, new: ast.AST) -> None:
    for name, value in ast.iter_fields(parent):
        if value is old:
            setattr(parent, name, new)
        elif isinstance(value, list) and old in value:
            value[value.index(old)] = new
