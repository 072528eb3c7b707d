"""Two logins use one backup code: github.com/django-otp/django-otp/pull/85."""

import pytest
from django.contrib.auth.models import User
from django_otp import match_token

from conftest import db
from dscheck.testing import concurrently, interleavings


@pytest.mark.django_db(transaction=True)
@interleavings(db)
def test_race():
    user = User.objects.create(username="ann")
    user.staticdevice_set.create(name="backup").token_set.create(token="secret")

    def log_in():
        return match_token(user, "secret") is not None

    concurrently(log_in, log_in)
