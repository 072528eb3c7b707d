"""What a client observes, but no result can express, ends the run and stays in its history."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from itertools import count
from pathlib import Path
from random import Random
from time import monotonic
from types import SimpleNamespace

import pytest

from dscheck.common.errors import DscheckError
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.systems import findings, load_system_class
from dscheck.recording.systems.databases import sql_nodes
from dscheck.recording.systems.databases.inventory import Inventory
from dscheck.recording.systems.findings import LostDataError, ProtocolError
from dscheck.recording.systems.key_value import zookeeper
from dscheck.recording.systems.key_value.etcd_gateway import check_page, encode
from dscheck.recording.systems.key_value.redis_keys import RedisKeys
from dscheck.recording.systems.system import NoEffect, Session
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.workload import Client, Progress
from faults.recording.available import SQL_WORKLOADS, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from support.command import dscheck

SYSTEM = """
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.system import Session, System

class Forgetful(System):
    name, levels = "forgetful", {"linearizable": ""}
    def start(self): pass
    def session(self, client=0): return Connection()
    def version(self): return "1"
    def answers(self, node=0): return True

class Connection(Session):
    errors, is_open = (OSError,), True
    def run(self, statement, *values): pass
    def close(self): pass
    def read(self, key): raise LostDataError("the table is gone")
