"""The model of SQL without a server: its levels, its faults, and some designs."""

import asyncio
from contextlib import suppress
from functools import partial
from itertools import permutations

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    at,
    budget,
    eventually,
    explore,
    process,
    require,
    var,
)
from dscheck.services.sql import (
    ConnectionLost,
    Deadlock,
    MariaDB,
    Postgres,
    SerializationFailure,
    Sql,
    UniqueViolation,
)
from services.sql_anomalies import ALLOWED, ALLOWED_WITH_AN_INDEX, ANOMALIES
from services.sql_programs import (
    COMMIT,
    ENGINES,
    ROLLBACK,
    SERVICES,
    Client,
    Delete,
    Insert,
    Select,
    Update,
    explore_outcomes,
    generate_program,
    generate_skewed_program,
    list_outcomes,
)

ADD = "v = v + 1"


def run_in_order(product, level, order, *clients):
    """Return the possible results of the clients in one schedule."""
    program = tuple(Client(level, operations) for operations in clients)
    return {results for results, _ in list_outcomes(ENGINES[product], program, tuple(map(int, order)))}


@pytest.mark.slow
@pytest.mark.parametrize(("product", "level"), ALLOWED)
def test_each_level_allows_the_anomalies_of_hermitage(product, level):
    run = partial(list_outcomes, ENGINES[product])
    found = {name for name, one in ANOMALIES.items() if one.occurs(one.list_outcomes(run, level))}
    assert found == ALLOWED[product, level] | ALLOWED_WITH_AN_INDEX.get((product, level), set())


@pytest.mark.slow
@pytest.mark.sampled(12, ci=4)
@pytest.mark.parametrize("seed", range(12))
@pytest.mark.parametrize("product", ["postgres", "mariadb"])
def test_serializable_transactions_that_all_commit_fit_a_serial_order(product, seed):
    program = generate_skewed_program(seed)
    serial = set()
    for numbers in permutations(range(len(program))):
        order = tuple(number for number in numbers for _ in program[number].operations)
        serial.update(list_outcomes(ENGINES[product], program, order))
    for results, rows in list_outcomes(ENGINES[product], program):
        if not any(isinstance(result, str) for client in results for result in client):
            assert (results, rows) in serial


def test_read_committed_checks_the_condition_again_but_only_innodb_finds_new_rows():
    clients = (Update(ADD, "TRUE"), COMMIT), (Delete("v = 2"),)
    assert run_in_order("postgres", "read committed", "010", *clients) == {((2, ()), (0,))}
    assert run_in_order("mariadb", "read committed", "010", *clients) == {((2, ()), (1,))}


def test_an_error_aborts_the_transaction_only_in_postgres():
    client = Update(ADD, "id = 1"), Insert(None, 10, 1), Update(ADD, "id = 2"), COMMIT
    for product, third, changed in (("postgres", "TransactionAborted", 0), ("mariadb", 1, 1)):
        results = run_in_order(product, "read committed", "00001", client, (Delete("v = 3"),))
        assert results == {((1, "UniqueViolation", third, ()), (changed,))}


@pytest.mark.parametrize("product", ["postgres", "mariadb"])
class TestBothProducts:
    def test_ids_are_not_rolled_back(self, product):
        insert = Insert(None, None, 1)
        [(_, second)] = run_in_order(product, "read committed", "001", (insert, ROLLBACK), (insert,))
        assert second == (((4, None, 1),),)

    @pytest.mark.parametrize(
        ("on_conflict", "result"), [(None, "UniqueViolation"), ("ignore", ()), (ADD, ((3, 30, 2),))]
    )
    def test_an_insert_waits_for_its_duplicate(self, product, on_conflict, result):
        clients = (Insert(None, 30, 1), COMMIT), (Insert(None, 30, 7, on_conflict),)
        assert {second for _, second in run_in_order(product, "read committed", "010", *clients)} == {
            (result,)
        }

    def test_either_transaction_is_the_victim_of_a_deadlock(self, product):
        one, two = Update(ADD, "id = 1"), Update(ADD, "id = 2")
        results = run_in_order(product, "read committed", "010101", (one, two, COMMIT), (two, one, COMMIT))
        assert {(a[1], b[1]) for a, b in results} == {("Deadlock", 1), (1, "Deadlock")}

    @pytest.mark.parametrize(
        ("suffix", "result"),
        [("LIMIT 1 FOR UPDATE SKIP LOCKED", ((2, 20, 2),)), ("FOR UPDATE NOWAIT", "LockNotAvailable")],
    )
    def test_a_select_need_not_wait(self, product, suffix, result):
        clients = (Select("id = 1", "FOR SHARE"), COMMIT), (Select("TRUE", suffix),)
        assert {second for _, second in run_in_order(product, "read committed", "010", *clients)} == {
            (result,)
        }


