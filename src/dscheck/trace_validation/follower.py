"""The passes over a log: again with other parameters, in all orders, or with guessed receipts."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.model import with_revision
from dscheck.checker.notation.revisions import list_missing_properties
from dscheck.common.account import Account, Guess
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget
from dscheck.common.option_names import format_option
from dscheck.trace_validation.attempt import Attempt
from dscheck.trace_validation.events import Restart, locate_error
from dscheck.trace_validation.matching import quote
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.report import Report
from dscheck.trace_validation.request import Request
from dscheck.trace_validation.result import Validation

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_EARLY_LINES: Final = 200
_MAX_RESTARTS: Final = 100
_PROBE_STEPS: Final = 5_000
"""The `max_steps` of the search that tests whether unlogged receipts or losses explain a mismatch."""


def follow_logs(model: Model, request: Request, budget: Budget) -> Validation:
    """Follow the logs, with the parameters that they ask for. Raises DscheckError."""
    original, tried, scans_first = model.params, [model.params], False
    while True:
        try:
            if scans_first:
                _scan(Attempt(model, request, budget))
            result = _follow_with(model, request, budget)
        except Restart as restart:
            try:
                if restart.revision is not None:
                    model, request = _use_revision(model, request, restart.revision)
                    continue
                model = type(model)(**{**model.params, **restart.params})
                if model.params in tried or len(tried) > _MAX_RESTARTS:
                    raise LogError(f"the log asks for {quote(restart.params)}, but earlier for other values")
            except DscheckError as error:
                raise locate_error(DscheckError(str(error)), request.sources[0][0], restart.where) from error
            tried.append(model.params)
            scans_first = restart.where.line > _EARLY_LINES
            continue
        guesses = tuple(
            Guess(name, str(value)) for name, value in model.params.items() if value != original[name]
        )
        return replace(result, account=Account(guesses=guesses) + result.account, seconds=budget.elapsed())


def _use_revision(model: Model, request: Request, revision: int) -> tuple[Model, Request]:
    """Return the model in a former revision, and the request without the properties that it lacks."""
    former = with_revision(model, revision)
    missing = list_missing_properties(type(former))
    return former, replace(request, properties=[name for name in request.properties if name not in missing])


def _scan(attempt: Attempt) -> None:
    """Apply only the mapping, which finds the next Restart sooner. Errors are reported by the search."""
    with suppress(DscheckError):
        for log in attempt.logs:
            for _ in attempt.reader.read(log, name_file=len(attempt.logs) > 1):
                pass


def _follow_with(model: Model, request: Request, budget: Budget) -> Validation:
    attempt = Attempt(model, request, budget).run()
    if attempt.is_refuted and attempt.search and (attempt.search.order_matters or _has_violation(attempt)):
        thorough = Attempt(model, replace(request, tries_all_orders=True), budget).run()
        if not thorough.is_refuted or (
            thorough.search and thorough.search.furthest > attempt.search.furthest
        ):
            attempt = thorough
    report = Report(attempt)
    if attempt.search and attempt.search.goals:
        return report.describe_fit(attempt.search)
    if not attempt.is_refuted:
        return report.describe_undecided(attempt.stop, report.advise())
    assert attempt.search is not None
    assert attempt.search.dead_end, "an exhausted search has met a dead end"
    if unlogged := _find_unlogged_cause(attempt, attempt.search.furthest, budget):
        noun = "receipts" if unlogged == "receive" else "lost messages"
        advice = f"log them, or let the search guess them with {format_option('hidden', unlogged)}"
        return report.describe_undecided(
            f"the log shows no {noun}, and some could explain this line", [advice]
        )
    return report.describe_mismatch(attempt.search.dead_end)


def _has_violation(attempt: Attempt) -> bool:
    """Return whether a property was violated in one of several orders; another order may avoid that."""
    return len(attempt.streams) > 1 and attempt.interpreter.first_violation is not None


def _find_unlogged_cause(attempt: Attempt, furthest: int, budget: Budget) -> str:
    """Return `receive` or `lose` if the logs never show such steps, and a search with them gets further."""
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
            request, hidden=names, max_steps=_PROBE_STEPS, keep_run=False, last_event=furthest + 1
        )
        probe = Attempt(attempt.model, guessing, budget).run()
        if not probe.is_refuted or (probe.search and probe.search.furthest > furthest):
            return kind
    return ""
