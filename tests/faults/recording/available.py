"""Detects which real systems are installed. `.ci/full` has all of them, and sets DSCHECK_REQUIRE_SYSTEMS."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from shutil import which
from typing import Any
from unittest.mock import patch

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.clocks import Clock
from dscheck.recording.network.hosts import Network
from dscheck.recording.network.namespaces import NamespaceNetwork
from dscheck.recording.processes import find_program
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.systems.system import System
from dscheck.recording.workloads import WORKLOADS, load_workload_class

REQUIREMENTS = {
    "sqlite": ("sqlite3", ""),
    "duckdb": ("duckdb", ""),
    "postgres": ("psycopg", "/usr/lib/postgresql"),
    "postgres-replica": ("psycopg", "/usr/lib/postgresql"),
    "mariadb": ("pymysql", "mariadb-install-db"),
    "mysql": ("pymysql", "mysqld"),
    "etcd": ("http.client", "etcd"),
    "zookeeper": ("socket", "/usr/share/java/zookeeper.jar"),
    "redis": ("socket", "redis-server"),
    "redis-sentinel": ("socket", "redis-sentinel"),
    "valkey": ("socket", "valkey-server"),
    "memcached": ("socket", "memcached"),
    "nats": ("socket", "nats-server"),
    "rabbitmq": ("amqp", "/usr/lib/rabbitmq"),
    "kafka": ("kafka", os.path.abspath(os.environ.get("KAFKA_HOME", "KAFKA_HOME"))),
    "s3": ("boto3", "minio"),
}
"""For each system, its driver module and a program or folder that it needs."""
SQL_WORKLOADS = [name for name in WORKLOADS if load_workload_class(name).needs in Sqlite.offers]
"""The workloads that an SQL database can run."""


def is_installed(name: str) -> bool:
    module, program = REQUIREMENTS[name]
    has_program = not program or which(program) or (Path(program).is_absolute() and Path(program).exists())
    if name == "mysql" and has_program:
        has_program = Path(which(program)).resolve().name != "mariadbd"  # Debian's mysqld
    is_optional = name in os.environ.get("DSCHECK_OPTIONAL_SYSTEMS", "").split()
    is_required = os.environ.get("DSCHECK_REQUIRE_SYSTEMS") and not is_optional
    return bool(is_required or (find_spec(module) and has_program))


@cache
def _probe(create: Callable[[], Clock | Network]) -> str:
    """Return why a resource cannot be created on this machine, or an empty string if it can."""
    try:
        create().close()
    except DscheckError as error:
        return "" if os.environ.get("DSCHECK_REQUIRE_SYSTEMS") else str(error)
    return ""


def _create_clock() -> Clock:
    return Clock(find_program("libfaketime.so.1", "usr/lib/*/faketime", package="libfaketime"))


def _create_one_namespace() -> Network:
    return NamespaceNetwork(1)


NEEDS_NETWORK = pytest.mark.usefixtures("has_network")
NEEDS_CLOCK = pytest.mark.usefixtures("has_clock")
"""For tests that are also marked `server`; the fixtures probe the machine only when such a test runs."""


def require_network() -> None:
    """Skip the running test where network namespaces are not permitted."""
    if reason := _probe(_create_one_namespace):
        pytest.skip(reason)


def require_clock() -> None:
    """Skip the running test where libfaketime is missing."""
    if reason := _probe(_create_clock):
        pytest.skip(reason)


def system_param(name: str, *arguments: object, smoke: bool = False) -> Any:
    """Return a pytest parameter that needs a system. It is marked `server` unless the system is embedded."""
    reason = f"{name} is not installed (set DSCHECK_REQUIRE_SYSTEMS=1 to fail instead)"
    marks = [pytest.mark.skipif(not is_installed(name), reason=reason)]
    if REQUIREMENTS[name][1]:
        marks.append(pytest.mark.server)
    if smoke:
        marks.append(pytest.mark.smoke)
    return pytest.param(name, *arguments, marks=marks)


@contextmanager
def started_open[S: System](system: type[S], **options: Any) -> Iterator[S]:
    """Start a server without a password, to stand for a user's."""
    with ExitStack() as stack:
        with patch("dscheck.recording.systems.system.create_password", return_value=""):
            started = stack.enter_context(system.started(**options))
        yield started
