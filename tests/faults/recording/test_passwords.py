"""No error shows a password, wherever and however it was typed."""

from __future__ import annotations

import sys
import traceback
from pathlib import Path

import pytest

from dscheck.cli import main
from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.run import Run
from dscheck.recording.systems import resolve_system
from dscheck.recording.systems.databases.mariadb import MariaDB
from dscheck.recording.workloads import load_workload_class
from support.command import dscheck

SPECIAL_PARTS = (
    "",
    "@",
    "/",
    "#",
    "?",
    ":",
    "%40",
    "%zz",
    " ",
    "'",
    "\\",
    "[",
    "//",
    ".py:",
    "&",
    "\n",
    "@127.0.0.1:1/",
    ",",
)
PASSWORDS = [f"zebra{part}quux" for part in SPECIAL_PARTS]
FORMS = (
    "postgresql://me:{}@127.0.0.1:1/db",
    "postgresql://me@127.0.0.1:1/db?password={}&sslmode=disable",
    "mysql://me:{}@127.0.0.1:1/db",
    "mysql://me:{}@127.0.0.1:port/",
    "postgresql://me:{}@127.0.0.1:1,127.0.0.1:2/db",
    "mysql://me:{}@127.0.0.1:1,127.0.0.1:2/db",
    "oracle://me:{}@127.0.0.1:1",
    "jdbc:postgresql://127.0.0.1:1/db?user=me&password={}",
    "postgresql:/me:{}@127.0.0.1:1",
    "me:{}@127.0.0.1:1/db",
    "host=127.0.0.1 port=1 password={} user=me",
)


def has_password(text: str) -> bool:
    return "zebra" in text or "quux" in text


@pytest.fixture(autouse=True)
def unreachable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the drivers' `connect` by one that fails, quoting what it would have connected to."""
    psycopg, pymysql = pytest.importorskip("psycopg"), pytest.importorskip("pymysql")

    def postgres(url: str, **_: object) -> None:
        parts = psycopg.conninfo.conninfo_to_dict(url)
        raise psycopg.OperationalError({name: parts[name] for name in parts if name != "password"})

    def mariadb(host: str, port: int, user: str, **_: object) -> None:
        raise pymysql.OperationalError(host, port, user)

    monkeypatch.setattr(psycopg, "connect", postgres)
    monkeypatch.setattr(pymysql, "connect", mariadb)
    monkeypatch.chdir(tmp_path)


@pytest.mark.sampled(5, ci=2)
@pytest.mark.parametrize("form", FORMS)
def test_record_errors_and_their_causes_hide_the_password(form: str) -> None:
    for url in map(form.format, PASSWORDS):
        completed = dscheck("record", url)
        assert (completed.exit_code, has_password(completed.output)) == (4, False), completed.output
        if ".py" not in url:  # which names a file
            with (
                pytest.raises(DscheckError) as raised,
                (resolved := resolve_system(url))[0].started(url=resolved[1]),
            ):
                pass
            assert not has_password("".join(traceback.format_exception(raised.value))), url


@pytest.mark.sampled(12, ci=3)
@pytest.mark.parametrize("command", ["", *main.list_commands(None)])
def test_misplaced_url_hides_the_password(command: str) -> None:
    for url in (FORMS[0].format("zebra//@ quux"), FORMS[0].format("zebra"), FORMS[-1].format("'zebra quux'")):
        for arguments in ([url], [url, url], [f"--url={url}"]):
            completed = dscheck(*command.split(), *arguments)
            assert (completed.exit_code != 0, has_password(completed.output)) == (True, False), (
                completed.output
            )


@pytest.mark.parametrize("form", FORMS[:3])
def test_crash_report_hides_the_password(form: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def crash(run: Run, *_: object, **__: object) -> None:
        raise RuntimeError(run) from ValueError(run.url, PASSWORDS[0], "hunter2")

    monkeypatch.setattr(Run, "record", crash)
    monkeypatch.setattr(MariaDB, "identify", classmethod(lambda cls, _: cls))  # it would connect
    monkeypatch.setenv("PGPASSWORD", "hunter2")
    monkeypatch.setattr(sys, "argv", ["dscheck", "record", form.format(PASSWORDS[0])])
    completed = dscheck(*sys.argv[1:])
    assert (completed.exit_code, has_password(completed.output), "hunter2" in completed.output) == (
        70,
        False,
        False,
    ), completed.output
    assert f"dscheck record {form.format('***')}" in completed.output


def test_a_run_does_not_print_its_url() -> None:
    database, url = resolve_system(FORMS[0].format("zebra"))
    assert not has_password(repr(Run(database=database, workload=load_workload_class("cas")(2), url=url)))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("url", "masked"),
    [
        ("postgresql://postgres:postgres@db/postgres", "postgresql://postgres:***@db/postgres"),
        ("postgresql://me@corp:a@db", "postgresql://me@corp:***@db"),
        ("mysql://root:zebra", "mysql://root:***"),
        ("mysql://root:123/x@db", "mysql://root:***@db"),
        ("postgresql://me@db:5432/test?sslmode=require", None),
        ("postgresql://[::1]:5432/test", None),
        ("etcd://me:a,b@one:2379,two:2379", "etcd://me:***@one:2379,two:2379"),
        ("postgresql://one:5432,two:5432/test", None),
        ("./mine.py:Mine", None),
        ("partition:leader", None),
    ],
)
def test_only_the_password_is_masked(url: str, masked: str | None) -> None:
    assert redact(f"postgres at {url} failed", [url]) == f"postgres at {masked or url} failed"


@pytest.mark.parametrize("key", ["password", "Password", "passwd", "PWD"])
def test_a_connection_string_may_spell_its_key_in_any_case(key: str) -> None:
    assert redact(f"cannot open Server=db;{key}=zebra") == f"cannot open Server=db;{key}=***"
