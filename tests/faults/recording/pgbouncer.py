"""A real PgBouncer on the loopback, in front of a PostgreSQL that a test has started."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import Server, find_free_port, find_program
from dscheck.recording.systems.system import System


@contextmanager
def pgbouncer(postgres: System, *settings: str) -> Iterator[str]:
    """Yield the URL of a pooler that never resets a server connection, so that every leak shows."""
    try:
        executable = find_program("pgbouncer", "usr/sbin", package="pgbouncer")
    except DscheckError as error:
        if os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
            raise
        pytest.skip(str(error))
    port = find_free_port()
    lines = (
        "[databases]",
        f"postgres = host=127.0.0.1 port={urlsplit(postgres.url).port} user=postgres",
        "[pgbouncer]",
        *("listen_addr = 127.0.0.1", f"listen_port = {port}", "unix_socket_dir =", "auth_type = any"),
        *("server_reset_query =", *settings),
    )
    (file := postgres.folder / f"pgbouncer-{port}.ini").write_text("\n".join(lines) + "\n")
    file.chmod(0o644)
    server = Server([executable, file], file.with_suffix(".log"), user="postgres")

    def is_listening() -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", port)) == 0

    server.start()
    try:
        server.wait_until(is_listening)
        yield f"postgresql://postgres@127.0.0.1:{port}/postgres"
    finally:
        server.kill()
