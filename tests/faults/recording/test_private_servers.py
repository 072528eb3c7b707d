"""A private server has a password of its own, and the shell's settings for other servers do not apply."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from dscheck import DscheckError
from dscheck.recording import Application, Role
from dscheck.recording.network.hosts import Network
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.system import NoEffect
from faults.recording.available import system_param
from faults.recording.test_user_key_value_servers import send_to_redis

VARIABLES = {
    "PGSSLMODE": "require",
    "PGREQUIRESSL": "1",
    "PGSSLNEGOTIATION": "direct",
    "PGSSLCERTMODE": "require",
    "PGGSSENCMODE": "require",
    "PGCHANNELBINDING": "require",
    "PGREQUIREAUTH": "scram-sha-256",
    "PGTARGETSESSIONATTRS": "standby",
    "PGOPTIONS": "-c default_transaction_read_only=on",
    "PGCLIENTENCODING": "unknown",
    "PGHOSTADDR": "no address",
    "PGPASSWORD": "secret",
    "PGUSER": "ann",
    "PGDATABASE": "shop",
    "MYSQL_PWD": "secret",
    "REDISCLI_AUTH": "secret",
}


@pytest.mark.parametrize("name", [*map(system_param, ["postgres", "postgres-replica", "mariadb", "redis"])])
def test_variables_of_clients_are_ignored(name, monkeypatch):
    for variable, value in VARIABLES.items():
        monkeypatch.setenv(variable, value)
    with load_system_class(name).started() as system, closing(system.session()) as session:
        session.prepare()
        session.add(1)
        assert session.elements() == [1]


@pytest.mark.parametrize(
    ("name", "variable"),
    [
        system_param("postgres", "PGSERVICE"),
        system_param("postgres", "PGTZ"),
    ],
)
def test_error_names_a_variable_that_cannot_be_overridden(name, variable, monkeypatch):
    monkeypatch.setenv(variable, "unknown")
    with pytest.raises(DscheckError, match=f"unset {variable}"), load_system_class(name).started():
        pass


def list_readable_files(folder: Path) -> list[Path]:
    """Return the files that other users can read."""
    entries = [entry for entry in folder.iterdir() if entry.stat().st_mode & 0o005]
    nested = (file for entry in entries if entry.is_dir() for file in list_readable_files(entry))
    return [*filter(Path.is_file, entries), *nested]


@pytest.mark.parametrize(
    "name",
    [*map(system_param, ["postgres", "postgres-replica", "mariadb", "mysql", "redis", "redis-sentinel"])],
)
def test_other_users_cannot_log_in_or_read_the_password(name):
    system_class = load_system_class(name)
    with system_class.started(network=Network(system_class.sizes.start)) as system:
        password = system._private_password
        assert len(password) > 32
        if name.startswith("redis"):
            for port in (*system.ports, *getattr(system, "_sentinel_ports", ())):
                with pytest.raises(NoEffect, match="NOAUTH"):
                    send_to_redis(port, "PING")
        else:
            for url in map(system._url, (0, 1)) if name == "postgres-replica" else [system.url]:
                for wrong in ("", "wrong"):
                    with pytest.raises(system.module.Error, match="password"):
                        system._open_node(url.replace(password, wrong))
        processes = [process for server in system.servers for process in server.processes]
        commands = [Path(f"/proc/{process}/cmdline") for process in processes]
        for file in (*filter(Path.exists, commands), *list_readable_files(system.folder)):
            assert password.encode() not in file.read_bytes(), file


@pytest.mark.parametrize("name", [system_param("nats"), system_param("rabbitmq")])
def test_a_broker_needs_the_password(name):
    with load_system_class(name).started() as system:
        password = system._private_password
        commands = [Path(f"/proc/{process}/cmdline") for process in system.servers[0].processes]
        for file in (*filter(Path.exists, commands), *list_readable_files(system.folder)):
            assert password.encode() not in file.read_bytes(), file
        with closing(system.session()) as session:
            session.prepare()
            session.enqueue(1)
        system._private_password = ""
        with closing(system.session()) as session, pytest.raises((NoEffect, *session.errors)):
            session.enqueue(2)


@pytest.mark.parametrize("name", [system_param("redis")])
@pytest.mark.parametrize("is_open", [False, True])
def test_a_service_gets_the_password_unless_the_role_is_open(name, is_open):
    roles = {
        "db": Role(system=name, is_open=is_open),
        "job": Role("sh -c 'redis-cli -p {db.port} INCR done'", ends=True),
        "other": Role("env -u REDISCLI_AUTH redis-cli -u {db.url} INCR done", ends=True),
        "api": Role(serves_clients=True),
    }
    with type("Shop", (Application,), {"roles": roles}).started() as shop:
        db = shop.replicas_of("db")
        assert shop.run_on("db", "GET", "done") == "2"
        assert urlsplit(db.url).password == (None if is_open else db.password)
        if is_open:
            assert send_to_redis(db.port, "PING") == "PONG"
        else:
            with pytest.raises(NoEffect, match="NOAUTH"):
                send_to_redis(db.port, "PING")


@pytest.mark.parametrize(
    ("name", "client"),
    [
        system_param("redis", "env -u REDISCLI_AUTH redis-cli -p {db.port} PING >/dev/null"),
        system_param("postgres", "env -u PGPASSWORD psql -w -h {db.host} -p {db.port} -U postgres"),
    ],
)
def test_a_service_that_lacks_the_password_is_an_error(name, client):
    job = Role(["sh", "-c", client], ends=True)
    roles = {"db": Role(system=name), "job": job, "api": Role(serves_clients=True)}
    shop = type("Shop", (Application,), {"roles": roles})
    with pytest.raises(DscheckError, match=r"db has a password, .*\{db\.url\}.*is_open=True"), shop.started():
        pass
