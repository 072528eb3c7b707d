"""PostgreSQL by a URL: the relay is transparent, the data is restored, and the server is left alone."""

import asyncio
import socket
import subprocess
from contextlib import closing

import asyncpg
import psycopg
import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import build_user_options
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.lookup import database
from dscheck.testing.handlers.databases.postgres import messages
from dscheck.testing.handlers.databases.postgres.messages import SYNC, Message, Reply, Sent, build_query
from dscheck.testing.handlers.databases.relay import get_relay
from faults.recording.available import started_open

pytestmark = pytest.mark.server
PASSWORD = "opensesame"


@pytest.fixture(scope="module")
def server():
    """It offers TLS, and `ann` needs a password."""
    with started_open(Postgres, settings={"max_connections": "50", "deadlock_timeout": "1s"}) as system:
        data = system.folder / "postgres"
        (data / "pg_hba.conf").write_text(
            "host all ann samehost scram-sha-256\nhost all all samehost trust\n"
        )
        command = "openssl req -x509 -nodes -subj /CN=test -keyout server.key -out server.crt"
        subprocess.run(
            command.split(), cwd=data, check=True, capture_output=True, **build_user_options("postgres")
        )
        system.run_once(
            "SET password_encryption = 'scram-sha-256'; CREATE USER bob;"
            f"CREATE USER ann CREATEDB PASSWORD '{PASSWORD}'"
        )
        system.run_once("ALTER SYSTEM SET ssl = on")
        system.servers[0].stop(system.stop_signal)
        system.restart()
        yield system


def url_of(server, login=f"ann:{PASSWORD}"):
    return server.url.replace("postgres@", f"{login}@")


@pytest.fixture
def db(server, request):
    with database(url_of(server, f"{getattr(request, 'param', 'ann')}:{PASSWORD}")) as db:
        yield db


as_both_users = pytest.mark.parametrize("db", ["postgres", "ann"], indirect=True)


def call(db, method):
    store = open_store(db)
    with get_relay().lock():
        return getattr(store, method)()


def run(db, sql):
    with psycopg.connect(db.url, autocommit=True) as connection:
        cursor = connection.execute(sql)
        return cursor.fetchall() if cursor.description else None


def extended(*statements):
    """Return a pipeline without its Sync."""
    return [
        one for sql in statements for one in (*messages.build_parse("", sql), *messages.build_execute(""))
    ]


def simple(*statements):
    return list(map(build_query, statements))


def transcribe(url, sent):
    """Return the raw replies to messages, and to a final read."""
    with closing(psycopg.connect(url, autocommit=True, sslmode="disable")) as connection:
        connection.execute("TRUNCATE t")
        with socket.socket(fileno=socket.dup(connection.fileno())) as raw:
            raw.settimeout(60)
            raw.sendall(messages.encode([*sent, *simple("COMMIT", "TABLE t"), Message(Sent.TERMINATE)]))
            buffer = bytearray().join(iter(lambda: raw.recv(65536), b""))
    return list(iter(lambda: messages.take_message(buffer), None))


INSERT = "INSERT INTO t VALUES (1) RETURNING a"
COPY = [Message(Sent.COPY_DATA, b"5\n"), Message(Sent.COPY_DONE)]
CONVERSATIONS = [
    simple("", ";", INSERT, INSERT, "INSERT INTO t VALUES ($1)", "VACUUM t", "LOCK t"),
    simple(f"{INSERT}; SELECT 'é'; SELECT nothing; SELECT 2", f"{INSERT}; {INSERT}"),
    simple(f"BEGIN; {INSERT}; COMMIT; SELECT FROM FROM"),
    simple(f"BEGIN; {INSERT}; COMMIT; DELETE FROM t; SELECT 1 / 0"),
    simple(f"{INSERT}; BEGIN; SELECT 1", "ROLLBACK", f"{INSERT}; SAVEPOINT a", f"{INSERT}; COMMIT; VACUUM"),
    simple("SET LOCAL work_mem = 99; LOCK t; SHOW work_mem", "SHOW work_mem"),
    simple("BEGIN READ ONLY", "SET LOCAL timezone = 'CET'", "SAVEPOINT a", INSERT, "ROLLBACK TO a"),
    simple("BEGIN ISOLATION LEVEL SERIALIZABLE", INSERT, "SHOW transaction_isolation"),
    simple("BEGIN", "SAVEPOINT a", "SET TRANSACTION READ ONLY", "TABLE t", "ROLLBACK TO a", INSERT),
    simple("SET lock_timeout = '90s'", INSERT, "TABLE t", "BEGIN", "LOCK t", "SHOW lock_timeout"),
    simple("LISTEN a", "NOTIFY a, 'b'", "UNLISTEN *", "DISCARD ALL"),
    simple("DO $$ BEGIN INSERT INTO t VALUES (1); COMMIT; RAISE NOTICE 'done'; END $$"),
    [*simple("COPY t FROM STDIN"), *COPY, *simple("COPY t TO STDOUT")],
    [*simple("COPY t FROM STDIN"), Message(Sent.COPY_DATA, b"x\n"), *COPY],
    [*extended("COPY t FROM STDIN")[:-1], SYNC, *COPY, SYNC],
    [*extended(INSERT, INSERT), SYNC, *extended(INSERT, "SELECT 1 / 0", INSERT), SYNC],
    [*extended(INSERT, "BEGIN", "TABLE t", "COMMIT AND CHAIN", "DELETE FROM t", "ROLLBACK"), SYNC],
    [*extended("BEGIN", "oops", "ROLLBACK"), SYNC, *extended(INSERT), SYNC],
    [*extended("VACUUM t"), SYNC, *extended(INSERT), *simple("DELETE FROM t")],
    [*simple("BEGIN"), *messages.build_parse("", INSERT), SYNC, *messages.build_execute(""), SYNC],
]


