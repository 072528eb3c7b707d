"""PostgreSQL's statements, values and messages, without a server."""

from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from uuid import UUID

import pytest
from psycopg.adapt import PyFormat, Transformer
from psycopg.types.json import Jsonb

from dscheck.testing.handlers.databases.postgres.blocking import is_in_cycle
from dscheck.testing.handlers.databases.postgres.messages import SYNC, build_query, encode, take_message
from dscheck.testing.handlers.databases.postgres.statements import (
    classify,
    insert_parameters,
    is_server_wide,
    split,
)
from dscheck.testing.handlers.databases.postgres.transaction import Transaction
from dscheck.testing.handlers.databases.postgres.values import Columns


def test_messages_arrive_byte_by_byte():
    sent, received, buffer = [build_query("SELECT 'é'"), SYNC], [], bytearray()
    for byte in encode(sent):
        buffer.append(byte)
        if message := take_message(buffer):
            received.append(message)
    assert received == sent


@pytest.mark.parametrize("quoted", ["';'", '";"', r"E'\';'", "$a$ $$; $a$", "-- ;\n", "/* /* ; */ '; */"])
def test_a_quoted_semicolon_ends_no_statement(quoted):
    assert [one.sql for _, one in split(f"SELECT {quoted};END; ")] == [f"SELECT {quoted}", "END"]


def test_parameters_are_inserted_outside_of_quotes():
    assert insert_parameters("SELECT $2, '$1', $1, $10", ["'$2'", "7"]) == "SELECT 7, '$1', '$2', $10"


@pytest.mark.parametrize(
    ("sql", "is_step"),
    [
        (";", False),
        ("/* ping */ SELECT 1;", False),
        ("select pg_catalog.version()", False),
        ("SELECT set_config('TimeZone', 'UTC', false)", False),
        ("SELECT oid, typarray FROM pg_type WHERE typname = 'hstore'", False),
        ("BEGIN ISOLATION LEVEL SERIALIZABLE", False),
        ("COMMIT", False),
        ("SELECT 1 FROM version", True),
        ('SELECT "f"()', True),
        ("SELECT now()", True),
        ("SET CONSTRAINTS ALL IMMEDIATE", True),
        ("SET a = 1; CALL f()", True),
        ("something new", True),
    ],
)
def test_first_statement_of_a_transaction(sql, is_step):
    assert Transaction().is_step(classify(sql)) == is_step


@pytest.mark.parametrize(
    ("sql", "may_write"),
    [
        ("SELECT count(*), 'update' FROM t", False),
        ("SELECT claim()", True),
        ("SELECT * FROM t FOR UPDATE", True),
        ("WITH a AS (DELETE FROM t RETURNING *) TABLE a", True),
    ],
)
def test_queries_that_may_write(sql, may_write):
    assert classify(sql).may_write({"count", "as"}) == may_write


@pytest.mark.parametrize(
    ("sql", "is_refused"),
    [
        ("drop /**/ DATABASE shop", True),
        ("ALTER DATABASE shop SET work_mem = 64", True),
        ("ALTER DATABASE ours SET work_mem = 64", False),
        ("ALTER SYSTEM RESET ALL", True),
        ("DO $$ BEGIN CREATE ROLE ann; END $$", True),
        ("GRANT admin TO ann", True),
        ("REVOKE ALL ON DATABASE shop FROM ann", True),
        ("GRANT SELECT ON t TO ann", False),
        ("COPY t TO 'file'", True),
        ("COPY t TO STDOUT", False),
        ("INSERT INTO t VALUES ('DROP DATABASE shop')", False),
    ],
)
def test_server_wide_statements(sql, is_refused):
    assert is_server_wide(classify(sql), "ours") == is_refused


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        (False, "false"),
        (-70000, "-70000"),
        (1.5, "1.5"),
        (Decimal("-12345.060"), "-12345.060"),
        (Decimal("0.00001"), "0.00001"),
        (Decimal(0), "0"),
        ("it's", "'it''s'"),
        (b"\0a", r"'\x0061'"),
        ([1, None], "'{1,NULL}'"),
        (Jsonb([1]), "'[1]'"),
        (UUID(int=1), f"'{UUID(int=1)}'"),
        (date(1999, 1, 2), "'1999-01-02'"),
        (time(3, 4), "'03:04:00'"),
        (datetime(2020, 1, 2, tzinfo=UTC), "'2020-01-02 00:00:00+00'"),
        (timedelta(seconds=90), "'0:01:30'"),
    ],
)
def test_binary_values(value, shown):
    dumper = Transformer().get_dumper(value, PyFormat.BINARY)
    assert Columns([dumper.oid], [1]).show([bytes(dumper.dump(value))]) == [shown]


def test_waiting_for_a_cycle_is_no_deadlock():
    blockers = {1: [2], 2: [4, 1], 3: [1]}
    assert [pid for pid in blockers if is_in_cycle(pid, blockers)] == [1, 2]
