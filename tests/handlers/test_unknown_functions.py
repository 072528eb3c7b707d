"""The reduction is used only if all that the statements can call is known to be harmless."""

from functools import partial

import pytest

from dscheck.testing import concurrently, database
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.mysql.footprints import Schema, SchemaObject
from dscheck.testing.handlers.databases.mysql.statements import Statement
from handlers.checks import connect, fails, passes

ID = "txid_current"
POSTGRES_SCHEMA = f"""
    CREATE TABLE plain (id serial PRIMARY KEY, age int CHECK (abs(age) < 200), at timestamptz DEFAULT now());
    CREATE TABLE outbox (writer xid8 DEFAULT pg_current_xact_id());
    CREATE TABLE stamped (n bigint DEFAULT {ID}());
    CREATE VIEW horizon AS SELECT {ID}() AS n;
    CREATE FUNCTION "Stamp"() RETURNS bigint IMMUTABLE LANGUAGE sql RETURN {ID}();
    CREATE FUNCTION add_row() RETURNS void LANGUAGE sql AS 'INSERT INTO stamped DEFAULT VALUES';
    CREATE FUNCTION count_up() RETURNS void LANGUAGE plpgsql AS 'BEGIN UPDATE plain SET age = 1; END';
    CREATE FUNCTION run(text) RETURNS void LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; END';
    CREATE FUNCTION native() RETURNS bigint LANGUAGE internal AS 'pg_current_xact_id';
    CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM add_row(); RETURN NULL; END';
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE);
    CREATE TRIGGER audit AFTER DELETE ON child FOR EACH ROW EXECUTE FUNCTION audit();
    CREATE DOMAIN stamp_type AS bigint DEFAULT {ID}();
    CREATE TABLE typed (n stamp_type);
    CREATE TABLE guarded (n bigint);
    CREATE POLICY old ON guarded USING (n < {ID}());
    CREATE TABLE whole (n bigint) PARTITION BY LIST (n);
    CREATE TABLE part PARTITION OF whole (CHECK (n < {ID}())) DEFAULT;
    CREATE FUNCTION shift(bigint) RETURNS bigint LANGUAGE sql RETURN $1 + {ID}();
    CREATE OPERATOR ### (RIGHTARG = bigint, FUNCTION = shift)
"""
POSTGRES_CALLS = {
    "INSERT INTO plain (age) VALUES (length(concat('a', random()))) RETURNING to_jsonb(plain)": set(),
    "SELECT count(*), count_up(), pg_try_advisory_xact_lock(1) FROM plain": set(),
    "SELECT * FROM stamped, parent, typed, whole": set(),
    "SELECT pg_catalog.pg_current_snapshot /* */ ()": {"pg_current_snapshot"},
    "SELECT xmin FROM plain": {"xmin"},
    "SELECT * FROM pg_locks": {"pg_locks"},
    "SELECT run('SELECT 1')": {"execute"},
    "SELECT native()": {"native"},
    "INSERT INTO stamped DEFAULT VALUES": {ID},
    "SELECT * FROM horizon": {ID},
    'SELECT "Stamp"()': {ID},
    "SELECT add_row()": {ID},
    "DELETE FROM parent": {ID},
    "INSERT INTO typed DEFAULT VALUES": {ID},
    "SELECT * FROM guarded": {ID},
    "INSERT INTO whole VALUES (1)": {ID},
    "SELECT ### 1": {ID},
}


@pytest.fixture(scope="module")
def postgres():
    with database("postgres") as db:
        with connect(db) as run:
            assert isinstance(run(POSTGRES_SCHEMA), int)
        yield db


def run_script(db, *statements):
    with connect(db) as run:
        return list(map(run, statements))[-1]


@pytest.mark.server
@pytest.mark.parametrize("statement", POSTGRES_CALLS)
def test_definitions_of_postgres_are_followed(postgres, statement):
    functions = open_store(postgres)._server.functions
    functions.read_definitions()
    assert functions.list_unknown(statement) == POSTGRES_CALLS[statement]


@pytest.mark.server
def test_open_transaction_on_another_table_hides_an_event(postgres):
    read = "SELECT 1 FROM outbox WHERE writer < pg_snapshot_xmin(pg_current_snapshot())"
    publish = partial(run_script, postgres, "INSERT INTO outbox DEFAULT VALUES", read)
    edit = partial(run_script, postgres, "BEGIN", "INSERT INTO parent VALUES (1)", "COMMIT")

    def body():
        assert concurrently(publish, edit)[0]

    assert "An assertion fails" in fails(body, postgres, compare=False)


