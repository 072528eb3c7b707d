"""Executes a schedule, with one thread and connection for each transaction.

Suppose that transaction 1 has updated a row, and the next step is an update of the same row by transaction 2.
That step may block until 1 commits, which is a later step. So `execute_schedule` submits the steps in order,
and goes on when a step has either finished or is blocked.

But a slow step may be waiting for a lock, or the machine may be busy. To distinguish the two, a *probe*
updates an unrelated table: if its updates finish and the step does not, the step is blocked.
"""

import re
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import closing
from secrets import token_hex
from time import monotonic
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.recording.matrix.schedules import (
    ABORT,
    COMMIT,
    INITIAL_ROWS,
    SELECT_ALL,
    WRITES,
    Execution,
    Rows,
    Schedule,
)
from dscheck.recording.systems.databases.sql import Database, SqlSession, count_changed_rows
from dscheck.recording.systems.system import NoEffect

_BEGIN: Final = ""
"""Stands for the statement that begins a transaction, which depends on the database and the level."""
_BLOCKED_AFTER_SECONDS: Final = 0.2
"""A step that takes longer may be waiting for a lock."""
_SETTLE_SECONDS: Final = 0.05
"""Time for steps that were just unblocked to finish."""
_PROBE_COUNT: Final = 10
"""The number of probe updates that must finish before a step counts as blocked."""
_POLL_SECONDS: Final = 0.005
_TIMEOUT_SECONDS: Final = 60.0
_CONCURRENT_SESSIONS: Final = 4
"""The three transactions of the largest schedule, and the probe."""
_POOL_WAIT_SECONDS: Final = 10.0


class _Aborted(Exception):  # noqa: N818 - an expected outcome, not an error
    """The database aborted the transaction because of a conflict."""


def require_connections(database: Database) -> None:
    """Raise DscheckError unless enough transactions can be open at once. A pool makes the others wait."""
    threads: list[_TransactionThread] = []
    try:
        for open_count in range(_CONCURRENT_SESSIONS):
            threads.append(thread := _TransactionThread(database))
            if wait([thread.submit(_BEGIN)], _POOL_WAIT_SECONDS).not_done:
                raise DscheckError(
                    f"{database.label}: with {open_count} transactions open, another did not begin within "
                    f"{_POOL_WAIT_SECONDS:.0f} s; matrix needs {_CONCURRENT_SESSIONS + 1} connections, "
                    "so enlarge the connection pool, or use the URL of the server itself"
                )
            with database.explain_errors():
                thread.get_rows(0)  # raises if BEGIN failed
    finally:
        for thread in threads:
            thread.close()
    wait([thread.last_step for thread in threads], _TIMEOUT_SECONDS)


def execute_schedule(schedule: Schedule, database: Database, probe_database: Database) -> Execution:
    """Execute a schedule on a fresh table. `probe_database` holds an uncontended table on the same server.

    Raises DscheckError if a step blocks forever, or if the server fails for a reason other than a conflict.
    """
    table, probe_table = (
        target.qualified(f"dscheck_{token_hex(8)}") for target in (database, probe_database)
    )
    with (
        database.explain_errors(),
        closing(database.session()) as session,
        closing(probe_database.session()) as probe_session,
    ):
        for owner, name in ((session, table), (probe_session, probe_table)):
            owner.run(f"CREATE TABLE {name} (id INTEGER PRIMARY KEY, value INTEGER)")
            owner.run(f"INSERT INTO {name} VALUES {', '.join(map(str, INITIAL_ROWS.items()))}")
            # A user's server may have few connections. The session reconnects when it is next used.
            session.close()

        threads = {number: _TransactionThread(database) for number, _ in schedule.steps}

        def list_last_steps() -> list[Future[Rows]]:
            return [thread.last_step for thread in threads.values()]

        def is_any_blocked(steps: Sequence[Future[Rows]], seconds: float) -> bool:
            """Wait up to `seconds` for these steps, and then use the probe. Return whether one is blocked.

            There is a shortcut: some servers report how many of the run's connections wait for a lock, and
            the others report 0. If all busy transactions wait, none of them can release a lock, so there is
            no need to wait longer or to probe.
            """
            deadline = monotonic() + seconds
            while (pending := wait(steps, _POLL_SECONDS).not_done) and monotonic() < deadline:
                busy = sum(not thread.is_idle for thread in threads.values())
                if 0 < busy <= database.count_blocked(probe_session):
                    return not all(step.done() for step in steps)
            for _ in range(_PROBE_COUNT):
                if pending:
                    probe_session.run(f"UPDATE {probe_table} SET value = value + 1")
                    pending = wait(pending, _POLL_SECONDS).not_done
            return bool(pending)

        waited = False
        try:
            for thread in threads.values():
                waited |= is_any_blocked([thread.submit(_BEGIN)], _BLOCKED_AFTER_SECONDS)
            for number, statement in schedule.steps:
                step = threads[number].submit(_substitute_table(table, statement))
                waited |= is_any_blocked([step], _BLOCKED_AFTER_SECONDS)
                is_any_blocked(list_last_steps(), _SETTLE_SECONDS)  # let steps that it has unblocked finish
            if wait(list_last_steps(), _TIMEOUT_SECONDS).not_done:
                raise DscheckError(
                    f"{database.name} did not finish {schedule.name} within {_TIMEOUT_SECONDS:.0f} s"
                )
        finally:
            for thread in threads.values():
                thread.close()
        for thread in threads.values():
            thread.get_rows(0)  # raises if BEGIN failed
        rows, row_counts = _collect_results(schedule, threads)
        # Wait until every transaction has disconnected.
        wait(list_last_steps(), _TIMEOUT_SECONDS)
        final_rows = dict(session.run(_substitute_table(table, SELECT_ALL)))
        session.run(f"DROP TABLE {table}")
        probe_session.run(f"DROP TABLE {probe_table}")
        return Execution(
            steps=schedule.steps,
            rows=rows,
            row_counts=row_counts,
            committed=frozenset(number for number, thread in threads.items() if thread.has_committed),
            final_rows=final_rows,
            waited=waited,
            aborted=any(thread.is_aborted for thread in threads.values()),
            aborted_transactions=frozenset(number for number, thread in threads.items() if thread.is_aborted),
        )


