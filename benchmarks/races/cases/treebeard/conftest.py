import pytest
from django.conf import settings
from django.core.management import call_command

from dscheck.testing import database

db = database("postgres")


@pytest.fixture(scope="session")
def django_db_setup(django_db_blocker):
    settings.DATABASES["default"].update(
        HOST=db.host, PORT=db.port, NAME=db.name, USER=db.user, PASSWORD=db.password
    )
    with django_db_blocker.unblock():
        call_command("migrate", run_syncdb=True, verbosity=0)
