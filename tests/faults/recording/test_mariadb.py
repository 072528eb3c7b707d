"""MariaDB's sessions and URLs: the server's SQL mode, TLS, Unix sockets and temporary files."""

from __future__ import annotations

import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.databases.mariadb import MariaDB
from faults.recording.available import started_open, system_param
from support.command import dscheck

pytestmark = system_param("mariadb").marks


class WithTls(MariaDB):
    def _init_data_folder(self, server: Path, data: Path) -> list[str]:
        key, certificate = self.folder / "key.pem", self.folder / "certificate.pem"
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
        subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True)
        key.chmod(0o644)
        return [*super()._init_data_folder(server, data), f"--ssl-key={key}", f"--ssl-cert={certificate}"]


@pytest.fixture(scope="module")
def server() -> Iterator[MariaDB]:
    """A server with TLS. If the tests run as root, its user cannot write to TMPDIR."""
    with TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        Path(folder).chmod(0o755)
        patch.setenv("TMPDIR", folder)
        with started_open(WithTls) as started:
            yield started


@pytest.mark.parametrize(
    "mode", ["", "STRICT_ALL_TABLES,EMPTY_STRING_IS_NULL", "ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES", "ORACLE"]
)
def test_sessions_keep_the_sql_mode_of_the_server(server: MariaDB, mode: str, tmp_path: Path) -> None:
    server.run_once(f"SET GLOBAL sql_mode = '{mode}'")
    try:
        [(session_mode, joined)] = server.run_once("SELECT @@SESSION.sql_mode, 'a' || 'b'")
        options = ("--isolation", "serializable", "--clients", 1, "--for", "0.1s", "--into", tmp_path / "run")
        completed = dscheck("record", server.url, *options, "--verify", "--allow-vacuous")
    finally:
        server.run_once("SET GLOBAL sql_mode = DEFAULT")
    assert {*filter(None, mode.split(","))} <= {*session_mode.split(",")}
    assert joined == "ab"
    assert completed.exit_code == 0, completed.output


@pytest.mark.parametrize(("query", "uses_tls"), [("", True), ("?ssl-mode=DISABLED", False)])
def test_later_connections_load_no_certificates(server: MariaDB, query: str, uses_tls: bool, monkeypatch):
    with MariaDB.started(url=server.url.partition("?")[0] + query) as database:
        monkeypatch.delattr(ssl.SSLContext, "load_default_certs")
        [(_, cipher)] = database.run_once("SHOW STATUS LIKE 'Ssl_cipher'")
    prefers_tls = server.module.VERSION >= (1, 2)
    assert bool(cipher) == (uses_tls and prefers_tls)


@pytest.mark.parametrize("parameter", ["unix_socket", "socket", "socketPath"])
def test_url_can_name_a_unix_socket(server: MariaDB, parameter: str) -> None:
    url = f"mysql://root:@localhost:1/?{parameter}={server.folder}%2Fdata/socket"
    with MariaDB.started(url=url) as database:
        query = "SELECT host FROM information_schema.processlist WHERE id = CONNECTION_ID()"
        assert database.run_once(query) == [("localhost",)], "a TCP connection has a port"
    with pytest.raises(DscheckError, match="the socket does not exist"):
        MariaDB.identify(f"{server.url}&{parameter}={server.folder}/missing")


def test_address_in_a_parameter_is_not_ignored(server: MariaDB) -> None:
    assert MariaDB.identify(f"{server.url}&host=127.0.0.1") is MariaDB
    for parameter in ("host=localhost", "port=1"):
        with pytest.raises(DscheckError, match="differs from the URL's"):
            MariaDB.identify(f"{server.url}&{parameter}")
