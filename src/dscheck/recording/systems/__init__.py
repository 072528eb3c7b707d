"""The systems that can be recorded, and their lookup by name or URL.

`system` has the base classes `System` and `Session`; `library`, `lines` and `consumer` extend them for common
cases. The built-in systems are in `databases/`, `key_value/`, `brokers/` and `s3/`. The other modules:

    programs, server_settings     start a private server, which belongs to the run
    urls, connecting              reach a user's server, which is given by a URL
    command_system, node          start the nodes of a user's class
    library_session, call_thread  call a user's client library
    lost_reply                    finds out whether that library repeats requests
    interfaces                    the methods of a session that each workload needs
    findings, invalid             errors that end a run: the system's fault, and the request's
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact, redact_command_line
from dscheck.recording.lookup import format_source, load_class
from dscheck.recording.systems.urls import parse_url

if TYPE_CHECKING:
    from dscheck.recording.systems.databases.sql import Database
    from dscheck.recording.systems.system import System

SYSTEMS: Final = {
    "sqlite": "databases.sqlite.Sqlite",
    "duckdb": "databases.duckdb.DuckDB",
    "postgres": "databases.postgres.Postgres",
    "postgres-replica": "databases.postgres_replica.Replicated",
    "mariadb": "databases.mariadb.MariaDB",
    "mysql": "databases.mariadb.MySQL",
    "etcd": "key_value.etcd.Etcd",
    "zookeeper": "key_value.zookeeper.ZooKeeper",
    "redis": "key_value.redis.Redis",
    "redis-sentinel": "key_value.redis.Sentinel",
    "valkey": "key_value.redis.Valkey",
    "memcached": "key_value.memcached.Memcached",
    "nats": "brokers.nats.Nats",
    "rabbitmq": "brokers.rabbitmq.RabbitMQ",
    "kafka": "brokers.kafka.Kafka",
    "s3": "s3.bucket.S3",
}
"""Maps each name to `module.Class` in this package."""

_SCHEMES: Final = {
    "postgresql": "postgres",
    "postgres": "postgres",
    "mysql": "mysql",
    "mariadb": "mariadb",
    **{f"{name}{tls}": name for name in ("redis", "valkey", "etcd") for tls in ("", "s")},
    "s3": "s3",
}
"""Maps each URL scheme to a system."""


def resolve_system(target: str) -> tuple[type[System], str]:
    """Return the class of the system that the user has named, and the URL of its server.

    Args:
        target: A built-in system such as `redis`, a file such as `./mine.py` or `./mine.py:Mine`, or the URL
            of a running server. For a name or a file, the returned URL is empty.

    Raises:
        DscheckError: If `target` is none of these.
    """
    # `redact` hides passwords. If it changes a text without "://", that is probably a malformed URL with a
    # password. Such a text goes on to the error below, which hides it, and is not looked up as a name.
    if "://" not in target and (".py" in target or redact(target, [target]) == target or target in SYSTEMS):
        return load_system_class(target), ""
    redact_command_line(target)  # hides the password from `ps`
    scheme = target.partition("://")[0].lower()
    if "://" not in target or scheme not in _SCHEMES:
        schemes = ", ".join(f"{name}://" for name in _SCHEMES)
        raise DscheckError(f"a URL must begin with one of {schemes}; got {redact(target, [target])}")
    # `parse_url` only validates. Its errors may quote the URL's user name, which for S3 is an access key.
    if scheme != "s3":
        parse_url(target)
    return load_system_class(_SCHEMES[scheme]), target


def resolve_database(target: str) -> tuple[type[Database], str]:
    """Like `resolve_system`, but raise DscheckError unless the system is a single-node SQL database."""
    from dscheck.recording.systems.databases.sql import Database

    system, url = resolve_system(target)
    if not issubclass(system, Database):
        raise DscheckError(f"{system.name} has no transactions")
    if 1 not in system.sizes:  # its possible numbers of nodes
        raise DscheckError(f"schedules run on a single server, but {system.name} has several")
    return system, url


def format_system_source(system: type[System]) -> str:
    """Return the name or the file from which a system is loaded."""
    return format_source(system, SYSTEMS, __name__)


def load_system_class(name: str) -> type[System]:
    """Return the system class for a name or a user's file. Raises DscheckError if there is none."""
    system: type[System] = load_class(name, SYSTEMS, __name__, "system.System")
    return system
