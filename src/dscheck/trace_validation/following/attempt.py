"""Passes over the logs: each `Attempt` is one search, within the limits on time and steps.

The first pass takes two shortcuts. They cannot make a wrong log fit, but may lose a valid behaviour:

* It tries only one order of the events of different logs. If the logs of s1 and s2 both write a shared
  variable, only the other order may fit.
* It merges equal messages in flight if the model's network does. If a node really sent `Ping()` twice and the
  log shows two receipts, the second then finds no message.

So if the first pass finds none, and a shortcut may be the reason, `search_fully` makes further passes without
it. Before a mismatch is reported, `find_unlogged_cause`, `may_need_other_order` and `find_violating_run` look
for other explanations.
"""

import time
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.search.diagnostics.profile import Counters
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, LimitReached
from dscheck.common.option_names import format_option
from dscheck.common.resources import collect_garbage_rarely
from dscheck.common.user_frames import last_user_frame
from dscheck.histories.errors import HistoryError
from dscheck.trace_validation.following.search import DeadEnd, Search
from dscheck.trace_validation.inputs.events import EventReader, Restart, locate_error
from dscheck.trace_validation.inputs.logs import open_log
from dscheck.trace_validation.inputs.streams import Stream, open_streams
from dscheck.trace_validation.request import Request
from dscheck.trace_validation.semantics.execution import Context
from dscheck.trace_validation.semantics.interpreter import Interpreter

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


_POLL_INTERVAL: Final = 128
"""The limits are checked once in this many steps."""
_PROGRESS_SECONDS: Final = 0.25
_PROBE_STEPS: Final = 5_000
"""The `max_steps` of the search that tests whether unlogged receipts or losses explain a mismatch."""


class _StepLimitReached(KeyboardInterrupt):
    """Too many steps were tried without getting further. Like Ctrl-C, it passes `except Exception`."""


def describe_interrupt(interrupt: KeyboardInterrupt) -> str:
    return str(interrupt) or "it was interrupted"


class Attempt:
    def __init__(self, model: Model, request: Request, budget: Budget) -> None:
        self.model, self.request, self._budget = model, request, budget
        self.logs = [open_log(name, source, request.read_options) for name, source in request.sources]
        context = Context.create(model, request.properties, compares_order=request.compares_order)
        self.interpreter = Interpreter(
            context,
            request.properties,
            self._poll,
            complete_sends=request.complete_sends,
            counts_copies=request.counts_copies,
            sends_are_inline=request.sends_are_inline,
        )
        self.reader = EventReader(self.interpreter, request)
        self.search: Search | None = None
        self.streams: list[Stream] = []
        self.was_interrupted = False
        self.stop = ""
        """Why the search was cut short; empty if it was not."""
        # `max_steps` limits the steps that were tried since `furthest` last grew. So `_poll` keeps the number
        # of all steps, and that number and `furthest` at the last growth.
        self._steps = self._steps_at_furthest = self._furthest = 0
        self._reported = time.monotonic()

    def run(self) -> Attempt:
        """Search, and return this attempt.

        Raises:
            Restart: A record needs other parameters of the model.
            DscheckError: There is an error in the log, the mapping or the model.
        """
        try:
            self._search()
        except DscheckError as error:
            # After a violation, a step may fail because it relies on the invariant. The log is refuted by
            # then, so that error, or one in a later line, only ends the search.
            if self.request.tolerant_from is None or isinstance(error, NeedsPrecision):
                raise
            self.stop = str(error)
        return self

    def _search(self) -> None:
        request = self.request
        try:
            self.streams, has_clocks = open_streams(self.reader, self.logs, request)
            self.search = Search(self.interpreter, self.streams, request, has_clocks=has_clocks)
            with collect_garbage_rarely():
                self.search.run()
        except _StepLimitReached:
            option = format_option("max_steps")
            self.stop = f"{request.max_steps:,} steps were tried without getting further ({option})"
        except KeyboardInterrupt as interrupt:
            self.was_interrupted = True
            self.stop = describe_interrupt(interrupt)
        except Restart, HistoryError, NeedsPrecision:
            raise
        except BaseException as error:
            # An error of the model or of the user's mapping gets the log's current line, unless it has a
            # location already. An internal error is passed on as it is.
            is_user_error = isinstance(error, DscheckError) or last_user_frame(error) is not None
            if self.search is None or not is_user_error or getattr(error, "is_located", False):
                raise
            raise locate_error(error, self.logs[0].name, self.search.where) from error

    def _poll(self) -> None:
        self._steps += 1
        if self._steps % _POLL_INTERVAL or self.search is None:
            return
        if self.search.furthest > self._furthest:
            self._furthest, self._steps_at_furthest = self.search.furthest, self._steps
        if self._steps - self._steps_at_furthest > self.request.max_steps:
            raise _StepLimitReached
        if self._budget.is_expired:
            raise LimitReached("time")
        if self.request.progress and time.monotonic() - self._reported > _PROGRESS_SECONDS:
            self._reported = time.monotonic()
            numbers = {"events": self._furthest, "steps": self._steps, "seconds": self._budget.elapsed()}
            self.request.progress(Counters(numbers, self.interpreter.context.scans.describe_slowest()))

    @property
    def fits(self) -> bool:
        return self.search is not None and bool(self.search.goals)

    @property
    def furthest(self) -> int:
        return self.search.furthest if self.search else 0

    @property
    def is_exhausted(self) -> bool:
        """Whether the search ended without a run, having tried all that the limit on hidden steps allows."""
        return not self.stop and self.search is not None and not self.search.goals

    @property
    def is_refuted(self) -> bool:
        """Whether no run exists, with any number of hidden steps."""
        return self.is_exhausted and self.search is not None and not self.search.needs_more_hidden

    @property
    def ends_in_violation(self) -> bool:
        """Whether the event at which the search failed fits some state, but violates a property there."""
        dead_end = self.search.dead_end if self.search else None
        return dead_end is not None and dead_end.mismatch.finding is not None


