"""A run names each simplification of the SQL services on which its verdict may depend."""

import pytest

from dscheck import Model, Node, Verdict, always, budget, explore, param, process, remote, var
from dscheck.services import MariaDB, Postgres, SqlError
from support.doubts import list_doubts

pytestmark = pytest.mark.slow


class Database(Postgres):
    @remote
    def select_and_insert(self):
        if not self.select("jobs"):
            self.insert("jobs")

    @remote
    def read_and_insert(self):
        if not self.rows("jobs"):
            self.insert("jobs")

    @remote
    def call_another_method(self):
        self.select_and_insert()

    @remote
    def insert_in_a_loop(self):
        for _ in range(2):
            self.insert("jobs", id=1, on_conflict="ignore")

    async def use_a_subquery(self):
        await self.delete("jobs", where=lambda row: len(self.rows("jobs")) > 1)

    @remote
    def insert_once(self):
        self.insert("jobs", id=1, on_conflict="ignore")

    @remote
    def join(self):
        return self.select("jobs") + self.select("jobs", id=1)

    async def await_each(self):
        async with self.transaction() as tx:
            if not await tx.select("jobs"):
                await tx.insert("jobs")


class App(Node): ...


def call(method, *, atomic_methods=False):
    class Calling(Model):
        def setup(self):
            [self.db] = self.make(Database, 1, "db")
            self.db.atomic_methods = atomic_methods
            self.db.create_table("jobs")
            self.db.select_and_insert()  # no race is hidden here
            if method != "use_a_subquery":
                self.db.delete("jobs")
            self.make(App, 2, "app")

        @process
        async def run(self, app: App):
            await getattr(self.db, method)()

        @always
        def has_no_duplicate(self):
            return len(self.db.rows("jobs")) <= 1

    return explore(Calling())


@pytest.mark.parametrize(
    "method", ["select_and_insert", "read_and_insert", "call_another_method", "insert_in_a_loop"]
)
def test_several_statements_in_one_step_give_a_doubt(method):
    result = call(method)
    assert result.verdict is Verdict.UNDECIDED
    [doubt] = list_doubts(result)
    assert doubt.startswith(f"Database.{method} runs several statements")


def test_a_subquery_gives_a_doubt():
    [doubt] = list_doubts(call("use_a_subquery"))
    assert "races of a subquery" in doubt


@pytest.mark.parametrize("method", ["insert_once", "join"])
def test_what_one_statement_can_do_gives_no_doubt(method):
    assert call(method).verdict is Verdict.HOLDS


def test_the_remedy_shows_the_race():
    assert call("await_each").finding.name == "has_no_duplicate"


def test_atomic_methods_are_an_assumption():
    result = call("select_and_insert", atomic_methods=True)
    assert result.verdict is Verdict.HOLDS
    assert "each @remote method of db1 is atomic" in result.account.assumptions


def test_a_statement_in_a_method_is_assumed_to_wait_without_locks():
    def is_assumed(result):
        return any("holds no lock while it waits" in text for text in result.account.assumptions)

    assert is_assumed(call("insert_once"))
    assert not is_assumed(explore(Reading()))


class Reading(Model):
    mariadb: bool = param(False)
    setting: str = param("")
    crashes: int = budget("crash", 0)
    errors: frozenset = var(frozenset())

    def setup(self):
        [self.db] = self.make(MariaDB if self.mariadb else Postgres, 1, "db")
        if self.setting:
            setattr(self.db, self.setting, True)
        self.db.create_table("t")
        self.db.insert("t", v=0)
        self.make(App, 2, "app")

    async def work(self):
        await self.db.select("t")

    @process
    async def run(self, app: App):
        try:
            await self.work()
        except SqlError as error:
            self.errors |= {error.__class__.__name__}

    @always
    def has_no_error(self):
        return not self.errors


class Writing(Reading):
    async def work(self):
        async with self.db.transaction() as tx:
            await tx.update("t", {"v": 1})


def list_assumptions(model):
    return [one for one in explore(model).account.assumptions if "db1" in one]


def test_plain_reads_assume_nothing():
    assert not list_assumptions(Reading(mariadb=True))


def test_writes_assume_atomic_statements_no_timeouts_and_on_mariadb_no_other_index():
    statements, timeouts = list_assumptions(Writing())
    assert "atomic until it waits" in statements
    assert "set lock_waits_expire" in timeouts
    assert "only the indexes of create_table" in list_assumptions(Writing(mariadb=True))[-1]


def test_a_crash_assumes_durable_commits():
    class Crashing(Reading):
        @always
        def has_no_error(self):
            return self.errors <= {"ConnectionLost"}

    assert "loses no commit" in list_assumptions(Crashing(crashes=1))[-1]


@pytest.mark.parametrize("mariadb", [False, True])
@pytest.mark.parametrize(
    ("setting", "error"),
    [("lock_waits_expire", "LockNotAvailable"), ("idle_transactions_expire", "ConnectionLost")],
)
def test_a_timeout_fails_one_client_and_lets_the_other_commit(mariadb, setting, error):
    class Expiring(Writing):
        @always
        def has_no_error(self):
            return not (self.errors == {error} and self.db.rows("t", v=1) and not self.db._connections)

    assert explore(Expiring(mariadb=mariadb, setting=setting)).finding.name == "has_no_error"
    assert explore(Expiring(mariadb=mariadb)).verdict is Verdict.HOLDS
