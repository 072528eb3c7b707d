"""A user's own Redis, Valkey or etcd, given by a URL. Its keys and leases must be unchanged afterwards."""

from __future__ import annotations

import json
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, find_free_port, find_program, wait_until
from dscheck.recording.systems import load_system_class, resolve_system
from dscheck.recording.systems.databases.schema import SchemaLeftError
from dscheck.recording.systems.key_value.etcd_gateway import GatewayConnection, encode, select_prefix
from dscheck.recording.systems.key_value.resp import RespConnection
from dscheck.recording.systems.system import NoEffect, open_connection
from dscheck.recording.workloads import WORKLOADS, load_workload_class
from faults.recording.available import system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from support.command import dscheck, popen

PASSWORD = "zebra@qu/ux#7é"
USER_KEYS = ("0", "1", "elements", "jobs", "log", "lock 0", "element 1", "app[1]/dscheck_taken:0")
ALL_KEYS = {"key": encode("\0"), "range_end": encode("\0")}
BRIEFLY = ("--for", "0.1s", "--clients", 3)
every_server = pytest.mark.parametrize(
    "server", [*map(system_param, ("redis", "valkey", "etcd"))], indirect=True
)
both_protocols = pytest.mark.parametrize("server", [*map(system_param, ("redis", "etcd"))], indirect=True)


@dataclass
class UserServer:
    """A server with a plain port and a TLS port. `guest` may use only the keys below `app[1]/`."""

    name: str
    port: int
    tls_port: int
    folder: Path
    dump: Callable[[], Any]
    admin: Callable[..., Any]

    def url(self, login: str = f"guest:{quote(PASSWORD, safe='')}@", query: str = "", tls: str = "") -> str:
        address = f"127.0.0.1:{self.tls_port if tls else self.port}{'' if self.name == 'etcd' else '/2'}"
        return f"{self.name}{tls}://{login}{address}?prefix=app[1]/{query}"


