"""Properties that `assert` their conditions, as a test does.

    @always
    def never_oversold(self):
        assert self.left >= 0, "oversold"

A failed assert makes the property false. A method that returns None has either passed its asserts or lost its
`return`, and only its source shows which. So None counts as true only if every path ends in a check: an
`assert`, a `raise`, a `return` of a bool, or a call of a helper that only asserts. A loop of checks is like
`all(...)`, and an `if` around one is an implication. No statement may discard what could be a condition.
"""

import ast
from collections.abc import Callable, Iterator
from inspect import unwrap
from pathlib import Path
from types import CodeType, FunctionType
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.common.assert_messages import explain_message_condition
from dscheck.common.errors import ModelError
from dscheck.common.syntax import find_definition, list_bound_names, list_parameters, list_syntax, walk_scope
from dscheck.common.user_frames import PACKAGE, frames_of, is_user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.code_index.model_code import ModelCode
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model

MAY_ASSERT: Final = ("always", "lemma", "every_step")
"""The kinds that are violated wherever they are false. A goal, bound or @ends may be false in a correct
model, so taking a failed assert for False would hide it."""
_NEVER_FALSE: Final = (ast.Tuple, ast.List, ast.GeneratorExp, ast.Lambda, ast.JoinedStr)
_MUTATORS: Final = frozenset(
    {"add", "append", "appendleft", "clear", "discard", "extend", "insert", "pop", "popleft", "remove"}
    | {"reverse", "setdefault", "sort", "update", "difference_update", "intersection_update"}
)
_ALWAYS_TRUE: Final = "this assert is always true; write `assert condition, message`, or use all(...)"
_IGNORED: Final = "this condition is ignored; write `assert` or `return` before it"

_results: Final[WeakKeyDictionary[ModelCode, dict[int, bool]]] = WeakKeyDictionary()
"""The results of `only_asserts`, by the id of the method. Helpers may differ between models."""


def only_asserts(declared: Declared, model: Model) -> bool:
    """Return whether the result None means that the property is true."""
    if declared.kind not in MAY_ASSERT:
        return False
    results, method = _results.setdefault(model.layout.code, {}), declared.method
    if id(method) not in results:
        body = _Body.find(model, method)
        results[id(method)] = body is not None and body.has_check() and not any(body.find_problems())
    return results[id(method)]


def is_failed_assert(error: AssertionError, declared: Declared) -> bool:
    """Return whether the model has raised it. An assert in dscheck or in a library is no property."""
    file = frames_of(error)[0].filename
    return is_user_code(file) or file == declared.method.__code__.co_filename


