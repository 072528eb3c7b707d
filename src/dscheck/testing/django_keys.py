"""The keys by which the plugin and `django_fixture` share facts in the stash of pytest."""

import pytest

HAS_DJANGO_FIXTURE = pytest.StashKey[bool]()
"""Present once the `django_db_setup` of `django_fixture` has begun."""
HAS_STOCK_DATABASES = pytest.StashKey[bool]()
"""Present once pytest-django's own `django_db_setup` has begun, which happens once in a session."""
