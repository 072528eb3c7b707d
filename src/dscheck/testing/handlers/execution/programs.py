"""Schedules the requests of programs in other processes.

A handler that calls a program waits in the scheduler, and not on its socket. So a call that waits inside the
program, for a pool or a mutex, is simply a handler that cannot run. Before each choice, the scheduler waits
until all programs are idle. Then all that the last step has caused is at the relay.

These requests count as those of an async driver, so a handler may have several at once.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from math import ceil, inf
from time import monotonic, sleep
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.relay import Link
from dscheck.testing.handlers.execution.relayed import RelayScheduler
from dscheck.testing.handlers.execution.requests import can_run
from dscheck.testing.handlers.programs.program import Program, running_programs, wait_until_idle
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.threads import ScheduledThread, leave_scheduler

PATIENCE_SECONDS: Final = 5.0
"""If nothing can run, a program that seems idle gets this long to answer."""
_PATIENT_POLL_SECONDS: Final = 0.002
_SLEEP_MARGIN: Final = 1.25
_MAX_LEARNED_SLEEP: Final = 1.0
"""Sleeps are real, and may occur several times in each schedule. So the user must ask for longer ones."""


class ProgramScheduler(RelayScheduler):
    @contextmanager
    def activate(self) -> Iterator[None]:
        self._calls: dict[ScheduledThread, Program] = {}
        """The threads that wait for a program, the earliest first."""
        self._senders: defaultdict[Link, list[tuple[int, Actor]]] = defaultdict(list)
        """For each connection, the handlers that have sent on it, each with the offset of its last byte."""
        with super().activate():
            try:
                yield
            finally:
                for program in self._calls.values():
                    program.has_unanswered_request = True

    def begin_group(self, *, records_segments: bool) -> None:
        self._wait_for_programs()
        super().begin_group(records_segments=records_segments)

    def wait_for_program(
        self, thread: ScheduledThread, program: Program, is_ready: Callable[[], bool], timeout: float | None
    ) -> None:
        self.record.programs.add(program)
        self._calls[thread] = program
        try:
            self.wait(thread, is_ready, self.clock.now + (timeout or inf), is_sleep=False)
        finally:
            del self._calls[thread]

    def claim(self, link: Link) -> bool:
        if link.program is None and running_programs and not link.has_known_client:
            owners = (one for one in running_programs if link.ports in one.list_sockets().connected)
            link.program = next(owners, None)
        link.has_known_client = True
        if link.program is None:
            return super().claim(link)
        link.is_async = True
        if self.is_in_group and self.is_over:
            link.close()
        return self.is_in_group  # `_spawn_requests` takes it, once all that may come has come

    def _list_runnable(self, current: ScheduledThread) -> list[ScheduledThread]:
        if not (self.is_in_group and running_programs):
            return super()._list_runnable(current)
        runnable = self._list_when_idle(current)
        if self._options and runnable and can_run(runnable[0]):
            self._note_waits_in_programs()
            # A server may work after its response.
            self.record.has_overlap |= len(self._list_pending()) > 1
        is_stuck = not any(thread.is_asleep or can_run(thread) for thread in runnable)
        if is_stuck and self._calls and (self._list_stalled() or not runnable):
            return self._wait_for_answer(current)
        if is_stuck and (programs := {one for one in self.record.programs if one.probe.hides_timers}):
            # If such a timer expires while the program is busy, its request seems caused by the last step.
            self.record.assumptions.update(
                f"no race depends on a timer in a periodic thread of {one.name}" for one in programs
            )
            return self._wait_for_activity(current, programs, max(one.max_sleep for one in programs))
        return runnable

    def _list_when_idle(self, current: ScheduledThread) -> list[ScheduledThread]:
        self._poll_blocked_requests()
        self._wait_for_programs()
        if not any(not thread.has_ended and self._follows_last_choice(thread) for thread in self.threads):
            self._spawn_requests()
        return super()._list_runnable(current)

    def _wait_for_programs(self) -> None:
        if self.is_over:
            return
        try:
            with leave_scheduler():
                wait_until_idle(running_programs)
        except DscheckError as error:
            self.fail(error)

    def _wait_for_answer(self, current: ScheduledThread) -> list[ScheduledThread]:
        """Before a timeout or a hang, give real time to a program that has a long timer, or calls another."""
        programs = set(self._calls.values())
        runnable = self._wait_for_activity(current, programs, PATIENCE_SECONDS)
        if not any(map(can_run, runnable)):
            self.record.silent_programs |= programs
            for program in programs:
                program.has_unanswered_request = True
        return runnable

    def _wait_for_activity(
        self, current: ScheduledThread, programs: set[Program], limit: float
    ) -> list[ScheduledThread]:
        """Wait up to `limit` seconds for programs that seem idle, and note it if they go on."""
        start = monotonic()
        while True:
            with leave_scheduler():
                sleep(_PATIENT_POLL_SECONDS)
                seconds = monotonic() - start
            runnable = self._list_when_idle(current)
            if any(map(can_run, runnable)):
                self._note_late_activity(programs, seconds)
                return runnable
            if seconds > limit or self.is_over:
                return runnable

    def _note_late_activity(self, programs: set[Program], seconds: float) -> None:
        self.record.late_programs |= programs
        for program in programs:
            if seconds > max(_MAX_LEARNED_SLEEP, program.max_sleep):
                self.fail(DscheckError(_explain_long_sleep(program, seconds)))
            program.allow_sleep(seconds * _SLEEP_MARGIN)

    def _note_waits_in_programs(self) -> None:
        stalled = self._list_stalled()
        servers = {
            program for thread, program in self._calls.items() if thread.actor in stalled and program.port
        }
        for program in servers:
            self.record.assumptions.add(
                f"only one instance of {program.name} runs, since a request waited inside it; to race "
                "two, call serve() twice"
            )

    def _list_stalled(self) -> list[Actor]:
        """Return the handlers whose calls wait inside a program, and not at a database."""
        pending = self._list_pending()
        return [thread.actor for thread in self._calls if thread.actor not in pending and not can_run(thread)]

    def _spawn_requests(self) -> None:
        """Give each new request its thread. Parallel ones arrive in any order, so they are sorted."""
        if self.is_over:
            return
        with self._relay.lock():
            links = [link for link in self._relay.links if link.program]
            for link in links:
                self._note_sender(link)
            requests = [
                (self._find_owner(link), link.request.text, link)
                for link in links
                if link.request and not link.is_claimed
            ]
            # The handler of the last thread stays active.
            requests.sort(key=lambda request: (request[0] == self.active, *request[:2]))
            for owner, _, link in requests:
                link.is_claimed = True
                self.spawn(partial(self._serve_for, owner, link), is_background=True)

    def _note_sender(self, link: Link) -> None:
        senders = self._senders[link]
        if not senders or senders[-1][0] < link.received_bytes:
            senders.append((link.received_bytes, self._guess_sender(link)))

    def _find_owner(self, link: Link) -> Actor:
        """Handlers may share a connection, as is usual with Redis. A request then waits behind another's."""
        end = link.received_bytes - link.session.count_unread()
        return next(actor for offset, actor in self._senders[link] if offset >= end)

    def _guess_sender(self, link: Link) -> Actor:
        """Return the active handler, unless it no longer waits for this program, and another does.

        That other handler has then been given a connection of a pool, or a mutex.
        """
        callers = [thread.actor for thread, program in self._calls.items() if program is link.program]
        if self.active in callers:
            return self.active
        return next((actor for actor in self._list_stalled() if actor in callers), self.active)

    def _serve_for(self, owner: Actor, link: Link) -> None:
        self.active = owner
        self._serve_async(link)
        with self._relay.lock():
            if link.request:
                self._note_sender(link)
                # Flush first, so that the next request is attributed to this handler.
                if self._find_owner(link) != owner:
                    link.send_replies()


def _explain_long_sleep(program: Program, seconds: float) -> str:
    return (
        f"no verdict: {program.name} was idle for {seconds:.1f} s and then went on, as when it waits to "
        "retry a lock, or for another service. Many schedules would take that long, so shorten the wait for "
        f"this test. Or give max_sleep={ceil(seconds * _SLEEP_MARGIN)}, and few schedules="
    )
