"""Only the test's own user, or a client with the password, gets into a private server through its relay."""

from __future__ import annotations

import os
import socket
import sys

import pytest

from dscheck.testing import database
from dscheck.testing.handlers.databases.peers import is_own_user
from faults.recording.available import system_param

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux names the peer")


def test_the_peer_is_known_only_while_it_is_connected(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client = socket.create_connection(listener.getsockname())
        with client, listener.accept()[0] as accepted:
            assert is_own_user(accepted)
            with monkeypatch.context() as patch:
                patch.setattr(os, "geteuid", lambda: os.getuid() + 1)
                assert not is_own_user(accepted)
            client.close()
            assert not is_own_user(accepted)


@pytest.mark.parametrize("name", [system_param("redis"), system_param("mariadb")])
def test_another_user_needs_the_password(name, monkeypatch):
    driver = pytest.importorskip("redis" if name == "redis" else "pymysql")

    def log_in(password):
        if name == "redis":
            with driver.Redis(db.host, db.port, password=password, retry=None) as client:
                return client.ping()
        with driver.connect(host=db.host, port=db.port, user=db.user, password=password) as connection:
            return connection.open

    with database(name) as db:
        assert log_in("")
        monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
        assert log_in(db.password)
        for wrong in ("", "wrong"):
            with pytest.raises(Exception, match=r"db\.password"):
                log_in(wrong)
        monkeypatch.undo()