@dataclass(frozen=True, slots=True)
class ViolatingRun:
    """A run that violates a property, and explains more of the log than any run that violates none."""

    violation: DeadEnd | None
    """Its first violation. None if the search was cut short, so that such a run only may exist."""
    events: int
    """The number of events that it explains."""
    stop: str
    """Why the search for a run that explains more was cut short; empty if it was not."""
    was_interrupted: bool


def search_fully(model: Model, request: Request, budget: Budget) -> Attempt:
    attempt = _search_with_copies(model, request, budget)
    reader, goals = attempt.reader, attempt.search.goals if attempt.search else []
    # With `complete_sends`, the log must show every message that is sent: in the record of its step
    # ("inline"), or in a record of its own afterwards. A log may end between those two records, so the search
    # accepts `unshown` messages of the last steps. But if this log shows messages only inline, no record was
    # still to come. The search is then repeated with the rule that each step shows its own messages.
    is_inline = request.complete_sends and reader.has_inline_sends and not reader.has_separate_sends
    if is_inline and goals and goals[0].unshown:
        return _search_with_copies(model, replace(request, sends_are_inline=True), budget)
    return attempt


def _search_with_copies(model: Model, request: Request, budget: Budget) -> Attempt:
    """Search on the model's network, and if necessary on one that counts the copies of a message.

    A model's network may merge equal messages, while the real one delivers each. So a search that has merged
    some does not refute the log by itself.

    1. Search with merging. If no messages were merged, that shortcut had no effect, so go on to all orders.
    2. If no run was found and messages were merged, search with counting, in all orders if necessary.
    3. A run with counting decides. So does a refutation, because further copies only allow more runs. That
       argument fails if the model or the log looks at the messages in flight, where a further copy can make a
       condition false.
    4. Otherwise the merging search gets its pass in all orders too, and the better of the two results is
       returned. A run is better than an undecided search, which is better than a refutation. Of two equal
       results, the one that got further is better, and then the one that met more violations.
    """
    merging = Attempt(model, request, budget).run()
    has_tried_all_orders = not _has_merged(merging)
    if has_tried_all_orders:
        merging = _try_all_orders(merging, budget)
    if merging.fits or merging.was_interrupted or not _has_merged(merging):
        return merging
    counting = _try_all_orders(Attempt(model, replace(request, counts_copies=True), budget).run(), budget)
    if counting.fits or (counting.is_refuted and not _sees_network(counting)):
        return counting
    if not has_tried_all_orders:
        merging = _try_all_orders(merging, budget)
    return max(merging, counting, key=_rank)


def _rank(attempt: Attempt) -> tuple[int, ...]:
    return attempt.fits, not attempt.is_refuted, attempt.furthest, len(attempt.interpreter.dropped)


def _has_merged(attempt: Attempt) -> bool:
    return attempt.interpreter.context.network.has_merged


def _sees_network(attempt: Attempt) -> bool:
    interpreter = attempt.interpreter
    is_logged = (type(attempt.model), "in_flight") in interpreter.variables.compared
    return is_logged or interpreter.context.network.was_inspected


def _try_all_orders(attempt: Attempt, budget: Budget) -> Attempt:
    """Repeat an exhausted search in all orders, if the order can affect a state or a property.

    The search sets `order_matters` if events of different streams may not commute. Even if they do, the
    states between them depend on the order. So if the search has met a violated property (`first_violation`),
    another order may avoid it.
    """
    if not (attempt.is_exhausted and attempt.search and len(attempt.streams) > 1):
        return attempt
    if not (attempt.search.order_matters or attempt.interpreter.first_violation):
        return attempt
    thorough = Attempt(attempt.model, replace(attempt.request, tries_all_orders=True), budget).run()
    # Keep the first result if the second adds nothing. Whether messages were merged counts too, because
    # it decides whether the caller searches with counting. So does a violation, which may explain the log.
    is_no_better = thorough.is_refuted and thorough.furthest <= attempt.furthest
    is_no_better &= not thorough.interpreter.dropped
    return attempt if is_no_better and _has_merged(attempt) == _has_merged(thorough) else thorough