def test_concurrent_upserts_may_fail_on_a_second_key_in_postgres():
    upsert = Insert(3, 30, 1, ADD)
    results = run_in_order("postgres", "read committed", "010", (upsert, COMMIT), (upsert,))
    assert {second for _, second in results} == {(((3, 30, 2),),), ("UniqueViolation",)}


def test_a_blind_write_may_fail_while_a_pivot_commits():
    clients = (Delete("id = 1"), COMMIT), (Select("id = 1", "FOR UPDATE"),), (Insert(1, None, 1),)
    results = run_in_order("postgres", "serializable", "0120", *clients)
    assert {third for _, _, third in results} == {(((1, None, 1),),), ("SerializationFailure",)}


def test_one_that_queues_for_a_row_of_a_deadlock_may_be_a_victim_in_postgres():
    one, two = Update(ADD, "id = 1"), Update(ADD, "id = 2")
    results = run_in_order(
        "postgres", "read committed", "0112001", (two, one, COMMIT), (one, two, COMMIT), (one,)
    )
    assert any(third == ("Deadlock",) for _, _, third in results)


def test_gap_locks_let_two_inserts_of_a_missing_row_deadlock():
    client = Select("id = 3", "FOR UPDATE"), Insert(3, None, 1), COMMIT
    for level, error in (("repeatable read", "Deadlock"), ("read committed", "UniqueViolation")):
        assert all(error in a + b for a, b in run_in_order("mariadb", level, "010101", client, client))


@pytest.mark.parametrize("level", ["read committed", "repeatable read"])
@pytest.mark.parametrize(
    "operation",
    [Update(ADD, "id = 1"), Update(ADD, "name = 10"), Update(ADD, "TRUE"), Insert(1, None, 1, ADD)],
    ids=str,
)
def test_those_that_queue_for_one_row_do_not_deadlock(level, operation):
    client = operation, operation, COMMIT
    assert "Deadlock" not in str(run_in_order("mariadb", level, "012001122", client, client, client))


def test_two_inserts_may_deadlock_if_their_duplicate_is_rolled_back():
    insert = Insert(3, None, 1)
    for end, is_possible in ((ROLLBACK, True), (COMMIT, False)):
        results = run_in_order("mariadb", "read committed", "0120", (insert, end), (insert,), (insert,))
        assert ("Deadlock" in str(results)) == is_possible


@pytest.mark.exhaustive
@pytest.mark.parametrize("product", ENGINES)
@pytest.mark.parametrize("seed", range(2))
def test_a_search_of_the_service_finds_the_outcomes_of_its_engine(product, seed):
    program = generate_program(product, seed)
    assert explore_outcomes(product, program) == set(list_outcomes(ENGINES[product], program))


# -- faults


class App(Node):
    result: object = var(None)


class Base(Model):
    product = Postgres

    def setup(self):
        [self.db] = self.make(self.product, 1, "db")
        [self.app] = self.make(App, 1, "app")
        self.db.create_table("t")
        self.db.insert("t", v=0)

    @property
    def v(self):
        return self.db.rows("t", id=1)[0].v

    @always
    def has_the_row(self):
        return self.v >= 0


def list_endings(model):
    """Return the client's result and the committed value in each terminal state, in which nothing is open."""

    class Observed(model):
        ending: tuple = var(())

        @action
        def observe(self):
            require(not self.ending and self.app.result is not None and not self.db._connections)
            assert not self.db._sessions
            assert not self.db._sockets
            self.ending = self.app.result, self.v

    result = explore(Observed())
    assert (result.stop, result.finding) == ("exhausted", None), result
    graph = result.to_networkx()
    return {graph.nodes[n]["variables"]["ending"] for n in graph if not graph.out_degree(n)}


def add(row):
    return {"v": row.v + 1}


