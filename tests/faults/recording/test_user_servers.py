"""A user's own SQL server, given by a URL. Its dump must be unchanged after every test."""

from __future__ import annotations

import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from urllib.parse import quote, urlsplit

import pytest

from dscheck import read
from dscheck.common.errors import DscheckError
from dscheck.recording.matrix import table
from dscheck.recording.processes import descendants, find_program, wait_until
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.databases.postgres import require_one_transaction
from dscheck.recording.systems.databases.sql import Database, SqlSession
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.systems.databases.statements import POSTGRES_QUOTED, refuse_schema_change
from dscheck.recording.systems.urls import find_mariadb_login
from dscheck.recording.workloads import WORKLOADS, load_workload_class
from faults.recording.available import started_open, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.pgbouncer import pgbouncer
from support.command import dscheck, popen

PASSWORD = "zebra@qu/ux#7 é"
IGNORE_OPTIONS = "ignore_startup_parameters = options"
WORKLOAD = """
from dscheck.recording.workloads.workload import Workload

class Mine(Workload):
    tables = ("DROP TABLE IF EXISTS test", "CREATE TABLE test (value INTEGER)", "INSERT INTO test VALUES (0)")
    header = {"datatype": "counter"}

    def act(self, client):
        client.session.run("DELETE FROM registers")  # outside a transaction
        with client.call("inc", 1):
            client.session.run("UPDATE test SET value = value + ?", 1)
        if client.random.random() < 0.2:
            client.session.close()
"""
only_postgres = pytest.mark.parametrize("user_server", [system_param("postgres")], indirect=True)
only_mariadb = pytest.mark.parametrize("user_server", [system_param("mariadb")], indirect=True)
both_databases = pytest.mark.parametrize(
    "user_server", [system_param("postgres"), system_param("mariadb")], indirect=True
)


@pytest.fixture(scope="module")
def servers() -> Iterator[tuple[ExitStack, dict[str, Database]]]:
    with ExitStack() as stack:
        yield stack, {}


@pytest.fixture
def user_server(request, servers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Database]:
    """A server with tables named like dscheck's, and a user `guest` with a password and few connections."""
    stack, started = servers
    if request.param not in started:
        started[request.param] = stack.enter_context(started_open(load_system_class(request.param)))
        populate(started[request.param])
    server = started[request.param]
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(
        table, "SCHEDULES", [schedule for schedule in table.SCHEDULES if schedule.name in ("P4", "G2-2e")]
    )
    before = dump(server)
    assert "4711" in before
    yield server
    assert dump(server) == before


def populate(server: Database) -> None:
    for name in ("test", "registers"):
        server.run_once(f"CREATE TABLE {name} (id INTEGER PRIMARY KEY, value INTEGER)")
        server.run_once(f"INSERT INTO {name} VALUES (1, 4711)")
    server.run_once("CREATE SCHEMA dscheck_taken")
    server.run_once("CREATE TABLE dscheck_taken.kept (id INTEGER)")
    if server.name == "postgres":
        server.run_once(f"CREATE ROLE guest LOGIN PASSWORD '{PASSWORD}'")
        server.run_once("GRANT CREATE ON DATABASE postgres TO guest")
        rules = server.folder / "postgres" / "pg_hba.conf"
        rules.write_text("host all guest 127.0.0.1/32 scram-sha-256\n" + rules.read_text())
        server.run_once("SELECT pg_reload_conf()")
    else:
        server.run_once(f"GRANT ALL ON `dscheck%`.* TO guest@localhost IDENTIFIED BY '{PASSWORD}'")


def dump(server: Database) -> str:
    if server.name == "postgres":
        command = [find_program("pg_dump", "usr/lib/postgresql/*/bin", package="postgresql"), server.url]
    else:
        names = {name for (name,) in server.run_once("SHOW DATABASES")} - {"mysql", "sys"}
        command = ["mariadb-dump", "--no-defaults", "-h127.0.0.1", f"-P{urlsplit(server.url).port}", "-uroot"]
        command += ["--compact", "--databases", *sorted(n for n in names if not n.endswith("_schema"))]
    text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return re.sub(r"(?m)^\\(un)?restrict .*", "", text)  # a random key


def build_url(server: Database, user: str = "") -> str:
    url = server.url.replace("/?", "/dscheck?")  # MariaDB's database with the user's tables
    return re.sub(r"//\w+:?@", f"//{user}@", url) if user else url


def build_guest_url(server: Database) -> str:
    return build_url(server, f"guest:{quote(PASSWORD, safe='')}")


