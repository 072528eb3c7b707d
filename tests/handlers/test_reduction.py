"""The reduction must reach every outcome that the search with every switch reaches."""

import re
import sqlite3
import threading
from contextlib import closing
from functools import partial
from random import Random
from unittest.mock import Mock

import pytest
import redis

from dscheck.testing import concurrently, database
from handlers.checks import connect, fails, passes, sql

COMPLETE = "complete for any number of preemptions"
TABLES = ("a", "b", "parent", "child", "log")

COMMON_SCHEMA = [
    "CREATE TABLE a (id int PRIMARY KEY, n int)",
    "CREATE TABLE b (id int PRIMARY KEY, n int UNIQUE)",
    "CREATE TABLE parent (id int PRIMARY KEY, n int)",
    "CREATE TABLE child (id int, n int, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)",
    "CREATE TABLE log (id int, n int)",
    "CREATE TABLE settings (id int, n int)",
    "INSERT INTO a VALUES (1, 0), (2, 0)",
    "INSERT INTO b VALUES (1, 0)",
    "INSERT INTO parent VALUES (1, 0), (2, 0)",
    "INSERT INTO child VALUES (2, 0)",
    "CREATE VIEW total AS SELECT sum(n) AS n FROM a",
]
COMMON_STATEMENTS = [
    *(f"SELECT count(*), sum(n) FROM {table}" for table in TABLES),
    "SELECT n FROM total",
    "UPDATE a SET n = 2 * n + {value} WHERE id = 1",
    "UPDATE a SET n = (SELECT sum(n) FROM b) + {value} WHERE id = 2",
    "UPDATE b SET n = n + {value} WHERE id = 1",
    "INSERT INTO b VALUES (1{value}, 7)",
    "INSERT INTO child VALUES (1, {value})",
    "DELETE FROM parent WHERE id = 1",
    "DELETE FROM parent WHERE id = 2",
    "UPDATE parent SET n = {value}",
]
SCHEMAS = {
    "sqlite": ["CREATE TRIGGER audit AFTER UPDATE ON parent BEGIN INSERT INTO log VALUES (1, new.n); END"],
    "mariadb": [
        "CREATE TRIGGER audit AFTER UPDATE ON parent FOR EACH ROW INSERT INTO log VALUES (1, new.n)",
        "CREATE FUNCTION count_b() RETURNS int READS SQL DATA RETURN (SELECT count(*) FROM b)",
        "CREATE SEQUENCE numbers",
        *(f"CREATE TABLE {name} (n int DEFAULT NEXT VALUE FOR numbers)" for name in ("bills", "refunds")),
    ],
    "postgres": [
        "CREATE RULE audit AS ON UPDATE TO parent DO ALSO INSERT INTO log VALUES (1, new.n)",
        "CREATE FUNCTION count_b() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM b'",
        "CREATE FUNCTION bump() RETURNS int LANGUAGE sql AS 'UPDATE b SET n = n + 3 RETURNING 1'",
        "CREATE VIEW bumped AS SELECT bump()",
        """CREATE FUNCTION find_b() RETURNS int STABLE LANGUAGE plpgsql AS $$ DECLARE found int; BEGIN
           SELECT id INTO STRICT found FROM b WHERE n = 7; RETURN found;
           EXCEPTION WHEN no_data_found THEN RETURN 0; END $$""",
        "CREATE TABLE late (id int REFERENCES parent DEFERRABLE INITIALLY DEFERRED)",
        "CREATE SEQUENCE numbers",
        *(f"CREATE TABLE {name} (n int DEFAULT nextval('numbers'))" for name in ("bills", "refunds")),
    ],
}
LOCKING_READS = ["SELECT n FROM a WHERE id = 1 FOR UPDATE", "SELECT id FROM a FOR UPDATE SKIP LOCKED"]
STATEMENTS = {
    "sqlite": COMMON_STATEMENTS,
    "mariadb": [*COMMON_STATEMENTS, *LOCKING_READS, "SELECT count_b()", "SELECT GET_LOCK('name', 0)"],
    "postgres": [
        *COMMON_STATEMENTS,
        *LOCKING_READS,
        *("SELECT count_b()", "SELECT * FROM bumped", "SELECT find_b()", "SELECT nextval('numbers')"),
        *("INSERT INTO late VALUES (1)", "SELECT pg_try_advisory_xact_lock(1)", "SELECT 1"),
    ],
}
BEGINNINGS = {
    "sqlite": ["BEGIN", "BEGIN IMMEDIATE"],
    "mariadb": ["BEGIN", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED;BEGIN"],
    "postgres": ["BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN ISOLATION LEVEL SERIALIZABLE"],
}
REDIS_COMMANDS = [
    *("GET a", "GET b", "MGET a b", "SET a {value}", "APPEND b {value}", "RENAME a b", "SET c {value} NX"),
    *("DBSIZE", "RPUSH list {value}", "BLPOP list 1", "SORT list BY nosort GET a", "EXISTS c"),
    *("WATCH a;GET b;MULTI;SET c {value};EXEC", "EVAL return(redis.call('GET','a')) 0"),
]


@pytest.fixture(scope="module")
def sql_database(request):
    with database(request.param) as db:
        with connect(db) as run:
            for statement in COMMON_SCHEMA + SCHEMAS[request.param]:
                assert isinstance(run(statement), int), statement
        yield request.param, db


def generate_script(random, kind, value, length):
    script = [random.choice(STATEMENTS[kind]).format(value=value) for _ in range(length)]
    if random.random() < 0.6:
        start = random.randrange(length)
        script[start:start] = random.choice(BEGINNINGS[kind]).split(";")
        script += random.choice([["COMMIT"], ["COMMIT"], ["COMMIT"], ["ROLLBACK"], []])
    return script


def skip_single_preemptions(monkeypatch):
    monkeypatch.setattr(
        "dscheck.testing.handlers.exploration.Exploration._run_single_preemptions", lambda _: True
    )


def use_reduction_alone(monkeypatch):
    monkeypatch.setattr("dscheck.testing.handlers.exploration._FEW_SCHEDULES", 0)
    skip_single_preemptions(monkeypatch)
    monkeypatch.setattr("dscheck.testing.handlers.exploration._DATABASE_SCHEDULES", 5_000)


def compare_searches(db, create_handlers, read_data, monkeypatch):
    outcomes = set()

    def body():
        outcomes.add(repr([concurrently(*create_handlers()), read_data()]))

    full = passes(body, db, compare=False, preemptions=99, allow_vacuous=True)
    expected = set(outcomes)
    outcomes.clear()
    use_reduction_alone(monkeypatch)
    reduced = passes(body, db, compare=False, allow_vacuous=True)
    assert COMPLETE in full
    assert COMPLETE in reduced
    assert outcomes == expected


def compare_scripts(db, scripts, monkeypatch):
    def handle(script):
        with connect(db) as run:
            return list(map(run, script))

    def read_data():
        return handle([f"SELECT * FROM {table}" for table in TABLES])

    compare_searches(db, lambda: [partial(handle, script) for script in scripts], read_data, monkeypatch)


def mark_seeds(count):
    return [0, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in range(1, count))]


