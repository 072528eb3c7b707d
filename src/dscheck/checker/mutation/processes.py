"""Parallel checks of mutants in forked processes, which inherit the model and the original's state graph."""

from __future__ import annotations

import multiprocessing
import signal
import traceback
import warnings
from collections.abc import Generator, Iterable
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from typing import Any, cast

from dscheck._engine import resident_bytes
from dscheck.checker.mutation.outcome import Mutant
from dscheck.checker.mutation.trial import Task, Trial
from dscheck.common.parent import exit_with_parent
from dscheck.common.resources import default_memory

Results = Generator[Mutant | None, None, None]
"""One result for each task, in any order."""


def check_locally(trial: Trial, tasks: Iterable[Task], jobs: int) -> Results:
    """Run the tasks in up to `jobs` processes; in this one if there is one job, or it cannot fork."""
    can_fork = (
        "fork" in multiprocessing.get_all_start_methods() and not multiprocessing.current_process().daemon
    )
    if jobs == 1 or not can_fork:
        yield from (trial.check(task, jobs) for task in tasks)
        return
    free = default_memory()
    memory = None if free is None else free // jobs + (resident_bytes() or 0)
    processes: dict[Connection, Any] = {}
    running: dict[Connection, Task] = {}
    pending = iter(tasks)
    try:
        while True:
            while len(running) < jobs and (task := next(pending, None)) is not None:
                idle = (connection for connection in processes if connection not in running)
                connection = next(idle, None) or _start(trial, memory, processes)
                running[connection] = task
                with suppress(OSError):  # the process has died, which `recv` reports
                    connection.send(task)
            if not running:
                return
            for connection in cast(list[Connection], wait(list(running))):
                yield _receive(trial, running.pop(connection), connection, processes)
    finally:
        for connection in list(processes):
            _stop(connection, processes)


def _start(trial: Trial, memory: int | None, processes: dict[Connection, Any]) -> Connection:
    context = multiprocessing.get_context("fork")
    ours, theirs = context.Pipe()
    process = context.Process(target=_serve, args=(trial, memory, theirs, [ours, *processes]), daemon=True)
    # Ctrl-C must reach only this process. The child needs no lock that another thread could hold.
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            process.start()
        processes[ours] = process
    finally:
        theirs.close()
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    return ours


def _serve(trial: Trial, memory: int | None, connection: Connection, inherited: list[Connection]) -> None:
    """Run tasks until the parent closes the pipe, or dies."""
    parent = multiprocessing.parent_process()
    assert parent is not None
    exit_with_parent(parent.sentinel)  # later workers inherit its write end, so they end from last to first
    for other in inherited:
        other.close()
    with suppress(EOFError, OSError, KeyboardInterrupt):
        while True:
            task = connection.recv()
            try:
                reply: object = trial.check(task, 1, memory)
            except Exception:
                reply = RuntimeError(f"the check of {task.key} failed:\n{traceback.format_exc()}")
            connection.send(reply)


def _receive(
    trial: Trial, task: Task, connection: Connection, processes: dict[Connection, Any]
) -> Mutant | None:
    try:
        reply: Mutant | Exception | None = connection.recv()
    except (EOFError, OSError):
        explanation = f"its process ended with status {_stop(connection, processes)}"
        return Mutant(mutation=trial.patches[task.key].mutation, status="undecided", explanation=explanation)
    if isinstance(reply, Exception):
        raise reply
    return reply


def _stop(connection: Connection, processes: dict[Connection, Any]) -> int:
    process = processes.pop(connection)
    connection.close()
    process.kill()
    process.join()
    return int(process.exitcode)
