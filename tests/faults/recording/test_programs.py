"""The choice of a server's program, supported versions, and MySQL and Valkey under their own names."""

from __future__ import annotations

import json
import os
from pathlib import Path
from shutil import copyfile, which

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.matrix import table
from dscheck.recording.processes import find_program
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.programs import MIN_VERSIONS, Program, require_supported
from faults.recording.available import system_param
from support.command import dscheck


@pytest.fixture(autouse=True)
def in_temporary_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    schedules = [schedule for schedule in table.SCHEDULES if schedule.name == "P4"]
    monkeypatch.setattr(table, "SCHEDULES", schedules)


def write_program(path: Path, output: str = "") -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\necho '{output}'\n")
    path.chmod(0o755)
    return path


def test_path_wins_over_the_newest_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _, newest = (write_program(tmp_path / version / "server") for version in ("9.6", "15"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    pattern = f"{tmp_path.relative_to('/')}/[0-9]*"
    assert find_program("server", pattern, package="server") == newest
    on_path = write_program(tmp_path / "bin" / "server")
    assert find_program("server", pattern, package="server") == on_path


@pytest.mark.parametrize(
    ("folder", "is_debian"), [("/var/lib/rabbitmq", True), ('"$PREFIX/var/lib/rabbitmq"', False)]
)
def test_only_debians_wrapper_is_avoided(folder: str, is_debian: bool, tmp_path: Path, monkeypatch) -> None:
    installed, on_path = write_program(tmp_path / "lib" / "server"), tmp_path / "server"
    wrapper = write_program(tmp_path / "rabbitmq-script-wrapper")
    wrapper.write_text(f"#!/bin/sh\n\ncd {folder}\n\nexit 1\n")
    on_path.symlink_to(wrapper)
    monkeypatch.setenv("PATH", str(tmp_path))
    found = find_program("server", str(installed.parent.relative_to("/")), package="server")
    assert found == (installed if is_debian else on_path)
    if is_debian:
        with pytest.raises(DscheckError, match="would run the machine's own service"):
            Program("server", "package").find(on_path)
    else:
        assert Program("server", "package").find(on_path) == on_path


@pytest.mark.parametrize("choice", ["my/bin/server", "./my/bin/server", "my/bin", "my", "~/my"])
def test_chosen_program_brings_its_own_tools(choice: str, tmp_path: Path, monkeypatch) -> None:
    server, tool = (write_program(tmp_path / "my" / "bin" / name) for name in ("server", "tool"))
    for name in ("server", "tool"):
        write_program(tmp_path / "other" / name)
    monkeypatch.setenv("PATH", str(tmp_path / "other"))
    program = Program("server", "package")
    assert program.find(choice) == server
    assert program.find_companion("tool", server) == tool


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("system", "output", "message"),
    [
        ("redis", "Redis server v=6.0.16 sha=00000000:0", "use Redis 6.2 or later"),
        ("redis", "redis-cli 7.0.15", "is not the server of Redis"),
        ("postgres", "psql (PostgreSQL) 15.4", "the path of postgres, or its folder"),
        ("etcd", "etcd Version: 3.3.25", "use etcd 3.4 or later"),
        ("memcached", "memcached 1.4.39", "use memcached 1.5 or later"),
        ("postgres", "postgres (PostgreSQL) 9.6.24", "use PostgreSQL 13 or later"),
        ("mariadb", "mysqld  Ver 10.3.39-MariaDB for Linux", "use MariaDB 10.6 or later"),
        ("mysql", "mysqld  Ver 5.7.44 for Linux", "use MySQL 8.0 or later"),
        ("mysql", "mysqld  Ver 10.11.6-MariaDB for Linux", "is MariaDB 10.11.6, not MySQL"),
        ("mariadb", "mysqld  Ver 8.4.0 for Linux", "is MySQL 8.4.0, not MariaDB"),
    ],
)
def test_old_or_wrong_program_is_refused(system: str, output: str, message: str, tmp_path: Path) -> None:
    pytest.importorskip(load_system_class(system).driver)
    result = dscheck("record", system, "--program", write_program(tmp_path / "99.9" / "server", output))
    assert result.exit_code == 4
    assert message in result.output


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("record redis --program missing", "missing is not an executable file"),
        ("record redis --program .", "contains no executable redis-server"),
        ("record zookeeper --program .", "contains no executable zkServer.sh"),
        ("record sqlite --program x", "sqlite has no server program"),
        ("matrix sqlite --program x", "sqlite has no server program"),
        ("matrix sqlite duckdb --program x", "exactly one SYSTEM"),
    ],
)
def test_impossible_choice_is_refused(arguments: str, message: str) -> None:
    result = dscheck(*arguments.split())
    assert result.exit_code != 0
    assert message in result.output
    assert not os.listdir()


