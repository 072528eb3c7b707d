"""Advisory locks, and connections that outlast transactions. `test_sql_servers.py` compares the rules."""

from contextlib import suppress
from itertools import islice

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    always,
    at,
    budget,
    eventually,
    explore,
    param,
    process,
    var,
)
from dscheck.services import Deadlock, LockNotAvailable, MariaDB, Postgres, SqlError
from services.sql_programs import (
    ADVISORY_PROGRAMS,
    COMMIT,
    ENGINES,
    MIXED_CYCLE,
    Advisory,
    Client,
    Close,
    Select,
    WaitsForeverError,
    explore_outcomes,
    list_advisory_programs,
    list_outcomes,
)


def run_in_order(name, order):
    """Return the possible results of each client."""
    products, program = ADVISORY_PROGRAMS[name]
    return {results for results, _ in list_outcomes(ENGINES[products[0]], program, tuple(map(int, order)))}


def test_a_shared_request_queues_behind_an_exclusive_one():
    assert run_in_order("queue", "0120") == {(((), ()), ((),), (False,))}
    assert run_in_order("queue", "0210") == {(((), ()), ((),), (True,))}


def test_a_cycle_through_a_queue_is_no_deadlock():
    assert run_in_order("cycle through a queue", "02120201") == {(((), 1, ()), ((), ()), (1, (), ()))}


def test_advisory_locks_and_row_locks_deadlock_together():
    results = run_in_order("cycle with a row", "010101")
    assert results == {(((), "Deadlock", ()), (1, (), ())), (((), 1, ()), (1, "Deadlock", ()))}


def test_mariadb_does_not_detect_such_a_cycle():
    with pytest.raises(WaitsForeverError):
        list_outcomes(ENGINES["mariadb"], MIXED_CYCLE)


def test_a_deadlock_in_get_lock_keeps_the_transaction():
    outcomes = list_outcomes(ENGINES["mariadb"], ADVISORY_PROGRAMS["cycle after writes"][1])
    assert {rows[0] for (first, _), rows in outcomes if "Deadlock" in first} == {(1, 10, 2)}


def test_the_snapshot_is_taken_before_the_wait():
    [(_, (_, rows, _))] = run_in_order("snapshot", "010011")
    assert rows == ((1, 10, 1),)


def test_a_lock_of_a_connection_outlasts_an_aborted_transaction():
    [(first, second)] = run_in_order("aborted transaction", "0000101")
    assert (first[1:3], second[0]) == (("UniqueViolation", "TransactionAborted"), False)


def test_a_lock_needs_as_many_releases_as_requests():
    assert run_in_order("two requests", "00010101") == {(((), (), True, True, ()), (False, True, ()))}


@pytest.mark.exhaustive
@pytest.mark.parametrize("number", range(6))
@pytest.mark.parametrize("product", ["postgres", "mariadb"])
def test_a_search_finds_the_outcomes_of_the_engine(product, number):
    [program] = islice(list_advisory_programs(product), number, number + 1)
    assert explore_outcomes(product, program) == set(list_outcomes(ENGINES[product], program))


@pytest.mark.parametrize("lock", [Advisory("advisory_xact_lock"), Advisory("advisory_lock", shared=True)])
def test_mariadb_has_only_exclusive_locks_of_connections(lock):
    with pytest.raises(ModelError, match="only PostgreSQL has this lock"):
        list_outcomes(ENGINES["mariadb"], (Client("read committed", (lock, Select(), COMMIT, Close())),))


# -- designs


class App(Node): ...


class Signup(Model):
    """Two requests create a user unless there is one. No unique key protects the table."""

    level: str = param("read committed")
    locks_in_transaction: bool = param(True)
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("users")
        self.apps = self.make(App, 2, "app")

    @process
    async def sign_up(self, app: App):
        with suppress(TimeoutError, SqlError):
            async with self.db.transaction(self.level) as tx:
                await (tx if self.locks_in_transaction else self.db).advisory_xact_lock("ann")
                if not await tx.select("users", name="ann"):
                    await tx.insert("users", name="ann")

    @always
    def has_one_user(self):
        return len(self.db.rows("users")) <= 1

    @eventually
    def all_finish(self):
        return all(at("done", self.sign_up, app) for app in self.apps)