def create_certificates(folder: Path) -> None:
    """Create an authority, and a certificate for servers and clients. etcd forbids a common name in it."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2"
    for options in (
        "-subj /CN=authority -keyout ca.key -out ca.pem",
        "-subj /O=test -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key "
        "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    ):
        subprocess.run(f"{command} {options}".split(), cwd=folder, check=True, capture_output=True)


@contextmanager
def run_server(command: list[Any], folder: Path, probe: Callable[[], Any]) -> Iterator[Server]:
    def is_ready() -> bool:
        with suppress(NoEffect, OSError):
            return bool(probe())
        return False

    process = Server([find_program(command[0], package=command[0]), *command[1:]], folder / "server.log")
    process.start()
    try:
        process.wait_until(is_ready)
        yield process
    finally:
        process.kill()


def send_to_redis(port: int, *words: object) -> Any:
    with closing(RespConnection(open_connection(Host(), "127.0.0.1", port))) as connection:
        connection._socket.settimeout(TIMEOUT_SECONDS)
        with suppress(NoEffect):  # there may be no password, or only one database
            connection.execute("AUTH", "admin-secret")
            connection.execute("SELECT", 2)
        return connection.execute(*words)


def run_redis(name: str, folder: Path, port: int, *options: object) -> Any:
    command = [f"{name}-server", "--bind", "127.0.0.1", "--port", port, "--dir", folder, "--save", ""]
    return run_server([*command, *options], folder, partial(send_to_redis, port, "PING"))


@contextmanager
def start_redis(name: str, folder: Path, port: int, tls_port: int) -> Iterator[UserServer]:
    options = ["--requirepass", "admin-secret", "--tls-port", tls_port, "--tls-ca-cert-file", "ca.pem"]
    options += ["--tls-cert-file", "cert.pem", "--tls-key-file", "key.pem"]
    admin = partial(send_to_redis, port)

    def dump() -> Any:
        databases = [line.partition(",")[0] for line in admin("INFO", "keyspace").split()]
        return databases, {key: admin("DUMP", key) for key in admin("KEYS", "*")}

    with run_redis(name, folder, port, *options):
        admin(
            "ACL", "SETUSER", "guest", "on", f">{PASSWORD}", r"~app\[1\]/*", "+@all", "-@dangerous", "+info"
        )
        for key in USER_KEYS:
            admin("SET", key, 4711)
        yield UserServer(name, port, tls_port, folder, dump, admin)


@contextmanager
def start_etcd(name: str, folder: Path, port: int, tls_port: int) -> Iterator[UserServer]:
    peer, clients = f"http://127.0.0.1:{find_free_port()}", f"http://127.0.0.1:{port}"
    options = {
        "data-dir": folder / "data",
        "listen-client-urls": f"{clients},https://127.0.0.1:{tls_port}",
        "advertise-client-urls": clients,
        "listen-peer-urls": peer,
        "initial-advertise-peer-urls": peer,
        "initial-cluster": f"default={peer}",
        "cert-file": folder / "cert.pem",
        "key-file": folder / "key.pem",
        "trusted-ca-file": folder / "ca.pem",
        "client-cert-auth": "true",
        "bcrypt-cost": 4,
    }
    login: dict[str, str] = {}

    def admin(path: str, **body: object) -> Any:
        connection = Host().connect("127.0.0.1", port, TIMEOUT_SECONDS)
        with closing(GatewayConnection(connection, "127.0.0.1", port)) as gateway:
            token = gateway.request("/v3/auth/authenticate", login)["token"] if login else ""
            return gateway.request(f"/v3/{path}", body, token)

    def dump() -> Any:
        return admin("kv/range", **ALL_KEYS)["kvs"], sorted(map(str, admin("lease/leases")["leases"]))

    command = [name, *(f"--{option}={value}" for option, value in options.items())]
    with run_server(command, folder, partial(admin, "kv/range", **ALL_KEYS)):
        for lease, key in enumerate(USER_KEYS, 1):  # the ids that a private server's run would use
            admin("lease/grant", ID=lease, TTL=100_000)
            admin("kv/put", key=encode(key), value=encode(4711), lease=lease)
        for user in ("root", "guest"):
            admin("auth/user/add", name=user, password=PASSWORD)
            admin("auth/role/add", name=user)
            admin("auth/user/grant", user=user, role=user)
        admin("auth/role/grant", name="guest", perm={"permType": "READWRITE", **select_prefix("app[1]/")})
        admin("auth/enable")
        login.update(name="root", password=PASSWORD)
        yield UserServer(name, port, tls_port, folder, dump, admin)


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], UserServer]]:
    started: dict[str, UserServer] = {}

    def get(name: str) -> UserServer:
        if name not in started:
            create_certificates(folder := tmp_path_factory.mktemp(name))
            start = start_etcd if name == "etcd" else start_redis
            started[name] = stack.enter_context(start(name, folder, find_free_port(), find_free_port()))
        return started[name]

    with ExitStack() as stack:
        yield get


@pytest.fixture(autouse=True)
def clean_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("REDISCLI_AUTH", "VALKEYCLI_AUTH", "ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_CACERT"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def server(request: pytest.FixtureRequest, servers: Callable[[str], UserServer]) -> Iterator[UserServer]:
    server = servers(request.param)
    before = server.dump()
    yield server
    assert server.dump() == before


def record(url: str, *options: object) -> str:
    """Record and verify a run that must hold, and return all that it printed and wrote."""
    result = dscheck("record", url, *BRIEFLY, "--verify", *options)
    assert result.exit_code == 0, result.output
    return result.output + "".join(path.read_text() for path in Path().glob("*/*"))


def refuse(url: str, *options: object) -> str:
    result = dscheck("record", url, *BRIEFLY, *options)
    assert result.exit_code == 4, result.output
    assert "zebra" not in result.output
    return result.output


@every_server
def test_every_workload_runs_with_few_permissions(server: UserServer) -> None:
    offers = load_system_class(server.name).offers
    for name in WORKLOADS:
        if load_workload_class(name).needs in offers:
            assert "zebra" not in record(server.url(), "--workload", name, "--into", name)
    assert json.loads(Path("lease/run.json").read_text())["system"].lower().startswith(server.name)


@every_server
def test_tls_verifies_both_sides(server: UserServer) -> None:
    authority = f"&cacert={server.folder}/ca.pem"
    identity = f"&cert={server.folder}/cert.pem&key={server.folder}/key.pem"
    record(server.url(query=authority + identity, tls="s"), "--processes", 2)
    record(server.url(query=f"&insecure=true{identity}", tls="s"))
    record(server.url(query=f"&ssl_cert_reqs=none{identity}", tls="s"))
    assert "not trusted" in refuse(server.url(query=identity, tls="s"))
    by_name = server.url(query=authority + identity, tls="s").replace("127.0.0.1", "localhost")
    assert "not trusted" in refuse(by_name)
    assert "client certificate" in refuse(server.url(query=authority, tls="s"))
    assert "add an s" in refuse(server.url(tls="s").replace("s://", "://", 1))


@every_server
def test_password_from_the_environment(server: UserServer, monkeypatch: pytest.MonkeyPatch) -> None:
    variable = "ETCDCTL_PASSWORD" if server.name == "etcd" else f"{server.name.upper()}CLI_AUTH"
    assert variable in refuse(server.url(""))
    assert variable in refuse(server.url("guest:zebra@"))
    assert "?prefix=" in refuse(server.url().partition("?")[0])
    monkeypatch.setenv(variable, PASSWORD)
    assert "zebra" not in record(server.url("guest@"))


@both_protocols
def test_ctrl_c_removes_the_keys(server: UserServer) -> None:
    before = server.dump()
    with popen("record", server.url(), "--for", "5m", "--rate", 50) as process:
        assert wait_until(lambda: server.dump() != before or process.poll() is not None, TIMEOUT_SECONDS)
        process.send_signal(signal.SIGINT)
        process.communicate()
    assert process.returncode == 3


@both_protocols
def test_prefix_in_use_is_left_alone(server: UserServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.token_hex", lambda _: "taken")
    assert "is in use" in refuse(server.url())


@both_protocols
def test_own_workload_reaches_only_the_keys_of_the_run(server: UserServer) -> None:
    login = f"root:{quote(PASSWORD, safe='')}@" if server.name == "etcd" else ":admin-secret@"
    system, url = resolve_system(server.url(login))
    with system.started(url=url) as started, closing(started.session()) as session:
        own = f"{session.key_prefix}7"
        if server.name == "etcd":
            session.run("kv/put", {"key": encode(own), "value": encode(1)})
            refused = [
                ("kv/deleterange", {"key": encode(own), "range_end": encode("\0")}),
                ("kv/txn", {"success": [{"request_put": {"key": encode("0")}}]}),
                ("lease/revoke", {"ID": 1}),
            ]
        else:
            for request in (["MULTI"], ["SET", own, 1], ["EXEC"]):
                session.run(*request)
            refused = [("FLUSHDB",), ("SET", "0", 1), ("DEL", own, "0"), ("MOVE", own, 1), ("SELECT", 0)]
        assert session.read(7) == 1
        for request in refused:
            with pytest.raises(DscheckError, match="refused on your own server"):
                session.run(*request)


@pytest.mark.parametrize("server", [system_param("etcd")], indirect=True)
def test_invalid_token_is_replaced(server: UserServer) -> None:
    with load_system_class("etcd").started(url=server.url()) as etcd, closing(etcd.session()) as session:
        session.write(0, 1)
        server.admin("auth/user/changepw", name="guest", password=PASSWORD)  # revokes the user's tokens
        with pytest.raises(OSError, match="expired"):
            session.read(0)
        assert session.read(0) == 1


@pytest.mark.parametrize("name", [system_param("redis"), system_param("valkey")])
def test_cluster_without_slots_and_replica_are_refused(name: str, tmp_path: Path, servers) -> None:
    for options, message in (
        (["--cluster-enabled", "yes", "--cluster-port", find_free_port()], "serves all slots"),
        (["--replicaof", "127.0.0.1", servers(name).port], "is a replica"),
    ):
        with run_redis(name, tmp_path, port := find_free_port(), *options):
            assert message in refuse(f"{name}://127.0.0.1:{port}")


@pytest.mark.parametrize("name", [system_param("redis")])
def test_keys_that_are_left_behind_are_named(name: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.key_value.key_space._REMOVAL_TIMEOUT_SECONDS", 0)
    with (
        run_redis(name, tmp_path, port := find_free_port()) as process,
        pytest.raises(SchemaLeftError, match=r"start with dscheck_\w{8}: are left behind"),
        load_system_class(name).started(url=f"redis://127.0.0.1:{port}"),
    ):
        process.kill()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("redis://:zebra@db --fault kill", "dscheck did not start the server"),
        ("etcd://me:zebra@db --fault partition:leader", "dscheck did not start the server"),
        ("etcd://db --nodes 3", "remove `--nodes`"),
        ("etcd://db --program etcd", "a URL names a running server"),
        ("redis://db --reads replica", "no replica to read"),
        ("redis://:zebra@db/first", "number of a database"),
        ("etcd://db/keys", "no databases"),
        ("redis://zebra@db", "no password"),
        ("redis://:zebra/quux@db", "not a valid URL"),
        ("redis://", "no host"),
        ("redis://db?password=zebra&ssl=true", "parameters must be among"),
        ("redis://db?cacert=ca.pem", "use rediss://"),
        ("rediss://db?cacert=ca.pem", "cannot load the CA file ca.pem"),
        ("etcds://db?cert=cert.pem", "cannot load the certificate cert.pem"),
        ("valkeys://db?key=key.pem", "needs its certificate"),
        ("valkeys://db?insecure=maybe", "true or false"),
    ],
)
def test_bad_request_is_refused_before_connecting(arguments: str, message: str, monkeypatch) -> None:
    monkeypatch.setattr("socket.create_connection", lambda *_: pytest.fail("connected"))
    assert message in refuse(*arguments.split())
    assert not list(Path().iterdir())
