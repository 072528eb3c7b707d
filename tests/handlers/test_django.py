"""Django projects whose own databases have data. Their tests must run, and leave that data alone."""

import os
import sqlite3
import subprocess
import sys
from contextlib import ExitStack, closing
from secrets import token_hex
from textwrap import dedent, indent
from urllib.parse import urlsplit

import psycopg
import pymysql
import pytest

from dscheck.recording.systems.databases.mariadb import MariaDB
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.testing import django_fixture
from faults.recording.available import started_open, system_param

ENGINES = {"postgres": "postgresql", "mariadb": "mysql", "sqlite": "sqlite3"}
KINDS = ["sqlite", system_param("postgres"), system_param("mariadb")]

SETTINGS = """
import pymysql
pymysql.version_info = (2, 2, 1)
pymysql.install_as_MySQLdb()
INSTALLED_APPS = ["shop.apps.Shop"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
"""
APPS = """
from concurrent.futures import ThreadPoolExecutor
from django.apps import AppConfig
from django.db import connections

worker = ThreadPoolExecutor(1)

def connect_all():
    for connection in connections.all():
        if connection.alias != "unreachable":
            connection.introspection.table_names()

class Shop(AppConfig):
    name = "shop"

    def ready(self):
        connect_all()
        worker.submit(connect_all).result()
"""
MODELS = """
from django.db import models

class Coupon(models.Model):
    code = models.CharField(max_length=20)

class NotYetMigrated(models.Model):
    pass
"""
TESTS = """
import pytest
from django.conf import settings
from django.db import connections, transaction
from django.test import TransactionTestCase
from dscheck.testing import concurrently, interleavings
from shop.apps import worker
from shop.models import Coupon
import conftest

ALIASES = [alias for alias in settings.DATABASES if alias != "unreachable"]

def clear(alias):
    with transaction.atomic(alias):
        return Coupon.objects.using(alias).all().delete()[0]

@pytest.mark.django_db(databases=ALIASES)
def test_in_a_transaction():
    assert not any(Coupon.objects.using(alias).exists() for alias in ALIASES)

@pytest.mark.django_db(transaction=True, databases=ALIASES)
def test_in_an_older_thread():
    for alias in ALIASES:
        Coupon.objects.using(alias).create(code="new")
        assert worker.submit(clear, alias).result() == 1
    worker.submit(connections.close_all).result()

@pytest.mark.django_db(transaction=True, databases=ALIASES)
def test_which_aliases_share_a_database():
    Coupon.objects.create(code="new")
    sharing = {alias for alias in ALIASES if Coupon.objects.using(alias).exists()}
    assert sharing == {"default", "replica", "same"} & set(ALIASES)

class TestInAClass(TransactionTestCase):
    databases = ALIASES

    def test_it(self):
        assert not Coupon.objects.exists()

@pytest.mark.django_db(transaction=True)
def test_a_race_is_found():
    @interleavings(conftest.db)
    def issue_twice():
        concurrently(*[lambda: Coupon.objects.get_or_create(code="one")[1]] * 2)

    with pytest.raises(AssertionError, match="No serial order"):
        issue_twice()
"""
EMPTY_TEST = "import pytest\n@pytest.mark.django_db\ndef test_it(): pass"
HEADER = """
import pytest
from django.conf import settings
from django.core.management import call_command
from django.db import connections
from dscheck.testing import database

db = database({url!r})

def address():
    return dict(HOST=db.host, PORT=db.port, NAME=db.name, USER=db.user, PASSWORD=db.password)
"""
FIXTURE = "from dscheck.testing import django_fixture\ndjango_db_setup = django_fixture(db)"
UPDATE = 'settings.DATABASES["default"].update(address())'
MIGRATE = 'with django_db_blocker.unblock():\n    call_command("migrate", run_syncdb=True, verbosity=0)'