"""


@pytest.fixture(autouse=True)
def no_grace(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(findings, "GRACE_SECONDS", 0)
    monkeypatch.setattr("dscheck.recording.systems.databases.sql.GRACE_SECONDS", 0)
    monkeypatch.setattr("dscheck.recording.workloads.workload._FILL_BATCH_ROWS", 20)
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)


@pytest.fixture
def session() -> Iterator[Session]:
    with load_system_class("sqlite").started() as system, closing(system.session()) as session:
        yield session


def take_steps(name: str, session: Session, statement: str) -> None:
    """Prepare a workload, run a statement on all its tables behind its back, and take some steps."""
    workload = load_workload_class(name)(2)
    workload.prepare(session)
    for (table,) in session.run("SELECT name FROM sqlite_master WHERE type = 'table'"):
        session.database.run_once(f"{statement} {table}")
    with Recorder(no_effect=NoEffect) as recorder:
        workload.act(Client(session, recorder, Random(0), Progress(), count(1)))


@pytest.mark.sampled(4)
@pytest.mark.parametrize("workload", SQL_WORKLOADS)
def test_a_missing_table_is_lost_data(workload: str, session: Session) -> None:
    with pytest.raises(LostDataError, match=r"^the table \w+ is gone"):
        take_steps(workload, session, "DROP TABLE")


@pytest.mark.sampled(3)
@pytest.mark.parametrize("workload", ["cas", "read-your-writes", "append", "bank", "lock", "rate-limiter"])
def test_a_missing_row_is_lost_data(workload: str, session: Session) -> None:
    with pytest.raises(LostDataError, match=r"^the row \d of the table \w+ is gone"):
        take_steps(workload, session, "DELETE FROM")


def test_what_a_workload_removed_or_never_created_is_not_lost(session: Session) -> None:
    load_workload_class("cas")(2).prepare(session)
    with pytest.raises(DscheckError, match="the row 20 of the table registers does not exist"):
        session.read(20)
    session.run("DELETE FROM registers WHERE id = ?", 1)
    session.write(1, 2)
    with pytest.raises(DscheckError, match="the row 1 of the table registers does not exist"):
        session.read(1)
    session.run("DROP TABLE registers")
    with pytest.raises(session.errors):
        session.read(1)


def test_rows_that_are_newer_than_a_snapshot_are_not_lost(session: Session) -> None:
    load_workload_class("cas")(2).prepare(session)
    with closing(session.database.session()) as reader, reader.transaction():
        reader.read(0)
        session.fill("registers", "NULL", range(20, 40))
        with pytest.raises(NoEffect, match="not visible yet"):
            reader.read(20)


def test_rows_are_used_once_every_node_shows_them(session: Session, monkeypatch) -> None:
    monkeypatch.setattr(sql_nodes, "REPLICATION_TIMEOUT_SECONDS", 0)
    primary, replica = session.database, sqlite3.connect(":memory:")
    has_replicated = False
    primary.url, primary._node_urls = "sql://a:1,b:1", ["a", "b"]
    primary._open_node = lambda url: primary.connect() if url == "a" or has_replicated else replica
    primary._is_read_only_error = lambda _: False
    with closing(replica), closing(sql_nodes._FailoverSession(primary)) as writer:
        writer.prepare()
        with pytest.raises(NoEffect, match="node b:1 does not show the new rows"):
            writer.fill("registers", "NULL", range(3))
        has_replicated = True
        writer.fill("registers", "NULL", range(3))
        assert writer.read(2) is None


def test_new_rows_may_lag() -> None:
    inventory = Inventory(grace_seconds=5)
    inventory.note_committed("CREATE TABLE run.locks (id INTEGER, held INTEGER)")
    inventory.note_committed("INSERT INTO run.locks VALUES (0, 0), (1, 0)")
    now = monotonic()
    assert type(inventory.explain_missing_row("locks", 1, now - 1)) is NoEffect
    assert type(inventory.explain_missing_row("locks", 1, now + 6)) is LostDataError


@pytest.mark.parametrize("name", [*map(system_param, ("duckdb", "postgres", "mariadb"))])
def test_each_database_reports_a_missing_table(name: str) -> None:
    with load_system_class(name).started() as system, closing(system.session()) as session:
        session.prepare()
        system.run_once("DROP TABLE elements")
        with pytest.raises(LostDataError, match="the table elements is gone"), session.transaction():
            session.add(1)


@pytest.mark.parametrize(
    ("name", "cascade"), [system_param("postgres", "CASCADE"), system_param("mariadb", "")]
)
def test_a_missing_schema_is_lost_data(name: str, cascade: str) -> None:
    with (
        load_system_class(name).started() as server,
        load_system_class(name).started(url=server.url) as system,
        closing(system.session()) as session,
    ):
        session.prepare()
        session.close()
        server.run_once(f"DROP SCHEMA {system.schema_name} {cascade}")
        with pytest.raises(LostDataError, match=r"the schema dscheck_\w+ is gone"), session.transaction():
            session.add(1)


@pytest.mark.parametrize(
    ("name", "removal", "function"),
    [
        system_param("redis", ("DEL", "jobs"), "dequeue"),
        system_param("nats", ("$JS.API.STREAM.DELETE.dscheck",), "elements"),
        system_param("nats", ("$JS.API.STREAM.DELETE.dscheck",), "dequeue"),
        system_param("nats", ("$JS.API.CONSUMER.DELETE.dscheck.workers",), "dequeue"),
        system_param("rabbitmq", ("queue_delete", "jobs"), "dequeue"),
        system_param("zookeeper", ("delete", "/elements", -1), "elements"),
    ],
)
def test_a_missing_container_is_lost_data(name: str, removal, function: str, monkeypatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 3)  # NATS may not reply
    monkeypatch.setitem(zookeeper._OPCODES, "delete", 2)
    with load_system_class(name).started() as system, closing(system.session()) as session:
        session.prepare()
        session.run(*removal)
        with pytest.raises(LostDataError, match="is gone"), session.transaction():
            getattr(session, function)()


@pytest.mark.parametrize(
    ("keys", "problem"),
    [("", "returns no key"), ("cb", "out of order"), ("bb", "twice"), ("a", "lesser key")],
)
def test_a_page_of_etcd_is_checked(keys: str, problem: str) -> None:
    with pytest.raises(ProtocolError, match=problem):
        check_page({"key": encode("b")}, {"kvs": [{"key": encode(key)} for key in keys], "more": True})


def test_a_scan_that_loops_ends() -> None:
    cursors = iter("121")
    connection = SimpleNamespace(execute=lambda *_: (next(cursors), []))
    with pytest.raises(OSError, match="cursor 1 twice"):
        list(RedisKeys("redis://127.0.0.1", "run")._scan(connection))


def test_a_log_that_loops_ends(session: Session, monkeypatch) -> None:
    batches = iter([[(1, 7)], [(2, 8)], [(1, 7)]])
    monkeypatch.setattr(session, "poll", lambda _: next(batches))
    with Recorder() as recorder, pytest.raises(ProtocolError, match="return to offset 1"):
        load_workload_class("log")(2).finish(Client(session, recorder, Random(0), Progress(), count(1)))


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--no-verify", "--processes", 2)])
def test_a_finding_is_stored(options: tuple[object, ...], tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("forgetful.py").write_text(SYSTEM)
    recorded = dscheck("record", "./forgetful.py", "--for", "1h", *options)
    verified = dscheck("verify", *tmp_path.glob("*/history.jsonl"))
    for result in (recorded, verified):
        assert (result.exit_code, "the table is gone" in result.output) == (1, True), result.output
