"""`django_fixture`, which lets pytest-django set up dscheck's databases in place of its test databases."""

from collections.abc import Mapping
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.testing.django_keys import HAS_DJANGO_FIXTURE, HAS_STOCK_DATABASES
from dscheck.testing.handlers.databases.base import Database
from dscheck.testing.handlers.django.addresses import get_vendor, list_related, point_at


def django_fixture(default: Database | None = None, **aliases: Database) -> Any:
    """Return a `django_db_setup` fixture for pytest-django, which points Django at dscheck's databases.

    Assign it to that name in the top `conftest.py`. Mirrors of an alias, and aliases with the same address,
    share its database. All others get Django's usual test databases.

    Args:
        default: The database for the alias "default".
        **aliases: The databases for other keys of `settings.DATABASES`.

    Raises:
        TypeError: If there is no argument, or one is not from `database()`.
        DscheckError: From the fixture, if an alias is unknown, its `ENGINE` does not fit, or a test without
            the fixture has already set up the databases.
    """
    __tracebackhide__ = True
    databases = aliases if default is None else {"default": default, **aliases}
    if not databases or not all(isinstance(database, Database) for database in databases.values()):
        raise TypeError('django_fixture() takes databases, as in django_fixture(database("postgres"))')

    @pytest.fixture(scope="session", name="django_db_setup")
    def set_up(request: pytest.FixtureRequest, django_db_modify_db_settings: None) -> None:
        if HAS_STOCK_DATABASES in request.config.stash:
            raise DscheckError(
                "an earlier test has set up Django's databases without this django_fixture(), and that "
                "happens only once: move it to the conftest.py at the top of your tests"
            )
        request.config.stash[HAS_DJANGO_FIXTURE] = True
        _redirect(databases)
        request.getfixturevalue("django_db_setup")  # that of pytest-django, which migrates

    return set_up


def _redirect(databases: Mapping[str, Database]) -> None:
    from django.db import connections

    __tracebackhide__ = True
    for alias, database in databases.items():
        if alias not in connections:
            raise DscheckError(
                f"django_fixture() names the alias {alias!r}, but settings.DATABASES has only "
                + ", ".join(map(repr, connections))
            )
        if (vendor := connections[alias].vendor) != get_vendor(database):
            raise DscheckError(
                f"the alias {alias!r} has an ENGINE for {vendor}, but django_fixture() gives it "
                f"{database!r}: change one of them"
            )
    related = {alias: list_related(alias, connections.settings) for alias in connections}
    for alias, names in related.items():
        wrapper = connections[alias]
        shared = [databases[name] for name in names if name in databases]
        if shared and get_vendor(shared[0]) == wrapper.vendor:
            _use_as_test_database(wrapper, shared[0])


def _use_as_test_database(wrapper: Any, database: Database) -> None:
    entry = wrapper.settings_dict
    point_at(entry, database)
    entry["TEST"] = {**entry["TEST"], "NAME": entry["NAME"]}
    # dscheck creates and removes the database, and Django does the rest.
    wrapper.creation._create_test_db = wrapper.creation._destroy_test_db = lambda *_, **__: None
