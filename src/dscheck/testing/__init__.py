"""Tests of a user's code under pytest: two race checkers, and tests against models and histories.

The race checkers, which are most of this package, run real code under many schedules:

* `scheduling/`: the deterministic schedulers for threads and tasks, which both use.
* `concurrency/`: finds races in a Python object, with `@linearizable` and its siblings.
* `handlers/`: finds races between request handlers, also at a real database, with `@interleavings`.

The property-based tests:

* `model_based/`: tests an implementation against a model.
* `conformance`: `conforms`, its entry point under Hypothesis.
* `model_runs`: `runs`, a strategy for behaviours of a model.
* `strategies/`: `histories`, a strategy for valid and anomalous histories.

The connection to pytest:

* `summaries`: collects what each passed test has checked and left out, its *summary*.
* `open_databases`: lets the plugin know when a project uses a database of `handlers/`.
* `django_keys`: what the plugin and `django_fixture` share.
* `plugin`: makes pytest print the summaries, and guards the databases of a Django project.

The public names need Hypothesis (extra `pytest`). The package itself imports without it, because pytest loads
the plugin wherever dscheck is installed.
"""

from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from dscheck.common.exports import export_lazily

if TYPE_CHECKING:
    from dscheck.testing.concurrency.decorators import (
        example,
        linearizable,
        sequentially_consistent,
        serializable,
    )
    from dscheck.testing.concurrency.objects.operations import LAST, Keywords
    from dscheck.testing.concurrency.options import Options
    from dscheck.testing.concurrency.search.programs import Gives, Raises
    from dscheck.testing.conformance import conforms
    from dscheck.testing.handlers.command import command
    from dscheck.testing.handlers.databases.base import Database
    from dscheck.testing.handlers.databases.lookup import database
    from dscheck.testing.handlers.decorator import concurrently, interleavings
    from dscheck.testing.handlers.django.fixture import django_fixture
    from dscheck.testing.handlers.programs.program import ProgramFailed
    from dscheck.testing.handlers.server import App, serve
    from dscheck.testing.model_runs import runs
    from dscheck.testing.strategies.histories import anomalies, histories

__all__ = [
    "LAST",
    "App",
    "Database",
    "Gives",
    "Keywords",
    "Options",
    "ProgramFailed",
    "Raises",
    "anomalies",
    "command",
    "concurrently",
    "conforms",
    "database",
    "django_fixture",
    "example",
    "histories",
    "interleavings",
    "linearizable",
    "runs",
    "sequentially_consistent",
    "serializable",
    "serve",
]

_import_export, __dir__ = export_lazily(
    __name__,
    {
        "concurrency.decorators": ["example", "linearizable", "sequentially_consistent", "serializable"],
        "concurrency.objects.operations": ["LAST", "Keywords"],
        "concurrency.search.programs": ["Gives", "Raises"],
        "concurrency.options": ["Options"],
        "conformance": ["conforms"],
        "handlers.databases.base": ["Database"],
        "handlers.databases.lookup": ["database"],
        "handlers.decorator": ["concurrently", "interleavings"],
        "handlers.django.fixture": ["django_fixture"],
        "handlers.command": ["command"],
        "handlers.programs.program": ["ProgramFailed"],
        "handlers.server": ["App", "serve"],
        "model_runs": ["runs"],
        "strategies.histories": ["anomalies", "histories"],
    },
)


def __getattr__(name: str) -> Any:
    if name in __all__ and find_spec("hypothesis") is None:
        raise ImportError(f"{__name__}.{name} needs Hypothesis: pip install hypothesis")
    return _import_export(name)
