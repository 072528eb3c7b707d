"""Connects a project that uses pytest-django to dscheck's databases, and keeps its tests out of its own.

After a test with `transaction=True`, Django empties every database that the test may use. So no connection
may still lead to a database of the developer.

* `addresses`: reads and changes where an entry of `settings.DATABASES` leads.
* `fixture`: `django_fixture`, the public entry point.
* `guard`: checks each connection before it is used, and refuses a set-up without `django_fixture`.

Terms:

* An *alias* is a key of `settings.DATABASES`, and its *entry* is the value.
* A *wrapper* is Django's object for the connection of one thread to one alias.
* An *original* database is one that an entry named before `django_db_setup` ran.
"""
