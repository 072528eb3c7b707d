"""Mapping from databases' own level names, such as `postgres:repeatable-read`, to dscheck's levels.

The same name means different things in different databases, because the SQL standard defined the levels in
terms of locks. Each entry follows the vendor's manual and cites the page by title.

>>> translate("oracle:serializable"), translate("postgres")
('snapshot-isolation', 'read-committed')
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from dscheck.common import spelling
from dscheck.common.errors import DscheckError


@dataclass(frozen=True, slots=True)
class Database:
    name: str
    page: str
    """The title of the manual page that defines the levels."""
    levels: Mapping[str, str]
    """The database's name of each level, mapped to dscheck's. The default level is first."""
    remarks: Mapping[str, str] = field(default_factory=dict)
    """A sentence on each level that is commonly misunderstood, by the database's name for it."""


DATABASES: Final[Mapping[str, Database]] = {
    "postgres": Database(
        "PostgreSQL",
        "Transaction Isolation",
        {
            "read-committed": "read-committed",
            "read-uncommitted": "read-committed",
            "repeatable-read": "snapshot-isolation",
            "serializable": "serializable",
        },
        {
            "read-uncommitted": "PostgreSQL's READ UNCOMMITTED is READ COMMITTED",
            "repeatable-read": "PostgreSQL's REPEATABLE READ is snapshot isolation",
        },
    ),
    "mysql": Database(
        "MySQL",
        "Transaction Isolation Levels",
        {
            "repeatable-read": "read-committed",
            "read-committed": "read-committed",
            "read-uncommitted": "read-uncommitted",
            "serializable": "serializable",
        },
        {
            "repeatable-read": "MySQL's REPEATABLE READ is weaker than snapshot isolation: writes and "
            "locking reads see what was committed since the snapshot",
        },
    ),
    "mariadb": Database(
        "MariaDB",
        "SET TRANSACTION",
        {
            "repeatable-read": "snapshot-isolation",
            "read-committed": "read-committed",
            "read-uncommitted": "read-uncommitted",
            "serializable": "serializable",
        },
        {
            "repeatable-read": "MariaDB's REPEATABLE READ is snapshot isolation if "
            "innodb_snapshot_isolation is on, the default since 11.6.2; otherwise use mysql:repeatable-read",
        },
    ),
    "oracle": Database(
        "Oracle Database",
        "Data Concurrency and Consistency",
        {"read-committed": "read-committed", "serializable": "snapshot-isolation"},
        {"serializable": "Oracle's SERIALIZABLE is snapshot isolation"},
    ),
    "sqlserver": Database(
        "SQL Server",
        "SET TRANSACTION ISOLATION LEVEL",
        {
            "read-committed": "read-committed",
            "read-uncommitted": "read-uncommitted",
            "repeatable-read": "repeatable-read",
            "snapshot": "snapshot-isolation",
            "serializable": "serializable",
        },
    ),
    "db2": Database(
        "Db2",
        "Isolation levels",
        {
            "cursor-stability": "read-committed",
            "uncommitted-read": "read-uncommitted",
            "read-stability": "repeatable-read",
            "repeatable-read": "serializable",
        },
        {"repeatable-read": "Db2's REPEATABLE READ is serializability"},
    ),
    "sqlite": Database(
        "SQLite",
        "Isolation In SQLite",
        {"serializable": "serializable", "read-uncommitted": "read-uncommitted"},
    ),
    "duckdb": Database("DuckDB", "Transaction Management", {"snapshot": "snapshot-isolation"}),
    "cockroachdb": Database(
        "CockroachDB",
        "Transactions",
        {"serializable": "serializable", "read-committed": "read-committed"},
    ),
    "yugabytedb": Database(
        "YugabyteDB",
        "Transaction isolation levels",
        {
            "read-committed": "read-committed",
            "repeatable-read": "snapshot-isolation",
            "snapshot": "snapshot-isolation",
            "serializable": "serializable",
        },
        {"repeatable-read": "YugabyteDB's REPEATABLE READ is snapshot isolation"},
    ),
    "tidb": Database(
        "TiDB",
        "TiDB Transaction Isolation Levels",
        {"repeatable-read": "snapshot-isolation", "read-committed": "read-committed"},
        {
            "repeatable-read": "TiDB's REPEATABLE READ is snapshot isolation in optimistic transactions; in "
            "pessimistic ones, writes see what was committed since the snapshot, as MySQL's do",
        },
    ),
    "spanner": Database(
        "Spanner",
        "Isolation level overview",
        {"serializable": "strict-serializable", "repeatable-read": "snapshot-isolation"},
        {
            "serializable": "Spanner's serializable transactions also respect real-time order",
            "repeatable-read": "Spanner's repeatable read is snapshot isolation",
        },
    ),
    "foundationdb": Database("FoundationDB", "Developer Guide", {"serializable": "strict-serializable"}),
    "mongodb": Database(
        "MongoDB",
        "Read Isolation, Consistency, and Recency",
        {
            "local": "read-uncommitted",
            "majority": "read-committed",
            "snapshot": "snapshot-isolation",
            "linearizable": "linearizable",
        },
        {"local": "MongoDB's read concern local, the default, returns data that may be rolled back later"},
    ),
    "cosmos": Database(
        "Azure Cosmos DB",
        "Consistency levels in Azure Cosmos DB",
        {
            "session": "cosmos-session",
            "strong": "cosmos-strong",
            "bounded-staleness": "cosmos-bounded-staleness",
            "consistent-prefix": "cosmos-consistent-prefix",
            "eventual": "cosmos-eventual",
        },
    ),
    "etcd": Database(
        "etcd",
        "etcd API guarantees",
        {
            "linearizable": "linearizable",
            "strict-serializable": "strict-serializable",
            "serializable": "consistent-prefix",
        },
        {"serializable": "etcd's serializable reads may be stale: they see a prefix of all writes"},
    ),
    "zookeeper": Database(
        "ZooKeeper",
        "ZooKeeper Programmer's Guide",
        {"sequential": "sequentially-consistent"},
    ),
}
"""Keyed by the name used on the command line."""
_ALIASES: Final = {
    "postgresql": "postgres",
    "pg": "postgres",
    "mssql": "sqlserver",
    "cockroach": "cockroachdb",
    "yugabyte": "yugabytedb",
    "fdb": "foundationdb",
    "mongo": "mongodb",
    "cosmosdb": "cosmos",
}


