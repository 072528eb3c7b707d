"""The run of a @temporal method, which builds a formula, and the evaluation of that formula's conditions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NoReturn

from dscheck.checker.notation.conditions import describe_value, to_bool
from dscheck.checker.notation.formula_source import check_source
from dscheck.checker.notation.formulas import Condition, Formula, FormulaScope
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
    check_source(declared, model)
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
