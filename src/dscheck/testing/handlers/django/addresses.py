"""Reads and changes where an entry of `settings.DATABASES` leads."""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from dscheck.testing.handlers.databases.base import Database
from dscheck.testing.open_databases import open_databases

Entry = dict[str, Any]

_ADDRESS_OPTIONS: Final = (
    *("host", "hostaddr", "port", "unix_socket", "dbname", "database", "db"),
    *("service", "read_default_file", "read_default_group"),
)
"""In `OPTIONS`, these can override the entry's `HOST`, `PORT` and `NAME`."""
_LOGIN_OPTIONS: Final = ("user", "password", "passwd", "sslmode", "sslrootcert", "ssl", "ssl_mode", "ssl_ca")
"""The relay has its own login, and no encryption."""


class Address(NamedTuple):
    host: str
    port: str
    name: str
    options: tuple[tuple[str, str], ...]


def read_address(entry: Mapping[str, Any]) -> Address:
    host, port, name = (str(entry.get(key) or "") for key in ("HOST", "PORT", "NAME"))
    options = entry.get("OPTIONS") or {}
    overrides = tuple((key, str(options[key])) for key in _ADDRESS_OPTIONS if key in options)
    return Address(host, port, name, overrides)


def get_vendor(database: Database) -> str:
    """Return Django's name for the kind of a database."""
    return database.url.partition(":")[0]


def find_database(entry: Mapping[str, Any]) -> Database | None:
    """Return the database of dscheck that an entry names, if any."""
    address = read_address(entry)
    databases: list[Database] = open_databases
    for database in databases:
        if get_vendor(database) == "sqlite":
            is_named = database.path in address.name  # the name may be a URI
        else:
            is_named = address.port == str(database.port) or address.name == database.name
        if is_named and get_vendor(database) != "redis":
            return database
    return None


def point_at(entry: Entry, database: Database) -> None:
    if get_vendor(database) == "sqlite":
        if database.path not in read_address(entry).name:
            entry["NAME"] = database.path
        return
    entry.update(HOST=database.host, PORT=database.port, NAME=database.name)
    entry.update(USER=database.user, PASSWORD=database.password)
    options = entry.get("OPTIONS") or {}  # other entries may share this dict
    entry["OPTIONS"] = {key: options[key] for key in options if key not in _ADDRESS_OPTIONS + _LOGIN_OPTIONS}


def list_related(alias: str, entries: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the aliases that share a test database with one: itself, its primary, any at its address."""
    related = [alias]
    if primary := entries.get(alias, {}).get("TEST", {}).get("MIRROR"):
        related.append(primary)
    addresses = [read_address(entries[name]) for name in related if name in entries]
    known = [address for address in addresses if address.options or address.name not in ("", ":memory:")]
    return related + [name for name, entry in entries.items() if read_address(entry) in known]
