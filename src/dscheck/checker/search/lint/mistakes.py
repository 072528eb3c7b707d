"""Runs all checks for probable mistakes after a search."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from dscheck.checker.notation.lost_marks import find_lost_marks
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import SELECTABLE
from dscheck.checker.search.lint.comparisons import Comparisons
from dscheck.checker.search.lint.methods import list_methods
from dscheck.checker.search.lint.truth import check_conditions
from dscheck.checker.search.lint.unused import check_statements, check_unused_methods
from dscheck.checker.search.lint.values import find_excluded_values

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.coverage import StateStore


_is_skipped: ContextVar[bool] = ContextVar("mistakes are not looked for", default=False)


@contextmanager
def skip_mistakes() -> Iterator[None]:
    """Do not look for mistakes in this block, for a caller that has made them on purpose."""
    token = _is_skipped.set(True)
    try:
        yield
    finally:
        _is_skipped.reset(token)


def find_mistakes(
    system: System,
    store: StateStore | None,
    stored: int,
    selected: Collection[str] | None,
    *,
    is_complete: bool,
) -> Iterator[str]:
    """Yield a warning for each probable mistake in a model, except in properties that were not selected.

    Args:
        system: The system after its search.
        store: Its states; None after random walks.
        stored: The number of states, if `store` is an explicit search.
        selected: The names of the selected properties; None for all.
        is_complete: Whether all reachable states were visited.
    """
    if _is_skipped.get():
        return
    excluded = find_excluded_values(system, store, stored)
    yield from excluded.values()
    misannotated = {subject.name for subject in excluded}
    yield from find_mistakes_in_source(system, selected, misannotated, is_complete=is_complete)


def find_mistakes_in_source(
    system: System, selected: Collection[str] | None, misannotated: Collection[str] = (), *, is_complete: bool
) -> Iterator[str]:
    """Yield the warnings that need no reachable state; `misannotated` variables already have one."""
    yield from (lost.message for lost in find_lost_marks(type(system.model), Model))
    methods = list_methods(system.model)
    comparisons = Comparisons(system, misannotated, is_complete=is_complete)
    for method in methods:
        if selected is None or method.kind not in SELECTABLE or method.node.name in selected:
            yield from comparisons.check(method)
            yield from check_conditions(method)
            yield from check_statements(method)
    yield from check_unused_methods(methods)
