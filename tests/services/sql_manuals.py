"""Programs that follow the manuals of PostgreSQL and InnoDB, each in SQL and as a user would model it.

They were chosen by the manuals, so some use what the services lack. An outcome is what each client has
selected, with its errors, and the final rows. A client stops at its first error, and rolls back.
"""

from dscheck import Model, action, always, at, budget, process, remote, require, var
from dscheck.services import (
    MariaDB,
    Postgres,
    SqlError,
)

CRASH = "CRASH"
"""In place of a statement: the server is killed, and starts again."""
_ONLY_THE_SERVER_CRASHES = ("unused-budget:crashes",)


class Program(Model):
    service = None
    columns = ()
    """For each table, its name and the columns that an outcome has."""
    schema = ()
    settings = ()
    """Statements that each connection runs first."""
    clients = ()
    """The statements of each client. They are one transaction if the last is a COMMIT or ROLLBACK."""
    goes_on = False
    """Whether clients go on after an error."""
    assumed = ""
    """A part of the assumption that names the real outcomes which the model lacks."""
    left_out = ""
    """A part of the reference's list that does so, if no model can express the SQL."""

    seen: tuple = var(((), (), ()))
    outcome: tuple = var(())

    def setup(self):
        [self.db] = self.make(self.service, 1, "db")
        self.create(self.db)

    def see(self, client, result):
        self.seen = tuple((*one, result) if n == client else one for n, one in enumerate(self.seen))

    def see_rows(self, client, rows, *names):
        self.see(client, to_tuples(rows, names))

    async def first(self, db): ...

    async def second(self, db): ...

    async def third(self, db): ...

    async def _report_error(self, client, code):
        try:
            await code
        except SqlError as error:
            self.see(client, error.__class__.__name__)

    @process
    async def run_first(self):
        await self._report_error(0, self.first(self.db))

    @process
    async def run_second(self):
        await self._report_error(1, self.second(self.db))

    @process
    async def run_third(self):
        await self._report_error(2, self.third(self.db))

    @action
    def finish(self):
        require(not self.outcome)
        require(at("done", self.run_first) and at("done", self.run_second) and at("done", self.run_third))
        rows = tuple(to_tuples(self.db.rows(table), names) for table, *names in self.columns)
        self.outcome = self.seen[: len(self.clients)], rows

    @always
    def has_unique_ids(self):
        ids = [row.id for row in self.db.rows(self.columns[0][0])]
        return len(ids) == len(set(ids))


def to_tuples(rows, names):
    return tuple(sorted((tuple(row[name] for name in names) for row in rows), key=repr))


def add(column, amount):
    return lambda row: {column: row[column] + amount}


# -- PostgreSQL


class OnPostgres(Program):
    service = Postgres


class InvisibleConflict(OnPostgres):
    """Transaction Isolation: only at read committed does DO NOTHING yield to a row that it cannot see."""

    columns = (("tags", "name"),)
    schema = ("CREATE TABLE tags (id serial PRIMARY KEY, name text UNIQUE)",)
    settings = ("SET default_transaction_isolation = 'repeatable read'",)
    clients = (
        ("INSERT INTO tags (name) VALUES ('a') ON CONFLICT DO NOTHING", "SELECT name FROM tags", "COMMIT"),
    ) * 2

    def create(self, db):
        db.create_table("tags", unique=["name"])

    async def get_or_create(self, client):
        async with self.db.transaction("repeatable read") as tx:
            await tx.insert("tags", name="a", on_conflict="ignore")
            self.see_rows(client, await tx.select("tags"), "name")

    async def first(self, db):
        await self.get_or_create(0)

    async def second(self, db):
        await self.get_or_create(1)


class SumsOfClasses(OnPostgres):
    """Serializable Isolation Level: each client sums one class, and adds the sum to the other."""

    columns = (("sums", "class", "value"),)
    schema = (
        "CREATE TABLE sums (id serial PRIMARY KEY, class int, value int)",
        "INSERT INTO sums (class, value) VALUES (1, 10), (2, 100)",
    )
    settings = ("SET default_transaction_isolation = 'serializable'",)
    clients = tuple(
        (f"INSERT INTO sums (class, value) SELECT {3 - n}, sum(value) FROM sums WHERE class = {n}", "COMMIT")
        for n in (1, 2)
    )

    def create(self, db):
        db.create_table("sums")
        db.insert("sums", **{"class": 1, "value": 10})
        db.insert("sums", **{"class": 2, "value": 100})

    async def copy_sum(self, source):
        async with self.db.transaction("serializable") as tx:
            rows = await tx.select("sums", **{"class": source})
            await tx.insert("sums", **{"class": 3 - source, "value": sum(row.value for row in rows)})

    async def first(self, db):
        await self.copy_sum(1)

    async def second(self, db):
        await self.copy_sum(2)