def test_replies_are_those_of_a_direct_connection(server, db):
    def without_pids(replies):
        return [(chr(kind), body[4:] if kind == Reply.NOTIFICATION else body) for kind, body in replies]

    run(db, "CREATE TABLE t (a int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    direct = url_of(server).removesuffix("postgres") + db.name
    for sent in CONVERSATIONS:
        assert without_pids(transcribe(db.url, sent)) == without_pids(transcribe(direct, sent)), sent


def test_large_messages(db):
    text = "x" * 5_000_000
    with psycopg.connect(db.url) as connection:
        assert connection.execute("SELECT %s::text", [text]).fetchone() == (text,)


def test_a_reused_backend_is_like_a_new_one(db):
    state = "SELECT current_setting('work_mem'), current_setting('app.user', true), to_regclass('t')"
    fresh, pid = run(db, state), run(db, "SELECT pg_backend_pid()")
    run(db, "SET work_mem = 99; CREATE TEMP TABLE t ()")
    assert (run(db, state), run(db, "SELECT pg_backend_pid()")) == (fresh, pid)
    run(db, "SELECT set_config('app.user', 'ann', false)")
    assert run(db, state) == fresh
    with psycopg.connect(db.url, options="-c work_mem=77") as connection:
        assert connection.execute(state).fetchone()[0] == "77kB"
    run(db, f"ALTER DATABASE {db.name} SET work_mem = 88")
    assert run(db, state)[0][0] == "88kB"


SCHEMA = """
    CREATE EXTENSION citext; CREATE SCHEMA shop;
    CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE pair AS (a int, b text);
    CREATE DOMAIN n int CHECK (VALUE > 0);
    CREATE TABLE a (
        id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, t citext, b int, m mood[], j json, f float8,
        twice int GENERATED ALWAYS AS (2 * id) STORED
    );
    CREATE TABLE shop."B" (id serial PRIMARY KEY, a int REFERENCES a DEFERRABLE INITIALLY DEFERRED, p pair);
    ALTER TABLE a ADD FOREIGN KEY (b) REFERENCES shop."B";
    CREATE TABLE log (id serial PRIMARY KEY, a int REFERENCES a) PARTITION BY RANGE (id);
    CREATE TABLE log1 PARTITION OF log DEFAULT;
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN INSERT INTO log (a) VALUES (NEW.id); RETURN NEW; END $$;
    CREATE TRIGGER note AFTER INSERT ON a FOR EACH ROW EXECUTE FUNCTION note();
    INSERT INTO a (t, m, j, f) VALUES ('it''s \\ "é"', '{ok}', 'null', 0.1), (NULL, NULL, NULL, 'inf');
    INSERT INTO shop."B" (a, p) VALUES (2, (1, 'x')); UPDATE a SET b = 1 WHERE id = 1;
    CREATE VIEW v AS TABLE a; CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM a
"""


@as_both_users
@pytest.mark.parametrize(
    "body",
    [
        "INSERT INTO a (t) VALUES ('new'); UPDATE a SET f = 2 WHERE id = 2; REFRESH MATERIALIZED VIEW total",
        "TRUNCATE a RESTART IDENTITY CASCADE",
        "DELETE FROM log",
        "ALTER TABLE a ADD c serial, ADD UNIQUE (t), ADD CHECK (id > 0); CREATE INDEX i ON log (a);"
        "ALTER TABLE log ADD d int DEFAULT 1; CREATE TABLE log2 PARTITION OF log FOR VALUES FROM (8) TO (9);"
        "CREATE TABLE c (a int REFERENCES a); CREATE POLICY p ON a USING (true);"
        "CREATE TRIGGER again AFTER UPDATE ON a FOR EACH ROW EXECUTE FUNCTION note(); UPDATE a SET f = 1",
    ],
    ids=["write", "truncate", "delete", "extend"],
)
def test_saved_data_is_restored_in_its_order(db, body):
    def dump():
        return [run(db, f"SELECT r::text FROM {name} r") for name in ("a", 'shop."B"', "log", "total")]

    run(db, SCHEMA)
    before, outcomes = dump(), []
    call(db, "save")
    saved = call(db, "read")
    for _ in range(2):
        run(db, body)
        outcomes.append(call(db, "read"))
        call(db, "restore")
        assert (dump(), call(db, "read")) == (before, saved)
    assert outcomes[0] == outcomes[1] != saved
    with pytest.raises(psycopg.errors.ForeignKeyViolation):
        run(db, "DELETE FROM a")


@as_both_users
def test_new_objects_are_dropped(db):
    call(db, "save")
    with psycopg.connect(db.url, autocommit=True) as pooled:
        for _ in range(2):
            pooled.execute(
                f"{SCHEMA}; SELECT lo_create(7); CREATE TEMP TABLE scratch (id serial PRIMARY KEY)"
            )
            pooled.execute(f"ALTER DATABASE {db.name} SET work_mem = 88")
            assert run(db, "SHOW work_mem") == [("88kB",)]
            assert [table.name for table in call(db, "read")] == ["a", "shop.B", "log1", "total"]
            call(db, "restore")
            assert call(db, "read") == []
            assert run(db, "SHOW work_mem") == [("4MB",)]


def test_cached_statements_survive_new_types(db):
    async def repeat():
        with psycopg.connect(db.url, autocommit=True, prepare_threshold=0) as first:
            second = await asyncpg.connect(db.url)
            for _ in range(3):
                run(db, "CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (m mood)")
                assert first.execute("INSERT INTO t VALUES (%s) RETURNING m", ["ok"]).fetchone() == ("ok",)
                async with second.transaction():
                    assert await second.fetchval("SELECT m FROM t WHERE m = ANY($1)", ["ok"]) == "ok"
                call(db, "restore")
            await second.close()

    call(db, "save")
    asyncio.run(repeat())


def test_a_client_that_was_left_in_a_transaction_gets_a_new_one(db):
    run(db, "CREATE TABLE t (a int)")
    call(db, "save")
    with psycopg.connect(db.url) as connection:
        connection.execute("LOCK t; INSERT INTO t VALUES (1); SELECT pg_advisory_lock(1)")
        with pytest.raises(DscheckError, match="cannot read t, which an open transaction has locked"):
            call(db, "read")
        call(db, "restore")
        connection.execute("INSERT INTO t VALUES (2)")
        assert run(db, "SELECT count(*), pg_try_advisory_lock(1) FROM t") == [(0, True)]
        with pytest.raises(DscheckError, match="uncommitted writes"):
            call(db, "save")


def test_ids_are_skipped_by_different_amounts(db):
    run(db, "CREATE SEQUENCE a; CREATE SEQUENCE b")
    call(db, "save")
    call(db, "skip_ids")
    [ids] = run(db, "SELECT 1, nextval('a'), nextval('b')")
    assert len(set(ids)) == 3
    call(db, "restore")
    assert run(db, "SELECT nextval('a'), nextval('b')") == [(1, 1)]


def test_changes_that_cannot_be_undone_are_errors(db):
    run(db, "CREATE TABLE t (a int); CREATE TYPE mood AS ENUM ()")
    for change, name in [
        ("ALTER TABLE t ALTER a SET DEFAULT 1", "column a of table t"),
        ("ALTER TYPE mood ADD VALUE 'ok'", "type mood"),
        ("DROP TABLE t; CREATE TABLE t ()", "table t"),
    ]:
        call(db, "save")
        run(db, change)
        with pytest.raises(DscheckError, match=f"the {name}, which dscheck cannot undo"):
            call(db, "restore")


def test_the_rest_of_the_server_is_left_alone(server):
    server.run_once("CREATE DATABASE shop OWNER ann")
    before = server.run_once("SELECT datname FROM pg_database")
    with database(url_of(server)) as db:
        assert PASSWORD not in db.url
        with pytest.raises(psycopg.Error, match="outside of dscheck's database"):
            run(db, "DROP DATABASE shop")
        with pytest.raises(psycopg.Error, match="names the database 'shop'"):
            psycopg.connect(db.url, dbname="shop")
        with pytest.raises(psycopg.Error, match="password authentication failed"):
            psycopg.connect(db.url, password="wrong")
        left_open = psycopg.connect(db.url)
        left_open.execute("CREATE TABLE t ()")
    left_open.close()
    assert server.run_once("SELECT datname FROM pg_database") == before


@pytest.mark.parametrize(
    ("login", "query", "message"),
    [
        ("ann:wrong", "", "password authentication failed"),
        ("ann:%zz", "", "not a valid URL"),
        ("bob:", "", "ALTER ROLE bob CREATEDB"),
        ("ann:", "?sslmode=require", "cannot encrypt"),
    ],
)
def test_a_refusal_shows_no_password(server, login, query, message):
    with pytest.raises(DscheckError, match=message) as caught:
        open_store(database(url_of(server, login + PASSWORD) + query))
    assert PASSWORD not in str(caught.getrepr(funcargs=True, showlocals=True))
