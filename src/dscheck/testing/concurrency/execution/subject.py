"""What all runs of one concurrency test share.

    subject = Subject(factory=lambda: Cache(), scope=TraceScope(...))

Each run calls the `factory` for a new object, follows the subject's settings, and adds what it has shown.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from dscheck.testing.concurrency.final_state import FinalValue
from dscheck.testing.concurrency.objects.variations import Place, Variation
from dscheck.testing.scheduling.budget import Work
from dscheck.testing.scheduling.scheduling_points import TraceScope
from dscheck.testing.scheduling.virtual_time import TIMER_LIMIT


@dataclass
class Subject:
    factory: Callable[[], Any]
    scope: TraceScope

    # -- how the object is created

    created_class: type = object
    runs_own_loop: bool = False
    """Whether the factory runs an event loop, as with `asyncio.run`, and so must not see a running one."""
    is_awaited: bool = False
    """Whether the object under test is itself awaitable, so that the factory's result must not be awaited.

    If False, an awaitable result of the factory is awaited, and that gives the object.
    """
    has_loop: bool = True

    # -- how the clients run

    are_tasks: bool = True
    loop_members: set[str] = field(default_factory=set)
    """The object's methods that need the event loop. A client thread hands their calls over to it."""
    may_cancel: bool = False
    may_time_out_early: bool = False
    enters_contexts: bool = True
    copied_types: Sequence[Any] = ()
    """The classes of the arguments that each run copies."""
    timer_limit: int = TIMER_LIMIT

    # -- what is compared

    variations: dict[Place, Variation] = field(default_factory=dict)
    ignored_attributes: Sequence[str] | None = None
    """The attributes whose final values are not compared, or None if none is compared."""

    # -- what the runs have shown

    work: Work = field(default_factory=Work)
    was_fast_forwarded: bool = False
    has_waited: bool = False
    """Whether a call has blocked, or let time pass, in a sequential run."""
    background_work: Counter[str] = field(default_factory=Counter)
    """Totals over the runs: under "thread" the object's threads, and under "task" its unfinished tasks."""
    background_errors: dict[str, BaseException] = field(default_factory=dict)
    """By class name, the exceptions that have ended background threads and tasks in any run."""
    sequential_errors: set[str] = field(default_factory=set)
    """The class names of the exceptions that have ended the object's threads and tasks in sequential runs."""
    uncompared: set[str] = field(default_factory=set)
    ids: set[str] = field(default_factory=set)
    assumptions: set[str] = field(default_factory=set)
    final_values: dict[str, FinalValue] = field(default_factory=dict)
    """The public data of the object after the last concurrent run."""
