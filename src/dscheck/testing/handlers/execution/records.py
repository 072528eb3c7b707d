"""What a run leaves for the checks and the report."""

import asyncio
import re
from collections.abc import Hashable
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.databases.base import SERVER_TIME, Store, Trait
from dscheck.testing.handlers.databases.footprints import NOTHING, Footprint
from dscheck.testing.handlers.execution.segments import Segment
from dscheck.testing.handlers.programs.program import Program
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.call_inputs import CallInputs
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.threads import ScheduledThread

_SERVER_TIME: Final = re.compile(SERVER_TIME, re.IGNORECASE)


class Fault(StrEnum):
    CRASH = "a crash"
    LOST_REPLY = "a lost reply"
    CANCELLATION = "a cancellation"


@dataclass(eq=False)
class Handler:
    function: Any
    name: str
    label: str
    """The name, with a number if another handler has the same."""
    actor: Actor
    thread: ScheduledThread | None = None
    task: asyncio.Task[None] | None = None
    is_running: bool = False
    has_ended: bool = False
    result: object = None
    error: BaseException | None = None
    fault: Fault | None = None
    is_retry: bool = False
    requests: int = 0
    """The number of its steps in this attempt."""

    @property
    def is_crashing(self) -> bool:
        return self.fault is Fault.CRASH and not self.is_retry


@dataclass(eq=False)
class Event:
    """A row of the report: a request, or a remark such as "crashes"."""

    actor: Actor
    text: str
    location: str = ""
    result: str = ""
    store: Store | None = None
    """The database, if this is a request."""
    footprint: Footprint = NOTHING
    call_sites: Hashable = ()
    time: float = 0.0
    """The virtual time at which the request was sent."""

    @property
    def may_read_server_clock(self) -> bool:
        if not self.store or self.store.follows_virtual_time:
            return False
        return Trait.CLOCK_IN_ROUTINE in self.store.traits or bool(_SERVER_TIME.search(self.text))


@dataclass
class RunRecord:
    outcome: Outcome
    handlers: dict[Actor, Handler] = field(default_factory=dict)
    events: list[Event] = field(default_factory=list)
    lines: list[ExecutedLine] | None = None
    """The executed lines, if they were requested and there is no database."""
    places: list[str] = field(default_factory=list)
    """With a database, the source line of the latest request at each choice."""
    segments: list[Segment] | None = None
    """They are missing unless they were requested, and after a late reply."""
    error: BaseException | None = None
    """The exception of the body, or else one of a thread or task that no code has retrieved."""
    waiting: dict[str, str] = field(default_factory=dict)
    """After a hang, the source line of each handler that has not ended, by its label."""
    fault: Fault | None = None
    longest_streak: int = 0
    """The most requests in a row that a handler has made without polling."""
    has_overlap: bool = False
    had_threads: bool = False
    """Without a database, whether any thread has run beside that of the test."""
    had_timeout: bool = False
    """Whether a thread or task has set a timeout."""
    has_early_distant_timer: bool = False
    """Whether a distant timer of the body, such as a pool's, has expired although a handler could run."""
    seconds: float = 0.0
    """The virtual time at its end."""
    skipped_seconds: float = 0.0
    """The part of that time which has not passed for some database."""
    assumptions: set[str] = field(default_factory=set)
    inputs: list[CallInputs] = field(default_factory=list)
    """The inputs of each call of a handler."""
    other_servers: set[str] = field(default_factory=set)
    """The addresses and SQLite files of the handlers' requests that were not scheduled."""
    unsure_files: set[str] = field(default_factory=set)
    """The SQLite files that they may have changed, through a connection that has a temporary database too."""
    programs: set[Program] = field(default_factory=set)
    """The programs that handlers have called."""
    late_programs: set[Program] = field(default_factory=set)
    """The programs that seemed idle, but then went on by themselves."""
    silent_programs: set[Program] = field(default_factory=set)
    """The programs that have not answered, although none of their requests was waiting for its turn."""
    has_moved_rows: bool = False
    """Whether it began with the saved rows in another order."""
    uses_older_loop: bool = False
    """Whether a task has used a connection of an event loop that is older than the run."""

    def list_stopped_readings(self) -> list[Event]:
        """Return the requests that may have read the clock of a database for which sleeps took no time."""
        return [event for event in self.events if self.skipped_seconds and event.may_read_server_clock]

    def add_remark(self, actor: Actor, text: str, location: str = "") -> None:
        self.events.append(Event(actor, text, location))
        if self.lines is not None:
            self.lines.append(ExecutedLine(actor, "", 0, mark=text))