@pytest.mark.server
def test_order_of_transaction_ids_is_searched_beyond_one_preemption(postgres):
    def write(table):
        with connect(postgres) as run:
            run("BEGIN")
            run(f"INSERT INTO {table} DEFAULT VALUES")
            [text] = run(f"SELECT {ID}()")
            run("ROLLBACK")
        return int(text.strip("(,)"))

    def write_twice(table):
        return write(table), write(table)

    def body():
        (a, b), (c, d) = concurrently(partial(write_twice, "plain"), partial(write_twice, "child"))
        assert not a < c < b < d

    assert "An assertion fails" in fails(body, postgres, compare=False)


@pytest.mark.server
def test_the_body_may_observe_the_order_of_transaction_ids(monkeypatch):
    def write_twice(table):
        run_script(db, f"INSERT INTO {table} VALUES (1)", f"INSERT INTO {table} VALUES (2)")

    def body():
        concurrently(partial(write_twice, "a"), partial(write_twice, "b"))
        rows = "SELECT 'a' AS name, xmin FROM a UNION ALL SELECT 'b', xmin FROM b"
        [order] = run_script(
            db, f"SELECT string_agg(name, '' ORDER BY xmin::text::int) FROM ({rows}) written"
        )
        assert "abab" not in order

    monkeypatch.setattr("dscheck.testing.handlers.exploration._FEW_SCHEDULES", 0)
    with database("postgres") as db:
        run_script(db, "CREATE TABLE a (n int)", "CREATE TABLE b (n int)")
        assert "An assertion fails" in fails(body, db, compare=False)


@pytest.mark.server
@pytest.mark.parametrize(
    ("kind", "function"),
    [("postgres", "pg_postmaster_start_time()"), ("mariadb", "benchmark(1, 1)")],
)
def test_pass_names_the_function_that_prevents_the_reduction(kind, function, monkeypatch):
    def race(expression):
        statements = [f"SELECT {expression} FROM items"] * 3
        return partial(concurrently, *[partial(run_script, db, *statements)] * 2)

    monkeypatch.setattr("dscheck.testing.handlers.exploration._FEW_SCHEDULES", 0)
    monkeypatch.setattr("dscheck.testing.handlers.exploration._DATABASE_SCHEDULES", 5)
    with database(kind) as db:
        run_script(db, "CREATE TABLE items (n int)")
        assert "complete for any number" in passes(race("abs(n)"), db)
        summary = passes(race(function), db)
    assert "complete to 1 preemption" in summary
    assert f"any order may matter to {function.partition('(')[0]}" in summary


def build_table(column):
    return f"CREATE TABLE `t` (\n  `n` int(11) {column}\n) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"


MYSQL_SCHEMA = Schema(
    {
        SchemaObject("SEQUENCE", "numbers", ""): "CREATE SEQUENCE `numbers`",
        SchemaObject("TABLE", "bills", ""): build_table("DEFAULT nextval(`shop`.`numbers`)"),
        SchemaObject("TABLE", "tagged", ""): build_table("DEFAULT plugin_id()"),
        SchemaObject("VIEW", "waits", ""): "CREATE VIEW `waits` AS select 1 from `information_schema`.`t`",
    }
)


@pytest.mark.parametrize(
    ("text", "unknown"),
    [
        ("INSERT INTO bills (n) VALUES (abs(1)), ('f(')", set()),
        ("INSERT INTO tagged VALUES ()", {"plugin_id"}),
        ("SELECT * FROM waits", {"information_schema"}),
        ("SELECT /*!50000 f(n), */ n FROM bills", {"f"}),
    ],
)
def test_definitions_of_mysql_are_followed(text, unknown):
    assert MYSQL_SCHEMA.list_unknown_functions(Statement(text)) == unknown


@pytest.mark.parametrize(
    ("text", "advances"),
    [
        ("INSERT INTO bills VALUES ()", True),
        ("SELECT DEFAULT(n) FROM bills", True),
        ("SELECT n FROM bills WHERE queue = 'default'", False),
    ],
)
def test_default_advances_its_sequence(text, advances):
    assert ("numbers" in MYSQL_SCHEMA.find_footprint(Statement(text)).writes) == advances
