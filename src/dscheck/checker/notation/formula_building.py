"""Calls a @temporal method to get its formula, and reports the common mistakes in such a method.

    @temporal
    def finishes(self, j: Job) -> Formula:
        return eventually(lambda: j.done)

`build_formula` calls this once for each job, without any state, so reading `j.done` outside the lambda is an
error. The search later calls the lambda, a *condition*, in the states, through `evaluate_condition`.

Some mistakes raise nothing in Python: a formula on a line of its own is dropped, and ``(lambda: a) and f`` is
just `f`. These are found in the method's source text.
"""

import ast
import inspect
import textwrap
from collections.abc import Iterator, Sequence
from functools import lru_cache
from types import CodeType
from typing import TYPE_CHECKING, Any, Final, NoReturn

from dscheck.checker.notation.conditions import describe_value, to_bool
from dscheck.checker.notation.formulas import BOOLEAN_ADVICE, Condition, Formula, FormulaScope
from dscheck.checker.notation.properties import ReadOnly
from dscheck.checker.notation.run import Collection, Disabled, Place, running
from dscheck.common.errors import ModelError, call_model_method, user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model

_REQUIRE_ADVICE = "require(...) is for actions; in a formula, write implies(condition, ...)"


class _FormulaRun(FormulaScope, ReadOnly):
    """The context in which a @temporal method runs. It has no state, so every read or write is an error."""

    def __init__(self, model: Model, declared: Declared) -> None:
        super().__init__(model, str(declared))
        self.property = str(declared)

    def _reject_read(self, *args: Any, **_: Any) -> NoReturn:
        subject = args[0] if isinstance(args[0], Place | Collection) else "the messages in flight"
        raise ModelError(
            f"{self.property} reads {subject} outside a lambda, but a @temporal method runs once, in no "
            "state; write each condition as `lambda: ...`, and implies(lambda: ..., ...) for an `if`"
        )

    read = view = contains = size = members = is_in_flight = count_in_flight = list_in_flight = _reject_read


def build_formula(declared: Declared, model: Model, args: Sequence[Any]) -> Formula:
    _check_source(declared, model)
    try:
        with model.layout.lock, user_code(declared), running(_FormulaRun(model, declared)) as run:
            result = declared.call(model, *args)
    except Disabled:
        raise ModelError(f"{declared}: {_REQUIRE_ADVICE}") from None
    if not isinstance(result, Formula | bool):
        raise ModelError(
            f"{declared} returned {describe_value(result)}, but a @temporal method must return a formula, "
            "such as always(eventually(lambda: ...))"
        )
    return run.to_formula(result, "@temporal")


def evaluate_condition(declared: Declared, condition: Condition) -> bool:
    try:
        result = call_model_method(condition.function)
    except Disabled:
        raise ModelError(f"{declared}: {_REQUIRE_ADVICE}") from None
    if isinstance(result, Formula):
        raise ModelError(f"{declared}: a lambda returns a formula; write the formula without the lambda")
    return to_bool(result, f"a condition of {declared}")


# -- mistakes that only the source shows, because Python silently drops a value or takes it as True

_OPERATORS: Final = frozenset(
    [
        "always",
        "eventually",
        "always_eventually",
        "eventually_always",
        "leads_to",
        "until",
        "implies",
        "all_of",
        "any_of",
        "now",
        "enabled",
        "taken",
    ]
)


def _check_source(declared: Declared, model: Model) -> None:
    """Raise ModelError for the first mistake in a method. A method without source code passes."""
    nodes, first_line = _parse(inspect.unwrap(declared.function).__code__)
    mistake = next(_find_mistakes(nodes, model), None)
    if mistake is not None:
        node, problem = mistake
        raise ModelError(f"{declared}, line {first_line + node.lineno - 1}: {problem}")


def is_formula(node: ast.expr) -> bool:
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(value=ast.Name(id="dscheck"), attr=name)):
            return name in _OPERATORS
        case ast.BinOp(left=left, right=right):
            return is_formula(left) or is_formula(right)
        case ast.UnaryOp(operand=operand):
            return is_formula(operand)
    return False


@lru_cache(maxsize=16)
def _parse(method: CodeType) -> tuple[list[ast.AST], int]:
    """Return all syntax nodes of a method, which may be a lambda, and the number of its first line."""
    try:
        lines, first_line = inspect.getsourcelines(method)
        return list(ast.walk(ast.parse(textwrap.dedent("".join(lines))))), first_line
    except OSError, SyntaxError:
        return [], 0


def _find_mistakes(nodes: list[ast.AST], model: Model) -> Iterator[tuple[ast.expr, str]]:
    """Yield each expression that is a mistake, with the message for it.

    always(lambda: ...)          on a line of its own, or assigned to a name that is never used
    enabled(self.send(n))        calls the step, where `enabled(self.send, n)` names it
    self.is_done and formula     a function is always true, so it has no effect on the result
    """
    used_names = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)}
    step_names = {method.name for kind in ("action", "receive") for method in model.declared(kind)}
    local_functions = set(_list_local_functions(nodes))
    dropped = "this formula is not part of the result; join it with & in the `return`, or write two methods"
    for node in nodes:
        match node:
            case ast.Expr(value=value) if is_formula(value):
                yield value, dropped
            case ast.Assign(targets=[ast.Name(id=name)], value=value) if (
                is_formula(value) and name not in used_names
            ):
                yield value, dropped
            case ast.Call(func=ast.Name(id="enabled" | "taken" as test), args=[ast.Call(func=called), *_]):
                if (name := _name_member(called)) in step_names:
                    yield node, f"name the step without calling it: {test}(self.{name}, ...)"
        for tested in _list_tested(node):
            is_method = inspect.isfunction(getattr(type(model), _name_member(tested), None))
            is_local = isinstance(tested, ast.Name) and tested.id in local_functions
            if is_method or is_local or isinstance(tested, ast.Lambda):
                yield tested, f"a function is used as True or False; {BOOLEAN_ADVICE}"


def _name_member(node: ast.expr) -> str:
    match node:
        case ast.Attribute(value=ast.Name(id="self"), attr=name):
            return name
    return ""


def _list_local_functions(nodes: list[ast.AST]) -> Iterator[str]:
    for node in nodes:
        match node:
            case ast.FunctionDef(name=name) | ast.Assign(targets=[ast.Name(id=name)], value=ast.Lambda()):
                yield name


def _list_tested(node: ast.AST) -> Iterator[ast.expr]:
    """Yield the operands of a node whose truth value Python takes."""
    match node:
        case ast.BoolOp(values=values):
            yield from values
        case ast.UnaryOp(op=ast.Not(), operand=tested) | ast.If(test=tested) | ast.IfExp(test=tested):
            yield tested
        case ast.Call(func=ast.Name(id="all" | "any"), args=[ast.GeneratorExp() | ast.ListComp() as loop]):
            yield loop.elt
        case ast.Call(func=ast.Name(id="all" | "any"), args=[ast.List(elts=parts) | ast.Tuple(elts=parts)]):
            yield from parts