@pytest.mark.slow
def test_a_commit_that_times_out_may_take_effect_never_or_before_or_later():
    class Committing(Base):
        losses: int = budget("lose", 1)

        @process
        def run(self, app: App):
            tx = self.db.transaction()
            try:
                yield from tx.update("t", add)
                yield from tx.commit()
                app.result = "ok"
            except TimeoutError:
                yield from tx.rollback()
                app.result = f"saw {self.v}"

    assert list_endings(Committing) == {"('ok', 1)", "('saw 0', 0)", "('saw 0', 1)", "('saw 1', 1)"}


@pytest.mark.slow
def test_a_late_commit_does_not_hit_the_next_transaction():
    class Reconnecting(Base):
        losses: int = budget("lose", 1)

        @process
        def run(self, app: App):
            with suppress(TimeoutError):
                yield from self.db.transaction().commit()
            tx = self.db.transaction()
            with suppress(TimeoutError):
                yield from tx.update("t", add)
            yield from tx.rollback()
            app.result = "done"

    assert list_endings(Reconnecting) == {"('done', 0)"}


@pytest.mark.slow
def test_a_cancelled_statement_may_still_run():
    class Impatient(Base):
        @process
        async def run(self, app: App):
            try:
                app.result = await asyncio.wait_for(self.db.update("t", add), 1)
            except TimeoutError:
                app.result = f"saw {self.v}"

    assert list_endings(Impatient) == {"(1, 1)", "('saw 0', 0)", "('saw 0', 1)", "('saw 1', 1)"}
    assert "late_request" not in explore(Impatient()).actions  # `run_abandoned_statement` stands for it


@pytest.mark.slow
def test_endless_timeouts_leave_finitely_many_states():
    class Polling(Base):
        @process
        async def run(self, app: App):
            while True:
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.db.select("t"), 1)

    assert explore(Polling()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_crash_of_either_side_ends_the_transaction_and_frees_its_locks():
    class Crashing(Base):
        crashes: int = budget("crash", 1)

        @process
        async def run(self, app: App):
            if app.result is None:
                try:
                    async with self.db.transaction() as tx:
                        await tx.update("t", add)
                    app.result = "ok"
                except ConnectionLost:
                    app.result = "lost"

    assert list_endings(Crashing) == {"('ok', 1)", "('ok', 2)", "('lost', 0)", "('lost', 1)"}


@pytest.mark.exhaustive
def test_a_retry_is_not_blocked_forever_by_an_abandoned_transaction():
    class Retrying(Base):
        product = MariaDB
        crashes: int = budget("crash", 1)
        losses: int = budget("lose", 1)

        @process
        async def run(self, app: App):
            while True:
                with suppress(ConnectionLost, TimeoutError):
                    async with self.db.transaction() as tx:
                        await tx.update("t", {"v": 1}, where=lambda row: row.v < 1)
                    return

        @eventually
        def ends(self):
            return at("done", self.run, self.app)

    assert explore(Retrying(), strict=True).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_an_exception_rolls_back_and_two_databases_are_separate():
    class Raising(Base):
        def setup(self):
            super().setup()
            [self.other] = self.make(MariaDB, 1, "other")
            self.other.create_table("t", unique=[("a", "b")])
            self.other.insert("t", a=1, b=1)

        @process
        async def run(self, app: App):
            try:
                async with self.db.transaction() as tx:
                    await tx.update("t", add)
                    await self.other.insert("t", a=1, b=2)
                    await self.other.insert("t", a=1, b=1)
            except UniqueViolation:
                app.result = [tuple(dict(row).values()) for row in self.other.rows("t")]

    assert list_endings(Raising) == {"([(1, 1, 1), (2, 1, 2)], 0)"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lambda db: db.select("jobs"), "has no table 'jobs'"),
        (lambda db: db.create_table("t"), "already"),
        (lambda db: db.create_table("u", unique="name"), "must be a list"),
        (lambda db: db.transaction("snapshot"), "no isolation level 'snapshot'"),
        (lambda db: db.select("t", skip_locked=True), "need for_update"),
        (lambda db: db.select("t", "v = 1"), "where must be a function"),
        (lambda db: db.select("t", order_by="id"), "there is no order_by"),
        (lambda db: db.transaction().__enter__(), "needs `async with`"),
        (lambda db: db.select("t", w=1), "has no column 'w'"),
        (lambda db: db.insert("t", v=[1]), "use a tuple"),
        (lambda db: db.insert("t", v=1, on_conflict="replace"), "are a dict or a function"),
        (lambda db: db.update("t", {"id": 5}), "changes the id"),
    ],
)
def test_misuse_is_refused(misuse, message):
    class Misusing(Base):
        def setup(self):
            super().setup()
            misuse(self.db)

    with pytest.raises((ModelError, AttributeError), match=message):
        explore(Misusing())


