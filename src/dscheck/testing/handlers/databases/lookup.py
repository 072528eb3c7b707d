"""Chooses a database by its name, or by the URL of a running server."""

from pkgutil import resolve_name
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Database

_STORES: Final = {
    "sqlite": "sqlite.store:SqliteStore",
    "postgres": "postgres.store:PostgresStore",
    "mysql": "mysql.store:MysqlStore",
    "mariadb": "mysql.store:MariadbStore",
    "redis": "redis.store:RedisStore",
}
_ALIASES: Final = {"sqlite3": "sqlite", "postgresql": "postgres", "rediss": "redis", "valkey": "redis"}


def database(name_or_url: str, /) -> Database:
    """Return a new, empty database for `@interleavings`. Nothing is started before its first use.

    Args:
        name_or_url: "sqlite", or "postgres", "mysql", "mariadb" or "redis" for a private server. With the
            URL of a running server, dscheck works in a database of its own there.

    Raises:
        DscheckError: If there is no such kind of database.
    """
    __tracebackhide__ = True  # pytest would print the argument, which may have a password
    scheme, separator, _ = str(name_or_url).partition("://")
    name = scheme.partition("+")[0].lower()  # SQLAlchemy's URLs name a driver, as in `mysql+pymysql://`
    if (store := _STORES.get(_ALIASES.get(name, name))) is None:
        given = repr(name) if name.isalnum() else "its argument"
        raise DscheckError(
            f"database() does not know {given}: give one of {', '.join(_STORES)}, "
            "or a URL such as postgresql://user@localhost/postgres"
        )
    server_url = name + name_or_url[len(scheme) :] if separator else ""
    return Database(resolve_name(f"{__package__}.{store}")(server_url))
