"""A server that cannot be reached gives an error with the cause and a fix."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest

from dscheck.recording.systems import resolve_system
from dscheck.recording.systems.connecting import find_advice
from dscheck.recording.systems.databases import mariadb
from support.command import dscheck


def record_at(scheme: str, listener: socket.socket, folder: Path) -> str:
    url = f"{scheme}://ann:zebra@127.0.0.1:{listener.getsockname()[1]}"
    pytest.importorskip(resolve_system(url)[0].driver)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        result = dscheck("record", url)
    assert result.exit_code == 4
    return " ".join(result.output.split())


@pytest.mark.parametrize("scheme", ["postgresql", "mysql", "redis", "etcds"])
def test_a_closed_port_is_explained(scheme: str, tmp_path: Path) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        message = record_at(scheme, closed, tmp_path)
    assert "Connection refused" in message
    assert message.endswith("; check the host and the port, and that the server is running")
    assert not any(noise in message for noise in ("Errno", "(2003", "connection to server at", "zebra"))


def test_mysql_does_not_wait_forever_for_a_greeting(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mariadb, "_CONNECT_TIMEOUT_SECONDS", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert "check the host and the port" in record_at("mysql", silent, tmp_path)


@pytest.mark.parametrize(
    ("message", "advice"),
    [
        ('password authentication failed for user "ann"', "PGPASSWORD"),
        ("Access denied for user 'ann'@'localhost' (using password: YES)", "MYSQL_PWD"),
        ("server does not support SSL, but SSL was required", "sslmode"),
        ("cannot connect: Name or service not known", "host name"),
    ],
)
def test_only_connection_errors_get_advice(message: str, advice: str) -> None:
    assert advice in find_advice(message)
    assert not find_advice('relation "registers" does not exist')
