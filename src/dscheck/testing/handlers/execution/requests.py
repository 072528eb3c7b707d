"""The thread scheduler with one more kind of step: a request to a database.

No code is traced. A request may come from a handler's own thread, or from one that works for it, such as an
event loop or the worker of an executor. Such threads run as soon as they can, without a choice, so whatever
they do follows from the last choice. It is attributed to the handler that was chosen, the *active* one.

A reply may be late, too. That matters only to state in memory, as when a handler caches what it has read, so
it is tried only as the single preemption of a schedule.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from math import inf
from threading import get_ident
from typing import Any, Final, NoReturn

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Store
from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.databases.steps import Connection, Crashed, ReplyLost, Step, StepScheduler
from dscheck.testing.handlers.execution.clock import ServerClock
from dscheck.testing.handlers.execution.polling import SPIN_SECONDS, PollingDetector
from dscheck.testing.handlers.execution.records import Event, Fault, RunRecord
from dscheck.testing.handlers.execution.segments import (
    DISTANT_TIMER,
    Pending,
    RequestFootprint,
    Segment,
    SegmentLog,
)
from dscheck.testing.handlers.execution.source_lines import list_call_sites, list_frames, locate
from dscheck.testing.scheduling.actors import EVENT, FACTORY, SLEEPER, Actor
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import TraceScope
from dscheck.testing.scheduling.stack_frames import NOT_UNDER_TEST, get_package
from dscheck.testing.scheduling.threads import (
    Abandoned,
    ScheduledThread,
    ThreadScheduler,
    never,
)
from dscheck.testing.scheduling.watchdog import raise_in

_MAX_REQUESTS: Final = 20_000
_MAX_REFUSALS: Final = 10
"""A crashed handler gets connection errors. If it goes on after this many, it is interrupted."""


def always() -> bool:
    return True


def can_run(thread: ScheduledThread) -> bool:
    return thread.is_ready is None or thread.is_ready()


class RequestScheduler(ThreadScheduler, StepScheduler):
    """Lets the schedule order the requests, and inject one of `faults`."""

    clock: ServerClock

    def __init__(
        self,
        scope: TraceScope,
        clock: ServerClock,
        record: RunRecord,
        faults: Sequence[Fault],
        stores: Sequence[Store],
        patience: int,
    ) -> None:
        super().__init__(scope, clock, lambda variables: None, inf)
        self.record = record
        self.active = FACTORY
        self.active_task: asyncio.Task[Any] | None = None
        self.is_in_group = False
        """Outside of `concurrently`, requests are neither held nor recorded."""
        self.namespaces: dict[int, dict[str, Any]] = {}
        """By id, the globals of the code that has made requests, and so may hold a lock during one."""
        self.users: dict[Connection, Actor] = {}
        """The handler that has used each connection last."""
        self.segments: SegmentLog | None = None
        self.at_distant_timer: set[ScheduledThread] = set()
        self._faults, self._stores = faults, stores
        self._at_step: set[ScheduledThread] = set()
        self._at_reply: set[ScheduledThread] = set()
        """The threads in `_at_step` whose request has ended."""
        self._yielding: set[ScheduledThread] = set()
        """The threads that sleep before their request, because they seem to poll."""
        self._options: Sequence[ScheduledThread] = ()
        """The options of the last `_list_runnable`; none for a thread that follows the last choice."""
        self._polling = PollingDetector(patience)
        self._sent_from: dict[int, tuple[str, Hashable]] = {}
        """By the port of a client, the location and the call sites of its last message."""
        self._place = ""
        self._has_preempted = False
        self._refusals = 0

    def begin_group(self, *, records_segments: bool) -> None:
        self.is_in_group, self.active = True, FACTORY
        if records_segments:
            if not self.segments:
                self.segments = SegmentLog()
                self.record.segments = self.segments.segments
            with get_relay().lock():
                for store in self._stores:
                    store.enable_footprints()

    def end_group(self) -> None:
        self._end_segment()
        self._polling.end_streak()
        self.record.longest_streak = self._polling.longest_streak
        self.is_in_group, self.active = False, FACTORY
        for store in self._stores:
            store.footprints.is_enabled = False

    def note_sender(self, thread: ScheduledThread, port: int) -> None:
        """Locate a request now. Unless the thread waits for the reply, it has gone on when that arrives."""
        if self.is_in_group:
            self._sent_from[port] = self._locate(thread)

    def begin_step(self, thread: ScheduledThread, connection: Connection, text: str, port: int = 0) -> Step:
        self._require_alive(thread)
        event = Event(self.active, text, store=connection.store)
        if self.is_in_group:
            event.location, event.call_sites = self._sent_from.get(port) or self._locate(thread)
            self._place = event.location
            self._wait_for_turn(thread, (event.call_sites, event.location))
            if self._pick_fault([Fault.CRASH]):
                self.record.events.append(Event(self.active, f"crashes before {text}", event.location))
                raise Crashed
            event.time = self.clock.now
            self.record.events.append(event)
            if handler := self.record.handlers.get(self.active):
                handler.requests += 1
        return _Step(self, thread, event)

    def end_step(self, thread: ScheduledThread, event: Event) -> None:
        if not self.is_in_group:
            return
        self._polling.add_request(event.text, event.result)
        if fault := self._pick_fault([Fault.CRASH, Fault.LOST_REPLY]):
            self.record.add_remark(self.active, "crashes" if fault is Fault.CRASH else "loses that reply")
            raise Crashed if fault is Fault.CRASH else ReplyLost
        if self._has_preempted:
            return
        self._at_reply.add(thread)
        try:
            self.wait_at_step(thread, always)
        finally:
            self._at_reply.discard(thread)
        if self._has_preempted:
            self.choices, self.record.segments = Choices(), None

    def wait_at_step(
        self, thread: ScheduledThread, is_ready: Callable[[], bool], timeout: float | None = None
    ) -> None:
        self._at_step.add(thread)
        try:
            self.wait(thread, is_ready, inf if timeout is None else self.clock.now + timeout, is_sleep=False)
        finally:
            self._at_step.discard(thread)

    def abort_connections(self, actor: Actor) -> None:
        """Release the locks of a crashed handler. Its idle connections stay open, for a pool to reuse."""
        for connection, user in list(self.users.items()):
            if user == actor:
                connection.abort()

    def wait(
        self, thread: ScheduledThread, is_ready: Callable[[], bool], wake_time: float, *, is_sleep: bool
    ) -> None:
        handler = self.record.handlers.get(self.active)
        if is_ready is never and handler and handler.is_crashing and thread is handler.thread:
            raise Crashed
        thread.actor = self.active
        super().wait(thread, is_ready, wake_time, is_sleep=is_sleep)

    def finish(self, thread: ScheduledThread) -> None:
        self.threads = [other for other in self.threads if not other.has_ended]
        super().finish(thread)

    def _wait_for_turn(self, thread: ScheduledThread, site: Hashable) -> None:
        if len(self.record.events) > _MAX_REQUESTS:
            self.fail(
                DscheckError(
                    f"no verdict: one run was stopped after {_MAX_REQUESTS:,} requests, at {self._place}. "
                    "If that loop is not endless, give it less to do"
                )
            )
        if self._polling.check_polling(site):
            self.record.assumptions.add(f"the loop at {self._place} waits for another handler or the clock")
            self._yielding.add(thread)
            try:
                self.wait(thread, never, self.clock.now + SPIN_SECONDS, is_sleep=True)
            finally:
                self._yielding.discard(thread)
        else:
            self.wait_at_step(thread, always)
        self._require_alive(thread)

    def _require_alive(self, thread: ScheduledThread) -> None:
        if self.is_over:
            self._refuse(thread, Abandoned)
        if (handler := self.record.handlers.get(self.active)) and handler.is_crashing:
            if handler.task and self._refusals >= _MAX_REFUSALS:
                handler.task.cancel()
            self._refuse(thread, Crashed)

    def _refuse(self, thread: ScheduledThread, error: type[BaseException]) -> NoReturn:
        self._refusals += 1
        if self._refusals > _MAX_REFUSALS and thread.ident != get_ident():
            self._refusals = 0
            raise_in(thread.ident, error)
        raise error

    def _pick_fault(self, possible: Sequence[Fault]) -> Fault | None:
        faults = [fault for fault in possible if fault in self._faults]
        handler = self.record.handlers.get(self.active)
        if not faults or self.record.fault or not handler or not handler.is_running:
            return None
        self.record.places.append(self._place)
        if picked := self.choices.pick(1 + len(faults), [self.active, EVENT]):
            handler.fault = self.record.fault = faults[picked - 1]
            self._has_preempted = True
        return handler.fault

    def _locate(self, thread: ScheduledThread) -> tuple[str, Hashable]:
        """Return the location of a request, and its call sites."""
        frames = list_frames(thread, None) + list_frames(None, self.active_task)
        if (handler := self.record.handlers.get(self.active)) and handler.thread is not thread:
            frames += list_frames(handler.thread, handler.task)
        self.namespaces.update(
            (id(frame.f_globals), frame.f_globals)
            for frame in frames
            if get_package(frame) not in NOT_UNDER_TEST
        )
        return locate(frames), list_call_sites(frames)

    def _follows_last_choice(self, thread: ScheduledThread) -> bool:
        is_other_handler = (
            not thread.is_background and thread is not self.main and thread.actor != self.active
        )
        return thread not in self._at_step and not is_other_handler and can_run(thread)

    def _list_runnable(self, current: ScheduledThread) -> list[ScheduledThread]:
        """Return a thread that needs no choice, or else the options: round robin from the active handler."""
        runnable = super()._list_runnable(current)
        for thread in sorted(runnable, key=lambda thread: thread is current):
            if self._follows_last_choice(thread):
                thread.actor, self._options = self.active, ()
                return [thread]
        ready = [thread for thread in self.threads if thread in runnable and can_run(thread)]
        ready.sort(key=lambda one: (one.actor < self.active, one.actor, one not in self._at_reply))
        self._options = options = ready + [thread for thread in runnable if thread not in ready]
        return options

    def _choose(self, current: ScheduledThread, runnable: Sequence[ScheduledThread]) -> ScheduledThread:
        if not self.is_in_group:
            return runnable[0]
        self.record.places.append(self._place)
        current.actor = self.active
        chosen, default = super()._choose(current, runnable), runnable[0]
        if chosen is not default and (default.actor == self.active or not can_run(chosen)):
            self._has_preempted = True
        if can_run(default) and self._identify_option(chosen) == DISTANT_TIMER:
            self.record.has_early_distant_timer = True
        return chosen

    def _switch(self, thread: ScheduledThread, chosen: ScheduledThread) -> None:
        if self.segments and self.is_in_group and chosen in self._options:
            self._log_choice(self.segments, thread, chosen)
        if chosen.actor != self.active:
            self.active, self.active_task = chosen.actor, None
            self._polling.end_streak()
        elif not can_run(chosen):
            self._polling.end_streak()
        super()._switch(thread, chosen)

    def _log_choice(self, log: SegmentLog, current: ScheduledThread, chosen: ScheduledThread) -> None:
        has_choice = len(self._options) > 1
        index = len(self.choices.option_counts) - has_choice
        if chosen is current and chosen in self._at_reply:
            log.segments[-1].reply_choice = index if has_choice else None
            return
        self._end_segment()
        options = list(map(self._identify_option, self._options))
        segment = Segment(options, index, chosen.actor, is_barrier=options in ([EVENT], [DISTANT_TIMER]))
        has_request = chosen in self._at_step - self._at_reply or chosen in self._yielding
        log.begin(segment, self._list_pending(), ends_wait=chosen.is_ready is not None and not has_request)

    def _identify_option(self, thread: ScheduledThread) -> Actor:
        if can_run(thread) or thread in self._yielding:
            return thread.actor
        if not thread.is_asleep:
            return EVENT
        return DISTANT_TIMER if thread in self.at_distant_timer else SLEEPER

    def _end_segment(self) -> None:
        if self.segments:
            ended = {actor for actor, handler in self.record.handlers.items() if handler.has_ended}
            self.segments.end(self._take_footprint(), self._list_pending(), ended)

    def _take_footprint(self) -> Footprint:
        footprint = NOTHING
        for store in self._stores:
            footprint |= store.take_footprint()
        return footprint

    def _list_pending(self) -> Pending:
        pending: defaultdict[Actor, set[object]] = defaultdict(set)
        for thread in self._at_step | self._yielding:
            pending[thread.actor].add(thread)
        return dict(pending)


class _Step(Step):
    def __init__(self, scheduler: RequestScheduler, thread: ScheduledThread, event: Event) -> None:
        self._scheduler, self._thread, self._event = scheduler, thread, event
        self._has_waited = False
        self._log, self._request = scheduler.segments, RequestFootprint()
        if self._log:
            self._log.add_request(self._request)

    def wait(self, is_ready: Callable[[], bool], timeout: float | None) -> bool:
        if not self._has_waited and not self._scheduler.is_in_group:
            self._scheduler.record.events.append(self._event)  # it may explain a hang of the body
        if self._log and not self._has_waited:
            self._log.blocked.append(self._request)
        self._event.result, self._has_waited = "waits", True
        self._scheduler.wait_at_step(self._thread, is_ready, timeout)
        return is_ready()

    def end(self, result: str, footprint: Footprint = UNKNOWN) -> None:
        self._request.footprint = self._event.footprint = footprint
        if self._log and self._has_waited:
            self._log.blocked.remove(self._request)
            self._log.add_request(self._request)
        if self._has_waited:
            self._event = Event(self._event.actor, "the wait ends", self._event.location)
            self._scheduler.record.events.append(self._event)
        self._event.result = result
        self._scheduler.end_step(self._thread, self._event)

    def amend(self, result: str) -> None:
        self._event.result = result
