"""Levels requested by a database's own name for them."""

from __future__ import annotations

import pytest

from dscheck import verify
from dscheck.common.errors import DscheckError
from dscheck.consistency.definitions.databases import DATABASES, list_names
from dscheck.consistency.levels import resolve
from history_checker.isolation.textbook import overlapping
from support.command import dscheck

SKEW = overlapping(["x=[] y+1"], ["y=[] x+1"])
SNAPSHOT = "PostgreSQL's REPEATABLE READ is snapshot isolation"


def test_every_database_level_resolves() -> None:
    for name in list_names():
        database, level = name.split(":")
        assert resolve(name) == resolve(DATABASES[database].levels[level])


@pytest.mark.parametrize(
    ("name", "level"),
    [
        ("postgres:repeatable-read", "snapshot-isolation"),
        ("PostgreSQL: REPEATABLE READ", "snapshot-isolation"),
        ("oracle:serializable", "snapshot-isolation"),
        ("mysql:repeatable_read", "read-committed"),
        ("db2:repeatable-read", "serializable"),
        ("spanner", "strict-serializable"),
        ("SQL Server:snapshot", "snapshot-isolation"),
        ("cosmos:bounded-staleness:k=100,t=5s", "cosmos-bounded-staleness:k=100,t=5s"),
        ("cosmos", "cosmos-session"),
    ],
)
def test_accepts_common_spellings(name: str, level: str) -> None:
    assert resolve(name)[0] == level


@pytest.mark.parametrize(
    ("typed", "suggestion"),
    [
        ("postgers:serializable", "postgres:serializable"),
        ("postgres:repeatable", "Did you mean repeatable-read"),
        ("pg:snapshots", "Available: read-committed, read-uncommitted, repeatable-read, serializable"),
        ("cockroachdb2:serializable", "cockroachdb:serializable"),
    ],
)
def test_suggests_names_for_a_misspelling(typed: str, suggestion: str) -> None:
    with pytest.raises(DscheckError, match=suggestion):
        resolve(typed)


def test_explains_misleading_level_names() -> None:
    lines = str(verify(SKEW, consistency=["postgres:repeatable-read"])).split("\n")
    assert lines[:2] == ["history is snapshot-isolation", f"  {SNAPSHOT}"]
    assert "Oracle's SERIALIZABLE is snapshot" in str(verify(SKEW, consistency=["oracle:serializable"]))
    assert "PostgreSQL" not in str(verify(SKEW, consistency=["postgres:serializable"]))


@pytest.mark.slow
def test_suggests_snapshot_isolation_only_if_it_holds_but_repeatable_read_fails() -> None:
    unrepeatable = overlapping(["x+1"], ["x=[] x=[1]"])
    advice = "if the system promises only snapshot isolation"
    assert "PostgreSQL" not in str(verify(SKEW))
    assert advice in str(verify(SKEW))
    assert advice in str(verify(SKEW, consistency=["repeatable-read"]))
    assert advice not in str(verify(SKEW, consistency=["serializable"]))
    assert advice not in str(verify(unrepeatable))
    assert advice not in str(verify(unrepeatable, consistency=["repeatable-read"]))
    assert advice not in str(verify(overlapping(["x+1"])))


def test_levels_flag_lists_database_levels() -> None:
    listed = dscheck("verify", "--levels")
    assert listed.exit_code == 0
    assert {*list_names(), "linearizable", "eventual"} <= set(listed.output.split())
