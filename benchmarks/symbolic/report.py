"""The results as a text table and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from typing import Any, Final

from benchmarks.process import format_row
from benchmarks.symbolic.jobs import MethodResult, Table

SCHEMA: Final = "dscheck.benchmarks.symbolic/1"

_COLUMNS: Final = ("", "states", "CPU s", "nodes", "all nodes", "Python calls")
_WIDTHS: Final = (46, 18, 9, 9, 12, 14)
_SCIENTIFIC_THRESHOLD: Final = 10**15


def header(environment: Mapping[str, Any]) -> Iterator[str]:
    """Yield the machine's description and the legend of the columns."""
    yield "dscheck {dscheck}, Python {python}, {cores} cores, {system}".format_map(environment)
    yield f"Medians of {environment['runs']} alternating runs."
    yield "CPU s: the search only, without Python's start-up."
    yield "nodes: in the diagram of the reachable states. all nodes: allocated by the end, live or not."
    yield ""
    yield format_row(_COLUMNS, _WIDTHS)


def lines(table: Table, limit: float) -> Iterator[str]:
    """Yield the rows of one comparison."""
    yield ""
    yield table.comparison.name
    yield from (format_row(_format_cells(result, limit), _WIDTHS) for result in table.results)
    yield from (f"  {note}" for note in table.comparison.absent)
    if table.comparison.unequal:
        yield f"  not equal: {table.comparison.unequal}"


def to_json(environment: Mapping[str, Any], tables: Sequence[Table]) -> dict[str, Any]:
    """Return every figure of every run as JSON data."""
    return {
        "schema": SCHEMA,
        "machine": dict(environment),
        "contests": [
            {
                "name": table.comparison.name,
                "absent": list(table.comparison.absent),
                "standings": [
                    {"way": result.method, "runs": list(map(asdict, result.runs))} for result in table.results
                ],
            }
            for table in tables
        ],
    }


def _format_cells(result: MethodResult, limit: float) -> tuple[str, ...]:
    measurement = result.median
    if not measurement.is_done:
        return (
            f"  {result.method}",
            "timed out",
            f"> {limit:.0f}",
            "",
            _format_number(measurement.made),
            _format_number(measurement.python_calls),
        )
    return (
        f"  {result.method}",
        _format_number(measurement.states),
        f"{measurement.cpu:.2f}",
        _format_number(measurement.nodes),
        _format_number(measurement.made),
        _format_number(measurement.python_calls),
    )


def _format_number(number: int | None) -> str:
    if number is None:
        return ""
    return f"{number:,}" if number < _SCIENTIFIC_THRESHOLD else f"{number:.4e}"
