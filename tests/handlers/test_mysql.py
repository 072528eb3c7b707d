"""Handlers on real servers of MariaDB and MySQL."""

import struct
import subprocess
import sys
import uuid
from contextlib import suppress
from functools import partial
from urllib.parse import urlsplit

import pymysql
import pytest
import sqlalchemy
from pymysql.constants import CLIENT, COMMAND, ER

from dscheck import DscheckError
from dscheck.recording.systems.databases.mariadb import MariaDB, MySQL
from dscheck.testing import concurrently, database
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.mysql import store
from dscheck.testing.handlers.databases.relay import get_relay
from faults.recording.available import started_open, system_param
from handlers.checks import fails, is_refused, passes

PASSWORD = uuid.uuid4().hex
STOCK = "CREATE TABLE stock (id int PRIMARY KEY, items int); INSERT INTO stock VALUES (1, 5), (2, 5)"
only_mariadb = pytest.mark.parametrize("server", [system_param("mariadb")], indirect=True)


def connect(url, **options):
    parts = urlsplit(url)
    login = {"user": parts.username, "password": parts.password, "database": parts.path[1:] or None}
    options |= {"client_flag": CLIENT.MULTI_STATEMENTS, "ssl_disabled": True}
    return pymysql.connect(host=parts.hostname, port=parts.port, **login, **options)


def run(connection, statement):
    """Return the first column of the first result."""
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return [row[0] for row in cursor]


def sql(url, statement):
    with connect(url, autocommit=True) as connection:
        return run(connection, statement)


def call(db, method):
    with get_relay().lock():
        return getattr(open_store(db), method)()


@pytest.fixture(scope="module", params=[system_param("mariadb"), system_param("mysql")])
def server(request):
    """A server that stands for a user's."""
    settings = {"performance-schema": "ON", "auto-generate-certs": "ON"}
    with (
        started_open(MySQL, settings=settings)
        if request.param == "mysql"
        else started_open(MariaDB) as system
    ):
        sql(system.url, f"CREATE USER ann@localhost IDENTIFIED BY '{PASSWORD}'")
        sql(system.url, "GRANT PROCESS, CREATE USER ON *.* TO ann@localhost")
        sql(system.url, "GRANT SELECT ON performance_schema.* TO ann@localhost")
        sql(system.url, "GRANT ALL ON `dscheck%`.* TO ann@localhost WITH GRANT OPTION")
        sql(system.url, "SET GLOBAL local_infile = ON")
        sql(system.url, f"CREATE DATABASE theirs; USE theirs; {STOCK}")
        yield system


def build_url(server, password):
    return server.url.partition("?")[0].replace("root:", f"ann:{password}")


@pytest.fixture
def db(server):
    with database(build_url(server, PASSWORD)) as db:
        sql(db.url, STOCK)
        yield db


def sell(db, start="DO 0", suffix=""):
    with connect(db.url) as connection:
        run(connection, start)
        [items] = run(connection, f"SELECT items FROM stock WHERE id = 1 {suffix}")
        run(connection, f"UPDATE stock SET items = {items - 1} WHERE id = 1")
        connection.commit()


def twice(handler, *arguments, **options):
    return lambda: concurrently(*[partial(handler, *arguments, **options)] * 2)


def test_private_server(server):
    with database(server.name) as db:
        assert ("MariaDB" in sql(db.url, f"SELECT VERSION(); {STOCK}")[0]) == (server.name == "mariadb")
        assert "UPDATE stock SET items = 4" in fails(twice(sell, db), db)
        assert passes(twice(sell, db, suffix="FOR UPDATE"), db, schedules=15)


def test_mariadb_does_not_replace_a_missing_mysql(monkeypatch):
    monkeypatch.setattr(store, "_is_installed", lambda launcher: launcher is MariaDB)
    with pytest.raises(DscheckError, match="install mysql-server"):
        open_store(database("mysql"))


@pytest.mark.parametrize("start", ["LOCK TABLES stock WRITE", "SELECT GET_LOCK('stock', 600)"])
def test_table_and_named_locks_exclude(db, start):
    assert passes(twice(sell, db, start), db, schedules=15)