def test_a_zookeeper_without_its_jars_is_refused(tmp_path: Path) -> None:
    write_program(tmp_path / "source" / "bin" / "zkServer.sh")
    with (
        pytest.raises(DscheckError, match="source/lib has no jar of ZooKeeper"),
        load_system_class("zookeeper").started(program="source"),
    ):
        pass


@pytest.mark.parametrize("name", [system_param("zookeeper")])
def test_zookeeper_runs_from_the_folder_of_a_release(name: str, tmp_path: Path) -> None:
    """The folder has Apache's layout, and Debian's jars."""
    write_program(tmp_path / "release" / "bin" / "zkServer.sh")
    jars = tmp_path / "release" / "lib"
    jars.mkdir()
    for source, target in (("zookeeper", "zookeeper-3.8.0"), ("slf4j-simple", "slf4j-simple-1.7")):
        copyfile(f"/usr/share/java/{source}.jar", jars / f"{target}.jar")
    with load_system_class(name).started(program="release") as system:
        assert system.version().startswith("ZooKeeper 3.")
        assert str(jars / "zookeeper-3.8.0.jar") in " ".join(map(str, system.servers[0]._command))


def test_running_system_is_checked_too(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sqlite3.sqlite_version", "3.9.2")
    assert "SQLite 3.9.2 is too old" in dscheck("record", "sqlite").output


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("product", "version"), MIN_VERSIONS.items())
def test_documented_versions_are_enforced(product: str, version: str) -> None:
    reference = (Path(__file__).parents[3] / "docs/reference/systems.md").read_text()
    assert f"| {product} {version} |" in reference
    require_supported(f"{product} {version}.0")
    with pytest.raises(DscheckError, match="too old"):
        require_supported(f"{product} 0.99")


@pytest.mark.parametrize("name", [system_param("valkey")])
def test_valkey_is_reported_as_valkey_under_either_name(name: str) -> None:
    for arguments in ([name], ["redis", "--program", which("valkey-server")]):
        result = dscheck("record", *arguments, "--for", "0.1s", "--verify", "--into", arguments[0])
        assert result.exit_code == 0, result.output
        assert json.loads(Path(arguments[0], "run.json").read_text())["system"].startswith("Valkey ")


@pytest.mark.parametrize(
    ("name", "scheme", "product"),
    [system_param("mysql", "mariadb", "MySQL"), system_param("mariadb", "mysql", "MariaDB")],
)
def test_url_gets_the_name_and_levels_of_the_real_product(name: str, scheme: str, product: str) -> None:
    with load_system_class(name).started() as server:
        url = server.url.replace("mysql", scheme, 1)
        result = dscheck("matrix", url, "--times", 1, "--json", "matrix.json")
        assert result.exit_code == 0, result.output
        rows = json.loads(Path("matrix.json").read_text())
        assert {row["system"].split()[0] for row in rows} == {product}
        cells = {row["level"]: row["anomalies"]["P4"]["cell"][0] for row in rows}
        assert (cells["read-committed"], cells["serializable"]) == ("X", "v")
        assert ("snapshot-isolation" in cells) == (name == "mariadb")
        result = dscheck("record", url, "--isolation", "serializable", "--for", "0.2s", "--verify")
        assert result.exit_code == 0, result.output
        assert Path(f"{name}-append-1").is_dir()
