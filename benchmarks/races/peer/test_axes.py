from frontrun.contrib.django import django_dpor

from support import check, set_up_django


def test_race():
    set_up_django()
    from axes.models import AccessAttempt
    from django.contrib.auth import authenticate
    from django.test import RequestFactory

    def log_in(_):
        authenticate(RequestFactory().post("/login"), username="ann", password="wrong")

    def setup():
        AccessAttempt.objects.all().delete()
        log_in(None)

    check(
        django_dpor(
            setup,
            threads=[log_in, log_in],
            invariant=lambda _: AccessAttempt.objects.get().failures_since_start == 3,
        )
    )
