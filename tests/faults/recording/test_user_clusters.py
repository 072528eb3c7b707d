"""URLs of several nodes, which the tests start on loopback and strike with commands."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import find_free_port, wait_until
from dscheck.recording.systems import load_system_class, resolve_system
from dscheck.recording.systems.key_value.etcd_gateway import encode
from dscheck.recording.systems.system import NoEffect
from faults.recording.available import started_open, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.test_user_key_value_servers import run_redis, send_to_redis
from support.command import dscheck

BRIEFLY = ("--for", "0.2s", "--clients", 3, "--rate", 100, "--into", "run", "--verify")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@contextmanager
def start_cluster(name: str, size: int) -> Iterator[Any]:
    with started_open(load_system_class(name), network=Network(size)) as cluster:
        yield cluster


def join(ports: list[int]) -> str:
    return ",".join(f"127.0.0.1:{port}" for port in ports)


def record(url: str, *options: object) -> str:
    result = dscheck("record", url, *BRIEFLY, *options)
    assert result.exit_code == 0, result.output
    return result.output


def pause_leader(cluster: Any, nodes: list[int]) -> list[object]:
    """Return the options of a fault that pauses a node, and notes its name in the file `struck`."""
    for index in nodes:
        Path(f"n{index}.pid").write_text(" ".join(map(str, cluster.servers[index].processes)))
    inject = """sh -c 'kill -STOP $(cat "$1.pid") && echo "$1" >> struck' sh {node}"""
    heal = """sh -c 'kill -CONT $(cat "$1.pid")' sh {node}"""
    names = ("--node-names", ",".join(f"n{index}" for index in nodes))
    return ["--fault-command", "pause:leader", inject, heal, *names, "--fault-duration", "0.2s"]


@pytest.mark.parametrize("name", [system_param("etcd")])
def test_etcd_with_a_paused_leader(name: str) -> None:
    with start_cluster(name, 3) as cluster:
        url = f"etcd://{join(cluster.ports)}"
        assert "1 struck" in record(url, "--workload", "set", *pause_leader(cluster, [0, 1, 2]))
        with load_system_class(name).started(url=url) as etcd:
            with closing(etcd.session(2)) as session:
                session.write(0, 1)
            cluster.servers[0].kill()  # the keys are removed through another member
            assert [etcd.answers(0), wait_until(partial(etcd.answers, 1), TIMEOUT_SECONDS)] == [False, True]
        with closing(cluster.session(1)) as session:
            assert "kvs" not in session.run("kv/range", {"key": encode("\0"), "range_end": encode("\0")})


@pytest.mark.parametrize("name", [system_param("redis")])
def test_redis_clients_follow_the_primary(name: str) -> None:
    with start_cluster(name, 2) as cluster:
        url = f"redis://{join(cluster.ports[::-1])}"
        assert "1 struck" in record(url, *pause_leader(cluster, [1, 0]))
        assert Path("struck").read_text() == "n0\n"
        with load_system_class(name).started(url=url) as redis, closing(redis.session()) as session:
            session.write(0, 1)
            cluster.promote(1)
            with pytest.raises(NoEffect, match="READONLY"):
                session.write(0, 2)
            session.write(0, 3)
            assert redis.leader() == 0
        assert send_to_redis(cluster.ports[1], "INFO", "keyspace").split() == ["#", "Keyspace"]


@pytest.mark.parametrize("name", [system_param("redis")])
def test_redis_cluster(name: str, tmp_path: Path) -> None:
    ports, buses = [find_free_port(), find_free_port()], [find_free_port(), find_free_port()]
    with ExitStack() as stack:
        for port, bus, slots in zip(ports, buses, ((0, 8191), (8192, 16383)), strict=True):
            (folder := tmp_path / str(port)).mkdir()
            stack.enter_context(
                run_redis(name, folder, port, "--cluster-enabled", "yes", "--cluster-port", bus)
            )
            send_to_redis(port, "CLUSTER", "ADDSLOTSRANGE", *slots)
        send_to_redis(ports[0], "CLUSTER", "MEET", "127.0.0.1", ports[1], buses[1])
        assert wait_until(
            lambda: all("state:ok" in send_to_redis(port, "CLUSTER", "INFO") for port in ports),
            TIMEOUT_SECONDS,
        )
        record(f"redis://{join(ports)}")
        assert [send_to_redis(port, "DBSIZE") for port in ports] == [0, 0]
        alone = [dscheck("record", f"redis://{join([port])}", "--for", "0.01s").output for port in ports]
        assert sum("name every node" in output for output in alone) == 1


@pytest.mark.parametrize("name", [system_param("postgres-replica")])
def test_postgres_clients_skip_the_standby(name: str) -> None:
    with start_cluster(name, 2) as cluster:
        url = f"postgresql://postgres@{join(cluster.ports[::-1])}/postgres?target_session_attrs=read-write"
        record(url, "--isolation", "serializable", "--workload", "set", *pause_leader(cluster, [1, 0]))
        assert Path("struck").read_text() == "n0\n"
        assert not cluster.run_once("SELECT 1 FROM pg_namespace WHERE nspname LIKE 'dscheck%'")


@pytest.mark.parametrize("name", [system_param("postgres")])
def test_postgres_node_that_is_down_at_the_start_is_left_out(name: str) -> None:
    with start_cluster(name, 1) as server, socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        record(server.url.replace("@", f"@127.0.0.1:{unused.getsockname()[1]},"), "--workload", "set")


@pytest.mark.parametrize("name", [system_param("mariadb")])
def test_mariadb_clients_leave_a_read_only_node(name: str) -> None:
    with start_cluster(name, 1) as server:
        port = server.url.rpartition(":")[2].partition("/")[0]
        server.run_once("CREATE USER guest@localhost")
        server.run_once(r"GRANT ALL ON `dscheck\_%`.* TO guest@localhost")
        system, url = resolve_system(f"mysql://guest:@127.0.0.1:{port},localhost:{port}")
        with system.started(url=url) as database, closing(database.session(1)) as session:
            session.prepare()
            server.run_once("SET GLOBAL read_only = 1")
            for message in ("read.only", "no node accepts writes"):
                with pytest.raises(NoEffect, match=message), session.transaction():
                    session.add(1)
            server.run_once("SET GLOBAL read_only = 0")
            session.add(1)
        assert not server.run_once(r"SHOW DATABASES LIKE 'dscheck\_%'")


@pytest.mark.parametrize("name", [system_param("redis"), system_param("etcd"), system_param("postgres")])
def test_unrelated_servers_are_refused(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in ("key_value.redis_keys", "databases.sql_nodes"):
        monkeypatch.setattr(f"dscheck.recording.systems.{module}.REPLICATION_TIMEOUT_SECONDS", 0)
    with start_cluster(name, 1) as first, start_cluster(name, 1) as second:
        if name == "postgres":
            url = f"{first.url.removesuffix('/postgres')},{second.url.partition('@')[2]}"
        else:
            url = f"{name}://{join(first.ports + second.ports)}"
        result = dscheck("record", url, *BRIEFLY)
    assert (result.exit_code, "does not share its data" in result.output) == (4, True), result.output


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("etcd://me:zebra@a:1,b:port", "cannot be parsed\n"),
        ("etcd://me:zebra@a:1,", "has no host\n"),
        ("redis://:zebra@a:1,a:1", "names a node twice\n"),
        ("etcd://a:1,http://b:1", "the login once"),
        ("redis://:1,zebra/x@a:1,b:1", "in a password, write"),
        ("rediss://:zebra@a?ssl_cert_reqs=no", "none, optional or required\n"),
        ("redis://zebra@a:1,b:1", "USER:PASSWORD@"),
    ],
)
def test_malformed_url_is_refused(url: str, message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("socket.create_connection", lambda *_: pytest.fail("connected"))
    result = dscheck("record", url)
    assert (result.exit_code, message in result.output, "zebra" in result.output) == (4, True, False), (
        result.output
    )
