"""The isolation matrix: each level of each database permits exactly its known anomalies."""

from __future__ import annotations

import json
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from time import sleep

import pytest

from dscheck import DscheckError
from dscheck.cli.commands.matrix import compute_model_rows
from dscheck.common.account import Account
from dscheck.models.transactions.isolation import Isolation
from dscheck.recording.matrix import execution, table
from dscheck.recording.matrix.cells import Cell, Row
from dscheck.recording.matrix.report import format_footer, format_system
from dscheck.recording.matrix.schedules import SCHEDULES, Execution
from dscheck.recording.matrix.table import compute_rows
from dscheck.recording.systems import resolve_database
from dscheck.recording.systems.databases.sql import SqlSession
from faults.recording.available import system_param
from support.command import dscheck
from support.source_tree import ROOT

ALL = {schedule.name for schedule in SCHEDULES}
SKEW = {"G2-item", "G2", "G2-2e"}
COMMITTED = ALL - {"G0", "G1a", "G1b", "G1c", "OTV"}
PERMITTED = {
    "sqlite": {"deferred": set(), "journal-deferred": set()},
    "duckdb": {"snapshot": {"PMP-w", "G-single-w", *SKEW}},
    "postgres": {"read-committed": COMMITTED, "repeatable-read": SKEW, "serializable": set()},
    "mariadb": {
        "read-uncommitted": ALL - {"G0"},
        "read-committed": COMMITTED,
        "repeatable-read": {"PMP-w", "P4", "G-single-w", *SKEW},
        "snapshot-isolation": SKEW,
        "serializable": set(),
    },
}


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("name", [*map(system_param, PERMITTED)])
def test_levels_permit_their_known_anomalies(name: str) -> None:
    rows = compute_rows(resolve_database(name)[0], 1, tuple(PERMITTED[name]))
    assert {row.level: find_permitted(row) for row in rows} == PERMITTED[name]


@pytest.mark.parametrize(
    ("committed", "row_counts", "final_rows", "outcome"),
    [
        ({1, 2}, {2: 1, 3: 1, 5: 1}, {1: 12}, "anomaly"),  # both changed row 2
        ({1, 2}, {2: 1, 3: 0, 5: 1}, {1: 12}, "prevented"),  # the same table, by the order 1, 2
        ({1, 2}, {2: 1, 3: 1, 5: 0}, {1: 12, 2: 18}, "anomaly"),
        ({2}, {2: 1, 3: 1}, {1: 12, 2: 18}, "prevented"),
        ({2}, {2: 1, 3: 1}, {1: 12}, "undecided"),  # the aborted DELETE took effect
        ({1, 2}, {}, {1: 10, 2: 20}, "undecided"),
    ],
)
def test_execution_is_compared_with_serial_orders(committed, row_counts, final_rows, outcome: str) -> None:
    [schedule] = [schedule for schedule in SCHEDULES if schedule.name == "G-single-w"]
    result = Execution(
        schedule.steps, {1: ((1, 10),)}, frozenset(committed), final_rows, row_counts=row_counts
    )
    assert schedule.shows_anomaly(result) == (outcome == "anomaly")
    if outcome != "anomaly":
        assert bool(schedule.explain_vacuity(result)) == (outcome == "undecided")


def find_permitted(row: Row) -> set[str]:
    return {cell.schedule.name for cell in row.cells if cell.mark[0] != "v"}


@pytest.mark.exhaustive
def test_model_permits_the_same_anomalies_as_databases() -> None:
    """Compare equivalent levels, whatever their names."""
    rows = {row.level: row for row in compute_model_rows()}
    modelled_anomalies = {schedule.name for schedule in rows["serializable"].schedules}
    assert len(modelled_anomalies) == 8
    for system, level, model_level in (
        ("mariadb", "read-uncommitted", "read-uncommitted"),
        ("mariadb", "read-committed", "read-committed"),
        ("postgres", "read-committed", "read-committed"),
        ("mariadb", "snapshot-isolation", "snapshot-isolation"),
        ("duckdb", "snapshot", "snapshot-isolation"),
        ("postgres", "repeatable-read", "snapshot-isolation"),
        ("postgres", "serializable", "serializable"),
    ):
        assert find_permitted(rows[model_level]) == PERMITTED[system][level] & modelled_anomalies, (
            system,
            level,
        )
    documentation = (ROOT / "docs" / "faults" / "isolation-matrix.md").read_text("utf-8")
    assert (
        "\n".join(line.text for line in format_system("isolation, a model", rows.values())) in documentation
    )