class WithReport(Postgres):
    @remote
    def report(self):
        [control] = self.select("control")
        return control.batch, len(self.select("receipts", batch=1))


class ClosedBatch(OnPostgres):
    """Repeatable Read Isolation Level: a reader sees a batch as closed, but not all its receipts."""

    service = WithReport
    columns = (("receipts", "batch"),)
    schema = (
        "CREATE TABLE control (id serial PRIMARY KEY, batch int)",
        "CREATE TABLE receipts (id serial PRIMARY KEY, batch int)",
        "INSERT INTO control (batch) VALUES (1)",
    )
    settings = ("SET default_transaction_isolation = 'repeatable read'",)
    clients = (
        ("INSERT INTO receipts (batch) SELECT batch FROM control", "COMMIT"),
        ("UPDATE control SET batch = batch + 1",),
        ("SELECT batch, (SELECT count(*) FROM receipts WHERE batch = 1) FROM control",),
    )

    def create(self, db):
        db.isolation = "repeatable read"
        db.create_table("control")
        db.create_table("receipts")
        db.insert("control", batch=1)

    async def first(self, db):
        async with db.transaction() as tx:
            [control] = await tx.select("control")
            await tx.insert("receipts", batch=control.batch)

    async def second(self, db):
        await db.update("control", add("batch", 1))

    async def third(self, db):
        self.see(2, (await db.report(),))


class TableLock(OnPostgres):
    """Table-Level Locks: two clients lock a table in SHARE mode, and then write to it."""

    left_out = "table locks"
    columns = (("credits", "amount"),)
    schema = (
        "CREATE TABLE credits (id serial PRIMARY KEY, amount int)",
        "INSERT INTO credits (amount) VALUES (5)",
    )
    clients = (("LOCK TABLE credits IN SHARE MODE", "INSERT INTO credits (amount) VALUES (1)", "COMMIT"),) * 2

    def create(self, db):
        db.create_table("credits")
        db.insert("credits", amount=5)

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.select("credits", for_share=True)
            await tx.insert("credits", amount=1)

    second = first


class Savepoint(OnPostgres):
    """Explicit Locking: a rollback to a savepoint ends an error, and frees only the later locks."""

    columns = (("users", "name", "visits"),)
    schema = ("CREATE TABLE users (id serial PRIMARY KEY, name text UNIQUE, visits int)",)
    clients = (
        (
            "DO $$ BEGIN INSERT INTO users (name, visits) VALUES ('a', 0); "
            "EXCEPTION WHEN unique_violation THEN NULL; END $$",
            "UPDATE users SET visits = visits + 1 WHERE name = 'a'",
            "COMMIT",
        ),
    ) * 2

    def create(self, db):
        db.create_table("users", unique=["name"])

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.insert("users", name="a", visits=0, on_conflict="ignore")
            await tx.update("users", add("visits", 1), name="a")

    second = first


class CrossingUpdates(OnPostgres):
    """Deadlocks: two single statements lock rows in opposite orders. The third client only pauses them."""

    assumed = "atomic until it waits for a lock"
    columns = (("accounts", "id", "balance"),)
    schema = (
        "CREATE TABLE accounts (id serial PRIMARY KEY, balance int)",
        "INSERT INTO accounts (balance) VALUES (0), (0)",
    )
    settings = ("SET enable_hashjoin = off", "SET enable_mergejoin = off", "SET enable_seqscan = off")
    clients = (
        *(
            (
                f"UPDATE accounts SET balance = balance + 1 + CASE WHEN n = {last} THEN "
                "length(pg_advisory_xact_lock_shared(1)::text) ELSE 0 END "
                f"FROM unnest(ARRAY[{3 - last}, {last}]) n WHERE id = n",
            )
            for last in (1, 2)
        ),
        ("DO $$ BEGIN PERFORM pg_advisory_xact_lock(1); END $$", "COMMIT"),
    )

    def create(self, db):
        db.create_table("accounts")
        db.insert("accounts", balance=0)
        db.insert("accounts", balance=0)

    async def first(self, db):
        await db.update("accounts", add("balance", 1), where=lambda row: row.id in (1, 2))

    second = first


