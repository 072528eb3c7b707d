"""The run of a @temporal method, which builds a formula, and the evaluation of that formula's conditions."""

from __future__ import annotations

import ast
import inspect
import textwrap
from collections.abc import Iterator, Sequence
from functools import lru_cache
from types import CodeType
from typing import TYPE_CHECKING, Any, NoReturn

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
    """A run without a state."""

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
    """Run a @temporal method, and return its formula."""
    for line, member in _find_functions_as_booleans(inspect.unwrap(declared.function).__code__):
        if not member or inspect.isfunction(getattr(type(model), member, None)):
            raise ModelError(
                f"{declared}, line {line}: a function is used as True or False; {BOOLEAN_ADVICE}"
            )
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
    """Evaluate a condition of a formula in the current run."""
    try:
        result = call_model_method(condition.function)
    except Disabled:
        raise ModelError(f"{declared}: {_REQUIRE_ADVICE}") from None
    if isinstance(result, Formula):
        raise ModelError(f"{declared}: a lambda returns a formula; write the formula without the lambda")
    return to_bool(result, f"a condition of {declared}")


@lru_cache(maxsize=16)
def _find_functions_as_booleans(method: CodeType) -> list[tuple[int, str]]:
    """Return where Python may take a function for True, as in `self.ready and eventually(...)`.

    No run can notice this, because a function has no `__bool__`. Each entry is a line, with the member of
    `self` that may be a method, or "" for a local function.
    """
    try:
        lines, first = inspect.getsourcelines(method)
        tree = ast.parse(textwrap.dedent("".join(lines)))
    except (OSError, SyntaxError):
        return []
    local_functions = {node.name for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    for node in ast.walk(tree):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Lambda()):
                local_functions.add(name)
    found = []
    for tested in (operand for node in ast.walk(tree) for operand in _list_tested(node)):
        match tested:
            case ast.Attribute(value=ast.Name(id="self"), attr=member):
                found.append((first + tested.lineno - 1, member))
            case ast.Name(id=name) if name in local_functions:
                found.append((first + tested.lineno - 1, ""))
            case ast.Lambda():
                found.append((first + tested.lineno - 1, ""))
    return found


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