def list_names() -> Iterator[str]:
    return (f"{prefix}:{level}" for prefix, database in DATABASES.items() for level in database.levels)


def translate(name: str) -> str | None:
    """Return dscheck's level for `postgres:repeatable-read`, or the default level for `postgres` alone.

    Returns None if the name is not a database. Raises DscheckError if the database lacks the level.
    """
    if (entry := _parse(name)) is None:
        return None
    database, level, bounds = entry
    return f"{database.levels[level]}{bounds}"


def get_remark(name: str) -> str:
    """The result is empty for a level without a remark."""
    if (entry := _parse(name)) is None:
        return ""
    database, level, _ = entry
    return database.remarks.get(level, "")


def _parse(name: str) -> tuple[Database, str, str] | None:
    """Split a name such as `cosmos:bounded-staleness:k=100` into database, level and bounds.

    The bounds are the level's parameters with their colon, here `:k=100`, and are mostly empty. Returns None
    if the name does not begin with a database.
    """
    prefix, _, rest = name.partition(":")
    database_name = spelling.resolve_name(prefix, [*DATABASES, *_ALIASES])
    if database_name is None:
        return None
    database = DATABASES[_ALIASES.get(database_name, database_name)]
    requested, colon, bounds = rest.partition(":")
    level = (
        spelling.resolve_name(requested, database.levels)
        if requested.strip()
        else next(iter(database.levels))
    )
    if level is None:
        hint = spelling.suggest(requested, database.levels)
        raise DscheckError(f"{database.name} has no level {requested.strip()!r}. {hint}")
    return database, level, f"{colon}{bounds}"