def return_true_for_none(function: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a property that only asserts, for direct and compiled runs. The compiler translates this file."""

    def check(*arguments: Any) -> Any:
        return function(*arguments) is not False

    return check


def reject_misplaced_asserts(declared: Declared) -> None:
    """Raise ModelError for a goal, bound or liveness property that has an assert in place of its result."""
    statements = _list_statements(declared.method.__code__)
    has_result = any(isinstance(node, ast.Return) and node.value for node in statements)
    asserts = [node for node in statements if isinstance(node, ast.Assert)]
    if asserts and not has_result and declared.kind not in MAY_ASSERT:
        text = (
            f"a method marked @{declared.kind} may be false in some states, so it cannot assert its "
            "condition; write `return` for `assert`"
        )
        raise _build_error(declared, _Problem(declared.method.__code__, asserts[-1], text)) from None


def reject_unchecked_path(declared: Declared, model: Model) -> None:
    """Raise ModelError with the line to change, if a property with asserts has returned None by mistake."""
    reject_misplaced_asserts(declared)
    body = _Body.find(model, declared.method)
    if declared.kind in MAY_ASSERT and body is not None and body.has_check():
        raise _build_error(declared, next(body.find_problems()))


def reject_conditions_as_messages(model: Model) -> None:
    """Raise ModelError for `assert a, b` in the user's code, if `b` is a condition."""
    index = model.layout.code
    for function in index.list_functions(index.with_setup):
        code, module = function.__code__, find_module(function)
        if find_package(module) != "dscheck" and not index.libraries.is_third_party(module):
            for node in list_syntax(code) or ():
                if isinstance(node, ast.Assert) and (text := explain_message_condition(node)):
                    raise ModelError(f"{code.co_filename}, line {node.lineno}: {code.co_qualname}: {text}")


def reject_stripped_asserts(model: Model) -> None:
    """Raise ModelError if `python -O` has removed the asserts on which a property relies.

    They may be in a helper. A property that computes its result is checked as Python runs it.
    """
    for declared in (one for kind in MAY_ASSERT for one in model.declared(kind)):
        method = unwrap(declared.method)
        file = method.__code__.co_filename
        if Path(file).is_relative_to(PACKAGE):  # the catalogue asserts only for type checkers
            continue
        statements = _list_statements(method.__code__)
        results = [node.value for node in statements if isinstance(node, ast.Return) and node.value]
        has_only_asserts = only_asserts(declared, model)
        if not has_only_asserts and not all(map(_is_truth_value, results)):
            continue
        for code in (function.__code__ for function in model.layout.code.list_called(method)):
            is_users = not Path(code.co_filename).is_relative_to(PACKAGE)
            asserts = [node for node in list_syntax(code) or () if isinstance(node, ast.Assert)]
            if asserts and (code.co_filename == file or (has_only_asserts and is_users)):
                text = (
                    "Python has removed this assert, so it would not be checked; run without -O and "
                    "PYTHONOPTIMIZE, or `return` the condition"
                )
                raise _build_error(declared, _Problem(code, asserts[0], text))


def _build_error(declared: Declared, problem: _Problem) -> ModelError:
    return ModelError(f"{problem.file}, line {problem.line}: {declared}: {problem.text}")


def _find_body(code: CodeType) -> list[ast.stmt]:
    """Return nothing without source, and for a lambda."""
    function, _ = find_definition(code) or (None, "")
    return function.body if isinstance(function, ast.FunctionDef) else []


def _list_statements(code: CodeType) -> list[ast.stmt]:
    return [node for node in walk_scope(_find_body(code)) if isinstance(node, ast.stmt)]


def _is_truth_value(node: ast.expr) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, bool)


def _is_always_true(node: ast.AST | None) -> bool:
    """Return whether the value is true, and stays so whatever is done with it."""
    match node:
        case ast.GeneratorExp() | ast.Lambda() | ast.FunctionDef() | ast.Tuple([_, *_]):
            return True
        case ast.Call(ast.Name("map" | "filter" | "zip")):
            return True
    return False


def _is_container(node: ast.AST | None) -> bool:
    match node:
        case ast.List() | ast.Set() | ast.Dict() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            return True
        case ast.Call(ast.Name("list" | "set" | "dict" | "sorted" | "defaultdict" | "deque" | "Counter")):
            return True
    return False


def _hides_asserts(handler: ast.ExceptHandler) -> bool:
    match handler.body[-1]:
        case ast.Raise() | ast.Assert() | ast.Return(ast.Constant(False)):
            return False
    if handler.type is None:
        return True
    caught = {node.id for node in ast.walk(handler.type) if isinstance(node, ast.Name)}
    return not caught.isdisjoint(("AssertionError", "Exception", "BaseException"))


class _Problem:
    """A line because of which None would not show that all conditions hold."""

    def __init__(self, code: CodeType, node: ast.stmt, text: str) -> None:
        self.file, self.line, self.text = code.co_filename, node.lineno, text


