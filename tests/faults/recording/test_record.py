"""Recording runs: faults, clean-up and the `record` command."""

from __future__ import annotations

import json
import os
import signal
import socket
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from dscheck import Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.recording.matrix import table
from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import (
    create_owned_folder,
    descendants,
    interrupt_once,
    run_setup_command,
    wait_until,
)
from dscheck.recording.run import Run
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.databases import mariadb
from dscheck.recording.workloads import load_workload_class
from faults.recording.available import REQUIREMENTS, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.process_info import has_pending_signal, is_running, list_listening_addresses
from support.command import dscheck, popen


def record_run(folder: Path, name: str, workload: str, level: str = "", **options: object) -> Path:
    """Record a short, highly contended run with each fault injected once, and return its folder."""
    seconds = 0.5 if "faults" in options else 0
    run = Run(
        database=load_system_class(name),
        workload=load_workload_class(workload)(2),
        level=level,
        seconds=seconds,
        **options,
    )
    run.record(folder / "run")
    return folder / "run"


@pytest.mark.parametrize(
    ("name", "faults"), [system_param("postgres", ("kill",)), system_param("mariadb", ("pause", "kill"))]
)
def test_faults_cause_no_false_alarm(name: str, faults: tuple[str, ...], tmp_path: Path) -> None:
    folder = record_run(tmp_path, name, "append", "serializable", faults=faults)
    history = read(folder)
    assert tuple(event.name for event in history.events) == faults
    assert verify(history, consistency=["serializable"]).verdict is Verdict.HOLDS
    assert list(folder.glob("*.log")), "the server's log is kept"


