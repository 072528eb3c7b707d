"""The passes over a log that one verdict needs, so that no shortcut of the first pass refutes it."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Final

from dscheck.common.errors import DscheckError
from dscheck.trace_validation.attempt import Attempt
from dscheck.trace_validation.events import Restart
from dscheck.trace_validation.request import Request

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.common.limits import Budget

_PROBE_STEPS: Final = 5_000
"""The `max_steps` of the search that tests whether unlogged receipts or losses explain a mismatch."""


def search_fully(model: Model, request: Request, budget: Budget) -> Attempt:
    """Return the pass that decides whether the logs fit."""
    attempt = _search_with_copies(model, request, budget)
    reader, goals = attempt.reader, attempt.search.goals if attempt.search else []
    is_inline = request.complete_sends and reader.has_inline_sends and not reader.has_separate_sends
    if is_inline and goals and goals[0].unshown:  # no later record could have shown these messages
        return _search_with_copies(model, replace(request, sends_are_inline=True), budget)
    return attempt


def _search_with_copies(model: Model, request: Request, budget: Budget) -> Attempt:
    """Search on the model's network; if that fails after it merged equal messages, also keep them apart."""
    merging = Attempt(model, request, budget).run()
    is_thorough = not _has_merged(merging)
    if is_thorough:
        merging = _try_all_orders(merging, budget)
    if merging.fits or merging.was_interrupted or not _has_merged(merging):
        return merging
    counting = _try_all_orders(Attempt(model, replace(request, counts_copies=True), budget).run(), budget)
    if counting.fits or (counting.is_refuted and not _sees_network(counting)):
        return counting  # unless the model can see them, more copies only allow more runs
    if not is_thorough:
        merging = _try_all_orders(merging, budget)
    return max(merging, counting, key=lambda one: (one.fits, not one.is_refuted, one.furthest))


def _has_merged(attempt: Attempt) -> bool:
    return attempt.interpreter.context.network.has_merged


def _sees_network(attempt: Attempt) -> bool:
    interpreter = attempt.interpreter
    is_logged = (type(attempt.model), "in_flight") in interpreter.variables.compared
    return is_logged or interpreter.context.network.was_inspected


def _try_all_orders(attempt: Attempt, budget: Budget) -> Attempt:
    """Repeat an exhausted search in all orders, if the order can affect a state or a property."""
    if not (attempt.is_exhausted and attempt.search and len(attempt.streams) > 1):
        return attempt
    if not (attempt.search.order_matters or attempt.interpreter.first_violation):
        return attempt
    thorough = Attempt(attempt.model, replace(attempt.request, tries_all_orders=True), budget).run()
    is_no_better = thorough.is_refuted and thorough.furthest <= attempt.furthest
    return attempt if is_no_better and _has_merged(attempt) == _has_merged(thorough) else thorough


def find_unlogged_cause(attempt: Attempt, budget: Budget) -> str:
    """Return `receive` or `lose` if the logs never show such steps, and with them a run may get further."""
    interpreter, request, named = attempt.interpreter, attempt.request, attempt.reader.steps_named
    if request.hidden is not None or not interpreter.context.network.tables or interpreter.first_violation:
        return ""
    kinds = {
        "receive": list(interpreter.steps.handlers),
        "lose": ["lose"] * interpreter.context.network.may_lose,
    }
    for kind, names in kinds.items():
        if not names or (kind == "lose" and not interpreter.context.network.was_inspected):
            continue
        rest = chain.from_iterable(stream.unread for stream in attempt.streams)
        with suppress(DscheckError, Restart):
            while not any(named[name] for name in (kind, *names)) and next(rest, None):
                pass
        if any(named[name] for name in (kind, *names)):
            continue
        guessing = replace(
            request,
            hidden=names,
            max_hidden=_PROBE_STEPS,
            max_steps=_PROBE_STEPS,
            keep_run=False,
            last_event=attempt.furthest + 1,
        )
        probe = _search_with_copies(attempt.model, guessing, budget)
        if not probe.is_refuted or probe.furthest > attempt.furthest:
            return kind
    return ""