class _Body:
    """The source of a property, or of a helper whose result its caller does not test."""

    def __init__(
        self, model: Model, function: Any, node: ast.FunctionDef, callers: tuple[ast.FunctionDef, ...]
    ) -> None:
        """For a local function, `function` is the one around it."""
        self._model, self._function, self._node, self._callers = model, function, node, callers
        self._nodes = list(walk_scope(node.body))

    @staticmethod
    def find(model: Model, function: Any, callers: tuple[ast.FunctionDef, ...] = ()) -> _Body | None:
        """Return None unless it is a plain function with source."""
        definition = find_definition(function.__code__) if isinstance(function, FunctionType) else None
        if definition is None or not isinstance(definition[0], ast.FunctionDef):
            return None
        return _Body(model, function, definition[0], callers)

    def has_check(self, block: list[ast.stmt] | None = None) -> bool:
        """Return whether a block, by default the whole body, can fail as an assert does."""
        return any(map(self._is_check, self._nodes if block is None else walk_scope(block)))

    def find_problems(self) -> Iterator[_Problem]:
        for node in self._nodes:
            if isinstance(node, ast.stmt):
                yield from self._check_statement(node)
        if self.has_check():
            yield from self._find_unchecked_ends(self._node.body)

    def _report(self, node: ast.stmt, text: str) -> _Problem:
        return _Problem(self._function.__code__, node, text)

    def _is_check(self, node: ast.AST) -> bool:
        match node:
            case ast.Assert() | ast.Raise(ast.Name("AssertionError") | ast.Call(ast.Name("AssertionError"))):
                return True
            case ast.Expr(ast.Call() as call) | ast.Return(ast.Call() as call):
                helpers = self._list_helpers(call)
                others = [one for one in helpers if not one._is_recursive()]
                return bool(others) and all(one.has_check() for one in others)
        return False

    def _check_statement(self, node: ast.stmt) -> Iterator[_Problem]:
        match node:
            case ast.Assert(test) if isinstance(test, _NEVER_FALSE) or self._is_always_true(test):
                yield self._report(node, _ALWAYS_TRUE)
            case ast.Assert(ast.Call() as call) if self._has_true_result(call):
                name = ast.unparse(call.func)
                yield self._report(node, f"the result of {name} is always true; let it return a bool")
            case ast.Assert(ast.ListComp(_, loops) | ast.SetComp(_, loops)) if not any(
                one.ifs for one in loops
            ):
                yield self._report(node, "this assert does not test the elements; use all(...)")
            case ast.Try(body, handlers) if self.has_check(body) and any(map(_hides_asserts, handlers)):
                yield self._report(node, "this `try` hides a failed assert; catch a narrower exception")
            case ast.Expr(ast.Constant() | ast.NamedExpr()):
                pass
            case ast.Expr(ast.Call(ast.Name("all" | "any"))):
                yield self._report(node, _IGNORED)
            case ast.Expr(ast.Call(ast.Name("AssertionError"))):
                yield self._report(node, "this exception is ignored; write `raise` before it")
            case ast.Expr(ast.Call() as call):
                if not self._is_harmless(call):
                    yield from self._check_call(node, call)
            case ast.Expr():
                yield self._report(node, _IGNORED)
            case ast.Return(None) if not self._callers:
                yield self._report(
                    node, "a bare `return` is ambiguous; write `return True` or `return False`"
                )
            case ast.Return(ast.Call() as call) if self._is_check(node):
                yield from self._check_call(node, call)
            case ast.Return(ast.expr() as value) if not self._callers and not _is_truth_value(value):
                yield self._report(
                    node, "a path returns None; return a bool on every path, or `assert` this condition"
                )

    def _check_call(self, node: ast.stmt, call: ast.Call) -> Iterator[_Problem]:
        name, helpers = ast.unparse(call.func), self._list_helpers(call)
        if not helpers:
            fix = "write `assert` before it, or end with `return True`"
            yield self._report(node, f"{name}(...) may return a condition, which is ignored; {fix}")
        arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
        for helper in helpers:
            if helper._is_recursive():
                continue
            if helper._has_result():
                if isinstance(node, ast.Return):
                    yield self._report(node, f"a path of {name} returns None; return a bool on every path")
                else:
                    yield self._report(
                        node, f"the result of {name}(...) is ignored; write `assert` before it"
                    )
            elif helper._asserts_parameter() and any(map(self._is_always_true, arguments)):
                yield self._report(node, f"an argument of {name} is always true; use all(...)")
            else:
                yield from helper.find_problems()

    def _find_unchecked_ends(self, block: list[ast.stmt]) -> Iterator[_Problem]:
        match last := block[-1]:
            case ast.Assert() | ast.Return() | ast.Raise():
                pass
            case ast.Expr() if self._is_check(last):
                pass
            case ast.For(body=body, orelse=[]) | ast.While(body=body, orelse=[]) if self.has_check(body):
                pass
            case ast.If(body=body, orelse=[_, *_] as otherwise):
                yield from self._find_unchecked_ends(body)
                yield from self._find_unchecked_ends(otherwise)
            case ast.If(body=body) if self.has_check(body):
                yield from self._find_unchecked_ends(body)
            case ast.If():
                yield self._report(
                    last,
                    "nothing is checked if this condition is false; if so intended, end with `return True`",
                )
            case ast.Match(cases=cases) if self.has_check([last]):
                for case in cases:
                    if not isinstance(case.body[-1], ast.Pass):
                        yield from self._find_unchecked_ends(case.body)
            case ast.Try(body=body, handlers=[]):  # a handler, like a `with`, may swallow a failed assert
                yield from self._find_unchecked_ends(body)
            case _:
                yield self._report(
                    last, "a path ends here without `assert` or `return`; add one, such as `return True`"
                )

    # -- locals

    def _list_values(self, name: str) -> list[ast.AST | None]:
        """Return what each binding gives a local, or None where that is unknown."""
        values: list[ast.AST | None] = []
        for node in self._nodes:
            match node:
                case ast.Assign([ast.Name(target)], value) | ast.AnnAssign(ast.Name(target), _, value):
                    if target == name:
                        values.append(value)
                case ast.FunctionDef(name=target, decorator_list=[]) if target == name:
                    values.append(node)
        bindings = [*list_parameters(self._node), *list_bound_names(self._node.body)].count(name)
        return [*values, None] if bindings > len(values) else values

    def _is_always_true(self, node: ast.expr) -> bool:
        values = self._list_values(node.id) if isinstance(node, ast.Name) else [node]
        return bool(values) and all(map(_is_always_true, values))

    # -- helpers

    def _is_recursive(self) -> bool:
        return self._node in self._callers

    def _has_result(self) -> bool:
        """Return whether a call may give a value that matters. A generator's asserts do not even run."""
        for node in self._nodes:
            match node:
                case ast.Return(None | ast.Constant(True | None)):
                    pass
                case ast.Return() | ast.Yield() | ast.YieldFrom() if not self._is_check(node):
                    return True
        return False

    def _has_true_result(self, call: ast.Call) -> bool:
        """Return whether a call gives a true value on every path, such as a pair of a bool and a reason."""
        helpers = self._list_helpers(call)
        return bool(helpers) and all(helper._returns_only_true_values() for helper in helpers)

    def _returns_only_true_values(self) -> bool:
        results = [node.value for node in self._nodes if isinstance(node, ast.Return)]
        return isinstance(self._node.body[-1], ast.Return) and all(map(_is_always_true, results))

    def _asserts_parameter(self) -> bool:
        tests = (node.test for node in self._nodes if isinstance(node, ast.Assert))
        return any(isinstance(test, ast.Name) and test.id in list_parameters(self._node) for test in tests)

    def _is_harmless(self, call: ast.Call) -> bool:
        match call.func:
            case ast.Name("print"):
                return True
            case ast.Attribute(owner, method) if method in _MUTATORS:
                values = self._list_values(owner.id) if isinstance(owner, ast.Name) else []
                return (bool(values) and all(map(_is_container, values))) or not self._list_named(method)
        return False

    def _list_named(self, name: str) -> list[FunctionType]:
        return [function for function in self._model.layout.code.functions if function.__name__ == name]

    def _list_helpers(self, call: ast.Call) -> list[_Body]:
        """Return all functions that a call may run, or nothing if one of them is unknown."""
        model, function, callers = self._model, self._function, (*self._callers, self._node)
        helpers: list[_Body | None] = []
        match call.func:
            case ast.Name(name) if values := self._list_values(name):
                helpers = [
                    _Body(model, function, value, callers) if isinstance(value, ast.FunctionDef) else None
                    for value in values
                ]
            case ast.Name(name):
                value = (function.__globals__ | list_captured(function)).get(name)
                if isinstance(value, FunctionType) and value in model.layout.code.functions:
                    helpers = [_Body.find(model, value, callers)]
            case ast.Attribute(attr=name):
                helpers = [_Body.find(model, one, callers) for one in self._list_named(name)]
        return [] if None in helpers else list(filter(None, helpers))
