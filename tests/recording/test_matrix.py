"""Each level of each database permits what it is known to permit, every time."""

from __future__ import annotations

import json
import sqlite3
from pathlib import Path
from time import sleep

import pytest

from command import dscheck
from dscheck.cli import modelled
from dscheck.models.transactions.isolation import Isolation
from dscheck.recording.matrix import play, table
from dscheck.recording.matrix.cells import Row
from dscheck.recording.matrix.schedules import SCHEDULES
from dscheck.recording.matrix.table import rows
from dscheck.recording.matrix.terminal import line
from dscheck.recording.systems import database_at
from dscheck.recording.systems.sql import SqlSession
from house import ROOT
from recording.available import on

ALL = {schedule.name for schedule in SCHEDULES}
SKEW = {"G2-item", "G2", "G2-2e"}
COMMITTED = ALL - {"G0", "G1a", "G1b", "G1c", "OTV"}
PERMITTED = {
    "sqlite": {"deferred": set(), "journal-deferred": set()},
    "duckdb": {"snapshot": SKEW},
    "postgres": {"read-committed": COMMITTED, "repeatable-read": SKEW, "serializable": set()},
    "mariadb": {
        "read-uncommitted": ALL - {"G0", "PMP-w"},
        "read-committed": COMMITTED,
        "repeatable-read": {"PMP-w", "P4", "G-single-w", *SKEW},
        "snapshot-isolation": SKEW,
        "serializable": set(),
    },
}


@pytest.mark.parametrize("name", [*map(on, PERMITTED)])
@pytest.mark.slow
def test_what_levels_permit(name: str) -> None:
    found = rows(database_at(name)[0], 1, tuple(PERMITTED[name]))
    assert {row.level: permitted(row) for row in found} == PERMITTED[name]


def permitted(row: Row) -> set[str]:
    return {cell.schedule.name for cell in row.cells if cell.mark[0] != "v"}


@pytest.mark.slow
@pytest.mark.slow
def test_a_model_permits_what_databases_do() -> None:
    """Those whose level is the same, by whatever name."""
    found = {row.level: row for row in modelled.rows()}
    known = {schedule.name for schedule in found["serializable"].schedules}
    assert len(known) == 8
    for system, level, ours in (
        ("mariadb", "read-uncommitted", "read-uncommitted"),
        ("mariadb", "read-committed", "read-committed"),
        ("postgres", "read-committed", "read-committed"),
        ("mariadb", "snapshot-isolation", "snapshot-isolation"),
        ("duckdb", "snapshot", "snapshot-isolation"),
        ("postgres", "repeatable-read", "snapshot-isolation"),
        ("postgres", "serializable", "serializable"),
    ):
        assert permitted(found[ours]) == PERMITTED[system][level] & known, (system, level)
    shown = (ROOT / "docs" / "how-to" / "record.md").read_text("utf-8")
    assert "\n".join(line(row).text for row in found.values()) in shown


@pytest.mark.slow
def test_who_is_slow_does_not_wait_for_anybody(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine every statement takes longer than one that waits elsewhere."""
    run = SqlSession.run

    def slowly(session: SqlSession, statement: str, *values: object) -> list[tuple[object, ...]]:
        sleep(0.05)
        return run(session, statement, *values)

    monkeypatch.setattr(SqlSession, "run", slowly)
    monkeypatch.setattr(play, "_WAITS", 0.01)
    [row] = rows(database_at("sqlite")[0], 1, ["deferred"])
    cells = {cell.schedule.name: cell.mark for cell in row.cells}
    assert "w" in cells["G0"], "here somebody does wait"
    assert {cells["G1a"], cells["PMP"], cells["G-single"]} == {"v"}


def test_on_the_command_line(tmp_path: Path) -> None:
    data, page = tmp_path / "table.json", tmp_path / "table.html"
    done = dscheck(
        "matrix", "sqlite", "--isolation", "deferred", "--times", 1, "--json", data, "--html", page
    )
    assert (done.exit_code, "deferred   " in done.output) == (0, True)
    [row] = json.loads(data.read_text("utf-8"))
    assert (row["level"], row["anomalies"]["P4"]["wrong"]) == ("deferred", 0)
    assert row["account"]["exercised"][0] == {"unit": "schedule", "count": 15, "parts": {}}
    assert "15 schedules" in done.output
    assert "15 schedules" in page.read_text("utf-8")
    assert "deferred" in page.read_text("utf-8")
    refused = dscheck("matrix", "sqlite", "--isolation", "deferred", "--isolation", "serializable")
    assert (refused.exit_code, "deferred   " in refused.output) == (4, False), "before anything is played"
    assert dscheck("matrix", "--times", 1).exit_code == 2


@pytest.mark.parametrize(
    ("verb", "error", "status"),
    [
        *((verb, "disk I/O error", 4) for verb in ("BEGIN", "UPDATE", "ROLLBACK")),
        ("BEGIN", "database is locked", 3),
        ("UPDATE", None, 3),
    ],
)
def test_only_a_conflict_prevents_an_anomaly(verb: str, error, status: int, monkeypatch) -> None:
    """Neither another error does, nor the refusal of everything, nor writes that are ignored."""
    run = SqlSession.run

    def failing(session: SqlSession, statement: str, *values: object) -> list[tuple[object, ...]]:
        if not statement.startswith(verb):
            return run(session, statement, *values)
        if error:
            raise sqlite3.OperationalError(error)
        return []

    monkeypatch.setattr(SqlSession, "run", failing)
    monkeypatch.setattr(table, "SCHEDULES", [one for one in SCHEDULES if one.name in ("G1a", "P2")])
    command = ("matrix", "sqlite", "--isolation", "deferred", "--times", 1)
    done = dscheck(*command)
    assert done.exit_code == status, done.output
    assert dscheck(*command, "--allow-vacuous").exit_code == (0 if status == 3 else status)


@pytest.mark.slow
def test_every_cell_of_a_model_says_what_shows_it(tmp_path: Path) -> None:
    data, page = tmp_path / "table.json", tmp_path / "table.html"
    done = dscheck("matrix", "--models", "--isolation", "read-committed", "--json", data, "--html", page)
    assert done.exit_code == 0
    [row] = json.loads(data.read_text("utf-8"))
    skew = row["anomalies"]["G2-item"]
    assert (skew["cell"], skew["steps"]) == ("X6", 6)
    assert "violates no_write_skew" in dscheck("explore", *skew["model"].split()).output
    assert "violates no_write_skew" in page.read_text("utf-8")
    assert dscheck("matrix", "--models", "--isolation", "snapshot").exit_code == 4, "it has another name"


def test_the_model_beside_an_anomaly_shows_it() -> None:
    """In the size that it has by itself: there the tests of the catalogue catch most mutants."""
    caught = {mutant.__name__ for mutant in Isolation.mutants if mutant.caught and not mutant.caught.params}
    others = {one.model for one in SCHEDULES if (one.mutant or one.kindred) not in caught}
    for model in (SCHEDULES[0].model, *others):
        assert dscheck("explore", *model.split()).exit_code == 1
