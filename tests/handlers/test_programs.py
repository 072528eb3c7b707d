"""`serve` and `command`, with a small server in Python that dscheck treats like any other program."""

import asyncio
import os
import re
import socket
import sys
import urllib.request
from functools import partial
from pathlib import Path

import pytest

from dscheck import DscheckError
from dscheck.recording.processes import limit_starts
from dscheck.testing import ProgramFailed, command, concurrently, database, serve
from dscheck.testing.handlers.execution.programs import ProgramScheduler
from handlers.checks import fails, is_refused, passes

pytestmark = [pytest.mark.server, pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")]

COUNTER = [sys.executable, "-I", "-S", Path(__file__).with_name("servers") / "counter.py"]


@pytest.fixture(scope="module")
def store():
    with database("redis") as store:
        yield store


def start(store, **options):
    return serve([*COUNTER, "$PORT"], env={"REDIS_PORT": store.port}, **options)


@pytest.fixture
def app(store):
    with start(store) as app:
        yield app


def post_twice(app, path):
    return lambda: concurrently(partial(app.post, path), partial(app.post, path))


@pytest.mark.smoke
def test_race_is_found_and_its_fix_is_complete(app, store):
    report = fails(post_twice(app, "/racy"), store, schedules=8)
    assert report.count("-- sends POST /racy") == report.count("GET n -> nil") == 2
    summary = passes(post_twice(app, "/atomic"), store, strict=True)
    assert "complete for any number of preemptions" in summary
    assert "restart=True resets its memory" in summary


def test_mutex_protects_only_one_instance(app, store):
    assert "only one instance of" in passes(post_twice(app, "/mutex"), store)
    with start(store) as other:
        handlers = partial(app.post, "/mutex"), partial(other.post, "/mutex")
        assert "No serial order" in fails(lambda: concurrently(*handlers), store)


def test_sqlite_is_not_scheduled_in_another_process():
    with database("sqlite") as db:
        assert "cannot be scheduled in another" in is_refused(
            lambda: concurrently(*[command("true")] * 2), db
        )


def test_any_blocking_client_is_scheduled(app, store):
    def post():
        with urllib.request.urlopen(f"{app.url}/racy", b"", timeout=3) as response:
            return response.read()

    assert "No serial order" in fails(lambda: concurrently(post, post), store)


@pytest.mark.parametrize("route", ["/racy", "/atomic"])
def test_commands(store, route):
    count = command([*COUNTER, route], env={"REDIS_PORT": store.port})

    def body():
        assert count().output == "1\n"
        assert sorted(result.output for result in concurrently(count, count)) == ["2\n", "3\n"]

    if route == "/racy":
        assert re.search(r"(?s)An assertion fails.*GET n -> '1'.*GET n -> '1'", fails(body, store))
    else:
        assert "complete for any number" in passes(body, store)


def test_command_gives_its_status_and_errors(tmp_path):
    create = partial(command, "sh -c 'pwd; echo $NAME >&2; exit 3'", cwd=tmp_path, env={"NAME": "a b"})
    with pytest.raises(ProgramFailed, match="`sh` exited with status 3: a b"):
        create()()
    result = create(check=False)()
    assert (result.status, result.output, result.errors) == (3, f"{tmp_path.resolve()}\n", "a b\n")


def test_long_sleep_is_learned(app, store):
    assert "No serial order" in fails(post_twice(app, "/slow"), store, schedules=8)


def test_sleep_that_is_too_long_needs_the_option(app, store, monkeypatch):
    monkeypatch.setattr("dscheck.testing.handlers.execution.programs._MAX_LEARNED_SLEEP", 0)
    assert "give max_sleep=" in is_refused(post_twice(app, "/slower"), store)


def test_work_after_the_response_can_race(app, store):
    assert "No serial order" in fails(post_twice(app, "/later"), store)


def test_late_write_of_a_periodic_thread_is_awaited(store, tmp_path, monkeypatch):
    due, wait_for_activity = tmp_path / "due", ProgramScheduler._wait_for_activity

    def run_a_job_once_idle(*arguments):
        due.touch()
        try:
            return wait_for_activity(*arguments)
        finally:
            due.unlink()

    monkeypatch.setattr(ProgramScheduler, "_wait_for_activity", run_a_job_once_idle)
    env = {"REDIS_PORT": store.port, "JOBS_ARE_DUE": str(due)}
    with serve([*COUNTER, "$PORT"], env=env, max_sleep=0.5, writable=[tmp_path]) as app:
        summary = passes(post_twice(app, "/queued"), store, allow_vacuous=True, schedules=4)
    assert "which are only a sample" in summary
    assert "waited for something that dscheck cannot see" in summary


def test_a_pass_names_the_ignored_timers_of_a_periodic_thread(app, store, tmp_path):
    assumption = "no race depends on a timer in a periodic thread of"
    assert assumption not in passes(post_twice(app, "/atomic"), store)
    env = {"REDIS_PORT": store.port, "JOBS_ARE_DUE": str(tmp_path / "due")}
    with serve([*COUNTER, "$PORT"], env=env, max_sleep=0.05) as polling:
        assert assumption in passes(post_twice(polling, "/atomic"), store)


def test_restart_resets_the_memory(store):
    def body():
        assert app.post("/memory").text == "1"
        post_twice(app, "/atomic")()

    with start(store) as app:
        assert "restart=True" in is_refused(body, store)
    with start(store, restart=True) as app:
        assert "restart=True" not in passes(body, store, preemptions=1)


def test_status_500_is_an_exception(app, store):
    report = fails(post_twice(app, "/error"), store)
    assert "raises ProgramFailed" in report
    assert "POST /error got the status 500: ZeroDivisionError" in report


def test_exit_is_reported_with_the_log(app, store):
    report = fails(post_twice(app, "/exit"), store)
    assert "the server's log: fatal: no owner" in report
    assert "passed when it was repeated" not in report


def test_silent_server_gives_no_verdict(app, store, monkeypatch):
    monkeypatch.setattr("dscheck.testing.handlers.execution.programs.PATIENCE_SECONDS", 0)
    assert re.match(
        "no verdict: .* did not answer .* deadlock", is_refused(post_twice(app, "/deadlock"), store)
    )
    assert "complete" in passes(post_twice(app, "/atomic"), store)


def test_bodies(app):
    assert app.post("/a b?c=d", json={"n": 1}).text == '/a%20b?c=d application/json {"n": 1}'
    assert app.post("/", data={"a": "b c"}).text == "/ application/x-www-form-urlencoded a=b+c"
    assert app.post("/", data=b"x", headers={"content-type": "text/csv"}).text == "/ text/csv x"
    assert app.get("/").status == 501


def test_server_that_uses_no_scheduled_database_is_vacuous(app, store):
    assert "no request of a handler reached" in is_refused(post_twice(app, "/"), store)
    assert "pass that to @interleavings" in is_refused(post_twice(app, "/"))


def test_unsupported_uses_are_refused(app, store):
    assert "record --simulate" in is_refused(post_twice(app, "/atomic"), store, crash=True)
    connect = partial(asyncio.open_connection, "127.0.0.1", int(app.url.rpartition(":")[2]))
    assert "needs a blocking client" in is_refused(lambda: concurrently(connect, connect), store)


def test_close_kills_the_server(store):
    with start(store) as app:
        assert app.post("/").status == 200
    with pytest.raises(ProgramFailed, match="no response"):
        app.post("/")


@pytest.mark.parametrize(
    ("words", "options", "message"),
    [
        ("", {}, "the command is empty"),
        ("PORT=1 node x.js", {}, "there is no program 'PORT=1'.*env="),
        ("true", {"cwd": os.devnull}, "names no folder"),
        ("sh -c 'echo error: no schema; exit 2'", {}, "`sh` exited before it listened: error: no schema"),
    ],
)
def test_bad_command(words, options, message):
    with pytest.raises(DscheckError, match=message):
        serve(words, **options)


def test_server_that_does_not_listen():
    with limit_starts(0.01), pytest.raises(DscheckError, match=r"did not listen .* Let it use \$PORT"):
        serve("sleep 1000")


def test_port_that_is_taken():
    with (
        socket.create_server(("127.0.0.1", 0)) as other,
        pytest.raises(DscheckError, match="another program"),
    ):
        serve("true", port=other.getsockname()[1])


def test_other_systems_are_refused_at_once(monkeypatch):
    monkeypatch.setattr(sys, "platform", "darwin")
    with pytest.raises(DscheckError, match="only on Linux"):
        command("true")
