"""Turns a finished `Attempt` into a `Validation`, the result of `follow`.

`follower` decides which verdict applies, and calls one method of `Conclusion`:

    describe_fit             commit.jsonl fits TwoPhaseCommit
    describe_mismatch        commit.jsonl does not fit TwoPhaseCommit at line 4 of 4
    describe_violating_run   commit.jsonl violates consistent at line 2 of 4
    describe_undecided       commit.jsonl is undecided at line 4 of 4
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import format_value
from dscheck.common.account import Account
from dscheck.common.formatting import join_with_and
from dscheck.common.verdict import Verdict
from dscheck.histories.errors import HistoryError
from dscheck.trace_validation.following.accounting import build_account, measure_coverage
from dscheck.trace_validation.following.attempt import Attempt, ViolatingRun, describe_interrupt
from dscheck.trace_validation.following.decoding import build_rejected_step, build_trace, get_label
from dscheck.trace_validation.following.rendering import format_variables
from dscheck.trace_validation.following.search import KEPT_MOVES, DeadEnd, Search, Snapshot
from dscheck.trace_validation.result import PRINTED_STEPS, Validation
from dscheck.trace_validation.semantics.guesses import count_by_kind, describe_guesses
from dscheck.trace_validation.semantics.matching import abridge, describe_record, matches
from dscheck.trace_validation.semantics.mismatch import Stage
from dscheck.trace_validation.semantics.state import Cell, Location

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_MAX_NAMES: Final = 4


def _name_logs(names: Sequence[str]) -> str:
    return join_with_and(names) if len(names) <= 3 else f"the {len(names)} logs"


def describe_interruption(model: Model, logs: Sequence[str], interrupt: KeyboardInterrupt) -> Validation:
    """Return the result if a limit or Ctrl-C came while no search was running."""
    return Validation(
        verdict=Verdict.UNDECIDED,
        headline=f"{_name_logs(logs)} {'are' if len(logs) > 1 else 'is'} undecided",
        model=str(model),
        params=model.params,
        logs=tuple(logs),
        reasons=(describe_interrupt(interrupt),),
        was_interrupted=True,
    )


class Conclusion:
    def __init__(self, attempt: Attempt, extra_account: Account) -> None:
        """`extra_account` has the doubts from other attempts on the same logs."""
        self._extra_account = extra_account
        self._attempt, self._request, self._model = attempt, attempt.request, attempt.model
        names = [log.name for log in attempt.logs]
        self._subject = _name_logs(names)
        self._is_plural = len(names) > 1

    def advise(self) -> list[str]:
        """Return advice for a search that hit a limit: what to log, so that there is less to guess."""
        search, wanted = self._attempt.search, []
        if search is None:
            return []
        if search.hidden_tried:
            steps = [name for name, _ in search.hidden_tried.most_common(_MAX_NAMES)]
            wanted.append(f"the steps {join_with_and(steps)}")
        if names := list(dict.fromkeys(cell.name for cell, _ in search.uncertain.most_common())):
            wanted.append(f"the values of {join_with_and(names[:_MAX_NAMES])}")
        if self._attempt.request.tries_all_orders:
            wanted.append("a common order or vector clocks")
        return [f"to decide it, log {'; or '.join(wanted)}"] if wanted else []

    def describe_obstacle(self) -> str:
        search = self._attempt.search
        if not (search and search.dead_end and search.dead_end.event and self._attempt.is_exhausted):
            return "no run was found"
        return f"{search.dead_end.event.where} does not fit: {search.dead_end.mismatch.text}"

    def describe_fit(self, search: Search) -> Validation:
        until, stop = self._request.until, self._attempt.stop
        account = self._build_account()
        verdict = account.verdict(complete=True)
        scope = "" if until is None else f" up to line {until:,}"
        headline = account.qualify(
            f"{self._subject} {'fit' if self._is_plural else 'fits'} {self._model}{scope}"
        )
        if verdict is not Verdict.HOLDS:
            headline = f"{self._subject}: undecided, because {account.obstacle}"
        # A limit can stop a search that has a goal only while it collects further goals for `until`.
        reasons = [f"more states may be possible there: {stop}"] if stop else []
        reasons += self._describe_other_violation()
        reasons += self._attempt.interpreter.context.scans.advise()
        result = self._build(verdict, headline, reasons, search.goals[0], account)
        return result if until is None else replace(result, states=_format_distinct_states(search.goals))

    def describe_undecided(self, stop: str, advice: Sequence[str]) -> Validation:
        """Return the result if no behaviour was found, but one may exist. `stop` says why that is open."""
        search = self._attempt.search
        # Report the event after the longest run. If a run has failed that far into the log, show its mismatch
        # too. An earlier dead end is irrelevant, because another run got past it.
        event = search.frontier_event if search else None
        reasons, last, finding = [stop], None, None
        if search and (dead_end := search.dead_end) and dead_end.progress == search.furthest:
            event, last, finding = dead_end.event, dead_end.snapshot, dead_end.mismatch.finding
            reasons.append(f"in the runs that were tried, {dead_end.mismatch.text}")
            reasons += dead_end.mismatch.details
        if not finding:
            reasons += self._describe_other_violation()
        headline = f"{self._subject} {'are' if self._is_plural else 'is'} undecided"
        if event:
            headline += f" at {self._format_place(event.where, is_counted=not self._attempt.was_interrupted)}"
        reasons += [*advice, *self._attempt.interpreter.context.scans.advise()]
        result = self._build(Verdict.UNDECIDED, headline, reasons, last, self._build_account())
        return self._locate(result, event.where, event.record) if event else result

    def describe_mismatch(self, dead_end: DeadEnd) -> Validation:
        """Return the result if no run fits. The dead end has no event if the initial states already fail."""
        mismatch, event = dead_end.mismatch, dead_end.event
        place = f"at {self._format_place(event.where)}" if event else "in its initial state"
        reasons, last_write = [mismatch.text, *mismatch.details], ""
        headline = f"{self._subject} {'do' if self._is_plural else 'does'} not fit {self._model} {place}"
        if finding := mismatch.finding:
            arguments = f" for {finding.arguments_text}" if finding.arguments else ""
            verb = "violate" if self._is_plural else "violates"
            headline, reasons = f"{self._subject} {verb} {finding.name}{arguments} {place}", []
            if others := sorted({name for name, _, _ in self._attempt.interpreter.dropped} - {finding.name}):
                reasons.append(f"other runs that fit a part of the log violate {join_with_and(others)}")
        elif mismatch.cells:
            last_write = _describe_last_write(dead_end)
            reasons.append(last_write)
        if not finding:
            reasons += self._describe_other_violation()
        logs, nodes = len(self._attempt.logs), len(self._model.layout.nodes)
        # A step receives a message that is not in flight. The sender may be a node whose log is missing.
        if mismatch.stage is Stage.NO_MESSAGE and 1 < logs < nodes:
            reasons.append(f"there are {logs} logs for {nodes} nodes: is one missing?")
        reasons += (doubt.reason for doubt in self._extra_account.untested)
        result = self._build(Verdict.VIOLATED, headline, reasons, dead_end.snapshot, self._build_account())
        records = self._describe_last_records(dead_end.snapshot)
        result = replace(result, finding=finding, last_write=last_write, step_records=records)
        if event and not finding:  # a step that violates a property was taken, and is in the trace
            rejected = build_rejected_step(self._model, mismatch, str(event.where))
            result = replace(result, rejected_step=rejected)
        return self._locate(result, event.where, event.record) if event else result

    def describe_violating_run(self, dead_end: DeadEnd, run: ViolatingRun) -> Validation:
        """Return the result if the runs without a violation end at `dead_end`, but `run` may get further."""
        result = self.describe_mismatch(run.violation or dead_end)
        if result.finding is None:
            verb = "violate" if self._is_plural else "violates"
            return replace(
                result,
                headline=f"{result.headline}, or {verb} a property",
                reasons=(*result.reasons, f"whether such a run gets further is unknown: {run.stop}"),
            )
        reasons = []
        if dead_end.event and not dead_end.mismatch.finding:
            where, text = dead_end.event.where, dead_end.mismatch.text
            reasons.append(f"no run without a violation gets past {where}: {text}")
        if run.stop:
            reasons.append(f"the rest of the log may show another violation instead: {run.stop}")
        return replace(result, reasons=(*reasons, *result.reasons))

    def _describe_last_records(self, last: Snapshot) -> dict[str, str]:
        """Return the records of the last steps by their places, except for a line that has several."""
        places = {link.move.where for link in islice(last.state.path or (), PRINTED_STEPS)}
        events = [
            event for stream in self._attempt.streams for event in stream.list_kept() if event.where in places
        ]
        counts = Counter(event.where for event in events)
        with suppress(RecursionError, ValueError):  # an unused field may be nested too deeply, or cyclic
            return {
                str(event.where): describe_record(event.record)
                for event in events
                if counts[event.where] == 1
            }
        return {}

    def _describe_other_violation(self) -> list[str]:
        if self._attempt.interpreter.first_violation is None:
            return []
        name, where = self._attempt.interpreter.first_violation
        return [f"another run that fits up to {where} violates {name} there"]

    def _build(
        self, verdict: Verdict, headline: str, reasons: Sequence[str], last: Snapshot | None, account: Account
    ) -> Validation:
        """Return the fields that all verdicts share. The trace leads to `last`.

        Unless the user has set `keep_run`, the trace has only the last `KEPT_MOVES` steps.
        """
        length = None if self._request.keep_run else KEPT_MOVES
        trace, step_lines = build_trace(self._model, last, length) if last else (None, ())
        guesses = last.state.guesses if last else {}
        return Validation(
            verdict=verdict,
            headline=headline,
            model=str(self._model),
            params=self._model.params,
            logs=tuple(log.name for log in self._attempt.logs),
            reasons=tuple(reasons),
            trace=trace,
            step_lines=step_lines,
            events=self._attempt.furthest,
            account=account,
            liberties=count_by_kind(guesses),
            guesses_summary=describe_guesses(guesses),
            was_interrupted=self._attempt.was_interrupted,
            coverage=measure_coverage(self._attempt),
        )

    def _locate(self, result: Validation, where: Location, record: Any) -> Validation:
        return replace(
            result, file=where.file or result.logs[0], line=where.line, record=describe_record(record)
        )

    def _format_place(self, where: Location, *, is_counted: bool = True) -> str:
        """Return a text such as "line 4 of 20". Counting the lines reads the rest of the file."""
        log = next(log for log in self._attempt.logs if where.file in ("", log.name))
        with suppress(HistoryError, KeyboardInterrupt):  # the rest of the file does not affect the verdict
            return f"{where} of {log.count_lines():,}" if is_counted else str(where)
        return str(where)

    def _build_account(self) -> Account:
        return build_account(self._attempt) + self._extra_account


def _format_distinct_states(goals: Sequence[Snapshot]) -> tuple[dict[str, str], ...]:
    by_values = {}
    for goal in goals:
        state = {**format_variables(goal.variables), "in_flight": format_value(frozenset(goal.in_flight))}
        by_values[tuple(state.values())] = state
    return tuple(by_values.values())


def _describe_last_write(dead_end: DeadEnd) -> str:
    """Name the step that last changed one of the variables that do not fit, since the bug may be there.

    A hidden step has no line of its own, so it is described by the line before which it was inserted.
    """
    cells, path = dead_end.mismatch.cells, dead_end.snapshot.state.path
    write = (
        path.find_last_write(lambda cell: any(_names_cell(named, cell) for named in cells)) if path else None
    )
    if write is None:
        return f"no step has changed {join_with_and(sorted(map(abridge, cells))[:_MAX_NAMES])} yet"
    when = f"before {write.where}" if write.is_hidden else f"at {write.where}"
    return f"{abridge(write.cell)} was last changed {when}, by {get_label(write)}"


def _names_cell(named: Cell, cell: Cell) -> bool:
    """Return whether `named`, a cell of a mismatch, refers to the model's `cell`.

    The mismatch may have the key of a dict's entry as the log writes it, such as the text "s1" for the node
    s1. So the keys of two entries are matched like logged values.
    """
    if isinstance(named, Place) and isinstance(cell, Place) and named.within and named.within is cell.within:
        return matches(cell.key, named.key) or matches(cell.key, format_value(named.key))
    return named is cell