@contextmanager
def connection_limit(server: Database, limit: int) -> Iterator[None]:
    is_postgres = server.name == "postgres"
    alter = "ROLE guest CONNECTION LIMIT" if is_postgres else "USER guest@localhost WITH MAX_USER_CONNECTIONS"
    server.run_once(f"ALTER {alter} {limit}")
    try:
        yield
    finally:
        server.run_once(f"ALTER {alter} 1000")


def run_commands(url: str) -> None:
    """Run `matrix`, a built-in workload and a user's workload with unqualified names."""
    completed = dscheck("matrix", url, "--isolation", "read-committed", "--times", 1)
    assert re.search(r"read-committed +X +X", completed.output), completed.output
    Path("mine.py").write_text(WORKLOAD)
    for number, load in enumerate(
        (("log", "--isolation", "serializable"), ("mine.py", "--processes", 2, "--accept", "nothing-tested"))
    ):
        completed = dscheck(
            "record", url, "--for", "0.1s", "--clients", 3, "--into", number, "--workload", *load
        )
        assert completed.exit_code == 0, completed.output
        history = read(Path(str(number)))
        assert "ok" in {history.operation(row).outcome for row in range(len(history))}


@both_databases
def test_tables_of_the_same_name_are_untouched(user_server: Database) -> None:
    run_commands(build_url(user_server))


@only_postgres
@pytest.mark.parametrize(
    "settings",
    [
        ("pool_mode = session", IGNORE_OPTIONS),
        ("pool_mode = transaction", IGNORE_OPTIONS),
        ("pool_mode = transaction",),
    ],
    ids=["session", "transaction", "options-rejected"],
)
def test_behind_pgbouncer_nothing_is_touched_or_leaked(
    user_server: Database, settings: tuple[str, ...]
) -> None:
    with pgbouncer(user_server, *settings) as url, ExitStack() as others:
        run_commands(url)
        for _ in range(20):  # each holds another server connection of the pool
            other = others.enter_context(closing(user_server.module.connect(url)))
            assert other.execute("SHOW search_path").fetchall() == [('"$user", public',)]
            assert other.execute("SHOW application_name").fetchall() == [("",)]
            assert other.execute("SELECT name FROM pg_prepared_statements").fetchall() == []


@only_postgres
def test_behind_pgbouncer_a_workload_cannot_leave_its_schema(user_server: Database) -> None:
    with (
        pgbouncer(user_server, "pool_mode = transaction") as url,
        type(user_server).started(url=url) as database,
        closing(database.session()) as session,
    ):
        for statement in ("BEGIN", "COMMIT AND CHAIN", "RESET search_path", "SAVEPOINT s"):
            session.run(statement)
            assert session.run("SELECT current_schema()") == [(database.schema_name,)]
        with pytest.raises(session.errors, match="does not exist"):
            session.run("DELETE FROM test")
        session.run("ROLLBACK TO s")
        with pytest.raises(DscheckError, match="one by one"):
            session.run("COMMIT; DELETE FROM test")
        session.run("COMMIT")


@both_databases
def test_a_workload_cannot_switch_to_the_tables_of_the_user(user_server: Database) -> None:
    switch = "SET search_path TO public" if user_server.name == "postgres" else "USE dscheck"
    Path("mine.py").write_text(WORKLOAD.replace("tables = (", f"tables = ({switch!r}, "))
    completed = dscheck("record", build_url(user_server), "--for", "0.1s", "--workload", "mine.py")
    assert (completed.exit_code, "would refer to your own tables" in completed.output) == (4, True), (
        completed.output
    )


def test_statements_that_change_the_schema_are_found() -> None:
    for text in ("SELECT 'USE x; SET SCHEMA'", "UPDATE t SET schema = 1", "SHOW search_path", "-- USE x"):
        refuse_schema_change(text, POSTGRES_QUOTED)
    changes = ("/* a */ use shop", "SELECT 1;\nSET LOCAL search_path = a", "SET SCHEMA 'a'")
    for text in (*changes, "SELECT pg_catalog.set_config('search_path', '', false)", 'SET "search_path" = a'):
        with pytest.raises(DscheckError, match="your own tables"):
            refuse_schema_change(text, POSTGRES_QUOTED)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in WORKLOADS if load_workload_class(name).needs == "SQL"])
def test_built_in_workloads_qualify_every_table(name: str, tmp_path: Path, monkeypatch) -> None:
    tables, run = set(), SqlSession.run

    def run_unqualified(session, statement, *values):
        tables.update(re.findall(r"\b(?:FROM|INTO|^UPDATE|TABLE|ON) ([\w.]+)", statement))
        return run(session, statement.replace("run_schema.", ""), *values)

    monkeypatch.setattr(Database, "qualified", lambda _, table: f"run_schema.{table}")
    monkeypatch.setattr(SqlSession, "run", run_unqualified)
    dscheck(
        "record", "sqlite", "--workload", name, "--for", "0.01s", "--clients", 1, "--into", tmp_path / "r"
    )
    assert tables
    assert [table for table in tables if not table.startswith("run_schema.")] == []


