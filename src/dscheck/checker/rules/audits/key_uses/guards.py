"""Restricts a local that holds a key of a dict variable to the keys that may pass a test.

    any(m.kind == "vote" and m.entry.term > 1 for m in self.bag)

If other messages have no entry, `m.entry.term` might raise, and the order would decide whether `any` gets
that far. But all stored keys are known, so the first operand is evaluated on each, as a loop filter would be.
"""

import ast
import builtins
from collections.abc import Callable, Iterator
from enum import EnumType
from typing import Any

from dscheck.checker.rules.audits.key_uses.stored import Stored
from dscheck.checker.rules.audits.key_uses.summaries import Value, are_classes, is_record_class
from dscheck.checker.rules.filters.conditions import Condition
from dscheck.checker.rules.filters.operands import UNKNOWN, Scope, compile_operand, is_plain


class Constants(Scope):
    """Gives the operands of a test that are the same in every run."""

    def __init__(self, find_name: Callable[[str], Any]) -> None:
        self._find_name = find_name

    def read_name(self, name: str) -> Any:
        return self._find_name(name)

    def read_container(self, name: str) -> Any:
        return self._find_name(name)

    def read_attribute(self, base: Any, name: str) -> Any:
        return base.__members__.get(name, UNKNOWN) if type(base) is EnumType else UNKNOWN

    def read_item(self, base: Any, index: Any) -> Any:
        return UNKNOWN

    def is_builtin(self, name: str) -> bool:
        return self._find_name(name) is vars(builtins)[name]

    def evaluate(self, node: ast.expr) -> Any:
        """Return a plain value, or UNKNOWN."""
        operand = compile_operand(node, ())
        return _keep_plain(operand(self)) if operand else UNKNOWN


def _keep_plain(value: Any) -> Any:
    return value if is_plain(value) else UNKNOWN


def list_implied(test: ast.expr, outcome: bool) -> Iterator[ast.expr]:
    """Yield tests that have all been true if this one has had an outcome."""
    match test:
        case ast.UnaryOp(ast.Not(), operand):
            yield from list_implied(operand, not outcome)
        case ast.BoolOp(operator, operands) if isinstance(operator, ast.And) == outcome:
            for operand in operands:
                yield from list_implied(operand, outcome)
        case _:
            yield test if outcome else ast.UnaryOp(ast.Not(), test)


def restrict(value: Value, name: str, test: ast.expr, constants: Constants, stored: Stored) -> Value:
    """Return the value of a local after a test has been true."""
    if not any(one.has_all_samples for one in value):
        return value
    condition = Condition(ast.Name(name), test, constants.is_builtin)
    operands = [_keep_plain(operand(constants)) for operand in condition.operands]
    kept = set()
    for summary in value:
        if not summary.has_all_samples:
            kept.add(summary)
        elif samples := [one for one in summary.samples if not condition.rejects(one, operands)]:
            kept.add(stored.select_samples(summary, samples))
    return frozenset(kept)


def restrict_classes(value: Value, wanted: Value) -> Value:
    """Return the value of a local after `isinstance` has been true. `wanted` has the possible classes."""
    if not are_classes(wanted):
        return value
    classes = tuple(one.constant for one in wanted)
    return frozenset(one for one in value if not is_record_class(one.cls) or issubclass(one.cls, classes))