@pytest.mark.slow
def test_the_base_class_names_the_products():
    class Abstract(Base):
        product = Sql

    with pytest.raises(ModelError, match="make a Postgres or a MariaDB"):
        explore(Abstract())


# -- designs


class Worker(Node): ...


class Drain(Model):
    """It moves jobs from a table to a queue, and then deletes all up to the last one that it has seen."""

    product, level = Postgres, "repeatable read"
    promised: set[int] = var(set())
    queued: set[int] = var(set())

    def setup(self):
        [self.db] = self.make(self.product, 1, "db")
        self.db.create_table("jobs")
        self.db.insert("jobs", id=2)

    @process
    async def request(self):
        await self.db.insert("jobs", id=1)
        self.promised.add(1)

    @process
    async def drain(self):
        while True:
            async with self.db.transaction(self.level) as tx:
                if jobs := await tx.select("jobs"):
                    self.queued.update(job.id for job in jobs)
                    await tx.delete("jobs", where=lambda row: row.id <= jobs[-1].id)

    @always
    def no_job_is_lost(self):
        return all(job in self.queued or self.db.rows("jobs", id=job) for job in self.promised)


@pytest.mark.slow
def test_a_drain_at_repeatable_read_is_safe_on_postgres():
    assert explore(Drain(), strict=True).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_drain_at_repeatable_read_fails_on_mariadb_or_loses_a_job_on_an_older_one():
    class OnMariaDB(Drain):
        product = MariaDB

    class OnOlderMariaDB(Drain):
        product = SERVICES["mariadb"]

    result = explore(OnMariaDB())
    assert result.verdict is Verdict.INVALID
    assert "SerializationFailure" in str(result)
    assert explore(OnOlderMariaDB()).finding.name == "no_job_is_lost"


class OnCall(Model):
    """Each of two doctors leaves if the other is on call."""

    product, level = Postgres, "repeatable read"

    def setup(self):
        [self.db] = self.make(self.product, 1, "db")
        self.db.create_table("on_call")
        for doctor in self.make(Worker, 2, "d"):
            self.db.insert("on_call", doctor=doctor)

    @process
    async def leave(self, doctor: Worker):
        while True:
            with suppress(SerializationFailure, Deadlock):
                async with self.db.transaction(self.level) as tx:
                    if len(await tx.select("on_call")) > 1:
                        await tx.delete("on_call", doctor=doctor)
                return

    @always
    def one_stays(self):
        return len(self.db.rows("on_call")) > 0


@pytest.mark.exhaustive
@pytest.mark.parametrize("service", [Postgres, MariaDB])
def test_write_skew_needs_serializable(service):
    class Skewed(OnCall):
        product = service

    class Fixed(Skewed):
        level = "serializable"

    assert explore(Skewed()).finding.name == "one_stays"
    assert explore(Fixed(), strict=True).verdict is Verdict.HOLDS


class Claim(Model):
    """Two workers claim a job."""

    locks = False
    owners: set[Worker] = var(set())

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("jobs")
        self.db.insert("jobs", state="new")
        self.make(Worker, 2, "w")

    @process
    async def work(self, w: Worker):
        async with self.db.transaction() as tx:
            jobs = await tx.select("jobs", state="new", for_update=self.locks, skip_locked=self.locks)
            if jobs:
                await tx.update("jobs", {"state": "taken"}, id=jobs[0].id)
        if jobs:
            self.owners.add(w)

    @always
    def has_one_owner(self):
        return len(self.owners) <= 1

    @eventually
    def is_claimed(self):
        return len(self.owners) > 0


@pytest.mark.exhaustive
def test_two_workers_claim_a_job_that_they_do_not_lock():
    assert explore(Claim()).finding.name == "has_one_owner"


@pytest.mark.exhaustive
def test_one_worker_claims_a_job_with_skip_locked():
    class Locking(Claim):
        locks = True

    assert explore(Locking(), strict=True).verdict is Verdict.HOLDS