def _collect_results(
    schedule: Schedule, threads: dict[int, _TransactionThread]
) -> tuple[dict[int, Rows], dict[int, int]]:
    """Return, by step, the rows that each read returned and the number of rows that each write changed."""
    # The index of each transaction's latest step in its thread. Index 0 is the BEGIN, which schedules omit.
    step_counts = dict.fromkeys(threads, 0)
    rows: dict[int, Rows] = {}
    row_counts: dict[int, int] = {}
    for step, (number, statement) in enumerate(schedule.steps, 1):
        step_counts[number] += 1
        result = threads[number].get_rows(step_counts[number])
        if not statement.startswith(WRITES):
            rows[step] = result
        elif result:  # one row, whose only column is the count
            [[row_counts[step]]] = result
    return rows, row_counts


def _substitute_table(table: str, statement: str) -> str:
    """Return a statement of a schedule with `table` in place of the table `test` that schedules use."""
    return re.sub(r"\btest\b", table, statement)


class _TransactionThread:
    """One transaction of a schedule, which runs its steps in order on its own thread."""

    def __init__(self, database: Database) -> None:
        self._session: SqlSession = database.session()
        self._thread = ThreadPoolExecutor(1)
        self._steps: list[Future[Rows]] = []
        self.is_aborted = self.has_committed = False

    @property
    def last_step(self) -> Future[Rows]:
        return self._steps[-1]

    @property
    def is_idle(self) -> bool:
        return not self._steps or self.last_step.done()

    def submit(self, statement: str) -> Future[Rows]:
        """Queue a statement behind the earlier ones. The first must be `_BEGIN`."""
        self._steps.append(self._thread.submit(self._run, statement))
        return self.last_step

    def get_rows(self, index: int) -> Rows:
        """Return the rows of a step, or no rows if the transaction was aborted. Re-raise any other error."""
        step = self._steps[index]
        return () if isinstance(step.exception(), _Aborted) else step.result()

    def _run(self, statement: str) -> Rows:
        if self.is_aborted:
            raise _Aborted
        try:
            if statement == _BEGIN:
                self._session.begin()
            elif statement == COMMIT:
                self._session.commit()
                self.has_committed = True
            elif statement == ABORT:
                self._session.run(ABORT)
            elif statement.startswith(WRITES):  # DuckDB returns the count as a row, so do that for all
                rows = tuple(self._session.run(statement))
                count = count_changed_rows(self._session)
                return rows or (((count,),) if count >= 0 else ())
            else:
                return tuple(self._session.run(statement))
        except (self._session.database.module.Error, NoEffect) as error:
            # The session wraps the driver's error in `NoEffect` if the statement certainly had no effect.
            cause = error.__cause__ if isinstance(error, NoEffect) else None
            self.is_aborted = True
            self._session.roll_back()
            if not self._session.database.is_conflict(cause or error):
                # A lost connection or a full disk does not show that the database prevents the anomaly.
                raise
            raise _Aborted from error
        return ()

    def close(self) -> None:
        self._steps.append(self._thread.submit(self._close))
        self._thread.shutdown(wait=False)

    def _close(self) -> Rows:
        self._session.close()
        return ()