@pytest.mark.parametrize("start", ["BEGIN", "LOCK TABLES stock WRITE"])
def test_blocked_statement_may_have_binary_data(db, start):
    read = b"SELECT id FROM stock WHERE _binary'\xff\x81' <> '' FOR UPDATE"

    def hold():
        sql(db.url, f"{start}; DELETE FROM stock WHERE id = 1; COMMIT")

    assert passes(lambda: concurrently(hold, partial(sql, db.url, read)), db)


def test_waiters_queue_for_a_row(db):
    assert passes(lambda: concurrently(*[partial(sell, db, suffix="FOR UPDATE")] * 3), db, schedules=20)


def test_deadlock_needs_a_retry(db):
    attempt = partial(sell, db, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")

    def retry():
        while True:
            with suppress(pymysql.OperationalError):
                return attempt()

    [report] = {fails(twice(attempt), db) for _ in range(3)}
    assert "Deadlock found" in report
    assert passes(twice(retry), db, schedules=20)


def test_gap_locks_do_not_depend_on_earlier_schedules(db):
    def create():
        with connect(db.url) as connection:
            if not run(connection, "SELECT id FROM stock WHERE id = 3 FOR UPDATE"):
                run(connection, "INSERT INTO stock VALUES (3, 0); COMMIT")

    assert "Deadlock found" in fails(twice(create), db)


@pytest.mark.parametrize(
    "scripts",
    [
        (
            "DO GET_LOCK('a', 600); SELECT GET_LOCK('b', 600)",
            "DO GET_LOCK('b', 600); SELECT GET_LOCK('a', 600)",
        ),
        ("BEGIN; SELECT * FROM stock; DELETE FROM stock; COMMIT", "ALTER TABLE stock MODIFY items bigint"),
    ],
    ids=["named", "metadata"],
)
def test_deadlock_without_rows(db, scripts):
    assert "Deadlock found" in fails(
        lambda: concurrently(*(partial(sql, db.url, text) for text in scripts)), db
    )


@pytest.mark.parametrize(
    ("held", "wanted"),
    [
        ("DELETE FROM stock WHERE id = 2", "SELECT id FROM stock FOR UPDATE"),
        ("DELETE FROM stock WHERE id = 2", "UPDATE stock SET items = 0"),
        ("DELETE FROM stock WHERE id = 2", "SELECT id FROM stock FOR UPDATE NOWAIT"),
        ("LOCK TABLES stock WRITE", "SELECT id FROM stock"),
        ("DO GET_LOCK('a', 0)", "SELECT GET_LOCK('a', 1)"),
    ],
)
def test_timeout_is_that_of_a_direct_connection(server, db, held, wanted):
    def time_out(url):
        with connect(url) as holder, connect(url) as waiter, waiter.cursor() as cursor:
            run(holder, held)
            run(waiter, "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1; INSERT INTO log VALUES (1)")
            try:
                result = cursor.execute(wanted), cursor.fetchall(), cursor.description
            except pymysql.Error as error:
                result = error.args
            run(holder, "ROLLBACK; UNLOCK TABLES; DO RELEASE_ALL_LOCKS()")
            return result, run(waiter, "SELECT items FROM stock UNION ALL SELECT * FROM log; ROLLBACK")

    def body():
        assert (
            concurrently(partial(time_out, db.url), partial(sql, db.url, "SELECT * FROM log"))[0] == expected
        )

    sql(db.url, "CREATE TABLE log (a int)")
    expected = time_out(server.url.replace("/?", f"/{db.name}?"))
    assert passes(body, db, schedules=3)


def test_replies_are_those_of_a_direct_connection(server, db):
    def list_replies(url):
        replies = []
        with connect(url, charset="latin1") as connection, connection.cursor() as cursor:
            cursor.execute("SELECT '', 'é', NULL, 1/0; DELETE FROM stock; CALL two(); ROLLBACK; DO x; DO 1")
            with suppress(pymysql.OperationalError):
                while not replies or cursor.nextset():
                    replies.append(
                        (cursor.rowcount, cursor.fetchall(), cursor.description, connection.server_status)
                    )
            return replies, run(connection, "SHOW ERRORS"), run(connection, "SELECT REPEAT('a', 300000)")

    sql(db.url, "CREATE PROCEDURE two() BEGIN SELECT 1; SELECT 2; END")
    assert list_replies(db.url) == list_replies(server.url.replace("/?", f"/{db.name}?"))


def test_prepared_statement_is_shown_with_its_parameters(db):
    def read():
        with connect(db.url) as connection:
            connection._execute_command(COMMAND.COM_STMT_PREPARE, "SELECT items, 'a' FROM stock WHERE id = ?")
            packets = [connection._read_packet() for _ in range(6)]
            statement_id = packets[0].get_bytes(1, 4)
            parameters = struct.pack("<xIxBHi", 1, 1, 3, 2)
            connection._execute_command(COMMAND.COM_STMT_EXECUTE, statement_id + parameters)
            assert not [connection._read_packet() for _ in range(6)]

    report = fails(twice(read), db)
    assert "id = 2" in report
    assert "(5, 'a')" in report


def test_pool_and_generated_ids(db):
    def order():
        with engine.begin() as connection:
            insert = partial(connection.exec_driver_sql, "INSERT INTO orders (parent) VALUES (%s)")
            return insert((insert((None,)).lastrowid,)).lastrowid

    def body():
        with engine.connect() as reader:
            assert not reader.exec_driver_sql("SELECT * FROM orders").all()
            concurrently(order, order)

    sql(db.url, "CREATE TABLE orders (id serial, parent int, at datetime(6) DEFAULT NOW(6))")
    engine = sqlalchemy.create_engine(db.url.replace("mysql", "mysql+pymysql", 1), pool_pre_ping=True)
    assert passes(body, db, schedules=10) == passes(body, db, schedules=10)
    engine.dispose()


@pytest.mark.parametrize("fault", ["crash", "lose_replies"])
def test_retry_needs_an_idempotent_statement(db, fault):
    def create_body(value):
        return twice(sql, db.url, f"BEGIN; UPDATE stock SET items = {value}; COMMIT")

    assert "COMMIT" in fails(create_body("items - 1"), db, **{fault: True})
    assert passes(create_body("0"), db, schedules=20, **{fault: True})


SCHEMA = """
CREATE TABLE `Old parts` (
    id serial, stock int, twice int AS (2 * stock), data blob,
    FOREIGN KEY (stock) REFERENCES stock (id) ON DELETE CASCADE
);
CREATE TABLE log (id serial, at timestamp(6) DEFAULT NOW(6), hidden int DEFAULT 1 INVISIBLE);
CREATE VIEW view_b AS SELECT * FROM stock;
CREATE VIEW view_a AS SELECT * FROM view_b;
CREATE TRIGGER audit AFTER INSERT ON `Old parts` FOR EACH ROW INSERT INTO log (hidden) VALUES (2);
CREATE FUNCTION wipe() RETURNS int BEGIN DELETE FROM log; RETURN 1; END;
INSERT INTO `Old parts` (stock, data) VALUES (1, x'ff00'), (2, NULL), (2, '');
DELETE FROM `Old parts` WHERE id = 3
"""
CHANGES = (
    "DELETE FROM view_a",
    "INSERT INTO `Old parts` (stock) VALUES (1)",
    "SELECT wipe()",
    "RENAME TABLE stock TO renamed",
    "ALTER TABLE log ADD other int; CREATE TABLE new (a int); DROP TRIGGER audit",
    "DROP VIEW view_a, view_b; DROP FUNCTION wipe; DROP TABLE `Old parts`",
    "SET @text = CONCAT('TRUNCATE l', 'og'); PREPARE dynamic FROM @text; EXECUTE dynamic",
)


def test_schema_and_data_are_restored(db):
    def dump():
        queries = ["SHOW TABLES", "SHOW CREATE FUNCTION wipe", "SELECT hidden FROM log"]
        for name in sql(db.url, "SHOW TABLES"):
            queries += [f"SHOW CREATE TABLE `{name}`", f"SELECT * FROM `{name}`"]
        return [open_store(db)._snapshot._run(query) for query in queries], sql(db.url, "SHOW TRIGGERS")

    sql(db.url, SCHEMA)
    saved = dump()
    call(db, "save")
    tables = call(db, "read")
    assert {"id": 1, "stock": 1, "twice": 2, "data": b"\xff\0"} in [table.rows[0] for table in tables]
    for change in CHANGES:
        sql(db.url, change)
        assert call(db, "read") != tables, change
        call(db, "restore")
        assert dump() == saved, change


@only_mariadb
def test_sequence_is_restored(db):
    sql(db.url, "CREATE SEQUENCE ids; DO NEXTVAL(ids)")
    call(db, "save")
    [first] = sql(db.url, "SELECT NEXTVAL(ids)")
    call(db, "skip_ids")
    assert sql(db.url, "SELECT NEXTVAL(ids)")[0] > first + 100
    call(db, "restore")
    assert sql(db.url, "SELECT NEXTVAL(ids)") == [first]


def test_uncommitted_fixture_is_refused(db):
    with connect(db.url) as connection:
        run(connection, "DELETE FROM stock")
        assert "commit them" in is_refused(twice(sell, db), db)


def test_url_keeps_clients_from_other_data(server, db):
    for statement in ("USE theirs", "DROP DATABASE `theirs`", "CREATE DATABASE theirs_too"):
        assert "theirs" in is_refused(partial(sql, db.url, statement), db)
    assert "use db.name" in is_refused(partial(connect, db.url.rpartition("/")[0] + "/theirs"), db)
    for statement in ("DELETE FROM theirs.stock", "SET GLOBAL max_connections = 99"):
        with pytest.raises(pymysql.OperationalError, match="denied"):
            sql(db.url, statement)
    name = db.name
    db.close()
    assert name not in sql(server.url, "SHOW DATABASES") + sql(server.url, "SELECT user FROM mysql.user")
    assert sql(server.url, "SELECT items FROM theirs.stock") == [5, 5]


@only_mariadb
def test_url_keeps_clients_from_a_public_database(server):
    sql(server.url, f"CREATE DATABASE test; USE test; {STOCK}; GRANT ALL ON test.* TO PUBLIC")
    with database(build_url(server, PASSWORD)) as db:
        assert "'test'" in is_refused(partial(sql, db.url, "DELETE FROM `test` . stock"), db)
    assert sql(server.url, "SELECT items FROM test.stock; DROP DATABASE test") == [5, 5]


def test_url_has_its_own_password(server, db):
    with pytest.raises(pymysql.OperationalError, match=str(ER.ACCESS_DENIED_ERROR)):
        connect(db.url.replace(db.password, PASSWORD))
    with pytest.raises(DscheckError, match="Access denied") as caught:
        open_store(database(build_url(server, f"{PASSWORD}x")))
    assert PASSWORD not in db.url + str(caught.getrepr(funcargs=True, showlocals=True))


def test_load_data_local(db, tmp_path):
    def load(id):
        (file := tmp_path / f"it's {id}.tsv").write_text(f"{id}\t1\n" + f"{id}0\t2\n")
        with connect(db.url, local_infile=True, autocommit=True) as connection, connection.cursor() as cursor:
            with pytest.raises(pymysql.ProgrammingError):
                cursor.execute("LOAD DATA LOCAL INFILE %s INTO TABLE missing", [str(file)])
            return cursor.execute("LOAD DATA LOCAL INFILE %s INTO TABLE stock", [str(file)])

    def body():
        assert concurrently(partial(load, 3), partial(load, 4)) == [2, 2]
        assert sql(db.url, "SELECT id FROM stock ORDER BY id") == [1, 2, 3, 4, 30, 40]

    passes(body, db, schedules=10)


def test_sigterm_removes_the_database_and_its_account(server):
    script = (
        "import signal, sys; from dscheck.testing import database; "
        "print(database(sys.argv[1]).name, flush=True); signal.raise_signal(signal.SIGTERM)"
    )
    ended = subprocess.run(
        [sys.executable, "-c", script, build_url(server, PASSWORD)], capture_output=True, text=True
    )
    name = ended.stdout.strip()
    assert name.startswith("dscheck_")
    assert ended.returncode
    assert name not in sql(server.url, "SHOW DATABASES") + sql(server.url, "SELECT user FROM mysql.user")