def find_unlogged_cause(attempt: Attempt, budget: Budget) -> str:
    """Return the kind of unlogged step that may explain a mismatch: "receive", "lose", or "" for none.

    For example, a log shows `prepare` and `commit` but never a receipt, so the model's coordinator has no
    votes. For each kind that the logs never show, a short search may insert such steps as hidden ones. The
    kind is returned unless that search fails at the same event for certain.
    """
    interpreter = attempt.interpreter
    network = interpreter.context.network
    # Do not guess if the user has named the hidden steps, if no message has occurred (`tables` has an entry
    # for each class of messages), or if the event fits and violates a property.
    if attempt.request.hidden is not None or not network.tables or attempt.ends_in_violation:
        return ""
    steps_by_kind = {"receive": list(interpreter.steps.handlers)}
    # A lost message differs from one that is never received only if the model looks at the network.
    if network.may_lose and network.was_inspected:
        steps_by_kind["lose"] = ["lose"]
    for kind, names in steps_by_kind.items():
        if not names or _logs_show_any(attempt, [kind, *names]):
            continue
        # The probe needs to get only one event further than the attempt did.
        guessing = replace(
            attempt.request,
            hidden=names,
            max_hidden=_PROBE_STEPS,
            max_steps=_PROBE_STEPS,
            keep_run=False,
            last_event=attempt.furthest + 1,
        )
        probe = _search_with_copies(attempt.model, guessing, budget)
        if not probe.is_refuted or probe.ends_in_violation or find_violating_run(probe, budget):
            return kind
    return ""


def find_violating_run(attempt: Attempt, budget: Budget) -> ViolatingRun | None:
    """Return a violating run that explains the log better than the dead end of a refuted attempt, if any.

    A search drops a run when it violates a property. That run may be the real one, although only a later
    event shows it: a hidden step has broken an invariant, and the next line logs the broken state. So the
    search is repeated without dropping such runs. If there are several, it goes on beyond the failing event,
    since the rest of the log may rule some out.

    The first run that it finds may have an early violation that the log does not need. A binary search then
    finds the run that gets as far, and whose first violation is latest.
    """
    dropped, failing = len(attempt.interpreter.dropped), attempt.furthest + 1
    if dropped == 0 or (dropped == 1 and attempt.ends_in_violation):
        return None
    best = _search_tolerantly(attempt, -1, failing if dropped == 1 else attempt.request.last_event, budget)
    explained = failing if attempt.ends_in_violation else attempt.furthest
    if not best.stop and best.events <= explained:
        return None
    run, latest = best, attempt.furthest
    while best.violation and best.violation.progress < latest and not run.was_interrupted:
        middle = (best.violation.progress + latest + 1) // 2
        run = _search_tolerantly(attempt, middle, best.events, budget)
        if run.violation and run.events == best.events:
            best = replace(best, violation=run.violation)
        else:
            latest = middle - 1
    return best


def _search_tolerantly(attempt: Attempt, start: int, last_event: int | None, budget: Budget) -> ViolatingRun:
    """Search for the run that gets furthest, among those with no violation in their first `start` events."""
    request = replace(attempt.request, tolerant_from=start, last_event=last_event)
    probe = _search_with_copies(attempt.model, request, budget)
    if probe.is_refuted and may_need_other_order(probe):
        probe = _search_with_copies(attempt.model, replace(request, compares_order=True), budget)
    stop = probe.stop
    if probe.is_exhausted and not probe.is_refuted:
        stop = f"it may need more hidden steps ({format_option('max_hidden')})"
    violation = probe.search.violation if probe.search and probe.furthest > attempt.furthest else None
    return ViolatingRun(violation, probe.furthest, stop, probe.was_interrupted)


def may_need_other_order(attempt: Attempt) -> bool:
    """Return whether a mismatch may come from merging states that differ in the order of a dict's keys.

    The states that remain are real ones, so a log that fits needs no such test.
    """
    context = attempt.interpreter.context
    return context.order.was_ignored and context.scans.has_listed_keys


def _logs_show_any(attempt: Attempt, steps: list[str]) -> bool:
    """Return whether a record names one of the steps. It reads on in the logs until one does."""

    def was_named() -> bool:
        return any(attempt.reader.steps_named[step] for step in steps)

    unread = chain.from_iterable(stream.unread for stream in attempt.streams)
    with suppress(DscheckError, Restart):
        while not was_named() and next(unread, None):
            pass
    return was_named()