def write_fixture(*lines, name="django_db_setup", options='scope="session"', needs=""):
    body = indent("\n".join(lines), "    ")
    return f"@pytest.fixture({options})\ndef {name}(django_db_blocker, {needs}):\n{body}\n"


REFUSAL = "write django_db_setup = django_fixture("
OWN_SET_UPS = {
    "a changed entry": write_fixture(UPDATE, MIGRATE),
    "no migration": write_fixture(UPDATE),
    "a new entry": write_fixture(
        'settings.DATABASES["default"] = {**settings.DATABASES["default"], **address()}', MIGRATE
    ),
    "new entries": write_fixture(
        'default = {**settings.DATABASES["default"], **address()}',
        'settings.DATABASES = {**settings.DATABASES, "default": default}',
        MIGRATE,
    ),
    "the wrapper's entry": write_fixture('connections["default"].settings_dict.update(address())', MIGRATE),
    "on import": f"{UPDATE}\n{write_fixture(MIGRATE)}",
    "for each class": write_fixture(UPDATE, MIGRATE, options='scope="class"'),
    "in a later fixture": write_fixture("pass")
    + write_fixture(
        UPDATE, MIGRATE, name="relay", options='scope="session", autouse=True', needs="django_db_setup"
    ),
    "restored at the end": write_fixture(
        "old = {alias: dict(entry) for alias, entry in settings.DATABASES.items()}",
        *(UPDATE, MIGRATE, "yield"),
        "for alias, entry in old.items():\n    settings.DATABASES[alias].update(entry)",
    ),
    "migrates every alias": write_fixture(
        UPDATE,
        "with django_db_blocker.unblock():",
        "    for alias in connections:",
        '        call_command("migrate", run_syncdb=True, verbosity=0, database=alias)',
    ),
}
"""Fixtures that point Django at the database without `django_fixture`."""


@pytest.fixture(scope="module")
def start_server():
    """Return the URL of a server that stands for the developer's."""
    urls = {}
    with ExitStack() as stack:

        def start(kind):
            if kind not in urls:
                urls[kind] = stack.enter_context(
                    started_open({"postgres": Postgres, "mariadb": MariaDB}[kind])
                ).url
            return urls[kind]

        yield start


class Project:
    def __init__(self, folder, start_server):
        self.folder, self._start_server = folder, start_server
        self.databases = {}
        self._own = []

    def add_database(self, alias, kind, **settings):
        """Create a database of the developer, with one coupon."""
        entry = {"ENGINE": f"django.db.backends.{ENGINES[kind]}", "NAME": f"shop_{token_hex(4)}"}
        if kind == "sqlite":
            entry["NAME"] = str(self.folder / entry["NAME"])
        else:
            url = urlsplit(self._start_server(kind))
            entry |= {"HOST": url.hostname, "PORT": url.port, "USER": url.username, "PASSWORD": url.password}
            self._query(kind, {**entry, "NAME": None}, f"CREATE DATABASE {entry['NAME']}")
        self._query(kind, entry, "CREATE TABLE shop_coupon (id integer PRIMARY KEY, code varchar(20))")
        self._query(kind, entry, "INSERT INTO shop_coupon VALUES (7, 'precious')")
        self._own.append((kind, entry))
        self.databases[alias] = entry | settings

    def add_all_aliases(self, kind):
        self.add_database("default", kind)
        self.add_database("reports", kind)
        self.add_database("replica", kind, TEST={"MIRROR": "default"})
        self.add_database("local", "sqlite")
        self.databases["same"] = dict(self.databases["default"])

    def run(self, kind, conftest, *options, tests=TESTS, header=HEADER):
        """Run the project's tests, check that its databases are as before, and return pytest's output."""
        url = kind if kind == "sqlite" else self._start_server(kind)
        (self.folder / "shop").mkdir()
        files = {
            "settings.py": f"{SETTINGS}DATABASES = {self.databases}",
            "conftest.py": header.format(url=url) + conftest,
            "pytest.ini": "[pytest]\nDJANGO_SETTINGS_MODULE = settings\npythonpath = .",
            "shop/__init__.py": "",
            "shop/apps.py": APPS,
            "shop/models.py": MODELS,
            "test_shop.py": dedent(tests),
        }
        for name, text in files.items():
            (self.folder / name).write_text(text)
        before = self._read_own()
        command = [sys.executable, "-m", "pytest", "-q", "--tb=short", *options]
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True)
        assert self._read_own() == before, done.stdout
        return done.stdout + done.stderr

    def _read_own(self):
        catalogs = {
            "sqlite": ["SELECT name FROM sqlite_master"],
            "postgres": ["SELECT count(*) FROM pg_tables", "SELECT datname FROM pg_database ORDER BY 1"],
            "mariadb": ["SHOW TABLES", "SHOW DATABASES"],
        }
        return [
            self._query(kind, entry, query)
            for kind, entry in self._own
            for query in ("SELECT * FROM shop_coupon", *catalogs[kind])
        ]

    def _query(self, kind, entry, statement):
        login = {key.lower(): entry.get(key) for key in ("HOST", "PORT", "USER", "PASSWORD")}
        if kind == "sqlite":
            connection = sqlite3.connect(entry["NAME"], isolation_level=None)
        elif kind == "postgres":
            connection = psycopg.connect(**login, dbname=entry["NAME"] or "postgres", autocommit=True)
        else:
            connection = pymysql.connect(**login, database=entry["NAME"], autocommit=True)
        with closing(connection):
            cursor = connection.cursor()
            cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []


@pytest.fixture
def project(tmp_path, start_server):
    return Project(tmp_path, start_server)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_open_connections_aliases_and_mirrors(project, kind):
    project.add_all_aliases(kind)
    assert "5 passed" in project.run(kind, FIXTURE)


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", KINDS[:2])
def test_each_worker_of_xdist_has_its_own_databases(project, kind):
    project.add_all_aliases(kind)
    assert "10 passed" in project.run(kind, FIXTURE, "-n2", "--dist=each")


@pytest.mark.parametrize("kind", [system_param("postgres")])
def test_open_pools_and_an_address_in_the_options(project, kind):
    project.add_database("default", kind)
    project.add_database("reports", kind, OPTIONS={"pool": {"min_size": 2, "max_size": 4}})
    default = project.databases["default"]
    default["OPTIONS"] = {"pool": {"min_size": 4}, "dbname": default["NAME"]}
    assert "5 passed" in project.run(kind, FIXTURE)


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("set_up", OWN_SET_UPS)
def test_a_set_up_without_the_fixture_is_refused(project, set_up):
    project.add_all_aliases("sqlite")
    output = project.run("sqlite", OWN_SET_UPS[set_up])
    assert REFUSAL in output
    assert " passed" not in output


@pytest.mark.exhaustive
def test_an_own_set_up_may_extend_the_fixture(project):
    project.add_database("default", "sqlite")
    (races := project.folder / "races").mkdir()
    (races / "conftest.py").write_text("import pytest\n" + write_fixture("pass", needs="django_db_setup"))
    (races / "test_races.py").write_text(EMPTY_TEST)
    assert "1 passed" in project.run("sqlite", FIXTURE, "races")


@pytest.mark.exhaustive
def test_an_own_set_up_may_have_a_database_that_django_does_not_use(project):
    project.add_database("default", "sqlite")
    assert "1 passed" in project.run("sqlite", write_fixture("assert db.url"), tests=EMPTY_TEST)


@pytest.mark.slow
def test_an_alias_without_a_test_database_is_refused(project):
    project.add_database("default", "sqlite")
    project.add_database("reports", "sqlite")
    tests = """
        from shop.models import Coupon

        def test_it(django_db_setup, django_db_blocker):
            with django_db_blocker.unblock():
                Coupon.objects.using("reports").all().delete()
    """
    assert "the alias 'reports' has no test database" in project.run("sqlite", FIXTURE, tests=tests)


