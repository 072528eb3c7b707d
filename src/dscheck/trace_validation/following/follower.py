"""Follows the logs of one recorded run: finds their parameters and their order, and gives the verdict.

`follow_logs` is the entry point. Each of these layers may repeat the ones below it:

1. `follow_logs` starts again if a record needs other parameters, as with `Start(nodes=5)`.
2. `_follow_in_some_order` handles several files. It first tries the order of their time stamps. And if
   `a.log` and `b.log` both have steps of s1, they may be separate runs, so it also follows each alone.
3. `search_fully` searches for a behaviour, and returns an `Attempt`.

`_conclude` then gives the verdict. "Does not fit" requires that no limit and no gap in the log can explain
the mismatch; otherwise the result is undecided.
"""

import re
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.precision import NeedsPrecision, raise_precision, with_precision
from dscheck.checker.rules.audits.shared_containers import find_sharing_precision
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.common.account import Account, Doubt, Guess
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.trace_validation.following.accounting import describe_hidden, list_skipped_steps
from dscheck.trace_validation.following.attempt import (
    Attempt,
    describe_interrupt,
    find_unlogged_cause,
    find_violating_run,
    may_need_other_order,
    search_fully,
)
from dscheck.trace_validation.following.conclusion import Conclusion, describe_interruption
from dscheck.trace_validation.inputs.events import Restart, locate_error
from dscheck.trace_validation.inputs.time_fields import MAX_DESCENTS, SAMPLE_SIZE, find_time_field
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.request import Request
from dscheck.trace_validation.result import Validation
from dscheck.trace_validation.semantics.matching import quote
from dscheck.trace_validation.sources import Source

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.following.search import DeadEnd

_EARLY_LINES: Final = 200
"""A restart after this line wastes much work, so the logs are then scanned for further restarts first."""
_MAX_RESTARTS: Final = 100
_MAX_EVENTS_WITH_SHARING: Final = 2_000
_ROTATION: Final = re.compile(r"(?<=\.)(\w++)(?:\.[0-9]++)?(?:\.gz)?$")
"""The end of a name such as `node.log.2.gz`, with the suffix that it had before it was rotated."""


def follow_logs(model: Model, request: Request, budget: Budget) -> Validation:
    """Follow the logs. Raises DscheckError.

    A record may need other parameters. Reading it raises `Restart`, and the logs are followed again from
    their first line. The report lists the changed parameters as guesses.
    """
    original, tried, scans_first = model.params, [model.params], False
    while True:
        try:
            if scans_first:
                _scan(Attempt(model, request, budget))
            with Surroundings(model).undoing_on_restart():
                result = _follow_in_some_order(model, request, budget)
        except NeedsPrecision as error:
            model = with_precision(model, raise_precision(model.layout.precision, error))
            continue
        except Restart as restart:
            try:
                model = type(model)(**{**model.params, **restart.params})
                if model.params in tried or len(tried) > _MAX_RESTARTS:
                    raise LogError(f"the log asks for {quote(restart.params)}, but earlier for other values")
            except DscheckError as error:
                first_log, _ = request.sources[0]
                raise locate_error(DscheckError(str(error)), first_log, restart.where) from error
            tried.append(model.params)
            scans_first = restart.where.line > _EARLY_LINES
            continue
        except KeyboardInterrupt as interrupt:  # between the searches, or in their set-up
            result = describe_interruption(model, [name for name, _ in request.sources], interrupt)
        guesses = tuple(
            Guess(name, str(value)) for name, value in model.params.items() if value != original[name]
        )
        return replace(result, account=Account(guesses=guesses) + result.account, seconds=budget.elapsed())


def _scan(attempt: Attempt) -> None:
    """Map all records without searching, to raise the next `Restart` early. The search reports errors."""
    with suppress(DscheckError):
        for log in attempt.logs:
            for _ in attempt.reader.read(log, name_file=len(attempt.logs) > 1):
                pass


