"""The shapes, written from the tools' formats and independently of dscheck's readers.

Each has a mapping of the same name in `../mappings/`.
A shape changes only if it is unrealistic or wrongly labelled.
"""

from __future__ import annotations

from typing import Final

from benchmarks.detection.verify.shape import Shape
from benchmarks.detection.verify.shapes import (
    collectors,
    harnesses,
    http,
    loggers,
    platforms,
    proxies,
    query_results,
    runtimes,
    tables,
    telemetry,
)

_MODULES: Final = (
    loggers,
    http,
    tables,
    collectors,
    harnesses,
    proxies,
    runtimes,
    telemetry,
    query_results,
    platforms,
)
SHAPES: Final = {
    value.name: value for module in _MODULES for value in vars(module).values() if isinstance(value, Shape)
}
