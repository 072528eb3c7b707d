from dscheck.testing import database, django_fixture

db = database("mariadb")
django_db_setup = django_fixture(db)