def _follow_in_some_order(model: Model, request: Request, budget: Budget) -> Validation:
    if request.order_by:
        request = replace(request, time_field=request.order_by, follows_time=True)
    if request.order_by is not None or len(request.sources) == 1:
        return _conclude(search_fully(model, request, budget), Account(), budget)
    attempt, extra_account = _search_in_likely_order(model, request, budget)
    # Vector clocks relate the logs to each other, so such logs are taken as one run.
    if attempt.was_interrupted or (attempt.search and attempt.search.has_clocks):
        return _conclude(attempt, extra_account, budget)
    runs = _group_into_runs(request)
    if len(runs) > 1 and (node := _find_common_actor(attempt, runs, budget)):
        return _conclude_for_possible_runs(attempt, extra_account, node, runs, budget)
    return _conclude(attempt, extra_account, budget)


def _account_for_identity(attempt: Attempt) -> Account:
    """Raise `NeedsPrecision` if the model may apply `is` to shared containers, which its states copy.

    Keeping the sharing makes each step read whole variables. So a long log that fits gets an assumption.
    """
    layout = attempt.model.layout
    needed = layout.precision.join(find_sharing_precision(layout))
    if attempt.stop or needed == layout.precision:
        return Account()
    from dscheck.checker.rules.audits.reachable import Reachable  # imported lazily: few models get here

    reachable = Reachable(attempt.model)
    if not (reachable.may_compare_identity or (reachable.may_notice_sharing and layout.sharing.is_used)):
        return Account()
    is_slower = needed.keeps_sharing and not layout.precision.keeps_sharing
    if is_slower and attempt.search and attempt.search.goals and attempt.furthest > _MAX_EVENTS_WITH_SHARING:
        return Account(assumptions=("no method applies `is` to a shared container",))
    raise NeedsPrecision("the model may apply `is` to a shared container", needed)


def _conclude(attempt: Attempt, extra_account: Account, budget: Budget) -> Validation:
    extra_account += _account_for_identity(attempt)
    conclusion, search = Conclusion(attempt, extra_account), attempt.search
    if search and search.goals:
        return Conclusion(attempt, extra_account + _account_for_descents(attempt, budget)).describe_fit(
            search
        )
    if attempt.stop:
        return conclusion.describe_undecided(attempt.stop, conclusion.advise())
    assert search is not None
    assert search.dead_end, "an exhausted search has met a dead end"
    if search.needs_more_hidden:
        stop = f"no run with {describe_hidden(attempt)} gets further, but one with more may"
        return conclusion.describe_undecided(
            stop, [f"{format_option('max_hidden')} allows more", *conclusion.advise()]
        )
    if skipped := _find_skipped_step(attempt, search.dead_end):
        return conclusion.describe_undecided(f"{skipped.reason}, and it could explain this line", [])
    if absent := _find_absent_node(attempt, search.dead_end):
        stop = f"its vector clock counts events of {absent}, but the log has no step of that node"
        return conclusion.describe_undecided(stop, [f"add the log of {absent}"])
    if unlogged := find_unlogged_cause(attempt, budget):
        noun = "receipts" if unlogged == "receive" else "lost messages"
        advice = f"log them, or let the search guess them with {format_option('hidden', unlogged)}"
        return conclusion.describe_undecided(
            f"the log shows no {noun}, and some could explain this line", [advice]
        )
    if may_need_other_order(attempt):
        ordered = replace(attempt.request, compares_order=True)
        return _conclude(search_fully(attempt.model, ordered, budget), extra_account, budget)
    from dscheck.trace_validation.following.set_order import find_open_set_order  # only a refutation needs it

    try:
        place = find_open_set_order(attempt, budget)
    except KeyboardInterrupt as interrupt:
        stop = f"{describe_interrupt(interrupt)}, before other orders of the model's sets were tried"
        return replace(conclusion.describe_undecided(stop, []), was_interrupted=True)
    if place:
        stop = f"the log fits further with another order of the set in {place}, which Python leaves open"
        advice = "write choose(...) for any member, or sorted(...) or min(...) for a fixed order"
        return conclusion.describe_undecided(stop, [advice])
    if violating_run := find_violating_run(attempt, budget):
        return conclusion.describe_violating_run(search.dead_end, violating_run)
    return conclusion.describe_mismatch(search.dead_end)


