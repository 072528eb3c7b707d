"""What the tests for frontrun share. Each mirrors the case of the same name, with an invariant added."""

import os
from urllib.parse import urlsplit

URL = os.environ["DATABASE_URL"]
ADDRESS = urlsplit(URL)


def set_up_django():
    import django
    import settings
    from django.core.management import call_command

    settings.DATABASES["default"].update(
        HOST=ADDRESS.hostname,
        PORT=ADDRESS.port,
        NAME=ADDRESS.path[1:],
        USER=ADDRESS.username,
        PASSWORD=ADDRESS.password or "",
    )
    os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
    django.setup()
    call_command("migrate", run_syncdb=True, verbosity=0)


def check(result):
    result.assert_holds("Counterexample: " if result.property_holds is False else "")
