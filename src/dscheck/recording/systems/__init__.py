"""The systems that can be recorded, and their lookup by name or URL.

In reading order:

    system           the base classes `System` and `Session`
    effects          `NoEffect`, and whether it holds for a call of several requests
    interfaces       the methods of a session that each workload needs
    consumer         the base class of sessions on job queues
    findings         errors that end a run as a violation
    invalid          errors that end a run because a request can never work
    programs         finds the executable of a private server
    launching        starts a server for a caller that records nothing
    server_settings  the user's settings for private servers
    urls             parses the URL of a user's server; `connecting` reaches it
    command_system   the base of the classes for users, whose nodes are commands:
      lines          `JsonLinesSystem`
      library        `LibrarySystem`, with its `node` and its `library_session`
      application    `Application`, a `LibrarySystem` whose nodes have `roles`
    steps            methods of a user's system that run like faults
    port_variable    expands `$PORT` in the command of a role
    direct_access    notices operations that use a node's files, out of the reach of faults
    call_thread      limits the time of a client library's calls
    lost_reply       finds out whether that library repeats requests
    databases/, key_value/, brokers/, s3/   the built-in systems

The exception of a session's method gives the call's outcome:

    NoEffect             the call certainly failed
    NotLeader            likewise, and the client should try another node
    one of its `errors`  the call is indeterminate
    FindingError         the run ends with a violation
    marked as invalid    the run ends with an error

Terms:

  - A *private server* is started by dscheck in a temporary folder, and faults may kill it. On a user's
    server, a run keeps its data in a schema or key prefix of its own.
  - A system's *level* is its own name for an isolation level or read mode. `dscheck verify` checks a
    consistency level.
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
    if 1 not in system.sizes:
        raise DscheckError(f"schedules run on a single server, but {system.name} has several")
    return system, url


def format_system_source(system: type[System]) -> str:
    return format_source(system, SYSTEMS, __name__)


def load_system_class(name: str) -> type[System]:
    """Return the system class for a name or a user's file. Raises DscheckError if there is none."""
    system: type[System] = load_class(name, SYSTEMS, __name__, "system.System")
    return system