def _find_skipped_step(attempt: Attempt, dead_end: DeadEnd) -> Doubt | None:
    """Return the open doubt about a line that was left out, and may be a step before the failing event."""
    request, event = attempt.request, dead_end.event
    if event is None or request.allow_vacuous:
        return None
    is_in_line_order = len(attempt.streams) == 1 and not request.order_by
    doubts = list_skipped_steps(attempt, event.where.line if is_in_line_order else None)
    accepted = (*request.accept, *attempt.model.accepted_doubts)
    return next((doubt for doubt in doubts if doubt.name not in accepted), None)


def _find_absent_node(attempt: Attempt, dead_end: DeadEnd) -> str:
    """Return a node whose events precede the failing one by its vector clock, but are in no log.

    If the event has the clock `{"s1": 4, "s3": 2}` and no log has a step of s3, then a file is missing.
    """
    # `actors` are the names that have events. A log in ShiViz's format lists them as `hosts`, and every name
    # in its clocks counts. In other logs, only the model's nodes count.
    hosts, nodes = attempt.reader.hosts, attempt.interpreter.variables.nodes
    actors = hosts or attempt.reader.files_by_actor.keys()
    # If the user has said which steps are hidden, the absence of other steps is no gap.
    if not (dead_end.event and dead_end.event.clock and actors) or attempt.request.hidden is not None:
        return ""
    cited = (str(name) for name, count in dead_end.event.clock.items() if count > 0)
    return next((name for name in cited if (hosts or name in nodes) and name not in actors), "")


# -- time stamps that are detected, without `order_by`


def _search_in_likely_order(model: Model, request: Request, budget: Budget) -> tuple[Attempt, Account]:
    """Search in the order of the time stamps, if there are any, and then in any order.

    If only the second search finds a run, either the clocks or the implementation are wrong. The returned
    account then has a doubt, which makes the result undecided. If no order fits, the violation does not
    depend on the clocks.
    """
    field = _find_time_field(Attempt(model, request, budget))
    if not field:
        return search_fully(model, request, budget), Account()
    request = replace(request, time_field=field)
    timed = search_fully(model, replace(request, follows_time=True), budget)
    if timed.fits or timed.was_interrupted:
        return timed, Account()
    return search_fully(model, request, budget), Account(untested=(_doubt_time_order(timed),))


def _account_for_descents(attempt: Attempt, budget: Budget) -> Account:
    """If the lines of a log fit although their time stamps go back, follow them sorted too."""
    request, reader = attempt.request, attempt.reader
    if attempt.stop or (attempt.search and attempt.search.has_clocks):
        return Account()
    if reader.first_late_line and request.follows_time:
        field, place = request.time_field, str(reader.first_late_line)
    elif reader.descents and 0 < reader.descents.count <= MAX_DESCENTS * reader.event_count:
        field, place = reader.descents.field, f"line {reader.descents.first_line:,}"
    else:
        return Account()
    descent = f"the field {field} goes back at {place}"
    sorting = replace(request, order_by=field, time_field=field, follows_time=True, keep_run=False)
    try:
        timed = search_fully(attempt.model, sorting, budget)
    except LogError as error:
        remedy = f"to keep the order of the lines, use {format_option('order_by', 'none')}"
        doubt = Doubt(f"{descent}, and the lines cannot be sorted by it: {error}", remedy, name="time-order")
        return Account(untested=(doubt,))
    if timed.was_interrupted:
        raise KeyboardInterrupt(timed.stop)
    if timed.fits:
        return Account(
            assumptions=(f"the events are in the order of their lines, or of {field} ({descent})",)
        )
    doubt = _doubt_time_order(timed)
    return Account(untested=(replace(doubt, reason=f"{descent}, and {doubt.reason}"),))


def _doubt_time_order(timed: Attempt) -> Doubt:
    """Return the doubt that follows if no run was found in the order of the time stamps."""
    field, failure = timed.request.time_field, Conclusion(timed, Account()).describe_obstacle()
    remedy = (
        f"if the clocks of the logs agree, use {format_option('order_by', field)}; "
        f"if they do not, {format_option('order_by', 'none')}"
    )
    return Doubt(f"in the order of the field {field}, {failure}", remedy, name="time-order")


