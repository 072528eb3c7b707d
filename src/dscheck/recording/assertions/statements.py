"""Recompiles the `assert` statements of a user's functions, so that they are counted and keep their values.

Evaluating a failed condition again could send its requests again. So `assert paid(x) == 1, text` becomes

    evaluation = Evaluation(subject, place)
    if not evaluation.decide(evaluation.keep("paid(x)", paid(evaluation.keep("x", x))) == 1):
        raise evaluation.fail(text)

That also runs under `python -O`. A call such as unittest's `assertEqual`, and `raise AssertionError`, run
within `with Evaluation(...)`. Each `except` reports any other AssertionError that it catches. A function
without source code stays as it is.

The counts show whether a run has reached any assertion, and so has tested something. A trace function could
count too, but would slow down every call, and displace debuggers.
"""

import ast
import inspect
import re
import reprlib
import sys
from collections.abc import Iterator, Set
from contextlib import suppress
from contextvars import ContextVar
from functools import lru_cache
from itertools import permutations
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any, Final, NamedTuple, Protocol, TypeGuard
from weakref import WeakKeyDictionary, WeakSet

from dscheck.common.assert_messages import explain_message_condition
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.syntax import compile_module, get_future_flags, list_syntax, parse_for_editing, read_text

_CLASS: Final = "@Evaluation"
_VARIABLE: Final = "@evaluation"
"""No source code can have these two names."""
_MAX_VALUES: Final = 8
_MAX_ITEMS: Final = 12
_Instrumented = ast.stmt | ast.ExceptHandler | ast.Attribute


class Statement(NamedTuple):
    subject: str
    """Such as "`assert paid`"."""
    place: str
    is_always_true: bool = False
    """Whether it is a mistake such as `assert (condition, message)`."""

    @property
    def label(self) -> str:
        return f"{self.subject} ({self.place})"

    @property
    def condition(self) -> str:
        """The subject of the names of its doubts, which must not change if lines are added to its file."""
        return self.subject.strip("`").removeprefix("assert ").lstrip("(")


class Observer(Protocol):
    def note_evaluation(self, statement: Statement, holds: bool) -> None: ...


current_observer: Final = ContextVar[Observer | None]("current_observer", default=None)
"""The observer gets the value of each condition that this thread has evaluated without an exception."""
all_observers: Final = WeakSet[Observer]()
"""They get those of a thread without an observer, such as one that a workload has started."""
_statements: Final = WeakKeyDictionary[FunctionType, list[Statement]]()


