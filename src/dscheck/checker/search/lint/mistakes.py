"""Runs all checks for probable mistakes after a search.

One mistake is an error instead. After `self.saved = copy(node)`, the state holds the node itself and no
snapshot, so `self.saved.term` would change with the node. `reject_reads_of_stored_copies` finds such reads.
"""

import ast
from collections.abc import Collection, Iterator
from contextvars import ContextVar
from itertools import chain
from typing import TYPE_CHECKING

from dscheck.checker.notation.lost_marks import find_displaced_marks, find_lost_marks, find_renamed_methods
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import SELECTABLE
from dscheck.checker.notation.usage import describe_simplifications
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search.lint.budgets import find_unused_budgets
from dscheck.checker.search.lint.comparisons import Comparisons
from dscheck.checker.search.lint.methods import Method, list_classes, list_methods, quote
from dscheck.checker.search.lint.positions import find_unreached_positions
from dscheck.checker.search.lint.service_uses import review_service_uses
from dscheck.checker.search.lint.sleeps import check_sleeps
from dscheck.checker.search.lint.truth import check_conditions
from dscheck.checker.search.lint.unstarted import check_unstarted
from dscheck.checker.search.lint.unused import check_statements, check_unused_methods
from dscheck.checker.search.lint.values import find_excluded_parameters, find_excluded_values
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.coverage import StateStore


are_mistakes_skipped: ContextVar[bool] = ContextVar("mistakes are not looked for", default=False)
"""Set by a caller that has made mistakes on purpose."""


def find_mistakes(
    system: System,
    store: StateStore | None,
    stored: int,
    selected: Collection[str] | None,
    *,
    is_finished: bool,
    is_complete: bool,
) -> Iterator[Doubt]:
    """Yield a doubt for each probable mistake in a model, except in properties that were not selected.

    `store` is None after random walks, and `stored` is its number of states if it is an explicit search.
    `selected` is None for all properties. `is_finished` says whether all requested states were visited, and
    `is_complete` whether those are all reachable ones.
    """
    if are_mistakes_skipped.get():
        return
    excluded = find_excluded_values(system, store, stored)
    yield from excluded.values()
    if is_finished and store is not None:
        scope = "" if is_complete else " within the limits of the search"
        yield from find_unreached_positions(system, store, scope)
        yield from find_unused_budgets(system, store, scope)
    misannotated = {subject.name for subject in excluded}
    yield from find_mistakes_in_source(system, selected, misannotated, is_complete=is_complete)


def find_mistakes_in_source(
    system: System, selected: Collection[str] | None, misannotated: Collection[str] = (), *, is_complete: bool
) -> Iterator[Doubt]:
    """Yield the doubts that need no reachable states. `misannotated` is as for `Comparisons`."""
    model, *node_classes = list_classes(system.model)
    for lost in chain(find_lost_marks(model, Model), *map(find_displaced_marks, node_classes)):
        yield Doubt(lost.message, name=name_doubt("lost-decorator", lost.name))
    yield from find_renamed_methods(system.model)
    methods = list_methods(system.model)
    comparisons = Comparisons(system, misannotated, is_complete=is_complete)
    checked = _select(methods, selected)
    for method in checked:
        yield from comparisons.check(method)
        yield from check_conditions(method)
        yield from check_statements(method, methods)
    yield from check_unused_methods(methods)
    yield from check_unstarted(system.model, checked)
    yield from check_sleeps(system, methods)
    if system.model.layout.processes:
        from dscheck.checker.search.lint.cleanups import check_cleanups  # it needs the translation

        yield from check_cleanups(methods)
    yield from find_excluded_parameters(system.model)
    yield from describe_simplifications(system.model).untested
    yield from review_service_uses(system.model).untested


def find_unstarted(model: Model) -> Iterator[Doubt]:
    """Yield a doubt for each generator or coroutine that never runs, which may also cause a violation."""
    if not are_mistakes_skipped.get():
        yield from check_unstarted(model, _select(list_methods(model), ()))


def _select(methods: list[Method], selected: Collection[str] | None) -> list[Method]:
    """Leave out the properties that were not selected."""
    if selected is None:
        return methods
    return [method for method in methods if method.kind not in SELECTABLE or method.node.name in selected]


def reject_reads_of_stored_copies(model: Model, holders: Collection[str]) -> None:
    """Raise ModelError if a method reads a node's variable through a stored copy of the node.

    `holders` are the variables, as `Class.name`, and the classes of messages in which some step has put such
    a copy.
    """
    if not holders:
        return
    _, *node_classes = list_classes(model)  # the first is the class of the model itself
    variables = {name for cls in node_classes for name in variables_of(cls)}
    for method in list_methods(model):
        aliases = _find_aliases(method, holders)
        for node in method.syntax_nodes:
            if not isinstance(node, ast.Attribute) or node.attr not in variables:
                continue
            if _is_held(method, node.value, holders, aliases):
                problem = f"{quote(node)} reads a stored copy of a node, which would change with the node"
                raise ModelError(method.locate(node, f"{problem}; store the values that you need instead"))


def _find_aliases(method: Method, holders: Collection[str]) -> set[str]:
    """Return the local names that are assigned from a holder, or that loop over one."""
    aliases: set[str] = set()
    for node in method.syntax_nodes:
        match node:
            case (
                ast.Assign(targets=[target], value=source)
                | ast.For(target=target, iter=source)
                | ast.comprehension(target=target, iter=source)
            ) if isinstance(target, ast.Name) and _is_held(method, source, holders, aliases):
                aliases.add(target.id)
    return aliases


def _is_held(method: Method, node: ast.expr, holders: Collection[str], aliases: Collection[str]) -> bool:
    """Return whether an expression is a holder, or a part of its value.

    With the holders `Server.saved` and `Vote`, these are held:

        self.saved                          the variable, which is matched by its name alone
        self.saved[0], self.saved.get(k)    an item of a held value, or the result of one of its methods
        vote.candidate                      a field of a `Vote` message
        old                                 an alias, after `old = self.saved`

    `vote.src` and `vote.dst` are not held, since they are the sender and the receiver themselves.
    """
    match node:
        case ast.Name(id=name):
            return name in aliases
        case ast.Subscript(value=inner) | ast.Call(func=ast.Attribute(value=inner)):
            return _is_held(method, inner, holders, aliases)
        case ast.Attribute(value=inner, attr=name):
            owners = [cls.__name__ for cls in method.list_owner_classes(node)]
            is_field = name not in ("src", "dst") and any(owner in holders for owner in owners)
            is_variable = any(holder.endswith(f".{name}") for holder in holders)
            return is_field or is_variable or _is_held(method, inner, holders, aliases)
    return False