def _find_time_field(attempt: Attempt) -> str:
    samples: list[list[Any]] = [[] for _ in attempt.logs]
    for log, records in zip(attempt.logs, samples, strict=True):
        with suppress(DscheckError):  # the search reports it, if it gets that far
            records += (record for _, record in islice(log.read(), SAMPLE_SIZE))
    return find_time_field(samples, attempt.interpreter.list_names())


# -- logs that may be separate runs


def _group_into_runs(request: Request) -> dict[str, list[tuple[str, Source]]]:
    """Return the logs of each run, supposing that there are several: by folder, or else by file.

    Rotated files, such as `node.log` and `node.log.1`, belong to one run.
    """
    by_folder: dict[str, list[tuple[str, Source]]] = {}
    by_file: dict[str, list[tuple[str, Source]]] = {}
    for name, source in request.sources:
        by_folder.setdefault(str(PurePath(name).parent), []).append((name, source))
        by_file.setdefault(_ROTATION.sub(r"\1", name), []).append((name, source))
    return by_folder if len(by_folder) > 1 else by_file


def _find_common_actor(attempt: Attempt, runs: dict[str, list[tuple[str, Source]]], budget: Budget) -> str:
    # A search that fails has not read the logs to their end, and so has not seen all actors.
    if not attempt.fits:
        with suppress(Restart):
            _scan(attempt := Attempt(attempt.model, attempt.request, budget))
    for node, files in attempt.reader.files_by_actor.items():
        if all(any(name in files for name, _ in sources) for sources in runs.values()):
            return node
    return ""


def _conclude_for_possible_runs(
    attempt: Attempt,
    extra_account: Account,
    node: str,
    runs: dict[str, list[tuple[str, Source]]],
    budget: Budget,
) -> Validation:
    """Conclude on logs that were followed as one run, but may be several, since `node` acts in each.

    They are also followed separately, and a verdict that depends on this question is not given:

    * If they are violated together, but none is alone, the result is undecided.
    * If they fit together, but one does not alone, it is undecided too.
    """
    # Reset what the joint attempt has chosen, and the options that concern only its own result.
    request = replace(
        attempt.request,
        time_field="",
        follows_time=False,
        tries_all_orders=False,
        counts_copies=False,
        sends_are_inline=False,
        keep_run=False,
        until=None,
    )
    verdicts = {
        name: _follow_alone(attempt.model, replace(request, sources=sources), budget)
        for name, sources in runs.items()
    }
    observation = f"{node} takes steps in every log, so they may be separate runs"
    remedy = f"if they are, use {format_option('separate', 'True')}"
    if not attempt.fits:
        result = _conclude(attempt, extra_account, budget)
        if result.verdict is Verdict.VIOLATED and Verdict.VIOLATED not in verdicts.values():
            remedy += f"; if they are one run, {format_option('order_by', 'none')}"
            stop = f"{observation}, and none of them is refuted alone"
            return Conclusion(attempt, extra_account).describe_undecided(stop, [remedy])
        return replace(result, reasons=(*result.reasons, f"{observation}; {remedy}"))
    if failing := [name for name, verdict in verdicts.items() if verdict is not Verdict.HOLDS]:
        observation += f", and {failing[0]} does not fit alone"
        order = attempt.request.time_field if attempt.request.follows_time else "none"
        remedy += f"; if they are one run, {format_option('order_by', order)}"
        extra_account += Account(untested=(Doubt(observation, remedy, name="separate-runs"),))
    return _conclude(attempt, extra_account, budget)


def _follow_alone(model: Model, request: Request, budget: Budget) -> Verdict:
    """Return whether one supposed run fits by itself, whatever its doubts."""
    try:
        result = follow_logs(model, replace(request, allow_vacuous=True, strict=False), budget)
    except DscheckError:  # the mapping may need what it remembered from another log; then this is no run
        return Verdict.VIOLATED
    if result.was_interrupted:
        raise KeyboardInterrupt(*result.reasons[:1])
    return result.verdict
