from django_otp import match_token
from frontrun.contrib.django import django_dpor

from support import check, set_up_django


def test_race():
    set_up_django()
    from django.contrib.auth.models import User

    user = User.objects.create(username="ann")

    def setup():
        user.staticdevice_set.all().delete()
        user.staticdevice_set.create(name="backup").token_set.create(token="secret")
        return []

    def log_in(results):
        results.append(match_token(user, "secret") is not None)

    check(django_dpor(setup, threads=[log_in, log_in], invariant=lambda results: sum(results) == 1))