@pytest.mark.slow
def test_slow_step_is_not_reported_as_blocked(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine, any statement can exceed the threshold for a blocked step."""
    run = SqlSession.run

    def run_slowly(session: SqlSession, statement: str, *values: object) -> list[tuple[object, ...]]:
        sleep(0.05)
        return run(session, statement, *values)

    monkeypatch.setattr(SqlSession, "run", run_slowly)
    monkeypatch.setattr(execution, "_BLOCKED_AFTER_SECONDS", 0.01)
    [row] = compute_rows(resolve_database("sqlite")[0], 1, ["deferred"])
    cells = {cell.schedule.name: cell.mark for cell in row.cells}
    assert "w" in cells["G0"], "this schedule does block"
    assert {cells["G1a"], cells["PMP"], cells["G-single"]} == {"v"}


def test_matrix_command_writes_all_outputs(tmp_path: Path) -> None:
    data, page = tmp_path / "table.json", tmp_path / "table.html"
    completed = dscheck(
        "matrix", "sqlite", "--isolation", "deferred", "--times", 1, "--json", data, "--html", page
    )
    assert (completed.exit_code, "deferred   " in completed.output) == (0, True)
    [row] = json.loads(data.read_text("utf-8"))
    assert row["schema"] == "dscheck.matrix/1"
    assert (row["level"], row["anomalies"]["P4"]["wrong"]) == ("deferred", 0)
    assert row["account"]["exercised"][0] == {"unit": "schedule", "count": 15, "parts": {}}
    assert "15 schedules" in completed.output
    assert "15 schedules" in page.read_text("utf-8")
    assert "deferred" in page.read_text("utf-8")
    rejected = dscheck("matrix", "sqlite", "--isolation", "deferred", "--isolation", "serializable")
    assert (rejected.exit_code, "deferred   " in rejected.output) == (4, False), (
        "rejected before any schedule runs"
    )
    assert dscheck("matrix", "--times", 1).exit_code == 2


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("keyword", "error", "status"),
    [
        *((keyword, "disk I/O error", 4) for keyword in ("BEGIN", "UPDATE", "ROLLBACK")),
        ("BEGIN", "database is locked", 3),
        ("UPDATE", None, 3),
    ],
)
def test_only_a_conflict_prevents_an_anomaly(keyword: str, error, status: int, monkeypatch) -> None:
    """Other errors, aborting every transaction and ignoring writes do not count as prevention."""
    run = SqlSession.run

    def run_with_failure(session: SqlSession, statement: str, *values: object) -> list[tuple[object, ...]]:
        if not statement.startswith(keyword):
            return run(session, statement, *values)
        if error:
            raise sqlite3.OperationalError(error)
        return []

    monkeypatch.setattr(SqlSession, "run", run_with_failure)
    monkeypatch.setattr(
        table, "SCHEDULES", [schedule for schedule in SCHEDULES if schedule.name in ("G1a", "P2")]
    )
    command = ("matrix", "sqlite", "--isolation", "deferred", "--times", 1)
    completed = dscheck(*command)
    assert completed.exit_code == status, completed.output
    assert dscheck(*command, "--allow-vacuous").exit_code == (0 if status == 3 else status)


@pytest.mark.exhaustive
def test_model_cell_gives_a_command_that_shows_the_anomaly(tmp_path: Path) -> None:
    data, page = tmp_path / "table.json", tmp_path / "table.html"
    completed = dscheck("matrix", "--models", "--isolation", "read-committed", "--json", data, "--html", page)
    assert completed.exit_code == 0
    [row] = json.loads(data.read_text("utf-8"))
    skew = row["anomalies"]["G2-item"]
    assert (skew["cell"], skew["steps"]) == ("X6", 6)
    assert "violates no_write_skew" in dscheck("explore", *skew["model"].split()).output
    assert "violates no_write_skew" in page.read_text("utf-8")
    assert dscheck("matrix", "--models", "--isolation", "snapshot").exit_code == 4, (
        "the model calls it snapshot-isolation"
    )


@pytest.mark.exhaustive
def test_model_named_for_an_anomaly_shows_it() -> None:
    """Use the default parameters, with which the catalogue's tests already catch most mutants."""
    caught = {mutant.__name__ for mutant in Isolation.mutants if mutant.caught and not mutant.caught.params}
    others = {
        schedule.model for schedule in SCHEDULES if (schedule.mutant or schedule.related_mutant) not in caught
    }
    for model in (SCHEDULES[0].model, *others):
        assert dscheck("explore", *model.split()).exit_code == 1


def test_a_system_is_printed_in_full_if_the_next_one_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    rows = [Row("first", "deferred", tuple(Cell(schedule, "v", "", {}, "") for schedule in SCHEDULES))]

    def compute_once(*_arguments: object, **_options: object) -> Iterator[Row]:
        if not rows:
            raise DscheckError("the server did not start")
        yield rows.pop()

    monkeypatch.setattr("dscheck.cli.commands.matrix.compute_rows", compute_once)
    result = dscheck("matrix", "sqlite", "sqlite")
    assert "the server did not start" in result.output
    assert SCHEDULES[-1].name in result.output


def test_footer_has_an_example_only_for_an_anomaly_that_was_permitted() -> None:
    marks = zip(SCHEDULES[:2], "vX", strict=True)
    cells = tuple(Cell(schedule, mark, "", {}, schedule.model, Account()) for schedule, mark in marks)
    footer = [line.text for line in format_footer([Row("system", "level", cells)])]
    assert [text.partition("dscheck explore ")[2] for text in footer if "example" in text] == [cells[1].model]
