"""Computes the cells of the isolation matrix.

A cell's schedule is repeated several times. Each repetition, or `run`, executes its interleavings up to the
first that shows the anomaly. The cell's mark is:

    X  if the anomaly occurred in every repetition
    v  if it occurred in none, and every execution was a real test
    ?  otherwise, as when the database aborted all transactions of an execution

A `v` or `?` is followed by `w` if a transaction waited for a lock, and by `a` if one was aborted.
"""

from collections.abc import Generator, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from threading import Event
from typing import Any

from dscheck.common.account import Account, Doubt, Exercise, check_strictness, name_doubt, parse_accepted
from dscheck.common.stored import MATRIX
from dscheck.common.verdict import Verdict
from dscheck.recording.matrix import report
from dscheck.recording.matrix.cells import Cell, Row, list_notices, sum_accounts
from dscheck.recording.matrix.execution import execute_schedule, require_connections
from dscheck.recording.matrix.schedules import SCHEDULES, Execution, Schedule
from dscheck.recording.systems.databases.sql import Database


@dataclass(frozen=True, slots=True)
class Table:
    rows: list[Row] = field(default_factory=list)

    def to_json(self) -> list[dict[str, Any]]:
        return [
            {
                **MATRIX.header(notices=list_notices([row])),
                "system": row.system,
                "level": row.level,
                "anomalies": {
                    cell.schedule.name: {
                        "cell": cell.mark,
                        **cell.counts,
                        "model": cell.model,
                    }
                    for cell in row.cells
                },
                "account": sum_accounts([row]).to_json(),
            }
            for row in self.rows
        ]

    def to_html(self) -> str:
        return report.render_page(self.rows)


def compute_rows(
    database: type[Database],
    repetitions: int,
    levels: Sequence[str] = (),
    url: str = "",
    *,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    program: str | Path | None = None,
) -> Generator[Row]:
    """Execute every schedule `repetitions` times at each level, on one server, and yield a row per level.

    Schedules run concurrently, each on its own tables, because most of the time is spent waiting for locks.
    On a user's server they run one at a time.

    Args:
        database: The class of the system to test.
        repetitions: The number of runs for each cell.
        levels: The isolation levels. By default, all that the server supports.
        url: A user's server. By default, a private one is started.
        accept: The names of the doubts that do not prevent the mark `v`.
        allow_vacuous: Whether to mark a cell `v` even if an execution was no real test.
        strict: Whether an omission in a cell's account prevents the mark `v`.
        program: The private server's executable, or its folder.
    """
    check_strictness(strict=strict, allow_vacuous=allow_vacuous)
    shared = Account(accepted=parse_accepted(accept), allow_vacuous=allow_vacuous, strict=strict)
    # A user's server may be behind a connection pool, and a wait for a connection would look like a lock.
    concurrency = 1 if url else len(SCHEDULES)
    with (
        database.started(levels[0] if levels else "", url, program=program) as server,
        ThreadPoolExecutor(concurrency) as pool,
    ):
        version, stop_event = server.version(), Event()
        if url:
            require_connections(server)

        def compute_cell(level: str, schedule: Schedule) -> Cell:
            with server.at_level(level) as target, server.at_level(level) as probe_database:
                runs = [
                    _try_interleavings(schedule, target, probe_database)
                    for _ in range(repetitions)
                    if not stop_event.is_set()
                ]
                account = _build_account(schedule, runs, level) + shared
                return _build_cell(schedule, runs, account, repetitions)

        try:
            for level in levels or server.list_levels():
                yield Row(version, level, tuple(pool.map(partial(compute_cell, level), SCHEDULES)))
        finally:
            stop_event.set()  # after an error or Ctrl-C, skip the remaining repetitions


def _try_interleavings(schedule: Schedule, database: Database, probe_database: Database) -> list[Execution]:
    executions = []
    for steps in (schedule.steps, *schedule.alternatives):
        executions.append(execute_schedule(replace(schedule, steps=steps), database, probe_database))
        if schedule.shows_anomaly(executions[-1]):
            break
    return executions


def _build_account(schedule: Schedule, runs: Sequence[Sequence[Execution]], level: str) -> Account:
    executions = [execution for run in runs for execution in run]
    # A transaction is "refused" if the database aborted it, and "rolled back" if it was neither committed nor
    # refused.
    total = len({number for number, _ in schedule.steps}) * len(executions)
    committed = sum(len(execution.committed) for execution in executions)
    refused = sum(len(execution.aborted_transactions) for execution in executions)
    parts = {"committed": committed, "refused": refused, "rolled back": total - committed - refused}
    has_anomaly = any(map(schedule.shows_anomaly, executions))
    reasons = () if has_anomaly else map(schedule.explain_vacuity, executions)
    remedy = "look for triggers, policies or a proxy that interfere with new tables"
    name = name_doubt("untested-anomaly", schedule.name)
    return Account(
        exercised=(Exercise("schedule", len(runs)), Exercise("transaction", total, parts)),
        untested=tuple(
            Doubt(f"at {level}, {reason}", remedy, name=name) for reason in dict.fromkeys(reasons) if reason
        ),
    )


def _build_cell(
    schedule: Schedule, runs: Sequence[Sequence[Execution]], account: Account, repetitions: int
) -> Cell:
    """Summarise the executions of a schedule. After an interrupt there are fewer than `repetitions`."""
    executions = [execution for run in runs for execution in run]
    anomalous, completed = sum(map(schedule.shows_anomaly, executions)), len(runs)
    waited = any(execution.waited for execution in executions)
    aborted = any(execution.aborted for execution in executions)
    is_prevented = not anomalous and account.verdict(complete=completed == repetitions) is Verdict.HOLDS
    if anomalous == repetitions:
        mark = "X"
    else:
        mark = "v" if is_prevented else "?"
        if waited:
            mark += "w"
        if aborted:
            mark += "a"
    counts = {"wrong": anomalous, "played": completed}  # released names of JSON fields
    return Cell(
        schedule, mark, f"occurred in {anomalous} of {completed} runs", counts, schedule.model, account
    )