KINDS = [
    "sqlite",
    pytest.param("postgres", marks=pytest.mark.server),
    pytest.param("mariadb", marks=[pytest.mark.server, pytest.mark.exhaustive]),
]


@pytest.mark.slow
@pytest.mark.parametrize("seed", mark_seeds(10))
@pytest.mark.parametrize("sql_database", KINDS, indirect=True)
def test_generated_scripts_have_the_same_outcomes(sql_database, seed, monkeypatch):
    (kind, db), random = sql_database, Random(seed)
    lengths = random.choice([(2, 2), (2, 3), (1, 3)])
    scripts = [generate_script(random, kind, value, length) for value, length in enumerate(lengths, 1)]
    compare_scripts(db, scripts, monkeypatch)


READS = [one for one in COMMON_STATEMENTS if re.fullmatch("SELECT .* FROM (a|b|total)", one)]
WRITES = [one for one in COMMON_STATEMENTS if re.match("UPDATE [ab] ", one)]
"""An error or a trigger may conflict with all, which would leave too many schedules in long handlers."""
MEMORY_OPERATIONS = ["remember", "recall"]
NUMBERED_ROWS = [f"INSERT INTO {name} VALUES (DEFAULT) RETURNING n" for name in ("bills", "refunds")]


def generate_long_script(random, kind, value, *, uses_memory):
    """Return ten or more statements. Most are reads without a conflict, which may repeat."""
    script = [random.choice(statements).format(value=value) for statements in (READS, WRITES, READS + WRITES)]
    random.shuffle(script)
    if kind != "sqlite" and random.random() < 0.5:
        script = ["BEGIN", *script[:2], "COMMIT", script[2]]
    extras = [f"SELECT n FROM settings WHERE id = {random.choice([0, 0, 0, 1])}" for _ in range(7)]
    if kind != "sqlite":
        extras.append(random.choice(NUMBERED_ROWS))
    for extra in extras + (MEMORY_OPERATIONS if uses_memory else []):
        script.insert(random.randint(0, len(script)), extra)
    return script


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("sql_database", "seed"),
    [
        *(("sqlite", seed) for seed in range(3)),
        *(pytest.param("postgres", seed, marks=pytest.mark.server) for seed in range(3)),
        pytest.param("mariadb", 0, marks=pytest.mark.server),
    ],
    indirect=["sql_database"],
)
def test_long_generated_handlers_lose_no_outcome(sql_database, seed, monkeypatch):
    """They have millions of schedules, so the search with every switch is bounded."""
    (kind, db), random, uses_memory = sql_database, Random(seed), seed % 3 == 2
    scripts = [generate_long_script(random, kind, value, uses_memory=uses_memory) for value in (1, 2)]
    outcomes = set()

    def handle(script, memory):
        with connect(db) as run:
            operations = {"remember": partial(memory.append, scripts.index(script)), "recall": memory.copy}
            return [operations.get(line, partial(run, line))() for line in script]

    def body():
        memory = []
        results = concurrently(*(partial(handle, script, memory) for script in scripts))
        with connect(db) as run:
            outcomes.add(repr([results, [run(f"SELECT * FROM {table}") for table in TABLES]]))

    if not uses_memory:
        skip_single_preemptions(monkeypatch)
    monkeypatch.setattr(
        "dscheck.testing.handlers.exploration._DATABASE_SCHEDULES", 100 if uses_memory else 300
    )
    summary = passes(body, db, compare=False, accept="unfinished-preemptions")
    found = set(outcomes)
    assert uses_memory or COMPLETE in summary
    passes(body, db, compare=False, preemptions=1 if uses_memory else 2)
    assert outcomes == found
    assert len(found) > 1


