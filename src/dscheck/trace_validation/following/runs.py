"""Follows logs that hold several recorded runs, and combines the results.

    {"order": 17, "action": "prepare", "node": "rm1"}
    {"order": 18, "action": "abort"}
    {"order": 17, "action": "commit"}

With `each="order"`, lines 1 and 3 are the run `order=17`, and line 2 is the run `order=18`. With `separate`,
each file or folder is a run. Every run starts in the model's initial state.

The combined verdict is the worst one. Counts are added up, and a step is "never taken" only if no run took
it.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.common.spelling import suggest
from dscheck.common.verdict import Verdict
from dscheck.trace_validation.following.accounting import list_uncovered
from dscheck.trace_validation.following.attempt import describe_interrupt
from dscheck.trace_validation.following.conclusion import describe_interruption
from dscheck.trace_validation.following.follower import follow_logs
from dscheck.trace_validation.inputs.logs import open_log
from dscheck.trace_validation.inputs.time_fields import get_path, iter_paths
from dscheck.trace_validation.request import Request
from dscheck.trace_validation.result import Validation, find_worst
from dscheck.trace_validation.semantics.guesses import GuessKind, describe_guesses
from dscheck.trace_validation.semantics.matching import abridge
from dscheck.trace_validation.sources import Excerpt

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.common.limits import Budget

_MAX_LISTED: Final = 6


def follow_runs(
    model: Model, request: Request, budget: Budget, groups: Mapping[str, Sequence[str]] | None
) -> Validation:
    """Split the logs into runs, follow each until the `budget` is spent, and return the combined result.

    With `separate`, `groups` has the names of the logs of each file or folder. If it is None, all logs are
    one group. With `each`, every group is split further by the value of that field.
    """
    sources, splitting_account = dict(request.sources), Account()
    requests: dict[str, Request] = {}
    results: list[Validation] = []
    stop = ""
    try:
        for group, names in (groups or {"": list(sources)}).items():
            whole = replace(request, sources=[(name, sources[name]) for name in names])
            parts, account = _split_by_field(whole) if request.each else ({"": whole}, Account())
            for part, run_request in parts.items():
                requests[", ".join(filter(None, (group, part)))] = run_request
            splitting_account += account
        for name, run_request in requests.items():
            started = budget.elapsed()
            result = follow_logs(model, run_request, budget)
            # `result.seconds` counts from the start of the shared budget.
            results.append(replace(result, run=name, seconds=result.seconds - started))
            stop = result.reasons[0] if result.was_interrupted else budget.exhausted_reason
            if stop:
                break
    except KeyboardInterrupt as interrupt:
        if not results:
            return describe_interruption(model, list(sources), interrupt)
        stop = describe_interrupt(interrupt)
    return replace(_combine_runs(results, len(requests), splitting_account, stop), seconds=budget.elapsed())


def _split_by_field(request: Request) -> tuple[dict[str, Request], Account]:
    """Return the request for each value of the field `each`, by the run's name, and the account of reading.

    A record without the field is a part of every run.
    """
    field, account = request.each, Account()
    by_value: dict[str, dict[str, list[tuple[int, Any]]]] = {}  # by the field's value, and then by log
    shared: dict[str, list[tuple[int, Any]]] = {}  # by log, the records without the field, with their lines
    wholes: dict[str, Excerpt] = {}
    for name, source in request.sources:
        log, shared[name] = open_log(name, source, request.read_options), []
        for line, record in log.read():
            if (value := get_path(record, field)) is None:
                shared[name].append((line, record))
            else:
                by_value.setdefault(str(value), {}).setdefault(name, []).append((line, record))
        account += log.account
        wholes[name] = Excerpt((), log.count_lines(), log.skipped_steps)
    if not by_value:
        known = {
            path: None
            for records in shared.values()
            for _, record in records[:10]
            for path in iter_paths(record)
        }
        problem = f"{format_option('each')}: no record has a field {abridge(field)}."
        raise DscheckError(f"{problem} {suggest(field, known)}" if known else problem)
    requests = {}
    for value, by_log in by_value.items():
        merged = {
            name: sorted([*by_log.get(name, ()), *shared[name]], key=lambda pair: pair[0]) for name in shared
        }
        sources = [
            (name, wholes[name]._replace(records=records)) for name, records in merged.items() if records
        ]
        requests[f"{field}={value}"] = replace(request, sources=sources)
    return requests, account


def _combine_runs(
    runs: Sequence[Validation], count: int, splitting_account: Account, stop: str
) -> Validation:
    """Combine the results of the runs that were followed, out of `count` in all.

    `stop` says why the others were not started, and `splitting_account` is what splitting the logs left out.
    The place, reasons and trace of the result are those of the worst run.
    """
    worst = find_worst(runs)
    fitting = sum(run.verdict is Verdict.HOLDS for run in runs)
    violated = sum(run.verdict is Verdict.VIOLATED for run in runs)
    coverage: dict[str, dict[str, bool]] = {}
    guess_counts = Counter[str]()
    for run in runs:
        guess_counts.update(run.liberties)
        for kind, parts in run.coverage.items():
            summed = coverage.setdefault(kind, {})
            summed |= {name: is_covered or summed.get(name, False) for name, is_covered in parts.items()}
    events = sum(run.events for run in runs)
    # `describe_guesses` takes counts by kind and by a detail, which the totals do not have.
    totals = {(GuessKind[name.upper()], ""): count for name, count in guess_counts.items() if count}
    guesses_summary = describe_guesses(totals)
    account = splitting_account + Account(
        guesses=tuple(dict.fromkeys(guess for run in runs for guess in run.account.guesses)),
        left_out=(*_merge_omissions(runs), *list_uncovered(coverage)),
        exercised=(
            Exercise("run", len(runs)),
            Exercise("event", events),
            *(exercise for exercise in worst.account.exercised if exercise.unit != "event"),
        ),
        assumptions=_merge_assumptions(runs, guesses_summary),
        untested=_merge_doubts(runs),
        accepted=worst.account.accepted,
        declared=worst.account.declared,
        allow_vacuous=worst.account.allow_vacuous,
        strict=worst.account.strict,
    )
    verdict = account.verdict(complete=fitting == count)
    undecided = count - fitting - violated
    if violated:
        verdict, failure = Verdict.VIOLATED, _describe_failures(runs, violated, worst.model)
        headline = f"{violated:,} of {plural(count, 'run')} {failure}"
    elif undecided:
        headline = f"{undecided:,} of {plural(count, 'run')} {'is' if undecided == 1 else 'are'} undecided"
    elif verdict is Verdict.HOLDS:
        subject = f"all {count:,} runs fit" if count > 1 else "the only run fits"
        headline = account.qualify(f"{subject} {worst.model}")
    else:
        headline = f"the runs are undecided, because {account.obstacle}"
    reasons = []
    if len(runs) < count:
        reasons.append(f"{plural(count - len(runs), 'run')} not started: {stop}")
    if worst.verdict is not Verdict.HOLDS:
        reasons += [worst.describe_run(), *worst.reasons]
    return replace(
        worst,
        verdict=verdict,
        headline=headline,
        logs=tuple(dict.fromkeys(name for run in runs for name in run.logs)),
        reasons=tuple(reasons),
        events=events,
        account=account,
        liberties=dict(guess_counts),
        guesses_summary=guesses_summary,
        coverage=coverage,
        was_interrupted=len(runs) < count or runs[-1].was_interrupted,
        run=None,
        runs=tuple(runs),
    )


def _describe_failures(runs: Sequence[Validation], refuted: int, model: str) -> str:
    violating = sum(run.finding is not None for run in runs)
    do, violate = ("does", "violates") if refuted == 1 else ("do", "violate")
    if violating == refuted:
        return f"{violate} a property of {model}"
    return f"{do} not fit {model}" + (f", or {violate} a property" if violating else "")


def _merge_doubts(runs: Sequence[Validation]) -> tuple[Doubt, ...]:
    """Return the first doubt of each name. Those of a refuted run do not matter."""
    by_name: dict[str, Doubt] = {}
    for run in runs:
        if run.verdict is not Verdict.VIOLATED:
            for doubt in run.account.untested:
                by_name.setdefault(doubt.name, replace(doubt, reason=f"{run.run}: {doubt.reason}"))
    return tuple(by_name.values())


def _merge_omissions(runs: Sequence[Validation]) -> Iterator[Omission]:
    """Yield what the runs left out, apart from coverage, since another run may cover what one has not.

    An omission with a `unit`, such as "line", is only a count. Those with the same unit and reason are added
    up, so "2 lines" and "3 lines" become "5 lines". Any other omission is listed once.
    """
    merged: dict[tuple[str, str], Omission] = {}
    for run in runs:
        uncovered = list_uncovered(run.coverage)
        for omission in run.account.left_out:
            if omission in uncovered:
                continue
            kind = omission.unit or omission.what, omission.reason
            if omission.unit and kind in merged:
                total = merged[kind].count + omission.count
                merged[kind] = omission.with_count(total)
            else:
                merged[kind] = omission
    yield from merged.values()


def _merge_assumptions(runs: Sequence[Validation], guesses_summary: str) -> tuple[str, ...]:
    texts = (text for run in runs for text in run.account.assumptions if text != run.guesses_summary)
    others = _limit(list(dict.fromkeys(texts)))
    return (*others, guesses_summary) if guesses_summary else others


def _limit(texts: Sequence[str]) -> tuple[str, ...]:
    if len(texts) <= _MAX_LISTED:
        return tuple(texts)
    return (*texts[:_MAX_LISTED], f"and {len(texts) - _MAX_LISTED:,} more in the results of the runs")
