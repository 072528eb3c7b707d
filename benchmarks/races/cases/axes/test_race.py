"""Two failed logins count as one: github.com/jazzband/django-axes/pull/777."""

import pytest
from django.contrib.auth import authenticate
from django.test import RequestFactory

from conftest import db
from dscheck.testing import concurrently, interleavings


def log_in():
    return authenticate(RequestFactory().post("/login"), username="ann", password="wrong")


@pytest.mark.django_db(transaction=True)
@interleavings(db)
def test_race():
    log_in()
    concurrently(log_in, log_in)