@pytest.mark.exhaustive
def test_a_set_up_that_first_imports_dscheck_is_refused_too(project):
    project.add_database("default", "sqlite")
    header = HEADER.replace("from dscheck.testing import database", "").replace("db = database({url!r})", "")
    recipe = write_fixture(
        "global db", "from dscheck.testing import database", 'db = database("sqlite")', UPDATE, MIGRATE
    )
    output = project.run("sqlite", recipe, "-k", "not race", header=header)
    assert REFUSAL in output
    assert "4 errors" in output


@pytest.mark.exhaustive
def test_an_alias_that_no_test_uses_is_not_contacted(project):
    project.add_database("default", "sqlite")
    socket_folder = str(project.folder / "no server")
    project.databases["unreachable"] = {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": "shop",
        "HOST": socket_folder,
    }
    assert "5 passed" in project.run("sqlite", FIXTURE)


@pytest.mark.exhaustive
def test_the_fixture_gives_handlers_several_databases(project):
    project.add_database("default", "sqlite")
    project.add_database("reports", "sqlite")
    recipe = FIXTURE.replace("(db)", '(db, reports=(other := database("sqlite")))')
    tests = """
        import pytest
        from conftest import db, other
        from dscheck.testing import concurrently, interleavings
        from shop.models import Coupon

        def issue():
            Coupon.objects.create(code="one")
            Coupon.objects.using("reports").create(code="one")

        @pytest.mark.django_db(transaction=True, databases="__all__", serialized_rollback=True)
        @interleavings(db, other, preemptions=1)
        def test_both():
            concurrently(issue, issue)
            assert Coupon.objects.count() == Coupon.objects.using("reports").count() == 2
    """
    assert "1 passed" in project.run("sqlite", recipe, "--reuse-db", "--no-migrations", tests=tests)


@pytest.mark.parametrize("kind", [system_param("postgres")])
@pytest.mark.parametrize(
    ("recipe", "message"),
    [
        (FIXTURE, "has an ENGINE for sqlite"),
        (FIXTURE.replace("(db)", "(reprots=db)"), "names the alias 'reprots'"),
        (OWN_SET_UPS["a new entry"], REFUSAL),
    ],
    ids=["engine", "alias", "own set-up"],
)
def test_a_set_up_that_cannot_work_is_refused(project, kind, recipe, message):
    project.add_database("default", "sqlite")
    output = project.run(kind, recipe)
    assert message in output
    assert "5 errors" in output


def test_the_fixture_takes_only_databases():
    with pytest.raises(TypeError, match="takes databases"):
        django_fixture("postgres")


@pytest.mark.slow
def test_a_project_without_databases_of_dscheck_is_left_alone(project):
    project.add_database("default", "sqlite")
    tests = """
        import sys
        from django.db.backends.base.base import BaseDatabaseWrapper
        from shop.models import Coupon

        def test_the_existing_database_is_used_on_purpose(db):
            assert Coupon.objects.get().code == "precious"
            assert "dscheck" not in BaseDatabaseWrapper._cursor.__code__.co_filename.split("/")
            assert "dscheck.testing.handlers" not in sys.modules
    """
    assert "1 passed" in project.run("sqlite", write_fixture("pass"), tests=tests, header="import pytest\n")


@pytest.mark.slow
def test_a_fixture_that_comes_after_the_usual_set_up_is_refused(project):
    project.add_database("default", "sqlite")
    (races := project.folder / "z_races").mkdir()
    (races / "conftest.py").write_text(HEADER.format(url="sqlite") + FIXTURE)
    (races / "test_races.py").write_text(EMPTY_TEST)
    output = project.run("sqlite", "", "test_shop.py", "z_races", tests=EMPTY_TEST)
    assert "1 passed" in output
    assert "move it to the conftest.py at the top" in output