class Evaluation:
    """One execution of an assertion."""

    def __init__(self, subject: str, place: str, is_always_true: bool) -> None:
        self.statement = Statement(subject, place, is_always_true)
        self.operands: dict[str, Any] = {}
        self.lines: list[str] = []
        """After a failure, the values of the operands."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if error is None:
            self.decide(True)
        else:
            self.note_exception()

    def note_exception(self) -> None:
        """Report the exception that is being handled, if it is a failure that no other evaluation has."""
        error = sys.exception()
        if error and not isinstance(error, AssertionError):  # a session wraps the errors of the system
            error = error.__cause__
        if isinstance(error, AssertionError) and not get_evaluation(error):
            self.decide(False)
            setattr(error, _VARIABLE, self)

    def keep[Value](self, source: str, value: Value) -> Value:
        self.operands[source] = value
        return value

    def has_operand(self, value: object) -> bool:
        return any(operand is value for operand in self.operands.values())

    def wrap(self, method: Any) -> Any:
        """Return a method such as `assertEqual`, whose failures are reported wherever it is called."""

        def call(*arguments: object, **keywords: object) -> object:
            with self:
                return method(*arguments, **keywords)

        return call if inspect.ismethod(method) else method

    def decide(self, condition: object) -> bool:
        holds = bool(condition)
        current = current_observer.get()
        for observer in [current] if current else list(all_observers):
            observer.note_evaluation(self.statement, holds)
        return holds

    def fail(self, *message: object) -> AssertionError:
        with suppress(LookupError, RuntimeError):  # another client may be changing an operand
            self.lines.extend(self._describe_values())
        error = AssertionError(*message)
        setattr(error, _VARIABLE, self)
        return error

    def _describe_values(self) -> Iterator[str]:
        values = {source: value for source, value in self.operands.items() if _is_data(value)}
        for source in list(values)[-_MAX_VALUES:]:
            yield f"{source} = {_format(values[source])}"
        sets = [source for source, value in values.items() if isinstance(value, Set)]
        if len(sets) == 2:  # their difference may be in the part that is not shown
            for one, other in permutations(sets):
                if difference := values[one] - values[other]:
                    yield f"only in {one}: {_format(difference)}"


def get_evaluation(error: BaseException) -> Evaluation | None:
    return getattr(error, _VARIABLE, None)


def _is_data(value: Any) -> bool:
    """Whether it has a useful text. The default one has an address, which differs between runs."""
    is_opaque = callable(value) or inspect.ismodule(value) or isinstance(value, Iterator)
    return not is_opaque and any("__repr__" in vars(base) for base in type(value).__mro__[:-1])


def _format(value: object) -> str:
    formatter = reprlib.Repr()
    formatter.maxlist = formatter.maxtuple = formatter.maxset = formatter.maxfrozenset = _MAX_ITEMS
    formatter.maxdict = _MAX_ITEMS
    formatter.maxstring = formatter.maxother = sys.maxsize  # only `shorten` cuts no secret in two
    text = shorten(formatter.repr(value), 400)
    if isinstance(value, list | tuple | set | frozenset | dict) and len(value) > _MAX_ITEMS:
        return f"{text} ({len(value):,} items)"
    return text


def instrument(function: FunctionType) -> list[Statement]:
    """Replace a function's code, once. Return its assertions, except those such as `assert False`.

    Raises DscheckError if one has a condition as its message.
    """
    if function not in _statements:
        code = function.__code__
        nodes = [node for node in list_syntax(code) or () if _is_instrumented(node)]
        for node in nodes:
            if problem := explain_message_condition(node):
                raise DscheckError(f"{code.co_filename}, line {node.lineno}: {problem}")
        if nodes:
            codes = _compile(read_text(code.co_filename), code.co_filename, get_future_flags(code))
            new = codes.get((code.co_qualname, code.co_firstlineno))
            if new and new.co_freevars == code.co_freevars:
                function.__globals__[_CLASS], function.__code__ = Evaluation, new
        _statements[function] = [_describe(node, code.co_filename) for node in nodes if _has_condition(node)]
    return _statements[function]


def _is_instrumented(node: ast.AST) -> TypeGuard[_Instrumented]:
    match node:
        case ast.Raise(ast.Name("AssertionError") | ast.Call(ast.Name("AssertionError"))):
            return True
        case ast.Expr(ast.Call(ast.Attribute(attr=name))) | ast.Attribute(attr=name, ctx=ast.Load()):
            return bool(re.match("assert[A-Z]", name))
    return isinstance(node, ast.Assert | ast.ExceptHandler)


def _has_condition(node: ast.AST) -> bool:
    if isinstance(node, ast.Assert):
        return not isinstance(node.test, ast.Constant)
    return isinstance(node, ast.Expr)


def _describe(node: _Instrumented, file: str) -> Statement:
    place = f"{Path(file).name}, line {node.lineno}"
    if isinstance(node, ast.Assert):
        is_always_true = isinstance(node.test, ast.Tuple | ast.GeneratorExp | ast.Lambda | ast.JoinedStr)
        return Statement(f"`assert {shorten(ast.unparse(node.test), 200)}`", place, is_always_true)
    if isinstance(node, ast.ExceptHandler):
        return Statement("an assertion", f"before {place}")
    return Statement(f"`{shorten(ast.unparse(node), 200)}`", place)


@lru_cache(maxsize=8)
def _compile(text: str, file: str, flags: int) -> dict[tuple[str, int], CodeType]:
    tree = ast.fix_missing_locations(_Assertions(file).visit(parse_for_editing(text)))
    return {(code.co_qualname, code.co_firstlineno): code for code in compile_module(tree, file, flags)}


def _call(method: str, *arguments: ast.expr) -> ast.Call:
    return ast.Call(ast.Attribute(ast.Name(_VARIABLE, ast.Load()), method, ast.Load()), list(arguments), [])


class _Assertions(ast.NodeTransformer):
    def __init__(self, file: str) -> None:
        self._file = file

    def visit(self, node: ast.AST) -> Any:
        if not _is_instrumented(node):
            return self.generic_visit(node)
        arguments: list[ast.expr] = [ast.Constant(text) for text in _describe(node, self._file)]
        creation = ast.Call(ast.Name(_CLASS, ast.Load()), arguments, [])
        if isinstance(node, ast.ExceptHandler):
            self.generic_visit(node)
            report = ast.Expr(ast.Call(ast.Attribute(creation, "note_exception", ast.Load()), [], []))
            node.body.insert(0, ast.copy_location(report, node))
            return node
        if isinstance(node, ast.Attribute):
            return ast.copy_location(ast.Call(ast.Attribute(creation, "wrap", ast.Load()), [node], []), node)
        if not isinstance(node, ast.Assert):
            return ast.copy_location(ast.With([ast.withitem(creation)], [node]), node)
        has_failed = ast.UnaryOp(ast.Not(), _call("decide", _Operands().visit(node.test)))
        error = _call("fail", node.msg) if node.msg else _call("fail")
        statements = (
            ast.Assign([ast.Name(_VARIABLE, ast.Store())], creation),
            ast.If(has_failed, [ast.Raise(error)], []),
        )
        return [ast.copy_location(statement, node) for statement in statements]


class _Operands(ast.NodeTransformer):
    """Wraps the parts of a condition whose values explain it. Each is evaluated once, as before."""

    def visit(self, node: ast.AST) -> Any:
        source = shorten(ast.unparse(node), 100)
        match node:
            case ast.Lambda() | ast.JoinedStr() | ast.Name(ctx=ast.Store()):
                return node
            case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
                node.generators[0].iter = self.visit(node.generators[0].iter)  # the rest has its own scope
            case ast.Attribute():
                pass  # its owner, such as `client`, would say nothing
            case ast.Name() | ast.Call() | ast.Subscript() | ast.BinOp():
                self.generic_visit(node)
            case _:
                return self.generic_visit(node)
        return ast.copy_location(_call("keep", ast.Constant(source), node), node)