@pytest.mark.slow
@pytest.mark.parametrize("faults", [{}, {"losses": 1}, {"crashes": 1}], ids=str)
def test_a_lock_serializes_transactions_and_ends_with_its_client(faults):
    assert explore(Signup(**faults), audit="none").verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("mistake", [{"level": "repeatable read"}, {"locks_in_transaction": False}], ids=str)
def test_the_usual_mistakes_are_found(mistake):
    assert explore(Signup(**mistake), audit="none").finding.name == "has_one_user"


class Leaders(Model):
    mariadb: bool = param(False)
    expires: bool = param(False)
    crashes: int = budget("crash", 0)
    leaders: set[App] = var(set())

    def setup(self):
        [self.db] = self.make(MariaDB if self.mariadb else Postgres, 1, "db")
        self.db.idle_transactions_expire = self.expires
        self.apps = self.make(App, 2, "app")

    @process
    async def lead(self, app: App):
        self.leaders.discard(app)
        with suppress(SqlError):
            async with self.db.connect() as connection:
                await connection.advisory_lock("leader")
                self.leaders.add(app)
                async with connection.transaction():
                    pass
                self.leaders.discard(app)

    @always
    def has_one_leader(self):
        return len(self.leaders) <= 1

    @eventually
    def all_finish(self):
        return all(at("done", self.lead, app) for app in self.apps)


@pytest.mark.slow
@pytest.mark.parametrize("mariadb", [False, True])
def test_a_lock_outlasts_a_transaction_and_ends_with_its_connection(mariadb):
    result = explore(Leaders(mariadb=mariadb), audit="none")
    assert result.verdict is Verdict.HOLDS
    assert any("its own advisory lock" in one for one in result.account.assumptions)


@pytest.mark.slow
def test_a_leader_does_not_notice_that_its_connection_has_ended():
    result = explore(Leaders(expires=True), audit="none")
    assert result.finding.name == "has_one_leader"
    assert any(step.label.startswith("expire_idle_transaction") for step in result.trace.steps)


@pytest.mark.slow
def test_a_crash_of_the_server_or_of_the_holder_releases_a_lock():
    assert explore(Leaders(crashes=1), properties=["all_finish"], audit="none").verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_trace_names_the_holder_of_a_lock_that_was_never_released():
    class Leaking(Leaders):
        @process
        async def lead(self, app: App):
            connection = self.db.connect()
            await connection.advisory_lock(7)

    text = str(explore(Leaking()))
    assert "LOCK 7" in text
    assert "waits for the lock on the advisory key 7, which app1 holds" in text


@pytest.mark.exhaustive
def test_only_a_timeout_ends_a_cycle_of_mariadb_with_both_kinds_of_locks():
    class Crossing(Model):
        errors: frozenset = var(frozenset())

        def setup(self):
            [self.db] = self.make(MariaDB, 1, "db")
            self.db.lock_waits_expire = True
            self.db.create_table("t")
            self.db.insert("t")

        @process
        async def run(self, locks_row_first: bool):
            try:
                async with self.db.connect() as connection, connection.transaction() as tx:
                    if locks_row_first:
                        await tx.select("t", id=1, for_update=True)
                    await connection.advisory_lock("key")
                    await tx.select("t", id=1, for_update=True)
            except SqlError as error:
                self.errors |= {error.__class__}

        @always
        def has_no_deadlock(self):
            return Deadlock not in self.errors

        @always
        def has_no_timeout(self):
            return LockNotAvailable not in self.errors

    assert explore(Crossing(), properties=["has_no_deadlock"], audit="none").verdict is Verdict.HOLDS
    assert explore(Crossing()).finding.name == "has_no_timeout"


async def lock_a_list(connection):
    await connection.advisory_lock([1])


async def begin_twice(connection):
    connection.transaction()
    connection.transaction()


async def use_after_close(connection):
    connection.close()
    await connection.advisory_lock(1)


async def use_after_commit(connection):
    async with connection.transaction() as tx:
        pass
    await tx.advisory_xact_lock(1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lock_a_list, "cannot be the key of an advisory lock"),
        (begin_twice, "the connection is in a transaction"),
        (use_after_close, "the connection is closed"),
        (use_after_commit, "the transaction has ended"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_misuse_is_an_error_of_the_model(misuse, message):
    class Misusing(Leaders):
        @process
        async def lead(self, app: App):
            await misuse(self.db.connect())

    with pytest.raises(ModelError, match=message):
        explore(Misusing())