def test_a_mariadb_url_that_demands_tls_is_refused() -> None:
    assert find_mariadb_login("mysql://me:pw@localhost/?ssl-mode=DISABLED&charset=utf8") == ("me", b"pw")
    with pytest.raises(DscheckError, match="cannot enforce TLS"):
        find_mariadb_login("mysql://me:pw@localhost/?ssl-mode=REQUIRED")


@only_postgres
def test_statement_pooling_is_an_error(user_server: Database) -> None:
    with pgbouncer(user_server, "pool_mode = statement") as url:
        completed = dscheck("matrix", url, "--times", 1)
    assert (completed.exit_code, "statement pooling" in completed.output) == (4, True), completed.output


def test_statements_after_the_end_of_a_transaction_are_found() -> None:
    for text in ("BEGIN; SELECT 1; COMMIT; -- done", "DO $a$ BEGIN NULL; END; $a$; SELECT ';END;', 1"):
        require_one_transaction(text)
    for text in ("commit; DROP TABLE t", "SELECT '$$'; /* x */ END; SELECT '$$'", "RESET ALL; SELECT 1"):
        with pytest.raises(DscheckError, match="outside the schema"):
            require_one_transaction(text)


@both_databases
def test_an_existing_schema_is_not_dropped(user_server: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.token_hex", lambda _: "taken")
    for command in ("matrix", "record"):
        completed = dscheck(command, build_url(user_server))
        assert (completed.exit_code, "exists" in completed.output) == (4, True), completed.output


@both_databases
@pytest.mark.parametrize("limit", [1, 3])
def test_too_few_connections_are_an_error(user_server: Database, limit: int) -> None:
    with connection_limit(user_server, limit):
        completed = dscheck("matrix", build_guest_url(user_server), "--times", 1)
    assert (completed.exit_code, "connections" in completed.output) == (4, True), completed.output


@only_postgres
@pytest.mark.parametrize("mode", ["session", "transaction"])
def test_matrix_reports_a_pool_that_is_too_small(user_server: Database, mode: str, monkeypatch) -> None:
    monkeypatch.setattr("dscheck.recording.matrix.execution._POOL_WAIT_SECONDS", 1)
    with pgbouncer(user_server, f"pool_mode = {mode}", "default_pool_size = 2", IGNORE_OPTIONS) as url:
        completed = dscheck("matrix", url, "--times", 1)
    assert completed.exit_code == 4, completed.output
    assert "enlarge the connection pool" in completed.output


@both_databases
def test_matrix_works_within_ten_connections(user_server: Database) -> None:
    with connection_limit(user_server, 10):
        completed = dscheck(
            "matrix", build_guest_url(user_server), "--isolation", "read-committed", "--times", 1
        )
    assert re.search(r"read-committed +X +X", completed.output), completed.output


@both_databases
def test_the_schema_is_dropped_with_no_connection_to_spare_and_a_client_stuck(user_server: Database) -> None:
    with ExitStack() as clients, type(user_server).started(url=build_guest_url(user_server)) as database:
        stuck = clients.enter_context(closing(database.session()))
        stuck.prepare()
        stuck.begin()
        stuck.add(1)
        clients.enter_context(connection_limit(user_server, 1))
        assert not database.answers()


@both_databases
def test_the_schema_is_dropped_after_its_connection_broke(user_server: Database) -> None:
    with type(user_server).started(url=build_url(user_server)) as database:
        database.schema.connection.close()


@only_postgres
def test_a_schema_left_behind_is_named(user_server: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.databases.schema._DROP_TIMEOUT_SECONDS", 0)
    monkeypatch.setattr(type(user_server), "_drop", lambda _, cursor: cursor.execute("SELECT 1 / 0"))
    for status, *command in ((0, "record", "--for", "0.01s", "--verify"), (4, "matrix", "--times", 1)):
        completed = dscheck(*command, user_server.url, "--isolation", "serializable")
        [leftover] = re.findall(r"the schema (\w+) is left behind", completed.output)
        user_server.run_once(f"DROP SCHEMA {leftover} CASCADE")
        assert completed.exit_code == status, completed.output


@both_databases
def test_a_connection_without_the_schema_is_refused(user_server: Database) -> None:
    with type(user_server).started(url=build_url(user_server)) as database:
        user_server.run_once(f"DROP SCHEMA {database.schema_name}")
        with pytest.raises((DscheckError, user_server.module.Error), match=database.schema_name):
            database.connect()


@both_databases
@pytest.mark.parametrize("command", [("matrix", "--times", 100), ("record", "--for", "9m", "--processes", 2)])
def test_ctrl_c_leaves_no_schema_and_no_password(user_server: Database, command: tuple[object, ...]) -> None:
    query = "SELECT 1 FROM information_schema.tables WHERE table_schema REGEXP '^dscheck_[0-9a-f]+$'"
    query = query.replace("REGEXP", "~") if user_server.name == "postgres" else query
    with popen(*command, build_guest_url(user_server)) as process:
        try:
            forks = 2 * (command[0] == "record")
            assert wait_until(
                lambda: user_server.run_once(query) and len(descendants(process.pid)) >= forks,
                TIMEOUT_SECONDS,
            )
            for pid in (process.pid, *descendants(process.pid)):
                with suppress(FileNotFoundError):
                    assert b"zebra" not in Path(f"/proc/{pid}/cmdline").read_bytes()
        finally:
            process.send_signal(signal.SIGINT)
        output = "".join(process.communicate())
    assert (process.returncode, "zebra" in output) == (3, False), output


@both_databases
def test_no_output_has_the_password(user_server: Database) -> None:
    completed = dscheck(
        "record", build_guest_url(user_server), "--for", "0.1s", "--isolation", "serializable", "--verify"
    )
    table = dscheck(
        "matrix",
        build_guest_url(user_server),
        "--isolation",
        "serializable",
        "--times",
        1,
        "--html",
        "m.html",
    )
    rejected = dscheck("record", build_url(user_server, "guest:zebra"))
    assert (completed.exit_code, table.exit_code, rejected.exit_code) == (0, 0, 4)
    files = [path.read_text() for path in Path().rglob("*.*")]
    assert len(files) == 6
    assert not [text for text in (completed.output, table.output, rejected.output, *files) if "zebra" in text]


def can_log_in(server: Database, url: str) -> bool:
    with suppress(DscheckError), type(server).started(url=url) as database:
        return "guest" in database.run_once("SELECT current_user")[0][0]
    return False


@only_postgres
def test_postgres_passwords_outside_the_url(user_server: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    url, port = build_url(user_server, "guest"), urlsplit(user_server.url).port
    assert not can_log_in(user_server, url)
    Path("secrets").write_text(f"*:*:*:guest:{PASSWORD}\n")
    Path("secrets").chmod(0o600)
    service = f"[mine]\nhost=127.0.0.1\nport={port}\ndbname=postgres\nuser=guest\npassword={PASSWORD}\n"
    Path(".pg_service.conf").write_text(service)
    for name, value, target in (
        ("PGPASSWORD", PASSWORD, url),
        ("PGPASSFILE", "secrets", url),
        ("PGSERVICE", "mine", "postgresql://"),
    ):
        with monkeypatch.context() as patch:
            patch.setenv(name, value)
            assert can_log_in(user_server, target), name
    Path("secrets").rename(".pgpass")
    assert can_log_in(user_server, url)


@only_mariadb
def test_mariadb_passwords_outside_the_url(user_server: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    url = build_url(user_server, "guest")
    assert not can_log_in(user_server, url)
    assert can_log_in(user_server, f"{url}&password={quote(PASSWORD, safe='')}")
    with monkeypatch.context() as patch:
        patch.setenv("MYSQL_PWD", PASSWORD)
        assert can_log_in(user_server, url)
        assert user_server.answers(), "a server that dscheck started has no password"
    Path(".my.cnf").write_text(f'!includedir x\n[client]\nuser = guest\npassword = "{PASSWORD}" # mine\n')
    assert can_log_in(user_server, url.replace("guest@", ""))


def test_matrix_keeps_the_tables_of_a_system_without_schemas(tmp_path: Path, monkeypatch) -> None:
    class Mine(Sqlite):
        def start(self) -> None:
            self.folder = tmp_path

    monkeypatch.setattr(
        table, "SCHEDULES", [schedule for schedule in table.SCHEDULES if schedule.name == "G1a"]
    )
    database = Mine(tmp_path)
    database.run_once("CREATE TABLE test AS SELECT 4711")
    # Probe updates would contend for the file's lock.
    monkeypatch.setattr("dscheck.recording.matrix.execution._PROBE_COUNT", 0)
    assert len(list(table.compute_rows(Mine, 1, ["deferred"]))) == 1
    assert database.run_once("SELECT name FROM sqlite_master") == [("test",)]
    assert database.run_once("SELECT * FROM test") == [(4711,)]