@pytest.mark.server
@pytest.mark.parametrize("sql_database", KINDS[1:], indirect=True)
def test_defaults_that_share_a_sequence_conflict(sql_database, monkeypatch):
    compare_scripts(sql_database[1], [NUMBERED_ROWS[:1] * 2, NUMBERED_ROWS[1:]], monkeypatch)


HIDDEN_CONFLICTS = {
    "view": (["SELECT n FROM total"], ["UPDATE a SET n = 1"]),
    "trigger": (["SELECT count(*) FROM log"], ["UPDATE parent SET n = 1"]),
    "cascade": (["SELECT count(*) FROM child"], ["DELETE FROM parent WHERE id = 2"]),
    "foreign key": (["INSERT INTO child VALUES (1, 1)"], ["DELETE FROM parent WHERE id = 1"]),
    "unique index": (["INSERT INTO b VALUES (2, 7)"], ["INSERT INTO b VALUES (3, 7)"]),
    "second read": (
        ["BEGIN", "SELECT n FROM a", "SELECT n FROM b", "SELECT n FROM a", "COMMIT"],
        ["UPDATE a SET n = 1"],
    ),
    "snapshot": (["BEGIN", "SELECT n FROM b", "SELECT n FROM a", "COMMIT"], ["UPDATE a SET n = 1"]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HIDDEN_CONFLICTS)
@pytest.mark.parametrize("sql_database", KINDS, indirect=True)
def test_conflicts_that_the_text_does_not_show(sql_database, name, monkeypatch):
    compare_scripts(sql_database[1], HIDDEN_CONFLICTS[name], monkeypatch)


REPEATABLE = "BEGIN ISOLATION LEVEL REPEATABLE READ"
POSTGRES_CONFLICTS = {
    "function": (["SELECT count_b()"], ["INSERT INTO b VALUES (2, 7)"]),
    "write in a view": (["SELECT * FROM bumped"], ["SELECT n FROM b"]),
    "caught exception": (["SELECT find_b()"], ["INSERT INTO b VALUES (2, 7)"]),
    "sequence": (["SELECT nextval('numbers')"], ["SELECT nextval('numbers')"]),
    "failed attempt": (
        ["BEGIN", "SELECT pg_try_advisory_xact_lock(1)", "COMMIT"],
        ["SELECT pg_try_advisory_xact_lock(1)"],
    ),
    "deferred key": (
        ["INSERT INTO late VALUES (1)"],
        ["BEGIN", "SELECT 1 FROM parent FOR UPDATE NOWAIT", "END"],
    ),
    "snapshot": ([REPEATABLE, "SELECT n FROM b", "SELECT n FROM a", "END"], ["UPDATE a SET n = 1"]),
    "early snapshot": (
        ["SELECT n FROM log", REPEATABLE, "SELECT 1", "SELECT n FROM a", "END"],
        ["UPDATE a SET n = 1"],
    ),
    "closed transaction": (["BEGIN", "SELECT n FROM b", "UPDATE a SET n = 1"], [LOCKING_READS[1]]),
}


@pytest.mark.server
@pytest.mark.parametrize("name", POSTGRES_CONFLICTS)
@pytest.mark.parametrize("sql_database", ["postgres"], indirect=True)
def test_conflicts_in_postgres(sql_database, name, monkeypatch):
    compare_scripts(sql_database[1], POSTGRES_CONFLICTS[name], monkeypatch)


@pytest.fixture(scope="module")
def store():
    with database("redis") as store:
        yield store


@pytest.mark.server
@pytest.mark.parametrize("seed", mark_seeds(15))
def test_generated_commands_have_the_same_outcomes(store, seed, monkeypatch):
    def handle(script):
        with redis.from_url(store.url, single_connection_client=True) as client:
            client.response_callbacks.clear()
            return [call(client, command) for command in ";".join(script).split(";")]

    def call(client, command):
        try:
            return client.execute_command(*command.split())
        except redis.ResponseError:
            return "error"

    random = Random(seed)
    lengths = random.choice([(3, 3), (2, 3), (1, 1, 1)])
    scripts = [
        [random.choice(REDIS_COMMANDS).format(value=value) for _ in range(length)]
        for value, length in enumerate(lengths, 1)
    ]
    read_data = partial(handle, ["MGET a b c", "LRANGE list 0 -1"])
    compare_searches(store, lambda: [partial(handle, script) for script in scripts], read_data, monkeypatch)


def read_settings(run, count):
    for number in range(count):
        run(f"SELECT n FROM b WHERE id = {number}")


@pytest.mark.slow
@pytest.mark.parametrize("sql_database", KINDS, indirect=True)
def test_reads_of_an_unchanged_table_cost_the_reduction_no_schedules(sql_database, monkeypatch):
    _, db = sql_database
    skip_single_preemptions(monkeypatch)

    def handle():
        with connect(db) as run:
            read_settings(run, 12)
            run("UPDATE a SET n = n + 1")
            read_settings(run, 12)

    summary = passes(lambda: concurrently(handle, handle), db, accept="unfinished-preemptions")
    assert re.match(rf"1?\d schedules passed, {COMPLETE}", summary)


@pytest.fixture
def db():
    with database("sqlite") as db:
        sql(db, "CREATE TABLE a AS SELECT 0 AS n")
        sql(db, "CREATE TABLE b (id, n)")
        yield db


@pytest.mark.slow
def test_lock_in_memory_hides_no_order(db, monkeypatch):
    def append(lock, digit):
        with lock:
            sql(db, "SELECT n FROM b")
            sql(db, "UPDATE a SET n = 10 * n + ?", digit)

    def create_handlers():
        lock = threading.Lock()
        return [partial(append, lock, 1), partial(append, lock, 2)]

    compare_searches(db, create_handlers, partial(sql, db, "SELECT n FROM a"), monkeypatch)


@pytest.mark.slow
def test_function_with_state_conflicts_in_sqlite(db, monkeypatch):
    def draw(numbers):
        with closing(sqlite3.connect(db.path)) as connection:
            connection.create_function("draw", 0, numbers.pop)
            return [connection.execute("SELECT draw() FROM a").fetchall() for _ in range(2)]

    compare_searches(db, lambda: [partial(draw, [1, 2, 3, 4])] * 2, list, monkeypatch)


@pytest.mark.slow
def test_stale_cache_is_found_in_a_long_handler(db):
    def body():
        cache = {}

        def read():
            read_settings(partial(sql, db), 30)
            cache["n"] = sql(db, "SELECT n FROM a WHERE n = 1")

        def write():
            sql(db, "UPDATE a SET n = 1")
            cache.clear()

        concurrently(read, write)
        assert cache.get("n", [1]) == [1]

    assert "An assertion fails" in fails(body, db)


@pytest.mark.exhaustive
def test_mock_with_state_races_in_a_long_handler(db):
    def body():
        gateway = Mock()
        gateway.get_charges.side_effect = lambda: gateway.charge.call_count

        def pay():
            read_settings(partial(sql, db), 15)
            is_paid = gateway.get_charges()
            sql(db, "SELECT n FROM a")
            if not is_paid:
                gateway.charge()

        concurrently(pay, pay)

    assert "makes these calls" in fails(body, db)


@pytest.mark.slow
def test_short_handlers_still_race_in_memory(db):
    def body():
        counter = [0]

        def add():
            value = counter[0]
            sql(db, "SELECT n FROM b")
            counter[0] = value + 1

        concurrently(add, add)
        assert counter == [2]

    assert "An assertion fails" in fails(body, db)


@pytest.mark.slow
def test_long_report_keeps_the_reads_that_race(db):
    def add():
        read_settings(partial(sql, db), 15)
        [value] = sql(db, "SELECT n FROM a")
        read_settings(partial(sql, db), 15)
        sql(db, "UPDATE a SET n = ?", value + 1)

    report = fails(lambda: concurrently(add, add), db, schedules=6)
    assert "more; see pytest -v" in report
    assert report.count("SELECT n FROM a -> 0") == 2


@pytest.mark.server
def test_difference_does_not_hide_an_exception(store):
    def body():
        def log_out():
            if not client.exists("token"):
                return 401
            client.get("token").decode()
            client.delete("token")
            return 204

        client.set("token", "ann")
        concurrently(log_out, log_out)

    with redis.from_url(store.url) as client:
        report = fails(body, store)
    assert "raises AttributeError" in report.splitlines()[0]
    assert "Another schedule matches no serial order: log_out" in report
