"""Valid requests reach the system unchanged, invalid ones end the run, and paged replies are read in full."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.run import Run
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.brokers.nats import NatsSession
from dscheck.recording.systems.databases.statements import MARIADB_QUOTED, POSTGRES_QUOTED, to_format_style
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads import load_workload_class
from faults.recording.available import system_param

SQL = [("SELEC 1",), ("SELECT 1 FROM missing",), ("UPDATE registers SET valeu = ?", 1), ("SELECT ?, ?", 1)]
SQL += [("SELECT missing(1)",), ("INSERT INTO registers VALUES (1, 2, 3)",)]
INVALID = {
    **dict.fromkeys(("sqlite", "duckdb", "postgres", "mariadb"), SQL),
    "redis": [("SETT", 1, 2), ("SET", 1), ("SET", 1, 2, "X"), ("INCR", "jobs"), ("EVAL", "retur 1", 0)],
    "memcached": [("sett 1",), ("incr 1 x",)],
    "etcd": [("kv/putt", {}), ("kv/put", {})],
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", [*map(system_param, INVALID)])
def test_invalid_requests_are_recognised(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 30)
    with load_system_class(name).started() as system, closing(system.session()) as session:
        session.prepare()
        for request in INVALID[name]:
            with pytest.raises((NoEffect, *session.errors)) as caught, session.transaction():
                session.run(*request)
            with pytest.raises(DscheckError) as fatal:
                raise_if_invalid(caught.value)
            assert request[0] in str(fatal.value)
        if "SQL" in system.offers:
            assert session.run("SELECT 7 % ?, '?%' WHERE 'abc' LIKE '%b%'", 4) == [(3, "?%")]
            assert session.run("SELECT '?%'") == [("?%",)]
            session.add(1)
            with pytest.raises(session.errors) as caught:
                session.add(1)
            raise_if_invalid(caught.value)  # a duplicate key depends on the data


def test_an_invalid_statement_ends_the_run(tmp_path: Path) -> None:
    class Typo(load_workload_class("counter")):
        def act(self, client):
            if client.progress.done > 5:
                with client.call("inc", 1):
                    client.session.run("UPDATE registers SET valeu = ?", 1)

    run = Run(database=load_system_class("sqlite"), workload=Typo(2), seconds=3600, clients=1)
    with pytest.raises(DscheckError, match=r"SET valeu = \?`: no such column: valeu"):
        run.record(tmp_path / "run")


@pytest.mark.parametrize(
    ("quoted", "statement", "expected"),
    [
        (POSTGRES_QUOTED, r"a LIKE '%s\' AND b %s = ? -- ?", r"a LIKE '%%s\' AND b %%s = %s -- ?"),
        (POSTGRES_QUOTED, "a %% 2 = %s AND b LIKE 'c%%' $$?$$", "a %% 2 = %s AND b LIKE 'c%%' $$?$$"),
        (MARIADB_QUOTED, r"'it\'s?' `?` = ? # it's ?", r"'it\'s?' `?` = %s # it's ?"),
    ],
)
def test_placeholders_are_translated(quoted, statement: str, expected: str) -> None:
    assert to_format_style(statement, quoted) == expected


def test_paged_set_is_read_completely_or_fails() -> None:
    elements, added = list(range(10)), []

    class Paged(NatsSession):
        def run(self, statement, options):
            page = elements[options.get("offset", 0) :][:4]
            elements.extend(added)
            return {
                "total": len(elements),
                "state": {"subjects": {f"element.{element}": 1 for element in page}},
            }

    session = Paged(Host(), 0, is_direct=False)
    assert session.elements() == elements
    added.append(11)
    with pytest.raises(NoEffect, match="changed between two pages"):
        session.elements()
