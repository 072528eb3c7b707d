"""Property-based testing of concurrent Python code, models and histories.

Needs Hypothesis (extra `pytest`).
"""

# Names are imported lazily, as in `dscheck` itself, because pytest may load the plugin where Hypothesis is
# missing. No submodule may share a name with an export, because it would shadow the export.

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from dscheck.testing.concurrency.decorators import (
        example,
        linearizable,
        sequentially_consistent,
        serializable,
    )
    from dscheck.testing.concurrency.objects.operations import LAST, Keywords
    from dscheck.testing.concurrency.search.programs import Gives, Raises
    from dscheck.testing.conformance import conforms
    from dscheck.testing.model_runs import runs
    from dscheck.testing.strategies.histories import anomalies, histories

__all__ = [
    "LAST",
    "Gives",
    "Keywords",
    "Raises",
    "anomalies",
    "conforms",
    "example",
    "histories",
    "linearizable",
    "runs",
    "sequentially_consistent",
    "serializable",
]

_DECORATORS = "dscheck.testing.concurrency.decorators"
_MODULES = {
    "Gives": "dscheck.testing.concurrency.search.programs",
    "Keywords": "dscheck.testing.concurrency.objects.operations",
    "LAST": "dscheck.testing.concurrency.objects.operations",
    "Raises": "dscheck.testing.concurrency.search.programs",
    "anomalies": "dscheck.testing.strategies.histories",
    "conforms": "dscheck.testing.conformance",
    "example": _DECORATORS,
    "histories": "dscheck.testing.strategies.histories",
    "linearizable": _DECORATORS,
    "runs": "dscheck.testing.model_runs",
    "sequentially_consistent": _DECORATORS,
    "serializable": _DECORATORS,
}
"""The module that defines each exported name."""


def __getattr__(name: str) -> Any:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    if find_spec("hypothesis") is None:
        raise ImportError(f"{__name__}.{name} needs Hypothesis: pip install hypothesis")
    return getattr(import_module(_MODULES[name]), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