class DeferredForeignKey(OnPostgres):
    """Foreign Keys: a deferred key, as Django creates them, is checked by the commit."""

    columns = (("orders", "id"), ("items", "order_id"))
    schema = (
        "CREATE TABLE orders (id serial PRIMARY KEY)",
        "CREATE TABLE items (id serial PRIMARY KEY, order_id int REFERENCES orders INITIALLY DEFERRED)",
        "INSERT INTO orders DEFAULT VALUES",
    )
    clients = (
        ("INSERT INTO items (order_id) VALUES (1)", "SELECT order_id FROM items", "COMMIT"),
        ("DELETE FROM orders WHERE id = 1",),
    )

    def create(self, db):
        db.create_table("orders")
        db.create_table("items", references={"order_id": "orders"}, deferred=["order_id"])
        db.insert("orders")

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.insert("items", order_id=1)
            self.see_rows(0, await tx.select("items"), "order_id")

    async def second(self, db):
        await db.delete("orders", id=1)


class ShiftedPositions(OnPostgres):
    """Unique Constraints: one that is not deferrable is checked for each row, in the order of the heap."""

    columns = (("tasks", "id", "place"),)
    schema = (
        "CREATE TABLE tasks (id serial PRIMARY KEY, place int UNIQUE, title text)",
        "INSERT INTO tasks (place, title) VALUES (1, 'a'), (2, 'b')",
    )
    clients = (("UPDATE tasks SET title = 'c' WHERE id = 1",), ("UPDATE tasks SET place = place - 1",))

    def create(self, db):
        db.create_table("tasks", unique=["place"])
        db.insert("tasks", place=1, title="a")
        db.insert("tasks", place=2, title="b")

    async def first(self, db):
        await db.update("tasks", {"title": "c"}, id=1)

    async def second(self, db):
        await db.update("tasks", add("place", -1))


class ConditionalUpsert(OnPostgres):
    """INSERT: ON CONFLICT DO UPDATE locks its row even if its WHERE clause is false."""

    columns = (("prices", "sku", "version"),)
    schema = (
        "CREATE TABLE prices (id serial PRIMARY KEY, sku text UNIQUE, version int)",
        "INSERT INTO prices (sku, version) VALUES ('a', 5), ('b', 1)",
    )
    clients = tuple(
        (
            *(
                f"INSERT INTO prices (sku, version) VALUES ('{sku}', {version}) ON CONFLICT (sku) "
                f"DO UPDATE SET version = {version} WHERE prices.version < {version}"
                for sku in skus
            ),
            "COMMIT",
        )
        for skus, version in (("ab", 2), ("ba", 3))
    )

    def create(self, db):
        db.create_table("prices", unique=["sku"])
        db.insert("prices", sku="a", version=5)
        db.insert("prices", sku="b", version=1)

    async def publish(self, skus, version):
        async with self.db.transaction() as tx:
            for sku in skus:
                await tx.insert(
                    "prices",
                    sku=sku,
                    version=version,
                    on_conflict=lambda row: {"version": version} if row.version < version else {},
                )

    async def first(self, db):
        await self.publish("ab", 2)

    async def second(self, db):
        await self.publish("ba", 3)


class Counting(OnPostgres):
    columns = (("counters", "value"),)
    schema = (
        "CREATE TABLE counters (id serial PRIMARY KEY, value int)",
        "INSERT INTO counters (value) VALUES (0)",
    )

    def create(self, db):
        db.create_table("counters")
        db.insert("counters", value=0)

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.update("counters", add("value", 1))


class LockTimeout(Counting):
    """Client Connection Defaults: `lock_timeout` aborts a statement that waits."""

    settings = ("SET lock_timeout = '5ms'",)
    clients = (
        ("UPDATE counters SET value = value + 1", "DO $$ BEGIN PERFORM pg_sleep(0.3); END $$", "COMMIT"),
        ("UPDATE counters SET value = value + 10",),
    )

    def create(self, db):
        super().create(db)
        db.lock_waits_expire = True

    async def second(self, db):
        await db.update("counters", add("value", 10))


class IdleTimeout(Counting):
    """Client Connection Defaults: `idle_in_transaction_session_timeout` ends a session and its locks."""

    settings = ("SET idle_in_transaction_session_timeout = '200ms'",)
    clients = (
        ("UPDATE counters SET value = value + 1", "COMMIT"),
        ("DO $$ BEGIN PERFORM pg_sleep(0.6); END $$",),
    )

    def create(self, db):
        super().create(db)
        db.idle_transactions_expire = True


