"""Replacements that put the threads, timers and executors which the object starts under the scheduler.

When the object calls `Thread(target=work).start()`, that thread never really starts. A thread of the
scheduler runs `work` in its place, whenever the schedule says so. The `Thread` object is made to look
started, so that `join`, `is_alive`, `ident` and `current_thread` behave as usual.

A thread that the scheduler does not control still starts real threads through these replacements.
"""

import queue
import threading
from _thread import start_new_thread
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from multiprocessing.synchronize import SemLock
from threading import Thread, get_ident
from typing import Any, Final

from dscheck.testing.scheduling.actors import current_actor
from dscheck.testing.scheduling.patched_locks import bind_semaphore
from dscheck.testing.scheduling.threads import ScheduledThread

_SCHEDULED: Final = "_dscheck_thread"
"""The attribute of a `Thread` that holds the scheduled thread which runs in its place."""
_NATIVE_QUEUE: Final = queue.SimpleQueue
"""The queue in C, whose waits the scheduler cannot see. During a run, one in Python replaces it."""
_STARTING: Final[dict[Thread, Thread]] = threading._limbo  # type: ignore[attr-defined]

_real_start: Final = Thread.start
_real_join: Final = Thread.join
_real_is_alive: Final = Thread.is_alive
_real_submit: Final = ThreadPoolExecutor.submit


def _start(thread: Any) -> None:
    caller = ScheduledThread.running.get(get_ident())
    if caller is None:
        _real_start(thread)
        return
    if thread._started.is_set():
        raise RuntimeError("threads can only be started once")
    scheduled = caller.scheduler.spawn(partial(_run, thread), is_background=True)
    vars(thread).update({_SCHEDULED: scheduled, "_ident": scheduled.ident})
    thread._started._flag = True
    _STARTING[thread] = thread
    # A finalizer may call these methods after the patches of the class are gone. So they are also bound to
    # this instance, unless its subclass overrides them.
    for name, method in (("join", _join), ("is_alive", _is_alive)):
        if getattr(type(thread), name) is method:
            setattr(thread, name, partial(method, thread))


def start_function(function: Callable[..., Any], args: tuple[Any, ...], keywords: Any = None) -> int | None:
    """Replace `_thread.start_new_thread`."""
    if get_ident() not in ScheduledThread.running:
        return start_new_thread(function, args, keywords or {})
    thread = Thread(target=function, args=args, kwargs=keywords, daemon=True)
    thread.start()
    return thread.ident


def _run(thread: Thread) -> None:
    scheduled: ScheduledThread = vars(thread)[_SCHEDULED]
    active: dict[int, Thread] = threading._active  # type: ignore[attr-defined]
    # `current_thread` looks in this table, and must return `thread` instead of the scheduler's `worker`.
    worker, active[scheduled.ident] = active[scheduled.ident], thread
    del _STARTING[thread]
    current_actor.set(scheduled.actor)
    try:
        scheduled.scheduler.run_code(scheduled, thread.run)
    except SystemExit:
        pass
    except Exception as error:
        # An error after the end of the run is not one of its results.
        if not scheduled.scheduler.is_over:
            scheduled.scheduler.background_errors.append(error)
    finally:
        active[scheduled.ident] = worker


def _join(thread: Thread, timeout: float | None = None) -> None:
    """Replace `Thread.join`. A caller outside the scheduler does not wait for a scheduled thread."""
    scheduled, caller = vars(thread).get(_SCHEDULED), ScheduledThread.running.get(get_ident())
    if scheduled is None:
        _real_join(thread, timeout)
    elif scheduled is caller:
        raise RuntimeError("cannot join current thread")
    elif caller and not scheduled.has_ended:
        caller.wait(lambda: scheduled.has_ended, timeout)


def _is_alive(thread: Thread) -> bool:
    scheduled = vars(thread).get(_SCHEDULED)
    return _real_is_alive(thread) if scheduled is None else not scheduled.has_ended


def _submit(executor: Any, function: Callable[..., Any], /, *args: Any, **keywords: Any) -> Future[Any]:
    """Replace `ThreadPoolExecutor.submit`.

    An executor from before the run has a native queue, or workers that this run does not schedule. So the
    function goes to a substitute with the same settings, which `scheduler.resources` keeps for this run.
    """
    caller = ScheduledThread.running.get(get_ident())
    if caller and not executor._shutdown:
        scheduler = caller.scheduler
        workers = (vars(thread).get(_SCHEDULED) for thread in executor._threads)
        if type(executor._work_queue) is _NATIVE_QUEUE or any(
            worker not in scheduler.threads for worker in workers
        ):
            if executor not in scheduler.resources:
                initializer = getattr(executor, "_initializer", None), getattr(executor, "_initargs", ())
                scheduler.resources[executor] = ThreadPoolExecutor(executor._max_workers, "", *initializer)
            executor = scheduler.resources[executor]
    return _real_submit(executor, function, *args, **keywords)


METHOD_PATCHES: Final[tuple[tuple[type, str, Callable[..., Any]], ...]] = (
    (Thread, "start", _start),
    (Thread, "join", _join),
    (Thread, "is_alive", _is_alive),
    (ThreadPoolExecutor, "submit", _submit),
    (SemLock, "_make_methods", bind_semaphore),  # schedules each new lock of `multiprocessing`
)
