from dscheck.testing import database, django_fixture

db = database("postgres")
django_db_setup = django_fixture(db)