class AsynchronousCommit(Counting):
    """Asynchronous Commit: a crash loses a commit that was acknowledged."""

    assumed = "loses no commit"
    accepted_doubts = _ONLY_THE_SERVER_CRASHES
    crashes: int = budget("crash", 1)
    settings = ("SET synchronous_commit = off",)
    clients = (("UPDATE counters SET value = value + 1", CRASH),)

    async def first(self, db):
        await db.update("counters", add("value", 1))


# -- InnoDB


class OnMariaDB(Program):
    service = MariaDB


class InsertsAfterDelete(OnMariaDB):
    """Locks Set by Different SQL Statements: two inserts wait for the delete of their key, and deadlock."""

    columns = (("t", "id"),)
    schema = ("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
    clients = (("DELETE FROM t WHERE id = 1", "COMMIT"), *[("INSERT INTO t VALUES (1)",)] * 2)

    def create(self, db):
        db.create_table("t")
        db.insert("t", id=1)

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.delete("t", id=1)

    async def second(self, db):
        await db.insert("t", id=1)

    third = second


class SharedThenDeleted(OnMariaDB):
    """An InnoDB Deadlock Example: a reader cannot upgrade its lock past a waiting delete."""

    columns = (("t", "i"),)
    schema = ("CREATE TABLE t (i int)", "INSERT INTO t VALUES (1)")
    clients = (
        ("SELECT i FROM t WHERE i = 1 LOCK IN SHARE MODE", "DELETE FROM t WHERE i = 1", "COMMIT"),
        ("DELETE FROM t WHERE i = 1", "COMMIT"),
    )

    def create(self, db):
        db.create_table("t")
        db.insert("t", i=1)

    async def first(self, db):
        async with db.transaction() as tx:
            self.see_rows(0, await tx.select("t", i=1, for_share=True), "i")
            await tx.delete("t", i=1)

    async def second(self, db):
        async with db.transaction() as tx:
            await tx.delete("t", i=1)


class GapBeforeRange(OnMariaDB):
    """Phantom Rows: a lock of the ids above 100 also covers the gap down to 90."""

    columns = (("child", "id"),)
    schema = ("CREATE TABLE child (id int PRIMARY KEY)", "INSERT INTO child VALUES (90), (102)")
    clients = (
        ("SELECT id FROM child WHERE id > 100 FOR UPDATE", "DELETE FROM child WHERE id = 90", "COMMIT"),
        ("SELECT id FROM child WHERE id = 90 FOR UPDATE", "INSERT INTO child VALUES (95)", "COMMIT"),
    )

    def create(self, db):
        db.create_table("child")
        db.insert("child", id=90)
        db.insert("child", id=102)

    async def first(self, db):
        async with db.transaction() as tx:
            self.see_rows(0, await tx.select("child", where=lambda row: row.id > 100, for_update=True), "id")
            await tx.delete("child", id=90)

    async def second(self, db):
        async with db.transaction() as tx:
            self.see_rows(1, await tx.select("child", id=90, for_update=True), "id")
            await tx.insert("child", id=95)


class UpdateOfUnseenRows(OnMariaDB):
    """Consistent Nonlocking Reads: an update makes rows visible that the snapshot lacks."""

    columns = (("t", "c"),)
    schema = ("CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, c text)",)
    clients = (
        ("SELECT c FROM t", "UPDATE t SET c = 'cba' WHERE c = 'abc'", "SELECT c FROM t", "COMMIT"),
        ("INSERT INTO t (c) VALUES ('abc'), ('xyz')",),
    )

    def create(self, db):
        db.create_table("t")

    async def first(self, db):
        async with db.transaction() as tx:
            self.see_rows(0, await tx.select("t"), "c")
            await tx.update("t", {"c": "cba"}, c="abc")
            self.see_rows(0, await tx.select("t"), "c")

    async def second(self, db):
        async with db.transaction() as tx:
            await tx.insert("t", c="abc")
            await tx.insert("t", c="xyz")


class IndexedUpdates(OnMariaDB):
    """Transaction Isolation Levels: at read committed, only the indexed column decides what is locked."""

    columns = (("t", "b", "c"),)
    schema = (
        "CREATE TABLE t (id int PRIMARY KEY, b int, c int, INDEX (b))",
        "INSERT INTO t VALUES (1, 2, 3), (2, 2, 4), (3, 7, 7)",
    )
    settings = ("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",)
    clients = (
        ("UPDATE t FORCE INDEX (b) SET b = 3 WHERE b = 2 AND c = 3", "DELETE FROM t WHERE id = 3", "COMMIT"),
        ("DELETE FROM t WHERE id = 3", "UPDATE t FORCE INDEX (b) SET b = 4 WHERE b = 2 AND c = 4", "COMMIT"),
    )

    def create(self, db):
        db.isolation = "read committed"
        db.create_table("t", indexes=["b"])
        for b, c in ((2, 3), (2, 4), (7, 7)):
            db.insert("t", b=b, c=c)

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.update("t", {"b": 3}, b=2, c=3)
            await tx.delete("t", id=3)

    async def second(self, db):
        async with db.transaction() as tx:
            await tx.delete("t", id=3)
            await tx.update("t", {"b": 4}, b=2, c=4)


class Replace(OnMariaDB):
    """Locks Set by Different SQL Statements: REPLACE takes next-key locks in a unique index."""

    columns = (("settings", "name", "value"),)
    schema = (
        "CREATE TABLE settings (id int AUTO_INCREMENT PRIMARY KEY, name char(1) UNIQUE, value int)",
        "INSERT INTO settings (name, value) VALUES ('a', 0), ('b', 0), ('c', 0), ('d', 0)",
    )
    clients = tuple(
        (*(f"REPLACE INTO settings (name, value) VALUES ('{name}', 1)" for name in names), "COMMIT")
        for names in ("ad", "cb")
    )

    def create(self, db):
        db.create_table("settings", unique=["name"])
        for name in "abcd":
            db.insert("settings", name=name, value=0)

    async def replace(self, names):
        async with self.db.transaction() as tx:
            for name in names:
                await tx.delete("settings", name=name)
                await tx.insert("settings", name=name, value=1)

    async def first(self, db):
        await self.replace("ad")

    async def second(self, db):
        await self.replace("cb")


class InsertUnlessExists(OnMariaDB):
    """Locks Set by Different SQL Statements: INSERT ... SELECT locks its source, and reads no snapshot."""

    columns = (("jobs", "name"),)
    schema = ("CREATE TABLE jobs (id int AUTO_INCREMENT PRIMARY KEY, name text)",)
    clients = tuple(
        (
            "SELECT name FROM jobs",
            "INSERT INTO jobs (name) SELECT 'a' WHERE NOT EXISTS (SELECT 1 FROM jobs WHERE name = 'a')",
            "COMMIT",
        )
        for _ in range(2)
    )

    def create(self, db):
        db.create_table("jobs")

    async def enqueue(self, client):
        async with self.db.transaction() as tx:
            self.see_rows(client, await tx.select("jobs"), "name")
            if not await tx.select("jobs", name="a", for_share=True):
                await tx.insert("jobs", name="a")

    async def first(self, db):
        await self.enqueue(0)

    async def second(self, db):
        await self.enqueue(1)


class FailedCheck(OnMariaDB):
    """Locks Set by Different SQL Statements: the check of a foreign key keeps its locks even if it fails."""

    columns = (("orders", "id"), ("items", "order_id"))
    schema = (
        "CREATE TABLE orders (id int PRIMARY KEY)",
        "CREATE TABLE items (id int PRIMARY KEY, order_id int REFERENCES orders (id))",
        "INSERT INTO orders VALUES (1)",
    )
    clients = tuple(
        (f"INSERT IGNORE INTO items VALUES ({n}, {n})", f"INSERT INTO orders VALUES ({n})", "COMMIT")
        for n in (2, 3)
    )

    def create(self, db):
        db.create_table("orders")
        db.create_table("items", references={"order_id": "orders"})
        db.insert("orders")

    async def order(self, number):
        async with self.db.transaction() as tx:
            await tx.insert("items", id=number, order_id=number, on_conflict="ignore")
            await tx.insert("orders", id=number)

    async def first(self, db):
        await self.order(2)

    async def second(self, db):
        await self.order(3)


class Numbering(OnMariaDB):
    columns = (("t", "id", "i"),)
    schema = (
        "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, i int UNIQUE)",
        "INSERT INTO t (i) VALUES (1)",
    )

    def create(self, db):
        db.create_table("t", unique=["i"])
        db.insert("t", i=1)


class GeneratedIds(Numbering):
    """AUTO_INCREMENT: the id 0 is replaced, an upsert uses up an id, and a larger one moves the counter."""

    clients = (
        ("INSERT INTO t (i) VALUES (1) ON DUPLICATE KEY UPDATE i = 1", "INSERT INTO t VALUES (0, 2)"),
        ("INSERT INTO t VALUES (10, 3)", "ROLLBACK"),
    )

    async def first(self, db):
        await db.insert("t", i=1, on_conflict={"i": 1})
        await db.insert("t", id=0, i=2)

    async def second(self, db):
        tx = db.transaction()
        await tx.insert("t", id=10, i=3)
        await tx.rollback()


class CounterAfterRestart(Numbering):
    """AUTO_INCREMENT Handling in InnoDB: after a restart, the id of an ignored insert moves the counter."""

    assumed = "the next generated id"
    accepted_doubts = _ONLY_THE_SERVER_CRASHES
    crashes: int = budget("crash", 1)
    clients = (
        (
            "INSERT IGNORE INTO t VALUES (100, 1)",
            "INSERT INTO t (i) VALUES (2)",
            CRASH,
            "INSERT INTO t (i) VALUES (3)",
        ),
    )

    async def first(self, db):
        await db.insert("t", id=100, i=1, on_conflict="ignore")
        await db.insert("t", i=2)
        await db.insert("t", i=3)


class UnflushedCommit(Numbering):
    """InnoDB System Variables: with `innodb_flush_log_at_trx_commit = 0`, a crash loses commits."""

    assumed = "loses no commit"
    accepted_doubts = _ONLY_THE_SERVER_CRASHES
    crashes: int = budget("crash", 1)
    settings = ("SET GLOBAL innodb_flush_log_at_trx_commit = 0, GLOBAL innodb_flush_log_at_timeout = 2700",)
    clients = (("INSERT INTO t (i) VALUES (2)", CRASH),)

    async def first(self, db):
        await db.insert("t", i=2)


class HalfATransfer(OnMariaDB):
    """InnoDB Error Handling: a lock wait timeout undoes only its statement, so a commit keeps the rest."""

    columns = (("accounts", "id", "balance"),)
    schema = (
        "CREATE TABLE accounts (id int PRIMARY KEY, balance int)",
        "INSERT INTO accounts VALUES (1, 5), (2, 5)",
    )
    settings = ("SET SESSION innodb_lock_wait_timeout = 0",)
    goes_on = True
    clients = (
        (
            "UPDATE accounts SET balance = balance - 1 WHERE id = 1",
            "UPDATE accounts SET balance = balance + 1 WHERE id = 2",
            "COMMIT",
        ),
        ("SELECT balance FROM accounts WHERE id = 2 FOR UPDATE", "COMMIT"),
    )

    def create(self, db):
        db.lock_waits_expire = True
        db.create_table("accounts")
        db.insert("accounts", balance=5)
        db.insert("accounts", balance=5)

    async def first(self, db):
        async with db.transaction() as tx:
            await tx.update("accounts", add("balance", -1), id=1)
            await self._report_error(0, tx.update("accounts", add("balance", 1), id=2))

    async def second(self, db):
        async with db.transaction() as tx:
            self.see_rows(1, await tx.select("accounts", id=2, for_update=True), "balance")


class OwnParent(OnMariaDB):
    """FOREIGN KEY Constraints: InnoDB checks row by row, so a row that refers to itself cannot be deleted."""

    columns = (("tree", "id", "parent"),)
    schema = (
        "CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree (id))",
        "INSERT INTO tree VALUES (1, 1), (2, NULL), (3, 2)",
    )
    clients = (("DELETE FROM tree WHERE id = 1",), ("DELETE FROM tree WHERE id > 1",))

    def create(self, db):
        db.create_table("tree", references={"parent": "tree"})
        for parent in (1, None, 2):
            db.insert("tree", parent=parent)

    async def first(self, db):
        await db.delete("tree", id=1)

    async def second(self, db):
        await db.delete("tree", where=lambda row: row.id > 1)


PROGRAMS = {
    "postgres": [
        InvisibleConflict,
        SumsOfClasses,
        ClosedBatch,
        TableLock,
        Savepoint,
        CrossingUpdates,
        DeferredForeignKey,
        ShiftedPositions,
        ConditionalUpsert,
        LockTimeout,
        IdleTimeout,
        AsynchronousCommit,
    ],
    "mariadb": [
        InsertsAfterDelete,
        SharedThenDeleted,
        GapBeforeRange,
        UpdateOfUnseenRows,
        IndexedUpdates,
        Replace,
        InsertUnlessExists,
        FailedCheck,
        GeneratedIds,
        CounterAfterRestart,
        UnflushedCommit,
        HalfATransfer,
        OwnParent,
    ],
}