@pytest.mark.parametrize(
    "name",
    [
        system_param(name)
        for name in REQUIREMENTS
        if name not in ("sqlite", "duckdb", "rabbitmq", "kafka", "s3")
    ],
)
def test_servers_listen_on_loopback_and_end(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    before = descendants(os.getpid())
    system_class = load_system_class(name)
    with TemporaryDirectory(prefix="a name with spaces, " + 80 * "x") as temp:
        Path(temp).chmod(0o755)  # servers may run as another user
        monkeypatch.setattr(tempfile, "tempdir", temp)
        with system_class.started(network=Network(3 if 3 in system_class.sizes else 1)) as system:
            started = set(descendants(os.getpid())) - set(before)
            assert len(list_listening_addresses(started)) >= len(system.servers) > 0
            assert all(address.startswith("127.0.0.1:") for address in list_listening_addresses(started))
    assert not any(map(is_running, started))


@pytest.mark.parametrize("name", [system_param("postgres")])
def test_server_accepts_many_clients_and_faults_reach_their_backends(name: str) -> None:
    """PostgreSQL serves each client from a process in a separate session."""
    with load_system_class(name).started() as database, ExitStack() as clients:
        for _ in range(110):  # the default limit is 100
            session = clients.enter_context(closing(database.session()))
            [[process]] = session.run("SELECT pg_backend_pid()")
        assert database.answers()
        [server] = database.servers
        with server.paused():
            assert wait_until(
                lambda: "stopped" in Path(f"/proc/{process}/status").read_text(), TIMEOUT_SECONDS
            )
        assert session.run("SELECT 1")
        server.stop(database.stop_signal)
        assert "is shut down" in (database.folder / "postgres.log").read_text(), (
            "although clients are connected"
        )


@pytest.mark.parametrize("name", [system_param("mariadb")])
def test_silent_listener_does_not_count_as_a_server(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mariadb, "_CONNECT_TIMEOUT_SECONDS", 1)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"mysql://root@127.0.0.1:{listener.getsockname()[1]}/"
        assert not load_system_class(name)(Path(), url=url).answers()


@pytest.mark.parametrize("name", [system_param("postgres"), system_param("mariadb")])
def test_user_server_is_left_unchanged(name: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(table, "SCHEDULES", table.SCHEDULES[:2])  # with a URL they run one at a time
    with load_system_class(name).started() as server:
        record_run(tmp_path, name, "counter", url=server.url)
        assert dscheck("matrix", server.url, "--isolation", "serializable", "--times", 1).exit_code == 0
        with closing(server.session()) as session:
            schemas = session.run("SELECT schema_name FROM information_schema.schemata")
        assert not [schema for (schema,) in schemas if schema.startswith("dscheck_")]
    unreachable = dscheck("record", server.url, "--for", "0.01s", "--into", tmp_path / "gone")
    assert (unreachable.exit_code, (tmp_path / "gone").exists()) == (4, False)


def test_signal_during_clean_up_is_deferred() -> None:
    events = []

    def work() -> None:
        with interrupt_once() as defer_signals:
            defer_signals()
            signal.raise_signal(signal.SIGTERM)
            events.append("cleaned up")

    with pytest.raises(KeyboardInterrupt):
        work()
    assert events


@pytest.mark.slow
def test_record_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / "mine"
    completed = dscheck("record", "sqlite", "--for", "0.1s", "--into", folder, "--verify")
    assert (completed.exit_code, "is strict-serializable" in completed.output) == (0, True)
    assert {"history.jsonl", "page.html", "run.json", "verdict.json"} <= {
        path.name for path in folder.iterdir()
    }
    metadata = json.loads((folder / "run.json").read_text("utf-8"))
    assert (metadata["workload"], metadata["level"], metadata["seed"]) == ("append", "deferred", 0)
    verified = dscheck("verify", folder)
    assert verified.exit_code == 0
    assert "of the folder" not in verified.output, "no file of a run is reported as ignored"
    record_run(tmp_path, "sqlite", "counter")
    assert "postgres" in dscheck("record", "postgers").output
    assert "cannot inject faults into sqlite" in dscheck("record", "sqlite", "--fault", "kill").output
    assert "already exists" in dscheck("record", "sqlite", "--into", folder).output
    output = "".join(dscheck("record", "sqlite", "--for", "0.01s").output for _ in range(2))
    assert all(f"sqlite-append-{number}/history" in output for number in (1, 2)), "each run gets a new folder"
    assert "are separate runs" in dscheck("verify", tmp_path).output
    assert "it has deferred" in dscheck("record", "sqlite", "--isolation", "serializable").output
    assert {path.name for path in tmp_path.iterdir()} == {
        *("mine", "run", "sqlite-append-1", "sqlite-append-2")
    }, "rejected commands leave no folder"


@pytest.mark.slow
def test_concurrent_runs_get_separate_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with (
        popen("record", "sqlite", "--for", "0.1s") as first,
        popen("record", "sqlite", "--for", "0.1s") as second,
    ):
        output = first.communicate()[1] + second.communicate()[1]
    assert all(f"sqlite-append-{number}/history" in output for number in (1, 2))


@pytest.mark.slow
def test_the_version_of_a_run_folder_is_checked(tmp_path: Path) -> None:
    assert dscheck("record", "sqlite", "--for", "0.01s", "--into", tmp_path / "run").exit_code == 0
    file = tmp_path / "run" / "run.json"
    assert json.loads(file.read_text())["schema"] == "dscheck.run/1"
    for harmless in ('{"level": "deferred"}', '{"schema": "other"}', "[]", '{"cut'):
        file.write_text(harmless)
        assert dscheck("verify", file.parent).exit_code == 0
    file.write_text('{"schema": "dscheck.run/2"}')
    completed = dscheck("verify", file.parent)
    assert (completed.exit_code, "run.json has version 2" in completed.output) == (4, True), completed.output


@pytest.mark.parametrize("name", [system_param("postgres")])
def test_verdict_is_for_the_recorded_level(name: str, tmp_path: Path, require_steps) -> None:
    require_steps(1000)
    load = ("--workload", "write-skew", "--keys", 2, "--for", "0.01s", "--into", tmp_path / "run")
    completed = dscheck("record", name, "--isolation", "repeatable-read", *load, "--verify", "--verbose")
    assert completed.exit_code == 0
    assert "is snapshot-isolation" in completed.output
    assert "write skew" in completed.output
    assert dscheck("verify", tmp_path / "run").exit_code == 0
    assert dscheck("verify", tmp_path / "run", "--consistency", "serializable").exit_code == 1


@pytest.mark.parametrize("name", [system_param("postgres")])
def test_bank_is_checked_for_a_constant_total(name: str, tmp_path: Path, require_steps) -> None:
    require_steps(500)
    completed = dscheck(
        "record", name, "--workload", "bank", "--for", "0.01s", "--into", tmp_path / "run", "--verify"
    )
    assert (completed.exit_code, "violates constant-total" in completed.output) == (1, True)


@pytest.mark.slow
def test_bank_that_ignores_transfers_fails_despite_its_total(tmp_path: Path, require_steps) -> None:
    require_steps(100)
    (workload := tmp_path / "frozen.py").write_text("""
from dscheck.recording.workloads import applications as app
class Frozen(app.Bank):
    tables = (*app.Bank.tables, "CREATE TRIGGER t BEFORE UPDATE ON accounts BEGIN SELECT RAISE(IGNORE); END")
""")
    load = ("--workload", workload, "--clients", 1, "--for", "0.01s", "--into", tmp_path / "run")
    assert "is not strict-serializable" in dscheck("record", "sqlite", *load, "--verify").output


def test_impossible_runs_are_rejected(tmp_path: Path) -> None:
    """The error gives the reason, and no files are left behind."""
    (tmp_path / "file").touch()
    for target, into, message in (
        ("sqlite", tmp_path / "file" / "run", "Not a directory"),
        ("sqlite://mine.db", tmp_path / "run", "a URL must begin with one of postgresql://"),
        ("mysql://root:secret@127.0.0.1:port/", tmp_path / "run", "is not a valid URL"),
        ("postgresql://me:secret@127.0.0.1:1/test", tmp_path / "run", "Connection refused"),
    ):
        completed = dscheck("record", target, "--for", "0.01s", "--into", into)
        assert (completed.exit_code, message in completed.output, "secret" in completed.output) == (
            4,
            True,
            False,
        ), completed.output
    with pytest.raises(DscheckError, match="sh failed: error: the disk is full"):
        run_setup_command(["sh", "-c", "echo error: the disk is full; echo cleaning up; exit 1"])
    assert [path.name for path in tmp_path.iterdir()] == ["file"]


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="only root runs servers as another user")
def test_root_gets_an_error_if_the_server_user_is_unusable(tmp_path: Path) -> None:
    with pytest.raises(
        DscheckError, match="the user no-such-user does not exist: run dscheck as another user"
    ):
        create_owned_folder(tmp_path / "data", "no-such-user")
    tmp_path.chmod(0o700)
    with pytest.raises(DscheckError, match=r"daemon cannot access .*: set TMPDIR to a folder that all users"):
        create_owned_folder(tmp_path / "closed", "daemon")


@pytest.fixture
def default_sighup() -> Iterator[None]:
    """Restore the default SIGHUP handler. Under `nohup`, commands would inherit SIG_IGN."""
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGHUP, before)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("name", "pattern", "number", "times"),
    [
        system_param("sqlite", "run/history.jsonl", signal.SIGTERM, 1),
        system_param("duckdb", "run/history.jsonl", signal.SIGHUP, 1),  # the terminal is closed
        system_param("postgres", "run/history.jsonl", signal.SIGINT, 3),  # repeated Ctrl-C
        system_param("mariadb", "dscheck-*/data/*", signal.SIGINT, 1),  # while it initialises the database
    ],
)
@pytest.mark.usefixtures("default_sighup")
def test_interrupted_run_cleans_up(name: str, pattern: str, number: signal.Signals, times: int) -> None:
    with TemporaryDirectory() as temp:
        folder = Path(temp)
        folder.chmod(0o777)  # servers may run as another user
        with popen("record", name, "--for", "9m", "--into", folder / "run", TMPDIR=temp) as command:

            def has_started() -> bool:
                with suppress(FileNotFoundError):  # a temporary file of the server
                    return sum(path.stat().st_size for path in folder.glob(pattern)) >= 5_000
                return False

            assert wait_until(has_started, TIMEOUT_SECONDS)
            for _ in range(times):
                command.send_signal(number)
                wait_until(
                    lambda: command.poll() is not None or not has_pending_signal(command.pid), TIMEOUT_SECONDS
                )
            _, stderr = command.communicate()
        assert command.returncode == 3 or (times > 1 and command.returncode == -number), stderr
        assert "bug" not in stderr
        assert not list(folder.glob("dscheck-*"))
